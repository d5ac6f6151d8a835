//! Keeps a member's offset commits in order across connections.
//!
//! A client that reconnects repeats its unanswered commit and continues with later ones. The original request may still be
//! waiting in the gateway, and would then move the offsets back.

use std::collections::HashMap;

use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// The connection on which a commit arrived.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CommitSource<'a> {
    pub(crate) connected_at: Instant,
    pub(crate) disconnected: &'a CancellationToken,
}

/// The newest connection on which each member of a generation has committed.
#[derive(Debug, Default)]
pub(super) struct CommitOrder {
    generation: i32,
    newest: HashMap<String, Instant>,
}

impl CommitOrder {
    /// Returns `false` if the member has closed this connection and committed on a newer one.
    pub(super) fn admit(&mut self, generation: i32, member_id: &str, source: CommitSource<'_>) -> bool {
        if generation != self.generation {
            *self = Self { generation, newest: HashMap::new() };
        }
        match self.newest.get_mut(member_id) {
            Some(newest) if *newest > source.connected_at => return !source.disconnected.is_cancelled(),
            Some(newest) => *newest = source.connected_at,
            None if member_id.is_empty() => {}
            None => self.newest.extend([(member_id.to_owned(), source.connected_at)]),
        }
        true
    }
}

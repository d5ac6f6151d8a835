//! Follows a librdkafka client's search for a group coordinator, to close the connection if that search stalls.

use tokio::sync::watch;
use wire::messages::RequestKind;

use crate::{
    authentication::Session,
    membership::{Lookup, Membership},
};

/// The key type of a group in FindCoordinator.
const GROUP: i8 = 0;

/// The connection's latest lookup, unless a later request has shown that it succeeded.
#[derive(Default)]
pub(super) struct LookupWatch(watch::Sender<Option<Lookup>>);

impl LookupWatch {
    pub(super) fn observe(&self, request: &RequestKind, session: &Session, membership: &Membership) {
        let lookup = match request {
            RequestKind::FindCoordinator(find) if find.key_type == GROUP => {
                // A lookup that this gateway can serve itself says nothing about an earlier one.
                let Some(lookup) = membership.requested_lookup(&find.key) else { return };
                Some(lookup)
            }
            RequestKind::AddOffsetsToTxn(add) => Some(membership.cached_lookup(add.producer_id.0)),
            RequestKind::EndTxn(_) => None,
            _ => return,
        };
        if uses_librdkafka(session) {
            self.0.send_replace(lookup);
        }
    }

    /// Resolves when the connection should be closed.
    pub(super) async fn stalled(&self, membership: &Membership) {
        let mut latest = self.0.subscribe();
        loop {
            let Some(lookup) = *latest.borrow_and_update() else {
                // This watch owns the sender, so the channel is never closed.
                let _ = latest.changed().await;
                continue;
            };
            tokio::select! {
                // Boxed, because most connections never need it.
                () = Box::pin(membership.stalled(lookup)) => return,
                _ = latest.changed() => {}
            }
        }
    }
}

/// Language bindings report their own software name, and most add librdkafka's version to theirs.
fn uses_librdkafka(session: &Session) -> bool {
    session.software().is_some_and(|software| {
        let name = software.name();
        name.contains("rdkafka") || name.starts_with("confluent-kafka") || software.version().contains("rdkafka")
    })
}

//! Unblocks librdkafka producers that wait for a group coordinator that has left the cluster (storage.md section 4).
//!
//! librdkafka caches the coordinator for `send_offsets_to_transaction`. It repeats the lookup only when one of its
//! connections opens or closes, at most once per second, and only if another connection is up (`rdkafka_coord.c`). The
//! gateway therefore closes the producer's dedicated transaction coordinator connection until the offsets are stored.

use std::{
    collections::{HashMap, hash_map::RandomState},
    future::pending,
    hash::BuildHasher,
    net::IpAddr,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use store::{OffsetWait, StoreError, Transactions};
use tokio::{sync::watch, time::Instant};
use wire::messages::RequestKind;

use crate::authentication::Session;

/// The shortest time between two disconnections. It must exceed librdkafka's interval between lookups.
const STALL: Duration = Duration::from_secs(2);
const MAX_WATCHED: usize = 100_000;

/// The producers that may be waiting for a group coordinator, by transactional ID.
#[derive(Debug, Default)]
pub(crate) struct StalledProducers {
    watched: Mutex<HashMap<String, Watched>>,
    /// The result of the latest check that found any.
    stalled: watch::Sender<Vec<Stalled>>,
    hasher: RandomState,
}

#[derive(Debug, Clone, Copy)]
struct Watched {
    address: IpAddr,
    /// When the request arrived. Offsets stored since then show that the producer is not stalled.
    received: Instant,
    /// When the request was handled. A transaction that began later is a different one.
    handled: Instant,
    next_check: Instant,
    is_stalled: bool,
}

#[derive(Debug, Clone, Copy)]
struct Stalled {
    id_hash: u64,
    watched: Watched,
}

/// What a connection has been used for.
#[derive(Debug, Default)]
pub(crate) struct ConnectionRole(Mutex<Role>);

#[derive(Debug, Default, Clone, Copy)]
enum Role {
    /// Only for what librdkafka sends on every new connection, such as a reopened coordinator connection.
    #[default]
    Unused,
    TransactionCoordinator {
        id_hash: u64,
    },
    Other,
}

impl ConnectionRole {
    fn lock(&self) -> MutexGuard<'_, Role> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl StalledProducers {
    /// Call after AddOffsetsToTxn, which librdkafka follows with TxnOffsetCommit.
    pub(crate) fn expect_offsets(&self, session: &Session, transactional_id: &str, received: Instant) {
        if let Some((mut all, watched)) = self.admit(session, transactional_id, received) {
            all.insert(transactional_id.to_owned(), watched);
        }
    }

    /// Call when a producer looks for its transaction coordinator. The previous one may have handled AddOffsetsToTxn.
    pub(crate) fn adopt(&self, session: &Session, transactional_id: &str) {
        if let Some((mut all, watched)) = self.admit(session, transactional_id, Instant::now())
            // Closing a stalled producer's connection causes this request.
            && !all.get(transactional_id).is_some_and(|known| known.is_stalled)
        {
            all.insert(transactional_id.to_owned(), watched);
        }
    }

    fn admit(
        &self,
        session: &Session,
        transactional_id: &str,
        received: Instant,
    ) -> Option<(MutexGuard<'_, HashMap<String, Watched>>, Watched)> {
        if !uses_librdkafka(session) || !Transactions::can_hold(transactional_id) {
            return None;
        }
        let (all, handled) = (self.lock(), Instant::now());
        let watched =
            Watched { address: session.peer.ip(), received, handled, next_check: handled + STALL, is_stalled: false };
        (all.len() < MAX_WATCHED).then_some((all, watched))
    }

    /// Signals the connections of producers whose transaction still lacks its offsets, and forgets the others.
    pub(crate) async fn check(&self, transactions: &Transactions) -> Result<(), StoreError> {
        let now = Instant::now();
        let due: Vec<(String, Watched)> =
            self.lock().iter().filter(|(_, it)| it.next_check <= now).map(|(id, it)| (id.clone(), *it)).collect();
        if due.is_empty() {
            return Ok(());
        }
        let waits: Vec<OffsetWait<'_>> = due
            .iter()
            .map(|(id, it)| OffsetWait { transactional_id: id, begun_by: it.handled, expected_since: it.received })
            .collect();
        let waiting = transactions.lacking_offsets(&waits).await?;
        let (mut all, mut stalled) = (self.lock(), Vec::new());
        for (id, checked) in due {
            let Some(watched) = all.get_mut(&id).filter(|it| it.received == checked.received) else { continue };
            if waiting.contains(&id) {
                watched.is_stalled = true;
                // An adopted producer may only have a long transaction, so the interval grows.
                watched.next_check = Instant::now() + STALL.max(watched.handled.elapsed() / 2);
                stalled.push(Stalled { id_hash: self.hasher.hash_one(id.as_str()), watched: *watched });
            } else {
                all.remove(&id);
            }
        }
        if !stalled.is_empty() {
            self.stalled.send_replace(stalled);
        }
        Ok(())
    }

    /// Updates a connection's role for a request that it received.
    pub(crate) fn observe(&self, role: &ConnectionRole, request: &RequestKind) {
        let transactional_id = match request {
            RequestKind::ApiVersions(_)
            | RequestKind::SaslHandshake(_)
            | RequestKind::SaslAuthenticate(_)
            | RequestKind::Metadata(_) => return,
            RequestKind::InitProducerId(init) => init.transactional_id.as_ref(),
            RequestKind::AddPartitionsToTxn(add) => Some(&add.v3_and_below_transactional_id),
            RequestKind::AddOffsetsToTxn(add) => Some(&add.transactional_id),
            RequestKind::EndTxn(end) => Some(&end.transactional_id),
            _ => None,
        };
        *role.lock() = match transactional_id {
            Some(id) => Role::TransactionCoordinator { id_hash: self.hasher.hash_one(id.as_str()) },
            None => Role::Other,
        };
    }

    /// Resolves when the connection should be closed.
    pub(crate) async fn needs_closing(&self, role: &ConnectionRole, session: &Session) {
        let mut checks = self.stalled.subscribe();
        while checks.changed().await.is_ok() {
            let (role, opened) = (*role.lock(), session.connected_at);
            let is_match = |Stalled { id_hash, watched }: &Stalled| match role {
                // librdkafka reconnects first, and looks for the coordinator half a second later.
                Role::Unused => opened + STALL >= watched.received && opened.elapsed() >= STALL / 2,
                Role::TransactionCoordinator { id_hash: own } => own == *id_hash,
                Role::Other => false,
            };
            if uses_librdkafka(session)
                && checks.borrow().iter().any(|it| it.watched.address == session.peer.ip() && is_match(it))
            {
                return;
            }
        }
        pending::<()>().await;
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, Watched>> {
        self.watched.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Language bindings report their own software name, and most add librdkafka's version to theirs.
pub(crate) fn uses_librdkafka(session: &Session) -> bool {
    session.software().is_some_and(|software| {
        let name = software.name();
        name.contains("rdkafka") || name.starts_with("confluent-kafka") || software.version().contains("rdkafka")
    })
}

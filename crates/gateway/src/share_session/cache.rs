//! Opens, continues and closes share sessions. Rules: `SharePartitionManager`, `ShareSessionCache`.

use std::{
    collections::{BTreeSet, HashMap},
    sync::{Arc, Mutex, MutexGuard, PoisonError, Weak},
};

use store::Store;
use tokio_util::sync::CancellationToken;
use tracing::debug;
use wire::ErrorCode;

use super::{
    availability::Availability,
    session::{SharePartition, ShareSession},
};
use crate::authentication::Session;

/// Opens a session, and replaces the member's previous one.
pub(crate) const INITIAL_EPOCH: i32 = 0;
/// Closes a session.
pub(crate) const FINAL_EPOCH: i32 = -1;

/// Maximum number of partitions in all sessions together, at about 50 bytes each.
const MAX_PARTITIONS: usize = 500_000;

#[derive(Debug)]
pub(crate) struct ShareSessions {
    store: Store,
    node_id: i32,
    max_sessions: usize,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    groups: HashMap<String, Group>,
    sessions: usize,
    partitions: usize,
}

#[derive(Debug, Default)]
struct Group {
    availability: Arc<Availability>,
    /// By member ID.
    sessions: HashMap<String, Entry>,
}

#[derive(Debug)]
struct Entry {
    session: Arc<ShareSession>,
    next_epoch: i32,
    partitions: usize,
    /// The connection that opened the session.
    connection: Weak<Session>,
    /// Cancelled when that connection has ended.
    disconnected: CancellationToken,
}

impl ShareSessions {
    pub(crate) fn new(store: Store, node_id: i32, max_sessions: usize) -> Self {
        Self { store, node_id, max_sessions, state: Mutex::default() }
    }

    /// The member keeps the records of a session that this one replaces.
    ///
    /// # Errors
    /// SHARE_SESSION_LIMIT_REACHED.
    pub(crate) fn open(
        &self,
        group_id: &str,
        member_id: &str,
        (connection, disconnected): (&Arc<Session>, &CancellationToken),
        partitions: &BTreeSet<SharePartition>,
    ) -> Result<Arc<ShareSession>, ErrorCode> {
        let mut state = self.lock();
        let replaced = state.entry(group_id, member_id).map(|old| (old.partitions, Arc::clone(&old.session)));
        let other_sessions = state.sessions - usize::from(replaced.is_some());
        let other_partitions = state.partitions - replaced.as_ref().map_or(0, |(partitions, _)| *partitions);
        // A session that is only releasing its records does not count, or a consumer could not reconnect at the limit.
        let is_full = other_sessions >= self.max_sessions
            && state.open_sessions_except(replaced.as_ref().map(|(_, session)| session)) >= self.max_sessions;
        if is_full || other_partitions + partitions.len() > MAX_PARTITIONS {
            return Err(ErrorCode::ShareSessionLimitReached);
        }
        (state.sessions, state.partitions) = (other_sessions + 1, other_partitions + partitions.len());
        let replaced = replaced.map(|(_, session)| session).inspect(|session| session.closed.cancel());
        let group = state.groups.entry(group_id.to_owned()).or_default();
        let session = Arc::new(ShareSession {
            group_id: group_id.to_owned(),
            member_id: member_id.to_owned(),
            owner: format!("{member_id}@{}", self.node_id),
            availability: Arc::clone(&group.availability),
            closed: CancellationToken::new(),
            turn: replaced.map(|session| Arc::clone(&session.turn)).unwrap_or_default(),
            state: Mutex::default(),
        });
        session.update(partitions, &BTreeSet::new(), MAX_PARTITIONS);
        let (connection, partitions) = (Arc::downgrade(connection), partitions.len());
        let entry = Entry {
            session: Arc::clone(&session),
            next_epoch: 1,
            partitions,
            connection,
            disconnected: disconnected.clone(),
        };
        group.sessions.insert(member_id.to_owned(), entry);
        Ok(session)
    }

    /// Advances the session's epoch and changes its partitions. [`FINAL_EPOCH`] only finds the session.
    ///
    /// # Errors
    /// SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH or SHARE_SESSION_LIMIT_REACHED.
    pub(crate) fn resume(
        &self,
        group_id: &str,
        member_id: &str,
        epoch: i32,
        added: &BTreeSet<SharePartition>,
        forgotten: &BTreeSet<SharePartition>,
    ) -> Result<Arc<ShareSession>, ErrorCode> {
        let mut state = self.lock();
        let all_partitions = state.partitions;
        let entry = state.entry(group_id, member_id).filter(|entry| !entry.session.closed.is_cancelled());
        let entry = entry.ok_or(ErrorCode::ShareSessionNotFound)?;
        let session = Arc::clone(&entry.session);
        if epoch == FINAL_EPOCH {
            return Ok(session);
        }
        if epoch != entry.next_epoch {
            return Err(ErrorCode::InvalidShareSessionEpoch);
        }
        let other_partitions = all_partitions - entry.partitions;
        let partitions = session.update(added, forgotten, MAX_PARTITIONS - other_partitions);
        entry.partitions = partitions.ok_or(ErrorCode::ShareSessionLimitReached)?;
        entry.next_epoch = epoch.checked_add(1).unwrap_or(1);
        state.partitions = other_partitions + entry.partitions;
        Ok(session)
    }

    /// The sessions that a connection has opened.
    pub(crate) fn of_connection(&self, connection: &Arc<Session>) -> Vec<Arc<ShareSession>> {
        let state = self.lock();
        let entries = state.groups.values().flat_map(|group| group.sessions.values());
        let own = entries.filter(|entry| std::ptr::eq(entry.connection.as_ptr(), Arc::as_ptr(connection)));
        own.map(|entry| Arc::clone(&entry.session)).collect()
    }

    /// Releases the session's records and removes it, unless it is already closed or replaced.
    pub(crate) async fn close(&self, session: &Arc<ShareSession>) {
        let _turn = session.turn.lock().await;
        if session.closed.is_cancelled() {
            return;
        }
        session.closed.cancel();
        // Removed last, so that a new session inherits the turn; and removed even if this future is dropped.
        let _removal = Removal { sessions: self, session };
        match self.store.queues.release_all(&session.group_id, &session.owner).await {
            Ok(()) => session.availability.signal_all(),
            Err(error) => debug!(
                group = session.group_id, member = session.member_id, %error,
                "cannot release the records of a closed share session; they are delivered again when their locks expire"
            ),
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn open_sessions_except(&self, except: Option<&Arc<ShareSession>>) -> usize {
        let entries = self.groups.values().flat_map(|group| group.sessions.values());
        let others = entries.filter(|entry| except.is_none_or(|session| !Arc::ptr_eq(session, &entry.session)));
        others.filter(|entry| !entry.disconnected.is_cancelled() && !entry.session.closed.is_cancelled()).count()
    }

    fn entry(&mut self, group_id: &str, member_id: &str) -> Option<&mut Entry> {
        self.groups.get_mut(group_id)?.sessions.get_mut(member_id)
    }
}

struct Removal<'a> {
    sessions: &'a ShareSessions,
    session: &'a Arc<ShareSession>,
}

impl Drop for Removal<'_> {
    fn drop(&mut self) {
        let (ShareSession { group_id, member_id, .. }, state) = (&**self.session, &mut *self.sessions.lock());
        let Some(group) = state.groups.get_mut(group_id) else { return };
        if group.sessions.get(member_id).is_some_and(|entry| Arc::ptr_eq(&entry.session, self.session)) {
            state.partitions -= group.sessions.remove(member_id).map_or(0, |entry| entry.partitions);
            state.sessions -= 1;
        }
        if group.sessions.is_empty() {
            state.groups.remove(group_id);
        }
    }
}

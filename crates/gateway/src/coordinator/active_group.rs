//! A group in memory.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use groups::{Group, GroupError, GroupType, Millis, StoredGroup};
use store::GroupRevision;
use tokio::{
    sync::{Mutex, OwnedMutexGuard, watch},
    time::Instant,
};

use super::{commit_order::CommitOrder, waiting::Waiting};

/// A group with members, or one that a request is about to use.
#[derive(Debug)]
pub(super) struct ActiveGroup {
    pub(super) id: String,
    state: Arc<Mutex<ActiveState>>,
    wake: watch::Sender<Wake>,
    /// As of the last time that the group was unlocked.
    is_share_group: AtomicBool,
}

/// What the group's mutex guards.
#[derive(Debug)]
pub(super) struct ActiveState {
    pub(super) group: Group,
    /// What was saved last.
    pub(super) saved: Option<StoredGroup>,
    /// Of the last write, if the group has member rows.
    pub(super) revision: Option<GroupRevision>,
    /// When a write last failed.
    pub(super) failed_at: Option<Instant>,
    pub(super) waiting: Waiting,
    pub(super) commit_order: CommitOrder,
    /// Not in the map of its slot any more: a request that waited for the mutex looks again.
    pub(super) is_dropped: bool,
}

/// When the timer of a group is to fire.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Wake {
    At(Millis),
    Never,
    /// The group is dropped.
    Ended,
}

impl ActiveGroup {
    pub(super) fn new(
        id: &str,
        group: Group,
        saved: Option<StoredGroup>,
        revision: Option<GroupRevision>,
    ) -> Arc<Self> {
        let (wake, _) = watch::channel(group.wake_at().map_or(Wake::Never, Wake::At));
        let is_share_group = AtomicBool::new(group.group_type() == GroupType::Share);
        let state = ActiveState {
            group,
            saved,
            revision,
            failed_at: None,
            waiting: Waiting::default(),
            commit_order: CommitOrder::default(),
            is_dropped: false,
        };
        Arc::new(Self { id: id.to_owned(), state: Arc::new(Mutex::new(state)), wake, is_share_group })
    }

    pub(super) fn is_share_group(&self) -> bool {
        self.is_share_group.load(Ordering::Relaxed)
    }

    pub(super) fn set_group_type(&self, group_type: GroupType) {
        self.is_share_group.store(group_type == GroupType::Share, Ordering::Relaxed);
    }

    pub(super) async fn lock(&self) -> OwnedMutexGuard<ActiveState> {
        self.state.clone().lock_owned().await
    }

    /// For the group's timer.
    pub(super) fn wakes(&self) -> watch::Receiver<Wake> {
        self.wake.subscribe()
    }

    pub(super) fn set_wake(&self, wake: Wake) {
        self.wake.send_if_modified(|current| std::mem::replace(current, wake) != wake);
    }

    /// Another gateway coordinates the group from now on.
    pub(super) async fn close(&self) {
        let mut state = self.lock().await;
        let replies = state.group.close(GroupError::NotCoordinator);
        state.waiting.answer(replies);
        state.is_dropped = true;
        self.set_wake(Wake::Ended);
    }
}

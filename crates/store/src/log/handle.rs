use std::{
    sync::{Arc, Mutex, OnceLock},
    time::{Duration, Instant},
};

use tokio::sync::{Notify, watch};

use super::{
    append::{Batcher, RecentEnds},
    counters::{Counters, LogCounts},
    pending_hints::PendingHints,
    read::{ReadAhead, ReadStatements, TimePartitionStatements},
    statements::LogStatements,
    tail::TailCache,
    waiters::Waiters,
};
use crate::{
    cluster::Cluster, database::Database, locator::Locator, recovery::Recovery, replicas::Replicas,
    transactions::Transactions,
};

/// Appends and reads of all partitions; cheap to clone.
#[derive(Clone)]
pub struct Log {
    pub(super) db: Database,
    pub(super) cluster: Cluster,
    pub(super) transactions: Transactions,
    pub(super) recovery: Recovery,
    pub(super) replicas: Replicas,
    pub(super) locator: Locator,
    pub(super) state: Arc<State>,
}

/// What is remembered of the logs; Postgres is the truth.
pub(super) struct State {
    pub(super) statements: LogStatements,
    /// For any time bounds.
    pub(super) read_statements: ReadStatements,
    pub(super) time_partition_statements: TimePartitionStatements,
    pub(super) recent_ends: RecentEnds,
    pub(super) batcher: Arc<Batcher>,
    pub(super) waiters: Arc<Waiters>,
    pub(super) tail: TailCache,
    pub(super) ahead: ReadAhead,
    pub(super) hints: PendingHints,
    /// [`Log::changed_topics`]
    pub(super) changed: PendingHints,
    pub(super) counters: Counters,
    /// [`Log::inserted`]
    pub(super) inserted: Notify,
    /// [`Log::insert_count`]
    pub(super) insert_count: watch::Sender<u64>,
    /// [`Log::give_up_locks_after`]
    pub(super) lock_limit: OnceLock<Duration>,
    /// When a rejected outbox record was last logged.
    pub(super) outbox_warned_at: Mutex<Option<Instant>>,
}

impl Log {
    pub(crate) fn new(
        db: Database,
        cluster: Cluster,
        transactions: Transactions,
        recovery: Recovery,
        replicas: Replicas,
        locator: Locator,
    ) -> Log {
        let state = State {
            statements: LogStatements::new(db.tables()),
            read_statements: ReadStatements::new(db.tables()),
            time_partition_statements: TimePartitionStatements::default(),
            recent_ends: RecentEnds::new(db.tables()),
            batcher: Arc::default(),
            waiters: Arc::default(),
            tail: TailCache::new(db.config().tail_cache_bytes as usize),
            ahead: ReadAhead::new(db.config().read_ahead_bytes as usize),
            hints: PendingHints::default(),
            changed: PendingHints::default(),
            counters: Counters::default(),
            inserted: Notify::new(),
            insert_count: watch::Sender::new(0),
            lock_limit: OnceLock::new(),
            outbox_warned_at: Mutex::default(),
        };
        Log { db, cluster, transactions, recovery, replicas, locator, state: Arc::new(state) }
    }

    /// What was done since the start, and what waits now. Costs nothing.
    #[must_use]
    pub fn counts(&self) -> LogCounts {
        LogCounts {
            queued_bytes: self.state.batcher.queued_bytes(),
            parked_fetches: self.state.waiters.parked(),
            ..self.state.counters.counts()
        }
    }

    /// A function that drops all cached records and log ends, and wakes all readers.
    pub(crate) fn cache_invalidator(&self) -> impl Fn() + Send + Sync + use<> {
        let state = Arc::clone(&self.state);
        move || {
            state.tail.clear();
            state.ahead.clear();
            state.waiters.clear_ends();
        }
    }

    /// Drops what is remembered of a deleted topic, and wakes its readers.
    pub(crate) fn forget_topic(&self, topic_id: i64) {
        self.recovery.forget_topic(topic_id);
        self.state.batcher.forget_topic(topic_id);
        self.state.waiters.forget_topic(topic_id);
        self.state.tail.forget_topic(topic_id);
        self.state.ahead.forget_topic(topic_id);
    }
}

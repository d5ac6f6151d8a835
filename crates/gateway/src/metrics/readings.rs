//! What only Postgres knows. It is asked when somebody wants to know, and not often.

use std::{
    collections::BTreeMap,
    fmt::Display,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use groups::{ClassicGroupState, ConsumerGroupState};
use store::{ConnectorStatus, Lag, PartitionKey, QueueDepth, Store, StoreError, Usage};
use tokio::{
    sync::{Mutex as AsyncMutex, oneshot},
    time::{Instant, timeout},
};
use tracing::debug;

use super::series::{GroupLag, PartitionEnds, bounded};
use crate::{
    config::ServerConfig, coordinator::Coordinator, error::ApiError, membership::leader::leader,
    runtime::shutdown::Shutdown,
};

/// From one reading to the next at the least.
const INTERVAL: Duration = Duration::from_secs(10);
/// And so many times what the last one took: Postgres has other things to do.
const SHARE: u32 = 20;
/// Who asks gets the reading before, if the new one takes longer; Prometheus gives up after 10 s.
const PATIENCE: Duration = Duration::from_secs(5);

/// One look at Postgres. What could not be read is missing.
#[derive(Debug, Default)]
pub(crate) struct Reading {
    /// Of all groups, whoever coordinates them.
    pub(crate) all_lag: Option<Vec<Lag>>,
    /// Of the groups that are coordinated here, so that nobody tells of them twice.
    pub(super) lag: Option<Vec<GroupLag>>,
    /// Of the same groups.
    pub(super) queues: Option<Vec<QueueDepth>>,
    /// The captures and sinks that are assigned to this gateway.
    pub(super) connectors: Option<Vec<ConnectorStatus>>,
    /// Of the partitions that are led here.
    pub(super) ends: Option<Vec<PartitionEnds>>,
    /// The same partitions, if they have an open transaction. Bounded separately, so that each keeps its labels.
    pub(super) open_transactions: Vec<PartitionEnds>,
    /// By state, of those that are coordinated here.
    pub(super) groups: Option<BTreeMap<&'static str, u64>>,
    pub(super) usage: Option<Usage>,
    pub(super) took: Duration,
}

#[derive(Debug)]
pub(crate) struct Readings {
    store: Store,
    coordinator: Arc<Coordinator>,
    shutdown: Shutdown,
    node_id: i32,
    max_series: usize,
    last: Mutex<Arc<Reading>>,
    /// When the next one may be. Locked while one is under way.
    due: AsyncMutex<Instant>,
}

impl Readings {
    pub(super) fn new(config: &ServerConfig, store: Store, coordinator: Arc<Coordinator>, shutdown: Shutdown) -> Self {
        Self {
            store,
            coordinator,
            shutdown,
            node_id: config.node_id,
            max_series: config.metrics_max_series as usize,
            last: Mutex::default(),
            due: AsyncMutex::new(Instant::now()),
        }
    }

    /// A new one if it is time for it, else the last.
    pub(crate) async fn latest(self: &Arc<Self>) -> Arc<Reading> {
        let (done, is_done) = oneshot::channel::<()>();
        let readings = self.clone();
        // In a task of its own: when the caller gives up, no statement is left half-way.
        self.shutdown.spawn(async move {
            tokio::select! {
                () = readings.read_if_due() => {}
                () = readings.shutdown.draining() => {}
            }
            drop(done);
        });
        let _ = timeout(PATIENCE, is_done).await;
        self.last.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    async fn read_if_due(&self) {
        let mut due = self.due.lock().await;
        let start = Instant::now();
        if start < *due {
            return;
        }
        let mut reading = self.read().await;
        reading.took = start.elapsed();
        *due = Instant::now() + INTERVAL.max(reading.took * SHARE);
        *self.last.lock().unwrap_or_else(PoisonError::into_inner) = Arc::new(reading);
    }

    async fn read(&self) -> Reading {
        let all_lag = found("consumer lag", self.store.groups.lag(None).await);
        let lag = all_lag.as_ref().map(|all| {
            let own = all.iter().filter(|lag| self.coordinator.check_owned(&lag.group).is_ok());
            bounded(own.map(GroupLag::from), self.max_series)
        });
        let queues = match &all_lag {
            Some(all_lag) => found("queue depths", self.queues(all_lag).await),
            None => None,
        };
        let ends = found("partition offsets", self.ends().await);
        let open_transactions = ends.iter().flatten().filter(|ends| ends.stable < ends.end).cloned();
        Reading {
            all_lag,
            queues,
            connectors: found("connector states", self.connectors().await),
            lag,
            open_transactions: bounded(open_transactions, self.max_series),
            ends: ends.map(|ends| bounded(ends.into_iter(), self.max_series)),
            groups: found("group states", self.groups().await),
            usage: found("table statistics", self.store.schema.usage().await),
            took: Duration::ZERO,
        }
    }

    async fn queues(&self, all_lag: &[Lag]) -> Result<Vec<QueueDepth>, StoreError> {
        let mut groups: Vec<&str> =
            all_lag.iter().filter(|lag| lag.queue_lag.is_some()).map(|lag| lag.group.as_str()).collect();
        groups.dedup();
        groups.retain(|group| self.coordinator.check_owned(group).is_ok());
        Ok(bounded(self.store.queues.depths(&groups).await?.into_iter(), self.max_series))
    }

    async fn connectors(&self) -> Result<Vec<ConnectorStatus>, StoreError> {
        let mut connectors = self.store.connectors.statuses().await?;
        connectors.retain(|connector| self.coordinator.check_owned(&connector.name).is_ok());
        Ok(connectors)
    }

    async fn ends(&self) -> Result<Vec<PartitionEnds>, StoreError> {
        let Some(leadership) = self.store.cluster.leadership() else { return Ok(Vec::new()) };
        let topics = self.store.catalog.all_topics().await?;
        let partitions = topics.iter().flat_map(|topic| (0..topic.partition_count).map(move |index| (topic, index)));
        let led: Vec<_> =
            partitions.filter(|(topic, index)| leader(&leadership, topic, *index).0 == self.node_id).collect();
        let keys: Vec<PartitionKey> = led.iter().map(|(topic, index)| PartitionKey::new(topic.id, *index)).collect();
        let ends = self.store.log.look_at_ends(&keys).await?;
        let found = led.iter().zip(&keys).filter_map(|((topic, index), key)| {
            let end = ends.get(key)?;
            Some(PartitionEnds::new(topic, *index, *end))
        });
        Ok(found.collect())
    }

    async fn groups(&self) -> Result<BTreeMap<&'static str, u64>, ApiError> {
        use ClassicGroupState::{CompletingRebalance, Empty, PreparingRebalance, Stable};
        let states = [Empty, PreparingRebalance, CompletingRebalance, Stable];
        let consumer_states = [ConsumerGroupState::Assigning, ConsumerGroupState::Reconciling];
        let names =
            states.map(ClassicGroupState::name).into_iter().chain(consumer_states.map(ConsumerGroupState::name));
        let mut groups: BTreeMap<&'static str, u64> = names.map(|name| (name, 0)).collect();
        for group in self.coordinator.list().await? {
            *groups.entry(group.state).or_default() += 1;
        }
        Ok(groups)
    }
}

fn found<T>(what: &str, read: Result<T, impl Display>) -> Option<T> {
    read.inspect_err(|error| debug!(%error, "cannot query {what}; omitting the related metrics")).ok()
}

//! Runs a task for each connector that this gateway is responsible for.

use std::{
    collections::{BTreeMap, HashMap},
    ops::Deref,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use registry::Registry;
use store::{
    Backoff, Connector, ConnectorError, Isolation, LogEnd, Offset, PartitionKey, ReadError, ReadLimit, Store,
    StoreError, Topic, TopicRef,
};
use tokio::{task::JoinHandle, time::sleep};
use tracing::{debug, info, warn};

use crate::{capture, differences::InspectionTimer, sink};

pub(crate) const FIRST_RETRY: Duration = Duration::from_millis(100);
pub(crate) const LONGEST_RETRY: Duration = Duration::from_secs(4);
const PAUSED_POLL: Duration = Duration::from_millis(500);

/// A lock timeout or a similar error is reported when it has recurred for several seconds.
const MAX_UNREPORTED_FAILURES: u32 = 6;

pub(crate) type Result<T> = std::result::Result<T, ConnectorError>;

/// The connectors that run in this process.
#[derive(Debug)]
pub struct Workers {
    context: Context,
    tasks: Mutex<HashMap<i64, Task>>,
}

#[derive(Debug, Clone)]
pub(crate) struct Context {
    pub(crate) store: Store,
    pub(crate) registry: Arc<Registry>,
}

#[derive(Debug)]
struct Task(JoinHandle<()>);

impl Drop for Task {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl Workers {
    /// Starts no task.
    pub fn new(store: Store, registry: Arc<Registry>) -> Self {
        Self { context: Context { store, registry }, tasks: Mutex::default() }
    }

    /// Starts the connectors for whose names `is_assigned` returns true, and stops the others. A connector that runs on two
    /// gateways for a moment commits each batch once.
    ///
    /// # Errors
    /// If the connectors cannot be listed.
    pub async fn reconcile(&self, is_assigned: impl Fn(&str) -> bool) -> std::result::Result<(), StoreError> {
        let store = &self.context.store;
        let mut assigned = if store.cluster.has_connectors() { store.connectors.active().await? } else { Vec::new() };
        assigned.retain(|(_, name)| is_assigned(name));
        let mut tasks = self.tasks.lock().unwrap_or_else(PoisonError::into_inner);
        let mut previous = std::mem::take(&mut *tasks);
        for (id, name) in assigned {
            let running = previous.remove(&id).filter(|task| !task.0.is_finished());
            tasks.insert(id, running.unwrap_or_else(|| Task(tokio::spawn(self.context.clone().run(id, name)))));
        }
        Ok(())
    }

    pub fn stop(&self) {
        self.tasks.lock().unwrap_or_else(PoisonError::into_inner).clear();
    }
}

impl Context {
    /// Ends when the connector is removed, or is a paused sink.
    async fn run(self, id: i64, name: String) {
        info!(connector = name, "connector started");
        let (mut backoff, mut failures) = (Backoff::new(FIRST_RETRY, LONGEST_RETRY), 0);
        let mut inspections = InspectionTimer::default();
        loop {
            let started = tokio::time::Instant::now();
            let error = match self.store.connectors.load(id).await {
                Ok(Some(connector)) if !connector.is_paused => {
                    Box::pin(self.run_until_error(connector, failures)).await
                }
                Ok(Some(mut capture)) if !capture.is_sink => {
                    if inspections.is_due() {
                        // The next inspection is a retry.
                        let _ = Box::pin(capture::inspect_paused(&self, &mut capture)).await;
                        inspections.finish(started);
                    }
                    sleep(PAUSED_POLL).await;
                    continue;
                }
                Ok(_) => return,
                Err(error) => error.into(),
            };
            debug!(connector = name, %error, "reloading a connector");
            failures += 1;
            if started.elapsed() > LONGEST_RETRY || matches!(error, ConnectorError::Changed) {
                (backoff, failures) = (Backoff::new(FIRST_RETRY, LONGEST_RETRY), 0);
            }
            sleep(if matches!(error, ConnectorError::Changed) { FIRST_RETRY } else { backoff.next_delay() }).await;
        }
    }

    async fn run_until_error(&self, mut connector: Connector, earlier_failures: u32) -> ConnectorError {
        // The call that created the connector may have set the topic's partitioner.
        if let Err(error) = self.store.catalog.refresh(&[TopicRef::Name(&connector.topic)]).await {
            return error.into();
        }
        let Err(error) = match connector.denial.clone() {
            Some(denial) => Err(ConnectorError::Failed(denial)),
            None if connector.is_sink => Box::pin(sink::run(self, &mut connector)).await,
            None => Box::pin(capture::run(self, &mut connector)).await,
        };
        let is_transient = match &error {
            ConnectorError::Changed => true,
            ConnectorError::Store(error) => error.passes_by_itself() && earlier_failures < MAX_UNREPORTED_FAILURES,
            ConnectorError::Row { .. } | ConnectorError::Failed(_) => false,
        };
        if !is_transient {
            // The next attempt reports the error again.
            let _ = self.report(&mut connector, Some(error.to_string()), &BTreeMap::new()).await;
        }
        error
    }

    /// Stores and logs the connector's error if it has changed.
    pub(crate) async fn report(
        &self,
        connector: &mut Connector,
        error: Option<String>,
        stopped_at: &BTreeMap<i32, i64>,
    ) -> Result<()> {
        if error == connector.error {
            return Ok(());
        }
        match &error {
            Some(error) => warn!(connector = connector.name, error, "a connector cannot continue; retrying"),
            None => info!(connector = connector.name, "connector recovered"),
        }
        Ok(self.store.connectors.report(connector, error, stopped_at).await?)
    }

    pub(crate) async fn topic(&self, name: &str) -> Result<Arc<Topic>> {
        let missing = || ConnectorError::Failed(format!("topic {name} does not exist; create it to continue"));
        self.store.catalog.topic(name).await?.ok_or_else(missing)
    }

    /// The record batches from `offset` on, as a `read_committed` consumer gets them.
    pub(crate) async fn fetch(
        &self,
        topic: &Topic,
        partition: i32,
        offset: i64,
        max_bytes: usize,
        end: LogEnd,
    ) -> std::result::Result<impl Deref<Target = [u8]> + use<>, ReadError> {
        let (key, limit) = (PartitionKey::new(topic.id, partition), ReadLimit { max_bytes, at_least_one: true });
        let (offset, reader) = (Offset::new(offset), Isolation::ReadCommitted.into());
        Ok(Box::pin(self.store.log.fetch(key, offset, limit, end, topic.config.compacted, reader)).await?.records)
    }

    /// Runs a conversion outside the runtime's threads.
    pub(crate) async fn convert<T: Send + 'static>(&self, job: impl FnOnce() -> T + Send + 'static) -> Result<T> {
        self.registry.run_for_records(job).await.map_err(|error| registry_error(error, "cannot convert records"))
    }
}

pub(crate) fn registry_error(error: registry::Error, action: &str) -> ConnectorError {
    match error {
        registry::Error::Store(error) => error.into(),
        error => ConnectorError::Failed(format!("{action}: {error}")),
    }
}

//! Collects the values that `GET /metrics` reports. Names, labels and help texts are in [`definitions`].
//!
//! What is counted while requests run are atomics of the gateway ([`Requests`]) and of the store
//! ([`store::LogCounts`]), without a lock and without the crate that writes them; Postgres is asked when somebody
//! scrapes ([`Readings`]).

mod clients;
mod connections;
mod definitions;
mod histogram;
mod process;
mod readings;
mod registry_requests;
mod requests;
mod series;
mod table;
mod text;

use std::{
    collections::BTreeMap,
    fmt,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::{Instant, SystemTime, UNIX_EPOCH},
};

use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, prometheus_text},
    metrics::MetricType,
    registry::Registry,
};
use store::{LogCounts, PoolUse, ReplicaState, ReplicaStatus, Store, Usage};

pub use self::table::markdown_table;
use self::{
    clients::ClientMetric,
    definitions::{self as defs, Definition},
    process::Process,
    readings::Reading,
    registry_requests::RegistryRequests,
    series::GroupLag,
    text::{ALONE, Text},
};
pub(crate) use self::{
    clients::{Client, ClientMetrics, MAX_REPORT},
    connections::Connections,
    readings::Readings,
    requests::Requests,
};
use crate::{config::ServerConfig, coordinator::Coordinator, net::request::Api, runtime::shutdown::Shutdown};

/// How the text is declared to who reads it.
pub(crate) const CONTENT_TYPE: &str = prometheus_text::CONTENT_TYPE;

/// Of one gateway: several may run in a process.
#[derive(Debug)]
pub(crate) struct Metrics {
    pub(crate) requests: Arc<Requests>,
    pub(crate) registry_requests: RegistryRequests,
    pub(crate) missing_schemas: AtomicU64,
    pub(crate) connections: Connections,
    pub(crate) clients: ClientMetrics,
    pub(crate) readings: Arc<Readings>,
    store: Store,
    started: SystemTime,
}

/// What one scrape tells.
#[derive(Debug)]
struct Scrape {
    is_ready: bool,
    started: f64,
    requests: Arc<Requests>,
    registry_requests: Vec<(&'static str, u64)>,
    missing_schemas: u64,
    connections: BTreeMap<String, u64>,
    clients: BTreeMap<String, ClientMetric>,
    log: LogCounts,
    lost_records: u64,
    pools: Vec<PoolUse>,
    replicas: Vec<ReplicaStatus>,
    process: Process,
    reading: Arc<Reading>,
}

impl Metrics {
    pub(crate) fn new(
        apis: &'static [Api],
        config: &ServerConfig,
        store: Store,
        coordinator: Arc<Coordinator>,
        shutdown: Shutdown,
    ) -> Self {
        Self {
            requests: Arc::new(Requests::new(apis)),
            registry_requests: RegistryRequests::default(),
            missing_schemas: AtomicU64::new(0),
            connections: Connections::default(),
            clients: ClientMetrics::default(),
            readings: Arc::new(Readings::new(config, store.clone(), coordinator, shutdown)),
            store,
            started: SystemTime::now(),
        }
    }

    /// In Prometheus's text format.
    ///
    /// # Errors
    /// None that are known: text takes all that is written to it.
    pub(crate) async fn text(&self, is_ready: bool) -> Result<String, fmt::Error> {
        let scrape = Scrape {
            is_ready,
            reading: self.readings.latest().await,
            started: self.started.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs_f64(),
            requests: self.requests.clone(),
            registry_requests: self.registry_requests.by_class(),
            missing_schemas: self.missing_schemas.load(Ordering::Relaxed),
            connections: self.connections.by_software(),
            clients: self.clients.told(Instant::now()),
            log: self.store.log.counts(),
            lost_records: self.store.recovery.lost_records(),
            pools: self.store.pools(),
            replicas: self.store.replicas.statuses(),
            process: Process::now(),
        };
        scrape.into_text()
    }
}

impl Collector for Scrape {
    fn encode(&self, encoder: DescriptorEncoder) -> fmt::Result {
        let text = &mut Text(encoder);
        self.gateway(text)?;
        self.requests(text)?;
        self.records(text)?;
        self.replicas(text)?;
        self.partitions(text)?;
        self.groups(text)?;
        self.queues(text)?;
        self.connectors(text)?;
        self.postgres(text)?;
        self.clients(text)?;
        self.reading.usage.iter().try_for_each(|usage| tables(text, usage))
    }
}

impl Scrape {
    fn into_text(self) -> Result<String, fmt::Error> {
        let mut registry = Registry::default();
        registry.register_collector(Box::new(self));
        let mut text = String::new();
        prometheus_text::encode(&mut text, &registry)?;
        Ok(text)
    }

    fn gateway(&self, text: &mut Text) -> fmt::Result {
        let build = [("version", env!("CARGO_PKG_VERSION"))];
        text.gauge(defs::BUILD_INFO, [(build, 1)])?;
        let ready = [(ALONE, i32::from(self.is_ready))];
        text.gauge(defs::READY, ready)?;
        let started = [(ALONE, self.started)];
        text.gauge(defs::PROCESS_START_TIME_SECONDS, started)?;
        let cpu = self.process.cpu_seconds.map(|seconds| (ALONE, seconds));
        text.counter(defs::PROCESS_CPU_SECONDS, cpu)?;
        let memory = self.process.resident_bytes.map(|bytes| (ALONE, bytes));
        text.gauge(defs::PROCESS_RESIDENT_MEMORY_BYTES, memory)
    }

    fn requests(&self, text: &mut Text) -> fmt::Result {
        let connections = self.connections.iter().map(|(software, count)| ([("software", software)], *count));
        text.gauge(defs::CONNECTIONS, connections)?;
        let answered = self.requests.counts().map(|counted| {
            let labels = ([("api", counted.api), ("error", counted.error)], [("version", counted.version)]);
            (labels, counted.count)
        });
        text.counter(defs::REQUESTS, answered)?;
        let traffic = self.requests.traffic();
        let received = traffic.iter().map(|of| ([("api", of.api)], of.received_bytes));
        text.counter(defs::REQUEST_BYTES, received)?;
        let sent = traffic.iter().map(|of| ([("api", of.api)], of.sent_bytes));
        text.counter(defs::RESPONSE_BYTES, sent)?;
        let latency = traffic.into_iter().map(|of| ([("api", of.api)], of.latency));
        text.histogram(defs::REQUEST_DURATION_SECONDS, latency)?;
        let of_registry = self.registry_requests.iter().map(|(class, count)| ([("status", *class)], *count));
        text.counter(defs::SCHEMA_REGISTRY_REQUESTS, of_registry)?;
        text.gauge(defs::MISSING_SCHEMAS, [(ALONE, self.missing_schemas)])
    }

    fn records(&self, text: &mut Text) -> fmt::Result {
        let log = &self.log;
        let transactions = [(ALONE, log.transactions)];
        text.counter(defs::APPEND_TRANSACTIONS, transactions)?;
        text.counter(defs::APPEND_BATCHES, [(ALONE, log.batches)])?;
        text.counter(defs::APPEND_RECORDS, [(ALONE, log.records)])?;
        text.counter(defs::APPEND_BYTES, [(ALONE, log.bytes)])?;
        text.counter(defs::LOST_RECORDS, [(ALONE, self.lost_records)])?;
        let queued = [(ALONE, log.queued_bytes)];
        text.gauge(defs::APPEND_QUEUE_BYTES, queued)?;
        let parked = [(ALONE, log.parked_fetches)];
        text.gauge(defs::PARKED_FETCHES, parked)?;
        let reads = [("hit", log.tail_hits), ("ahead", log.read_ahead), ("miss", log.tail_misses)]
            .map(|(result, count)| ([("result", result)], count));
        text.counter(defs::TAIL_CACHE_READS, reads)
    }

    fn replicas(&self, text: &mut Text) -> fmt::Result {
        let served: u64 = self.replicas.iter().map(|replica| replica.reads.served).sum();
        let sources = [([("source", "primary")], self.log.primary_reads), ([("source", "replica")], served)];
        text.counter(defs::DATABASE_READS, sources)?;
        let labeled = || self.replicas.iter().map(|replica| ([("replica", replica.address.as_str())], replica));
        let standbys = labeled().filter(|(_, replica)| replica.state != ReplicaState::Primary);
        let available = standbys.map(|(labels, replica)| (labels, i32::from(replica.state == ReplicaState::Available)));
        text.gauge(defs::REPLICA_AVAILABLE, available)?;
        let lags = labeled().filter_map(|(labels, replica)| Some((labels, replica.lag?.as_secs_f64())));
        text.gauge(defs::REPLICA_LAG_SECONDS, lags)?;
        let reads = self.replicas.iter().flat_map(|ReplicaStatus { address, reads, .. }| {
            [("served", reads.served), ("behind", reads.behind), ("busy", reads.busy), ("failed", reads.failed)]
                .map(|(result, count)| ([("replica", address.as_str()), ("result", result)], count))
        });
        text.counter(defs::REPLICA_READS, reads)
    }

    fn partitions(&self, text: &mut Text) -> fmt::Result {
        let each = |value: fn(&series::PartitionEnds) -> i64| {
            let series = self.reading.ends.iter().flatten();
            series.map(move |of| ([("topic", of.topic.as_str()), ("partition", &of.partition)], value(of)))
        };
        text.gauge(defs::TOPIC_PARTITION_CURRENT_OFFSET, each(|of| of.end))?;
        text.gauge(defs::TOPIC_PARTITION_OLDEST_OFFSET, each(|of| of.start))?;
        let open = || {
            let series = self.reading.open_transactions.iter();
            series.map(|of| ([("topic", of.topic.as_str()), ("partition", &of.partition)], of))
        };
        text.gauge(defs::OPEN_TRANSACTION_OFFSET, open().map(|(labels, of)| (labels, of.stable)))?;
        text.gauge(defs::OPEN_TRANSACTION_BLOCKED_RECORDS, open().map(|(labels, of)| (labels, of.end - of.stable)))
    }

    fn groups(&self, text: &mut Text) -> fmt::Result {
        let states = self.reading.groups.iter().flatten().map(|(state, count)| ([("state", *state)], *count));
        text.gauge(defs::CONSUMERGROUPS, states)?;
        let each = || {
            let labels = |of: &GroupLag| {
                let [group, topic, partition] = [&of.group, &of.topic, &of.partition].map(String::clone);
                [("consumergroup", group), ("topic", topic), ("partition", partition)]
            };
            self.reading.lag.iter().flatten().map(move |of| (labels(of), of))
        };
        let offsets = each().map(|(labels, of)| (labels, of.offset));
        text.gauge(defs::CONSUMERGROUP_CURRENT_OFFSET, offsets)?;
        let records = each().map(|(labels, of)| (labels, of.records));
        text.gauge(defs::CONSUMERGROUP_LAG, records)?;
        let seconds = each().map(|(labels, of)| (labels, of.seconds));
        text.gauge(defs::CONSUMERGROUP_LAG_SECONDS, seconds)?;
        let ahead = each().filter(|(_, of)| of.ahead_by > 0).map(|(labels, of)| (labels, of.ahead_by));
        text.gauge(defs::CONSUMERGROUP_AHEAD, ahead)
    }

    fn queues(&self, text: &mut Text) -> fmt::Result {
        let queues = || self.reading.queues.iter().flatten();
        let records = queues().flat_map(|queue| {
            let labels = |state| [("consumergroup", queue.group.as_str()), ("topic", &queue.topic), ("state", state)];
            [("ready", queue.ready), ("in_flight", queue.in_flight), ("delayed", queue.delayed), ("dead", queue.dead)]
                .map(|(state, count)| (labels(state), count))
        });
        text.gauge(defs::QUEUE_RECORDS, records)?;
        let each = || queues().map(|queue| ([("consumergroup", queue.group.as_str()), ("topic", &queue.topic)], queue));
        text.gauge(defs::QUEUE_OLDEST_SECONDS, each().map(|(labels, of)| (labels, of.oldest_age.as_secs_f64())))?;
        text.gauge(defs::QUEUE_OUTBOX_RECORDS, each().map(|(labels, of)| (labels, of.outbox)))?;
        text.counter(defs::QUEUE_EXPIRED_RECORDS, each().map(|(labels, of)| (labels, of.expired.unsigned_abs())))
    }

    fn connectors(&self, text: &mut Text) -> fmt::Result {
        let connectors = || self.reading.connectors.iter().flatten();
        let states = connectors().flat_map(|of| {
            ["running", "snapshot", "resync", "paused", "failed", "removing"].map(|state| {
                ([("connector", of.name.as_str()), ("kind", &of.kind), ("state", state)], i32::from(of.state == state))
            })
        });
        text.gauge(defs::CONNECTOR_STATE, states)?;
        let each = || connectors().map(|of| ([("connector", of.name.as_str()), ("kind", &of.kind)], of));
        text.gauge(defs::CONNECTOR_BACKLOG, each().map(|(labels, of)| (labels, of.backlog)))?;
        let seconds = each().map(|(labels, of)| (labels, of.backlog_seconds.unwrap_or_default()));
        text.gauge(defs::CONNECTOR_BACKLOG_SECONDS, seconds)?;
        text.counter(defs::CONNECTOR_RECORDS, each().map(|(labels, of)| (labels, of.records.unsigned_abs())))?;
        text.gauge(defs::CONNECTOR_HELD_CHANGES, each().map(|(labels, of)| (labels, of.held)))?;
        text.counter(
            defs::CONNECTOR_DEAD_LETTERS,
            each().map(|(labels, of)| (labels, of.dead_letters.unsigned_abs())),
        )?;
        text.gauge(defs::CONNECTOR_SNAPSHOT_ROWS, each().filter_map(|(labels, of)| Some((labels, of.snapshot_rows?))))?;
        text.gauge(defs::CONNECTOR_WARNING, each().map(|(labels, of)| (labels, i32::from(of.warning.is_some()))))
    }

    /// Under the names that clients have for them, beside which those of the gateway stay what they are.
    fn clients(&self, text: &mut Text) -> fmt::Result {
        let is_ours = |name: &str| ["kafka_", "pgqueue_gateway_", "process_"].iter().any(|ours| name.starts_with(ours));
        for (name, ClientMetric { is_counter, series }) in self.clients.iter().filter(|(name, _)| !is_ours(name)) {
            let series = series.iter().map(|(labels, value)| (labels.clone(), *value));
            let definition = |name, kind| Definition { name, kind, labels: &[], help: "Reported by clients (KIP-714)" };
            match is_counter {
                true => text.counter(&definition(name.trim_end_matches("_total"), MetricType::Counter), series)?,
                false => text.gauge(&definition(name.as_str(), MetricType::Gauge), series)?,
            }
        }
        Ok(())
    }

    fn postgres(&self, text: &mut Text) -> fmt::Result {
        let connections = self.pools.iter().flat_map(|pool| {
            let series = |state, count| ([("pool", pool.name), ("state", state)], count);
            [series("used", pool.used), series("idle", pool.idle)]
        });
        text.gauge(defs::POOL_CONNECTIONS, connections)?;
        let most = self.pools.iter().map(|pool| ([("pool", pool.name)], pool.max));
        text.gauge(defs::POOL_CONNECTIONS_MAX, most)?;
        let reading = &self.reading;
        let read = [
            ("connectors", reading.connectors.is_some()),
            ("ends", reading.ends.is_some()),
            ("groups", reading.groups.is_some()),
            ("lag", reading.lag.is_some()),
            ("queues", reading.queues.is_some()),
            ("tables", reading.usage.is_some()),
        ];
        let read = read.map(|(part, is_there)| ([("part", part)], i32::from(is_there)));
        text.gauge(defs::READING_SUCCESS, read)?;
        let took = [(ALONE, reading.took.as_secs_f64())];
        text.gauge(defs::READING_DURATION_SECONDS, took)
    }
}

/// These are the same whichever gateway tells them.
fn tables(text: &mut Text, usage: &Usage) -> fmt::Result {
    let sizes = usage.tables.iter().flat_map(|table| {
        let labels = |part| [("table", table.name.as_str()), ("part", part)];
        [(labels("rows"), table.table_bytes), (labels("indexes"), table.index_bytes)]
    });
    text.gauge(defs::TABLE_BYTES, sizes)?;
    let rows = usage.tables.iter().flat_map(|table| {
        let labels = |state| [("table", table.name.as_str()), ("state", state)];
        [(labels("live"), table.live_rows), (labels("dead"), table.dead_rows)]
    });
    text.gauge(defs::TABLE_ROWS, rows)?;
    let time = usage.time_partitions;
    text.gauge(defs::TIME_PARTITIONS, [(ALONE, time.partitions as u64)])?;
    text.gauge(defs::TIME_PARTITIONS_AHEAD, [(ALONE, time.ahead as u64)])?;
    let seconds = time.ahead_for.map_or(f64::INFINITY, |ahead| ahead.as_secs_f64());
    text.gauge(defs::TIME_PARTITIONS_AHEAD_SECONDS, [(ALONE, seconds)])?;
    let holder = |holder| [("holder", holder)];
    let transactions = usage.oldest_snapshots.iter().map(|of| (holder(of.holder.as_str()), of.transactions));
    text.gauge(defs::OLDEST_SNAPSHOT_TRANSACTIONS, transactions)?;
    let seconds = usage.oldest_snapshots.iter().filter_map(|of| Some((holder(of.holder.as_str()), of.held_for?)));
    let seconds = seconds.map(|(labels, held_for)| (labels, held_for.as_secs_f64()));
    text.gauge(defs::OLDEST_SNAPSHOT_SECONDS, seconds)
}

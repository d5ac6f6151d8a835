//! Every metric that `GET /metrics` tells: name, help, labels. This is the one place that knows names.
//!
//! Where an exporter for Kafka that many use has a metric of the same meaning, its name is taken (`kafka_consumergroup_lag`).
//! What belongs to Kafka's protocol begins with `kafka_`, what is this gateway's or its database's with
//! `pgqueue_gateway_`, and what any process has with `process_`. The name of a counter ends with `_total`, which is added
//! when it is written.
//!
//! What is counted while requests run are atomics of the gateway ([`Requests`]) and of the store
//! ([`store::LogCounts`]), without a lock and without the crate that writes them; Postgres is asked when somebody
//! scrapes ([`Readings`]).

mod clients;
mod connections;
mod histogram;
mod process;
mod readings;
mod requests;
mod series;
mod text;

use std::{
    collections::BTreeMap,
    fmt,
    sync::Arc,
    time::{Instant, SystemTime, UNIX_EPOCH},
};

use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, prometheus_text},
    registry::Registry,
};
use store::{LogCounts, PoolUse, Store, Usage};

use self::{
    clients::ClientMetric,
    process::Process,
    readings::Reading,
    series::GroupLag,
    text::{ALONE, Text},
};
pub(crate) use self::{
    clients::{Client, ClientMetrics, MAX_REPORT},
    connections::Connections,
    readings::Readings,
    requests::Requests,
};
use crate::{api::Api, config::ServerConfig, coordinator::Coordinator, net::shutdown::Shutdown};

/// How the text is declared to who reads it.
pub(crate) const CONTENT_TYPE: &str = prometheus_text::CONTENT_TYPE;

/// Of one gateway: several may run in a process.
#[derive(Debug)]
pub(crate) struct Metrics {
    pub(crate) requests: Arc<Requests>,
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
    connections: BTreeMap<String, u64>,
    clients: BTreeMap<String, ClientMetric>,
    log: LogCounts,
    lost_records: u64,
    pools: Vec<PoolUse>,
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
            connections: self.connections.by_software(),
            clients: self.clients.told(Instant::now()),
            log: self.store.log.counts(),
            lost_records: self.store.recovery.lost_records(),
            pools: self.store.pools(),
            process: Process::now(),
        };
        let mut registry = Registry::default();
        registry.register_collector(Box::new(scrape));
        let mut text = String::new();
        prometheus_text::encode(&mut text, &registry)?;
        Ok(text)
    }
}

impl Collector for Scrape {
    fn encode(&self, encoder: DescriptorEncoder) -> fmt::Result {
        let text = &mut Text(encoder);
        self.gateway(text)?;
        self.requests(text)?;
        self.records(text)?;
        self.partitions(text)?;
        self.groups(text)?;
        self.postgres(text)?;
        self.clients(text)?;
        self.reading.usage.iter().try_for_each(|usage| tables(text, usage))
    }
}

impl Scrape {
    fn gateway(&self, text: &mut Text) -> fmt::Result {
        let build = [("version", env!("CARGO_PKG_VERSION"))];
        text.gauge("pgqueue_gateway_build_info", "The version that runs; always 1", [(build, 1)])?;
        let ready = [(ALONE, i32::from(self.is_ready))];
        text.gauge("pgqueue_gateway_ready", "1 while Kafka requests can be served, as /health/ready says", ready)?;
        let started = [(ALONE, self.started)];
        text.gauge("process_start_time_seconds", "When the gateway was started, in seconds since 1970", started)?;
        let cpu = self.process.cpu_seconds.map(|seconds| (ALONE, seconds));
        text.counter("process_cpu_seconds", "Processor time that the process has used", cpu)?;
        let memory = self.process.resident_bytes.map(|bytes| (ALONE, bytes));
        text.gauge("process_resident_memory_bytes", "Memory that the process has", memory)
    }

    fn requests(&self, text: &mut Text) -> fmt::Result {
        let connections = self.connections.iter().map(|(software, count)| ([("software", software)], *count));
        text.gauge("kafka_connections", "Open connections, by the software that the client names", connections)?;
        let answered = self.requests.counts().map(|counted| {
            let labels = ([("api", counted.api), ("error", counted.error)], [("version", counted.version)]);
            (labels, counted.count)
        });
        text.counter("kafka_requests", "Requests that were answered, by the first error in the answer", answered)?;
        let traffic = self.requests.traffic();
        let received = traffic.iter().map(|of| ([("api", of.api)], of.received_bytes));
        text.counter("kafka_request_bytes", "Bytes of requests, as they came", received)?;
        let sent = traffic.iter().map(|of| ([("api", of.api)], of.sent_bytes));
        text.counter("kafka_response_bytes", "Bytes of answers, as they went", sent)?;
        let latency = traffic.into_iter().map(|of| ([("api", of.api)], of.latency));
        let help = "Time from a request's last byte to its answer, with all waits, as Fetch's for records";
        text.histogram("kafka_request_duration_seconds", help, latency)
    }

    fn records(&self, text: &mut Text) -> fmt::Result {
        let log = &self.log;
        let transactions = [(ALONE, log.transactions)];
        text.counter("kafka_append_transactions", "Transactions that have written records", transactions)?;
        text.counter("kafka_append_batches", "Record batches written, without repeats", [(ALONE, log.batches)])?;
        text.counter("kafka_append_records", "Records written, without repeats", [(ALONE, log.records)])?;
        text.counter("kafka_append_bytes", "Bytes of these records, decompressed", [(ALONE, log.bytes)])?;
        let help = "Committed records that were missing after a PostgreSQL restore or failover";
        text.counter("pgqueue_gateway_lost_records", help, [(ALONE, self.lost_records)])?;
        let queued = [(ALONE, log.queued_bytes)];
        text.gauge("kafka_append_queue_bytes", "Bytes of records that wait to be written", queued)?;
        let parked = [(ALONE, log.parked_fetches)];
        text.gauge("kafka_parked_fetches", "Fetch requests that wait for records", parked)?;
        let reads = [("hit", log.tail_hits), ("ahead", log.read_ahead), ("miss", log.tail_misses)]
            .map(|(result, count)| ([("result", result)], count));
        let help =
            "Reads of records, by whether they were in memory, Postgres had been asked before, or was asked then";
        text.counter("kafka_tail_cache_reads", help, reads)
    }

    fn partitions(&self, text: &mut Text) -> fmt::Result {
        let each = |value: fn(&series::PartitionEnds) -> i64| {
            let series = self.reading.ends.iter().flatten();
            series.map(move |of| ([("topic", of.topic.as_str()), ("partition", &of.partition)], value(of)))
        };
        let help = "Offset of the next record of each partition that this gateway leads";
        text.gauge("kafka_topic_partition_current_offset", help, each(|of| of.end))?;
        let help = "Offset of the first record that is there, of the same partitions";
        text.gauge("kafka_topic_partition_oldest_offset", help, each(|of| of.start))
    }

    fn groups(&self, text: &mut Text) -> fmt::Result {
        let states = self.reading.groups.iter().flatten().map(|(state, count)| ([("state", *state)], *count));
        text.gauge("kafka_consumergroups", "Groups that this gateway coordinates", states)?;
        let each = || {
            let labels = |of: &GroupLag| {
                let [group, topic, partition] = [&of.group, &of.topic, &of.partition].map(String::clone);
                [("consumergroup", group), ("topic", topic), ("partition", partition)]
            };
            self.reading.lag.iter().flatten().map(move |of| (labels(of), of))
        };
        let offsets = each().map(|(labels, of)| (labels, of.offset));
        let help = "Committed offset of each group that this gateway coordinates, pgQueue's included";
        text.gauge("kafka_consumergroup_current_offset", help, offsets)?;
        let records = each().map(|(labels, of)| (labels, of.records));
        text.gauge("kafka_consumergroup_lag", "Records that are there and that the group has not done", records)?;
        let seconds = each().map(|(labels, of)| (labels, of.seconds));
        let help = "Time that the first of these records has waited; 0 if there are none";
        text.gauge("kafka_consumergroup_lag_seconds", help, seconds)?;
        let ahead = each().filter(|(_, of)| of.ahead_by > 0).map(|(labels, of)| (labels, of.ahead_by));
        let help = "Records by which a committed offset is past the end of the log; only where it is";
        text.gauge("kafka_consumergroup_ahead", help, ahead)
    }

    /// Under the names that clients have for them, beside which those of the gateway stay what they are.
    fn clients(&self, text: &mut Text) -> fmt::Result {
        let is_ours = |name: &str| ["kafka_", "pgqueue_gateway_", "process_"].iter().any(|ours| name.starts_with(ours));
        for (name, ClientMetric { is_counter, series }) in self.clients.iter().filter(|(name, _)| !is_ours(name)) {
            let series = series.iter().map(|(labels, value)| (labels.clone(), *value));
            let help = "Told by clients (KIP-714)";
            match is_counter {
                true => text.counter(name.trim_end_matches("_total"), help, series)?,
                false => text.gauge(name, help, series)?,
            }
        }
        Ok(())
    }

    fn postgres(&self, text: &mut Text) -> fmt::Result {
        let connections = self.pools.iter().flat_map(|pool| {
            let series = |state, count| ([("pool", pool.name), ("state", state)], count);
            [series("used", pool.used), series("idle", pool.idle)]
        });
        text.gauge("pgqueue_gateway_pool_connections", "Connections to Postgres", connections)?;
        let help = "Connections to Postgres at the most (--db-max-connections)";
        let most = self.pools.iter().map(|pool| ([("pool", pool.name)], pool.max));
        text.gauge("pgqueue_gateway_pool_connections_max", help, most)?;
        let reading = &self.reading;
        let read = [
            ("ends", reading.ends.is_some()),
            ("groups", reading.groups.is_some()),
            ("lag", reading.lag.is_some()),
            ("tables", reading.usage.is_some()),
        ];
        let read = read.map(|(part, is_there)| ([("part", part)], i32::from(is_there)));
        let help = "1 if Postgres told the last time it was asked; what it did not tell is missing here";
        text.gauge("pgqueue_gateway_reading_success", help, read)?;
        let took = [(ALONE, reading.took.as_secs_f64())];
        text.gauge("pgqueue_gateway_reading_duration_seconds", "How long Postgres took to tell all that", took)
    }
}

/// These are the same whichever gateway tells them.
fn tables(text: &mut Text, usage: &Usage) -> fmt::Result {
    let sizes = usage.tables.iter().flat_map(|table| {
        let labels = |part| [("table", table.name.as_str()), ("part", part)];
        [(labels("rows"), table.table_bytes), (labels("indexes"), table.index_bytes)]
    });
    text.gauge("pgqueue_gateway_table_bytes", "Size of a table with its partitions", sizes)?;
    let rows = usage.tables.iter().flat_map(|table| {
        let labels = |state| [("table", table.name.as_str()), ("state", state)];
        [(labels("live"), table.live_rows), (labels("dead"), table.dead_rows)]
    });
    text.gauge("pgqueue_gateway_table_rows", "Rows as Postgres estimates them; VACUUM removes dead ones", rows)?;
    let time = usage.time_partitions;
    text.gauge("pgqueue_gateway_time_partitions", "Time partitions of message", [(ALONE, time.partitions as u64)])?;
    let help = "Time partitions that begin later than now, up to the first gap";
    text.gauge("pgqueue_gateway_time_partitions_ahead", help, [(ALONE, time.ahead as u64)])?;
    let seconds = time.ahead_for.map_or(f64::INFINITY, |ahead| ahead.as_secs_f64());
    let help = "For so long new rows have a time partition; 0 if they have none now";
    text.gauge("pgqueue_gateway_time_partitions_ahead_seconds", help, [(ALONE, seconds)])?;
    let holder = |holder| [("holder", holder)];
    let transactions = usage.oldest_snapshots.iter().map(|of| (holder(of.holder.as_str()), of.transactions));
    let help = "Transactions since the oldest snapshot (xmin), which keeps VACUUM from removing rows that died later";
    text.gauge("pgqueue_gateway_oldest_snapshot_transactions", help, transactions)?;
    let seconds = usage.oldest_snapshots.iter().filter_map(|of| Some((holder(of.holder.as_str()), of.held_for?)));
    let seconds = seconds.map(|(labels, held_for)| (labels, held_for.as_secs_f64()));
    let help = "Age of the oldest transaction that holds one";
    text.gauge("pgqueue_gateway_oldest_snapshot_seconds", help, seconds)
}

//! The name, type, labels and help text of every gateway metric. Both `/metrics` and the metric reference use them.
//!
//! Where a widely used Kafka exporter has a metric with the same meaning, its name is reused
//! (`kafka_consumergroup_lag`). Protocol metrics start with `kafka_`, metrics of the gateway and its database with
//! `pgqueue_gateway_`, and process metrics with `process_`.

use prometheus_client::metrics::MetricType;

#[derive(Debug)]
pub(super) struct Definition<'a> {
    /// Without the `_total` suffix of a counter, which the encoder adds.
    pub(super) name: &'a str,
    pub(super) kind: MetricType,
    pub(super) labels: &'a [&'a str],
    pub(super) help: &'a str,
}

/// Defines a constant for each metric and lists it in `SECTIONS`.
macro_rules! metrics {
    ($($title:literal { $($constant:ident: $kind:ident, $name:literal, $labels:expr, $help:literal;)* })*) => {
        $($(
            pub(super) const $constant: &Definition =
                &Definition { name: $name, kind: MetricType::$kind, labels: &$labels, help: $help };
        )*)*

        /// All metrics, under the headings of the reference.
        pub(super) const SECTIONS: &[(&str, &[&Definition])] = &[$(($title, &[$($constant),*])),*];
    };
}

metrics! {
    "Process" {
        BUILD_INFO: Gauge, "pgqueue_gateway_build_info", ["version"],
            "Gateway version, as a label; the value is always 1";
        READY: Gauge, "pgqueue_gateway_ready", [],
            "1 if the gateway is ready to serve Kafka requests (see /health/ready), otherwise 0";
        PROCESS_START_TIME_SECONDS: Gauge, "process_start_time_seconds", [],
            "Time at which the gateway started, in seconds since the Unix epoch";
        PROCESS_CPU_SECONDS: Counter, "process_cpu_seconds", [],
            "User and system CPU time used by the gateway process";
        PROCESS_RESIDENT_MEMORY_BYTES: Gauge, "process_resident_memory_bytes", [],
            "Resident memory of the gateway process (Linux only)";
    }
    "Connections and requests" {
        CONNECTIONS: Gauge, "kafka_connections", ["software"],
            "Open Kafka connections, by the software name that the client reports";
        REQUESTS: Counter, "kafka_requests", ["api", "error", "version"],
            "Completed requests, by API, API version and the first error code in the response";
        REQUEST_BYTES: Counter, "kafka_request_bytes", ["api"],
            "Bytes received in requests, before decompression";
        RESPONSE_BYTES: Counter, "kafka_response_bytes", ["api"],
            "Bytes sent in responses";
        REQUEST_DURATION_SECONDS: Histogram, "kafka_request_duration_seconds", ["api"],
            "Time from receiving a complete request until its response is ready, including waits such as a Fetch \
             waiting for records";
        SCHEMA_REGISTRY_REQUESTS: Counter, "pgqueue_gateway_schema_registry_requests", ["status"],
            "Completed schema registry requests, by class of HTTP status (2xx, 4xx or 5xx)";
        MISSING_SCHEMAS: Gauge, "pgqueue_gateway_missing_schemas", [],
            "Schema IDs in the last hour's produced records that the schema registry lacks after a restore or failover";
    }
    "Writes and reads" {
        APPEND_TRANSACTIONS: Counter, "kafka_append_transactions", [],
            "PostgreSQL transactions in which this gateway wrote records";
        APPEND_BATCHES: Counter, "kafka_append_batches", [],
            "Record batches written, excluding duplicates from producer retries";
        APPEND_RECORDS: Counter, "kafka_append_records", [],
            "Records written, excluding duplicates from producer retries";
        APPEND_BYTES: Counter, "kafka_append_bytes", [],
            "Size of the records written: uncompressed for topics stored as rows, as sent for topics stored as batches";
        LOST_RECORDS: Counter, "pgqueue_gateway_lost_records", [],
            "Committed records that were missing after a PostgreSQL restore or failover";
        APPEND_QUEUE_BYTES: Gauge, "kafka_append_queue_bytes", [],
            "Size of the records waiting to be written to PostgreSQL";
        PARKED_FETCHES: Gauge, "kafka_parked_fetches", [],
            "Fetch and ShareFetch requests waiting for new records";
        TAIL_CACHE_READS: Counter, "kafka_tail_cache_reads", ["result"],
            "Reads served from the in-memory tail cache (hit), from a prefetch (ahead) or by a new PostgreSQL query \
             (miss)";
        DATABASE_READS: Counter, "pgqueue_gateway_database_reads", ["source"],
            "PostgreSQL reads for Fetch requests, including prefetches, by source (primary or replica)";
    }
    "Read replicas" {
        REPLICA_AVAILABLE: Gauge, "pgqueue_gateway_replica_available", ["replica"],
            "1 if the replica can serve reads, otherwise 0; not reported for a host that is the primary";
        REPLICA_LAG_SECONDS: Gauge, "pgqueue_gateway_replica_lag_seconds", ["replica"],
            "Time between the newest gateway heartbeat on the primary and the newest one that the replica has replayed";
        REPLICA_READS: Counter, "pgqueue_gateway_replica_reads", ["replica", "result"],
            "Reads that a replica served, or that went to the primary because the replica lacked the records (behind), \
             had no free connection (busy), or returned an error or timed out (failed)";
    }
    "Topic partitions" {
        TOPIC_PARTITION_CURRENT_OFFSET: Gauge, "kafka_topic_partition_current_offset", ["topic", "partition"],
            "Log end offset of each partition that this gateway leads";
        TOPIC_PARTITION_OLDEST_OFFSET: Gauge, "kafka_topic_partition_oldest_offset", ["topic", "partition"],
            "Log start offset of each partition that this gateway leads";
        OPEN_TRANSACTION_OFFSET: Gauge, "pgqueue_gateway_open_transaction_offset", ["topic", "partition"],
            "Last stable offset of each partition that this gateway leads; reported only while a Kafka transaction is \
             open there";
        OPEN_TRANSACTION_BLOCKED_RECORDS: Gauge, "pgqueue_gateway_open_transaction_blocked_records",
            ["topic", "partition"],
            "Offsets from the last stable offset to the log end, which read_committed consumers cannot read yet and \
             consumer lag excludes; reported only while a Kafka transaction is open";
    }
    "Consumer groups" {
        CONSUMERGROUPS: Gauge, "kafka_consumergroups", ["state"],
            "Number of groups that this gateway coordinates, by group state";
        CONSUMERGROUP_CURRENT_OFFSET: Gauge, "kafka_consumergroup_current_offset",
            ["consumergroup", "topic", "partition"],
            "Committed offset of each group that this gateway coordinates, including groups of pgQueue workers";
        CONSUMERGROUP_LAG: Gauge, "kafka_consumergroup_lag", ["consumergroup", "topic", "partition"],
            "Consumer lag: the last stable offset minus the committed offset, excluding offsets before the log start \
             offset and records that a queue has finished";
        CONSUMERGROUP_LAG_SECONDS: Gauge, "kafka_consumergroup_lag_seconds", ["consumergroup", "topic", "partition"],
            "Age of the oldest record that the group has not committed; 0 if there is no lag";
        CONSUMERGROUP_AHEAD: Gauge, "kafka_consumergroup_ahead", ["consumergroup", "topic", "partition"],
            "Number of offsets by which the committed offset exceeds the log end offset; reported only if it does";
    }
    "Queues" {
        QUEUE_RECORDS: Gauge, "pgqueue_gateway_queue_records", ["consumergroup", "topic", "state"],
            "Records of each share group or group of SQL workers that this gateway coordinates, by state (ready, \
             in_flight, delayed or dead)";
        QUEUE_OLDEST_SECONDS: Gauge, "pgqueue_gateway_queue_oldest_seconds", ["consumergroup", "topic"],
            "Time since the oldest ready record was stored or its initial delay ended; 0 if no record is ready";
        QUEUE_OUTBOX_RECORDS: Gauge, "pgqueue_gateway_queue_outbox_records", ["consumergroup", "topic"],
            "Records that SQL has sent to the queue's topic and that no gateway has appended yet";
        QUEUE_EXPIRED_RECORDS: Counter, "pgqueue_gateway_queue_expired_records", ["consumergroup", "topic"],
            "Records that retention removed before the group had finished them";
    }
    "Captures and sinks" {
        CONNECTOR_STATE: Gauge, "pgqueue_gateway_connector_state", ["connector", "kind", "state"],
            "1 for the current state (running, snapshot, resync, paused, failed or removing) of each capture or sink \
             that is assigned to this gateway, and 0 for the other states";
        CONNECTOR_BACKLOG: Gauge, "pgqueue_gateway_connector_backlog", ["connector", "kind"],
            "Unpublished changes of a capture, counted up to one million, or the consumer lag of a sink";
        CONNECTOR_BACKLOG_SECONDS: Gauge, "pgqueue_gateway_connector_backlog_seconds", ["connector", "kind"],
            "Age of the oldest change or record in the backlog; 0 if there is none";
        CONNECTOR_RECORDS: Counter, "pgqueue_gateway_connector_records", ["connector", "kind"],
            "Records that a capture has published or a sink has written";
        CONNECTOR_HELD_CHANGES: Gauge, "pgqueue_gateway_connector_held_changes", ["connector", "kind"],
            "Changes that a capture cannot publish";
        CONNECTOR_DEAD_LETTERS: Counter, "pgqueue_gateway_connector_dead_letters", ["connector", "kind"],
            "Records that a sink has sent to its dead-letter topic";
        CONNECTOR_SNAPSHOT_ROWS: Gauge, "pgqueue_gateway_connector_snapshot_rows", ["connector", "kind"],
            "Rows that the latest snapshot of a capture has read";
        CONNECTOR_WARNING: Gauge, "pgqueue_gateway_connector_warning", ["connector", "kind"],
            "1 if the connector has a warning that its copy may differ or its constraints may stall it; otherwise 0";
    }
    "PostgreSQL connections and metric queries" {
        POOL_CONNECTIONS: Gauge, "pgqueue_gateway_pool_connections", ["pool", "state"],
            "Open PostgreSQL connections, by pool and state (used or idle)";
        POOL_CONNECTIONS_MAX: Gauge, "pgqueue_gateway_pool_connections_max", ["pool"],
            "Maximum size of each connection pool, derived from --db-max-connections";
        READING_SUCCESS: Gauge, "pgqueue_gateway_reading_success", ["part"],
            "1 if the latest PostgreSQL query for a set of metrics (connectors, ends, groups, lag, queues or tables) \
             succeeded; 0 if it failed and those metrics are omitted";
        READING_DURATION_SECONDS: Gauge, "pgqueue_gateway_reading_duration_seconds", [],
            "Total duration of the latest PostgreSQL queries for metrics";
    }
    "PostgreSQL tables" {
        TABLE_BYTES: Gauge, "pgqueue_gateway_table_bytes", ["table", "part"],
            "Disk space used by a table and its partitions, split into rows and indexes";
        TABLE_ROWS: Gauge, "pgqueue_gateway_table_rows", ["table", "state"],
            "PostgreSQL's estimate of the live and dead rows in a table";
        TIME_PARTITIONS: Gauge, "pgqueue_gateway_time_partitions", [],
            "Number of time partitions of the message table, including a default partition";
        TIME_PARTITIONS_AHEAD: Gauge, "pgqueue_gateway_time_partitions_ahead", [],
            "Number of consecutive future time partitions of the message table";
        TIME_PARTITIONS_AHEAD_SECONDS: Gauge, "pgqueue_gateway_time_partitions_ahead_seconds", [],
            "Time until the message table runs out of time partitions, ignoring a default partition; 0 if none covers \
             the current time";
        OLDEST_SNAPSHOT_TRANSACTIONS: Gauge, "pgqueue_gateway_oldest_snapshot_transactions", ["holder"],
            "Age of the oldest snapshot (xmin), in transactions; VACUUM cannot remove rows deleted after it was taken";
        OLDEST_SNAPSHOT_SECONDS: Gauge, "pgqueue_gateway_oldest_snapshot_seconds", ["holder"],
            "Age of the oldest transaction that holds back VACUUM; not reported for replication slots";
    }
}

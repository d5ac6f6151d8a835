//! The statements that look for rows by their seq: within time bounds, or in one time partition.

use std::{
    collections::HashMap,
    ops::Range,
    sync::{Arc, Mutex, PoisonError},
};

use crate::{
    database::{Tables, statements},
    locator::IN_BOUNDS,
    record::{ENQUEUED_MS, FIRST_SEQ, HAS_RECORDS, RECORD_COLUMNS, Timestamp},
};

/// Fragment: the rows `m` of the log $1, $2 that hold records.
const LOG_ROWS: &str = "{message} m WHERE m.topic_id = $1 AND m.partition_id = $2 AND {in_bounds} AND {has_records}";

const MAX_TIME_PARTITIONS: usize = 1_024;

const ROWS_OF_RUNS: &str = include_str!("rows_of_runs.sql");

statements! {
    /// Each also takes the parameters of `bind_bounds`.
    pub(in crate::log) struct ReadStatements where enqueued_ms = ENQUEUED_MS, first_seq = FIRST_SEQ,
        has_records = HAS_RECORDS, record_columns = RECORD_COLUMNS, rows_of_runs = ROWS_OF_RUNS, in_bounds = IN_BOUNDS,
        log_rows = LOG_ROWS;

    /// ($1 topic, $2 partition, $3 first seq, $4 row limit, $5 seq before which they are) → the rows, in order.
    read_rows: "SELECT {record_columns} FROM {log_rows} AND m.enqueue_seq >= $3 AND m.enqueue_seq < $5 \
        ORDER BY m.enqueue_seq LIMIT $4";

    /// The same and $6 bytes → the first rows whose payloads fit in these bytes, but at least one. Each row also has the
    /// number of rows that fit (`fitting`) and the number found within the row limit (`found`).
    read_fitting_rows: include_str!("read_fitting_rows.sql");

    /// ($1 topic, $2 partition, $3 first seqs, $4 last seqs) → the rows that contain these runs, in order.
    read_runs: ROWS_OF_RUNS;

    /// The same parameters → the seqs of those rows.
    seqs_of_runs: "SELECT ARRAY(SELECT r.seq FROM ({rows_of_runs}) r) AS seqs";

    /// ($1 topic, $2 partition, $3 ascending seqs) → the rows, in order.
    read_seqs: "SELECT found.* FROM unnest($3::bigint[]) WITH ORDINALITY r(seq, n) \
        CROSS JOIN LATERAL (SELECT {record_columns} FROM {log_rows} AND m.enqueue_seq BETWEEN r.seq AND r.seq \
          ORDER BY m.enqueue_seq LIMIT 1) found ORDER BY r.n";

    /// ($1 topic, $2 partition, $3 seq, $4 seq before which it ends, $5 minimum timestamp) → first_seq, enqueue_seq, running
    /// maximum of the timestamps, timestamp (of a segment the largest) of the first such row that ends at or after the seq.
    timestamp_at: "SELECT {first_seq} AS first_seq, m.enqueue_seq, coalesce(m.kafka_timestamp, {enqueued_ms}) AS timestamp, \
          coalesce(m.kafka_max_timestamp, m.kafka_timestamp, {enqueued_ms}) AS running_max \
        FROM {log_rows} AND m.enqueue_seq >= $3 AND m.enqueue_seq < $4 AND coalesce(m.kafka_timestamp, {enqueued_ms}) >= $5 \
        ORDER BY m.enqueue_seq LIMIT 1";
}

/// Statements that ignore their time bounds and read one time partition. With constants, PostgreSQL opens no other; with
/// parameters, it locks all. They do not name the table, because a role may have privileges on `message` alone.
#[derive(Default)]
pub(in crate::log) struct TimePartitionStatements(Mutex<HashMap<Range<Timestamp>, Arc<ReadStatements>>>);

impl TimePartitionStatements {
    pub(super) fn get(&self, times: Range<Timestamp>, tables: &Tables) -> Arc<ReadStatements> {
        let mut cached = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if cached.len() > MAX_TIME_PARTITIONS {
            cached.clear();
        }
        Arc::clone(cached.entry(times).or_insert_with_key(|times| {
            let bounds =
                format!("m.enqueued_at >= {} AND m.enqueued_at < {}", times.start.to_sql(), times.end.to_sql());
            Arc::new(ReadStatements::with_fragments(tables, &[("in_bounds", &bounds)]))
        }))
    }
}

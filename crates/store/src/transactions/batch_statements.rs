//! The statements that find a transaction's batch rows, in the recent time partitions or in all (storage.md D7).

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::{SystemTime, UNIX_EPOCH},
};

use super::statements::{IS_INTACT, IS_PREPARED};
use crate::{
    database::{Tables, statements},
    record::{ENQUEUED_MS, RECORD_COLUMNS},
};

const HOUR_SECONDS: u64 = 60 * 60;

/// Fragment: a partition of the transaction of producer $1 joined with its rows there, which are whole record batches.
const BATCHES: &str = "m.topic_id = p.topic_id AND m.partition_id = p.partition_id AND m.kafka_producer_id = p.producer_id \
    AND m.enqueue_seq BETWEEN p.first_seq AND p.last_seq AND m.kafka_flags & {FLAG_BATCH} <> 0 \
    AND m.enqueued_at >= {since}";

/// Fragment: all batches of the transaction are recent. For a commit ($2), so is the row before each partition's first
/// batch, which has the running maximum of the timestamps.
const ARE_RECENT: &str = "NOT EXISTS (SELECT FROM {kafka_transaction_partition} p \
    WHERE p.producer_id = $1 AND p.first_seq IS NOT NULL AND (p.records = 0 OR p.records <> {stored_records} \
      OR $2 AND p.first_seq > 1 AND (SELECT true FROM {message} m WHERE m.topic_id = p.topic_id AND m.partition_id = p.partition_id \
        AND m.enqueue_seq BETWEEN p.first_seq - 1 AND p.first_seq - 1 AND m.enqueued_at >= {since} \
        ORDER BY m.enqueue_seq LIMIT 1) IS NULL))";

/// Fragment: the records that the transaction has in the partition `p`. The order selects an index that has the seq.
const STORED_RECORDS: &str = "(SELECT coalesce(sum(m.kafka_batch_records), 0) \
    FROM (SELECT m.kafka_batch_records FROM {message} m WHERE {batches} ORDER BY m.enqueue_seq) m)";

statements! {
    /// For all time partitions, unless `since` and `are_visible` are replaced.
    pub(super) struct BatchStatements where batches = BATCHES, stored_records = STORED_RECORDS, since = "'-infinity'",
        are_visible = "true", is_intact = IS_INTACT, is_prepared = IS_PREPARED, enqueued_ms = ENQUEUED_MS, record_columns = RECORD_COLUMNS;

    /// ($1 producer id, $2 whether it commits, $3 lock timeout in ms, $4 transactional id or null, $5 producer epoch) → a row if
    /// the transaction's rows are now locked. With $4, that happens only if this producer can end its ongoing transaction.
    ///
    /// The short lock timeout must not apply to writing records, which may wait to extend a table. A large commit may take longer
    /// than other statements. A hash or merge join would read all of a table that was empty when it was planned. The
    /// last rows of a log are written again immediately, so its end needs no checkpoint.
    prepare_end: "SELECT {kafka_lock_transaction}($1, $2), set_config('lock_timeout', $3::bigint::text, true), \
          set_config('statement_timeout', '0', true), \
          set_config('enable_hashjoin', 'off', true), set_config('enable_mergejoin', 'off', true), \
          set_config('pgqueue.ends_stay', 'on', true) \
        WHERE ($4::text IS NULL OR EXISTS (SELECT FROM {kafka_transaction} t WHERE t.transactional_id = $4 AND t.producer_id = $1 \
          AND t.producer_epoch = $5 AND t.state = 'Ongoing' AND {is_intact})) AND {are_visible}";

    /// ($1 producer id) → topic_name, partition_id of a partition that has fewer of the transaction's records than were written.
    incomplete_partition: "SELECT t.topic_name, p.partition_id FROM {kafka_transaction_partition} p \
        JOIN {topic} t ON t.id = p.topic_id AND t.kafka_deleted_at IS NULL \
        WHERE {is_prepared} AND p.producer_id = $1 AND p.records > {stored_records} LIMIT 1";

    /// ($1 producer id) → the next record batches, of about 4 MiB, of topics that are stored as rows; they are gone then,
    /// and the next call goes on behind them, unless `are_last`. Batches that are `is_scheduled` are taken from any topic: their
    /// topic had scheduling headers enabled at the append (flag 64), and still has.
    take_batches: "WITH next AS MATERIALIZED (SELECT * FROM (\
          SELECT m.*, sum(m.payload_bytes) OVER (ORDER BY m.topic_id, m.partition_id, m.enqueue_seq) - m.payload_bytes AS bytes_before \
          FROM (SELECT m.* FROM {kafka_transaction_partition} p \
            JOIN (SELECT id, kafka_config->>'pgqueue.storage.format' IS DISTINCT FROM 'batches' AS has_rows, \
                coalesce(lower(kafka_config->>'pgqueue.scheduling.headers') = 'true', false) AS schedules FROM {topic}) t \
              ON t.id = p.topic_id AND (t.has_rows OR t.schedules) \
            CROSS JOIN LATERAL (SELECT m.topic_id, m.partition_id, m.enqueue_seq, m.enqueued_at, m.payload_bytes, \
                t.schedules AND m.kafka_flags & {FLAG_SCHEDULED} <> 0 AS is_scheduled FROM {message} m \
              WHERE {batches} AND (t.has_rows OR m.kafka_flags & {FLAG_SCHEDULED} <> 0) \
              ORDER BY m.enqueue_seq LIMIT 1000) m \
            WHERE {is_prepared} AND p.producer_id = $1 LIMIT 1000) m) m WHERE bytes_before < 4194304), \
        m AS (DELETE FROM {message} m USING next n WHERE m.topic_id = n.topic_id AND m.partition_id = n.partition_id \
          AND m.enqueue_seq = n.enqueue_seq AND m.enqueued_at = n.enqueued_at AND m.enqueued_at >= {since} \
          RETURNING m.*, n.is_scheduled), \
        passed AS (UPDATE {kafka_transaction_partition} p SET first_seq = t.last_seq + 1 \
          FROM (SELECT topic_id, partition_id, max(enqueue_seq) AS last_seq FROM next GROUP BY topic_id, partition_id) t \
          WHERE p.producer_id = $1 AND p.topic_id = t.topic_id AND p.partition_id = t.partition_id) \
        SELECT {record_columns}, m.topic_id, m.partition_id, m.is_scheduled, m.enqueued_at::text AS enqueued_at, \
          (extract(epoch FROM m.enqueued_at) * 1000000)::bigint - 946684800000000 AS enqueued_us, \
          (SELECT coalesce(b.kafka_max_timestamp, b.kafka_timestamp, floor(extract(epoch FROM b.enqueued_at) * 1000)::bigint) \
            FROM {message} b WHERE b.topic_id = m.topic_id AND b.partition_id = m.partition_id AND b.enqueued_at >= {since} \
              AND b.enqueue_seq <= m.enqueue_seq - m.kafka_batch_records ORDER BY b.enqueue_seq DESC LIMIT 1) AS max_timestamp_before, \
          coalesce((SELECT k.log_start_seq FROM {kafka_partition} k \
            WHERE k.topic_id = m.topic_id AND k.partition_id = m.partition_id), 1) AS log_start_seq, \
          (SELECT count(*) < 1000 AND sum(payload_bytes) < 4194304 FROM next) AS are_last \
        FROM m ORDER BY m.topic_id, m.partition_id, m.enqueue_seq";

    /// ($1 producer id): readers of committed records pass over what it has written.
    mark_aborted: "UPDATE {message} m SET kafka_flags = m.kafka_flags | {FLAG_ABORTED}::smallint \
        FROM {kafka_transaction_partition} p WHERE p.producer_id = $1 AND {batches}";
}

pub(super) struct BatchSearches {
    pub(super) all: Arc<BatchStatements>,
    /// By their first hour, which is a constant in the text, because a plan locks every time partition in it.
    recent: Mutex<Option<(u64, Arc<BatchStatements>)>>,
}

impl BatchSearches {
    pub(super) fn new(tables: &Tables) -> BatchSearches {
        BatchSearches { all: Arc::new(BatchStatements::new(tables)), recent: Mutex::default() }
    }

    /// From the start of the previous hour on. Their `prepare_end` has no effect if the transaction needs an earlier row,
    /// so a wrong clock only costs time.
    pub(super) fn recent(&self, tables: &Tables) -> Arc<BatchStatements> {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
        let hour = (now / HOUR_SECONDS).saturating_sub(1);
        let mut recent = self.recent.lock().unwrap_or_else(PoisonError::into_inner);
        recent.take_if(|(cached_hour, _)| *cached_hour != hour);
        let new = || {
            let since = format!("to_timestamp({})", hour * HOUR_SECONDS);
            (hour, Arc::new(BatchStatements::with_fragments(tables, &[("since", &since), ("are_visible", ARE_RECENT)])))
        };
        Arc::clone(&recent.get_or_insert_with(new).1)
    }
}

//! The statements of the log.

use crate::{
    database::statements,
    locator::{IN_ROW_BOUNDS, LOGS, NEWEST_ROWS},
    partition::PARTITION_KEY,
    record::{ENQUEUED_MS, FIRST_SEQ, HAS_RECORDS, ONLY_ROW_ARRAYS, ROW_COLUMNS},
};

/// The subquery rejects rows without a call for each. Only the second condition prunes time partitions before they are opened.
const IS_UNEXPIRED: &str = "m.enqueued_at > (SELECT now() - {kafka_producer_expiration}()) \
    AND m.enqueued_at > now() - {kafka_producer_expiration}()";

statements! {
    /// Of appends and ends, and what reads need beside [`ReadStatements`](super::read::ReadStatements).
    pub(super) struct LogStatements where enqueued_ms = ENQUEUED_MS, first_seq = FIRST_SEQ,
        has_records = HAS_RECORDS, row_columns = ROW_COLUMNS,
        only_row_arrays = ONLY_ROW_ARRAYS.as_str(), partition_key = PARTITION_KEY, in_row_bounds = IN_ROW_BOUNDS,
        logs = LOGS, newest_rows = NEWEST_ROWS, is_unexpired = IS_UNEXPIRED;

    /// ($1 lock key): waits for a moment until it is free, and holds it then.
    wait_for_lock: "SELECT {kafka_wait_for_lock}($1)";

    /// Shortens the lock timeout for the rest of the transaction.
    limit_lock_wait: "SELECT {kafka_limit_lock_wait}()";

    /// ($1 topic ids, $2 lock keys): takes the locks that are free, and leaves the result for
    /// [`RecentEnds`](super::append::RecentEnds).
    try_locks: "SELECT WHERE set_config('pgqueue.is_locked', {kafka_try_locks}($1, $2)::text, true) IS NULL";

    /// (the rows): inserts the rows whose partitions are not skipped.
    insert_predicted_rows: "INSERT INTO {message} ({row_columns}) SELECT r.* FROM {only_row_arrays} \
        WHERE NOT (SELECT current_setting('pgqueue.skipped_partitions')::jsonb) ? {partition_key}";

    /// The same for rows in COPY's binary format. If no partition is skipped, the condition is evaluated only once.
    /// It fails unless this transaction has read the log ends, so the COPY cannot succeed after a failed BEGIN.
    copy_predicted_rows: "COPY {message} ({row_columns}) FROM STDIN (FORMAT binary) \
        WHERE {kafka_skipped_partitions}() = '{}' OR NOT {kafka_skipped_partitions}() ? {partition_key}";

    /// ($1 topic ids, $2 key hashes, $3 windows in milliseconds) → duplicates, blocked: positions in these arrays, from 0.
    claim_record_keys: "SELECT duplicates, blocked FROM {kafka_claim_record_keys}($1, $2, $3)";

    /// Writes to the WAL, so that its commit waits until a synchronous standby has all that was committed before.
    wait_for_standby: "SELECT FROM {kafka_cluster} FOR KEY SHARE";

    /// Rows in COPY's binary format.
    copy_rows: "COPY {message} ({row_columns}) FROM STDIN (FORMAT binary)";

    /// (the rows): COPY does not work where row security applies.
    insert_rows_of_role: "INSERT INTO {message} ({row_columns}) SELECT r.* FROM {only_row_arrays}";

    /// ($1 topic, $2 partition, $3 next_seq): the ledger never goes back. Nothing for a topic that is gone.
    raise_next_seq: "INSERT INTO {kafka_partition} AS p (topic_id, partition_id, next_seq) \
          SELECT id, $2, $3 FROM {topic} WHERE id = $1 \
        ON CONFLICT (topic_id, partition_id) DO UPDATE SET next_seq = excluded.next_seq \
        WHERE p.next_seq < excluded.next_seq";

    /// ($1 where to go on, or null) → noted: partitions whose end was written to the ledger; position: where to go on, or
    /// null.
    note_ends: "SELECT noted, position::text FROM {kafka_note_ends}(now(), $1::timestamptz)";

    /// ($1 topic, $2 partition, $3 producer, $4 limit) → the last batches of a producer, newest first. After `producer.id.expiration.ms`
    /// it may begin anywhere, and of its last ones compaction may have left older ones.
    /// Unlike an equality, a range with an order can use only the producer index, whatever the statistics.
    producer_batches: "SELECT m.enqueue_seq AS last_seq, m.kafka_producer_epoch AS epoch, \
          m.kafka_base_sequence AS base_sequence, m.kafka_batch_records AS records, {enqueued_ms} AS append_time \
        FROM {message} m \
        WHERE m.topic_id = $1 AND m.partition_id = $2 AND m.kafka_producer_id BETWEEN $3 AND $3 \
          AND {is_unexpired} \
        ORDER BY m.kafka_producer_id DESC, m.enqueue_seq DESC LIMIT $4";

    /// ($1 topic, $2 partition, $3 offset) → later_offsets: from there to the log end; has_deleted: one of them has no record,
    /// other than by compaction; was_recovered: a recovery found the log at or beyond that offset.
    missing_records: include_str!("append/missing_records.sql");

    /// ($1 topic ids, $2 partition ids) → topic_id, partition_id, producer_id, epoch, last_sequence, last_timestamp, first_open_seq
    /// of producers that have not expired.
    active_producers: include_str!("active_producers.sql");

    /// (the logs) → topic_id, partition_id, bytes.
    sizes: include_str!("sizes.sql");

    /// → has_triggers: some of the database's owner may change what is inserted. tgtype: 1 for each row, 2 before, 4 insert.
    has_triggers: "SELECT EXISTS (SELECT FROM pg_trigger \
          WHERE tgrelid = '{message}'::regclass AND NOT tgisinternal AND tgtype & 7 = 7 AND tgenabled <> 'D') AS has_triggers";

    /// ($1 how many records, about; $2 recovery epoch) → topic_id, partition_id where records of committed transactions of
    /// SQL were appended, or not, with the refusal.
    empty_outbox: "SELECT topic_id, partition_id, refusal FROM {kafka_empty_outbox}($1) WHERE {kafka_recovery_epoch}() = $2";

    /// → topic_id, partition_id of the partitions with committed records in the outbox.
    outbox_partitions: "SELECT DISTINCT topic_id, partition_id FROM (TABLE {kafka_outbox_commit} LIMIT 20000) c";

    rotate_outbox: "SELECT {kafka_outbox_rotate}()";

    /// ($1 topic, $2 partition, $3 first seq) → the row with the largest timestamp, the first of them. Reads all of them.
    largest_timestamp: "SELECT {first_seq} AS first_seq, m.enqueue_seq, coalesce(m.kafka_timestamp, {enqueued_ms}) AS timestamp, \
          coalesce(m.kafka_max_timestamp, m.kafka_timestamp, {enqueued_ms}) AS running_max FROM {message} m \
        WHERE m.topic_id = $1 AND m.partition_id = $2 AND m.enqueue_seq >= $3 AND {has_records} \
        ORDER BY timestamp DESC, m.enqueue_seq LIMIT 1";

    /// → last_id: the last `message.id` that was drawn; xmin: transactions below have ended; is_read_only.
    inserts: "SELECT s.last_value + s.is_called::int AS last_id, \
          pg_snapshot_xmin(pg_current_snapshot())::text::bigint AS xmin, \
          current_setting('transaction_read_only')::bool AS is_read_only \
        FROM {message_id_seq} s";

    /// → transaction_id, drawn now.
    new_transaction_id: "SELECT pg_current_xact_id()::text::bigint AS transaction_id";

    /// ($1 channel, $2 payloads). Not worth waiting for the disk.
    notify: "WITH asynchronously AS MATERIALIZED (SELECT set_config('synchronous_commit', 'off', true)) \
        SELECT pg_notify($1, payload) FROM asynchronously, unnest($2::text[]) AS payload";
}

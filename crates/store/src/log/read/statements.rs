//! The statements that look for rows by their seq: in all time partitions, or in one.

use crate::{
    database::{Tables, statements},
    record::{ENQUEUED_MS, FIRST_SEQ, HAS_RECORDS, RECORD_COLUMNS},
};

const ROWS_OF_RUNS: &str = include_str!("rows_of_runs.sql");

statements! {
    /// Of the whole message table, or of one time partition.
    pub(in crate::log) struct ReadStatements where enqueued_ms = ENQUEUED_MS, first_seq = FIRST_SEQ,
        has_records = HAS_RECORDS, record_columns = RECORD_COLUMNS, rows_of_runs = ROWS_OF_RUNS;

    /// ($1 topic, $2 partition, $3 first seq, $4 row limit, $5 seq before which they are) → the rows, in order.
    read_rows: "SELECT {record_columns} FROM {message} m \
        WHERE m.topic_id = $1 AND m.partition_id = $2 AND m.enqueue_seq >= $3 AND m.enqueue_seq < $5 \
          AND {has_records} \
        ORDER BY m.enqueue_seq LIMIT $4";

    /// The same and $6 bytes → the first rows whose payloads fit in these bytes, but at least one. Each row also has the
    /// number of rows that fit (`fitting`) and the number found within the row limit (`found`).
    read_fitting_rows: include_str!("read_fitting_rows.sql");

    /// ($1 topic, $2 partition, $3 first seqs, $4 last seqs) → the rows that contain these runs, in order.
    read_runs: ROWS_OF_RUNS;

    /// The same parameters → the seqs of those rows.
    seqs_of_runs: "SELECT ARRAY(SELECT r.seq FROM ({rows_of_runs}) r) AS seqs";

    /// ($1 topic, $2 partition, $3 seqs) → the rows, in order.
    read_seqs: "SELECT {record_columns} FROM {message} m \
        WHERE m.topic_id = $1 AND m.partition_id = $2 AND m.enqueue_seq = ANY ($3) ORDER BY m.enqueue_seq";

    /// ($1 topic, $2 partition, $3 seq) → first_seq, enqueue_seq, running maximum of the timestamps, timestamp (of a segment
    /// the largest) of the first row that ends at or after the seq.
    timestamp_at: "SELECT {first_seq} AS first_seq, m.enqueue_seq, coalesce(m.kafka_timestamp, {enqueued_ms}) AS timestamp, \
          coalesce(m.kafka_max_timestamp, m.kafka_timestamp, {enqueued_ms}) AS running_max \
        FROM {message} m WHERE m.topic_id = $1 AND m.partition_id = $2 AND m.enqueue_seq >= $3 \
          AND {has_records} \
        ORDER BY m.enqueue_seq LIMIT 1";
}

impl ReadStatements {
    /// Of the rows for which `bounds` holds, a condition that says where a time partition begins and ends. With
    /// constants in it Postgres opens no other one; with parameters it would lock each.
    ///
    /// The table itself is not named: a role may have rights on message alone.
    pub(super) fn within(bounds: &str, tables: &Tables) -> ReadStatements {
        let message = format!("(SELECT * FROM {} WHERE {bounds})", tables.message);
        ReadStatements::new(&Tables { message, ..tables.clone() })
    }
}

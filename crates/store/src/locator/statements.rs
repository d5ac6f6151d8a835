//! The queries that locate rows.

use crate::{
    database::{Tables, statements},
    record::{FIRST_SEQ, Timestamp},
};

/// Fragment: changes when a row may have escaped the backdate counter. A statement that does not read all time
/// partitions must name them in `listed_tables`; any other passes NULL.
pub(crate) const BACKDATE_VERSION: &str = "{kafka_backdate_version}('{kafka_backdate_seq}', {listed_tables})";

/// Fragment: in the first row only, the elements for an array of `listed_tables`.
pub(crate) const MESSAGE_TABLES: &str = "CASE WHEN row_number() OVER () = 1 THEN \
    (SELECT string_agg(format('%L::regclass', table_id), ', ' ORDER BY table_id) FROM {kafka_message_tables}()) END";

/// Fragment: the columns of a `Sample`. `age` reads the next transaction ID without assigning one, and it must do so
/// after the token is read.
const SAMPLE: &str = "token AS MATERIALIZED (SELECT {kafka_backdate_token}({backdate_version}) AS token), \
    sample AS MATERIALIZED (SELECT t.token, statement_timestamp() AS sampled_at, {recovery_epoch} AS recovery_epoch, \
        pg_snapshot_xmin(s.snapshot)::text::bigint AS xmin, \
        pg_snapshot_xmax(s.snapshot)::text::bigint + age(pg_snapshot_xmax(s.snapshot)::xid) AS next_xid \
      FROM token t, (SELECT pg_current_snapshot() AS snapshot) s)";

/// Fragment: the columns of a `Checkpoint`, for the log `k` with the row `p` of `kafka_partition`.
const CHECKPOINT: &str = "k.topic_id, k.partition_id, coalesce(p.log_start_seq, 1) AS log_start_seq, \
    coalesce(p.next_seq, 1) AS next_seq, p.compacted_seq - coalesce(p.compacted_keys, 0) AS compacted_records, \
    {kafka_first_open}(k.topic_id, k.partition_id) AS first_open_seq";

const JOIN_CHECKPOINT: &str = "LEFT JOIN LATERAL (SELECT * FROM {kafka_partition} p \
    WHERE p.topic_id = k.topic_id AND p.partition_id = k.partition_id OFFSET 0) p ON true";

/// Fragments: the start of a query for a log's first or last row. The lower bound keeps an index scan from visiting
/// every row that retention has deleted since the last VACUUM.
const FIRST_ROW: &str = "SELECT m.enqueue_seq AS first_row_seq, {first_seq} AS first_record_seq, m.enqueued_at AS first_row_at \
    FROM {message} m WHERE m.topic_id = k.topic_id AND m.partition_id = k.partition_id \
      AND m.enqueue_seq >= coalesce(p.log_start_seq, 1)";
const LAST_ROW: &str = "SELECT m.enqueue_seq AS last_row_seq, m.enqueued_at AS last_row_at \
    FROM {message} m WHERE m.topic_id = k.topic_id AND m.partition_id = k.partition_id \
      AND m.enqueue_seq >= coalesce(p.log_start_seq, 1) - 1";

/// Fragment: the logs with their known rows, and the last row of each in the recent time partitions.
const RECENT_LOGS: &str = "unnest($1::bigint[], $2::int[], $3::bigint[], $4::timestamptz[], $5::bigint[], $6::timestamptz[]) \
      AS k(topic_id, partition_id, last_seq, last_at, first_seq, first_at) {join_checkpoint} \
    LEFT JOIN LATERAL ({last_row} AND m.enqueue_seq >= coalesce(k.last_seq, 0) AND m.enqueued_at >= {recent_from} \
      ORDER BY m.enqueue_seq DESC LIMIT 1) last ON true";

statements! {
    /// Every row also has the columns of a `Sample`.
    pub(super) struct LocatorStatements where sample = SAMPLE, backdate_version = BACKDATE_VERSION, checkpoint = CHECKPOINT,
        join_checkpoint = JOIN_CHECKPOINT, first_row = FIRST_ROW, last_row = LAST_ROW, recent_logs = RECENT_LOGS,
        first_seq = FIRST_SEQ, message_tables = MESSAGE_TABLES, listed_tables = "NULL", recent_from = "'-infinity'",
        recovery_epoch = "NULL::int";

    /// → only the sample.
    sample: "WITH {sample} SELECT * FROM sample";

    /// ($1 null) → the same, from a plan that depends on every time partition and reads none.
    checked_sample: "WITH {sample} SELECT * FROM sample WHERE NOT EXISTS (SELECT FROM {message} m WHERE m.enqueued_at = $1)";

    /// ($1 topic IDs, $2 partition IDs) → the checkpoint, first row and last row of each log, and message_tables.
    all_ends: "WITH {sample} SELECT sample.*, {message_tables} AS message_tables, {checkpoint}, first.*, last.* \
        FROM sample, unnest($1::bigint[], $2::int[]) AS k(topic_id, partition_id) {join_checkpoint} \
        LEFT JOIN LATERAL ({first_row} ORDER BY m.enqueue_seq LIMIT 1) first ON true \
        LEFT JOIN LATERAL ({last_row} ORDER BY m.enqueue_seq DESC LIMIT 1) last ON true";

    /// (the same, $3 seqs and $4 times of the known last rows, $5 and $6 of the first rows) → the checkpoint, and the last
    /// row if it is recent.
    recent_ends: "WITH {sample} SELECT sample.*, {checkpoint}, last.*, NULL::bigint AS first_row_seq, true AS has_last \
        FROM sample, {recent_logs}";

    /// The same, with the first row if it is near the known one, and has_last: a last row exists.
    exact_ends: "WITH {sample} SELECT sample.*, {checkpoint}, last.*, first.*, last.last_row_seq IS NOT NULL \
          OR (SELECT true FROM ({last_row} AND m.enqueue_seq BETWEEN k.last_seq AND k.last_seq \
            AND m.enqueued_at BETWEEN k.last_at AND k.last_at ORDER BY m.enqueue_seq LIMIT 1) known) IS TRUE AS has_last \
        FROM sample, {recent_logs} \
        LEFT JOIN LATERAL ({first_row} AND p.compacted_seq IS NULL \
            AND m.enqueue_seq <= greatest(k.first_seq, p.log_start_seq + 10000) \
            AND m.enqueued_at BETWEEN k.first_at - interval '1 minute' AND k.first_at + interval '6 hours' \
          ORDER BY m.enqueue_seq LIMIT 1) first ON true";

    /// ($1 topic IDs, $2 partition IDs) → message_tables, current_from and current_until: the current time partition, and for
    /// each time partition with rows from a log's start on: topic_id, partition_id, lower_at, upper_at, first_seq, last_seq. A
    /// single row with a NULL topic_id means that there are none.
    layouts: "WITH {sample}, ranges AS MATERIALIZED (SELECT * FROM {kafka_time_ranges}()), \
          parts AS MATERIALIZED (SELECT k.*, r.*, first.seq AS first_seq, last.seq AS last_seq \
            FROM unnest($1::bigint[], $2::int[]) AS k(topic_id, partition_id) {join_checkpoint} CROSS JOIN ranges r \
            CROSS JOIN LATERAL (SELECT {first_seq} AS seq FROM {message} m \
              WHERE m.topic_id = k.topic_id AND m.partition_id = k.partition_id \
                AND m.enqueue_seq >= coalesce(p.log_start_seq, 1) \
                AND m.enqueued_at >= r.lower_at AND m.enqueued_at < r.upper_at ORDER BY m.enqueue_seq LIMIT 1) first \
            CROSS JOIN LATERAL (SELECT m.enqueue_seq AS seq FROM {message} m \
              WHERE m.topic_id = k.topic_id AND m.partition_id = k.partition_id AND m.enqueue_seq >= first.seq \
                AND m.enqueued_at >= r.lower_at AND m.enqueued_at < r.upper_at ORDER BY m.enqueue_seq DESC LIMIT 1) last) \
        SELECT sample.*, {message_tables} AS message_tables, parts.*, \
          (SELECT max(lower_at) FROM ranges WHERE lower_at <= statement_timestamp()) AS current_from, \
          (SELECT min(upper_at) FROM ranges WHERE upper_at > statement_timestamp()) AS current_until \
        FROM sample LEFT JOIN parts ON true";
}

/// The constants of a set of statements.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Variant {
    /// A constant, because a plan locks every time partition in it. `None` for the statements that read all of them.
    pub(super) recent_from: Option<Timestamp>,
    pub(super) with_epoch: bool,
}

impl Variant {
    pub(super) const ALL_TIME: Variant = Variant { recent_from: None, with_epoch: false };

    /// `message_tables` is the value of that column.
    pub(super) fn statements(self, tables: &Tables, message_tables: &str) -> LocatorStatements {
        if self == Self::ALL_TIME {
            return LocatorStatements::new(tables);
        }
        let recent_from = self.recent_from.map(Timestamp::to_sql);
        let listed_tables = format!("ARRAY[{message_tables}]::regclass[]");
        let mut overrides = Vec::new();
        if let Some(recent_from) = &recent_from {
            overrides.extend([("recent_from", recent_from.as_str()), ("listed_tables", listed_tables.as_str())]);
        }
        if self.with_epoch {
            overrides.push(("recovery_epoch", "{kafka_recovery_epoch}()"));
        }
        LocatorStatements::with_fragments(tables, &overrides)
    }
}

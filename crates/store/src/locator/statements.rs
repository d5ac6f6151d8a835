//! The queries that read the stored layouts.

use crate::database::statements;

/// Fragment: the offsets of the logs `k`, without their start.
const ENDS: &str = "k.*, e.next_seq, e.compacted_records, e.is_mapped, e.recent_from, {recovery_epoch} AS recovery_epoch, \
      {kafka_first_open}(k.topic_id, k.partition_id) AS first_open_seq, (SELECT {kafka_queue_token}()) AS token \
    FROM unnest($1::bigint[], $2::int[]) AS k(topic_id, partition_id), {kafka_log_span}(k.topic_id, k.partition_id, {since}) e";

/// Fragment: the backdate token. The subquery reads nothing; it makes the plan depend on `message`.
const TOKEN: &str = "(SELECT {kafka_queue_token}() WHERE NOT EXISTS (SELECT FROM {message} WHERE false))";

statements! {
    pub(super) struct LocatorStatements where ends = ENDS, token = TOKEN, since = "NULL", recovery_epoch = "NULL::int";

    /// → token. Opens no time partition.
    token: "SELECT {token} AS token";

    /// ($1 topic IDs, $2 partition IDs) → the offsets of each log.
    exact_ends: "SELECT e.log_start_seq, {ends}";

    /// The same from the time partitions from `since` on. A row is right only if is_mapped.
    recent_ends: "SELECT e.mapped_start_seq AS log_start_seq, {ends}";

    /// ($1 topic IDs, $2 partition IDs) → for each log its stored layout, if any; current_token; and the bounds of the current
    /// time partition.
    layouts: "WITH now AS MATERIALIZED (SELECT {token} AS current_token, statement_timestamp() AS read_at, \
            max(lower_at) FILTER (WHERE lower_at <= statement_timestamp()) AS current_from, \
            min(upper_at) FILTER (WHERE upper_at > statement_timestamp()) AS current_until FROM {kafka_time_ranges}()) \
        SELECT now.*, k.*, l.token, l.recent_from, l.start_seq, l.end_seqs, l.times, l.upper_times \
        FROM now, unnest($1::bigint[], $2::int[]) AS k(topic_id, partition_id) LEFT JOIN LATERAL ( \
          SELECT * FROM {kafka_queue_layout} l WHERE l.topic_id = k.topic_id AND l.partition_id = k.partition_id \
            AND l.recent_from < statement_timestamp() - interval '10 minutes' LIMIT 1) l ON true";
}

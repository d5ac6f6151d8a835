use crate::{
    database::statements,
    locator::{FIRST_RECORD_AT, IN_ROW_BOUNDS},
    record::HAS_RECORDS,
};

/// `ACKED_LOCK_OWNER` of `datahub.pgqueue.lease_markers`; `locked_until` is 1970 then.
pub(super) const ACKED: &str = "'__acked__'";

/// Fragment: a Kafka client committed last, so what it committed beside the offset counts. Kafka keeps
/// negative offsets too; for pgQueue's workers they are 0.
const IS_KAFKAS: &str = "CASE WHEN o.kafka_offset < 0 THEN 0 ELSE o.kafka_offset END = o.offset_value";

/// Fragment: an offset that is the same as before is not written again before this is over. It is what
/// keeps consumers that commit the same offset every few seconds from making dead rows (B054).
const UNCHANGED_FOR: &str = "interval '5 minutes'";

/// Fragment: the assignments that store the commit `excluded`.
const SET_OFFSET: &str = "offset_value = excluded.offset_value, kafka_offset = excluded.kafka_offset, \
    kafka_leader_epoch = excluded.kafka_leader_epoch, kafka_metadata = excluded.kafka_metadata, \
    kafka_committed_at = excluded.kafka_committed_at, kafka_expire_at = excluded.kafka_expire_at";

/// Fragment: that commit must be written over the row `o`. Beside a transaction's pending offset, its time decides which
/// of the two counts.
const IS_CHANGED: &str = "(o.offset_value, o.kafka_offset, o.kafka_leader_epoch, o.kafka_metadata, o.kafka_expire_at) \
      IS DISTINCT FROM (excluded.offset_value, excluded.kafka_offset, excluded.kafka_leader_epoch, excluded.kafka_metadata, \
        excluded.kafka_expire_at) \
    OR o.kafka_committed_at < now() - {unchanged_for} \
    OR EXISTS (SELECT FROM {kafka_transaction_offset} w WHERE w.consumer_group = o.consumer_group \
      AND w.topic_id = o.topic_id AND w.partition_id = o.partition_id)";

/// Fragment for a statement with the group as $1: has it leases that workers have acknowledged? The order
/// makes that one index look-up, where statistics might suggest a scan of the table.
const ANY_ACKED: &str = "acked AS MATERIALIZED (SELECT (SELECT true FROM {message_group_lease} \
         WHERE consumer_group = $1 AND locked_until <= to_timestamp(0) \
         ORDER BY consumer_group, locked_until LIMIT 1) IS TRUE AS any_at_all)";

/// Fragment for a statement with `any_acked` and ranges of records, (`after_seq`, `until_seq`], in `tidied`,
/// with the columns of [`IN_ROW_BOUNDS`]: deletes their acknowledged leases.
///
/// From the records to their leases, never the other way: pgQueue leaves the lease of every record
/// that a group has ever processed. Locked in the order of the records, as workers acknowledge them.
const REMOVE_ACKED: &str = "removed AS (DELETE FROM {message_group_lease} WHERE id IN (SELECT l.id FROM acked, tidied r \
       CROSS JOIN LATERAL (SELECT m.id, m.enqueued_at FROM {message} m \
         WHERE m.topic_id = r.topic_id AND m.partition_id = r.partition_id AND {in_row_bounds} \
           AND m.enqueue_seq > r.after_seq AND m.enqueue_seq <= r.until_seq ORDER BY m.enqueue_seq OFFSET 0) m \
       CROSS JOIN LATERAL (SELECT l.id FROM {message_group_lease} l WHERE l.message_id = m.id \
         AND l.message_enqueued_at = m.enqueued_at AND l.consumer_group = $1 AND l.lock_owner = {acked_owner} \
         FOR UPDATE) l \
       WHERE acked.any_at_all) RETURNING 1)";

statements! {
    /// Of committed offsets.
    pub(in crate::groups) struct OffsetStatements where is_kafkas = IS_KAFKAS, unchanged_for = UNCHANGED_FOR,
        has_records = HAS_RECORDS, first_record_at = FIRST_RECORD_AT, in_row_bounds = IN_ROW_BOUNDS,
        set_offset = SET_OFFSET, is_changed = IS_CHANGED, any_acked = ANY_ACKED, remove_acked = REMOVE_ACKED, acked_owner = ACKED,
        asked_offsets = include_str!("asked_offsets.sql"), store_offsets = include_str!("store_offsets.sql");

    /// ($1 group, $2 topic ids, $3 partition ids, $4 offsets, $5 leader epochs, $6 metadata, $7 seconds
    /// until they expire or null, $8 slot or null, $9 its fencing, $10 lock wait in ms) → topic_id, partition_id, is_known,
    /// previous, is_owner, is_stored. Stores nothing if the group has acknowledged leases: the table of
    /// messages is not in the plan. The descending scan finds the slot's newest row version first, as in `keep_slots.sql`.
    commit: "WITH {asked_offsets}, {any_acked}, removed AS (SELECT WHERE false), \
          allowed AS (SELECT NOT any_at_all AS is_stored FROM acked), {store_offsets}";

    /// The same for a group that is known to have no acknowledged leases. Always stores.
    commit_without_leases: "WITH {asked_offsets}, removed AS (SELECT WHERE false), \
          allowed AS (SELECT true AS is_stored), {store_offsets}";

    /// The same; removes acknowledged leases between the old and the new offset. Of at most 10,000
    /// records forwards: older ones do no harm, and a jump over millions must not take minutes. For the same reason, a
    /// forward commit searches only within the time bounds in $11 to $13.
    commit_and_tidy: "WITH {asked_offsets}, {any_acked}, \
          tidied AS (SELECT topic_id, partition_id, \
              CASE WHEN committed < coalesce(previous, 0) THEN committed \
                ELSE greatest(coalesce(previous, 0), committed - 10000) END AS after_seq, \
              CASE WHEN committed < coalesce(previous, 0) THEN 9223372036854775807 ELSE committed END AS until_seq, \
              lower_at, upper_at, CASE WHEN committed < previous THEN '-infinity' ELSE recent_from END AS recent_from \
            FROM k JOIN unnest($2, $3, $11::timestamptz[], $12::timestamptz[], $13::timestamptz[]) \
              AS b(topic_id, partition_id, lower_at, upper_at, recent_from) USING (topic_id, partition_id) \
            WHERE is_known AND (SELECT is_owner FROM fence)), \
          {remove_acked}, allowed AS (SELECT true AS is_stored), {store_offsets}";

    /// ($1 groups of which all are asked for; $2 groups, $3 topic ids, $4 partition ids of others) →
    /// consumer_group, topic_name, topic_id, partition_id, committed, leader_epoch, metadata,
    /// committed_at_ms.
    fetch: "SELECT o.consumer_group, t.topic_name, o.topic_id, o.partition_id, \
          CASE WHEN {is_kafkas} THEN o.kafka_offset ELSE o.offset_value END AS committed, \
          CASE WHEN {is_kafkas} THEN o.kafka_leader_epoch END AS leader_epoch, \
          coalesce(CASE WHEN {is_kafkas} THEN o.kafka_metadata END, '') AS metadata, \
          floor(extract(epoch FROM o.kafka_committed_at) * 1000)::bigint AS committed_at_ms \
        FROM (SELECT * FROM {consumer_offset} WHERE consumer_group = ANY($1) \
          UNION SELECT o.* FROM unnest($2::text[], $3::bigint[], $4::int[]) AS k(consumer_group, topic_id, partition_id) \
          JOIN {consumer_offset} o USING (consumer_group, topic_id, partition_id)) o \
        JOIN {topic} t ON t.id = o.topic_id AND t.kafka_deleted_at IS NULL \
        ORDER BY o.consumer_group, t.topic_name, o.partition_id";

    /// → consumer_group of each group with an offset, sorted.
    groups: "SELECT DISTINCT consumer_group FROM {consumer_offset} ORDER BY consumer_group";

    /// → consumer_group of each group with a queue.
    groups_with_queues: "SELECT DISTINCT consumer_group FROM {kafka_queue} WHERE partition_id >= 0";

    /// ($1 group) → has_queues, has_kafka_offsets.
    group_use: "SELECT EXISTS (SELECT FROM {kafka_queue} WHERE consumer_group = $1 AND partition_id >= 0) AS has_queues, \
        EXISTS (SELECT FROM {consumer_offset} o WHERE consumer_group = $1 AND {is_kafkas}) AS has_kafka_offsets";

    /// ($1 group, $2 topic ids, $3 partition ids) → topic_id, partition_id of those that had an offset.
    delete: include_str!("delete_offsets.sql");

    /// ($1 retention in seconds; $2 slots, $3 their fencing; $4 live groups, $5 their generations; $6
    /// groups, $7 names of topics that they need) → expired, how many.
    expire: include_str!("expire_offsets.sql");

    /// → consumer_group, topic_name, topic_id, partition_id, offset_value, distance.
    stuck_ahead: "WITH ends AS MATERIALIZED (SELECT p.topic_id, p.partition_id, e.next_seq - 1 AS high \
          FROM (SELECT DISTINCT topic_id, partition_id FROM {consumer_offset}) p \
          CROSS JOIN LATERAL {kafka_log_end}(p.topic_id, p.partition_id) e) \
        SELECT o.consumer_group, t.topic_name, o.topic_id, o.partition_id, o.offset_value, \
          o.offset_value - ends.high AS distance FROM ends \
        JOIN {consumer_offset} o USING (topic_id, partition_id) JOIN {topic} t ON t.id = o.topic_id \
        WHERE o.offset_value > ends.high ORDER BY o.consumer_group, t.topic_name, o.partition_id";

    /// ($1 groups or null for all) → consumer_group, topic_id, partition_id, lag of their queues.
    queue_lag: "SELECT consumer_group, topic_id, partition_id, lag FROM {kafka_queue_lag} \
        WHERE ($1::text[] IS NULL OR consumer_group = ANY ($1)) \
          AND ($1 IS NULL OR EXISTS (SELECT FROM {kafka_queue} WHERE consumer_group = ANY ($1)))";

    /// ($1 groups or null for all, $2 to $5 the columns of `queue_lag`) → consumer_group, topic_name, topic_id, partition_id,
    /// offset_value, queue_lag, skips_batches.
    lag: include_str!("lag.sql");

    /// ($1 topic ids, $2 partition ids, $3 seqs, $4 to $6 their bounds) → in this order, seconds: the age of the first record
    /// from each seq on.
    record_ages: "SELECT ARRAY(SELECT extract(epoch FROM clock_timestamp() - {first_record_at})::float8 \
        FROM unnest($1::bigint[], $2::int[], $3::bigint[], $4::timestamptz[], $5::timestamptz[], $6::timestamptz[]) \
          WITH ORDINALITY r(topic_id, partition_id, from_seq, lower_at, upper_at, recent_from, n) ORDER BY r.n) AS seconds";
}

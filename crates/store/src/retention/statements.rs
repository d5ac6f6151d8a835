use crate::database::statements;

statements! {
    pub(super) struct RetentionStatements;

    /// → topic_id, topic_name, rules, first_partition, last_partition of what is looked at together.
    steps: "SELECT topic_id, topic_name, rules::text, first_partition, last_partition FROM {kafka_retention_steps}()";

    /// ($1 floor in seconds, $2 rules, $3 first partition, $4 last partition) → partition_id, log_start_seq,
    /// retained_seq, reason.
    retained: "SELECT partition_id, log_start_seq, retained_seq, reason \
        FROM {kafka_retained}(now(), $1 * interval '1 second', $2::jsonb, $3, $4)";

    /// The same, and it is done.
    move_log_starts: "SELECT partition_id, log_start_seq, retained_seq, reason \
        FROM {kafka_move_log_starts}(now(), $1 * interval '1 second', $2::jsonb, $3, $4)";

    /// Corrects the age column of topics that were written without its triggers.
    sync_effective_ages: "SELECT {kafka_sync_effective_ages}()";

    /// → warning.
    warnings: include_str!("warnings.sql");

    /// → how many.
    advance_workers: "SELECT {kafka_advance_workers}() AS advanced";

    /// ($1 topic ids, $2 partition ids, $3 seqs of the first records that stay). An id of message is drawn so that every
    /// gateway looks at the logs of its readers (storage.md D11).
    delete_records: "WITH drawn AS MATERIALIZED (SELECT nextval('{message_id_seq}')) \
        INSERT INTO {kafka_partition} AS p (topic_id, partition_id, next_seq, log_start_seq, asked_before_seq, purged_seq) \
        SELECT k.topic_id, k.partition_id, cut.seq, cut.seq, cut.seq, cut.seq \
        FROM drawn, unnest($1::bigint[], $2::int[], $3::bigint[]) AS k(topic_id, partition_id, seq) \
        CROSS JOIN LATERAL least(k.seq, {kafka_first_open}(k.topic_id, k.partition_id)) AS cut(seq) \
        JOIN {topic} t ON t.id = k.topic_id AND t.kafka_deleted_at IS NULL ORDER BY k.topic_id, k.partition_id \
        ON CONFLICT (topic_id, partition_id) DO UPDATE SET next_seq = greatest(p.next_seq, excluded.next_seq), \
          log_start_seq = greatest(p.log_start_seq, excluded.log_start_seq), purged_seq = excluded.purged_seq, \
          asked_before_seq = CASE WHEN p.log_start_seq < excluded.log_start_seq THEN excluded.asked_before_seq \
                                  ELSE p.asked_before_seq END \
        WHERE coalesce(p.purged_seq, 1) < excluded.purged_seq";

    /// ($1 rows at the most, $2 where to go on, or null) → deleted; position: where to go on, or null.
    delete_expired: "SELECT deleted, position::text FROM {kafka_delete_expired}($1, $2::timestamptz)";

    /// ($1 rows at the most) → deleted, is_done.
    delete_orphans: "SELECT deleted, is_done FROM {kafka_delete_orphans}($1)";

    /// → topic_id of topics that are to be compacted, and may have record batches as rows.
    uncompactable_topics: "SELECT t.id AS topic_id FROM {topic} t \
        WHERE t.kafka_has_segments AND t.kafka_deleted_at IS NULL \
          AND ({kafka_topic_defaults}() || t.kafka_config)->>'cleanup.policy' ~ '\\mcompact\\M'";

    /// → topic_id.
    compacted_topics: "SELECT topic_id FROM {kafka_compacted_topics}()";

    /// ($1 floor in seconds, $2 topic, $3 where to go on, or null) → deleted; position: where to go on, or null.
    compact: "SELECT deleted, position::text FROM {kafka_compact}(now(), $1 * interval '1 second', $2, $3::int)";

    /// ($1 keys at the most) → deleted.
    forget_compaction: "SELECT {kafka_forget_compaction}($1) AS deleted";

    /// → relation of each time partition that gets no more rows, oldest first.
    ended_time_partitions: "SELECT relation::text FROM {kafka_ended_time_partitions}(now()) AS relation";

    /// ($1 relation) → is_expired; null if it is gone.
    is_expired: "SELECT {kafka_is_expired}(to_regclass($1)) AS is_expired";

    /// ($1 relation) → its name; empty if it is skipped; null if no other can be dropped now either.
    drop_expired: "SELECT CASE WHEN relation IS NULL THEN '' ELSE {kafka_drop_expired}(relation) END AS dropped \
        FROM to_regclass($1) relation";

    /// ($1 maximum bytes to copy, $2 whether the disk is almost full) → relations: the tables to copy next, or NULL. Also requests the
    /// deletion of the expired rows that no drop or copy will remove.
    next_rewrite: "SELECT coalesce(nullif((ARRAY(SELECT {kafka_release_pinned_rows}(now(), $1, $2)))[1:1], '{}'), \
        CASE WHEN NOT $2 THEN {kafka_mergeable_tables}(now(), $1) END)::oid[]::text AS relations";

    /// → has_requests: `delete_expired` has new work.
    deletion_requests: "SELECT EXISTS (SELECT FROM {kafka_partition} WHERE asked_before_seq IS NOT NULL) AS has_requests";

    /// ($1 relations).
    copy_tables: "SELECT {kafka_copy_tables}($1::text::oid[]::regclass[])";

    /// → name of the new table; empty if the copy must wait; null if there is none.
    attach_copy: "SELECT {kafka_attach_copy}() AS name";

    /// ($1 maximum bytes to copy, $2 whether the disk is almost full) → relation, estimated_rows. Appends open the time
    /// partitions of the last two hours (storage.md D15). Rows that VACUUM could not remove would be copied too.
    shrink_candidates: "SELECT c.relation::text, c.estimated_rows FROM {kafka_shrink_candidates}( \
          CASE WHEN $2 THEN 'infinity' ELSE now() - interval '2 hours' END, $1) c \
        WHERE NOT $2 OR pg_stat_get_dead_tuples(c.relation) = 0";

    /// ($1 relation, $2 maximum bytes to copy) → is_sparse; null if it was dropped.
    is_sparse: "SELECT {kafka_is_sparse}(to_regclass($1), $2) AS is_sparse";

    /// ($1 relation) → freed_bytes; null if it was dropped.
    shrink: "SELECT {kafka_shrink_time_partition}(to_regclass($1)) AS freed_bytes";

    /// → table_bytes, toast_bytes: the free space of the current time partition's pages that are at least half empty, from a
    /// sample. The last 2 KB of a page do not count, because they may be too small for a row.
    /// Needs `pg_temp.free_bytes`.
    reusable_space: "SELECT coalesce(sum(free.bytes) FILTER (WHERE f.relation = c.oid), 0)::bigint AS table_bytes, \
          coalesce(sum(free.bytes) FILTER (WHERE f.relation <> c.oid), 0)::bigint AS toast_bytes \
        FROM {kafka_leaf_tables}() p JOIN pg_class c ON c.oid = p.relation, \
          unnest(ARRAY[c.oid, c.reltoastrelid]) f(relation), \
          LATERAL (SELECT pg_relation_size(f.relation) / 8192 AS pages) size, \
          generate_series(0, size.pages - 1, size.pages / 8192 + 1) page, \
          LATERAL (SELECT (bytes - 2048) * (size.pages / 8192 + 1) AS bytes FROM pg_temp.free_bytes(f.relation, page) bytes \
                    WHERE bytes >= 4096) free \
        WHERE p.lower_at <= now() AND p.upper_at > now()";

    /// ($1 how many to look at, $2 the last id of those looked at before) → last_id, looked_at, deleted. Marks of
    /// workers on messages that are gone, or that their group has left behind an hour ago: a worker may still come with
    /// an offset that it read before. Only the time partitions are read that the marks lie in.
    delete_acked_leases: "WITH marks AS MATERIALIZED (SELECT * FROM {message_group_lease} \
            WHERE id > $2 AND locked_until <= to_timestamp(0) AND message_enqueued_at < now() - interval '1 hour' \
            ORDER BY id LIMIT $1), \
          gone AS (DELETE FROM {message_group_lease} WHERE id IN (SELECT l.id FROM marks l \
              LEFT JOIN {message} m ON m.id = l.message_id AND m.enqueued_at = l.message_enqueued_at \
                AND m.enqueued_at >= (SELECT min(message_enqueued_at) FROM marks) \
                AND m.enqueued_at <= (SELECT max(message_enqueued_at) FROM marks) \
              LEFT JOIN {consumer_offset} o ON o.consumer_group = l.consumer_group AND o.topic_id = m.topic_id \
                AND o.partition_id = m.partition_id \
              WHERE m.id IS NULL OR o.offset_value >= m.enqueue_seq) RETURNING 1) \
        SELECT coalesce(max(id), 0) AS last_id, count(*) AS looked_at, (SELECT count(*) FROM gone) AS deleted FROM marks";

    /// Gateways without a sign of life for a day.
    delete_dead_nodes: "DELETE FROM {kafka_node} WHERE heartbeat_at < now() - interval '1 day'";

    /// ($1 seconds) → consumer_group, topic_name, silent_seconds of registrations without a heartbeat for so long.
    abandoned: "SELECT r.consumer_group, t.topic_name, extract(epoch FROM now() - r.last_heartbeat_at)::float8 AS silent_seconds \
        FROM {consumer_registration} r JOIN {topic} t ON t.id = r.topic_id \
        WHERE r.last_heartbeat_at < now() - $1 * interval '1 second' ORDER BY r.consumer_group, t.topic_name";

    /// The same; they are removed.
    unregister_abandoned: "DELETE FROM {consumer_registration} r USING {topic} t \
        WHERE t.id = r.topic_id AND r.last_heartbeat_at < now() - $1 * interval '1 second' \
        RETURNING r.consumer_group, t.topic_name, extract(epoch FROM now() - r.last_heartbeat_at)::float8 AS silent_seconds";
}

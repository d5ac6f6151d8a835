WITH ends AS MATERIALIZED (
    SELECT k.topic_id, k.partition_id, k.is_locked, e.*,
           coalesce((SELECT t.partition_count FROM {topic} t WHERE t.id = k.topic_id AND t.kafka_deleted_at IS NULL), 0) AS partition_count,
           k.expected_seq
      FROM (SELECT unnest($1::bigint[]) AS topic_id, unnest($2::int[]) AS partition_id, unnest($3::bigint[]) AS expected_seq,
                   unnest($4::bigint[]) AS checked_seq, unnest(current_setting('pgqueue.is_locked')::boolean[]) AS is_locked) k
     CROSS JOIN LATERAL ({log_end}) e
), state AS MATERIALIZED (
    SELECT {kafka_recovery_epoch}() AS recovery_epoch, floor(extract(epoch FROM now()) * 1000)::bigint AS now_ms,
           -- The version is NULL if this role may not read the sequence.
           CASE WHEN {backdate_version} IS NOT NULL
                THEN {backdate_version} + coalesce(pg_sequence_last_value('{kafka_backdate_seq}'), 0) END AS backdate_count
), checked AS MATERIALIZED (
    SELECT *, (is_locked AND is_conclusive AND next_seq = expected_seq AND partition_id < partition_count
               AND recovery_epoch = $5) IS TRUE AS is_expected
      FROM (SELECT e.*, s.*, e.is_found AND ($6::bigint IS NULL OR s.backdate_count = $6) IS TRUE AS is_conclusive
              FROM ends e, state s) e
)
SELECT c.*, {message_tables} AS message_tables, EXISTS (SELECT FROM {kafka_transaction_partition} p
            WHERE p.topic_id = c.topic_id AND p.partition_id = c.partition_id AND p.first_seq IS NOT NULL OFFSET 0) AS has_transaction
  FROM checked c
 WHERE (SELECT set_config('pgqueue.skipped_partitions', coalesce(jsonb_object_agg({partition_key}, true), '{}')::text, true)
          FROM checked WHERE NOT is_expected) IS NOT NULL

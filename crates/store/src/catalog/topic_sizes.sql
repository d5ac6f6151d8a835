-- What topics hold. All of it by index look-ups, a few for each partition: no count of rows, no sum over them. So the
-- bytes are an estimate: as if all records of a partition were as long as its newest ones.
WITH ends AS MATERIALIZED (
    SELECT t.id AS topic_id, p.id AS partition_id, e.next_seq, {kafka_log_records}(t.id, p.id) AS records
    FROM {topic} t CROSS JOIN LATERAL generate_series(0, t.partition_count - 1) AS p(id)
    CROSS JOIN LATERAL {kafka_log_end}(t.id, p.id) e
    WHERE t.kafka_deleted_at IS NULL AND ($1::bigint[] IS NULL OR t.id = ANY ($1))
), sizes AS (
    SELECT ends.topic_id, sum(ends.next_seq - 1)::bigint AS written, sum(ends.records)::bigint AS records,
        round(sum(ends.records * coalesce(newest.payload_bytes, 0)))::bigint AS payload_bytes,
        extract(epoch FROM clock_timestamp() - min(oldest.enqueued_at))::float8 AS oldest_seconds
    FROM ends
    LEFT JOIN LATERAL (
        SELECT sum(octets) / sum(records) AS payload_bytes FROM (
            SELECT m.payload_bytes AS octets, {kafka_row_records}(m.kafka_flags, m.kafka_batch_records) AS records
            FROM {message} m
            WHERE ends.records > 0 AND m.topic_id = ends.topic_id AND m.partition_id = ends.partition_id
                AND {has_records}
            ORDER BY m.enqueue_seq DESC LIMIT 20) last) newest ON true
    LEFT JOIN LATERAL (
        SELECT m.enqueued_at FROM {message} m
        WHERE ends.records > 0 AND m.topic_id = ends.topic_id AND m.partition_id = ends.partition_id
            AND {has_records}
        ORDER BY m.enqueue_seq LIMIT 1) oldest ON true
    GROUP BY ends.topic_id
), readers AS (
    SELECT topic_id, array_agg(DISTINCT consumer_group ORDER BY consumer_group) AS consumer_groups
    FROM {consumer_offset} WHERE $1 IS NULL OR topic_id = ANY ($1) GROUP BY topic_id
)
SELECT t.topic_name, t.partition_count, t.retention_max_age_seconds, s.written, s.records, s.payload_bytes,
    s.oldest_seconds, coalesce(r.consumer_groups, '{}') AS consumer_groups
FROM {topic} t JOIN sizes s ON s.topic_id = t.id LEFT JOIN readers r ON r.topic_id = t.id
ORDER BY t.topic_name

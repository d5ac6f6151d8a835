-- What topics hold. All of it by index look-ups, a few for each partition: no count of rows, no sum over them. So the
-- bytes are an estimate: as if all records of a partition were as long as its newest ones.
WITH sizes AS MATERIALIZED (
    SELECT r.topic_id, sum(r.next_seq - 1)::bigint AS written, sum(r.records)::bigint AS records,
        round(sum(r.records * coalesce(newest.payload_bytes, 0)))::bigint AS payload_bytes,
        extract(epoch FROM clock_timestamp() - min(oldest.enqueued_at))::float8 AS oldest_seconds
    FROM {logs}
    CROSS JOIN LATERAL (
        SELECT sum(m.payload_bytes) / sum({kafka_row_records}(m.kafka_flags, m.kafka_batch_records)) AS payload_bytes
        FROM ({newest_rows}) m) newest
    LEFT JOIN LATERAL (
        SELECT {first_record_at} AS enqueued_at
        FROM (SELECT r.topic_id, r.partition_id, r.start_seq AS from_seq, r.oldest_lower_at AS lower_at,
                  r.oldest_upper_at AS upper_at, r.oldest_recent_from AS recent_from WHERE r.records > 0) r
        OFFSET 0) oldest ON true
    GROUP BY r.topic_id
), readers AS MATERIALIZED (
    SELECT topic_id, array_agg(DISTINCT consumer_group ORDER BY consumer_group) AS consumer_groups
    FROM {consumer_offset} WHERE topic_id = ANY ($12::bigint[]) GROUP BY topic_id
)
SELECT t.topic_name, t.partition_count, t.retention_max_age_seconds, s.written, s.records, s.payload_bytes,
    s.oldest_seconds, coalesce(r.consumer_groups, '{}') AS consumer_groups
FROM sizes s LEFT JOIN readers r ON r.topic_id = s.topic_id
CROSS JOIN LATERAL (SELECT * FROM {topic} t WHERE t.id = s.topic_id OFFSET 0) t
ORDER BY t.topic_name

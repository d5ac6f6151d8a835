WITH committed AS (
    SELECT * FROM {consumer_offset} WHERE $1::text[] IS NULL
    UNION ALL SELECT * FROM {consumer_offset} WHERE consumer_group = ANY ($1)
), asked AS MATERIALIZED (
    -- A queue has no committed offset in a partition from which it has not taken a record.
    SELECT consumer_group, topic_id, partition_id, coalesce(o.offset_value, 0) AS offset_value, q.lag AS queue_lag
    FROM committed o
    FULL JOIN unnest($2::text[], $3::bigint[], $4::int[], $5::bigint[]) AS q(consumer_group, topic_id, partition_id, lag)
        USING (consumer_group, topic_id, partition_id)
)
SELECT o.*, t.topic_name,
    -- Record batches that are stored whole are not for pgQueue's workers.
    t.kafka_has_segments AND EXISTS (
        SELECT FROM {consumer_registration} r
        WHERE r.consumer_group = o.consumer_group AND r.topic_id = o.topic_id
            AND r.last_heartbeat_at > coalesce(r.kafka_heartbeat_at, '-infinity') OFFSET 0) AS skips_batches
FROM asked o CROSS JOIN LATERAL (SELECT * FROM {topic} t WHERE t.id = o.topic_id OFFSET 0) t
ORDER BY o.consumer_group, t.topic_name, o.partition_id

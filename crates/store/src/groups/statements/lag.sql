-- How far groups are behind. The age of what a group has not read is that of the first retained row after its offset.
WITH asked AS MATERIALIZED (
    -- A queue has no committed offset in a partition from which it has not taken a record.
    SELECT consumer_group, topic_id, partition_id, coalesce(o.offset_value, 0) AS offset_value, q.lag AS queue_lag
    FROM (SELECT * FROM {consumer_offset} WHERE $1::text[] IS NULL OR consumer_group = ANY ($1)) o
    FULL JOIN (SELECT * FROM {kafka_queue_lag} WHERE $1::text[] IS NULL OR consumer_group = ANY ($1)) q
        USING (consumer_group, topic_id, partition_id)
), ends AS MATERIALIZED (
    SELECT p.topic_id, p.partition_id, e.log_start_seq, e.next_seq,
        coalesce({kafka_first_open}(p.topic_id, p.partition_id), e.next_seq) AS stable_seq
    FROM (SELECT DISTINCT topic_id, partition_id FROM asked) p
    CROSS JOIN LATERAL {kafka_log_end}(p.topic_id, p.partition_id) e
)
SELECT o.consumer_group, t.topic_name, o.topic_id, o.partition_id, o.offset_value, ends.log_start_seq, ends.next_seq, ends.stable_seq,
    o.queue_lag,
    CASE WHEN greatest(o.offset_value, ends.log_start_seq - 1) < ends.stable_seq - 1 THEN (
        SELECT greatest(extract(epoch FROM clock_timestamp() - m.enqueued_at), 0)::float8 FROM {message} m
        WHERE m.topic_id = o.topic_id AND m.partition_id = o.partition_id
            AND m.enqueue_seq > greatest(o.offset_value, ends.log_start_seq - 1) AND {has_records}
        ORDER BY m.enqueue_seq LIMIT 1) END AS unread_seconds,
    -- Record batches that are stored whole are not for pgQueue's workers.
    t.kafka_has_segments AND EXISTS (
        SELECT FROM {consumer_registration} r
        WHERE r.consumer_group = o.consumer_group AND r.topic_id = o.topic_id
            AND r.last_heartbeat_at > coalesce(r.kafka_heartbeat_at, '-infinity')) AS skips_batches
FROM asked o JOIN ends USING (topic_id, partition_id) JOIN {topic} t ON t.id = o.topic_id
ORDER BY o.consumer_group, t.topic_name, o.partition_id

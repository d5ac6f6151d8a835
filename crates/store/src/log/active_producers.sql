-- From one producer to the next by the index of their batches, then the last batch of each: it costs what there are
-- producers, however much they have written. Time partitions that ended before are not opened.
WITH RECURSIVE producer AS (
    SELECT k.topic_id, k.partition_id, (
        SELECT m.kafka_producer_id FROM {message} m
        WHERE m.topic_id = k.topic_id AND m.partition_id = k.partition_id AND m.kafka_producer_id IS NOT NULL
            AND {is_unexpired}
        ORDER BY m.kafka_producer_id LIMIT 1) AS id
    FROM unnest($1::bigint[], $2::int[]) AS k(topic_id, partition_id)
    UNION ALL
    SELECT p.topic_id, p.partition_id, (
        SELECT m.kafka_producer_id FROM {message} m
        WHERE m.topic_id = p.topic_id AND m.partition_id = p.partition_id AND m.kafka_producer_id > p.id
            AND {is_unexpired}
        ORDER BY m.kafka_producer_id LIMIT 1)
    FROM producer p WHERE p.id IS NOT NULL
)
SELECT p.topic_id, p.partition_id, p.id AS producer_id, last.epoch, last.last_sequence, last.last_timestamp, (
        SELECT t.first_seq FROM {kafka_transaction_partition} t
        WHERE t.topic_id = p.topic_id AND t.partition_id = p.partition_id AND t.producer_id = p.id) AS first_open_seq
FROM producer p
CROSS JOIN LATERAL (
    SELECT m.kafka_producer_epoch AS epoch, coalesce(m.kafka_timestamp, {enqueued_ms}) AS last_timestamp,
        -- After 2147483647 comes 0.
        ((m.kafka_base_sequence::bigint + m.kafka_batch_records - 1) & 2147483647)::int AS last_sequence
    FROM {message} m
    WHERE m.topic_id = p.topic_id AND m.partition_id = p.partition_id AND m.kafka_producer_id BETWEEN p.id AND p.id
        AND {is_unexpired}
    ORDER BY m.kafka_producer_id DESC, m.enqueue_seq DESC LIMIT 1) last
ORDER BY p.topic_id, p.partition_id, p.id

fence AS MATERIALIZED (
    SELECT $8::int IS NULL
        OR (SELECT fencing = $9 FROM {kafka_coordinator_slot} WHERE slot BETWEEN $8 AND $8 ORDER BY slot DESC LIMIT 1)
            IS TRUE AS is_owner
), k AS MATERIALIZED (
    SELECT k.*, greatest(k.kafka_offset, 0) AS committed, o.offset_value AS previous, o.location,
        t.id IS NOT NULL AND k.partition_id BETWEEN 0 AND t.partition_count - 1 AS is_known
    FROM unnest($2::bigint[], $3::int[], $4::bigint[], $5::int[], $6::text[], $7::float8[])
        AS k(topic_id, partition_id, kafka_offset, leader_epoch, metadata, expires_after)
    LEFT JOIN {topic} t ON t.id = k.topic_id AND t.kafka_deleted_at IS NULL
    LEFT JOIN LATERAL (SELECT o.offset_value, o.ctid AS location FROM {consumer_offset} o
        WHERE o.consumer_group = $1 AND o.topic_id = k.topic_id AND o.partition_id BETWEEN k.partition_id AND k.partition_id
        ORDER BY o.partition_id DESC LIMIT 1) o ON true
    WHERE (SELECT {kafka_limit_lock_wait}($10))
)

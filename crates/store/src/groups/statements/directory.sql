-- A row of kafka_queue with partition -1 only marks that the group uses the SQL functions (queues.md).
WITH traces AS NOT MATERIALIZED (
    SELECT consumer_group AS name, topic_id, false AS is_queue, kafka_offset IS NOT NULL AS is_kafka, false AS uses_functions,
           false AS is_worker, NULL::timestamptz AS heartbeat_at
      FROM {consumer_offset}
     UNION ALL
    SELECT consumer_group, topic_id, partition_id >= 0, false, true, false, NULL FROM {kafka_queue}
     UNION ALL
    SELECT consumer_group, topic_id, false, false, false, last_heartbeat_at > coalesce(kafka_heartbeat_at, '-infinity'),
           last_heartbeat_at
      FROM {consumer_registration}
     UNION ALL
    SELECT group_id, NULL, false, false, false, false, NULL FROM {kafka_group}
)
SELECT g.name,
       coalesce(array_agg(DISTINCT t.topic_name) FILTER (WHERE t.id IS NOT NULL), '{}') AS topics,
       coalesce(array_agg(DISTINCT t.topic_name) FILTER (WHERE g.is_queue), '{}') AS queue_topics,
       bool_or(g.is_kafka) AS has_kafka_offsets, bool_or(g.uses_functions) AS uses_functions, bool_or(g.is_worker) AS has_workers,
       g.name IN (SELECT c.name FROM {kafka_connector} c WHERE c.kind = 'sink') AS is_sink,
       extract(epoch FROM now() - max(g.heartbeat_at) FILTER (WHERE isfinite(g.heartbeat_at)))::float8 AS idle_seconds
  FROM (SELECT * FROM traces WHERE $1::text IS NULL UNION ALL SELECT * FROM traces WHERE name = $1 OFFSET 0) g
  LEFT JOIN {topic} t ON t.id = g.topic_id
 WHERE t.kafka_deleted_at IS NULL
 GROUP BY g.name

-- A group that had no ready record is checked again only after an insert, when a waiting record is due, or if an
-- acknowledgment or a changed setting can make its records ready. The subqueries for versions and ends run only for a group that
-- has ready records.
WITH readiness AS MATERIALIZED (
    SELECT g.id, g.consumer_group, g.topic_id, t.partition_count, due.latest AS due_at, settings.is_restricted,
           CASE WHEN $2 OR due.latest IS NOT NULL OR g.id NOT IN (SELECT unnest($1::bigint[])) OR settings.is_restricted
                THEN {kafka_queue_has_ready}(g.consumer_group, g.topic_id) ELSE false END AS is_ready
      FROM {kafka_queue} g
      JOIN {topic} t ON t.id = g.topic_id AND t.kafka_deleted_at IS NULL
     CROSS JOIN LATERAL (
           SELECT max(w.due_at) AS latest
             FROM {kafka_queue} q CROSS JOIN generate_series(0, 9) p(priority)
            CROSS JOIN LATERAL (SELECT w.due_at FROM {kafka_queue_waiting} w
                                 WHERE w.queue_id = q.id AND w.priority = p.priority::smallint AND w.due_at <= now()
                                 ORDER BY w.due_at DESC LIMIT 1) w
            WHERE q.consumer_group = g.consumer_group AND q.topic_id = g.topic_id AND q.partition_id >= 0) due
     CROSS JOIN LATERAL (
           SELECT (SELECT c.configs ?| '{pgqueue.order,pgqueue.paused.topics,pgqueue.max.in.flight}' FROM {kafka_config} c
                    WHERE c.resource_type = 'group' AND c.resource_name = g.consumer_group) IS TRUE AS is_restricted OFFSET 0) settings
     WHERE g.partition_id = -1
)
SELECT r.id, r.topic_id, r.is_ready, r.is_restricted,
       CASE WHEN isfinite(r.due_at) THEN (extract(epoch FROM r.due_at) * 1000000)::bigint END AS due_micros,
       CASE WHEN r.is_ready THEN (
           SELECT sum((SELECT s.version FROM {kafka_queue_state} s WHERE s.queue_id = q.id ORDER BY s.generation DESC LIMIT 1))::bigint
             FROM {kafka_queue} q
            WHERE q.consumer_group = r.consumer_group AND q.topic_id = r.topic_id AND q.partition_id >= 0) END AS versions,
       CASE WHEN r.is_ready AND $2 THEN {kafka_queue_sum_of_ends}(r.topic_id, r.partition_count) END AS ends
  FROM readiness r

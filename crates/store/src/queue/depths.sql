-- Unlike the queues view, this reads at most 1,000 backlog rows per partition and priority. The remaining lag counts as ready.
WITH positions AS MATERIALIZED (
    SELECT * FROM {kafka_queue_position} WHERE consumer_group = ANY ($1)
), counted AS (
    SELECT p.consumer_group, p.topic_id, sum(ranges.in_flight) AS in_flight, sum(ranges.delayed + backlog.delayed) AS delayed,
           sum((SELECT count(*) FROM {kafka_queue_dead} d WHERE d.queue_id = p.queue_id)) AS dead,
           min(least(backlog.oldest, (
               SELECT greatest(m.enqueued_at, m.kafka_deliver_at) FROM {message} m
                WHERE m.topic_id = p.topic_id AND m.partition_id = p.partition_id AND m.enqueue_seq >= ranges.first_ready
                ORDER BY m.enqueue_seq LIMIT 1))) AS oldest
      FROM positions p
     CROSS JOIN LATERAL (
           SELECT coalesce(sum(upper(r.seqs) - lower(r.seqs)) FILTER (WHERE r.state = 'in_flight'), 0) AS in_flight,
                  coalesce(sum(upper(r.seqs) - lower(r.seqs)) FILTER (WHERE r.state = 'delayed'), 0) AS delayed,
                  min(lower(r.seqs)) FILTER (WHERE r.state = 'ready') AS first_ready
             FROM {kafka_queue_range} r WHERE r.queue_id = p.queue_id AND p.is_current) ranges
     CROSS JOIN LATERAL (
           SELECT count(*) FILTER (WHERE b.kafka_deliver_at > statement_timestamp()) AS delayed,
                  min(greatest(b.enqueued_at, b.kafka_deliver_at)) FILTER (WHERE b.kafka_deliver_at > statement_timestamp() IS NOT TRUE) AS oldest
             FROM (SELECT m.enqueue_seq, m.enqueued_at, m.kafka_deliver_at
                     FROM (SELECT m.enqueue_seq, m.enqueued_at, m.kafka_deliver_at, m.priority, m.kafka_flags FROM {message} m
                            WHERE m.topic_id = p.topic_id AND m.partition_id = p.partition_id AND m.enqueue_seq > p.cursors[6]
                            ORDER BY m.enqueue_seq LIMIT 1000) m
                    WHERE m.priority = 5 OR m.kafka_flags & {FLAG_BATCH|FLAG_ABORTED} = {FLAG_BATCH}
                   UNION ALL
                   SELECT m.* FROM unnest('{0,1,2,3,4,6,7,8,9}'::int[]) lane CROSS JOIN LATERAL (
                          SELECT m.enqueue_seq, m.enqueued_at, m.kafka_deliver_at FROM {message} m
                           WHERE m.topic_id = p.topic_id AND m.partition_id = p.partition_id AND m.priority <> 5
                             AND m.priority BETWEEN lane AND lane AND m.enqueue_seq > p.cursors[lane + 1]
                           ORDER BY m.priority, m.enqueue_seq LIMIT 1000) m) b
            WHERE b.enqueue_seq < coalesce((SELECT {kafka_first_open}(p.topic_id, p.partition_id)), p.end_seq)) backlog
     GROUP BY p.consumer_group, p.topic_id
), lags AS MATERIALIZED (
    SELECT consumer_group, topic_id, sum(lag) AS lag FROM {kafka_queue_lag} WHERE consumer_group = ANY ($1) GROUP BY 1, 2
)
SELECT c.consumer_group, t.topic_name, greatest(l.lag - c.in_flight - c.delayed, 0)::bigint AS ready, c.in_flight::bigint,
       c.delayed::bigint, c.dead::bigint, extract(epoch FROM statement_timestamp() - c.oldest)::float8 AS oldest_seconds
  FROM counted c JOIN lags l USING (consumer_group, topic_id) JOIN {topic} t ON t.id = c.topic_id
 ORDER BY 1, 2

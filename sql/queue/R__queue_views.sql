-- Views of the queues. They call no function that reads a table, which would need the caller's privileges.
-- unnest(ARRAY(...)) and "x + 0 = x" lower the row estimates, as in R__views.sql, to avoid JIT compilation.

-- step: where each queue stands
-- One row per partition of every topic that a group reads as a queue, including partitions that it has not visited. If
-- is_current is false, consumer_offset is the only valid state. The log bounds repeat kafka_log_end.
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___kafka_queue_position AS
SELECT g.consumer_group, g.topic_id, p.partition_id, q.id AS queue_id, c.is_current, coalesce(o.offset_value, 0) AS committed,
       CASE WHEN c.is_current THEN s.deliveries END AS deliveries,
       ARRAY(SELECT greatest(CASE WHEN c.is_current THEN s.cursors[i] END, o.offset_value, coalesce(k.log_start_seq, 1) - 1)
               FROM generate_series(1, 10) i) AS cursors,
       coalesce(k.log_start_seq, 1) AS start_seq,
       greatest(k.next_seq, 1, (SELECT m.enqueue_seq + 1 FROM __SCHEMA__.__PREFIX___message m
                                 WHERE m.topic_id = g.topic_id AND m.partition_id = p.partition_id
                                   AND m.enqueue_seq >= coalesce(k.log_start_seq, 1) - 1
                                 ORDER BY m.enqueue_seq DESC LIMIT 1)) AS end_seq
  FROM (SELECT DISTINCT consumer_group, topic_id FROM __SCHEMA__.__PREFIX___kafka_queue) g
  JOIN __SCHEMA__.__PREFIX___topic t ON t.id = g.topic_id AND t.kafka_deleted_at IS NULL
 CROSS JOIN LATERAL unnest(ARRAY(SELECT generate_series(0, t.partition_count - 1))) p(partition_id)
  LEFT JOIN __SCHEMA__.__PREFIX___kafka_queue q ON q.consumer_group = g.consumer_group AND q.topic_id = g.topic_id AND q.partition_id = p.partition_id
  LEFT JOIN LATERAL (SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_state s WHERE s.queue_id = q.id ORDER BY s.generation DESC LIMIT 1) s ON true
  LEFT JOIN __SCHEMA__.__PREFIX___consumer_offset o ON o.consumer_group = g.consumer_group AND o.topic_id = g.topic_id AND o.partition_id = p.partition_id
  LEFT JOIN __SCHEMA__.__PREFIX___kafka_partition k ON k.topic_id = g.topic_id AND k.partition_id = p.partition_id
  LEFT JOIN __SCHEMA__.__PREFIX___kafka_queue_publication b ON b.queue_id = q.id
 CROSS JOIN LATERAL (SELECT coalesce(NOT s.is_handed_over AND coalesce(o.offset_value >= coalesce(b.published_seq, s.published_seq), true),
                                     false) AS is_current) c
 -- Without the row for partition -1, only the partitions whose offset was set have a position.
 WHERE q.id IS NOT NULL OR EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue u
                                    WHERE u.consumer_group = g.consumer_group AND u.topic_id = g.topic_id AND u.partition_id = -1);

-- step: the records that are in flight or waiting
-- One row per range of seqs. A record whose lock has expired counts as ready.
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___kafka_queue_range AS
SELECT q.id AS queue_id, r.state, r.due_at, kept.seqs
  FROM __SCHEMA__.__PREFIX___kafka_queue q
  LEFT JOIN __SCHEMA__.__PREFIX___kafka_partition k ON k.topic_id = q.topic_id AND k.partition_id = q.partition_id
 CROSS JOIN LATERAL (
       SELECT CASE WHEN w.due_at > statement_timestamp() THEN 'delayed' ELSE 'ready' END AS state, w.due_at, w.seqs
         FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.queue_id = q.id
       UNION ALL
       SELECT split.state, NULL, split.seqs
         FROM (SELECT s.deliveries FROM __SCHEMA__.__PREFIX___kafka_queue_state s WHERE s.queue_id = q.id ORDER BY s.generation DESC LIMIT 1) s
        CROSS JOIN LATERAL unnest(s.deliveries) listed(id)
        CROSS JOIN LATERAL (SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_delivery d WHERE d.queue_id = q.id AND d.id = listed.id LIMIT 1) d
        CROSS JOIN LATERAL (
              SELECT d.seqs - coalesce(range_agg(int8range(r.seq, r.seq + 1)) FILTER (WHERE NOT r.is_extension), '{}') AS unsettled,
                     CASE WHEN d.locked_until > statement_timestamp() THEN d.seqs ELSE coalesce(
                         range_agg(int8range(r.seq, r.seq + 1)) FILTER (WHERE r.locked_until > statement_timestamp()), '{}') END AS locked
                FROM __SCHEMA__.__PREFIX___kafka_queue_receipt r WHERE r.queue_id = q.id AND r.delivery_id = d.id) r
        CROSS JOIN LATERAL (VALUES ('in_flight', r.unsettled * r.locked), ('ready', r.unsettled - r.locked)) split(state, seqs)) r
 CROSS JOIN LATERAL unnest(ARRAY(SELECT unnest(r.seqs * int8multirange(int8range(k.log_start_seq, NULL))))) kept(seqs);

-- step: the lag of each queue
-- The offsets above the cursor of priority 5, corrected for the other priorities, and the ranges. As in Kafka, it includes
-- offsets that compaction has removed.
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___kafka_queue_lag AS
SELECT p.consumer_group, p.topic_id, p.partition_id,
       greatest(0, greatest(p.end_seq - 1 - p.cursors[6], 0) + others.records + ranges.records)::bigint AS lag
  FROM (SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_position WHERE committed + 0 = committed OFFSET 0) p
 CROSS JOIN LATERAL (
       SELECT coalesce(sum(sign(p.cursors[6] - p.cursors[lane + 1])::bigint * (
                  SELECT count(*) FROM __SCHEMA__.__PREFIX___message m
                   WHERE m.topic_id = p.topic_id AND m.partition_id = p.partition_id AND m.priority <> 5 AND m.priority = lane
                     AND m.enqueue_seq > least(p.cursors[6], p.cursors[lane + 1])
                     AND m.enqueue_seq <= greatest(p.cursors[6], p.cursors[lane + 1]))), 0) AS records
         FROM unnest('{0,1,2,3,4,6,7,8,9}'::int[]) lane WHERE p.cursors[6] <> p.cursors[lane + 1]) others
 CROSS JOIN LATERAL (SELECT coalesce(sum(upper(r.seqs) - lower(r.seqs)), 0) AS records
                       FROM __SCHEMA__.__PREFIX___kafka_queue_range r WHERE r.queue_id = p.queue_id AND p.is_current) ranges;

-- step: queues
-- Counts the records that a SQL worker can see. oldest_age is the time for which the oldest ready record has been due.
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___queues AS
SELECT p.consumer_group, t.topic_name AS topic,
       sum(backlog.ready + ranges.ready)::bigint AS ready,
       sum(ranges.in_flight)::bigint AS in_flight,
       sum(backlog.delayed + ranges.delayed)::bigint AS delayed,
       sum((SELECT count(*) FROM __SCHEMA__.__PREFIX___kafka_queue_dead d WHERE d.queue_id = p.queue_id))::bigint AS dead,
       statement_timestamp() - min(least(backlog.oldest, ranges.oldest)) AS oldest_age
  FROM (SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_position WHERE committed + 0 = committed OFFSET 0) p
  JOIN __SCHEMA__.__PREFIX___topic t ON t.id = p.topic_id
 CROSS JOIN LATERAL (
       SELECT coalesce(sum(b.records) FILTER (WHERE NOT b.is_delayed), 0) AS ready, count(*) FILTER (WHERE b.is_delayed) AS delayed,
              min(b.due_at) FILTER (WHERE NOT b.is_delayed) AS oldest
         FROM (SELECT least(CASE WHEN m.kafka_flags & {FLAG_BATCH} <> 0 THEN m.kafka_batch_records ELSE 1 END,
                            m.enqueue_seq - p.cursors[CASE WHEN m.priority < 0 THEN 6 ELSE m.priority + 1 END]) AS records,
                      greatest(m.enqueued_at, m.kafka_deliver_at) AS due_at, m.kafka_deliver_at > statement_timestamp() IS TRUE AS is_delayed
                 FROM __SCHEMA__.__PREFIX___message m
                WHERE m.topic_id = p.topic_id AND m.partition_id = p.partition_id AND m.enqueue_seq > (SELECT min(c) FROM unnest(p.cursors) c)
                  AND m.enqueue_seq < coalesce((SELECT min(x.first_seq) FROM __SCHEMA__.__PREFIX___kafka_transaction_partition x
                                                 WHERE x.topic_id = p.topic_id AND x.partition_id = p.partition_id), p.end_seq)
                  AND (m.priority >= 0 OR m.kafka_flags & {FLAG_BATCH|FLAG_ABORTED} = {FLAG_BATCH})) b
        WHERE b.records > 0) backlog
 CROSS JOIN LATERAL (
       SELECT coalesce(sum(upper(r.seqs) - lower(r.seqs)) FILTER (WHERE r.state = 'ready'), 0) AS ready,
              coalesce(sum(upper(r.seqs) - lower(r.seqs)) FILTER (WHERE r.state = 'in_flight'), 0) AS in_flight,
              coalesce(sum(upper(r.seqs) - lower(r.seqs)) FILTER (WHERE r.state = 'delayed'), 0) AS delayed,
              min(CASE WHEN r.state = 'ready' THEN (
                      SELECT greatest(m.enqueued_at, m.kafka_deliver_at) FROM __SCHEMA__.__PREFIX___message m
                       WHERE m.topic_id = p.topic_id AND m.partition_id = p.partition_id AND m.enqueue_seq >= lower(r.seqs)
                       ORDER BY m.enqueue_seq LIMIT 1) END) AS oldest
         FROM __SCHEMA__.__PREFIX___kafka_queue_range r WHERE r.queue_id = p.queue_id AND p.is_current) ranges
 GROUP BY p.consumer_group, t.topic_name;

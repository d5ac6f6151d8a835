-- Views of the queues. They call none of the gateway's functions, which would need the caller's privileges.
-- unnest(ARRAY(...)) and "x + 0 = x" lower the row estimates, as in R__views.sql, to avoid JIT compilation.

-- step: where each queue stands
-- One row per partition of every topic that a group reads as a queue, including partitions that it has not visited. If
-- is_current is false, consumer_offset is the only valid state. Unlike stored_cursors, cursors are never below the log start. sinces
-- has the result of kafka_queue_since for each cursor.
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___kafka_queue_position AS
SELECT g.consumer_group, g.topic_id, p.partition_id, q.id AS queue_id, c.is_current, coalesce(o.offset_value, 0) AS committed,
       CASE WHEN c.is_current THEN s.deliveries END AS deliveries,
       b.cursors,
       p.noted_start_seq AS start_seq, p.next_seq AS end_seq,
       CASE WHEN c.is_current THEN s.cursors ELSE array_fill(coalesce(o.offset_value, 0), ARRAY[10]) END AS stored_cursors,
       ARRAY(SELECT coalesce(CASE WHEN i <> 6 AND b.cursors[i] >= coalesce(p.last_seqs[i], 0) THEN p.recent_from
                                  ELSE p.times[width_bucket(b.cursors[i] + 1, p.end_seqs) + 1] END, '-infinity') FROM generate_series(1, 10) i) AS sinces,
       p.end_seqs, p.times, p.purged_seq
  FROM (SELECT DISTINCT consumer_group, topic_id FROM __SCHEMA__.__PREFIX___kafka_queue) g
  JOIN __SCHEMA__.__PREFIX___kafka_log_bounds p ON p.topic_id = g.topic_id
  LEFT JOIN __SCHEMA__.__PREFIX___kafka_queue q ON q.consumer_group = g.consumer_group AND q.topic_id = g.topic_id AND q.partition_id = p.partition_id
  LEFT JOIN LATERAL (SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_state s WHERE s.queue_id = q.id ORDER BY s.generation DESC LIMIT 1) s ON true
  LEFT JOIN __SCHEMA__.__PREFIX___consumer_offset o ON o.consumer_group = g.consumer_group AND o.topic_id = g.topic_id AND o.partition_id = p.partition_id
  LEFT JOIN __SCHEMA__.__PREFIX___kafka_queue_publication n ON n.queue_id = q.id
 CROSS JOIN LATERAL (SELECT coalesce(NOT s.is_handed_over AND coalesce(o.offset_value >= coalesce(n.published_seq, s.published_seq), true),
                                     false) AS is_current) c
 CROSS JOIN LATERAL (SELECT ARRAY(SELECT greatest(CASE WHEN c.is_current THEN s.cursors[i] END, o.offset_value, p.noted_start_seq - 1)
                                    FROM generate_series(1, 10) i) AS cursors) b
 -- Without the row for partition -1, only the partitions whose offset was set have a position.
 WHERE q.id IS NOT NULL OR EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue u
                                    WHERE u.consumer_group = g.consumer_group AND u.topic_id = g.topic_id AND u.partition_id = -1);

-- step: the records that are in flight or waiting
-- One row per range of seqs. A record whose lock has expired counts as ready, and so does one that its key blocks.
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___kafka_queue_range AS
SELECT q.id AS queue_id, r.state, r.due_at, kept.seqs, r.is_delivery
  FROM __SCHEMA__.__PREFIX___kafka_queue q
  LEFT JOIN __SCHEMA__.__PREFIX___kafka_partition k ON k.topic_id = q.topic_id AND k.partition_id = q.partition_id
 CROSS JOIN LATERAL (
       SELECT CASE WHEN w.due_at > statement_timestamp() AND isfinite(w.due_at) THEN 'delayed' ELSE 'ready' END AS state, w.due_at, w.seqs,
              false AS is_delivery
         FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.queue_id = q.id
       UNION ALL
       SELECT split.state, NULL, split.seqs, true
         FROM (SELECT s.deliveries FROM __SCHEMA__.__PREFIX___kafka_queue_state s WHERE s.queue_id = q.id ORDER BY s.generation DESC LIMIT 1) s
        CROSS JOIN LATERAL unnest(s.deliveries) listed(id)
        CROSS JOIN LATERAL (SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_delivery d WHERE d.queue_id = q.id AND d.id = listed.id LIMIT 1) d
        CROSS JOIN LATERAL (
              SELECT d.seqs - coalesce(range_agg(int8range(r.seq, r.seq + 1)) FILTER (WHERE NOT r.is_extension), '{}') AS unsettled,
                     CASE WHEN d.locked_until > statement_timestamp() THEN d.seqs ELSE coalesce(
                         range_agg(int8range(r.seq, r.seq + 1)) FILTER (WHERE r.locked_until > statement_timestamp()), '{}') END AS locked
                FROM __SCHEMA__.__PREFIX___kafka_queue_receipt r WHERE r.queue_id = q.id AND r.delivery_id = d.id) r
        CROSS JOIN LATERAL (VALUES ('in_flight', r.unsettled * r.locked), ('ready', r.unsettled - r.locked)) split(state, seqs)) r
 CROSS JOIN LATERAL unnest(ARRAY(SELECT unnest(r.seqs * int8multirange(int8range(CASE WHEN lower(r.seqs) < k.log_start_seq THEN coalesce((
       SELECT e.seq FROM __SCHEMA__.__PREFIX___kafka_queue_retained e
        WHERE e.topic_id = q.topic_id AND e.partition_id = q.partition_id AND e.seq >= greatest(lower(r.seqs), k.purged_seq) ORDER BY e.seq LIMIT 1),
       k.log_start_seq) END, NULL))))) kept(seqs);

-- step: the unfinished records of each partition
-- Each count is a separate subquery, which runs only if its column is used.
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___kafka_queue_unfinished AS
SELECT p.*,
       -- The offsets above the cursor of priority 5, corrected for the other priorities.
       greatest(p.end_seq - 1 - p.cursors[6], 0) + (
           SELECT coalesce(sum(sign(p.cursors[6] - p.cursors[lane + 1])::bigint * (
                      SELECT count(*) FROM __SCHEMA__.__PREFIX___message m
                       WHERE m.topic_id = p.topic_id AND m.partition_id = p.partition_id AND m.priority <> 5 AND m.priority = lane
                         AND m.enqueue_seq > least(p.cursors[6], p.cursors[lane + 1])
                         AND m.enqueue_seq <= greatest(p.cursors[6], p.cursors[lane + 1])
                         AND m.enqueued_at >= p.sinces[CASE WHEN p.cursors[6] < p.cursors[lane + 1] THEN 6 ELSE lane + 1 END])), 0)
             FROM unnest('{0,1,2,3,4,6,7,8,9}'::int[]) lane WHERE p.cursors[6] <> p.cursors[lane + 1]) AS backlog,
       (SELECT count(*) FROM __SCHEMA__.__PREFIX___kafka_queue_retained k
         WHERE p.start_seq - 1 > ANY (p.stored_cursors) AND k.topic_id = p.topic_id AND k.partition_id = p.partition_id AND k.deliver_at IS NOT NULL
           AND k.seq >= greatest((SELECT min(c) + 1 FROM unnest(p.stored_cursors) c), p.purged_seq) AND k.seq > p.stored_cursors[k.priority + 1]) AS retained,
       (SELECT coalesce(sum(upper(r.seqs) - lower(r.seqs)), 0) FROM __SCHEMA__.__PREFIX___kafka_queue_range r WHERE r.queue_id = p.queue_id AND p.is_current AND r.is_delivery) AS delivered,
       CASE WHEN NOT p.is_current THEN 0
            WHEN p.has_deleted THEN (SELECT coalesce(sum(upper(r.seqs) - lower(r.seqs)), 0) FROM __SCHEMA__.__PREFIX___kafka_queue_range r WHERE r.queue_id = p.queue_id AND NOT r.is_delivery)
            ELSE (SELECT coalesce(sum(c.records), 0) FROM __SCHEMA__.__PREFIX___kafka_queue_count c WHERE c.owner_id = p.queue_id AND c.kind IN ('waiting', 'blocked')) END AS waiting
  -- has_deleted: DeleteRecords has removed waiting records, which are counted until the next sweep.
  FROM (SELECT p.*, (SELECT w.first_seq < p.start_seq AND (w.first_seq < p.purged_seq OR NOT EXISTS (
                            SELECT FROM __SCHEMA__.__PREFIX___kafka_queue_retained k WHERE k.topic_id = p.topic_id AND k.partition_id = p.partition_id AND k.seq = w.first_seq OFFSET 0))
                       FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.queue_id = p.queue_id ORDER BY w.first_seq LIMIT 1) AS has_deleted
          FROM __SCHEMA__.__PREFIX___kafka_queue_position p WHERE p.committed + 0 = p.committed OFFSET 0) p;

-- step: the lag of each queue
-- As in Kafka, it includes offsets that compaction has removed.
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___kafka_queue_lag AS
SELECT u.consumer_group, u.topic_id, u.partition_id, greatest(0, u.backlog + u.retained + u.delivered + u.waiting)::bigint AS lag
  FROM __SCHEMA__.__PREFIX___kafka_queue_unfinished u;

-- step: the records of each queue by state
-- The backlog is derived from offsets after its first 1,000 rows, unless the log is known to have gaps. For metrics, the columns that
-- end in _estimate never read more, and count the rest of the backlog as ready.
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___kafka_queue_depth AS
SELECT d.consumer_group, d.topic_name AS topic,
       greatest(d.unfinished - d.missing - d.in_flight - d.delayed - d.delayed_backlog, 0)::bigint AS ready,
       greatest(d.unfinished - d.missing_estimate - d.in_flight - d.delayed - d.delayed_estimate, 0)::bigint AS ready_estimate,
       d.in_flight::bigint,
       (d.delayed + d.delayed_backlog + j.scheduled - j.due)::bigint AS delayed,
       (d.delayed + d.delayed_estimate + j.scheduled)::bigint AS delayed_estimate,
       d.dead::bigint, statement_timestamp() - d.oldest AS oldest_age,
       (j.due + j.outbox)::bigint AS outbox, j.outbox::bigint AS outbox_estimate,
       (SELECT coalesce(sum(c.records), 0) FROM __SCHEMA__.__PREFIX___kafka_queue q, LATERAL (
               SELECT c.records FROM __SCHEMA__.__PREFIX___kafka_queue_count c WHERE c.owner_id = q.id AND c.kind = 'expired' OFFSET 0) c
         WHERE q.consumer_group = d.consumer_group AND q.topic_id = d.topic_id)::bigint AS expired
  FROM (SELECT p.consumer_group, p.topic_id, t.topic_name,
               sum(p.backlog + p.retained + p.delivered + p.waiting) AS unfinished,
               sum(head.missing) AS missing_estimate,
               -- Offsets without a record that a worker can receive.
               sum(head.missing + CASE WHEN head.end_seq >= p.stable_seq THEN 0
                   WHEN t.kafka_has_aborted OR (SELECT k.compacted_seq FROM __SCHEMA__.__PREFIX___kafka_partition k WHERE k.topic_id = p.topic_id AND k.partition_id = p.partition_id) >= head.end_seq
                        OR EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_epoch_start e WHERE e.topic_id = p.topic_id AND e.partition_id = p.partition_id AND e.start_offset >= head.end_seq - 1)
                   THEN p.stable_seq - head.end_seq - (
                        SELECT coalesce(sum(CASE WHEN m.kafka_flags & {FLAG_BATCH} <> 0 THEN m.kafka_batch_records ELSE 1 END), 0) FROM __SCHEMA__.__PREFIX___message m
                         WHERE m.topic_id = p.topic_id AND m.partition_id = p.partition_id AND m.enqueue_seq >= head.end_seq AND m.enqueue_seq < p.stable_seq
                           AND m.enqueued_at >= p.sinces[6] AND (m.priority >= 0 OR m.kafka_flags & {FLAG_BATCH|FLAG_ABORTED} = {FLAG_BATCH}))
                   ELSE (SELECT count(*) FROM __SCHEMA__.__PREFIX___message m
                          WHERE NOT t.kafka_has_segments AND m.topic_id = p.topic_id AND m.partition_id = p.partition_id AND m.priority = -1 AND m.payload_bytes = 0
                            AND m.enqueue_seq >= head.end_seq AND m.enqueue_seq < p.stable_seq AND m.enqueued_at >= p.sinces[6]) END) AS missing,
               sum(flight.records) AS in_flight,
               sum(retained.delayed + CASE WHEN NOT p.is_current THEN 0
                   WHEN p.has_deleted THEN (SELECT coalesce(sum(upper(r.seqs) - lower(r.seqs)), 0) FROM __SCHEMA__.__PREFIX___kafka_queue_range r
                                             WHERE r.queue_id = p.queue_id AND NOT r.is_delivery AND r.state = 'delayed')
                   ELSE (SELECT coalesce(sum(c.records), 0) FROM __SCHEMA__.__PREFIX___kafka_queue_count c WHERE c.owner_id = p.queue_id AND c.kind = 'waiting') - due.records END) AS delayed,
               sum((SELECT count(*) FROM unnest('{0,1,2,3,4,5,6,7,8,9}'::smallint[]) lane, LATERAL (
                           SELECT FROM __SCHEMA__.__PREFIX___message m
                            WHERE m.topic_id = p.topic_id AND m.partition_id = p.partition_id AND m.priority = lane AND m.enqueue_seq > p.cursors[lane + 1]
                              AND m.enqueue_seq < p.stable_seq AND m.kafka_deliver_at > statement_timestamp()
                              AND m.enqueued_at >= p.sinces[lane + 1] OFFSET 0) m)) AS delayed_backlog,
               sum(head.delayed + urgent.delayed) AS delayed_estimate,
               sum((SELECT coalesce(sum(c.records), 0) FROM __SCHEMA__.__PREFIX___kafka_queue_count c WHERE c.owner_id = p.queue_id AND c.kind = 'dead')) AS dead,
               min(least(head.oldest, urgent.oldest, retained.oldest, (
                   SELECT least(greatest(m.enqueued_at, m.kafka_deliver_at), statement_timestamp()) FROM __SCHEMA__.__PREFIX___message m
                    WHERE m.topic_id = p.topic_id AND m.partition_id = p.partition_id AND m.enqueue_seq >= least(due.first_seq, flight.first_expired)
                      AND m.enqueued_at >= coalesce(p.times[width_bucket(coalesce(least(due.first_seq, flight.first_expired), p.end_seq), p.end_seqs) + 1], '-infinity')
                    ORDER BY m.enqueue_seq LIMIT 1))) AS oldest
          FROM (SELECT u.*,
                       greatest(u.cursors[6] + 1, least(u.end_seq, (SELECT min(x.first_seq) FROM __SCHEMA__.__PREFIX___kafka_transaction_partition x
                                                                     WHERE x.topic_id = u.topic_id AND x.partition_id = u.partition_id))) AS stable_seq
                  FROM __SCHEMA__.__PREFIX___kafka_queue_unfinished u OFFSET 0) p
          JOIN __SCHEMA__.__PREFIX___topic t ON t.id = p.topic_id
         CROSS JOIN LATERAL (
               SELECT h.end_seq, greatest(p.end_seq - p.stable_seq, 0) + h.end_seq - 1 - p.cursors[6] - h.records AS missing, h.delayed, h.oldest
                 FROM (SELECT CASE WHEN count(*) < 1000 THEN p.stable_seq ELSE max(m.enqueue_seq) + 1 END AS end_seq,
                              coalesce(sum(least(CASE WHEN m.kafka_flags & {FLAG_BATCH} <> 0 THEN m.kafka_batch_records ELSE 1 END, m.enqueue_seq - p.cursors[6]))
                                       FILTER (WHERE m.lane IS NOT NULL), 0) AS records,
                              count(*) FILTER (WHERE m.lane = 5 AND m.kafka_deliver_at > statement_timestamp()) AS delayed,
                              min(greatest(m.enqueued_at, m.kafka_deliver_at)) FILTER (WHERE m.lane = 5 AND m.kafka_deliver_at > statement_timestamp() IS NOT TRUE) AS oldest
                         FROM (SELECT m.enqueue_seq, m.kafka_flags, m.kafka_batch_records, m.enqueued_at, m.kafka_deliver_at,
                                      CASE WHEN m.priority >= 0 THEN m.priority WHEN m.kafka_flags & {FLAG_BATCH|FLAG_ABORTED} = {FLAG_BATCH} THEN 5 END AS lane
                                 FROM __SCHEMA__.__PREFIX___message m
                                WHERE m.topic_id = p.topic_id AND m.partition_id = p.partition_id AND m.enqueue_seq > p.cursors[6]
                                  AND m.enqueue_seq < p.stable_seq AND m.enqueued_at >= p.sinces[6]
                                ORDER BY m.enqueue_seq LIMIT 1000) m) h) head
         CROSS JOIN LATERAL (
               SELECT count(*) FILTER (WHERE m.kafka_deliver_at > statement_timestamp()) AS delayed,
                      min(greatest(m.enqueued_at, m.kafka_deliver_at)) FILTER (WHERE m.kafka_deliver_at > statement_timestamp() IS NOT TRUE) AS oldest
                 FROM unnest('{0,1,2,3,4,6,7,8,9}'::smallint[]) lane CROSS JOIN LATERAL (
                      SELECT m.enqueued_at, m.kafka_deliver_at FROM __SCHEMA__.__PREFIX___message m
                       WHERE m.topic_id = p.topic_id AND m.partition_id = p.partition_id AND m.priority <> 5 AND m.priority BETWEEN lane AND lane
                         AND m.enqueue_seq > p.cursors[lane + 1] AND m.enqueue_seq < p.stable_seq
                         AND m.enqueued_at >= p.sinces[lane + 1]
                       ORDER BY m.priority, m.enqueue_seq LIMIT 1000) m) urgent
         CROSS JOIN LATERAL (
               SELECT count(*) FILTER (WHERE k.deliver_at > statement_timestamp()) AS delayed, min(k.deliver_at) FILTER (WHERE k.deliver_at <= statement_timestamp()) AS oldest
                 FROM __SCHEMA__.__PREFIX___kafka_queue_retained k
                WHERE p.retained > 0 AND k.topic_id = p.topic_id AND k.partition_id = p.partition_id AND k.seq >= coalesce(p.purged_seq, 0)
                  AND k.seq > p.stored_cursors[k.priority + 1]) retained
         CROSS JOIN LATERAL (
               SELECT coalesce(sum(upper(r.seqs) - lower(r.seqs)) FILTER (WHERE r.state = 'in_flight'), 0) AS records,
                      min(lower(r.seqs)) FILTER (WHERE r.state = 'ready') AS first_expired
                 FROM __SCHEMA__.__PREFIX___kafka_queue_range r WHERE r.queue_id = p.queue_id AND p.delivered > 0 AND r.is_delivery) flight
         CROSS JOIN LATERAL (
               SELECT coalesce(sum(w.records), 0) AS records, min(w.first_seq) FILTER (WHERE w.records > 0) AS first_seq
                 FROM unnest('{0,1,2,3,4,5,6,7,8,9}'::smallint[]) lane CROSS JOIN LATERAL (
                      SELECT w.first_seq, (SELECT sum(upper(r) - lower(r)) FROM unnest(ARRAY(SELECT unnest(w.seqs))) r) - CASE WHEN NOT w.is_estimate THEN 0 ELSE (
                                 SELECT count(*) FROM __SCHEMA__.__PREFIX___message m
                                  WHERE m.topic_id = p.topic_id AND m.partition_id = p.partition_id AND m.priority = lane AND m.enqueue_seq >= w.first_seq
                                    AND m.enqueue_seq < upper(w.seqs) AND w.seqs @> m.enqueue_seq AND m.kafka_deliver_at > statement_timestamp()
                                    AND m.enqueued_at >= coalesce(p.times[width_bucket(w.first_seq, p.end_seqs) + 1], '-infinity')) END AS records
                        FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.queue_id = p.queue_id AND w.priority = lane AND w.due_at <= statement_timestamp()
                       ORDER BY w.due_at OFFSET 0) w
                WHERE p.waiting > 0) due
         GROUP BY p.consumer_group, p.topic_id, t.topic_name) d
 CROSS JOIN LATERAL (
       SELECT (SELECT greatest(sum(c.records), 0) FROM __SCHEMA__.__PREFIX___kafka_queue_count c WHERE c.owner_id = d.topic_id AND c.kind = 'scheduled') AS scheduled,
              (SELECT count(*) FROM unnest('{0,1,2,3,4,5,6,7,8,9}'::smallint[]) lane, LATERAL (
                      SELECT FROM __SCHEMA__.__PREFIX___kafka_job j WHERE j.topic_id = d.topic_id AND j.priority = lane AND j.run_at <= statement_timestamp() OFFSET 0) j) AS due,
              (SELECT count(*) FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c, LATERAL (
                      SELECT FROM __SCHEMA__.__PREFIX___kafka_outbox o WHERE o.transaction_id = c.transaction_id AND o.topic_id = c.topic_id AND o.partition_id = c.partition_id OFFSET 0) o
                WHERE c.topic_id = d.topic_id) AS outbox OFFSET 0) j;

-- step: queues
-- Counts the records that a SQL worker can see. oldest_age is the time for which the oldest ready record has been due.
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___queues AS
SELECT d.consumer_group, d.topic, d.ready, d.in_flight, d.delayed, d.dead, d.oldest_age, d.outbox, d.expired,
       EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_config c WHERE c.resource_type = 'group' AND c.resource_name = d.consumer_group
                  AND string_to_array(replace(c.configs->>'pgqueue.paused.topics', ' ', ''), ',') && ARRAY['*', d.topic::text]) AS paused
  FROM __SCHEMA__.__PREFIX___kafka_queue_depth d;

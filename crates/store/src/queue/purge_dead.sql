-- A dead letter may exist while its topic has records in the outbox or retains a record from the time of the death. The
-- margin of a day allows for the time that the letter spent in the outbox.
WITH examined AS MATERIALIZED (
    SELECT d.seq, d.dead_at, d.dead_letter_topic_id FROM {kafka_queue_dead} d
     WHERE d.queue_id = $1 AND d.seq > $2 AND d.seq < $3 AND NOT d.is_pending ORDER BY d.seq LIMIT $4
), retained AS MATERIALIZED (
    SELECT t.id,
           CASE WHEN EXISTS (SELECT FROM {kafka_outbox_commit} c WHERE c.topic_id = t.id) THEN '-infinity'
                ELSE (SELECT min(oldest.enqueued_at) - interval '1 day'
                        FROM generate_series(0, t.partition_count - 1) p(id)
                       CROSS JOIN LATERAL {kafka_log_end}(t.id, p.id) e
                       CROSS JOIN LATERAL (SELECT m.enqueued_at FROM {message} m
                                            WHERE m.topic_id = t.id AND m.partition_id = p.id AND m.enqueue_seq >= e.log_start_seq
                                            ORDER BY m.enqueue_seq LIMIT 1) oldest) END AS since
      FROM {topic} t WHERE t.id IN (SELECT dead_letter_topic_id FROM examined) AND t.kafka_deleted_at IS NULL
), deleted AS (
    DELETE FROM {kafka_queue_dead} d
     WHERE d.queue_id = $1 AND d.seq = ANY (ARRAY(
           SELECT x.seq FROM examined x
            WHERE NOT EXISTS (SELECT FROM retained r WHERE r.id = x.dead_letter_topic_id AND r.since <= x.dead_at)
              AND NOT EXISTS (SELECT FROM {kafka_queue} q JOIN {kafka_queue_retained} k USING (topic_id, partition_id)
                               WHERE q.id = $1 AND k.seq = x.seq OFFSET 0)))
    RETURNING 1
)
SELECT (SELECT max(seq) FROM examined) AS last_seq, (SELECT count(*) FROM deleted) AS deleted

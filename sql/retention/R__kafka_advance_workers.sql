-- pgQueue's workers over records that are gone (storage.md D17).
--
-- A worker moves its group's offset over acknowledged messages that follow each other. Where retention or compaction has
-- removed one that the group had not done, or where the group came later, the next one in the row never comes: the offset
-- would stay for ever, and aggressive retention with it, whatever the workers do. So it is before a record batch that is one
-- row (storage.md D14), which is not for them, and before what a transaction has written that was aborted.

-- step: offsets before the start of their log move to it, and those before a gap over it
-- And over what the group has acknowledged there. Not those of Kafka's groups, whose members are to be told that records
-- are gone. Returns how many.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_advance_workers()
RETURNS bigint
LANGUAGE sql VOLATILE {NO_JIT} AS $$
    WITH behind AS MATERIALIZED (
        SELECT r.consumer_group, p.topic_id, p.partition_id, greatest(p.log_start_seq, coalesce(o.offset_value, 0) + 1) AS next_seq
          FROM __SCHEMA__.__PREFIX___consumer_registration r
          JOIN __SCHEMA__.__PREFIX___kafka_partition p ON p.topic_id = r.topic_id
          JOIN __SCHEMA__.__PREFIX___topic t ON t.id = p.topic_id
          LEFT JOIN __SCHEMA__.__PREFIX___consumer_offset o ON o.consumer_group = r.consumer_group
               AND o.topic_id = p.topic_id AND o.partition_id = p.partition_id
         WHERE r.last_heartbeat_at > coalesce(r.kafka_heartbeat_at, '-infinity')
           -- Queue readers receive batch rows, so their partitions are left alone until a handover (queues.md section 6).
           AND NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_group g WHERE g.group_id = r.consumer_group AND g.has_members AND g.protocol_type = 'share')
           AND NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue q JOIN __SCHEMA__.__PREFIX___kafka_queue_state s ON s.queue_id = q.id
                            WHERE q.consumer_group = r.consumer_group AND q.topic_id = p.topic_id AND q.partition_id = p.partition_id
                              AND NOT s.is_handed_over)
           AND (coalesce(o.offset_value, 0) < p.log_start_seq - 1
                -- Whoever deletes the last records leaves a gap, too (R__kafka_keep_ends.sql).
                OR coalesce(o.offset_value, 0) < greatest(p.compacted_seq, p.next_seq - 1) AND NOT EXISTS (
                    SELECT FROM __SCHEMA__.__PREFIX___message m
                     WHERE m.topic_id = p.topic_id AND m.partition_id = p.partition_id
                       AND m.enqueue_seq = coalesce(o.offset_value, 0) + 1 AND m.priority >= 0)
                OR (t.kafka_has_segments OR t.kafka_has_aborted) AND (
                    SELECT m.priority < 0 FROM __SCHEMA__.__PREFIX___message m
                     WHERE m.topic_id = p.topic_id AND m.partition_id = p.partition_id
                       AND m.enqueue_seq > coalesce(o.offset_value, 0)
                     ORDER BY m.enqueue_seq LIMIT 1))
    ), advanced AS (
        INSERT INTO __SCHEMA__.__PREFIX___consumer_offset AS o (consumer_group, topic_id, partition_id, offset_value)
        SELECT b.consumer_group, b.topic_id, b.partition_id,
               least(coalesce(undone.seq, log.next_seq), __SCHEMA__.__PREFIX___kafka_first_open(b.topic_id, b.partition_id)) - 1
          FROM behind b
         CROSS JOIN LATERAL __SCHEMA__.__PREFIX___kafka_log_end(b.topic_id, b.partition_id) log
          LEFT JOIN LATERAL (
               SELECT m.enqueue_seq AS seq FROM __SCHEMA__.__PREFIX___message m
                WHERE m.topic_id = b.topic_id AND m.partition_id = b.partition_id AND m.enqueue_seq >= b.next_seq AND m.priority >= 0
                  AND NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___message_group_lease l
                                   WHERE l.message_id = m.id AND l.message_enqueued_at = m.enqueued_at
                                     AND l.consumer_group = b.consumer_group AND l.lock_owner = '__acked__')
                ORDER BY m.enqueue_seq LIMIT 1) undone ON true
         ORDER BY b.topic_id, b.partition_id, b.consumer_group
        ON CONFLICT (consumer_group, topic_id, partition_id) DO UPDATE SET offset_value = excluded.offset_value
         WHERE o.offset_value < excluded.offset_value
        RETURNING 1
    )
    SELECT count(*) FROM advanced
$$;

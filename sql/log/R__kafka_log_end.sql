-- Where the log of a partition starts and ends (storage.md D1, D3). PostgreSQL inlines these functions, and omits the lookups whose
-- columns the caller does not use.

-- step: the end of a log, from its checkpoint and its last row between two times
-- A NULL time is no bound. last_seq is NULL without such a row, and max_timestamp is the running maximum at it. The lower bound for
-- enqueue_seq keeps the scan from visiting the rows that retention has deleted since the last VACUUM.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_log_tail(topic_id bigint, partition_id int, since timestamptz, until timestamptz)
RETURNS TABLE (next_seq bigint, last_seq bigint, max_timestamp bigint, noted_start_seq bigint, noted_next_seq bigint, compacted_records bigint)
LANGUAGE sql STABLE AS $$
    SELECT greatest(noted.next_seq, last.seq + 1, 1), last.seq, coalesce(last.max_timestamp, -1), coalesce(noted.log_start_seq, 1),
           coalesce(noted.next_seq, 1), noted.compacted_seq - noted.compacted_keys
      FROM (SELECT) always
      LEFT JOIN LATERAL (SELECT * FROM __SCHEMA__.__PREFIX___kafka_partition k WHERE k.topic_id = $1 AND k.partition_id = $2 LIMIT 1) noted ON true
      LEFT JOIN LATERAL (
           SELECT m.enqueue_seq AS seq, coalesce(m.kafka_max_timestamp, m.kafka_timestamp, floor(extract(epoch FROM m.enqueued_at) * 1000)::bigint) AS max_timestamp
             FROM __SCHEMA__.__PREFIX___message m
            WHERE m.topic_id = $1 AND m.partition_id = $2 AND m.enqueue_seq >= coalesce(noted.log_start_seq, 1) - 1
              AND m.enqueued_at >= coalesce($3, '-infinity') AND ($4 IS NULL OR m.enqueued_at < $4)
            ORDER BY m.enqueue_seq DESC LIMIT 1) last ON true
$$;

-- step: the start and end of a log, from all time partitions
-- The start is that of the first row, or the end if there is none, but not before the checkpoint's. Compaction does not move it.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_log_end(topic_id bigint, partition_id int)
RETURNS TABLE (log_start_seq bigint, next_seq bigint, noted_start_seq bigint, max_timestamp bigint)
LANGUAGE sql STABLE AS $$
    SELECT greatest(e.noted_start_seq, CASE WHEN e.compacted_records IS NULL THEN coalesce((
               SELECT m.enqueue_seq + 1 - __SCHEMA__.__PREFIX___kafka_row_records(m.kafka_flags, m.kafka_batch_records) FROM __SCHEMA__.__PREFIX___message m
                WHERE m.topic_id = $1 AND m.partition_id = $2 AND m.enqueue_seq >= e.noted_start_seq ORDER BY m.enqueue_seq LIMIT 1), e.noted_next_seq) END),
           e.next_seq, e.noted_start_seq, e.max_timestamp
      FROM __SCHEMA__.__PREFIX___kafka_log_tail($1, $2, NULL, NULL) e
$$;

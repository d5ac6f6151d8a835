-- A log as Kafka's clients see it, for SQL.

-- step: records of a partition
-- At most `max` from `from_offset` on, however they are stored. Headers are a header array. Where `codec` is not NULL the value
-- cannot be decompressed; if the records were compressed as a batch, there is one row for all of them, with the offset of
-- the first and the largest timestamp. Nothing that is part of an open or aborted transaction, nor what follows an open one.
-- Timestamps that Postgres does not know are NULL.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___records(
    topic text, partition int, from_offset bigint DEFAULT 0, max int DEFAULT 100)
RETURNS TABLE ("offset" bigint, "timestamp" timestamptz, key bytea, value bytea, headers jsonb, codec text)
LANGUAGE plpgsql STABLE {INDEX_PLANS} AS $$
#variable_conflict use_column
DECLARE
    first_seq bigint;
    of_topic  bigint;
    row       record;
    payload   bytea;
    left_over int := max;
    told      int;
    layout    __SCHEMA__.__PREFIX___kafka_queue_layout;
    end_seq   bigint;
    since     timestamptz;
    until     timestamptz;
BEGIN
    SELECT t.id, greatest(p.log_start_seq, 1, from_offset + 1) INTO of_topic, first_seq
      FROM __SCHEMA__.__PREFIX___topic t
      LEFT JOIN __SCHEMA__.__PREFIX___kafka_partition p ON p.topic_id = t.id AND p.partition_id = $2
     WHERE t.topic_name = $1 AND t.kafka_deleted_at IS NULL AND $2 >= 0 AND $2 < t.partition_count;
    IF NOT FOUND THEN
        RAISE EXCEPTION 'partition % of topic "%" does not exist', $2, $1 USING ERRCODE = 'undefined_object';
    END IF;
    IF has_table_privilege('__SCHEMA__.__PREFIX___kafka_queue_layout', 'SELECT') THEN
        -- The subquery finds nothing; it adds the time partitions to the plan.
        SELECT * INTO layout FROM __SCHEMA__.__PREFIX___kafka_log_layout(of_topic, $2) WHERE NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___message m WHERE m.enqueued_at = since);
    END IF;
    <<parts>>
    WHILE first_seq < 9223372036854775807 LOOP
      end_seq := coalesce(layout.end_seqs[width_bucket(first_seq, layout.end_seqs) + 1], 9223372036854775807);
      since := __SCHEMA__.__PREFIX___kafka_queue_since(layout, first_seq, 5);
      until := __SCHEMA__.__PREFIX___kafka_queue_until(layout, first_seq);
      FOR row IN SELECT m.*, coalesce(m.kafka_flags, 0) AS flags,
                      coalesce(m.kafka_timestamp, floor(extract(epoch FROM m.enqueued_at) * 1000)::bigint) AS ms
                 FROM __SCHEMA__.__PREFIX___message m
                WHERE m.topic_id = of_topic AND m.partition_id = $2 AND m.enqueue_seq >= first_seq AND m.enqueue_seq < end_seq
                  AND (m.enqueued_at >= since AND m.enqueued_at < until OR m.enqueued_at >= layout.recent_from)
                  AND (m.priority >= 0 OR m.kafka_flags & {FLAG_BATCH|FLAG_ABORTED} = {FLAG_BATCH})
                  AND m.enqueue_seq < coalesce(__SCHEMA__.__PREFIX___kafka_first_open(of_topic, $2), 9223372036854775807)
                ORDER BY m.enqueue_seq LIMIT $4 LOOP
        IF row.flags & {FLAG_BATCH} = 0 THEN
            payload := CASE WHEN row.flags & {FLAG_NULL_VALUE} <> 0 THEN NULL
                            WHEN row.payload_compression = {COMPRESSION_NONE} THEN row.payload
                            WHEN row.payload_compression = {COMPRESSION_SNAPPY} THEN __SCHEMA__.__PREFIX___kafka_snappy_decompress(row.payload) END;
            RETURN QUERY SELECT row.enqueue_seq - 1, __SCHEMA__.__PREFIX___kafka_time(row.ms),
                CASE WHEN row.flags & {FLAG_NULL_KEY} = 0 THEN
                    CASE WHEN row.flags & {FLAG_BINARY_KEY} = 0 THEN convert_to(row.routing_key, 'UTF8') ELSE row.kafka_key END END,
                payload, CASE WHEN jsonb_typeof(row.headers) <> 'array' THEN __SCHEMA__.__PREFIX___kafka_normalize_headers(row.headers) ELSE row.headers END,
                CASE WHEN row.flags & {FLAG_NULL_VALUE} = 0 AND payload IS NULL THEN
                    CASE row.payload_compression WHEN {COMPRESSION_SNAPPY} THEN 'snappy' ELSE 'unknown' END END;
        ELSIF get_byte(row.payload, 22) & 7 > 0 THEN
            RETURN QUERY SELECT row.enqueue_seq - row.kafka_batch_records, __SCHEMA__.__PREFIX___kafka_time(row.ms),
                NULL::bytea, NULL::bytea, NULL::jsonb,
                (ARRAY['gzip', 'snappy', 'lz4', 'zstd'])[get_byte(row.payload, 22) & 7];
        ELSE
            -- A copy, which Postgres has not to fetch again for each byte that is looked at.
            payload := row.payload || ''::bytea;
            RETURN QUERY SELECT row.enqueue_seq - row.kafka_batch_records + r.delta, __SCHEMA__.__PREFIX___kafka_time(r."timestamp"),
                r.key, r.value, r.headers, NULL
              FROM __SCHEMA__.__PREFIX___kafka_batch_records(payload) r
             WHERE row.enqueue_seq - row.kafka_batch_records + r.delta >= first_seq - 1
             ORDER BY r.delta LIMIT left_over;
        END IF;
        GET DIAGNOSTICS told = ROW_COUNT;
        left_over := left_over - told;
        EXIT parts WHEN left_over <= 0;
      END LOOP;
      first_seq := end_seq;
    END LOOP;
END
$$;

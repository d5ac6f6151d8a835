-- Decodes the records that SQL workers receive (queues.md section 1). A record that cannot be decoded is an error.

-- step: the value of a compressed record row
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_decompress(payload bytea, compression smallint, topic_id bigint, partition_id int, seq bigint)
RETURNS bytea
LANGUAGE plpgsql STABLE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    value CONSTANT bytea := CASE WHEN compression = {COMPRESSION_SNAPPY} THEN __SCHEMA__.__PREFIX___kafka_snappy_decompress(payload) END;
BEGIN
    IF value IS NULL THEN
        RAISE EXCEPTION 'cannot decode the record at offset % of partition % of topic "%": %', seq - 1, partition_id,
            (SELECT t.topic_name FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = $3),
            CASE compression WHEN {COMPRESSION_SNAPPY} THEN 'its payload is not a valid Snappy block'
                ELSE format('payload_compression %s is unknown', compression) END
            USING ERRCODE = 'feature_not_supported', HINT = 'Correct or delete the row in __PREFIX___message.';
    END IF;
    RETURN value;
END
$$;

-- step: part of a batch row
-- Cuts the records with the given seqs out of the batch, so that only those are decoded. last_seq is the row's enqueue_seq.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_slice_batch(payload bytea, topic_id bigint, partition_id int, last_seq bigint, seqs int8range)
RETURNS bytea
LANGUAGE plpgsql STABLE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    batch     CONSTANT bytea := payload || ''::bytea;
    first_seq CONSTANT bigint := last_seq + 1 - ('x' || encode(substr(batch, 58, 4), 'hex'))::bit(32)::int;
    wanted    CONSTANT int8range := seqs * int8range(first_seq, last_seq + 1);
    codec     CONSTANT text := (ARRAY['gzip', 'snappy', 'lz4', 'zstd'])[get_byte(batch, 22) & 7];
    topic     text;
    place     int := 61;
    start     int;
    size      record;
BEGIN
    IF get_byte(batch, 22) & 7 > 0 THEN
        SELECT t.topic_name INTO topic FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = $2;
        RAISE EXCEPTION 'cannot decode the record at offset % of partition % of topic "%": it is in a batch compressed with %; '
            'convert the topic to the rows format', lower(wanted) - 1, partition_id, topic, codec
            USING ERRCODE = 'feature_not_supported', HINT = format(
                'Run "pgqueue-gateway convert %s --to rows", or read it with a Kafka client. No record was skipped.', topic);
    END IF;
    FOR seq IN 0 .. upper(wanted) - first_seq - 1 LOOP
        IF first_seq + seq = lower(wanted) THEN
            start := place;
        END IF;
        size := __SCHEMA__.__PREFIX___kafka_varint(batch, place);
        place := size."position" + size.number;
    END LOOP;
    RETURN substr(batch, 1, 57) || int4send((upper(wanted) - lower(wanted))::int) || substr(batch, start + 1, place - start);
END
$$;

-- step: the rows that contain a range of records
-- n records are in at most n rows. The last batch row can end after the range, so the scan has no upper bound. since and until
-- limit the time partitions.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_rows_between(topic_id bigint, partition_id int, seqs int8range, since timestamptz, until timestamptz)
RETURNS TABLE (seq bigint, flags int, "timestamp" bigint, routing_key text, kafka_key bytea, payload bytea, compression smallint,
    headers jsonb, batch_records int, priority smallint, deliver_at timestamptz, enqueued_at timestamptz, id bigint)
LANGUAGE sql STABLE AS $$
    SELECT m.enqueue_seq, coalesce(m.kafka_flags, 0), coalesce(m.kafka_timestamp, floor(extract(epoch FROM m.enqueued_at) * 1000)::bigint),
           m.routing_key, m.kafka_key, m.payload, m.payload_compression, m.headers, m.kafka_batch_records,
           m.priority, m.kafka_deliver_at, m.enqueued_at, m.id
      FROM (SELECT * FROM __SCHEMA__.__PREFIX___message m
             WHERE m.topic_id = $1 AND m.partition_id = $2 AND m.enqueue_seq >= lower($3) AND m.enqueued_at >= $4 AND m.enqueued_at < $5
             ORDER BY m.enqueue_seq LIMIT upper($3) - lower($3)) m
     WHERE m.enqueue_seq - __SCHEMA__.__PREFIX___kafka_row_records(m.kafka_flags, m.kafka_batch_records) < upper($3) - 1
       AND (m.priority >= 0 OR m.kafka_flags & {FLAG_BATCH} <> 0)
$$;

-- step: the same within the bounds of the log's layout
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_rows(topic_id bigint, partition_id int, seqs int8range)
RETURNS TABLE (seq bigint, flags int, "timestamp" bigint, routing_key text, kafka_key bytea, payload bytea, compression smallint,
    headers jsonb, batch_records int)
LANGUAGE sql STABLE AS $$
    SELECT m.seq, m.flags, m."timestamp", m.routing_key, m.kafka_key, m.payload, m.compression, m.headers, m.batch_records
      FROM __SCHEMA__.__PREFIX___kafka_log_times($1, $2, $3) t, __SCHEMA__.__PREFIX___kafka_queue_rows_between($1, $2, $3, t.since, t.until) m ORDER BY 1
$$;

-- step: decoded records, in offset order
-- A single SELECT without SET, so that PostgreSQL inlines it.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_records_between(topic_id bigint, partition_id int, seqs int8multirange, since timestamptz, until timestamptz)
RETURNS TABLE (seq bigint, "timestamp" bigint, key bytea, value bytea, headers jsonb)
LANGUAGE sql STABLE AS $$
    SELECT decoded.*
      FROM (SELECT unnest($3) AS seqs) r
     CROSS JOIN LATERAL __SCHEMA__.__PREFIX___kafka_queue_rows_between($1, $2, r.seqs, $4, $5) m
     CROSS JOIN LATERAL (
           SELECT m.seq, m."timestamp",
                  CASE m.flags & {FLAG_NULL_KEY|FLAG_BINARY_KEY} WHEN 0 THEN convert_to(m.routing_key, 'UTF8') WHEN {FLAG_BINARY_KEY} THEN m.kafka_key END,
                  CASE WHEN m.flags & {FLAG_NULL_VALUE} <> 0 THEN NULL WHEN m.compression = {COMPRESSION_NONE} THEN m.payload
                       ELSE __SCHEMA__.__PREFIX___kafka_queue_decompress(m.payload, m.compression, $1, $2, m.seq) END,
                  CASE WHEN jsonb_typeof(m.headers) <> 'array' THEN __SCHEMA__.__PREFIX___kafka_normalize_headers(m.headers) ELSE m.headers END
            WHERE m.flags & {FLAG_BATCH} = 0
           UNION ALL
           SELECT m.seq + 1 - m.batch_records + b.delta, b."timestamp", b.key, b.value, b.headers
             FROM __SCHEMA__.__PREFIX___kafka_batch_records(__SCHEMA__.__PREFIX___kafka_queue_slice_batch(m.payload, $1, $2, m.seq, r.seqs)) b
            WHERE m.flags & {FLAG_BATCH} <> 0) decoded
$$;

-- step: the same within the bounds of the log's layout, in no particular order
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_records(topic_id bigint, partition_id int, seqs int8multirange)
RETURNS TABLE (seq bigint, "timestamp" bigint, key bytea, value bytea, headers jsonb)
LANGUAGE sql STABLE AS $$
    SELECT r.* FROM __SCHEMA__.__PREFIX___kafka_log_times($1, $2, range_merge($3)) t, __SCHEMA__.__PREFIX___kafka_queue_records_between($1, $2, $3, t.since, t.until) r
$$;

-- step: the records of a set that retention has kept below the log start (queues.md section 7)
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_retained_seqs(topic_id bigint, partition_id int, seqs int8multirange)
RETURNS TABLE (seqs int8multirange)
LANGUAGE sql STABLE AS $$
    SELECT coalesce(range_agg(int8range(k.seq, k.seq + 1)), '{}') FROM (SELECT unnest($3) AS seqs) r
     CROSS JOIN LATERAL (
           SELECT k.seq FROM __SCHEMA__.__PREFIX___kafka_queue_retained k
            WHERE k.topic_id = $1 AND k.partition_id = $2 AND k.seq < upper(r.seqs)
              AND k.seq >= greatest(lower(r.seqs), (SELECT p.purged_seq FROM __SCHEMA__.__PREFIX___kafka_partition p WHERE p.topic_id = $1 AND p.partition_id = $2))
            ORDER BY k.seq OFFSET 0) k
$$;

-- step: the retained records that a group with these cursors has not seen
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_retained_backlog(topic_id bigint, partition_id int, cursors bigint[])
RETURNS SETOF __SCHEMA__.__PREFIX___kafka_queue_retained
LANGUAGE sql STABLE AS $$
    SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_retained k
     WHERE k.topic_id = $1 AND k.partition_id = $2 AND k.deliver_at IS NOT NULL AND k.seq > $3[k.priority + 1]
       AND k.seq >= greatest((SELECT min(c) + 1 FROM unnest($3) c),
                             (SELECT p.purged_seq FROM __SCHEMA__.__PREFIX___kafka_partition p WHERE p.topic_id = $1 AND p.partition_id = $2))
     ORDER BY k.seq
$$;

-- step: whether queue readers can still receive a record
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_has_record(topic_id bigint, partition_id int, seq bigint)
RETURNS TABLE (is_in_log boolean)
LANGUAGE sql STABLE AS $$
    SELECT ($3 >= coalesce((SELECT p.log_start_seq FROM __SCHEMA__.__PREFIX___kafka_partition p WHERE p.topic_id = $1 AND p.partition_id = $2), 1)
            OR (SELECT NOT isempty(k.seqs) FROM __SCHEMA__.__PREFIX___kafka_queue_retained_seqs($1, $2, int8multirange(int8range($3, $3 + 1))) k))
       AND (SELECT count(*) FROM __SCHEMA__.__PREFIX___kafka_queue_rows($1, $2, int8range($3, $3 + 1))) > 0
$$;

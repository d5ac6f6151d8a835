-- A log as Kafka's clients see it, for SQL.

-- step: a number as records have it
-- Of 1 to 10 bytes, the least significant first, and negative ones in between (Kafka: ByteUtils.readVarlong). "position" is
-- where it begins, and then where it has ended.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_varint(bytes bytea, INOUT "position" int, OUT number bigint)
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    part  int := get_byte(bytes, "position");
    shift int := 0;
BEGIN
    number := part & 127;
    "position" := "position" + 1;
    WHILE part > 127 LOOP
        part := get_byte(bytes, "position");
        "position" := "position" + 1;
        shift := shift + 7;
        number := number | ((part & 127)::bigint << shift);
    END LOOP;
    -- The sign is the last bit, and >> keeps the first.
    number := ((number >> 1) & 9223372036854775807) # (-(number & 1));
END
$$;

-- step: text as records have it
-- Its length, and then so many bytes; NULL for -1.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_varbytes(bytes bytea, INOUT "position" int, OUT content bytea)
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    size int;
BEGIN
    SELECT v."position", v.number INTO "position", size FROM __SCHEMA__.__PREFIX___kafka_varint(bytes, "position") v;
    IF size >= 0 THEN
        content := substr(bytes, "position" + 1, size);
        "position" := "position" + size;
    END IF;
END
$$;

-- step: a header as message.headers has it
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_header(key bytea, value bytea)
RETURNS jsonb
LANGUAGE plpgsql IMMUTABLE PARALLEL SAFE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    v CONSTANT jsonb := CASE WHEN value IS NULL THEN '{}' ELSE jsonb_build_object('v', translate(encode(value, 'base64'), E'\n', '')) END;
BEGIN
    RETURN jsonb_build_object('key', convert_from(key, 'UTF8')) || v;
EXCEPTION WHEN character_not_in_repertoire OR untranslatable_character THEN
    RETURN jsonb_build_object('key', encode(key, 'escape'), 'kb', translate(encode(key, 'base64'), E'\n', '')) || v;
END
$$;

-- step: the records of an uncompressed record batch
-- `delta` is added to the offset that the batch has for its first record.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_batch_records(batch bytea)
RETURNS TABLE (delta int, "timestamp" bigint, key bytea, value bytea, headers jsonb)
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    -- Where they stand: Kafka's DefaultRecordBatch.
    base_timestamp CONSTANT bigint := ('x' || encode(substr(batch, 28, 8), 'hex'))::bit(64)::bigint;
    max_timestamp  CONSTANT bigint := ('x' || encode(substr(batch, 36, 8), 'hex'))::bit(64)::bigint;
    is_append_time CONSTANT boolean := get_byte(batch, 22) & 8 <> 0;
    records        CONSTANT int := ('x' || encode(substr(batch, 58, 4), 'hex'))::bit(32)::int;
    place          int := 61;
    header_count   bigint;
    number         bigint;
    name           bytea;
    content        bytea;
    decoded        jsonb[];
BEGIN
    FOR i IN 1 .. records LOOP
        SELECT v."position" + 1 INTO place FROM __SCHEMA__.__PREFIX___kafka_varint(batch, place) v;
        SELECT v."position", v.number INTO place, number FROM __SCHEMA__.__PREFIX___kafka_varint(batch, place) v;
        "timestamp" := CASE WHEN is_append_time THEN max_timestamp ELSE base_timestamp + number END;
        SELECT v."position", v.number INTO place, delta FROM __SCHEMA__.__PREFIX___kafka_varint(batch, place) v;
        SELECT v."position", v.content INTO place, key FROM __SCHEMA__.__PREFIX___kafka_varbytes(batch, place) v;
        SELECT v."position", v.content INTO place, value FROM __SCHEMA__.__PREFIX___kafka_varbytes(batch, place) v;
        SELECT v."position", v.number INTO place, header_count FROM __SCHEMA__.__PREFIX___kafka_varint(batch, place) v;
        decoded := NULL;
        FOR j IN 1 .. header_count LOOP
            SELECT v."position", v.content INTO place, name FROM __SCHEMA__.__PREFIX___kafka_varbytes(batch, place) v;
            SELECT v."position", v.content INTO place, content FROM __SCHEMA__.__PREFIX___kafka_varbytes(batch, place) v;
            decoded[j] := __SCHEMA__.__PREFIX___kafka_header(name, content);
        END LOOP;
        headers := to_jsonb(decoded);
        RETURN NEXT;
    END LOOP;
END
$$;

-- step: a record's time
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_time(ms bigint)
RETURNS timestamptz
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    SELECT CASE WHEN ms BETWEEN -62135596800000 AND 253402300799999 THEN to_timestamp(ms / 1000.0) END
$$;

-- step: records of a partition
-- At most `max` from `from_offset` on, however they are stored. Headers are as in message. Where `codec` is not NULL the value
-- is compressed and not shown; if the records were compressed as a batch, there is one row for all of them, with the offset of
-- the first and the largest timestamp. Nothing that is part of an open or aborted transaction, nor what follows an open one.
-- Timestamps that Postgres does not know are NULL.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___records(
    topic text, partition int, from_offset bigint DEFAULT 0, max int DEFAULT 100)
RETURNS TABLE ("offset" bigint, "timestamp" timestamptz, key bytea, value bytea, headers jsonb, codec text)
LANGUAGE plpgsql STABLE
SET search_path = pg_catalog, pg_temp
SET plan_cache_mode = force_generic_plan
SET enable_seqscan = off
SET enable_bitmapscan = off
SET enable_sort = off
SET jit = off
AS $$
#variable_conflict use_column
DECLARE
    first_seq bigint;
    of_topic  bigint;
    row       record;
    payload   bytea;
    left_over int := max;
    told      int;
BEGIN
    SELECT t.id, greatest(p.log_start_seq, 1, from_offset + 1) INTO of_topic, first_seq
      FROM __SCHEMA__.__PREFIX___topic t
      LEFT JOIN __SCHEMA__.__PREFIX___kafka_partition p ON p.topic_id = t.id AND p.partition_id = $2
     WHERE t.topic_name = $1 AND t.kafka_deleted_at IS NULL AND $2 >= 0 AND $2 < t.partition_count;
    IF NOT FOUND THEN
        RAISE EXCEPTION 'partition % of topic "%" does not exist', $2, $1 USING ERRCODE = 'undefined_object';
    END IF;
    FOR row IN SELECT m.*, coalesce(m.kafka_flags, 0) AS flags,
                      coalesce(m.kafka_timestamp, floor(extract(epoch FROM m.enqueued_at) * 1000)::bigint) AS ms
                 FROM __SCHEMA__.__PREFIX___message m
                WHERE m.topic_id = of_topic AND m.partition_id = $2 AND m.enqueue_seq >= first_seq
                  AND (m.priority >= 0 OR m.kafka_flags & {FLAG_BATCH|FLAG_ABORTED} = {FLAG_BATCH})
                  AND m.enqueue_seq < coalesce(__SCHEMA__.__PREFIX___kafka_first_open(of_topic, $2), 9223372036854775807)
                ORDER BY m.enqueue_seq LIMIT $4 LOOP
        IF row.flags & {FLAG_BATCH} = 0 THEN
            RETURN QUERY SELECT row.enqueue_seq - 1, __SCHEMA__.__PREFIX___kafka_time(row.ms),
                CASE WHEN row.flags & {FLAG_NULL_KEY} = 0 THEN
                    CASE WHEN row.flags & {FLAG_BINARY_KEY} = 0 THEN convert_to(row.routing_key, 'UTF8') ELSE row.kafka_key END END,
                CASE WHEN row.flags & {FLAG_NULL_VALUE} = 0 AND row.payload_compression = {COMPRESSION_NONE} THEN row.payload END, row.headers,
                CASE WHEN row.flags & {FLAG_NULL_VALUE} = 0 AND row.payload_compression <> {COMPRESSION_NONE} THEN 'snappy' END;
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
        EXIT WHEN left_over <= 0;
    END LOOP;
END
$$;

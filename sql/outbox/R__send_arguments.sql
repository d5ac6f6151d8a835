-- Validates the arguments of the send functions and chooses partitions (storage.md D19).

-- step: the partition of a key
-- As pgQueue's clients choose it: CRC-32, here four bits at a time, modulo the number of partitions.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_partition_of(key text, partition_count int)
RETURNS int
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    steps CONSTANT bigint[] := '{0,498536548,997073096,651767980,1994146192,1802195444,1303535960,1342533948,
        3988292384,4027552580,3604390888,3412177804,2607071920,2262029012,2685067896,3183342108}';
    bytes CONSTANT bytea := convert_to(key, 'UTF8');
    crc   bigint := 4294967295;
BEGIN
    FOR i IN 0 .. length(bytes) - 1 LOOP
        crc := crc # get_byte(bytes, i);
        crc := steps[(crc & 15) + 1] # (crc >> 4);
        crc := steps[(crc & 15) + 1] # (crc >> 4);
    END LOOP;
    RETURN (crc # 4294967295) % partition_count;
END
$$;

-- step: the partition of a key by murmur2
-- As Kafka's Java producer chooses it (BuiltInPartitioner.partitionForKey). The multiplier is below 2^31, so every product
-- fits in a bigint.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_murmur2_partition(key text, partition_count int)
RETURNS int
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    seed       CONSTANT bigint := 2538058380;
    multiplier CONSTANT bigint := 1540483477;
    mask       CONSTANT bigint := 4294967295;
    bytes      CONSTANT bytea := convert_to(key, 'UTF8');
    hash       bigint := seed # length(bytes);
    word       bigint := 0;
BEGIN
    FOR i IN 0 .. length(bytes) - 1 LOOP
        word := word | (get_byte(bytes, i)::bigint << (i % 4 * 8));
        IF i % 4 = 3 THEN
            word := (word * multiplier) & mask;
            hash := ((hash * multiplier) # ((word # (word >> 24)) * multiplier)) & mask;
            word := 0;
        END IF;
    END LOOP;
    IF length(bytes) % 4 > 0 THEN
        hash := ((hash # word) * multiplier) & mask;
    END IF;
    hash := ((hash # (hash >> 13)) * multiplier) & mask;
    RETURN ((hash # (hash >> 15)) & 2147483647) % partition_count;
END
$$;

-- step: validating an element of a header array
-- Returns the header in the form that every client decodes alike, and the bytes of its key and value.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_validate_header(INOUT header jsonb, number bigint, OUT bytes bigint)
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    hint CONSTANT text := 'Pass text headers as an object, {"source": "shop"}, '
        'or Base64 values as an array, [{"key": "source", "v": "c2hvcA=="}].';
    member  text;
    encoded text;
    unknown jsonb;
BEGIN
    IF jsonb_typeof(header->'key') IS DISTINCT FROM 'string' THEN
        RAISE EXCEPTION 'header % must be an object with a string "key"', number
            USING ERRCODE = 'invalid_parameter_value', HINT = hint;
    END IF;
    -- {"key": "a", "value": "b"} would otherwise arrive as a header without a value.
    unknown := nullif(header - ARRAY['key', 'kb', 'v'], '{}');
    IF unknown IS NOT NULL AND NOT header ? 'v' THEN
        RAISE EXCEPTION 'header % has the unknown member "%" instead of "v"', number, (SELECT min(k) FROM jsonb_object_keys(unknown) k)
            USING ERRCODE = 'invalid_parameter_value', HINT = hint;
    END IF;
    -- DataHub's Python client decodes "v": null as the Base64 text None.
    header := jsonb_strip_nulls(header);
    bytes := length(convert_to(header->>'key', 'UTF8')) + coalesce(octet_length(unknown::text), 0);
    FOREACH member IN ARRAY ARRAY['v', 'kb'] LOOP
        CONTINUE WHEN NOT header ? member;
        -- encode() breaks lines after 76 characters.
        encoded := translate(header->>member, E'\r\n', '');
        IF jsonb_typeof(header->member) <> 'string' OR NOT __SCHEMA__.__PREFIX___kafka_is_base64(encoded) THEN
            RAISE EXCEPTION '"%" of header % must be a padded Base64 string', member, number
                USING ERRCODE = 'invalid_parameter_value', HINT = hint;
        END IF;
        header := header || jsonb_build_object(member, encoded);
        bytes := bytes + length(decode(encoded, 'base64'));
    END LOOP;
END
$$;

-- step: validating a call
-- Applies the rules of the topic. extra_bytes is added to the size of each record. staged_bytes estimates their size in the outbox.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_validate_send(
    topic text, keys text[], "values" bytea[], headers jsonb, "partition" int, priorities int[], delay interval, extra_bytes int,
    OUT topic_id bigint, OUT partition_count int, OUT partitioner text, OUT stored_headers jsonb, OUT deliver_at timestamptz, OUT staged_bytes bigint)
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
SET plan_cache_mode = force_generic_plan
AS $$
DECLARE
    records         CONSTANT int := coalesce(cardinality($3), 0);
    config          jsonb;
    header_bytes    bigint;
    record_bytes    bigint;
    max_bytes       bigint;
    keyed           int;
BEGIN
    IF cardinality(keys) <> records THEN
        RAISE EXCEPTION 'keys and values must have the same number of elements, not % and %', cardinality(keys), records
            USING ERRCODE = 'invalid_parameter_value', HINT = 'Pass NULL as keys to send records without keys.';
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_authorize(NULL, topic);
    SELECT t.id, t.partition_count, __SCHEMA__.__PREFIX___kafka_topic_defaults() || coalesce(t.kafka_config, '{}')
      INTO topic_id, partition_count, config
      FROM __SCHEMA__.__PREFIX___topic t WHERE t.topic_name = $1 AND t.kafka_deleted_at IS NULL;
    IF NOT FOUND THEN
        RAISE EXCEPTION 'topic "%" does not exist', $1 USING ERRCODE = 'undefined_object',
            HINT = 'Create the topic first, for example with __PREFIX___create_topic. Sending from SQL does not create topics.';
    END IF;

    -- Each header also counts its two length fields, so that the limit bounds the number of empty headers.
    IF jsonb_typeof(headers) = 'object' THEN
        SELECT jsonb_agg(__SCHEMA__.__PREFIX___kafka_header(h.key, h.value)), sum(2 + length(h.key) + coalesce(length(h.value), 0))
          INTO stored_headers, header_bytes
          FROM (SELECT convert_to(e.key, 'UTF8') AS key, convert_to(e.value, 'UTF8') AS value FROM jsonb_each_text(headers) e) h;
    ELSIF jsonb_typeof(headers) = 'array' THEN
        SELECT jsonb_agg(h.header ORDER BY e.number), sum(2 + h.bytes) INTO stored_headers, header_bytes
          FROM jsonb_array_elements(headers) WITH ORDINALITY e(header, number)
         CROSS JOIN LATERAL __SCHEMA__.__PREFIX___kafka_validate_header(e.header, e.number) h;
    ELSIF jsonb_typeof(headers) <> 'null' THEN
        RAISE EXCEPTION 'headers must be a JSON object, an array or null, not a JSON %', jsonb_typeof(headers)
            USING ERRCODE = 'invalid_parameter_value';
    END IF;
    -- The default is just below the largest response that librdkafka accepts (receive.message.max.bytes).
    max_bytes := coalesce((config->>'max.message.bytes')::bigint, 99000000);
    -- A row and its index entries take about 200 bytes.
    SELECT coalesce(max(r.bytes), 0) + coalesce(header_bytes, 0) + extra_bytes, count(r.key),
           sum(r.bytes) + records::bigint * (200 + coalesce(pg_column_size(stored_headers), 0)) INTO record_bytes, keyed, staged_bytes
      FROM (SELECT r.key, coalesce(length(convert_to(r.key, 'UTF8')), 0) + coalesce(length(r.value), 0) AS bytes
              FROM (SELECT unnest(keys) AS key, unnest($3) AS value) r) r;
    IF record_bytes > max_bytes THEN
        RAISE EXCEPTION 'record is too large for topic "%": the maximum is % bytes', $1, max_bytes
            USING ERRCODE = 'program_limit_exceeded',
            DETAIL = format('The key, value and headers total %s bytes.', record_bytes),
            HINT = 'Send a smaller record or raise max.message.bytes for the topic.';
    END IF;

    partitioner := config->>'pgqueue.partitioner';
    IF keyed > 0 AND "partition" IS NULL AND partitioner NOT IN ('crc32', 'murmur2') THEN
        RAISE EXCEPTION 'pgqueue.partitioner of topic % must be crc32 or murmur2, not "%"', $1, partitioner
            USING ERRCODE = 'invalid_parameter_value';
    ELSIF "partition" NOT BETWEEN 0 AND partition_count - 1 THEN
        RAISE EXCEPTION 'partition % of topic "%" does not exist', "partition", $1 USING ERRCODE = 'undefined_object',
            HINT = format('Specify a partition from 0 to %s, or omit the argument.', partition_count - 1);
    ELSIF keyed < records AND config->>'cleanup.policy' LIKE '%compact%' THEN
        RAISE EXCEPTION 'compacted topic "%" requires a record key', $1 USING ERRCODE = 'null_value_not_allowed';
    ELSIF 0 > ANY (priorities) OR {MAX_PRIORITY} < ANY (priorities) THEN
        RAISE EXCEPTION 'priority must be from 0 to {MAX_PRIORITY}, not %', (SELECT min(p) FROM unnest(priorities) p WHERE p NOT BETWEEN 0 AND {MAX_PRIORITY})
            USING ERRCODE = 'invalid_parameter_value', HINT = '0 is the most urgent priority, and {DEFAULT_PRIORITY} is the default.';
    ELSIF delay < interval '0' OR NOT isfinite(delay) THEN
        RAISE EXCEPTION 'delay must be a finite interval that is not negative, not "%"', delay
            USING ERRCODE = 'invalid_parameter_value';
    END IF;
    IF delay > interval '0' THEN
        deliver_at := clock_timestamp() + delay;
    END IF;
END
$$;

-- step: the partition of a sent record
-- The body is a single expression, so PostgreSQL inlines it.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_choose_partition(
    key text, partitioner text, partition_count int, transaction_id xid8)
RETURNS int
LANGUAGE sql STABLE AS $$
    SELECT CASE WHEN $3 = 1 THEN 0
                WHEN $1 IS NULL THEN ($4::text::numeric % $3)::int
                WHEN $2 = 'murmur2' THEN __SCHEMA__.__PREFIX___kafka_murmur2_partition($1, $3)
                ELSE __SCHEMA__.__PREFIX___kafka_partition_of($1, $3) END
$$;

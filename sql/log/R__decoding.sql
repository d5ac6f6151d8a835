-- Decodes record batches, headers and Snappy values for every function that reads records.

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

-- step: whether text is padded Base64 in its canonical form
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_is_base64(encoded text)
RETURNS boolean
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    SELECT octet_length($1) % 4 = 0 AND $1 ~ '^[A-Za-z0-9+/]*(?:[AQgw]==|[AEIMQUYcgkosw048]=)?$'
$$;

-- step: stored headers as a header array
-- A direct insert can store any JSON. The result is what Kafka consumers receive (crates/store/src/record/headers.rs): each
-- member of an object is a header, and any other value that is not a valid header array is the single header "headers".
-- Checking an array's elements is slow, so the functions that read records call this only for other JSON types.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_normalize_headers(headers jsonb)
RETURNS jsonb
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    IF headers = 'null' THEN
        RETURN NULL;
    ELSIF jsonb_typeof(headers) = 'object' THEN
        RETURN (SELECT jsonb_agg(__SCHEMA__.__PREFIX___kafka_header(h.key, h.value) ORDER BY h.key)
                  FROM (SELECT convert_to(e.key, 'UTF8') AS key, convert_to(e.value, 'UTF8') AS value FROM jsonb_each_text(headers) e) h);
    ELSIF jsonb_typeof(headers) = 'array' THEN
        PERFORM FROM jsonb_array_elements(headers) e(header), LATERAL (VALUES (e.header->'v'), (e.header->'kb')) encoded(value)
          WHERE jsonb_typeof(e.header) <> 'object' OR jsonb_typeof(e.header->'key') <> 'string'
             OR jsonb_typeof(encoded.value) NOT IN ('string', 'null') OR NOT __SCHEMA__.__PREFIX___kafka_is_base64(encoded.value #>> '{}');
        IF NOT FOUND THEN
            RETURN headers;
        END IF;
    END IF;
    RETURN jsonb_build_array(__SCHEMA__.__PREFIX___kafka_header('headers', convert_to(headers::text, 'UTF8')));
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

-- step: the header of a raw Snappy block
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_snappy_header(block bytea, OUT uncompressed_size bigint, OUT header_size int)
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE AS $$
DECLARE
    prefix CONSTANT bytea := substr(block, 1, 5);
BEGIN
    uncompressed_size := 0;
    header_size := 0;
    WHILE header_size < length(prefix) LOOP
        uncompressed_size := uncompressed_size | ((get_byte(prefix, header_size) & 127)::bigint << (7 * header_size));
        header_size := header_size + 1;
        EXIT WHEN get_byte(prefix, header_size - 1) < 128;
    END LOOP;
END
$$;

-- step: decompressing a raw Snappy block
-- Returns NULL for invalid input. Output collects in a small buffer first, because every append copies its target.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_snappy_decompress(block bytea)
RETURNS bytea
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    -- Detoasted once, and padded so that a truncated element cannot be read past the end.
    input    CONSTANT bytea := block || decode('0000000000', 'hex');
    size     CONSTANT int := length(block);
    header   CONSTANT record := __SCHEMA__.__PREFIX___kafka_snappy_header(input);
    place    int := header.header_size;
    flushed  bytea := '';
    recent   bytea := '';
    tag      int;
    bytes    bigint;
    distance bigint;
    piece    bytea;
BEGIN
    WHILE place < size LOOP
        tag := get_byte(input, place);
        bytes := (tag >> 2) + 1;
        place := place + 1;
        IF tag & 3 = 0 THEN
            IF bytes > 60 THEN
                bytes := 1;
                FOR i IN 0 .. (tag >> 2) - 60 LOOP
                    bytes := bytes + (get_byte(input, place)::bigint << (8 * i));
                    place := place + 1;
                END LOOP;
            END IF;
            IF place + bytes > size THEN
                RETURN NULL;
            END IF;
            piece := substr(input, place + 1, bytes::int);
            place := place + bytes;
        ELSE
            IF tag & 3 = 1 THEN
                bytes := ((tag >> 2) & 7) + 4;
                distance := (tag >> 5 << 8) + get_byte(input, place);
                place := place + 1;
            ELSE
                distance := 0;
                FOR i IN 0 .. CASE tag & 3 WHEN 2 THEN 1 ELSE 3 END LOOP
                    distance := distance + (get_byte(input, place)::bigint << (8 * i));
                    place := place + 1;
                END LOOP;
            END IF;
            IF distance NOT BETWEEN 1 AND length(flushed) + length(recent) THEN
                RETURN NULL;
            ELSIF distance <= length(recent) THEN
                piece := substr(recent, (length(recent) - distance + 1)::int, bytes::int);
            ELSE
                piece := substr(flushed, (length(flushed) + length(recent) - distance + 1)::int, bytes::int);
                piece := piece || substr(recent, 1, (bytes - length(piece))::int);
            END IF;
            -- A copy that overlaps its own output repeats.
            WHILE length(piece) < bytes LOOP
                piece := substr(piece || piece, 1, bytes::int);
            END LOOP;
        END IF;
        recent := recent || piece;
        IF length(recent) > 2048 + length(flushed) / 256 THEN
            flushed := flushed || recent;
            recent := '';
        END IF;
    END LOOP;
    RETURN CASE WHEN place = size AND length(flushed) + length(recent) = header.uncompressed_size THEN flushed || recent END;
END
$$;

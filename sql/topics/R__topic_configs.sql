-- Validates topic configurations for create_topic. The rules equal those in crates/gateway/src/config_resource/topic.rs, and
-- crates/gateway/tests/it/sql_create_topic.rs compares the two.

-- step: the valid values of each topic configuration
-- A NULL bound is the limit of bigint.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_topic_config_rules()
RETURNS TABLE (name text, kind text, minimum int, maximum int, words text[])
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    VALUES
        ('cleanup.policy', 'list', NULL, NULL, '{compact,delete}'::text[]),
        ('compression.gzip.level', 'integer', -1, 9, NULL),
        ('compression.lz4.level', 'integer', 1, 17, NULL),
        ('compression.type', 'word', NULL, NULL, '{gzip,lz4,producer,snappy,uncompressed,zstd}'),
        ('compression.zstd.level', 'integer', -131072, 22, NULL),
        ('confluent.key.schema.validation', 'boolean', NULL, NULL, NULL),
        ('confluent.key.subject.name.strategy', 'word', NULL, NULL,
            '{io.confluent.kafka.serializers.subject.TopicNameStrategy,io.confluent.kafka.serializers.subject.RecordNameStrategy,io.confluent.kafka.serializers.subject.TopicRecordNameStrategy}'),
        ('confluent.value.schema.validation', 'boolean', NULL, NULL, NULL),
        ('confluent.value.subject.name.strategy', 'word', NULL, NULL,
            '{io.confluent.kafka.serializers.subject.TopicNameStrategy,io.confluent.kafka.serializers.subject.RecordNameStrategy,io.confluent.kafka.serializers.subject.TopicRecordNameStrategy}'),
        ('delete.retention.ms', 'integer', 0, NULL, NULL),
        ('errors.deadletterqueue.group.enable', 'boolean', NULL, NULL, NULL),
        ('file.delete.delay.ms', 'integer', 0, NULL, NULL),
        ('flush.messages', 'integer', 1, NULL, NULL),
        ('flush.ms', 'integer', 0, NULL, NULL),
        ('follower.replication.throttled.replicas', 'replicas', NULL, NULL, NULL),
        ('index.interval.bytes', 'integer', 0, 2147483647, NULL),
        ('leader.replication.throttled.replicas', 'replicas', NULL, NULL, NULL),
        ('local.retention.bytes', 'integer', -2, NULL, NULL),
        ('local.retention.ms', 'integer', -2, NULL, NULL),
        ('max.compaction.lag.ms', 'integer', 1, NULL, NULL),
        ('max.decompressed.message.bytes', 'integer', 1, 2147483647, NULL),
        ('max.message.bytes', 'integer', 0, 2147483647, NULL),
        ('message.timestamp.after.max.ms', 'integer', 0, NULL, NULL),
        ('message.timestamp.before.max.ms', 'integer', 0, NULL, NULL),
        ('message.timestamp.type', 'word', NULL, NULL, '{CreateTime,LogAppendTime}'),
        ('min.cleanable.dirty.ratio', 'fraction', NULL, NULL, NULL),
        ('min.compaction.lag.ms', 'integer', 0, NULL, NULL),
        ('min.insync.replicas', 'integer', 1, 2147483647, NULL),
        ('pgqueue.aggressive_retention', 'boolean', NULL, NULL, NULL),
        ('pgqueue.key.payload.validation', 'boolean', NULL, NULL, NULL),
        ('pgqueue.max_rows_per_topic', 'integer', 0, NULL, NULL),
        ('pgqueue.max_total_payload_bytes', 'integer', 0, NULL, NULL),
        ('pgqueue.partitioner', 'word', NULL, NULL, '{crc32,murmur2}'),
        ('pgqueue.priority.bands', 'bands', NULL, NULL, NULL),
        ('pgqueue.scheduling.headers', 'boolean', NULL, NULL, NULL),
        ('pgqueue.storage.format', 'word', NULL, NULL, '{batches,rows}'),
        ('pgqueue.value.payload.validation', 'boolean', NULL, NULL, NULL),
        ('preallocate', 'boolean', NULL, NULL, NULL),
        ('remote.copy.lag.bytes', 'integer', -1, NULL, NULL),
        ('remote.copy.lag.ms', 'integer', -1, NULL, NULL),
        ('remote.log.copy.disable', 'boolean', NULL, NULL, NULL),
        ('remote.log.delete.on.disable', 'boolean', NULL, NULL, NULL),
        ('remote.storage.enable', 'word', NULL, NULL, '{false}'),
        ('retention.bytes', 'integer', NULL, NULL, NULL),
        ('retention.ms', 'integer', -1, NULL, NULL),
        ('segment.bytes', 'integer', 14, 2147483647, NULL),
        ('segment.index.bytes', 'integer', 4, 2147483647, NULL),
        ('segment.jitter.ms', 'integer', 0, NULL, NULL),
        ('segment.ms', 'integer', 1, NULL, NULL),
        ('unclean.leader.election.enable', 'boolean', NULL, NULL, NULL)
$$;

-- step: validating priority bands
-- The ranges must cover the priorities 0 to 9 without overlap, and the weights must be positive.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_are_valid_bands(bands text)
RETURNS boolean
LANGUAGE plpgsql IMMUTABLE STRICT
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    band    jsonb;
    covered int[];
BEGIN
    IF bands ~ E'[^\\x01-\\x7f]|\\\\u' THEN
        RETURN false;
    END IF;
    FOR band IN SELECT jsonb_array_elements(bands::jsonb) LOOP
        IF ((band->'range')::text ~ '^[[][0-9], [0-9][]]$' AND (band->'weight')::text ~ '^[0-9]+$') IS NOT TRUE THEN
            RETURN false;
        ELSIF (band->>'weight')::int = 0 OR band->'range'->0 > band->'range'->1 THEN
            RETURN false;
        END IF;
        covered := covered || ARRAY(SELECT generate_series((band->'range'->>0)::int, (band->'range'->>1)::int));
    END LOOP;
    RETURN ARRAY(SELECT unnest(covered) ORDER BY 1) = '{0,1,2,3,4,5,6,7,8,9}';
EXCEPTION WHEN data_exception THEN
    RETURN false;
END
$$;

-- step: validating one topic configuration
-- Returns the value as it is stored: a string without surrounding whitespace.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_validate_topic_config(name text, value jsonb)
RETURNS text
LANGUAGE plpgsql IMMUTABLE STRICT
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    stored   CONSTANT text := regexp_replace(value #>> '{}', '^[[:space:]]+|[[:space:]]+$', '', 'g');
    items    CONSTANT text[] := array_remove(regexp_split_to_array(stored, '[[:space:]]*,[[:space:]]*'), '');
    rule     record;
    is_valid boolean;
    expected text;
BEGIN
    SELECT * INTO rule FROM __SCHEMA__.__PREFIX___kafka_topic_config_rules() r WHERE r.name = $1;
    IF NOT FOUND THEN
        RAISE EXCEPTION 'unknown topic configuration "%"', name USING ERRCODE = 'invalid_parameter_value',
            HINT = 'Use the topic-level name of a Kafka configuration, such as retention.ms.';
    END IF;
    CASE rule.kind
    WHEN 'boolean' THEN
        is_valid := lower(stored COLLATE "C") IN ('true', 'false');
        expected := 'true or false';
    WHEN 'integer' THEN
        IF stored ~ '^[+-]?0*[0-9]{1,19}$' THEN
            is_valid := stored::numeric BETWEEN coalesce(rule.minimum, -9223372036854775808) AND coalesce(rule.maximum, 9223372036854775807);
        END IF;
        expected := CASE WHEN rule.minimum IS NULL THEN 'an integer'
                         WHEN rule.maximum IS NULL THEN format('an integer of at least %s', rule.minimum)
                         ELSE format('an integer from %s to %s', rule.minimum, rule.maximum) END;
    WHEN 'fraction' THEN
        IF stored ~ '^[+-]?([0-9]+[.]?[0-9]*|[.][0-9]+)([eE][+-]?[0-9]{1,3})?$' THEN
            is_valid := stored::numeric BETWEEN 0 AND 1;
        END IF;
        expected := 'a number from 0 to 1';
    WHEN 'word' THEN
        is_valid := stored = ANY (rule.words);
        expected := 'one of ' || array_to_string(rule.words, ', ');
    WHEN 'list' THEN
        is_valid := items <@ rule.words;
        expected := 'a comma-separated list of ' || array_to_string(rule.words, ', ');
    WHEN 'replicas' THEN
        is_valid := stored = '*' OR NOT EXISTS (SELECT FROM unnest(items) item WHERE item !~ '^[0-9]+:[0-9]+$');
        expected := '* or a comma-separated list of partition:broker pairs';
    WHEN 'bands' THEN
        is_valid := __SCHEMA__.__PREFIX___kafka_are_valid_bands(stored);
        expected := 'a JSON array such as [{"range":[0,4],"weight":80},{"range":[5,9],"weight":20}], '
            'with ranges that cover 0 to 9 without overlap and positive integer weights';
    END CASE;
    IF stored IS NULL OR is_valid IS NOT TRUE THEN
        RAISE EXCEPTION 'invalid value % for configuration %: expected %', value, name, expected
            USING ERRCODE = 'invalid_parameter_value';
    END IF;
    RETURN stored;
END
$$;

-- step: validating the configurations of a new topic
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_validate_topic_configs(configs jsonb)
RETURNS jsonb
LANGUAGE plpgsql IMMUTABLE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    stored jsonb;
BEGIN
    IF jsonb_typeof(configs) NOT IN ('object', 'null') THEN
        RAISE EXCEPTION 'configs must be a JSON object or null, not a JSON %', jsonb_typeof(configs)
            USING ERRCODE = 'invalid_parameter_value', HINT = 'For example: {"retention.ms": 3600000}.';
    END IF;
    SELECT coalesce(jsonb_object_agg(c.key, __SCHEMA__.__PREFIX___kafka_validate_topic_config(c.key, c.value)), '{}') INTO stored
      FROM jsonb_each(nullif(configs, 'null')) c;
    IF (stored->>'min.compaction.lag.ms')::bigint > (stored->>'max.compaction.lag.ms')::bigint THEN
        RAISE EXCEPTION 'min.compaction.lag.ms must not be greater than max.compaction.lag.ms'
            USING ERRCODE = 'invalid_parameter_value';
    ELSIF stored->>'cleanup.policy' LIKE '%compact%' AND stored->>'pgqueue.storage.format' = 'batches' THEN
        RAISE EXCEPTION 'cleanup.policy=compact cannot be combined with pgqueue.storage.format=batches; use rows'
            USING ERRCODE = 'invalid_parameter_value';
    END IF;
    RETURN stored;
END
$$;

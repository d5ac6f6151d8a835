-- Creates a topic from SQL, with the same row that CreateTopics writes (crates/store/src/catalog/topics.rs).

-- step: create_topic
-- Returns false and changes nothing if the topic exists. Unlike CreateTopics it does not lock kafka_config, because the
-- caller's transaction may stay open and would block all other topic creation.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___create_topic(topic text, partitions int DEFAULT NULL, configs jsonb DEFAULT NULL)
RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {NO_JIT} AS $$
DECLARE
    options   CONSTANT jsonb := (SELECT c.configs FROM __SCHEMA__.__PREFIX___kafka_config c WHERE c.resource_type = 'topic-static');
    defaults  CONSTANT jsonb := __SCHEMA__.__PREFIX___kafka_topic_defaults();
    own       jsonb;
    existing  text;
    violated  text;
BEGIN
    IF __SCHEMA__.__PREFIX___kafka_is_topic_name(topic) IS NOT TRUE THEN
        RAISE EXCEPTION 'invalid topic name "%"', topic USING ERRCODE = 'invalid_parameter_value',
            HINT = 'A topic name has 1 to {MAX_TOPIC_NAME_LENGTH} ASCII letters, digits, periods, underscores and hyphens, and is not "." or "..".';
    ELSIF topic IN ({INTERNAL_TOPICS}) THEN
        RAISE EXCEPTION 'topic name "%" is reserved for an internal Kafka topic', topic USING ERRCODE = 'invalid_parameter_value';
    ELSIF partitions NOT BETWEEN 1 AND {MAX_PARTITIONS} THEN
        RAISE EXCEPTION 'partitions must be from 1 to {MAX_PARTITIONS}, not %', partitions USING ERRCODE = 'invalid_parameter_value';
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_authorize(NULL, topic);
    IF jsonb_typeof(configs) NOT IN ('object', 'null') THEN
        RAISE EXCEPTION 'configs must be a JSON object or null, not a JSON %', jsonb_typeof(configs)
            USING ERRCODE = 'invalid_parameter_value', HINT = 'For example: {"retention.ms": 3600000}.';
    END IF;
    SELECT coalesce(jsonb_object_agg(c.key, __SCHEMA__.__PREFIX___kafka_validate_topic_config(c.key, c.value)), '{}') INTO own FROM jsonb_each(nullif(configs, 'null')) c;
    PERFORM __SCHEMA__.__PREFIX___kafka_check_topic_configs(own);

    IF EXISTS (SELECT FROM __SCHEMA__.__PREFIX___topic t WHERE t.topic_name = $1) THEN
        RETURN false;
    ELSIF topic ~ '[._]' THEN
        SELECT t.topic_name INTO existing FROM __SCHEMA__.__PREFIX___topic t
         WHERE replace(t.topic_name, '.', '_') = replace($1, '.', '_') AND t.topic_name <> $1 LIMIT 1;
        IF FOUND THEN
            RAISE EXCEPTION 'topic "%" collides with existing topic "%": the names differ only in periods and underscores',
                topic, existing USING ERRCODE = 'invalid_parameter_value';
        END IF;
    END IF;

    IF coalesce((defaults || own)->>'cleanup.policy', '') NOT LIKE '%compact%' THEN
        own := (SELECT coalesce(jsonb_object_agg(o.key, o.value), '{}') FROM jsonb_each_text(options) o
                 WHERE (o.key, o.value) = ('pgqueue.storage.format', 'batches')
                    OR (o.key IN ('retention.ms', 'pgqueue.max_rows_per_topic', 'pgqueue.max_total_payload_bytes',
                                  'pgqueue.aggressive_retention') AND NOT defaults ? o.key)) || own;
    END IF;
    -- ON CONFLICT would raise a serialization failure for a topic that is newer than the caller's snapshot.
    BEGIN
        INSERT INTO __SCHEMA__.__PREFIX___topic (topic_name, partition_count, retention_max_age_seconds, max_rows_per_topic,
            max_total_payload_bytes, aggressive_retention, kafka_config)
        VALUES ($1, coalesce($2, (options->>'num.partitions')::int, {DEFAULT_PARTITIONS}),
            coalesce(__SCHEMA__.__PREFIX___kafka_age_seconds(
                coalesce((own->>'retention.ms')::bigint::text, defaults->>'retention.ms', '{DEFAULT_RETENTION_MS}')), 0),
            coalesce((own->>'pgqueue.max_rows_per_topic')::bigint, 0), coalesce((own->>'pgqueue.max_total_payload_bytes')::bigint, 0),
            coalesce((own->>'pgqueue.aggressive_retention')::boolean, false),
            own - ARRAY['pgqueue.max_rows_per_topic', 'pgqueue.max_total_payload_bytes', 'pgqueue.aggressive_retention']);
    EXCEPTION WHEN unique_violation THEN
        GET STACKED DIAGNOSTICS violated = CONSTRAINT_NAME;
        -- An identity sequence that lags behind the table is an error.
        IF EXISTS (SELECT FROM pg_constraint c
                    WHERE c.conrelid = '__SCHEMA__.__PREFIX___topic'::regclass AND c.contype = 'p' AND c.conname = violated) THEN
            RAISE;
        END IF;
        RETURN false;
    END;
    RETURN true;
END
$$;

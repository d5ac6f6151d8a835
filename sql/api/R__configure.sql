-- Changes the configurations of topics and groups as IncrementalAlterConfigs does (docs/reference/sql.md). The gateway's
-- implementation is in crates/gateway/src/config_resource and crates/store/src/catalog/alter.rs.

-- step: stored configurations as a gateway reads them
-- A row that was written with UPDATE may have other values than strings.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_config_strings(configs jsonb)
RETURNS jsonb
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    SELECT coalesce(jsonb_object_agg(c.key, c.value #>> '{}'), '{}') FROM jsonb_each(CASE jsonb_typeof($1) WHEN 'object' THEN $1 END) c
     WHERE jsonb_typeof(c.value) IN ('string', 'number', 'boolean')
$$;

-- step: validating the argument configs
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_check_config_changes(configs jsonb)
RETURNS void
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
    IF jsonb_typeof(configs) IS DISTINCT FROM 'object' THEN
        RAISE EXCEPTION 'configs must be a JSON object, not %', coalesce('a JSON ' || jsonb_typeof(configs), 'NULL')
            USING ERRCODE = 'invalid_parameter_value', HINT = 'Pass ''{}'' to read the settings without changing them.';
    END IF;
END
$$;

-- step: the age limit of a topic with these configurations
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_configured_age(own jsonb)
RETURNS int
LANGUAGE plpgsql STABLE AS $$
BEGIN
    RETURN coalesce(__SCHEMA__.__PREFIX___kafka_age_seconds(regexp_replace(
        coalesce((__SCHEMA__.__PREFIX___kafka_topic_defaults() || own)->>'retention.ms', '{DEFAULT_RETENTION_MS}'), '^[+]?0+(?=[0-9])', '')), 0);
END
$$;

-- step: the settings of a topic, including those in pgQueue's columns
-- Matches Columns::tell in catalog/columns.rs.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_own_topic_configs(topic __SCHEMA__.__PREFIX___topic)
RETURNS jsonb
LANGUAGE plpgsql STABLE AS $$
DECLARE
    own CONSTANT jsonb := __SCHEMA__.__PREFIX___kafka_config_strings(topic.kafka_config);
    age CONSTANT bigint := coalesce(nullif(topic.retention_max_age_seconds, 0), topic.kafka_suspended_age_seconds, 0);
BEGIN
    RETURN own || __SCHEMA__.__PREFIX___kafka_config_strings(jsonb_build_object(
        'retention.ms', CASE WHEN age <> __SCHEMA__.__PREFIX___kafka_configured_age(own) THEN coalesce(nullif(age, 0) * 1000, -1) END,
        'pgqueue.max_rows_per_topic', nullif(topic.max_rows_per_topic, 0),
        'pgqueue.max_total_payload_bytes', nullif(topic.max_total_payload_bytes, 0),
        'pgqueue.aggressive_retention', nullif(topic.aggressive_retention, false)));
END
$$;

-- step: configure_topic
-- Like create_topic, it does not lock kafka_config.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___configure_topic(topic text, configs jsonb)
RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {NO_JIT} AS $$
DECLARE
    stored __SCHEMA__.__PREFIX___topic;
    own    jsonb;
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_authorize(NULL, topic);
    PERFORM __SCHEMA__.__PREFIX___kafka_check_config_changes(configs);
    SELECT * INTO stored FROM __SCHEMA__.__PREFIX___topic t WHERE t.topic_name = $1 AND t.kafka_deleted_at IS NULL FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        RAISE EXCEPTION 'topic "%" does not exist', topic USING ERRCODE = 'undefined_object', HINT = 'Create it with __PREFIX___create_topic.';
    END IF;
    SELECT jsonb_strip_nulls(__SCHEMA__.__PREFIX___kafka_own_topic_configs(stored)
               || coalesce(jsonb_object_agg(c.key, __SCHEMA__.__PREFIX___kafka_validate_topic_config(c.key, nullif(c.value, 'null'))), '{}'))
      INTO own FROM jsonb_each(configs) c;
    IF own->>'cleanup.policy' LIKE '%compact%' AND own->>'pgqueue.storage.format' = 'batches' AND NOT configs ? 'pgqueue.storage.format' THEN
        own := own - 'pgqueue.storage.format';
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_check_topic_configs(own);
    UPDATE __SCHEMA__.__PREFIX___topic t
       SET retention_max_age_seconds = __SCHEMA__.__PREFIX___kafka_configured_age(own),
           max_rows_per_topic = coalesce((own->>'pgqueue.max_rows_per_topic')::bigint, 0),
           max_total_payload_bytes = coalesce((own->>'pgqueue.max_total_payload_bytes')::bigint, 0),
           aggressive_retention = coalesce((own->>'pgqueue.aggressive_retention')::boolean, false),
           kafka_config = own - ARRAY['pgqueue.max_rows_per_topic', 'pgqueue.max_total_payload_bytes', 'pgqueue.aggressive_retention']
     WHERE t.id = stored.id RETURNING * INTO stored;
    RETURN __SCHEMA__.__PREFIX___kafka_own_topic_configs(stored);
END
$$;

-- step: authorizing a change to a whole group
-- The change affects every topic that the group uses as a queue.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_authorize_group(consumer_group text)
RETURNS void
LANGUAGE plpgsql STABLE AS $$
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_authorize(consumer_group, NULL);
    PERFORM __SCHEMA__.__PREFIX___kafka_authorize_queue(q.id) FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.consumer_group = $1 AND q.partition_id = -1;
END
$$;

-- step: locking and reading the configurations of a group
-- The insert also locks a group that has no row yet, and its table lock excludes the changes of gateways. The caller must call
-- kafka_store_group_configs afterwards.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_lock_group_configs(consumer_group text)
RETURNS jsonb
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    stored jsonb;
BEGIN
    INSERT INTO __SCHEMA__.__PREFIX___kafka_config AS c (resource_type, resource_name) VALUES ('group', consumer_group)
    ON CONFLICT (resource_type, resource_name) DO UPDATE SET configs = c.configs RETURNING c.configs INTO stored;
    RETURN __SCHEMA__.__PREFIX___kafka_config_strings(stored);
END
$$;

-- step: writing the configurations of a group
-- Returns them as stored. Even an empty list of paused topics would keep the group's queues off their fast path.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_store_group_configs(consumer_group text, own jsonb)
RETURNS jsonb
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    IF btrim(own->>'pgqueue.paused.topics', ', ') = '' THEN
        own := own - 'pgqueue.paused.topics';
    END IF;
    IF own = '{}' THEN
        DELETE FROM __SCHEMA__.__PREFIX___kafka_config c WHERE c.resource_type = 'group' AND c.resource_name = consumer_group;
    ELSE
        UPDATE __SCHEMA__.__PREFIX___kafka_config c SET configs = own WHERE c.resource_type = 'group' AND c.resource_name = consumer_group AND c.configs <> own;
    END IF;
    RETURN own;
END
$$;

-- step: validating a new dead-letter topic
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_check_dead_letter_name(consumer_group text, topic text)
RETURNS void
LANGUAGE plpgsql STABLE AS $$
DECLARE
    prefix CONSTANT text := (__SCHEMA__.__PREFIX___kafka_queue_settings(consumer_group)).dead_letter_prefix;
    reason CONSTANT text := CASE
        WHEN NOT __SCHEMA__.__PREFIX___kafka_is_topic_name(topic) THEN 'expected a topic name'
        WHEN starts_with(topic, '__') THEN 'names that begin with __ are reserved for internal topics'
        WHEN NOT starts_with(topic, prefix) THEN format('the name must begin with "%s" (--errors-deadletterqueue-topic-name-prefix)', prefix) END;
BEGIN
    IF reason IS NOT NULL THEN
        RAISE EXCEPTION 'invalid value "%" for configuration errors.deadletterqueue.topic.name: %', topic, reason USING ERRCODE = 'invalid_parameter_value';
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_authorize(consumer_group, topic);
END
$$;

-- step: configure_group
-- The row group-limits has the options of the gateway that started last, if they differ from their defaults.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___configure_group(consumer_group text, configs jsonb)
RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {NO_JIT} AS $$
DECLARE
    limits    CONSTANT jsonb := (SELECT c.configs FROM __SCHEMA__.__PREFIX___kafka_config c WHERE c.resource_type = 'group-limits' AND c.resource_name = '');
    previous  jsonb;
    own       jsonb;
    effective jsonb := '{}'::jsonb;
    rule      record;
    culprit   text;
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_queue_check_reader(consumer_group, NULL, true, 1);
    PERFORM __SCHEMA__.__PREFIX___kafka_authorize_group(consumer_group);
    PERFORM __SCHEMA__.__PREFIX___kafka_check_config_changes(configs);
    SELECT c.key INTO culprit FROM jsonb_each(configs) c WHERE c.value <> 'null' AND c.key NOT IN (SELECT r.name FROM __SCHEMA__.__PREFIX___kafka_group_config_rules() r);
    IF FOUND THEN
        RAISE EXCEPTION 'unknown group configuration "%"', culprit USING ERRCODE = 'invalid_parameter_value',
            HINT = 'Use the group-level name of a configuration, such as share.delivery.count.limit.';
    END IF;
    previous := __SCHEMA__.__PREFIX___kafka_lock_group_configs(consumer_group);
    own := previous || configs;
    FOR rule IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_group_config_rules() LOOP
        -- As in a gateway, the limits of options also apply to the values that this call does not change.
        IF own->rule.name <> 'null' AND (configs ? rule.name OR rule.option_default IS NOT NULL) THEN
            own := own || jsonb_build_object(rule.name, __SCHEMA__.__PREFIX___kafka_validate_config(rule.name, own->rule.name, rule.kind,
                coalesce((limits->>(rule.name || '.min'))::int, rule.minimum), coalesce((limits->>(rule.name || '.max'))::int, rule.maximum), rule.words));
        END IF;
        effective := effective || jsonb_build_object(rule.name, coalesce(own->>rule.name, limits->>(rule.name || '.default'), rule.option_default::text));
    END LOOP;
    SELECT p INTO culprit FROM unnest(ARRAY['consumer', 'share']) p
     WHERE (effective->>(p || '.session.timeout.ms'))::int <= (effective->>(p || '.heartbeat.interval.ms'))::int;
    IF FOUND THEN
        RAISE EXCEPTION '%.session.timeout.ms must be greater than %.heartbeat.interval.ms', culprit, culprit USING ERRCODE = 'invalid_parameter_value';
    END IF;
    -- A name that was stored under another prefix must not block changes to other settings.
    IF own->>'errors.deadletterqueue.topic.name' NOT IN ('', coalesce(previous->>'errors.deadletterqueue.topic.name', '')) THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_check_dead_letter_name(consumer_group, own->>'errors.deadletterqueue.topic.name');
    END IF;
    RETURN __SCHEMA__.__PREFIX___kafka_store_group_configs(consumer_group, jsonb_strip_nulls(own));
END
$$;

-- step: changing the paused topics of a group
-- Also called by the console. A NULL topic stands for all topics. The group's other settings are not validated, so that none of them
-- can prevent a pause.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_set_paused(consumer_group text, topic text, is_paused boolean)
RETURNS boolean
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    own      jsonb;
    previous text[];
    paused   text[];
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_queue_check_reader(consumer_group, NULL, true, 1);
    own := __SCHEMA__.__PREFIX___kafka_lock_group_configs(consumer_group);
    previous := array_remove(string_to_array(replace(coalesce(own->>'pgqueue.paused.topics', ''), ' ', ''), ','), '');
    -- A topic that was deleted during its pause can be resumed.
    PERFORM __SCHEMA__.__PREFIX___kafka_queue_check_reader(consumer_group, topic, topic IS NULL OR NOT is_paused AND topic = ANY (array_remove(previous, '*'))
        OR EXISTS (SELECT FROM __SCHEMA__.__PREFIX___topic t WHERE t.topic_name = $2 AND t.kafka_deleted_at IS NULL), 1);
    IF NOT __SCHEMA__.__PREFIX___kafka_is_topic_name(topic) THEN
        RAISE EXCEPTION 'topic "%" cannot be paused or resumed separately because its name is not valid in Kafka', topic
            USING ERRCODE = 'invalid_parameter_value', HINT = 'Omit the topic to pause or resume the whole group.';
    ELSIF NOT is_paused AND topic IS NOT NULL AND '*' = ANY (previous) THEN
        RAISE EXCEPTION 'topic "%" cannot be resumed separately because group "%" is paused for all topics', topic, consumer_group
            USING ERRCODE = 'invalid_parameter_value', HINT = 'Omit the topic to resume the whole group.';
    END IF;
    paused := CASE WHEN is_paused AND previous && ARRAY['*', topic] THEN previous
                   WHEN topic IS NULL THEN CASE WHEN is_paused THEN ARRAY['*'] ELSE '{}' END
                   WHEN is_paused THEN previous || topic
                   ELSE array_remove(previous, topic) END;
    PERFORM __SCHEMA__.__PREFIX___kafka_store_group_configs(consumer_group, own || jsonb_build_object('pgqueue.paused.topics', array_to_string(paused, ',')));
    RETURN paused <> previous;
END
$$;

-- step: pause
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___pause(consumer_group text, topic text DEFAULT NULL)
RETURNS boolean
LANGUAGE sql VOLATILE SECURITY DEFINER {NO_JIT} AS $$
    SELECT CASE WHEN $2 IS NULL THEN __SCHEMA__.__PREFIX___kafka_authorize_group($1) ELSE __SCHEMA__.__PREFIX___kafka_authorize($1, $2) END;
    SELECT __SCHEMA__.__PREFIX___kafka_set_paused($1, $2, true)
$$;

-- step: resume
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___resume(consumer_group text, topic text DEFAULT NULL)
RETURNS boolean
LANGUAGE sql VOLATILE SECURITY DEFINER {NO_JIT} AS $$
    SELECT CASE WHEN $2 IS NULL THEN __SCHEMA__.__PREFIX___kafka_authorize_group($1) ELSE __SCHEMA__.__PREFIX___kafka_authorize($1, $2) END;
    SELECT __SCHEMA__.__PREFIX___kafka_set_paused($1, $2, false)
$$;

-- Creates and controls captures and sinks (docs/connectors.md; connectors.md).

-- step: rejecting unknown columns
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_check_columns(relation regclass, names text[])
RETURNS void
LANGUAGE plpgsql STABLE AS $$
DECLARE
    unknown text;
BEGIN
    SELECT n INTO unknown FROM unnest(names) n
     WHERE NOT EXISTS (SELECT FROM pg_attribute a WHERE a.attrelid = relation AND a.attname::text = n AND a.attnum > 0 AND NOT a.attisdropped) LIMIT 1;
    IF FOUND THEN
        RAISE EXCEPTION 'table % has no column "%"', relation, unknown USING ERRCODE = 'undefined_column';
    END IF;
END
$$;

-- step: capture
-- Runs with the caller's privileges, which creating the triggers needs.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___capture("table" regclass, topic text DEFAULT NULL, format text DEFAULT 'debezium', columns text[] DEFAULT NULL,
    snapshot boolean DEFAULT true, partitions int DEFAULT NULL, name text DEFAULT NULL)
RETURNS text
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    registered record;
    id         bigint;
BEGIN
    IF "table" IS NULL OR snapshot IS NULL THEN
        RAISE EXCEPTION 'table and snapshot must not be NULL' USING ERRCODE = 'null_value_not_allowed';
    ELSIF format IN ('debezium', 'debezium-schema', 'avro', 'json') IS NOT TRUE THEN
        RAISE EXCEPTION 'format must be debezium, debezium-schema, avro or json, not "%"', format USING ERRCODE = 'invalid_parameter_value';
    ELSIF cardinality(columns) = 0 OR array_ndims(columns) > 1 THEN
        RAISE EXCEPTION 'columns must be a list of at least one name, or NULL for all columns' USING ERRCODE = 'invalid_parameter_value';
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_check_columns("table", columns);
    topic := coalesce(topic, regexp_replace(array_to_string(parse_ident("table"::text), '.'), '[^a-zA-Z0-9._-]', '_', 'g'));
    -- Before the lock on all connectors, which must not be held while waiting for the table's writers.
    IF EXISTS (SELECT FROM pg_class t WHERE t.oid = "table" AND t.oid >= 16384 AND t.relkind IN ('r', 'p') AND pg_has_role(t.relowner, 'USAGE')) THEN
        EXECUTE format('LOCK TABLE %s IN SHARE ROW EXCLUSIVE MODE', "table");
    END IF;
    registered := __SCHEMA__.__PREFIX___register_capture(current_user, "table", name, topic,
        jsonb_strip_nulls(jsonb_build_object('format', format, 'columns', columns, 'snapshot', snapshot, 'partitions', partitions)));
    PERFORM __SCHEMA__.__PREFIX___kafka_create_creator_function(registered.connector, 'pg_catalog');
    id := (registered.connector).id;
    IF registered.needs_rows AND (SELECT sum(pg_table_size(t)) > 256 * 1024 * 1024 FROM (SELECT "table" UNION SELECT relid FROM pg_partition_tree("table")) p(t)) THEN
        RAISE EXCEPTION 'table % has no primary key and more than 256 MB, so its snapshot would block writers for too long', "table"
            USING ERRCODE = 'program_limit_exceeded', HINT = 'Add a primary key, or pass snapshot => false.';
    ELSIF registered.needs_rows AND current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
        RAISE EXCEPTION 'the snapshot of table %, which has no primary key, requires READ COMMITTED isolation', "table" USING ERRCODE = 'invalid_transaction_state';
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_create_capture_trigger(id, "table", event) FROM unnest(ARRAY['insert', 'update', 'delete', 'truncate']) event
      WHERE registered.needs_triggers;
    IF registered.needs_rows THEN
        -- Without a key, a row cannot be matched with its changes, so no writer may run beside the snapshot.
        EXECUTE format('SELECT count(*) FROM %s t WHERE %I.__PREFIX___stage_%s(''r'', NULL, t.*)', "table", __SCHEMA__.__PREFIX___kafka_connector_schema(), id);
    END IF;
    PERFORM __SCHEMA__.__PREFIX___register_capture(current_user);
    RETURN (registered.connector).name;
END
$$;

-- step: sink
-- Runs with the caller's privileges, so that the function that writes the table belongs to the caller.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___sink(topic text, "table" regclass, dead_letter_topic text DEFAULT NULL, key_column text DEFAULT NULL, value_column text DEFAULT NULL,
    headers_column text DEFAULT NULL, partition_column text DEFAULT NULL, offset_column text DEFAULT NULL, timestamp_column text DEFAULT NULL,
    name text DEFAULT NULL, search_path text DEFAULT current_setting('search_path'), key_format text DEFAULT NULL, value_format text DEFAULT NULL,
    time_unit text DEFAULT NULL, decimal_format text DEFAULT NULL, column_formats jsonb DEFAULT NULL, partial_updates boolean DEFAULT NULL)
RETURNS text
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    mapped    CONSTANT text[] := array_remove(ARRAY[key_column, value_column, headers_column, partition_column, offset_column, timestamp_column], NULL);
    missing   text;
    invalid   record;
    connector __SCHEMA__.__PREFIX___kafka_connector;
BEGIN
    IF topic IS NULL OR "table" IS NULL THEN
        RAISE EXCEPTION 'topic and table must not be NULL' USING ERRCODE = 'null_value_not_allowed';
    ELSIF cardinality(mapped) <> (SELECT count(DISTINCT m) FROM unnest(mapped) m) THEN
        RAISE EXCEPTION 'a column can hold only one part of a record' USING ERRCODE = 'invalid_parameter_value';
    ELSIF jsonb_typeof(column_formats) <> 'object' THEN
        RAISE EXCEPTION 'column_formats must be a JSON object' USING ERRCODE = 'invalid_parameter_value', HINT = 'For example: {"day": "days"}.';
    ELSIF key_format = 'none' AND key_column IS NOT NULL THEN
        RAISE EXCEPTION 'key_column cannot be combined with key_format none' USING ERRCODE = 'invalid_parameter_value';
    END IF;
    SELECT * INTO invalid
      FROM (VALUES ('key_format', key_format, 'json, text, integer, none'), ('value_format', value_format, 'json, debezium'),
                   ('time_unit', time_unit, 'seconds, milliseconds, microseconds, nanoseconds, adaptive, adaptive_time_microseconds'),
                   ('decimal_format', decimal_format, 'text, base64')
            UNION ALL
            SELECT format('the format of column "%s"', f.key), coalesce(f.value, 'null'),
                   'days, seconds, milliseconds, microseconds, nanoseconds, text, hex, base64, base64:SCALE'
              FROM jsonb_each_text(column_formats) f WHERE f.value ~ '^base64:-?[0-9]{1,4}$' IS NOT TRUE) o(name, value, choices)
     WHERE o.value <> ALL (string_to_array(replace(o.choices, ', base64:SCALE', ''), ', ')) LIMIT 1;
    IF FOUND THEN
        RAISE EXCEPTION '% must be one of %, not "%"', invalid.name, invalid.choices, invalid.value USING ERRCODE = 'invalid_parameter_value';
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_check_columns("table", mapped || ARRAY(SELECT jsonb_object_keys(column_formats)));
    SELECT string_agg(p, ', ') INTO missing FROM unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) p
     WHERE NOT has_table_privilege("table", p) AND (p = 'INSERT' OR EXISTS (SELECT FROM pg_index i WHERE i.indrelid = "table" AND i.indisprimary));
    IF missing IS NOT NULL THEN
        RAISE EXCEPTION 'role "%" needs % on table %', current_user, missing, "table" USING ERRCODE = 'insufficient_privilege';
    END IF;
    connector := __SCHEMA__.__PREFIX___register_sink(current_user, "table", name, topic, jsonb_strip_nulls(jsonb_build_object(
        'dead_letter_topic', dead_letter_topic, 'key_column', key_column, 'value_column', value_column, 'headers_column', headers_column,
        'partition_column', partition_column, 'offset_column', offset_column, 'timestamp_column', timestamp_column, 'key_format', key_format,
        'value_format', value_format, 'time_unit', time_unit, 'decimal_format', decimal_format, 'column_formats', column_formats,
        'partial_updates', partial_updates)));
    PERFORM __SCHEMA__.__PREFIX___kafka_create_creator_function(connector, search_path);
    PERFORM __SCHEMA__.__PREFIX___register_sink(current_user);
    RETURN connector.name;
END
$$;

-- Earlier releases had no formats.
SELECT __SCHEMA__.__PREFIX___kafka_replace_function('sink', 'text, regclass' || repeat(', text', 9), 'text, regclass' || repeat(', text', 13) || ', jsonb, boolean');
SELECT __SCHEMA__.__PREFIX___kafka_drop_replaced('sink_v1(text, regclass' || repeat(', text', 9) || ')', NULL);

-- step: locking a connector for a command
-- Waits for the batch in progress, and keeps batches that were read earlier from committing.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_lock_connector(connector_name text)
RETURNS __SCHEMA__.__PREFIX___kafka_connector
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    connector __SCHEMA__.__PREFIX___kafka_connector;
BEGIN
    SELECT * INTO connector FROM __SCHEMA__.__PREFIX___kafka_connector c WHERE c.name = connector_name;
    IF NOT FOUND THEN
        RAISE EXCEPTION 'connector "%" does not exist', connector_name USING ERRCODE = 'undefined_object', HINT = 'The view __PREFIX___connectors lists the names.';
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_authorize_connector(connector), __SCHEMA__.__PREFIX___kafka_authorize(NULL, connector.topic);
    UPDATE __SCHEMA__.__PREFIX___kafka_connector c SET version = DEFAULT WHERE c.id = connector.id RETURNING c.* INTO connector;
    RETURN connector;
END
$$;

-- step: pause_connector
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___pause_connector(name text)
RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {NO_JIT} AS $$
DECLARE
    connector CONSTANT __SCHEMA__.__PREFIX___kafka_connector := __SCHEMA__.__PREFIX___kafka_lock_connector(name);
BEGIN
    UPDATE __SCHEMA__.__PREFIX___kafka_connector c SET is_paused = true WHERE c.id = connector.id;
    RETURN NOT connector.is_paused;
END
$$;

-- step: resume_connector
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___resume_connector(name text, skip_failed boolean DEFAULT false)
RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {NO_JIT} AS $$
DECLARE
    connector CONSTANT __SCHEMA__.__PREFIX___kafka_connector := __SCHEMA__.__PREFIX___kafka_lock_connector(name);
    is_skipped boolean;
BEGIN
    IF skip_failed THEN
        DELETE FROM __SCHEMA__.__PREFIX___kafka_change s WHERE s.connector_id = connector.id AND s.error IS NOT NULL;
        is_skipped := FOUND;
        UPDATE __SCHEMA__.__PREFIX___consumer_offset o SET offset_value = o.offset_value + 1
         WHERE o.consumer_group = connector.name AND o.topic_id = connector.topic_id AND o.offset_value = (connector.stopped_at->>o.partition_id::text)::bigint;
        UPDATE __SCHEMA__.__PREFIX___kafka_connector c SET differences = c.differences || '{"skipped": "failed changes or records were skipped"}'
         WHERE c.id = connector.id AND (is_skipped OR connector.stopped_at <> '{}'
               AND EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_connector s WHERE s.kind = 'capture' AND s.topic = c.topic));
    END IF;
    -- A partition count of 0 lets the sink create offsets that were deleted.
    UPDATE __SCHEMA__.__PREFIX___kafka_connector c SET is_paused = false, error = NULL, warning = NULL, stopped_at = NULL, partition_count = 0 WHERE c.id = connector.id;
    -- A call with another purpose does not dismiss the differences.
    IF NOT connector.is_paused AND skip_failed IS NOT TRUE THEN
        UPDATE __SCHEMA__.__PREFIX___kafka_connector c SET differences = '{}', state = c.state - 'stale_columns' WHERE c.id = connector.id;
    END IF;
    RETURN connector.is_paused;
END
$$;

-- step: resync
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___resync(name text, dry_run boolean DEFAULT false)
RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {NO_JIT} AS $$
DECLARE
    connector CONSTANT __SCHEMA__.__PREFIX___kafka_connector := __SCHEMA__.__PREFIX___kafka_lock_connector(name);
    captures  CONSTANT __SCHEMA__.__PREFIX___kafka_connector[] := ARRAY(SELECT c FROM __SCHEMA__.__PREFIX___kafka_connector c WHERE c.kind = 'capture' AND c.topic = connector.topic);
    capture   CONSTANT __SCHEMA__.__PREFIX___kafka_connector := captures[1];
    problem   text;
BEGIN
    IF dry_run IS NULL THEN
        RAISE EXCEPTION 'dry_run must not be NULL' USING ERRCODE = 'null_value_not_allowed';
    ELSIF capture.id IS NOT NULL THEN
        -- A sink is compared with the captured table, which can have rows that were never published.
        PERFORM __SCHEMA__.__PREFIX___kafka_authorize_connector(capture);
    END IF;
    problem := CASE
        WHEN connector.is_paused THEN 'it is paused; resume it first'
        WHEN capture.id IS NULL OR capture.is_removed THEN 'its topic has no capture; to write the records again, reset the offsets of its group'
        WHEN cardinality(captures) > 1 THEN 'its topic has several captures, and the records do not show which keys belong to each'
        WHEN __SCHEMA__.__PREFIX___kafka_table_state(capture.id)->'key' = '[]' THEN 'the captured table has no primary key, or a deferrable one'
        WHEN connector.options ?| '{key_column, value_column}' OR (SELECT s.key IS NULL FROM __SCHEMA__.__PREFIX___kafka_sink_table s WHERE s.id = connector.id)
            THEN 'its table is not a copy with the primary key of the captured table'
        ELSE (SELECT 'the capture has failed: ' || c.error FROM __SCHEMA__.__PREFIX___connectors c WHERE c.name = capture.name) END;
    IF problem IS NOT NULL THEN
        RAISE EXCEPTION 'cannot resync connector "%": %', name, problem USING ERRCODE = 'invalid_parameter_value';
    END IF;
    UPDATE __SCHEMA__.__PREFIX___kafka_connector c
       SET resync = jsonb_build_object('dry_run', dry_run, 'phase', 'waiting', 'started_at', clock_timestamp()), resync_position = jsonb_build_object('capture', capture.id)
     WHERE c.id = connector.id;
    RAISE NOTICE 'a gateway runs the resync; the column resync of the view __PREFIX___connectors shows its progress and result';
END
$$;

-- step: remove_connector
-- Returns false if a gateway has yet to publish the last changes, after which it calls this function again.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___remove_connector(name text, discard_backlog boolean DEFAULT false)
RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {NO_JIT}
SET client_min_messages = warning
AS $$
DECLARE
    connector CONSTANT __SCHEMA__.__PREFIX___kafka_connector := __SCHEMA__.__PREFIX___kafka_lock_connector(name);
    home      CONSTANT text := __SCHEMA__.__PREFIX___kafka_connector_schema();
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_require_ddl('remove a connector');
    -- The owner of the schema can drop any function in it. Dropping the triggers waits for the table's writers.
    EXECUTE format('DROP FUNCTION IF EXISTS %1$I.__PREFIX___stage_%2$s, %1$I.__PREFIX___trigger_%2$s, %1$I.__PREFIX___lastval_%2$s CASCADE', home, connector.id);
    -- An older snapshot may not show the last changes.
    IF connector.kind = 'capture' AND discard_backlog IS NOT TRUE AND (current_setting('transaction_isolation') IN ('repeatable read', 'serializable')
            OR EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_change s WHERE s.connector_id = connector.id)) THEN
        UPDATE __SCHEMA__.__PREFIX___kafka_connector c SET is_removed = true, is_paused = false, snapshot_position = NULL, resync = NULL, resync_position = NULL WHERE c.id = connector.id;
        RETURN false;
    END IF;
    EXECUTE format('DROP FUNCTION IF EXISTS %I.__PREFIX___run_%s(jsonb)', home, connector.id);
    DELETE FROM __SCHEMA__.__PREFIX___kafka_change s WHERE s.connector_id = connector.id;
    DELETE FROM __SCHEMA__.__PREFIX___kafka_resync_key k WHERE k.connector_id = connector.id;
    DELETE FROM __SCHEMA__.__PREFIX___consumer_offset o WHERE o.consumer_group = connector.name AND o.topic_id = connector.topic_id;
    DELETE FROM __SCHEMA__.__PREFIX___consumer_registration r WHERE r.consumer_group = connector.name AND r.topic_id = connector.topic_id;
    DELETE FROM __SCHEMA__.__PREFIX___kafka_connector c WHERE c.id = connector.id;
    RETURN true;
END
$$;

-- The privileged parts of creating a capture or a sink (connectors.md section 5).

-- step: whether the caller may change a connector
-- For SECURITY DEFINER functions. Gateways, the connector's role and the owner of a captured table may.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_authorize_connector(connector __SCHEMA__.__PREFIX___kafka_connector)
RETURNS void
LANGUAGE plpgsql STABLE AS $$
DECLARE
    caller CONSTANT name := coalesce(nullif(current_setting('role'), 'none'), session_user);
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_reject_nested_command();
    IF NOT has_table_privilege(caller, '__SCHEMA__.__PREFIX___kafka_connector'::regclass, 'UPDATE') AND NOT EXISTS (
            SELECT FROM __SCHEMA__.__PREFIX___kafka_connector_access a LEFT JOIN pg_class t ON t.oid = connector.table_id AND t.oid = a.table_id
             WHERE a.id = connector.id AND (pg_has_role(caller, a.role_id, 'USAGE') OR pg_has_role(caller, t.relowner, 'USAGE'))) THEN
        RAISE EXCEPTION 'role "%" may not change connector "%"', caller, connector.name USING ERRCODE = 'insufficient_privilege',
            HINT = 'Use the role that created it.';
    END IF;
END
$$;

-- step: rejecting a cycle
-- The nodes are topics and tables. A partition counts as its partitioned table.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_reject_cycle(connector_id bigint)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    cycle text[];
BEGIN
    WITH RECURSIVE nodes AS MATERIALIZED (
        SELECT c.id, c.name, c.kind, 'topic ' || c.topic AS topic, 'topic ' || (c.options->>'dead_letter_topic') AS dead_letters,
               coalesce(pg_partition_root(a.table_id)::oid, a.table_id)::text AS relation
          FROM __SCHEMA__.__PREFIX___kafka_connector c JOIN __SCHEMA__.__PREFIX___kafka_connector_access a ON a.id = c.id WHERE NOT c.is_removed
    ), edges(id, name, source, target) AS MATERIALIZED (
        SELECT n.id, n.name, n.relation, n.topic FROM nodes n WHERE n.kind = 'capture'
        UNION ALL SELECT n.id, n.name, n.topic, unnest(ARRAY[n.relation, n.dead_letters]) FROM nodes n WHERE n.kind = 'sink'
    ), paths(start, node, names) AS (
        SELECT e.source, e.target, ARRAY[e.name] FROM edges e WHERE e.id = connector_id
        UNION ALL SELECT p.start, e.target, p.names || e.name FROM paths p JOIN edges e ON e.source = p.node AND e.name <> ALL (p.names)
    )
    SELECT p.names INTO cycle FROM paths p WHERE p.node = p.start LIMIT 1;
    IF FOUND THEN
        RAISE EXCEPTION 'the connector would create a cycle: %', array_to_string(cycle, ', ') USING ERRCODE = 'invalid_recursion';
    END IF;
END
$$;

-- step: letting the creator add its function
-- is_open is false when it has done so. No other role is granted USAGE on the schema.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_open_connector_schema(creator name, is_open boolean)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    home CONSTANT text := __SCHEMA__.__PREFIX___kafka_connector_schema();
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_reject_nested_command();
    IF pg_has_role(session_user, creator, 'MEMBER') IS NOT TRUE THEN
        RAISE EXCEPTION 'session user "%" is not a member of role "%"', session_user, creator USING ERRCODE = 'insufficient_privilege';
    END IF;
    -- No topic has the ID 0, and partition 0 is the outbox's.
    PERFORM pg_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_lock_key(0, 1));
    PERFORM __SCHEMA__.__PREFIX___kafka_require_ddl('create or change a connector');
    IF to_regnamespace(quote_ident(home)) IS NULL AND has_database_privilege(current_database(), 'CREATE') THEN
        EXECUTE format('CREATE SCHEMA %I', home);
    END IF;
    IF NOT EXISTS (SELECT FROM pg_namespace n WHERE n.nspname = home AND pg_get_userbyid(n.nspowner) = current_user) THEN
        RAISE EXCEPTION 'connectors need a schema "%" that belongs to role "%"', home, current_user USING ERRCODE = 'invalid_schema_name',
            HINT = format('As an administrator, run CREATE SCHEMA %I AUTHORIZATION %I.', home, current_user);
    ELSIF creator <> current_user THEN
        EXECUTE format(CASE WHEN is_open THEN 'GRANT USAGE, CREATE ON SCHEMA %I TO %I' ELSE 'REVOKE USAGE, CREATE ON SCHEMA %I FROM %I' END, home, creator);
    END IF;
END
$$;

-- step: storing a connector
-- Returns its row, in which snapshot_rows is NULL unless an earlier call has started a snapshot. The creator's function is dropped,
-- for the creator to create it again.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_store_connector(kind text, name text, relation regclass, topic text, options jsonb)
RETURNS __SCHEMA__.__PREFIX___kafka_connector
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    target record;
    stored __SCHEMA__.__PREFIX___kafka_connector;
    used   record;
BEGIN
    SELECT n.nspname::text, c.relname::text, c.relkind, c.relpersistence, c.oid < 16384 AS is_system INTO target
      FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = relation;
    IF target.relkind IN ('r', 'p') IS NOT TRUE OR target.relpersistence = 't' OR target.is_system THEN
        RAISE EXCEPTION '% is not an ordinary or partitioned table', relation USING ERRCODE = 'wrong_object_type';
    -- The second name finds the tables of any installation in the database.
    ELSIF EXISTS (SELECT FROM pg_class r JOIN pg_class m ON m.relnamespace = r.relnamespace AND m.relname LIKE '%\_kafka\_migration'
                   WHERE r.oid = coalesce(pg_partition_root(relation), relation) AND starts_with(r.relname, left(m.relname, -length('kafka_migration')))
                     AND substr(r.relname, length(m.relname) - length('kafka_migration') + 1)
                         ~ '^(kafka_|(message|message_group_lease|topic|consumer_offset|consumer_registration|content_type)$)') THEN
        RAISE EXCEPTION 'table % belongs to the gateway and cannot have a connector', relation USING ERRCODE = 'wrong_object_type';
    ELSIF EXISTS (SELECT FROM pg_index i WHERE i.indrelid = relation AND i.indisprimary AND NOT i.indimmediate) THEN
        RAISE EXCEPTION 'the primary key of table % is deferrable, so it does not identify a row at all times', relation USING ERRCODE = 'feature_not_supported';
    ELSIF octet_length(name) NOT BETWEEN 1 AND 400 OR name ~ '[[:cntrl:]]|\\' THEN
        RAISE EXCEPTION 'name must have 1 to 400 bytes, and no backslash or control character' USING ERRCODE = 'invalid_parameter_value';
    END IF;
    SELECT c.* INTO stored FROM __SCHEMA__.__PREFIX___kafka_connector c JOIN __SCHEMA__.__PREFIX___kafka_connector_access a ON a.id = c.id
     WHERE c.kind = $1 AND c.topic = $4 AND (a.table_id = relation OR a.table_id IS NULL
           AND EXISTS (SELECT FROM pg_trigger g WHERE g.tgrelid = relation AND g.tgname = format('0___PREFIX___capture_%s_insert', c.id)));
    IF stored.name <> name THEN
        RAISE EXCEPTION 'connector "%" already connects table % and topic "%"', stored.name, relation, topic USING ERRCODE = 'duplicate_object';
    END IF;
    name := coalesce(name, stored.name, regexp_replace(CASE kind WHEN 'capture' THEN format('%s.%s-to-%s', target.nspname, target.relname, topic)
                                                       ELSE format('%s-to-%s.%s', topic, target.nspname, target.relname) END, '[[:cntrl:]]|\\', '_', 'g'));
    SELECT c.* INTO stored FROM __SCHEMA__.__PREFIX___kafka_connector c WHERE c.name = $2 FOR UPDATE;
    IF FOUND THEN
        SELECT a.table_id, a.table_name INTO used FROM __SCHEMA__.__PREFIX___kafka_connector_access a WHERE a.id = stored.id;
        -- A capture continues with a table that has replaced a dropped one.
        IF stored.kind <> kind OR stored.topic <> topic OR coalesce(used.table_id <> relation, kind = 'sink') THEN
            RAISE EXCEPTION 'connector "%" already exists for table % and topic "%"', name, used.table_name, stored.topic
                USING ERRCODE = 'duplicate_object', HINT = 'Remove it with __PREFIX___remove_connector, or pass another name.';
        END IF;
        PERFORM __SCHEMA__.__PREFIX___kafka_authorize_connector(stored);
        UPDATE __SCHEMA__.__PREFIX___kafka_connector c
           SET table_id = CASE $1 WHEN 'capture' THEN relation END, table_schema = target.nspname, table_name = target.relname, options = $5,
               version = DEFAULT, is_removed = false, error = NULL, warning = NULL, state = c.state - 'key_meaning', differences = c.differences - 'assumption'
         WHERE c.id = stored.id RETURNING c.* INTO stored;
        IF to_regprocedure(format('%I.__PREFIX___run_%s(jsonb)', __SCHEMA__.__PREFIX___kafka_connector_schema(), stored.id)) IS NOT NULL THEN
            EXECUTE format('DROP FUNCTION %I.__PREFIX___run_%s(jsonb)', __SCHEMA__.__PREFIX___kafka_connector_schema(), stored.id);
        END IF;
    ELSE
        -- The ID is from the clock, so that one that a restore has lost is not used again.
        INSERT INTO __SCHEMA__.__PREFIX___kafka_connector AS c (id, name, kind, topic, table_id, table_schema, table_name, options)
        SELECT greatest(max(e.id) + 1, ((extract(epoch FROM clock_timestamp()) - 1735689600) * 1000)::bigint), $2, $1, $4,
               CASE $1 WHEN 'capture' THEN relation END, target.nspname, target.relname, $5
          FROM __SCHEMA__.__PREFIX___kafka_connector e RETURNING c.* INTO stored;
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_reject_cycle(stored.id);
    RETURN stored;
END
$$;

-- step: the topic of a capture
-- Returns whether it has had records. A new topic for a table with a key is compacted after the usual retention.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_prepare_capture_topic(topic text, partitions int, has_key boolean)
RETURNS boolean
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    defaults  CONSTANT jsonb := __SCHEMA__.__PREFIX___kafka_topic_defaults();
    retention CONSTANT bigint := coalesce(defaults->>'retention.ms',
        (SELECT c.configs->>'retention.ms' FROM __SCHEMA__.__PREFIX___kafka_config c WHERE c.resource_type = 'topic-static'), '{DEFAULT_RETENTION_MS}');
    target    __SCHEMA__.__PREFIX___topic;
    is_used   boolean;
BEGIN
    PERFORM __SCHEMA__.__PREFIX___create_topic(topic, partitions, '{"pgqueue.partitioner": "murmur2"}'::jsonb || CASE
        WHEN has_key AND retention >= 0 THEN jsonb_build_object('cleanup.policy', 'compact', 'min.compaction.lag.ms', retention) ELSE '{}' END);
    SELECT * INTO target FROM __SCHEMA__.__PREFIX___topic t WHERE t.topic_name = topic;
    is_used := EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_log_bounds b WHERE b.topic_id = target.id AND b.next_seq > 1)
        OR EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c WHERE c.topic_id = target.id);
    IF target.kafka_config->>'pgqueue.partitioner' IS NOT NULL THEN
        RETURN is_used;
    END IF;
    -- Debezium's partitioner applies to an unused topic. Otherwise the stored keys show which one their producers use.
    IF NOT is_used OR (
            SELECT count(*) FILTER (WHERE __SCHEMA__.__PREFIX___kafka_choose_partition(m.routing_key, 'murmur2', target.partition_count, NULL) = p)
                 > count(*) FILTER (WHERE __SCHEMA__.__PREFIX___kafka_choose_partition(m.routing_key, 'crc32', target.partition_count, NULL) = p)
              FROM generate_series(0, least(target.partition_count, 10) - 1) p, LATERAL (
                   SELECT m.routing_key, m.kafka_flags FROM __SCHEMA__.__PREFIX___message m WHERE m.topic_id = target.id AND m.partition_id = p ORDER BY m.enqueue_seq DESC LIMIT 20) m
             WHERE coalesce(m.kafka_flags, 0) & {FLAG_NULL_KEY|FLAG_BINARY_KEY|FLAG_BATCH} = 0) THEN
        UPDATE __SCHEMA__.__PREFIX___topic t SET kafka_config = t.kafka_config || '{"pgqueue.partitioner": "murmur2"}' WHERE t.id = target.id;
    END IF;
    RETURN is_used;
END
$$;

-- step: registering a capture
-- A role needs EXECUTE on this function to call capture. Without a table, it closes the schema again. needs_triggers is true if the
-- caller must create the triggers, and needs_rows if it must also stage the rows of a table without a primary key.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___register_capture(creator name, relation regclass DEFAULT NULL, name text DEFAULT NULL, topic text DEFAULT NULL,
    options jsonb DEFAULT NULL, OUT connector __SCHEMA__.__PREFIX___kafka_connector, OUT needs_triggers boolean, OUT needs_rows boolean)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {NO_JIT}
SET client_min_messages = warning
AS $$
DECLARE
    missed CONSTANT bigint := (SELECT s.last_value FROM __SCHEMA__.__PREFIX___kafka_missed_change_seq s);
    layout jsonb;
    denial text;
    orphan bigint;
    is_reused boolean;
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_open_connector_schema(creator, relation IS NOT NULL);
    IF relation IS NULL THEN
        -- The triggers of a new capture exist now.
        UPDATE __SCHEMA__.__PREFIX___kafka_connector c SET state = c.state || jsonb_build_object('table', __SCHEMA__.__PREFIX___kafka_table_state(c.id)) WHERE c.state->'table' = 'null';
        RETURN;
    END IF;
    SELECT CASE WHEN NOT pg_has_role(creator, t.relowner, 'USAGE') THEN 'it does not own the table'
                WHEN NOT has_table_privilege(creator, t.oid, 'SELECT') THEN 'it may not read the table'
                WHEN t.relrowsecurity AND t.relforcerowsecurity AND NOT (r.rolsuper OR r.rolbypassrls) THEN 'row-level security may hide rows from it' END
      INTO denial FROM pg_class t, pg_roles r WHERE t.oid = relation AND r.rolname = creator;
    IF denial IS NOT NULL THEN
        RAISE EXCEPTION 'role "%" cannot capture table %: %', creator, relation, denial USING ERRCODE = 'insufficient_privilege';
    ELSIF EXISTS (SELECT FROM pg_inherits i JOIN pg_class t ON t.oid = i.inhparent WHERE t.oid = relation AND t.relkind = 'r') THEN
        RAISE EXCEPTION 'table % has child tables by inheritance, whose changes its triggers would not see', relation
            USING ERRCODE = 'feature_not_supported', HINT = 'Capture each child table.';
    END IF;
    -- The triggers that a schema-only dump has left on the table.
    FOR orphan IN SELECT f.id FROM __SCHEMA__.__PREFIX___kafka_capture_function f WHERE f.table_id = relation AND NOT f.is_registered LOOP
        EXECUTE format('DROP FUNCTION IF EXISTS %1$I.__PREFIX___stage_%2$s, %1$I.__PREFIX___trigger_%2$s, %1$I.__PREFIX___lastval_%2$s, %1$I.__PREFIX___run_%2$s CASCADE',
            __SCHEMA__.__PREFIX___kafka_connector_schema(), orphan);
    END LOOP;
    layout := __SCHEMA__.__PREFIX___kafka_layout_of_table(relation);
    is_reused := __SCHEMA__.__PREFIX___kafka_prepare_capture_topic(topic, (options->>'partitions')::int, layout->'key' <> '[]')
        AND NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_connector c WHERE c.kind = 'capture' AND c.topic = $4);
    connector := __SCHEMA__.__PREFIX___kafka_store_connector('capture', name, relation, topic, options - 'partitions');
    IF connector.created_at = now() THEN
        UPDATE __SCHEMA__.__PREFIX___kafka_connector c
           SET state = jsonb_build_object('table', NULL, 'start', CASE WHEN $5->'snapshot' = 'false' THEN -1 ELSE (
                   SELECT sum(b.log_start_seq - 1) FROM __SCHEMA__.__PREFIX___topic t JOIN __SCHEMA__.__PREFIX___kafka_log_bounds b ON b.topic_id = t.id WHERE t.topic_name = $4) END),
               differences = CASE WHEN is_reused AND layout->'key' <> '[]'
                   THEN '{"topic": "the topic has records from before the capture, which can be outdated"}' ELSE c.differences END
         WHERE c.id = connector.id;
    END IF;
    IF layout->'key' = '[]' AND (SELECT (__SCHEMA__.__PREFIX___kafka_topic_defaults() || t.kafka_config)->>'cleanup.policy' LIKE '%compact%' FROM __SCHEMA__.__PREFIX___topic t WHERE t.topic_name = topic) THEN
        RAISE EXCEPTION 'topic "%" is compacted, but table % has no primary key', topic, relation USING ERRCODE = 'invalid_parameter_value';
    END IF;
    INSERT INTO __SCHEMA__.__PREFIX___kafka_table_layout VALUES (__SCHEMA__.__PREFIX___kafka_layout_hash(layout::text), layout) ON CONFLICT DO NOTHING;

    needs_triggers := EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_broken_capture b WHERE b.id = connector.id) OR connector.missed_change <> missed;
    needs_rows := false;
    UPDATE __SCHEMA__.__PREFIX___kafka_connector c SET missed_change = missed WHERE c.id = connector.id;
    -- A restore of the gateway's schema alone drops the triggers, and takes the topic back behind its sinks' tables.
    UPDATE __SCHEMA__.__PREFIX___kafka_connector c SET differences = c.differences || '{"topic": "the topic lacks the changes from the time without triggers"}'
     WHERE c.id = connector.id AND c.records > 0 AND __SCHEMA__.__PREFIX___kafka_table_state(c.id)->'members'->relation::oid::text->'triggers' = 'null' AND needs_triggers;
    -- Changes may have been missed while the triggers were not in place.
    IF options->'snapshot' = 'false' THEN
        UPDATE __SCHEMA__.__PREFIX___kafka_connector c SET snapshot_position = NULL WHERE c.id = connector.id;
    ELSIF needs_triggers OR connector.snapshot_rows IS NULL THEN
        needs_rows := layout->'key' = '[]';
        -- The caller has locked the table, so later changes of it have higher IDs.
        UPDATE __SCHEMA__.__PREFIX___kafka_connector c SET snapshot_rows = 0, snapshot_position = CASE WHEN NOT needs_rows
                   THEN jsonb_build_object('last_earlier_change', pg_sequence_last_value('__SCHEMA__.__PREFIX___kafka_change_id_seq')) END
         WHERE c.id = connector.id;
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_create_stage_functions(connector.id);
    needs_triggers := needs_triggers OR EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_capture_function f WHERE f.id = connector.id AND f.outdated_table IS NOT NULL);
END
$$;

-- step: checking the table of a sink
-- An existing sink continues with a warning.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_check_sink_table(connector __SCHEMA__.__PREFIX___kafka_connector, relation regclass)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    problem text;
BEGIN
    SELECT CASE WHEN k.indisexclusion THEN 'its primary key is WITHOUT OVERLAPS'
                WHEN EXISTS (SELECT FROM pg_index i WHERE i.indrelid = relation AND i.indisunique AND NOT i.indimmediate AND i.indkey = k.indkey)
                    THEN 'a deferrable unique constraint has the columns of its primary key'
                WHEN EXISTS (SELECT FROM pg_rewrite r WHERE r.ev_class = relation AND r.ev_type IN ('2', '3') AND r.ev_enabled <> 'D')
                    THEN 'it has an INSERT or UPDATE rule' END
      INTO problem FROM pg_index k WHERE k.indrelid = relation AND k.indisprimary;
    IF problem IS NOT NULL THEN
        RAISE EXCEPTION 'a sink cannot upsert into table %, because %', relation, problem USING ERRCODE = 'feature_not_supported';
    END IF;
    SELECT min(k.description) INTO problem FROM __SCHEMA__.__PREFIX___kafka_sink_constraint k WHERE k.id = connector.id AND k.can_lose_rows AND connector.topic_id IS NULL;
    IF problem IS NOT NULL THEN
        RAISE EXCEPTION 'a sink into table % can lose rows through the action of %', relation, problem USING ERRCODE = 'feature_not_supported',
            DETAIL = 'Partitions and sinks advance independently, and a changed key is deleted and inserted.',
            HINT = 'Drop the constraint, or remove its CASCADE, SET NULL or SET DEFAULT action.';
    END IF;
    IF connector.options->'partial_updates' IS DISTINCT FROM 'true' AND (SELECT s.key IS NOT NULL FROM __SCHEMA__.__PREFIX___kafka_sink_table s WHERE s.id = connector.id) THEN
        RAISE NOTICE 'an update resets each column that its record omits%', CASE WHEN connector.options ? 'partial_updates' THEN '' ELSE ', if earlier records have filled it' END
            USING HINT = 'Pass partial_updates => true to keep such values.';
    END IF;
END
$$;

-- step: the state of a new sink
-- A capture's start is the sum of the log start offsets when its topic last had every row, or -1 without a snapshot.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_start_sink(connector bigint, source __SCHEMA__.__PREFIX___topic)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    start    CONSTANT bigint := (SELECT sum(b.log_start_seq - 1) FROM __SCHEMA__.__PREFIX___kafka_log_bounds b WHERE b.topic_id = source.id);
    complete CONSTANT bigint := (SELECT min(greatest((c.state->'start')::bigint, 0)) FROM __SCHEMA__.__PREFIX___kafka_connector c WHERE c.kind = 'capture' AND c.topic = source.topic_name);
BEGIN
    UPDATE __SCHEMA__.__PREFIX___kafka_connector c
       SET state = jsonb_build_object('start', start, 'partitions', source.partition_count),
           differences = CASE WHEN start > coalesce(complete, (SELECT 0 FROM __SCHEMA__.__PREFIX___kafka_sink_table s WHERE s.id = connector AND s.key IS NOT NULL))
               THEN '{"expired": "the earliest records of the topic had been deleted when the sink was created, so rows can be missing"}' ELSE c.differences END
     WHERE c.id = connector;
END
$$;

-- step: registering a sink
-- A role needs EXECUTE on this function to call sink. Without a table, it closes the schema again.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___register_sink(creator name, relation regclass DEFAULT NULL, name text DEFAULT NULL, topic text DEFAULT NULL, options jsonb DEFAULT NULL)
RETURNS __SCHEMA__.__PREFIX___kafka_connector
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {NO_JIT} AS $$
DECLARE
    source    __SCHEMA__.__PREFIX___topic;
    connector __SCHEMA__.__PREFIX___kafka_connector;
    problem   text;
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_open_connector_schema(creator, relation IS NOT NULL);
    IF relation IS NULL THEN
        RETURN NULL;
    END IF;
    SELECT * INTO source FROM __SCHEMA__.__PREFIX___topic t WHERE t.topic_name = topic AND t.kafka_deleted_at IS NULL;
    IF NOT FOUND THEN
        RAISE EXCEPTION 'topic "%" does not exist', topic USING ERRCODE = 'undefined_object', HINT = 'Create the topic first, for example with __PREFIX___create_topic.';
    END IF;
    connector := __SCHEMA__.__PREFIX___kafka_store_connector('sink', name, relation, topic, options);
    PERFORM __SCHEMA__.__PREFIX___kafka_authorize(connector.name, topic);
    IF EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.consumer_group = connector.name)
        OR EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_group g WHERE g.group_id = connector.name AND g.has_members) THEN
        RAISE EXCEPTION 'group "%" is in use by other consumers', connector.name USING ERRCODE = 'object_in_use', HINT = 'Pass another name.';
    ELSIF options ? 'dead_letter_topic' THEN
        PERFORM __SCHEMA__.__PREFIX___create_topic(options->>'dead_letter_topic');
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_check_sink_table(connector, relation);
    IF connector.topic_id IS NULL THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_start_sink(connector.id, source);
    END IF;
    INSERT INTO __SCHEMA__.__PREFIX___consumer_offset (consumer_group, topic_id, partition_id, offset_value)
    SELECT connector.name, source.id, b.partition_id, b.log_start_seq - 1 FROM __SCHEMA__.__PREFIX___kafka_log_bounds b WHERE b.topic_id = source.id ON CONFLICT DO NOTHING;
    -- A manual registration (storage.md D10): aggressive retention waits for it, and nothing advances its offsets.
    INSERT INTO __SCHEMA__.__PREFIX___consumer_registration (consumer_group, topic_id, kafka_heartbeat_at) VALUES (connector.name, source.id, now() + interval '1 microsecond')
    ON CONFLICT (consumer_group, topic_id) DO UPDATE SET last_heartbeat_at = now(), kafka_heartbeat_at = excluded.kafka_heartbeat_at;
    UPDATE __SCHEMA__.__PREFIX___kafka_connector c SET topic_id = source.id, partition_count = source.partition_count WHERE c.id = connector.id;
    FOR problem IN SELECT c.warning FROM __SCHEMA__.__PREFIX___connectors c WHERE c.name = connector.name AND c.warning IS NOT NULL LOOP
        RAISE WARNING '%', problem;
    END LOOP;
    RETURN connector;
END
$$;

-- step: creating the function that the caller owns
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_create_creator_function(connector __SCHEMA__.__PREFIX___kafka_connector, path text)
RETURNS void
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    signature CONSTANT text := format('%I.__PREFIX___run_%s(pg_catalog.jsonb)', __SCHEMA__.__PREFIX___kafka_connector_schema(), connector.id);
    creation  CONSTANT text := format('CREATE FUNCTION %s RETURNS pg_catalog.text[] LANGUAGE plpgsql SECURITY DEFINER SET search_path FROM CURRENT AS %L; '
                                      'GRANT EXECUTE ON FUNCTION %1$s TO PUBLIC', signature, __SCHEMA__.__PREFIX___kafka_creator_function_body(connector));
BEGIN
    PERFORM set_config('search_path', concat_ws(', ', nullif(nullif(btrim(path), ''), '""'), 'pg_temp'), true);
    EXECUTE creation;
END
$$;

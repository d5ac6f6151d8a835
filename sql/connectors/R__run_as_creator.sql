-- Reads snapshots and writes sinks with the privileges of the role that created the connector (connectors.md section 5).

-- step: a row that can be sent as UTF-8
-- Replaces the characters that cannot, and leaves the other fields unchanged so that the key is still known.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_convertible_row(content text)
RETURNS text
LANGUAGE plpgsql STABLE STRICT
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    PERFORM convert_to(content, 'UTF8');
    RETURN content;
EXCEPTION WHEN character_not_in_repertoire OR untranslatable_character THEN
    IF strpos(content, ',') = 0 THEN
        RETURN regexp_replace(content, '[^[:ascii:]]', '?', 'g');
    END IF;
    RETURN (SELECT string_agg(__SCHEMA__.__PREFIX___kafka_convertible_row(f.part), ',' ORDER BY f.number) FROM string_to_table(content, ',') WITH ORDINALITY f(part, number));
END
$$;

-- step: the next chunk of a snapshot
-- request has the table's OID and the position. Returns the layout, the next position or NULL after the last chunk, and the rows.
-- A row that exceeds max_row_bytes is cut off and preceded by an exclamation mark. Without statistics, the planner would sort the
-- rest of the table for each chunk. connector is NULL for the table of a sink.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_read_chunk(connector bigint, request jsonb)
RETURNS text[]
LANGUAGE plpgsql VOLATILE {NO_JIT}
SET row_security = off
SET enable_sort = off
SET lock_timeout = '200ms'
SET DateStyle = 'ISO'
SET IntervalStyle = 'iso_8601'
SET TimeZone = 'UTC'
SET bytea_output = 'hex'
SET extra_float_digits = 3
SET lc_monetary = 'C'
AS $$
DECLARE
    is_utf8  CONSTANT boolean := getdatabaseencoding() = 'UTF8';
    source   text;
    key      record;
    position jsonb := request->'position';
    layout   text;
    is_done  boolean := true;
    bytes    bigint := 0;
    last_key text[];
    content  text;
    row_key  text[];
    rows     text[] := '{}';
BEGIN
    SELECT CASE c.relkind WHEN 'p' THEN '' ELSE 'ONLY ' END || c.oid::regclass INTO source FROM pg_class c
     WHERE c.oid = (request->>'table')::oid AND (connector IS NULL
           OR EXISTS (SELECT FROM pg_trigger t WHERE t.tgrelid = c.oid AND t.tgname = format('0___PREFIX___capture_%s_insert', connector)));
    IF NOT FOUND THEN
        RAISE EXCEPTION 'the table or its capture trigger does not exist' USING ERRCODE = 'undefined_table';
    END IF;
    -- Keeps the columns unchanged until the chunk is read.
    EXECUTE format('LOCK TABLE %s IN ACCESS SHARE MODE', source);
    layout := __SCHEMA__.__PREFIX___kafka_layout_of_table((request->>'table')::oid);
    SELECT string_agg(format('t.%I', a.attname), ', ' ORDER BY k.number) AS columns,
           string_agg(format('t.%I DESC', a.attname), ', ' ORDER BY k.number) AS reversed,
           string_agg(format('format(''%%s'', t.%I)', a.attname), ', ' ORDER BY k.number) AS texts,
           string_agg(format('(%%1$s->>%s)::%s', k.number - 1, replace(__SCHEMA__.__PREFIX___kafka_base_type(a.atttypid, a.atttypmod), '%', '%%')), ', ' ORDER BY k.number) AS bound,
           string_agg(concat_ws(' ', a.attname, format_type(a.atttypid, a.atttypmod), a.attcollation::regcollation), ', ' ORDER BY k.number) AS signature,
           string_agg(DISTINCT o.opcnamespace::regnamespace::text, ', ') AS operator_schemas
      INTO key
      FROM pg_index i CROSS JOIN LATERAL unnest(i.indkey::int2[], i.indclass::oid[]) WITH ORDINALITY k(attnum, class, number)
      JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = k.attnum JOIN pg_opclass o ON o.oid = k.class
     WHERE i.indrelid = (request->>'table')::oid AND i.indisprimary AND i.indimmediate;
    IF key.columns IS NULL THEN
        RAISE EXCEPTION 'the table no longer has a primary key' USING ERRCODE = 'object_not_in_prerequisite_state';
    END IF;
    -- The comparisons must be those of the index, also for a type such as citext.
    PERFORM set_config('search_path', format('pg_catalog, %s, pg_temp', key.operator_schemas), true);
    BEGIN
        EXECUTE format('SELECT %s, %s', format(key.bound, '$1'), format(key.bound, '$2')) USING position->'until', position->'after';
    EXCEPTION WHEN data_exception THEN
        -- For example, the label of an enum was renamed.
        position := position - 'key';
    END;
    -- Another key may sort differently, so the snapshot starts again. Rows above the highest key are published as inserts.
    IF position->>'key' IS DISTINCT FROM key.signature THEN
        EXECUTE format('SELECT ARRAY[%s] FROM %s t ORDER BY %s LIMIT 1', key.texts, source, key.reversed) INTO last_key;
        position := position - 'after' || jsonb_build_object('key', key.signature, 'until', last_key);
    END IF;
    FOR content, row_key IN EXECUTE format('SELECT textin(record_out(t.*)) AS content, ARRAY[%1$s] AS key FROM %2$s t WHERE (%3$s) <= (%4$s) %5$s ORDER BY %3$s LIMIT $3 + 1',
            key.texts, source, key.columns, format(key.bound, '$1'),
            CASE WHEN position ? 'after' THEN format('AND (%s) > (%s)', key.columns, format(key.bound, '$2')) END)
        USING position->'until', position->'after', (request->>'max_rows')::int
    LOOP
        is_done := cardinality(rows) < (request->>'max_rows')::int AND bytes < (request->>'max_bytes')::bigint;
        EXIT WHEN NOT is_done;
        bytes := bytes + octet_length(content);
        rows := rows || CASE WHEN octet_length(content) <= (request->>'max_row_bytes')::bigint AND (is_utf8 OR __SCHEMA__.__PREFIX___kafka_convertible_row(content) = content)
                             THEN content ELSE concat('!', __SCHEMA__.__PREFIX___kafka_convertible_row(left(content, {ROW_PREFIX_LENGTH}))) END;
        last_key := row_key;
    END LOOP;
    RETURN ARRAY[layout, CASE WHEN NOT is_done THEN (position || jsonb_build_object('after', last_key))::text END] || rows;
END
$$;

-- step: the select list that converts a row of a request
-- r.value is an array of texts. Values are cast without a length, because a cast truncates and an assignment rejects.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_row_casts(target regclass, columns jsonb)
RETURNS text
LANGUAGE plpgsql STABLE
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    RETURN (
        SELECT string_agg(format('(r.value->>%s)::%s AS %I', c.number - 1,
                   CASE b.type WHEN 'money' THEN 'numeric::money' WHEN 'timestamp without time zone' THEN 'timestamptz::timestamp' ELSE b.type END, c.name), ', ' ORDER BY c.number)
          FROM jsonb_array_elements_text(columns) WITH ORDINALITY c(name, number)
          LEFT JOIN pg_attribute a ON a.attrelid = target AND a.attname = c.name::name,
               LATERAL (SELECT regexp_replace(regexp_replace(coalesce(__SCHEMA__.__PREFIX___kafka_base_type(a.atttypid, -1), 'text'),
                           '^(character varying|character)\(\d+\)', 'text'), '^(bit varying|bit)\(\d+\)', 'varbit') AS type) b);
END
$$;

-- step: comparing rows with a table
-- request is that of kafka_write_rows. Returns missing, changed or NULL for each of its rows.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_compare_rows(target regclass, request jsonb)
RETURNS text[]
LANGUAGE plpgsql VOLATILE {NO_JIT}
SET row_security = off
SET lock_timeout = '200ms'
SET DateStyle = 'ISO, YMD'
SET TimeZone = 'UTC'
SET extra_float_digits = 3
SET array_nulls = on
AS $$
DECLARE
    matches  CONSTANT text := (SELECT string_agg(format('t.%1$I = v.%1$I', k), ' AND ') FROM jsonb_array_elements_text(request->'key') k);
    step     jsonb;
    differs  text;
    outcomes text[];
    result   text[] := '{}';
BEGIN
    -- The comparisons must be those of the index, as in kafka_read_chunk.
    PERFORM set_config('search_path', concat_ws(', ', 'pg_catalog', string_agg(DISTINCT o.opcnamespace::regnamespace::text, ', '), 'pg_temp'), true)
       FROM pg_index i JOIN pg_opclass o ON o.oid = ANY (i.indclass::oid[]) WHERE i.indrelid = target AND i.indisprimary;
    FOR step IN SELECT jsonb_array_elements(request->'steps') LOOP
        -- Not every type has an equality operator.
        SELECT format('textin(record_out(ROW(%s))) <> textin(record_out(ROW(%s)))', string_agg(format('t.%I', a.attname), ', '),
                   string_agg(format('v.%I::%s', a.attname, __SCHEMA__.__PREFIX___kafka_base_type(a.atttypid, a.atttypmod)), ', '))
          INTO differs FROM pg_attribute a WHERE a.attrelid = target AND step->'updates' ? a.attname AND step->'columns' ? a.attname;
        EXECUTE format('SELECT ARRAY(SELECT (SELECT CASE WHEN count(*) = 0 THEN ''missing'' WHEN bool_or(%s) THEN ''changed'' END FROM %s t WHERE %s) '
                       'FROM jsonb_array_elements($1) WITH ORDINALITY r, LATERAL (SELECT %s) v ORDER BY r.ordinality)',
                       differs, target, matches, __SCHEMA__.__PREFIX___kafka_row_casts(target, step->'columns'))
           INTO outcomes USING step->'rows';
        result := result || outcomes;
    END LOOP;
    RETURN result;
END
$$;

-- step: writing a batch of a sink
-- Each step of request has an action, the columns that its rows have, the columns to update, and the rows as arrays of texts. The
-- table's triggers run with the search_path of the sink's creator. A delete must have the stored text of the columns in spelled_key.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_write_rows(target regclass, request jsonb)
RETURNS void
LANGUAGE plpgsql VOLATILE
SET DateStyle = 'ISO, YMD'
SET TimeZone = 'UTC'
SET array_nulls = on
AS $$
DECLARE
    step    jsonb;
    source  text;
    inserts text;
    key     CONSTANT text[] := ARRAY(SELECT quote_ident(k) FROM jsonb_array_elements_text(request->'key') k);
    matches CONSTANT text := (SELECT string_agg(format('t.%1$s = v.%1$s', k), ' AND ') FROM unnest(key) k);
    updates text;
    -- In a deadlock, PostgreSQL cancels the session that has waited for deadlock_timeout, which must not be the application's.
    max_wait_ms CONSTANT int := CASE WHEN request->'can_split' = 'true' THEN 5
                                     ELSE least(400, ceil(extract(epoch FROM current_setting('deadlock_timeout')::interval) * 400)) END;
BEGIN
    -- Otherwise a missing privilege could not be told from a row that a policy rejects.
    IF NOT (SELECT bool_and(has_table_privilege(target, p)) FROM unnest(
                CASE WHEN matches IS NULL THEN ARRAY['INSERT'] ELSE ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE'] END) p) THEN
        RAISE EXCEPTION 'role "%" no longer has the privileges to write table %', current_user, target USING ERRCODE = 'invalid_authorization_specification';
    END IF;
    -- Sinks share a few connections. A table's lock is usually held for much longer than a row's.
    PERFORM set_config('lock_timeout', least(max_wait_ms, 100)::text, true);
    EXECUTE format('LOCK TABLE ONLY %s IN ROW EXCLUSIVE MODE', target);
    -- Outlasts this function, for the deferred triggers.
    PERFORM set_config('lock_timeout', max_wait_ms::text, true);
    FOR step IN SELECT jsonb_array_elements(request->'steps') LOOP
        source := format('(SELECT %s FROM jsonb_array_elements($1) r) v', __SCHEMA__.__PREFIX___kafka_row_casts(target, step->'columns'));
        inserts := format('INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT v.* FROM %s', target,
            (SELECT string_agg(quote_ident(c.name), ', ' ORDER BY c.number) FROM jsonb_array_elements_text(step->'columns') WITH ORDINALITY c(name, number)), source);
        updates := (SELECT string_agg(format(CASE WHEN step->>'action' <> 'update' THEN '%1$I = excluded.%1$I'
                                                  WHEN step->'columns' ? u THEN '%1$I = v.%1$I' ELSE '%I = DEFAULT' END, u), ', ')
                      FROM jsonb_array_elements_text(step->'updates') u);
        IF step->>'action' = 'update' AND updates IS NOT NULL THEN
            EXECUTE format('UPDATE %s t SET %s FROM %s WHERE %s', target, updates, source, matches) USING step->'rows';
        END IF;
        EXECUTE CASE step->>'action'
            WHEN 'delete' THEN format('DELETE FROM %s t USING %s WHERE %s', target, source, matches) || concat((
                SELECT string_agg(format(' AND t.%1$I::text COLLATE "C" = v.%1$I::text', k), '') FROM jsonb_array_elements_text(request->'spelled_key') k))
            -- These rows lack a required column, so the table rejects those that it does not have.
            WHEN 'update' THEN format('%s WHERE NOT EXISTS (SELECT FROM %s t WHERE %s)', inserts, target, matches)
            ELSE concat(inserts, CASE WHEN matches IS NOT NULL THEN
                     format(' ON CONFLICT (%s) DO %s', array_to_string(key, ', '), coalesce('UPDATE SET ' || updates, 'NOTHING')) END)
            END USING step->'rows';
    END LOOP;
EXCEPTION WHEN insufficient_privilege THEN
    IF row_security_active(target) THEN
        RAISE with_check_option_violation USING MESSAGE = SQLERRM;
    END IF;
    RAISE;
END
$$;

-- step: the work of a connector
-- target is the table of a sink, or NULL for a capture.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_connector_work(connector bigint, target text, request jsonb)
RETURNS text[]
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    stack text;
BEGIN
    GET DIAGNOSTICS stack = PG_CONTEXT;
    IF request IS NULL THEN
        RETURN NULL;
    -- Grants do not survive every restore. A deeper stack belongs to a trigger that another sink has fired.
    ELSIF NOT has_table_privilege(session_user, '__SCHEMA__.__PREFIX___kafka_connector'::regclass, 'UPDATE') OR cardinality(string_to_array(stack, E'\n')) > 4 THEN
        RAISE EXCEPTION 'only a gateway can run a connector' USING ERRCODE = 'insufficient_privilege';
    ELSIF request ? 'compare' THEN
        RETURN __SCHEMA__.__PREFIX___kafka_compare_rows(coalesce(target::regclass, (request->>'table')::oid), request->'compare');
    ELSIF target IS NOT NULL AND request ? 'position' THEN
        RETURN __SCHEMA__.__PREFIX___kafka_read_chunk(NULL, request || jsonb_build_object('table', target::regclass::oid));
    ELSIF target IS NOT NULL THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_write_rows(target::regclass, request);
    ELSIF request ? 'partition' THEN
        RETURN ARRAY[__SCHEMA__.__PREFIX___kafka_partition_differs(connector, (request->>'partition')::oid, (request->'is_new')::boolean)::text];
    ELSIF request ? 'outdated_table' THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_replace_capture_triggers(connector, (request->>'outdated_table')::oid);
    ELSE
        RETURN __SCHEMA__.__PREFIX___kafka_read_chunk(connector, request);
    END IF;
    RETURN NULL;
END
$$;

-- step: the body of the function that the creator owns
-- Deferred triggers would otherwise fire at the commit, with the gateway's privileges.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_creator_function_body(connector __SCHEMA__.__PREFIX___kafka_connector)
RETURNS text
LANGUAGE sql STABLE
SET search_path = pg_catalog, pg_temp
SET quote_all_identifiers = on
AS $$
    SELECT format('DECLARE result pg_catalog.text[] := __SCHEMA__.__PREFIX___kafka_connector_work(%s, %L, $1); BEGIN SET CONSTRAINTS ALL IMMEDIATE; RETURN result; END',
        $1.id, CASE $1.kind WHEN 'sink' THEN format('%I.%I', $1.table_schema, $1.table_name) END)
$$;

-- step: the version of that function
-- NULL if the function is missing or was altered.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_creator_function_version(connector __SCHEMA__.__PREFIX___kafka_connector)
RETURNS text
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    RETURN (SELECT concat(p.xmin, p.ctid) FROM pg_proc p JOIN pg_language l ON l.oid = p.prolang
             WHERE p.oid = to_regprocedure(format('%I.__PREFIX___run_%s(jsonb)', __SCHEMA__.__PREFIX___kafka_connector_schema(), connector.id))
               AND p.prosecdef AND l.lanname = 'plpgsql' AND p.prorettype = 'text[]'::regtype AND p.prosrc = __SCHEMA__.__PREFIX___kafka_creator_function_body(connector));
END
$$;

-- step: setting a session's values again after RESET ALL
-- Leaves a setting alone if it has its value, so that it still follows a configuration reload.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_restore_settings(settings jsonb, shared jsonb)
RETURNS void
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    path CONSTANT text := settings->>'search_path';
BEGIN
    PERFORM set_config('pgqueue.session_settings', coalesce(shared::text, ''), true);
    PERFORM set_config(s.key, s.value, false) FROM jsonb_each_text(settings - 'search_path') s WHERE s.value <> current_setting(s.key, true);
    IF path IS NOT NULL THEN
        PERFORM set_config('search_path', path, false) FROM pg_settings s WHERE s.name = 'search_path' AND s.reset_val <> path;
    END IF;
END
$$;

-- step: a connector's row, found by a backward scan before the versions that an old snapshot keeps
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_read_connector(connector_id bigint)
RETURNS __SCHEMA__.__PREFIX___kafka_connector
LANGUAGE sql STABLE {INDEX_PLANS} AS $$
    SELECT * FROM __SCHEMA__.__PREFIX___kafka_connector c WHERE c.id BETWEEN $1 AND $1 ORDER BY c.id DESC LIMIT 1
$$;

-- step: setting the role that a connector is running as
-- Returns the command counter. The row is deleted before the commit, and its key is new, so an old snapshot does not slow it down.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_set_running_as(connector_id bigint, creator name, OUT command bigint)
LANGUAGE plpgsql VOLATILE {INDEX_PLANS} AS $$
BEGIN
    IF creator IS NULL THEN
        DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_count c WHERE c.owner_id = pg_current_xact_id()::text::bigint AND c.kind = 'running';
        RETURN;
    END IF;
    UPDATE __SCHEMA__.__PREFIX___kafka_queue_count c SET records = 0 WHERE c.owner_id = pg_current_xact_id()::text::bigint AND c.kind = 'running' RETURNING c.cmin::text INTO command;
    IF NOT FOUND THEN
        PERFORM FROM __SCHEMA__.__PREFIX___kafka_connector c WHERE c.id BETWEEN $1 AND $1 ORDER BY c.id DESC LIMIT 1 FOR NO KEY UPDATE;
        INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_count VALUES (pg_current_xact_id()::text::bigint, 'running', quote_ident(creator)::regrole::oid::bigint, 0);
    END IF;
END
$$;

-- step: calling that function
-- The table's triggers are another role's code in the gateway's session. This function leaves no deferred trigger, cursor, prepared
-- statement, temporary object or setting of theirs behind, so the gateway must apply its own settings again. It returns errors
-- instead of raising them, because a rollback does not undo PREPARE. An empty request repairs a capture's functions and triggers.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_run_as_creator(connector_id bigint, request bytea, OUT result text[], OUT error_code text, OUT error text)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET plan_cache_mode = auto
SET enable_seqscan = on
SET enable_bitmapscan = on
SET enable_sort = on
AS $$
DECLARE
    connector CONSTANT __SCHEMA__.__PREFIX___kafka_connector := __SCHEMA__.__PREFIX___kafka_read_connector($1);
    verified  CONSTANT text := __SCHEMA__.__PREFIX___kafka_creator_function_version(connector);
    signature CONSTANT text := format('%I.__PREFIX___run_%s', __SCHEMA__.__PREFIX___kafka_connector_schema(), connector_id);
    statement CONSTANT text := format('SELECT %s($1)', signature);
    creator   CONSTANT name := (SELECT pg_get_userbyid(p.proowner) FROM pg_proc p WHERE p.oid = to_regprocedure(signature || '(jsonb)'));
    -- Behind a pooler, the session's settings belong to its other clients. The gateway saves those that it overrides (storage.md D16).
    shared    CONSTANT jsonb := nullif(current_setting('pgqueue.session_settings', true), '');
    settings  jsonb := jsonb_build_object('client_encoding', current_setting('client_encoding'));
    outdated  oid;
    previous  bigint;
    command   bigint;
    detail    text;
    name      text;
BEGIN
    IF shared IS NOT NULL THEN
        SELECT jsonb_object_agg(s.name, current_setting(s.name)) || shared || settings INTO settings FROM pg_settings s
         WHERE s.source = 'session' AND s.context = 'user' AND NOT starts_with(s.name, 'transaction_');
    END IF;
    <<work>>
    BEGIN
        IF request = '' THEN
            outdated := __SCHEMA__.__PREFIX___kafka_repair_capture(connector_id);
            EXIT work WHEN outdated IS NULL;
            request := convert_to(jsonb_build_object('outdated_table', outdated)::text, 'UTF8');
        END IF;
        IF verified IS NULL THEN
            RAISE undefined_function USING MESSAGE = format('the connector''s function is missing or was altered; call __PREFIX___%s again', connector.kind);
        END IF;
        -- A role that kept its access to the schema could call other connectors' functions from a trigger.
        FOR name IN SELECT DISTINCT CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END FROM pg_namespace n, aclexplode(n.nspacl) a
                     WHERE n.nspname = __SCHEMA__.__PREFIX___kafka_connector_schema()::name AND a.grantee <> n.nspowner LOOP
            EXECUTE format('REVOKE ALL ON SCHEMA %I FROM %s CASCADE', __SCHEMA__.__PREFIX___kafka_connector_schema(), name);
        END LOOP;
        IF outdated IS NOT NULL AND creator <> current_user THEN
            EXECUTE format('GRANT USAGE ON SCHEMA %I TO %I', __SCHEMA__.__PREFIX___kafka_connector_schema(), creator);
        END IF;
        PERFORM __SCHEMA__.__PREFIX___kafka_set_running_as(connector_id, creator);
        PERFORM set_config('pgqueue.is_gateway', 'off', true), set_config('pgqueue.is_committing', 'on', true);
        EXECUTE statement INTO result USING convert_from(request, 'UTF8')::jsonb;
        -- A trigger can defer another one again, but only by writing a row, which advances the command counter.
        FOR attempt IN 1 .. 20 LOOP
            SET LOCAL search_path = pg_catalog, pg_temp;
            command := __SCHEMA__.__PREFIX___kafka_set_running_as(connector_id, creator);
            EXIT WHEN command = previous + 1;
            IF attempt = 20 OR __SCHEMA__.__PREFIX___kafka_creator_function_version(connector) IS DISTINCT FROM verified THEN
                RAISE invalid_function_definition USING MESSAGE = 'triggers keep deferring themselves, or the connector''s function was altered';
            END IF;
            previous := command;
            EXECUTE statement USING NULL::jsonb;
        END LOOP;
        PERFORM __SCHEMA__.__PREFIX___kafka_set_running_as(connector_id, NULL);
        IF outdated IS NOT NULL AND creator <> current_user THEN
            EXECUTE format('REVOKE USAGE ON SCHEMA %I FROM %I', __SCHEMA__.__PREFIX___kafka_connector_schema(), creator);
        END IF;
    EXCEPTION WHEN OTHERS OR query_canceled OR assert_failure THEN
        GET STACKED DIAGNOSTICS error_code = RETURNED_SQLSTATE, error = MESSAGE_TEXT, detail = PG_EXCEPTION_DETAIL;
        -- The details of other errors repeat the whole row.
        error := left(concat_ws(': ', error, CASE WHEN error_code IN ('23503', '23505', '22P05') THEN nullif(detail, '') END), 500);
        result := NULL;
    END;
    EXECUTE 'CLOSE ALL';
    IF pg_my_temp_schema() <> 0 THEN
        DISCARD TEMP;
    END IF;
    FOR name IN SELECT s.name FROM pg_prepared_statements s WHERE s.from_sql LOOP
        EXECUTE format('DEALLOCATE %I', name);
    END LOOP;
    RESET ALL;
    PERFORM __SCHEMA__.__PREFIX___kafka_restore_settings(settings, shared);
END
$$;

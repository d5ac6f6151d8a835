-- Creates and repairs the functions and triggers of each capture (connectors.md section 2).

-- step: the functions that a capture's triggers call
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_create_stage_functions(connector bigint)
RETURNS void
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    home CONSTANT text := __SCHEMA__.__PREFIX___kafka_connector_schema();
    -- Runs with the writer's privileges, which lastval() may need.
    save_lastval CONSTANT text := $body$
DECLARE
    value pg_catalog.text := '0';
BEGIN
    BEGIN
        value := pg_catalog.lastval();
    EXCEPTION WHEN object_not_in_prerequisite_state OR insufficient_privilege THEN
        NULL;
    END;
    value := pg_catalog.set_config('pgqueue.lastval', value, true);
    RETURN $1;
END$body$;
    -- A constant of the cached plan, unless the snapshot was older than the table. The statement trigger's row has the table 0.
    written CONSTANT text := 'coalesce(__SCHEMA__.__PREFIX___kafka_table_of(CASE WHEN false THEN $3 END), __SCHEMA__.__PREFIX___kafka_table_of($3))';
    -- Passing $1 to num_nulls keeps both tables in the cached plan, so that renaming or dropping one invalidates it.
    -- An exception block around the insert would use a subtransaction ID for each row, so the causes of errors are checked first.
    stage CONSTANT text := $body$
BEGIN
    IF has_schema_privilege(to_regnamespace('__SCHEMA__'), 'USAGE') THEN
        IF has_table_privilege('__SCHEMA__.__PREFIX___kafka_change'::regclass, 'INSERT') AND NOT row_security_active('__SCHEMA__.__PREFIX___kafka_change'::regclass)
                AND has_table_privilege('__SCHEMA__.__PREFIX___kafka_table_layout'::regclass, 'SELECT')
                AND has_sequence_privilege('__SCHEMA__.__PREFIX___kafka_lastval_seq'::regclass, 'UPDATE')
                AND has_function_privilege('__SCHEMA__.__PREFIX___kafka_stage_from_condition'::regproc, 'EXECUTE') THEN
            IF __SCHEMA__.__PREFIX___kafka_is_registered(%1$s, '__SCHEMA__.__PREFIX___kafka_connector') OR __SCHEMA__.__PREFIX___kafka_is_registered(%1$s, $4) THEN
                RETURN CASE WHEN (%2$s <> 0) IS NOT TRUE THEN true
                            WHEN num_nulls(%2$s, __SCHEMA__.__PREFIX___kafka_copied_from(%1$s, %2$s), $1) = 0 THEN false
                            ELSE __SCHEMA__.__PREFIX___kafka_stage_from_condition(%1$s, $1, $2, $3) END;
            END IF;
            RETURN false;
        END IF;
    END IF;
    IF current_setting('pgqueue.missed_change', true) IS DISTINCT FROM 'on' THEN
        PERFORM set_config('pgqueue.missed_change', 'on', true);
        PERFORM setval(s.oid, (extract(epoch FROM clock_timestamp()) * 1000000)::bigint) FROM pg_class s JOIN pg_class c USING (relnamespace)
          WHERE c.oid = $4 AND CASE WHEN s.relname = '__PREFIX___kafka_missed_change_seq' THEN has_sequence_privilege(s.oid, 'UPDATE') END;
        RAISE WARNING 'the changes of this transaction are not captured, because role %% cannot write table __SCHEMA__.__PREFIX___kafka_change', current_user
            USING HINT = 'Run pgqueue-gateway check.';
    END IF;
    RETURN false;
END$body$;
BEGIN
    EXECUTE format('CREATE OR REPLACE FUNCTION %I.__PREFIX___lastval_%s(regclass) RETURNS regclass LANGUAGE plpgsql AS %L', home, connector, save_lastval);
    -- The last parameter makes the triggers depend on the gateway's tables, so that they are dropped together. Its default is evaluated
    -- as the writer.
    EXECUTE format('CREATE OR REPLACE FUNCTION %1$I.__PREFIX___stage_%2$s("char", anyelement, anyelement, regclass DEFAULT %1$I.__PREFIX___lastval_%2$s(%3$L)) '
                   'RETURNS boolean LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS %4$L',
                   home, connector, '__SCHEMA__.__PREFIX___kafka_change', format(stage, connector, written));
    EXECUTE format('CREATE OR REPLACE FUNCTION %I.__PREFIX___trigger_%s() RETURNS trigger '
                   'LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS %L', home, connector,
                   format('BEGIN PERFORM __SCHEMA__.__PREFIX___kafka_stage_from_trigger(%s, TG_RELID, TG_OP, OLD, NEW); RETURN NULL; END', connector));
    -- Default privileges may omit PUBLIC. Writers need the first two functions, and roles that add partitions the third.
    EXECUTE format('GRANT EXECUTE ON FUNCTION %1$I.__PREFIX___lastval_%2$s, %1$I.__PREFIX___stage_%2$s, %1$I.__PREFIX___trigger_%2$s TO PUBLIC', home, connector);
END
$$;

-- step: creating one trigger
-- The conditions pass a row twice instead of NULL. A constant of the row type would make PostgreSQL reject most ALTER TABLE statements.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_create_capture_trigger(connector bigint, relation regclass, event text)
RETURNS void
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    home      CONSTANT text := __SCHEMA__.__PREFIX___kafka_connector_schema();
    condition CONSTANT text := CASE event
        WHEN 'insert' THEN 'ROW WHEN (%s(''c'', NEW.*, NEW.*))'
        -- A row that moves to another partition is deleted and inserted. PostgreSQL may evaluate this condition for it as well.
        WHEN 'update' THEN 'ROW WHEN (CASE WHEN OLD.tableoid = NEW.tableoid AND NEW.tableoid <> 0 THEN %s(''u'', OLD.*, NEW.*) END)'
        WHEN 'delete' THEN 'ROW WHEN (%s(''d'', OLD.*, OLD.*))'
        WHEN 'truncate' THEN 'STATEMENT WHEN (%s(''t'', 0, 0))' END;
BEGIN
    -- Triggers fire in the order of their names.
    EXECUTE format('CREATE OR REPLACE TRIGGER "0___PREFIX___capture_%1$s_%2$s" AFTER %2$s ON %3$s FOR EACH %4$s EXECUTE FUNCTION %5$I.__PREFIX___trigger_%1$s()',
        connector, event, relation, format(condition, format('%I.__PREFIX___stage_%s', home, connector)), home);
    EXECUTE format('ALTER TABLE %s ENABLE ALWAYS TRIGGER "0___PREFIX___capture_%s_%s"', relation, connector, event);
END
$$;

-- step: replacing the triggers of earlier releases
-- A trigger that was disabled remains so, also on a single partition. Writers wait while the lock is requested, so it times out early.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_replace_capture_triggers(connector bigint, relation regclass)
RETURNS void
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
SET lock_timeout = '100ms'
AS $$
DECLARE
    event    text;
    name     name;
    triggers pg_trigger[];
    previous pg_trigger;
BEGIN
    EXECUTE format('LOCK TABLE %s IN SHARE ROW EXCLUSIVE MODE', relation);
    FOREACH event IN ARRAY ARRAY['insert', 'delete'] LOOP
        name := format('0___PREFIX___capture_%s_%s', connector, event);
        triggers := ARRAY(SELECT g FROM (SELECT relation, 0 UNION SELECT relid, level FROM pg_partition_tree(relation)) p(id, level)
                            JOIN pg_trigger g ON g.tgrelid = p.id AND g.tgname = name ORDER BY p.level);
        CONTINUE WHEN cardinality(triggers) = 0;
        PERFORM __SCHEMA__.__PREFIX___kafka_create_capture_trigger(connector, relation, event);
        FOREACH previous IN ARRAY triggers LOOP
            CONTINUE WHEN EXISTS (SELECT FROM pg_trigger g WHERE (g.tgrelid, g.tgname, g.tgenabled) = (previous.tgrelid, name, previous.tgenabled));
            EXECUTE format('ALTER TABLE %s %s TRIGGER %I', previous.tgrelid::regclass,
                CASE previous.tgenabled WHEN 'A' THEN 'ENABLE ALWAYS' WHEN 'D' THEN 'DISABLE' WHEN 'R' THEN 'ENABLE REPLICA' ELSE 'ENABLE' END, name);
        END LOOP;
    END LOOP;
END
$$;

-- step: repairing a capture as the owner of the gateway's tables
-- Returns the table whose triggers only the capture's role can replace, if any.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_repair_capture(connector bigint)
RETURNS regclass
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    capture record;
BEGIN
    PERFORM pg_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_lock_key(0, 1));
    PERFORM __SCHEMA__.__PREFIX___kafka_require_ddl('repair the triggers of a capture');
    SELECT * INTO capture FROM __SCHEMA__.__PREFIX___kafka_capture_function f WHERE f.id = connector;
    IF NOT capture.is_executable THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_create_stage_functions(connector);
    END IF;
    IF capture.outdated_table IS NULL OR NOT pg_has_role((SELECT t.relowner FROM pg_class t WHERE t.oid = capture.outdated_table), 'USAGE') THEN
        RETURN capture.outdated_table;
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_replace_capture_triggers(connector, capture.outdated_table);
    RETURN NULL;
END
$$;

-- step: the functions of existing captures
-- No table of the application is locked. Gateways replace the triggers afterward.
SELECT __SCHEMA__.__PREFIX___kafka_create_stage_functions(f.id) FROM __SCHEMA__.__PREFIX___kafka_capture_function f WHERE pg_catalog.pg_has_role(f.owner, 'USAGE');

-- step: deleting the changes that triggers without a connector have staged
DELETE FROM __SCHEMA__.__PREFIX___kafka_change s WHERE s.connector_id = ANY (ARRAY(SELECT f.id FROM __SCHEMA__.__PREFIX___kafka_capture_function f WHERE NOT f.is_registered));

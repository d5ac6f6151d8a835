-- Stores the changes of captured tables, within the application's transaction (connectors.md section 2). The functions of each
-- capture call these with the owner's privileges.

-- step: the schema for the functions of each connector
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_connector_schema()
RETURNS text
LANGUAGE sql IMMUTABLE AS $$
    SELECT pg_catalog.concat(pg_catalog.left(pg_catalog.btrim('__SCHEMA__', '"'), 52), '_connectors')
$$;

-- step: undoing the effect of a change's ID on lastval()
-- lastval() returns the session's own value of the sequence on which it last called nextval, and setval replaces that value. The body
-- is a single expression, so PostgreSQL inlines it.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_restore_lastval()
RETURNS bigint
LANGUAGE sql VOLATILE AS $$
    SELECT setval('__SCHEMA__.__PREFIX___kafka_lastval_seq',
        nextval('__SCHEMA__.__PREFIX___kafka_lastval_seq') * 0 + coalesce(nullif(current_setting('pgqueue.lastval', true), ''), '0')::bigint)
$$;

-- step: whether a capture has its row
-- A schema-only dump has the triggers without the row. A snapshot that is older than the capture shows neither the row nor the
-- function. IMMUTABLE, so that a call on constants is evaluated once for a cached plan, which then depends on the table connectors.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_is_registered(connector bigint, connectors regclass)
RETURNS boolean
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
    RETURN EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_connector c WHERE c.id = connector) OR row_security_active(connectors)
        OR NOT EXISTS (SELECT FROM pg_proc f WHERE f.proname = ('__PREFIX___stage_' || connector)::name);
END
$$;

-- step: the table from which a table's capture triggers were copied
-- NULL if written is the captured table or one of its partitions. A table that the capture's role could capture also counts if the
-- captured table is unknown, as after a restore and a rename, or was renamed or dropped after the snapshot. IMMUTABLE for the same reason
-- as kafka_is_registered.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_copied_from(connector bigint, written regclass)
RETURNS regclass
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
    RETURN (SELECT coalesce(c.table_id, written) FROM __SCHEMA__.__PREFIX___kafka_connector_access c
             WHERE c.id = connector AND (c.table_id = written OR c.table_id IN (SELECT pg_partition_ancestors(written))) IS NOT TRUE
               AND (c.table_id::regclass::text = c.table_name OR EXISTS (SELECT FROM pg_class t WHERE t.oid = written AND NOT pg_has_role(c.role_id, t.relowner, 'USAGE'))));
END
$$;

-- step: storing one change
-- Reads none of the gateway's tables, which would cause serialization failures. A cast to text could be the table owner's function.
-- Ignores the row that the operation does not have. Returns false, because RETURN calls a function faster than PERFORM does.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_store_change(connector bigint, operation "char", old_row anyelement, new_row anyelement)
RETURNS boolean
LANGUAGE plpgsql VOLATILE
SET plan_cache_mode = force_generic_plan
SET DateStyle = 'ISO'
SET IntervalStyle = 'iso_8601'
SET TimeZone = 'UTC'
SET bytea_output = 'hex'
SET extra_float_digits = 3
SET lc_monetary = 'C'
AS $$
DECLARE
    old_text   text;
    new_text   text;
    is_partial boolean := false;
    layout     text;
BEGIN
    -- The inner CASE is a constant NULL of the row type. Passing the connector keeps the table in the cached plan.
    layout := CASE WHEN num_nulls(__SCHEMA__.__PREFIX___kafka_table_of(CASE WHEN false THEN new_row END), connector) = 0
                   THEN __SCHEMA__.__PREFIX___kafka_cached_layout(CASE WHEN false THEN new_row END) END;
    IF layout IS NULL THEN
        layout := __SCHEMA__.__PREFIX___kafka_layout_of_type(CASE WHEN false THEN new_row END);
    END IF;
    -- The block writes nothing, so it uses no subtransaction ID.
    BEGIN
        old_text := CASE WHEN operation IN ('u', 'd') THEN textin(record_out(old_row)) END;
        new_text := CASE WHEN operation <> 'd' THEN textin(record_out(new_row)) END;
    EXCEPTION WHEN OTHERS THEN
        is_partial := true;
    END;
    -- A row of any table is limited to 1 GB.
    IF is_partial OR coalesce(octet_length(old_text), 0)::bigint + coalesce(octet_length(new_text), 0) > 500000000 THEN
        is_partial := true;
        old_text := left(old_text, {ROW_PREFIX_LENGTH});
        new_text := left(new_text, {ROW_PREFIX_LENGTH});
    END IF;
    INSERT INTO __SCHEMA__.__PREFIX___kafka_change (connector_id, transaction_id, changed_at, operation, is_partial, layout, old_row, new_row)
    VALUES (connector, pg_current_xact_id(), clock_timestamp(), operation, is_partial, layout, old_text, new_text);
    RETURN __SCHEMA__.__PREFIX___kafka_restore_lastval() IS NULL;
END
$$;

-- step: whether this database receives the staged changes by logical replication
-- Capturing the replicated rows as well would publish each change twice.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_replicates_changes()
RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
    IF NOT pg_catalog.has_table_privilege('pg_catalog.pg_subscription_rel', 'SELECT') THEN
        RETURN false;
    END IF;
    RETURN EXISTS (SELECT FROM pg_catalog.pg_subscription_rel s WHERE s.srrelid = '__SCHEMA__.__PREFIX___kafka_change'::regclass);
END
$$;

-- step: the WHEN condition of a capture's triggers
-- PostgreSQL evaluates it as soon as the row is written, so changes are stored in the order in which they happen. Every role may
-- execute it. If the caller could have called it by name and could not have written the row, it stores nothing and returns true,
-- which leaves a real change to kafka_stage_from_trigger. It does the same if the caller's role was renamed or dropped.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_stage_from_condition(connector bigint, operation "char", old_row anyelement, new_row anyelement)
RETURNS boolean
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    caller CONSTANT oid := to_regrole(quote_ident(coalesce(nullif(current_setting('role'), 'none'), current_setting('session_authorization'))));
BEGIN
    IF operation = 't' OR caller IS NULL THEN
        RETURN true;
    ELSIF has_schema_privilege(caller, to_regnamespace(quote_ident(__SCHEMA__.__PREFIX___kafka_connector_schema())), 'USAGE') IS NOT FALSE
            AND NOT pg_has_role(caller, current_user, 'USAGE') THEN
        PERFORM FROM __SCHEMA__.__PREFIX___kafka_connector_access c JOIN pg_class t ON t.oid = c.table_id
          WHERE c.id = connector AND (pg_has_role(caller, t.relowner, 'USAGE') OR operation IN ('c', 'u', 'd') AND NOT t.relrowsecurity
                AND has_table_privilege(caller, t.oid, CASE operation WHEN 'c' THEN 'INSERT' WHEN 'u' THEN 'UPDATE' ELSE 'DELETE' END));
        IF NOT FOUND THEN
            RETURN true;
        END IF;
    END IF;
    IF current_setting('session_replication_role') = 'replica' THEN
        IF __SCHEMA__.__PREFIX___kafka_replicates_changes() THEN
            RETURN false;
        END IF;
    END IF;
    RETURN __SCHEMA__.__PREFIX___kafka_store_change(connector, operation, old_row, new_row);
END
$$;

-- step: the function of a capture's triggers
-- Ignores a copy of a trigger on another table.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_stage_from_trigger(connector bigint, written oid, event text, old_row anyelement, new_row anyelement)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    IF event <> 'TRUNCATE' AND __SCHEMA__.__PREFIX___kafka_copied_from(connector, written) IS NOT NULL THEN
        RAISE WARNING 'the change of table % is not published, because its trigger belongs to the capture of another table', written::regclass;
    ELSIF current_setting('session_replication_role') = 'replica' AND __SCHEMA__.__PREFIX___kafka_replicates_changes() THEN
        RETURN;
    ELSIF event = 'TRUNCATE' THEN
        INSERT INTO __SCHEMA__.__PREFIX___kafka_change (connector_id, transaction_id, changed_at, operation, is_partial)
        VALUES (connector, pg_current_xact_id(), clock_timestamp(), 't', false);
        PERFORM __SCHEMA__.__PREFIX___kafka_restore_lastval();
    ELSE
        PERFORM __SCHEMA__.__PREFIX___kafka_store_change(connector, CASE event WHEN 'INSERT' THEN 'c' ELSE lower(left(event, 1)) END::"char", old_row, new_row);
    END IF;
END
$$;

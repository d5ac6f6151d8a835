-- Stores the changes of captured tables, within the application's transaction (connectors.md section 2). The functions of each
-- capture call these with the owner's privileges.

-- step: the schema for the functions of each connector
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_connector_schema()
RETURNS text
LANGUAGE sql IMMUTABLE AS $$
    SELECT pg_catalog.concat(pg_catalog.left(pg_catalog.btrim('__SCHEMA__', '"'), 52), '_connectors')
$$;

-- step: storing one change
-- Reads none of the gateway's tables, which would cause serialization failures. A cast to text could be the table owner's function.
-- Returns false, because RETURN calls a function faster than PERFORM does.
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
    table_id   regclass;
BEGIN
    -- The CASE is a constant NULL of the row type.
    SELECT __SCHEMA__.__PREFIX___kafka_cached_layout(CASE WHEN false THEN new_row END), __SCHEMA__.__PREFIX___kafka_table_of(CASE WHEN false THEN new_row END) INTO layout, table_id;
    IF layout IS NULL OR table_id IS NULL THEN
        layout := __SCHEMA__.__PREFIX___kafka_layout_of_type(CASE WHEN false THEN new_row END);
    END IF;
    -- The block writes nothing, so it uses no subtransaction ID.
    BEGIN
        old_text := textin(record_out(old_row));
        new_text := textin(record_out(new_row));
    EXCEPTION WHEN program_limit_exceeded OR out_of_memory OR internal_error THEN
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
    RETURN false;
END
$$;

-- step: whether this database receives the staged changes by logical replication
-- Capturing the replicated rows as well would publish each change twice.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_replicates_changes()
RETURNS boolean
LANGUAGE sql STABLE AS $$
    SELECT EXISTS (SELECT FROM pg_catalog.pg_subscription_rel s WHERE s.srrelid = '__SCHEMA__.__PREFIX___kafka_change'::regclass)
$$;

-- step: the WHEN condition of a capture's triggers
-- PostgreSQL evaluates it as soon as the row is written, so changes are stored in the order in which they happen. Every role may
-- execute it. If the caller could have called it by name and could not have written the row, it stores nothing and returns true,
-- which leaves a real change to kafka_stage_from_trigger.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_stage_from_condition(connector bigint, operation "char", old_row anyelement, new_row anyelement)
RETURNS boolean
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    caller CONSTANT name := coalesce(nullif(current_setting('role'), 'none'), session_user);
BEGIN
    IF operation = 't' THEN
        RETURN true;
    ELSIF has_schema_privilege(caller, __SCHEMA__.__PREFIX___kafka_connector_schema(), 'USAGE') AND NOT pg_has_role(caller, current_user, 'USAGE') THEN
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
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_stage_from_trigger(connector bigint, written oid, event text, old_row anyelement, new_row anyelement)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    IF event <> 'TRUNCATE' AND EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_connector_access c WHERE c.id = connector
            AND (c.table_id = written OR c.table_id IN (SELECT pg_partition_ancestors(written))) IS NOT TRUE) THEN
        RAISE EXCEPTION 'the trigger function of a capture cannot be used on table %', written::regclass USING ERRCODE = 'insufficient_privilege';
    ELSIF current_setting('session_replication_role') = 'replica' AND __SCHEMA__.__PREFIX___kafka_replicates_changes() THEN
        RETURN;
    ELSIF event = 'TRUNCATE' THEN
        INSERT INTO __SCHEMA__.__PREFIX___kafka_change (connector_id, transaction_id, changed_at, operation, is_partial)
        VALUES (connector, pg_current_xact_id(), clock_timestamp(), 't', false);
    ELSE
        PERFORM __SCHEMA__.__PREFIX___kafka_store_change(connector, CASE event WHEN 'INSERT' THEN 'c' ELSE lower(left(event, 1)) END::"char", old_row, new_row);
    END IF;
END
$$;

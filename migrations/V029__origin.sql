-- Distinguishes the database from its logical copies when the database URL lists several hosts (storage.md D16).

-- step: the origin row (no existing table is locked)
-- The row is valid while its xmin equals written_by and system_identifier is the server's. A physical standby preserves both.
-- A dump and logical replication change xmin, and pg_upgrade changes the system identifier.
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_origin (
    only_row          boolean     PRIMARY KEY DEFAULT true CHECK (only_row),
    -- Changes whenever a server becomes the origin.
    id                uuid        NOT NULL DEFAULT gen_random_uuid(),
    -- NULL if the role that wrote the row may not call pg_control_system().
    system_identifier bigint,
    written_by        xid         NOT NULL DEFAULT '0',
    -- The last call of designate_primary.
    designated_at     timestamptz,
    -- A gateway has seen a later designation on another server.
    is_superseded     boolean     NOT NULL DEFAULT false
);

DO $$
DECLARE
    identifier bigint;
    gateway regrole;
BEGIN
    FOR gateway IN SELECT a.grantee FROM pg_class c, aclexplode(c.relacl) a
                    WHERE c.oid = '__SCHEMA__.__PREFIX___kafka_cluster'::regclass
                      AND a.privilege_type = 'UPDATE' AND a.grantee NOT IN (0, c.relowner) LOOP
        EXECUTE format('GRANT SELECT, UPDATE ON __SCHEMA__.__PREFIX___kafka_origin TO %s', gateway);
    END LOOP;
    -- A subscriber receives the row from its publisher.
    IF has_table_privilege('pg_catalog.pg_subscription_rel', 'SELECT') THEN
        IF EXISTS (SELECT FROM pg_catalog.pg_subscription_rel WHERE srrelid = '__SCHEMA__.__PREFIX___topic'::regclass) THEN
            RETURN;
        END IF;
    END IF;
    BEGIN
        identifier := (pg_catalog.pg_control_system()).system_identifier;
    EXCEPTION WHEN insufficient_privilege OR feature_not_supported OR undefined_function THEN
        identifier := NULL;
    END;
    INSERT INTO __SCHEMA__.__PREFIX___kafka_origin (system_identifier) VALUES (identifier) ON CONFLICT DO NOTHING;
    -- A server marker with another xmin comes from a dump that no gateway has served since it was restored.
    IF FOUND AND NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_server_marker WHERE NOT xmin = written_by) THEN
        UPDATE __SCHEMA__.__PREFIX___kafka_origin SET written_by = xmin WHERE only_row;
    END IF;
END
$$;

-- The operator's choice among the hosts of a database URL (storage.md D16).

-- step: designate_primary
-- Makes this server the one that gateways use, whatever its timeline and whichever server its data was copied from.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___designate_primary()
RETURNS void
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    identifier bigint;
BEGIN
    IF has_table_privilege('pg_subscription_rel', 'SELECT') THEN
        IF EXISTS (SELECT FROM pg_subscription_rel
                    WHERE srrelid IN ('__SCHEMA__.__PREFIX___topic'::regclass, '__SCHEMA__.__PREFIX___message'::regclass)) THEN
            RAISE EXCEPTION 'this database is a logical replication subscriber and cannot be the primary'
                USING ERRCODE = 'object_not_in_prerequisite_state',
                      HINT = 'Stop the writes on the publisher, wait for the subscriber to catch up, and run DROP SUBSCRIPTION.';
        END IF;
    END IF;
    BEGIN
        identifier := (pg_control_system()).system_identifier;
    EXCEPTION WHEN insufficient_privilege OR feature_not_supported OR undefined_function THEN
        identifier := NULL;
    END;
    UPDATE __SCHEMA__.__PREFIX___kafka_origin
       SET id = gen_random_uuid(), system_identifier = identifier, is_superseded = false,
           designated_at = greatest(clock_timestamp(), designated_at + interval '1 microsecond')
     WHERE only_row;
    IF NOT FOUND THEN
        INSERT INTO __SCHEMA__.__PREFIX___kafka_origin (system_identifier, designated_at) VALUES (identifier, clock_timestamp());
    END IF;
    -- Not pg_current_xact_id(), which differs from xmin after a savepoint.
    UPDATE __SCHEMA__.__PREFIX___kafka_origin SET written_by = xmin WHERE only_row;
END
$$;

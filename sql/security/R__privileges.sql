-- Privileges that depend on an earlier release (docs/postgres.md). No table is locked against writers.

-- step: the trigger function of V006 verifies its table
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_note_deleted_topic()
RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_check_trigger(TG_RELID = '__SCHEMA__.__PREFIX___topic'::regclass AND TG_OP = 'DELETE', TG_NAME, TG_RELID);
    INSERT INTO __SCHEMA__.__PREFIX___kafka_deleted_topic (topic_id) VALUES (OLD.id) ON CONFLICT DO NOTHING;
    RETURN NULL;
END
$$;

-- step: existing gateway roles need no new grant
DO $$
DECLARE
    gateway regrole;
BEGIN
    FOR gateway IN SELECT a.grantee FROM pg_class c, aclexplode(c.relacl) a
                    WHERE c.oid = '__SCHEMA__.__PREFIX___kafka_cluster'::regclass AND a.privilege_type = 'UPDATE' AND a.grantee NOT IN (0, c.relowner)
                    UNION SELECT member FROM pg_auth_members WHERE roleid = 'pg_write_all_data'::regrole LOOP
        EXECUTE format('GRANT SELECT ON __SCHEMA__.__PREFIX___kafka_epoch, __SCHEMA__.__PREFIX___kafka_epoch_start, __SCHEMA__.__PREFIX___kafka_connector_access,
            __SCHEMA__.__PREFIX___kafka_capture_function, __SCHEMA__.__PREFIX___kafka_sink_table, __SCHEMA__.__PREFIX___connectors TO %s', gateway);
        EXECUTE format('GRANT EXECUTE ON FUNCTION __SCHEMA__.__PREFIX___kafka_recovery_epoch, __SCHEMA__.__PREFIX___kafka_recover, __SCHEMA__.__PREFIX___kafka_check_sequences,
            __SCHEMA__.__PREFIX___kafka_run_as_creator, __SCHEMA__.__PREFIX___pause_connector, __SCHEMA__.__PREFIX___resume_connector, __SCHEMA__.__PREFIX___remove_connector, __SCHEMA__.__PREFIX___resync TO %s', gateway);
    END LOOP;
    FOR gateway IN SELECT a.grantee FROM pg_proc p, aclexplode(p.proacl) a WHERE p.oid = '__SCHEMA__.__PREFIX___kafka_add_time_partition'::regproc AND a.grantee <> 0 LOOP
        EXECUTE format('GRANT EXECUTE ON FUNCTION __SCHEMA__.__PREFIX___kafka_outbox_rotate TO %s', gateway);
    END LOOP;
END
$$;

-- step: removing live topics from the deletion list
-- A trigger on another table may have listed one before the function verified its table.
DELETE FROM __SCHEMA__.__PREFIX___kafka_deleted_topic d USING __SCHEMA__.__PREFIX___topic t
 WHERE t.id = d.topic_id AND t.kafka_deleted_at IS NULL;

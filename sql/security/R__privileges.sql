-- Restricts the SECURITY DEFINER trigger functions (docs/postgres.md). A role that can execute one can attach it to its own
-- table and pass it arbitrary rows. Firing an existing trigger needs no privilege. No table is locked against writers.

-- step: the trigger function of V006 verifies its table
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_note_deleted_topic()
RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    IF TG_RELID <> '__SCHEMA__.__PREFIX___topic'::regclass OR TG_OP <> 'DELETE' THEN
        RAISE EXCEPTION 'trigger % on table % calls a function that is reserved for DELETE on __PREFIX___topic',
            TG_NAME, TG_RELID::regclass USING ERRCODE = 'insufficient_privilege';
    END IF;
    INSERT INTO __SCHEMA__.__PREFIX___kafka_deleted_topic (topic_id) VALUES (OLD.id) ON CONFLICT DO NOTHING;
    RETURN NULL;
END
$$;

-- step: revoking trigger functions from PUBLIC
REVOKE EXECUTE ON FUNCTION
    __SCHEMA__.__PREFIX___kafka_note_deleted_topic(),
    __SCHEMA__.__PREFIX___kafka_keep_ends(),
    __SCHEMA__.__PREFIX___kafka_keep_all_ends(),
    __SCHEMA__.__PREFIX___kafka_refuse_lease(),
    __SCHEMA__.__PREFIX___kafka_keep_offset()
FROM PUBLIC;

-- step: removing live topics from the deletion list
-- A trigger on another table may have listed one before the function verified its table.
DELETE FROM __SCHEMA__.__PREFIX___kafka_deleted_topic d USING __SCHEMA__.__PREFIX___topic t
 WHERE t.id = d.topic_id AND t.kafka_deleted_at IS NULL;

-- Keeps identity sequences ahead of the stored ids (storage.md D20). Logical replication and some restores copy the rows but
-- not the sequences.

-- step: advance one sequence
-- Returns whether the sequence would have generated an id up to highest.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_check_sequence(id_sequence regclass, highest bigint, repair boolean)
RETURNS boolean
LANGUAGE plpgsql VOLATILE STRICT {NO_JIT} AS $$
DECLARE
    is_behind boolean;
BEGIN
    IF highest <= pg_sequence_last_value(id_sequence) THEN
        RETURN false;
    END IF;
    BEGIN
        -- Without the lock, a second session could move the sequence back. Rolling this block back releases the lock
        -- before the caller's transaction ends; setval is not rolled back.
        PERFORM pg_advisory_xact_lock('pg_class'::regclass::int, id_sequence::int);
        EXECUTE format('SELECT last_value + is_called::int <= $1 FROM %s', id_sequence) INTO is_behind USING highest;
        IF is_behind AND repair THEN
            PERFORM setval(id_sequence, highest);
        END IF;
        RAISE SQLSTATE 'PQ001';
    EXCEPTION WHEN SQLSTATE 'PQ001' THEN
        NULL;
    END;
    RETURN is_behind;
END
$$;

-- step: the ids of lost topics are not reused
-- pgQueue clients cache a topic's id for as long as they run. The database does not know the ids that it has lost, so the
-- sequence continues from the clock: milliseconds since 2025.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_skip_topic_ids()
RETURNS void
LANGUAGE sql VOLATILE {NO_JIT} AS $$
    SELECT __SCHEMA__.__PREFIX___kafka_check_sequence(pg_get_serial_sequence('__SCHEMA__.__PREFIX___topic', 'id')::regclass,
               ((extract(epoch FROM clock_timestamp()) - 1735689600) * 1000)::bigint, true)
$$;

-- step: find and advance sequences that are behind
-- Returns the sequences that were behind. only_table: a table name without the prefix, or NULL for all tables.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_check_sequences(repair boolean, only_table text DEFAULT NULL)
RETURNS SETOF text
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {NO_JIT}
SET enable_seqscan = off
AS $$
DECLARE
    table_name  text;
    id_sequence regclass;
    highest     bigint;
BEGIN
    FOREACH table_name IN ARRAY ARRAY['content_type', 'topic', 'message', 'consumer_offset', 'message_group_lease',
                                      'consumer_registration', 'kafka_outbox', 'kafka_change'] LOOP
        CONTINUE WHEN table_name <> only_table;
        id_sequence := pg_get_serial_sequence('__SCHEMA__.__PREFIX___' || table_name, 'id');
        CONTINUE WHEN id_sequence IS NULL;
        IF table_name = 'topic' THEN
            -- A new topic must not inherit the records, or the pending deletion, of a deleted one.
            highest := greatest((SELECT max(id) FROM __SCHEMA__.__PREFIX___topic),
                                (SELECT max(topic_id) FROM __SCHEMA__.__PREFIX___kafka_deleted_topic),
                                (SELECT max(topic_id) FROM __SCHEMA__.__PREFIX___kafka_outbox),
                                (SELECT max(topic_id) FROM __SCHEMA__.__PREFIX___kafka_job), (SELECT max(topic_id) FROM __SCHEMA__.__PREFIX___kafka_unique_key),
                                (SELECT max(topic_id) FROM __SCHEMA__.__PREFIX___kafka_epoch_start));
        ELSIF table_name = 'message' THEN
            -- While the index on id is being built, max(id) would scan the table.
            CONTINUE WHEN EXISTS (SELECT FROM pg_index WHERE NOT indisvalid
                                     AND indexrelid = to_regclass('__SCHEMA__.idx___PREFIX___message_id'));
            highest := greatest((SELECT max(id) FROM __SCHEMA__.__PREFIX___message),
                                (SELECT max(commit_order) FROM __SCHEMA__.__PREFIX___kafka_outbox_order),
                                (SELECT max(job_id) FROM __SCHEMA__.__PREFIX___kafka_outbox), (SELECT max(id) FROM __SCHEMA__.__PREFIX___kafka_job),
                                (SELECT max(job_id) FROM __SCHEMA__.__PREFIX___kafka_unique_key));
        ELSIF table_name = 'kafka_change' THEN
            highest := (SELECT max((SELECT max(s.id) FROM __SCHEMA__.__PREFIX___kafka_change s WHERE s.connector_id = c.id)) FROM __SCHEMA__.__PREFIX___kafka_connector c);
        ELSE
            EXECUTE format('SELECT max(id) FROM __SCHEMA__.__PREFIX___%s', table_name) INTO highest;
        END IF;
        IF __SCHEMA__.__PREFIX___kafka_check_sequence(id_sequence, highest, repair) THEN
            RETURN NEXT id_sequence::text;
        END IF;
    END LOOP;
END
$$;

-- step: advance a restarted sequence before an insert uses it
-- Reading the highest id for every statement would be too slow, so only a sequence near its start value is checked. In a
-- SERIALIZABLE transaction that read could cause a serialization failure, so it is skipped there.
-- Frequently written tables use a row trigger, whose WHEN clause can test the id.
-- Arguments: the trigger's table, then the table that owns the sequence if that is another one.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_advance_sequence()
RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    id_table    CONSTANT text := TG_ARGV[TG_NARGS - 1];
    id_sequence CONSTANT regclass := to_regclass('__SCHEMA__.__PREFIX___' || id_table || '_id_seq');
    is_taken    boolean;
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_check_trigger(TG_RELID = to_regclass('__SCHEMA__.__PREFIX___' || TG_ARGV[0]), TG_NAME, TG_RELID);
    IF current_setting('transaction_isolation') = 'serializable' THEN
        RETURN NEW;
    ELSIF TG_LEVEL = 'ROW' THEN
        EXECUTE format('SELECT EXISTS (SELECT FROM %s WHERE id = $1)', TG_RELID::regclass) INTO is_taken USING NEW.id;
        PERFORM __SCHEMA__.__PREFIX___kafka_check_sequences(true, id_table);
        IF is_taken THEN
            NEW.id := nextval(id_sequence);
        END IF;
    ELSIF coalesce(pg_sequence_last_value(id_sequence), 0) <= 100 THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_check_sequences(true, id_table);
    END IF;
    -- During the first migration, a later script has yet to create kafka_recovery_epoch.
    IF id_table = 'topic' AND to_regprocedure('__SCHEMA__.__PREFIX___kafka_recovery_epoch()') IS NOT NULL THEN
        -- A client may create a topic before any gateway has run the recovery.
        PERFORM __SCHEMA__.__PREFIX___kafka_skip_topic_ids() FROM __SCHEMA__.__PREFIX___kafka_cluster
          WHERE recovery_id IS NOT NULL AND __SCHEMA__.__PREFIX___kafka_recovery_epoch() IS NULL;
    END IF;
    RETURN NEW;
END
$$;

-- step: the trigger on content_type (brief SHARE ROW EXCLUSIVE)
CREATE OR REPLACE TRIGGER __PREFIX___kafka_advance_sequence BEFORE INSERT ON __SCHEMA__.__PREFIX___content_type
    FOR EACH STATEMENT EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_advance_sequence('content_type');

-- step: the trigger on topic (brief SHARE ROW EXCLUSIVE)
CREATE OR REPLACE TRIGGER __PREFIX___kafka_advance_sequence BEFORE INSERT ON __SCHEMA__.__PREFIX___topic
    FOR EACH STATEMENT EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_advance_sequence('topic');

-- step: the trigger on message (brief SHARE ROW EXCLUSIVE)
-- A gateway's role may read the sequence, which saves the function call on the append path.
CREATE OR REPLACE TRIGGER __PREFIX___kafka_advance_sequence BEFORE INSERT ON __SCHEMA__.__PREFIX___message
    FOR EACH STATEMENT
    WHEN (CASE WHEN current_setting('pgqueue.is_gateway', true) = 'on' AND current_user = session_user
               THEN coalesce(pg_sequence_last_value('__SCHEMA__.__PREFIX___message_id_seq'), 0) <= 100 ELSE true END)
    EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_advance_sequence('message');

-- step: the trigger on consumer_offset (brief SHARE ROW EXCLUSIVE)
CREATE OR REPLACE TRIGGER __PREFIX___kafka_advance_sequence BEFORE INSERT ON __SCHEMA__.__PREFIX___consumer_offset
    FOR EACH ROW WHEN (NEW.id <= 100) EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_advance_sequence('consumer_offset');

-- step: the trigger on message_group_lease (brief SHARE ROW EXCLUSIVE)
CREATE OR REPLACE TRIGGER __PREFIX___kafka_advance_sequence BEFORE INSERT ON __SCHEMA__.__PREFIX___message_group_lease
    FOR EACH ROW WHEN (NEW.id <= 100) EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_advance_sequence('message_group_lease');

-- step: the trigger on consumer_registration (brief SHARE ROW EXCLUSIVE)
CREATE OR REPLACE TRIGGER __PREFIX___kafka_advance_sequence BEFORE INSERT ON __SCHEMA__.__PREFIX___consumer_registration
    FOR EACH ROW WHEN (NEW.id <= 100) EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_advance_sequence('consumer_registration');

-- step: the trigger on kafka_outbox, whose commit order is a message id (brief SHARE ROW EXCLUSIVE)
CREATE OR REPLACE TRIGGER __PREFIX___kafka_advance_sequence BEFORE INSERT ON __SCHEMA__.__PREFIX___kafka_outbox
    FOR EACH STATEMENT WHEN (coalesce(pg_sequence_last_value('__SCHEMA__.__PREFIX___message_id_seq'), 0) <= 100)
    EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_advance_sequence('kafka_outbox', 'message');

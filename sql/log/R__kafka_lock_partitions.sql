-- Start of the append transaction: takes the advisory locks of partitions, and tells where each
-- log ends (storage.md D2, D3).

-- step: waiting for one partition
-- A writer has others to write, so it does not wait for long. Only before it holds any lock: pgQueue's own
-- batches take theirs unsorted. true: it is held now, to the end of the transaction.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_wait_for_lock(lock_key bigint)
RETURNS boolean
LANGUAGE plpgsql VOLATILE
SET lock_timeout = '100ms'
AS $$
BEGIN
    -- The table lock shows other gateways which installation this session works for (storage.md section 4).
    PERFORM FROM __SCHEMA__.__PREFIX___topic LIMIT 0;
    PERFORM pg_advisory_xact_lock(lock_key);
    RETURN true;
EXCEPTION WHEN lock_not_available THEN
    RETURN false;
END
$$;

-- step: a short lock timeout
-- Applies to the rest of the transaction; the gateway retries without occupying a connection (storage.md section 4). The
-- timeout grows with the work that a retry would repeat, up to a second. Returns true, for use in a WHERE clause.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_limit_lock_wait(minimum_ms int DEFAULT 10)
RETURNS boolean
LANGUAGE sql VOLATILE AS $$
    SELECT set_config('lock_timeout', greatest($1, least(1000,
        date_part('epoch', clock_timestamp() - transaction_timestamp()) * 500))::int::text, true) IS NOT NULL
$$;

-- step: whether inserting a message locks its topic row
-- True with the foreign key of the datahub profile. IMMUTABLE makes PostgreSQL evaluate it once for a cached plan instead of in
-- every append. Pass the table as a constant: altering the table then invalidates that plan.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_has_topic_key(message_table regclass)
RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$
    SELECT EXISTS (SELECT FROM pg_catalog.pg_constraint WHERE conrelid = $1 AND confrelid = '__SCHEMA__.__PREFIX___topic'::regclass)
$$;

-- step: rows needed to end a producer's transaction
-- Fails on a locked row before any record is written.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_lock_transaction(producer bigint, commits boolean)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_limit_lock_wait();
    PERFORM FROM __SCHEMA__.__PREFIX___kafka_transaction_partition p WHERE p.producer_id = producer FOR UPDATE;
    PERFORM FROM __SCHEMA__.__PREFIX___kafka_transaction_offset o WHERE o.producer_id = producer FOR UPDATE;
    IF commits AND __SCHEMA__.__PREFIX___kafka_has_topic_key('__SCHEMA__.__PREFIX___message') THEN
        PERFORM FROM __SCHEMA__.__PREFIX___topic t
          WHERE t.id IN (SELECT p.topic_id FROM __SCHEMA__.__PREFIX___kafka_transaction_partition p WHERE p.producer_id = producer)
            FOR KEY SHARE;
    END IF;
END
$$;

-- step: locks of partitions
-- Returns whether each partition is now locked. It is not if another session holds its lock, or if the foreign key check of an
-- insert would wait for its topic row.
--
-- The caller must read the logs in a later statement, whose snapshot includes what the previous lock holder committed. That
-- requires READ COMMITTED.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_try_locks(topic_ids bigint[], lock_keys bigint[])
RETURNS boolean[]
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    has_topic_key CONSTANT boolean := __SCHEMA__.__PREFIX___kafka_has_topic_key('__SCHEMA__.__PREFIX___message');
    locked_topic bigint;
    is_locked boolean[] := '{}';
BEGIN
    IF current_setting('transaction_isolation') <> 'read committed' THEN
        RAISE EXCEPTION 'appending records requires READ COMMITTED isolation, but the transaction uses %',
            current_setting('transaction_isolation');
    END IF;
    FOR i IN 1 .. cardinality(topic_ids) LOOP
        is_locked[i] := pg_try_advisory_xact_lock(lock_keys[i]);
        IF has_topic_key AND is_locked[i] AND locked_topic IS DISTINCT FROM topic_ids[i] THEN
            SELECT t.id INTO locked_topic FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = topic_ids[i] FOR KEY SHARE SKIP LOCKED;
            IF NOT FOUND THEN
                -- The partitions of a deleted topic count as locked.
                is_locked[i] := NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = topic_ids[i]);
            END IF;
        END IF;
    END LOOP;
    RETURN is_locked;
END
$$;

-- step: partitions that the current append must not write
-- An object with the keys "topic_id:partition_id". Only for the WHERE clause of COPY, which evaluates an IMMUTABLE function
-- once per execution instead of once per row. A cached plan would keep the result of an earlier transaction.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_skipped_partitions()
RETURNS jsonb
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
    RETURN current_setting('pgqueue.skipped_partitions')::jsonb;
END
$$;

-- step: message and its time partitions
-- Locks none of them. Volatile, so that it reads the catalog with a new snapshot.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_message_tables()
RETURNS TABLE (table_id oid, trigger_version bigint)
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    RETURN QUERY WITH RECURSIVE tree(oid) AS (
        SELECT '__SCHEMA__.__PREFIX___message'::regclass::oid
        UNION ALL SELECT i.inhrelid FROM tree JOIN pg_catalog.pg_inherits i ON i.inhparent = tree.oid
    )
    SELECT tree.oid, (SELECT t.xmin::text::bigint FROM pg_catalog.pg_trigger t
                       WHERE t.tgrelid = tree.oid AND t.tgname = '__PREFIX___kafka_backdate' AND t.tgenabled = 'A')
      FROM tree;
END
$$;

-- step: whether backdated rows are counted
-- NULL if a row could escape the counter of V028. Otherwise, a number that changes when the trigger or the counter is altered,
-- or when a time partition is attached.
--
-- IMMUTABLE for the same reason as kafka_has_topic_key. A query that does not read all time partitions must list them and
-- message as constants, so that altering one invalidates its plan. The result is NULL if the list is incomplete.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_backdate_version(counter regclass, listed_tables regclass[])
RETURNS bigint
LANGUAGE sql IMMUTABLE AS $$
    SELECT (sum(m.trigger_version) + (SELECT c.xmin::text::bigint FROM pg_catalog.pg_class c WHERE c.oid = $1))::bigint
      FROM __SCHEMA__.__PREFIX___kafka_message_tables() m
    HAVING bool_and(m.trigger_version IS NOT NULL AND ($2 IS NULL OR m.table_id = ANY ($2::oid[])))
       AND has_sequence_privilege('public', $1, 'USAGE')
       AND EXISTS (SELECT FROM pg_catalog.pg_sequence s WHERE s.seqrelid = $1 AND s.seqcache = 1)
$$;

-- step: a number that changes with every backdated row
-- It also changes with the version above and at each server start, so no restore or failover keeps it. NULL on a standby, which
-- sees a sequence advance only in steps. STABLE lets a query skip time partitions by it before it opens them.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_backdate_token(version bigint)
RETURNS bigint
LANGUAGE plpgsql STABLE STRICT AS $$
BEGIN
    IF pg_is_in_recovery() THEN
        RETURN NULL;
    END IF;
    RETURN version + coalesce(pg_sequence_last_value('__SCHEMA__.__PREFIX___kafka_backdate_seq'), 0)
        + (extract(epoch FROM pg_postmaster_start_time()) * 1000000)::bigint;
END
$$;

-- step: an assertion between pipelined statements
-- Raises a retriable error, which keeps the statements that were sent after it from committing.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_require(is_true boolean, error_message text)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    IF is_true IS NOT TRUE THEN
        RAISE EXCEPTION '%', error_message USING ERRCODE = 'serialization_failure';
    END IF;
END
$$;

-- Appends the records that SQL has sent (storage.md D19). They wait in kafka_outbox, so that their transaction locks no partition.

-- step: a key as text
-- NULL if the database's encoding cannot hold it (storage.md D4).
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_key_text(key bytea)
RETURNS text
LANGUAGE plpgsql IMMUTABLE STRICT
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    RETURN CASE WHEN convert_to(convert_from(key, 'UTF8'), 'UTF8') = key THEN convert_from(key, 'UTF8') END;
EXCEPTION WHEN character_not_in_repertoire OR untranslatable_character THEN
    RETURN NULL;
END
$$;

-- step: appending the next records of some partitions
-- indexes selects the partitions from the arrays; their locks are held. A log's maximum timestamp is NULL unless it is in the future.
-- Returns the cursor of each partition, with a NULL position if no record is left.
--
-- The statistics usually describe an almost empty outbox, which send_batch can fill with a million rows at once. The rows are
-- therefore read in index order and deleted by ctid: a join could scan the whole outbox for every row.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_outbox_append(state __SCHEMA__.__PREFIX___kafka_outbox_cursor, indexes int[], next_seqs bigint[], max_timestamps bigint[],
    urgent xid8[], max_records int)
RETURNS TABLE (index int, "position" bigint, first_id bigint, is_intact boolean)
LANGUAGE plpgsql VOLATILE
SET lock_timeout = '50ms'
SET enable_sort = off
AS $$
#variable_conflict use_column
DECLARE
    defaults CONSTANT jsonb := __SCHEMA__.__PREFIX___kafka_topic_defaults();
BEGIN
    RETURN QUERY
    WITH next AS MATERIALIZED (
        SELECT log.*, w.*, coalesce(w.key, __SCHEMA__.__PREFIX___kafka_key_text(w.binary_key)) AS text_key
          FROM (SELECT i, state.topic_ids[i] AS topic_id, state.partition_ids[i] AS partition_id,
                       (SELECT CASE (defaults || t.kafka_config)->>'message.timestamp.type' WHEN 'LogAppendTime' THEN {FLAG_LOG_APPEND_TIME} END
                          FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = state.topic_ids[i]) AS time_flag
                  FROM unnest(indexes) i OFFSET 0) log,
               LATERAL (SELECT w.*, row_number() OVER (ROWS UNBOUNDED PRECEDING) AS number
                          FROM __SCHEMA__.__PREFIX___kafka_outbox_waiting(log.topic_id, log.partition_id, state.positions[i], state.first_ids[i], urgent) w
                         LIMIT max_records + 1) w
    ), gone AS (
        DELETE FROM __SCHEMA__.__PREFIX___kafka_outbox o WHERE o.ctid = ANY (ARRAY(SELECT n.location FROM next n WHERE n.number <= max_records)) RETURNING 1
    ), appended AS (
        INSERT INTO __SCHEMA__.__PREFIX___message
            (id, topic_id, partition_id, enqueue_seq, priority, kafka_deliver_at, routing_key, kafka_key, payload, headers, kafka_flags,
             kafka_max_timestamp) OVERRIDING SYSTEM VALUE
        -- A job keeps its ID. The sequence still advances, because gateways detect inserts by it (storage.md D11).
        SELECT (ARRAY[nextval('__SCHEMA__.__PREFIX___message_id_seq'), n.job_id])[1 + num_nonnulls(n.job_id)], n.topic_id, n.partition_id,
               next_seqs[n.i] + n.number - 1, coalesce(n.priority, {DEFAULT_PRIORITY}), n.deliver_at,
               coalesce(n.text_key, E'\\x' || encode(n.binary_key, 'hex'), ''), CASE WHEN n.text_key IS NULL THEN n.binary_key END,
               coalesce(n.value, ''), n.headers,
               nullif(CASE WHEN n.text_key IS NOT NULL THEN 0 WHEN n.binary_key IS NULL THEN {FLAG_NULL_KEY} ELSE {FLAG_BINARY_KEY} END
                      + {FLAG_NULL_VALUE} * (n.value IS NULL)::int + coalesce(n.time_flag, 0), 0), max_timestamps[n.i]
          FROM next n WHERE n.number <= max_records
    )
    SELECT c.*, (SELECT count(*) FROM gone) = (SELECT count(*) FROM next n WHERE n.number <= max_records)
      FROM (SELECT i, NULL::bigint, NULL::bigint FROM unnest(indexes) i
            UNION ALL
            SELECT n.i, coalesce(n."position", state.positions[n.i]), CASE WHEN n."position" IS NULL THEN state.first_ids[n.i] ELSE n.id END
              FROM next n WHERE n.number > max_records) c;
END
$$;

-- step: the drain and the commit markers (brief ACCESS EXCLUSIVE on kafka_outbox and kafka_outbox_commit)
-- One step, so that senders and running gateways change from the table kafka_outbox_commit to the view together.
DO $$
BEGIN
    IF (SELECT c.relkind = 'r' FROM pg_class c WHERE c.oid = to_regclass('__SCHEMA__.__PREFIX___kafka_outbox_commit')) THEN
        ALTER TABLE __SCHEMA__.__PREFIX___kafka_outbox_commit RENAME TO __PREFIX___kafka_outbox_replaced;
        -- Transactions that have a position precede the others.
        INSERT INTO __SCHEMA__.__PREFIX___kafka_outbox_order (transaction_id, "position", commit_order, is_prepared, precedes)
        SELECT c.transaction_id, 0, coalesce(c."position" - (1::bigint << 60), c.commit_order), c.is_prepared, c.precedes
          FROM __SCHEMA__.__PREFIX___kafka_outbox_replaced c WHERE num_nonnulls(c."position", c.commit_order) > 0 ORDER BY c."position" DESC ON CONFLICT DO NOTHING;
    END IF;
END
$$;

-- The transactions and partitions that may have waiting records. unnest(ARRAY(...)) keeps the estimated cost low. The senders of
-- earlier releases insert a priority until a later script replaces them.
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___kafka_outbox_commit AS
SELECT w.*, NULL::smallint AS priority FROM __SCHEMA__.__PREFIX___kafka_outbox_state s, LATERAL (
       SELECT e.transaction_id, p.topic_id, p.partition_id
         FROM unnest(s.topic_ids, s.partition_ids, s.positions) p(topic_id, partition_id, "position"), LATERAL (
              SELECT e.transaction_id FROM __SCHEMA__.__PREFIX___kafka_outbox_order e
               WHERE e.topic_id = p.topic_id AND e.partition_id = p.partition_id AND e."position" >= p."position" ORDER BY e."position" OFFSET 0) e
       UNION ALL
       SELECT o.* FROM unnest(ARRAY(SELECT unnest(s.unordered + s.own))) keys, LATERAL (
              SELECT DISTINCT o.transaction_id, o.topic_id, o.partition_id FROM __SCHEMA__.__PREFIX___kafka_outbox o
               WHERE o.transaction_id >= lower(keys)::text::xid8 AND o.transaction_id < upper(keys)::text::xid8) o) w;

-- The connectors of gateways before 0.41 insert into it. That needs a trigger, whose loss is no drift.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_ignore_row()
RETURNS trigger
LANGUAGE plpgsql AS $$
BEGIN
    RETURN NEW;
END
$$;

DO $$
DECLARE
    granted record;
BEGIN
    CREATE OR REPLACE TRIGGER __PREFIX___kafka_ignore_row INSTEAD OF INSERT ON __SCHEMA__.__PREFIX___kafka_outbox_commit FOR EACH ROW EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_ignore_row();
    FOR granted IN
        SELECT a.privilege_type, a.grantee::regrole FROM pg_class c, aclexplode(c.relacl) a
         WHERE c.oid = to_regclass('__SCHEMA__.__PREFIX___kafka_outbox_replaced') AND a.grantee NOT IN (0, c.relowner) AND a.privilege_type IN ('SELECT', 'INSERT', 'UPDATE', 'DELETE')
    LOOP
        EXECUTE format('GRANT %s ON __SCHEMA__.__PREFIX___kafka_outbox_commit TO %s', granted.privilege_type, granted.grantee);
        EXECUTE format('GRANT SELECT ON __SCHEMA__.__PREFIX___kafka_outbox_state TO %s', granted.grantee);
    END LOOP;
END
$$;

-- Appends about max_records, and returns the partitions that have received some. A partition that another session has locked waits for
-- the next call. Records for a deleted topic are discarded.
--
-- refusal: a user's constraint, trigger or row lock rejects the partition's next record. The other partitions continue.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_empty_outbox(max_records int)
RETURNS TABLE (topic_id bigint, partition_id int, refusal text)
LANGUAGE plpgsql VOLATILE {INDEX_SCANS}
SET enable_hashjoin = off
SET enable_mergejoin = off
AS $$
#variable_conflict use_column
DECLARE
    -- A bit of the cursor's priorities. Like a second priority, it gives the partition a statement of its own.
    was_refused CONSTANT int := 2 << {MAX_PRIORITY};
    ordered     record;
    state       __SCHEMA__.__PREFIX___kafka_outbox_cursor;
    changed     __SCHEMA__.__PREFIX___kafka_outbox_cursor;
    part        record;
    lock_keys   bigint[];
    next_seqs   bigint[];
    timestamps  bigint[];
    together    int[] := '{}';
    alone       int[] := '{}';
    indexes     int[];
    share       int;
    most        int;
    i           int;
BEGIN
    -- No topic has the ID 0.
    IF NOT pg_try_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_lock_key(0, 0)) THEN
        RETURN;
    END IF;
    ordered := __SCHEMA__.__PREFIX___kafka_outbox_add_entries();
    state := ordered.state;
    IF state.topic_ids IS NULL THEN
        RETURN;
    END IF;
    share := max_records / cardinality(state.topic_ids) + 1;
    most := share;
    lock_keys := ARRAY(SELECT __SCHEMA__.__PREFIX___kafka_lock_key(p.topic_id, p.partition_id) FROM unnest(state.topic_ids, state.partition_ids) p(topic_id, partition_id));
    -- Busy producers leave no moment in which a partition is free, so each call waits for one of them.
    PERFORM __SCHEMA__.__PREFIX___kafka_wait_for_lock(lock_keys[1 + floor(random() * cardinality(lock_keys))::int]);
    FOR part IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_lock_partitions(state.topic_ids, state.partition_ids, lock_keys) LOOP
        i := array_position(lock_keys, __SCHEMA__.__PREFIX___kafka_lock_key(part.topic_id, part.partition_id), coalesce(i, 1));
        next_seqs[i] := part.next_seq;
        timestamps[i] := CASE WHEN part.max_timestamp > part.now_ms THEN part.max_timestamp END;
        IF part.partition_id >= part.partition_count THEN
            DELETE FROM __SCHEMA__.__PREFIX___kafka_outbox o WHERE o.ctid = ANY (ARRAY(
                SELECT w.location FROM __SCHEMA__.__PREFIX___kafka_outbox_waiting(part.topic_id, part.partition_id, state.positions[i], state.first_ids[i], '{}') w));
            state.positions[i] := NULL;
            RAISE WARNING 'discarded the records sent to partition % of the deleted topic with ID %', part.partition_id, part.topic_id;
        ELSIF state.priorities[i] & (state.priorities[i] - 1) = 0 THEN
            together := together || i;
        ELSE
            alone := alone || i;
        END IF;
    END LOOP;
    -- The partitions in together share a statement. After a refusal, each gets its own, and then tries a single record.
    WHILE together || alone <> '{}' LOOP
        indexes := coalesce(nullif(together, '{}'), alone[1:1]);
        i := indexes[1];
        refusal := NULL;
        BEGIN
            changed := state;
            FOR part IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_outbox_append(state, indexes, next_seqs, timestamps, CASE WHEN together <> '{}' THEN '{}' ELSE
                    __SCHEMA__.__PREFIX___kafka_outbox_urgent(state.topic_ids[i], state.partition_ids[i], state.positions[i], state.first_ids[i], share) END, most) LOOP
                IF NOT part.is_intact THEN
                    RAISE lock_not_available USING MESSAGE = 'another session changed a record in the outbox';
                END IF;
                changed.positions[part.index] := part."position";
                changed.first_ids[part.index] := part.first_id;
            END LOOP;
            state := changed;
        EXCEPTION WHEN OTHERS THEN
            -- Connections, resources and the server's state are not the fault of a record.
            IF SQLSTATE <> '55P03' AND left(SQLSTATE, 2) IN ('08', '40', '53', '55', '57', '58', 'XX') THEN
                RAISE;
            ELSIF together <> '{}' THEN
                SELECT together || alone, '{}' INTO alone, together;
                CONTINUE;
            ELSIF most > 1 AND SQLSTATE <> '55P03' THEN
                most := 1;
                CONTINUE;
            END IF;
            refusal := SQLERRM;
            state.priorities[i] := state.priorities[i] | was_refused;
        END;
        RETURN QUERY SELECT state.topic_ids[n], state.partition_ids[n], refusal FROM unnest(indexes) n;
        SELECT alone[1 + (together = '{}')::int:], '{}', share INTO alone, together, most;
    END LOOP;
    IF ordered.added > 0 OR (state.positions, state.first_ids, state.priorities)
            IS DISTINCT FROM ((ordered.state).positions, (ordered.state).first_ids, (ordered.state).priorities) THEN
        WITH replaced AS (DELETE FROM __SCHEMA__.__PREFIX___kafka_outbox_cursor c WHERE c.number = state.number)
        INSERT INTO __SCHEMA__.__PREFIX___kafka_outbox_cursor
        SELECT state.number + 1, pg_current_xact_id()::xid, state.started_at, state.old_prepared, state.ended, state.last_position,
               coalesce(array_agg(p.topic_id), '{}'), coalesce(array_agg(p.partition_id), '{}'), coalesce(array_agg(p."position"), '{}'),
               coalesce(array_agg(p.first_id), '{}'), coalesce(array_agg(p.priorities), '{}')
          FROM unnest(state.topic_ids, state.partition_ids, state.positions, state.first_ids, state.priorities)
               p(topic_id, partition_id, "position", first_id, priorities) WHERE p."position" IS NOT NULL;
    END IF;
END
$$;

-- A deferred trigger fires at commit, but also at SET CONSTRAINTS ALL IMMEDIATE. To tell which, it writes a marker, and that fires it
-- again. In immediate mode the second call is nested in the first: it defers the trigger and requeues it. At commit the second call is
-- not nested, and comes after the application's deferred checks, which may wait for locks.
--
-- commit_order is a message id, so that gateways with waiting consumers poll the outbox (storage.md D11).
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_outbox_position()
RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    IF TG_RELID NOT IN ('__SCHEMA__.__PREFIX___kafka_outbox_order_0'::regclass, '__SCHEMA__.__PREFIX___kafka_outbox_order_1'::regclass) THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_check_trigger(false, TG_NAME, TG_RELID);
    ELSIF NEW.is_requeued THEN
        NEW.is_requeued := false;
    -- A sink fires all deferred triggers just before its commit (connectors.md section 5).
    ELSIF pg_trigger_depth() > 1 AND current_setting('pgqueue.is_committing', true) IS DISTINCT FROM 'on' THEN
        SET CONSTRAINTS __SCHEMA__.__PREFIX___kafka_outbox_position DEFERRED;
        NEW.is_requeued := true;
    ELSE
        NEW.commit_order := nextval('__SCHEMA__.__PREFIX___message_id_seq');
        IF current_setting('max_prepared_transactions') <> '0' THEN
            -- Only the statement text shows this. A false match merely leaves "precedes" empty.
            NEW.is_prepared := current_query() ~* '\mprepare\s+transaction\M';
            IF NEW.is_prepared IS NOT TRUE THEN
                -- The view has 32-bit ids. The full id is the one within 2^31 of this transaction's.
                SELECT array_agg(__SCHEMA__.__PREFIX___kafka_outbox_key(prepared.id)) INTO NEW.precedes
                  FROM pg_prepared_xacts p, (SELECT pg_current_xact_id()::text::bigint - 2147483648 AS id) lowest,
                       LATERAL (SELECT (lowest.id + ((p.transaction::text::bigint - lowest.id) & 4294967295))::text::xid8 AS id) prepared
                 WHERE p.database = current_database() AND pg_xact_status(prepared.id) = 'in progress';
            END IF;
        END IF;
    END IF;
    INSERT INTO __SCHEMA__.__PREFIX___kafka_outbox_order (transaction_id, "position", slot, commit_order, is_requeued, is_prepared, precedes)
    VALUES (NEW.transaction_id, NEW."position" - 1, NEW.slot, NEW.commit_order, NEW.is_requeued, NEW.is_prepared, NEW.precedes);
    RETURN NULL;
END
$$;

CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_outbox_first_marker()
RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    IF TG_RELID <> '__SCHEMA__.__PREFIX___kafka_outbox'::regclass THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_check_trigger(false, TG_NAME, TG_RELID);
    END IF;
    INSERT INTO __SCHEMA__.__PREFIX___kafka_outbox_order (transaction_id, "position") VALUES (NEW.transaction_id, 0) ON CONFLICT DO NOTHING;
    RETURN NULL;
END
$$;

-- Rows that a restore or logical replication copies keep their order. They must not even queue an event, which a subscription
-- cannot fire from PostgreSQL 16 on.
DROP TRIGGER IF EXISTS __PREFIX___kafka_outbox_position ON __SCHEMA__.__PREFIX___kafka_outbox;
CREATE CONSTRAINT TRIGGER __PREFIX___kafka_outbox_position AFTER INSERT ON __SCHEMA__.__PREFIX___kafka_outbox DEFERRABLE INITIALLY DEFERRED
    FOR EACH ROW WHEN (NEW.is_first AND NEW.transaction_id::text::bigint = pg_current_xact_id()::text::bigint # {OUTBOX_KEY_BASE}) EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_outbox_first_marker();
DROP TRIGGER IF EXISTS __PREFIX___kafka_outbox_position ON __SCHEMA__.__PREFIX___kafka_outbox_order_0;
CREATE CONSTRAINT TRIGGER __PREFIX___kafka_outbox_position AFTER INSERT ON __SCHEMA__.__PREFIX___kafka_outbox_order_0 DEFERRABLE INITIALLY DEFERRED
    FOR EACH ROW WHEN (NEW."position" <= 0 AND NEW.commit_order IS NULL AND NEW.transaction_id::text::bigint = pg_current_xact_id()::text::bigint # {OUTBOX_KEY_BASE}) EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_outbox_position();
DROP TRIGGER IF EXISTS __PREFIX___kafka_outbox_position ON __SCHEMA__.__PREFIX___kafka_outbox_order_1;
CREATE CONSTRAINT TRIGGER __PREFIX___kafka_outbox_position AFTER INSERT ON __SCHEMA__.__PREFIX___kafka_outbox_order_1 DEFERRABLE INITIALLY DEFERRED
    FOR EACH ROW WHEN (NEW."position" <= 0 AND NEW.commit_order IS NULL AND NEW.transaction_id::text::bigint = pg_current_xact_id()::text::bigint # {OUTBOX_KEY_BASE}) EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_outbox_position();
-- A trigger of a table that logical replication fills may send, too.
ALTER TABLE __SCHEMA__.__PREFIX___kafka_outbox ENABLE ALWAYS TRIGGER __PREFIX___kafka_outbox_position;
ALTER TABLE __SCHEMA__.__PREFIX___kafka_outbox_order_0 ENABLE ALWAYS TRIGGER __PREFIX___kafka_outbox_position;
ALTER TABLE __SCHEMA__.__PREFIX___kafka_outbox_order_1 ENABLE ALWAYS TRIGGER __PREFIX___kafka_outbox_position;

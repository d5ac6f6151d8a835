-- Records that SQL sends within transactions of its own (storage.md D19). They wait in kafka_outbox, so that no partition is
-- locked until such a transaction ends, and a gateway appends them when it has committed.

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

-- step: the next records of one partition
-- Its lock is held. kafka_max_timestamp: of the log so far, if that is later than now.
--
-- The statistics usually describe an almost empty outbox, which send_batch can fill with a million rows at once. The rows are
-- therefore read in index order and deleted by ctid: a join could scan the whole outbox for every row.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_append_sent(
    topic_id bigint, partition_id int, next_seq bigint, max_records int, max_timestamp bigint)
RETURNS void
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
SET lock_timeout = '50ms'
SET enable_bitmapscan = off
AS $$
#variable_conflict use_column
DECLARE
    timestamp_type CONSTANT text := (SELECT (__SCHEMA__.__PREFIX___kafka_topic_defaults() || t.kafka_config)->>'message.timestamp.type'
                                       FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = $1);
    time_flag      CONSTANT int := CASE timestamp_type WHEN 'LogAppendTime' THEN {FLAG_LOG_APPEND_TIME} ELSE 0 END;
    was_changed    boolean;
BEGIN
    WITH next AS MATERIALIZED (
        SELECT o.*, row_number() OVER (ORDER BY c."position", o.id) AS number,
               coalesce(o.key, __SCHEMA__.__PREFIX___kafka_key_text(o.binary_key)) AS text_key
          FROM (SELECT * FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c
                 WHERE c.topic_id = $1 AND c.partition_id = $2 AND c."position" IS NOT NULL
                 ORDER BY c."position" LIMIT $4) c
         CROSS JOIN LATERAL (SELECT o.ctid AS location, o.* FROM __SCHEMA__.__PREFIX___kafka_outbox o
                 WHERE o.transaction_id = c.transaction_id AND o.topic_id = c.topic_id AND o.partition_id = c.partition_id
                 ORDER BY o.id LIMIT $4) o
         ORDER BY c."position", o.id LIMIT $4
    ), gone AS (
        DELETE FROM __SCHEMA__.__PREFIX___kafka_outbox o WHERE o.ctid = ANY (ARRAY(SELECT n.location FROM next n)) RETURNING 1
    ), appended AS (
        INSERT INTO __SCHEMA__.__PREFIX___message
            (id, topic_id, partition_id, enqueue_seq, priority, kafka_deliver_at, routing_key, kafka_key, payload, headers, kafka_flags,
             kafka_max_timestamp) OVERRIDING SYSTEM VALUE
        -- A job keeps its ID. The sequence still advances, because gateways detect inserts by it (storage.md D11).
        SELECT (ARRAY[nextval('__SCHEMA__.__PREFIX___message_id_seq'), n.job_id])[1 + num_nonnulls(n.job_id)], n.topic_id, n.partition_id, $3 + n.number - 1, coalesce(n.priority, {DEFAULT_PRIORITY}), n.deliver_at,
               coalesce(n.text_key, E'\\x' || encode(n.binary_key, 'hex'), ''), CASE WHEN n.text_key IS NULL THEN n.binary_key END,
               coalesce(n.value, ''), n.headers,
               nullif(CASE WHEN n.text_key IS NOT NULL THEN 0 WHEN n.binary_key IS NULL THEN {FLAG_NULL_KEY} ELSE {FLAG_BINARY_KEY} END
                      + {FLAG_NULL_VALUE} * (n.value IS NULL)::int + time_flag, 0), $5
          FROM next n ORDER BY n.number
    )
    SELECT (SELECT count(*) FROM gone) < (SELECT count(*) FROM next) INTO was_changed;
    IF was_changed THEN
        RAISE lock_not_available USING MESSAGE = 'another session changed a record in the outbox';
    END IF;
END
$$;

-- step: positions of committed transactions
-- Gives the earliest committed transactions positions above all that are waiting, and deletes their markers. The caller holds
-- the outbox lock. A transaction that becomes visible later therefore never splits one that is partly appended.
--
-- A prepared transaction took its commit_order at PREPARE. Commit timestamps place it exactly; without them it follows the last
-- transaction that saw it prepared. A transaction without a marker committed while the trigger was disabled.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_order_outbox(max_transactions int)
RETURNS void
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    use_timestamps boolean := false;
    last_position  bigint;
    ordered        xid8[];
BEGIN
    IF current_setting('track_commit_timestamp')::boolean THEN
        use_timestamps := EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c WHERE c."position" IS NULL AND c.is_prepared);
    END IF;
    ordered := ARRAY(
        SELECT t.transaction_id
          FROM (SELECT c.transaction_id, true AS is_committed, c.commit_order, NULL::bigint AS follows,
                       CASE WHEN use_timestamps THEN pg_xact_commit_timestamp(c.xmin) END AS committed_at
                  FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c WHERE c."position" IS NULL
                UNION ALL
                SELECT unnest(c.precedes), false, NULL, c.commit_order, NULL
                  FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c WHERE c."position" IS NULL AND c.precedes IS NOT NULL) t
         GROUP BY t.transaction_id HAVING bool_or(t.is_committed)
         ORDER BY max(t.committed_at) NULLS FIRST, max(greatest(2 * t.commit_order, 2 * t.follows + 1)) NULLS FIRST,
                  max(t.commit_order), t.transaction_id
         LIMIT max_transactions);
    SELECT coalesce(max(c."position"), 0) INTO last_position
      FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c WHERE c."position" IS NOT NULL;
    -- One statement per transaction, so that stale statistics cannot choose a quadratic join.
    FOR i IN 1 .. cardinality(ordered) LOOP
        DELETE FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c WHERE c.transaction_id = ordered[i] AND c.topic_id = 0;
        UPDATE __SCHEMA__.__PREFIX___kafka_outbox_commit c SET "position" = last_position + i WHERE c.transaction_id = ordered[i];
    END LOOP;
END
$$;

-- step: moving urgent transactions to the front of a partition
-- Only if more than max_records are waiting. A transaction moves if all of its records for the partition are more urgent than the first
-- record beyond that limit, and it would pass no record that has one of its keys.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_prioritize_outbox(topic bigint, partition int, max_records int)
RETURNS void
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
SET enable_bitmapscan = off
AS $$
DECLARE
    bulk_priority int;
    urgent        xid8[];
    held_back     xid8[];
    first         bigint;
BEGIN
    SELECT coalesce(o.priority, {DEFAULT_PRIORITY}) INTO bulk_priority
      FROM (SELECT * FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c WHERE c.topic_id = topic AND c.partition_id = partition AND c."position" IS NOT NULL
             ORDER BY c."position" OFFSET 0) c
     CROSS JOIN LATERAL (SELECT o.priority FROM __SCHEMA__.__PREFIX___kafka_outbox o
                          WHERE o.transaction_id = c.transaction_id AND o.topic_id = topic AND o.partition_id = partition ORDER BY o.id OFFSET 0) o
    OFFSET max_records LIMIT 1;
    urgent := ARRAY(
        SELECT c.transaction_id FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c
         WHERE c.topic_id = topic AND c.partition_id = partition AND c."position" IS NOT NULL
           AND CASE WHEN coalesce(c.priority, {DEFAULT_PRIORITY}) < bulk_priority THEN NOT EXISTS (
               SELECT FROM __SCHEMA__.__PREFIX___kafka_outbox o WHERE o.transaction_id = c.transaction_id AND o.topic_id = topic AND o.partition_id = partition
                  AND coalesce(o.priority, {DEFAULT_PRIORITY}) >= bulk_priority OFFSET 0) END
         ORDER BY c."position" LIMIT 1000);
    WHILE urgent <> '{}' LOOP
        WITH keyed AS NOT MATERIALIZED (
            SELECT c.transaction_id, c."position", o.key FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c CROSS JOIN LATERAL (
                   SELECT coalesce(convert_to(o.key, 'UTF8'), o.binary_key) AS key FROM __SCHEMA__.__PREFIX___kafka_outbox o
                    WHERE o.transaction_id = c.transaction_id AND o.topic_id = topic AND o.partition_id = partition OFFSET 0) o
             WHERE c.topic_id = topic AND c.partition_id = partition AND c."position" IS NOT NULL AND o.key IS NOT NULL
        ), own AS MATERIALIZED (
            SELECT * FROM keyed k WHERE k.transaction_id = ANY (urgent)
        ), others AS MATERIALIZED (
            -- IS TRUE makes this a hash lookup instead of a join.
            SELECT k.key, min(k."position") AS "position" FROM keyed k
             WHERE k."position" < (SELECT max(u."position") FROM own u) AND k.transaction_id <> ALL (urgent) AND (k.key IN (SELECT u.key FROM own u)) IS TRUE
             GROUP BY k.key
        )
        SELECT array_agg(DISTINCT u.transaction_id) INTO held_back FROM own u JOIN others o ON o.key = u.key AND o."position" < u."position";
        EXIT WHEN held_back IS NULL;
        urgent := ARRAY(SELECT u FROM unnest(urgent) u WHERE u <> ALL (held_back));
    END LOOP;
    SELECT min(c."position") - cardinality(urgent) - 1 INTO first FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c
     WHERE c.topic_id = topic AND c.partition_id = partition AND c."position" IS NOT NULL;
    FOR i IN 1 .. cardinality(urgent) LOOP
        UPDATE __SCHEMA__.__PREFIX___kafka_outbox_commit c SET "position" = first + i WHERE c.transaction_id = urgent[i] AND c.topic_id = topic AND c.partition_id = partition;
    END LOOP;
END
$$;

-- step: what was committed is appended
-- About max_records at most; returns the partitions that have got some. Partitions whose lock somebody has wait for the next
-- call, and all of them while another gateway is at it. What was sent to a topic that is deleted now is gone.
--
-- refusal: a constraint or trigger of the database's owner does not take the partition's next record. It waits with those
-- behind it until somebody has seen to it; the other partitions go on.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_empty_outbox(max_records int)
RETURNS TABLE (topic_id bigint, partition_id int, refusal text)
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
SET plan_cache_mode = force_generic_plan
SET enable_hashjoin = off
SET enable_mergejoin = off
SET enable_seqscan = off
SET jit = off
AS $$
#variable_conflict use_column
DECLARE
    waiting record;
    part    record;
    most    int;
BEGIN
    -- No topic has the id 0.
    IF NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_outbox_commit)
        OR NOT pg_try_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_lock_key(0, 0)) THEN
        RETURN;
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_order_outbox(max_records);
    SELECT array_agg(k.topic_id) AS topic_ids, array_agg(k.partition_id) AS partition_ids,
           array_agg(__SCHEMA__.__PREFIX___kafka_lock_key(k.topic_id, k.partition_id)) AS lock_keys, count(*) AS count,
           array_agg(__SCHEMA__.__PREFIX___kafka_lock_key(k.topic_id, k.partition_id)) FILTER (WHERE k.has_priorities) AS prioritized
      INTO waiting
      FROM (SELECT c.topic_id, c.partition_id,
                   min(coalesce(c.priority, {DEFAULT_PRIORITY})) < max(coalesce(c.priority, {DEFAULT_PRIORITY})) AS has_priorities
              FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c WHERE c."position" IS NOT NULL GROUP BY 1, 2 ORDER BY 1, 2) k;
    IF waiting.count = 0 THEN
        RETURN;
    END IF;
    -- Busy producers leave no moment in which a partition is free: only who waits for it has a turn. Any of them, by chance.
    PERFORM __SCHEMA__.__PREFIX___kafka_wait_for_lock(waiting.lock_keys[1 + floor(random() * waiting.count)::int]);
    FOR part IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_lock_partitions(
            waiting.topic_ids, waiting.partition_ids, waiting.lock_keys) LOOP
        topic_id := part.topic_id;
        partition_id := part.partition_id;
        refusal := NULL;
        IF part.partition_id >= part.partition_count THEN
            DELETE FROM __SCHEMA__.__PREFIX___kafka_outbox o USING __SCHEMA__.__PREFIX___kafka_outbox_commit c
             WHERE c.topic_id = part.topic_id AND c.partition_id = part.partition_id AND c."position" IS NOT NULL
               AND o.transaction_id = c.transaction_id AND o.topic_id = c.topic_id AND o.partition_id = c.partition_id;
            RAISE WARNING 'discarded the records sent to partition % of the deleted topic with ID %', part.partition_id, part.topic_id;
        ELSE
            IF __SCHEMA__.__PREFIX___kafka_lock_key(part.topic_id, part.partition_id) = ANY (waiting.prioritized) THEN
                PERFORM __SCHEMA__.__PREFIX___kafka_prioritize_outbox(part.topic_id, part.partition_id, (max_records / waiting.count + 1)::int);
            END IF;
            -- After a refusal one at a time, up to the one that is refused.
            FOREACH most IN ARRAY ARRAY[max_records / waiting.count + 1, 1] LOOP
                BEGIN
                    PERFORM __SCHEMA__.__PREFIX___kafka_append_sent(part.topic_id, part.partition_id, part.next_seq, most,
                        CASE WHEN part.max_timestamp > part.now_ms THEN part.max_timestamp END);
                    refusal := NULL;
                    EXIT;
                EXCEPTION WHEN lock_not_available THEN
                    -- Another session has locked a waiting record. The other partitions continue.
                    refusal := SQLERRM;
                    EXIT;
                WHEN OTHERS THEN
                    -- These pass, or are nobody's fault here: connections, resources, locks, the server's state.
                    IF left(SQLSTATE, 2) IN ('08', '40', '53', '55', '57', '58', 'XX') THEN
                        RAISE;
                    END IF;
                    refusal := SQLERRM;
                END;
            END LOOP;
            RETURN NEXT;
        END IF;
        -- OFFSET 0 keeps the subquery an index lookup.
        DELETE FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c
         WHERE refusal IS NULL AND c.topic_id = part.topic_id AND c.partition_id = part.partition_id AND c."position" IS NOT NULL
           AND NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_outbox o WHERE o.transaction_id = c.transaction_id
                              AND o.topic_id = c.topic_id AND o.partition_id = c.partition_id OFFSET 0);
    END LOOP;
END
$$;

-- step: recording the commit order (brief ACCESS EXCLUSIVE lock on kafka_outbox_commit)
-- The last step, so that running gateways understand markers before the first one exists.
--
-- A deferred trigger fires at commit, but also at SET CONSTRAINTS ALL IMMEDIATE. To tell which, it writes the transaction's
-- marker, and that fires it again. In immediate mode the second call is nested in the first: it defers the trigger and requeues
-- it. At commit the second call is not nested, and comes after the application's deferred checks, which may wait for locks.
--
-- commit_order is a message id, so that gateways with waiting consumers poll the outbox (storage.md D11). Every write is an
-- upsert because UPDATE would take predicate locks.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_outbox_position()
RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    IF TG_RELID <> '__SCHEMA__.__PREFIX___kafka_outbox_commit'::regclass THEN
        RAISE EXCEPTION 'trigger % on table % calls a function that is reserved for __PREFIX___kafka_outbox_commit',
            TG_NAME, TG_RELID::regclass USING ERRCODE = 'insufficient_privilege';
    END IF;
    -- Rows that a restore or logical replication copies keep their order.
    IF NEW.transaction_id <> __SCHEMA__.__PREFIX___kafka_outbox_key(pg_current_xact_id()) THEN
        RETURN NULL;
    ELSIF NEW.topic_id <> 0 THEN
        INSERT INTO __SCHEMA__.__PREFIX___kafka_outbox_commit (transaction_id, topic_id, partition_id)
        VALUES (NEW.transaction_id, 0, 0) ON CONFLICT DO NOTHING;
        RETURN NULL;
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
    INSERT INTO __SCHEMA__.__PREFIX___kafka_outbox_commit (transaction_id, topic_id, partition_id) VALUES (NEW.transaction_id, 0, 0)
    ON CONFLICT (transaction_id, topic_id, partition_id) DO UPDATE
       SET commit_order = NEW.commit_order, is_requeued = NEW.is_requeued, is_prepared = NEW.is_prepared, precedes = NEW.precedes;
    RETURN NULL;
END
$$;

REVOKE EXECUTE ON FUNCTION __SCHEMA__.__PREFIX___kafka_outbox_position() FROM PUBLIC;

DROP TRIGGER IF EXISTS __PREFIX___kafka_outbox_position ON __SCHEMA__.__PREFIX___kafka_outbox_commit;
CREATE CONSTRAINT TRIGGER __PREFIX___kafka_outbox_position
    AFTER INSERT OR UPDATE ON __SCHEMA__.__PREFIX___kafka_outbox_commit DEFERRABLE INITIALLY DEFERRED
    FOR EACH ROW WHEN (NEW."position" IS NULL AND NEW.commit_order IS NULL)
    EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_outbox_position();
-- A trigger of a table that logical replication fills may send, too.
ALTER TABLE __SCHEMA__.__PREFIX___kafka_outbox_commit ENABLE ALWAYS TRIGGER __PREFIX___kafka_outbox_position;

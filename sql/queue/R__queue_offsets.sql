-- Connects queues to consumer_offset and consumer_registration (queues.md section 6).

-- step: a random queue ID
-- Receipts contain it, so they match nothing after a queue has been deleted and created again.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_new_id()
RETURNS bigint
LANGUAGE sql VOLATILE AS $$
    SELECT ('x' || substr(md5(gen_random_uuid()::text), 1, 14))::bit(56)::bigint
$$;

-- step: recording that a group uses a topic
-- Also renews its registration once a minute. Skips whatever another transaction is writing.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_register(grp text, topic bigint)
RETURNS void
LANGUAGE plpgsql VOLATILE
SET lock_timeout = '10ms'
AS $$
BEGIN
    IF EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.consumer_group = grp AND q.topic_id = topic AND q.partition_id = -1)
        AND EXISTS (SELECT FROM __SCHEMA__.__PREFIX___consumer_registration r WHERE r.consumer_group = grp AND r.topic_id = topic
                       AND r.kafka_heartbeat_at >= r.last_heartbeat_at AND r.last_heartbeat_at > clock_timestamp() - interval '1 minute')
        OR NOT pg_try_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key(grp, topic, -1)) THEN
        RETURN;
    END IF;
    BEGIN
        INSERT INTO __SCHEMA__.__PREFIX___kafka_queue VALUES (__SCHEMA__.__PREFIX___kafka_queue_new_id(), grp, topic, -1) ON CONFLICT DO NOTHING;
    EXCEPTION WHEN lock_not_available OR serialization_failure THEN
        NULL;
    END;
    BEGIN
        INSERT INTO __SCHEMA__.__PREFIX___consumer_registration (consumer_group, topic_id, kafka_heartbeat_at) VALUES (grp, topic, now())
        ON CONFLICT (consumer_group, topic_id) DO UPDATE SET last_heartbeat_at = now(), kafka_heartbeat_at = now();
    EXCEPTION WHEN lock_not_available OR serialization_failure THEN
        NULL;
    END;
END
$$;

-- step: copying the start offset to consumer_offset
-- Returns the state to save. An offset that another program has locked or changed is left for the next acquisition.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_publish(queue __SCHEMA__.__PREFIX___kafka_queue, state __SCHEMA__.__PREFIX___kafka_queue_state)
RETURNS __SCHEMA__.__PREFIX___kafka_queue_state
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    finished bigint;
    stored   record;
BEGIN
    SELECT __SCHEMA__.__PREFIX___kafka_queue_finished_seq(queue, state) INTO finished;
    PERFORM __SCHEMA__.__PREFIX___kafka_queue_raise_floor(state, finished);
    state.published_at := clock_timestamp();
    SELECT o.ctid, o.offset_value INTO stored FROM __SCHEMA__.__PREFIX___consumer_offset o
     WHERE o.consumer_group = queue.consumer_group AND o.topic_id = queue.topic_id AND o.partition_id BETWEEN queue.partition_id AND queue.partition_id
     ORDER BY o.partition_id DESC LIMIT 1;
    IF NOT FOUND THEN
        INSERT INTO __SCHEMA__.__PREFIX___consumer_offset (consumer_group, topic_id, partition_id, offset_value)
        VALUES (queue.consumer_group, queue.topic_id, queue.partition_id, finished) ON CONFLICT DO NOTHING;
    ELSIF stored.offset_value <> finished THEN
        -- Without Kafka's columns, the row does not expire as a committed offset would.
        UPDATE __SCHEMA__.__PREFIX___consumer_offset o SET offset_value = finished, kafka_offset = NULL
         WHERE o.ctid = (SELECT l.ctid FROM __SCHEMA__.__PREFIX___consumer_offset l
                          WHERE l.ctid = stored.ctid AND l.offset_value = state.published_seq FOR NO KEY UPDATE SKIP LOCKED);
    END IF;
    IF FOUND THEN
        state.published_seq := finished;
    END IF;
    INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_publication (queue_id, published_seq)
    SELECT queue.id, state.published_seq
     WHERE NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue_published(queue.id) p WHERE p.published_seq = state.published_seq)
    ON CONFLICT (queue_id) DO UPDATE SET published_seq = excluded.published_seq;
    RETURN state;
END
$$;

-- step: settling the records in flight up to an offset
-- Returns false if an open transaction is settling or extending one of their deliveries. With an old snapshot, this fails if a
-- record has been settled since, because its waiting or dead row would be invisible and survive.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_revoke(queue_id bigint, last_seq bigint)
RETURNS boolean
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    revoked  CONSTANT int8multirange := int8multirange(int8range(NULL, last_seq + 1));
    delivery __SCHEMA__.__PREFIX___kafka_queue_delivery;
BEGIN
    FOR delivery IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_delivery d WHERE d.queue_id = $1 AND d.seqs && revoked FOR UPDATE NOWAIT LOOP
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_mark_settled(delivery, delivery.seqs * revoked);
    END LOOP;
    RETURN true;
EXCEPTION WHEN lock_not_available THEN
    RETURN false;
END
$$;

-- step: the cursors after a reset to an offset
-- A reset to the log start also returns the delayed records that retention has kept below it.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_cursors_at(topic bigint, partition int, start_offset bigint)
RETURNS bigint[]
LANGUAGE sql STABLE AS $$
    SELECT array_fill(CASE WHEN $3 < (SELECT p.log_start_seq FROM __SCHEMA__.__PREFIX___kafka_partition p WHERE p.topic_id = $1 AND p.partition_id = $2) THEN 0 ELSE $3 END, ARRAY[10])
$$;

-- step: opening a queue
-- Creates the queue, takes it back from pgQueue workers, or follows a change of its offset. The caller holds its lock. Returns
-- NULL if that change must wait for a worker's transaction.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_open(grp text, topic bigint, partition int)
RETURNS __SCHEMA__.__PREFIX___kafka_queue_state
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    queue     __SCHEMA__.__PREFIX___kafka_queue;
    state     __SCHEMA__.__PREFIX___kafka_queue_state;
    committed bigint;
BEGIN
    SELECT * INTO queue FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.consumer_group = grp AND q.topic_id = topic AND q.partition_id = partition;
    IF NOT FOUND THEN
        -- ON CONFLICT turns a queue that an old snapshot cannot see into a serialization failure.
        INSERT INTO __SCHEMA__.__PREFIX___kafka_queue VALUES (__SCHEMA__.__PREFIX___kafka_queue_new_id(), grp, topic, partition) ON CONFLICT DO NOTHING RETURNING * INTO queue;
    END IF;
    SELECT * INTO state FROM __SCHEMA__.__PREFIX___kafka_queue_current(queue.id);
    IF NOT FOUND THEN
        INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_state (queue_id, published_seq, is_handed_over, cursors) VALUES (queue.id, 0, true, '{}')
        RETURNING * INTO state;
    END IF;
    -- With an old snapshot, this fails before anything is written from an outdated state.
    PERFORM FROM __SCHEMA__.__PREFIX___kafka_queue_state s WHERE s.queue_id = state.queue_id AND s.generation = state.generation FOR NO KEY UPDATE;
    SELECT o.offset_value INTO committed FROM __SCHEMA__.__PREFIX___consumer_offset o
     WHERE o.consumer_group = grp AND o.topic_id = topic AND o.partition_id = partition;
    IF state.is_handed_over OR committed < state.published_seq THEN
        IF NOT __SCHEMA__.__PREFIX___kafka_queue_revoke(queue.id, NULL) THEN
            RETURN NULL;
        END IF;
        committed := coalesce(committed, state.published_seq);
        -- A handover has left only the retained records, which pgQueue workers cannot see.
        IF committed < state.published_seq THEN
            PERFORM __SCHEMA__.__PREFIX___kafka_queue_clear(queue.id);
        END IF;
        state.cursors := __SCHEMA__.__PREFIX___kafka_queue_cursors_at(topic, partition, committed);
        IF state.is_handed_over THEN
            state.cursors := __SCHEMA__.__PREFIX___kafka_queue_import_leases(queue, committed);
            IF current_setting('transaction_isolation') <> 'read committed' THEN
                PERFORM __SCHEMA__.__PREFIX___kafka_queue_check_leases(queue, state.cursors);
            END IF;
        END IF;
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_delete_dead(queue.id, committed, state.cursors);
    ELSIF committed > state.published_seq THEN
        IF NOT __SCHEMA__.__PREFIX___kafka_queue_revoke(queue.id, committed) THEN
            RETURN NULL;
        END IF;
        state.cursors := ARRAY(SELECT greatest(c, committed) FROM unnest(state.cursors) c);
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_drop_waiting(queue, int8multirange(int8range(NULL, committed + 1)), false);
        state.generation := (SELECT s.generation FROM __SCHEMA__.__PREFIX___kafka_queue_current(queue.id) s);
    ELSE
        RETURN state;
    END IF;
    state.published_seq := committed;
    state.is_handed_over := false;
    state.is_dirty := true;
    PERFORM __SCHEMA__.__PREFIX___kafka_queue_save(__SCHEMA__.__PREFIX___kafka_queue_publish(queue, state));
    PERFORM __SCHEMA__.__PREFIX___kafka_queue_register(grp, topic);
    RETURN (SELECT s FROM __SCHEMA__.__PREFIX___kafka_queue_current(queue.id) s);
END
$$;

-- step: whether a group has a position in a topic
-- Offsets that belong to no queue, a worker's registration and leases all show that other readers have used the group.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_is_started(grp text, topic bigint)
RETURNS boolean
LANGUAGE plpgsql STABLE {INDEX_PLANS} AS $$
BEGIN
    IF EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.consumer_group = grp AND q.topic_id = topic AND q.partition_id = -1) THEN
        RETURN true;
    END IF;
    RETURN EXISTS (SELECT FROM __SCHEMA__.__PREFIX___consumer_offset o WHERE o.consumer_group = grp AND o.topic_id = topic AND NOT EXISTS (
                   SELECT FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.consumer_group = grp AND q.topic_id = topic AND q.partition_id = o.partition_id))
        OR EXISTS (SELECT FROM __SCHEMA__.__PREFIX___consumer_registration r WHERE r.consumer_group = grp AND r.topic_id = topic
                      AND r.last_heartbeat_at > coalesce(r.kafka_heartbeat_at, '-infinity'))
        OR EXISTS (SELECT FROM __SCHEMA__.__PREFIX___message_group_lease l, LATERAL (
                          SELECT m.topic_id FROM __SCHEMA__.__PREFIX___message m WHERE m.id = l.message_id AND m.enqueued_at = l.message_enqueued_at LIMIT 1) m
                    WHERE l.consumer_group = grp AND m.topic_id = topic);
END
$$;

-- step: the first use of a topic by a share consumer
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_start(grp text, topic bigint, start_offsets bigint[])
RETURNS void
LANGUAGE plpgsql VOLATILE {INDEX_PLANS} AS $$
BEGIN
    PERFORM pg_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key(grp, topic, -1));
    IF (SELECT __SCHEMA__.__PREFIX___kafka_queue_is_started(grp, topic)) THEN
        RETURN;
    END IF;
    INSERT INTO __SCHEMA__.__PREFIX___consumer_offset (consumer_group, topic_id, partition_id, offset_value)
    SELECT grp, topic, s.number - 1, s.start_offset FROM unnest(start_offsets) WITH ORDINALITY s(start_offset, number)
    ON CONFLICT DO NOTHING;
    INSERT INTO __SCHEMA__.__PREFIX___kafka_queue VALUES (__SCHEMA__.__PREFIX___kafka_queue_new_id(), grp, topic, -1);
    PERFORM __SCHEMA__.__PREFIX___kafka_queue_register(grp, topic);
END
$$;

-- step: resetting the start offset of a partition
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_reset(grp text, topic bigint, partition int, start_offset bigint)
RETURNS void
LANGUAGE plpgsql VOLATILE {INDEX_PLANS} AS $$
DECLARE
    queue CONSTANT bigint := __SCHEMA__.__PREFIX___kafka_queue_new_id();
    seq   CONSTANT bigint := greatest(start_offset, 0);
    old   bigint;
BEGIN
    PERFORM pg_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key(grp, topic, partition));
    -- Acknowledgments of pgQueue workers would otherwise hide these records after a handover.
    DELETE FROM __SCHEMA__.__PREFIX___message_group_lease l
     WHERE l.consumer_group = grp AND (
           SELECT m.topic_id = topic AND m.partition_id = partition AND m.enqueue_seq > seq FROM __SCHEMA__.__PREFIX___message m
            WHERE m.id = l.message_id AND m.enqueued_at = l.message_enqueued_at LIMIT 1);
    SELECT q.id INTO old FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.consumer_group = grp AND q.topic_id = topic AND q.partition_id = partition;
    PERFORM __SCHEMA__.__PREFIX___kafka_queue_clear(old);
    PERFORM __SCHEMA__.__PREFIX___kafka_queue_delete_dead(old, seq, NULL);
    UPDATE __SCHEMA__.__PREFIX___kafka_queue_dead d SET queue_id = queue WHERE d.queue_id = old;
    DELETE FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.id = old;
    INSERT INTO __SCHEMA__.__PREFIX___kafka_queue VALUES (queue, grp, topic, partition);
    INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_state (queue_id, published_seq, cursors) VALUES (queue, seq, __SCHEMA__.__PREFIX___kafka_queue_cursors_at(topic, partition, seq));
    INSERT INTO __SCHEMA__.__PREFIX___consumer_offset (consumer_group, topic_id, partition_id, offset_value) VALUES (grp, topic, partition, seq)
    ON CONFLICT (consumer_group, topic_id, partition_id) DO UPDATE SET offset_value = seq, kafka_offset = NULL;
    UPDATE __SCHEMA__.__PREFIX___consumer_offset o SET offset_value = seq
     WHERE o.consumer_group = grp AND o.topic_id = topic AND o.partition_id = partition AND o.offset_value <> seq;
    INSERT INTO __SCHEMA__.__PREFIX___consumer_registration (consumer_group, topic_id, kafka_heartbeat_at) VALUES (grp, topic, now()) ON CONFLICT DO NOTHING;
END
$$;

-- step: deleting the queues of a group
-- Of one topic, or of all if topic is NULL. Returns the number of rows deleted from kafka_queue.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_delete(grp text, topic bigint)
RETURNS bigint
LANGUAGE plpgsql VOLATILE {INDEX_PLANS} AS $$
DECLARE
    topics  bigint[];
    deleted bigint;
    queue   __SCHEMA__.__PREFIX___kafka_queue;
BEGIN
    FOR queue IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.consumer_group = grp AND q.topic_id = coalesce(topic, q.topic_id) LOOP
        PERFORM pg_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key(grp, queue.topic_id, queue.partition_id));
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_clear(queue.id);
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_delete_dead(queue.id, 0, NULL);
    END LOOP;
    WITH queues AS (DELETE FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.consumer_group = grp AND q.topic_id = coalesce(topic, q.topic_id) RETURNING q.topic_id)
    SELECT array_agg(DISTINCT q.topic_id), count(*) INTO topics, deleted FROM queues q;
    DELETE FROM __SCHEMA__.__PREFIX___message_group_lease l
     WHERE deleted > 0 AND l.consumer_group = grp AND (
           SELECT m.topic_id = ANY (topics) FROM __SCHEMA__.__PREFIX___message m WHERE m.id = l.message_id AND m.enqueued_at = l.message_enqueued_at LIMIT 1);
    DELETE FROM __SCHEMA__.__PREFIX___consumer_offset o WHERE o.consumer_group = grp AND o.topic_id = ANY (topics);
    DELETE FROM __SCHEMA__.__PREFIX___consumer_registration r
     WHERE r.consumer_group = grp AND r.topic_id = ANY (topics) AND r.last_heartbeat_at = r.kafka_heartbeat_at;
    RETURN deleted;
END
$$;

-- step: the first waiting record of a queue, if DeleteRecords has removed it
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_deleted_waiting(queue __SCHEMA__.__PREFIX___kafka_queue)
RETURNS TABLE (seq bigint)
LANGUAGE sql STABLE AS $$
    SELECT w.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_first_waiting(($1).id) w
     WHERE CASE WHEN w.first_seq < (SELECT p.log_start_seq FROM __SCHEMA__.__PREFIX___kafka_partition p WHERE p.topic_id = ($1).topic_id AND p.partition_id = ($1).partition_id)
           THEN (SELECT isempty(k.seqs) FROM __SCHEMA__.__PREFIX___kafka_queue_retained_seqs(($1).topic_id, ($1).partition_id, int8multirange(int8range(w.first_seq, w.first_seq + 1))) k) END
$$;

-- step: whether the start offset of a queue may be out of date
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_needs_sweep(queue __SCHEMA__.__PREFIX___kafka_queue)
RETURNS TABLE (queue_id bigint)
LANGUAGE sql STABLE AS $$
    SELECT s.queue_id FROM __SCHEMA__.__PREFIX___kafka_queue_current(($1).id) s
     WHERE NOT s.is_handed_over AND (s.is_dirty OR (SELECT d.seq FROM __SCHEMA__.__PREFIX___kafka_queue_deleted_waiting($1) d) IS NOT NULL)
$$;

-- step: the queues that need a sweep
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_unswept()
RETURNS SETOF bigint
LANGUAGE plpgsql STABLE {INDEX_PLANS} AS $$
BEGIN
    RETURN QUERY SELECT q.id FROM __SCHEMA__.__PREFIX___kafka_queue q, __SCHEMA__.__PREFIX___kafka_queue_needs_sweep(q) WHERE q.partition_id >= 0;
END
$$;

-- step: sweeping a queue
-- Does what the next acquisition would do, for queues that have none. It avoids updating the state row, after which a transaction
-- with an older snapshot could not acquire.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_sweep(queue_id bigint)
RETURNS void
LANGUAGE plpgsql VOLATILE {INDEX_PLANS} AS $$
DECLARE
    queue __SCHEMA__.__PREFIX___kafka_queue;
    saved __SCHEMA__.__PREFIX___kafka_queue_state;
    state __SCHEMA__.__PREFIX___kafka_queue_state;
BEGIN
    SELECT * INTO queue FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.id = $1;
    IF NOT FOUND OR NOT pg_try_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_sweep_key(queue.consumer_group, queue.topic_id, queue.partition_id))
        OR NOT pg_try_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key(queue.consumer_group, queue.topic_id, queue.partition_id)) THEN
        RETURN;
    ELSIF NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue_needs_sweep(queue)) THEN
        RETURN;
    END IF;
    saved := __SCHEMA__.__PREFIX___kafka_queue_open(queue.consumer_group, queue.topic_id, queue.partition_id);
    IF saved.queue_id IS NULL THEN
        RETURN;
    END IF;
    state := saved;
    SELECT c.deliveries INTO state.deliveries FROM __SCHEMA__.__PREFIX___kafka_queue_collect($1, saved.deliveries) c;
    IF (SELECT d.seq FROM __SCHEMA__.__PREFIX___kafka_queue_deleted_waiting(queue) d) IS NOT NULL THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_drop_waiting(queue, int8multirange(int8range(NULL, p.log_start_seq)), true) FROM __SCHEMA__.__PREFIX___kafka_partition p
          WHERE p.topic_id = queue.topic_id AND p.partition_id = queue.partition_id;
        SELECT s.generation, s.version INTO state.generation, state.version FROM __SCHEMA__.__PREFIX___kafka_queue_current($1) s;
    END IF;
    DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.queue_id = $1 AND w.is_imported AND __SCHEMA__.__PREFIX___kafka_queue_is_acked(queue, w.first_seq);
    state := __SCHEMA__.__PREFIX___kafka_queue_publish(queue, state);
    -- Every check for ready records looks up the listed deliveries.
    IF cardinality(saved.deliveries) - cardinality(state.deliveries) >= 32 THEN
        -- The age of published_at sends an acquisition to the general path, whose checks a sweep does not make.
        state.published_at := saved.published_at;
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_save(state);
        state.version := state.version + 1;
    END IF;
    UPDATE __SCHEMA__.__PREFIX___kafka_queue_publication p SET swept_version = state.version
     WHERE p.queue_id = $1 AND state.deliveries = '{}' AND state.published_seq = (SELECT __SCHEMA__.__PREFIX___kafka_queue_finished_seq(queue, state))
       AND NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.queue_id = $1 AND w.is_imported AND w.due_at > now());
    IF FOUND OR state.published_seq <> saved.published_seq THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_register(queue.consumer_group, queue.topic_id);
    END IF;
END
$$;

-- step: making dead records ready again
-- Returns the seqs of those that are still in the log. Their delivery count restarts.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_requeue(queue_id bigint, seqs bigint[])
RETURNS bigint[]
LANGUAGE plpgsql VOLATILE {INDEX_PLANS} AS $$
DECLARE
    queue      __SCHEMA__.__PREFIX___kafka_queue;
    state      __SCHEMA__.__PREFIX___kafka_queue_state;
    requeued   bigint[];
    is_ordered boolean;
BEGIN
    SELECT * INTO queue FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.id = $1;
    is_ordered := (__SCHEMA__.__PREFIX___kafka_queue_rules(queue.consumer_group, NULL)).is_ordered;
    PERFORM pg_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key(queue.consumer_group, queue.topic_id, queue.partition_id));
    IF NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.id = $1) THEN
        RETURN '{}';
    END IF;
    state := __SCHEMA__.__PREFIX___kafka_queue_open(queue.consumer_group, queue.topic_id, queue.partition_id);
    IF state.queue_id IS NULL THEN
        PERFORM FROM __SCHEMA__.__PREFIX___kafka_queue_delivery d WHERE d.queue_id = $1 FOR UPDATE;
        state := __SCHEMA__.__PREFIX___kafka_queue_open(queue.consumer_group, queue.topic_id, queue.partition_id);
    END IF;
    WITH retained AS MATERIALIZED (
        SELECT s.seq FROM unnest($2) s(seq) WHERE (SELECT e.is_in_log FROM __SCHEMA__.__PREFIX___kafka_queue_has_record(queue.topic_id, queue.partition_id, s.seq) e)
    ), revived AS (
        DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_dead d
         WHERE d.ctid = ANY (ARRAY(SELECT (SELECT e.ctid FROM __SCHEMA__.__PREFIX___kafka_queue_dead e WHERE e.queue_id = $1 AND e.seq = r.seq AND NOT e.is_pending)
                                     FROM retained r))
        RETURNING d.seq, d.priority
    ), inserted AS (
        INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_waiting (queue_id, first_seq, due_at, delivery_count, priority, seqs)
        SELECT $1, min(r.seq), now(), 0, r.priority, range_agg(int8range(r.seq, r.seq + 1)) FROM revived r
         WHERE NOT is_ordered GROUP BY r.priority, r.seq / 1024
    )
    SELECT coalesce(array_agg(r.seq), '{}') INTO requeued FROM revived r;
    IF is_ordered THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_add_to_keys(queue, range_agg(int8range(r, r + 1))) FROM unnest(requeued) r;
    END IF;
    -- A handover marked dead records as acknowledged.
    DELETE FROM __SCHEMA__.__PREFIX___message_group_lease l
     WHERE l.consumer_group = queue.consumer_group AND (l.message_id, l.message_enqueued_at) IN (
           SELECT m.id, m.enqueued_at FROM unnest(requeued) s(seq), LATERAL (
                  SELECT m.id, m.enqueued_at FROM __SCHEMA__.__PREFIX___message m
                   WHERE m.topic_id = queue.topic_id AND m.partition_id = queue.partition_id AND m.enqueue_seq = s.seq LIMIT 1) m)
       AND EXISTS (SELECT FROM __SCHEMA__.__PREFIX___message_group_lease e WHERE e.consumer_group = queue.consumer_group);
    state.is_dirty := true;
    PERFORM __SCHEMA__.__PREFIX___kafka_queue_save(__SCHEMA__.__PREFIX___kafka_queue_publish(queue, state));
    RETURN requeued;
END
$$;

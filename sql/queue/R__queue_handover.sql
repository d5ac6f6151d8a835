-- Passes a queue to pgQueue workers and back, through their offset and lease tables (queues.md section 6).

-- step: the two group locks of a queue's first use
-- Until a queue is committed, the lease trigger cannot see that it must take the queue's lock. Each side therefore holds a shared
-- lock of the group and checks the other's. No topic has the ID 0.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_announce_worker(grp text)
RETURNS boolean
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    creators CONSTANT bigint := __SCHEMA__.__PREFIX___kafka_queue_lock_key(grp, 0, 1);
BEGIN
    -- Returns whether a queue of the group may be in creation.
    RETURN CASE WHEN NOT pg_try_advisory_xact_lock_shared(__SCHEMA__.__PREFIX___kafka_queue_lock_key(grp, 0, 0)) THEN true
        WHEN pg_try_advisory_lock(creators) THEN NOT pg_advisory_unlock(creators) ELSE true END;
END
$$;

-- Returns false if a poll that is in progress does not end in time.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_announce_creation(grp text)
RETURNS boolean
LANGUAGE plpgsql VOLATILE
SET lock_timeout = '500ms'
AS $$
BEGIN
    PERFORM pg_advisory_xact_lock_shared(__SCHEMA__.__PREFIX___kafka_queue_lock_key(grp, 0, 1));
    BEGIN
        PERFORM pg_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key(grp, 0, 0));
        -- Rolling the block back releases the lock again.
        RAISE raise_exception;
    EXCEPTION WHEN raise_exception THEN
        RETURN true;
    WHEN lock_not_available THEN
        RETURN false;
    END;
END
$$;

-- step: importing the leases of pgQueue workers
-- Returns the cursors. Each ends at the last record of its priority that has a lease, and the unacknowledged records up to
-- there become waiting records.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_import_leases(queue __SCHEMA__.__PREFIX___kafka_queue, committed bigint)
RETURNS bigint[]
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    last_id CONSTANT bigint := (SELECT max(l.message_id + 0) FROM __SCHEMA__.__PREFIX___message_group_lease l WHERE l.consumer_group = queue.consumer_group);
    end_seq bigint;
    cursors bigint[];
BEGIN
    IF last_id IS NULL THEN
        RETURN array_fill(committed, ARRAY[10]);
    END IF;
    -- Converting a batch gives its records new IDs, so only a row that was inserted after every leased one ends the search.
    SELECT m.enqueue_seq INTO end_seq FROM __SCHEMA__.__PREFIX___message m
     WHERE m.topic_id = queue.topic_id AND m.partition_id = queue.partition_id AND m.enqueue_seq > committed AND m.id + 0 > last_id
       AND m.enqueued_at > (SELECT max(l.message_enqueued_at) FROM __SCHEMA__.__PREFIX___message_group_lease l WHERE l.consumer_group = queue.consumer_group)
     ORDER BY m.enqueue_seq LIMIT 1;
    WITH messages AS MATERIALIZED (
        SELECT greatest(committed, m.enqueue_seq - __SCHEMA__.__PREFIX___kafka_row_records(m.kafka_flags, m.kafka_batch_records)) + 1 AS first_seq,
               m.enqueue_seq AS seq, CASE WHEN m.priority < 0 THEN 5 ELSE m.priority END AS priority, l.lock_owner,
               greatest(l.locked_until, m.kafka_deliver_at, now()) AS due_at
          FROM __SCHEMA__.__PREFIX___message m
          LEFT JOIN LATERAL (SELECT * FROM __SCHEMA__.__PREFIX___message_group_lease l
                              WHERE l.message_id = m.id AND l.message_enqueued_at = m.enqueued_at AND l.consumer_group = queue.consumer_group
                              LIMIT 1) l ON true
         WHERE m.topic_id = queue.topic_id AND m.partition_id = queue.partition_id AND m.enqueue_seq > committed
           AND m.enqueue_seq < coalesce(end_seq, 9223372036854775807) AND (m.priority + 0 >= 0 OR m.kafka_flags & {FLAG_BATCH} <> 0)
    ), leased AS MATERIALIZED (
        SELECT ARRAY(SELECT coalesce((SELECT max(m.seq) FROM messages m WHERE m.priority = p AND m.lock_owner IS NOT NULL), committed)
                       FROM generate_series(0, 9) p) AS last_seqs
    ), inserted AS (
        INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_waiting (queue_id, first_seq, due_at, delivery_count, priority, is_imported, seqs)
        SELECT queue.id, m.first_seq, m.due_at, 0, m.priority, m.lock_owner IS NOT NULL, int8multirange(int8range(m.first_seq, m.seq + 1))
          FROM leased, messages m WHERE m.seq <= leased.last_seqs[m.priority + 1] AND m.lock_owner IS DISTINCT FROM '__acked__'
    )
    SELECT leased.last_seqs INTO cursors FROM leased;
    RETURN cursors;
END
$$;

-- step: detecting leases that an old snapshot cannot see
-- A worker leases the records of a priority in order, so a lease that the import has missed starts at a waiting record or at the
-- first record after a cursor. Inserting a conflicting row raises a serialization failure.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_check_leases(queue __SCHEMA__.__PREFIX___kafka_queue, cursors bigint[])
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    INSERT INTO __SCHEMA__.__PREFIX___message_group_lease (message_id, message_enqueued_at, consumer_group, lock_owner, locked_until)
    SELECT m.id, m.enqueued_at, queue.consumer_group, '__acked__', 'epoch'
      FROM (SELECT w.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.queue_id = queue.id
            UNION ALL
            SELECT n.seq FROM unnest('{0,1,2,3,4,6,7,8,9}'::int[]) p,
                   __SCHEMA__.__PREFIX___kafka_queue_next_of_priority(queue.topic_id, queue.partition_id, p, cursors[p + 1], '-infinity') n
            UNION ALL
            (SELECT m.enqueue_seq FROM __SCHEMA__.__PREFIX___message m
              WHERE m.topic_id = queue.topic_id AND m.partition_id = queue.partition_id AND m.enqueue_seq > cursors[6] AND m.priority + 0 = 5
              ORDER BY m.enqueue_seq LIMIT 1)) s(seq),
           LATERAL (SELECT m.id, m.enqueued_at FROM __SCHEMA__.__PREFIX___message m
                     WHERE m.topic_id = queue.topic_id AND m.partition_id = queue.partition_id AND m.enqueue_seq = s.seq LIMIT 1) m
    ON CONFLICT DO NOTHING;
    -- Rolling the block back removes the inserted rows.
    RAISE raise_exception;
EXCEPTION WHEN raise_exception THEN
    NULL;
END
$$;

-- step: whether a pgQueue worker has acknowledged a record
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_is_acked(queue __SCHEMA__.__PREFIX___kafka_queue, seq bigint)
RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
    RETURN (SELECT (SELECT l.lock_owner = '__acked__' FROM __SCHEMA__.__PREFIX___message_group_lease l
                     WHERE l.message_id = m.id AND l.message_enqueued_at = m.enqueued_at AND l.consumer_group = queue.consumer_group)
              FROM __SCHEMA__.__PREFIX___message m WHERE m.topic_id = queue.topic_id AND m.partition_id = queue.partition_id AND m.enqueue_seq = seq
             ORDER BY m.enqueue_seq LIMIT 1) IS TRUE;
END
$$;

-- step: handing a queue over
-- Does nothing while records are in flight, or if finished records above the start offset may be in a batch row, for which no
-- lease can mark single records. The caller holds the queue's lock.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_hand_over(queue __SCHEMA__.__PREFIX___kafka_queue)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    state   __SCHEMA__.__PREFIX___kafka_queue_state := __SCHEMA__.__PREFIX___kafka_queue_open(queue.consumer_group, queue.topic_id, queue.partition_id);
    waiting int8multirange;
BEGIN
    IF state.queue_id IS NULL THEN
        RETURN;
    END IF;
    SELECT c.deliveries INTO state.deliveries FROM __SCHEMA__.__PREFIX___kafka_queue_collect(queue.id, state.deliveries) c;
    state.cursors := __SCHEMA__.__PREFIX___kafka_queue_import_retained(queue, state.cursors, (__SCHEMA__.__PREFIX___kafka_queue_log(queue.topic_id, queue.partition_id, false)).start_seq, false, NULL);
    state := __SCHEMA__.__PREFIX___kafka_queue_publish(queue, state);
    IF state.deliveries = '{}' AND state.published_seq = (SELECT __SCHEMA__.__PREFIX___kafka_queue_finished_seq(queue, state))
        AND NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue_rows(queue.topic_id, queue.partition_id,
                            int8range(state.published_seq + 1, greatest(state.cursors[6], state.published_seq) + 1)) m
                         WHERE state.cursors[6] > state.published_seq AND m.flags & {FLAG_BATCH|FLAG_ABORTED} = {FLAG_BATCH}) THEN
        SELECT coalesce(range_agg(r), '{}') INTO waiting FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w, unnest(w.seqs) r WHERE w.queue_id = queue.id;
        INSERT INTO __SCHEMA__.__PREFIX___message_group_lease (message_id, message_enqueued_at, consumer_group, lock_owner, locked_until)
        SELECT m.id, m.enqueued_at, queue.consumer_group, '__acked__', 'epoch' FROM __SCHEMA__.__PREFIX___message m
         WHERE m.topic_id = queue.topic_id AND m.partition_id = queue.partition_id AND m.enqueue_seq > state.published_seq
           AND m.enqueue_seq <= (SELECT max(c) FROM unnest(state.cursors) c)
           AND m.enqueue_seq <= state.cursors[m.priority + 1] AND NOT waiting @> m.enqueue_seq
        ON CONFLICT (message_id, message_enqueued_at, consumer_group) DO UPDATE
           SET lock_owner = excluded.lock_owner, locked_until = excluded.locked_until;
        -- Retained records, which are below the start offset, keep waiting for the next queue reader.
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_remove_waiting(queue, ARRAY(SELECT w.ctid FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.queue_id = queue.id AND upper(w.seqs) > state.published_seq + 1),
            int8multirange(int8range(state.published_seq + 1, NULL)), false);
        DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_key k WHERE k.queue_id = queue.id;
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_unblock(queue.id, ARRAY(SELECT w.key_hash FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.queue_id = queue.id AND w.key_hash IS NOT NULL));
        state.is_handed_over := true;
        state.is_dirty := false;
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_queue_save(state);
END
$$;

-- step: whether a pgQueue worker may lease a record
-- Hands an idle queue over, and still denies this lease, which the worker chose before it could see the result.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_admits_worker(grp text, topic bigint, partition int, seq bigint)
RETURNS boolean
LANGUAGE plpgsql VOLATILE {INDEX_PLANS} AS $$
DECLARE
    lock_key CONSTANT bigint := __SCHEMA__.__PREFIX___kafka_queue_lock_key(grp, topic, partition);
    rules    CONSTANT record := __SCHEMA__.__PREFIX___kafka_queue_rules(grp, (SELECT t.topic_name FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = topic));
    queue    __SCHEMA__.__PREFIX___kafka_queue;
    state    __SCHEMA__.__PREFIX___kafka_queue_state;
BEGIN
    IF rules.is_ordered OR rules.is_paused OR rules.max_in_flight IS NOT NULL
        OR EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_group g WHERE g.group_id = grp AND g.has_members AND g.protocol_type = 'share')
        -- Held until the worker commits, so that an acquisition sees its leases.
        OR NOT pg_try_advisory_xact_lock_shared(lock_key) THEN
        RETURN false;
    END IF;
    SELECT * INTO queue FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.consumer_group = grp AND q.topic_id = topic AND q.partition_id = partition;
    SELECT * INTO state FROM __SCHEMA__.__PREFIX___kafka_queue_current(queue.id);
    IF state.is_handed_over IS NOT FALSE THEN
        RETURN NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___consumer_offset o
                            WHERE o.consumer_group = grp AND o.topic_id = topic AND o.partition_id = partition AND o.offset_value >= seq);
    ELSIF state.last_delivery < (date_part('epoch', clock_timestamp()) - 3) * 1e6 AND pg_try_advisory_xact_lock(lock_key) THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_hand_over(queue);
    END IF;
    RETURN false;
END
$$;

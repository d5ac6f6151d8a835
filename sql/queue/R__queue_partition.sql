-- Acquires records from one partition (queues.md section 3).

-- step: whether a consumer group member owns a partition (storage.md D9)
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_owner(grp text, topic bigint, partition int)
RETURNS TABLE (lock_owner text)
LANGUAGE sql STABLE AS $$
    SELECT l.lock_owner FROM __SCHEMA__.__PREFIX___kafka_partition_lease l
     WHERE l.consumer_group = $1 AND l.topic_id = $2 AND l.partition_id = $3 AND l.locked_until > clock_timestamp()
$$;

-- step: a lock-free look at a partition
-- Bit p of lanes is set if the partition may have ready records of priority p, and it is NULL if a consumer owns the partition. Only
-- bit 5 is used if priorities is NULL. Otherwise, its bits select the other priorities whose backlog is examined.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_peek(grp text, topic bigint, partition int, priorities int, stops_at_open boolean,
    OUT lanes int, OUT start_seq bigint, OUT end_seq bigint, OUT layout __SCHEMA__.__PREFIX___kafka_queue_layout)
LANGUAGE plpgsql STABLE AS $$
DECLARE
    at        CONSTANT timestamptz := clock_timestamp();
    log       CONSTANT record := __SCHEMA__.__PREFIX___kafka_queue_log(topic, partition, stops_at_open);
    seen      record;
    others    int;
    after_seq bigint;
    since     timestamptz;
BEGIN
    start_seq := log.start_seq;
    end_seq := log.end_seq;
    layout := log.layout;
    SELECT c.queue_id, c.cursors, c.committed, c.deliveries,
           (SELECT w.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_first_waiting(c.queue_id) w) IS NOT NULL AS has_waiting
      INTO seen FROM __SCHEMA__.__PREFIX___kafka_queue_cursors(grp, topic, partition) c
     WHERE NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue_owner(grp, topic, partition));
    IF NOT FOUND THEN
        RETURN;
    END IF;
    lanes := CASE WHEN greatest(seen.cursors[6] + 1, start_seq) < end_seq THEN 32 ELSE 0 END;
    IF lanes > 0 AND priorities IS NULL THEN
        RETURN;
    END IF;
    IF seen.has_waiting OR seen.deliveries <> '{}' THEN
        SELECT bit_or(1 << ready.priority) INTO others FROM (
            SELECT p AS priority FROM generate_series(0, 9) p
             WHERE seen.has_waiting AND (SELECT w.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_due(seen.queue_id, p, at) w LIMIT 1) IS NOT NULL
            UNION ALL
            SELECT d.priority FROM __SCHEMA__.__PREFIX___kafka_queue_deliveries(seen.queue_id, seen.deliveries) d
             WHERE d.locked_until <= at AND NOT isempty(__SCHEMA__.__PREFIX___kafka_queue_expired(d, at))) ready;
    END IF;
    IF others IS NULL AND lanes = 0 AND (seen.has_waiting OR start_seq - 1 > ANY (seen.cursors)) THEN
        -- An acquisition must free keys, import retained records or follow a changed offset before it knows whether any record is ready.
        SELECT 32 INTO others
         WHERE seen.has_waiting AND EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue_settled_keys(seen.queue_id))
            OR (SELECT w.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.queue_id = seen.queue_id AND w.first_seq >= greatest(start_seq, (
                SELECT f.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_floor_of(seen.queue_id) f)) ORDER BY w.first_seq LIMIT 1) <= seen.committed
            OR start_seq - 1 > ANY (seen.cursors) AND (SELECT k.seq FROM __SCHEMA__.__PREFIX___kafka_queue_retained_backlog(topic, partition, seen.cursors) k LIMIT 1) IS NOT NULL;
    END IF;
    IF priorities IS NULL THEN
        lanes := CASE WHEN others > 0 THEN 32 ELSE 0 END;
        RETURN;
    END IF;
    lanes := lanes | coalesce(others, 0);
    FOR p IN 0 .. 9 LOOP
        CONTINUE WHEN priorities & ~lanes & (1 << p) = 0;
        after_seq := greatest(seen.cursors[p + 1], start_seq - 1);
        since := __SCHEMA__.__PREFIX___kafka_queue_since(layout, after_seq + 1, p);
        IF (SELECT n.seq FROM __SCHEMA__.__PREFIX___kafka_queue_next_of_priority(topic, partition, p, after_seq, since) n) < end_seq THEN
            lanes := lanes | (1 << p);
        END IF;
    END LOOP;
END
$$;

-- step: inserting a delivery
-- Returns the part of a receipt that precedes the record's seq.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_deliver(
    queue_id bigint, id bigint, seqs int8multirange, records int, priority int, delivery_count int, lock_time interval, member text,
    last_error text, key_seqs bigint[], key_hashes bigint[])
RETURNS text
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    location tid;
BEGIN
    INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_delivery AS d (queue_id, id, seqs, records, priority, delivery_count, locked_until, member_id, last_error)
    VALUES ($1, $2, $3, $4, $5, $6, clock_timestamp() + lock_time, member, $9) RETURNING d.ctid INTO location;
    IF key_seqs IS NOT NULL THEN
        INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_key VALUES ($1, $2, $10, $11);
    END IF;
    RETURN queue_id::text || '.' || id::text || '.' || translate(location::text, ',()', '.') || ':';
END
$$;

-- step: taking records of one priority
-- A NULL lane stands for a topic without ready records of other priorities than 5, and a NULL member for a SQL worker. Returns one
-- row per delivery, or a row of NULLs if the queue is locked. A row with is_final ends the call, and may have no records.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_take(
    grp text, layout __SCHEMA__.__PREFIX___kafka_queue_layout, lane int, end_seq bigint, max_records int, max_bytes bigint, lock_time interval, member text,
    max_locks int, is_read_committed boolean, whole_batches boolean, is_ordered boolean, is_first boolean, deadline timestamptz, is_guarded boolean)
RETURNS TABLE (receipt_prefix text, seqs int8multirange, records int, bytes bigint, priority int, delivery_count int, since timestamptz,
    until timestamptz, is_final boolean)
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    topic     CONSTANT bigint := layout.topic_id;
    partition CONSTANT int := layout.partition_id;
    queue     __SCHEMA__.__PREFIX___kafka_queue;
    state     __SCHEMA__.__PREFIX___kafka_queue_state;
    saved     __SCHEMA__.__PREFIX___kafka_queue_state;
    stored    record;
    open      record;
    waiting   record;
    key_seqs  bigint[];
    hashes    bigint[];
    after_seq bigint;
    is_last   boolean := false;
    has_freed boolean := false;
BEGIN
    -- A queue that has changed since the transaction's snapshot is skipped like a locked one.
    IF NOT is_guarded AND current_setting('transaction_isolation') <> 'read committed' THEN
        BEGIN
            RETURN QUERY SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_take($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, true);
        EXCEPTION WHEN serialization_failure THEN
            NULL;
        END;
        RETURN;
    ELSIF NOT pg_try_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key(grp, topic, partition)) THEN
        RETURN NEXT;
        RETURN;
    END IF;
    -- Retention takes the lock before it passes an unfinished record, so the log start is read with the lock.
    SELECT q, s, o.offset_value, coalesce(k.log_start_seq, 1) AS start_seq,
           (SELECT w.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_first_waiting(q.id) w) IS NOT NULL AS has_waiting,
           (SELECT y.delivery_id FROM __SCHEMA__.__PREFIX___kafka_queue_keys(q.id) y LIMIT 1) IS NOT NULL AS has_keys
      INTO stored
      FROM (SELECT) one
      LEFT JOIN (__SCHEMA__.__PREFIX___kafka_queue q CROSS JOIN LATERAL __SCHEMA__.__PREFIX___kafka_queue_current(q.id) s) ON q.consumer_group = grp AND q.topic_id = topic AND q.partition_id = partition
      LEFT JOIN __SCHEMA__.__PREFIX___kafka_queue_committed(grp, topic, partition) o ON true
      LEFT JOIN __SCHEMA__.__PREFIX___kafka_partition k ON k.topic_id = topic AND k.partition_id = partition;
    queue := stored.q;
    state := stored.s;
    IF state.is_handed_over IS NOT FALSE OR stored.offset_value <> state.published_seq THEN
        -- A transaction that cancels a job holds the second lock, because it cannot lock a queue that does not exist yet.
        IF queue.id IS NULL AND NOT (__SCHEMA__.__PREFIX___kafka_queue_announce_creation(grp) AND pg_try_advisory_xact_lock_shared(__SCHEMA__.__PREFIX___kafka_queue_lock_key('', topic, partition))) THEN
            RETURN;
        END IF;
        state := __SCHEMA__.__PREFIX___kafka_queue_open(grp, topic, partition);
        IF state.queue_id IS NULL THEN
            RETURN;
        END IF;
        queue := ROW(state.queue_id, grp, topic, partition);
        stored.has_waiting := true;
    END IF;
    saved := state;
    -- With an old snapshot, this fails before anything is written from an outdated state.
    IF is_guarded THEN
        PERFORM FROM __SCHEMA__.__PREFIX___kafka_queue_state s WHERE s.queue_id = state.queue_id AND s.generation = state.generation FOR NO KEY UPDATE;
    END IF;
    -- With many open deliveries, a SQL worker that has a backlog checks them only when the start offset is due.
    IF state.deliveries <> '{}' AND NOT (member IS NULL AND cardinality(state.deliveries) BETWEEN 64 AND 3999
        AND state.cursors[coalesce(lane, 5) + 1] + 1 < end_seq AND state.published_at > clock_timestamp() - interval '1 second') THEN
        open := __SCHEMA__.__PREFIX___kafka_queue_collect(queue.id, state.deliveries);
        state.deliveries := open.deliveries;
        max_locks := max_locks - open.locked_records;
        stored.has_waiting := stored.has_waiting OR open.has_expired;
    END IF;
    IF stored.has_keys THEN
        has_freed := __SCHEMA__.__PREFIX___kafka_queue_free_keys(queue.id);
    END IF;
    IF stored.start_seq - 1 > ANY (state.cursors) THEN
        state.cursors := __SCHEMA__.__PREFIX___kafka_queue_import_retained(queue, state.cursors, stored.start_seq, is_ordered, deadline);
        stored.has_waiting := true;
        is_last := stored.start_seq - 1 > ANY (state.cursors);
    END IF;
    max_records := CASE WHEN member IS NULL AND cardinality(state.deliveries) >= 4000 THEN 0 ELSE least(max_records, max_locks) END;

    IF max_records > 0 AND stored.has_waiting THEN
        FOR waiting IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_take_waiting(
            queue, layout, lane, stored.start_seq, end_seq, max_records, max_bytes, is_read_committed, member IS NOT NULL, is_first, deadline)
        LOOP
            is_last := is_last OR waiting.is_last;
            CONTINUE WHEN waiting.records = 0;
            seqs := waiting.seqs;
            records := waiting.records;
            bytes := waiting.bytes;
            priority := waiting.priority;
            delivery_count := waiting.delivery_count;
            since := waiting.since;
            until := waiting.until;
            is_final := waiting.is_alone;
            state.last_delivery := greatest(state.last_delivery + 1, date_part('epoch', clock_timestamp()) * 1e6);
            state.deliveries := state.deliveries || state.last_delivery;
            receipt_prefix := __SCHEMA__.__PREFIX___kafka_queue_deliver(queue.id, state.last_delivery, seqs, records, priority, delivery_count, lock_time, member,
                waiting.last_error, waiting.key_seqs, waiting.key_hashes);
            max_records := max_records - records;
            max_bytes := max_bytes - bytes;
            RETURN NEXT;
        END LOOP;
    END IF;

    priority := coalesce(lane, 5);
    after_seq := state.cursors[priority + 1];
    IF is_ordered AND after_seq <> ANY (state.cursors) THEN
        -- The group has only now begun to order by key.
        after_seq := __SCHEMA__.__PREFIX___kafka_queue_backlog_start(layout, state.cursors, stored.start_seq, end_seq) - 1;
    END IF;
    IF max_records > 0 AND max_bytes > 0 AND NOT is_last AND after_seq + 1 < end_seq THEN
        IF is_ordered THEN
            SELECT k.seqs, k.records, k.bytes, k.since, k.until, k.is_overdue, k.key_seqs, k.key_hashes, ARRAY(SELECT greatest(unnest(state.cursors), k.last_seq))
              INTO seqs, records, bytes, since, until, is_final, key_seqs, hashes, state.cursors
              FROM __SCHEMA__.__PREFIX___kafka_queue_scan_by_key(queue.id, layout, priority, state.cursors, after_seq, end_seq, max_records, max_bytes, deadline) k;
        ELSE
            SELECT * INTO seqs, records, bytes, after_seq, since, until, is_final
              FROM __SCHEMA__.__PREFIX___kafka_queue_scan(layout, priority, after_seq, end_seq, max_records, max_bytes, is_read_committed, whole_batches, queue.id, deadline);
            state.cursors[priority + 1] := after_seq;
        END IF;
        receipt_prefix := NULL;
        IF records > 0 THEN
            delivery_count := 1;
            state.last_delivery := greatest(state.last_delivery + 1, date_part('epoch', clock_timestamp()) * 1e6);
            state.deliveries := state.deliveries || state.last_delivery;
            receipt_prefix := __SCHEMA__.__PREFIX___kafka_queue_deliver(queue.id, state.last_delivery, seqs, records, priority, 1, lock_time, member, NULL, key_seqs, hashes);
        END IF;
        IF records > 0 OR is_final THEN
            RETURN NEXT;
        END IF;
    END IF;

    IF state.cursors <> saved.cursors OR state.deliveries <> saved.deliveries OR has_freed THEN
        state.band_times := CASE WHEN lane IS NOT NULL THEN coalesce(state.band_times, '{}') END;
        IF state.published_at NOT BETWEEN clock_timestamp() - interval '1 second' AND clock_timestamp() THEN
            BEGIN
                state := __SCHEMA__.__PREFIX___kafka_queue_publish(queue, state);
            EXCEPTION WHEN serialization_failure THEN
                -- A sweep has published the offset since this transaction's snapshot.
                NULL;
            END;
            PERFORM __SCHEMA__.__PREFIX___kafka_queue_register(grp, topic);
        END IF;
        state.is_dirty := true;
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_save(state);
    END IF;
END
$$;

-- Acquires records from one partition (queues.md section 3).

-- step: whether a consumer group member owns a partition (storage.md D9)
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_owner(grp text, topic bigint, partition int)
RETURNS TABLE (lock_owner text)
LANGUAGE sql STABLE AS $$
    SELECT l.lock_owner FROM __SCHEMA__.__PREFIX___kafka_partition_lease l
     WHERE l.consumer_group = $1 AND l.topic_id = $2 AND l.partition_id = $3 AND l.locked_until > clock_timestamp()
$$;

-- step: the waiting records of one priority that are due
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_due(queue_id bigint, priority int, at timestamptz)
RETURNS SETOF __SCHEMA__.__PREFIX___kafka_queue_waiting
LANGUAGE sql STABLE AS $$
    SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.queue_id = $1 AND w.priority = $2 AND w.due_at <= $3 ORDER BY w.due_at, w.first_seq
$$;

-- step: a lock-free look at a partition
-- Bit p of lanes is set if the partition may have ready records of priority p. Without has_priorities, only bit 5 is used.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_peek(grp text, topic bigint, partition int, has_priorities boolean, stops_at_open boolean,
    OUT lanes int, OUT start_seq bigint, OUT end_seq bigint, OUT last_delivery bigint, OUT band_times float8[])
LANGUAGE plpgsql STABLE AS $$
DECLARE
    at     CONSTANT timestamptz := clock_timestamp();
    seen   record;
    others int;
BEGIN
    SELECT b.start_seq, b.end_seq, s.queue_id, s.deliveries, s.last_delivery, s.band_times,
           CASE WHEN s.is_handed_over IS NOT FALSE OR o.offset_value < s.published_seq
                THEN array_fill(coalesce(o.offset_value, 0), ARRAY[10]) ELSE s.cursors END AS cursors,
           EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue_owner(grp, topic, partition)) AS is_owned
      INTO seen
      FROM __SCHEMA__.__PREFIX___kafka_queue_bounds(topic, partition, stops_at_open) b
      LEFT JOIN LATERAL (SELECT s.* FROM __SCHEMA__.__PREFIX___kafka_queue q, __SCHEMA__.__PREFIX___kafka_queue_current(q.id) s
                          WHERE q.consumer_group = grp AND q.topic_id = topic AND q.partition_id = partition) s ON true
      LEFT JOIN __SCHEMA__.__PREFIX___consumer_offset o ON o.consumer_group = grp AND o.topic_id = topic AND o.partition_id = partition;
    start_seq := seen.start_seq;
    end_seq := seen.end_seq;
    last_delivery := seen.last_delivery;
    band_times := seen.band_times;
    lanes := CASE WHEN NOT seen.is_owned AND greatest(seen.cursors[6] + 1, start_seq) < end_seq THEN 32 ELSE 0 END;
    IF seen.is_owned OR lanes > 0 AND NOT has_priorities THEN
        RETURN;
    END IF;
    SELECT bit_or(1 << ready.priority) INTO others FROM (
        SELECT p AS priority FROM generate_series(0, 9) p
         WHERE (SELECT w.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_due(seen.queue_id, p, at) w LIMIT 1) IS NOT NULL
        UNION ALL
        SELECT d.priority FROM __SCHEMA__.__PREFIX___kafka_queue_deliveries(seen.queue_id, seen.deliveries) d
         WHERE d.locked_until <= at AND NOT isempty(__SCHEMA__.__PREFIX___kafka_queue_expired(d, at))) ready;
    IF NOT has_priorities THEN
        lanes := CASE WHEN others > 0 THEN 32 ELSE 0 END;
        RETURN;
    END IF;
    SELECT lanes | coalesce(others, 0) | coalesce(bit_or(1 << p), 0) INTO lanes
      FROM unnest('{0,1,2,3,4,6,7,8,9}'::int[]) p,
           __SCHEMA__.__PREFIX___kafka_queue_next_of_priority(topic, partition, p, greatest(seen.cursors[p + 1], start_seq - 1)) n
     WHERE n.seq < end_seq;
END
$$;

-- step: taking the records of one waiting row
-- Drops those that are no longer visible.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_take_from(
    queue __SCHEMA__.__PREFIX___kafka_queue, waiting __SCHEMA__.__PREFIX___kafka_queue_waiting, start_seq bigint, end_seq bigint, max_records int, max_bytes bigint,
    is_read_committed boolean, OUT seqs int8multirange, OUT records int, OUT bytes bigint)
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    remaining int8multirange := waiting.seqs * int8multirange(int8range(start_seq, NULL));
    candidate int8range;
    scanned   record;
BEGIN
    IF waiting.is_imported AND __SCHEMA__.__PREFIX___kafka_queue_is_acked(queue, waiting.first_seq) THEN
        remaining := '{}';
    END IF;
    seqs := '{}';
    records := 0;
    bytes := 0;
    FOR candidate IN SELECT unnest(remaining * int8multirange(int8range(NULL, end_seq))) LOOP
        EXIT WHEN records >= max_records OR bytes >= max_bytes;
        scanned := __SCHEMA__.__PREFIX___kafka_queue_scan(queue.topic_id, queue.partition_id, NULL, lower(candidate) - 1, upper(candidate),
            max_records - records, max_bytes - bytes, is_read_committed, false, NULL, NULL);
        seqs := seqs + scanned.seqs;
        records := records + scanned.records;
        bytes := bytes + scanned.bytes;
        remaining := remaining - int8multirange(int8range(lower(candidate), scanned.last_seq + 1));
    END LOOP;
    IF isempty(remaining) THEN
        DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.queue_id = queue.id AND w.first_seq = waiting.first_seq;
    ELSIF remaining <> waiting.seqs THEN
        UPDATE __SCHEMA__.__PREFIX___kafka_queue_waiting w SET seqs = remaining, first_seq = lower(remaining)
         WHERE w.queue_id = queue.id AND w.first_seq = waiting.first_seq;
    END IF;
END
$$;

-- step: taking the waiting records that are due
-- Merges consecutive rows with the same priority and delivery count. With is_throttled, records that have failed often come
-- in smaller portions, and is_last then ends the acquisition from this partition.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_take_waiting(
    queue __SCHEMA__.__PREFIX___kafka_queue, lane int, start_seq bigint, end_seq bigint, max_records int, max_bytes bigint, is_read_committed boolean,
    is_throttled boolean)
RETURNS TABLE (seqs int8multirange, records int, bytes bigint, priority int, delivery_count int, is_last boolean)
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    waiting        __SCHEMA__.__PREFIX___kafka_queue_waiting;
    taken          record;
    delivery_limit int;
    excess         int;
    allowed        int;
BEGIN
    <<priorities>>
    FOR p IN coalesce(lane, 0) .. coalesce(lane, 9) LOOP
        FOR waiting IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_due(queue.id, p, clock_timestamp()) LOOP
            IF is_throttled AND delivery_limit IS NULL THEN
                delivery_limit := (__SCHEMA__.__PREFIX___kafka_queue_settings(queue.consumer_group)).delivery_limit;
            END IF;
            excess := CASE WHEN is_throttled THEN waiting.delivery_count + 1 - greatest(2, (delivery_limit + 1) / 2) ELSE 0 END;
            allowed := CASE WHEN excess <= 0 THEN max_records
                WHEN waiting.delivery_count + 1 >= delivery_limit THEN (records IS NULL)::int
                ELSE least(max_records, greatest(1, __SCHEMA__.__PREFIX___kafka_queue_size(waiting.seqs) >> least(excess, 62))) END;
            taken := __SCHEMA__.__PREFIX___kafka_queue_take_from(queue, waiting, start_seq, end_seq, allowed, max_bytes, is_read_committed);
            is_last := excess > 0 AND (allowed = 0 OR taken.records > 0);
            IF taken.records > 0 THEN
                IF priority <> p OR delivery_count <> waiting.delivery_count + 1 THEN
                    RETURN NEXT;
                    seqs := NULL;
                    records := 0;
                    bytes := 0;
                END IF;
                seqs := coalesce(seqs + taken.seqs, taken.seqs);
                records := coalesce(records, 0) + taken.records;
                bytes := coalesce(bytes, 0) + taken.bytes;
                priority := p;
                delivery_count := waiting.delivery_count + 1;
                max_records := max_records - taken.records;
                max_bytes := max_bytes - taken.bytes;
            END IF;
            EXIT priorities WHEN is_last OR max_records <= 0 OR max_bytes <= 0;
        END LOOP;
    END LOOP;
    IF seqs IS NOT NULL THEN
        RETURN NEXT;
    END IF;
END
$$;

-- step: the part of a receipt that precedes the record's seq
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_receipt_prefix(queue_id bigint, delivery_id bigint, location tid)
RETURNS text
LANGUAGE sql STABLE AS $$
    SELECT $1::text || '.' || $2::text || '.' || translate($3::text, ',()', '.') || ':'
$$;

-- step: inserting a delivery
-- Returns its receipt prefix.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_deliver(
    queue_id bigint, id bigint, seqs int8multirange, records int, priority int, delivery_count int, lock_time interval, member text)
RETURNS text
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    location tid;
BEGIN
    INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_delivery AS d (queue_id, id, seqs, records, priority, delivery_count, locked_until, member_id)
    VALUES ($1, $2, $3, $4, $5, $6, clock_timestamp() + lock_time, member) RETURNING d.ctid INTO location;
    RETURN __SCHEMA__.__PREFIX___kafka_queue_receipt_prefix(queue_id, id, location);
END
$$;

-- step: taking records of one priority
-- A NULL lane stands for a topic without priorities, and a NULL member for a SQL worker. Returns one row per delivery, or a
-- row of NULLs if the queue is locked.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_take(
    grp text, topic bigint, partition int, lane int, start_seq bigint, end_seq bigint, max_records int, max_bytes bigint,
    lock_time interval, member text, max_locks int, is_read_committed boolean, whole_batches boolean, is_guarded boolean)
RETURNS TABLE (receipt_prefix text, seqs int8multirange, records int, bytes bigint, priority int, delivery_count int)
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    queue   __SCHEMA__.__PREFIX___kafka_queue;
    state   __SCHEMA__.__PREFIX___kafka_queue_state;
    saved   __SCHEMA__.__PREFIX___kafka_queue_state;
    stored  record;
    open    record;
    scanned record;
    is_last boolean := false;
BEGIN
    -- A queue that has changed since the transaction's snapshot is skipped like a locked one.
    IF NOT is_guarded AND current_setting('transaction_isolation') <> 'read committed' THEN
        BEGIN
            RETURN QUERY SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_take($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, true);
        EXCEPTION WHEN serialization_failure THEN
            NULL;
        END;
        RETURN;
    ELSIF NOT pg_try_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key(grp, topic, partition)) THEN
        RETURN NEXT;
        RETURN;
    END IF;
    SELECT q, s, o.offset_value,
           (SELECT w.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.queue_id = q.id ORDER BY w.first_seq DESC LIMIT 1) AS last_waiting
      INTO stored
      FROM __SCHEMA__.__PREFIX___kafka_queue q CROSS JOIN LATERAL __SCHEMA__.__PREFIX___kafka_queue_current(q.id) s
      LEFT JOIN __SCHEMA__.__PREFIX___consumer_offset o ON o.consumer_group = grp AND o.topic_id = topic AND o.partition_id = partition
     WHERE q.consumer_group = grp AND q.topic_id = topic AND q.partition_id = partition;
    queue := stored.q;
    state := stored.s;
    IF state.is_handed_over IS NOT FALSE OR stored.offset_value <> state.published_seq THEN
        IF queue.id IS NULL AND NOT __SCHEMA__.__PREFIX___kafka_queue_announce_creation(grp) THEN
            RETURN;
        END IF;
        state := __SCHEMA__.__PREFIX___kafka_queue_open(grp, topic, partition);
        IF state.queue_id IS NULL THEN
            RETURN;
        END IF;
        queue := ROW(state.queue_id, grp, topic, partition);
        stored.last_waiting := 1;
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
        stored.last_waiting := coalesce(stored.last_waiting, nullif(open.has_expired::int, 0));
    END IF;
    max_records := CASE WHEN member IS NULL AND cardinality(state.deliveries) >= 4000 THEN 0 ELSE least(max_records, max_locks) END;

    IF max_records > 0 AND stored.last_waiting IS NOT NULL THEN
        FOR seqs, records, bytes, priority, delivery_count, is_last IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_take_waiting(
            queue, lane, start_seq, end_seq, max_records, max_bytes, is_read_committed, member IS NOT NULL)
        LOOP
            state.last_delivery := greatest(state.last_delivery + 1, date_part('epoch', clock_timestamp()) * 1e6);
            state.deliveries := state.deliveries || state.last_delivery;
            receipt_prefix := __SCHEMA__.__PREFIX___kafka_queue_deliver(queue.id, state.last_delivery, seqs, records, priority, delivery_count, lock_time, member);
            max_records := max_records - records;
            max_bytes := max_bytes - bytes;
            RETURN NEXT;
        END LOOP;
    END IF;

    priority := coalesce(lane, 5);
    start_seq := greatest(start_seq, state.cursors[priority + 1] + 1);
    IF max_records > 0 AND max_bytes > 0 AND is_last IS NOT TRUE AND start_seq < end_seq THEN
        -- A gateway's statement has a timeout, so it sets a long run of delayed records aside over several calls.
        scanned := __SCHEMA__.__PREFIX___kafka_queue_scan(topic, partition, priority, start_seq - 1, end_seq, max_records, max_bytes, is_read_committed,
            whole_batches, queue.id, CASE WHEN member IS NOT NULL THEN 50000 END);
        state.cursors[priority + 1] := scanned.last_seq;
        IF scanned.records > 0 THEN
            seqs := scanned.seqs;
            records := scanned.records;
            bytes := scanned.bytes;
            delivery_count := 1;
            state.last_delivery := greatest(state.last_delivery + 1, date_part('epoch', clock_timestamp()) * 1e6);
            state.deliveries := state.deliveries || state.last_delivery;
            receipt_prefix := __SCHEMA__.__PREFIX___kafka_queue_deliver(queue.id, state.last_delivery, seqs, records, priority, 1, lock_time, member);
            RETURN NEXT;
        END IF;
    END IF;

    IF state.cursors <> saved.cursors OR state.deliveries <> saved.deliveries THEN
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

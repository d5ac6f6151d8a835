-- Takes and removes waiting records (queues.md sections 2 and 3). The caller holds the queue's lock.

-- step: removing records from waiting rows
-- With spares_retained, those in kafka_queue_retained remain. The remaining records of a key are blocked, so the caller must deliver
-- a record of each returned key or unblock it.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_remove_waiting(queue __SCHEMA__.__PREFIX___kafka_queue, locations tid[], removed int8multirange, spares_retained boolean,
    OUT records bigint, OUT key_hashes bigint[])
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    remaining __SCHEMA__.__PREFIX___kafka_queue_waiting[];
BEGIN
    WITH deleted AS (DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.ctid = ANY (locations) RETURNING w AS old)
    SELECT coalesce(sum(__SCHEMA__.__PREFIX___kafka_queue_size((d.old).seqs - d.seqs)), 0), array_agg((d.old).key_hash) FILTER (WHERE (d.old).key_hash IS NOT NULL),
           array_agg(ROW(queue.id, lower(d.seqs), CASE WHEN (d.old).key_hash IS NULL THEN (d.old).due_at ELSE 'infinity' END, (d.old).delivery_count,
                         (d.old).priority, (d.old).is_imported, d.seqs, (d.old).key_hash, (d.old).is_estimate, (d.old).is_timed_out,
                         (d.old).last_error, (d.old).is_untried)::__SCHEMA__.__PREFIX___kafka_queue_waiting) FILTER (WHERE NOT isempty(d.seqs))
      INTO records, key_hashes, remaining
      FROM (SELECT d.old, (d.old).seqs - removed + CASE WHEN NOT spares_retained THEN '{}' ELSE (
                   SELECT k.seqs FROM __SCHEMA__.__PREFIX___kafka_queue_retained_seqs(queue.topic_id, queue.partition_id, (d.old).seqs * removed) k) END AS seqs
              FROM deleted d OFFSET 0) d;
    IF remaining IS NOT NULL THEN
        INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_waiting AS w SELECT * FROM unnest(remaining)
        ON CONFLICT (queue_id, first_seq) DO UPDATE SET seqs = w.seqs + excluded.seqs;
    END IF;
END
$$;

-- step: dropping waiting records
-- Drops those below the end of seqs from the rows that overlap it, and returns their number.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_drop_waiting(queue __SCHEMA__.__PREFIX___kafka_queue, seqs int8multirange, spares_retained boolean)
RETURNS bigint
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    below     CONSTANT int8multirange := int8multirange(int8range(NULL, upper(seqs)));
    locations tid[];
    dropped   record;
BEGIN
    locations := ARRAY(
        SELECT w.ctid FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w
         WHERE w.queue_id = queue.id AND w.first_seq < upper($2) AND CASE WHEN range_merge(w.seqs) && $2 THEN NOT spares_retained
               OR w.seqs * below <> (SELECT k.seqs FROM __SCHEMA__.__PREFIX___kafka_queue_retained_seqs(queue.topic_id, queue.partition_id, w.seqs * below) k) END
         ORDER BY w.first_seq);
    IF locations = '{}' THEN
        RETURN 0;
    END IF;
    dropped := __SCHEMA__.__PREFIX___kafka_queue_remove_waiting(queue, locations, below, spares_retained);
    IF dropped.key_hashes IS NOT NULL THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_unblock(queue.id, dropped.key_hashes);
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_touch(queue.id);
    END IF;
    RETURN dropped.records;
END
$$;

-- step: replacing an estimated due time
-- The records that are not due yet get one row for each due time.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_split_waiting(layout __SCHEMA__.__PREFIX___kafka_queue_layout, waiting __SCHEMA__.__PREFIX___kafka_queue_waiting)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    at    CONSTANT timestamptz := clock_timestamp();
    since CONSTANT timestamptz := __SCHEMA__.__PREFIX___kafka_queue_since(layout, waiting.first_seq, waiting.priority);
BEGIN
    DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.queue_id = waiting.queue_id AND w.first_seq = waiting.first_seq;
    WITH later AS MATERIALIZED (
        SELECT m.deliver_at, range_agg(int8range(m.seq, m.seq + 1)) AS seqs
          FROM __SCHEMA__.__PREFIX___kafka_queue_delayed(layout.topic_id, layout.partition_id, waiting.priority, waiting.first_seq, upper(waiting.seqs), at, since) m
         WHERE waiting.seqs @> m.seq GROUP BY m.deliver_at)
    INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_waiting (queue_id, first_seq, due_at, delivery_count, priority, seqs, key_hash)
    SELECT waiting.queue_id, lower(r.seqs), r.deliver_at, 0, waiting.priority, r.seqs, waiting.key_hash
      FROM (SELECT * FROM later UNION ALL SELECT waiting.due_at, waiting.seqs - coalesce(range_agg(part), '{}') FROM later l, unnest(l.seqs) part) r
     WHERE NOT isempty(r.seqs);
END
$$;

-- step: moving the cursors to the log start
-- The delayed records that retention has kept become waiting records. A cursor remains below the log start at the deadline.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_import_retained(
    queue __SCHEMA__.__PREFIX___kafka_queue, INOUT cursors bigint[], start_seq bigint, is_ordered boolean, deadline timestamptz)
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    part        record;
    seqs        int8multirange;
    is_complete boolean;
BEGIN
    LOOP
        seqs := '{}';
        FOR part IN SELECT k.priority, range_agg(int8range(k.seq, k.seq + 1)) AS seqs, min(k.deliver_at) AS due_at
                      FROM (SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_retained_backlog(queue.topic_id, queue.partition_id, cursors) LIMIT 2000) k
                     WHERE k.seq < start_seq GROUP BY k.priority LOOP
            IF NOT is_ordered THEN
                INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_waiting (queue_id, first_seq, due_at, delivery_count, priority, seqs, is_estimate)
                VALUES (queue.id, lower(part.seqs), part.due_at, 0, part.priority, part.seqs, true);
            END IF;
            seqs := seqs + part.seqs;
        END LOOP;
        IF is_ordered AND NOT isempty(seqs) THEN
            PERFORM __SCHEMA__.__PREFIX___kafka_queue_add_to_keys(queue, seqs);
        END IF;
        is_complete := __SCHEMA__.__PREFIX___kafka_queue_size(seqs) < 2000;
        cursors := ARRAY(SELECT greatest(c, CASE WHEN is_complete THEN start_seq ELSE upper(seqs) END - 1) FROM unnest(cursors) c);
        EXIT WHEN is_complete OR clock_timestamp() > deadline;
    END LOOP;
END
$$;

-- step: taking the waiting records that are due
-- Returns one row for consecutive waiting rows with the same priority, delivery count and error, and drops the records that are no
-- longer visible. Records that have failed often come in smaller portions: is_last then ends the acquisition from this partition,
-- and is_alone the whole call. is_first is whether the call has no records yet.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_take_waiting(
    queue __SCHEMA__.__PREFIX___kafka_queue, layout __SCHEMA__.__PREFIX___kafka_queue_layout, lane int, start_seq bigint, end_seq bigint, max_records int, max_bytes bigint,
    is_read_committed boolean, is_share_consumer boolean, is_first boolean, deadline timestamptz)
RETURNS TABLE (seqs int8multirange, records int, bytes bigint, priority int, delivery_count int, last_error text, since timestamptz,
    until timestamptz, key_seqs bigint[], key_hashes bigint[], is_last boolean, is_alone boolean)
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    next           record;
    waiting        __SCHEMA__.__PREFIX___kafka_queue_waiting;
    locations      tid[];
    first_seqs     bigint[];
    wanted         int8multirange;
    part           int8multirange;
    selected       record;
    delivery_limit int;
    excess         int;
    allowed        int;
    has_changed    boolean;
    passed         int := 0;
BEGIN
    FOR p IN coalesce(lane, 0) .. coalesce(lane, 9) LOOP
        priority := p;
        LOOP
            locations := NULL;
            first_seqs := NULL;
            key_seqs := NULL;
            key_hashes := NULL;
            wanted := '{}';
            records := 0;
            is_last := false;
            is_alone := false;
            has_changed := false;
            -- A share consumer gets the lowest offsets of the released records first. Sorting more rows would slow down every fetch of
            -- a large backlog.
            FOR next IN
                WITH due AS MATERIALIZED (
                    SELECT w.ctid AS location, w AS entry, is_share_consumer AND w.delivery_count > 0 AND w.key_hash IS NULL AS is_by_offset
                      FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w
                     WHERE w.queue_id = queue.id AND w.priority = p::smallint AND w.due_at <= (SELECT clock_timestamp()) AND w.first_seq + 0 < end_seq
                       AND w.due_at >= (SELECT f.due_at FROM __SCHEMA__.__PREFIX___kafka_queue_floor_of(queue.id) f)
                     ORDER BY w.due_at, w.first_seq LIMIT least(max_records, 1000) + CASE WHEN is_share_consumer THEN 200 ELSE 0 END)
                SELECT d.location, d.entry AS waiting, least(end_seq, CASE WHEN d.is_by_offset THEN lowest.until_seq END) AS until_seq
                  FROM due d, (SELECT min((r.entry).due_at) AS due_at,
                                      -- PostgreSQL 14 cannot aggregate multiranges.
                                      CASE WHEN count(*) > 1 THEN upper(__SCHEMA__.__PREFIX___kafka_queue_first(
                                          (SELECT range_agg(s.seqs) FROM due o, unnest((o.entry).seqs) s(seqs) WHERE o.is_by_offset), max_records)) END AS until_seq
                                 FROM due r WHERE r.is_by_offset) lowest
                 WHERE (d.is_by_offset AND (d.entry).first_seq >= lowest.until_seq) IS NOT TRUE
                 ORDER BY CASE WHEN d.is_by_offset THEN lowest.due_at ELSE (d.entry).due_at END, (d.entry).first_seq
            LOOP
                waiting := next.waiting;
                passed := passed + CASE WHEN waiting.is_estimate THEN least(upper(waiting.seqs) - waiting.first_seq, 2000) + 20 ELSE 20 END;
                EXIT WHEN records > 0 AND (waiting.is_estimate OR waiting.delivery_count + 1 <> delivery_count OR waiting.last_error IS DISTINCT FROM last_error);
                IF waiting.is_estimate THEN
                    PERFORM __SCHEMA__.__PREFIX___kafka_queue_split_waiting(layout, waiting);
                    has_changed := true;
                    EXIT;
                ELSIF waiting.is_imported AND __SCHEMA__.__PREFIX___kafka_queue_is_acked(queue, waiting.first_seq) THEN
                    DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.ctid = next.location;
                    has_changed := true;
                    CONTINUE;
                END IF;
                allowed := CASE WHEN waiting.key_hash IS NULL THEN max_records - records ELSE 1 END;
                IF waiting.delivery_count > 0 AND (is_share_consumer OR waiting.is_timed_out) THEN
                    delivery_limit := coalesce(delivery_limit, (__SCHEMA__.__PREFIX___kafka_queue_settings(queue.consumer_group)).delivery_limit);
                    excess := waiting.delivery_count + 1 - greatest(2, (delivery_limit + 1) / 2);
                    -- Kafka does not throttle with a limit of 2.
                    is_alone := waiting.delivery_count + 1 >= delivery_limit AND (excess > 0 OR waiting.is_timed_out);
                    is_last := is_alone OR excess > 0;
                    IF is_alone AND (records > 0 OR NOT is_first) THEN
                        is_alone := false;
                        EXIT;
                    ELSIF is_last THEN
                        allowed := CASE WHEN is_alone THEN 1 ELSE least(allowed, greatest(1, __SCHEMA__.__PREFIX___kafka_queue_size(waiting.seqs) >> least(excess, 62))) END;
                    END IF;
                END IF;
                part := __SCHEMA__.__PREFIX___kafka_queue_first(waiting.seqs * int8multirange(int8range(NULL, next.until_seq)), allowed);
                wanted := wanted + part;
                records := records + __SCHEMA__.__PREFIX___kafka_queue_size(part);
                locations := locations || next.location;
                first_seqs := first_seqs || waiting.first_seq;
                IF waiting.key_hash IS NOT NULL THEN
                    key_seqs := key_seqs || waiting.first_seq;
                    key_hashes := key_hashes || waiting.key_hash;
                END IF;
                delivery_count := waiting.delivery_count + 1;
                last_error := waiting.last_error;
                EXIT WHEN is_last OR records >= max_records;
            END LOOP;
            IF records > 0 THEN
                selected := __SCHEMA__.__PREFIX___kafka_queue_select(layout, wanted, start_seq, max_bytes, is_read_committed);
                IF selected.passed <> wanted THEN
                    locations := ARRAY(SELECT r.location FROM unnest(locations, first_seqs) r(location, seq) WHERE selected.passed @> r.seq);
                END IF;
                PERFORM __SCHEMA__.__PREFIX___kafka_queue_remove_waiting(queue, locations, selected.passed, false);
                IF key_seqs IS NOT NULL AND selected.seqs <> wanted THEN
                    PERFORM __SCHEMA__.__PREFIX___kafka_queue_unblock(queue.id, ARRAY(
                        SELECT r.hash FROM unnest(key_seqs, key_hashes) r(seq, hash) WHERE selected.passed - selected.seqs @> r.seq));
                    SELECT array_agg(r.seq), array_agg(r.hash) INTO key_seqs, key_hashes FROM unnest(key_seqs, key_hashes) r(seq, hash) WHERE selected.seqs @> r.seq;
                END IF;
                seqs := selected.seqs;
                records := __SCHEMA__.__PREFIX___kafka_queue_size(seqs);
                has_changed := true;
                is_last := is_last AND records > 0;
            END IF;
            IF records > 0 THEN
                bytes := selected.bytes;
                since := selected.since;
                until := selected.until;
                max_records := max_records - records;
                max_bytes := CASE WHEN selected.passed = wanted THEN max_bytes - bytes ELSE 0 END;
                is_first := false;
            END IF;
            IF records > 0 OR is_last THEN
                RETURN NEXT;
            END IF;
            IF is_last OR max_records <= 0 OR max_bytes <= 0 OR has_changed AND records = 0 AND passed >= 2000 AND clock_timestamp() > deadline THEN
                RETURN;
            END IF;
            EXIT WHEN NOT has_changed;
        END LOOP;
    END LOOP;
END
$$;

-- Acquires records from a topic: the order of its partitions, and the priority bands (queues.md section 3).

-- step: the order in which a call visits partitions
-- Concurrent sessions start at different partitions, and every session's start changes ten times a second.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_rotation()
RETURNS bigint
LANGUAGE sql VOLATILE AS $$
    SELECT pg_backend_pid() + (hashint8((date_part('epoch', clock_timestamp()) * 10)::bigint) & 2147483647)::bigint
$$;

CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_rotate(partitions int[])
RETURNS int[]
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    skipped CONSTANT int := __SCHEMA__.__PREFIX___kafka_queue_rotation() % greatest(cardinality(partitions), 1);
BEGIN
    RETURN partitions[skipped + 1:] || partitions[:skipped];
END
$$;

-- step: the priority bands of a topic
-- Sorted by priority. A mask has bit p set for each priority p of its band.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_bands(topic __SCHEMA__.__PREFIX___topic, OUT masks int[], OUT weights float8[])
LANGUAGE plpgsql STABLE AS $$
DECLARE
    bands CONSTANT text := (__SCHEMA__.__PREFIX___kafka_topic_defaults() || topic.kafka_config)->>'pgqueue.priority.bands';
BEGIN
    IF bands IS NULL THEN
        masks := '{DEFAULT_BAND_MASKS}';
        weights := '{DEFAULT_BAND_WEIGHTS}';
        RETURN;
    END IF;
    BEGIN
        SELECT array_agg(b.mask ORDER BY b.mask), array_agg(b.weight ORDER BY b.mask) INTO masks, weights
          FROM (SELECT (2 << (e->'range'->>1)::int) - (1 << (e->'range'->>0)::int) AS mask, (e->>'weight')::float8 AS weight
                  FROM jsonb_array_elements(bands::jsonb) e) b
        HAVING sum(b.mask) = 1023 AND bit_or(b.mask) = 1023 AND bool_and(coalesce(b.mask > 0 AND b.weight > 0 AND b.weight < 1e19, false));
    EXCEPTION WHEN data_exception THEN
        NULL;
    END;
    IF masks IS NULL THEN
        RAISE EXCEPTION 'pgqueue.priority.bands of topic "%" is invalid: %', topic.topic_name, bands USING ERRCODE = 'invalid_parameter_value',
            HINT = 'The bands must cover the priorities 0 to 9 without overlap and have positive weights.';
    END IF;
END
$$;

-- step: dividing a record limit among the bands
-- Weighted fair queuing: each record goes to the active band that would finish it first, and costs that band 1 / weight of
-- virtual time. The records that certainly finish by the average final time are assigned first, which keeps the loop short.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_quotas(records int, weights float8[], times float8[], is_active boolean[])
RETURNS int[]
LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
    quotas    int[] := array_fill(0, ARRAY[cardinality(weights)]);
    total     float8 := 0;
    remaining int := records;
    best      int;
    work      float8 := records;
BEGIN
    IF records > 1 THEN
        FOR band IN 1 .. cardinality(weights) LOOP
            total := total + weights[band] * is_active[band]::int;
            work := work + weights[band] * is_active[band]::int * times[band];
        END LOOP;
        FOR band IN 1 .. cardinality(weights) LOOP
            CONTINUE WHEN NOT is_active[band];
            quotas[band] := least(remaining, greatest(floor((work / total - times[band]) * weights[band] - 1e-6), 0));
            remaining := remaining - quotas[band];
        END LOOP;
    END IF;
    FOR i IN 1 .. remaining LOOP
        best := NULL;
        FOR band IN 1 .. cardinality(weights) LOOP
            -- The factor keeps rounding errors from deciding a tie, which goes to the more urgent band.
            IF is_active[band] AND (best IS NULL
                OR (times[band] + (quotas[band] + 1) / weights[band]) * (1 + 1e-9) < times[best] + (quotas[best] + 1) / weights[best]) THEN
                best := band;
            END IF;
        END LOOP;
        quotas[best] := quotas[best] + 1;
    END LOOP;
    RETURN quotas;
END
$$;

-- step: the partitions that may have ready records of other priorities than 5
-- Bit p of lanes stands for priority p. token and since are those of kafka_queue_horizon.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_priorities(grp text, topic bigint, partition_count int, token bigint, since timestamptz, until timestamptz)
RETURNS TABLE (partition_id int, lanes int)
LANGUAGE sql STABLE AS $$
    SELECT p.partition_id, ready.lanes
      FROM (SELECT p.partition_id, array_agg(p.priority) AS priorities, array_agg(p.last_seq) AS last_seqs
              FROM __SCHEMA__.__PREFIX___kafka_queue_last_of_priorities($2, 0, $3 - 1, $4, $5, $6) p GROUP BY p.partition_id) p
     CROSS JOIN LATERAL (SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_cursors($1, $2, p.partition_id) OFFSET 0) c
     CROSS JOIN LATERAL (
           SELECT bit_or(1 << l.priority) AS lanes FROM unnest(p.priorities, p.last_seqs) l(priority, last_seq)
            WHERE l.last_seq > c.cursors[l.priority + 1]
               OR (SELECT w.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_due(c.queue_id, l.priority, (SELECT clock_timestamp())) w LIMIT 1) IS NOT NULL) ready
     WHERE ready.lanes IS NOT NULL
$$;

-- step: acquiring by priority
-- pending has the result of kafka_queue_priorities for each partition. Whether it has records of priority 5 is found out when they are
-- needed. The virtual times are read from the partition with the latest delivery, and saved in the one that this call used last.
-- The last row has no partition, and has what remains of the limits.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_acquire_by_priority(
    grp text, topic __SCHEMA__.__PREFIX___topic, partitions int[], pending int[], max_records int, max_bytes bigint, lock_time interval, member text, max_locks int,
    is_read_committed boolean, whole_batches boolean, is_ordered boolean, is_first boolean, deadline timestamptz)
RETURNS TABLE (partition_id int, receipt_prefix text, seqs int8multirange, priority int, delivery_count int, since timestamptz, until timestamptz,
    remaining_records int, remaining_bytes bigint)
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    bands      CONSTANT record := __SCHEMA__.__PREFIX___kafka_queue_bands(topic);
    band_count CONSTANT int := cardinality(bands.masks);
    lanes      int[];
    seen       record;
    end_seqs   bigint[];
    layouts    __SCHEMA__.__PREFIX___kafka_queue_layout[];
    times      float8[];
    is_active  boolean[];
    band_order int[];
    band       int;
    quotas     int[];
    wanted     int;
    records    int;
    bytes      bigint;
    is_final   boolean;
    last_used  int;
    state      __SCHEMA__.__PREFIX___kafka_queue_state;
BEGIN
    SELECT s.band_times INTO times FROM __SCHEMA__.__PREFIX___kafka_queue q, __SCHEMA__.__PREFIX___kafka_queue_current(q.id) s
     WHERE q.consumer_group = grp AND q.topic_id = topic.id AND q.partition_id + 0 = ANY (partitions)
     ORDER BY s.last_delivery DESC LIMIT 1;
    IF cardinality(times) IS DISTINCT FROM band_count THEN
        times := array_fill(0::float8, ARRAY[band_count]);
    END IF;
    lanes := ARRAY(SELECT coalesce(pending[p + 1], 0) | 32 FROM unnest(partitions) p);
    -- A share consumer's lock or byte limit can end the call early, so the band that is furthest behind goes first.
    band_order := ARRAY(SELECT b FROM generate_series(1, band_count) b ORDER BY CASE WHEN member IS NOT NULL THEN times[b] END, b);
    LOOP
        is_active := ARRAY(SELECT mask & (SELECT bit_or(l) FROM unnest(lanes) l) > 0 FROM unnest(bands.masks) mask);
        EXIT WHEN max_records <= 0 OR max_bytes <= 0 OR true = ANY (is_active) IS NOT TRUE;
        quotas := __SCHEMA__.__PREFIX___kafka_queue_quotas(max_records, bands.weights, times, is_active);
        FOREACH band IN ARRAY band_order LOOP
            FOR lane IN 0 .. 9 LOOP
                CONTINUE WHEN bands.masks[band] & (1 << lane) = 0;
                FOR i IN 1 .. cardinality(partitions) LOOP
                    wanted := least(quotas[band], max_records);
                    EXIT WHEN wanted <= 0 OR max_bytes <= 0;
                    CONTINUE WHEN lanes[i] & (1 << lane) = 0;
                    partition_id := partitions[i];
                    IF end_seqs[i] IS NULL THEN
                        seen := __SCHEMA__.__PREFIX___kafka_queue_peek(grp, topic.id, partition_id, 0, true);
                        lanes[i] := coalesce(lanes[i] & ~32 | seen.lanes, 0);
                        end_seqs[i] := seen.end_seq;
                        layouts[i] := seen.layout;
                        CONTINUE WHEN lanes[i] & (1 << lane) = 0;
                    END IF;
                    FOR receipt_prefix, seqs, records, bytes, priority, delivery_count, since, until, is_final IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_take(
                        grp, layouts[i], lane, end_seqs[i], wanted, max_bytes, lock_time, member, max_locks, is_read_committed, whole_batches,
                        is_ordered, is_first, deadline, false)
                    LOOP
                        IF records IS NULL THEN
                            RETURN NEXT;
                            lanes[i] := 0;
                        ELSIF records > 0 THEN
                            RETURN NEXT;
                            wanted := wanted - records;
                            quotas[band] := quotas[band] - records;
                            max_records := max_records - records;
                            max_bytes := max_bytes - bytes;
                            times[band] := times[band] + records / bands.weights[band];
                            last_used := partition_id;
                            is_first := false;
                        END IF;
                        IF is_final THEN
                            max_records := 0;
                        END IF;
                    END LOOP;
                    IF wanted > 0 THEN
                        lanes[i] := lanes[i] & ~(1 << lane);
                    END IF;
                END LOOP;
            END LOOP;
        END LOOP;
    END LOOP;
    IF last_used IS NOT NULL THEN
        IF member IS NOT NULL AND max_records > 0 THEN
            -- A band that such a limit has stopped is still active.
            SELECT ARRAY[bit_or(s.lanes)] INTO lanes FROM unnest(partitions) p, __SCHEMA__.__PREFIX___kafka_queue_peek(grp, topic.id, p, coalesce(pending[p + 1], 0), true) s;
            is_active := ARRAY(SELECT mask & lanes[1] > 0 FROM unnest(bands.masks) mask);
        END IF;
        -- Time restarts at the active band that is furthest behind, so an idle band saves up no credit.
        SELECT s.* INTO state FROM __SCHEMA__.__PREFIX___kafka_queue q, __SCHEMA__.__PREFIX___kafka_queue_current(q.id) s
         WHERE q.consumer_group = grp AND q.topic_id = topic.id AND q.partition_id = last_used;
        state.band_times := ARRAY(
            SELECT greatest(t - coalesce((SELECT min(b.t) FROM unnest(times, is_active) b(t, is_active) WHERE b.is_active), t), 0)
              FROM unnest(times) t);
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_save(state);
    END IF;
    partition_id := NULL;
    remaining_records := max_records;
    remaining_bytes := max_bytes;
    RETURN NEXT;
END
$$;

-- step: the number of records that a group has in flight
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_in_flight(grp text)
RETURNS bigint
LANGUAGE plpgsql STABLE AS $$
BEGIN
    RETURN (SELECT coalesce(sum(__SCHEMA__.__PREFIX___kafka_queue_size(u.seqs)), 0)
              FROM __SCHEMA__.__PREFIX___kafka_queue q, __SCHEMA__.__PREFIX___kafka_queue_current(q.id) s, __SCHEMA__.__PREFIX___kafka_queue_deliveries(q.id, s.deliveries) d, __SCHEMA__.__PREFIX___kafka_queue_unsettled(d) u
             WHERE q.consumer_group = grp);
END
$$;

-- step: recording an acquisition of a group that limits its records in flight
-- Returns false if another acquisition has done so since the transaction's snapshot, which then misses records in flight.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_record_acquisition(grp text)
RETURNS boolean
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_publication (queue_id, published_seq)
    SELECT q.id, 0 FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.consumer_group = grp AND q.partition_id = -1
    ON CONFLICT (queue_id) DO UPDATE SET published_seq = 0;
    RETURN true;
EXCEPTION WHEN serialization_failure THEN
    RETURN false;
END
$$;

-- step: waiting for the lock of a queue
-- The wait is short if a worker holds the lock, because its transaction can stay open. A sweep ends by itself, so the wait lasts as long
-- as the sweep, up to 5 seconds or a quarter of statement_timeout.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_wait(grp text, topic bigint, partition int)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    deadline CONSTANT timestamptz := clock_timestamp() + least(interval '5 seconds', nullif(current_setting('statement_timeout')::interval, '0') / 4);
BEGIN
    LOOP
        EXIT WHEN __SCHEMA__.__PREFIX___kafka_wait_for_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key(grp, topic, partition));
        EXIT WHEN __SCHEMA__.__PREFIX___kafka_queue_is_free(__SCHEMA__.__PREFIX___kafka_queue_sweep_key(grp, topic, partition)) OR clock_timestamp() > deadline;
    END LOOP;
END
$$;

-- step: acquiring records
-- Returns one row per delivery. A NULL member stands for a SQL worker. is_first must be false if the caller already has records: it
-- then holds a queue's lock, and must not wait for another.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_acquire(
    grp text, topic __SCHEMA__.__PREFIX___topic, partitions int[], max_records int, max_bytes bigint, lock_time interval, member text, max_locks int,
    is_read_committed boolean, whole_batches boolean, is_first boolean)
RETURNS TABLE (partition_id int, receipt_prefix text, seqs int8multirange, priority int, delivery_count int, since timestamptz, until timestamptz)
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    rules         CONSTANT record := __SCHEMA__.__PREFIX___kafka_queue_rules(grp, topic.topic_name);
    stops_at_open CONSTANT boolean := is_read_committed OR rules.is_ordered OR lower(topic.kafka_config->>'pgqueue.scheduling.headers') = 'true' IS TRUE;
    deadline      CONSTANT timestamptz := __SCHEMA__.__PREFIX___kafka_queue_deadline();
    group_lock    bigint;
    horizon       record;
    pending       int[];
    seen          record;
    records       int;
    bytes         bigint;
    is_final      boolean;
    locked        int[];
BEGIN
    IF rules.is_paused THEN
        RETURN;
    ELSIF rules.max_in_flight IS NOT NULL THEN
        group_lock := __SCHEMA__.__PREFIX___kafka_queue_lock_key(grp, 0, 2);
        IF NOT (pg_try_advisory_xact_lock(group_lock) OR is_first AND __SCHEMA__.__PREFIX___kafka_wait_for_lock(group_lock))
            OR current_setting('transaction_isolation') <> 'read committed' AND NOT __SCHEMA__.__PREFIX___kafka_queue_record_acquisition(grp) THEN
            RETURN;
        END IF;
        -- A worker can still extend an expired record, so it counts until it is taken back.
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_collect(q.id, s.deliveries) FROM __SCHEMA__.__PREFIX___kafka_queue q, __SCHEMA__.__PREFIX___kafka_queue_current(q.id) s
          WHERE q.consumer_group = grp AND CASE WHEN EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue_deliveries(q.id, s.deliveries) d WHERE d.locked_until <= clock_timestamp())
                THEN pg_try_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key(grp, q.topic_id, q.partition_id)) END;
        max_records := least(max_records, rules.max_in_flight - __SCHEMA__.__PREFIX___kafka_queue_in_flight(grp));
        whole_batches := false;
        IF max_records <= 0 THEN
            RETURN;
        END IF;
    END IF;
    is_read_committed := is_read_committed OR rules.is_ordered;
    horizon := __SCHEMA__.__PREFIX___kafka_queue_horizon(topic.id);
    FOR partition_id, records IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_priorities(grp, topic.id, topic.partition_count, horizon.token, horizon.since, 'infinity') LOOP
        IF partition_id = ANY (partitions) THEN
            pending[partition_id + 1] := records;
        END IF;
    END LOOP;
    partitions := __SCHEMA__.__PREFIX___kafka_queue_rotate(partitions);
    FOR pass IN 1 .. 2 LOOP
        IF pending IS NOT NULL THEN
            FOR partition_id, receipt_prefix, seqs, priority, delivery_count, since, until, max_records, max_bytes IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_acquire_by_priority(
                grp, topic, partitions, pending, max_records, max_bytes, lock_time, member, max_locks, is_read_committed, whole_batches,
                rules.is_ordered, is_first, deadline)
            LOOP
                EXIT WHEN partition_id IS NULL;
                IF receipt_prefix IS NULL THEN
                    locked := locked || partition_id;
                ELSE
                    is_first := false;
                    RETURN NEXT;
                END IF;
            END LOOP;
        END IF;
        -- Freeing keys can make records of any priority ready.
        IF pending IS NULL OR rules.is_ordered AND max_records > 0 AND max_bytes > 0 THEN
            FOREACH partition_id IN ARRAY partitions LOOP
                seen := __SCHEMA__.__PREFIX___kafka_queue_peek(grp, topic.id, partition_id, NULL::int, stops_at_open);
                CONTINUE WHEN seen.lanes > 0 IS NOT TRUE;
                FOR receipt_prefix, seqs, records, bytes, priority, delivery_count, since, until, is_final IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_take(
                    grp, seen.layout, NULL, seen.end_seq, max_records, max_bytes, lock_time, member, max_locks, is_read_committed, whole_batches,
                    rules.is_ordered, is_first, deadline, false)
                LOOP
                    IF records IS NULL THEN
                        locked := locked || partition_id;
                    ELSIF records > 0 THEN
                        is_first := false;
                        max_records := max_records - records;
                        max_bytes := max_bytes - bytes;
                        RETURN NEXT;
                    END IF;
                    IF is_final THEN
                        max_records := 0;
                    END IF;
                END LOOP;
                EXIT WHEN max_records <= 0 OR max_bytes <= 0;
            END LOOP;
        END IF;
        EXIT WHEN NOT is_first OR locked IS NULL OR pass = 2 OR max_records <= 0;
        -- The holder is usually about to commit. An empty result would send the caller to sleep although records are ready.
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_wait(grp, topic.id, locked[1]);
        partitions := ARRAY(SELECT p FROM unnest(partitions) p WHERE p = ANY (locked));
    END LOOP;
    IF group_lock IS NOT NULL AND NOT is_first THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_record_acquisition(grp);
    END IF;
END
$$;

-- step: whether a worker would find a record
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_has_ready(grp text, topic_id bigint)
RETURNS boolean
LANGUAGE plpgsql STABLE {INDEX_PLANS} AS $$
DECLARE
    topic   CONSTANT __SCHEMA__.__PREFIX___topic := (SELECT t FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = $2);
    rules   CONSTANT record := __SCHEMA__.__PREFIX___kafka_queue_rules(grp, topic.topic_name);
    horizon CONSTANT record := __SCHEMA__.__PREFIX___kafka_queue_horizon(topic_id);
BEGIN
    IF rules.is_paused OR (CASE WHEN rules.max_in_flight > 0 THEN __SCHEMA__.__PREFIX___kafka_queue_in_flight(grp) >= rules.max_in_flight END) THEN
        RETURN false;
    END IF;
    RETURN EXISTS (SELECT FROM generate_series(0, topic.partition_count - 1) p, __SCHEMA__.__PREFIX___kafka_queue_peek(grp, $2, p, NULL::int, true) seen WHERE seen.lanes > 0)
        OR EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue_priorities(grp, $2, topic.partition_count, horizon.token, horizon.since, 'infinity') p,
                               __SCHEMA__.__PREFIX___kafka_queue_peek(grp, $2, p.partition_id, p.lanes, true) seen
                    WHERE seen.lanes > 0);
END
$$;

-- step: the sum of a topic's log ends
-- A gateway must not call kafka_queue_log directly: with another search_path, each call would replace the plans that has_ready uses.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_sum_of_ends(topic bigint, partition_count int)
RETURNS bigint
LANGUAGE plpgsql STABLE {INDEX_PLANS} AS $$
BEGIN
    RETURN (SELECT sum(e.end_seq) FROM generate_series(0, partition_count - 1) p, __SCHEMA__.__PREFIX___kafka_queue_log(topic, p, false) e);
END
$$;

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
-- virtual time. All but the last 100 records are divided in proportion instead, which keeps the loop short.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_quotas(records int, weights float8[], times float8[], is_active boolean[])
RETURNS int[]
LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
    quotas    int[] := array_fill(0, ARRAY[cardinality(weights)]);
    total     float8 := 0;
    remaining int := records;
    best      int;
BEGIN
    FOR band IN 1 .. cardinality(weights) LOOP
        total := total + weights[band] * is_active[band]::int;
    END LOOP;
    FOR band IN 1 .. cardinality(weights) LOOP
        CONTINUE WHEN NOT is_active[band];
        quotas[band] := CASE WHEN weights[band] = total THEN records ELSE floor(greatest(records - 100, 0) * (weights[band] / total)) END;
        remaining := remaining - quotas[band];
    END LOOP;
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

-- step: acquiring by priority
-- The virtual times are read from the partition with the latest delivery, and saved in the one that this call used last.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_acquire_by_priority(
    grp text, topic __SCHEMA__.__PREFIX___topic, partitions int[], max_records int, max_bytes bigint, lock_time interval, member text, max_locks int,
    is_read_committed boolean, whole_batches boolean)
RETURNS TABLE (partition_id int, receipt_prefix text, seqs int8multirange, priority int, delivery_count int)
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    bands      CONSTANT record := __SCHEMA__.__PREFIX___kafka_queue_bands(topic);
    band_count CONSTANT int := cardinality(bands.masks);
    seen       record;
    lanes      int[];
    start_seqs bigint[];
    end_seqs   bigint[];
    latest     bigint;
    times      float8[];
    is_active  boolean[];
    band_order int[];
    band       int;
    quotas     int[];
    wanted     int;
    records    int;
    bytes      bigint;
    last_used  int;
    state      __SCHEMA__.__PREFIX___kafka_queue_state;
BEGIN
    FOR i IN 1 .. cardinality(partitions) LOOP
        seen := __SCHEMA__.__PREFIX___kafka_queue_peek(grp, topic.id, partitions[i], true, true);
        lanes[i] := seen.lanes;
        start_seqs[i] := seen.start_seq;
        end_seqs[i] := seen.end_seq;
        IF cardinality(seen.band_times) = band_count AND seen.last_delivery > coalesce(latest, 0) THEN
            latest := seen.last_delivery;
            times := seen.band_times;
        END IF;
    END LOOP;
    times := coalesce(times, array_fill(0::float8, ARRAY[band_count]));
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
                    FOR receipt_prefix, seqs, records, bytes, priority, delivery_count IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_take(
                        grp, topic.id, partitions[i], lane, start_seqs[i], end_seqs[i], wanted, max_bytes, lock_time, member, max_locks,
                        is_read_committed, whole_batches, false)
                    LOOP
                        RETURN NEXT;
                        IF receipt_prefix IS NULL THEN
                            lanes[i] := 0;
                        ELSE
                            wanted := wanted - records;
                            quotas[band] := quotas[band] - records;
                            max_records := max_records - records;
                            max_bytes := max_bytes - bytes;
                            times[band] := times[band] + records / bands.weights[band];
                            last_used := partition_id;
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
            SELECT ARRAY[bit_or(s.lanes)] INTO lanes FROM unnest(partitions) p, __SCHEMA__.__PREFIX___kafka_queue_peek(grp, topic.id, p, true, true) s;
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
END
$$;

-- step: acquiring records
-- Returns one row per delivery. A NULL member stands for a SQL worker. may_wait must be false if the caller already has records:
-- it then holds a queue's lock, and two such callers would wait for each other.
DROP FUNCTION IF EXISTS __SCHEMA__.__PREFIX___kafka_queue_acquire(text, __SCHEMA__.__PREFIX___topic, boolean, int[], int, bigint, interval, text, int, boolean, boolean);

CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_acquire(
    grp text, topic __SCHEMA__.__PREFIX___topic, has_priorities boolean, partitions int[], max_records int, max_bytes bigint, lock_time interval,
    member text, max_locks int, is_read_committed boolean, whole_batches boolean, may_wait boolean DEFAULT true)
RETURNS TABLE (partition_id int, receipt_prefix text, seqs int8multirange, priority int, delivery_count int)
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    stops_at_open CONSTANT boolean := is_read_committed OR lower(topic.kafka_config->>'pgqueue.scheduling.headers') = 'true' IS TRUE;
    seen          record;
    records       int;
    bytes         bigint;
    locked        int[];
    has_records   boolean := false;
BEGIN
    partitions := __SCHEMA__.__PREFIX___kafka_queue_rotate(partitions);
    FOR pass IN 1 .. 2 LOOP
        IF has_priorities THEN
            FOR partition_id, receipt_prefix, seqs, priority, delivery_count IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_acquire_by_priority(
                grp, topic, partitions, max_records, max_bytes, lock_time, member, max_locks, is_read_committed, whole_batches)
            LOOP
                IF receipt_prefix IS NULL THEN
                    locked := locked || partition_id;
                ELSE
                    has_records := true;
                    RETURN NEXT;
                END IF;
            END LOOP;
        ELSE
            FOREACH partition_id IN ARRAY partitions LOOP
                seen := __SCHEMA__.__PREFIX___kafka_queue_peek(grp, topic.id, partition_id, false, stops_at_open);
                CONTINUE WHEN seen.lanes = 0;
                FOR receipt_prefix, seqs, records, bytes, priority, delivery_count IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_take(
                    grp, topic.id, partition_id, NULL, seen.start_seq, seen.end_seq, max_records, max_bytes, lock_time, member, max_locks,
                    is_read_committed, whole_batches, false)
                LOOP
                    IF receipt_prefix IS NULL THEN
                        locked := locked || partition_id;
                    ELSE
                        has_records := true;
                        max_records := max_records - records;
                        max_bytes := max_bytes - bytes;
                        RETURN NEXT;
                    END IF;
                END LOOP;
                EXIT WHEN max_records <= 0 OR max_bytes <= 0;
            END LOOP;
        END IF;
        EXIT WHEN has_records OR locked IS NULL OR pass = 2 OR NOT may_wait;
        -- The holder is usually about to commit. An empty result would send the caller to sleep although records are ready.
        PERFORM __SCHEMA__.__PREFIX___kafka_wait_for_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key(grp, topic.id, locked[1]));
        partitions := locked;
    END LOOP;
END
$$;

-- step: whether a worker would find a record
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_has_ready(grp text, topic_id bigint)
RETURNS boolean
LANGUAGE plpgsql STABLE
SET search_path = pg_catalog, pg_temp
SET plan_cache_mode = force_generic_plan
SET enable_indexscan = on
SET enable_seqscan = off
SET enable_bitmapscan = off
SET enable_sort = off
SET enable_incremental_sort = off
SET jit = off
AS $$
DECLARE
    source record;
BEGIN
    SELECT t.partition_count, __SCHEMA__.__PREFIX___kafka_queue_has_priorities(t) AS has_priorities INTO source FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = $2;
    RETURN EXISTS (SELECT FROM generate_series(0, source.partition_count - 1) p, __SCHEMA__.__PREFIX___kafka_queue_peek(grp, $2, p, source.has_priorities, true) seen
                    WHERE seen.lanes > 0);
END
$$;

-- The fast path of receive while several priorities have a backlog (queues.md section 3).
--
-- It serves the whole call from one partition, by that partition's virtual times. It applies if this partition has enough recent
-- records of every priority that has a backlog in any partition.

-- step: delivering records of several priorities
-- Returns the receipt prefixes by priority + 1, or NULL if the queue no longer has this version. The caller holds the queue's lock.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_fast_take_lanes(
    location tid, state __SCHEMA__.__PREFIX___kafka_queue_state, lanes int[], seqs int8multirange[], records int[], lock_time interval)
RETURNS text[]
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    first_id CONSTANT bigint := greatest(state.last_delivery + 1, (date_part('epoch', clock_timestamp()) * 1e6)::bigint);
    prefixes text[];
BEGIN
    FOR i IN 1 .. cardinality(lanes) LOOP
        state.cursors[lanes[i] + 1] := upper(seqs[i]) - 1;
        state.deliveries := state.deliveries || first_id + i - 1;
    END LOOP;
    UPDATE __SCHEMA__.__PREFIX___kafka_queue_state s
       SET version = s.version + 1, generation = (s.version + 1) / 16, last_delivery = first_id + cardinality(lanes) - 1, is_dirty = true,
           cursors = state.cursors, deliveries = state.deliveries, band_times = state.band_times
     WHERE s.ctid = location AND s.queue_id + 0 = state.queue_id AND s.version = state.version;
    IF FOUND THEN
        FOR i IN 1 .. cardinality(lanes) LOOP
            prefixes[lanes[i] + 1] := __SCHEMA__.__PREFIX___kafka_queue_deliver(state.queue_id, first_id + i - 1, seqs[i], records[i], lanes[i], 1, lock_time, NULL, NULL, NULL, NULL);
        END LOOP;
    END IF;
    RETURN prefixes;
END
$$;

-- step: receiving by priority
-- Returns max_records rows or none. state has the fields that kafka_queue_fast_state has read.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_fast_priorities(
    grp text, topic bigint, partition int, location tid, state __SCHEMA__.__PREFIX___kafka_queue_state, max_records int, lock_time interval)
RETURNS TABLE (receipt text, seq bigint, key bytea, value bytea, headers jsonb, priority int)
LANGUAGE plpgsql VOLATILE AS $$
#variable_conflict use_column
DECLARE
    seen      record;
    bands     record;
    is_active boolean[];
    quotas    int[];
    lanes     int[];
    limits    int[];
    earliest  float8;
BEGIN
    SELECT t AS topic, found.own, found.others INTO seen FROM __SCHEMA__.__PREFIX___topic t CROSS JOIN LATERAL (
           SELECT bit_or(1 << f.priority) FILTER (WHERE f.partition_id = partition AND f.last_seq > state.cursors[f.priority + 1]) | 32 AS own,
                  bit_or(1 << f.priority) AS others
             FROM __SCHEMA__.__PREFIX___kafka_queue_find_priorities(topic, 0, t.partition_count - 1, __SCHEMA__.__PREFIX___kafka_queue_recent_start(), statement_timestamp()) f) found
     WHERE t.id = topic AND found.own IS NOT NULL AND CASE
           WHEN (SELECT w.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_first_waiting(state.queue_id) w) IS NULL THEN true
           ELSE NOT EXISTS (SELECT FROM generate_series(0, 9) p, LATERAL (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue_due(state.queue_id, p, statement_timestamp()) LIMIT 1) w) END;
    IF NOT FOUND THEN
        RETURN;
    ELSIF seen.others & ~seen.own <> 0 THEN
        PERFORM FROM __SCHEMA__.__PREFIX___kafka_queue_priorities(grp, topic, (seen.topic).partition_count, NULL, __SCHEMA__.__PREFIX___kafka_queue_recent_start(), statement_timestamp()) p
          WHERE p.lanes & ~seen.own <> 0;
        IF FOUND THEN
            RETURN;
        END IF;
    END IF;
    -- The partition has a backlog, and without its lock another worker could take the records while they are read.
    IF NOT pg_try_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key(grp, topic, partition)) THEN
        RETURN;
    END IF;
    bands := __SCHEMA__.__PREFIX___kafka_queue_bands(seen.topic);
    IF cardinality(state.band_times) <> cardinality(bands.masks) THEN
        state.band_times := array_fill(0::float8, ARRAY[cardinality(bands.masks)]);
    END IF;
    FOR band IN 1 .. cardinality(bands.masks) LOOP
        is_active[band] := bands.masks[band] & seen.own <> 0;
    END LOOP;
    quotas := __SCHEMA__.__PREFIX___kafka_queue_quotas(max_records, bands.weights, state.band_times, is_active);
    FOR band IN 1 .. cardinality(quotas) LOOP
        CONTINUE WHEN NOT is_active[band];
        state.band_times[band] := state.band_times[band] + quotas[band] / bands.weights[band];
        earliest := least(earliest, state.band_times[band]);
        IF quotas[band] > 0 THEN
            -- The lowest bit is the band's most urgent priority.
            lanes := lanes || 10 - length(rtrim((bands.masks[band] & seen.own)::bit(10)::text, '0'));
            limits := limits || quotas[band];
        END IF;
    END LOOP;
    FOR band IN 1 .. cardinality(quotas) LOOP
        state.band_times[band] := greatest(state.band_times[band] - earliest, 0);
    END LOOP;
    RETURN QUERY
    WITH records AS MATERIALIZED (
        SELECT l.lane, r.* FROM (SELECT unnest(lanes) AS lane, unnest(limits) AS quota) l CROSS JOIN LATERAL (
               SELECT m.enqueue_seq AS seq, __SCHEMA__.__PREFIX___kafka_queue_plain_key(m.kafka_flags, m.routing_key, m.kafka_key) AS key,
                      CASE WHEN m.kafka_flags & {FLAG_NULL_VALUE} = {FLAG_NULL_VALUE} THEN NULL ELSE m.payload END AS value, m.headers,
                      m.priority >= 0 AND __SCHEMA__.__PREFIX___kafka_queue_is_plain(m.payload_compression, m.kafka_deliver_at, m.headers) AS is_plain
                 FROM ((SELECT * FROM __SCHEMA__.__PREFIX___message m
                         WHERE l.lane <> 5 AND m.topic_id = topic AND m.partition_id = partition AND m.priority <> 5 AND m.priority BETWEEN l.lane AND l.lane
                           AND m.enqueue_seq > state.cursors[l.lane + 1] AND m.enqueued_at >= __SCHEMA__.__PREFIX___kafka_queue_recent_start()
                         ORDER BY m.priority, m.enqueue_seq LIMIT l.quota)
                       UNION ALL
                       (SELECT * FROM __SCHEMA__.__PREFIX___message m
                         WHERE l.lane = 5 AND m.topic_id = topic AND m.partition_id = partition AND m.priority + 0 IN (5, -1)
                           AND m.enqueue_seq BETWEEN state.cursors[6] + 1 AND state.cursors[6] + 2000 + 20::bigint * l.quota
                           AND m.enqueued_at >= __SCHEMA__.__PREFIX___kafka_queue_recent_start()
                         ORDER BY m.enqueue_seq LIMIT l.quota)) m) r
         -- The layout shows that the older time partitions have no backlog.
         WHERE (SELECT y.token = __SCHEMA__.__PREFIX___kafka_queue_token() AND y.recent_from >= __SCHEMA__.__PREFIX___kafka_queue_recent_start()
                       AND y.end_seqs[cardinality(y.end_seqs)] > state.cursors[6] + 1 IS NOT TRUE
                       AND (y.last_seqs IS NULL OR NOT EXISTS (SELECT FROM generate_series(1, 10) i WHERE y.last_seqs[i] > state.cursors[i]))
                  FROM __SCHEMA__.__PREFIX___kafka_queue_layout y WHERE y.topic_id = topic AND y.partition_id = partition)
           AND NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_transaction_partition x WHERE x.topic_id = topic AND x.partition_id = partition)
    ), delivered AS MATERIALIZED (
        SELECT CASE WHEN sum(g.records) = max_records AND bool_and(g.is_plain) THEN __SCHEMA__.__PREFIX___kafka_queue_fast_take_lanes(
                       location, state, array_agg(g.lane), array_agg(g.seqs), array_agg(g.records), lock_time) END AS prefixes
          FROM (SELECT r.lane, range_agg(int8range(r.seq, r.seq + 1)) AS seqs, count(*)::int AS records, bool_and(r.is_plain) AS is_plain
                  FROM records r GROUP BY r.lane) g
    )
    SELECT d.prefixes[r.lane + 1] || r.seq, r.seq, r.key, r.value, r.headers, r.lane FROM delivered d, records r WHERE d.prefixes IS NOT NULL;
END
$$;

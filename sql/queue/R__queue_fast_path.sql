-- The fast path of receive and kafka_share_acquire (queues.md section 3).
--
-- It applies if the queue has nothing to do but advance its cursor through recent records of priority 5: no other record is ready
-- or expired, and the general path ran within the last second. Most of its cost is the start-up of plan nodes, so it uses small
-- statements without joins, and expressions that PL/pgSQL evaluates without a plan.

-- step: whether no other transaction has a lock
-- The shared test fails for a lock of this transaction if other transactions wait for it.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_is_free(lock_key bigint)
RETURNS boolean
LANGUAGE sql VOLATILE AS $$
    SELECT CASE WHEN pg_try_advisory_lock_shared($1) THEN pg_advisory_unlock_shared($1) WHEN pg_try_advisory_lock($1) THEN pg_advisory_unlock($1) ELSE false END
$$;

-- step: choosing a partition that no other transaction has locked
-- If all are locked, waits briefly for one and returns it with its lock, or NULL after the timeout. A NULL partitions means all.
-- The order is that of the general path, which thus visits the queue for which the fast path has failed.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_free_partition(grp text, topic bigint, partition_count int, partitions int[])
RETURNS int
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    rotation   CONSTANT bigint := __SCHEMA__.__PREFIX___kafka_queue_rotation();
    candidates CONSTANT int := coalesce(cardinality(partitions), partition_count);
    partition  int;
    lock_key   bigint;
BEGIN
    FOR i IN 0 .. candidates - 1 LOOP
        partition := coalesce(partitions[(rotation + i) % candidates + 1], (rotation + i) % candidates);
        lock_key := __SCHEMA__.__PREFIX___kafka_queue_lock_key(grp, topic, partition);
        IF __SCHEMA__.__PREFIX___kafka_queue_is_free(lock_key) THEN
            RETURN partition;
        END IF;
    END LOOP;
    RETURN CASE WHEN __SCHEMA__.__PREFIX___kafka_wait_for_lock(lock_key) THEN partition END;
END
$$;

-- step: reading a queue for the fast path
-- queue_id is NULL if the general path is needed. has_hidden_rows is whether the topic has batch rows or aborted records. Only a SQL
-- worker gets a queue that is_ordered by key, or that has band_times because other priorities have a backlog. An ordered queue
-- has no deliveries if it has waiting records.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_fast_state(grp text, topic bigint, partition_count int, has_hidden_rows boolean, partition int, is_worker boolean,
    OUT queue_id bigint, OUT location tid, OUT version bigint, OUT after_seq bigint, OUT last_delivery bigint, OUT deliveries bigint[],
    OUT locked_records int, OUT cursors bigint[], OUT band_times float8[], OUT is_ordered boolean)
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    listed      bigint[];
    settings    jsonb;
    delivery_id bigint;
    until       timestamptz;
    records     int;
BEGIN
    SELECT q.id, s.ctid, s.version, s.last_delivery, s.deliveries, s.cursors[6], s.cursors, s.band_times,
           (SELECT w.due_at FROM __SCHEMA__.__PREFIX___kafka_queue_due(q.id, 5, 'infinity') w LIMIT 1),
           (SELECT c.configs FROM __SCHEMA__.__PREFIX___kafka_config c WHERE c.resource_type = 'group' AND c.resource_name = grp)
      INTO queue_id, location, version, last_delivery, listed, after_seq, cursors, band_times, until, settings
      FROM __SCHEMA__.__PREFIX___kafka_queue q, LATERAL (
           SELECT s.ctid, s.version, s.last_delivery, s.deliveries, s.cursors, s.band_times,
                  NOT s.is_handed_over AND s.published_at > clock_timestamp() - interval '1 second' AS is_recent
             FROM __SCHEMA__.__PREFIX___kafka_queue_state s WHERE s.queue_id = q.id ORDER BY s.generation DESC LIMIT 1) s
     WHERE q.consumer_group = grp AND q.topic_id = topic AND q.partition_id = partition AND s.is_recent
       AND (SELECT k.log_start_seq - 1 FROM __SCHEMA__.__PREFIX___kafka_partition k WHERE k.topic_id = topic AND k.partition_id = partition) > ANY (s.cursors) IS NOT TRUE;
    IF NOT FOUND OR cardinality(listed) >= 64 OR band_times IS NOT NULL AND NOT is_worker THEN
        queue_id := NULL;
        RETURN;
    ELSIF settings ?| '{pgqueue.order,pgqueue.paused.topics,pgqueue.max.in.flight}' OR until <= clock_timestamp() THEN
        is_ordered := is_worker AND band_times IS NULL AND settings->>'pgqueue.order' = 'key' AND NOT settings ?| '{pgqueue.paused.topics,pgqueue.max.in.flight}';
        IF is_ordered IS NOT TRUE THEN
            queue_id := NULL;
            RETURN;
        END IF;
        listed := CASE WHEN until IS NULL THEN listed END;
    END IF;
    IF band_times IS NULL THEN
        -- The general path found no ready record of another priority, so only the recent time partitions are searched for one.
        IF NOT has_hidden_rows AND __SCHEMA__.__PREFIX___kafka_has_lean_dequeue_index('__SCHEMA__.__PREFIX___message') THEN
            PERFORM FROM __SCHEMA__.__PREFIX___message m
              WHERE m.topic_id = topic AND m.priority <> 5 AND m.enqueued_at BETWEEN __SCHEMA__.__PREFIX___kafka_queue_recent_start() AND statement_timestamp()
              ORDER BY m.partition_id, m.priority LIMIT 1;
        END IF;
        IF FOUND THEN
            PERFORM FROM __SCHEMA__.__PREFIX___kafka_queue_priorities(grp, topic, partition_count, NULL, __SCHEMA__.__PREFIX___kafka_queue_recent_start(), statement_timestamp());
            IF FOUND THEN
                queue_id := NULL;
                RETURN;
            END IF;
        END IF;
    END IF;
    IF listed IS NULL THEN
        RETURN;
    END IF;
    deliveries := '{}';
    locked_records := 0;
    FOREACH delivery_id IN ARRAY listed LOOP
        SELECT d.locked_until, CASE WHEN d.member_id IS NULL THEN 0 ELSE d.records END INTO until, records FROM __SCHEMA__.__PREFIX___kafka_queue_delivery d
         WHERE d.queue_id = __PREFIX___kafka_queue_fast_state.queue_id AND d.id = delivery_id;
        CONTINUE WHEN NOT FOUND;
        IF until <= clock_timestamp() THEN
            queue_id := NULL;
            RETURN;
        END IF;
        deliveries := deliveries || delivery_id;
        locked_records := locked_records + records;
    END LOOP;
END
$$;

-- step: the partitions in which the general path could find work
-- One statement replaces a kafka_queue_peek of each partition. It starts at first_partition, and is_complete unless it has stopped at
-- enough partitions for max_records. A partition has no further work once it is delivered up to its entry in last_seqs. All results
-- are NULL if the topic has no valid layout or a backlog of other priorities than 5, or if the group is not registered.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_active_partitions(grp text, topic bigint, partition_count int, first_partition int, max_records int,
    OUT partitions int[], OUT last_seqs bigint[], OUT is_complete boolean)
LANGUAGE plpgsql STABLE AS $$
DECLARE
    at     CONSTANT timestamptz := clock_timestamp();
    enough CONSTANT int := least(max_records, 30) + 2;
    seen   record;
BEGIN
    PERFORM FROM __SCHEMA__.__PREFIX___kafka_queue_priorities(grp, topic, partition_count, NULL, __SCHEMA__.__PREFIX___kafka_queue_recent_start(), 'infinity');
    IF FOUND THEN
        RETURN;
    END IF;
    SELECT coalesce(array_agg(a.partition), '{}') AS partitions, array_agg(CASE WHEN a.is_plain AND a.is_current THEN a.last_seq ELSE 9223372036854775807 END) AS last_seqs,
           bool_and(a.is_recent) IS NOT FALSE
           AND EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.consumer_group = grp AND q.topic_id = topic AND q.partition_id = -1) AS is_valid
      INTO seen
      FROM (SELECT * FROM (
            SELECT p.partition, c.is_current, greatest(c.cursors[6], k.noted_start_seq - 1) AS after_seq,
                   greatest(k.next_seq, y.end_seqs[cardinality(y.end_seqs)]) - 1 AS last_seq,
                   (y.token = (SELECT __SCHEMA__.__PREFIX___kafka_queue_token()) AND y.recent_from >= __SCHEMA__.__PREFIX___kafka_queue_recent_start() AND y.recent_from < at - interval '10 minutes'
                    AND (y.last_seqs IS NULL OR NOT EXISTS (SELECT FROM generate_series(1, 10) i WHERE y.last_seqs[i] > c.cursors[i]))) IS TRUE AS is_recent,
                   (SELECT w.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_first_waiting(c.queue_id) w) IS NULL
                   AND NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue_deliveries(c.queue_id, c.deliveries) d WHERE d.locked_until <= at)
                   AND (k.noted_start_seq - 1 > ANY (c.cursors) IS NOT TRUE
                        OR (SELECT r.seq FROM __SCHEMA__.__PREFIX___kafka_queue_retained r WHERE r.topic_id = topic AND r.partition_id = p.partition ORDER BY r.seq LIMIT 1) IS NULL) AS is_plain
              FROM (SELECT (first_partition + generate_series(0, partition_count - 1)) % partition_count AS partition) p
             CROSS JOIN LATERAL (SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_cursors(grp, topic, p.partition) OFFSET 0) c
             CROSS JOIN LATERAL __SCHEMA__.__PREFIX___kafka_log_tail(topic, p.partition, __SCHEMA__.__PREFIX___kafka_queue_recent_start(), NULL) k
              LEFT JOIN LATERAL (SELECT y.token, y.recent_from, y.end_seqs, y.last_seqs FROM __SCHEMA__.__PREFIX___kafka_queue_layout y
                                  WHERE y.topic_id = topic AND y.partition_id = p.partition OFFSET 0) y ON true
            OFFSET 0) a
             WHERE a.last_seq > a.after_seq OR NOT (a.is_recent AND a.is_plain) LIMIT enough) a;
    IF seen.is_valid THEN
        partitions := seen.partitions;
        last_seqs := seen.last_seqs;
        is_complete := cardinality(partitions) < enough;
    END IF;
END
$$;

-- step: the key of a record row
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_plain_key(flags smallint, routing_key text, kafka_key bytea)
RETURNS bytea
LANGUAGE sql STABLE AS $$
    SELECT CASE coalesce($1 & {FLAG_NULL_KEY|FLAG_BINARY_KEY}, 0) WHEN 0 THEN convert_to($2, 'UTF8') WHEN {FLAG_BINARY_KEY} THEN $3 END
$$;

-- step: whether a record row needs no decoding and has no delay
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_is_plain(compression smallint, deliver_at timestamptz, headers jsonb)
RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$
    SELECT $1 = {COMPRESSION_NONE} AND $2 IS NULL AND (jsonb_typeof($3) = 'array') IS NOT FALSE
$$;

-- step: the next rows of a partition
-- A row that is_plain is one record that needs no decoding and has no priority or delay. Older rows are missing. PostgreSQL inlines this function.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_plain_records(topic bigint, partition int, after_seq bigint, max_records int)
RETURNS TABLE (seq bigint, key bytea, value bytea, headers jsonb, is_plain boolean)
LANGUAGE sql STABLE AS $$
    SELECT m.enqueue_seq, __SCHEMA__.__PREFIX___kafka_queue_plain_key(m.kafka_flags, m.routing_key, m.kafka_key),
           CASE WHEN m.kafka_flags & {FLAG_NULL_VALUE} = {FLAG_NULL_VALUE} THEN NULL ELSE m.payload END, m.headers,
           m.priority + 0 = 5 AND __SCHEMA__.__PREFIX___kafka_queue_is_plain(m.payload_compression, m.kafka_deliver_at, m.headers)
      FROM __SCHEMA__.__PREFIX___message m
     WHERE m.topic_id = $1 AND m.partition_id = $2 AND m.enqueue_seq > $3 AND m.enqueue_seq <= $3 + $4
       AND m.enqueued_at BETWEEN __SCHEMA__.__PREFIX___kafka_queue_recent_start() AND statement_timestamp()
     ORDER BY m.enqueue_seq
$$;

-- step: delivering the records up to last_seq
-- state is a result of kafka_queue_fast_state. Returns the receipt prefix, or NULL if the queue is locked or has changed since.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_fast_take(
    grp text, topic bigint, partition int, state record, last_seq bigint, lock_time interval, member text, key_seqs bigint[], key_hashes bigint[])
RETURNS text
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    delivery_id CONSTANT bigint := greatest(state.last_delivery + 1, (date_part('epoch', clock_timestamp()) * 1e6)::bigint);
    records     CONSTANT int := last_seq - state.after_seq;
    new_cursors CONSTANT bigint[] := CASE WHEN state.is_ordered THEN array_fill(last_seq, ARRAY[10]) ELSE state.cursors[:5] || last_seq || state.cursors[7:] END;
BEGIN
    IF NOT pg_try_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key(grp, topic, partition)) THEN
        RETURN NULL;
    END IF;
    UPDATE __SCHEMA__.__PREFIX___kafka_queue_state s
       SET version = s.version + 1, generation = (s.version + 1) / 16, last_delivery = delivery_id, is_dirty = true,
           cursors = new_cursors, deliveries = state.deliveries || delivery_id
     WHERE s.ctid = state.location AND s.queue_id + 0 = state.queue_id AND s.version = state.version;
    RETURN CASE WHEN FOUND THEN __SCHEMA__.__PREFIX___kafka_queue_deliver(
        state.queue_id, delivery_id, int8multirange(int8range(state.after_seq + 1, last_seq + 1)), records, 5, 1, lock_time, member, NULL, key_seqs, key_hashes) END;
END
$$;

-- step: delivering the next records of a queue that orders by key
-- It applies if no record is waiting, and the records have different keys that are all free. Otherwise records is NULL. It is 0 if the
-- partition has no recent backlog, or if the queue is locked or has changed since kafka_queue_fast_state returned state.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_fast_take_keys(grp text, topic bigint, partition int, state record, max_records int, lock_time interval,
    OUT receipt_prefix text, OUT records int)
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    next record;
BEGIN
    IF state.deliveries IS NULL OR state.after_seq <> ANY (state.cursors) THEN
        RETURN;
    END IF;
    SELECT count(*)::int AS records, bool_and(m.is_plain) AND max(m.seq) = state.after_seq + count(*) AS is_plain,
           array_agg(m.seq) FILTER (WHERE m.has_key) AS seqs, array_agg(__SCHEMA__.__PREFIX___kafka_queue_key_hash(m.routing_key)) FILTER (WHERE m.has_key) AS hashes
      INTO next
      FROM (SELECT m.enqueue_seq AS seq, m.routing_key, coalesce(m.kafka_flags & {FLAG_NULL_KEY}, 0) = 0 AS has_key,
                   m.priority + 0 = 5 AND __SCHEMA__.__PREFIX___kafka_queue_is_plain(m.payload_compression, m.kafka_deliver_at, m.headers) AS is_plain
              FROM __SCHEMA__.__PREFIX___message m
             WHERE m.topic_id = topic AND m.partition_id = partition AND m.enqueue_seq > state.after_seq AND m.enqueue_seq <= state.after_seq + max_records
               AND m.enqueued_at BETWEEN __SCHEMA__.__PREFIX___kafka_queue_recent_start() AND statement_timestamp()
             ORDER BY m.enqueue_seq) m;
    IF NOT next.is_plain THEN
        RETURN;
    ELSIF next.records = 0 OR NOT pg_try_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key(grp, topic, partition)) THEN
        records := 0;
        RETURN;
    END IF;
    -- A delivery that state omits was settled before this statement, which therefore sees the waiting rows of its released records.
    PERFORM FROM (SELECT unnest(next.hashes) AS hash
                  UNION ALL
                  SELECT unnest(k.key_hashes) FROM __SCHEMA__.__PREFIX___kafka_queue_key k WHERE k.queue_id = state.queue_id AND k.delivery_id = ANY (state.deliveries)) busy
     HAVING count(*) = count(DISTINCT busy.hash)
        AND (SELECT w.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_first_waiting(state.queue_id) w) IS NULL;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    receipt_prefix := __SCHEMA__.__PREFIX___kafka_queue_fast_take(grp, topic, partition, state, state.after_seq + next.records, lock_time, NULL, next.seqs, next.hashes);
    records := CASE WHEN receipt_prefix IS NULL THEN 0 ELSE next.records END;
    DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_key d WHERE records > 0 AND d.ctid = ANY (ARRAY(
        SELECT k.location FROM __SCHEMA__.__PREFIX___kafka_queue_keys(state.queue_id) k WHERE k.delivery_id <= state.last_delivery AND k.delivery_id <> ALL (state.deliveries)));
END
$$;

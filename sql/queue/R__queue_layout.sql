-- Limits the time partitions that queue readers search (queues.md section 8).
--
-- The bounds must reach a query as plain parameters, so that PostgreSQL skips the other time partitions before it opens them.

-- step: the current backdate token (storage.md D15)
-- Only for a statement that reads message. Altering message, or a time partition in the plan, then invalidates the plan.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_token()
RETURNS bigint
LANGUAGE sql STABLE AS $$
    SELECT __SCHEMA__.__PREFIX___kafka_backdate_token(__SCHEMA__.__PREFIX___kafka_backdate_version('__SCHEMA__.__PREFIX___kafka_backdate_seq', NULL))
$$;

-- step: a lower bound for the enqueued_at of the rows from a seq on
-- With a priority other than 5, it holds only for the rows of that priority.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_since(layout __SCHEMA__.__PREFIX___kafka_queue_layout, seq bigint, priority int)
RETURNS timestamptz
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    SELECT coalesce(CASE WHEN $3 <> 5 AND $2 > coalesce(($1).last_seqs[$3 + 1], 0) THEN ($1).recent_from
                         ELSE ($1).times[width_bucket($2, ($1).end_seqs) + 1] END, '-infinity')
$$;

-- step: a probable upper bound for the enqueued_at of the rows up to a seq
-- A query that uses it must verify that no offset is missing.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_until(layout __SCHEMA__.__PREFIX___kafka_queue_layout, seq bigint)
RETURNS timestamptz
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    SELECT coalesce(($1).upper_times[width_bucket($2, ($1).end_seqs) + 1], 'infinity')
$$;

-- step: the start of the time partition that received rows an hour ago
-- IMMUTABLE makes it a constant of a cached plan, which then does not lock the older time partitions. Creating a time partition
-- invalidates that plan. No result may depend on the value.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_recent_start()
RETURNS timestamptz
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
    RETURN (SELECT coalesce(max(r.lower_at), '-infinity') FROM __SCHEMA__.__PREFIX___kafka_time_ranges() r WHERE r.lower_at <= now() - interval '1 hour');
END
$$;

-- step: the offsets that a queue reader can see (queues.md section 1)
-- start_seq is the log start, and end_seq follows the last offset. layout always names the log. Its other fields are NULL unless
-- they hold for every row below end_seq.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_log(topic bigint, partition int, stops_at_open boolean,
    OUT start_seq bigint, OUT end_seq bigint, OUT layout __SCHEMA__.__PREFIX___kafka_queue_layout)
LANGUAGE plpgsql STABLE AS $$
DECLARE
    stored   record;
    is_valid boolean;
BEGIN
    SELECT l AS layout, coalesce(k.log_start_seq, 1) AS start_seq, coalesce(k.next_seq, 1) AS next_seq,
           (SELECT min(x.first_seq) FROM __SCHEMA__.__PREFIX___kafka_transaction_partition x
             WHERE stops_at_open AND x.topic_id = topic AND x.partition_id = partition) AS open_seq
      INTO stored
      FROM (SELECT) one
      LEFT JOIN __SCHEMA__.__PREFIX___kafka_partition k ON k.topic_id = topic AND k.partition_id = partition
      LEFT JOIN __SCHEMA__.__PREFIX___kafka_queue_layout l ON l.topic_id = topic AND l.partition_id = partition
           AND l.recent_from < clock_timestamp() - interval '10 minutes';
    start_seq := stored.start_seq;
    layout := stored.layout;
    LOOP
        SELECT layout.token IS NULL OR layout.token = __SCHEMA__.__PREFIX___kafka_queue_token(),
               (SELECT m.enqueue_seq + 1 FROM __SCHEMA__.__PREFIX___message m
                 WHERE m.topic_id = topic AND m.partition_id = partition AND m.enqueue_seq >= start_seq
                   AND m.enqueued_at >= coalesce(layout.recent_from, '-infinity')
                 ORDER BY m.enqueue_seq DESC LIMIT 1)
          INTO is_valid, end_seq;
        EXIT WHEN is_valid;
        layout := NULL;
    END LOOP;
    end_seq := least(greatest(end_seq, stored.next_seq, layout.end_seqs[cardinality(layout.end_seqs)]), stored.open_seq);
    layout.topic_id := topic;
    layout.partition_id := partition;
END
$$;

-- step: whether the dequeue index omits priority 5
-- IMMUTABLE makes PostgreSQL evaluate it once for a cached plan, which is invalidated when the table's indexes change.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_has_lean_dequeue_index(message_table regclass)
RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$
    SELECT EXISTS (SELECT FROM pg_catalog.pg_index
                    WHERE indrelid = $1 AND indpred IS NOT NULL AND indexrelid = to_regclass('__SCHEMA__.idx___PREFIX___message_dequeue'))
$$;

-- step: the last record of each priority other than 5
-- A skip scan of the dequeue index, which costs one lookup per partition and priority that has rows.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_find_priorities(
    topic bigint, first_partition int, last_partition int, since timestamptz, until timestamptz)
RETURNS TABLE (partition_id int, priority int, last_seq bigint)
LANGUAGE sql STABLE AS $$
    WITH RECURSIVE found(partition_id, priority, last_seq) AS (
        SELECT $3, 10::smallint, 0::bigint
        UNION ALL
        SELECT m.* FROM found f CROSS JOIN LATERAL (
               SELECT m.partition_id, m.priority, m.enqueue_seq FROM __SCHEMA__.__PREFIX___message m
                WHERE m.topic_id = $1 AND m.partition_id >= $2 AND (m.partition_id, m.priority) < (f.partition_id, f.priority)
                  AND (m.priority <> 5 OR NOT __SCHEMA__.__PREFIX___kafka_has_lean_dequeue_index('__SCHEMA__.__PREFIX___message'))
                  AND m.enqueued_at >= $4 AND m.enqueued_at < $5
                ORDER BY m.partition_id DESC, m.priority DESC, m.enqueue_seq DESC LIMIT 1) m)
    SELECT f.partition_id, f.priority::int, f.last_seq FROM found f WHERE f.priority NOT IN (-1, 5, 10)
$$;

-- step: the same in all time partitions
-- token and since are those of the topic's layouts. A priority can have a second row, for the old time partitions.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_last_of_priorities(
    topic bigint, first_partition int, last_partition int, token bigint, since timestamptz, until timestamptz)
RETURNS TABLE (partition_id int, priority int, last_seq bigint)
LANGUAGE sql STABLE AS $$
    SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_find_priorities($1, $2, $3, coalesce($5, '-infinity'), $6)
    UNION ALL
    SELECT l.partition_id, p.number::int - 1, p.last_seq FROM __SCHEMA__.__PREFIX___kafka_queue_layout l, unnest(l.last_seqs) WITH ORDINALITY p(last_seq, number)
     WHERE l.topic_id = $1 AND l.partition_id BETWEEN $2 AND $3 AND l.last_seqs IS NOT NULL AND $4 IS NOT NULL AND l.token = $4 AND p.last_seq > 0
$$;

-- step: the token and the recent_from of a topic's layouts
-- Both are NULL if the layouts are missing or invalid. The subquery finds nothing; it adds the time partitions to the plan.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_horizon(topic bigint, OUT token bigint, OUT since timestamptz)
LANGUAGE plpgsql STABLE AS $$
BEGIN
    SELECT l.token, l.recent_from INTO token, since FROM __SCHEMA__.__PREFIX___kafka_queue_layout l
     WHERE l.topic_id = topic AND l.partition_id = 0 AND l.recent_from < clock_timestamp() - interval '10 minutes';
    IF FOUND THEN
        SELECT token, since INTO token, since
         WHERE token = __SCHEMA__.__PREFIX___kafka_queue_token() AND NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___message m WHERE m.enqueued_at = nullif(since, since));
    END IF;
END
$$;

-- step: the topics whose layouts need a refresh
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_stale_layouts()
RETURNS SETOF bigint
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
    never         timestamptz;
    current_token CONSTANT bigint := (SELECT __SCHEMA__.__PREFIX___kafka_queue_token() WHERE NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___message m WHERE m.enqueued_at = never));
BEGIN
    RETURN QUERY
    SELECT t.id FROM __SCHEMA__.__PREFIX___topic t
     WHERE current_token IS NOT NULL AND t.id = ANY (ARRAY(SELECT q.topic_id FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.partition_id = -1))
       AND t.kafka_deleted_at IS NULL
       AND (SELECT l.token = current_token AND l.created_at BETWEEN now() - interval '1 hour' AND now() FROM __SCHEMA__.__PREFIX___kafka_queue_layout l
             WHERE l.topic_id = t.id AND l.partition_id = t.partition_count - 1) IS NOT TRUE;
END
$$;

-- step: refreshing the layouts of a topic
-- While the backdate token is new_token, no row that this call cannot see may have an enqueued_at before horizon.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_refresh_layouts(topic bigint, new_token bigint, horizon timestamptz)
RETURNS void
LANGUAGE plpgsql VOLATILE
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
    recent    CONSTANT timestamptz := (
        SELECT coalesce(max(r.upper_at) FILTER (WHERE r.upper_at <= horizon), min(r.lower_at), '-infinity') FROM __SCHEMA__.__PREFIX___kafka_time_ranges() r);
    backdated CONSTANT bigint := coalesce(pg_sequence_last_value('__SCHEMA__.__PREFIX___kafka_backdate_seq'), 0);
BEGIN
    -- Skips a topic that is being deleted, or that another gateway is refreshing.
    PERFORM FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = topic FOR KEY SHARE SKIP LOCKED;
    IF NOT FOUND OR NOT pg_try_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key('', topic, -1)) THEN
        RETURN;
    END IF;
    DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_layout l WHERE l.topic_id = topic;
    WITH ranges AS MATERIALIZED (SELECT * FROM __SCHEMA__.__PREFIX___kafka_time_ranges() r WHERE r.upper_at <= recent)
    INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_layout
    SELECT topic, p.id, new_token, recent, now(), coalesce(old.end_seqs, '{}'), old.times || recent, coalesce(old.upper_times, '{}'),
           (SELECT ARRAY(SELECT coalesce(f.last_seqs[array_position(f.priorities, n)], 0) FROM generate_series(0, 9) n)
              FROM (SELECT array_agg(f.priority) AS priorities, array_agg(f.last_seq) AS last_seqs
                      FROM __SCHEMA__.__PREFIX___kafka_queue_find_priorities(topic, p.id, p.id, '-infinity', recent) f HAVING count(*) > 0) f),
           backdated
      FROM __SCHEMA__.__PREFIX___topic t
     CROSS JOIN LATERAL generate_series(0, t.partition_count - 1) p(id)
     -- An index scan would visit every row that retention has deleted since the last VACUUM.
     CROSS JOIN LATERAL (SELECT least(
           coalesce((SELECT k.log_start_seq FROM __SCHEMA__.__PREFIX___kafka_partition k WHERE k.topic_id = topic AND k.partition_id = p.id), 1),
           (SELECT min(r.seq) FROM __SCHEMA__.__PREFIX___kafka_queue_retained r WHERE r.topic_id = topic AND r.partition_id = p.id)) AS seq OFFSET 0) first
     CROSS JOIN LATERAL (
           SELECT array_agg(e.end_seq ORDER BY e.end_seq) AS end_seqs, array_agg(e.since ORDER BY e.end_seq) AS times,
                  array_agg(e.upper_at ORDER BY e.end_seq) AS upper_times
             FROM (SELECT last.end_seq, r.upper_at, min(r.lower_at) OVER (ORDER BY last.end_seq DESC) AS since
                     FROM ranges r CROSS JOIN LATERAL (
                          SELECT m.enqueue_seq + 1 AS end_seq FROM __SCHEMA__.__PREFIX___message m
                           WHERE m.topic_id = topic AND m.partition_id = p.id AND m.enqueue_seq >= first.seq
                             AND m.enqueued_at >= r.lower_at AND m.enqueued_at < r.upper_at
                           ORDER BY m.enqueue_seq DESC LIMIT 1) last) e) old
     WHERE t.id = topic AND (SELECT __SCHEMA__.__PREFIX___kafka_queue_token() = new_token);
END
$$;

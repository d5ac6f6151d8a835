-- The stored map from the offsets of each log to its time partitions, called its layout (storage.md D15).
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

-- step: an upper bound for the enqueued_at of the rows up to a seq
-- It does not cover the time partitions from recent_from on, so a query that omits those must verify that no offset is missing.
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

-- step: the layout of a log, if it is valid
-- At most one row. The caller's statement must read message, as for kafka_queue_token.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_log_layout(topic bigint, partition int)
RETURNS SETOF __SCHEMA__.__PREFIX___kafka_queue_layout
LANGUAGE sql STABLE AS $$
    SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_layout l
     WHERE l.topic_id = $1 AND l.partition_id = $2 AND l.token = (SELECT __SCHEMA__.__PREFIX___kafka_queue_token())
       AND l.recent_from < statement_timestamp() - interval '10 minutes' LIMIT 1
$$;

-- step: the ranges of time that can have the rows of some seqs
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_log_times(topic bigint, partition int, seqs int8range)
RETURNS TABLE (since timestamptz, until timestamptz)
LANGUAGE sql STABLE AS $$
    SELECT t.* FROM (SELECT) one LEFT JOIN LATERAL __SCHEMA__.__PREFIX___kafka_log_layout($1, $2) l ON true, LATERAL (
           VALUES (__SCHEMA__.__PREFIX___kafka_queue_since(l, lower($3), 5), least(__SCHEMA__.__PREFIX___kafka_queue_until(l, upper($3) - 1), l.recent_from)), (l.recent_from, 'infinity')) t
$$;

-- step: the start and end of a log, from its layout
-- A constant since also keeps the plan from locking older time partitions; the result then holds only if is_mapped. With a NULL since
-- it always holds. mapped_start_seq reads no row, and so misses those that SQL has deleted since the layout's refresh.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_log_span(topic bigint, partition int, since timestamptz)
RETURNS TABLE (log_start_seq bigint, mapped_start_seq bigint, next_seq bigint, compacted_records bigint, is_mapped boolean, recent_from timestamptz)
LANGUAGE sql STABLE AS $$
    SELECT CASE WHEN e.compacted_records IS NOT NULL THEN s.start_seq
                WHEN l.token IS NOT NULL AND (s.start_seq = s.next_seq OR s.start_seq >= (
                     SELECT m.enqueue_seq + 1 - __SCHEMA__.__PREFIX___kafka_row_records(m.kafka_flags, m.kafka_batch_records) FROM __SCHEMA__.__PREFIX___message m
                      WHERE m.topic_id = $1 AND m.partition_id = $2 AND m.enqueue_seq >= s.start_seq
                        AND m.enqueued_at >= __SCHEMA__.__PREFIX___kafka_queue_since(l, s.start_seq, 5) AND m.enqueued_at < __SCHEMA__.__PREFIX___kafka_queue_until(l, s.start_seq)
                      ORDER BY m.enqueue_seq LIMIT 1)) THEN s.start_seq
                ELSE (SELECT a.log_start_seq FROM __SCHEMA__.__PREFIX___kafka_log_end($1, $2) a) END,
           s.start_seq, s.next_seq, e.compacted_records, l.recent_from >= coalesce($3, '-infinity') IS TRUE, l.recent_from
      FROM (SELECT) always LEFT JOIN LATERAL __SCHEMA__.__PREFIX___kafka_log_layout($1, $2) l ON true
     CROSS JOIN LATERAL __SCHEMA__.__PREFIX___kafka_log_tail($1, $2, coalesce($3, l.recent_from), NULL) e
     CROSS JOIN LATERAL (SELECT greatest(e.noted_start_seq, CASE WHEN e.compacted_records IS NULL THEN l.start_seq END) AS start_seq,
                                greatest(e.next_seq, l.end_seqs[cardinality(l.end_seqs)]) AS next_seq) s
$$;

-- step: the same as a view
-- A view cannot call functions, so it repeats kafka_log_span. Of the backdate token it checks only the counter, and the age of the layout.
-- unnest(ARRAY(...)) lowers the row estimate, as in R__views.sql.
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___kafka_log_bounds AS
SELECT t.id AS topic_id, p.id AS partition_id, log.start_seq AS log_start_seq, e.next_seq,
       coalesce((SELECT min(x.first_seq) FROM __SCHEMA__.__PREFIX___kafka_transaction_partition x WHERE x.topic_id = t.id AND x.partition_id = p.id), e.next_seq) AS stable_seq,
       least(e.next_seq - log.start_seq, e.next_seq - 1 - (k.compacted_seq - k.compacted_keys)) AS records,
       e.noted_start_seq, k.purged_seq, l.recent_from, l.end_seqs, l.times, l.last_seqs
  FROM __SCHEMA__.__PREFIX___topic t
 CROSS JOIN LATERAL unnest(ARRAY(SELECT generate_series(0, t.partition_count - 1))) p(id)
  LEFT JOIN __SCHEMA__.__PREFIX___kafka_partition k ON k.topic_id = t.id AND k.partition_id = p.id
  LEFT JOIN LATERAL (SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_layout l WHERE l.topic_id = t.id AND l.partition_id = p.id
                        AND l.created_at BETWEEN now() - interval '2 hours' AND statement_timestamp()
                        AND l.backdated_rows = (SELECT coalesce(pg_sequence_last_value('__SCHEMA__.__PREFIX___kafka_backdate_seq'), 0)
                                                 WHERE has_sequence_privilege('__SCHEMA__.__PREFIX___kafka_backdate_seq'::regclass, 'USAGE')) LIMIT 1) l ON true
 CROSS JOIN LATERAL (
       SELECT coalesce(k.log_start_seq, 1) AS noted_start_seq, greatest(k.log_start_seq, l.start_seq, 1) AS start_seq,
              greatest(k.next_seq, 1, l.end_seqs[cardinality(l.end_seqs)], (
                  SELECT m.enqueue_seq + 1 FROM __SCHEMA__.__PREFIX___message m
                   WHERE m.topic_id = t.id AND m.partition_id = p.id AND m.enqueue_seq >= coalesce(k.log_start_seq, 1)
                     AND m.enqueued_at >= coalesce(l.recent_from, '-infinity') ORDER BY m.enqueue_seq DESC LIMIT 1)) AS next_seq OFFSET 0) e
 CROSS JOIN LATERAL (
       SELECT CASE WHEN k.compacted_seq IS NOT NULL THEN e.noted_start_seq
                   WHEN l.token IS NOT NULL AND (e.start_seq = e.next_seq OR e.start_seq >= (
                        SELECT m.enqueue_seq + 1 - CASE WHEN m.kafka_flags & {FLAG_BATCH} <> 0 THEN m.kafka_batch_records ELSE 1 END FROM __SCHEMA__.__PREFIX___message m
                         WHERE m.topic_id = t.id AND m.partition_id = p.id AND m.enqueue_seq >= e.start_seq
                           AND m.enqueued_at >= l.times[width_bucket(e.start_seq, l.end_seqs) + 1]
                           AND m.enqueued_at < coalesce(l.upper_times[width_bucket(e.start_seq, l.end_seqs) + 1], 'infinity')
                         ORDER BY m.enqueue_seq LIMIT 1)) THEN e.start_seq
                   ELSE greatest(e.noted_start_seq, coalesce((
                        SELECT m.enqueue_seq + 1 - CASE WHEN m.kafka_flags & {FLAG_BATCH} <> 0 THEN m.kafka_batch_records ELSE 1 END FROM __SCHEMA__.__PREFIX___message m
                         WHERE m.topic_id = t.id AND m.partition_id = p.id AND m.enqueue_seq >= e.noted_start_seq ORDER BY m.enqueue_seq LIMIT 1),
                        e.next_seq)) END AS start_seq OFFSET 0) log
 WHERE t.kafka_deleted_at IS NULL;

-- step: the offsets that a queue reader can see (queues.md section 1)
-- start_seq is the log start, and end_seq follows the last offset. layout always names the log. Its other fields are NULL unless
-- they hold for every row below end_seq.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_log(topic bigint, partition int, stops_at_open boolean,
    OUT start_seq bigint, OUT end_seq bigint, OUT layout __SCHEMA__.__PREFIX___kafka_queue_layout)
LANGUAGE plpgsql STABLE AS $$
DECLARE
    is_valid boolean;
BEGIN
    SELECT * INTO layout FROM __SCHEMA__.__PREFIX___kafka_queue_layout l
     WHERE l.topic_id = topic AND l.partition_id = partition AND l.recent_from < clock_timestamp() - interval '10 minutes';
    LOOP
        SELECT layout.token IS NULL OR layout.token = __SCHEMA__.__PREFIX___kafka_queue_token(), e.noted_start_seq,
               least(greatest(e.next_seq, layout.end_seqs[cardinality(layout.end_seqs)]), (
                   SELECT min(x.first_seq) FROM __SCHEMA__.__PREFIX___kafka_transaction_partition x WHERE stops_at_open AND x.topic_id = topic AND x.partition_id = partition))
          INTO is_valid, start_seq, end_seq FROM __SCHEMA__.__PREFIX___kafka_log_tail(topic, partition, layout.recent_from, NULL) e;
        EXIT WHEN is_valid;
        layout := NULL;
    END LOOP;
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
LANGUAGE plpgsql STABLE {INDEX_PLANS} AS $$
DECLARE
    never         timestamptz;
    current_token CONSTANT bigint := (SELECT __SCHEMA__.__PREFIX___kafka_queue_token() WHERE NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___message m WHERE m.enqueued_at = never));
BEGIN
    RETURN QUERY
    SELECT t.id FROM __SCHEMA__.__PREFIX___topic t
     WHERE t.kafka_deleted_at IS NULL AND coalesce((
           SELECT l.token IS DISTINCT FROM current_token OR l.created_at NOT BETWEEN now() - interval '1 hour' AND now()
             FROM __SCHEMA__.__PREFIX___kafka_queue_layout l WHERE l.topic_id = t.id AND l.partition_id = t.partition_count - 1), current_token IS NOT NULL)
     ORDER BY t.id;
END
$$;

-- step: refreshing the layouts of a topic
-- While the backdate token is new_token, no row that this call cannot see may have an enqueued_at before horizon. With another token,
-- the layouts are only deleted. The rows with seqs from end_seqs[i - 1] to end_seqs[i] are between times[i] and upper_times[i], or recent.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_refresh_layouts(topic bigint, new_token bigint, horizon timestamptz)
RETURNS void
LANGUAGE plpgsql VOLATILE {INDEX_PLANS} AS $$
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
           backdated, (SELECT e.log_start_seq FROM __SCHEMA__.__PREFIX___kafka_log_end(topic, p.id) e)
      FROM __SCHEMA__.__PREFIX___topic t
     CROSS JOIN LATERAL generate_series(0, t.partition_count - 1) p(id)
     -- An index scan would visit every row that retention has deleted since the last VACUUM.
     CROSS JOIN LATERAL (
           SELECT least(e.noted_start_seq, (
                      SELECT min(r.seq) FROM __SCHEMA__.__PREFIX___kafka_queue_retained r WHERE r.topic_id = topic AND r.partition_id = p.id)) AS seq
             FROM __SCHEMA__.__PREFIX___kafka_log_tail(topic, p.id, NULL, NULL) e OFFSET 0) first
     CROSS JOIN LATERAL (
           WITH parts AS MATERIALIZED (
               SELECT r.*, last.end_seq, (
                          SELECT m.enqueue_seq + 1 - __SCHEMA__.__PREFIX___kafka_row_records(m.kafka_flags, m.kafka_batch_records) FROM __SCHEMA__.__PREFIX___message m
                           WHERE m.topic_id = topic AND m.partition_id = p.id AND m.enqueue_seq >= first.seq
                             AND m.enqueued_at >= r.lower_at AND m.enqueued_at < r.upper_at ORDER BY m.enqueue_seq LIMIT 1) AS first_seq
                 FROM ranges r CROSS JOIN LATERAL (
                      SELECT m.enqueue_seq + 1 AS end_seq FROM __SCHEMA__.__PREFIX___message m
                       WHERE m.topic_id = topic AND m.partition_id = p.id AND m.enqueue_seq >= first.seq
                         AND m.enqueued_at >= r.lower_at AND m.enqueued_at < r.upper_at ORDER BY m.enqueue_seq DESC LIMIT 1) last)
           -- Parts overlap if a transaction was open at their boundary, or if a writer set enqueued_at.
           SELECT array_agg(e.end_seq ORDER BY e.end_seq) AS end_seqs, array_agg(e.since ORDER BY e.end_seq) AS times,
                  array_agg(e.until ORDER BY e.end_seq) AS upper_times
             FROM (SELECT a.end_seq, min(a.lower_at) OVER (ORDER BY a.end_seq DESC) AS since,
                          (SELECT max(b.upper_at) FROM parts b WHERE b.first_seq < a.end_seq) AS until FROM parts a) e) old
     WHERE t.id = topic AND (SELECT __SCHEMA__.__PREFIX___kafka_queue_token() = new_token);
END
$$;

-- The upper_times of earlier releases ignore overlaps.
DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_layout WHERE start_seq IS NULL;

-- step: locks and ends of partitions
-- Returns the partitions that are now locked. Those of a deleted topic have a partition count of 0.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_lock_partitions(
    topic_ids bigint[], partition_ids int[], lock_keys bigint[])
RETURNS TABLE (topic_id bigint, partition_id int, partition_count int, next_seq bigint,
    log_start_seq bigint, max_timestamp bigint, now_ms bigint)
LANGUAGE plpgsql VOLATILE
SET plan_cache_mode = force_generic_plan
SET enable_seqscan = off
SET enable_sort = off
AS $$
#variable_conflict use_column
DECLARE
    is_locked CONSTANT boolean[] := __SCHEMA__.__PREFIX___kafka_try_locks(topic_ids, lock_keys);
    since     CONSTANT timestamptz := (SELECT l.recent_from FROM __SCHEMA__.__PREFIX___kafka_queue_layout l WHERE l.topic_id = topic_ids[1] AND l.partition_id = partition_ids[1]);
BEGIN
    now_ms := floor(extract(epoch FROM now()) * 1000)::bigint;
    FOR topic_id, partition_id, partition_count, next_seq, log_start_seq, max_timestamp IN
        SELECT k.topic_id, k.partition_id, coalesce((SELECT t.partition_count FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = k.topic_id AND t.kafka_deleted_at IS NULL), 0),
               greatest(e.next_seq, l.end_seqs[cardinality(l.end_seqs)]), e.noted_start_seq,
               CASE WHEN since IS NULL OR l.recent_from >= since AND coalesce(e.last_seq + 1, 0) >= ALL (l.end_seqs) THEN e.max_timestamp END
          FROM (SELECT unnest(topic_ids) AS topic_id, unnest(partition_ids) AS partition_id, unnest(is_locked) AS is_locked) k
          LEFT JOIN LATERAL __SCHEMA__.__PREFIX___kafka_log_layout(k.topic_id, k.partition_id) l ON true
         CROSS JOIN LATERAL __SCHEMA__.__PREFIX___kafka_log_tail(k.topic_id, k.partition_id, since, NULL) e WHERE k.is_locked
    LOOP
        IF max_timestamp IS NULL THEN
            SELECT greatest(e.next_seq, __PREFIX___kafka_lock_partitions.next_seq), e.max_timestamp INTO next_seq, max_timestamp
              FROM __SCHEMA__.__PREFIX___kafka_log_end(__PREFIX___kafka_lock_partitions.topic_id, __PREFIX___kafka_lock_partitions.partition_id) e;
        END IF;
        RETURN NEXT;
    END LOOP;
END
$$;

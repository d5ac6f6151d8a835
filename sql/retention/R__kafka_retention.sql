-- Retention (storage.md D17): how far the start of each log moves, what is deleted then, and which time partitions go
-- as a whole. The gateway calls the parts in small transactions, so that hundreds of time partitions and thousands of
-- partitions are no long ones; pg_cron calls _apply_retention and, for the time partitions, _kafka_drop_time_partition.
--
-- No function here asks for the time: the caller says it.

-- step: what each topic keeps
-- retention_max_age_seconds and retention.ms are one fact: while they agree, the one in milliseconds is the more exact;
-- where SQL has changed the column, the column counts. in_batches: expired rows are deleted one by one. Otherwise they wait
-- until their table is dropped, which leaves no dead rows. With a limit below one interval, they wait only while that table is small.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_retention_policies()
RETURNS TABLE (topic_id bigint, topic_name text, partition_count int, max_age interval, partition_bytes bigint,
    topic_bytes bigint, topic_rows bigint, is_aggressive boolean, in_batches boolean)
LANGUAGE sql STABLE {NO_JIT} AS $$
    WITH policy AS (
        SELECT t.id, t.topic_name, t.partition_count, t.aggressive_retention,
               CASE WHEN t.retention_max_age_seconds > 0 AND config.deletes THEN
                   CASE WHEN config.retention_ms >= 0
                         AND least(greatest(config.retention_ms / 1000, 1), 2147483647) = t.retention_max_age_seconds
                        THEN least(config.retention_ms, 3155760000000) * interval '1 millisecond'
                        ELSE t.retention_max_age_seconds * interval '1 second' END END AS max_age,
               CASE WHEN config.deletes THEN config.retention_bytes END AS partition_bytes,
               nullif(t.max_total_payload_bytes, 0) AS topic_bytes, nullif(t.max_rows_per_topic, 0) AS topic_rows
          FROM __SCHEMA__.__PREFIX___topic t
         CROSS JOIN LATERAL (
               -- No greater than what can be reckoned with.
               SELECT CASE WHEN given->>'retention.ms' ~ '^[+]?[0-9]+$'
                           THEN least((given->>'retention.ms')::numeric, 999999999999999999)::bigint END AS retention_ms,
                      CASE WHEN given->>'retention.bytes' ~ '^[+]?[0-9]+$'
                           THEN least((given->>'retention.bytes')::numeric, 999999999999999999)::bigint END AS retention_bytes,
                      __SCHEMA__.__PREFIX___kafka_policy_deletes(t.kafka_config, (SELECT __SCHEMA__.__PREFIX___kafka_topic_defaults())) AS deletes
                 FROM (SELECT (SELECT __SCHEMA__.__PREFIX___kafka_topic_defaults()) || t.kafka_config AS given) configs) config
         WHERE t.kafka_deleted_at IS NULL
    ), table_age AS (
        -- How old the rows of a time partition can become: without end where a topic keeps them for ever.
        SELECT CASE WHEN NOT bool_or(max_age IS NULL) THEN max(max_age) END
               + (SELECT max(p.upper_at - p.lower_at) FROM __SCHEMA__.__PREFIX___kafka_time_partitions() p
                   WHERE isfinite(p.lower_at) AND isfinite(p.upper_at)) AS longest
          FROM policy
    ), current_tables AS MATERIALIZED (
        SELECT l.topic_ids, pg_total_relation_size(l.relation) AS bytes FROM __SCHEMA__.__PREFIX___kafka_leaf_tables() l WHERE now() <@ tstzrange(l.lower_at, l.upper_at)
    )
    SELECT id, topic_name, partition_count, max_age, partition_bytes, topic_bytes, topic_rows, aggressive_retention,
           aggressive_retention OR num_nonnulls(partition_bytes, topic_bytes, topic_rows) > 0
               OR (table_age.longest <= max_age * 1.25 OR (SELECT __SCHEMA__.__PREFIX___kafka_can_divide()) AND (max_age >= (SELECT __SCHEMA__.__PREFIX___kafka_partition_width())
                   OR max_age >= '1 hour' AND (SELECT c.bytes FROM current_tables c WHERE id = ANY (c.topic_ids) IS NOT FALSE
                                                ORDER BY c.topic_ids LIMIT 1) <= 1024 * 1024 * 1024)) IS NOT TRUE
               OR NOT can_drop.all_rows
      FROM policy, table_age,
           -- Not those of a default partition, none by a role that does not own the table, and none while DDL is suspended.
           (SELECT pg_has_role(c.relowner, 'USAGE') AND p.partdefid = 0 AND __SCHEMA__.__PREFIX___kafka_ddl_suspended_until() IS NULL AS all_rows
              FROM pg_class c JOIN pg_partitioned_table p ON p.partrelid = c.oid
             WHERE c.oid = '__SCHEMA__.__PREFIX___message'::regclass) can_drop
$$;

-- step: a fingerprint of a topic's settings
-- Includes kafka_has_segments because a conversion changes the size of the log.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_policy_fingerprint(topic bigint)
RETURNS text
LANGUAGE plpgsql STABLE {NO_JIT} AS $$
BEGIN
    RETURN (SELECT hashtextextended(ROW(t.retention_max_age_seconds, t.max_rows_per_topic, t.max_total_payload_bytes,
                       t.aggressive_retention, t.kafka_has_segments, __SCHEMA__.__PREFIX___kafka_topic_defaults() || t.kafka_config)::text, 0)
              FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = topic);
END
$$;

-- step: what is looked at together
-- Of the partitions of one topic, so many as take a moment, in order; all where the topic as a whole has a limit. rules is
-- what the next functions go by: the topic's row of _kafka_retention_policies.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_retention_steps()
RETURNS TABLE (topic_id bigint, topic_name text, first_partition int, last_partition int, rules jsonb)
LANGUAGE sql STABLE {NO_JIT} AS $$
    SELECT p.topic_id, p.topic_name, k.first, least(k.first + size.partitions, p.partition_count) - 1,
           to_jsonb(p) || jsonb_build_object('fingerprint', __SCHEMA__.__PREFIX___kafka_policy_fingerprint(p.topic_id))
      FROM __SCHEMA__.__PREFIX___kafka_retention_policies() p
     CROSS JOIN LATERAL (SELECT CASE WHEN num_nonnulls(p.topic_bytes, p.topic_rows) > 0 THEN p.partition_count
                                     -- About 500 MB of logs to measure in one statement.
                                     WHEN p.partition_bytes > 10000000 THEN greatest(500000000 / p.partition_bytes, 1)::int
                                     WHEN p.is_aggressive OR p.partition_bytes IS NOT NULL THEN 50
                                     ELSE 500 END AS partitions) size
     CROSS JOIN LATERAL generate_series(0, p.partition_count - 1, size.partitions) AS k(first)
     WHERE p.is_aggressive OR num_nonnulls(p.max_age, p.partition_bytes, p.topic_bytes, p.topic_rows) > 0
        -- DeleteRecords also ends the retention of records for queues, in a topic that no longer has a limit too.
        OR EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_partition l WHERE l.topic_id = p.topic_id AND l.purged_seq > (
               SELECT min(r.seq) FROM __SCHEMA__.__PREFIX___kafka_queue_retained r WHERE r.topic_id = l.topic_id AND r.partition_id = l.partition_id))
     ORDER BY p.topic_name, k.first
$$;

-- step: how far the registered groups are with a partition
-- The first seq that the slowest has not done, and the last that the fastest has; without groups both are NULL.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_slowest_group(topic bigint, partition int)
RETURNS TABLE (seq bigint, furthest bigint)
LANGUAGE sql STABLE AS $$
    -- A client may have committed the highest number that there is.
    SELECT least(min(greatest(o.offset_value, 0, __SCHEMA__.__PREFIX___kafka_queue_passable_seq(r.consumer_group, topic, partition))), 9223372036854775806) + 1,
           max(coalesce(o.offset_value, 0))
      FROM __SCHEMA__.__PREFIX___consumer_registration r
      LEFT JOIN __SCHEMA__.__PREFIX___consumer_offset o ON o.consumer_group = r.consumer_group
           AND o.topic_id = topic AND o.partition_id = partition
     WHERE r.topic_id = topic
$$;

-- step: partitions that may have something to delete
-- A query on a whole log opens an index of every time partition, so an idle round must not run one. These probes read only
-- the time partitions that the age limit has reached, or that have received rows, since the last round.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_retention_candidates(
    at timestamptz, rules jsonb, first_partition int, last_partition int, since timestamptz)
RETURNS SETOF int
LANGUAGE plpgsql STABLE {NO_JIT} AS $$
DECLARE
    topic   CONSTANT bigint := rules->>'topic_id';
    max_age CONSTANT interval := rules->>'max_age';
    part    record;
BEGIN
    IF coalesce(rules->>'partition_bytes', rules->>'topic_bytes', rules->>'topic_rows') IS NOT NULL THEN
        IF since = '-infinity' THEN
            RETURN QUERY SELECT generate_series(first_partition, last_partition);
            RETURN;
        END IF;
        RETURN QUERY EXECUTE format('
            SELECT k.id FROM generate_series($2, $3) AS k(id)
              LEFT JOIN __SCHEMA__.__PREFIX___kafka_partition p ON p.topic_id = $1 AND p.partition_id = k.id
             WHERE p.measured_seq IS NULL
                OR (SELECT true FROM __SCHEMA__.__PREFIX___message m
                     WHERE m.topic_id = $1 AND m.partition_id = k.id AND m.enqueue_seq >= p.measured_seq AND m.enqueued_at >= %L
                     ORDER BY m.enqueue_seq LIMIT 1)',
            coalesce((SELECT max(r.lower_at) FROM __SCHEMA__.__PREFIX___kafka_time_ranges() r WHERE r.lower_at <= since), '-infinity'))
        USING topic, first_partition, last_partition;
    END IF;
    FOR part IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_time_ranges() r
                 WHERE r.lower_at < at - max_age AND r.upper_at > since - max_age LOOP
        RETURN QUERY EXECUTE format('
            SELECT k.id FROM generate_series($2, $3) AS k(id)
              LEFT JOIN __SCHEMA__.__PREFIX___kafka_partition p ON p.topic_id = $1 AND p.partition_id = k.id
             WHERE (SELECT m.enqueued_at FROM __SCHEMA__.__PREFIX___message m
                     WHERE m.topic_id = $1 AND m.partition_id = k.id AND m.enqueue_seq >= coalesce(p.log_start_seq, 1)
                       AND m.enqueued_at >= %L AND m.enqueued_at < %L
                     ORDER BY m.enqueue_seq LIMIT 1) < $4', part.lower_at, part.upper_at)
        USING topic, first_partition, last_partition, at - max_age;
    END LOOP;
    RETURN QUERY
    SELECT k.id FROM generate_series(first_partition, last_partition) AS k(id)
      LEFT JOIN __SCHEMA__.__PREFIX___kafka_partition p ON p.topic_id = topic AND p.partition_id = k.id
     WHERE p.retention_deferred OR (rules->>'is_aggressive')::boolean AND (
           SELECT s.furthest IS NOT NULL AND s.seq > coalesce(p.log_start_seq, 1)
             FROM __SCHEMA__.__PREFIX___kafka_slowest_group(topic, k.id) s);
END
$$;

-- step: the new start and size of each log
-- The limits apply in order, each to the rows that the previous one leaves: age and group progress, retention.bytes, then the
-- topic-wide limits. All of them treat the log as ending at the first record that a transaction holds. STABLE gives every
-- measurement the same snapshot.
--
-- The stored size plus the size of the new rows is an estimate, since rows may have been deleted or changed. It only decides
-- whether to measure the whole log. A large log is measured when the estimate is a tenth over the limit, which bounds the
-- rows read per row written. stays: a row remains from retained_seq on.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_retention_plan(
    at timestamptz, floor interval, rules jsonb, first_partition int, last_partition int)
RETURNS TABLE (partition_id int, log_start_seq bigint, retained_seq bigint, stays boolean, reason text, is_deferred boolean,
    measured_seq bigint, bytes bigint, payload_bytes bigint, records bigint)
LANGUAGE plpgsql STABLE {NO_JIT}
SET plan_cache_mode = force_generic_plan
AS $$
#variable_conflict use_column
DECLARE
    topic           CONSTANT bigint := rules->>'topic_id';
    max_age         CONSTANT interval := rules->>'max_age';
    partition_bytes CONSTANT bigint := rules->>'partition_bytes';
    topic_bytes     CONSTANT bigint := rules->>'topic_bytes';
    topic_rows      CONSTANT bigint := rules->>'topic_rows';
    is_aggressive   CONSTANT boolean := rules->>'is_aggressive';
    has_limit       CONSTANT boolean := num_nonnulls(partition_bytes, topic_bytes, topic_rows) > 0;
    large_topic     CONSTANT bigint := 500000;
    large_partition CONSTANT bigint := large_topic / (rules->>'partition_count')::int;
    -- The last run with these rules has examined the earlier rows. A transaction may begin ten minutes before its rows are visible.
    since           CONSTANT timestamptz := coalesce((
        SELECT r.looked_at - interval '10 minutes' FROM __SCHEMA__.__PREFIX___kafka_retention r WHERE r.topic_id = topic AND r.rules = $3), '-infinity');
    candidates      int[] := ARRAY(
        SELECT DISTINCT __SCHEMA__.__PREFIX___kafka_retention_candidates(at, rules, first_partition, last_partition, since));
BEGIN
    IF cardinality(candidates) = 0 THEN
        RETURN;
    ELSIF num_nonnulls(topic_bytes, topic_rows) > 0 THEN
        candidates := ARRAY(SELECT generate_series(first_partition, last_partition));
    END IF;
    RETURN QUERY
    WITH hold AS MATERIALIZED (
        SELECT * FROM __SCHEMA__.__PREFIX___kafka_retention_holds(topic, at)
    ), log AS MATERIALIZED (
        SELECT k.id, e.start_seq, last.end_seq, least(last.end_seq, hold.seq) AS stable_seq
          FROM unnest(candidates) AS k(id)
         CROSS JOIN LATERAL (SELECT n.log_start_seq AS start_seq FROM __SCHEMA__.__PREFIX___kafka_log_end(topic, k.id) n OFFSET 0) e
         CROSS JOIN LATERAL (SELECT coalesce((
               SELECT m.enqueue_seq + 1 FROM __SCHEMA__.__PREFIX___message m
                WHERE m.topic_id = topic AND m.partition_id = k.id AND m.enqueue_seq >= e.start_seq
                ORDER BY m.enqueue_seq DESC LIMIT 1), e.start_seq) AS end_seq OFFSET 0) last
          LEFT JOIN hold ON hold.partition_id = k.id
    ), expired AS MATERIALIZED (
        SELECT l.*, age.seq AS by_age, greatest(l.start_seq, age.seq, (
                   -- No cut while a group is past the end of the log (STUCK_AHEAD).
                   SELECT least(s.seq, __SCHEMA__.__PREFIX___kafka_cut_by_age(topic, l.id, l.start_seq, l.stable_seq, at - floor))
                     FROM __SCHEMA__.__PREFIX___kafka_slowest_group(topic, l.id) s
                    WHERE is_aggressive AND s.seq > l.start_seq AND s.furthest < l.end_seq)) AS from_seq
          FROM log l
         CROSS JOIN LATERAL __SCHEMA__.__PREFIX___kafka_cut_by_age(topic, l.id, l.start_seq, l.stable_seq, at - max_age) AS age(seq)
    ), estimated AS MATERIALIZED (
        SELECT x.*, p.measured_seq IS NULL AS is_exact, added.records > 0 AS has_grown,
               added.bytes + coalesce(p.measured_bytes, 0) AS bytes,
               added.payload_bytes + coalesce(p.measured_payload_bytes, 0) AS payload_bytes,
               added.records + coalesce(p.measured_records, 0) AS records
          FROM expired x
          LEFT JOIN __SCHEMA__.__PREFIX___kafka_partition p ON p.topic_id = topic AND p.partition_id = x.id
               AND since > '-infinity' AND p.measured_seq > x.from_seq AND p.measured_seq <= x.stable_seq
         CROSS JOIN LATERAL __SCHEMA__.__PREFIX___kafka_measure_log(
               topic, x.id, coalesce(p.measured_seq, x.from_seq), CASE WHEN has_limit THEN x.stable_seq END) added
    ), whole AS MATERIALIZED (
        SELECT bool_or(e.has_grown) AND greatest(sum(e.payload_bytes) / topic_bytes, sum(e.records) / topic_rows)
                   > CASE WHEN sum(e.records) > large_topic THEN 1.1 ELSE 1 END AS is_due
          FROM estimated e
    ), measured AS MATERIALIZED (
        SELECT e.id, e.start_seq, e.end_seq, e.stable_seq, e.by_age, e.from_seq, e.is_exact OR m.records IS NOT NULL AS is_exact,
               coalesce(m.bytes, e.bytes) AS bytes, coalesce(m.payload_bytes, e.payload_bytes) AS payload_bytes,
               coalesce(m.records, e.records) AS records
          FROM estimated e CROSS JOIN whole
         CROSS JOIN LATERAL __SCHEMA__.__PREFIX___kafka_measure_log(topic, e.id, e.from_seq,
               CASE WHEN NOT e.is_exact AND (whole.is_due OR e.has_grown
                         AND e.bytes > partition_bytes * CASE WHEN e.records > large_partition THEN 1.1 ELSE 1 END)
                    THEN e.stable_seq END) m
    ), trimmed AS MATERIALIZED (
        SELECT m.id, m.start_seq, m.end_seq, m.stable_seq, m.by_age, m.from_seq, m.is_exact,
               coalesce(cut.seq, m.from_seq) AS kept_seq, m.bytes - freed.bytes AS bytes,
               m.payload_bytes - freed.payload_bytes AS payload_bytes, m.records - freed.records AS records
          FROM measured m
         CROSS JOIN LATERAL __SCHEMA__.__PREFIX___kafka_cut_by_bytes(topic, m.id, m.from_seq, m.stable_seq,
               CASE WHEN m.is_exact AND m.bytes > partition_bytes THEN m.bytes - partition_bytes END) AS cut(seq)
         CROSS JOIN LATERAL __SCHEMA__.__PREFIX___kafka_measure_log(topic, m.id, m.from_seq, coalesce(cut.seq, m.from_seq)) freed
    ), topic_cut AS MATERIALIZED (
        SELECT cut.*
          FROM (SELECT array_agg(t.id) AS ids, array_agg(t.kept_seq) AS from_seqs, array_agg(t.stable_seq) AS until_seqs,
                       sum(t.payload_bytes) AS payload_bytes, sum(t.records) AS records
                  FROM trimmed t HAVING bool_and(t.is_exact)) total
         CROSS JOIN LATERAL __SCHEMA__.__PREFIX___kafka_cut_by_topic_limits(topic, total.ids, total.from_seqs, total.until_seqs,
               total.payload_bytes - topic_bytes, total.records - topic_rows) cut
    )
    SELECT t.id, t.start_seq, cut.seq, cut.seq < t.end_seq,
           CASE WHEN cut.seq > t.from_seq THEN 'size' WHEN cut.seq = t.by_age THEN 'age' ELSE 'consumed by all groups' END,
           t.stable_seq < t.end_seq, CASE WHEN has_limit THEN t.stable_seq END,
           t.bytes - freed.bytes, t.payload_bytes - freed.payload_bytes, t.records - freed.records
      FROM trimmed t
      LEFT JOIN topic_cut c ON c.partition_id = t.id
     CROSS JOIN LATERAL (SELECT coalesce(c.seq, t.kept_seq) AS seq) cut
     CROSS JOIN LATERAL __SCHEMA__.__PREFIX___kafka_measure_log(topic, t.id, t.kept_seq, cut.seq) freed
     ORDER BY t.id;
END
$$;

-- step: how far the start of each log may move
-- The dry run of _kafka_move_log_starts.
DROP FUNCTION IF EXISTS __SCHEMA__.__PREFIX___kafka_retained(timestamptz, interval);
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_retained(
    at timestamptz, floor interval, rules jsonb, first_partition int, last_partition int)
RETURNS TABLE (partition_id int, log_start_seq bigint, retained_seq bigint, stays boolean, reason text)
LANGUAGE sql STABLE {NO_JIT} AS $$
    SELECT p.partition_id, p.log_start_seq, p.retained_seq, p.stays, p.reason
      FROM __SCHEMA__.__PREFIX___kafka_retention_plan(at, floor, rules, first_partition, last_partition) p
     WHERE p.retained_seq > p.log_start_seq
$$;

DROP FUNCTION IF EXISTS __SCHEMA__.__PREFIX___kafka_too_old(bigint, int, int, timestamptz, timestamptz);
DROP FUNCTION IF EXISTS __SCHEMA__.__PREFIX___kafka_too_much(timestamptz, interval, jsonb, int, int, timestamptz);

-- step: log starts move
-- Readers are told from here on. The rows may stay for a while.
DROP FUNCTION IF EXISTS __SCHEMA__.__PREFIX___kafka_move_log_starts(timestamptz, interval);
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_move_log_starts(
    at timestamptz, floor interval, rules jsonb, first_partition int, last_partition int)
RETURNS TABLE (partition_id int, log_start_seq bigint, retained_seq bigint, reason text)
LANGUAGE plpgsql VOLATILE {NO_JIT}
SET plan_cache_mode = force_generic_plan
AS $$
#variable_conflict use_column
DECLARE
    topic      CONSTANT bigint := rules->>'topic_id';
    in_batches CONSTANT boolean := rules->>'in_batches';
    is_current boolean;
    planned    record;
    allowed    bigint;
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_lock_retention(false);
    PERFORM __SCHEMA__.__PREFIX___kafka_queue_expire_retained(topic, p.id, at, at - coalesce((rules->>'max_age')::interval, interval '{DEFAULT_RETENTION_MS} milliseconds'))
       FROM generate_series(first_partition, last_partition) p(id)
      WHERE EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue_retained k WHERE k.topic_id = topic)
        AND rules->>'fingerprint' = (SELECT __SCHEMA__.__PREFIX___kafka_policy_fingerprint(topic));
    FOR planned IN SELECT p.*, p.retained_seq > p.log_start_seq AS moves
                     FROM __SCHEMA__.__PREFIX___kafka_retention_plan(at, floor, rules, first_partition, last_partition) p LOOP
        -- The policy may have changed since the round began.
        is_current := coalesce(is_current, rules->>'fingerprint' = __SCHEMA__.__PREFIX___kafka_policy_fingerprint(topic));
        IF NOT is_current THEN
            RETURN;
        ELSIF planned.moves THEN
            allowed := __SCHEMA__.__PREFIX___kafka_queue_retain(
                topic, planned.partition_id, planned.log_start_seq, planned.retained_seq, at, (rules->>'max_age')::interval, planned.reason);
            IF allowed < planned.retained_seq THEN
                planned.retained_seq := allowed;
                planned.moves := allowed > planned.log_start_seq;
                planned.stays := true;
                planned.is_deferred := true;
                planned.measured_seq := NULL;
            END IF;
        END IF;
        INSERT INTO __SCHEMA__.__PREFIX___kafka_partition AS k (topic_id, partition_id, next_seq, log_start_seq, delete_before_seq,
            retention_deferred, measured_seq, measured_bytes, measured_payload_bytes, measured_records)
        SELECT t.id, planned.partition_id, start.seq, start.seq,
               CASE WHEN planned.moves AND in_batches THEN start.seq - (NOT planned.stays)::int END,
               planned.is_deferred, planned.measured_seq, planned.bytes, planned.payload_bytes, planned.records
          FROM __SCHEMA__.__PREFIX___topic t, (SELECT CASE WHEN planned.moves THEN planned.retained_seq ELSE 1 END AS seq) start
         WHERE t.id = topic
        ON CONFLICT ON CONSTRAINT __PREFIX___kafka_partition_pkey DO UPDATE SET
            next_seq = greatest(k.next_seq, excluded.next_seq),
            log_start_seq = greatest(k.log_start_seq, excluded.log_start_seq),
            delete_before_seq = greatest(k.delete_before_seq, excluded.delete_before_seq),
            deleted_until = CASE WHEN excluded.delete_before_seq IS NULL THEN k.deleted_until END,
            retention_deferred = excluded.retention_deferred, measured_seq = excluded.measured_seq,
            measured_bytes = excluded.measured_bytes, measured_payload_bytes = excluded.measured_payload_bytes,
            measured_records = excluded.measured_records
         WHERE planned.moves OR (k.retention_deferred, k.measured_seq, k.measured_bytes)
               IS DISTINCT FROM (excluded.retention_deferred, excluded.measured_seq, excluded.measured_bytes);
        IF planned.moves THEN
            RETURN QUERY SELECT planned.partition_id, planned.log_start_seq, planned.retained_seq, planned.reason;
        END IF;
    END LOOP;
    IF last_partition = (rules->>'partition_count')::int - 1 THEN
        INSERT INTO __SCHEMA__.__PREFIX___kafka_retention AS r (topic_id, rules, looked_at)
        SELECT t.id, rules, at FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = topic
        ON CONFLICT ON CONSTRAINT __PREFIX___kafka_retention_pkey DO UPDATE SET
            rules = excluded.rules, looked_at = excluded.looked_at;
    END IF;
END
$$;

-- step: deleting expired rows and their leases
-- in_range is the condition on m.enqueued_at that selects their time partition. The arrays are passed through subqueries,
-- because the planner would otherwise estimate each element. With work_mem, the trigger's copy of the rows needs no temporary file.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_delete_rows(in_range text, ids bigint[], relations oid[], ctids tid[])
RETURNS void
LANGUAGE plpgsql VOLATILE {NO_JIT}
SET work_mem = '32MB'
SET enable_seqscan = off
AS $$
DECLARE
    leased bigint[];
    leaf   record;
BEGIN
    -- Most rows have no lease, so listing the leases in their range of IDs is cheaper than a lookup for each row.
    SELECT ARRAY(SELECT l.message_id FROM __SCHEMA__.__PREFIX___message_group_lease l WHERE l.message_id BETWEEN bounds.first AND bounds.last
                  ORDER BY l.message_id LIMIT cardinality(ids))
      INTO leased FROM (SELECT min(id) AS first, max(id) AS last FROM (SELECT unnest(ids) AS id) listed) bounds;
    IF cardinality(leased) = cardinality(ids) THEN
        leased := ids;
    ELSIF leased <> '{}' THEN
        leased := ARRAY(SELECT unnest(leased) INTERSECT SELECT unnest(ids));
    END IF;
    -- Leases before messages, as pgQueue's acknowledgement locks them.
    IF leased <> '{}' THEN
        EXECUTE format('DELETE FROM __SCHEMA__.__PREFIX___message_group_lease m WHERE m.message_id = ANY ((SELECT $1)::bigint[]) AND %s',
                       replace(in_range, 'enqueued_at', 'message_enqueued_at')) USING leased;
    END IF;
    -- The rows are below the log start, so the trigger need not save any log end offset.
    PERFORM set_config('pgqueue.ends_stay', 'on', true);
    -- A ctid is unique only within one table, and a time partition may have subpartitions.
    FOR leaf IN SELECT relations[1] AS relation, ctids WHERE relations[1] = ALL (relations)
                 UNION ALL SELECT g.relation, array_agg(g.ctid) FROM unnest(relations, ctids) AS g(relation, ctid)
                            WHERE (SELECT relations[1] <> ANY (relations)) GROUP BY g.relation LOOP
        EXECUTE format('DELETE FROM __SCHEMA__.__PREFIX___message m WHERE m.ctid = ANY ((SELECT $1)::tid[]) AND m.tableoid = $2 AND %s', in_range)
          USING leaf.ctids, leaf.relation;
    END LOOP;
    PERFORM set_config('pgqueue.ends_stay', '', true);
END
$$;

-- step: rows before the start of their log are deleted
-- One range of time after the other, until `most` are gone or a moment is over. `position` is NULL in the call that begins a round,
-- and in the result of the call that ends it. deleted_seq says how far they are gone: an index scan passes by
-- every row that was deleted since the last VACUUM, so the next one begins there.
--
-- Rounds can overlap, so each log stores the range at which its deletion continues (deleted_until). A call records progress only for
-- the logs whose delete_before_seq has not changed since it began.
--
-- What clients have deleted (asked_before_seq) joins in when a round begins, but for the highest row of a partition: pgQueue's
-- clients count on from it. The round ends by erasing that row.
DROP FUNCTION IF EXISTS __SCHEMA__.__PREFIX___kafka_delete_expired(bigint);
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_delete_expired(
    most bigint, INOUT "position" timestamptz, OUT deleted bigint)
LANGUAGE plpgsql VOLATILE {NO_JIT} AS $$
DECLARE
    enough CONSTANT timestamptz := clock_timestamp() + interval '100 milliseconds';
    bytes  bigint := 0;
    logs   __SCHEMA__.__PREFIX___kafka_partition[];
    part   record;
    gone   record;
    these  record;
BEGIN
    -- For plpgsql_check, which cannot derive the result of a dynamic statement.
    PERFORM 'PRAGMA:TYPE: gone (ctids tid[], ids bigint[], topics bigint[], partitions int[], seqs bigint[], relations oid[], sizes bigint[], bytes float8)';
    PERFORM __SCHEMA__.__PREFIX___kafka_lock_retention(false);
    deleted := 0;
    IF "position" IS NULL THEN
        -- Rows stop waiting for their time partition if the policies no longer let it be dropped in time, or if a client deletes them.
        WITH waiting AS MATERIALIZED (
            SELECT k.topic_id, k.partition_id, CASE WHEN p.in_batches THEN k.log_start_seq ELSE k.purged_seq END AS before_seq
              FROM __SCHEMA__.__PREFIX___kafka_partition k JOIN __SCHEMA__.__PREFIX___kafka_retention_policies() p USING (topic_id)
             WHERE k.delete_before_seq IS NULL AND k.deleted_seq < k.log_start_seq - 2
        )
        UPDATE __SCHEMA__.__PREFIX___kafka_partition k SET asked_before_seq = greatest(k.asked_before_seq, w.before_seq) FROM waiting w
         WHERE k.topic_id = w.topic_id AND k.partition_id = w.partition_id AND k.deleted_seq < w.before_seq - 1;
        UPDATE __SCHEMA__.__PREFIX___kafka_partition k
           SET asked_before_seq = NULL, deleted_until = NULL,
               delete_before_seq = greatest(k.delete_before_seq, least(k.asked_before_seq, coalesce(
                   (SELECT m.enqueue_seq FROM __SCHEMA__.__PREFIX___message m
                     WHERE m.topic_id = k.topic_id AND m.partition_id = k.partition_id
                       AND m.enqueue_seq > k.deleted_seq
                     ORDER BY m.enqueue_seq DESC LIMIT 1), k.asked_before_seq)))
         WHERE k.asked_before_seq IS NOT NULL;
    END IF;
    SELECT array_agg(k), min(coalesce(k.deleted_until, '-infinity')) INTO logs, "position" FROM __SCHEMA__.__PREFIX___kafka_partition k WHERE k.delete_before_seq IS NOT NULL;
    IF logs IS NOT NULL THEN
        FOR part IN SELECT r.*, format('m.enqueued_at >= %L AND m.enqueued_at < %L', r.lower_at, r.upper_at) AS rows
                      FROM __SCHEMA__.__PREFIX___kafka_time_ranges() r
                     WHERE r.upper_at > "position" LOOP
            EXECUTE format('
                SELECT array_agg(m.ctid) AS ctids, array_agg(m.id) AS ids, array_agg(m.topic_id) AS topics,
                       array_agg(m.partition_id) AS partitions, array_agg(m.enqueue_seq) AS seqs, array_agg(m.relation) AS relations,
                       array_agg(m.payload_bytes) AS sizes, sum(m.payload_bytes::float8) AS bytes
                  FROM (SELECT m.* FROM __SCHEMA__.__PREFIX___kafka_partition k
                         CROSS JOIN LATERAL (SELECT m.tableoid AS relation, m.ctid, m.id, m.topic_id, m.partition_id, m.enqueue_seq,
                                                    m.payload_bytes
                                               FROM __SCHEMA__.__PREFIX___message m
                                              WHERE m.topic_id = k.topic_id AND m.partition_id = k.partition_id
                                                AND m.enqueue_seq > k.deleted_seq AND m.enqueue_seq < k.delete_before_seq
                                                AND %s AND (NOT $2 OR NOT (SELECT r.is_retained FROM __SCHEMA__.__PREFIX___kafka_queue_retains_row(
                                                    m.topic_id, m.partition_id, m.enqueue_seq, m.kafka_flags, m.kafka_batch_records) r))
                                              ORDER BY m.enqueue_seq LIMIT $1) m
                         WHERE k.delete_before_seq IS NOT NULL LIMIT $1) m', part.rows)
               INTO gone USING most - deleted, EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue_retained);
            bytes := bytes + coalesce(gone.bytes, 0);
            IF bytes > {MAX_DELETED_BYTES} THEN
                SELECT gone.ctids[:s.n], gone.ids[:s.n], gone.topics[:s.n], gone.partitions[:s.n], gone.seqs[:s.n], gone.relations[:s.n]
                  INTO gone.ctids, gone.ids, gone.topics, gone.partitions, gone.seqs, gone.relations
                  FROM (SELECT row_number() OVER running AS n, sum(size) OVER running AS total FROM unnest(gone.sizes) size
                        WINDOW running AS (ROWS UNBOUNDED PRECEDING)) s
                 WHERE s.total >= {MAX_DELETED_BYTES} OR s.n = cardinality(gone.sizes) LIMIT 1;
            END IF;
            -- All at once, or topic by topic if a trigger or a foreign key of the database's owner keeps some.
            BEGIN
                PERFORM __SCHEMA__.__PREFIX___kafka_delete_rows(part.rows, gone.ids, gone.relations, gone.ctids) WHERE gone.ids IS NOT NULL;
            EXCEPTION WHEN raise_exception OR integrity_constraint_violation THEN
                FOR these IN SELECT g.topic, array_agg(g.id) AS ids, array_agg(g.relation) AS relations, array_agg(g.ctid) AS ctids
                               FROM unnest(gone.topics, gone.ids, gone.ctids, gone.relations) AS g(topic, id, ctid, relation)
                              GROUP BY g.topic LOOP
                    BEGIN
                        PERFORM __SCHEMA__.__PREFIX___kafka_delete_rows(part.rows, these.ids, these.relations, these.ctids);
                    EXCEPTION WHEN raise_exception OR integrity_constraint_violation THEN
                        -- The next round tries again.
                        UPDATE __SCHEMA__.__PREFIX___kafka_partition k SET delete_before_seq = NULL WHERE k.topic_id = these.topic;
                        RAISE WARNING 'retention could not delete records of the topic with ID %: %', these.topic, SQLERRM
                            USING HINT = 'Check the triggers and foreign keys that were added to the queue tables.';
                    END;
                END LOOP;
            END;
            deleted := deleted + coalesce(cardinality(gone.ids), 0);
            -- Not before something was done, however slow the server is.
            IF deleted >= most OR bytes > {MAX_DELETED_BYTES} THEN
                -- There may be more in this range. A transaction that began in it can have written after one that began in the next.
                EXECUTE format('
                    UPDATE __SCHEMA__.__PREFIX___kafka_partition k SET deleted_seq = least(done.seq, (
                           SELECT m.enqueue_seq - 1 FROM __SCHEMA__.__PREFIX___message m
                            WHERE m.topic_id = k.topic_id AND m.partition_id = k.partition_id AND m.enqueue_seq > k.deleted_seq AND m.enqueue_seq < done.seq
                              AND m.enqueued_at >= %L AND m.enqueued_at < %L AND NOT (SELECT r.is_retained FROM __SCHEMA__.__PREFIX___kafka_queue_retains_row(
                                  m.topic_id, m.partition_id, m.enqueue_seq, m.kafka_flags, m.kafka_batch_records) r)
                            ORDER BY m.enqueue_seq LIMIT 1))
                      FROM (SELECT d.topic_id, d.partition_id, max(d.seq) AS seq FROM (SELECT unnest($1), unnest($2), unnest($3)) AS d(topic_id, partition_id, seq)
                             GROUP BY d.topic_id, d.partition_id) done JOIN unnest($4) l USING (topic_id, partition_id)
                     WHERE k.topic_id = done.topic_id AND k.partition_id = done.partition_id AND k.deleted_seq < done.seq
                       AND k.delete_before_seq = l.delete_before_seq', part.upper_at, part.upper_at + interval '1 day')
                  USING gone.topics, gone.partitions, gone.seqs, logs;
                "position" := part.lower_at;
            ELSIF clock_timestamp() > enough THEN
                "position" := part.upper_at;
            ELSE
                CONTINUE;
            END IF;
            UPDATE __SCHEMA__.__PREFIX___kafka_partition k SET deleted_until = "position" FROM unnest(logs) l
             WHERE k.topic_id = l.topic_id AND k.partition_id = l.partition_id AND k.delete_before_seq = l.delete_before_seq
               AND coalesce(k.deleted_until, '-infinity') < "position";
            RETURN;
        END LOOP;
        UPDATE __SCHEMA__.__PREFIX___kafka_partition k SET deleted_seq = greatest(k.deleted_seq, k.delete_before_seq - 1), delete_before_seq = NULL, deleted_until = NULL
          FROM unnest(logs) l WHERE k.topic_id = l.topic_id AND k.partition_id = l.partition_id AND k.delete_before_seq = l.delete_before_seq;
    END IF;
    "position" := CASE WHEN NOT __SCHEMA__.__PREFIX___kafka_erase_last_rows(enough) THEN 'infinity'::timestamptz END;
END
$$;

-- step: rows of deleted topics
-- At most `most`, and no more topics than a moment allows; is_done: there are no more. The list says how far the rows of a
-- topic are gone, since an index scan passes by those that were deleted since the last VACUUM.
DROP FUNCTION IF EXISTS __SCHEMA__.__PREFIX___kafka_delete_orphans(bigint);
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_delete_orphans(most bigint, OUT deleted bigint, OUT is_done boolean)
LANGUAGE plpgsql VOLATILE {NO_JIT}
SET work_mem = '32MB'
SET plan_cache_mode = force_generic_plan
AS $$
DECLARE
    enough CONSTANT timestamptz := clock_timestamp() + interval '100 milliseconds';
    topic  record;
    last   record;
    gone   bigint;
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_lock_retention(false);
    deleted := 0;
    is_done := false;
    FOR topic IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_deleted_topic d
                  -- A listed topic may exist again, for example after its row was restored.
                  WHERE NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = d.topic_id AND t.kafka_deleted_at IS NULL)
                  ORDER BY d.topic_id LOOP
      BEGIN
        SELECT m.partition_id, m.enqueue_seq INTO last
          FROM (SELECT m.partition_id, m.enqueue_seq, row_number() OVER running AS n, sum(m.payload_bytes) OVER running AS bytes
                  FROM (SELECT m.partition_id, m.enqueue_seq, m.payload_bytes FROM __SCHEMA__.__PREFIX___message m
                         WHERE m.topic_id = topic.topic_id AND (m.partition_id, m.enqueue_seq) > (topic.partition_id, topic.deleted_seq)
                         ORDER BY m.partition_id, m.enqueue_seq LIMIT most - deleted) m
                WINDOW running AS (ORDER BY m.partition_id, m.enqueue_seq ROWS UNBOUNDED PRECEDING)) m
         WHERE m.n = most - deleted OR m.bytes >= {MAX_DELETED_BYTES} LIMIT 1;
        -- Leases before messages, as pgQueue's acknowledgement locks them.
        DELETE FROM __SCHEMA__.__PREFIX___message_group_lease l USING __SCHEMA__.__PREFIX___message m
         WHERE m.topic_id = topic.topic_id AND (m.partition_id, m.enqueue_seq) > (topic.partition_id, topic.deleted_seq)
           AND (m.partition_id, m.enqueue_seq)
               <= (coalesce(last.partition_id, 2147483647), coalesce(last.enqueue_seq, 9223372036854775807))
           AND l.message_id = m.id AND l.message_enqueued_at = m.enqueued_at;
        DELETE FROM __SCHEMA__.__PREFIX___message m
         WHERE m.topic_id = topic.topic_id AND (m.partition_id, m.enqueue_seq) > (topic.partition_id, topic.deleted_seq)
           AND (m.partition_id, m.enqueue_seq)
               <= (coalesce(last.partition_id, 2147483647), coalesce(last.enqueue_seq, 9223372036854775807));
        GET DIAGNOSTICS gone = ROW_COUNT;
        deleted := deleted + gone;
        IF last.partition_id IS NOT NULL THEN
            UPDATE __SCHEMA__.__PREFIX___kafka_deleted_topic d
               SET partition_id = last.partition_id, deleted_seq = last.enqueue_seq WHERE d.topic_id = topic.topic_id;
            RETURN;
        END IF;
        -- Gateways delete the topic's unpublished records too, but none may be running.
        DELETE FROM __SCHEMA__.__PREFIX___kafka_job j WHERE j.ctid = ANY (ARRAY(
            SELECT d.ctid FROM __SCHEMA__.__PREFIX___kafka_job d WHERE d.topic_id = topic.topic_id LIMIT most FOR UPDATE SKIP LOCKED));
        GET DIAGNOSTICS gone = ROW_COUNT;
        deleted := deleted + gone;
        DELETE FROM __SCHEMA__.__PREFIX___kafka_outbox o WHERE o.ctid = ANY (ARRAY(
            SELECT d.ctid FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c JOIN __SCHEMA__.__PREFIX___kafka_outbox d USING (transaction_id, topic_id, partition_id)
             WHERE c.topic_id = topic.topic_id LIMIT most FOR UPDATE OF d SKIP LOCKED));
        GET DIAGNOSTICS gone = ROW_COUNT;
        deleted := deleted + gone;
        IF deleted >= most THEN
            RETURN;
        END IF;
        -- It may have waited for its rows; a trigger puts it on the list then, where it is already.
        DELETE FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = topic.topic_id AND t.kafka_deleted_at IS NOT NULL;
        DELETE FROM __SCHEMA__.__PREFIX___kafka_deleted_topic d WHERE d.topic_id = topic.topic_id;
        IF clock_timestamp() > enough THEN
            RETURN;
        END IF;
      EXCEPTION WHEN raise_exception OR integrity_constraint_violation THEN
        -- A trigger or a foreign key of the database's owner keeps some. Others are not to wait for it.
        RAISE WARNING 'could not remove the records of the deleted topic with ID %: %', topic.topic_id, SQLERRM
            USING HINT = 'Check the triggers and foreign keys that were added to the queue tables.';
      END;
    END LOOP;
    is_done := true;
END
$$;

-- step: all that waits for nobody
-- Not the time partitions: who calls this may keep the transaction open, and with it the lock on message.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_apply_retention(at timestamptz)
RETURNS void
LANGUAGE plpgsql VOLATILE
SET datestyle = ISO
AS $$
DECLARE
    most       CONSTANT bigint := 250000;
    enough     CONSTANT timestamptz := clock_timestamp() + interval '10 seconds';
    compacted  bigint;
    "partition" int;
    deleted    bigint := 0;
    part       bigint;
    is_done    boolean;
    "position" timestamptz;
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_lock_retention(true);
    PERFORM __SCHEMA__.__PREFIX___kafka_sync_effective_ages();
    PERFORM __SCHEMA__.__PREFIX___kafka_advance_workers();
    PERFORM m.* FROM __SCHEMA__.__PREFIX___kafka_retention_steps() s CROSS JOIN LATERAL
        __SCHEMA__.__PREFIX___kafka_move_log_starts(at, interval '2 minutes', s.rules, s.first_partition, s.last_partition) m;
    PERFORM __SCHEMA__.__PREFIX___kafka_release_pinned_rows(at, 0, false);
    LOOP
        -- A call lists this many rows before it applies its byte limit, and the next call lists the rest again.
        SELECT d."position", d.deleted INTO "position", part FROM __SCHEMA__.__PREFIX___kafka_delete_expired(least(most - deleted, 10000), "position") d;
        deleted := deleted + part;
        EXIT WHEN "position" IS NULL OR deleted >= most;
    END LOOP;
    deleted := 0;
    LOOP
        SELECT d.deleted, d.is_done INTO part, is_done FROM __SCHEMA__.__PREFIX___kafka_delete_orphans(most - deleted) d;
        deleted := deleted + part;
        EXIT WHEN is_done OR deleted >= most;
    END LOOP;
    FOR compacted IN SELECT topic_id FROM __SCHEMA__.__PREFIX___kafka_compacted_topics() LOOP
        "partition" := NULL;
        LOOP
            BEGIN
                SELECT c."position" INTO "partition"
                  FROM __SCHEMA__.__PREFIX___kafka_compact(at, interval '2 minutes', compacted, "partition") c;
            EXCEPTION WHEN raise_exception OR integrity_constraint_violation THEN
                RAISE WARNING 'could not compact the topic with ID %: %', compacted, SQLERRM
                    USING HINT = 'Check the triggers and foreign keys that were added to the queue tables.';
                EXIT;
            END;
            EXIT WHEN "partition" IS NULL OR clock_timestamp() > enough;
        END LOOP;
    END LOOP;
    PERFORM __SCHEMA__.__PREFIX___kafka_forget_compaction(most);
END
$$;

-- step: what DataHub and pg_cron call
-- Where DataHub's own set-up has made a function of this name, it stays.
DO $$
BEGIN
    IF to_regprocedure('__SCHEMA__.__PREFIX___apply_retention()') IS NULL THEN
        CREATE FUNCTION __SCHEMA__.__PREFIX___apply_retention() RETURNS void LANGUAGE sql VOLATILE AS $body$
            SELECT __SCHEMA__.__PREFIX___kafka_apply_retention(now())
        $body$;
    END IF;
END
$$;

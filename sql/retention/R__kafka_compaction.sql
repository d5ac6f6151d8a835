-- Compaction (storage.md D18): of the records with the same key the newest stays. Each one is looked at once, and what is
-- superseded by it is found by its key, so that a round costs what is new and not what is there.
--
-- No function here asks for the time: the caller says it.

-- step: the lock between retention runs
-- A run in one transaction would deadlock with the short transactions of another run, so it excludes them. They take the lock before
-- any row lock.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_lock_retention(is_whole_run boolean)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    key CONSTANT bigint := __SCHEMA__.__PREFIX___kafka_queue_lock_key('', 0, -4);
BEGIN
    IF is_whole_run THEN
        PERFORM pg_advisory_xact_lock(key);
    ELSE
        PERFORM pg_advisory_xact_lock_shared(key);
    END IF;
END
$$;

-- step: which topics are compacted
-- min_lag and tombstones_live are min.compaction.lag.ms and delete.retention.ms. What SQL has set and is no such number counts
-- as Kafka's default. A topic that was stored as batches joins in when they are rows.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_compacted_topics()
RETURNS TABLE (topic_id bigint, partition_count int, min_lag interval, tombstones_live interval)
LANGUAGE sql STABLE {NO_JIT} AS $$
    SELECT t.id, t.partition_count,
           CASE WHEN config->>'min.compaction.lag.ms' ~ '^[+]?[0-9]+$'
                THEN least((config->>'min.compaction.lag.ms')::numeric, 3155760000000)::bigint ELSE {DEFAULT_MIN_COMPACTION_LAG_MS} END * interval '1 millisecond',
           CASE WHEN config->>'delete.retention.ms' ~ '^[+]?[0-9]+$'
                THEN least((config->>'delete.retention.ms')::numeric, 3155760000000)::bigint ELSE {DEFAULT_DELETE_RETENTION_MS} END * interval '1 millisecond'
      FROM __SCHEMA__.__PREFIX___kafka_topic_defaults() defaults
     CROSS JOIN __SCHEMA__.__PREFIX___topic t
     CROSS JOIN LATERAL (SELECT defaults || t.kafka_config) AS c(config)
     WHERE t.kafka_deleted_at IS NULL AND config->>'cleanup.policy' LIKE '%compact%' AND NOT t.kafka_has_segments
     ORDER BY t.id
$$;

-- step: what tells keys apart
-- A key that is no text has its bytes in routing_key as hexadecimal digits, which may be another record's text. Records
-- without a key count as those of one more key.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_key_hash(routing_key text, kafka_key bytea, kafka_flags smallint)
RETURNS bigint
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    SELECT hashtextextended(routing_key, CASE WHEN kafka_flags & {FLAG_NULL_KEY} = {FLAG_NULL_KEY} THEN 2 WHEN kafka_key IS NOT NULL THEN 1 ELSE 0 END)
$$;

-- step: superseded rows go
-- Those at seqs and enqueued, if their key is that of the rows at by_seqs and by_enqueued, or if these are NULL. Returns how
-- many. By index look-ups, whatever the statistics of a new table say.
--
-- The last batch of an idempotent producer says which sequence comes next. So its last row stays for
-- producer.id.expiration.ms, with nothing in it and with the priority that no reader asks for.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_remove_superseded(
    topic bigint, partition int, seqs bigint[], enqueued timestamptz[], by_seqs bigint[], by_enqueued timestamptz[])
RETURNS bigint
LANGUAGE plpgsql VOLATILE {INDEX_SCANS}
SET work_mem = '32MB'
SET enable_hashjoin = off
SET enable_mergejoin = off
AS $$
DECLARE
    gone record;
BEGIN
    SELECT array_agg(old.id) AS ids, array_agg(old.enqueue_seq) FILTER (WHERE NOT old.is_last) AS seqs,
           array_agg(old.enqueue_seq) FILTER (WHERE old.is_last) AS last_seqs,
           min(old.enqueued_at) AS first_at, max(old.enqueued_at) AS last_at
      INTO gone
      FROM unnest(seqs, enqueued, by_seqs, by_enqueued) AS k(seq, enqueued_at, by_seq, by_enqueued_at)
     CROSS JOIN LATERAL (
           SELECT m.id, m.enqueue_seq, m.enqueued_at, m.routing_key, m.kafka_key,
                  m.kafka_producer_id IS NOT NULL AND NOT EXISTS (
                      SELECT FROM __SCHEMA__.__PREFIX___message later
                       WHERE later.topic_id = topic AND later.partition_id = partition
                         AND later.kafka_producer_id = m.kafka_producer_id AND later.enqueue_seq > m.enqueue_seq) AS is_last
             FROM __SCHEMA__.__PREFIX___message m
            WHERE m.topic_id = topic AND m.partition_id = partition
              AND m.enqueue_seq = k.seq AND m.enqueued_at = k.enqueued_at AND m.priority >= 0
            OFFSET 0) old
     WHERE k.by_seq IS NULL OR EXISTS (
           SELECT FROM __SCHEMA__.__PREFIX___message newer
            WHERE newer.topic_id = topic AND newer.partition_id = partition
              AND newer.enqueue_seq = k.by_seq AND newer.enqueued_at = k.by_enqueued_at
              AND newer.routing_key = old.routing_key AND newer.kafka_key IS NOT DISTINCT FROM old.kafka_key);
    IF gone.ids IS NULL THEN
        RETURN 0;
    END IF;
    -- Leases before messages, as pgQueue's acknowledgement locks them.
    DELETE FROM __SCHEMA__.__PREFIX___message_group_lease l
     WHERE l.message_id = ANY (gone.ids) AND l.message_enqueued_at BETWEEN gone.first_at AND gone.last_at;
    UPDATE __SCHEMA__.__PREFIX___message m
       SET priority = -1, routing_key = '', kafka_key = NULL, payload = '', headers = NULL
     WHERE m.topic_id = topic AND m.partition_id = partition AND m.enqueue_seq = ANY (gone.last_seqs)
       AND m.enqueued_at BETWEEN gone.first_at AND gone.last_at;
    DELETE FROM __SCHEMA__.__PREFIX___message m
     WHERE m.topic_id = topic AND m.partition_id = partition AND m.enqueue_seq = ANY (gone.seqs)
       AND m.enqueued_at BETWEEN gone.first_at AND gone.last_at;
    RETURN cardinality(gone.ids);
END
$$;

-- step: the next records of a log
-- The `most` next ones that were enqueued from `since` on and before `until`. is_done: there are no more.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_compact_records(
    topic bigint, partition int, at timestamptz, since timestamptz, until timestamptz, most int,
    OUT deleted bigint, OUT is_done boolean)
LANGUAGE plpgsql VOLATILE {NO_JIT}
SET enable_seqscan = off
AS $$
DECLARE
    done bigint;
    next record;
    old  record;
BEGIN
    SELECT k.compacted_seq INTO done FROM __SCHEMA__.__PREFIX___kafka_partition k
     WHERE k.topic_id = topic AND k.partition_id = partition FOR NO KEY UPDATE;
    -- With `since` as a constant the time partitions before it are not opened.
    EXECUTE format('
        WITH next AS MATERIALIZED (
            SELECT m.enqueue_seq AS seq, m.enqueued_at, coalesce(m.kafka_flags, 0) & {FLAG_NULL_KEY|FLAG_NULL_VALUE} <> 0 AS is_tombstone,
                   __SCHEMA__.__PREFIX___kafka_key_hash(m.routing_key, m.kafka_key, m.kafka_flags) AS hash
              FROM __SCHEMA__.__PREFIX___message m
             WHERE m.topic_id = $1 AND m.partition_id = $2 AND m.enqueue_seq > $3 AND m.enqueued_at >= %L
               AND m.enqueue_seq < coalesce(__SCHEMA__.__PREFIX___kafka_first_open($1, $2), 9223372036854775807)
               AND m.priority >= 0
             ORDER BY m.enqueue_seq LIMIT $4
        ), ripe AS (
            SELECT *, first_value(seq) OVER of_key AS by_seq, first_value(enqueued_at) OVER of_key AS by_enqueued_at
              FROM next WHERE seq < coalesce((SELECT min(seq) FROM next WHERE enqueued_at >= $5), 9223372036854775807)
            WINDOW of_key AS (PARTITION BY hash ORDER BY seq DESC)
        )
        SELECT count(*) AS records, max(seq) AS last_seq,
               array_agg(seq) FILTER (WHERE seq < by_seq) AS seqs,
               array_agg(enqueued_at) FILTER (WHERE seq < by_seq) AS enqueued,
               array_agg(by_seq) FILTER (WHERE seq < by_seq) AS by_seqs,
               array_agg(by_enqueued_at) FILTER (WHERE seq < by_seq) AS by_enqueued,
               array_agg(hash) FILTER (WHERE seq = by_seq) AS new_hashes,
               array_agg(seq) FILTER (WHERE seq = by_seq) AS new_seqs,
               array_agg(enqueued_at) FILTER (WHERE seq = by_seq) AS new_enqueued,
               array_agg(is_tombstone) FILTER (WHERE seq = by_seq) AS new_tombstones
          FROM ripe', since)
      INTO next USING topic, partition, coalesce(done, 0), most, until;
    deleted := 0;
    is_done := next.records < most;
    IF next.records = 0 THEN
        RETURN;
    END IF;
    -- Those of the same keys that were looked at before.
    SELECT array_agg(k.enqueue_seq) AS seqs, array_agg(k.enqueued_at) AS enqueued,
           array_agg(n.seq) AS by_seqs, array_agg(n.enqueued_at) AS by_enqueued
      INTO old
      FROM unnest(next.new_hashes, next.new_seqs, next.new_enqueued) AS n(hash, seq, enqueued_at)
     CROSS JOIN LATERAL (SELECT * FROM __SCHEMA__.__PREFIX___kafka_compacted_key k
                          WHERE k.topic_id = topic AND k.partition_id = partition AND k.key_hash = n.hash OFFSET 0) k;
    deleted := __SCHEMA__.__PREFIX___kafka_remove_superseded(topic, partition, next.seqs || old.seqs,
        next.enqueued || old.enqueued, next.by_seqs || old.by_seqs, next.by_enqueued || old.by_enqueued);
    INSERT INTO __SCHEMA__.__PREFIX___kafka_compacted_key
           (topic_id, partition_id, key_hash, enqueue_seq, enqueued_at, tombstone_at)
    SELECT topic, partition, n.hash, n.seq, n.enqueued_at, CASE WHEN n.is_tombstone THEN at END
      FROM unnest(next.new_hashes, next.new_seqs, next.new_enqueued, next.new_tombstones)
           AS n(hash, seq, enqueued_at, is_tombstone)
    ON CONFLICT (topic_id, partition_id, key_hash) DO UPDATE SET
        enqueue_seq = excluded.enqueue_seq, enqueued_at = excluded.enqueued_at, tombstone_at = excluded.tombstone_at;
    INSERT INTO __SCHEMA__.__PREFIX___kafka_partition AS p (topic_id, partition_id, compacted_seq, compacted_keys)
    VALUES (topic, partition, next.last_seq, cardinality(next.new_seqs) - coalesce(cardinality(old.seqs), 0))
    ON CONFLICT (topic_id, partition_id) DO UPDATE SET
        compacted_seq = excluded.compacted_seq, compacted_keys = p.compacted_keys + excluded.compacted_keys;
END
$$;

-- step: nulls that have been told for long enough
-- Of at most 5,000 keys, which is more than a topic has partitions: the last record of a log stays, since readers wait for
-- the end. Returns how many. A sink that missed a tombstone would keep its row, so unread ones are retained.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_delete_tombstones(topic bigint, before timestamptz)
RETURNS bigint
LANGUAGE plpgsql VOLATILE {NO_JIT}
SET plan_cache_mode = force_generic_plan
AS $$
DECLARE
    old     record;
    deleted bigint := 0;
    unread  jsonb;
BEGIN
    IF has_table_privilege('__SCHEMA__.__PREFIX___kafka_connector'::regclass, 'SELECT') THEN
        SELECT jsonb_object_agg(s.partition_id, s.seq) INTO unread
          FROM (SELECT o.partition_id, min(o.offset_value) + 1 AS seq
                  FROM __SCHEMA__.__PREFIX___kafka_connector c JOIN __SCHEMA__.__PREFIX___consumer_offset o ON o.consumer_group = c.name AND o.topic_id = $1
                 WHERE c.topic_id = $1 GROUP BY o.partition_id) s;
    END IF;
    FOR old IN
        SELECT k.partition_id, array_agg(k.key_hash) AS hashes, array_agg(k.enqueue_seq) AS seqs, array_agg(k.enqueued_at) AS enqueued
          FROM (SELECT * FROM __SCHEMA__.__PREFIX___kafka_compacted_key k
                 WHERE k.topic_id = topic AND k.tombstone_at < before AND k.enqueue_seq >= (unread->k.partition_id::text)::bigint IS NOT TRUE
                 ORDER BY k.tombstone_at LIMIT 5000) k
         WHERE EXISTS (SELECT FROM __SCHEMA__.__PREFIX___message later
                        WHERE later.topic_id = topic AND later.partition_id = k.partition_id
                          AND later.enqueue_seq > k.enqueue_seq AND later.priority >= 0)
         GROUP BY k.partition_id ORDER BY k.partition_id LOOP
        UPDATE __SCHEMA__.__PREFIX___kafka_partition k SET compacted_keys = k.compacted_keys - cardinality(old.hashes)
         WHERE k.topic_id = topic AND k.partition_id = old.partition_id;
        PERFORM __SCHEMA__.__PREFIX___kafka_remove_superseded(topic, old.partition_id, old.seqs, old.enqueued, NULL, NULL);
        DELETE FROM __SCHEMA__.__PREFIX___kafka_compacted_key k
         WHERE k.topic_id = topic AND k.partition_id = old.partition_id AND k.key_hash = ANY (old.hashes);
        deleted := deleted + cardinality(old.hashes);
    END LOOP;
    RETURN deleted;
END
$$;

-- step: what is left over
-- Keys whose records retention has taken, and rows that stayed for the sake of a producer: emptied ones, and what was aborted.
-- Once a day: all keys of the topic are read.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_sweep_compacted(topic bigint, before timestamptz)
RETURNS void
LANGUAGE sql VOLATILE {NO_JIT}
SET work_mem = '32MB'
AS $$
    WITH gone AS (
        DELETE FROM __SCHEMA__.__PREFIX___kafka_compacted_key k USING __SCHEMA__.__PREFIX___kafka_partition p
         WHERE k.topic_id = topic AND p.topic_id = topic AND p.partition_id = k.partition_id AND k.enqueue_seq < p.log_start_seq
        RETURNING k.partition_id
    ), of_partition AS (
        SELECT p.partition_id, gone.keys FROM (SELECT partition_id, count(*) AS keys FROM gone GROUP BY partition_id) gone
          JOIN __SCHEMA__.__PREFIX___kafka_partition p ON p.topic_id = topic AND p.partition_id = gone.partition_id
         ORDER BY p.partition_id FOR NO KEY UPDATE OF p
    )
    UPDATE __SCHEMA__.__PREFIX___kafka_partition p SET compacted_keys = p.compacted_keys - of_partition.keys
      FROM of_partition WHERE p.topic_id = topic AND p.partition_id = of_partition.partition_id;
    DELETE FROM __SCHEMA__.__PREFIX___message m
     WHERE m.topic_id = topic AND m.priority = -1 AND (m.payload = '' OR m.kafka_flags & {FLAG_BATCH|FLAG_ABORTED} = {FLAG_BATCH|FLAG_ABORTED}) AND m.enqueued_at < before
       AND m.partition_id IN (SELECT p.partition_id FROM __SCHEMA__.__PREFIX___kafka_partition p WHERE p.topic_id = topic)
       -- pgQueue's clients count on from the last row.
       AND EXISTS (SELECT FROM __SCHEMA__.__PREFIX___message later
                    WHERE later.topic_id = m.topic_id AND later.partition_id = m.partition_id
                      AND later.enqueue_seq > m.enqueue_seq);
$$;

-- step: one topic
-- Its partitions from `position` on (NULL: from the first), until a moment is over; position is then where to go on, or NULL
-- when all is done. `floor`: nothing goes earlier than this after it was written, so that a producer that sends a batch again
-- is still recognised.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_compact(
    at timestamptz, floor interval, topic bigint, INOUT "position" int, OUT deleted bigint)
LANGUAGE plpgsql VOLATILE {NO_JIT} AS $$
DECLARE
    enough  CONSTANT timestamptz := clock_timestamp() + interval '100 milliseconds';
    rule    record;
    state   record;
    since   timestamptz;
    until   timestamptz;
    waiting int[];
    part    int;
    step    record;
    more    bigint;
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_lock_retention(false);
    deleted := 0;
    SELECT * INTO rule FROM __SCHEMA__.__PREFIX___kafka_compacted_topics() c WHERE c.topic_id = topic;
    IF NOT FOUND THEN
        "position" := NULL;
        RETURN;
    END IF;
    INSERT INTO __SCHEMA__.__PREFIX___kafka_compaction (topic_id, swept_at) VALUES (topic, at) ON CONFLICT DO NOTHING;
    SELECT * INTO state FROM __SCHEMA__.__PREFIX___kafka_compaction c WHERE c.topic_id = topic;
    -- What was remembered of its keys is being deleted, since it was not compacted for a while: then all begins anew.
    IF state.swept_at = '-infinity' THEN
        "position" := NULL;
        RETURN;
    END IF;
    -- A transaction may have begun so long before its rows are to be seen; one of a Kafka producer has 15 minutes.
    since := state.compacted_at - interval '30 minutes';
    until := at - greatest(rule.min_lag, floor);
    EXECUTE format('
        SELECT array_agg(k.id ORDER BY k.id) FROM generate_series($2, $3) AS k(id)
          LEFT JOIN __SCHEMA__.__PREFIX___kafka_partition p ON p.topic_id = $1 AND p.partition_id = k.id
         WHERE (SELECT m.enqueued_at FROM __SCHEMA__.__PREFIX___message m
                 WHERE m.topic_id = $1 AND m.partition_id = k.id AND m.enqueue_seq > coalesce(p.compacted_seq, 0)
                   AND m.enqueued_at >= %L AND m.priority >= 0
                 ORDER BY m.enqueue_seq LIMIT 1) < $4', since)
       INTO waiting USING topic, coalesce("position", 0), rule.partition_count - 1, until;
    FOREACH part IN ARRAY coalesce(waiting, '{}') LOOP
        LOOP
            SELECT * INTO step FROM __SCHEMA__.__PREFIX___kafka_compact_records(topic, part, at, since, until, 5000);
            deleted := deleted + step.deleted;
            IF clock_timestamp() > enough THEN
                "position" := part;
                RETURN;
            END IF;
            EXIT WHEN step.is_done;
        END LOOP;
    END LOOP;
    more := __SCHEMA__.__PREFIX___kafka_delete_tombstones(topic, at - rule.tombstones_live);
    deleted := deleted + more;
    IF more > 0 THEN
        "position" := rule.partition_count;
        RETURN;
    END IF;
    IF state.swept_at < at - interval '1 day' THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_sweep_compacted(topic, at - __SCHEMA__.__PREFIX___kafka_producer_expiration());
        UPDATE __SCHEMA__.__PREFIX___kafka_compaction c SET swept_at = at WHERE c.topic_id = topic;
    END IF;
    -- What is part of an open transaction is looked at when that has ended.
    UPDATE __SCHEMA__.__PREFIX___kafka_compaction c
       SET compacted_at = least(until, (
           SELECT min(t.started_at) FROM __SCHEMA__.__PREFIX___kafka_transaction t WHERE t.state = 'Ongoing'))
     WHERE c.topic_id = topic;
    "position" := NULL;
END
$$;

-- step: topics that are compacted no more, or gone
-- What was remembered of at most `most` keys is deleted; returns how many.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_forget_compaction(most bigint)
RETURNS bigint
LANGUAGE plpgsql VOLATILE {NO_JIT}
SET plan_cache_mode = force_generic_plan
AS $$
DECLARE
    old     bigint;
    deleted bigint;
BEGIN
    FOR old IN SELECT c.topic_id FROM __SCHEMA__.__PREFIX___kafka_compaction c
                WHERE c.swept_at = '-infinity'
                   OR NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_compacted_topics() t WHERE t.topic_id = c.topic_id)
                ORDER BY c.topic_id LOOP
        PERFORM __SCHEMA__.__PREFIX___kafka_lock_retention(false);
        UPDATE __SCHEMA__.__PREFIX___kafka_compaction c SET swept_at = '-infinity'
         WHERE c.topic_id = old AND c.swept_at > '-infinity';
        DELETE FROM __SCHEMA__.__PREFIX___kafka_compacted_key k
         WHERE k.ctid = ANY (ARRAY(SELECT f.ctid FROM __SCHEMA__.__PREFIX___kafka_compacted_key f WHERE f.topic_id = old LIMIT most));
        GET DIAGNOSTICS deleted = ROW_COUNT;
        IF deleted > 0 THEN
            RETURN deleted;
        END IF;
        UPDATE __SCHEMA__.__PREFIX___kafka_partition k SET compacted_seq = 0, compacted_keys = 0
         WHERE k.topic_id = old AND k.compacted_seq > 0;
        DELETE FROM __SCHEMA__.__PREFIX___kafka_compaction c WHERE c.topic_id = old;
    END LOOP;
    RETURN 0;
END
$$;

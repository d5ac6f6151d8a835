-- Keeps delayed and unfinished records when the log start passes them, and counts those that it does not keep (queues.md section 7).

-- step: the groups that read a partition as a queue
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_readers(topic bigint, partition int)
RETURNS TABLE (consumer_group text, owner_id bigint, queue_id bigint, is_current boolean, cursors bigint[], committed bigint, deliveries bigint[])
LANGUAGE sql STABLE AS $$
    SELECT g.consumer_group, g.id, c.*
      FROM (SELECT DISTINCT ON (q.consumer_group) q.consumer_group, q.id FROM __SCHEMA__.__PREFIX___kafka_queue q
             WHERE q.topic_id = $1 AND q.partition_id IN (-1, $2) ORDER BY q.consumer_group, q.partition_id) g
     CROSS JOIN LATERAL (SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_cursors(g.consumer_group, $1, $2) OFFSET 0) c
$$;

-- step: locking the queues that have unfinished records before an offset
-- Returns their groups, or NULL if a worker's transaction holds one of the locks for too long. A transaction that has asked for more than
-- 500 locks skips partitions at random, so that it does not fill the lock table and each of them still gets its turn.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_lock_unfinished(topic bigint, partition int, before_seq bigint)
RETURNS text[]
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    reader    record;
    locked    text[] := '{}';
    requested int := coalesce(nullif(current_setting('pgqueue.retention_locks', true), ''), '0');
    is_skipped CONSTANT boolean := random() * requested > 500;
BEGIN
    FOR reader IN SELECT r.consumer_group, r.queue_id, r.is_current FROM __SCHEMA__.__PREFIX___kafka_queue_readers(topic, partition) r
                   WHERE before_seq IS NULL OR r.committed < before_seq - 1 LOOP
        requested := set_config('pgqueue.retention_locks', (requested + 1)::text, true);
        IF is_skipped OR NOT __SCHEMA__.__PREFIX___kafka_wait_for_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key(reader.consumer_group, topic, partition)) THEN
            RETURN NULL;
        ELSIF reader.is_current THEN
            PERFORM __SCHEMA__.__PREFIX___kafka_queue_touch(reader.queue_id);
        END IF;
        locked := locked || reader.consumer_group;
    END LOOP;
    RETURN locked;
END
$$;

-- step: the records of a set that are in flight, or waiting with a due time after due_after
-- A NULL due_after selects every waiting record. With spares_blocked, a record that waits for its key has the due time of the record
-- that holds the key. One statement, so that it misses no record that is released meanwhile.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_needed(
    topic bigint, partition int, seqs int8multirange, at timestamptz, due_after timestamptz, spares_blocked boolean)
RETURNS TABLE (seqs int8multirange, needed_at timestamptz)
LANGUAGE sql STABLE AS $$
    SELECT n.* FROM __SCHEMA__.__PREFIX___kafka_queue_readers($1, $2) r CROSS JOIN LATERAL (
           SELECT u.seqs, $4 FROM __SCHEMA__.__PREFIX___kafka_queue_deliveries(r.queue_id, r.deliveries) d, __SCHEMA__.__PREFIX___kafka_queue_unsettled(d) u WHERE u.seqs && $3
           UNION ALL
           SELECT w.seqs, coalesce(w.due_at, $4)
             FROM (SELECT w.seqs, CASE WHEN isfinite(w.due_at) THEN w.due_at WHEN $6 THEN coalesce(
                              (SELECT nullif(h.due_at, 'infinity') FROM __SCHEMA__.__PREFIX___kafka_queue_key_head(r.queue_id, w.key_hash) h),
                              (SELECT $4 FROM __SCHEMA__.__PREFIX___kafka_queue_deliveries(r.queue_id, r.deliveries) d LIMIT 1),
                              (SELECT to_timestamp(s.last_delivery / 1e6) FROM __SCHEMA__.__PREFIX___kafka_queue_current(r.queue_id) s)) END AS due_at
                     FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.queue_id = r.queue_id AND w.first_seq < upper($3) AND range_merge(w.seqs) && $3 OFFSET 0) w
            WHERE $5 IS NULL OR w.due_at > $5) n
$$;

-- step: counting the unfinished records that retention removes
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_count_expired(owner_id bigint, partition int, records bigint)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    named record;
BEGIN
    SELECT q.consumer_group, t.topic_name INTO named FROM __SCHEMA__.__PREFIX___kafka_queue q JOIN __SCHEMA__.__PREFIX___topic t ON t.id = q.topic_id WHERE q.id = $1 AND $3 > 0;
    IF FOUND THEN
        INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_count AS c VALUES ($1, 'expired', __SCHEMA__.__PREFIX___kafka_queue_count_slot(), $3)
        ON CONFLICT ON CONSTRAINT __PREFIX___kafka_queue_count_pkey DO UPDATE SET records = c.records + excluded.records;
        RAISE WARNING 'retention removed % records of partition % of topic "%" before group "%" had finished them', records, partition,
            named.topic_name, named.consumer_group USING HINT = 'Add workers, raise the retention limits of the topic, or delete the group if it is unused.';
    END IF;
END
$$;

-- step: the size of a backlog in a range
-- Counts the offsets instead of the records after the first 100,000 rows.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_count_backlog(topic bigint, partition int, cursors bigint[], first_seq bigint, end_seq bigint)
RETURNS bigint
LANGUAGE plpgsql STABLE AS $$
DECLARE
    max_rows  CONSTANT int := 100000;
    after_seq CONSTANT bigint := greatest(cursors[6], first_seq - 1);
    counted   record;
BEGIN
    SELECT coalesce(sum(least(w.seq, end_seq - 1) + 1 - w.first_seq) FILTER (WHERE w.priority = 5 AND w.first_seq < end_seq), 0) AS records,
           CASE WHEN count(*) = max_rows THEN least(max(w.seq) + 1, end_seq) ELSE end_seq END AS end_seq
      INTO counted
      FROM __SCHEMA__.__PREFIX___kafka_queue_window(topic, partition, 5, after_seq, least(greatest(end_seq - 1 - after_seq, 0), max_rows)::int, '-infinity', 'infinity', true, false) w;
    RETURN counted.records + end_seq - counted.end_seq + (
        SELECT count(*) FROM __SCHEMA__.__PREFIX___message m
         WHERE m.topic_id = topic AND m.partition_id = partition AND m.priority <> 5 AND m.priority = ANY ('{0,1,2,3,4,6,7,8,9}')
           AND m.enqueue_seq >= first_seq AND m.enqueue_seq < counted.end_seq AND m.enqueue_seq > cursors[m.priority + 1]);
END
$$;

-- step: preparing the queues for a new log start
-- Returns how far the log start may move now, from first_seq to at most end_seq. reason is that of kafka_retention_plan.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_retain(
    topic bigint, partition int, first_seq bigint, end_seq bigint, at timestamptz, max_age interval, reason text)
RETURNS bigint
LANGUAGE plpgsql VOLATILE {INDEX_PLANS} AS $$
DECLARE
    due_after CONSTANT timestamptz := CASE reason WHEN 'age' THEN at - max_age ELSE at END;
    -- One statement covers many partitions, and the next run continues with the rest.
    max_rows  CONSTANT int := CASE WHEN clock_timestamp() < statement_timestamp() + interval '1 second' THEN 100000 ELSE 1000 END;
    delayed   record;
    groups    text[];
    passed    int8multirange;
    reader    record;
BEGIN
    SELECT array_agg(d.seq) AS seqs, array_agg(d.deliver_at) AS times, array_agg(d.priority) AS priorities INTO delayed
      FROM (SELECT m.enqueue_seq AS seq, m.kafka_deliver_at AS deliver_at, m.priority FROM (
                   SELECT m.enqueue_seq, m.kafka_deliver_at, m.priority FROM __SCHEMA__.__PREFIX___message m
                    WHERE m.topic_id = topic AND m.partition_id = partition AND m.priority = ANY ('{0,1,2,3,4,5,6,7,8,9}')
                      AND m.enqueue_seq >= first_seq AND m.enqueue_seq < end_seq AND m.kafka_deliver_at > due_after
                      AND m.enqueued_at <= CASE reason WHEN 'age' THEN due_after ELSE 'infinity' END OFFSET 0) m
             ORDER BY m.enqueue_seq LIMIT max_rows + 1) d;
    end_seq := coalesce(delayed.seqs[max_rows + 1], end_seq);
    groups := __SCHEMA__.__PREFIX___kafka_queue_lock_unfinished(topic, partition, end_seq);
    IF groups IS NULL THEN
        RETURN first_seq;
    END IF;
    IF delayed.seqs IS NOT NULL THEN
        INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_retained
        SELECT topic, partition, d.seq, d.seq, d.deliver_at, d.deliver_at, d.priority
          FROM unnest(delayed.seqs, delayed.times, delayed.priorities) d(seq, deliver_at, priority) WHERE d.seq < end_seq
        ON CONFLICT DO NOTHING;
    END IF;
    IF groups = '{}' THEN
        RETURN end_seq;
    END IF;
    passed := int8multirange(int8range(first_seq, end_seq));
    INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_retained AS k
    SELECT topic, partition, s.seq, max(m.seq), max(n.needed_at), NULL, max(m.priority)
      FROM __SCHEMA__.__PREFIX___kafka_queue_needed(topic, partition, passed, at,
               CASE WHEN reason <> 'consumed by all groups' THEN at - coalesce(max_age, interval '{DEFAULT_RETENTION_MS} milliseconds') END, reason <> 'size') n
     CROSS JOIN LATERAL unnest(n.seqs * passed) r
     CROSS JOIN LATERAL __SCHEMA__.__PREFIX___kafka_queue_window(topic, partition, NULL, lower(r) - 1, (upper(r) - lower(r))::int, '-infinity', 'infinity', false, false) m
     CROSS JOIN LATERAL generate_series(m.first_seq, least(m.seq, upper(r) - 1)) s(seq)
     WHERE m.priority IS NOT NULL GROUP BY s.seq
    ON CONFLICT (topic_id, partition_id, seq) DO UPDATE SET needed_at = excluded.needed_at WHERE k.needed_at < excluded.needed_at;
    FOR reader IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_readers(topic, partition) r WHERE r.consumer_group = ANY (groups) LOOP
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_count_expired(reader.owner_id, partition,
            __SCHEMA__.__PREFIX___kafka_queue_drop_waiting(ROW(reader.queue_id, reader.consumer_group, topic, partition), passed, true)
            + __SCHEMA__.__PREFIX___kafka_queue_count_backlog(topic, partition, reader.cursors, first_seq, end_seq)
            - (SELECT count(*) FROM unnest(delayed.seqs, delayed.priorities) d(seq, priority) WHERE d.seq < end_seq AND d.seq > reader.cursors[d.priority + 1]));
    END LOOP;
    RETURN end_seq;
END
$$;

-- step: deleting the retained records whose time is up
-- Those of one partition that were last needed before expires_before, or that DeleteRecords has removed.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_expire_retained(topic bigint, partition int, at timestamptz, expires_before timestamptz)
RETURNS void
LANGUAGE plpgsql VOLATILE {INDEX_PLANS}
SET work_mem = '32MB'
AS $$
DECLARE
    max_rows CONSTANT int := CASE WHEN clock_timestamp() < statement_timestamp() + interval '1 second' THEN 50000 ELSE 1000 END;
    log      record;
    expired  int8multirange;
    reader   record;
    rows     record;
BEGIN
    -- Later rows are left to kafka_delete_expired or to the drop of their time partition.
    SELECT coalesce(k.purged_seq, 0) AS purged_seq, greatest(k.deleted_seq + 1, k.delete_before_seq) AS deleted_before INTO log
      FROM __SCHEMA__.__PREFIX___kafka_partition k WHERE k.topic_id = topic AND k.partition_id = partition;
    SELECT range_agg(int8range(e.seq, e.seq + 1)) INTO expired FROM (
        (SELECT k.seq FROM __SCHEMA__.__PREFIX___kafka_queue_retained k WHERE k.topic_id = topic AND k.partition_id = partition AND k.needed_at < expires_before
          ORDER BY k.needed_at LIMIT max_rows)
        UNION ALL
        (SELECT k.seq FROM __SCHEMA__.__PREFIX___kafka_queue_retained k WHERE k.topic_id = topic AND k.partition_id = partition AND k.seq < log.purged_seq
          ORDER BY k.seq LIMIT max_rows)) e;
    IF expired IS NULL OR __SCHEMA__.__PREFIX___kafka_queue_lock_unfinished(topic, partition, NULL) IS NULL THEN
        RETURN;
    END IF;
    FOR rows IN SELECT n.needed_at, range_agg(int8range(s.seq, s.seq + 1)) AS seqs
                  FROM __SCHEMA__.__PREFIX___kafka_queue_needed(topic, partition, expired, at, expires_before, true) n, __SCHEMA__.__PREFIX___kafka_queue_seqs(n.seqs) s
                 WHERE expired @> s.seq AND s.seq >= log.purged_seq GROUP BY n.needed_at LOOP
        UPDATE __SCHEMA__.__PREFIX___kafka_queue_retained k SET needed_at = rows.needed_at
         WHERE k.ctid = ANY (ARRAY(SELECT (SELECT e.ctid FROM __SCHEMA__.__PREFIX___kafka_queue_retained e WHERE e.topic_id = topic AND e.partition_id = partition AND e.seq = s.seq)
                                     FROM __SCHEMA__.__PREFIX___kafka_queue_seqs(rows.seqs) s)) AND k.needed_at < rows.needed_at;
    END LOOP;
    WITH deleted AS (
        DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_retained k
         WHERE k.ctid = ANY (ARRAY(SELECT (SELECT e.ctid FROM __SCHEMA__.__PREFIX___kafka_queue_retained e WHERE e.topic_id = topic AND e.partition_id = partition AND e.seq = s.seq)
                                     FROM __SCHEMA__.__PREFIX___kafka_queue_seqs(expired) s)) AND (k.needed_at < expires_before OR k.seq < log.purged_seq)
        RETURNING k.*)
    SELECT array_agg(d.seq) AS seqs, array_agg(d.row_seq) AS row_seqs,
           array_agg(CASE WHEN d.deliver_at IS NOT NULL AND d.seq >= log.purged_seq THEN d.priority END) AS priorities
      INTO rows FROM deleted d;
    FOR reader IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_readers(topic, partition) LOOP
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_drop_waiting(ROW(reader.queue_id, reader.consumer_group, topic, partition), int8multirange(int8range(NULL, log.purged_seq)), true);
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_count_expired(reader.owner_id, partition,
            __SCHEMA__.__PREFIX___kafka_queue_drop_waiting(ROW(reader.queue_id, reader.consumer_group, topic, partition), expired, true)
            + (SELECT count(*) FROM unnest(rows.seqs, rows.priorities) d(seq, priority) WHERE d.seq > reader.cursors[d.priority + 1]));
    END LOOP;
    SELECT array_agg(m.id) AS ids, array_agg(m.enqueue_seq) AS seqs INTO rows FROM __SCHEMA__.__PREFIX___message m
     WHERE m.topic_id = topic AND m.partition_id = partition AND m.enqueue_seq = ANY (rows.row_seqs) AND m.enqueue_seq < log.deleted_before
       AND NOT (SELECT r.is_retained FROM __SCHEMA__.__PREFIX___kafka_queue_retains_row(topic, partition, m.enqueue_seq, m.kafka_flags, m.kafka_batch_records) r);
    -- Leases before messages, as pgQueue's acknowledgment locks them.
    DELETE FROM __SCHEMA__.__PREFIX___message_group_lease l WHERE l.message_id = ANY (rows.ids);
    DELETE FROM __SCHEMA__.__PREFIX___message m WHERE m.topic_id = topic AND m.partition_id = partition AND m.enqueue_seq = ANY (rows.seqs);
END
$$;

-- step: whether a row of message has a retained record
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_retains_row(topic bigint, partition int, seq bigint, flags smallint, batch_records int)
RETURNS TABLE (is_retained boolean)
LANGUAGE sql STABLE AS $$
    SELECT (SELECT k.seq FROM __SCHEMA__.__PREFIX___kafka_queue_retained k
             WHERE k.topic_id = $1 AND k.partition_id = $2 AND k.seq > $3 - __SCHEMA__.__PREFIX___kafka_row_records($4, $5) AND k.seq <= $3 ORDER BY k.seq LIMIT 1) IS NOT NULL
$$;

-- step: moving the retained rows out of a time partition
-- They keep their offsets and timestamps. Returns false if more remain.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_move_retained(lower_at timestamptz, upper_at timestamptz)
RETURNS boolean
LANGUAGE plpgsql VOLATILE {INDEX_PLANS} AS $$
DECLARE
    remaining int := 100000;
    log       record;
    rows      record;
BEGIN
    FOR log IN SELECT p.topic_id, p.partition_id, last.seq FROM __SCHEMA__.__PREFIX___kafka_partition p CROSS JOIN LATERAL (
                      SELECT k.row_seq AS seq FROM __SCHEMA__.__PREFIX___kafka_queue_retained k WHERE k.topic_id = p.topic_id AND k.partition_id = p.partition_id
                       ORDER BY k.seq DESC LIMIT 1) last LOOP
        SELECT array_agg(m.id) AS ids, array_agg(m.enqueue_seq) AS seqs INTO rows
          FROM (SELECT m.id, m.enqueue_seq FROM __SCHEMA__.__PREFIX___message m
                 WHERE m.topic_id = log.topic_id AND m.partition_id = log.partition_id AND m.enqueue_seq <= log.seq
                   AND m.enqueued_at >= lower_at AND m.enqueued_at < upper_at
                   AND (SELECT r.is_retained FROM __SCHEMA__.__PREFIX___kafka_queue_retains_row(m.topic_id, m.partition_id, m.enqueue_seq, m.kafka_flags, m.kafka_batch_records) r)
                 LIMIT remaining) m;
        CONTINUE WHEN rows.ids IS NULL;
        -- See kafka_queue_select.
        UPDATE __SCHEMA__.__PREFIX___kafka_queue_retained k SET row_seq = k.row_seq
         WHERE k.topic_id = log.topic_id AND k.partition_id = log.partition_id AND (k.row_seq IN (SELECT unnest(rows.seqs))) IS TRUE;
        DELETE FROM __SCHEMA__.__PREFIX___message_group_lease l WHERE l.message_id = ANY (rows.ids) AND l.message_enqueued_at >= lower_at AND l.message_enqueued_at < upper_at;
        UPDATE __SCHEMA__.__PREFIX___message m SET enqueued_at = now(), kafka_timestamp = coalesce(m.kafka_timestamp, floor(extract(epoch FROM m.enqueued_at) * 1000)::bigint)
         WHERE m.topic_id = log.topic_id AND m.partition_id = log.partition_id AND m.enqueue_seq = ANY (rows.seqs)
           AND m.enqueued_at >= lower_at AND m.enqueued_at < upper_at;
        remaining := remaining - cardinality(rows.ids);
        IF remaining = 0 THEN
            RETURN false;
        END IF;
    END LOOP;
    RETURN true;
END
$$;

-- step: how far aggressive retention may go for a queue
-- Like the queue's offset, but it passes the waiting records that are not due within an hour. They are then retained separately.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_passable_seq(grp text, topic bigint, partition int)
RETURNS bigint
LANGUAGE plpgsql STABLE {INDEX_PLANS} AS $$
DECLARE
    queue      record;
    log        record;
    unfinished bigint;
BEGIN
    SELECT * INTO queue FROM __SCHEMA__.__PREFIX___kafka_queue_cursors(grp, topic, partition) c
     WHERE c.is_current AND (SELECT w.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_first_waiting(c.queue_id) w) IS NOT NULL;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    log := __SCHEMA__.__PREFIX___kafka_queue_log(topic, partition, false);
    SELECT least(log.end_seq,
        (SELECT min(lower(u.seqs * int8multirange(int8range(log.start_seq, NULL))))
           FROM __SCHEMA__.__PREFIX___kafka_queue_deliveries(queue.queue_id, queue.deliveries) d, __SCHEMA__.__PREFIX___kafka_queue_unsettled(d) u),
        (SELECT w.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w
          WHERE w.queue_id = queue.queue_id AND w.first_seq >= log.start_seq
            AND coalesce(nullif(w.due_at, 'infinity'), (SELECT nullif(h.due_at, 'infinity') FROM __SCHEMA__.__PREFIX___kafka_queue_key_head(w.queue_id, w.key_hash) h), now())
                < now() + interval '1 hour'
          ORDER BY w.first_seq LIMIT 1))
      INTO unfinished;
    RETURN __SCHEMA__.__PREFIX___kafka_queue_backlog_start(log.layout, queue.cursors, log.start_seq, unfinished) - 1;
END
$$;

-- Reads and writes the state of a queue (queues.md section 2).
--
-- The functions in R__queue_*.sql that applications or gateways call fix the planner settings, and the others inherit them.
-- A cached plan must use the intended index even if it was made while the tables were empty: an ORDER BY selects that index.

-- step: the advisory lock of a queue
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_lock_key(consumer_group text, topic_id bigint, partition_id int)
RETURNS bigint
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    -- Negative, and therefore never the key of a partition's append lock.
    SELECT hashtextextended('__SCHEMA__.__PREFIX___' || $1, $2 * 8192 + $3) | (1::bigint << 63)
$$;

-- step: the advisory lock that shows that a queue is being swept
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_sweep_key(consumer_group text, topic_id bigint, partition_id int)
RETURNS bigint
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    SELECT __SCHEMA__.__PREFIX___kafka_queue_lock_key($1, -$2, $3)
$$;

-- step: the first records of a set
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_first(seqs int8multirange, records bigint)
RETURNS int8multirange
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE AS $$
DECLARE
    part int8range;
BEGIN
    IF upper(seqs) - lower(seqs) <= records THEN
        RETURN seqs;
    ELSIF seqs @> int8range(lower(seqs), lower(seqs) + records) THEN
        RETURN int8multirange(int8range(lower(seqs), lower(seqs) + records));
    END IF;
    FOR part IN SELECT unnest(seqs) LOOP
        IF upper(part) - lower(part) >= records THEN
            RETURN seqs * int8multirange(int8range(NULL, lower(part) + records));
        END IF;
        records := records - (upper(part) - lower(part));
    END LOOP;
    RETURN seqs;
END
$$;

-- step: the members of a set
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_seqs(seqs int8multirange)
RETURNS TABLE (seq bigint)
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    SELECT generate_series(lower(r.seqs), upper(r.seqs) - 1) FROM (SELECT unnest($1) AS seqs) r
$$;

-- step: the configuration of a group
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_settings(consumer_group text,
    OUT delivery_limit int, OUT backoff_ms bigint, OUT max_backoff_ms bigint, OUT dead_letter_topic text,
    OUT dead_letter_prefix text, OUT copies_records boolean)
LANGUAGE sql STABLE AS $$
    -- A number that was stored with SQL may be invalid. The default then applies.
    SELECT coalesce(substring(c->>'share.delivery.count.limit' FROM '^[+]?0*([1-9][0-9]{0,3})$')::int, {DEFAULT_DELIVERY_COUNT_LIMIT}),
           coalesce(substring(c->>'pgqueue.retry.backoff.ms' FROM '^[+]?0*([0-9]{1,12})$')::bigint, {DEFAULT_RETRY_BACKOFF_MS}),
           coalesce(substring(c->>'pgqueue.retry.backoff.max.ms' FROM '^[+]?0*([0-9]{1,12})$')::bigint, {DEFAULT_RETRY_BACKOFF_MAX_MS}),
           nullif(c->>'errors.deadletterqueue.topic.name', ''),
           coalesce(c->>'errors.deadletterqueue.topic.name.prefix', '{DEFAULT_DEAD_LETTER_PREFIX}'),
           coalesce(lower(c->>'errors.deadletterqueue.copy.record.enable') = 'true', false)
      FROM (SELECT coalesce((SELECT configs FROM __SCHEMA__.__PREFIX___kafka_config WHERE resource_type = 'group-static' AND resource_name = ''), '{}')
                || coalesce((SELECT configs FROM __SCHEMA__.__PREFIX___kafka_config WHERE resource_type = 'group' AND resource_name = $1), '{}') AS c
            OFFSET 0) merged
$$;

-- step: the settings of a group that restrict acquisitions
-- max_in_flight is NULL if there is no limit. is_paused refers to the given topic.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_rules(consumer_group text, topic_name text,
    OUT is_ordered boolean, OUT is_paused boolean, OUT max_in_flight int)
LANGUAGE plpgsql STABLE AS $$
DECLARE
    stored CONSTANT jsonb := (SELECT c.configs FROM __SCHEMA__.__PREFIX___kafka_config c WHERE c.resource_type = 'group' AND c.resource_name = $1);
BEGIN
    is_ordered := lower(btrim(stored->>'pgqueue.order')) = 'key' IS TRUE;
    is_paused := string_to_array(replace(stored->>'pgqueue.paused.topics', ' ', ''), ',') && ARRAY['*', topic_name] IS TRUE;
    max_in_flight := substring(stored->>'pgqueue.max.in.flight' FROM '^[+]?0*([1-9][0-9]{0,8})$');
END
$$;

-- step: the publication of a queue
-- A range instead of an equality makes the scan go backward. It then finds the row before the versions that an old snapshot keeps.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_published(queue_id bigint)
RETURNS TABLE (published_seq bigint, swept_version bigint)
LANGUAGE sql STABLE AS $$
    SELECT p.published_seq, p.swept_version FROM __SCHEMA__.__PREFIX___kafka_queue_publication p WHERE p.queue_id BETWEEN $1 AND $1 ORDER BY p.queue_id DESC LIMIT 1
$$;

-- step: the committed offset of a group, found by a backward scan too
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_committed(grp text, topic bigint, partition int)
RETURNS TABLE (offset_value bigint)
LANGUAGE sql STABLE AS $$
    SELECT o.offset_value FROM __SCHEMA__.__PREFIX___consumer_offset o
     WHERE o.consumer_group = $1 AND o.topic_id = $2 AND o.partition_id BETWEEN $3 AND $3 ORDER BY o.partition_id DESC LIMIT 1
$$;

-- step: the current version of a state row
-- With the values of kafka_queue_publication, which is read only if the caller uses them.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_current(queue_id bigint)
RETURNS SETOF __SCHEMA__.__PREFIX___kafka_queue_state
LANGUAGE sql STABLE AS $$
    SELECT s.queue_id, s.generation, s.version, s.last_delivery,
           coalesce((SELECT p.published_seq FROM __SCHEMA__.__PREFIX___kafka_queue_published($1) p), s.published_seq), s.published_at,
           s.is_dirty AND s.version IS DISTINCT FROM (SELECT p.swept_version FROM __SCHEMA__.__PREFIX___kafka_queue_published($1) p),
           s.is_handed_over, s.cursors, s.deliveries, s.band_times
      FROM (SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_state s WHERE s.queue_id = $1 ORDER BY s.generation DESC LIMIT 1) s
$$;

-- step: the position of a group in a partition
-- Always one row. is_current is false if the queue does not exist, or if only consumer_offset is valid.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_cursors(grp text, topic bigint, partition int)
RETURNS TABLE (queue_id bigint, is_current boolean, cursors bigint[], committed bigint, deliveries bigint[])
LANGUAGE sql STABLE AS $$
    SELECT s.queue_id, c.is_current,
           CASE WHEN c.is_current THEN s.cursors ELSE array_fill(coalesce(o.offset_value, 0), ARRAY[10]) END,
           coalesce(o.offset_value, 0), s.deliveries
      FROM (SELECT) one
      LEFT JOIN LATERAL (SELECT s.queue_id, s.is_handed_over, s.published_seq, s.cursors, s.deliveries FROM __SCHEMA__.__PREFIX___kafka_queue q, __SCHEMA__.__PREFIX___kafka_queue_current(q.id) s
                          WHERE q.consumer_group = $1 AND q.topic_id = $2 AND q.partition_id = $3 OFFSET 0) s ON true
      LEFT JOIN __SCHEMA__.__PREFIX___kafka_queue_committed($1, $2, $3) o ON true
     CROSS JOIN LATERAL (SELECT s.is_handed_over IS FALSE AND o.offset_value < s.published_seq IS NOT TRUE AS is_current) c
$$;

-- step: writing a state row
-- The caller holds the queue's lock. With an old snapshot, this fails if the row has changed since.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_save(state __SCHEMA__.__PREFIX___kafka_queue_state)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    UPDATE __SCHEMA__.__PREFIX___kafka_queue_state s
       SET version = s.version + 1, generation = (s.version + 1) / 16, last_delivery = state.last_delivery,
           published_seq = state.published_seq, published_at = state.published_at, is_dirty = state.is_dirty,
           is_handed_over = state.is_handed_over, cursors = state.cursors, deliveries = state.deliveries,
           band_times = state.band_times
     WHERE s.queue_id = state.queue_id AND s.generation = state.generation;
END
$$;

-- step: invalidating the state that an acquisition has read without the lock
-- The caller holds the queue's lock. Stops the fast path, and a transaction with an older snapshot.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_touch(queue_id bigint)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    state __SCHEMA__.__PREFIX___kafka_queue_state;
BEGIN
    SELECT * INTO state FROM __SCHEMA__.__PREFIX___kafka_queue_current($1);
    state.is_dirty := NOT state.is_handed_over;
    PERFORM __SCHEMA__.__PREFIX___kafka_queue_save(state);
END
$$;

-- step: the open deliveries of a queue
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_deliveries(queue_id bigint, ids bigint[])
RETURNS SETOF __SCHEMA__.__PREFIX___kafka_queue_delivery
LANGUAGE sql STABLE AS $$
    SELECT d.* FROM (SELECT unnest($2) AS id) listed
     CROSS JOIN LATERAL (SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_delivery d WHERE d.queue_id = $1 AND d.id = listed.id LIMIT 1) d
$$;

-- step: the records of a delivery that are not settled
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_unsettled(delivery __SCHEMA__.__PREFIX___kafka_queue_delivery)
RETURNS TABLE (seqs int8multirange)
LANGUAGE sql STABLE AS $$
    SELECT ($1).seqs - coalesce(range_agg(int8range(r.seq, r.seq + 1)), '{}') FROM __SCHEMA__.__PREFIX___kafka_queue_receipt r
     WHERE r.queue_id = ($1).queue_id AND r.delivery_id = ($1).id AND NOT r.is_extension
$$;

-- step: the unsettled records of a delivery whose lock has expired
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_expired(delivery __SCHEMA__.__PREFIX___kafka_queue_delivery, at timestamptz)
RETURNS int8multirange
LANGUAGE plpgsql STABLE AS $$
BEGIN
    IF delivery.locked_until > at THEN
        RETURN '{}';
    END IF;
    RETURN delivery.seqs - coalesce((
        SELECT range_agg(int8range(r.seq, r.seq + 1)) FROM __SCHEMA__.__PREFIX___kafka_queue_receipt r
         WHERE r.queue_id = delivery.queue_id AND r.delivery_id = delivery.id AND (NOT r.is_extension OR r.locked_until > at)), '{}');
END
$$;

-- step: the first record of a priority other than 5 after a cursor
-- The conditions and the order match only the dequeue index, in either schema profile.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_next_of_priority(
    topic_id bigint, partition_id int, priority int, after_seq bigint, since timestamptz)
RETURNS TABLE (seq bigint)
LANGUAGE sql STABLE AS $$
    SELECT m.enqueue_seq FROM __SCHEMA__.__PREFIX___message m
     WHERE m.topic_id = $1 AND m.partition_id = $2 AND m.priority <> 5 AND m.priority BETWEEN $3 AND $3 AND m.enqueue_seq > $4
       AND m.enqueued_at >= $5
     ORDER BY m.priority, m.enqueue_seq LIMIT 1
$$;

-- step: the first record of a backlog
-- Returns end_seq if there is none before it. The result can be too low if many records of other priorities come first.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_backlog_start(layout __SCHEMA__.__PREFIX___kafka_queue_layout, cursors bigint[], start_seq bigint, end_seq bigint)
RETURNS bigint
LANGUAGE plpgsql STABLE AS $$
DECLARE
    after_seq bigint;
    lane      int;
    since     timestamptz;
    until     timestamptz;
    first     record;
BEGIN
    FOR lane IN SELECT DISTINCT p.priority
                  FROM __SCHEMA__.__PREFIX___kafka_queue_last_of_priorities(layout.topic_id, layout.partition_id, layout.partition_id, layout.token, layout.recent_from, 'infinity') p
                 WHERE p.last_seq > greatest(cursors[p.priority + 1], start_seq - 1) LOOP
        after_seq := greatest(cursors[lane + 1], start_seq - 1);
        since := __SCHEMA__.__PREFIX___kafka_queue_since(layout, after_seq + 1, lane);
        end_seq := least(end_seq, (SELECT n.seq FROM __SCHEMA__.__PREFIX___kafka_queue_next_of_priority(layout.topic_id, layout.partition_id, lane, after_seq, since) n));
    END LOOP;
    after_seq := greatest(cursors[6], start_seq - 1);
    since := __SCHEMA__.__PREFIX___kafka_queue_since(layout, after_seq + 1, 5);
    until := __SCHEMA__.__PREFIX___kafka_queue_until(layout, after_seq + 1);
    WHILE after_seq + 1 < end_seq LOOP
        SELECT greatest(after_seq, m.enqueue_seq - __SCHEMA__.__PREFIX___kafka_row_records(m.kafka_flags, m.kafka_batch_records)) + 1 AS seq, m.number INTO first
          FROM (SELECT m.enqueue_seq, m.kafka_flags, m.kafka_batch_records, m.priority, row_number() OVER (ORDER BY m.enqueue_seq ROWS UNBOUNDED PRECEDING) AS number
                  FROM __SCHEMA__.__PREFIX___message m
                 WHERE m.topic_id = layout.topic_id AND m.partition_id = layout.partition_id AND m.enqueue_seq > after_seq
                   AND m.enqueued_at >= since AND m.enqueued_at < until) m
         WHERE m.priority + 0 = 5 OR m.kafka_flags & {FLAG_BATCH} <> 0 OR m.enqueue_seq >= end_seq OR m.number > 20000 LIMIT 1;
        IF until = 'infinity' OR first.seq = after_seq + first.number THEN
            RETURN least(end_seq, first.seq);
        END IF;
        until := 'infinity';
    END LOOP;
    RETURN end_seq;
END
$$;

-- step: the start offset of a queue
-- Every record up to the returned seq is accepted, dead or below the log start. STABLE, so that one snapshot covers deliveries and
-- waiting records.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_finished_seq(queue __SCHEMA__.__PREFIX___kafka_queue, state __SCHEMA__.__PREFIX___kafka_queue_state)
RETURNS bigint
LANGUAGE plpgsql STABLE AS $$
DECLARE
    log        CONSTANT record := __SCHEMA__.__PREFIX___kafka_queue_log(queue.topic_id, queue.partition_id, false);
    unfinished bigint;
BEGIN
    SELECT least(
        greatest(log.end_seq, state.cursors[6] + 1),
        (SELECT min(lower(u.seqs)) FROM __SCHEMA__.__PREFIX___kafka_queue_deliveries(queue.id, state.deliveries) d, __SCHEMA__.__PREFIX___kafka_queue_unsettled(d) u),
        (SELECT w.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_first_waiting(queue.id) w))
      INTO unfinished;
    RETURN greatest(__SCHEMA__.__PREFIX___kafka_queue_backlog_start(log.layout, state.cursors, log.start_seq, unfinished), log.start_seq) - 1;
END
$$;

-- step: removing the deliveries and waiting records of a queue
-- Waits for transactions that are settling records, so that the records they release are removed too.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_clear(queue_id bigint)
RETURNS void
LANGUAGE sql VOLATILE AS $$
    DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_delivery d WHERE d.queue_id = $1;
    DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_receipt r WHERE r.queue_id = $1;
    DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_key k WHERE k.queue_id = $1;
    DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.queue_id = $1;
    DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_floor f WHERE f.queue_id = $1;
$$;

-- step: deleting a queue deletes its state (brief SHARE ROW EXCLUSIVE on kafka_queue)
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_deleted()
RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_check_trigger(TG_RELID = '__SCHEMA__.__PREFIX___kafka_queue'::regclass AND TG_OP = 'DELETE', TG_NAME, TG_RELID);
    IF EXISTS (SELECT FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = OLD.topic_id) THEN
        PERFORM pg_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key(OLD.consumer_group, OLD.topic_id, OLD.partition_id));
        DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_state s WHERE s.queue_id = OLD.id;
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_clear(OLD.id);
    ELSE
        -- Deleting a topic does not wait for workers. The few rows that they have locked remain, and nothing reads them.
        DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_state s WHERE s.queue_id = OLD.id;
        DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_delivery WHERE ctid = ANY (ARRAY(
            SELECT d.ctid FROM __SCHEMA__.__PREFIX___kafka_queue_delivery d WHERE d.queue_id = OLD.id FOR UPDATE SKIP LOCKED));
        DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_receipt WHERE ctid = ANY (ARRAY(
            SELECT r.ctid FROM __SCHEMA__.__PREFIX___kafka_queue_receipt r WHERE r.queue_id = OLD.id FOR UPDATE SKIP LOCKED));
        DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.queue_id = OLD.id;
        DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_key k WHERE k.queue_id = OLD.id;
        DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_floor f WHERE f.queue_id = OLD.id;
    END IF;
    DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_publication p WHERE p.queue_id = OLD.id;
    DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_dead d WHERE d.queue_id = OLD.id;
    RETURN NULL;
END
$$;

CREATE OR REPLACE TRIGGER __PREFIX___kafka_queue_deleted AFTER DELETE ON __SCHEMA__.__PREFIX___kafka_queue
    FOR EACH ROW EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_deleted();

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

-- step: the number of records in a set
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_size(seqs int8multirange)
RETURNS bigint
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE AS $$
BEGIN
    IF seqs @> range_merge(seqs) THEN
        RETURN coalesce(upper(seqs) - lower(seqs), 0);
    END IF;
    RETURN (SELECT sum(upper(r) - lower(r)) FROM unnest(seqs) r);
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

-- step: the current version of a state row
-- With the values of kafka_queue_publication, which is read only if the caller uses them.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_current(queue_id bigint)
RETURNS SETOF __SCHEMA__.__PREFIX___kafka_queue_state
LANGUAGE sql STABLE AS $$
    SELECT s.queue_id, s.generation, s.version, s.last_delivery,
           coalesce((SELECT p.published_seq FROM __SCHEMA__.__PREFIX___kafka_queue_publication p WHERE p.queue_id = $1), s.published_seq), s.published_at,
           s.is_dirty AND s.version IS DISTINCT FROM (SELECT p.swept_version FROM __SCHEMA__.__PREFIX___kafka_queue_publication p WHERE p.queue_id = $1),
           s.is_handed_over, s.cursors, s.deliveries, s.band_times
      FROM (SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_state s WHERE s.queue_id = $1 ORDER BY s.generation DESC LIMIT 1) s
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

-- step: the offsets that a queue reader can see (queues.md section 1)
-- start_seq is the first, and end_seq follows the last.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_bounds(topic_id bigint, partition_id int, stops_at_open boolean)
RETURNS TABLE (start_seq bigint, end_seq bigint)
LANGUAGE sql STABLE AS $$
    SELECT e.noted_start_seq,
           least(e.next_seq, (SELECT min(p.first_seq) FROM __SCHEMA__.__PREFIX___kafka_transaction_partition p
                               WHERE $3 AND p.topic_id = $1 AND p.partition_id = $2))
      FROM __SCHEMA__.__PREFIX___kafka_log_end($1, $2) e
$$;

-- step: the first record of a priority other than 5 after a cursor
-- The conditions and the order match only the dequeue index, in either schema profile.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_next_of_priority(topic_id bigint, partition_id int, priority int, after_seq bigint)
RETURNS TABLE (seq bigint)
LANGUAGE sql STABLE AS $$
    SELECT m.enqueue_seq FROM __SCHEMA__.__PREFIX___message m
     WHERE m.topic_id = $1 AND m.partition_id = $2 AND m.priority <> 5 AND m.priority BETWEEN $3 AND $3 AND m.enqueue_seq > $4
     ORDER BY m.priority, m.enqueue_seq LIMIT 1
$$;

-- step: the start offset of a queue
-- Every record up to the returned seq is accepted or dead. STABLE, so that one snapshot covers deliveries and waiting records.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_finished_seq(queue __SCHEMA__.__PREFIX___kafka_queue, state __SCHEMA__.__PREFIX___kafka_queue_state)
RETURNS bigint
LANGUAGE plpgsql STABLE AS $$
DECLARE
    log        record;
    unfinished bigint;
BEGIN
    SELECT e.noted_start_seq AS start_seq, e.next_seq INTO log FROM __SCHEMA__.__PREFIX___kafka_log_end(queue.topic_id, queue.partition_id) e;
    SELECT least(
        greatest(log.next_seq, state.cursors[6] + 1),
        (SELECT min(lower(u.seqs)) FROM __SCHEMA__.__PREFIX___kafka_queue_deliveries(queue.id, state.deliveries) d, __SCHEMA__.__PREFIX___kafka_queue_unsettled(d) u),
        (SELECT w.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.queue_id = queue.id ORDER BY w.first_seq LIMIT 1),
        (SELECT min(n.seq) FROM unnest('{0,1,2,3,4,6,7,8,9}'::int[]) p,
                __SCHEMA__.__PREFIX___kafka_queue_next_of_priority(queue.topic_id, queue.partition_id, p, greatest(state.cursors[p + 1], log.start_seq - 1)) n))
      INTO unfinished;
    IF state.cursors[6] + 1 < unfinished THEN
        unfinished := least(unfinished, (
            SELECT greatest(state.cursors[6], m.enqueue_seq - __SCHEMA__.__PREFIX___kafka_row_records(m.kafka_flags, m.kafka_batch_records)) + 1
              FROM __SCHEMA__.__PREFIX___message m
             WHERE m.topic_id = queue.topic_id AND m.partition_id = queue.partition_id
               AND m.enqueue_seq > greatest(state.cursors[6], log.start_seq - 1)
               AND (m.priority + 0 = 5 OR m.kafka_flags & {FLAG_BATCH} <> 0 OR m.enqueue_seq >= unfinished)
             ORDER BY m.enqueue_seq LIMIT 1));
    END IF;
    RETURN greatest(unfinished, log.start_seq) - 1;
END
$$;

-- step: removing the deliveries and waiting records of a queue
-- Waits for transactions that are settling records, so that the records they release are removed too.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_clear(queue_id bigint)
RETURNS void
LANGUAGE sql VOLATILE AS $$
    DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_delivery d WHERE d.queue_id = $1;
    DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_receipt r WHERE r.queue_id = $1;
    DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.queue_id = $1;
$$;

-- step: deleting a queue deletes its state (brief SHARE ROW EXCLUSIVE on kafka_queue)
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_deleted()
RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    IF TG_RELID <> '__SCHEMA__.__PREFIX___kafka_queue'::regclass OR TG_OP <> 'DELETE' THEN
        RAISE EXCEPTION 'trigger % on table % calls a function that is reserved for DELETE on __PREFIX___kafka_queue',
            TG_NAME, TG_RELID::regclass USING ERRCODE = 'insufficient_privilege';
    END IF;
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
    END IF;
    DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_publication p WHERE p.queue_id = OLD.id;
    DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_dead d WHERE d.queue_id = OLD.id;
    RETURN NULL;
END
$$;

REVOKE EXECUTE ON FUNCTION __SCHEMA__.__PREFIX___kafka_queue_deleted() FROM PUBLIC;

CREATE OR REPLACE TRIGGER __PREFIX___kafka_queue_deleted AFTER DELETE ON __SCHEMA__.__PREFIX___kafka_queue
    FOR EACH ROW EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_deleted();

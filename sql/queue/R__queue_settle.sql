-- Settles, extends and expires delivered records without the queue's lock (queues.md section 4).

-- step: the error for a record that its receipt no longer covers
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_stale(seqs int8multirange)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    RAISE EXCEPTION 'stale receipt for the record at offset %', lower(seqs) - 1
        USING ERRCODE = 'object_not_in_prerequisite_state',
        DETAIL = 'The record was already settled, its visibility timeout expired and it was taken back, or its queue was reset or deleted.',
        HINT = 'Roll back the work for this record. If the work takes longer than the visibility timeout, extend the timeout.';
END
$$;

-- step: keeping a delivery from being deleted
-- Under SERIALIZABLE an index lookup would lock the index page, and conflict with every concurrent receive. The receipt
-- therefore includes the row's location, which is tried first.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_pin(queue_id bigint, delivery_id bigint, location tid, seqs int8multirange)
RETURNS __SCHEMA__.__PREFIX___kafka_queue_delivery
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    delivery __SCHEMA__.__PREFIX___kafka_queue_delivery;
BEGIN
    IF current_setting('transaction_isolation') = 'serializable' THEN
        SELECT * INTO delivery FROM __SCHEMA__.__PREFIX___kafka_queue_delivery d WHERE d.ctid = location AND d.queue_id + 0 = $1 AND d.id + 0 = $2 FOR KEY SHARE;
    END IF;
    IF delivery.id IS NULL THEN
        SELECT * INTO delivery FROM __SCHEMA__.__PREFIX___kafka_queue_delivery d WHERE d.queue_id = $1 AND d.id = $2 FOR KEY SHARE;
    END IF;
    IF delivery.id IS NULL AND current_setting('transaction_isolation') <> 'read committed' THEN
        -- Raises a serialization failure if the delivery is newer than the snapshot. Otherwise the error below undoes the insert.
        INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_delivery VALUES ($1, $2, '-infinity', 0, 0, 0, NULL, '{}') ON CONFLICT DO NOTHING;
    END IF;
    IF delivery.seqs @> seqs IS NOT TRUE THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_stale(seqs - coalesce(delivery.seqs, '{}'));
    END IF;
    RETURN delivery;
END
$$;

-- step: inserting settlement receipts
-- Returns the records that nothing had settled before. Waits for a transaction that is settling the same record.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_mark_settled(delivery __SCHEMA__.__PREFIX___kafka_queue_delivery, seqs int8multirange)
RETURNS int8multirange
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    settled int8multirange;
BEGIN
    WITH inserted AS (
        INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_receipt (queue_id, delivery_id, seq, is_extension)
        SELECT delivery.queue_id, delivery.id, s.seq, false FROM __SCHEMA__.__PREFIX___kafka_queue_seqs(seqs) s
        ON CONFLICT DO NOTHING RETURNING seq)
    SELECT coalesce(range_agg(int8range(i.seq, i.seq + 1)), '{}') INTO settled FROM inserted i;
    RETURN settled;
END
$$;

-- step: deleting the receipts of a delivery that was settled as a whole
-- Raises an error if one of its records had been settled before.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_delete_receipts(queue_id bigint, delivery_id bigint)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    stale int8multirange;
BEGIN
    WITH deleted AS (DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_receipt r WHERE r.queue_id = $1 AND r.delivery_id = $2 RETURNING r.seq, r.is_extension)
    SELECT range_agg(int8range(d.seq, d.seq + 1)) INTO stale FROM deleted d WHERE NOT d.is_extension;
    IF stale IS NOT NULL THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_stale(stale);
    END IF;
END
$$;

-- step: settling records
-- The records are accepted unless the caller then releases them or makes them dead. Raises an error if any is stale.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_settle(queue_id bigint, delivery_id bigint, location tid, seqs int8multirange)
RETURNS __SCHEMA__.__PREFIX___kafka_queue_delivery
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    delivery __SCHEMA__.__PREFIX___kafka_queue_delivery;
    stale    int8multirange;
BEGIN
    -- Only here does the second statement see the receipts that were committed before the first one had its lock.
    IF current_setting('transaction_isolation') = 'read committed' THEN
        DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_delivery d WHERE d.queue_id = $1 AND d.id = $2 AND d.seqs = $4 RETURNING * INTO delivery;
    END IF;
    IF delivery.id IS NULL THEN
        delivery := __SCHEMA__.__PREFIX___kafka_queue_pin($1, $2, location, seqs);
        stale := seqs - __SCHEMA__.__PREFIX___kafka_queue_mark_settled(delivery, seqs);
    ELSIF EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue_receipt r WHERE r.queue_id = $1 AND r.delivery_id = $2) THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_delete_receipts($1, $2);
    END IF;
    IF NOT isempty(stale) THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_stale(stale);
    END IF;
    RETURN delivery;
END
$$;

-- step: extending the lock of records
-- Never shortens it. Raises an error if any record is stale.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_extend(queue_id bigint, delivery_id bigint, location tid, seqs int8multirange, until timestamptz)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    delivery CONSTANT __SCHEMA__.__PREFIX___kafka_queue_delivery := __SCHEMA__.__PREFIX___kafka_queue_pin($1, $2, location, seqs);
    extended int8multirange;
BEGIN
    WITH upserted AS (
        INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_receipt AS r (queue_id, delivery_id, seq, is_extension, locked_until)
        SELECT delivery.queue_id, delivery.id, s.seq, true, greatest(until, delivery.locked_until) FROM __SCHEMA__.__PREFIX___kafka_queue_seqs(seqs) s
        ON CONFLICT ON CONSTRAINT __PREFIX___kafka_queue_receipt_pkey DO UPDATE SET locked_until = greatest(r.locked_until, excluded.locked_until)
         WHERE r.locked_until > '-infinity'
        RETURNING r.seq)
    SELECT coalesce(range_agg(int8range(u.seq, u.seq + 1)), '{}') INTO extended FROM upserted u;
    extended := extended * (SELECT u.seqs FROM __SCHEMA__.__PREFIX___kafka_queue_unsettled(delivery) u);
    IF extended <> seqs THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_stale(seqs - extended);
    END IF;
END
$$;

-- step: releasing settled records for another delivery
-- cause is "failure", "timeout" or "snooze", which does not count as a delivery. A NULL delay selects the group's retry backoff.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_release(delivery __SCHEMA__.__PREFIX___kafka_queue_delivery, seqs int8multirange, delay interval, cause text, reason text)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    settings record;
    due      timestamptz;
BEGIN
    IF isempty(seqs) THEN
        RETURN;
    END IF;
    settings := __SCHEMA__.__PREFIX___kafka_queue_settings((SELECT q.consumer_group FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.id = delivery.queue_id));
    IF cause <> 'snooze' AND delivery.delivery_count >= settings.delivery_limit THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_make_dead(delivery, seqs, 'The delivery count limit was reached.' || coalesce(' Last error: ' || reason, ''));
        RETURN;
    END IF;
    due := clock_timestamp() + coalesce(delay, interval '1 millisecond' * least(
        settings.backoff_ms * 2.0 ^ least(delivery.delivery_count - 1, 40), greatest(settings.max_backoff_ms, settings.backoff_ms)));
    -- A record that is ordered by key gets its own row, which keeps the key busy.
    WITH keyed AS MATERIALIZED (
        SELECT int8range(r.seq, r.seq + 1) AS seqs, r.hash FROM __SCHEMA__.__PREFIX___kafka_queue_key k, unnest(k.seqs, k.key_hashes) r(seq, hash)
         WHERE k.queue_id = delivery.queue_id AND k.delivery_id = delivery.id AND $2 @> r.seq)
    INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_waiting AS w (queue_id, first_seq, due_at, delivery_count, priority, seqs, key_hash, is_timed_out, last_error)
    SELECT delivery.queue_id, lower(r.seqs), due, delivery.delivery_count - (cause = 'snooze')::int, delivery.priority, r.seqs, r.hash, cause = 'timeout',
           CASE cause WHEN 'timeout' THEN 'The lock expired before the record was settled.' WHEN 'snooze' THEN delivery.last_error ELSE reason END
      FROM (SELECT int8multirange(k.seqs) AS seqs, k.hash FROM keyed k UNION ALL SELECT $2 - coalesce(range_agg(k.seqs), '{}'), NULL FROM keyed k) r
     WHERE NOT isempty(r.seqs)
    -- A record that was in two deliveries (queues.md section 1) must not make the expiry fail, which would stop the queue.
    ON CONFLICT (queue_id, first_seq) DO UPDATE SET seqs = w.seqs + excluded.seqs;
END
$$;

-- step: the same for a failure without a reason
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_release(delivery __SCHEMA__.__PREFIX___kafka_queue_delivery, seqs int8multirange, delay interval)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_queue_release(delivery, seqs, delay, 'failure', NULL);
END
$$;

-- step: settling expired records one by one
-- Returns those that it settled. Closing the extension first excludes a concurrent extend, whatever this snapshot sees.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_mark_expired(delivery __SCHEMA__.__PREFIX___kafka_queue_delivery, seqs int8multirange, at timestamptz)
RETURNS int8multirange
LANGUAGE plpgsql VOLATILE
SET lock_timeout = '1ms'
AS $$
DECLARE
    closed int8multirange;
    middle CONSTANT bigint := (lower(seqs) + upper(seqs)) / 2;
BEGIN
    BEGIN
        WITH upserted AS (
            INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_receipt AS r (queue_id, delivery_id, seq, is_extension, locked_until)
            SELECT delivery.queue_id, delivery.id, s.seq, true, '-infinity' FROM __SCHEMA__.__PREFIX___kafka_queue_seqs(seqs) s
            ON CONFLICT ON CONSTRAINT __PREFIX___kafka_queue_receipt_pkey DO UPDATE SET locked_until = '-infinity' WHERE r.locked_until <= at
            RETURNING r.seq)
        SELECT coalesce(range_agg(int8range(u.seq, u.seq + 1)), '{}') INTO closed FROM upserted u;
        RETURN __SCHEMA__.__PREFIX___kafka_queue_mark_settled(delivery, closed);
    EXCEPTION WHEN lock_not_available THEN
        -- An open transaction is settling or extending one of them.
        IF middle = lower(seqs) THEN
            RETURN '{}';
        END IF;
    END;
    RETURN __SCHEMA__.__PREFIX___kafka_queue_mark_expired(delivery, seqs * int8multirange(int8range(NULL, middle)), at)
         + __SCHEMA__.__PREFIX___kafka_queue_mark_expired(delivery, seqs * int8multirange(int8range(middle, NULL)), at);
END
$$;

-- step: taking back the expired records of a delivery
-- Deletes the delivery once all of its records are settled. The caller holds the queue's lock. Never waits for a worker.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_expire(delivery __SCHEMA__.__PREFIX___kafka_queue_delivery, at timestamptz)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    -- Set if an earlier attempt had to skip records.
    retry_at     CONSTANT timestamptz := (
        SELECT r.locked_until FROM __SCHEMA__.__PREFIX___kafka_queue_receipt r
         WHERE r.queue_id = delivery.queue_id AND r.delivery_id = delivery.id AND r.is_extension AND r.seq = 0);
    is_overdue   CONSTANT boolean := retry_at IS NOT NULL;
    is_exclusive boolean;
    expired      int8multirange;
BEGIN
    -- An exclusive lock would make the workers that hold the other records wait for this transaction.
    IF __SCHEMA__.__PREFIX___kafka_queue_expired(delivery, at) = (SELECT u.seqs FROM __SCHEMA__.__PREFIX___kafka_queue_unsettled(delivery) u) OR is_overdue THEN
        PERFORM FROM __SCHEMA__.__PREFIX___kafka_queue_delivery d WHERE d.queue_id = delivery.queue_id AND d.id = delivery.id FOR UPDATE SKIP LOCKED;
        is_exclusive := FOUND;
    END IF;
    IF is_exclusive IS NOT TRUE THEN
        PERFORM FROM __SCHEMA__.__PREFIX___kafka_queue_delivery d
          WHERE d.queue_id = delivery.queue_id AND d.id = delivery.id AND retry_at > at IS NOT TRUE FOR KEY SHARE SKIP LOCKED;
        IF NOT FOUND THEN
            RETURN;
        END IF;
    END IF;
    SELECT __SCHEMA__.__PREFIX___kafka_queue_expired(delivery, at) INTO expired;
    IF is_exclusive AND current_setting('transaction_isolation') = 'read committed'
        AND expired = (SELECT u.seqs FROM __SCHEMA__.__PREFIX___kafka_queue_unsettled(delivery) u) THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_release(delivery, expired, NULL, 'timeout', NULL);
    ELSE
        IF NOT isempty(expired) THEN
            PERFORM __SCHEMA__.__PREFIX___kafka_queue_release(delivery, __SCHEMA__.__PREFIX___kafka_queue_mark_expired(delivery, expired, at), NULL, 'timeout', NULL);
        END IF;
        IF is_exclusive IS NOT TRUE OR NOT isempty((SELECT u.seqs FROM __SCHEMA__.__PREFIX___kafka_queue_unsettled(delivery) u)) THEN
            -- Each attempt costs a lock timeout per record, so the next one is delayed unless no transaction uses the delivery.
            IF NOT isempty((SELECT __SCHEMA__.__PREFIX___kafka_queue_expired(delivery, at))) THEN
                INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_receipt
                VALUES (delivery.queue_id, delivery.id, 0, true, clock_timestamp() + greatest((clock_timestamp() - at) * 20, '1 second'))
                ON CONFLICT ON CONSTRAINT __PREFIX___kafka_queue_receipt_pkey DO UPDATE SET locked_until = excluded.locked_until;
            ELSIF is_overdue THEN
                DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_receipt r
                 WHERE r.queue_id = delivery.queue_id AND r.delivery_id = delivery.id AND r.is_extension AND r.seq = 0;
            END IF;
            RETURN;
        END IF;
    END IF;
    DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_delivery d WHERE d.queue_id = delivery.queue_id AND d.id = delivery.id;
    DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_receipt r WHERE r.queue_id = delivery.queue_id AND r.delivery_id = delivery.id;
END
$$;

-- step: updating the list of open deliveries
-- Takes back expired records. locked_records counts the records that share consumers hold. The caller holds the queue's lock.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_collect(queue_id bigint, INOUT deliveries bigint[], OUT locked_records bigint, OUT has_expired boolean)
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    at       CONSTANT timestamptz := clock_timestamp();
    ended    __SCHEMA__.__PREFIX___kafka_queue_delivery[];
    delivery __SCHEMA__.__PREFIX___kafka_queue_delivery;
BEGIN
    FOR pass IN 1 .. 2 LOOP
        SELECT coalesce(array_agg(d.id), '{}'), coalesce(sum(d.records - r.settled) FILTER (WHERE d.member_id IS NOT NULL), 0),
               array_agg(d) FILTER (WHERE d.records = r.settled OR d.locked_until <= at AND NOT isempty(__SCHEMA__.__PREFIX___kafka_queue_expired(d, at)))
          INTO deliveries, locked_records, ended
          FROM __SCHEMA__.__PREFIX___kafka_queue_deliveries($1, deliveries) d
         CROSS JOIN LATERAL (SELECT count(*) AS settled FROM __SCHEMA__.__PREFIX___kafka_queue_receipt r
                              WHERE r.queue_id = d.queue_id AND r.delivery_id = d.id AND NOT r.is_extension) r;
        has_expired := pass = 2;
        EXIT WHEN ended IS NULL OR pass = 2;
        FOREACH delivery IN ARRAY ended LOOP
            IF current_setting('transaction_isolation') = 'read committed' THEN
                PERFORM __SCHEMA__.__PREFIX___kafka_queue_expire(delivery, at);
                CONTINUE;
            END IF;
            BEGIN
                PERFORM __SCHEMA__.__PREFIX___kafka_queue_expire(delivery, at);
            EXCEPTION WHEN serialization_failure THEN
                -- A sweep or a worker has changed the delivery since this transaction's snapshot.
                NULL;
            END;
        END LOOP;
    END LOOP;
END
$$;

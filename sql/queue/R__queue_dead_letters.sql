-- Makes records dead and writes their dead letters (KIP-1191; queues.md section 4).

-- step: sending one dead letter through the outbox
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_send_dead_letter(dead __SCHEMA__.__PREFIX___kafka_queue_dead, key bytea, value bytea, headers jsonb)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    source record;
BEGIN
    SELECT q.consumer_group, q.partition_id, t.topic_name, q.partition_id % target.partition_count AS target_partition INTO source
      FROM __SCHEMA__.__PREFIX___kafka_queue q JOIN __SCHEMA__.__PREFIX___topic t ON t.id = q.topic_id JOIN __SCHEMA__.__PREFIX___topic target ON target.id = dead.dead_letter_topic_id
     WHERE q.id = dead.queue_id;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_stage(dead.dead_letter_topic_id, ARRAY[$3], binary_keys => ARRAY[$2], partitions => ARRAY[source.target_partition], shared_headers =>
           coalesce(__SCHEMA__.__PREFIX___kafka_normalize_headers($4), '[]') || jsonb_agg(
               jsonb_build_object('key', '__dlq.errors.' || h.name, 'v', translate(encode(convert_to(h.content, 'UTF8'), 'base64'), E'\n', ''))))
       FROM (VALUES ('topic', source.topic_name), ('partition', source.partition_id::text), ('offset', (dead.seq - 1)::text),
                    ('group', source.consumer_group), ('delivery.count', dead.delivery_count::text), ('message', dead.reason)) h(name, content);
END
$$;

-- step: the dead-letter topic of a group
-- NULL if the group has none. A topic that cannot be used is a warning: the record is still listed in kafka_queue_dead.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_dead_letter_topic(queue __SCHEMA__.__PREFIX___kafka_queue, name text, required_prefix text)
RETURNS bigint
LANGUAGE plpgsql STABLE STRICT AS $$
DECLARE
    target  record;
    problem text;
BEGIN
    SELECT t.id, lower(t.kafka_config->>'errors.deadletterqueue.group.enable') = 'true' AS is_enabled INTO target
      FROM __SCHEMA__.__PREFIX___topic t WHERE t.topic_name = name AND t.kafka_deleted_at IS NULL;
    problem := CASE WHEN NOT FOUND THEN 'it does not exist'
        WHEN NOT starts_with(name, required_prefix) THEN format('its name does not start with "%s"', required_prefix)
        WHEN starts_with(name, '__') THEN 'its name starts with two underscores'
        WHEN target.is_enabled IS NOT TRUE THEN 'its errors.deadletterqueue.group.enable is not true' END;
    IF problem IS NULL THEN
        RETURN target.id;
    END IF;
    RAISE WARNING 'group "%" cannot write a dead letter to topic "%": %', queue.consumer_group, name, problem
        USING HINT = 'The record is listed in __PREFIX___dead_records and can be redriven while its topic retains it.';
    RETURN NULL;
END
$$;

-- step: making settled records dead
-- A dead letter with a copy of a record that SQL cannot decode is left to a gateway (is_pending).
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_make_dead(delivery __SCHEMA__.__PREFIX___kafka_queue_delivery, seqs int8multirange, reason text)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    queue    __SCHEMA__.__PREFIX___kafka_queue;
    settings record;
    dead     __SCHEMA__.__PREFIX___kafka_queue_dead;
    copied   record;
    target   bigint;
    pending  int8multirange := '{}';
    since    timestamptz;
BEGIN
    SELECT * INTO queue FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.id = delivery.queue_id;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    settings := __SCHEMA__.__PREFIX___kafka_queue_settings(queue.consumer_group);
    target := __SCHEMA__.__PREFIX___kafka_queue_dead_letter_topic(queue, settings.dead_letter_topic, settings.dead_letter_prefix);
    IF target IS NOT NULL AND settings.copies_records THEN
        since := __SCHEMA__.__PREFIX___kafka_queue_since((__SCHEMA__.__PREFIX___kafka_queue_log(queue.topic_id, queue.partition_id, false)).layout, lower(seqs), 5);
        SELECT coalesce(range_agg(r * int8range(m.seq + 1 - m.batch_records, m.seq + 1)), '{}') INTO pending
          FROM unnest(seqs) r, __SCHEMA__.__PREFIX___kafka_queue_rows_between(queue.topic_id, queue.partition_id, r, since, 'infinity') m
         WHERE CASE WHEN m.flags & {FLAG_BATCH} <> 0 THEN get_byte(substr(m.payload, 23, 1), 0) & 7 > 0 END;
        -- A damaged record must not make the expiry fail, which would stop the queue.
        SELECT pending + coalesce(range_agg(int8range(m.seq, m.seq + 1)), '{}') INTO pending
          FROM unnest(seqs) r, __SCHEMA__.__PREFIX___kafka_queue_rows_between(queue.topic_id, queue.partition_id, r, since, 'infinity') m
         WHERE CASE WHEN m.flags & {FLAG_NULL_VALUE|FLAG_BATCH} = 0 AND m.compression <> {COMPRESSION_NONE} THEN m.compression <> {COMPRESSION_SNAPPY} OR __SCHEMA__.__PREFIX___kafka_snappy_decompress(m.payload) IS NULL END;
    END IF;
    dead := ROW(queue.id, NULL, clock_timestamp(), target, delivery.delivery_count, delivery.priority, false, reason);
    INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_dead (queue_id, seq, dead_at, dead_letter_topic_id, delivery_count, priority, is_pending, reason)
    SELECT queue.id, s.seq, dead.dead_at, target, dead.delivery_count, dead.priority, pending @> s.seq, $3 FROM __SCHEMA__.__PREFIX___kafka_queue_seqs(seqs) s
    ON CONFLICT (queue_id, seq) DO UPDATE
       SET dead_at = excluded.dead_at, dead_letter_topic_id = excluded.dead_letter_topic_id,
           delivery_count = excluded.delivery_count, is_pending = excluded.is_pending, reason = excluded.reason;
    IF target IS NULL THEN
        RETURN;
    END IF;
    seqs := seqs - pending;
    IF settings.copies_records THEN
        FOR copied IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_records_between(queue.topic_id, queue.partition_id, seqs, since, 'infinity') LOOP
            dead.seq := copied.seq;
            seqs := seqs - int8multirange(int8range(dead.seq, dead.seq + 1));
            PERFORM __SCHEMA__.__PREFIX___kafka_queue_send_dead_letter(dead, copied.key, copied.value, copied.headers);
        END LOOP;
    END IF;
    FOR copied IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_seqs(seqs) LOOP
        dead.seq := copied.seq;
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_send_dead_letter(dead, NULL, NULL, NULL);
    END LOOP;
END
$$;

-- step: deleting dead rows
-- Those above after_seq, except that with cursors a row remains unless its record is in the backlog or waiting again. A pending
-- dead letter is written first, without a copy.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_delete_dead(queue_id bigint, after_seq bigint, cursors bigint[])
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    dead __SCHEMA__.__PREFIX___kafka_queue_dead;
BEGIN
    FOR dead IN
        WITH deleted AS (
            DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_dead d
             WHERE d.queue_id = $1 AND d.seq > after_seq
               AND (d.seq > cursors[d.priority + 1] IS NOT FALSE
                    OR EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.queue_id = $1 AND w.seqs @> d.seq))
            RETURNING d.*)
        SELECT * FROM deleted d WHERE d.is_pending
    LOOP
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_send_dead_letter(dead, NULL, NULL, NULL);
    END LOOP;
END
$$;

-- step: a gateway writes pending dead letters
-- batch is the uncompressed form of the batch row that ends at last_seq. Without it, the record at first_seq is read from the
-- log, and its dead letter has no copy if the record is damaged or has been deleted.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_complete_dead_letters(queue_id bigint, first_seq bigint, last_seq bigint, batch bytea)
RETURNS void
LANGUAGE plpgsql VOLATILE {INDEX_PLANS} AS $$
DECLARE
    queue  __SCHEMA__.__PREFIX___kafka_queue;
    dead   __SCHEMA__.__PREFIX___kafka_queue_dead;
    seqs   int8range := int8range(first_seq, first_seq + 1);
    copied record;
BEGIN
    SELECT * INTO queue FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.id = $1;
    BEGIN
        IF batch IS NOT NULL THEN
            SELECT int8range(first_seq, max(d.seq) + 1) INTO seqs FROM __SCHEMA__.__PREFIX___kafka_queue_dead d
             WHERE d.queue_id = $1 AND d.seq BETWEEN first_seq AND least(last_seq, first_seq + 5000) AND (d.is_pending OR d.seq = first_seq);
        END IF;
        FOR copied IN
            SELECT first_seq + r.number - 1 AS seq, r.key, r.value, r.headers
              FROM __SCHEMA__.__PREFIX___kafka_batch_records(__SCHEMA__.__PREFIX___kafka_queue_slice_batch(batch, queue.topic_id, queue.partition_id, last_seq, seqs))
                   WITH ORDINALITY r(delta, ms, key, value, headers, number)
             WHERE batch IS NOT NULL
            UNION ALL
            SELECT r.seq, r.key, r.value, r.headers FROM __SCHEMA__.__PREFIX___kafka_queue_records(queue.topic_id, queue.partition_id, int8multirange(seqs)) r
             WHERE batch IS NULL
        LOOP
            UPDATE __SCHEMA__.__PREFIX___kafka_queue_dead d SET is_pending = false WHERE d.queue_id = $1 AND d.seq = copied.seq AND d.is_pending RETURNING * INTO dead;
            IF FOUND THEN
                PERFORM __SCHEMA__.__PREFIX___kafka_queue_send_dead_letter(dead, copied.key, copied.value, copied.headers);
            END IF;
        END LOOP;
    EXCEPTION WHEN feature_not_supported THEN
        RAISE WARNING 'writing a dead letter without a copy: %', SQLERRM;
    END;
    UPDATE __SCHEMA__.__PREFIX___kafka_queue_dead d SET is_pending = false WHERE d.queue_id = $1 AND d.seq = first_seq AND d.is_pending RETURNING * INTO dead;
    IF FOUND THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_send_dead_letter(dead, NULL, NULL, NULL);
    END IF;
END
$$;

-- Reads a topic in order from SQL, with the group's offsets in the caller's transaction (docs/sql.md).

-- step: advancing the offset of one partition
-- Returns the records that it passed, and bounds for their enqueued_at. Returns NULL if another transaction is reading the partition.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_consume_next(grp text, topic bigint, partition int, max_records int,
    OUT seqs int8multirange, OUT since timestamptz, OUT until timestamptz)
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    log       CONSTANT record := __SCHEMA__.__PREFIX___kafka_queue_log(topic, partition, true);
    committed bigint;
    stored    record;
    scanned   record;
BEGIN
    SELECT o.offset_value INTO committed FROM (SELECT) one LEFT JOIN __SCHEMA__.__PREFIX___kafka_queue_committed(grp, topic, partition) o ON true
     WHERE greatest(o.offset_value + 1, log.start_seq) < log.end_seq AND NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue_owner(grp, topic, partition));
    IF NOT FOUND OR NOT pg_try_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key(grp, topic, partition)) THEN
        RETURN;
    END IF;
    IF committed IS NULL THEN
        INSERT INTO __SCHEMA__.__PREFIX___consumer_offset (consumer_group, topic_id, partition_id) VALUES (grp, topic, partition) ON CONFLICT DO NOTHING;
    END IF;
    -- A backward scan, as in kafka_queue_committed.
    SELECT o.ctid, greatest(o.offset_value, log.start_seq - 1) AS after_seq INTO stored FROM __SCHEMA__.__PREFIX___consumer_offset o
     WHERE o.consumer_group = grp AND o.topic_id = topic AND o.partition_id BETWEEN partition AND partition
     ORDER BY o.partition_id DESC LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED;
    IF stored.after_seq + 1 < log.end_seq IS NOT TRUE THEN
        RETURN;
    END IF;
    scanned := __SCHEMA__.__PREFIX___kafka_queue_scan(log.layout, NULL, stored.after_seq, log.end_seq, max_records, 9223372036854775807, true, false, NULL, NULL);
    UPDATE __SCHEMA__.__PREFIX___consumer_offset o SET offset_value = scanned.last_seq WHERE o.ctid = stored.ctid;
    seqs := scanned.seqs;
    since := scanned.since;
    until := scanned.until;
END
$$;

-- step: consume
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___consume(consumer_group text, topic text, max_records int DEFAULT 100)
RETURNS TABLE ("partition" int, "offset" bigint, "timestamp" timestamptz, key bytea, value bytea, headers jsonb)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {INDEX_PLANS} AS $$
DECLARE
    source __SCHEMA__.__PREFIX___topic;
    p      int;
    next   record;
BEGIN
    SELECT * INTO source FROM __SCHEMA__.__PREFIX___topic t WHERE t.topic_name = $2 AND t.kafka_deleted_at IS NULL;
    PERFORM __SCHEMA__.__PREFIX___kafka_queue_check_reader(consumer_group, topic, FOUND, max_records);
    PERFORM __SCHEMA__.__PREFIX___kafka_authorize(consumer_group, topic);
    -- Its offset says nothing about the records that are in flight or finished above it.
    IF EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue q, __SCHEMA__.__PREFIX___kafka_queue_current(q.id) s
                WHERE q.consumer_group = $1 AND q.topic_id = source.id AND NOT s.is_handed_over) THEN
        RAISE EXCEPTION 'group "%" reads topic "%" as a queue and cannot also consume it in order', consumer_group, topic
            USING ERRCODE = 'object_not_in_prerequisite_state',
            HINT = 'Use another group name, or delete the queue with kafka-share-groups --delete-offsets.';
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_queue_register(consumer_group, source.id);
    FOREACH p IN ARRAY __SCHEMA__.__PREFIX___kafka_queue_rotate(ARRAY(SELECT generate_series(0, source.partition_count - 1))) LOOP
        IF current_setting('transaction_isolation') = 'read committed' THEN
            next := __SCHEMA__.__PREFIX___kafka_consume_next(consumer_group, source.id, p, max_records);
        ELSE
            BEGIN
                next := __SCHEMA__.__PREFIX___kafka_consume_next(consumer_group, source.id, p, max_records);
            EXCEPTION WHEN serialization_failure THEN
                CONTINUE;
            END;
        END IF;
        CONTINUE WHEN isempty(next.seqs) IS NOT FALSE;
        RETURN QUERY SELECT p, r.seq - 1, __SCHEMA__.__PREFIX___kafka_time(r."timestamp"), r.key, r.value, r.headers
          FROM __SCHEMA__.__PREFIX___kafka_queue_records_between(source.id, p, next.seqs, next.since, next.until) r;
        max_records := max_records - __SCHEMA__.__PREFIX___kafka_queue_size(next.seqs);
        EXIT WHEN max_records <= 0;
    END LOOP;
END
$$;

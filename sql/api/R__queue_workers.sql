-- The functions of SQL workers (docs/sql.md). Each runs with its owner's privileges, so a role needs only its own grant.

-- step: validating the arguments of receive and consume
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_check_reader(consumer_group text, topic text, topic_exists boolean, max_records int)
RETURNS void
LANGUAGE plpgsql STABLE AS $$
BEGIN
    IF coalesce(consumer_group, '') = '' OR octet_length(consumer_group) > 2000 THEN
        RAISE EXCEPTION 'consumer_group must have 1 to 2000 bytes' USING ERRCODE = 'invalid_parameter_value';
    ELSIF NOT topic_exists THEN
        RAISE EXCEPTION 'topic "%" does not exist', topic USING ERRCODE = 'undefined_object',
            HINT = 'Create it with __PREFIX___create_topic.';
    ELSIF max_records > 0 IS NOT TRUE THEN
        RAISE EXCEPTION 'max_records must be at least 1, not %', coalesce(max_records::text, 'NULL') USING ERRCODE = 'invalid_parameter_value';
    END IF;
END
$$;

-- step: validating an interval
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_check_interval(name text, value interval, minimum interval)
RETURNS void
LANGUAGE plpgsql STABLE AS $$
BEGIN
    IF value BETWEEN minimum AND interval '100 years' IS NOT TRUE THEN
        RAISE EXCEPTION '% must be % and at most 100 years, not %', name, CASE minimum WHEN '0' THEN 'zero or positive' ELSE 'positive' END,
            coalesce(value::text, 'NULL') USING ERRCODE = 'invalid_parameter_value';
    END IF;
END
$$;

-- step: receive
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___receive(
    consumer_group text, topic text, max_records int DEFAULT 1, visibility_timeout interval DEFAULT '30 seconds')
RETURNS TABLE (receipt text, "partition" int, "offset" bigint, key bytea, value bytea, headers jsonb, priority int, delivery_count int)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {INDEX_PLANS} AS $$
#variable_conflict use_column
DECLARE
    source     record;
    delivery   record;
    received   int := 0;
    partitions int[];
BEGIN
    <<fast_path>>
    DECLARE
        target   record;
        state    record;
        log      record;
        active   record;
        taken    int;
        is_retry boolean;
        may_wait boolean := true;
    BEGIN
        EXIT fast_path WHEN (current_setting('transaction_isolation') = 'read committed' AND max_records > 0
            AND visibility_timeout > '0' AND visibility_timeout <= '100 years') IS NOT TRUE;
        SELECT t.id, t.partition_count, t.kafka_has_segments OR t.kafka_has_aborted AS has_hidden_rows,
               EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_role_restriction) AS has_restrictions
          INTO target FROM __SCHEMA__.__PREFIX___topic t WHERE t.topic_name = $2 AND t.kafka_deleted_at IS NULL;
        EXIT fast_path WHEN NOT FOUND;
        IF target.has_restrictions THEN
            PERFORM __SCHEMA__.__PREFIX___kafka_authorize(consumer_group, topic);
        END IF;
        -- Tries any partition, and then those that may have records. Waiting for a second one of them could deadlock.
        LOOP
            "partition" := CASE WHEN may_wait THEN __SCHEMA__.__PREFIX___kafka_queue_free_partition(consumer_group, target.id, target.partition_count, partitions) ELSE partitions[1] END;
            state := __SCHEMA__.__PREFIX___kafka_queue_fast_state(consumer_group, target.id, target.partition_count, target.has_hidden_rows, "partition", true);
            IF state.queue_id IS NULL THEN
                taken := 0;
            ELSIF state.band_times IS NOT NULL THEN
                RETURN QUERY
                SELECT r.receipt, "partition", r.seq - 1, r.key, r.value, r.headers, r.priority, 1
                  FROM __SCHEMA__.__PREFIX___kafka_queue_fast_priorities($1, target.id, "partition", state.location,
                           ROW(state.queue_id, NULL, state.version, state.last_delivery, NULL, NULL, NULL, NULL, state.cursors, state.deliveries, state.band_times), $3, $4) r;
                GET DIAGNOSTICS taken = ROW_COUNT;
                -- Another worker may have locked the partition first.
                is_retry := taken = 0 AND is_retry IS NULL;
                CONTINUE WHEN is_retry;
            ELSIF state.is_ordered THEN
                -- The general path, which fetches the remaining records, would take these back.
                EXIT WHEN visibility_timeout < '1 second';
                delivery := __SCHEMA__.__PREFIX___kafka_queue_fast_take_keys(consumer_group, target.id, "partition", state, max_records, visibility_timeout);
                taken := coalesce(delivery.records, 0);
                IF taken > 0 THEN
                    RETURN QUERY
                    SELECT delivery.receipt_prefix || r.seq, "partition", r.seq - 1, r.key, r.value, r.headers, 5, 1
                      FROM __SCHEMA__.__PREFIX___kafka_queue_plain_records(target.id, "partition", state.after_seq, taken) r WHERE r.is_plain;
                ELSIF delivery.records IS NULL AND partitions IS NULL THEN
                    log := __SCHEMA__.__PREFIX___kafka_queue_log(target.id, "partition", true);
                    FOR delivery IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_take($1, log.layout, NULL, log.end_seq, $3, 9223372036854775807, $4, NULL, NULL, true, false, true, true,
                                                                    __SCHEMA__.__PREFIX___kafka_queue_deadline(), false) LOOP
                        IF delivery.records > 0 THEN
                            RETURN QUERY
                            SELECT delivery.receipt_prefix || r.seq, "partition", r.seq - 1, r.key, r.value, r.headers, delivery.priority, delivery.delivery_count
                              FROM __SCHEMA__.__PREFIX___kafka_queue_records_between(target.id, "partition", delivery.seqs, delivery.since, delivery.until) r;
                            taken := taken + delivery.records;
                        END IF;
                        IF delivery.is_final THEN
                            RETURN;
                        END IF;
                    END LOOP;
                END IF;
            ELSIF max_records = 1 THEN
                SELECT r.seq - 1, r.key, r.value, r.headers, 5, 1 INTO "offset", key, value, headers, priority, delivery_count
                  FROM __SCHEMA__.__PREFIX___kafka_queue_plain_records(target.id, "partition", state.after_seq, 1) r WHERE r.is_plain;
                receipt := CASE WHEN FOUND THEN __SCHEMA__.__PREFIX___kafka_queue_fast_take(consumer_group, target.id, "partition", state, "offset" + 1, visibility_timeout, NULL, NULL, NULL) || "offset" + 1 END;
                IF receipt IS NOT NULL THEN
                    RETURN NEXT;
                    RETURN;
                END IF;
                taken := 0;
            ELSE
                RETURN QUERY
                WITH records AS MATERIALIZED (
                    SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_plain_records(target.id, "partition", state.after_seq, max_records)
                ), delivered AS MATERIALIZED (
                    SELECT CASE WHEN bool_and(r.is_plain) AND max(r.seq) = state.after_seq + count(*)
                                THEN __SCHEMA__.__PREFIX___kafka_queue_fast_take($1, target.id, "partition", state, max(r.seq), $4, NULL, NULL, NULL) END AS prefix
                      FROM records r
                )
                SELECT d.prefix || r.seq, "partition", r.seq - 1, r.key, r.value, r.headers, 5, 1 FROM delivered d, records r WHERE d.prefix IS NOT NULL;
                GET DIAGNOSTICS taken = ROW_COUNT;
            END IF;
            IF taken = max_records THEN
                RETURN;
            END IF;
            received := received + taken;
            max_records := max_records - taken;
            IF partitions IS NULL THEN
                EXIT WHEN "partition" IS NULL;
                active := __SCHEMA__.__PREFIX___kafka_queue_active_partitions(consumer_group, target.id, target.partition_count, "partition", max_records);
                partitions := active.partitions;
                EXIT WHEN partitions IS NULL OR state.queue_id IS NULL AND "partition" = partitions[1];
                may_wait := received = 0;
            ELSE
                IF state.after_seq + taken < active.last_seqs[array_position(active.partitions, "partition")] IS NOT FALSE THEN
                    EXIT WHEN __SCHEMA__.__PREFIX___kafka_queue_is_free(__SCHEMA__.__PREFIX___kafka_queue_lock_key(consumer_group, target.id, "partition"));
                END IF;
                partitions := array_remove(partitions, "partition");
                may_wait := false;
            END IF;
            IF partitions = '{}' AND active.is_complete THEN
                RETURN;
            END IF;
            EXIT WHEN partitions = '{}';
        END LOOP;
        IF partitions IS NOT NULL THEN
            partitions := CASE WHEN active.is_complete THEN partitions END;
        END IF;
    END;
    PERFORM __SCHEMA__.__PREFIX___kafka_authorize(consumer_group, topic);
    SELECT t AS topic, coalesce(partitions, ARRAY(SELECT generate_series(0, t.partition_count - 1))) AS partitions,
           EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.consumer_group = $1 AND q.topic_id = t.id AND q.partition_id = -1) AS is_registered
      INTO source FROM __SCHEMA__.__PREFIX___topic t WHERE t.topic_name = $2 AND t.kafka_deleted_at IS NULL;
    IF (source.is_registered AND max_records > 0 AND visibility_timeout > '0' AND visibility_timeout <= '100 years') IS NOT TRUE THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_check_reader(consumer_group, topic, FOUND, max_records);
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_check_interval('visibility_timeout', visibility_timeout, '1 microsecond');
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_register(consumer_group, (source.topic).id);
    END IF;
    FOR delivery IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_acquire(consumer_group, source.topic, source.partitions,
        max_records, 9223372036854775807, visibility_timeout, NULL, NULL, true, false, received = 0)
    LOOP
        RETURN QUERY
        SELECT delivery.receipt_prefix || r.seq, delivery.partition_id, r.seq - 1, r.key, r.value, r.headers, delivery.priority,
               delivery.delivery_count
          FROM __SCHEMA__.__PREFIX___kafka_queue_records_between((source.topic).id, delivery.partition_id, delivery.seqs, delivery.since, delivery.until) r;
    END LOOP;
END
$$;

-- step: parsing receipts
-- One row per delivery, in a fixed order so that concurrent calls cannot deadlock. Some drivers send an array as text.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_parse_receipts(receipt anycompatible)
RETURNS TABLE (queue_id bigint, delivery_id bigint, location tid, seqs int8multirange)
LANGUAGE plpgsql STABLE AS $$
DECLARE
    receipts text[];
    prefix   text;
BEGIN
    IF pg_typeof(receipt) IN ('text[]'::regtype, 'varchar[]'::regtype) THEN
        receipts := receipt;
    ELSIF pg_typeof(receipt) NOT IN ('text'::regtype, 'varchar'::regtype) THEN
        -- The cast of another type could be the caller's own function, which would run with the owner's privileges.
        RAISE EXCEPTION 'receipt must have the type text or text[], not %', pg_typeof(receipt) USING ERRCODE = 'invalid_parameter_value';
    ELSIF starts_with(receipt::text, '{') THEN
        receipts := receipt::text;
    ELSE
        receipts := ARRAY[receipt::text];
    END IF;
    FOR prefix, seqs IN
        SELECT split_part(r.receipt, ':', 1) COLLATE "C", CASE WHEN count(r.seq) = count(*) THEN range_agg(int8range(r.seq, r.seq + 1)) END
          FROM (SELECT r.receipt, CASE WHEN rtrim(r.digits, '0123456789') = '' AND octet_length(r.digits) BETWEEN 1 AND 18
                                       THEN r.digits::bigint END AS seq
                  FROM (SELECT r.receipt, substr(r.receipt, strpos(r.receipt, ':') + 1) AS digits FROM (SELECT unnest(receipts) AS receipt) r OFFSET 0) r
                OFFSET 0) r
         GROUP BY 1 ORDER BY 1
    LOOP
        IF seqs IS NULL OR prefix !~ '^[0-9]{1,18}[.][0-9]{1,18}[.][0-9]{1,9}[.][0-9]{1,4}$' THEN
            SELECT r INTO prefix FROM unnest(receipts) r WHERE r COLLATE "C" !~ '^[0-9]{1,18}[.][0-9]{1,18}[.][0-9]{1,9}[.][0-9]{1,4}:[0-9]{1,18}$';
            RAISE EXCEPTION 'invalid receipt %', coalesce('"' || left(prefix, 100) || '"', 'NULL') USING ERRCODE = 'invalid_parameter_value',
                HINT = 'Pass the receipt column that __PREFIX___receive returned, or an array of such values.';
        END IF;
        queue_id := split_part(prefix, '.', 1);
        delivery_id := split_part(prefix, '.', 2);
        location := ('(' || split_part(prefix, '.', 3) || ',' || split_part(prefix, '.', 4) || ')')::tid;
        PERFORM __SCHEMA__.__PREFIX___kafka_authorize_queue(queue_id) WHERE EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_role_restriction);
        RETURN NEXT;
    END LOOP;
END
$$;

-- step: applying a worker's action to any receipts
-- action is "accept", "reject", "extend", or a cause of kafka_queue_release. Returns the number of records.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_apply(receipt anycompatible, action text, delay interval, reason text)
RETURNS int
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    parsed   record;
    delivery __SCHEMA__.__PREFIX___kafka_queue_delivery;
    records  int := 0;
BEGIN
    FOR parsed IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_parse_receipts(receipt) LOOP
        IF action = 'extend' THEN
            PERFORM __SCHEMA__.__PREFIX___kafka_queue_extend(parsed.queue_id, parsed.delivery_id, parsed.location, parsed.seqs, clock_timestamp() + delay);
        ELSE
            delivery := __SCHEMA__.__PREFIX___kafka_queue_settle(parsed.queue_id, parsed.delivery_id, parsed.location, parsed.seqs);
        END IF;
        IF action = 'reject' THEN
            PERFORM __SCHEMA__.__PREFIX___kafka_queue_make_dead(delivery, parsed.seqs, coalesce(left(reason, 10000), 'The worker rejected the record.'));
        ELSIF action IN ('failure', 'snooze') THEN
            PERFORM __SCHEMA__.__PREFIX___kafka_queue_release(delivery, parsed.seqs, delay, action, left(reason, 10000));
        END IF;
        records := records + __SCHEMA__.__PREFIX___kafka_queue_size(parsed.seqs);
    END LOOP;
    RETURN records;
END
$$;

-- step: ack
-- anycompatible accepts text and text[] in one function, so that GRANT needs no argument list.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___ack(receipt anycompatible)
RETURNS int
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {INDEX_PLANS} AS $$
DECLARE
    receipts text[];
    prefix   text;
    queue    bigint;
    delivery bigint;
    deleted  int;
    done     int := 0;
BEGIN
    IF pg_typeof(receipt) = 'text[]'::regtype THEN
        receipts := receipt;
    ELSIF pg_typeof(receipt) = 'text'::regtype THEN
        receipts := ARRAY[receipt::text];
    END IF;
    -- The receipts of whole deliveries, in order, need no parsing.
    WHILE current_setting('transaction_isolation') = 'read committed' AND array_ndims(receipts) = 1
        AND receipts[done + 1] COLLATE "C" ~ '^[0-9]{1,18}[.][0-9]{1,18}[.][0-9.]+:[0-9]{1,18}$' AND array_lower(receipts, 1) = 1 LOOP
        prefix := split_part(receipts[done + 1], ':', 1) || ':';
        queue := split_part(prefix, '.', 1)::bigint;
        delivery := split_part(prefix, '.', 2)::bigint;
        IF cardinality(receipts) = 1 THEN
            DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_delivery d
             WHERE d.queue_id = queue AND d.id = delivery AND d.records = 1 AND lower(d.seqs) = split_part(receipts[1], ':', 2)::bigint RETURNING 1 INTO deleted;
        ELSE
            DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_delivery d
             WHERE d.queue_id = queue AND d.id = delivery AND CASE WHEN done + d.records <= cardinality(receipts) THEN
                   receipts[done + 1:done + d.records] COLLATE "C" = ARRAY(SELECT prefix || s.seq FROM __SCHEMA__.__PREFIX___kafka_queue_seqs(d.seqs) s) END
            RETURNING d.records INTO deleted;
        END IF;
        EXIT WHEN NOT FOUND;
        PERFORM FROM __SCHEMA__.__PREFIX___kafka_queue_receipt r WHERE r.queue_id = queue AND r.delivery_id = delivery
        UNION ALL SELECT FROM __SCHEMA__.__PREFIX___kafka_role_restriction;
        IF FOUND THEN
            PERFORM __SCHEMA__.__PREFIX___kafka_authorize_queue(queue);
            PERFORM __SCHEMA__.__PREFIX___kafka_queue_delete_receipts(queue, delivery);
        END IF;
        done := done + deleted;
        IF done = cardinality(receipts) THEN
            RETURN done;
        END IF;
    END LOOP;
    IF done = 0 THEN
        RETURN __SCHEMA__.__PREFIX___kafka_queue_apply(receipt, 'accept', NULL, NULL);
    END IF;
    -- A receipt that is repeated counts once.
    RETURN done + __SCHEMA__.__PREFIX___kafka_queue_apply(ARRAY(SELECT unnest(receipts[done + 1:]) EXCEPT SELECT unnest(receipts[:done])), 'accept', NULL, NULL);
END
$$;

-- step: nack
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___nack(receipt anycompatible, delay interval DEFAULT NULL, reason text DEFAULT NULL)
RETURNS int
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {INDEX_PLANS} AS $$
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_queue_check_interval('delay', coalesce(delay, '0'), '0');
    RETURN __SCHEMA__.__PREFIX___kafka_queue_apply(receipt, 'failure', delay, reason);
END
$$;

SELECT __SCHEMA__.__PREFIX___kafka_replace_function('nack', 'anycompatible, interval', 'anycompatible, interval, text');

-- step: removing the nack that had no reason (brief SHARE lock on kafka_queue_waiting, if it exists)
SELECT __SCHEMA__.__PREFIX___kafka_drop_replaced('nack_v1(anycompatible, interval)', '__SCHEMA__.__PREFIX___kafka_queue_waiting');

-- step: snooze
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___snooze(receipt anycompatible, delay interval)
RETURNS int
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {INDEX_PLANS} AS $$
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_queue_check_interval('delay', delay, '0');
    RETURN __SCHEMA__.__PREFIX___kafka_queue_apply(receipt, 'snooze', delay, NULL);
END
$$;

-- step: reject
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___reject(receipt anycompatible, reason text DEFAULT NULL)
RETURNS int
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {INDEX_PLANS} AS $$
BEGIN
    RETURN __SCHEMA__.__PREFIX___kafka_queue_apply(receipt, 'reject', NULL, reason);
END
$$;

-- step: extend
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___extend(receipt anycompatible, visibility_timeout interval)
RETURNS int
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {INDEX_PLANS} AS $$
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_queue_check_interval('visibility_timeout', visibility_timeout, '1 microsecond');
    RETURN __SCHEMA__.__PREFIX___kafka_queue_apply(receipt, 'extend', visibility_timeout, NULL);
END
$$;

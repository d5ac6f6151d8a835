-- Records that SQL sends within transactions of its own (storage.md D19). They wait in kafka_outbox, so that no partition is
-- locked until such a transaction ends, and a gateway appends them when it has committed.

-- step: the partition of a key
-- As pgQueue's clients choose it: CRC-32, here four bits at a time, modulo the number of partitions.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_partition_of(key text, partition_count int)
RETURNS int
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    steps CONSTANT bigint[] := '{0,498536548,997073096,651767980,1994146192,1802195444,1303535960,1342533948,
        3988292384,4027552580,3604390888,3412177804,2607071920,2262029012,2685067896,3183342108}';
    bytes CONSTANT bytea := convert_to(key, 'UTF8');
    crc   bigint := 4294967295;
BEGIN
    FOR i IN 0 .. length(bytes) - 1 LOOP
        crc := crc # get_byte(bytes, i);
        crc := steps[(crc & 15) + 1] # (crc >> 4);
        crc := steps[(crc & 15) + 1] # (crc >> 4);
    END LOOP;
    RETURN (crc # 4294967295) % partition_count;
END
$$;

-- step: the partition of a key by murmur2
-- As Kafka's Java producer chooses it (BuiltInPartitioner.partitionForKey). The multiplier is below 2^31, so every product
-- fits in a bigint.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_murmur2_partition(key text, partition_count int)
RETURNS int
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    seed       CONSTANT bigint := 2538058380;
    multiplier CONSTANT bigint := 1540483477;
    mask       CONSTANT bigint := 4294967295;
    bytes      CONSTANT bytea := convert_to(key, 'UTF8');
    hash       bigint := seed # length(bytes);
    word       bigint := 0;
BEGIN
    FOR i IN 0 .. length(bytes) - 1 LOOP
        word := word | (get_byte(bytes, i)::bigint << (i % 4 * 8));
        IF i % 4 = 3 THEN
            word := (word * multiplier) & mask;
            hash := ((hash * multiplier) # ((word # (word >> 24)) * multiplier)) & mask;
            word := 0;
        END IF;
    END LOOP;
    IF length(bytes) % 4 > 0 THEN
        hash := ((hash # word) * multiplier) & mask;
    END IF;
    hash := ((hash # (hash >> 13)) * multiplier) & mask;
    RETURN ((hash # (hash >> 15)) & 2147483647) % partition_count;
END
$$;

-- step: validating an element of a header array
-- Returns the header in the form that every client decodes alike, and the bytes of its key and value.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_validate_header(INOUT header jsonb, number bigint, OUT bytes bigint)
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    hint CONSTANT text := 'Pass text headers as an object, {"source": "shop"}, '
        'or Base64 values as an array, [{"key": "source", "v": "c2hvcA=="}].';
    member  text;
    encoded text;
    unknown jsonb;
BEGIN
    IF jsonb_typeof(header->'key') IS DISTINCT FROM 'string' THEN
        RAISE EXCEPTION 'header % must be an object with a string "key"', number
            USING ERRCODE = 'invalid_parameter_value', HINT = hint;
    END IF;
    -- {"key": "a", "value": "b"} would otherwise arrive as a header without a value.
    unknown := nullif(header - ARRAY['key', 'kb', 'v'], '{}');
    IF unknown IS NOT NULL AND NOT header ? 'v' THEN
        RAISE EXCEPTION 'header % has the unknown member "%" instead of "v"', number, (SELECT min(k) FROM jsonb_object_keys(unknown) k)
            USING ERRCODE = 'invalid_parameter_value', HINT = hint;
    END IF;
    -- DataHub's Python client decodes "v": null as the Base64 text None.
    header := jsonb_strip_nulls(header);
    bytes := length(convert_to(header->>'key', 'UTF8')) + coalesce(octet_length(unknown::text), 0);
    FOREACH member IN ARRAY ARRAY['v', 'kb'] LOOP
        CONTINUE WHEN NOT header ? member;
        -- encode() breaks lines after 76 characters.
        encoded := translate(header->>member, E'\r\n', '');
        IF jsonb_typeof(header->member) <> 'string' OR octet_length(encoded) % 4 <> 0
            OR encoded !~ '^[A-Za-z0-9+/]*(?:[AQgw]==|[AEIMQUYcgkosw048]=)?$' THEN
            RAISE EXCEPTION '"%" of header % must be a padded Base64 string', member, number
                USING ERRCODE = 'invalid_parameter_value', HINT = hint;
        END IF;
        header := header || jsonb_build_object(member, encoded);
        bytes := bytes + length(decode(encoded, 'base64'));
    END LOOP;
END
$$;

-- step: the outbox key of a transaction
-- Another cluster reuses the transaction ids of restored or replicated rows, so the server's start time is mixed into bits 44 to 62.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_outbox_key(transaction_id xid8)
RETURNS xid8
LANGUAGE sql STABLE AS $$
    SELECT ($1::text::bigint # ((date_part('microseconds', pg_postmaster_start_time() AT TIME ZONE 'UTC')::bigint & 524287) << 44))::text::xid8
$$;

-- step: sending a record
-- It is in the topic a moment after the COMMIT, and after a ROLLBACK nowhere. In a partition the records of transactions
-- follow one another in the order of the commits, and those of one transaction in the order in which it has sent them.
--
-- key chooses the partition, unless "partition" says it; records without either share one for each transaction. A value that
-- is NULL deletes the key where the topic is compacted. headers: an object of texts, or an array as message.headers has it.
--
-- It has its owner's privileges, so that a role needs no more than to be granted this function.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___send(
    topic text, key text, value bytea, headers jsonb DEFAULT NULL, "partition" int DEFAULT NULL)
RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    this CONSTANT xid8 := __SCHEMA__.__PREFIX___kafka_outbox_key(pg_current_xact_id());
    found_topic record;
    of_partition int;
    partitioner text;
    stored_headers jsonb;
    header_bytes bigint;
    record_bytes bigint;
    most_bytes bigint;
BEGIN
    SELECT t.id, t.partition_count, __SCHEMA__.__PREFIX___kafka_topic_defaults() || coalesce(t.kafka_config, '{}') AS config INTO found_topic
      FROM __SCHEMA__.__PREFIX___topic t WHERE t.topic_name = $1 AND t.kafka_deleted_at IS NULL;
    IF NOT FOUND THEN
        RAISE EXCEPTION 'topic "%" does not exist', $1 USING ERRCODE = 'undefined_object',
            HINT = 'Create the topic first. Sending from SQL does not create topics.';
    END IF;

    -- Each header also counts its two length fields, so that the limit bounds the number of empty headers.
    IF jsonb_typeof($4) = 'object' THEN
        SELECT jsonb_agg(__SCHEMA__.__PREFIX___kafka_header(h.key, h.value)), sum(2 + length(h.key) + coalesce(length(h.value), 0))
          INTO stored_headers, header_bytes
          FROM (SELECT convert_to(e.key, 'UTF8') AS key, convert_to(e.value, 'UTF8') AS value FROM jsonb_each_text($4) e) h;
    ELSIF jsonb_typeof($4) = 'array' THEN
        SELECT jsonb_agg(h.header ORDER BY e.number), sum(2 + h.bytes) INTO stored_headers, header_bytes
          FROM jsonb_array_elements($4) WITH ORDINALITY e(header, number)
         CROSS JOIN LATERAL __SCHEMA__.__PREFIX___kafka_validate_header(e.header, e.number) h;
    ELSIF jsonb_typeof($4) <> 'null' THEN
        RAISE EXCEPTION 'headers must be a JSON object, an array or null, not a JSON %', jsonb_typeof($4)
            USING ERRCODE = 'invalid_parameter_value';
    END IF;
    -- The default is just below the largest response that librdkafka accepts (receive.message.max.bytes).
    most_bytes := coalesce((found_topic.config->>'max.message.bytes')::bigint, 99000000);
    record_bytes := coalesce(header_bytes, 0) + coalesce(length(convert_to($2, 'UTF8')), 0) + coalesce(length($3), 0);
    IF record_bytes > most_bytes THEN
        RAISE EXCEPTION 'record is too large for topic "%": the maximum is % bytes', $1, most_bytes
            USING ERRCODE = 'program_limit_exceeded',
            DETAIL = format('The key, value and headers total %s bytes.', record_bytes),
            HINT = 'Send a smaller record or raise max.message.bytes for the topic.';
    END IF;

    partitioner := coalesce(found_topic.config->>'pgqueue.partitioner', 'crc32');
    IF $5 IS NOT NULL THEN
        of_partition := $5;
    ELSIF $2 IS NULL THEN
        of_partition := this::text::numeric % found_topic.partition_count;
    ELSIF partitioner = 'crc32' THEN
        of_partition := __SCHEMA__.__PREFIX___kafka_partition_of($2, found_topic.partition_count);
    ELSIF partitioner = 'murmur2' THEN
        of_partition := __SCHEMA__.__PREFIX___kafka_murmur2_partition($2, found_topic.partition_count);
    ELSE
        RAISE EXCEPTION 'pgqueue.partitioner of topic % must be crc32 or murmur2, not "%"', $1, partitioner
            USING ERRCODE = 'invalid_parameter_value';
    END IF;
    IF of_partition NOT BETWEEN 0 AND found_topic.partition_count - 1 THEN
        RAISE EXCEPTION 'partition % of topic "%" does not exist', of_partition, $1 USING ERRCODE = 'undefined_object',
            HINT = format('Specify a partition from 0 to %s, or omit the argument.', found_topic.partition_count - 1);
    ELSIF $2 IS NULL AND found_topic.config->>'cleanup.policy' LIKE '%compact%' THEN
        RAISE EXCEPTION 'compacted topic "%" requires a record key', $1 USING ERRCODE = 'null_value_not_allowed';
    END IF;

    -- Senders never read the outbox tables: under SERIALIZABLE a read conflicts with every other sender's insert.
    -- ON CONFLICT takes no predicate lock.
    INSERT INTO __SCHEMA__.__PREFIX___kafka_outbox_commit (transaction_id, topic_id, partition_id)
    VALUES (this, found_topic.id, of_partition) ON CONFLICT DO NOTHING;
    INSERT INTO __SCHEMA__.__PREFIX___kafka_outbox (transaction_id, topic_id, partition_id, key, value, headers)
    VALUES (this, found_topic.id, of_partition, $2, $3, stored_headers);
END
$$;

REVOKE EXECUTE ON FUNCTION __SCHEMA__.__PREFIX___send(text, text, bytea, jsonb, int) FROM PUBLIC;

-- step: sending text and JSON
-- Both send the value as UTF-8. They run with the caller's privileges, so the grant on send controls all three functions.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___send_text(
    topic text, key text, value text, headers jsonb DEFAULT NULL, "partition" int DEFAULT NULL)
RETURNS void
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    PERFORM __SCHEMA__.__PREFIX___send($1, $2, convert_to($3, 'UTF8'), $4, $5);
END
$$;

CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___send_json(
    topic text, key text, value jsonb, headers jsonb DEFAULT NULL, "partition" int DEFAULT NULL)
RETURNS void
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    PERFORM __SCHEMA__.__PREFIX___send($1, $2, convert_to($3::text, 'UTF8'), $4, $5);
END
$$;

-- step: the next records of one partition
-- Its lock is held. kafka_max_timestamp: of the log so far, if that is later than now.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_append_sent(
    topic_id bigint, partition_id int, next_seq bigint, max_records int, max_timestamp bigint)
RETURNS void
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
SET lock_timeout = '50ms'
AS $$
#variable_conflict use_column
BEGIN
    WITH next AS MATERIALIZED (
        SELECT o.*, row_number() OVER (ORDER BY c."position", o.id) AS number
          FROM (SELECT * FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c
                 WHERE c.topic_id = $1 AND c.partition_id = $2 AND c."position" IS NOT NULL
                 ORDER BY c."position" LIMIT $4) c
         CROSS JOIN LATERAL (SELECT * FROM __SCHEMA__.__PREFIX___kafka_outbox o
                 WHERE o.transaction_id = c.transaction_id AND o.topic_id = c.topic_id AND o.partition_id = c.partition_id
                 ORDER BY o.id LIMIT $4) o
         ORDER BY c."position", o.id LIMIT $4
    ), gone AS (
        DELETE FROM __SCHEMA__.__PREFIX___kafka_outbox o USING next n
         WHERE o.transaction_id = n.transaction_id AND o.topic_id = n.topic_id AND o.partition_id = n.partition_id AND o.id = n.id
    )
    INSERT INTO __SCHEMA__.__PREFIX___message
        (topic_id, partition_id, enqueue_seq, routing_key, payload, headers, kafka_flags, kafka_max_timestamp)
    SELECT n.topic_id, n.partition_id, $3 + n.number - 1, coalesce(n.key, ''), coalesce(n.value, ''), n.headers,
           nullif((n.key IS NULL)::int + 2 * (n.value IS NULL)::int, 0), $5
      FROM next n ORDER BY n.number;
END
$$;

-- step: positions of committed transactions
-- Gives the earliest committed transactions positions above all that are waiting, and deletes their markers. The caller holds
-- the outbox lock. A transaction that becomes visible later therefore never splits one that is partly appended.
--
-- A prepared transaction took its commit_order at PREPARE. Commit timestamps place it exactly; without them it follows the last
-- transaction that saw it prepared. A transaction without a marker committed while the trigger was disabled.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_order_outbox(max_transactions int)
RETURNS void
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    use_timestamps boolean := false;
    last_position  bigint;
    ordered        xid8[];
BEGIN
    IF current_setting('track_commit_timestamp')::boolean THEN
        use_timestamps := EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c WHERE c."position" IS NULL AND c.is_prepared);
    END IF;
    ordered := ARRAY(
        SELECT t.transaction_id
          FROM (SELECT c.transaction_id, true AS is_committed, c.commit_order, NULL::bigint AS follows,
                       CASE WHEN use_timestamps THEN pg_xact_commit_timestamp(c.xmin) END AS committed_at
                  FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c WHERE c."position" IS NULL
                UNION ALL
                SELECT unnest(c.precedes), false, NULL, c.commit_order, NULL
                  FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c WHERE c."position" IS NULL AND c.precedes IS NOT NULL) t
         GROUP BY t.transaction_id HAVING bool_or(t.is_committed)
         ORDER BY max(t.committed_at) NULLS FIRST, max(greatest(2 * t.commit_order, 2 * t.follows + 1)) NULLS FIRST,
                  max(t.commit_order), t.transaction_id
         LIMIT max_transactions);
    SELECT coalesce(max(c."position"), 0) INTO last_position
      FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c WHERE c."position" IS NOT NULL;
    -- One statement per transaction, so that stale statistics cannot choose a quadratic join.
    FOR i IN 1 .. cardinality(ordered) LOOP
        DELETE FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c WHERE c.transaction_id = ordered[i] AND c.topic_id = 0;
        UPDATE __SCHEMA__.__PREFIX___kafka_outbox_commit c SET "position" = last_position + i WHERE c.transaction_id = ordered[i];
    END LOOP;
END
$$;

-- step: what was committed is appended
-- About max_records at most; returns the partitions that have got some. Partitions whose lock somebody has wait for the next
-- call, and all of them while another gateway is at it. What was sent to a topic that is deleted now is gone.
--
-- refusal: a constraint or trigger of the database's owner does not take the partition's next record. It waits with those
-- behind it until somebody has seen to it; the other partitions go on.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_empty_outbox(max_records int)
RETURNS TABLE (topic_id bigint, partition_id int, refusal text)
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
SET plan_cache_mode = force_generic_plan
SET enable_hashjoin = off
SET enable_mergejoin = off
SET enable_seqscan = off
SET jit = off
AS $$
#variable_conflict use_column
DECLARE
    waiting record;
    part    record;
    most    int;
BEGIN
    -- No topic has the id 0.
    IF NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_outbox_commit)
        OR NOT pg_try_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_lock_key(0, 0)) THEN
        RETURN;
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_order_outbox(max_records);
    SELECT array_agg(k.topic_id) AS topic_ids, array_agg(k.partition_id) AS partition_ids,
           array_agg(__SCHEMA__.__PREFIX___kafka_lock_key(k.topic_id, k.partition_id)) AS lock_keys, count(*) AS count
      INTO waiting
      FROM (SELECT DISTINCT c.topic_id, c.partition_id FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c
             WHERE c."position" IS NOT NULL ORDER BY 1, 2) k;
    IF waiting.count = 0 THEN
        RETURN;
    END IF;
    -- Busy producers leave no moment in which a partition is free: only who waits for it has a turn. Any of them, by chance.
    PERFORM __SCHEMA__.__PREFIX___kafka_wait_for_lock(waiting.lock_keys[1 + floor(random() * waiting.count)::int]);
    FOR part IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_lock_partitions(
            waiting.topic_ids, waiting.partition_ids, waiting.lock_keys) LOOP
        topic_id := part.topic_id;
        partition_id := part.partition_id;
        refusal := NULL;
        IF part.partition_id >= part.partition_count THEN
            DELETE FROM __SCHEMA__.__PREFIX___kafka_outbox o USING __SCHEMA__.__PREFIX___kafka_outbox_commit c
             WHERE c.topic_id = part.topic_id AND c.partition_id = part.partition_id AND c."position" IS NOT NULL
               AND o.transaction_id = c.transaction_id AND o.topic_id = c.topic_id AND o.partition_id = c.partition_id;
            RAISE WARNING 'discarded the records sent to partition % of the deleted topic with ID %', part.partition_id, part.topic_id;
        ELSE
            -- After a refusal one at a time, up to the one that is refused.
            FOREACH most IN ARRAY ARRAY[max_records / waiting.count + 1, 1] LOOP
                BEGIN
                    PERFORM __SCHEMA__.__PREFIX___kafka_append_sent(part.topic_id, part.partition_id, part.next_seq, most,
                        CASE WHEN part.max_timestamp > part.now_ms THEN part.max_timestamp END);
                    refusal := NULL;
                    EXIT;
                EXCEPTION WHEN lock_not_available THEN
                    -- Another session has locked a waiting record. The other partitions continue.
                    refusal := SQLERRM;
                    EXIT;
                WHEN OTHERS THEN
                    -- These pass, or are nobody's fault here: connections, resources, locks, the server's state.
                    IF left(SQLSTATE, 2) IN ('08', '40', '53', '55', '57', '58', 'XX') THEN
                        RAISE;
                    END IF;
                    refusal := SQLERRM;
                END;
            END LOOP;
            RETURN NEXT;
        END IF;
        DELETE FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c
         WHERE refusal IS NULL AND c.topic_id = part.topic_id AND c.partition_id = part.partition_id AND c."position" IS NOT NULL
           AND NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_outbox o WHERE o.transaction_id = c.transaction_id
                              AND o.topic_id = c.topic_id AND o.partition_id = c.partition_id);
    END LOOP;
END
$$;

-- step: recording the commit order (brief ACCESS EXCLUSIVE lock on kafka_outbox_commit)
-- The last step, so that running gateways understand markers before the first one exists.
--
-- A deferred trigger fires at commit, but also at SET CONSTRAINTS ALL IMMEDIATE. To tell which, it writes the transaction's
-- marker, and that fires it again. In immediate mode the second call is nested in the first: it defers the trigger and requeues
-- it. At commit the second call is not nested, and comes after the application's deferred checks, which may wait for locks.
--
-- commit_order is a message id, so that gateways with waiting consumers poll the outbox (storage.md D11). Every write is an
-- upsert because UPDATE would take predicate locks.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_outbox_position()
RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    IF TG_RELID <> '__SCHEMA__.__PREFIX___kafka_outbox_commit'::regclass THEN
        RAISE EXCEPTION 'trigger % on table % calls a function that is reserved for __PREFIX___kafka_outbox_commit',
            TG_NAME, TG_RELID::regclass USING ERRCODE = 'insufficient_privilege';
    END IF;
    -- Rows that a restore or logical replication copies keep their order.
    IF NEW.transaction_id <> __SCHEMA__.__PREFIX___kafka_outbox_key(pg_current_xact_id()) THEN
        RETURN NULL;
    ELSIF NEW.topic_id <> 0 THEN
        INSERT INTO __SCHEMA__.__PREFIX___kafka_outbox_commit (transaction_id, topic_id, partition_id)
        VALUES (NEW.transaction_id, 0, 0) ON CONFLICT DO NOTHING;
        RETURN NULL;
    ELSIF NEW.is_requeued THEN
        NEW.is_requeued := false;
    ELSIF pg_trigger_depth() > 1 THEN
        SET CONSTRAINTS __SCHEMA__.__PREFIX___kafka_outbox_position DEFERRED;
        NEW.is_requeued := true;
    ELSE
        NEW.commit_order := nextval('__SCHEMA__.__PREFIX___message_id_seq');
        IF current_setting('max_prepared_transactions') <> '0' THEN
            -- Only the statement text shows this. A false match merely leaves "precedes" empty.
            NEW.is_prepared := current_query() ~* '\mprepare\s+transaction\M';
            IF NEW.is_prepared IS NOT TRUE THEN
                -- The view has 32-bit ids. The full id is the one within 2^31 of this transaction's.
                SELECT array_agg(__SCHEMA__.__PREFIX___kafka_outbox_key(prepared.id)) INTO NEW.precedes
                  FROM pg_prepared_xacts p, (SELECT pg_current_xact_id()::text::bigint - 2147483648 AS id) lowest,
                       LATERAL (SELECT (lowest.id + ((p.transaction::text::bigint - lowest.id) & 4294967295))::text::xid8 AS id) prepared
                 WHERE p.database = current_database() AND pg_xact_status(prepared.id) = 'in progress';
            END IF;
        END IF;
    END IF;
    INSERT INTO __SCHEMA__.__PREFIX___kafka_outbox_commit (transaction_id, topic_id, partition_id) VALUES (NEW.transaction_id, 0, 0)
    ON CONFLICT (transaction_id, topic_id, partition_id) DO UPDATE
       SET commit_order = NEW.commit_order, is_requeued = NEW.is_requeued, is_prepared = NEW.is_prepared, precedes = NEW.precedes;
    RETURN NULL;
END
$$;

REVOKE EXECUTE ON FUNCTION __SCHEMA__.__PREFIX___kafka_outbox_position() FROM PUBLIC;

DROP TRIGGER IF EXISTS __PREFIX___kafka_outbox_position ON __SCHEMA__.__PREFIX___kafka_outbox_commit;
CREATE CONSTRAINT TRIGGER __PREFIX___kafka_outbox_position
    AFTER INSERT OR UPDATE ON __SCHEMA__.__PREFIX___kafka_outbox_commit DEFERRABLE INITIALLY DEFERRED
    FOR EACH ROW WHEN (NEW."position" IS NULL AND NEW.commit_order IS NULL)
    EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_outbox_position();
-- A trigger of a table that logical replication fills may send, too.
ALTER TABLE __SCHEMA__.__PREFIX___kafka_outbox_commit ENABLE ALWAYS TRIGGER __PREFIX___kafka_outbox_position;

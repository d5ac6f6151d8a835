-- Selects visible records from the log (queues.md section 1).

-- step: the size of a row in a response
-- Without is_exact, the result is an upper bound for which nothing is decompressed: Snappy expands at most 22 times, and a jsonb
-- value has at most 256 MiB.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_row_bytes(m __SCHEMA__.__PREFIX___message, is_exact boolean)
RETURNS bigint
LANGUAGE sql STABLE AS $$
    SELECT CASE WHEN ($1).payload_compression <> {COMPRESSION_SNAPPY} THEN octet_length(($1).payload)
                WHEN $2 THEN (__SCHEMA__.__PREFIX___kafka_snappy_header(($1).payload)).uncompressed_size ELSE octet_length(($1).payload) * 22::bigint END
         + CASE WHEN pg_column_compression(($1).headers) IS NULL THEN coalesce(pg_column_size(($1).headers), 0)
                WHEN $2 THEN octet_length(($1).headers::text) ELSE 268435456 END
         + greatest(octet_length(($1).routing_key), octet_length(($1).kafka_key)) + 8
$$;

-- step: the next visible records
-- Takes records with after_seq < seq < before_seq, of one priority or of all (NULL), up to the limits. last_seq is the last
-- offset that was taken or passed. With a queue ID, records that are not due yet become waiting records; max_delayed limits
-- how many. The first row is taken whatever its size.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_scan(
    topic bigint, partition int, lane int, after_seq bigint, before_seq bigint, max_records int, max_bytes bigint,
    is_read_committed boolean, whole_batches boolean, delaying_queue bigint, max_delayed int,
    OUT seqs int8multirange, OUT records int, OUT bytes bigint, OUT last_seq bigint)
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    at         CONSTANT timestamptz := clock_timestamp();
    is_limited CONSTANT boolean := max_bytes < 1e18;
    m          record;
    is_plain   boolean;
    taken      int8range[] := '{}';
    delayed    int8range[] := '{}';
    delayed_to timestamptz;
    first_seq  bigint;
BEGIN
    -- The usual case needs no loop: consecutive record rows that are all due.
    IF coalesce(lane, 5) = 5 THEN
        last_seq := least(after_seq + max_records, before_seq - 1);
        SELECT count(*), sum(r.bytes),
               bool_and(coalesce(r.priority = lane, r.priority >= 0) AND (delaying_queue IS NULL OR r.kafka_deliver_at > at IS NOT TRUE))
          INTO records, bytes, is_plain
          FROM (SELECT r.priority, r.kafka_deliver_at, __SCHEMA__.__PREFIX___kafka_queue_row_bytes(r, false) AS bytes FROM __SCHEMA__.__PREFIX___message r
                 WHERE r.topic_id = topic AND r.partition_id = partition AND r.enqueue_seq > after_seq AND r.enqueue_seq <= last_seq
                 ORDER BY r.enqueue_seq OFFSET 0) r;
        IF is_plain AND records = last_seq - after_seq AND bytes <= max_bytes THEN
            seqs := int8multirange(int8range(after_seq + 1, last_seq + 1));
            RETURN;
        END IF;
    END IF;

    records := 0;
    bytes := 0;
    last_seq := before_seq - 1;
    -- The scan has no upper bound, because convert may have merged the last records into a batch row that ends later.
    FOR m IN
        (SELECT r.enqueue_seq AS seq, __SCHEMA__.__PREFIX___kafka_row_records(r.kafka_flags, r.kafka_batch_records) AS records, r.kafka_deliver_at AS due_at,
                __SCHEMA__.__PREFIX___kafka_queue_row_bytes(r, is_limited) AS bytes,
                r.priority >= 0 AND coalesce(r.priority = lane, true)
                    OR coalesce(r.kafka_flags & CASE WHEN is_read_committed THEN {FLAG_BATCH|FLAG_ABORTED} ELSE {FLAG_BATCH} END = {FLAG_BATCH}, false) AS is_visible
           FROM __SCHEMA__.__PREFIX___message r
          WHERE coalesce(lane, 5) = 5 AND r.topic_id = topic AND r.partition_id = partition AND r.enqueue_seq > after_seq
            AND (coalesce(r.priority + 0 = lane, true) OR r.kafka_flags & {FLAG_BATCH} <> 0 OR r.enqueue_seq >= before_seq)
          ORDER BY r.enqueue_seq)
        UNION ALL
        (SELECT r.enqueue_seq, 1, r.kafka_deliver_at,
                __SCHEMA__.__PREFIX___kafka_queue_row_bytes(r, is_limited), true
           FROM __SCHEMA__.__PREFIX___message r
          WHERE lane <> 5 AND r.topic_id = topic AND r.partition_id = partition AND r.priority <> 5
            AND r.priority BETWEEN lane AND lane AND r.enqueue_seq > after_seq
          ORDER BY r.priority, r.enqueue_seq)
    LOOP
        first_seq := greatest(m.seq - m.records, after_seq) + 1;
        EXIT WHEN first_seq >= before_seq;
        CONTINUE WHEN NOT m.is_visible;
        IF m.due_at > at AND delaying_queue IS NOT NULL THEN
            IF m.due_at <> delayed_to OR cardinality(delayed) = 1024 THEN
                PERFORM __SCHEMA__.__PREFIX___kafka_queue_delay(delaying_queue, lane, delayed, delayed_to);
                delayed := '{}';
            END IF;
            delayed := delayed || int8range(m.seq, m.seq + 1);
            delayed_to := m.due_at;
            max_delayed := max_delayed - 1;
            IF max_delayed = 0 THEN
                last_seq := m.seq;
                EXIT;
            END IF;
        ELSIF records > 0 AND bytes + m.bytes > max_bytes THEN
            last_seq := first_seq - 1;
            EXIT;
        ELSE
            m.seq := least(m.seq, before_seq - 1, CASE WHEN NOT whole_batches THEN first_seq + max_records - records - 1 END);
            taken := taken || int8range(first_seq, m.seq + 1);
            records := records + m.seq + 1 - first_seq;
            bytes := bytes + m.bytes;
            IF records >= max_records THEN
                last_seq := m.seq;
                EXIT;
            END IF;
        END IF;
    END LOOP;
    IF delayed <> '{}' THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_delay(delaying_queue, lane, delayed, delayed_to);
    END IF;
    seqs := int8multirange(VARIADIC taken);
END
$$;

-- step: setting delayed records aside
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_delay(queue_id bigint, priority int, seqs int8range[], due_at timestamptz)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_waiting (queue_id, first_seq, due_at, delivery_count, priority, seqs)
    VALUES ($1, lower($3[1]), $4, 0, $2, int8multirange(VARIADIC $3));
END
$$;

-- step: whether the dequeue index omits priority 5
-- IMMUTABLE makes PostgreSQL evaluate it once for a cached plan, which is invalidated when the table's indexes change.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_has_lean_dequeue_index(message_table regclass)
RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$
    SELECT EXISTS (SELECT FROM pg_catalog.pg_index
                    WHERE indrelid = $1 AND indpred IS NOT NULL AND indexrelid = to_regclass('__SCHEMA__.idx___PREFIX___message_dequeue'))
$$;

-- step: searching every partition for a priority other than 5
-- The lookups skip batch rows, and the records of priority 5 if the index has them. since and until limit the time partitions.
DROP FUNCTION IF EXISTS __SCHEMA__.__PREFIX___kafka_queue_search_priorities(bigint, int);

CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_search_priorities(
    topic bigint, partition_count int, since timestamptz DEFAULT '-infinity', until timestamptz DEFAULT 'infinity')
RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
    RETURN EXISTS (
        SELECT FROM (SELECT generate_series(0, partition_count - 1) AS id) p,
               unnest(CASE WHEN __SCHEMA__.__PREFIX___kafka_has_lean_dequeue_index('__SCHEMA__.__PREFIX___message') THEN '{"[0,10)"}'::int4range[] ELSE '{"[0,5)","[6,10)"}' END) r,
               LATERAL (SELECT FROM __SCHEMA__.__PREFIX___message m
                         WHERE m.topic_id = topic AND m.partition_id = p.id AND m.priority <> 5
                           AND m.priority >= lower(r) AND m.priority < upper(r) AND m.enqueued_at BETWEEN since AND until
                         ORDER BY m.priority LIMIT 1) m);
END
$$;

-- step: whether a topic has a record with a priority other than 5
-- The lean index has only those records and batch rows, so one lookup is enough for a topic without batch rows.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_has_priorities(topic __SCHEMA__.__PREFIX___topic)
RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
    IF topic.kafka_has_segments OR topic.kafka_has_aborted OR NOT __SCHEMA__.__PREFIX___kafka_has_lean_dequeue_index('__SCHEMA__.__PREFIX___message') THEN
        RETURN __SCHEMA__.__PREFIX___kafka_queue_search_priorities(topic.id, topic.partition_count);
    END IF;
    RETURN (SELECT true FROM __SCHEMA__.__PREFIX___message m WHERE m.topic_id = topic.id AND m.priority <> 5 AND m.priority + 0 >= 0
             ORDER BY m.partition_id, m.priority LIMIT 1) IS NOT NULL;
END
$$;

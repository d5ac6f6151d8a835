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

-- step: the time at which a call stops passing over records that it cannot take
-- The call then commits its progress well before a statement timeout, and the next call continues from there. Planning can use up the
-- time, so a caller checks it only after the work of 2,000 rows.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_deadline()
RETURNS timestamptz
LANGUAGE sql VOLATILE AS $$
    SELECT clock_timestamp() + least(interval '250 milliseconds', nullif(current_setting('statement_timeout')::interval, '0') / 4)
$$;

-- step: the next rows of a log
-- Of one priority other than 5, or else of all. A batch row has priority 5, and a row that the reader cannot see has none. bytes is
-- 0 without needs_bytes. The scan has no upper bound, because convert may have merged records into a batch row that ends later.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_window(topic bigint, partition int, lane int, after_seq bigint, max_rows int,
    since timestamptz, until timestamptz, is_read_committed boolean, needs_bytes boolean)
RETURNS TABLE (first_seq bigint, seq bigint, priority int, deliver_at timestamptz, bytes float8, key text, is_batch boolean)
LANGUAGE sql STABLE AS $$
    SELECT greatest(m.enqueue_seq - __SCHEMA__.__PREFIX___kafka_row_records(m.kafka_flags, m.kafka_batch_records), $4) + 1, m.enqueue_seq,
           CASE WHEN m.priority >= 0 THEN m.priority
                WHEN m.kafka_flags & CASE WHEN $8 THEN {FLAG_BATCH|FLAG_ABORTED} ELSE {FLAG_BATCH} END = {FLAG_BATCH} THEN 5 END,
           m.kafka_deliver_at, m.bytes::float8, CASE WHEN coalesce(m.kafka_flags & {FLAG_NULL_KEY}, 0) = 0 THEN m.routing_key END,
           m.kafka_flags & {FLAG_BATCH} <> 0 IS TRUE
      -- The bounds of the unused branch exclude every time partition.
      FROM ((SELECT r.enqueue_seq, r.kafka_flags, r.kafka_batch_records, r.priority, r.kafka_deliver_at, r.routing_key,
                    CASE WHEN $9 THEN __SCHEMA__.__PREFIX___kafka_queue_row_bytes(r, true) ELSE 0 END AS bytes
               FROM __SCHEMA__.__PREFIX___message r
              WHERE r.topic_id = $1 AND r.partition_id = $2 AND r.enqueue_seq > $4
                AND r.enqueued_at >= CASE WHEN coalesce($3, 5) = 5 THEN $6 END AND r.enqueued_at < $7
              ORDER BY r.enqueue_seq LIMIT $5)
            UNION ALL
            (SELECT r.enqueue_seq, r.kafka_flags, r.kafka_batch_records, r.priority, r.kafka_deliver_at, r.routing_key,
                    CASE WHEN $9 THEN __SCHEMA__.__PREFIX___kafka_queue_row_bytes(r, true) ELSE 0 END
               FROM __SCHEMA__.__PREFIX___message r
              WHERE r.topic_id = $1 AND r.partition_id = $2 AND r.priority <> 5 AND r.priority BETWEEN $3 AND $3 AND r.enqueue_seq > $4
                AND r.enqueued_at >= CASE WHEN $3 <> 5 THEN $6 END
              ORDER BY r.priority, r.enqueue_seq LIMIT $5)) m
$$;

-- step: the next visible records
-- Takes records with after_seq < seq < before_seq, of one priority or of all (NULL), up to the limits. The first row is taken whatever
-- its size. last_seq is the last offset that was taken or passed, and since and until bound the enqueued_at of the records. With a
-- queue ID, records that are not due yet become waiting records. is_overdue: the scan has stopped at the deadline.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_scan(
    layout __SCHEMA__.__PREFIX___kafka_queue_layout, lane int, after_seq bigint, before_seq bigint, max_records int, max_bytes bigint,
    is_read_committed boolean, whole_batches boolean, delaying_queue bigint, deadline timestamptz,
    OUT seqs int8multirange, OUT records int, OUT bytes bigint, OUT last_seq bigint, OUT since timestamptz, OUT until timestamptz,
    OUT is_overdue boolean)
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    at         CONSTANT timestamptz := CASE WHEN delaying_queue IS NULL THEN 'infinity' ELSE clock_timestamp() END;
    is_limited CONSTANT boolean := max_bytes < 1e18;
    max_rows   int := least(max_records, 2000);
    is_plain   boolean;
    is_in_run  boolean;
    lower_at   timestamptz;
    upper_at   timestamptz;
    part       record;
BEGIN
    since := __SCHEMA__.__PREFIX___kafka_queue_since(layout, after_seq + 1, lane);
    is_overdue := false;
    -- The usual case: consecutive record rows that are all due.
    IF coalesce(lane, 5) = 5 THEN
        last_seq := least(after_seq + max_records, before_seq - 1);
        until := __SCHEMA__.__PREFIX___kafka_queue_until(layout, last_seq);
        SELECT count(*), sum(r.bytes), bool_and(coalesce(r.priority = lane, r.priority >= 0) AND r.kafka_deliver_at > at IS NOT TRUE)
          INTO records, bytes, is_plain
          FROM (SELECT r.priority, r.kafka_deliver_at, __SCHEMA__.__PREFIX___kafka_queue_row_bytes(r, false) AS bytes FROM __SCHEMA__.__PREFIX___message r
                 WHERE r.topic_id = layout.topic_id AND r.partition_id = layout.partition_id AND r.enqueue_seq > after_seq AND r.enqueue_seq <= last_seq
                   AND r.enqueued_at >= since AND r.enqueued_at < until
                 ORDER BY r.enqueue_seq OFFSET 0) r;
        IF is_plain AND records = last_seq - after_seq AND bytes <= max_bytes THEN
            seqs := int8multirange(int8range(after_seq + 1, last_seq + 1));
            RETURN;
        END IF;
    END IF;

    seqs := '{}';
    records := 0;
    bytes := 0;
    last_seq := after_seq;
    WHILE last_seq + 1 < before_seq AND records < max_records AND NOT is_overdue LOOP
        lower_at := __SCHEMA__.__PREFIX___kafka_queue_since(layout, last_seq + 1, lane);
        upper_at := CASE WHEN lane <> 5 THEN 'infinity' ELSE __SCHEMA__.__PREFIX___kafka_queue_until(layout, least(last_seq + max_rows, before_seq - 1)) END;
        -- A long run of delayed records needs no running totals.
        IF is_in_run AND last_seq + max_rows < before_seq THEN
            INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_waiting (queue_id, first_seq, due_at, delivery_count, priority, seqs, is_estimate)
            SELECT delaying_queue, last_seq + 1, min(m.deliver_at), 0, lane, int8multirange(int8range(last_seq + 1, last_seq + 1 + max_rows)), true
              FROM __SCHEMA__.__PREFIX___kafka_queue_delayed(layout.topic_id, layout.partition_id, lane, last_seq + 1, last_seq + 1 + max_rows, at, lower_at) m
            HAVING count(*) = max_rows;
            IF FOUND THEN
                last_seq := last_seq + max_rows;
                is_overdue := clock_timestamp() > deadline;
                CONTINUE;
            END IF;
        END IF;
        LOOP
            SELECT count(*) AS rows, sum((r.seq + 1 - r.first_seq)::int) = max(r.seq) - last_seq AS is_consecutive, bool_and(r.fits) AS is_whole,
                   max(r.end_seq) FILTER (WHERE r.fits) - 1 AS last_seq,
                   range_agg(int8range(r.first_seq, r.end_seq)) FILTER (WHERE r.fits AND r.records > 0) AS seqs,
                   coalesce(sum((r.end_seq - r.first_seq)::int) FILTER (WHERE r.fits AND r.records > 0), 0) AS records,
                   coalesce(sum(r.bytes) FILTER (WHERE r.fits), 0) AS bytes,
                   range_agg(int8range(r.first_seq, r.end_seq)) FILTER (WHERE r.fits AND r.due_at IS NOT NULL) AS delayed,
                   min(r.due_at) FILTER (WHERE r.fits) AS first_due, max(r.due_at) FILTER (WHERE r.fits) AS last_due
              INTO part
              FROM (SELECT r.*, r.room > 0 AND (r.total_bytes <= max_bytes OR r.room = max_records) AS fits,
                           CASE WHEN whole_batches OR r.records <= r.room OR r.room <= 0 THEN r.seq + 1 ELSE r.first_seq + r.room END AS end_seq
                      FROM (SELECT r.*, max_records - __PREFIX___kafka_queue_scan.records - sum(r.records) OVER earlier + r.records AS room,
                                   __PREFIX___kafka_queue_scan.bytes + sum(r.bytes) OVER earlier AS total_bytes
                              FROM (SELECT w.first_seq, w.seq, CASE WHEN w.is_wanted AND w.deliver_at > at THEN w.deliver_at END AS due_at,
                                           CASE WHEN w.is_wanted AND w.deliver_at > at IS NOT TRUE THEN (w.seq + 1 - w.first_seq)::int ELSE 0 END AS records,
                                           CASE WHEN w.is_wanted AND w.deliver_at > at IS NOT TRUE THEN w.bytes ELSE 0 END AS bytes
                                      FROM (SELECT w.first_seq, least(w.seq, before_seq - 1) AS seq, w.deliver_at, w.bytes,
                                                   w.priority = coalesce(lane, w.priority) AS is_wanted
                                              FROM __SCHEMA__.__PREFIX___kafka_queue_window(layout.topic_id, layout.partition_id, lane, last_seq, max_rows,
                                                       lower_at, upper_at, is_read_committed, is_limited) w OFFSET 0) w
                                     WHERE w.first_seq < before_seq OFFSET 0) r
                            WINDOW earlier AS (ROWS UNBOUNDED PRECEDING)) r OFFSET 0) r;
            EXIT WHEN upper_at = 'infinity' OR part.is_consecutive;
            upper_at := 'infinity';
        END LOOP;
        until := greatest(until, upper_at);
        seqs := coalesce(seqs + part.seqs, seqs);
        records := records + part.records;
        bytes := bytes + part.bytes;
        last_seq := coalesce(part.last_seq, last_seq);
        IF part.delayed IS NOT NULL THEN
            INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_waiting (queue_id, first_seq, due_at, delivery_count, priority, seqs, is_estimate)
            VALUES (delaying_queue, lower(part.delayed), part.first_due, 0, lane, part.delayed, part.first_due < part.last_due);
        END IF;
        is_in_run := __SCHEMA__.__PREFIX___kafka_queue_size(part.delayed) = 2000;
        EXIT WHEN NOT part.is_whole OR records >= max_records;
        IF part.rows < max_rows AND upper_at = 'infinity' THEN
            last_seq := before_seq - 1;
        END IF;
        is_overdue := max_rows = 2000 AND part.records < part.rows AND last_seq + 1 < before_seq AND clock_timestamp() > deadline IS TRUE;
        -- Enough rows for the missing records, at the rate so far.
        max_rows := least(2000, 4 + 1.25 * (max_records - records) * part.rows / greatest(part.records, 0.25));
    END LOOP;
END
$$;

-- step: the visible records of a set
-- Up to max_bytes, but at least one row. passed is the part of the set that was examined.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_select(
    layout __SCHEMA__.__PREFIX___kafka_queue_layout, wanted int8multirange, start_seq bigint, max_bytes bigint, is_read_committed boolean,
    OUT seqs int8multirange, OUT bytes bigint, OUT passed int8multirange, OUT since timestamptz, OUT until timestamptz)
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    kept     int8multirange := wanted * int8multirange(int8range(start_seq, NULL));
    selected record;
BEGIN
    IF kept <> wanted THEN
        IF current_setting('transaction_isolation') <> 'read committed' THEN
            -- Fails if the rows have moved to another time partition since the snapshot.
            PERFORM FROM unnest(wanted - kept) r, __SCHEMA__.__PREFIX___kafka_queue_retained k
              WHERE k.topic_id = layout.topic_id AND k.partition_id = layout.partition_id AND k.seq >= lower(r) AND k.seq < upper(r) FOR SHARE OF k;
        END IF;
        kept := kept + (SELECT k.seqs FROM __SCHEMA__.__PREFIX___kafka_queue_retained_seqs(layout.topic_id, layout.partition_id, wanted - kept) k);
    END IF;
    since := __SCHEMA__.__PREFIX___kafka_queue_since(layout, lower(kept), 5);
    until := __SCHEMA__.__PREFIX___kafka_queue_until(layout, upper(kept) - 1);
    LOOP
        SELECT range_agg(r.seqs) AS existing, range_agg(r.seqs) FILTER (WHERE r.fits AND r.is_visible) AS seqs,
               sum(r.bytes) FILTER (WHERE r.fits) AS bytes, min(lower(r.seqs)) FILTER (WHERE NOT r.fits) AS end_seq
          INTO selected
          FROM (SELECT r.*, sum(r.bytes) OVER earlier <= max_bytes OR sum(r.is_visible::int) OVER earlier <= 1 AS fits
                  FROM (SELECT k.seqs * int8range(w.first_seq, w.seq + 1) AS seqs, w.priority IS NOT NULL AS is_visible,
                               CASE WHEN w.priority IS NULL THEN 0 ELSE w.bytes END AS bytes
                          FROM (SELECT unnest(kept) AS seqs) k
                         CROSS JOIN LATERAL __SCHEMA__.__PREFIX___kafka_queue_window(layout.topic_id, layout.partition_id, NULL, lower(k.seqs) - 1,
                               (upper(k.seqs) - lower(k.seqs))::int, since, until, is_read_committed, max_bytes < 1e18) w
                         WHERE w.first_seq < upper(k.seqs) OFFSET 0) r
                WINDOW earlier AS (ROWS UNBOUNDED PRECEDING)) r;
        EXIT WHEN until = 'infinity' OR selected.existing = kept;
        until := 'infinity';
    END LOOP;
    seqs := coalesce(selected.seqs, '{}');
    bytes := coalesce(selected.bytes, 0);
    passed := wanted * int8multirange(int8range(NULL, selected.end_seq));
END
$$;

-- step: the delayed records of one priority in a range
-- The conditions and the order match the index of delayed records.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_delayed(
    topic bigint, partition int, lane int, first_seq bigint, end_seq bigint, due_after timestamptz, since timestamptz)
RETURNS TABLE (seq bigint, deliver_at timestamptz)
LANGUAGE sql STABLE AS $$
    SELECT m.enqueue_seq, m.kafka_deliver_at FROM __SCHEMA__.__PREFIX___message m
     WHERE m.topic_id = $1 AND m.partition_id = $2 AND m.priority BETWEEN $3 AND $3 AND m.enqueue_seq >= $4 AND m.enqueue_seq < $5
       AND m.kafka_deliver_at > $6 AND m.enqueued_at >= $7
     ORDER BY m.priority, m.enqueue_seq, m.kafka_deliver_at
$$;

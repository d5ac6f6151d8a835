-- Orders the records of a group by key (queues.md section 9). The caller of each function holds the queue's lock.
--
-- A key is busy while kafka_queue_key or kafka_queue_waiting has it. Of its waiting rows, at most one has a finite due_at, and none
-- while one of its records is in flight.

-- step: the hash that stands for a key
-- Two keys with the same hash merely wait for each other.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_key_hash(key text)
RETURNS bigint
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    SELECT hashtextextended($1 COLLATE "C", 0)
$$;

-- step: the first waiting row of a key
-- The row that is not blocked, or else the one with the earliest record.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_key_head(queue_id bigint, key_hash bigint)
RETURNS TABLE (location tid, due_at timestamptz)
LANGUAGE sql STABLE AS $$
    (SELECT w.ctid, w.due_at FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.key_hash = $2 AND w.queue_id = $1 AND w.due_at < 'infinity'
        AND w.due_at >= (SELECT f.due_at FROM __SCHEMA__.__PREFIX___kafka_queue_floor_of($1) f) ORDER BY w.due_at, w.first_seq LIMIT 1)
    UNION ALL
    (SELECT w.ctid, w.due_at FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.key_hash = $2 AND w.queue_id = $1 AND w.due_at = 'infinity'
        AND w.first_seq >= (SELECT f.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_floor_of($1) f) ORDER BY w.first_seq LIMIT 1)
    LIMIT 1
$$;

-- step: making the next record of each key ready
-- Leaves the keys that have a record in flight or another row that is not blocked.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_unblock(queue bigint, key_hashes bigint[])
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    heads CONSTANT tid[] := ARRAY(
        SELECT h.location FROM unnest(key_hashes) k(hash), __SCHEMA__.__PREFIX___kafka_queue_key_head(queue, k.hash) h
         WHERE (SELECT w.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_first_waiting(queue) w) IS NOT NULL
           AND CASE WHEN h.due_at = 'infinity' THEN k.hash NOT IN (SELECT unnest(b.key_hashes) FROM __SCHEMA__.__PREFIX___kafka_queue_keys(queue) b) END);
BEGIN
    IF heads <> '{}' THEN
        UPDATE __SCHEMA__.__PREFIX___kafka_queue_waiting w SET due_at = greatest(statement_timestamp(), (SELECT f.due_at FROM __SCHEMA__.__PREFIX___kafka_queue_floor_of(queue) f))
         WHERE w.ctid = ANY (heads);
    END IF;
END
$$;

-- step: the rows of kafka_queue_key that have a settled record
-- unsettled is the rest of the delivery.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_settled_keys(queue_id bigint)
RETURNS TABLE (location tid, seqs bigint[], key_hashes bigint[], unsettled int8multirange)
LANGUAGE sql STABLE AS $$
    SELECT k.location, k.seqs, k.key_hashes, coalesce(open.seqs, '{}') FROM __SCHEMA__.__PREFIX___kafka_queue_keys($1) k
      LEFT JOIN LATERAL (SELECT u.seqs, u.seqs = d.seqs AS is_whole FROM __SCHEMA__.__PREFIX___kafka_queue_delivery d, __SCHEMA__.__PREFIX___kafka_queue_unsettled(d) u
                          WHERE d.queue_id = $1 AND d.id = k.delivery_id OFFSET 0) open ON true
     WHERE CASE WHEN open.is_whole THEN false ELSE EXISTS (SELECT FROM unnest(k.seqs) s WHERE open.seqs @> s IS NOT TRUE) END
$$;

-- step: freeing the keys of settled records
-- Returns whether there were any. A record that was released holds its key through its waiting row.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_free_keys(queue bigint)
RETURNS boolean
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    settled record;
    freed   bigint[];
BEGIN
    FOR settled IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_settled_keys(queue) LOOP
        IF isempty(settled.unsettled) OR cardinality(settled.seqs) = 1 THEN
            DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_key k WHERE k.ctid = settled.location;
            freed := freed || settled.key_hashes;
            CONTINUE;
        END IF;
        SELECT array_agg(r.seq) FILTER (WHERE settled.unsettled @> r.seq), array_agg(r.hash) FILTER (WHERE settled.unsettled @> r.seq),
               freed || array_agg(r.hash) FILTER (WHERE NOT settled.unsettled @> r.seq)
          INTO settled.seqs, settled.key_hashes, freed FROM unnest(settled.seqs, settled.key_hashes) r(seq, hash);
        IF settled.seqs IS NULL THEN
            DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_key k WHERE k.ctid = settled.location;
        ELSE
            UPDATE __SCHEMA__.__PREFIX___kafka_queue_key k SET seqs = settled.seqs, key_hashes = settled.key_hashes WHERE k.ctid = settled.location;
        END IF;
    END LOOP;
    IF freed IS NOT NULL THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_unblock(queue, freed);
    END IF;
    RETURN freed IS NOT NULL;
END
$$;

-- step: adding records that are behind the cursors to their keys
-- For redriven and retained records.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_add_to_keys(queue __SCHEMA__.__PREFIX___kafka_queue, seqs int8multirange)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    since      CONSTANT timestamptz := __SCHEMA__.__PREFIX___kafka_queue_since((__SCHEMA__.__PREFIX___kafka_queue_log(queue.topic_id, queue.partition_id, false)).layout, lower(seqs), 5);
    key_hashes bigint[];
BEGIN
    WITH inserted AS (
        INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_waiting AS w (queue_id, first_seq, due_at, delivery_count, priority, seqs, key_hash, is_estimate)
        SELECT queue.id, m.first_seq, CASE WHEN m.key IS NULL OR m.is_batch THEN now() ELSE 'infinity' END, 0, m.priority,
               int8multirange(r.seqs * int8range(m.first_seq, m.seq + 1)), CASE WHEN NOT m.is_batch THEN __SCHEMA__.__PREFIX___kafka_queue_key_hash(m.key) END,
               m.deliver_at > now() IS TRUE
          FROM (SELECT unnest($2) AS seqs) r, __SCHEMA__.__PREFIX___kafka_queue_window(queue.topic_id, queue.partition_id, NULL, lower(r.seqs) - 1,
               (upper(r.seqs) - lower(r.seqs))::int, since, 'infinity', true, false) m
         WHERE m.first_seq < upper(r.seqs) AND m.priority IS NOT NULL
        RETURNING w.key_hash)
    SELECT array_agg(DISTINCT i.key_hash) INTO key_hashes FROM inserted i WHERE i.key_hash IS NOT NULL;
    PERFORM __SCHEMA__.__PREFIX___kafka_queue_unblock(queue.id, key_hashes);
END
$$;

-- step: the next records whose keys are free
-- Like kafka_queue_scan, but it reads all priorities in offset order. Each record that it passes becomes a waiting record.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_scan_by_key(
    queue bigint, layout __SCHEMA__.__PREFIX___kafka_queue_layout, lane int, cursors bigint[], after_seq bigint, before_seq bigint, max_records int, max_bytes bigint,
    deadline timestamptz, OUT seqs int8multirange, OUT records int, OUT bytes bigint, OUT last_seq bigint, OUT since timestamptz,
    OUT until timestamptz, OUT is_overdue boolean, OUT key_seqs bigint[], OUT key_hashes bigint[])
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    at       CONSTANT timestamptz := clock_timestamp();
    max_rows int := least(max_records, 2000);
    lower_at timestamptz;
    upper_at timestamptz;
    part     record;
BEGIN
    since := __SCHEMA__.__PREFIX___kafka_queue_since(layout, after_seq + 1, 5);
    seqs := '{}';
    records := 0;
    bytes := 0;
    last_seq := after_seq;
    is_overdue := false;
    WHILE last_seq + 1 < before_seq AND records < max_records AND NOT is_overdue LOOP
        lower_at := __SCHEMA__.__PREFIX___kafka_queue_since(layout, last_seq + 1, 5);
        upper_at := __SCHEMA__.__PREFIX___kafka_queue_until(layout, least(last_seq + max_rows, before_seq - 1));
        IF lane <> 5 THEN
            EXIT WHEN NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue_next_of_priority(layout.topic_id, layout.partition_id, lane, last_seq, lower_at));
        END IF;
        LOOP
            -- A group is the records that would share a waiting row. That row is rewritten for each record that is taken from it, so it
            -- covers a limited range. priority is NULL for the rows that are only passed.
            WITH groups AS MATERIALIZED (
                SELECT w.hash, w.priority, min(w.seq) AS seq, max(w.seq) AS last_seq, min(w.due_at) AS due_at, max(w.bytes) AS bytes, count(*)::int AS rows,
                       sum((w.seq + 1 - w.first_seq)::int)::int AS offsets, bool_or(w.is_batch) AS has_batch, range_agg(int8range(w.seq, w.seq + 1)) AS seqs
                  FROM (SELECT w.first_seq, w.seq, __SCHEMA__.__PREFIX___kafka_queue_key_hash(w.key) AS hash, w.bytes, w.is_batch,
                               CASE WHEN w.deliver_at > at THEN w.deliver_at END AS due_at, CASE WHEN w.seq > cursors[w.priority + 1] THEN w.priority END AS priority
                          FROM __SCHEMA__.__PREFIX___kafka_queue_window(layout.topic_id, layout.partition_id, NULL, last_seq, max_rows, lower_at, upper_at, true, max_bytes < 1e18) w
                         WHERE w.first_seq < before_seq) w
                 GROUP BY w.hash, w.priority, CASE WHEN w.hash IS NULL OR w.due_at IS NOT NULL THEN -w.seq ELSE (w.seq - __PREFIX___kafka_queue_scan_by_key.last_seq) / 512 END
            ), whole AS MATERIALIZED (
                SELECT coalesce(sum(g.rows), 0) AS rows, least(max(g.last_seq), before_seq - 1) AS last_seq, bool_or(g.has_batch AND g.priority = 5) AS has_batch,
                       upper_at = 'infinity' OR sum(g.offsets) = max(g.last_seq) - __PREFIX___kafka_queue_scan_by_key.last_seq IS TRUE AS is_complete
                  FROM groups g
            ), ranked AS MATERIALIZED (
                SELECT g.*, g.is_free AND g.priority = lane AND g.due_at IS NULL AS is_ready
                  FROM (SELECT g.seq, g.seqs, g.hash, g.priority, g.due_at, g.bytes,
                               CASE WHEN g.hash IS NULL THEN true WHEN g.hash = lag(g.hash) OVER (ORDER BY g.hash, g.seq ROWS CURRENT ROW) THEN false
                                    WHEN g.hash IN (SELECT unnest(k.key_hashes) FROM __SCHEMA__.__PREFIX___kafka_queue_keys(queue) k
                                                    UNION ALL SELECT unnest(__PREFIX___kafka_queue_scan_by_key.key_hashes)) THEN false
                                    WHEN (SELECT w.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_first_waiting(queue) w) IS NULL THEN true
                                    ELSE (SELECT h.due_at FROM __SCHEMA__.__PREFIX___kafka_queue_key_head(queue, g.hash) h) IS NULL END AS is_free
                          FROM groups g WHERE g.priority IS NOT NULL AND (SELECT w.is_complete FROM whole w) OFFSET 0) g
            ), ready AS MATERIALIZED (
                SELECT range_agg(int8range(r.seq, r.seq + 1)) FILTER (WHERE r.fits) AS seqs, count(*) FILTER (WHERE r.fits) AS records,
                       coalesce(sum(r.bytes) FILTER (WHERE r.fits), 0) AS bytes, min(r.seq) FILTER (WHERE NOT r.fits) AS end_seq,
                       array_agg(r.seq) FILTER (WHERE r.fits AND r.hash IS NOT NULL) AS key_seqs,
                       array_agg(r.hash) FILTER (WHERE r.fits AND r.hash IS NOT NULL) AS key_hashes
                  FROM (SELECT r.seq, r.hash, r.bytes, records + row_number() OVER earlier <= CASE
                                   WHEN __PREFIX___kafka_queue_scan_by_key.bytes + sum(r.bytes) OVER earlier <= max_bytes THEN max_records ELSE 1 END AS fits
                          FROM ranked r WHERE r.is_ready WINDOW earlier AS (ORDER BY r.seq ROWS UNBOUNDED PRECEDING) OFFSET 0) r
            ), passed AS MATERIALIZED (
                SELECT r.hash, r.priority, r.due_at, r.is_free AND NOT r.is_ready AS is_head,
                       r.seqs * int8multirange(int8range(r.seq + r.is_ready::int, greatest(r.seq + 1, coalesce(y.end_seq, before_seq)))) AS seqs
                  FROM ranked r, ready y WHERE r.seq < coalesce(y.end_seq, before_seq) AND (NOT r.is_ready OR upper(r.seqs) > r.seq + 1)
            )
            SELECT whole.*, ready.*,
                   (SELECT array_agg(ROW(queue, lower(p.seqs), CASE WHEN p.is_head THEN coalesce(p.due_at, at) ELSE 'infinity' END, 0, p.priority, false, p.seqs,
                                         p.hash, p.due_at IS NOT NULL AND NOT p.is_head, false, NULL, true)::__SCHEMA__.__PREFIX___kafka_queue_waiting)
                      FROM passed p WHERE NOT isempty(p.seqs)) AS waiting
              INTO part FROM whole, ready;
            EXIT WHEN part.is_complete;
            upper_at := 'infinity';
        END LOOP;
        IF part.has_batch THEN
            RAISE EXCEPTION 'cannot order partition % of topic "%" by key: it has records in the batches format', layout.partition_id,
                (SELECT t.topic_name FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = layout.topic_id) USING ERRCODE = 'feature_not_supported',
                HINT = 'Run "pgqueue-gateway convert TOPIC --to rows", or remove the group setting pgqueue.order. No record was skipped.';
        END IF;
        IF part.waiting IS NOT NULL THEN
            INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_waiting SELECT * FROM unnest(part.waiting);
        END IF;
        until := greatest(until, upper_at);
        seqs := coalesce(seqs + part.seqs, seqs);
        records := records + part.records;
        bytes := bytes + part.bytes;
        key_seqs := key_seqs || part.key_seqs;
        key_hashes := key_hashes || part.key_hashes;
        last_seq := coalesce(part.end_seq - 1, CASE WHEN part.rows < max_rows AND upper_at = 'infinity' THEN before_seq - 1 ELSE part.last_seq END);
        EXIT WHEN part.end_seq IS NOT NULL;
        is_overdue := max_rows = 2000 AND part.records < part.rows AND last_seq + 1 < before_seq AND clock_timestamp() > deadline;
        max_rows := least(2000, 4 + 1.05 * (max_records - records) * part.rows / greatest(part.records, 0.25));
    END LOOP;
END
$$;

-- Lists the unfinished jobs of a queue (docs/jobs.md). The cost follows max_records and the number of partitions, and
-- for ready jobs also the delayed records that no worker has passed yet.

-- step: the first unfinished records of a partition
-- Up to max_records from each place that holds records in this state. The delay of a record is not part of run_at yet.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_list(grp text, topic bigint, partition int, wanted text, max_records int)
RETURNS TABLE (seq bigint, priority int, attempts int, run_at timestamptz, locked_until timestamptz, last_error text, is_blocked boolean, since timestamptz)
LANGUAGE plpgsql STABLE AS $$
#variable_conflict use_column
DECLARE
    at        CONSTANT timestamptz := statement_timestamp();
    log       CONSTANT record := __SCHEMA__.__PREFIX___kafka_queue_log(topic, partition, true);
    queue     record;
    after_seq bigint;
    lower_at  timestamptz;
BEGIN
    SELECT CASE WHEN c.is_current THEN c.queue_id END AS id, c.cursors, c.deliveries INTO queue FROM __SCHEMA__.__PREFIX___kafka_queue_cursors(grp, topic, partition) c;
    RETURN QUERY
    SELECT r.*, __SCHEMA__.__PREFIX___kafka_queue_since(log.layout, r.seq, r.priority) FROM (
        (SELECT s.seq, d.priority::int, d.delivery_count, NULL::timestamptz, CASE wanted WHEN 'running' THEN e.until END, d.last_error, false
           FROM __SCHEMA__.__PREFIX___kafka_queue_deliveries(queue.id, queue.deliveries) d, __SCHEMA__.__PREFIX___kafka_queue_unsettled(d) u, __SCHEMA__.__PREFIX___kafka_queue_seqs(u.seqs) s,
                LATERAL (SELECT greatest(d.locked_until, (SELECT r.locked_until FROM __SCHEMA__.__PREFIX___kafka_queue_receipt r
                          WHERE r.queue_id = d.queue_id AND r.delivery_id = d.id AND r.is_extension AND r.seq = s.seq)) AS until OFFSET 0) e
          WHERE wanted = CASE WHEN e.until > at THEN 'running' ELSE 'ready' END LIMIT max_records)
        UNION ALL
        SELECT w.* FROM generate_series(0, 9) lane,
               (VALUES ('ready', '-infinity'::timestamptz, at), ('ready', '294276-01-01', 'infinity'), ('delayed', '-infinity', '294276-01-01'),
                       ('blocked', '294276-01-01', 'infinity')) span(state, after, until),
               LATERAL (SELECT s.seq, lane, w.delivery_count, CASE WHEN NOT w.is_estimate THEN nullif(w.due_at, 'infinity') END, NULL::timestamptz, w.last_error,
                               w.key_hash IS NOT NULL AND (w.due_at = 'infinity' OR s.seq > w.first_seq)
                          FROM (SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w
                                 WHERE w.queue_id = queue.id AND w.priority = lane::smallint AND w.due_at <= span.until
                                   AND w.due_at > CASE wanted WHEN 'delayed' THEN at ELSE span.after END
                                 ORDER BY w.due_at, w.first_seq LIMIT max_records) w, __SCHEMA__.__PREFIX___kafka_queue_seqs(w.seqs) s
                         LIMIT max_records) w
         WHERE span.state = wanted
        UNION ALL
        -- The first record of a key blocks the others in its row.
        (SELECT s.seq, w.priority, w.delivery_count, CASE WHEN NOT w.is_estimate THEN w.due_at END, NULL, w.last_error, true
           FROM (SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w
                  WHERE wanted = 'blocked' AND w.queue_id = queue.id AND w.key_hash IS NOT NULL AND w.due_at < 'infinity' AND upper(w.seqs) > w.first_seq + 1
                  ORDER BY w.priority, w.first_seq LIMIT max_records) w, __SCHEMA__.__PREFIX___kafka_queue_seqs(w.seqs) s
          WHERE s.seq > w.first_seq LIMIT max_records)
        UNION ALL
        (SELECT k.seq, k.priority, 0, NULL, NULL, NULL, false FROM __SCHEMA__.__PREFIX___kafka_queue_retained_backlog(topic, partition, queue.cursors) k
          WHERE wanted = CASE WHEN k.deliver_at > at THEN 'delayed' ELSE 'ready' END LIMIT max_records)) r(seq, priority)
     WHERE CASE WHEN r.seq >= log.start_seq THEN true
                ELSE (SELECT NOT isempty(k.seqs) FROM __SCHEMA__.__PREFIX___kafka_queue_retained_seqs(topic, partition, int8multirange(int8range(r.seq, r.seq + 1))) k) END;
    FOR lane IN 0 .. 9 LOOP
        after_seq := greatest(queue.cursors[lane + 1], log.start_seq - 1);
        lower_at := __SCHEMA__.__PREFIX___kafka_queue_since(log.layout, after_seq + 1, lane);
        CONTINUE WHEN after_seq + 1 >= log.end_seq;
        IF wanted = 'delayed' THEN
            RETURN QUERY SELECT m.seq, lane, 0, NULL::timestamptz, NULL::timestamptz, NULL, false, lower_at
                           FROM __SCHEMA__.__PREFIX___kafka_queue_delayed(topic, partition, lane, after_seq + 1, log.end_seq, at, lower_at) m LIMIT max_records;
        ELSIF wanted = 'ready' THEN
            RETURN QUERY SELECT s.seq, lane, 0, NULL::timestamptz, NULL::timestamptz, NULL, false, lower_at
                           FROM __SCHEMA__.__PREFIX___kafka_queue_window(topic, partition, lane, after_seq, 2147483647, lower_at, 'infinity', true, false) w,
                                generate_series(w.first_seq, least(w.seq, log.end_seq - 1)) s(seq)
                          WHERE w.priority = lane AND w.deliver_at > at IS NOT TRUE LIMIT max_records;
        END IF;
    END LOOP;
END
$$;

-- step: the unfinished jobs of a group and topic in one state
-- Also called by the console. SQL cannot decode a compressed batch, so the key, value and headers of its records are NULL.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_list_jobs(grp text, topic bigint, wanted text, max_records int)
RETURNS TABLE (id bigint, state text, "partition" int, "offset" bigint, key bytea, value bytea, headers jsonb, priority int, attempts int,
    run_at timestamptz, locked_until timestamptz, last_error text)
LANGUAGE plpgsql STABLE {INDEX_PLANS} AS $$
#variable_conflict use_column
DECLARE
    at     CONSTANT timestamptz := statement_timestamp();
    listed record;
    stored record;
BEGIN
    IF wanted IN ('delayed', 'outbox') THEN
        RETURN QUERY
        (SELECT o.job_id, wanted, o.partition_id, NULL::bigint, coalesce(convert_to(o.key, 'UTF8'), o.binary_key), o.value, o.headers,
                coalesce(o.priority, {DEFAULT_PRIORITY}), 0, o.deliver_at, NULL::timestamptz, NULL
           FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c, LATERAL (SELECT * FROM __SCHEMA__.__PREFIX___kafka_outbox o
                 WHERE o.transaction_id = c.transaction_id AND o.topic_id = c.topic_id AND o.partition_id = c.partition_id OFFSET 0) o
          WHERE wanted = 'outbox' AND c.topic_id = topic LIMIT max_records)
        UNION ALL
        (SELECT j.id, wanted, NULL, NULL, convert_to(j.key, 'UTF8'), j.value, __SCHEMA__.__PREFIX___kafka_job_headers(j.id) || coalesce(j.headers, '[]'), lane, 0, j.run_at, NULL, NULL
           FROM generate_series(0, 9) lane, LATERAL (
                SELECT * FROM __SCHEMA__.__PREFIX___kafka_job j
                 WHERE j.topic_id = topic AND j.priority = lane::smallint AND j.run_at > CASE wanted WHEN 'delayed' THEN at ELSE '-infinity' END
                   AND j.run_at <= CASE wanted WHEN 'delayed' THEN 'infinity' ELSE at END
                 ORDER BY j.run_at, j.id LIMIT max_records) j
          ORDER BY j.run_at, j.id LIMIT max_records);
    END IF;
    FOR listed IN SELECT p AS partition_id, l.* FROM __SCHEMA__.__PREFIX___topic t, generate_series(0, t.partition_count - 1) p, __SCHEMA__.__PREFIX___kafka_queue_list(grp, topic, p, wanted, max_records)
                         WITH ORDINALITY l(seq, priority, attempts, run_at, locked_until, last_error, is_blocked, since, number)
                   WHERE t.id = topic AND wanted <> 'outbox'
                   ORDER BY l.locked_until, CASE wanted WHEN 'delayed' THEN l.run_at END, l.is_blocked, l.priority, l.number, p LIMIT max_records LOOP
        SELECT m.deliver_at, m.enqueued_at, CASE WHEN m.headers->0 = __SCHEMA__.__PREFIX___kafka_job_headers(m.id)->0 THEN m.id END AS id,
               CASE WHEN m.flags & {FLAG_BATCH} <> 0 THEN get_byte(substr(m.payload, 23, 1), 0) & 7 = 0 ELSE true END AS is_readable
          INTO stored FROM __SCHEMA__.__PREFIX___kafka_queue_rows_between(topic, listed.partition_id, int8range(listed.seq, listed.seq + 1), listed.since, 'infinity') m;
        CONTINUE WHEN NOT FOUND;
        run_at := greatest(listed.run_at, coalesce(stored.deliver_at, stored.enqueued_at));
        -- An estimated due time can have passed before the record's own.
        CONTINUE WHEN wanted = 'ready' AND stored.deliver_at > at AND NOT listed.is_blocked;
        SELECT r.key, r.value, r.headers INTO key, value, headers
          FROM __SCHEMA__.__PREFIX___kafka_queue_records_between(topic, listed.partition_id, int8multirange(int8range(listed.seq, listed.seq + 1)),
                   stored.enqueued_at, stored.enqueued_at + interval '1 microsecond') r WHERE stored.is_readable;
        id := stored.id;
        state := CASE WHEN listed.is_blocked THEN 'blocked' ELSE wanted END;
        "partition" := listed.partition_id;
        "offset" := listed.seq - 1;
        priority := listed.priority;
        attempts := listed.attempts;
        locked_until := listed.locked_until;
        last_error := listed.last_error;
        RETURN NEXT;
    END LOOP;
END
$$;

-- step: validating the arguments of jobs
-- Returns the topic's ID. PL/pgSQL does not allow a result column with the name of a parameter, so jobs is a SQL function.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_check_list_jobs(consumer_group text, topic text, state text, max_records int)
RETURNS bigint
LANGUAGE plpgsql STABLE AS $$
DECLARE
    topic_id CONSTANT bigint := (SELECT t.id FROM __SCHEMA__.__PREFIX___topic t WHERE t.topic_name = $2 AND t.kafka_deleted_at IS NULL);
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_authorize(consumer_group, topic);
    PERFORM __SCHEMA__.__PREFIX___kafka_queue_check_reader(consumer_group, topic, topic_id IS NOT NULL, max_records);
    IF state NOT IN ('running', 'ready', 'blocked', 'delayed', 'outbox') THEN
        RAISE EXCEPTION 'state must be running, ready, blocked, delayed, outbox or NULL, not "%"', state USING ERRCODE = 'invalid_parameter_value';
    END IF;
    RETURN topic_id;
END
$$;

-- step: jobs
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___jobs(consumer_group text, topic text, state text DEFAULT NULL, max_records int DEFAULT 100)
RETURNS TABLE (id bigint, state text, "partition" int, "offset" bigint, key bytea, value bytea, headers jsonb, priority int, attempts int,
    run_at timestamptz, locked_until timestamptz, last_error text)
LANGUAGE sql STABLE SECURITY DEFINER {NO_JIT} AS $$
    WITH checked AS MATERIALIZED (SELECT __SCHEMA__.__PREFIX___kafka_check_list_jobs($1, $2, $3, $4) AS topic_id)
    SELECT j.* FROM checked c, unnest(CASE WHEN $3 IS NULL THEN '{running,ready,delayed,outbox}' ELSE ARRAY[$3] END) s(state), LATERAL (
           SELECT * FROM __SCHEMA__.__PREFIX___kafka_list_jobs($1, c.topic_id, s.state, $4) j
            ORDER BY CASE s.state WHEN 'delayed' THEN j.run_at END, j.locked_until, j.state DESC, j.priority, j.run_at, j."offset" LIMIT $4) j
$$;

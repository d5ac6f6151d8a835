-- Jobs with an ID, a run time and a unique key (docs/jobs.md; queues.md section 10).
--
-- A job is in kafka_job until it is due, then in the outbox, and then the row of message that has its ID.

-- step: claiming a unique key for a job
-- Returns the ID of the job that has the key. Waits for a transaction that is claiming the same key.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_claim_unique_key(claim __SCHEMA__.__PREFIX___kafka_unique_key)
RETURNS bigint
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    holder record;
BEGIN
    -- Inserting first takes no predicate lock, and a duplicate locks no row.
    LOOP
        INSERT INTO __SCHEMA__.__PREFIX___kafka_unique_key VALUES (claim.*) ON CONFLICT DO NOTHING;
        EXIT WHEN FOUND;
        SELECT u.job_id, u.expires_at INTO holder FROM __SCHEMA__.__PREFIX___kafka_unique_key u WHERE u.topic_id = claim.topic_id AND u.key_hash = claim.key_hash;
        IF holder.expires_at > clock_timestamp() THEN
            RETURN coalesce(holder.job_id, 0);
        END IF;
        DELETE FROM __SCHEMA__.__PREFIX___kafka_unique_key u WHERE u.topic_id = claim.topic_id AND u.key_hash = claim.key_hash AND u.expires_at + interval '0' <= clock_timestamp();
    END LOOP;
    RETURN claim.job_id;
END
$$;

-- step: claiming the unique keys of Kafka records
-- Returns the positions, from 0, of the keys that are taken. If another transaction is claiming a key, it claims none and returns that
-- key's position as blocked. Every caller claims in the same order, so gateways do not deadlock.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_claim_record_keys(topic_ids bigint[], key_hashes bytea[], windows_ms bigint[],
    OUT duplicates int[], OUT blocked int)
LANGUAGE plpgsql VOLATILE {INDEX_SCANS}
SET lock_timeout = '20ms'
AS $$
DECLARE
    claim  record;
    holder bigint;
BEGIN
    duplicates := '{}';
    FOR claim IN SELECT * FROM unnest(topic_ids, key_hashes, windows_ms) WITH ORDINALITY k(topic_id, key_hash, window_ms, number)
                  ORDER BY k.topic_id, k.key_hash, k.number LOOP
        blocked := claim.number - 1;
        holder := __SCHEMA__.__PREFIX___kafka_claim_unique_key(
            ROW(claim.topic_id, clock_timestamp() + claim.window_ms * interval '1 millisecond', NULL, false, claim.key_hash));
        IF holder IS NOT NULL THEN
            duplicates := duplicates || blocked;
        END IF;
    END LOOP;
    blocked := NULL;
EXCEPTION WHEN lock_not_available THEN
    duplicates := '{}';
END
$$;

-- step: validating a run time
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_check_run_at(run_at timestamptz)
RETURNS void
LANGUAGE plpgsql STABLE AS $$
BEGIN
    IF (isfinite(run_at) AND run_at <= statement_timestamp() + interval '100 years') IS NOT TRUE THEN
        RAISE EXCEPTION 'run_at must be a finite time at most 100 years ahead, not %', coalesce(run_at::text, 'NULL') USING ERRCODE = 'invalid_parameter_value';
    END IF;
END
$$;

-- step: enqueue_many
-- Every caller claims unique keys in the order of their hashes, so two batches do not deadlock.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___enqueue_many(topic text, "values" jsonb[], keys text[] DEFAULT NULL, run_times timestamptz[] DEFAULT NULL,
    priorities int[] DEFAULT NULL, unique_keys text[] DEFAULT NULL, unique_for interval DEFAULT NULL)
RETURNS TABLE (id bigint, is_duplicate boolean)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {INDEX_SCANS} AS $$
DECLARE
    jobs     CONSTANT int := coalesce(cardinality($2), 0);
    payloads bytea[] := ARRAY(SELECT convert_to(unnest($2)::text, 'UTF8'));
    -- The header with the job's ID has at most 35 bytes.
    target   CONSTANT record := __SCHEMA__.__PREFIX___kafka_validate_send($1, keys, payloads, NULL, NULL, priorities, NULL, 35);
    ids      bigint[];
    new_ids  bigint[];
    holders  bigint[];
    claim    record;
BEGIN
    IF array_position(payloads, NULL) IS NOT NULL THEN
        RAISE EXCEPTION 'value must not be NULL' USING ERRCODE = 'null_value_not_allowed', HINT = 'Pass ''{}'' for a job without arguments.';
    ELSIF jobs <> ANY (ARRAY[cardinality(run_times), cardinality(priorities), cardinality(unique_keys)]) THEN
        RAISE EXCEPTION 'run_times, priorities and unique_keys must each be NULL or have one element for each of the % values', jobs
            USING ERRCODE = 'invalid_parameter_value';
    ELSIF '' = ANY (unique_keys) THEN
        RAISE EXCEPTION 'unique_key must not be empty' USING ERRCODE = 'invalid_parameter_value', HINT = 'Pass NULL for a job that need not be unique.';
    ELSIF jobs = 0 THEN
        RETURN;
    ELSIF unique_for IS NOT NULL THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_check_interval('unique_for', unique_for, '1 microsecond');
        IF unique_keys IS NULL THEN
            RAISE EXCEPTION 'unique_for requires a unique_key' USING ERRCODE = 'invalid_parameter_value';
        END IF;
    END IF;
    IF run_times IS NOT NULL THEN
        run_times := ARRAY(SELECT unnest(run_times));
        PERFORM __SCHEMA__.__PREFIX___kafka_check_run_at(t) FROM unnest(run_times) t WHERE t IS NOT NULL;
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_check_storage(target.staged_bytes);
    ids := ARRAY(SELECT nextval('__SCHEMA__.__PREFIX___message_id_seq') FROM generate_series(1, jobs));
    holders := ids;
    IF unique_keys IS NOT NULL THEN
        FOR claim IN SELECT k.number, sha256(convert_to(k.key, 'UTF8')) AS hash FROM unnest(unique_keys) WITH ORDINALITY k(key, number)
                      WHERE k.key IS NOT NULL ORDER BY hash, k.number LOOP
            holders[claim.number] := __SCHEMA__.__PREFIX___kafka_claim_unique_key(ROW(target.topic_id,
                coalesce(clock_timestamp() + unique_for, greatest(run_times[claim.number], clock_timestamp()) + interval '24 hours'),
                ids[claim.number], unique_for IS NULL, claim.hash));
        END LOOP;
    END IF;
    IF holders <> ids THEN
        SELECT array_agg(j.value), array_agg(j.key), array_agg(j.priority), array_agg(j.job_id), array_agg(j.run_at) INTO payloads, keys, priorities, new_ids, run_times
          FROM unnest(payloads, keys, priorities, ids, run_times, holders) j(value, key, priority, job_id, run_at, holder) WHERE j.holder = j.job_id;
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_stage(target.topic_id, payloads, keys, priorities => priorities, job_ids => coalesce(new_ids, ids), run_times => run_times,
        partition_count => target.partition_count, partitioner => target.partitioner) WHERE payloads IS NOT NULL;
    RETURN QUERY SELECT j.holder, j.holder <> j.job_id FROM (SELECT unnest(holders) AS holder, unnest(ids) AS job_id) j;
END
$$;

-- step: enqueue
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___enqueue(topic text, value jsonb, key text DEFAULT NULL, run_at timestamptz DEFAULT NULL,
    priority int DEFAULT NULL, unique_key text DEFAULT NULL, unique_for interval DEFAULT NULL)
RETURNS bigint
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    RETURN (SELECT j.id FROM __SCHEMA__.__PREFIX___enqueue_many(topic, ARRAY[value], ARRAY[key], nullif(ARRAY[run_at], '{NULL}'), ARRAY[priority],
        nullif(ARRAY[unique_key], '{NULL}'), unique_for) j);
END
$$;

-- step: the waiting row of a record that the queue has never delivered
-- A row of records without a key comes from one scan of at most 2,000 rows.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_untried_row(queue_id bigint, key text, seq bigint)
RETURNS TABLE (location tid)
LANGUAGE sql STABLE AS $$
    SELECT w.ctid FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w
     WHERE w.key_hash = __SCHEMA__.__PREFIX___kafka_queue_key_hash($2) AND w.queue_id = $1 AND w.seqs @> $3 AND w.is_untried
    UNION ALL
    SELECT w.ctid FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w
     WHERE $2 IS NULL AND w.queue_id = $1 AND w.first_seq BETWEEN $3 - 2000 AND $3 AND w.seqs @> $3 AND w.is_untried
$$;

-- step: removing a job from its topic
-- Returns NULL if it does not exist, or if a worker of any group has received it. The row remains as one that holds no record.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_withdraw_record(job_id bigint)
RETURNS __SCHEMA__.__PREFIX___kafka_job
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    stored  record;
    reader  record;
    seqs    int8multirange;
    queues  __SCHEMA__.__PREFIX___kafka_queue[] := '{}';
    queue   __SCHEMA__.__PREFIX___kafka_queue;
    removed record;
BEGIN
    SELECT m.topic_id, m.partition_id, m.enqueue_seq AS seq, m.enqueued_at, m.priority, m.payload, m.headers, t.topic_name,
           CASE WHEN coalesce(m.kafka_flags & {FLAG_NULL_KEY}, 0) = 0 THEN m.routing_key END AS key
      INTO stored
      -- An ID names no log, so the recent time partitions are searched first.
      FROM (SELECT m.* FROM (VALUES (__SCHEMA__.__PREFIX___kafka_queue_recent_start(), timestamptz 'infinity'), ('-infinity', __SCHEMA__.__PREFIX___kafka_queue_recent_start())) r(since, until),
                   LATERAL (SELECT * FROM __SCHEMA__.__PREFIX___message m WHERE m.id = job_id AND m.enqueued_at >= r.since AND m.enqueued_at < r.until
                               AND m.priority + 0 >= 0 AND m.headers->0 = __SCHEMA__.__PREFIX___kafka_job_headers(job_id)->0 LIMIT 1) m LIMIT 1) m
      JOIN __SCHEMA__.__PREFIX___topic t ON t.id = m.topic_id AND t.kafka_deleted_at IS NULL;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_authorize(NULL, stored.topic_name);
    seqs := int8multirange(int8range(stored.seq, stored.seq + 1));
    BEGIN
        -- Transactions that cancel different jobs would otherwise lock the partitions in different orders.
        PERFORM pg_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key('', stored.topic_id, -3));
        -- Excludes new queues, and then the acquisitions of the existing ones.
        PERFORM pg_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key('', stored.topic_id, stored.partition_id));
        PERFORM pg_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key(r.consumer_group, stored.topic_id, stored.partition_id))
           FROM __SCHEMA__.__PREFIX___kafka_queue_readers(stored.topic_id, stored.partition_id) r;
        FOR reader IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_readers(stored.topic_id, stored.partition_id) LOOP
            IF reader.queue_id IS NOT NULL THEN
                PERFORM __SCHEMA__.__PREFIX___kafka_queue_touch(reader.queue_id);
            ELSIF current_setting('transaction_isolation') <> 'read committed' THEN
                -- Fails if the queue exists but is newer than the snapshot.
                INSERT INTO __SCHEMA__.__PREFIX___kafka_queue VALUES (0, reader.consumer_group, stored.topic_id, stored.partition_id) ON CONFLICT DO NOTHING;
                DELETE FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.id = 0;
            END IF;
            -- Without a queue, the offset is that of consume, of an ordinary consumer or of a start at the latest record.
            CONTINUE WHEN reader.queue_id IS NULL OR greatest(reader.cursors[stored.priority + 1], reader.committed) < stored.seq;
            -- A job below the cursor has been delivered, unless it is waiting for its key or its priority.
            IF NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue_untried_row(reader.queue_id, stored.key, stored.seq)) THEN
                RAISE no_data_found;
            END IF;
            queues := queues || ROW(reader.queue_id, reader.consumer_group, stored.topic_id, stored.partition_id)::__SCHEMA__.__PREFIX___kafka_queue;
        END LOOP;
        UPDATE __SCHEMA__.__PREFIX___message m SET id = DEFAULT, priority = -1, routing_key = '', payload = '', headers = NULL
         WHERE m.id = job_id AND m.enqueued_at = stored.enqueued_at AND m.priority + 0 >= 0
           AND (SELECT e.is_in_log FROM __SCHEMA__.__PREFIX___kafka_queue_has_record(stored.topic_id, stored.partition_id, stored.seq) e)
           AND NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___message_group_lease l WHERE l.message_id = job_id AND l.message_enqueued_at = stored.enqueued_at)
           -- pgQueue workers that have finished the job may have only their offset left.
           AND NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___consumer_registration r JOIN __SCHEMA__.__PREFIX___consumer_offset o USING (consumer_group, topic_id)
                            WHERE r.topic_id = stored.topic_id AND r.last_heartbeat_at > coalesce(r.kafka_heartbeat_at, '-infinity')
                              AND o.partition_id = stored.partition_id AND o.offset_value >= stored.seq);
        IF NOT FOUND THEN
            RAISE no_data_found;
        END IF;
    EXCEPTION
        -- Rolling the block back releases the locks.
        WHEN no_data_found THEN
            RETURN NULL;
        -- Under READ COMMITTED, this means that retention has moved the row to another time partition.
        WHEN serialization_failure THEN
            IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
                RAISE;
            END IF;
            RETURN NULL;
    END;
    FOREACH queue IN ARRAY queues LOOP
        removed := __SCHEMA__.__PREFIX___kafka_queue_remove_waiting(queue, ARRAY(
            SELECT w.location FROM __SCHEMA__.__PREFIX___kafka_queue_untried_row(queue.id, stored.key, stored.seq) w), seqs, false);
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_unblock(queue.id, removed.key_hashes);
    END LOOP;
    RETURN ROW(job_id, stored.topic_id, NULL::timestamptz, stored.priority, stored.key, stored.payload, nullif(stored.headers - 0, '[]'));
END
$$;

-- step: removing a job from wherever it is
-- A pass misses a job that another transaction moves meanwhile. The search therefore ends only when one snapshot has no such job, or
-- when the job's row was the same before and after a pass.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_withdraw_job(job_id bigint)
RETURNS __SCHEMA__.__PREFIX___kafka_job
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    job      __SCHEMA__.__PREFIX___kafka_job;
    name     text;
    location text;
    previous text;
BEGIN
    IF job_id IS NULL THEN
        RAISE EXCEPTION 'id must not be NULL' USING ERRCODE = 'null_value_not_allowed';
    END IF;
    LOOP
        DELETE FROM __SCHEMA__.__PREFIX___kafka_job j WHERE j.id = job_id RETURNING * INTO job;
        EXIT WHEN FOUND;
        DELETE FROM __SCHEMA__.__PREFIX___kafka_outbox o WHERE o.job_id = $1 RETURNING o.job_id, o.topic_id, NULL::timestamptz, o.priority, o.key, o.value, nullif(o.headers - 0, '[]') INTO job;
        EXIT WHEN FOUND;
        job := __SCHEMA__.__PREFIX___kafka_withdraw_record(job_id);
        EXIT WHEN job.id IS NOT NULL;
        location := coalesce(
            (SELECT concat('job', j.ctid, j.xmin) FROM __SCHEMA__.__PREFIX___kafka_job j WHERE j.id = $1),
            (SELECT concat('outbox', o.ctid, o.xmin) FROM __SCHEMA__.__PREFIX___kafka_outbox o WHERE o.job_id = $1 LIMIT 1),
            (SELECT concat(m.tableoid, m.ctid, m.xmin) FROM __SCHEMA__.__PREFIX___message m WHERE m.id = $1 AND m.enqueued_at >= __SCHEMA__.__PREFIX___kafka_queue_recent_start() LIMIT 1),
            (SELECT concat(m.tableoid, m.ctid, m.xmin) FROM __SCHEMA__.__PREFIX___message m WHERE m.id = $1 LIMIT 1));
        EXIT WHEN location IS NULL OR location = previous;
        previous := location;
    END LOOP;
    SELECT t.topic_name INTO name FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = job.topic_id AND t.kafka_deleted_at IS NULL;
    PERFORM __SCHEMA__.__PREFIX___kafka_authorize(NULL, name);
    RETURN CASE WHEN name IS NOT NULL THEN job END;
END
$$;

-- step: canceling or rescheduling a job
-- Also called by the console. A NULL run_at cancels the job. Returns the ID of its topic, or NULL if the job was not withdrawn.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_move_job(id bigint, run_at timestamptz)
RETURNS bigint
LANGUAGE plpgsql VOLATILE {INDEX_PLANS} AS $$
DECLARE
    job __SCHEMA__.__PREFIX___kafka_job;
BEGIN
    IF run_at IS NULL THEN
        job := __SCHEMA__.__PREFIX___kafka_withdraw_job(id);
        DELETE FROM __SCHEMA__.__PREFIX___kafka_unique_key u WHERE u.job_id = job.id;
        RETURN job.topic_id;
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_check_run_at(run_at);
    job := __SCHEMA__.__PREFIX___kafka_withdraw_job(id);
    job.run_at := run_at;
    PERFORM __SCHEMA__.__PREFIX___kafka_stage(job.topic_id, ARRAY[job.value], ARRAY[job.key], priorities => ARRAY[job.priority::int], job_ids => ARRAY[job.id],
        run_times => ARRAY[run_at], shared_headers => job.headers) WHERE job.id IS NOT NULL;
    UPDATE __SCHEMA__.__PREFIX___kafka_unique_key u SET expires_at = greatest(job.run_at, clock_timestamp()) + interval '24 hours' WHERE u.job_id = job.id AND u.follows_job;
    RETURN job.topic_id;
END
$$;

-- step: cancel
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___cancel(id bigint)
RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {NO_JIT} AS $$
BEGIN
    RETURN __SCHEMA__.__PREFIX___kafka_move_job(id, NULL) IS NOT NULL;
END
$$;

-- step: reschedule
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___reschedule(id bigint, run_at timestamptz)
RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {NO_JIT} AS $$
BEGIN
    -- NULL would cancel the job.
    PERFORM __SCHEMA__.__PREFIX___kafka_check_run_at(run_at);
    RETURN __SCHEMA__.__PREFIX___kafka_move_job(id, run_at) IS NOT NULL;
END
$$;

-- step: moving due jobs to the outbox
-- Each topic's first max_jobs by run time, and the jobs without a key among the first max_jobs of its most urgent due priority. Also
-- deletes the jobs of deleted topics. Returns the number of jobs that it has moved or deleted. The caller may know that no job has
-- a run time up to "after"; the scans then skip the deleted jobs that an old snapshot keeps.
DROP FUNCTION IF EXISTS __SCHEMA__.__PREFIX___kafka_send_due_jobs(int);
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_send_due_jobs(max_jobs int, after timestamptz DEFAULT '-infinity')
RETURNS bigint
LANGUAGE plpgsql VOLATILE {INDEX_PLANS} AS $$
DECLARE
    at        CONSTANT timestamptz := clock_timestamp();
    lane      record;
    target    record;
    moved     bigint;
    total     bigint := 0;
    last_sent bigint;
BEGIN
    -- One gateway at a time, which keeps the jobs of a key in the order of their run times.
    IF NOT pg_try_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key('', 0, -2)) THEN
        RETURN 0;
    END IF;
    FOR lane IN
        WITH RECURSIVE recent AS MATERIALIZED (
            SELECT j.topic_id, j.priority, j.run_at FROM __SCHEMA__.__PREFIX___kafka_job j WHERE isfinite(after) AND j.run_at > after AND j.run_at <= at ORDER BY j.run_at LIMIT max_jobs
        ), found(topic_id, priority, run_at) AS (
            -- A skip scan, so that one topic's backlog does not hide the others.
            SELECT 0::bigint, 0::smallint, NULL::timestamptz WHERE NOT isfinite(after) OR (SELECT count(*) FROM recent) = max_jobs
            UNION ALL
            SELECT j.* FROM found f CROSS JOIN LATERAL (
                   SELECT j.topic_id, j.priority, j.run_at FROM __SCHEMA__.__PREFIX___kafka_job j WHERE (j.topic_id, j.priority) > (f.topic_id, f.priority) AND j.run_at > after
                    ORDER BY j.topic_id, j.priority, j.run_at LIMIT 1) j)
        SELECT l.topic_id, l.priority, min(l.run_at) AS run_at FROM (TABLE found UNION ALL TABLE recent) l WHERE l.run_at IS NOT NULL GROUP BY 1, 2 ORDER BY 1, 2
    LOOP
        CONTINUE WHEN lane.topic_id = last_sent;
        SELECT t.partition_count INTO target FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = lane.topic_id AND t.kafka_deleted_at IS NULL;
        CONTINUE WHEN FOUND AND lane.run_at > at;
        WITH due AS MATERIALIZED (
            SELECT d.* FROM generate_series(lane.priority, {MAX_PRIORITY}) p, LATERAL (
                   SELECT d.ctid AS location, d.run_at, d.id, d.key IS NULL AND d.priority = lane.priority AS may_pass FROM __SCHEMA__.__PREFIX___kafka_job d
                    WHERE d.topic_id = lane.topic_id AND d.priority = p::smallint AND d.run_at > after
                      AND d.run_at <= CASE WHEN target.partition_count IS NULL THEN 'infinity' ELSE at END
                    ORDER BY d.run_at, d.id LIMIT max_jobs FOR UPDATE SKIP LOCKED) d
        ), deleted AS (
            DELETE FROM __SCHEMA__.__PREFIX___kafka_job j WHERE j.ctid = ANY (ARRAY(
                (SELECT d.location FROM due d ORDER BY d.run_at, d.id LIMIT max_jobs) UNION ALL SELECT d.location FROM due d WHERE d.may_pass))
            RETURNING j.*
        )
        SELECT coalesce(sum(CASE WHEN target.partition_count IS NULL THEN cardinality(b.ids) ELSE __SCHEMA__.__PREFIX___kafka_stage(
                   lane.topic_id, b."values", b.keys, headers => b.headers, priorities => b.priorities, job_ids => b.ids) END), 0) INTO moved
          FROM (SELECT array_agg(j.id ORDER BY j.bytes) AS ids, array_agg(j.value ORDER BY j.bytes) AS "values", array_agg(j.key ORDER BY j.bytes) AS keys,
                       array_agg(j.headers ORDER BY j.bytes) AS headers, array_agg(j.priority::int ORDER BY j.bytes) AS priorities
                  FROM (SELECT j.*, sum(1 + length(j.value)) OVER (ORDER BY j.run_at, j.id) AS bytes FROM deleted j) j
                 GROUP BY j.bytes / {STAGED_ARRAY_BYTES} ORDER BY min(j.bytes)) b;
        total := total + moved;
        last_sent := CASE WHEN moved > 0 THEN lane.topic_id END;
        EXIT WHEN clock_timestamp() > at + interval '2 seconds';
    END LOOP;
    RETURN total;
END
$$;

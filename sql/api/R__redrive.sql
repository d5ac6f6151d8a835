-- Returns dead records to their queues (docs/jobs.md). The function redrive and the command of the same name both run
-- kafka_redrive_batch until it is done. Their common parameters select the dead rows of one group and topic: letter_topic, unless
-- NULL, keeps those whose dead letter went to that topic, and dead_before excludes records that die during the run.

-- step: the groups and topics that a redrive covers
-- topic selects the dead records of that topic and those whose dead letters went to it. NULL selects all groups or topics.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_redrive_targets(grp text, topic text)
RETURNS TABLE (consumer_group text, topic_id bigint, topic_name text, letter_topic_id bigint)
LANGUAGE sql STABLE AS $$
    WITH queues AS (
        SELECT q.id, q.consumer_group, q.topic_id, t.topic_name
          FROM __SCHEMA__.__PREFIX___kafka_queue q JOIN __SCHEMA__.__PREFIX___topic t ON t.id = q.topic_id AND t.kafka_deleted_at IS NULL
         WHERE $1 IS NULL OR q.consumer_group = $1
    )
    SELECT q.consumer_group, q.topic_id, q.topic_name, NULL::bigint FROM queues q WHERE $2 IS NULL OR q.topic_name = $2
    UNION
    SELECT q.consumer_group, q.topic_id, q.topic_name, letters.id FROM queues q, __SCHEMA__.__PREFIX___topic letters
     WHERE letters.topic_name = $2 AND letters.id <> q.topic_id
       AND EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue_dead d WHERE d.queue_id = q.id AND d.dead_letter_topic_id = letters.id)
    ORDER BY 1, 3
$$;

-- step: the selected dead records
-- is_in_log has the meaning that it has for kafka_queue_requeue. A record with a pending dead letter waits for a later run.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_redrive_records(grp text, topic bigint, letter_topic bigint, dead_before timestamptz)
RETURNS TABLE (queue_id bigint, partition_id int, seq bigint, priority smallint, letter_topic_id bigint, is_in_log boolean)
LANGUAGE sql STABLE AS $$
    SELECT q.id, q.partition_id, d.seq, d.priority, d.dead_letter_topic_id,
           (SELECT e.is_in_log FROM __SCHEMA__.__PREFIX___kafka_queue_has_record($2, q.partition_id, d.seq) e)
      FROM __SCHEMA__.__PREFIX___kafka_queue q
      JOIN __SCHEMA__.__PREFIX___kafka_queue_dead d ON d.queue_id = q.id
     WHERE q.consumer_group = $1 AND q.topic_id = $2 AND ($3 IS NULL OR d.dead_letter_topic_id = $3)
       AND d.dead_at < $4 AND NOT d.is_pending
$$;

-- step: counting the selected dead records
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_redrive_count(grp text, topic bigint, letter_topic bigint, dead_before timestamptz,
    OUT in_log bigint, OUT expired bigint)
LANGUAGE plpgsql STABLE {NO_JIT}
SET plan_cache_mode = force_generic_plan
AS $$
BEGIN
    SELECT count(*) FILTER (WHERE r.is_in_log), count(*) FILTER (WHERE NOT r.is_in_log) INTO in_log, expired
      FROM (SELECT r.is_in_log FROM __SCHEMA__.__PREFIX___kafka_redrive_records($1, $2, $3, $4) r OFFSET 0) r;
END
$$;

-- step: the retained parts of the dead-letter topics that hold letters of the selected records
-- Empty for a compacted topic, in which a republished record would replace the newer value of its key.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_redrive_letter_logs(grp text, topic bigint, letter_topic bigint, dead_before timestamptz)
RETURNS TABLE (topic_id bigint, partition_id int, first_seq bigint, end_seq bigint)
LANGUAGE sql STABLE AS $$
    SELECT t.id, p.id, e.log_start_seq, e.next_seq
      FROM __SCHEMA__.__PREFIX___topic t, generate_series(0, t.partition_count - 1) p(id), __SCHEMA__.__PREFIX___kafka_log_span(t.id, p.id, NULL) e
     WHERE t.id = ANY (ARRAY(SELECT DISTINCT r.letter_topic_id FROM __SCHEMA__.__PREFIX___kafka_redrive_records($1, $2, $3, $4) r))
       AND t.kafka_deleted_at IS NULL AND e.log_start_seq < e.next_seq
       AND (SELECT coalesce((__SCHEMA__.__PREFIX___kafka_topic_defaults() || coalesce(s.kafka_config, '{}'))->>'cleanup.policy', '') NOT LIKE '%compact%'
              FROM __SCHEMA__.__PREFIX___topic s WHERE s.id = $2)
     ORDER BY 1, 2
$$;

-- step: the number in a header value
-- NULL unless the Base64 text holds 1 to 18 decimal digits. A dead-letter topic can contain anything.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_redrive_number(encoded text)
RETURNS bigint
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE AS $$
DECLARE
    digits text;
BEGIN
    IF length(encoded) % 4 = 0 AND encoded ~ '^[A-Za-z0-9+/]{2,24}={0,2}$' THEN
        digits := encode(decode(encoded, 'base64'), 'escape');
    END IF;
    RETURN CASE WHEN digits ~ '^[0-9]+$' THEN digits::bigint END;
END
$$;

-- step: the copies of expired dead records in a range of dead letters
-- A letter's own headers follow those of its record, so the last of each name counts. A letter that is older than the source
-- topic belongs to a deleted topic of the same name. A letter with only its own headers has no copy. Aborted batches are skipped.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_redrive_copies(
    grp text, topic bigint, letter_topic bigint, dead_before timestamptz, letter_partition int, letter_seqs int8range)
RETURNS TABLE (letter_seq bigint, queue_id bigint, partition_id int, seq bigint, priority smallint, key bytea, value bytea, headers jsonb)
LANGUAGE sql STABLE AS $$
    WITH letters AS MATERIALIZED (
        SELECT l.seq, l.key, l.value, h.original,
               __SCHEMA__.__PREFIX___kafka_redrive_number(h.context->>'__dlq.errors.partition') AS source_partition,
               __SCHEMA__.__PREFIX___kafka_redrive_number(h.context->>'__dlq.errors.offset') + 1 AS source_seq
          FROM __SCHEMA__.__PREFIX___topic t
         CROSS JOIN LATERAL __SCHEMA__.__PREFIX___kafka_queue_records($3, $5, int8multirange($6) - (
               SELECT coalesce(range_agg(int8range(m.seq + 1 - m.batch_records, m.seq + 1)), '{}')
                 FROM __SCHEMA__.__PREFIX___kafka_queue_rows($3, $5, $6) m WHERE m.flags & {FLAG_BATCH|FLAG_ABORTED} = {FLAG_BATCH|FLAG_ABORTED})) l
         CROSS JOIN LATERAL (
               SELECT jsonb_object_agg(e.header->>'key', e.header->'v') FILTER (WHERE starts_with(e.header->>'key', '__dlq.errors.')) AS context,
                      jsonb_agg(e.header) FILTER (WHERE NOT starts_with(e.header->>'key', '__dlq.errors.')) AS original
                 FROM jsonb_array_elements(CASE jsonb_typeof(l.headers) WHEN 'array' THEN l.headers END) e(header)) h
         WHERE t.id = $2 AND l."timestamp" >= floor(extract(epoch FROM t.created_at) * 1000)
           AND h.context->>'__dlq.errors.group' = translate(encode(convert_to($1, 'UTF8'), 'base64'), E'\n', '')
           AND h.context->>'__dlq.errors.topic' = translate(encode(convert_to(t.topic_name, 'UTF8'), 'base64'), E'\n', '')
           AND num_nonnulls(l.key, l.value, h.original) > 0
    )
    SELECT l.seq, r.queue_id, r.partition_id, r.seq, r.priority, l.key, l.value, l.original
      FROM letters l
     CROSS JOIN LATERAL (SELECT * FROM __SCHEMA__.__PREFIX___kafka_redrive_records($1, $2, $3, $4) r
                          WHERE r.partition_id = l.source_partition AND r.seq = l.source_seq LIMIT 1) r
     WHERE NOT r.is_in_log
$$;

-- step: counting the expired dead records that have a copy
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_redrive_count_copies(grp text, topic bigint, letter_topic bigint, dead_before timestamptz)
RETURNS bigint
LANGUAGE sql STABLE {INDEX_SCANS} AS $$
    SELECT count(DISTINCT (c.queue_id, c.seq))
      FROM __SCHEMA__.__PREFIX___kafka_redrive_letter_logs($1, $2, $3, $4) log, generate_series(log.first_seq, log.end_seq - 1, 1000) chunk(seq),
           __SCHEMA__.__PREFIX___kafka_redrive_copies($1, $2, log.topic_id, $4, log.partition_id, int8range(chunk.seq, least(chunk.seq + 1000, log.end_seq))) c
$$;

-- step: republishing from a range of dead letters
-- Returns the number of records. A record that died twice has two letters, and is sent once.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_redrive_republish(
    grp text, topic bigint, letter_topic bigint, dead_before timestamptz, letter_partition int, letter_seqs int8range, max_records bigint)
RETURNS bigint
LANGUAGE sql VOLATILE AS $$
    WITH copies AS MATERIALIZED (
        SELECT DISTINCT ON (c.partition_id, c.seq) c.* FROM __SCHEMA__.__PREFIX___kafka_redrive_copies($1, $2, $3, $4, $5, $6) c
         ORDER BY c.partition_id, c.seq LIMIT $7
    ), revived AS (
        DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_dead d
         WHERE d.ctid = ANY (ARRAY(SELECT (SELECT e.ctid FROM __SCHEMA__.__PREFIX___kafka_queue_dead e WHERE e.queue_id = c.queue_id AND e.seq = c.seq) FROM copies c))
        RETURNING d.queue_id, d.seq
    )
    SELECT coalesce(sum(__SCHEMA__.__PREFIX___kafka_stage($2, b."values", binary_keys => b.keys, headers => b.headers, partitions => b.partitions, priorities => b.priorities)), 0)
      FROM (SELECT array_agg(c.value ORDER BY c.bytes) AS "values", array_agg(c.key ORDER BY c.bytes) AS keys, array_agg(c.headers ORDER BY c.bytes) AS headers,
                   array_agg(c.partition_id ORDER BY c.bytes) AS partitions, array_agg(c.priority::int ORDER BY c.bytes) AS priorities
              FROM (SELECT c.*, sum(1 + coalesce(length(c.value), 0)) OVER (ORDER BY c.partition_id, c.seq) AS bytes
                      -- IS TRUE makes this a hash lookup instead of a join, whose plan would depend on row estimates.
                      FROM copies c WHERE ((c.queue_id, c.seq) IN (SELECT * FROM revived)) IS TRUE) c
             GROUP BY c.bytes / {STAGED_ARRAY_BYTES} ORDER BY min(c.bytes)) b
$$;

-- step: one batch of a redrive
-- progress is NULL at the start and at the end. In between, it lists the remaining work, four numbers for each log: the ID of
-- the dead-letter topic, the partition, and the first and the end seq. An ID of 0 stands for the dead rows of a source partition,
-- and the last entry of -1 for the dead-letter topics, which are listed only if dead rows remain.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_redrive_batch(
    grp text, topic bigint, letter_topic bigint, dead_before timestamptz, max_records bigint, INOUT progress bigint[],
    OUT requeued bigint, OUT republished bigint)
LANGUAGE plpgsql VOLATILE {INDEX_SCANS} AS $$
DECLARE
    batch_size CONSTANT int := 1000;
    seqs       bigint[];
BEGIN
    requeued := 0;
    republished := 0;
    -- Concurrent runs take turns. No queue has this partition number.
    PERFORM pg_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key(grp, topic, -2));
    IF progress IS NULL THEN
        progress := ARRAY(SELECT unnest(ARRAY[0, q.partition_id, 1, 0]::bigint[])
                            FROM (SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.consumer_group = grp AND q.topic_id = topic AND q.partition_id >= 0
                                   ORDER BY q.partition_id) q) || ARRAY[-1, 0, 0, 0]::bigint[];
    END IF;
    IF progress[1] = 0 THEN
        seqs := ARRAY(SELECT d.seq FROM __SCHEMA__.__PREFIX___kafka_queue_dead d
                       WHERE d.queue_id = (SELECT q.id FROM __SCHEMA__.__PREFIX___kafka_queue q
                                            WHERE q.consumer_group = grp AND q.topic_id = topic AND q.partition_id = progress[2]::int)
                         AND d.seq >= progress[3] AND d.dead_at < dead_before AND (letter_topic IS NULL OR d.dead_letter_topic_id = letter_topic)
                         AND d.seq >= least(coalesce((SELECT p.log_start_seq FROM __SCHEMA__.__PREFIX___kafka_partition p
                                                       WHERE p.topic_id = topic AND p.partition_id = progress[2]::int), 1),
                                            (SELECT min(k.seq) FROM __SCHEMA__.__PREFIX___kafka_queue_retained k WHERE k.topic_id = topic AND k.partition_id = progress[2]::int))
                       ORDER BY d.seq LIMIT least(batch_size, max_records));
        IF seqs = '{}' THEN
            progress := progress[5:];
        ELSE
            SELECT coalesce(sum(cardinality(__SCHEMA__.__PREFIX___kafka_queue_requeue(q.id, seqs))), 0) INTO requeued FROM __SCHEMA__.__PREFIX___kafka_queue q
             WHERE q.consumer_group = grp AND q.topic_id = topic AND q.partition_id = progress[2]::int;
            progress[3] := seqs[cardinality(seqs)] + 1;
        END IF;
    ELSIF progress[1] = -1 THEN
        progress := ARRAY(SELECT unnest(ARRAY[log.topic_id, log.partition_id, log.first_seq, log.end_seq])
                            FROM __SCHEMA__.__PREFIX___kafka_redrive_letter_logs(grp, topic, letter_topic, dead_before) log);
    ELSE
        republished := __SCHEMA__.__PREFIX___kafka_redrive_republish(grp, topic, progress[1], dead_before, progress[2]::int,
            int8range(progress[3], least(progress[3] + batch_size, progress[4])), max_records);
        progress[3] := progress[3] + batch_size;
        IF progress[3] >= progress[4] THEN
            progress := progress[5:];
        END IF;
    END IF;
    progress := nullif(progress, '{}');
END
$$;

-- step: redriving dead records in the caller's transaction
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_redrive(consumer_group text, topic text, max_records bigint)
RETURNS TABLE (source_group text, source_topic text, requeued bigint, republished bigint, unrecoverable bigint)
LANGUAGE plpgsql VOLATILE {INDEX_SCANS} AS $$
DECLARE
    dead_before CONSTANT timestamptz := clock_timestamp();
    remaining   bigint := coalesce(max_records, 9223372036854775807);
    target      record;
    batch       record;
    progress    bigint[];
BEGIN
    IF consumer_group IS NULL AND topic IS NULL THEN
        RAISE EXCEPTION 'redrive requires a consumer group or a topic' USING ERRCODE = 'null_value_not_allowed';
    ELSIF max_records < 1 THEN
        RAISE EXCEPTION 'max_records must be at least 1, or NULL for no limit' USING ERRCODE = 'invalid_parameter_value';
    ELSIF topic IS NOT NULL AND NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___topic t WHERE t.topic_name = $2 AND t.kafka_deleted_at IS NULL) THEN
        RAISE EXCEPTION 'topic "%" does not exist', topic USING ERRCODE = 'undefined_object';
    ELSIF consumer_group IS NOT NULL AND NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.consumer_group = $1) THEN
        RAISE EXCEPTION 'group "%" has no queue', consumer_group USING ERRCODE = 'undefined_object',
            HINT = 'Only share groups and groups of SQL workers have dead records.';
    END IF;
    FOR target IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_redrive_targets($1, $2) LOOP
        PERFORM __SCHEMA__.__PREFIX___kafka_authorize(target.consumer_group, target.topic_name);
        source_group := target.consumer_group;
        source_topic := target.topic_name;
        requeued := 0;
        republished := 0;
        unrecoverable := 0;
        progress := NULL;
        WHILE remaining > 0 LOOP
            batch := __SCHEMA__.__PREFIX___kafka_redrive_batch(source_group, target.topic_id, target.letter_topic_id, dead_before, remaining, progress);
            progress := batch.progress;
            requeued := requeued + batch.requeued;
            republished := republished + batch.republished;
            remaining := remaining - batch.requeued - batch.republished;
            EXIT WHEN progress IS NULL;
        END LOOP;
        IF remaining > 0 THEN
            unrecoverable := (__SCHEMA__.__PREFIX___kafka_redrive_count(source_group, target.topic_id, target.letter_topic_id, dead_before)).expired;
        END IF;
        RETURN NEXT;
    END LOOP;
END
$$;

-- step: the public function
-- PL/pgSQL does not allow a result column with the name of a parameter.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___redrive(consumer_group text, topic text DEFAULT NULL, max_records bigint DEFAULT NULL)
RETURNS TABLE (consumer_group text, topic text, requeued bigint, republished bigint, unrecoverable bigint)
LANGUAGE sql VOLATILE SECURITY DEFINER {NO_JIT} AS $$
    SELECT * FROM __SCHEMA__.__PREFIX___kafka_redrive($1, $2, $3)
$$;

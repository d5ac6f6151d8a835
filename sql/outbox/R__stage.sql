-- The only way into the outbox (storage.md D19).

-- step: the headers of a job's record
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_job_headers(id bigint)
RETURNS jsonb
LANGUAGE sql STABLE AS $$
    SELECT jsonb_build_array(jsonb_build_object('key', 'pgqueue.job.id', 'v', encode(convert_to($1::text, 'UTF8'), 'base64')))
$$;

-- step: staging records
-- Each array has one element for each value, or is NULL. A job waits in kafka_job if its run time is in the future. Returns the
-- number of records. It rejects none, because a due job or a dead letter has no sender left; new records pass kafka_validate_send first,
-- which also returns the last two arguments.
--
-- Without a key, jobs are spread over all partitions, and other records share one partition per transaction. Senders never read the
-- outbox tables: under SERIALIZABLE a read conflicts with every other sender's insert.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_stage(topic bigint, "values" bytea[], keys text[] DEFAULT NULL, binary_keys bytea[] DEFAULT NULL,
    headers jsonb[] DEFAULT NULL, partitions int[] DEFAULT NULL, priorities int[] DEFAULT NULL, job_ids bigint[] DEFAULT NULL,
    run_times timestamptz[] DEFAULT NULL, shared_headers jsonb DEFAULT NULL, deliver_at timestamptz DEFAULT NULL,
    partition_count int DEFAULT NULL, partitioner text DEFAULT NULL)
RETURNS int
LANGUAGE plpgsql VOLATILE
SET plan_cache_mode = force_generic_plan
SET jit = off
AS $$
DECLARE
    this   CONSTANT xid8 := __SCHEMA__.__PREFIX___kafka_outbox_key(pg_current_xact_id());
    at     CONSTANT timestamptz := clock_timestamp();
    first  int := 1;
BEGIN
    IF partition_count IS NULL THEN
        SELECT t.partition_count, CASE WHEN keys IS NOT NULL THEN (__SCHEMA__.__PREFIX___kafka_topic_defaults() || t.kafka_config)->>'pgqueue.partitioner' END
          INTO partition_count, partitioner FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = topic;
    END IF;
    IF at < ANY (run_times) THEN
        INSERT INTO __SCHEMA__.__PREFIX___kafka_job
        SELECT r.id, topic, r.run_at, coalesce(r.priority, {DEFAULT_PRIORITY}), r.key, r.value, coalesce(r.headers, shared_headers)
          FROM (SELECT unnest(job_ids) AS id, unnest(run_times) AS run_at, unnest(priorities) AS priority, unnest(keys) AS key,
                       unnest($2) AS value, unnest($5) AS headers) r WHERE r.run_at > at;
        first := (SELECT min(i) FROM generate_subscripts(run_times, 1) i WHERE run_times[i] > at IS NOT TRUE);
    END IF;
    -- Identity values are assigned in array order.
    INSERT INTO __SCHEMA__.__PREFIX___kafka_outbox (transaction_id, topic_id, partition_id, key, binary_key, value, headers, priority, deliver_at, job_id, is_first)
    SELECT this, topic, coalesce(r.partition, CASE WHEN r.key IS NULL THEN (hashint8(r.job_id) & 2147483647) % partition_count END,
               __SCHEMA__.__PREFIX___kafka_choose_partition(r.key, partitioner, partition_count, this)),
           r.key, r.binary_key, r.value, CASE WHEN r.job_id IS NULL THEN coalesce(r.headers, shared_headers)
               ELSE __SCHEMA__.__PREFIX___kafka_job_headers(r.job_id) || coalesce(r.headers, shared_headers, '[]') END,
           r.priority, $11, r.job_id, r.number = first
      FROM (SELECT generate_series(1, cardinality($2)) AS number, unnest($2) AS value, unnest(keys) AS key, unnest(binary_keys) AS binary_key,
                   unnest($5) AS headers, unnest(partitions) AS partition, unnest(priorities) AS priority, unnest(job_ids) AS job_id,
                   unnest(run_times) AS run_at) r
     WHERE r.run_at > at IS NOT TRUE AND first IS NOT NULL AND partition_count IS NOT NULL;
    RETURN coalesce(cardinality($2), 0);
END
$$;

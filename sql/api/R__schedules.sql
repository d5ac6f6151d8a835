-- Recurring jobs (docs/jobs.md; queues.md section 10).

-- step: validating the job of a tick
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_validate_job(schedule __SCHEMA__.__PREFIX___kafka_schedule, OUT topic_id bigint, OUT headers jsonb)
LANGUAGE sql VOLATILE AS $$
    -- The header with the job's ID has at most 35 bytes.
    SELECT v.topic_id, v.stored_headers FROM __SCHEMA__.__PREFIX___kafka_validate_send($1.topic, ARRAY[$1.key], ARRAY[convert_to($1.value::text, 'UTF8')],
        jsonb_build_object('pgqueue.schedule.name', $1.name, 'pgqueue.schedule.time', to_char($1.due_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS"Z"')),
        NULL, ARRAY[$1.priority::int], NULL, 35) v
$$;

-- step: schedule
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___schedule(name text, cron text, topic text, value jsonb, time_zone text DEFAULT 'UTC',
    key text DEFAULT NULL, priority int DEFAULT NULL)
RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {NO_JIT} AS $$
DECLARE
    wanted __SCHEMA__.__PREFIX___kafka_schedule := ROW(name, cron, time_zone, topic, key, value, coalesce(priority, {DEFAULT_PRIORITY}), clock_timestamp(), false,
        NULL::timestamptz, NULL::text, true);
    stored __SCHEMA__.__PREFIX___kafka_schedule;
BEGIN
    IF octet_length(name) BETWEEN 1 AND 255 IS NOT TRUE THEN
        RAISE EXCEPTION 'name must have 1 to 255 bytes' USING ERRCODE = 'invalid_parameter_value';
    ELSIF value IS NULL THEN
        RAISE EXCEPTION 'value must not be NULL' USING ERRCODE = 'null_value_not_allowed', HINT = 'Pass ''{}'' for a job without arguments.';
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_check_cron(cron), __SCHEMA__.__PREFIX___kafka_check_time_zone(time_zone), __SCHEMA__.__PREFIX___kafka_validate_job(wanted);
    LOOP
        -- An identical call locks nothing, so it delays no tick and does not conflict with one.
        SELECT * INTO stored FROM __SCHEMA__.__PREFIX___kafka_schedule s WHERE s.name = wanted.name;
        IF NOT FOUND THEN
            INSERT INTO __SCHEMA__.__PREFIX___kafka_schedule VALUES (wanted.*) ON CONFLICT DO NOTHING;
            EXIT WHEN FOUND;
            CONTINUE;
        ELSIF (stored.cron, stored.time_zone, stored.topic, stored.key, stored.value::text, stored.priority)
              IS NOT DISTINCT FROM (cron, time_zone, topic, key, value::text, wanted.priority) THEN
            IF stored.has_cron_day_rule IS NULL AND __SCHEMA__.__PREFIX___kafka_cron_has_changed(cron) THEN
                UPDATE __SCHEMA__.__PREFIX___kafka_schedule s SET has_cron_day_rule = true WHERE s.name = wanted.name;
            END IF;
            RETURN false;
        END IF;
        SELECT * INTO stored FROM __SCHEMA__.__PREFIX___kafka_schedule s WHERE s.name = wanted.name FOR UPDATE;
        CONTINUE WHEN NOT FOUND;
        PERFORM __SCHEMA__.__PREFIX___kafka_authorize(NULL, stored.topic);
        IF (stored.cron, stored.time_zone) <> (cron, time_zone) THEN
            -- Ticks may have been sent since the call began.
            stored.due_at := greatest(wanted.due_at, stored.last_run_at);
            stored.is_tick := false;
        END IF;
        UPDATE __SCHEMA__.__PREFIX___kafka_schedule s
           SET cron = wanted.cron, time_zone = wanted.time_zone, topic = wanted.topic, key = wanted.key, value = wanted.value, priority = wanted.priority,
               due_at = stored.due_at, is_tick = stored.is_tick, last_error = NULL, has_cron_day_rule = true
         WHERE s.name = wanted.name;
        EXIT;
    END LOOP;
    RETURN true;
END
$$;

-- step: unschedule
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___unschedule(name text)
RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {NO_JIT} AS $$
DECLARE
    topic_name text;
    location   tid;
    previous   tid;
BEGIN
    IF name IS NULL THEN
        RAISE EXCEPTION 'name must not be NULL' USING ERRCODE = 'null_value_not_allowed';
    END IF;
    LOOP
        DELETE FROM __SCHEMA__.__PREFIX___kafka_schedule s WHERE s.name = $1 RETURNING s.topic INTO topic_name;
        EXIT WHEN FOUND;
        -- The transaction that the deletion waited for may have removed the schedule and created it again.
        SELECT s.ctid INTO location FROM __SCHEMA__.__PREFIX___kafka_schedule s WHERE s.name = $1;
        EXIT WHEN location IS NULL OR location = previous;
        previous := location;
    END LOOP;
    PERFORM __SCHEMA__.__PREFIX___kafka_authorize(NULL, topic_name);
    RETURN topic_name IS NOT NULL;
END
$$;

-- step: sending the due tick of a schedule and storing the next one
-- version is the xmin of the row from which the gateway has calculated next_tick, a Unix time. If it could not, failure is the reason.
-- Returns no row if the schedule has changed or is locked. new_error is NULL if the schedule already had the same error.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_advance_schedule(schedule_name text, version text, next_tick bigint, failure text)
RETURNS TABLE (new_error text)
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    stored __SCHEMA__.__PREFIX___kafka_schedule;
    target record;
BEGIN
    SELECT * INTO stored FROM __SCHEMA__.__PREFIX___kafka_schedule s WHERE s.name = schedule_name AND s.xmin::text = version FOR UPDATE SKIP LOCKED;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    <<send>>
    BEGIN
        EXIT send WHEN NOT stored.is_tick;
        -- The block writes nothing, so it uses no subtransaction ID. Any other error leaves the tick due.
        BEGIN
            target := __SCHEMA__.__PREFIX___kafka_validate_job(stored);
        EXCEPTION WHEN undefined_object OR program_limit_exceeded OR data_exception THEN
            failure := SQLERRM;
            EXIT send;
        END;
        PERFORM __SCHEMA__.__PREFIX___kafka_stage(target.topic_id, ARRAY[convert_to(stored.value::text, 'UTF8')], ARRAY[stored.key], priorities => ARRAY[stored.priority::int],
            job_ids => ARRAY[nextval('__SCHEMA__.__PREFIX___message_id_seq')], shared_headers => target.headers);
        stored.last_run_at := stored.due_at;
    END;
    -- The caller can be a gateway of an earlier release.
    IF next_tick IS NOT NULL THEN
        next_tick := __SCHEMA__.__PREFIX___kafka_correct_tick(stored.cron, stored.time_zone, next_tick);
        failure := coalesce(failure, CASE WHEN next_tick IS NULL THEN 'cron never fires, because no day matches both day fields' END);
    END IF;
    UPDATE __SCHEMA__.__PREFIX___kafka_schedule s
       SET due_at = coalesce(to_timestamp(next_tick), clock_timestamp() + interval '1 minute'), is_tick = next_tick IS NOT NULL,
           last_run_at = stored.last_run_at, last_error = failure
     WHERE s.name = schedule_name;
    RETURN QUERY SELECT nullif(failure, stored.last_error);
END
$$;

-- step: correcting the ticks that an earlier release has stored (row locks in kafka_schedule)
-- A gateway reports the error of a schedule that has no tick left.
WITH corrected AS MATERIALIZED (
    SELECT s.name, s.due_at, to_timestamp(__SCHEMA__.__PREFIX___kafka_correct_tick(s.cron, s.time_zone, floor(extract(epoch FROM s.due_at))::bigint)) AS tick
      FROM __SCHEMA__.__PREFIX___kafka_schedule s WHERE s.is_tick AND isfinite(s.due_at) AND __SCHEMA__.__PREFIX___kafka_cron_has_changed(s.cron) FOR UPDATE
)
UPDATE __SCHEMA__.__PREFIX___kafka_schedule s SET due_at = coalesce(c.tick, now()), is_tick = c.tick IS NOT NULL
  FROM corrected c WHERE s.name = c.name AND c.tick IS DISTINCT FROM c.due_at;

-- step: the view of schedules
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___schedules AS
SELECT s.name, s.cron, s.time_zone, s.topic, s.priority, CASE WHEN s.is_tick THEN s.due_at END AS next_run_at, s.last_run_at, s.last_error
  FROM __SCHEMA__.__PREFIX___kafka_schedule s;

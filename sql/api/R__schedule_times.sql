-- Validates cron expressions and time zones without a gateway, and describes time zones to gateways (docs/jobs.md).

-- step: the fields of a cron expression
-- Adds the second to five fields.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_cron_fields(cron text)
RETURNS text[]
LANGUAGE sql IMMUTABLE AS $$
    SELECT CASE cardinality(fields) WHEN 5 THEN '0'::text || fields ELSE fields END
      FROM array_remove(string_to_array(translate(upper(cron COLLATE "C"), E'\t\n\r', '   '), ' '), '') fields
$$;

-- step: the values of a cron field
-- Field 1 is the second and field 6 the day of the week. The last day of the month is 0, and so is Sunday.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_cron_values(field int, list text)
RETURNS int[]
LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
    label   CONSTANT text := (ARRAY['second', 'minute', 'hour', 'day of the month', 'month', 'day of the week'])[field];
    low     CONSTANT int := (ARRAY[0, 0, 0, 1, 1, 0])[field];
    high    CONSTANT int := (ARRAY[59, 59, 23, 31, 12, 7])[field];
    names   CONSTANT text[] := CASE field WHEN 5 THEN '{JAN,FEB,MAR,APR,MAY,JUN,JUL,AUG,SEP,OCT,NOV,DEC}' WHEN 6 THEN '{SUN,MON,TUE,WED,THU,FRI,SAT}' END;
    item    text;
    parts   text[];
    bounds  int[];
    matched int[];
BEGIN
    FOREACH item IN ARRAY string_to_array(CASE WHEN list = '?' AND field IN (4, 6) THEN '*/1' ELSE regexp_replace(list COLLATE "C", '^[*](?=,|$)', '*/1') END, ',') LOOP
        IF item = 'L' AND field = 4 THEN
            matched := matched || 0;
            CONTINUE;
        END IF;
        parts := regexp_match(item COLLATE "C", '^(?:[*](?=/)|([0-9]{1,2}|[A-Z]{3})(?:-([0-9]{1,2}|[A-Z]{3}))?)(?:/([0-9]{1,2}))?$');
        bounds := ARRAY(SELECT CASE WHEN p < 'A' COLLATE "C" THEN p::int ELSE array_position(names, p COLLATE "C") + low - 1 END
                          FROM unnest(ARRAY[coalesce(parts[1], low::text), coalesce(parts[2], CASE WHEN parts[3] IS NULL THEN parts[1] END, high::text)]) p);
        IF field = 6 AND parts[2] = 'SUN' AND parts[1] <> 'SUN' THEN
            bounds[2] := 7;
        END IF;
        IF (parts IS NOT NULL AND bounds[1] >= low AND bounds[2] BETWEEN bounds[1] AND high AND coalesce(parts[3]::int, 1) BETWEEN 1 AND high - low + 1) IS NOT TRUE THEN
            RAISE EXCEPTION 'cron has an invalid %: "%"', label, list USING ERRCODE = 'invalid_parameter_value',
                HINT = format('Use * or a list of values from %s to %s, ascending ranges such as 1-5, and steps such as */2.', low, high);
        END IF;
        matched := matched || ARRAY(SELECT generate_series(bounds[1], bounds[2], coalesce(parts[3]::int, 1)));
    END LOOP;
    RETURN ARRAY(SELECT DISTINCT CASE field WHEN 6 THEN v % 7 ELSE v END FROM unnest(matched) v ORDER BY 1);
END
$$;

-- step: validating a cron expression
-- It accepts a subset of the syntax of the gateway's cron library.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_check_cron(cron text)
RETURNS void
LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
    fields CONSTANT text[] := __SCHEMA__.__PREFIX___kafka_cron_fields(cron);
BEGIN
    IF length(cron) > 1000 THEN
        RAISE EXCEPTION 'cron must have at most 1000 characters' USING ERRCODE = 'invalid_parameter_value';
    ELSIF cardinality(fields) = 1 AND fields[1] IN ('@YEARLY', '@ANNUALLY', '@MONTHLY', '@WEEKLY', '@DAILY', '@MIDNIGHT', '@HOURLY') THEN
        RETURN;
    ELSIF cardinality(fields) IS DISTINCT FROM 6 THEN
        RAISE EXCEPTION 'cron must have five or six fields or be a macro such as @daily, not %', coalesce('"' || cron || '"', 'NULL')
            USING ERRCODE = 'invalid_parameter_value',
            HINT = 'The fields are an optional second, the minute, the hour, the day of the month, the month and the day of the week.';
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_cron_values(f, fields[f]) FROM generate_series(1, 6) f;
    IF left(fields[6], 1) IN ('*', '?') AND (__SCHEMA__.__PREFIX___kafka_cron_values(4, fields[4]))[1]
        > ALL (SELECT (ARRAY[31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31])[m] FROM unnest(__SCHEMA__.__PREFIX___kafka_cron_values(5, fields[5])) m) THEN
        RAISE EXCEPTION 'cron "%" never fires, because none of its months has such a day', cron USING ERRCODE = 'invalid_parameter_value';
    END IF;
END
$$;

-- step: the UTC offsets of a time zone
-- One row for first_at, and one for each change until last_at. Times are Unix times, and offsets are seconds east of Greenwich.
-- AT TIME ZONE would read a name such as CET as an abbreviation, which has no daylight saving time.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_zone_offsets(time_zone text, first_at bigint, last_at bigint)
RETURNS TABLE (starts_at bigint, utc_offset bigint)
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
SET timezone = 'UTC'
AS $$
DECLARE
    unchanged_at bigint := first_at;
    step         int := 86400;
BEGIN
    PERFORM set_config('timezone', time_zone, true);
    starts_at := first_at;
    LOOP
        utc_offset := date_part('timezone', to_timestamp(starts_at))::bigint;
        RETURN NEXT;
        WHILE step > 0 LOOP
            IF unchanged_at >= last_at THEN
                RETURN;
            ELSIF date_part('timezone', to_timestamp(unchanged_at + step)) = utc_offset THEN
                unchanged_at := unchanged_at + step;
            ELSE
                step := step / 2;
            END IF;
        END LOOP;
        starts_at := unchanged_at + 1;
        unchanged_at := starts_at;
        step := 86400;
    END LOOP;
END
$$;

-- step: whether an expression fired on more days before schema version 38
-- A day had to match only one day field if neither was exactly * or ?. Both rules agree if both fields match every day.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_cron_has_changed(cron text)
RETURNS boolean
LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
    fields CONSTANT text[] := __SCHEMA__.__PREFIX___kafka_cron_fields(cron);
    days   int[];
BEGIN
    IF (starts_with(fields[4], '*/') OR starts_with(fields[6], '*/')) IS NOT TRUE OR ARRAY[fields[4], fields[6]] && '{*,?}' THEN
        RETURN false;
    END IF;
    days := __SCHEMA__.__PREFIX___kafka_cron_values(4, fields[4]);
    RETURN cardinality(__SCHEMA__.__PREFIX___kafka_cron_values(6, fields[6])) < 7 OR EXISTS (
        SELECT FROM unnest(__SCHEMA__.__PREFIX___kafka_cron_values(5, fields[5])) m,
               LATERAL (SELECT (ARRAY[31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31])[m]) month(last_day), generate_series(1, month.last_day) d
         WHERE d <> ALL (days) AND NOT (d = month.last_day AND days[1] = 0));
EXCEPTION WHEN invalid_parameter_value THEN
    -- Only a direct write can store such an expression, and the gateway reports it.
    RETURN false;
END
$$;

-- step: correcting a tick that an earlier release has calculated
-- Returns the first tick from that one on whose day matches both day fields, or NULL if there is none. Times are Unix times. February 29
-- falls on a given day of the week at least every 40 years.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_correct_tick(cron text, time_zone text, tick bigint)
RETURNS bigint
LANGUAGE plpgsql VOLATILE {NO_JIT} AS $$
DECLARE
    fields   CONSTANT text[] := __SCHEMA__.__PREFIX___kafka_cron_fields(cron);
    days     int[];
    months   int[];
    weekdays int[];
    passed   record;
    day      bigint;
    local_at bigint;
BEGIN
    IF tick IS NULL OR NOT __SCHEMA__.__PREFIX___kafka_cron_has_changed(cron) THEN
        RETURN tick;
    END IF;
    days := __SCHEMA__.__PREFIX___kafka_cron_values(4, fields[4]);
    months := __SCHEMA__.__PREFIX___kafka_cron_values(5, fields[5]);
    weekdays := __SCHEMA__.__PREFIX___kafka_cron_values(6, fields[6]);
    -- A tick at the end of a gap in local time can belong to the day before.
    SELECT min(tick + z.utc_offset) / 86400 AS first_day, max(tick + z.utc_offset) / 86400 AS last_day INTO passed
      FROM __SCHEMA__.__PREFIX___kafka_zone_offsets(time_zone, tick - 1, tick) z WHERE z.starts_at <= tick;
    SELECT s.number INTO day FROM (SELECT generate_series(passed.first_day, passed.first_day + 15000) AS number) s, CAST(date '1970-01-01' + s.number::int AS date) d
     WHERE extract(month FROM d)::int = ANY (months) AND extract(dow FROM d)::int = ANY (weekdays)
       AND (extract(day FROM d)::int = ANY (days) OR days[1] = 0 AND extract(day FROM d + 1) = 1) LIMIT 1;
    IF day <= passed.last_day THEN
        RETURN tick;
    ELSIF day IS NULL THEN
        RETURN NULL;
    END IF;
    local_at := day * 86400 + (__SCHEMA__.__PREFIX___kafka_cron_values(3, fields[3]))[1] * 3600 + (__SCHEMA__.__PREFIX___kafka_cron_values(2, fields[2]))[1] * 60
        + (__SCHEMA__.__PREFIX___kafka_cron_values(1, fields[1]))[1];
    -- The moment at which the clock first reaches or passes that time.
    RETURN (SELECT min(p.reached_at)
              FROM (SELECT greatest(z.starts_at, local_at - z.utc_offset) AS reached_at, lead(z.starts_at) OVER (ORDER BY z.starts_at) AS ends_at
                      FROM __SCHEMA__.__PREFIX___kafka_zone_offsets(time_zone, local_at - 172800, local_at + 172800) z) p
             WHERE p.reached_at < p.ends_at IS NOT FALSE);
EXCEPTION WHEN invalid_parameter_value THEN
    -- The gateway reports an unknown time zone.
    RETURN tick;
END
$$;

-- step: validating a time zone
-- PostgreSQL also accepts POSIX rules, in which UTC+2 is west of Greenwich. pg_timezone_names excludes them, but it reads every zone
-- file, so it is not used for a name that cannot be such a rule.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_check_time_zone(time_zone text)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    IF time_zone COLLATE "C" ~ '^(UTC|[A-Za-z]+/[A-Za-z_/-]+)$' THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_zone_offsets(time_zone, 0, 0);
    ELSIF NOT EXISTS (SELECT FROM pg_timezone_names z WHERE lower(z.name COLLATE "C") = lower(time_zone COLLATE "C")) THEN
        RAISE invalid_parameter_value;
    END IF;
EXCEPTION WHEN invalid_parameter_value THEN
    RAISE EXCEPTION 'time_zone must be a name in pg_timezone_names, such as Europe/Berlin, not %', coalesce('"' || time_zone || '"', 'NULL')
        USING ERRCODE = 'invalid_parameter_value';
END
$$;

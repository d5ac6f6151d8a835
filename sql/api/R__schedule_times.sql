-- Validates cron expressions and time zones without a gateway, and describes time zones to gateways (docs/schedules.md).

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
    FOREACH item IN ARRAY string_to_array(CASE WHEN list = '*' OR list = '?' AND field IN (4, 6) THEN '*/1' ELSE list END, ',') LOOP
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
    fields text[] := array_remove(string_to_array(translate(upper(cron COLLATE "C"), E'\t\n\r', '   '), ' '), '');
BEGIN
    IF length(cron) > 1000 THEN
        RAISE EXCEPTION 'cron must have at most 1000 characters' USING ERRCODE = 'invalid_parameter_value';
    ELSIF cardinality(fields) = 1 AND fields[1] IN ('@YEARLY', '@ANNUALLY', '@MONTHLY', '@WEEKLY', '@DAILY', '@MIDNIGHT', '@HOURLY') THEN
        RETURN;
    ELSIF cardinality(fields) = 5 THEN
        fields := '0'::text || fields;
    ELSIF cardinality(fields) IS DISTINCT FROM 6 THEN
        RAISE EXCEPTION 'cron must have five or six fields or be a macro such as @daily, not %', coalesce('"' || cron || '"', 'NULL')
            USING ERRCODE = 'invalid_parameter_value',
            HINT = 'The fields are an optional second, the minute, the hour, the day of the month, the month and the day of the week.';
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_cron_values(f, fields[f]) FROM generate_series(1, 6) f;
    IF fields[6] IN ('*', '?') AND (__SCHEMA__.__PREFIX___kafka_cron_values(4, fields[4]))[1]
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

-- Suspends the gateway's DDL until a date (docs/topics.md; storage.md D15).

-- step: the times for which time partitions exist
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_covered_times()
RETURNS tstzmultirange
LANGUAGE sql STABLE AS $$
    SELECT coalesce(range_agg(tstzrange(p.lower_at, p.upper_at)), '{}') FROM __SCHEMA__.__PREFIX___kafka_time_partitions() p
$$;

-- step: creating the time partitions up to a date
-- And four more. They continue the interval of the last one, with the bounds and names that a gateway would choose.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_premake_until(until timestamptz)
RETURNS void
LANGUAGE plpgsql VOLATILE
SET timezone = 'UTC'
SET datestyle = ISO
SET lock_timeout = '500ms'
AS $$
DECLARE
    -- Each one takes about a dozen locks until the transaction ends.
    max_partitions CONSTANT int := 400;
    partman   CONSTANT jsonb := (SELECT c.config FROM __SCHEMA__.__PREFIX___kafka_partman_config() c);
    width     interval := partman->>'partition_interval';
    starts_at timestamptz;
    gap       tstzrange;
    name      text;
BEGIN
    width := coalesce(width, (
        SELECT coalesce(min(w) FILTER (WHERE p.lower_at + w >= p.upper_at), max(w))
          FROM (SELECT * FROM __SCHEMA__.__PREFIX___kafka_time_partitions() p WHERE isfinite(p.lower_at) AND isfinite(p.upper_at) ORDER BY p.lower_at DESC LIMIT 1) p,
               unnest('{1 hour,6 hours,12 hours,1 day,7 days,1 month}'::interval[]) w), '1 day');
    IF until > now() + max_partitions * width THEN
        RAISE EXCEPTION 'until must be at most % time partitions of % ahead', max_partitions, width USING ERRCODE = 'invalid_parameter_value';
    ELSIF partman IS NOT NULL THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_partman_premake(least(t, until)) FROM generate_series(now(), until + width, width) t;
        RETURN;
    END IF;
    -- January 1, 2001 was a Monday.
    FOR starts_at IN SELECT generate_series(CASE WHEN width = '1 month' THEN date_trunc('month', now()) ELSE date_bin(width, now(), '2001-01-01') END, until + 4 * width, width) LOOP
        FOR gap IN SELECT unnest(tstzmultirange(tstzrange(starts_at, starts_at + width)) - __SCHEMA__.__PREFIX___kafka_covered_times()) LOOP
            name := '__PREFIX___message_p' || replace(to_char(lower(gap), 'YYYYMMDD_HH24MISS'), '_000000', '');
            name := (SELECT n.name FROM generate_series(1, 100) i, concat_ws('_', name, nullif(i, 1)) n(name)
                      WHERE to_regclass(format('__SCHEMA__.%I', n.name)) IS NULL ORDER BY i LIMIT 1);
            BEGIN
                PERFORM __SCHEMA__.__PREFIX___kafka_add_time_partition(name, lower(gap), upper(gap));
            EXCEPTION WHEN check_violation THEN
                RAISE WARNING 'could not create time partition %: %', name, SQLERRM;
            END;
        END LOOP;
    END LOOP;
END
$$;

-- step: suspend_ddl
-- Runs with the caller's privileges. It does not set search_path, which pg_partman would copy to the session.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___suspend_ddl(until timestamptz)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    IF (isfinite(until) AND until > clock_timestamp()) IS NOT TRUE THEN
        RAISE EXCEPTION 'until must be a finite time in the future, not %', coalesce(until::text, 'NULL') USING ERRCODE = 'invalid_parameter_value';
    ELSIF NOT has_column_privilege('__SCHEMA__.__PREFIX___kafka_cluster', 'ddl_suspended_until', 'UPDATE') THEN
        RAISE EXCEPTION 'role "%" cannot suspend DDL', current_user USING ERRCODE = 'insufficient_privilege', HINT = 'Connect as the owner of the tables.';
    END IF;
    -- Waits for the DDL in progress: of migrations and index builds, of new connectors and of time partitions.
    PERFORM pg_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_schema_lock_key('migration'));
    PERFORM pg_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_lock_key(0, 1));
    PERFORM pg_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_schema_lock_key('time partitions'));
    IF __SCHEMA__.__PREFIX___kafka_ddl_suspended_until() IS NULL THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_premake_until(until);
        -- A copy that waits to replace old time partitions (storage.md D17).
        IF to_regclass('__SCHEMA__.__PREFIX___kafka_copy') IS NOT NULL THEN
            EXECUTE 'DROP TABLE __SCHEMA__.__PREFIX___kafka_copy';
        END IF;
    END IF;
    IF NOT __SCHEMA__.__PREFIX___kafka_covered_times() @> tstzrange(now(), until, '[]')
        AND (SELECT p.partdefid = 0 FROM pg_partitioned_table p WHERE p.partrelid = '__SCHEMA__.__PREFIX___message'::regclass) THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_require_ddl(format('create the time partitions up to %s', until));
        RAISE EXCEPTION 'cannot suspend DDL: pg_partman did not create the time partitions up to %', until USING ERRCODE = 'object_not_in_prerequisite_state';
    END IF;
    UPDATE __SCHEMA__.__PREFIX___kafka_cluster SET ddl_suspended_until = until WHERE only_row;
END
$$;

-- step: resume_ddl
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___resume_ddl()
RETURNS boolean
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    UPDATE __SCHEMA__.__PREFIX___kafka_cluster SET ddl_suspended_until = NULL WHERE only_row AND ddl_suspended_until > clock_timestamp();
    RETURN FOUND;
END
$$;

-- The functions that send records from SQL. They write to the outbox (storage.md D19).

-- step: sending many records
-- A NULL array of values counts as empty, because array_agg of no rows is NULL.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___send_batch(
    topic text, keys text[] DEFAULT NULL, "values" bytea[] DEFAULT NULL, headers jsonb DEFAULT NULL, "partition" int DEFAULT NULL,
    priority int DEFAULT NULL, delay interval DEFAULT NULL)
RETURNS int
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    records CONSTANT int := coalesce(cardinality($3), 0);
    target  CONSTANT record := __SCHEMA__.__PREFIX___kafka_validate_send($1, $2, $3, $4, $5, ARRAY[$6], $7, 0);
BEGIN
    IF records = 0 THEN
        RETURN 0;
    END IF;
    PERFORM __SCHEMA__.__PREFIX___kafka_check_storage(target.staged_bytes);
    RETURN __SCHEMA__.__PREFIX___kafka_stage(target.topic_id, $3, $2, partitions => CASE WHEN $5 IS NOT NULL THEN array_fill($5, ARRAY[records]) END,
        priorities => array_fill($6, ARRAY[records]), shared_headers => target.stored_headers, deliver_at => target.deliver_at,
        partition_count => target.partition_count, partitioner => target.partitioner);
END
$$;

-- step: sending a record
-- send has its owner's privileges, so a role needs only EXECUTE on it. send_text and send_json encode the value as UTF-8 and
-- run with the caller's privileges, so the grant on send controls all three functions.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___send(
    topic text, key text, value bytea, headers jsonb DEFAULT NULL, "partition" int DEFAULT NULL,
    priority int DEFAULT NULL, delay interval DEFAULT NULL)
RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    PERFORM __SCHEMA__.__PREFIX___send_batch($1, ARRAY[$2], ARRAY[$3], $4, $5, $6, $7);
END
$$;

CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___send_text(
    topic text, key text, value text, headers jsonb DEFAULT NULL, "partition" int DEFAULT NULL,
    priority int DEFAULT NULL, delay interval DEFAULT NULL)
RETURNS void
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    PERFORM __SCHEMA__.__PREFIX___send($1, $2, convert_to($3, 'UTF8'), $4, $5, $6, $7);
END
$$;

CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___send_json(
    topic text, key text, value jsonb, headers jsonb DEFAULT NULL, "partition" int DEFAULT NULL,
    priority int DEFAULT NULL, delay interval DEFAULT NULL)
RETURNS void
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    PERFORM __SCHEMA__.__PREFIX___send($1, $2, convert_to($3::text, 'UTF8'), $4, $5, $6, $7);
END
$$;

-- Earlier releases had no priority and delay arguments.
SELECT __SCHEMA__.__PREFIX___kafka_replace_function(f.name, format('text, text, %s, jsonb, int', f.type), format('text, text, %s, jsonb, int, int, interval', f.type))
  FROM (VALUES ('send', 'bytea'), ('send_text', 'text'), ('send_json', 'jsonb')) f(name, type);

-- step: removing the replaced functions (brief SHARE lock on kafka_outbox, if there are any)
-- A function that a view or another object depends on is kept. It then calls its successor with the caller's privileges, so
-- that the grant on send still controls it.
DO $$
DECLARE
    replaced record;
BEGIN
    FOR replaced IN
        SELECT p.oid::regprocedure AS old, f.name, f.type, has_function_privilege('public', p.oid, 'EXECUTE') AS allows_public,
               format('__SCHEMA__.__PREFIX___%s(text, text, %s, jsonb, int, int, interval)', f.name, f.type) AS new
          FROM (VALUES ('send', 'bytea'), ('send_text', 'text'), ('send_json', 'jsonb')) f(name, type)
          JOIN pg_proc p ON p.oid = to_regprocedure(format('__SCHEMA__.__PREFIX___%s_v1(text, text, %s, jsonb, int)', f.name, f.type))
    LOOP
        -- The migration grants every new function without SECURITY DEFINER to PUBLIC.
        IF NOT replaced.allows_public THEN
            EXECUTE format('REVOKE EXECUTE ON FUNCTION %s FROM PUBLIC', replaced.new);
        END IF;
        IF NOT __SCHEMA__.__PREFIX___kafka_drop_replaced(format('%s_v1(text, text, %s, jsonb, int)', replaced.name, replaced.type), '__SCHEMA__.__PREFIX___kafka_outbox') THEN
            EXECUTE format('CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___%s_v1(topic text, key text, value %s, '
                'headers jsonb DEFAULT NULL, "partition" int DEFAULT NULL) RETURNS void LANGUAGE sql VOLATILE AS %L',
                replaced.name, replaced.type, format('SELECT __SCHEMA__.__PREFIX___%s($1, $2, $3, $4, $5)', replaced.name));
            EXECUTE format('GRANT EXECUTE ON FUNCTION %s TO PUBLIC', replaced.old);
        END IF;
    END LOOP;
END
$$;

-- step: sending many text and JSON records
-- The grant on send_batch controls both functions.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___send_batch_text(
    topic text, keys text[] DEFAULT NULL, "values" text[] DEFAULT NULL, headers jsonb DEFAULT NULL, "partition" int DEFAULT NULL,
    priority int DEFAULT NULL, delay interval DEFAULT NULL)
RETURNS int
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    RETURN __SCHEMA__.__PREFIX___send_batch($1, $2, ARRAY(SELECT convert_to(unnest($3), 'UTF8')), $4, $5, $6, $7);
END
$$;

CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___send_batch_json(
    topic text, keys text[] DEFAULT NULL, "values" jsonb[] DEFAULT NULL, headers jsonb DEFAULT NULL, "partition" int DEFAULT NULL,
    priority int DEFAULT NULL, delay interval DEFAULT NULL)
RETURNS int
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    RETURN __SCHEMA__.__PREFIX___send_batch($1, $2, ARRAY(SELECT convert_to(unnest($3)::text, 'UTF8')), $4, $5, $6, $7);
END
$$;

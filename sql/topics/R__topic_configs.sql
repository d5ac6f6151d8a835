-- Validates configurations, with the rules in R__topic_config_rules.sql and R__group_config_rules.sql.
-- crates/gateway/tests/it/sql_create_topic.rs and sql_configure.rs compare the results with those of the Kafka APIs.

-- step: validating a topic name
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_is_topic_name(name text)
RETURNS boolean
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    SELECT $1 COLLATE "C" ~ '^[A-Za-z0-9._-]{1,{MAX_TOPIC_NAME_LENGTH}}$' AND $1 NOT IN ('.', '..')
$$;

-- step: validating priority bands
-- The ranges must cover the priorities 0 to 9 without overlap, and the weights must be positive.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_are_valid_bands(bands text)
RETURNS boolean
LANGUAGE plpgsql IMMUTABLE STRICT
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    band    jsonb;
    covered int[];
BEGIN
    IF bands ~ E'[^\\x01-\\x7f]|\\\\u' THEN
        RETURN false;
    END IF;
    FOR band IN SELECT jsonb_array_elements(bands::jsonb) LOOP
        IF ((band->'range')::text ~ '^[[][0-9], [0-9][]]$' AND (band->'weight')::text ~ '^[0-9]+$') IS NOT TRUE THEN
            RETURN false;
        ELSIF (band->>'weight')::int = 0 OR band->'range'->0 > band->'range'->1 THEN
            RETURN false;
        END IF;
        covered := covered || ARRAY(SELECT generate_series((band->'range'->>0)::int, (band->'range'->>1)::int));
    END LOOP;
    RETURN ARRAY(SELECT unnest(covered) ORDER BY 1) = '{0,1,2,3,4,5,6,7,8,9}';
EXCEPTION WHEN data_exception THEN
    RETURN false;
END
$$;

-- step: validating one value against its rule
-- Returns the value as it is stored: a string without surrounding whitespace.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_validate_config(name text, value jsonb, kind text, minimum int, maximum int, words text[])
RETURNS text
LANGUAGE plpgsql IMMUTABLE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    stored   CONSTANT text := regexp_replace(value #>> '{}', '^[[:space:]]+|[[:space:]]+$', '', 'g');
    items    CONSTANT text[] := array_remove(regexp_split_to_array(stored, '[[:space:]]*,[[:space:]]*'), '');
    parts    numeric[];
    is_valid boolean;
    expected text;
BEGIN
    CASE kind
    WHEN 'boolean' THEN
        is_valid := lower(stored COLLATE "C") IN ('true', 'false');
        expected := 'true or false';
    WHEN 'integer' THEN
        IF stored ~ '^[+-]?0*[0-9]{1,19}$' THEN
            is_valid := stored::numeric BETWEEN coalesce(minimum, -9223372036854775808) AND coalesce(maximum, 9223372036854775807);
        END IF;
        expected := CASE WHEN minimum IS NULL THEN 'an integer'
                         WHEN maximum IS NULL THEN format('an integer of at least %s', minimum)
                         ELSE format('an integer from %s to %s', minimum, maximum) END;
    WHEN 'fraction' THEN
        IF stored ~ '^[+-]?([0-9]+[.]?[0-9]*|[.][0-9]+)([eE][+-]?[0-9]{1,3})?$' THEN
            is_valid := stored::numeric BETWEEN 0 AND 1;
        END IF;
        expected := 'a number from 0 to 1';
    WHEN 'word' THEN
        is_valid := stored = ANY (words);
        expected := 'one of ' || array_to_string(words, ', ');
    WHEN 'list' THEN
        is_valid := items <@ words;
        expected := 'a comma-separated list of ' || array_to_string(words, ', ');
    WHEN 'replicas' THEN
        is_valid := stored = '*' OR NOT EXISTS (SELECT FROM unnest(items) item WHERE item !~ '^[0-9]+:[0-9]+$');
        expected := '* or a comma-separated list of partition:broker pairs';
    WHEN 'bands' THEN
        is_valid := __SCHEMA__.__PREFIX___kafka_are_valid_bands(stored);
        expected := 'a JSON array such as [{"range":[0,4],"weight":80},{"range":[5,9],"weight":20}], '
            'with ranges that cover 0 to 9 without overlap and positive integer weights';
    WHEN 'text' THEN
        is_valid := true;
        expected := 'a string';
    WHEN 'topics' THEN
        is_valid := NOT EXISTS (SELECT FROM regexp_split_to_table(stored, ' *, *') item WHERE item NOT IN ('', '*') AND NOT __SCHEMA__.__PREFIX___kafka_is_topic_name(item));
        expected := '* or a comma-separated list of topic names';
    WHEN 'reset' THEN
        parts := regexp_match(upper(substring(stored FROM '^by_duration:(.*[^PpTt])$') COLLATE "C"),
            '^P(?:[+]?([0-9]+)D)?(?:T(?:[+]?([0-9]+)H)?(?:[+]?([0-9]+)M)?(?:[+]?([0-9]+)(?:[.,][0-9]{0,9})?S)?)?$')::numeric[];
        is_valid := stored IN ('earliest', 'latest')
            OR (SELECT sum(p.amount * p.seconds) FROM unnest(parts, '{86400,3600,60,1}'::int[]) p(amount, seconds)) <= 18446744073709551615;
        expected := 'earliest, latest or by_duration:PnDTnHnMn.nS';
    END CASE;
    IF stored IS NULL OR is_valid IS NOT TRUE THEN
        RAISE EXCEPTION 'invalid value % for configuration %: expected %', value, name, expected
            USING ERRCODE = 'invalid_parameter_value';
    END IF;
    RETURN stored;
END
$$;

-- step: validating one topic configuration
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_validate_topic_config(name text, value jsonb)
RETURNS text
LANGUAGE plpgsql IMMUTABLE STRICT
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    rule record;
BEGIN
    SELECT * INTO rule FROM __SCHEMA__.__PREFIX___kafka_topic_config_rules() r WHERE r.name = $1;
    IF NOT FOUND THEN
        RAISE EXCEPTION 'unknown topic configuration "%"', name USING ERRCODE = 'invalid_parameter_value',
            HINT = 'Use the topic-level name of a Kafka configuration, such as retention.ms.';
    END IF;
    RETURN __SCHEMA__.__PREFIX___kafka_validate_config(name, value, rule.kind, rule.minimum, rule.maximum, rule.words);
END
$$;

-- step: topic configurations that contradict each other
-- A number that was stored with UPDATE may be invalid.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_check_topic_configs(stored jsonb)
RETURNS void
LANGUAGE plpgsql IMMUTABLE
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    IF substring(stored->>'min.compaction.lag.ms' FROM '^[+]?[0-9]+$')::numeric > substring(stored->>'max.compaction.lag.ms' FROM '^[+]?[0-9]+$')::numeric THEN
        RAISE EXCEPTION 'min.compaction.lag.ms must not be greater than max.compaction.lag.ms'
            USING ERRCODE = 'invalid_parameter_value';
    ELSIF stored->>'cleanup.policy' LIKE '%compact%' AND stored->>'pgqueue.storage.format' = 'batches' THEN
        RAISE EXCEPTION 'cleanup.policy=compact cannot be combined with pgqueue.storage.format=batches; use rows'
            USING ERRCODE = 'invalid_parameter_value';
    END IF;
END
$$;

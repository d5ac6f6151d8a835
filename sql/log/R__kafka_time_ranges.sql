-- The bounds of the time partitions of message (storage.md D15).

-- step: the advisory locks of schema changes
-- The gateway derives the same keys (crates/store/src/database/advisory.rs). purpose is "time partitions" or "migration".
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_schema_lock_key(purpose text)
RETURNS bigint
LANGUAGE sql STABLE AS $$
    SELECT ('x' || encode(substr(sha256(convert_to('pgqueue-gateway ' || purpose || ' of __SCHEMA__.__PREFIX__', 'UTF8')), 1, 8), 'hex'))::bit(64)::bigint | (1::bigint << 63)
$$;

-- step: the name of a time partition for dynamic SQL
-- Raises undefined_table if it was dropped after it was listed. regclass then prints its OID, which would be a syntax error.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_time_partition_name(relation regclass)
RETURNS text
LANGUAGE plpgsql STABLE STRICT {NO_JIT} AS $$
DECLARE
    name CONSTANT text := relation::text;
BEGIN
    IF name = relation::oid::text THEN
        RAISE EXCEPTION 'the time partition with OID % was dropped', name USING ERRCODE = 'undefined_table';
    END IF;
    RETURN name;
END
$$;

-- step: time partitions of message
-- Without a relation, pg_get_expr takes no lock, and also prints the bounds of a table that is being dropped.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_time_partitions()
RETURNS TABLE (relation regclass, lower_at timestamptz, upper_at timestamptz)
LANGUAGE sql STABLE {NO_JIT}
SET datestyle = ISO
AS $$
    SELECT child.oid::regclass,
           coalesce(substring(bound FROM 'FROM [(]''([^'']*)''[)]')::timestamptz, '-infinity'),
           coalesce(substring(bound FROM 'TO [(]''([^'']*)''[)]')::timestamptz, 'infinity')
      FROM pg_inherits i
      JOIN pg_class child ON child.oid = i.inhrelid
     CROSS JOIN LATERAL pg_get_expr(child.relpartbound, 0) AS bound
     WHERE i.inhparent = '__SCHEMA__.__PREFIX___message'::regclass AND bound <> 'DEFAULT'
$$;

-- step: ranges of time that are kept apart
-- Each time partition, and each gap that a default partition fills. A statement on message with one of these as constants
-- opens one table, where one without opens hundreds; and it needs no rights on the time partitions.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_time_ranges()
RETURNS TABLE (lower_at timestamptz, upper_at timestamptz)
LANGUAGE sql STABLE {NO_JIT} AS $$
    WITH part AS MATERIALIZED (SELECT p.lower_at, p.upper_at FROM __SCHEMA__.__PREFIX___kafka_time_partitions() p)
    SELECT * FROM part
     UNION ALL
    SELECT gap.lower_at, gap.upper_at
      FROM (SELECT edge.upper_at AS lower_at,
                   lead(edge.lower_at, 1, 'infinity') OVER (ORDER BY edge.lower_at, edge.upper_at) AS upper_at
              FROM (SELECT * FROM part UNION ALL SELECT '-infinity', '-infinity') edge) gap
     WHERE gap.lower_at < gap.upper_at
       AND (SELECT partdefid <> 0 FROM pg_partitioned_table WHERE partrelid = '__SCHEMA__.__PREFIX___message'::regclass)
     ORDER BY lower_at
$$;

-- step: the width of the time partitions that receive new rows
-- That of the last two, or NULL if one of them is unbounded.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_partition_width()
RETURNS interval
LANGUAGE sql STABLE {NO_JIT} AS $$
    SELECT max(CASE WHEN isfinite(p.lower_at) AND isfinite(p.upper_at) THEN p.upper_at - p.lower_at END)
      FROM (SELECT * FROM __SCHEMA__.__PREFIX___kafka_time_partitions() p ORDER BY p.lower_at DESC LIMIT 2) p HAVING bool_and(isfinite(p.lower_at) AND isfinite(p.upper_at))
$$;

-- step: the tables that retention drops
-- Each time partition, or its partitions if it is divided by topic. topic_ids is NULL for a table that takes all other topics.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_leaf_tables()
RETURNS TABLE (relation regclass, time_partition regclass, lower_at timestamptz, upper_at timestamptz, topic_ids bigint[])
LANGUAGE sql STABLE {NO_JIT} AS $$
    SELECT coalesce(leaf.oid::regclass, p.relation), p.relation, p.lower_at, p.upper_at,
           string_to_array(replace(substring(pg_get_expr(leaf.relpartbound, 0) FROM ' IN [(]([0-9'', ]+)[)]'), '''', ''), ',')::bigint[]
      FROM __SCHEMA__.__PREFIX___kafka_time_partitions() p
      LEFT JOIN LATERAL (
           SELECT c.oid, c.relpartbound FROM pg_partitioned_table d JOIN pg_inherits i ON i.inhparent = d.partrelid JOIN pg_class c ON c.oid = i.inhrelid
             JOIN pg_attribute a ON a.attrelid = d.partrelid AND a.attnum = d.partattrs[0]
            WHERE d.partrelid = p.relation AND d.partstrat = 'l' AND a.attname = 'topic_id' OFFSET 0) leaf ON true
$$;

-- step: the age of the oldest snapshot, in transactions
-- Of this database's other sessions and of standbys with hot_standby_feedback, or only of those standbys. NULL if there is none.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_oldest_snapshot_age(only_standbys boolean)
RETURNS int
LANGUAGE sql VOLATILE {NO_JIT} AS $$
    SELECT greatest((SELECT max(age(s.xmin)) FROM pg_get_replication_slots() s), (
        SELECT max(age(a.backend_xmin)) FROM pg_stat_get_activity(NULL) a
         WHERE a.pid <> pg_backend_pid() AND a.usesysid IS NOT NULL
           AND (a.datid IS NULL OR NOT $1 AND a.datid = (SELECT own.datid FROM pg_stat_get_activity(pg_backend_pid()) own))))
$$;

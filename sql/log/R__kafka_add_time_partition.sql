-- Creates time partitions, and divides them by retention class (storage.md D15).

-- step: whether the gateway may divide and rewrite time partitions
-- A unique key without topic_id, as in DataHub's schema, forbids partitions by topic.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_can_divide()
RETURNS boolean
LANGUAGE sql STABLE {NO_JIT} AS $$
    SELECT p.partdefid = 0 AND (SELECT m.config IS NULL AND m.is_readable IS NOT FALSE FROM __SCHEMA__.__PREFIX___kafka_partman_config() m)
           AND NOT EXISTS (SELECT FROM pg_constraint k WHERE k.confrelid = p.partrelid)
           AND NOT EXISTS (SELECT FROM pg_index i JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attname = 'topic_id'
                            WHERE i.indrelid = p.partrelid AND (i.indisunique OR i.indisexclusion) AND a.attnum <> ALL (i.indkey))
      FROM pg_partitioned_table p WHERE p.partrelid = '__SCHEMA__.__PREFIX___message'::regclass
$$;

-- step: whether a time partition can be replaced without losing a user's work
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_is_replaceable(time_partition regclass)
RETURNS boolean
LANGUAGE sql STABLE {NO_JIT} AS $$
    SELECT bool_and(pg_has_role(c.relowner, 'USAGE') AND starts_with(c.relname, '__PREFIX___message_p') AND c.reltablespace = 0 AND NOT c.relrowsecurity
               AND (c.relkind = 'r' OR c.oid = $1 AND EXISTS (SELECT FROM pg_partitioned_table d WHERE d.partrelid = c.oid AND d.partstrat = 'l'))
               AND NOT EXISTS (SELECT FROM pg_trigger t WHERE t.tgrelid = c.oid AND t.tgparentid = 0 AND NOT t.tgisinternal)
               AND NOT EXISTS (SELECT FROM pg_depend d WHERE d.refclassid = 'pg_class'::regclass AND d.refobjid = c.oid
                                  AND d.classid IN ('pg_rewrite'::regclass, 'pg_proc'::regclass, 'pg_publication_rel'::regclass)))
      FROM pg_class c WHERE c.oid = ANY ($1::oid || ARRAY(SELECT i.inhrelid FROM pg_inherits i WHERE i.inhparent = $1))
$$;

-- step: the topics that share a table
-- The age limits in a class differ by less than a quarter. Topics with a limit below an hour have no class,
-- because their rows are deleted first. Only the eight classes with the most topics get a table, and the largest gets the default.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_retention_classes()
RETURNS TABLE (suffix text, topic_ids bigint[], is_default boolean)
LANGUAGE plpgsql STABLE {NO_JIT} AS $$
BEGIN
    -- During a migration, a later script has yet to create the policies.
    IF to_regprocedure('__SCHEMA__.__PREFIX___kafka_retention_policies()') IS NULL OR NOT __SCHEMA__.__PREFIX___kafka_can_divide() THEN
        RETURN;
    END IF;
    RETURN QUERY
    SELECT CASE WHEN c.minutes IS NULL THEN 'unlimited' WHEN c.minutes % 1440 = 0 THEN c.minutes / 1440 || 'd' ELSE c.minutes || 'm' END,
           c.ids, row_number() OVER (ORDER BY cardinality(c.ids) DESC, c.minutes) = 1
      FROM (SELECT (extract(epoch FROM max(p.max_age)) / 60)::bigint AS minutes, array_agg(p.topic_id ORDER BY p.topic_id) AS ids
              FROM __SCHEMA__.__PREFIX___kafka_retention_policies() p WHERE p.max_age < '1 hour' IS NOT TRUE
             GROUP BY floor(ln(extract(epoch FROM p.max_age)) / ln(1.25))) c
     ORDER BY cardinality(c.ids) DESC, c.minutes LIMIT 8;
END
$$;

-- step: one more time partition
-- Made apart and then attached, which lets readers and writers of message go on, unlike
-- CREATE TABLE ... PARTITION OF (B056).
--
-- SECURITY DEFINER: only the owner of message can attach one. No role has it that was not granted it.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_add_time_partition(
    name text, lower_bound timestamptz, upper_bound timestamptz)
RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {NO_JIT} AS $$
DECLARE
    message CONSTANT text := '__SCHEMA__.__PREFIX___message';
    added   CONSTANT text := format('__SCHEMA__.%I', name);
    options CONSTANT text := 'INCLUDING DEFAULTS INCLUDING CONSTRAINTS INCLUDING GENERATED INCLUDING STORAGE INCLUDING COMPRESSION';
    classes text;
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_require_ddl(format('create time partition %s', name));
    -- The names of the tables must fit into 63 bytes.
    SELECT string_agg(format('CREATE TABLE __SCHEMA__.%I PARTITION OF %s %s', name || '_' || CASE WHEN c.is_default THEN 'default' ELSE c.suffix END,
               added, CASE WHEN c.is_default THEN 'DEFAULT' ELSE format('FOR VALUES IN (%s)', array_to_string(c.topic_ids, ', ')) END), '; ')
      INTO classes FROM __SCHEMA__.__PREFIX___kafka_retention_classes() c HAVING count(*) > 1 AND length(name) <= 53;
    EXECUTE format('CREATE TABLE %s (LIKE %s %s) %s', added, message, options, CASE WHEN classes IS NOT NULL THEN 'PARTITION BY LIST (topic_id)' END);
    -- The classes come last: from PostgreSQL 17 on, attaching a table gives the identity column only to that table.
    EXECUTE format('ALTER TABLE %s ATTACH PARTITION %s FOR VALUES FROM (%L) TO (%L); %s', message, added, lower_bound, upper_bound, classes);
    PERFORM __SCHEMA__.__PREFIX___kafka_identify_rows(t.relid) FROM pg_partition_tree(added::regclass) t;
END
$$;

-- step: dividing a time partition again after topics have changed
-- Takes the earliest time partition that has not ended and has a table with two classes. An empty one is replaced. The current one
-- is ended early, which reads it under an exclusive lock, so only if it is small and at most three times per interval. Returns the
-- name of the new time partition, or NULL.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_divide_time_partition(only_current boolean)
RETURNS text
LANGUAGE plpgsql VOLATILE {NO_JIT}
SET datestyle = ISO
SET timezone = 'UTC'
SET lock_timeout = '100ms'
AS $$
DECLARE
    width CONSTANT interval := __SCHEMA__.__PREFIX___kafka_partition_width();
    old   record;
    name  text;
    cut   timestamptz;
BEGIN
    WITH leaves AS MATERIALIZED (
        SELECT * FROM __SCHEMA__.__PREFIX___kafka_leaf_tables() l WHERE l.upper_at > now() + interval '1 minute' AND (l.lower_at <= now() OR NOT only_current) AND width IS NOT NULL
    ), classes AS MATERIALIZED (
        SELECT c.suffix, unnest(c.topic_ids) AS topic_id FROM __SCHEMA__.__PREFIX___kafka_retention_classes() c
    ), mixed AS MATERIALIZED (
        SELECT p.time_partition FROM (SELECT DISTINCT l.time_partition FROM leaves l) p CROSS JOIN classes c
          LEFT JOIN (SELECT l.time_partition, l.relation, unnest(l.topic_ids) AS topic_id FROM leaves l) listed USING (time_partition, topic_id)
         GROUP BY p.time_partition, listed.relation HAVING count(DISTINCT c.suffix) > 1
    )
    -- Without a join, and as an aggregate's argument, the slow check cannot be applied to more rows than these.
    SELECT l.time_partition, l.lower_at, l.upper_at, array_agg(l.relation) AS leaves, (SELECT c.relname FROM pg_class c WHERE c.oid = l.time_partition) INTO old
      FROM leaves l WHERE l.time_partition = ANY (ARRAY(TABLE mixed)) GROUP BY l.time_partition, l.lower_at, l.upper_at
    HAVING __SCHEMA__.__PREFIX___kafka_is_replaceable(min(l.time_partition)) AND length('__PREFIX___message_p20260101_000000') <= 53
       AND (sum(pg_relation_size(l.relation)) = 0 OR l.lower_at <= now() AND sum(pg_relation_size(l.relation)) <= 64 * 1024 * 1024
            AND (SELECT count(*) FROM __SCHEMA__.__PREFIX___kafka_time_partitions() p WHERE p.lower_at BETWEEN l.upper_at - width AND l.lower_at) <= 3)
     ORDER BY l.lower_at LIMIT 1;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    PERFORM pg_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_schema_lock_key('time partitions'));
    IF __SCHEMA__.__PREFIX___kafka_ddl_suspended_until() IS NOT NULL THEN
        RETURN NULL;
    END IF;
    LOCK TABLE ONLY __SCHEMA__.__PREFIX___message IN ACCESS EXCLUSIVE MODE;
    IF (SELECT sum(pg_relation_size(leaf)) FROM unnest(old.leaves) leaf) = 0 THEN
        EXECUTE format('DROP TABLE %s', __SCHEMA__.__PREFIX___kafka_time_partition_name(old.time_partition));
        PERFORM __SCHEMA__.__PREFIX___kafka_add_time_partition(old.relname, old.lower_at, old.upper_at);
        RETURN old.relname;
    END IF;
    EXECUTE format('ALTER TABLE __SCHEMA__.__PREFIX___message DETACH PARTITION %s', __SCHEMA__.__PREFIX___kafka_time_partition_name(old.time_partition));
    cut := clock_timestamp();
    name := '__PREFIX___message_p' || to_char(cut, 'YYYYMMDD_HH24MISS');
    EXECUTE format('ALTER TABLE __SCHEMA__.__PREFIX___message ATTACH PARTITION %s FOR VALUES FROM (%L) TO (%L)', old.time_partition, old.lower_at, cut);
    PERFORM __SCHEMA__.__PREFIX___kafka_add_time_partition(name, cut, old.upper_at);
    RETURN name;
EXCEPTION
    -- A long reader, a row from the future, or another gateway is in the way, or a restored table lacks the identity column.
    WHEN lock_not_available OR deadlock_detected OR check_violation OR invalid_object_definition OR undefined_table OR duplicate_table
      OR dependent_objects_still_exist OR insufficient_privilege OR object_not_in_prerequisite_state THEN
        RETURN NULL;
END
$$;

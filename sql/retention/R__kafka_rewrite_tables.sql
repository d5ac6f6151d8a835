-- Replaces leaf tables of message by a copy of their needed rows (storage.md D17).

-- step: a query for the needed rows of some tables
-- The rows have the alias m.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_needed_rows(relations regclass[], columns text)
RETURNS text
LANGUAGE sql STABLE {NO_JIT} AS $$
    SELECT string_agg(format('SELECT m.* FROM __SCHEMA__.__PREFIX___kafka_table_logs(%1$L) l, LATERAL (SELECT %2$s FROM %1$s m WHERE m.topic_id = l.topic_id '
               'AND m.partition_id = l.partition_id AND m.enqueue_seq >= l.start_seq ORDER BY m.enqueue_seq) m', __SCHEMA__.__PREFIX___kafka_time_partition_name(r), $2), ' UNION ALL ')
      FROM unnest($1) r
$$;

-- step: expired rows whose table stays because of another topic
-- That happens after a topic was created or its retention changed. Returns the tables whose needed rows take at most max_bytes and a
-- quarter of the table, for a rewrite. The rows in the others are deleted, as are all expired rows if is_urgent.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_release_pinned_rows(at timestamptz, max_bytes bigint, is_urgent boolean)
RETURNS SETOF regclass
LANGUAGE plpgsql VOLATILE {NO_JIT}
SET datestyle = ISO
SET enable_seqscan = off
AS $$
DECLARE
    width   CONSTANT interval := coalesce(__SCHEMA__.__PREFIX___kafka_partition_width(), '0');
    rules   record;
    leaf    record;
    pinned  record;
    allowed bigint;
    bytes   bigint;
BEGIN
    SELECT jsonb_object_agg(p.topic_id, p.max_age) AS ages, array_agg(p.topic_id) FILTER (WHERE NOT p.in_batches) AS waiting,
           min(p.max_age) FILTER (WHERE NOT p.in_batches) AS shortest INTO rules FROM __SCHEMA__.__PREFIX___kafka_retention_policies() p;
    FOR leaf IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_leaf_tables() l
                 WHERE (is_urgent AND l.lower_at < at OR l.lower_at + width + rules.shortest <= at)
                   AND rules.waiting IS NOT NULL AND coalesce(l.topic_ids && rules.waiting, true) ORDER BY l.lower_at LOOP
      BEGIN
        WITH logs AS MATERIALIZED (SELECT l.*, (rules.ages->>l.topic_id::text)::interval AS max_age FROM __SCHEMA__.__PREFIX___kafka_table_logs(leaf.relation) l)
        SELECT array_agg(k.topic_id) AS topic_ids, array_agg(k.partition_id) AS partition_ids, array_agg(least(l.last_seq + 1, l.start_seq)) AS seqs INTO pinned
          FROM logs l JOIN __SCHEMA__.__PREFIX___kafka_partition k USING (topic_id, partition_id)
         WHERE l.topic_id = ANY (rules.waiting) AND k.deleted_seq < least(l.last_seq, l.start_seq - 2)
           AND (is_urgent OR leaf.lower_at + width + l.max_age <= at AND (
               SELECT greatest(max(coalesce(n.max_age, '1000 years')), at - greatest(leaf.lower_at, '1900-01-01') - width)
                 FROM logs n WHERE n.last_seq >= n.start_seq HAVING count(*) > 0) > l.max_age * 1.25);
        IF pinned.seqs IS NOT NULL THEN
            -- Attaching any other table of a divided time partition would scan its default table.
            allowed := CASE WHEN leaf.topic_ids IS NULL AND leaf.upper_at <= at - interval '10 minutes' AND NOT is_urgent
                             AND __SCHEMA__.__PREFIX___kafka_can_divide() AND __SCHEMA__.__PREFIX___kafka_is_replaceable(leaf.time_partition) AND pg_total_relation_size(leaf.relation) > 1024 * 1024
                            THEN least(max_bytes, pg_total_relation_size(leaf.relation) / 4) ELSE 0 END;
            EXECUTE format('SELECT coalesce(sum(m.bytes), 0) FROM (%s LIMIT $1 / 200 + 1) m', __SCHEMA__.__PREFIX___kafka_needed_rows(ARRAY[leaf.relation],
                '200 + m.payload_bytes + pg_column_size(m.routing_key) + coalesce(pg_column_size(m.headers), 0) AS bytes')) INTO bytes USING allowed;
        END IF;
        -- Rolling the block back releases the lock on the table.
        RAISE SQLSTATE 'PQ001';
      EXCEPTION WHEN SQLSTATE 'PQ001' THEN
        IF pinned.seqs IS NOT NULL AND bytes < allowed THEN
            RETURN NEXT leaf.relation;
        ELSE
            UPDATE __SCHEMA__.__PREFIX___kafka_partition k SET asked_before_seq = greatest(k.asked_before_seq, p.seq)
              FROM unnest(pinned.topic_ids, pinned.partition_ids, pinned.seqs) p(topic_id, partition_id, seq)
             WHERE k.topic_id = p.topic_id AND k.partition_id = p.partition_id;
        END IF;
      WHEN undefined_table OR lock_not_available OR deadlock_detected OR insufficient_privilege THEN
        CONTINUE;
      END;
    END LOOP;
END
$$;

-- step: the tables of eight consecutive time partitions that can be merged
-- Only topics without an age limit need them. None spans more than a quarter of the result, so a row is copied about once for
-- each fourfold increase of its age, until the table would exceed max_bytes.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_mergeable_tables(at timestamptz, max_bytes bigint)
RETURNS regclass[]
LANGUAGE plpgsql VOLATILE {NO_JIT}
SET datestyle = ISO
AS $$
DECLARE
    limited CONSTANT bigint[] := ARRAY(SELECT p.topic_id FROM __SCHEMA__.__PREFIX___kafka_retention_policies() p WHERE p.max_age IS NOT NULL ORDER BY p.max_age DESC);
    part    record;
    run     regclass[] := '{}';
    starts  timestamptz[] := '{}';
    sizes   bigint[] := '{}';
BEGIN
    IF NOT __SCHEMA__.__PREFIX___kafka_can_divide() OR __SCHEMA__.__PREFIX___kafka_ddl_suspended_until() IS NOT NULL THEN
        RETURN NULL;
    END IF;
    FOR part IN SELECT l.time_partition, l.lower_at, l.upper_at, array_agg(l.relation) AS leaves, count(*) OVER () AS ended FROM __SCHEMA__.__PREFIX___kafka_leaf_tables() l
                 WHERE isfinite(l.lower_at) AND l.upper_at <= at - interval '10 minutes' GROUP BY 1, 2, 3 ORDER BY l.lower_at LOOP
        EXIT WHEN part.ended < 8;
        IF EXISTS (SELECT FROM unnest(part.leaves) leaf WHERE __SCHEMA__.__PREFIX___kafka_has_needed_rows(leaf, limited) IS NOT FALSE)
           OR NOT __SCHEMA__.__PREFIX___kafka_is_replaceable(part.time_partition) THEN
            SELECT '{}', '{}', '{}' INTO run, starts, sizes;
            CONTINUE;
        END IF;
        run := run[greatest(cardinality(run) - 6, 1):] || part.time_partition;
        starts := starts[greatest(cardinality(starts) - 6, 1):] || part.lower_at;
        sizes := sizes[greatest(cardinality(sizes) - 6, 1):] || (SELECT sum(pg_total_relation_size(leaf))::bigint FROM unnest(part.leaves) leaf);
        IF cardinality(run) = 8 AND (SELECT sum(size) FROM unnest(sizes) size) <= max_bytes AND (
               SELECT max(p.upper_at - p.lower_at) * 4 FROM __SCHEMA__.__PREFIX___kafka_time_partitions() p WHERE p.relation = ANY (run)) <= part.upper_at - starts[1] THEN
            RETURN ARRAY(SELECT l.relation FROM __SCHEMA__.__PREFIX___kafka_leaf_tables() l WHERE l.time_partition = ANY (run) ORDER BY l.lower_at);
        END IF;
    END LOOP;
    RETURN NULL;
END
$$;

-- step: a value that changes with the needed rows of some tables
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_rows_version(relations regclass[])
RETURNS text
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    version text;
BEGIN
    EXECUTE format('SELECT concat(count(*), chr(47), sum(m.writer::text::bigint)) FROM (%s) m', __SCHEMA__.__PREFIX___kafka_needed_rows(relations, 'm.xmin AS writer')) INTO version;
    RETURN version;
END
$$;

-- step: copying the needed rows of some tables
-- They are the default table of a time partition, or all tables of consecutive ones. Blocks no writer. The copy is filled while it is
-- unlogged, so that no publication sees the rows again. Its comment describes the sources for kafka_attach_copy. SECURITY DEFINER
-- gives the copy the owner and the default privileges of the other time partitions.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_copy_tables(relations regclass[])
RETURNS void
LANGUAGE plpgsql VOLATILE STRICT SECURITY DEFINER {NO_JIT}
SET datestyle = ISO
SET row_security = off
SET enable_seqscan = off
AS $$
DECLARE
    copy    CONSTANT text := '__SCHEMA__.__PREFIX___kafka_copy';
    version text;
    columns CONSTANT text := (SELECT string_agg(quote_ident(a.attname), ', ' ORDER BY a.attnum) FROM pg_attribute a
                               WHERE a.attrelid = '__SCHEMA__.__PREFIX___message'::regclass AND a.attnum > 0 AND NOT a.attisdropped AND a.attgenerated = '');
    source  record;
BEGIN
    SELECT min(l.lower_at) AS lower_at, max(l.upper_at) AS upper_at, bool_and(cardinality(relations) = 1 AND l.relation <> l.time_partition) AS is_class
      INTO source FROM __SCHEMA__.__PREFIX___kafka_leaf_tables() l WHERE l.relation = ANY (relations) HAVING count(*) = cardinality(relations);
    IF NOT FOUND THEN
        RETURN;
    END IF;
    -- Before the copy, so that any later change is noticed.
    version := __SCHEMA__.__PREFIX___kafka_rows_version(relations);
    EXECUTE format('CREATE UNLOGGED TABLE %s (LIKE __SCHEMA__.__PREFIX___message INCLUDING ALL EXCLUDING IDENTITY EXCLUDING COMMENTS EXCLUDING STATISTICS)', copy);
    EXECUTE format('INSERT INTO %s (%s) %s', copy, columns, __SCHEMA__.__PREFIX___kafka_needed_rows(relations, columns));
    EXECUTE format('ALTER TABLE %s SET LOGGED', copy);
    -- With these constraints, attaching the copy does not read it.
    EXECUTE format('ALTER TABLE %s ADD CONSTRAINT bounds CHECK (%s)', copy, CASE WHEN source.is_class THEN pg_get_partition_constraintdef(relations[1])
        ELSE format('enqueued_at >= %L AND enqueued_at < %L', source.lower_at, source.upper_at) END) || coalesce((
        SELECT string_agg(', ADD ' || pg_get_constraintdef(k.oid), '') FROM pg_constraint k WHERE k.conrelid = '__SCHEMA__.__PREFIX___message'::regclass AND k.contype = 'f'), '');
    EXECUTE format('COMMENT ON TABLE %s IS %L', copy, to_jsonb(source) || jsonb_build_object('relations', relations::oid[]::text, 'version', version));
    PERFORM pg_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_schema_lock_key('time partitions'));
    PERFORM __SCHEMA__.__PREFIX___kafka_require_ddl('copy time partitions');
-- Another run is copying or dropping tables.
EXCEPTION WHEN duplicate_table OR unique_violation OR undefined_table OR lock_not_available OR deadlock_detected THEN
    NULL;
END
$$;

-- step: replacing the sources by their copy
-- Returns the name of the new table; an empty string if it must wait for a snapshot that cannot see the copied rows, or for a lock;
-- or NULL if there is no copy. A copy whose sources have changed is dropped.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_attach_copy()
RETURNS text
LANGUAGE plpgsql VOLATILE {NO_JIT}
SET datestyle = ISO
SET timezone = 'UTC'
SET lock_timeout = '500ms'
SET enable_seqscan = off
AS $$
DECLARE
    copy      CONSTANT regclass := to_regclass('__SCHEMA__.__PREFIX___kafka_copy');
    source    CONSTANT jsonb := obj_description(copy, 'pg_class');
    relations CONSTANT regclass[] := (source->>'relations')::oid[];
    is_class  CONSTANT boolean := (source->'is_class')::boolean;
    leaves    record;
    name      text;
BEGIN
    IF (SELECT pg_has_role(c.relowner, 'USAGE') FROM pg_class c WHERE c.oid = copy) IS NOT TRUE THEN
        RETURN NULL;
    END IF;
    PERFORM pg_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_schema_lock_key('time partitions'));
    IF __SCHEMA__.__PREFIX___kafka_ddl_suspended_until() IS NOT NULL OR __SCHEMA__.__PREFIX___kafka_oldest_snapshot_age(false) >= (SELECT age(c.xmin) FROM pg_class c WHERE c.oid = copy) THEN
        RETURN '';
    END IF;
    BEGIN
        SELECT array_agg(DISTINCT l.time_partition) AS parents, count(*) AS found INTO leaves FROM __SCHEMA__.__PREFIX___kafka_leaf_tables() l
         WHERE CASE WHEN is_class THEN l.relation = ANY (relations)
                    ELSE l.lower_at >= (source->>'lower_at')::timestamptz AND l.upper_at <= (source->>'upper_at')::timestamptz END
        HAVING bool_and(l.relation = ANY (relations) AND __SCHEMA__.__PREFIX___kafka_is_replaceable(l.time_partition));
        PERFORM __SCHEMA__.__PREFIX___kafka_require(leaves.found = cardinality(relations), 'the tables have changed');
        EXECUTE format('LOCK TABLE %s IN SHARE ROW EXCLUSIVE MODE', array_to_string(relations, ', '));
        PERFORM __SCHEMA__.__PREFIX___kafka_require(__SCHEMA__.__PREFIX___kafka_rows_version(relations) = source->>'version', 'the rows have changed');
        IF EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_leaf_tables() l WHERE CASE WHEN l.relation = ANY (relations) THEN NOT __SCHEMA__.__PREFIX___kafka_vacate(l.relation, l.lower_at, l.upper_at) END) THEN
            RETURN '';
        END IF;
        SELECT c.relname INTO name FROM pg_class c WHERE c.oid = CASE WHEN is_class THEN relations[1]
            ELSE (SELECT l.time_partition FROM __SCHEMA__.__PREFIX___kafka_leaf_tables() l WHERE l.relation = relations[1]) END;
        LOCK TABLE ONLY __SCHEMA__.__PREFIX___message IN ACCESS EXCLUSIVE MODE;
        -- As in kafka_drop_expired.
        ALTER TABLE ONLY __SCHEMA__.__PREFIX___message RESET (fillfactor);
        EXECUTE format('DROP TABLE %s', array_to_string(CASE WHEN is_class THEN relations ELSE leaves.parents END, ', '));
        EXECUTE format('ALTER TABLE %s RENAME TO %I', copy, name);
        EXECUTE CASE WHEN is_class THEN format('ALTER TABLE %s ATTACH PARTITION %s DEFAULT', leaves.parents[1], copy)
            ELSE format('ALTER TABLE __SCHEMA__.__PREFIX___message ATTACH PARTITION %s FOR VALUES FROM (%L) TO (%L)', copy, source->>'lower_at', source->>'upper_at') END;
        EXECUTE format('ALTER TABLE %1$s DROP CONSTRAINT bounds; COMMENT ON TABLE %1$s IS NULL', copy);
        PERFORM __SCHEMA__.__PREFIX___kafka_identify_rows(copy);
        RETURN name;
    EXCEPTION WHEN serialization_failure OR syntax_error_or_access_rule_violation OR integrity_constraint_violation OR dependent_objects_still_exist THEN
        EXECUTE 'DROP TABLE IF EXISTS __SCHEMA__.__PREFIX___kafka_copy';
        RETURN NULL;
    END;
EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
    RETURN '';
END
$$;

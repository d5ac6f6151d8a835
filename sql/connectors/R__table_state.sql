-- Finds the changes of a table that fire no trigger (connectors.md section 6).

-- step: the catalog entries that show such a change
-- NULL if the table does not exist. It locks no table. database changes with a restore or pg_upgrade, after which the OIDs and
-- transaction IDs cannot be compared with earlier ones.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_table_state(connector bigint)
RETURNS jsonb
LANGUAGE plpgsql STABLE {NO_JIT}
SET plan_cache_mode = force_generic_plan
AS $$
DECLARE
    relation CONSTANT oid := (SELECT a.table_id FROM __SCHEMA__.__PREFIX___kafka_connector_access a WHERE a.id BETWEEN $1 AND $1 ORDER BY a.id DESC LIMIT 1);
    state    CONSTANT jsonb := jsonb_build_object('id', relation::bigint, 'database',
        (SELECT concat(t.typrelid, ' ', t.xmin) FROM pg_class c JOIN pg_type t ON t.oid = c.reltype WHERE c.oid = '__SCHEMA__.__PREFIX___kafka_change'::regclass));
    members  oid[];
BEGIN
    IF relation IS NULL THEN
        RETURN NULL;
    ELSIF (SELECT c.kind = 'sink' FROM __SCHEMA__.__PREFIX___kafka_connector c WHERE c.id BETWEEN $1 AND $1 ORDER BY c.id DESC LIMIT 1) THEN
        RETURN state || jsonb_build_object('columns', (SELECT jsonb_object_agg(a.attname, a.attnum) FROM pg_attribute a
                                                        WHERE a.attrelid = relation AND a.attnum > 0 AND NOT a.attisdropped));
    END IF;
    members := ARRAY(WITH RECURSIVE tree(id) AS (SELECT relation UNION ALL SELECT i.inhrelid FROM tree JOIN pg_inherits i ON i.inhparent = tree.id) TABLE tree);
    RETURN state || jsonb_build_object(
        'has_events', EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_connector c WHERE c.id = connector
                                 AND (c.records > 0 OR EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_change s WHERE s.connector_id = connector))),
        'rows', (SELECT sum(c.reltuples)::bigint FROM pg_class c WHERE c.oid = ANY (members) AND c.relkind = 'r' AND c.reltuples >= 0),
        'key', ARRAY(
            SELECT jsonb_build_array(a.attname, __SCHEMA__.__PREFIX___kafka_base_type(a.atttypid, a.atttypmod))
              FROM pg_index i CROSS JOIN LATERAL unnest(i.indkey::int2[]) WITH ORDINALITY k(attnum, number)
              JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = k.attnum
             WHERE i.indrelid = relation AND i.indisprimary AND i.indimmediate AND k.number <= i.indnkeyatts ORDER BY k.number),
        'columns', (
            SELECT coalesce(jsonb_object_agg(a.attname, jsonb_build_object('number', a.attnum, 'version', a.xmin::text, 'is_filled', a.attname = ANY (ARRAY(
                       SELECT m.attname FROM pg_attribute m WHERE m.attrelid = ANY (members) AND m.attnum > 0 AND m.atthasmissing)))), '{}')
              FROM pg_attribute a WHERE a.attrelid = relation AND a.attnum > 0 AND NOT a.attisdropped AND a.attgenerated <> 'v'),
        'labels', (
            SELECT coalesce(jsonb_object_agg(l.id::text, l.label), '{}')
              FROM pg_attribute a JOIN pg_type y ON y.oid = a.atttypid JOIN pg_type t ON t.oid = ANY (ARRAY[y.oid, y.typelem, y.typbasetype]), LATERAL (
                   SELECT e.oid, e.enumlabel::text FROM pg_enum e WHERE e.enumtypid = t.oid
                   UNION ALL SELECT t.oid, string_agg(f.attnum::text, ' ' ORDER BY f.attnum) FROM pg_attribute f
                              WHERE f.attrelid = t.typrelid AND f.attnum > 0 AND NOT f.attisdropped HAVING count(*) > 0) l(id, label)
             WHERE a.attrelid = relation AND a.atttypid >= 16384),
        -- The triggers of earlier releases depend on the row type, and a gateway replaces them without missing a change.
        'members', (
            SELECT jsonb_object_agg(c.oid::text, jsonb_build_object('file', c.relfilenode::bigint, 'triggers', (
                       SELECT string_agg(concat(g.oid, ' ', g.xmin), ' ' ORDER BY g.oid) FROM pg_trigger g
                        WHERE g.tgrelid = c.oid AND starts_with(g.tgname, format('0___PREFIX___capture_%s_', connector))
                       HAVING NOT bool_or(EXISTS (SELECT FROM pg_depend d
                                                   WHERE d.classid = 'pg_trigger'::regclass AND d.objid = g.oid AND d.refclassid = 'pg_type'::regclass)))))
              FROM pg_class c WHERE c.oid = ANY (members)));
END
$$;

-- step: whether a partition has gained or lost rows without an event
-- A new partition has gained the rows that are older than its triggers. A partition with a new file was truncated, unless it has
-- older rows, as after VACUUM FULL, or never had any.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_partition_differs(connector bigint, member regclass, is_new boolean)
RETURNS boolean
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
SET row_security = off
SET lock_timeout = '100ms'
AS $$
DECLARE
    event     record;
    has_older boolean;
BEGIN
    SELECT CASE WHEN is_new THEN g.xmin ELSE c.xmin END AS transaction_id, CASE WHEN is_new THEN g.cmin::text::bigint ELSE 0 END AS command,
           c.reltuples = 0 AND pg_stat_get_tuples_inserted(c.oid) = 0 AS is_unused
      INTO STRICT event
      FROM pg_class c JOIN pg_trigger g ON g.tgrelid = c.oid AND g.tgname = format('0___PREFIX___capture_%s_insert', connector) WHERE c.oid = member;
    EXECUTE format('SELECT EXISTS (SELECT FROM ONLY %s t WHERE age(t.xmin) > age($1) OR t.xmin = $1 AND t.cmin::text::bigint < $2)', member)
       INTO has_older USING event.transaction_id, event.command;
    RETURN CASE WHEN is_new THEN has_older ELSE NOT has_older AND NOT event.is_unused END;
END
$$;

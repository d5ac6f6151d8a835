-- Describes the columns and the primary key of a table as JSON (connectors.md section 2).

-- step: the name of a type without its domains
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_base_type(type_id oid, modifier int)
RETURNS text
LANGUAGE plpgsql STABLE
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    RETURN (SELECT CASE WHEN t.typtype = 'd' THEN __SCHEMA__.__PREFIX___kafka_base_type(t.typbasetype, t.typtypmod)
                        WHEN t.typcategory = 'A' AND t.typstorage <> 'p' THEN rtrim(__SCHEMA__.__PREFIX___kafka_base_type(t.typelem, modifier), '[]') || '[]'
                        ELSE format_type(t.oid, modifier) END
              FROM pg_type t WHERE t.oid = type_id);
END
$$;

-- step: the layout according to the catalog
-- A deferrable primary key is left out, because two rows can have the same key during a transaction.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_layout_of_table(table_id oid)
RETURNS jsonb
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
SET quote_all_identifiers = off
AS $$
BEGIN
    RETURN (
        SELECT jsonb_build_object('schema', n.nspname, 'table', c.relname,
            'columns', ARRAY(
                SELECT jsonb_build_object('name', a.attname, 'type', __SCHEMA__.__PREFIX___kafka_base_type(a.atttypid, a.atttypmod), 'required', a.attnotnull,
                           'default', CASE WHEN a.attgenerated = 'v' THEN 'virtual' WHEN a.attgenerated <> '' THEN 'generated'
                                           WHEN a.attidentity = 'a' THEN 'identity'
                                           WHEN a.attidentity <> '' OR EXISTS (
                                                SELECT FROM pg_attrdef d
                                                  JOIN pg_depend e ON e.classid = 'pg_attrdef'::regclass AND e.objid = d.oid
                                                  JOIN pg_sequence s ON e.refclassid = 'pg_class'::regclass AND s.seqrelid = e.refobjid
                                                 WHERE d.adrelid = a.attrelid AND d.adnum = a.attnum) THEN 'sequence'
                                           WHEN a.atthasdef THEN 'value' ELSE 'none' END)
                  FROM pg_attribute a WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum),
            -- Unlike a query, pg_get_indexdef sees a column's name as of now, whatever the snapshot.
            'key', ARRAY(
                SELECT (parse_ident(pg_get_indexdef(i.indexrelid, k, true)))[1] FROM pg_index i, generate_series(1, i.indnkeyatts) k
                 WHERE i.indrelid = c.oid AND i.indisprimary AND i.indimmediate AND pg_get_indexdef(i.indexrelid, k, true) IS NOT NULL ORDER BY k))
          FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = table_id);
END
$$;

-- step: the table of a row type
-- IMMUTABLE, so that a call on a constant leaves the table in the caller's plan. Altering the table then invalidates that plan.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_table_of(sample anyelement)
RETURNS regclass
LANGUAGE sql IMMUTABLE
SET search_path = pg_catalog, pg_temp
AS $$
    SELECT t.typrelid::regclass FROM pg_type t WHERE t.oid = pg_typeof($1)
$$;

-- step: whether the transaction's snapshot may be older than a change of the table
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_is_layout_stale(table_id oid)
RETURNS boolean
LANGUAGE sql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
    SELECT current_setting('transaction_isolation') IN ('repeatable read', 'serializable') AND ($1 IS NULL
        OR (SELECT i IS NOT NULL AND NOT EXISTS (SELECT FROM pg_index v WHERE v.indexrelid = i) FROM pg_get_replica_identity_index($1) i) OR EXISTS (
        SELECT FROM (SELECT c.xmax FROM pg_class c WHERE c.oid = $1
                     UNION ALL SELECT a.xmax FROM pg_attribute a WHERE a.attrelid = $1
                     UNION ALL SELECT i.xmax FROM pg_index i WHERE i.indrelid = $1) r(replaced_by)
         WHERE r.replaced_by <> '0' AND age(r.replaced_by) <= age(pg_snapshot_xmin(pg_current_snapshot())::xid)))
$$;

-- step: the layout of a row type, whatever the snapshot
-- sample is NULL. A query would return the catalog as of the snapshot, whereas the parser uses the current one. The
-- parser does not show a newer primary key, so a missing key is replaced by the transaction's ID, and the gateway looks it up.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_layout_of_type(sample anyelement)
RETURNS jsonb
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
SET quote_all_identifiers = off
AS $$
DECLARE
    visible CONSTANT jsonb := __SCHEMA__.__PREFIX___kafka_layout_of_table(__SCHEMA__.__PREFIX___kafka_table_of(sample));
    name    CONSTANT text[] := parse_ident(pg_typeof(sample)::text);
    nulls   json;
    plan    jsonb;
BEGIN
    EXECUTE 'SELECT to_json(s.*) FROM (SELECT ($1).*) s' INTO nulls USING sample;
    -- Each output is a constant such as NULL::numeric(10,2).
    EXECUTE 'EXPLAIN (VERBOSE, FORMAT JSON) SELECT ($1).*' INTO plan USING sample;
    RETURN jsonb_build_object('schema', name[1], 'table', name[2], 'key', coalesce(nullif(visible->'key', '[]'), to_jsonb(pg_current_xact_id())),
        'columns', ARRAY(
        SELECT coalesce((SELECT v FROM jsonb_array_elements(visible->'columns') v WHERE v->>'name' = c.name), '{"required": false, "default": "none"}')
            || jsonb_build_object('name', c.name, 'type', coalesce(
                   (SELECT __SCHEMA__.__PREFIX___kafka_base_type(t.oid, -1) FROM pg_type t
                     WHERE o.type LIKE '%.%' AND t.typnamespace <> 'pg_catalog'::regnamespace AND format_type(t.oid, NULL) = o.type), o.type))
          FROM json_object_keys(nulls) WITH ORDINALITY c(name, number),
               LATERAL (SELECT substr(plan->0->'Plan'->'Output'->>(c.number::int - 1), length('NULL::') + 1) AS type) o
         ORDER BY c.number));
END
$$;

-- step: the hash of a layout
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_layout_hash(layout text)
RETURNS text
LANGUAGE sql STABLE
SET search_path = pg_catalog, pg_temp
AS $$
    SELECT left(encode(sha256(convert_to($1, getdatabaseencoding())), 'hex'), 16)
$$;

-- step: the layout to store with a change
-- Its hash if the layout is already stored. NULL if the catalog cannot be trusted in this transaction. IMMUTABLE, so that
-- PostgreSQL evaluates it once for a cached plan, which must also contain kafka_table_of.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_cached_layout(sample anyelement)
RETURNS text
LANGUAGE plpgsql IMMUTABLE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    table_id CONSTANT oid := __SCHEMA__.__PREFIX___kafka_table_of(sample);
    current  CONSTANT text := CASE WHEN NOT __SCHEMA__.__PREFIX___kafka_is_layout_stale(table_id) THEN __SCHEMA__.__PREFIX___kafka_layout_of_table(table_id) END;
BEGIN
    RETURN coalesce((SELECT l.hash FROM __SCHEMA__.__PREFIX___kafka_table_layout l WHERE l.hash = __SCHEMA__.__PREFIX___kafka_layout_hash(current)), current);
END
$$;

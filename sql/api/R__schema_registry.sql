-- The schema registry for SQL users (docs/schema-registry.md). No table is locked against writers.

-- step: the view of schema versions
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___schemas AS
SELECT v.context, v.subject, v.version, s.id, s.guid, s.schema_type, s.schema, s.refs, s.metadata, s.rule_set, v.deleted,
       v.registered_at
  FROM __SCHEMA__.__PREFIX___kafka_schema_version v
  JOIN __SCHEMA__.__PREFIX___kafka_schema s ON s.id = v.schema_id AND s.context = v.context;

-- step: the schema ID of a key or value
-- NULL unless the bytes start with the magic byte 0 and a big-endian ID.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___schema_id(data bytea)
RETURNS int
LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
SET search_path = pg_catalog, pg_temp
AS $$
    SELECT CASE WHEN length(prefix) < 5 THEN NULL WHEN get_byte(prefix, 0) = 0
                THEN (get_byte(prefix, 1) << 24) | (get_byte(prefix, 2) << 16) | (get_byte(prefix, 3) << 8) | get_byte(prefix, 4) END
      FROM substr(data, 1, 5) prefix
$$;

-- ($1 the objects of declared.rs, $2 the message table) -> description, is_unsafe, repair
-- A repair is NULL if it needs lost data, could fail on stored rows or would lock a large table for long.
WITH columns AS MATERIALIZED (
    SELECT d.*, to_regclass(d.relation) AS oid
      FROM jsonb_to_recordset($1::jsonb->'columns')
           AS d(relation text, name name, data_type text, is_nullable boolean, has_default boolean, definition text)
), keys AS MATERIALIZED (
    SELECT d.*, to_regclass(d.relation) AS oid
      FROM jsonb_to_recordset($1::jsonb->'keys') AS d(relation text, columns name[], is_primary boolean)
), tables AS (
    SELECT DISTINCT relation, oid FROM columns WHERE oid IS NOT NULL
), attributes AS MATERIALIZED (
    SELECT t.relation, a.attname, a.atttypid, a.attnotnull, a.atthasdef OR a.attidentity <> '' AS has_default
      FROM tables t JOIN pg_attribute a ON a.attrelid = t.oid WHERE a.attnum > 0 AND NOT a.attisdropped
)
SELECT format('%s %s is missing; restore it from a backup', CASE WHEN name LIKE '%\_seq' THEN 'sequence' ELSE 'table' END, name)
           AS description, true AS is_unsafe, NULL::text AS repair
  FROM jsonb_array_elements_text($1::jsonb->'tables') name WHERE to_regclass(name) IS NULL
UNION ALL
SELECT format('column %I of table %s %s; restore its definition: %s', c.name, c.relation, flaw, c.definition), true, NULL
  FROM columns c LEFT JOIN attributes a ON a.relation = c.relation AND a.attname = c.name,
       LATERAL (SELECT CASE
           WHEN a.attname IS NULL THEN 'is missing'
           WHEN a.atttypid <> to_regtype(c.data_type) THEN format('has type %s', a.atttypid::regtype)
           WHEN c.has_default AND NOT a.has_default THEN 'has no default'
           WHEN a.attnotnull AND c.is_nullable
                AND NOT EXISTS (SELECT FROM keys k WHERE k.oid = c.oid AND k.is_primary AND c.name = ANY (k.columns))
           THEN 'is NOT NULL' END) f(flaw)
 WHERE c.oid IS NOT NULL AND flaw IS NOT NULL
UNION ALL
SELECT format('table %s has the additional NOT NULL column %I, so inserts fail; give it a default', a.relation, a.attname), true, NULL
  FROM attributes a
 WHERE a.attnotnull AND NOT a.has_default AND NOT EXISTS (SELECT FROM columns c WHERE c.relation = a.relation AND c.name = a.attname)
UNION ALL
-- ON CONFLICT needs a valid, immediate unique index on exactly these columns.
SELECT format('table %1$s has lost a unique key; run ALTER TABLE %1$s ADD %2$s (%3$s)', k.relation,
              CASE WHEN k.is_primary THEN 'PRIMARY KEY' ELSE 'UNIQUE' END, array_to_string(k.columns, ', ')), true, NULL
  FROM keys k
 WHERE k.oid IS NOT NULL AND NOT EXISTS (
        SELECT FROM pg_index i
         WHERE i.indrelid = k.oid AND i.indisunique AND i.indisvalid AND i.indimmediate AND i.indpred IS NULL
           AND i.indnkeyatts = cardinality(k.columns)
           AND k.columns <@ ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = k.oid AND attnum = ANY (i.indkey)))
UNION ALL
SELECT format('table %1$s has lost its foreign key to %2$s, so rows outlive their parent row; run ALTER TABLE %1$s ADD %3$s',
              d.relation, d.target, d.definition), d.definition LIKE '%CASCADE%', NULL
  FROM jsonb_to_recordset($1::jsonb->'foreign_keys') AS d(relation text, target text, definition text)
  JOIN tables t USING (relation)
 WHERE to_regclass(d.target) IS NOT NULL
   AND NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = t.oid AND confrelid = to_regclass(d.target))
UNION ALL
-- DISABLE TRIGGER ALL includes the triggers that implement foreign keys.
SELECT format('the foreign key triggers on %s are disabled', t.relation), true,
       string_agg(format('ALTER TABLE %s ENABLE TRIGGER %I', t.relation, g.tgname), '; ' ORDER BY g.oid)
  FROM tables t JOIN pg_trigger g ON g.tgrelid = t.oid WHERE g.tgisinternal AND g.tgparentid = 0 AND g.tgenabled = 'D' AND g.tgconstraint <> 0
 GROUP BY t.relation
UNION ALL
SELECT format('index %s on %s is missing or invalid%s', d.name, d.relation,
              CASE WHEN c.relkind = 'p' THEN '; run ' || regexp_replace(d.definition, '\s+', ' ', 'g') END), d.is_unique,
       CASE WHEN c.relkind <> 'p' THEN format('DROP INDEX IF EXISTS %s.%I; %s', c.relnamespace::regnamespace, d.name, d.definition) END
  FROM jsonb_to_recordset($1::jsonb->'indexes') AS d(relation text, name text, is_unique boolean, definition text)
  JOIN pg_class c ON c.oid = to_regclass(d.relation)
 WHERE NOT EXISTS (SELECT FROM pg_index i
                    WHERE i.indexrelid = to_regclass(format('%s.%I', c.relnamespace::regnamespace, d.name)) AND i.indisvalid)
UNION ALL
SELECT format('constraint %I on %s rejects priority -1, so transactions, batch storage and compaction fail; '
              'use CHECK (priority BETWEEN -1 AND 9) instead', c.conname, c.conrelid::regclass), true, NULL
  FROM pg_constraint c JOIN pg_attribute a ON a.attrelid = c.conrelid AND c.conkey = ARRAY[a.attnum] AND a.attname = 'priority'
 WHERE c.conrelid = ANY (to_regclass($2)::oid || ARRAY(SELECT inhrelid FROM pg_inherits WHERE inhparent = to_regclass($2)))
   -- Printing a constraint waits for an exclusive lock on its table.
   AND CASE WHEN c.contype = 'c' AND c.conislocal AND a.attname = 'priority'
             AND NOT EXISTS (SELECT FROM pg_locks WHERE relation = c.conrelid AND mode = 'AccessExclusiveLock')
            THEN pg_get_constraintdef(c.oid) LIKE '%>= 0%' END
ORDER BY is_unsafe DESC, description

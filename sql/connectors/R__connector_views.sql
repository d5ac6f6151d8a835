-- The state of captures and sinks (docs/connectors.md). Like the other views, these call none of the gateway's functions.

-- step: the table and the role of each connector
-- role owns the function that reads or writes the table. With a denial, a capture publishes nothing.
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___kafka_connector_access AS
SELECT c.id, t.oid AS table_id, format('%I.%I', coalesce(n.nspname, c.table_schema), coalesce(t.relname, c.table_name)) AS table_name,
       t.relhastriggers AS has_triggers, f.proowner AS role_id, f.pronamespace AS function_schema,
       CASE WHEN f.oid IS NULL THEN format('the connector''s function is missing; call __PREFIX___%s again', c.kind)
            WHEN c.kind = 'sink' OR t.oid IS NULL THEN NULL
            WHEN NOT has_table_privilege(f.proowner, t.oid, 'SELECT')
                THEN format('role %s may no longer read the table; call __PREFIX___capture again as its owner', f.proowner::regrole)
            WHEN t.relrowsecurity AND (t.relforcerowsecurity OR NOT pg_has_role(f.proowner, t.relowner, 'USAGE'))
                 AND NOT (SELECT r.rolsuper OR r.rolbypassrls FROM pg_roles r WHERE r.oid = f.proowner)
                THEN format('row-level security applies to role %s; call __PREFIX___capture again as a role that bypasses it', f.proowner::regrole)
       END AS denial, CASE c.kind WHEN 'sink' THEN c.topic END AS sink_topic, c.options->>'offset_column' AS offset_column
  FROM __SCHEMA__.__PREFIX___kafka_connector c
  LEFT JOIN pg_class t ON t.oid = coalesce(
            (SELECT g.tgrelid FROM pg_trigger g WHERE g.tgrelid = c.table_id AND g.tgparentid = 0 AND starts_with(g.tgname, '0___PREFIX___capture_' || c.id || '_') LIMIT 1),
            (SELECT s.oid FROM pg_class s JOIN pg_namespace n ON n.oid = s.relnamespace WHERE s.relname = c.table_name::name AND n.nspname = c.table_schema::name))
  LEFT JOIN pg_namespace n ON n.oid = t.relnamespace
  LEFT JOIN pg_proc f ON f.proname = ('__PREFIX___run_' || c.id)::name AND f.proargtypes = 'jsonb'::regtype::oid::text::oidvector
        AND f.pronamespace = (SELECT s.oid FROM pg_namespace s WHERE s.nspname = (left(btrim('__SCHEMA__', '"'), 52) || '_connectors')::name);

-- step: the function that each capture's triggers call
-- It has no connector after a schema-only dump was loaded. outdated_table has triggers that depend on its row type.
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___kafka_capture_function AS
SELECT s.id, n.nspname AS schema, f.proowner AS owner, EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_connector c WHERE c.id = s.id) AS is_registered, t.table_id, t.outdated_table,
       NOT EXISTS (SELECT FROM pg_proc e WHERE e.pronamespace = f.pronamespace AND NOT has_function_privilege('public', e.oid, 'EXECUTE')
                      AND e.proname IN (f.proname, ('__PREFIX___trigger_' || s.id)::name, ('__PREFIX___lastval_' || s.id)::name)) AS is_executable,
       (SELECT has_schema_privilege(f.proowner, c.relnamespace, 'USAGE') AND has_table_privilege(f.proowner, c.oid, 'INSERT')
          FROM pg_class c WHERE c.oid = '__SCHEMA__.__PREFIX___kafka_change'::regclass) AS can_stage
  FROM pg_proc f JOIN pg_namespace n ON n.oid = f.pronamespace AND n.nspname = (left(btrim('__SCHEMA__', '"'), 52) || '_connectors')::name
 CROSS JOIN LATERAL (SELECT substring(f.proname FROM '^__PREFIX___stage_([0-9]{1,18})$')::bigint AS id) s
 CROSS JOIN LATERAL (
       SELECT min(g.tgrelid)::regclass AS table_id, min(g.tgrelid) FILTER (WHERE EXISTS (SELECT FROM pg_depend r
                  WHERE r.classid = d.classid AND r.objid = d.objid AND r.refclassid = 'pg_type'::regclass))::regclass AS outdated_table
         FROM pg_depend d JOIN pg_trigger g ON g.oid = d.objid AND g.tgparentid = 0
        WHERE d.refclassid = 'pg_proc'::regclass AND d.refobjid = f.oid AND d.classid = 'pg_trigger'::regclass) t
 WHERE f.proname BETWEEN '__PREFIX___stage_0' AND '__PREFIX___stage_:' AND s.id IS NOT NULL;

-- step: the captures whose triggers do not see every change
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___kafka_broken_capture AS
SELECT c.id FROM __SCHEMA__.__PREFIX___kafka_connector c JOIN __SCHEMA__.__PREFIX___kafka_connector_access a ON a.id = c.id
 WHERE c.kind = 'capture' AND (
       SELECT count(*) FILTER (WHERE g.tgrelid = a.table_id) <> 4 OR bool_or(g.tgenabled <> 'A' AND (g.tgrelid = a.table_id OR g.tgparentid <> 0))
         FROM pg_proc f JOIN pg_depend d ON d.refclassid = 'pg_proc'::regclass AND d.refobjid = f.oid AND d.classid = 'pg_trigger'::regclass
         JOIN pg_trigger g ON g.oid = d.objid
        WHERE f.proname = ('__PREFIX___trigger_' || c.id)::name);

-- step: the tables whose constraints apply to a sink
-- These are its table with the partitions and ancestors. key is NULL if the sink only inserts. spelled_key has its columns in which
-- different texts can be equal.
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___kafka_sink_table AS
SELECT a.id, a.sink_topic AS topic, a.table_id, t.members, t.key, t.spelled_key
  FROM __SCHEMA__.__PREFIX___kafka_connector_access a CROSS JOIN LATERAL (SELECT ARRAY(
           WITH RECURSIVE tree(id, is_below) AS (
               SELECT a.table_id, unnest('{true,false}'::boolean[])
               UNION ALL SELECT CASE WHEN t.is_below THEN i.inhrelid ELSE i.inhparent END, t.is_below FROM tree t, LATERAL (
                         SELECT * FROM pg_inherits i WHERE t.is_below AND i.inhparent = t.id UNION ALL SELECT * FROM pg_inherits i WHERE NOT t.is_below AND i.inhrelid = t.id) i)
           SELECT DISTINCT t.id FROM tree t) AS members,
       (SELECT array_agg(k.attname::text) FROM pg_constraint p JOIN pg_attribute k ON k.attrelid = p.conrelid AND k.attnum = ANY (p.conkey)
         WHERE p.conrelid = a.table_id AND p.contype = 'p' HAVING bool_or(k.attname = a.offset_column) IS NOT TRUE) AS key,
       ARRAY(SELECT k.attname::text FROM pg_constraint p JOIN pg_attribute k ON k.attrelid = p.conrelid AND k.attnum = ANY (p.conkey) JOIN pg_type y ON y.oid = k.atttypid
              WHERE p.conrelid = a.table_id AND p.contype = 'p' AND (EXISTS (SELECT FROM pg_type b WHERE b.oid IN (y.oid, y.typbasetype) AND b.typname = 'citext')
                    OR EXISTS (SELECT FROM pg_collation l WHERE l.oid = k.attcollation AND NOT l.collisdeterministic))) AS spelled_key OFFSET 0) t
 WHERE a.sink_topic IS NOT NULL;

-- step: the constraints that depend on the order of a sink's records
-- A sink never updates a primary key, so an ON UPDATE action matters only for other columns.
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___kafka_sink_constraint AS
SELECT s.id, k.can_lose_rows, k.description
  FROM __SCHEMA__.__PREFIX___kafka_sink_table s CROSS JOIN LATERAL (
       SELECT s.key IS NOT NULL AND (f.confdeltype IN ('c', 'n', 'd') OR f.confupdtype IN ('c', 'n', 'd') AND NOT i.indisprimary),
              format('foreign key %I of table %s', f.conname, f.conrelid::regclass)
         FROM pg_constraint f JOIN pg_index i ON i.indexrelid = f.conindid
        WHERE f.contype = 'f' AND f.conparentid = 0 AND to_jsonb(f)->>'conenforced' IS DISTINCT FROM 'false' AND f.oid = ANY (ARRAY(
              SELECT d.objid FROM pg_depend d WHERE d.refclassid = 'pg_class'::regclass AND d.refobjid = ANY (s.members) AND d.classid = 'pg_constraint'::regclass))
          AND (f.conrelid = ANY (s.members) OR s.key IS NOT NULL)
       UNION ALL
       SELECT false, format(CASE WHEN i.indisexclusion THEN 'exclusion constraint %I' ELSE 'unique index %I' END, x.relname)
         FROM pg_index i JOIN pg_class x ON x.oid = i.indexrelid
        WHERE i.indrelid = ANY (s.members) AND NOT x.relispartition AND s.key IS NOT NULL AND (i.indisexclusion OR i.indisunique AND NOT s.key <@ ARRAY(
              SELECT k.attname::text FROM pg_attribute k WHERE k.attrelid = i.indrelid AND k.attnum = ANY ((i.indkey::int2[])[0:i.indnkeyatts - 1])))
       UNION ALL
       -- These can read other rows.
       SELECT false, format(CASE c.contype WHEN 't' THEN 'constraint trigger %I' ELSE 'check constraint %I' END, c.conname)
         FROM pg_constraint c
        WHERE c.conrelid = ANY (s.members) AND c.conislocal AND (c.contype = 't' OR c.contype = 'c' AND EXISTS (
              SELECT FROM pg_depend d JOIN pg_proc p ON p.oid = d.refobjid
               WHERE d.classid = 'pg_constraint'::regclass AND d.objid = c.oid AND d.refclassid = 'pg_proc'::regclass AND p.provolatile <> 'i'))
       ) k(can_lose_rows, description);

-- step: the warnings that follow from a sink's table
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___kafka_sink_warning AS
SELECT s.id, w.message
  FROM __SCHEMA__.__PREFIX___kafka_sink_table s JOIN __SCHEMA__.__PREFIX___kafka_connector c ON c.id = s.id CROSS JOIN LATERAL (
       SELECT format(CASE WHEN k.can_lose_rows THEN 'rows can be lost through the action of %s, because partitions and sinks advance independently; drop it'
                          ELSE 'the sink can stall on %s, because partitions and sinks advance independently; drop it if the source enforces it' END,
                     string_agg(k.description, ', ' ORDER BY k.description))
         FROM __SCHEMA__.__PREFIX___kafka_sink_constraint k WHERE k.id = s.id GROUP BY k.can_lose_rows
       UNION ALL
       SELECT format('the primary key lacks column %s of the topic''s key, so changes from different partitions can overwrite or delete a row out of order', min(k->>0))
         FROM __SCHEMA__.__PREFIX___kafka_connector source JOIN __SCHEMA__.__PREFIX___topic t ON t.topic_name = source.topic AND t.partition_count > 1, jsonb_array_elements(source.state->'table'->'key') k
        WHERE source.kind = 'capture' AND source.topic = s.topic AND s.key IS NOT NULL AND c.options->>'key_column' = ANY (s.key) IS NOT TRUE
          AND lower(translate(k->>0, '_-. ', '')) NOT IN (SELECT lower(translate(unnest(s.key), '_-. ', ''))) HAVING count(*) > 0
       UNION ALL
       SELECT format('equal values of key column %s can be spelled differently and then be in different partitions, so rows can be lost; use a topic with one partition', min(k.attname))
         FROM __SCHEMA__.__PREFIX___topic t, pg_attribute k
        WHERE t.topic_name = s.topic AND t.partition_count > 1 AND k.attrelid = s.table_id AND k.attname = ANY (s.key) AND (k.attname = ANY (s.spelled_key)
              OR EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_connector source WHERE source.kind = 'capture' AND source.topic = s.topic AND source.options->>'format' = 'json'
                            AND source.state->'table'->'key' @> jsonb_build_array(jsonb_build_array(k.attname, 'numeric')))) HAVING count(*) > 0
       UNION ALL
       SELECT format('the records no longer have a field for column %s, which keeps its old values; rename or drop it as in the source, or set partial_updates',
                     string_agg(quote_ident(a.attname), ', ' ORDER BY a.attnum))
         FROM pg_attribute a WHERE a.attrelid = s.table_id AND c.state->'stale_columns' ? a.attname HAVING count(*) > 0
       ) w(message);

-- step: the view of connectors
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___connectors AS
SELECT c.name, c.kind, a.table_name AS "table", c.topic,
       CASE WHEN c.is_paused THEN 'paused' WHEN e.error IS NOT NULL THEN 'failed' WHEN c.is_removed THEN 'removing'
            WHEN c.snapshot_position IS NOT NULL THEN 'snapshot' WHEN c.resync_position IS NOT NULL THEN 'resync' ELSE 'running' END AS state,
       coalesce(unread.records, (SELECT count(*) FROM (SELECT FROM __SCHEMA__.__PREFIX___kafka_change s WHERE s.connector_id = c.id LIMIT 1000000) s)) AS backlog,
       (SELECT greatest(now() - oldest, '0')
          FROM coalesce(unread.oldest, (SELECT s.changed_at FROM __SCHEMA__.__PREFIX___kafka_change s WHERE s.connector_id = c.id ORDER BY s.id LIMIT 1)) oldest
         WHERE oldest IS NOT NULL) AS backlog_age,
       c.records + (SELECT coalesce(sum(n.records), 0)::bigint FROM __SCHEMA__.__PREFIX___kafka_queue_count n WHERE n.owner_id = c.id AND n.kind = 'published') AS records,
       h.changes AS held, c.dead_letters, c.snapshot_rows,
       CASE WHEN c.snapshot_position IS NOT NULL THEN (
            SELECT greatest(sum(p.reltuples)::bigint, c.snapshot_rows) FROM pg_class p
             WHERE p.relkind = 'r' AND p.reltuples >= 0 AND p.oid = ANY (ARRAY(
                   WITH RECURSIVE tree(id) AS (SELECT a.table_id UNION ALL SELECT i.inhrelid FROM tree JOIN pg_inherits i ON i.inhparent = tree.id) TABLE tree))
            HAVING count(*) > 0) END AS snapshot_estimate,
       e.error, nullif(concat_ws('; ',
           (SELECT string_agg(d.value, '; ' ORDER BY d.key) FROM jsonb_each_text(c.differences) d),
           CASE WHEN c.differences - 'assumption' <> '{}' THEN coalesce((
                SELECT format('to repair the copy, call __PREFIX___resync(%L)', CASE WHEN c.differences - 'assumption' - 'expired' = '{}' THEN min(s.name) ELSE c.name END)
                  FROM __SCHEMA__.__PREFIX___kafka_connector s WHERE s.kind = 'capture' AND s.topic = c.topic HAVING count(*) = 1 AND bool_and(s.state->'table'->'key' <> '[]')),
                'check the copy, and call __PREFIX___resume_connector to dismiss this warning') END,
           c.warning,
           CASE WHEN c.kind = 'sink' THEN (SELECT string_agg(w.message, '; ') FROM __SCHEMA__.__PREFIX___kafka_sink_warning w WHERE w.id = c.id)
                WHEN c.options->>'format' <> 'json' THEN (
                SELECT format('different values of key column %s can give the same record key; use the format json', k->>0)
                  FROM jsonb_array_elements(c.state->'table'->'key') k WHERE k->>1 ~ '^(interval|bit varying|time(\(.\))? with time zone)' LIMIT 1) END), '') COLLATE "default" AS warning,
       a.role_id::regrole::text AS role, c.options, c.created_at, c.resync
  FROM __SCHEMA__.__PREFIX___kafka_connector c
  JOIN __SCHEMA__.__PREFIX___kafka_connector_access a ON a.id = c.id
  LEFT JOIN __SCHEMA__.__PREFIX___topic t ON t.topic_name = c.topic AND t.kafka_deleted_at IS NULL
 CROSS JOIN LATERAL (
       SELECT sum(p.stable_seq - p.next_seq)::bigint AS records,
              min((SELECT m.enqueued_at FROM __SCHEMA__.__PREFIX___message m WHERE m.topic_id = t.id AND m.partition_id = p.partition_id AND m.enqueue_seq >= p.next_seq
                    ORDER BY m.enqueue_seq LIMIT 1)) AS oldest
         FROM (SELECT b.partition_id, b.stable_seq, greatest(b.log_start_seq, (
                      SELECT o.offset_value + 1 FROM __SCHEMA__.__PREFIX___consumer_offset o
                       WHERE o.consumer_group = c.name AND o.topic_id = b.topic_id AND o.partition_id = b.partition_id)) AS next_seq
                 FROM __SCHEMA__.__PREFIX___kafka_log_bounds b WHERE c.kind = 'sink' AND b.topic_id = t.id OFFSET 0) p
        WHERE p.next_seq < p.stable_seq AND p.partition_id + 0 = p.partition_id) unread
 CROSS JOIN LATERAL (SELECT count(*) AS changes, min(s.error) AS error FROM __SCHEMA__.__PREFIX___kafka_change s WHERE s.connector_id = c.id AND s.error IS NOT NULL) h
 CROSS JOIN LATERAL (SELECT CASE
       WHEN t.id IS NULL THEN format('topic %s does not exist; create it to continue', c.topic)
       WHEN a.table_id IS NULL AND NOT c.is_removed THEN format('table %s does not exist; create it and call __PREFIX___%s again, or remove the connector', a.table_name, c.kind)
       WHEN c.kind = 'capture' AND NOT c.is_removed AND (c.missed_change <> (SELECT s.last_value FROM __SCHEMA__.__PREFIX___kafka_missed_change_seq s)
               OR EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_capture_function f WHERE f.id = c.id AND NOT f.can_stage))
           THEN 'changes were missed because the triggers could not write to the gateway''s tables; run pgqueue-gateway check, then call __PREFIX___capture again'
       WHEN NOT c.is_removed AND c.id IN (SELECT b.id FROM __SCHEMA__.__PREFIX___kafka_broken_capture b WHERE b.id = c.id)
           THEN 'a capture trigger is missing, disabled or not enabled always, so changes can be missed; call __PREFIX___capture again'
       WHEN c.kind = 'capture' AND EXISTS (SELECT FROM pg_inherits i JOIN pg_class p ON p.oid = i.inhparent WHERE p.oid = a.table_id AND p.relkind = 'r')
           THEN 'the table has child tables by inheritance, whose changes are missed'
       ELSE coalesce(a.denial, c.error, h.changes || ' change(s) cannot be published and hold back their keys: ' || h.error) END AS error) e
 WHERE c.id + 0 = c.id;

-- step: the view of changes that cannot be published
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___held_changes AS
SELECT c.name AS connector, s.changed_at, s.operation::text, s.error, s.old_row, s.new_row
  FROM __SCHEMA__.__PREFIX___kafka_connector c JOIN __SCHEMA__.__PREFIX___kafka_change s ON s.connector_id = c.id WHERE s.error IS NOT NULL;

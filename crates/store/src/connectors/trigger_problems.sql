SELECT f.id, NOT f.is_executable OR f.outdated_table IS NOT NULL AS is_repairable,
       CASE WHEN NOT f.is_executable THEN format(
                'writes to table %s fail, because PUBLIC cannot execute the functions of its capture; run pgqueue-gateway migrate', f.table_id)
            WHEN NOT f.is_registered THEN format(
                'table %s has capture triggers without a connector, as after loading a schema-only dump, so its changes are not published; '
                'call %scapture again, or remove the triggers with DROP FUNCTION %s CASCADE', f.table_id, n.prefix, n.trigger)
            ELSE format(
                'the capture triggers of table %s are from an earlier release and can make ALTER TABLE fail; '
                'run pgqueue-gateway migrate while the table has no long transaction, or call %scapture again as its owner', f.table_id, n.prefix)
       END AS description
  FROM {kafka_capture_function} f,
       LATERAL (SELECT left(c.relname, -length('kafka_change')) FROM pg_class c WHERE c.oid = '{kafka_change}'::regclass) p(prefix),
       LATERAL (SELECT p.prefix, format('%I.%strigger_%s', f.schema, p.prefix, f.id)) n(prefix, trigger)
 WHERE f.table_id IS NOT NULL AND (NOT f.is_executable OR NOT f.is_registered OR f.outdated_table IS NOT NULL)
 UNION ALL
SELECT a.id, false, format(
           'table %s has copies of the capture triggers of table %s, which publish nothing; drop them with DROP TRIGGER: %s',
           g.tgrelid::regclass, a.table_name, string_agg(quote_ident(g.tgname), ', ' ORDER BY g.tgname))
  FROM {kafka_connector_access} a
  JOIN pg_proc f ON f.pronamespace = a.function_schema AND f.proname LIKE '%\_trigger\_' || a.id
  JOIN pg_depend d ON d.refclassid = 'pg_proc'::regclass AND d.refobjid = f.oid AND d.classid = 'pg_trigger'::regclass
  JOIN pg_trigger g ON g.oid = d.objid AND g.tgparentid = 0 AND g.tgrelid <> a.table_id
 GROUP BY a.id, a.table_name, g.tgrelid
 ORDER BY 1, 3

-- The findings of plpgsql_check in every PL/pgSQL function of the schema.
WITH functions AS (
    SELECT p.oid, p.proname FROM pg_proc p JOIN pg_language l ON l.oid = p.prolang
     WHERE p.pronamespace = 'queue'::regnamespace AND l.lanname = 'plpgsql'
       AND NOT EXISTS (SELECT FROM pg_proc copy WHERE copy.proname = p.proname || '_typed')
), triggers AS (
    -- A function that serves both levels reads NEW only in its row-level triggers, whose type has bit 1.
    SELECT t.tgfoid, t.tgrelid, t.tgoldtable, t.tgnewtable FROM pg_trigger t
     WHERE t.tgparentid = 0
       AND (t.tgtype & 1 = 1 OR NOT EXISTS (SELECT FROM pg_trigger r WHERE r.tgfoid = t.tgfoid AND r.tgtype & 1 = 1))
)
SELECT DISTINCT format('%s, line %s: %s', f.proname, c.lineno, concat_ws('; ', c.message, c.detail))
  FROM functions f
  LEFT JOIN triggers t ON t.tgfoid = f.oid
 CROSS JOIN plpgsql_check_function_tb(f.oid, coalesce(t.tgrelid, 0), fatal_errors => false, extra_warnings => true,
                oldtable => t.tgoldtable, newtable => t.tgnewtable, anycompatibletype => 'text',
                anyelememttype => CASE WHEN f.proname ~ '(layout_of_type|store_change)$' THEN 'pg_class' ELSE 'int' END::regtype) c
 -- Advice on style has no SQLSTATE and differs between the extension's versions.
 WHERE (c.sqlstate <> '00000' OR c.message ~ '^(unused|never read|too many|too few) |shadows')
   -- PL/pgSQL treats a literal such as '{}' as text and converts it on assignment.
   AND coalesce(c.detail, '') NOT LIKE 'cast "text" value to %'
 ORDER BY 1

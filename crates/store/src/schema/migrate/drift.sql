-- ($1 the objects of declared.rs, $2 the message table, $3 tables that hold secrets, $4 the migration table)
-- -> description, is_unsafe, repair
WITH declared AS MATERIALIZED (
    SELECT d.*, to_regprocedure(d.signature)::oid AS oid
      FROM jsonb_to_recordset($1::jsonb->'functions')
           AS d(signature text, is_definer boolean, allows_public boolean, search_path text, settings text[], volatility text,
                is_strict boolean, header text, body text)
), functions AS (
    SELECT d.signature, d.is_definer, d.allows_public, d.search_path, p.oid, p.proname, p.proowner, p.prosecdef, p.proconfig, p.prorettype = 'trigger'::regtype AS is_trigger,
           coalesce(p.proacl, acldefault('f', p.proowner)) AS acl
      FROM declared d JOIN pg_proc p USING (oid)
), triggers AS (
    SELECT d.*, t.oid, t.tgenabled, t.tgfoid,
           format('ALTER TABLE %s ENABLE %s TRIGGER %I', d.relation, CASE WHEN d.is_always THEN 'ALWAYS' END, d.name) AS enable
      FROM jsonb_to_recordset($1::jsonb->'triggers') AS d(name name, relation text, definition text, is_always boolean)
      LEFT JOIN pg_trigger t ON t.tgrelid = to_regclass(d.relation) AND t.tgname = d.name
), views AS (
    SELECT d.view->>'name' AS name, d.view->>'definition' AS definition, d.number
      FROM jsonb_array_elements($1::jsonb->'views') WITH ORDINALITY d(view, number)
), relations AS (
    SELECT d.name, c.oid, c.relowner, CASE c.relkind WHEN 'S' THEN 'sequence' WHEN 'v' THEN 'view' ELSE 'table' END AS kind, c.relacl
      FROM (SELECT jsonb_array_elements_text($1::jsonb->'tables') UNION ALL SELECT name FROM views) d(name)
      JOIN pg_class c ON c.oid = to_regclass(d.name)
), written AS (
    SELECT to_regclass(d.relation)::oid AS oid FROM jsonb_to_recordset($1::jsonb->'columns') AS d(relation text)
    UNION SELECT inhrelid FROM pg_inherits WHERE inhparent = ANY (to_regclass($2)::oid || ARRAY(SELECT inhrelid FROM pg_inherits WHERE inhparent = to_regclass($2)))
)
-- The body may call another function that is still missing.
SELECT format('function %s %s', d.signature, CASE WHEN p.oid IS NULL THEN 'is missing' ELSE 'has a different definition' END) AS description,
       true AS is_unsafe,
       format('SET LOCAL check_function_bodies = off; %s AS $$%s$$', d.header, d.body) || CASE WHEN p.oid IS NOT NULL THEN ''
           WHEN d.allows_public THEN format('; GRANT EXECUTE ON FUNCTION %s TO PUBLIC', d.signature)
           ELSE format('; REVOKE EXECUTE ON FUNCTION %s FROM PUBLIC', d.signature) END AS repair
  FROM declared d LEFT JOIN pg_proc p USING (oid)
 -- An earlier release that was built from files with CRLF line endings installed the bodies in that form.
 WHERE p.oid IS NULL OR replace(p.prosrc, E'\r\n', E'\n') <> d.body
    OR p.provolatile::text <> d.volatility OR p.proisstrict <> d.is_strict
    OR NOT d.settings <@ ARRAY(SELECT lower(split_part(setting, '=', 1)) FROM unnest(p.proconfig) setting)
UNION
SELECT format('PUBLIC can execute function %s, which runs with its owner''s privileges', f.signature),
       true, format('REVOKE EXECUTE ON FUNCTION %s FROM PUBLIC', f.signature)
  FROM functions f, aclexplode(f.acl) a WHERE NOT f.allows_public AND a.grantee = 0
UNION
-- Firing a trigger needs no privilege. EXECUTE only lets a role attach the function to a table.
SELECT format('role %s has an unnecessary EXECUTE privilege on trigger function %s', a.grantee::regrole, f.signature),
       false, format('REVOKE EXECUTE ON FUNCTION %s FROM %s CASCADE', f.signature, a.grantee::regrole)
  FROM functions f, aclexplode(f.acl) a
 WHERE f.is_definer AND f.is_trigger
   AND a.grantee NOT IN (0, f.proowner, (SELECT c.relowner FROM pg_class c WHERE c.oid = to_regclass($2)))
UNION
SELECT format('role %s can execute %s but not %s', a.grantee::regrole, substring(send.proname from 'send(?:_batch)?$'), wrapper.signature),
       false, format('GRANT EXECUTE ON FUNCTION %s TO %s', wrapper.signature, a.grantee::regrole)
  FROM functions send, aclexplode(send.acl) a, functions wrapper
 WHERE send.proname ~ '_send(_batch)?$' AND wrapper.proname IN (send.proname || '_json', send.proname || '_text')
   AND a.grantee <> 0 AND NOT has_function_privilege(a.grantee, wrapper.oid, 'EXECUTE')
UNION
SELECT format('function %s is not SECURITY %s', f.signature, expected.mode),
       true, format('ALTER FUNCTION %s SECURITY %s', f.signature, expected.mode)
  FROM functions f, LATERAL (SELECT CASE WHEN f.is_definer THEN 'DEFINER' ELSE 'INVOKER' END) expected(mode)
 WHERE f.prosecdef <> f.is_definer
UNION
-- PUBLIC can execute a short name (short_names.sql), and would get its owner's privileges.
SELECT format('function %s is not SECURITY INVOKER', p.oid::regprocedure), true, format('ALTER FUNCTION %s SECURITY INVOKER', p.oid::regprocedure)
  FROM pg_class m JOIN pg_proc p ON p.pronamespace = m.relnamespace
 WHERE m.oid = to_regclass($4) AND p.prosecdef AND starts_with(p.prosrc, '/* short name of ' || left(m.relname, -length('kafka_migration')))
UNION
SELECT format('function %s does not set search_path to %s', f.signature, f.search_path),
       true, format('ALTER FUNCTION %s SET search_path = %s', f.signature, f.search_path)
  FROM functions f WHERE f.search_path IS NOT NULL
   -- quote_all_identifiers changes how the setting is stored.
   AND 'search_path=' || f.search_path NOT IN (SELECT replace(unnest(f.proconfig), '"', ''))
UNION
-- Repairs run in any order, so each also creates the missing views that its view may read.
SELECT format('view %s is missing', v.name), true, string_agg(v.definition, '; ') OVER (ORDER BY v.number)
  FROM views v WHERE to_regclass(v.name) IS NULL
UNION
SELECT format('trigger %s on %s is missing', t.name, t.relation), true, t.definition || '; ' || t.enable
  FROM triggers t WHERE t.oid IS NULL
UNION
SELECT format('trigger %s on %s calls another function', t.name, t.relation), true,
       format('DROP TRIGGER %I ON %s; %s; %s', t.name, t.relation, t.definition, t.enable)
  FROM triggers t WHERE t.tgfoid <> to_regprocedure(substring(t.definition FROM 'EXECUTE FUNCTION ([^(]+)') || '()')
UNION
SELECT format('trigger %s on %s is disabled%s', t.name, t.relation,
              CASE t.tgenabled WHEN 'O' THEN ' in replica sessions' WHEN 'R' THEN ' in ordinary sessions' END), true, t.enable
  FROM triggers t WHERE t.tgenabled IN ('D', 'R') OR (t.tgenabled = 'O' AND t.is_always)
UNION
-- pg_restore --disable-triggers leaves the copies on the time partitions in this state.
SELECT format('trigger %s is not always enabled on %s time partitions, so every append searches all of them', t.name, count(*)),
       false, string_agg(format('ALTER TABLE %s.%I ENABLE ALWAYS TRIGGER %I', c.relnamespace::regnamespace, c.relname, t.name), '; ' ORDER BY c.oid)
  FROM triggers t JOIN pg_trigger copy ON copy.tgparentid = ANY (t.oid || ARRAY(SELECT oid FROM pg_trigger WHERE tgparentid = t.oid))
  JOIN pg_class c ON c.oid = copy.tgrelid
 WHERE t.tgenabled = 'A' AND copy.tgenabled <> 'A' AND t.name LIKE '%kafka_backdate'
 GROUP BY t.name
UNION
-- Not unsafe, because the function rejects the call; and the table may belong to another role.
SELECT format('trigger %I on %s calls the internal function %s', t.tgname, t.tgrelid::regclass, f.signature),
       false, format('DROP TRIGGER IF EXISTS %I ON %s.%I', t.tgname, c.relnamespace::regnamespace, c.relname)
  FROM functions f JOIN pg_trigger t ON t.tgfoid = f.oid JOIN pg_class c ON c.oid = t.tgrelid
 WHERE f.is_definer AND t.tgparentid = 0 AND NOT EXISTS (SELECT FROM triggers own WHERE own.oid = t.oid)
UNION
-- Type 7 is BEFORE INSERT FOR EACH ROW.
SELECT format('trigger %I on %s can return NULL, which discards acknowledged rows; raise an exception instead',
              t.tgname, t.tgrelid::regclass), true, NULL
  FROM written w JOIN pg_trigger t ON t.tgrelid = w.oid JOIN pg_proc p ON p.oid = t.tgfoid
 WHERE t.tgtype & 7 = 7 AND t.tgparentid = 0 AND t.tgenabled IN ('O', 'A') AND p.prosrc ~* '\mreturn\s+null\M'
   AND t.tgfoid NOT IN (SELECT oid FROM functions) AND NOT EXISTS (SELECT FROM triggers own WHERE own.oid = t.oid)
UNION
SELECT format('rule %I on %s makes the gateway''s writes fail; drop it', r.rulename, r.ev_class::regclass), true, NULL
  FROM written w JOIN pg_rewrite r ON r.ev_class = w.oid WHERE r.is_instead AND r.ev_type <> '1' AND r.ev_enabled IN ('O', 'A')
UNION
SELECT format('table %1$s is published without a replica identity, so updates and deletes fail; '
              'run ALTER TABLE %1$s REPLICA IDENTITY DEFAULT', c.oid::regclass), true, NULL
  FROM written w JOIN pg_class c USING (oid)
 WHERE c.relreplident = 'n' AND c.relkind = 'r' AND c.relpersistence = 'p' AND EXISTS (
        SELECT FROM pg_publication p WHERE (p.pubupdate OR p.pubdelete)
           AND (p.puballtables OR p.oid IN (SELECT prpubid FROM pg_publication_rel WHERE prrelid = c.oid)))
UNION
-- Revoking a privilege on a table also revokes it on the columns.
SELECT format('PUBLIC has %s privileges on %s %s', string_agg(DISTINCT a.privilege_type, ', '), r.kind, r.name),
       true, format('REVOKE %s ON %s FROM PUBLIC', string_agg(DISTINCT a.privilege_type, ', '), r.name)
  FROM relations r,
       LATERAL (SELECT r.relacl UNION ALL SELECT attacl FROM pg_attribute WHERE attrelid = r.oid AND NOT attisdropped) granted(acl),
       aclexplode(granted.acl) a
 WHERE a.grantee = 0 AND (a.privilege_type NOT IN ('SELECT', 'USAGE') OR r.name = ANY ($3))
 GROUP BY r.kind, r.name
UNION
SELECT format('PUBLIC has no USAGE privilege on sequence %s, so %s', r.name, CASE WHEN r.name LIKE '%kafka_backdate_seq'
              THEN 'every append searches all time partitions' ELSE 'lastval() fails after a write to a captured table' END),
       false, format('GRANT USAGE ON SEQUENCE %s TO PUBLIC', r.name)
  FROM relations r
 WHERE CASE WHEN r.name ~ 'kafka_(backdate|lastval)_seq$' THEN NOT has_sequence_privilege('public', r.oid, 'USAGE') END
UNION
-- Typically created when a superuser migrated another role's schema.
SELECT format('%s %s belongs to %s instead of %s', o.kind, o.name, o.owner::regrole, migrations.relowner::regrole),
       false, format('ALTER %s %s OWNER TO %s', upper(o.kind), o.name, migrations.relowner::regrole)
  FROM (SELECT kind, name, relowner FROM relations UNION ALL SELECT 'function', signature, proowner FROM functions) o(kind, name, owner)
  JOIN relations migrations ON migrations.name = $4
 WHERE NOT pg_has_role(migrations.relowner, o.owner, 'USAGE')
UNION
-- The owner of the gateway's tables has changed. If the former owner could not stage changes, the captures must start again.
SELECT format('%s %s belongs to %s instead of %s', o.kind, o.name, o.owner::regrole, m.relowner::regrole),
       NOT o.can_write, format('ALTER %s %s OWNER TO %s', upper(o.kind), o.name, m.relowner::regrole) || CASE WHEN o.can_write THEN '' ELSE
           format('; SELECT setval(%L, (extract(epoch FROM now()) * 1000000)::bigint)', regexp_replace($4, 'migration$', 'missed_change_seq')) END
  FROM pg_class m JOIN pg_namespace home ON home.oid = m.relnamespace JOIN pg_namespace n ON n.nspname = left(home.nspname, 52) || '_connectors',
       LATERAL (SELECT 'schema', quote_ident(n.nspname), n.nspowner, true, '' UNION ALL
                SELECT 'function', f.oid::regprocedure::text, f.proowner,
                       has_schema_privilege(f.proowner, home.oid, 'USAGE') AND has_table_privilege(f.proowner, m.oid, 'INSERT'), f.proname::text
                  FROM pg_proc f WHERE f.pronamespace = n.oid) o(kind, name, owner, can_write, function_name)
 WHERE m.oid = to_regclass($4) AND NOT pg_has_role(m.relowner, o.owner, 'USAGE')
   AND o.function_name ~ ('^(' || left(m.relname, -length('kafka_migration')) || '(stage|trigger|lastval)_[0-9]+)?$')
   -- Another installation may share the schema.
   AND EXISTS (SELECT FROM pg_proc f WHERE f.pronamespace = n.oid AND starts_with(f.proname, left(m.relname, -length('kafka_migration'))))
-- This order repairs functions before the triggers and views that call them.
ORDER BY is_unsafe DESC, description

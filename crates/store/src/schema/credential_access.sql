-- ($1 the tables that decide who may use the gateway, $2 kafka_add_time_partition, $3 trusted roles, $4 whether the schema
-- contains other programs' tables) -> the other roles with access to those tables. PUBLIC is covered by drift.sql.
WITH tables AS (
    SELECT c.oid, name, c.relacl, c.relowner, c.relnamespace FROM unnest($1::text[]) name JOIN pg_class c ON c.oid = to_regclass(name)
), access AS (
    SELECT a.grantee, t.name, t.relowner, t.relnamespace, a.privilege_type <> 'SELECT' AS can_write
      FROM tables t,
           LATERAL (SELECT t.relacl UNION ALL SELECT attacl FROM pg_attribute WHERE attrelid = t.oid AND NOT attisdropped) granted(acl),
           aclexplode(granted.acl) a
     -- A trigger can rewrite the rows that the gateway stores.
     WHERE a.grantee <> 0 AND (a.privilege_type IN ('INSERT', 'UPDATE', 'DELETE', 'TRUNCATE', 'TRIGGER')
                               OR (a.privilege_type = 'SELECT' AND t.name LIKE '%scram_credential'))
), others AS (
    SELECT a.*, r.rolname FROM access a JOIN pg_roles r ON r.oid = a.grantee
     WHERE r.rolname <> ALL ($3::text[]) AND NOT pg_has_role(r.oid, a.relowner, 'USAGE')
       -- The role that this gateway serves with.
       AND (pg_has_role(a.relowner, 'USAGE') OR NOT pg_has_role(r.oid, 'USAGE'))
       AND EXISTS (SELECT FROM pg_roles m WHERE NOT m.rolsuper AND pg_has_role(m.oid, r.oid, 'MEMBER')
                      AND NOT pg_has_role(m.oid, a.relowner, 'USAGE') AND has_schema_privilege(m.oid, a.relnamespace, 'USAGE'))
)
SELECT o.grantee::regrole::text AS role,
       ARRAY(SELECT m.oid::regrole::text FROM pg_roles m
              WHERE m.oid <> o.grantee AND NOT m.rolsuper AND pg_has_role(m.oid, o.grantee, 'MEMBER') ORDER BY 1) AS members,
       array_agg(DISTINCT o.name) AS tables, bool_or(o.can_write) AS can_write,
       -- Only the documented grants for a gateway include this function, unless default privileges cover it by accident.
       coalesce(has_function_privilege(o.grantee, to_regprocedure($2), 'EXECUTE'), false) AND NOT EXISTS (
           SELECT FROM pg_default_acl d, aclexplode(d.defaclacl) a
            WHERE d.defaclrole = o.relowner AND d.defaclobjtype = 'f'
              AND (d.defaclnamespace = 0 OR (d.defaclnamespace = o.relnamespace AND $4))
              AND CASE WHEN a.grantee <> 0 THEN pg_has_role(o.grantee, a.grantee, 'USAGE') END) AS is_deliberate
  FROM others o GROUP BY o.grantee, o.relowner, o.relnamespace
UNION ALL
-- Administrator roles of managed services are members, so this cannot be an error.
SELECT r.oid::regrole::text, '{}', $1, true, true FROM pg_roles r
 WHERE NOT r.rolsuper AND r.rolname NOT IN ('pg_write_all_data', current_user) AND r.rolname <> ALL ($3::text[])
   AND pg_has_role(r.oid, 'pg_write_all_data', 'MEMBER') AND EXISTS (SELECT FROM tables t WHERE NOT pg_has_role(r.oid, t.relowner, 'USAGE'))
 ORDER BY 1

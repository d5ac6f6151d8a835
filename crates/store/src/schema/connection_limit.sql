-- The connection limits that apply to the session's role, each with the other sessions that count against it.
WITH others AS MATERIALIZED (
    SELECT usename, datname, application_name LIKE 'pgqueue-gateway%' AS is_gateway FROM pg_stat_activity
     -- An unprivileged role sees no backend_type for other roles' sessions.
     WHERE pid <> pg_backend_pid() AND usename IS NOT NULL AND datname IS NOT NULL
       AND coalesce(backend_type, 'client backend') = 'client backend'
), limits(name, maximum, sessions) AS (
    SELECT format('the CONNECTION LIMIT of role %I', rolname), rolconnlimit, ARRAY(SELECT is_gateway FROM others WHERE usename = rolname)
      FROM pg_roles WHERE rolname = session_user AND rolconnlimit >= 0 AND NOT rolsuper
    UNION ALL
    SELECT 'PostgreSQL''s max_connections without the reserved connections',
           current_setting('max_connections')::int - CASE WHEN rolsuper THEN 0
               ELSE current_setting('superuser_reserved_connections')::int
                    + CASE WHEN pg_has_role(oid, to_regrole('pg_use_reserved_connections'), 'USAGE') THEN 0
                           ELSE coalesce(current_setting('reserved_connections', true)::int, 0) END END,
           ARRAY(SELECT is_gateway FROM others)
      FROM pg_roles WHERE rolname = session_user
    UNION ALL
    SELECT format('the CONNECTION LIMIT of database %I', current_database()), $1::int,
           ARRAY(SELECT is_gateway FROM others WHERE datname = current_database())
      FROM pg_roles WHERE rolname = session_user AND $1 >= 0 AND NOT rolsuper
)
SELECT name, maximum, cardinality(sessions) AS used, cardinality(array_positions(sessions, true)) AS used_by_gateways FROM limits

-- -> table_bytes, toast_bytes: three quarters of the part of the current time partition's files that its rows do not take, from a
-- sample of about 2,000 pages. Zero while VACUUM has yet to remove many deleted rows. Values above 2,000 bytes are in the TOAST table.
WITH part AS MATERIALIZED (
    SELECT s.*, least(1, 2000 * 8192.0 / greatest(s.table_bytes, 1))::float4 AS share
      FROM (SELECT p.lower_at, p.upper_at, sum(pg_relation_size(c.oid)) AS table_bytes, sum(pg_stat_get_dead_tuples(c.oid)) AS dead_rows,
                   coalesce(sum(pg_relation_size(nullif(c.reltoastrelid, 0))), 0) AS toast_bytes
              FROM {kafka_leaf_tables}() p JOIN pg_class c ON c.oid = p.relation
             WHERE p.lower_at <= now() AND p.upper_at > now() GROUP BY 1, 2) s
), sample AS (
    SELECT count(*) AS rows, coalesce(sum(CASE WHEN r.bytes > 2000 THEN 300 ELSE r.bytes END), 0) AS table_bytes,
           coalesce(sum(r.bytes) FILTER (WHERE r.bytes > 2000), 0) AS toast_bytes
      FROM (SELECT 130 + coalesce(pg_column_size(m.payload), 0)::bigint + coalesce(pg_column_size(m.routing_key), 0)
                       + coalesce(pg_column_size(m.headers), 0) + coalesce(pg_column_size(m.kafka_key), 0) AS bytes
              FROM {message} m TABLESAMPLE SYSTEM (coalesce((SELECT 100 * share FROM part), 0))
             WHERE m.enqueued_at >= (SELECT lower_at FROM part) AND m.enqueued_at < (SELECT upper_at FROM part)) r
)
SELECT greatest(max(p.table_bytes - 1.25 * s.table_bytes / p.share) * 0.75, 0)::bigint AS table_bytes,
       greatest(max(p.toast_bytes - 1.25 * s.toast_bytes / p.share) * 0.75, 0)::bigint AS toast_bytes
  FROM part p, sample s WHERE p.dead_rows <= s.rows / p.share / 10

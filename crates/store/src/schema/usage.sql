-- ($1 names, $2 the tables that they stand for) -> name, table_bytes, index_bytes, live_rows, dead_rows of each with its
-- partitions. The rows are what VACUUM and ANALYZE count by.
SELECT named.name,
       coalesce(sum(pg_table_size(part.oid)), 0)::bigint              AS table_bytes,
       coalesce(sum(pg_indexes_size(part.oid)), 0)::bigint            AS index_bytes,
       coalesce(sum(pg_stat_get_live_tuples(part.oid)), 0)::bigint    AS live_rows,
       coalesce(sum(pg_stat_get_dead_tuples(part.oid)), 0)::bigint    AS dead_rows
  FROM unnest($1::text[], $2::text[]) AS named(name, relation)
 CROSS JOIN LATERAL (SELECT to_regclass(named.relation)::oid AS oid
                      UNION ALL
                     SELECT inhrelid FROM pg_inherits WHERE inhparent = ANY (to_regclass(named.relation)::oid
                         || ARRAY(SELECT inhrelid FROM pg_inherits WHERE inhparent = to_regclass(named.relation)))) part
 WHERE part.oid IS NOT NULL
 GROUP BY named.name
 ORDER BY named.name

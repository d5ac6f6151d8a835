-- The message table $1 and its time partitions as far as nothing tells the rows of one apart for a publication.
SELECT format('%I.%I', n.nspname, c.relname) AS relation
  FROM (SELECT $1::regclass AS oid UNION ALL
        SELECT inhrelid FROM pg_inherits WHERE inhparent = ANY ($1::regclass::oid || ARRAY(SELECT inhrelid FROM pg_inherits WHERE inhparent = $1::regclass))) t
  JOIN pg_class c ON c.oid = t.oid
  JOIN pg_namespace n ON n.oid = c.relnamespace
 WHERE c.relkind IN ('r', 'p') AND c.relreplident = 'd'
   AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary)
   AND EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisunique)
 ORDER BY c.relname

-- Warnings about settings, and about the relations in schema $1 whose names start with $2. Locks none of those relations.
WITH RECURSIVE relation AS (
    SELECT c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
     WHERE n.nspname = $1 AND starts_with(c.relname, $2) AND c.relkind IN ('r', 'p', 'S')
    UNION
    SELECT i.inhrelid FROM pg_inherits i JOIN relation r ON r.oid = i.inhparent
)
SELECT format('%s is %s: %s; set it to %s', name, current_setting(name), consequence, remedy)
  FROM (VALUES
    ('fsync', 'off', 'on', 'a power failure or operating system crash can lose acknowledged records'),
    ('full_page_writes', 'off', 'on', 'a power failure can corrupt tables unless the storage writes whole pages atomically'),
    ('session_replication_role', 'replica', 'origin',
     'triggers and foreign keys are skipped, so offsets can be reused and SQL sends can be left undelivered'),
    ('zero_damaged_pages', 'on', 'off', 'records on a damaged page are silently skipped'),
    ('ignore_checksum_failure', 'on', 'off', 'corrupt records can be delivered'),
    ('autovacuum', 'off', 'on', 'deleted rows accumulate and slow down reads and writes'),
    ('track_counts', 'off', 'on', 'autovacuum does not run')
  ) AS s(name, unsafe, remedy, consequence)
 WHERE current_setting(name, true) = unsafe
UNION ALL
SELECT format('temp_file_limit is %s: large transactions, compaction and index builds can fail; set it to 1GB or more',
              current_setting(name))
  FROM pg_settings WHERE CASE WHEN name = 'temp_file_limit' THEN setting::bigint BETWEEN 0 AND 1024 * 1024 - 1 END
UNION ALL
-- sync_state is NULL for a role without pg_read_all_stats.
SELECT format('synchronous_standby_names is %L but too few of these standbys are connected: every write waits; '
              'start a standby or change the setting', names)
  FROM current_setting('synchronous_standby_names') names
 WHERE names <> '' AND coalesce(substring(names FROM '([0-9]+)\s*\(')::numeric, 1)
                       > (SELECT count(*) FROM pg_stat_replication WHERE sync_state IS DISTINCT FROM 'async')
UNION ALL
-- A fast shutdown waits until a logical replication client has confirmed all WAL, or has timed out.
SELECT format('Debezium''s role %1$I has no wal_sender_timeout of 30s or less: its replication slot %2$s can delay a shutdown of '
              'PostgreSQL, and so of all topics, by over a minute; run ALTER ROLE %1$I SET wal_sender_timeout = ''15s'' and '
              'restart the connector', a.usename, s.slot_name)
  FROM pg_replication_slots s JOIN pg_stat_activity a ON a.pid = s.active_pid,
       LATERAL (SELECT coalesce((SELECT split_part(setting, '=', 2) FROM pg_db_role_setting r, unnest(r.setconfig) setting
                                  WHERE r.setrole IN (a.usesysid, 0) AND r.setdatabase IN (a.datid, 0) AND setting LIKE 'wal_sender_timeout=%'
                                  ORDER BY r.setrole DESC, r.setdatabase DESC LIMIT 1), current_setting('wal_sender_timeout'))) t(timeout)
 WHERE s.slot_type = 'logical' AND a.application_name ILIKE '%debezium%'
   AND CASE WHEN timeout ~ '^[0-9.]+$' THEN timeout || 'ms' ELSE timeout END::interval NOT BETWEEN '1 ms' AND '30 s'
UNION ALL
SELECT format('sequence %1$s has CACHE %2$s: records from SQL can arrive late or out of commit order; run ALTER SEQUENCE %1$s CACHE 1',
              c.oid::regclass, s.seqcache)
  FROM pg_class c JOIN relation USING (oid) JOIN pg_sequence s ON s.seqrelid = c.oid
 WHERE s.seqcache > 1 AND c.relname ~ '_message_id_seq$'
UNION ALL
SELECT format('%1$s is unlogged: a crash or failover resets it; run ALTER %2$s %1$s SET LOGGED',
              c.oid::regclass, CASE c.relkind WHEN 'S' THEN 'SEQUENCE' ELSE 'TABLE' END)
  FROM pg_class c JOIN relation USING (oid) WHERE c.relpersistence = 'u' AND c.relname !~ '_kafka_server_marker'

-- Conflicts between topic policies and other programs that maintain the same tables.
WITH partman AS MATERIALIZED (
    SELECT * FROM {kafka_partman_config}()
), policy AS MATERIALIZED (
    SELECT * FROM {kafka_retention_policies}()
), conflict AS (
    SELECT p.topic_name,
           format('pg_partman''s maintenance removes time partitions after %s (part_config.retention) and will drop records '
                  'that these topics should retain', m.config->>'retention') AS problem,
           format('Run UPDATE %s.part_config SET retention = NULL WHERE parent_table = %L',
                  m.partman, m.config->>'parent_table') AS remedy
      FROM partman m, policy p
     WHERE m.config->>'retention' IS NOT NULL AND (p.max_age IS NULL OR p.max_age > (m.config->>'retention')::interval)
     UNION ALL
    SELECT p.topic_name,
           '{apply_retention}() belongs to another program; it can delete records of open transactions, and more than a '
           'row or byte limit requires, from these topics',
           'Unschedule it and let the gateway apply retention'
      FROM policy p, pg_proc f
     WHERE f.oid = to_regprocedure('{apply_retention}()') AND f.prosrc NOT LIKE '%kafka_apply_retention%'
       AND (p.max_age < interval '15 minutes' OR num_nonnulls(p.topic_bytes, p.topic_rows) > 0)
     UNION ALL
    SELECT t.topic_name,
           'SQL or a pgQueue client has set retention_max_age_seconds below the configured retention.ms of these topics',
           'Give the client the same retention and set retention.ms again'
      FROM {topic} t
     WHERE t.kafka_deleted_at IS NULL AND t.retention_max_age_seconds > 0
       AND {kafka_age_seconds}(t.kafka_config->>'retention.ms') NOT BETWEEN 1 AND t.retention_max_age_seconds
)
SELECT format('%s: %s%s. %s', problem, array_to_string((array_agg(topic_name ORDER BY topic_name))[:20], ', '),
              CASE WHEN count(*) > 20 THEN format(' and %s more', count(*) - 20) END, remedy) AS warning
  FROM conflict GROUP BY problem, remedy
 UNION ALL
SELECT format('cannot read %1$s.part_config to check whether pg_partman drops retained records. Grant USAGE on schema %1$s '
              'and SELECT on that table to %2$I', m.partman, current_user)
  FROM partman m WHERE NOT m.is_readable
 ORDER BY warning

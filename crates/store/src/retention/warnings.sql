-- Conflicts between topic policies and other programs that use the same tables.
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
    SELECT p.topic_name,
           'the time partitions cannot be divided by retention, because the message table has DataHub''s keys, a foreign key to it or a '
           'default partition, or may belong to pg_partman; retention deletes the rows of these topics one by one, which writes more WAL',
           'To avoid that, give all topics a similar retention, or use a separate schema with the lean profile'
      FROM policy p
     WHERE (SELECT NOT {kafka_can_divide}()) AND p.max_age >= interval '1 hour' AND NOT p.is_aggressive
       AND num_nonnulls(p.partition_bytes, p.topic_bytes, p.topic_rows) = 0
       AND (SELECT max(coalesce(o.max_age, '1000 years')) FROM policy o) > p.max_age * 1.25
     UNION ALL
    SELECT t.topic_name,
           'SQL or a pgQueue client has set retention_max_age_seconds below the configured retention.ms of these topics',
           'Give the client the same retention and set retention.ms again'
      FROM {topic} t
     WHERE t.kafka_deleted_at IS NULL AND t.retention_max_age_seconds > 0
       AND {kafka_age_seconds}(t.kafka_config->>'retention.ms') NOT BETWEEN 1 AND t.retention_max_age_seconds
     UNION ALL
    SELECT DISTINCT t.topic_name,
           'records that were sent from SQL are waiting in the outbox, because a constraint, a trigger or a lock prevented '
           'the append of one of them to these topics',
           'The gateway''s log has the error'
      FROM {kafka_outbox_state} s, unnest(s.topic_ids, s.priorities) p(topic_id, bits), {topic} t
     WHERE p.bits & (2 << {MAX_PRIORITY}) <> 0 AND t.id = p.topic_id
     UNION ALL
    -- DataHub's clients set a content type on every topic that they write to (storage.md D14).
    SELECT t.topic_name,
           'DataHub''s Events API reads rows with priority -1 as Avro and fails on them; Kafka transactions, batch storage, '
           'compaction or a restore put such rows in these topics',
           'Use the rows format without transactions or compaction for topics that the API reads, and move its consumers '
           'past these rows'
      FROM {topic} t
     WHERE t.kafka_deleted_at IS NULL
       AND (t.default_content_type_id IS NOT NULL OR t.topic_name ~ '{DATAHUB_EVENT_TOPICS}')
       AND (t.kafka_config->>'pgqueue.storage.format' = 'batches'
            OR EXISTS (SELECT FROM generate_series(0, t.partition_count - 1) p(id),
                              LATERAL (SELECT FROM {message} m
                                        WHERE m.topic_id = t.id AND m.partition_id = p.id AND m.priority = -1
                                          AND m.enqueue_seq >= coalesce((SELECT k.log_start_seq FROM {kafka_partition} k
                                                                          WHERE k.topic_id = t.id AND k.partition_id = p.id), 1)
                                        ORDER BY m.enqueue_seq LIMIT 1) found))
)
SELECT format('%s: %s%s. %s', problem, array_to_string((array_agg(topic_name ORDER BY topic_name))[:20], ', '),
              CASE WHEN count(*) > 20 THEN format(' and %s more', count(*) - 20) END, remedy) AS warning
  FROM conflict GROUP BY problem, remedy
 UNION ALL
SELECT format('cannot read %1$s.part_config to check whether pg_partman drops retained records. Grant USAGE on schema %1$s '
              'and SELECT on that table to %2$I', m.partman, current_user)
  FROM partman m WHERE NOT m.is_readable
 ORDER BY warning

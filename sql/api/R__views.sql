-- Views of topics, consumer lag and dead records (docs/reference/sql.md). They call none of the gateway's functions, which would
-- run with the reader's privileges, so a role needs only SELECT on the view. No table is locked against writers.
--
-- A view cannot turn off JIT compilation, which takes seconds for a plan over many time partitions. The views therefore keep
-- their estimated cost low: the planner assumes 10 rows for unnest(ARRAY(...)), and that "x + 0 = x" holds for one row in 200.

-- step: the view of topics
-- The precedence of the defaults is that of kafka_topic_defaults.
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___topics AS
SELECT t.topic_name AS topic, t.partition_count AS partitions,
       (SELECT sum(b.records)::bigint FROM __SCHEMA__.__PREFIX___kafka_log_bounds b WHERE b.topic_id = t.id) AS records,
       CASE WHEN c.config->>'pgqueue.storage.format' = 'batches'
             AND coalesce(c.config->>'cleanup.policy', '') !~ '(^|,)[[:space:]]*compact[[:space:]]*(,|$)'
            THEN 'batches' ELSE 'rows' END AS storage_format,
       coalesce(c.config->>'cleanup.policy', 'delete') AS cleanup_policy,
       justify_hours(nullif(t.retention_max_age_seconds, 0) * interval '1 second') AS retention,
       ARRAY(SELECT DISTINCT o.consumer_group FROM __SCHEMA__.__PREFIX___consumer_offset o
              WHERE o.topic_id = t.id ORDER BY 1) AS consumer_groups,
       coalesce(t.kafka_config, '{}') || jsonb_strip_nulls(jsonb_build_object(
           'pgqueue.max_rows_per_topic', nullif(t.max_rows_per_topic, 0)::text,
           'pgqueue.max_total_payload_bytes', nullif(t.max_total_payload_bytes, 0)::text,
           'pgqueue.aggressive_retention', nullif(t.aggressive_retention, false)::text)) AS configs,
       t.created_at
  FROM __SCHEMA__.__PREFIX___topic t
 CROSS JOIN LATERAL (
       SELECT coalesce((SELECT configs FROM __SCHEMA__.__PREFIX___kafka_config WHERE resource_type = 'broker-static'), '{}')
           || coalesce((SELECT configs FROM __SCHEMA__.__PREFIX___kafka_config WHERE resource_type = 'broker-default'), '{}')
           || coalesce((SELECT configs FROM __SCHEMA__.__PREFIX___kafka_config WHERE resource_type = 'broker'), '{}')
           || coalesce(t.kafka_config, '{}') AS config) c
 WHERE t.kafka_deleted_at IS NULL AND t.id + 0 = t.id;

-- step: the view of consumer lag
-- The same results as Lag::records in crates/store.
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___lag AS
SELECT o.consumer_group, t.topic_name AS topic, o.partition_id AS "partition", o.offset_value AS committed_offset,
       b.next_seq - 1 AS log_end_offset,
       least(o.queue_lag, greatest(b.stable_seq - greatest(o.offset_value + 1, b.log_start_seq), 0)) AS lag
  FROM (SELECT consumer_group, topic_id, partition_id, coalesce(c.offset_value, 0) AS offset_value, q.lag AS queue_lag
          FROM __SCHEMA__.__PREFIX___consumer_offset c
          FULL JOIN __SCHEMA__.__PREFIX___kafka_queue_lag q USING (consumer_group, topic_id, partition_id)
         WHERE partition_id + 0 = partition_id OFFSET 0) o
  JOIN __SCHEMA__.__PREFIX___topic t ON t.id = o.topic_id
 CROSS JOIN LATERAL (SELECT b.log_start_seq, b.next_seq, b.stable_seq FROM __SCHEMA__.__PREFIX___kafka_log_bounds b
                      WHERE b.topic_id = o.topic_id AND b.partition_id = o.partition_id OFFSET 0) b;

-- step: the view of dead records
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___dead_records AS
SELECT q.consumer_group, t.topic_name AS topic, q.partition_id AS "partition", d.seq - 1 AS "offset", d.delivery_count,
       d.priority::int, d.reason, d.dead_at, letters.topic_name AS dead_letter_topic
  FROM __SCHEMA__.__PREFIX___kafka_queue_dead d
  JOIN __SCHEMA__.__PREFIX___kafka_queue q ON q.id = d.queue_id
  JOIN __SCHEMA__.__PREFIX___topic t ON t.id = q.topic_id AND t.kafka_deleted_at IS NULL
  LEFT JOIN __SCHEMA__.__PREFIX___topic letters ON letters.id = d.dead_letter_topic_id AND letters.kafka_deleted_at IS NULL;

-- step: the privileges of the internal views
-- The gateway reads them for lag and metrics, so a role that can read the underlying table needs no new grant.
DO $$
DECLARE
    granted record;
BEGIN
    FOR granted IN
        SELECT v.name, CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END AS grantee
          FROM (VALUES ('lag', 'consumer_offset'), ('position', 'kafka_queue'), ('range', 'kafka_queue'), ('depth', 'kafka_queue')) v(name, source)
          JOIN pg_class c ON c.oid = ('__SCHEMA__.__PREFIX___' || v.source)::regclass
         CROSS JOIN LATERAL aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) a
         WHERE a.privilege_type = 'SELECT'
    LOOP
        EXECUTE format('GRANT SELECT ON __SCHEMA__.__PREFIX___kafka_queue_%s TO %s', granted.name, granted.grantee);
    END LOOP;
END
$$;

-- Topics, each named :prefix-NAME, and their rows per day:
--   events     4 partitions. 600 records in partition 0 and 60 in partitions 2 and 3, from an idempotent producer.
--              Partition 1 has 30 batch rows of aborted transactions.
--   compacted  600 records at every third offset.
--   batches    60 batch rows of 10 records.
--   jobs       200 jobs, of which 2 are urgent and 2 delayed. The pgQueue group :prefix-workers has finished the first half.
--   idle       100 records, on the first day only.
--   skewed-N   1,000 partitions in 10 topics. The nth has 100 / n records, or a single one on one day.
-- A day's rows are at its start, so that they are older than the horizon (storage.md D15), as most of a real day's rows are.
-- The timestamp of a record row is its enqueued_at, and that of a record in a batch row is 1000.
SET timezone = 'UTC';

INSERT INTO queue.metadata_queue_topic
    (topic_name, partition_count, retention_max_age_seconds, max_rows_per_topic, max_total_payload_bytes, kafka_config)
SELECT ':prefix-' || name, partitions, 0, 0, 0, config::jsonb
  FROM (VALUES ('events', 4, '{}'), ('compacted', 1, '{"cleanup.policy": "compact"}'), ('jobs', 1, '{}'), ('idle', 1, '{}'),
               ('batches', 1, '{"pgqueue.storage.format": "batches"}')
        UNION ALL SELECT 'skewed-' || n, 100, '{}' FROM generate_series(0, 9) n) t(name, partitions, config);

CREATE TEMPORARY TABLE log AS
SELECT t.id AS topic_id, l.*
  FROM (VALUES ('events', 0, 600, 1, NULL::int), ('events', 1, 30, 10, NULL), ('events', 2, 60, 1, NULL), ('events', 3, 60, 1, NULL),
               ('compacted', 0, 600, 3, NULL), ('batches', 0, 60, 10, NULL), ('jobs', 0, 200, 1, NULL), ('idle', 0, 100, 1, 0)
        UNION ALL SELECT 'skewed-' || n / 100, n % 100, greatest(100 / (n + 1), 1), 1, CASE WHEN n >= 100 THEN n % :days END
                    FROM generate_series(0, 999) n) l(name, partition_id, daily_rows, step, only_day)
  JOIN queue.metadata_queue_topic t ON t.topic_name = ':prefix-' || l.name
 WHERE :volume > 0;

INSERT INTO queue.metadata_queue_message
    (topic_id, partition_id, enqueue_seq, enqueued_at, routing_key, payload, priority, kafka_flags, kafka_timestamp, kafka_deliver_at,
     kafka_producer_id, kafka_producer_epoch, kafka_base_sequence, kafka_batch_records)
SELECT l.topic_id, l.partition_id, r.seq, r.at, 'key-' || r.seq,
       CASE WHEN l.step = 10 THEN '\x:batch' ELSE convert_to(repeat('v', 60), 'UTF8') END,
       CASE WHEN l.step = 10 THEN -1 WHEN l.name = 'jobs' AND n % 100 = 50 THEN 1 ELSE 5 END,
       CASE WHEN l.step = 10 THEN CASE l.name WHEN 'events' THEN 48 ELSE 16 END END, CASE WHEN l.step = 10 THEN 1000 END,
       CASE WHEN l.name = 'jobs' AND n % 100 = 75 THEN now() + interval '30 days' END,
       b.producer_id, b.epoch, b.base_sequence, b.records
  FROM generate_series(0, :days - 1) day
  JOIN log l ON coalesce(l.only_day, day) = day
 CROSS JOIN LATERAL generate_series(1, l.daily_rows * :volume) n
 CROSS JOIN LATERAL (
       SELECT (CASE WHEN l.only_day IS NULL THEN day ELSE 0 END * l.daily_rows * :volume + n) * l.step AS seq,
              date_trunc('day', now()) - (:days - 1 - day) * interval '1 day' + n * interval '1 millisecond' AS at) r
  LEFT JOIN LATERAL (SELECT 1000000 + l.partition_id, 0, r.seq - 10, 10 WHERE l.name IN ('events', 'batches') AND r.seq % 10 = 0)
       b(producer_id, epoch, base_sequence, records) ON true
 ORDER BY day, l.topic_id, l.partition_id, n;

UPDATE queue.metadata_queue_topic SET kafka_has_aborted = true WHERE topic_name = ':prefix-events';

INSERT INTO queue.metadata_queue_kafka_partition (topic_id, partition_id, next_seq, compacted_seq, compacted_keys)
SELECT topic_id, partition_id, rows * step + 1, CASE name WHEN 'compacted' THEN rows * step END,
       CASE name WHEN 'compacted' THEN rows ELSE 0 END
  FROM log, LATERAL (SELECT daily_rows * :volume * CASE WHEN only_day IS NULL THEN :days ELSE 1 END) r(rows);

INSERT INTO queue.metadata_queue_kafka_epoch_start (topic_id, partition_id, leader_epoch, start_offset)
SELECT topic_id, partition_id, epoch, (epoch - 1) * daily_rows * :volume * step
  FROM generate_series(1, :days) epoch, log WHERE only_day IS NULL;

-- Finished jobs keep their leases.
INSERT INTO queue.metadata_queue_message_group_lease (message_id, message_enqueued_at, consumer_group, lock_owner, locked_until)
SELECT m.id, m.enqueued_at, ':prefix-workers', '__acked__', to_timestamp(0)
  FROM log l JOIN queue.metadata_queue_message m USING (topic_id, partition_id)
 WHERE l.name = 'jobs' AND m.enqueue_seq <= 100 * :volume * :days;

-- Each day leaves 20 groups with offsets, 20 transactional IDs and 20 subjects of 3 versions.
CREATE TEMPORARY TABLE past AS SELECT n, ':prefix-past-' || n AS name FROM generate_series(1, 20 * :days) n WHERE :volume > 0;

INSERT INTO queue.metadata_queue_consumer_offset (consumer_group, topic_id, partition_id, offset_value, kafka_offset, kafka_committed_at)
SELECT p.name, l.topic_id, l.partition_id, 1, 1, now() FROM past p, log l WHERE l.name = 'skewed-0' AND l.partition_id < 4
UNION ALL SELECT ':prefix-workers', topic_id, 0, 100 * :volume * :days, NULL, NULL FROM log WHERE name = 'jobs';

INSERT INTO queue.metadata_queue_consumer_registration (consumer_group, topic_id, kafka_heartbeat_at)
SELECT DISTINCT consumer_group, topic_id, CASE WHEN kafka_offset IS NOT NULL THEN now() END
  FROM queue.metadata_queue_consumer_offset WHERE consumer_group LIKE ':prefix-%';

INSERT INTO queue.metadata_queue_kafka_transaction (transactional_id, producer_id, producer_epoch, state, timeout_ms, started_at)
SELECT name, queue.metadata_queue_kafka_new_producer_id(), 0, CASE n % 5 WHEN 0 THEN 'CompleteAbort' ELSE 'CompleteCommit' END, 60000, now()
  FROM past;

INSERT INTO queue.metadata_queue_kafka_schema_context (context) VALUES ('.') ON CONFLICT DO NOTHING;

WITH version AS MATERIALIZED (
    SELECT p.name, v, c.last_id + 3 * (p.n - 1) + v AS id,
           format('{"type":"record","name":"R","fields":[{"name":"f%s_%s","type":"int","default":0}]}', p.n, v) AS schema
      FROM past p, generate_series(1, 3) v, queue.metadata_queue_kafka_schema_context c WHERE c.context = '.'
), schemas AS (
    INSERT INTO queue.metadata_queue_kafka_schema (context, id, guid, schema_type, schema, refs, canonical_hash, normalized_hash)
    SELECT '.', id, gen_random_uuid(), 'AVRO', schema, '[]', sha256(schema::bytea), sha256(schema::bytea) FROM version
), versions AS (
    INSERT INTO queue.metadata_queue_kafka_schema_version (context, subject, version, schema_id) SELECT '.', name, v, id FROM version
)
UPDATE queue.metadata_queue_kafka_schema_context SET last_id = greatest(last_id, (SELECT max(id) FROM version)) WHERE context = '.';

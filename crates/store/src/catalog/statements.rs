use crate::{
    database::statements,
    locator::{FIRST_RECORD_AT, IN_ROW_BOUNDS, LOGS, NEWEST_ROWS},
    record::HAS_RECORDS,
};

/// Fragment: what `Topic::read` reads. The age limit is the configured one, even while `cleanup.policy` suspends it.
const COLUMNS: &str = "id, topic_name, kafka_topic_id, partition_count, \
     coalesce(nullif(retention_max_age_seconds, 0), kafka_suspended_age_seconds, 0) AS retention_max_age_seconds, \
     max_rows_per_topic, max_total_payload_bytes, aggressive_retention, kafka_config, \
     (SELECT {kafka_topic_defaults}()) AS kafka_defaults, \
     floor(extract(epoch FROM created_at) * 1000)::bigint AS created_at_ms";

statements! {
    /// Of the topic table.
    pub(super) struct TopicStatements where columns = COLUMNS, has_records = HAS_RECORDS, logs = LOGS,
        newest_rows = NEWEST_ROWS, first_record_at = FIRST_RECORD_AT, in_row_bounds = IN_ROW_BOUNDS;

    /// ($1 names, $2 Kafka's topic ids) → the topics.
    topics: "SELECT {columns} FROM {topic} \
        WHERE (topic_name = ANY($1) OR kafka_topic_id = ANY($2)) AND kafka_deleted_at IS NULL";

    /// → the topics, by name.
    all_topics: "SELECT {columns} FROM {topic} WHERE kafka_deleted_at IS NULL ORDER BY topic_name";

    /// ($1 a checksum) → checksum, names, ids, partition_counts of all topics; no row if the checksum is unchanged.
    topic_summaries: "SELECT s.checksum, t.* \
        FROM (SELECT coalesce(bit_xor(hashtextextended(topic_name || kafka_topic_id, partition_count)), 0) AS checksum \
          FROM {topic} WHERE kafka_deleted_at IS NULL) s, \
        LATERAL (SELECT coalesce(array_agg(topic_name::text), '{}') AS names, coalesce(array_agg(kafka_topic_id), '{}') AS ids, \
            coalesce(array_agg(partition_count::int), '{}') AS partition_counts \
          FROM {topic} WHERE kafka_deleted_at IS NULL AND s.checksum IS DISTINCT FROM $1::bigint) t \
        WHERE s.checksum IS DISTINCT FROM $1::bigint";

    /// ($1 name, $2 partitions, $3 retention in seconds, $4 rows and $5 bytes at the most, $6 aggressive retention,
    /// $7 configuration) → the topic.
    create_topic: "INSERT INTO {topic} (topic_name, partition_count, retention_max_age_seconds, \
          max_rows_per_topic, max_total_payload_bytes, aggressive_retention, kafka_config) \
        VALUES ($1, $2, $3, $4, $5, $6, $7) RETURNING {columns}";

    /// ($1 name) → the topic, its row locked as by `lock_topic`.
    topic_to_alter: "SELECT {columns} FROM {topic} WHERE topic_name = $1 AND (SELECT {kafka_limit_lock_wait}()) FOR NO KEY UPDATE";

    /// ($1 name, $2 retention in seconds, $3 rows and $4 bytes at the most, $5 aggressive retention, $6 configuration) →
    /// the topic.
    alter_topic: "UPDATE {topic} SET retention_max_age_seconds = $2, max_rows_per_topic = $3, \
          max_total_payload_bytes = $4, aggressive_retention = $5, kafka_config = $6 \
        WHERE topic_name = $1 RETURNING {columns}";

    /// ($1 name, $2 partitions) → the topic, if it had fewer; it has so many now.
    grow_topic: "UPDATE {topic} SET partition_count = $2 WHERE topic_name = $1 AND partition_count < $2 \
        RETURNING {columns}";

    /// ($1 name) → topic_name of another topic that differs from it only in `.` and `_`, if there is one.
    colliding_topic: "SELECT topic_name FROM {topic} \
        WHERE replace(topic_name, '.', '_') = replace($1, '.', '_') AND topic_name <> $1 LIMIT 1";

    /// ($1 topic ids, or null for all) → id, partition_count.
    partition_counts: "SELECT id, partition_count FROM {topic} WHERE $1::bigint[] IS NULL AND kafka_deleted_at IS NULL \
        UNION ALL SELECT id, partition_count FROM {topic} WHERE id = ANY ($1) AND kafka_deleted_at IS NULL";

    /// (the logs, $12 their topic ids) → topic_name, partition_count, retention_max_age_seconds, written, records,
    /// payload_bytes, oldest_seconds, consumer_groups of each topic, by name.
    topic_sizes: include_str!("topic_sizes.sql");

    /// ($1 name) → id, its row locked. The lock is of the kind that a foreign key of message does not
    /// wait for: an append has the partition's lock already, and the two would deadlock.
    lock_topic: "SELECT id FROM {topic} WHERE topic_name = $1 FOR NO KEY UPDATE";

    /// ($1 topic): the locks of its partitions.
    lock_partitions_of_topic: "SELECT pg_advisory_xact_lock(key) FROM ( \
          SELECT {kafka_lock_key}($1, partition_id) AS key \
          FROM {topic}, generate_series(0, partition_count - 1) AS partition_id \
          WHERE id = $1 ORDER BY key OFFSET 0) sorted";

    /// ($1 topic). This and the next ones before the topic, whose foreign keys would lock them in another order.
    delete_offsets_of_topic: "DELETE FROM {consumer_offset} WHERE topic_id = $1";

    /// ($1 topic).
    delete_registrations_of_topic: "DELETE FROM {consumer_registration} WHERE topic_id = $1";

    /// ($1 topic).
    delete_partitions_of_topic: "DELETE FROM {kafka_partition} WHERE topic_id = $1";

    /// ($1 topic): if a foreign key binds messages to it, gives it another name until they are gone.
    hide_topic: "WITH hidden AS (UPDATE {topic} \
          SET topic_name = format('%s (deleted %s)', topic_name, id), kafka_deleted_at = now() \
          WHERE id = $1 AND EXISTS (SELECT FROM pg_constraint \
            WHERE conrelid = '{message}'::regclass AND confrelid = '{topic}'::regclass) RETURNING id) \
        INSERT INTO {kafka_deleted_topic} (topic_id) SELECT id FROM hidden ON CONFLICT DO NOTHING";

    /// ($1 topic), unless it is hidden. Notes it in kafka_deleted_topic, by a trigger.
    delete_topic: "DELETE FROM {topic} WHERE id = $1 AND kafka_deleted_at IS NULL";
}

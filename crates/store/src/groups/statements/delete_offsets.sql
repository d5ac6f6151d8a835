WITH k AS MATERIALIZED (
    SELECT * FROM unnest($2::bigint[], $3::int[]) AS k(topic_id, partition_id) WHERE (SELECT {kafka_limit_lock_wait}())
), {any_acked}, tidied AS (
    SELECT topic_id, partition_id, 0 AS after_seq, 9223372036854775807 AS until_seq,
        NULL::timestamptz AS lower_at, NULL::timestamptz AS upper_at, timestamptz '-infinity' AS recent_from FROM k
), {remove_acked}, gone AS (
    DELETE FROM {consumer_offset} o USING k, (SELECT count(*) AS count FROM removed) removed
    WHERE o.consumer_group = $1 AND o.topic_id = k.topic_id AND o.partition_id = k.partition_id
        AND removed.count >= 0
    RETURNING o.id, o.topic_id, o.partition_id
), waiting AS (
    -- For the end of a transaction.
    DELETE FROM {kafka_transaction_offset} w USING k
    WHERE w.consumer_group = $1 AND w.topic_id = k.topic_id AND w.partition_id = k.partition_id
), unregistered AS (
    -- With the group's last offset on the topic, unless a pgQueue worker is there.
    DELETE FROM {consumer_registration} r
    WHERE r.consumer_group = $1 AND r.topic_id IN (SELECT topic_id FROM gone)
        AND r.last_heartbeat_at = r.kafka_heartbeat_at
        AND NOT EXISTS (SELECT FROM {consumer_offset} o
            WHERE o.consumer_group = $1 AND o.topic_id = r.topic_id AND o.id NOT IN (SELECT id FROM gone))
)
SELECT topic_id, partition_id FROM gone ORDER BY topic_id, partition_id

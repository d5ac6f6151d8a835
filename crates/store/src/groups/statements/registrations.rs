use crate::database::statements;

/// Fragment: the existing row for the requested registration `k`.
const STORED: &str =
    "SELECT FROM {consumer_registration} s WHERE s.consumer_group = k.consumer_group AND s.topic_id = k.topic_id";

statements! {
    /// Of pgQueue's register of consumers.
    pub(in crate::groups) struct RegistrationStatements where stored = STORED;

    /// ($1 groups, $2 topic ids, $3 seconds within which nothing is written again) → consumer_group,
    /// topic_id of those where a pgQueue worker is. Skips locked rows, because one statement serves all groups.
    heartbeat: "WITH asynchronously AS MATERIALIZED (SELECT set_config('synchronous_commit', 'off', true)), \
          k AS MATERIALIZED (SELECT k.* FROM asynchronously, unnest($1::text[], $2::bigint[]) \
            AS k(consumer_group, topic_id) JOIN {topic} t ON t.id = k.topic_id AND t.kafka_deleted_at IS NULL), \
          heartbeat AS (INSERT INTO {consumer_registration} AS r (consumer_group, topic_id, kafka_heartbeat_at) \
            SELECT consumer_group, topic_id, now() FROM k \
            WHERE CASE WHEN EXISTS ({stored}) THEN EXISTS ({stored} FOR NO KEY UPDATE SKIP LOCKED) \
              ELSE EXISTS (SELECT FROM {topic} WHERE id = k.topic_id FOR KEY SHARE SKIP LOCKED) END ORDER BY 1, 2 \
            ON CONFLICT (consumer_group, topic_id) DO UPDATE SET last_heartbeat_at = now(), kafka_heartbeat_at = now() \
            WHERE r.kafka_heartbeat_at IS NULL OR r.kafka_heartbeat_at <= now() - $3 * interval '1 second') \
        SELECT consumer_group, topic_id FROM k JOIN {consumer_registration} r USING (consumer_group, topic_id) \
        WHERE r.last_heartbeat_at > coalesce(r.kafka_heartbeat_at, '-infinity') \
          AND r.last_heartbeat_at > now() - interval '1 minute'";

    /// ($1 topic id) → consumer_group, registered_at_ms, last_heartbeat_at_ms.
    consumers: "SELECT consumer_group, floor(extract(epoch FROM registered_at) * 1000)::bigint AS registered_at_ms, \
          floor(extract(epoch FROM last_heartbeat_at) * 1000)::bigint AS last_heartbeat_at_ms \
        FROM {consumer_registration} WHERE topic_id = $1 ORDER BY consumer_group";

    /// ($1 group, $2 topic id). A `kafka_heartbeat_at` after `last_heartbeat_at` marks a manual registration
    /// (storage.md D10). A worker's registration keeps its kind.
    register_consumer: "INSERT INTO {consumer_registration} AS r (consumer_group, topic_id, kafka_heartbeat_at) \
        VALUES ($1, $2, now() + interval '1 microsecond') \
        ON CONFLICT (consumer_group, topic_id) DO UPDATE SET last_heartbeat_at = now(), kafka_heartbeat_at = \
          CASE WHEN r.last_heartbeat_at <= r.kafka_heartbeat_at THEN excluded.kafka_heartbeat_at ELSE r.kafka_heartbeat_at END";

    /// ($1 group, $2 topic id).
    unregister_consumer: "DELETE FROM {consumer_registration} WHERE consumer_group = $1 AND topic_id = $2";

    /// ($1 groups).
    unregister: "DELETE FROM {consumer_registration} r WHERE r.consumer_group = ANY($1) \
          AND r.last_heartbeat_at = r.kafka_heartbeat_at \
          AND NOT EXISTS (SELECT FROM {consumer_offset} o \
            WHERE o.consumer_group = r.consumer_group AND o.topic_id = r.topic_id)";
}

-- ($1 sink, $2 age in seconds) -> the fields of RelatedBacklogs
WITH related AS MATERIALIZED (
    SELECT c.id, c.name, c.topic, r.is_parent, r.is_child
      FROM {kafka_sink_table} own, {kafka_sink_table} other JOIN {kafka_connector} c USING (id), LATERAL (
           SELECT other.members && own.members OR bool_or(k.conrelid = ANY (own.members) AND k.confrelid = ANY (other.members)) AS is_parent,
                  other.members && own.members OR bool_or(k.conrelid = ANY (other.members) AND k.confrelid = ANY (own.members)) AS is_child
             FROM pg_constraint k WHERE k.conrelid = ANY (own.members || other.members) AND k.contype = 'f') r
     WHERE own.id = $1 AND (r.is_parent OR r.is_child)
), behind AS MATERIALIZED (
    SELECT c.name, c.kind FROM {connectors} c
     WHERE c.topic IN (SELECT r.topic FROM related r) AND (c.backlog_age > $2::float8 * interval '1 second'
           OR EXISTS (SELECT FROM {kafka_connector} s WHERE s.name = c.name AND num_nonnulls(s.snapshot_position, s.resync_position) > 0))
)
SELECT EXISTS (SELECT FROM behind b WHERE b.kind = 'capture') OR EXISTS (
           SELECT FROM related r JOIN {topic} t ON t.topic_name = r.topic JOIN {kafka_outbox_commit} o ON o.topic_id = t.id) AS captures,
       bool_or(r.is_parent) IS TRUE AS parents, bool_or(r.is_child) IS TRUE AS children
  FROM behind b JOIN related r USING (name) WHERE r.id <> $1

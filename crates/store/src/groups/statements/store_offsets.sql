-- After `removed`: leases first, then offsets, as pgQueue's acknowledgement does, so that the two do not
-- deadlock.
--
-- ON CONFLICT would visit every version of a row that an old snapshot keeps. It therefore serves only the rows that are
-- new, or that another session has changed since this statement began.
wanted AS MATERIALIZED (
    SELECT k.*, now() AS kafka_committed_at, now() + k.expires_after * interval '1 second' AS kafka_expire_at,
        k.committed AS offset_value, k.leader_epoch AS kafka_leader_epoch, k.metadata AS kafka_metadata,
        (SELECT l.ctid FROM {consumer_offset} l WHERE l.ctid = k.location FOR NO KEY UPDATE) = k.location IS TRUE AS is_locked
    FROM (SELECT k.* FROM k, fence, allowed, (SELECT count(*) AS count FROM removed) removed
        WHERE k.is_known AND fence.is_owner AND allowed.is_stored AND removed.count >= 0
        ORDER BY k.topic_id, k.partition_id OFFSET 0) k
), updated AS (
    UPDATE {consumer_offset} o SET {set_offset} FROM wanted excluded
    WHERE o.ctid = excluded.location AND excluded.is_locked AND ({is_changed})
), stored AS (
    INSERT INTO {consumer_offset} AS o (consumer_group, topic_id, partition_id, offset_value,
        kafka_offset, kafka_leader_epoch, kafka_metadata, kafka_committed_at, kafka_expire_at)
    SELECT $1, topic_id, partition_id, offset_value,
        kafka_offset, kafka_leader_epoch, kafka_metadata, kafka_committed_at, kafka_expire_at
    FROM wanted WHERE NOT is_locked
    ON CONFLICT (consumer_group, topic_id, partition_id) DO UPDATE SET {set_offset} WHERE {is_changed}
), registered AS (
    -- With the first offset on a topic, so that aggressive retention waits from then on; heartbeats follow.
    INSERT INTO {consumer_registration} (consumer_group, topic_id, kafka_heartbeat_at)
    SELECT DISTINCT $1, k.topic_id, now()
    FROM k, fence, allowed
    WHERE k.is_known AND k.previous IS NULL AND fence.is_owner AND allowed.is_stored
    ON CONFLICT DO NOTHING
)
SELECT k.topic_id, k.partition_id, k.is_known, k.previous, fence.is_owner, allowed.is_stored
FROM k, fence, allowed

use crate::{cluster::FENCE, database::statements};

/// `lock_owner` of a partition that was released.
const NOBODY: &str = "''";

/// Fragment: ($1 groups, $2 topic ids, $3 partition ids, $4 owners, $5 seconds from now).
const LEASE_PARTITIONS: &str = "INSERT INTO {kafka_partition_lease} AS l \
      (consumer_group, topic_id, partition_id, lock_owner, locked_until) \
    SELECT k.consumer_group, k.topic_id, k.partition_id, k.lock_owner, now() + k.seconds * interval '1 second' \
    FROM unnest($1::text[], $2::bigint[], $3::int[], $4::text[], $5::float8[]) \
      AS k(consumer_group, topic_id, partition_id, lock_owner, seconds) \
    JOIN {topic} t ON t.id = k.topic_id AND t.kafka_deleted_at IS NULL WHERE (SELECT {kafka_limit_lock_wait}())";

/// Fragment: completes `LEASE_PARTITIONS`.
const OR_REPLACE: &str = "ORDER BY 1, 2, 3 ON CONFLICT (consumer_group, topic_id, partition_id) DO UPDATE SET \
      lock_owner = excluded.lock_owner, locked_until = excluded.locked_until";

/// Fragment: the existing row for the requested lease `k`.
const STORED_LEASE: &str = "SELECT FROM {kafka_partition_lease} s \
    WHERE s.consumer_group = k.consumer_group AND s.topic_id = k.topic_id AND s.partition_id = k.partition_id";

statements! {
    /// Of leases of partitions.
    pub(in crate::groups) struct LeaseStatements where fence = FENCE, nobody = NOBODY, lease_partitions = LEASE_PARTITIONS,
        or_replace = OR_REPLACE, stored_lease = STORED_LEASE;

    /// Whoever had them.
    hold_partitions: "{lease_partitions} {or_replace}";

    /// Where a quarter of the time is over. Skips locked rows, because one statement renews the leases of all groups.
    renew_partitions: "{lease_partitions} \
          AND CASE WHEN EXISTS ({stored_lease}) THEN EXISTS ({stored_lease} FOR NO KEY UPDATE SKIP LOCKED) \
            ELSE EXISTS (SELECT FROM {topic} WHERE id = k.topic_id FOR KEY SHARE SKIP LOCKED) END \
        {or_replace} \
        WHERE l.locked_until < now() + (excluded.locked_until - now()) * 0.75 \
          AND (l.lock_owner = excluded.lock_owner OR (l.lock_owner <> {nobody} AND l.locked_until < now()))";

    /// ($1 slot, $2 fencing, $3 group).
    release_partitions: "WITH {fence} UPDATE {kafka_partition_lease} \
          SET lock_owner = {nobody}, locked_until = now() FROM fence \
        WHERE consumer_group = $3 AND lock_owner <> {nobody}";

    /// Those that ended an hour ago.
    forget_partition_leases: "DELETE FROM {kafka_partition_lease} WHERE locked_until < now() - interval '1 hour'";
}

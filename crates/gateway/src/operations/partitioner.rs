//! The partition of a key, as clients and the SQL send functions choose it (docs/sql.md#partitioning).

use store::Topic;

/// Follows the topic's `pgqueue.partitioner`.
pub(super) fn choose(topic: &Topic, key: Option<&[u8]>) -> i32 {
    let Some(key) = key else { return rand::random_range(0..topic.partition_count) };
    let [crc32, murmur2] = Topic::key_partitions(key, topic.partition_count);
    if topic.configs.get("pgqueue.partitioner").is_some_and(|name| name == "murmur2") { murmur2 } else { crc32 }
}

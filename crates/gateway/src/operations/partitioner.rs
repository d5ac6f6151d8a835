//! The partition of a key, as clients and the SQL send functions choose it (docs/sql.md#partitioning).

use store::Topic;

/// Follows the topic's `pgqueue.partitioner`.
pub(super) fn choose(topic: &Topic, key: Option<&[u8]>) -> i32 {
    let Some(key) = key else { return rand::random_range(0..topic.partition_count) };
    let [crc32, murmur2] = candidates(topic, key);
    if topic.configs.get("pgqueue.partitioner").is_some_and(|name| name == "murmur2") { murmur2 } else { crc32 }
}

/// The partitions by CRC-32 and by murmur2.
pub(super) fn candidates(topic: &Topic, key: &[u8]) -> [i32; 2] {
    let hashes = [crc32fast::hash(key), murmur2::murmur2(key, murmur2::KAFKA_SEED) & 0x7fff_ffff];
    hashes.map(|hash| (hash % topic.partition_count.unsigned_abs()) as i32)
}

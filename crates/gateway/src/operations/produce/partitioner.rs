//! Chooses a record's partition as the SQL send functions do (docs/sql.md#partitioning).

use store::Topic;

pub(super) fn choose(topic: &Topic, key: Option<&[u8]>) -> i32 {
    let Some(key) = key else { return rand::random_range(0..topic.partition_count) };
    let hash = match topic.configs.get("pgqueue.partitioner").map(String::as_str) {
        Some("murmur2") => murmur2::murmur2(key, murmur2::KAFKA_SEED) & 0x7fff_ffff,
        _ => crc32fast::hash(key),
    };
    (hash % topic.partition_count.unsigned_abs()) as i32
}

//! The partition of a key, as clients and the SQL send functions choose it (docs/sql.md#partitioning).

use store::Topic;

/// Follows the topic's `pgqueue.partitioner`.
pub(super) fn choose(topic: &Topic, key: Option<&[u8]>) -> i32 {
    key.map_or_else(|| rand::random_range(0..topic.partition_count), |key| topic.partition_of(key))
}

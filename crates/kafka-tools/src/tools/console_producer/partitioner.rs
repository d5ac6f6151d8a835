//! The partition of a record whose key is absent or ignored. librdkafka hashes the other records' keys.
//!
//! librdkafka has no round-robin partitioner, and its sticky partitioner switches by time instead of by size, which
//! would scatter lines that are typed one at a time.

use super::line_format::Record;
use crate::{client::Properties, error::Result};

/// Records without a key stay on one partition for this many bytes (KIP-794), which keeps short inputs in order.
const STICKY_BYTES: usize = 16_384;

pub(super) struct Partitioner {
    use_keys: bool,
    sticky_bytes: usize,
    /// The sticky partition, before reduction to the partition count.
    current: usize,
    bytes_on_current: usize,
}

impl Partitioner {
    pub(super) fn new(properties: &Properties) -> Result<Partitioner> {
        let (use_keys, sticky_bytes) = match properties.get("partitioner.class") {
            None | Some("org.apache.kafka.clients.producer.internals.DefaultPartitioner") => {
                (!properties.boolean("partitioner.ignore.keys", false)?, properties.number("batch.size", STICKY_BYTES)?)
            }
            Some("org.apache.kafka.clients.producer.RoundRobinPartitioner") => (false, 0),
            Some(_) => return Err(properties.unsupported("partitioner.class", "use RoundRobinPartitioner or none")),
        };
        Ok(Partitioner { use_keys, sticky_bytes, current: rand::random::<u16>().into(), bytes_on_current: 0 })
    }

    /// Returns `None` if the key determines the partition.
    pub(super) fn partition(&mut self, record: &Record, partition_count: usize) -> Option<i32> {
        if self.use_keys && record.key.is_some() {
            return None;
        }
        if self.bytes_on_current >= self.sticky_bytes {
            (self.current, self.bytes_on_current) = (self.current + 1, 0);
        }
        self.bytes_on_current += record.size();
        Some((self.current % partition_count.max(1)) as i32)
    }
}

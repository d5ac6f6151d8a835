//! The Java producer's choice of partition, so that a key maps to the same partition with either tool.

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

    pub(super) fn partition(&mut self, record: &Record, partition_count: usize) -> i32 {
        let choice = match &record.key {
            Some(key) if self.use_keys => (murmur2(key.as_bytes()) & 0x7fff_ffff) as usize,
            _ => {
                if self.bytes_on_current >= self.sticky_bytes {
                    (self.current, self.bytes_on_current) = (self.current + 1, 0);
                }
                self.bytes_on_current += record.size();
                self.current
            }
        };
        (choice % partition_count.max(1)) as i32
    }
}

/// 32-bit MurmurHash2 with Kafka's seed.
fn murmur2(data: &[u8]) -> u32 {
    const MULTIPLIER: u32 = 0x5bd1_e995;
    let (words, tail) = data.as_chunks::<4>();
    let mut hash = words.iter().fold(0x9747_b28c ^ data.len() as u32, |hash, word| {
        let word = u32::from_le_bytes(*word).wrapping_mul(MULTIPLIER);
        hash.wrapping_mul(MULTIPLIER) ^ (word ^ (word >> 24)).wrapping_mul(MULTIPLIER)
    });
    if !tail.is_empty() {
        hash = (hash ^ tail.iter().rfold(0, |word, byte| (word << 8) | u32::from(*byte))).wrapping_mul(MULTIPLIER);
    }
    hash = (hash ^ (hash >> 13)).wrapping_mul(MULTIPLIER);
    hash ^ (hash >> 15)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hashes_like_the_java_client() {
        let hashes = ["21", "abc", "foobar", "a-little-bit-long-string"].map(|key| murmur2(key.as_bytes()) as i32);
        assert_eq!(hashes, [-973_932_308, 479_470_107, -790_332_482, -985_981_536]);
    }
}

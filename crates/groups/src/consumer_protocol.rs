//! What consumers say in JoinGroup and SyncGroup (Kafka: `ConsumerProtocolSubscription.json` and
//! `ConsumerProtocolAssignment.json`). A classic group reads only the head, which is the same in every version. A
//! consumer group, which assigns partitions to its classic members, also needs the remaining fields.

use std::collections::{BTreeMap, BTreeSet};

use bytes::{Buf, BufMut, Bytes};

/// The protocol type of Kafka's consumers: the only one whose bytes are ever parsed.
pub(crate) const CONSUMER_PROTOCOL_TYPE: &str = "consumer";

/// The newest version of both messages. Later versions can only append fields.
const MAX_VERSION: i16 = 3;

const MAX_TOPIC_NAME_BYTES: usize = 255;

pub(crate) struct ClassicSubscription {
    pub(crate) topics: BTreeSet<String>,
    pub(crate) owned: Vec<(String, i32)>,
    pub(crate) rack_id: Option<String>,
}

#[derive(Default)]
pub(crate) struct ClassicAssignment {
    pub(crate) partitions: Vec<(String, i32)>,
    pub(crate) has_user_data: bool,
}

impl ClassicSubscription {
    /// Returns `None` if a field of the subscription's version is malformed.
    pub(crate) fn parse(metadata: &[u8]) -> Option<ClassicSubscription> {
        let version = { metadata }.try_get_i16().ok()?;
        let bytes = &mut { metadata };
        let topics = read_topics(bytes)?;
        skip_user_data(bytes)?;
        let owned = if version >= 1 { read_count(bytes).and_then(|n| read_partitions(bytes, n))? } else { Vec::new() };
        if version >= 2 {
            let _generation = bytes.try_get_i32().ok()?;
        }
        let has_rack = version >= 3 && { *bytes }.try_get_i16().ok()? > 0;
        let rack_id = if has_rack { Some(read_topic(bytes)?) } else { None };
        Some(ClassicSubscription { topics, owned, rack_id })
    }
}

impl ClassicAssignment {
    /// Returns `None` if the assignment is malformed. An empty one has no partitions.
    pub(crate) fn parse(mut bytes: &[u8]) -> Option<ClassicAssignment> {
        if bytes.is_empty() {
            return Some(ClassicAssignment::default());
        }
        let count = read_head(&mut bytes)?;
        let partitions = read_partitions(&mut bytes, count)?;
        Some(ClassicAssignment { partitions, has_user_data: skip_user_data(&mut bytes)? > 0 })
    }
}

/// Encodes an assignment in the version of the member's subscription.
pub(crate) fn encode_assignment(mut subscription: &[u8], partitions: &BTreeMap<&str, Vec<i32>>) -> Bytes {
    let mut bytes = Vec::new();
    bytes.put_i16(subscription.try_get_i16().unwrap_or(0).clamp(0, MAX_VERSION));
    bytes.put_i32(partitions.len() as i32);
    for (topic, indexes) in partitions {
        bytes.put_i16(topic.len() as i16);
        bytes.put_slice(topic.as_bytes());
        bytes.put_i32(indexes.len() as i32);
        indexes.iter().for_each(|index| bytes.put_i32(*index));
    }
    // No user data.
    bytes.put_i32(-1);
    bytes.into()
}

/// The topics of a subscription blob of protocol type `consumer`; `None` when it cannot be parsed.
pub(crate) fn subscribed_topics(metadata: &Bytes) -> Option<BTreeSet<String>> {
    read_topics(&mut &metadata[..])
}

/// The partitions of an assignment blob of protocol type `consumer`, none if it is empty; `None` when it cannot be
/// parsed.
pub(crate) fn assigned_partitions(assignment: &[u8]) -> Option<Vec<(String, i32)>> {
    let mut bytes = assignment;
    if bytes.is_empty() {
        return Some(Vec::new());
    }
    let count = read_head(&mut bytes)?;
    read_partitions(&mut bytes, count)
}

fn read_topics(bytes: &mut &[u8]) -> Option<BTreeSet<String>> {
    let count = read_head(bytes)?;
    let mut topics = BTreeSet::new();
    for _ in 0..count {
        topics.insert(read_topic(bytes)?);
    }
    Some(topics)
}

fn read_partitions(bytes: &mut &[u8], topic_count: usize) -> Option<Vec<(String, i32)>> {
    let mut partitions = Vec::new();
    for _ in 0..topic_count {
        let topic = read_topic(bytes)?;
        for _ in 0..read_count(bytes)? {
            let index = bytes.try_get_i32().ok()?;
            // No topic has such a name, and a copy for each partition would use far more memory than the request.
            if topic.len() <= MAX_TOPIC_NAME_BYTES {
                partitions.push((topic.clone(), index));
            }
        }
    }
    Some(partitions)
}

/// Returns the length of the user data, which is 0 if it is null.
fn skip_user_data(bytes: &mut &[u8]) -> Option<usize> {
    let length = usize::try_from(bytes.try_get_i32().ok()?).unwrap_or(0);
    *bytes = bytes.get(length..)?;
    Some(length)
}

/// A version (≥ 0) and the number of topics.
fn read_head(bytes: &mut &[u8]) -> Option<usize> {
    if bytes.try_get_i16().ok()? < 0 {
        return None;
    }
    read_count(bytes)
}

fn read_count(bytes: &mut &[u8]) -> Option<usize> {
    usize::try_from(bytes.try_get_i32().ok()?).ok()
}

fn read_topic(bytes: &mut &[u8]) -> Option<String> {
    let len = usize::try_from(bytes.try_get_i16().ok()?).ok()?;
    let topic = std::str::from_utf8(bytes.get(..len)?).ok()?.to_owned();
    bytes.advance(len);
    Some(topic)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn topics(bytes: &'static [u8]) -> Option<Vec<String>> {
        subscribed_topics(&Bytes::from_static(bytes)).map(|topics| topics.into_iter().collect())
    }

    #[test]
    fn every_version_begins_with_version_and_topics() {
        assert_eq!(topics(b"\0\0\0\0\0\x02\0\x01b\0\x02aa\xff\xff\xff\xff"), Some(vec!["aa".into(), "b".into()]));
        assert_eq!(topics(b"\0\x03\0\0\0\x01\0\x01t\0\0\0\0future"), Some(vec!["t".into()]));
        assert_eq!(topics(b"\0\x01\0\0\0\0"), Some(vec![]));
    }

    #[test]
    fn what_is_cut_off_or_negative_is_no_subscription() {
        let whole = b"\0\0\0\0\0\x02\0\x01b\0\x02aa";
        for len in 0..whole.len() {
            assert_eq!(subscribed_topics(&Bytes::copy_from_slice(&whole[..len])), None, "{len} bytes");
        }
        assert_eq!(topics(b"\xff\xff\0\0\0\0"), None);
        assert_eq!(topics(b"\0\0\xff\xff\xff\xff"), None);
        assert_eq!(topics(b"\0\0\x7f\xff\xff\xff\0\0"), None, "a claimed length allocates nothing");
        assert_eq!(topics(b"\0\0\0\0\0\x01\xff\xff"), None);
        assert_eq!(topics(b"\0\0\0\0\0\x01\0\x01\xff"), None, "not UTF-8");
    }

    #[test]
    fn topics_and_partitions_are_read_and_nothing_else_is() {
        let whole = b"\0\x01\0\0\0\x01\0\x01t\0\0\0\x02\0\0\0\0\0\0\0\x03\xff\xff\xff\xff";
        assert_eq!(assigned_partitions(whole), Some(vec![("t".to_owned(), 0), ("t".to_owned(), 3)]));
        assert_eq!(assigned_partitions(b""), Some(vec![]));
        for len in 1..whole.len() - 4 {
            assert_eq!(assigned_partitions(&whole[..len]), None, "{len} bytes");
        }
        assert_eq!(assigned_partitions(b"\0\0\x7f\xff\xff\xff"), None, "a claimed length allocates nothing");
        assert_eq!(assigned_partitions(b"\xff\xff\0\0\0\0"), None);
    }
}

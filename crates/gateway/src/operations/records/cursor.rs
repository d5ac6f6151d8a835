//! The position of a record query as text, so that no gateway keeps state between its requests.

use std::collections::HashMap;

use store::{Offset, ScanRange, Topic};

use crate::error::Refusal;

pub(super) fn encode(topic: &Topic, ranges: &[ScanRange]) -> String {
    let ranges = ranges.iter().map(|range| format!(",{}:{}:{}", range.partition, range.from.get(), range.until.get()));
    std::iter::once(topic.topic_id.simple().to_string()).chain(ranges).collect()
}

/// The ranges by partition. A client can write any numbers, so the caller must limit them to the log.
pub(super) fn decode(topic: &Topic, text: &str) -> Result<HashMap<i32, ScanRange>, Refusal> {
    let mut parts = text.split(',');
    if parts.next() != Some(&topic.topic_id.simple().to_string()) {
        return Err(Refusal::invalid_request(
            "the cursor belongs to another topic, or the topic was recreated; restart the query",
        ));
    }
    let range = |part: &str| {
        let mut numbers = part.splitn(3, ':');
        let partition = numbers.next()?.parse().ok()?;
        let mut offset = || numbers.next()?.parse().ok().map(Offset::new);
        Some((partition, ScanRange { partition, from: offset()?, until: offset()? }))
    };
    parts.map(range).collect::<Option<_>>().ok_or_else(|| Refusal::invalid_request("the cursor is malformed"))
}

//! The range assignor, which produces the same result as Kafka's `RangeAssignor`.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::Subscriber;
use crate::partition::Partition;

pub(super) fn assign(subscribers: &[Subscriber<'_>]) -> Vec<BTreeSet<Partition>> {
    // Static members sort first and by instance ID, so that they keep their ranges across restarts.
    let mut order: Vec<(usize, &Subscriber<'_>)> = subscribers.iter().enumerate().collect();
    order.sort_by_cached_key(|(_, member)| {
        let as_in_java: Vec<u16> = member.instance_id.unwrap_or(member.member_id).encode_utf16().collect();
        (member.instance_id.is_none(), as_in_java)
    });
    let mut topics: BTreeMap<(Uuid, i32), Vec<usize>> = BTreeMap::new();
    for (member, subscriber) in order {
        for (topic_id, count) in subscriber.topics {
            topics.entry((*topic_id, *count)).or_default().push(member);
        }
    }
    let mut targets = vec![BTreeSet::new(); subscribers.len()];
    for ((topic_id, count), members) in topics {
        let mut remaining = (0..count).map(|index| Partition { topic_id, index });
        for (position, member) in members.iter().enumerate() {
            let share = remaining.len().div_ceil(members.len() - position);
            targets[*member].extend(remaining.by_ref().take(share));
        }
    }
    targets
}

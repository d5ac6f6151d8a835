//! Selects the leader and the replicas of a partition, and the coordinator of a transactional ID (storage.md D12).

use std::collections::BTreeSet;

use kafka_protocol::messages::BrokerId;
use store::{Leadership, Node, Topic};

pub(crate) fn leader(leadership: &Leadership, topic: &Topic, partition: i32) -> BrokerId {
    leader_node(leadership, topic, partition).map_or(BrokerId(-1), |node| BrokerId(node.node_id))
}

/// The leader, and one node from each other rack (KIP-392).
pub(crate) fn replicas(leadership: &Leadership, topic: &Topic, partition: i32) -> Vec<BrokerId> {
    let Some(leader) = leader_node(leadership, topic, partition) else { return vec![BrokerId(-1)] };
    let racks: BTreeSet<&str> = leadership.leaders.iter().filter_map(|node| node.rack.as_deref()).collect();
    let others = racks.into_iter().filter(|rack| Some(*rack) != leader.rack.as_deref());
    let others = others.filter_map(|rack| follower_in(leadership, rack, topic, partition));
    std::iter::once(leader).chain(others).map(|node| BrokerId(node.node_id)).collect()
}

/// The one from which consumers in a rack read; `None`: there is no gateway.
pub(crate) fn replica_in<'l>(
    leadership: &'l Leadership,
    rack: &str,
    topic: &Topic,
    partition: i32,
) -> Option<&'l Node> {
    let leader = leader_node(leadership, topic, partition).filter(|node| node.rack.as_deref() == Some(rack));
    leader.or_else(|| follower_in(leadership, rack, topic, partition))
}

/// The gateway that lists a transactional ID, and that clients are sent to. Every gateway can serve the ID.
pub(crate) fn transaction_coordinator<'l>(leadership: &'l Leadership, transactional_id: &str) -> Option<&'l Node> {
    leadership.leaders.iter().max_by_key(|node| hash(node.node_id, transactional_id.bytes()))
}

/// Deals the partitions to the slots in turn, in an order that depends on the topic. The running gateways then take turns
/// with the partitions of the vacant slots, starting with those that have fewer partitions.
fn leader_node<'l>(leadership: &'l Leadership, topic: &Topic, partition: i32) -> Option<&'l Node> {
    let mut order: Vec<_> = (0..).zip(&leadership.slots).collect();
    order.sort_unstable_by_key(|(slot, _)| hash(*slot, topic.topic_id.into_bytes()));
    let node = |id: &i32| leadership.leaders.iter().find(|node| node.node_id == *id);
    let slots: Vec<Option<&Node>> = order.into_iter().map(|(_, id)| node(id)).collect();
    let partition = usize::try_from(partition).ok()?;
    if let Some(node) = slots[partition.checked_rem(slots.len())?] {
        return Some(node);
    }
    let running = |first: usize| slots[..first].iter().flatten().count();
    let dealt = |partitions: usize| partitions / slots.len() * running(slots.len()) + running(partitions % slots.len());
    let turn = dealt(usize::try_from(topic.partition_count).ok()?) + partition - dealt(partition);
    slots.iter().flatten().nth(turn.checked_rem(running(slots.len()))?).copied()
}

fn follower_in<'l>(leadership: &'l Leadership, rack: &str, topic: &Topic, partition: i32) -> Option<&'l Node> {
    let nodes = leadership.leaders.iter().filter(|node| node.rack.as_deref() == Some(rack));
    nodes.max_by_key(|node| hash(node.node_id, topic.topic_id.into_bytes().into_iter().chain(partition.to_be_bytes())))
}

/// FNV-1a, and the finisher of MurmurHash3 so that the last bytes count as much as the first.
fn hash(number: i32, bytes: impl IntoIterator<Item = u8>) -> u64 {
    let bytes = number.to_be_bytes().into_iter().chain(bytes);
    let mut hash = bytes
        .fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3));
    hash = (hash ^ (hash >> 33)).wrapping_mul(0xff51_afd7_ed55_8ccd);
    hash = (hash ^ (hash >> 33)).wrapping_mul(0xc4ce_b9fe_1a85_ec53);
    hash ^ (hash >> 33)
}

#[cfg(test)]
mod tests {
    use store::OffsetsTopic;
    use uuid::Uuid;

    use super::*;

    fn leaders(slots: i32, running: u32, topic: &Topic) -> Vec<i32> {
        let node = |node_id| Node {
            node_id,
            host: String::new(),
            port: 1,
            listeners: Default::default(),
            rack: None,
            instance: Uuid::nil(),
            version: None,
        };
        let leaders = (0..slots).filter(|id| running & (1 << id) != 0).map(node).collect();
        let leadership = Leadership { epoch: 0, leaders, slots: (0..slots).collect() };
        (0..topic.partition_count).map(|partition| leader(&leadership, topic, partition).0).collect()
    }

    #[test]
    fn leaders_are_balanced_and_running_gateways_keep_their_partitions() {
        for (slots, partition_count) in (1..=6).flat_map(|slots| (1..=20).map(move |partitions| (slots, partitions))) {
            let topic = Topic { partition_count, topic_id: Uuid::new_v4(), ..(*OffsetsTopic::topic()).clone() };
            let preferred = leaders(slots, u32::MAX, &topic);
            for running in 1..1_u32 << slots {
                let (found, runs) = (leaders(slots, running, &topic), |id: &i32| running & (1 << id) != 0);
                let counts: BTreeSet<_> =
                    (0..slots).filter(runs).map(|id| found.iter().filter(|leader| **leader == id).count()).collect();
                assert!(counts.last().unwrap() - counts.first().unwrap() <= 1, "{running:b}: {found:?}");
                assert!(
                    found.iter().zip(&preferred).all(|(now, before)| runs(now) && (now == before || !runs(before)))
                );
            }
        }
    }
}

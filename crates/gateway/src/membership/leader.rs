//! Which gateway leads a partition, and which are told as its replicas.

use std::collections::BTreeSet;

use kafka_protocol::messages::BrokerId;
use store::{Leadership, Node, Topic};

/// The node whose hash with the partition is highest: when one comes or goes, only its own partitions
/// move.
pub(crate) fn leader(leadership: &Leadership, topic: &Topic, partition: i32) -> BrokerId {
    highest(leadership.leaders.iter(), topic, partition).map_or(BrokerId(-1), |node| BrokerId(node.node_id))
}

/// The leader, and from each other rack the node that would lead if there were no others (KIP-392).
pub(crate) fn replicas(leadership: &Leadership, topic: &Topic, partition: i32) -> Vec<BrokerId> {
    let nodes = &leadership.leaders;
    let Some(leader) = highest(nodes.iter(), topic, partition) else { return vec![BrokerId(-1)] };
    let racks: BTreeSet<&str> = nodes.iter().filter_map(|node| node.rack.as_deref()).collect();
    let others = racks.into_iter().filter(|rack| Some(*rack) != leader.rack.as_deref());
    let others = others.filter_map(|rack| replica_in(leadership, rack, topic, partition));
    std::iter::once(leader).chain(others).map(|node| BrokerId(node.node_id)).collect()
}

/// The one from which consumers in a rack read; `None`: there is no gateway.
pub(crate) fn replica_in<'l>(
    leadership: &'l Leadership,
    rack: &str,
    topic: &Topic,
    partition: i32,
) -> Option<&'l Node> {
    highest(leadership.leaders.iter().filter(|node| node.rack.as_deref() == Some(rack)), topic, partition)
}

fn highest<'n>(nodes: impl Iterator<Item = &'n Node>, topic: &Topic, partition: i32) -> Option<&'n Node> {
    nodes.max_by_key(|node| {
        let bytes = node.node_id.to_be_bytes().into_iter().chain(topic.topic_id.into_bytes());
        // FNV-1a, and the finisher of MurmurHash3 so that the last bytes count as much as the first.
        let mut hash = bytes
            .chain(partition.to_be_bytes())
            .fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3));
        hash = (hash ^ (hash >> 33)).wrapping_mul(0xff51_afd7_ed55_8ccd);
        hash = (hash ^ (hash >> 33)).wrapping_mul(0xc4ce_b9fe_1a85_ec53);
        hash ^ (hash >> 33)
    })
}

//! The assignor of share groups, which can give a partition to several members (KIP-932).
//!
//! Every member gets every partition of its topics, so an idle member finds records wherever they are. In a wide topic,
//! each member gets a window of consecutive partitions instead, which bounds the size of assignments and share sessions.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::Subscriber;
use crate::partition::Partition;

pub(crate) const NAME: &str = "simple";

/// The minimum number of partitions of a topic that a member gets, if the topic has that many.
const MIN_WINDOW: usize = 64;
/// The minimum number of members that get a partition, if its topic has that many subscribers.
const MIN_READERS: usize = 4;

/// Returns the new target of each subscriber, in the same order. It does not depend on the previous targets.
pub(crate) fn assign(subscribers: &[Subscriber<'_>]) -> Vec<BTreeSet<Partition>> {
    let mut topics: BTreeMap<(Uuid, i32), Vec<usize>> = BTreeMap::new();
    for (member, subscriber) in subscribers.iter().enumerate() {
        for (&topic_id, &partition_count) in subscriber.topics {
            topics.entry((topic_id, partition_count)).or_default().push(member);
        }
    }
    let mut targets = vec![BTreeSet::new(); subscribers.len()];
    for ((topic_id, partition_count), members) in topics {
        let partitions = partition_count as usize;
        let width = (MIN_READERS * partitions).div_ceil(members.len()).max(MIN_WINDOW).min(partitions);
        for (position, &member) in members.iter().enumerate() {
            let first = position * partitions / members.len();
            let window = (first..first + width).map(|index| Partition { topic_id, index: (index % partitions) as i32 });
            targets[member].extend(window);
        }
    }
    targets
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::topics::TopicSet;

    type Targets = Vec<BTreeSet<Partition>>;

    fn topics(partition_counts: &[(u128, i32)]) -> TopicSet {
        partition_counts.iter().map(|(id, count)| (Uuid::from_u128(*id), *count)).collect()
    }

    fn reassign(subscriptions: &[&TopicSet], previous: &[BTreeSet<Partition>]) -> Targets {
        let none = BTreeSet::new();
        let subscribers = subscriptions.iter().enumerate().map(|(index, topics)| Subscriber {
            member_id: "",
            instance_id: None,
            topics,
            target: previous.get(index).unwrap_or(&none),
        });
        assign(&subscribers.collect::<Vec<_>>())
    }

    #[test]
    fn covers_every_member_and_partition_as_the_group_grows_and_shrinks() {
        for partitions in [1, 4, 64, 65, 100, 257, 4_096] {
            let subscription = topics(&[(1, partitions)]);
            let (partitions, mut targets) = (partitions as usize, Targets::new());
            for members in [1, 2, 3, 4, 5, 7, 63, 300, 17, 2] {
                targets = reassign(&vec![&subscription; members], &targets);
                let mut readers = vec![0; partitions];
                targets.iter().flatten().for_each(|partition| readers[partition.index as usize] += 1);
                let (fewest, most) = (*readers.iter().min().unwrap(), *readers.iter().max().unwrap());
                assert!(fewest >= members.min(4) && most - fewest <= 1, "{members} members: {readers:?}");
                let sizes = partitions.min(64)..=(4 * partitions / members + 1).max(64);
                assert!(targets.iter().all(|target| sizes.contains(&target.len())), "{members}, {partitions}");
                assert_eq!(reassign(&vec![&subscription; members], &targets), targets);
            }
        }
    }

    #[test]
    fn a_joining_member_takes_no_partition_from_the_others() {
        let subscription = topics(&[(1, 12), (2, 64)]);
        let before = reassign(&[&subscription; 9], &[]);
        assert_eq!(before[0].len(), 76);
        assert_eq!(reassign(&[&subscription; 10], &before), vec![before[0].clone(); 10]);
    }

    #[test]
    fn different_subscriptions_are_assigned_by_topic() {
        let (both, second, unknown) = (topics(&[(1, 2), (2, 1)]), topics(&[(2, 1)]), topics(&[]));
        let targets = reassign(&[&both, &second, &unknown], &[]);
        assert_eq!(targets.iter().map(BTreeSet::len).collect::<Vec<_>>(), [3, 1, 0]);
        assert_eq!(targets[1].first().unwrap().topic_id, Uuid::from_u128(2));
    }
}

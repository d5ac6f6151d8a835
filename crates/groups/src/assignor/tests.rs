use std::collections::BTreeSet;

use proptest::{collection::vec, prelude::*};
use uuid::Uuid;

use super::{Assignor, Subscriber};
use crate::{partition::Partition, topics::TopicSet};

type Target = BTreeSet<Partition>;

/// The topics whose bits are set in `mask`.
fn topics(counts: &[i32], mask: u8) -> TopicSet {
    let subscribed = counts.iter().enumerate().filter(|(topic, _)| mask >> topic & 1 == 1);
    subscribed.map(|(topic, count)| (Uuid::from_u128(topic as u128), *count)).collect()
}

fn assign(assignor: Assignor, subscriptions: &[TopicSet], previous: &[Target]) -> Vec<Target> {
    let none = Target::new();
    let ids: Vec<String> = (0..subscriptions.len()).map(|member| format!("{member:03}")).collect();
    let subscriber = |(member, topics)| {
        let (member_id, target): (&String, _) = (&ids[member], previous.get(member).unwrap_or(&none));
        Subscriber { member_id, instance_id: None, topics, target }
    };
    assignor.assign(&subscriptions.iter().enumerate().map(subscriber).collect::<Vec<_>>())
}

fn assert_each_partition_has_one_subscriber(subscriptions: &[TopicSet], targets: &[Target]) {
    let of_topic = |(&topic_id, &count)| (0..count).map(move |index| Partition { topic_id, index });
    let expected: Target = subscriptions.iter().flatten().flat_map(of_topic).collect();
    let mut assigned: Vec<Partition> = targets.iter().flatten().copied().collect();
    assigned.sort();
    assert_eq!(assigned, Vec::from_iter(expected));
    for (topics, target) in subscriptions.iter().zip(targets) {
        assert!(target.iter().all(|partition| topics.contains_key(&partition.topic_id)));
    }
}

proptest! {
    #[test]
    fn any_change_of_subscriptions_gives_a_complete_and_balanced_assignment(
        counts in vec(1..20, 5), before in vec(0..32u8, 0..9), after in vec(0..32u8, 0..9),
    ) {
        let [before, after] = [before, after].map(|masks| Vec::from_iter(masks.iter().map(|m| topics(&counts, *m))));
        assert_each_partition_has_one_subscriber(&after, &assign(Assignor::Range, &after, &[]));
        let targets = assign(Assignor::Uniform, &after, &assign(Assignor::Range, &before, &[]));
        assert_each_partition_has_one_subscriber(&after, &targets);
        for (target, (topics, other)) in targets.iter().flat_map(|t| after.iter().zip(&targets).map(move |o| (t, o))) {
            let could_move = target.iter().any(|partition| topics.contains_key(&partition.topic_id));
            prop_assert!(!could_move || target.len() <= other.len() + 1);
        }
        prop_assert_eq!(assign(Assignor::Uniform, &after, &targets), targets);
    }

    #[test]
    fn a_join_or_leave_moves_only_the_partitions_of_that_member(counts in vec(1..40, 3), members in 1..12usize) {
        let subscriptions = vec![topics(&counts, 7); members + 1];
        let before = assign(Assignor::Uniform, &subscriptions[1..], &[]);
        let joined = assign(Assignor::Uniform, &subscriptions, &before);
        prop_assert!(joined.iter().zip(&before).all(|(new, old)| new.is_subset(old)));
        prop_assert_eq!(joined[members].len(), counts.iter().sum::<i32>() as usize / (members + 1));
        let left = assign(Assignor::Uniform, &subscriptions[1..], &joined[1..]);
        prop_assert!(left.iter().zip(&joined[1..]).all(|(new, old)| new.is_superset(old)));
    }
}

#[test]
fn ranges_are_co_partitioned_and_static_members_come_first() {
    let (topics, target) = (topics(&[5, 5], 3), Target::new());
    let members = [("a", None), ("b", Some("y")), ("c", Some("x"))];
    let subscribers =
        members.map(|(member_id, instance_id)| Subscriber { member_id, instance_id, topics: &topics, target: &target });
    let ranges: Vec<Vec<Vec<i32>>> =
        Assignor::Range.assign(&subscribers).iter().map(|it| Partition::by_topic(it).into_values().collect()).collect();
    assert_eq!(ranges, [vec![vec![4]; 2], vec![vec![2, 3]; 2], vec![vec![0, 1]; 2]]);
}

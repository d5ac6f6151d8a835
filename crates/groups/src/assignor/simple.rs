//! The assignor of share groups, which can give a partition to several members (KIP-932).
//!
//! With `m` members and `p` partitions, each partition gets `ceil(m / p)` members, and each member gets at least one
//! partition. If the members' subscriptions differ, that applies to each topic separately.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, VecDeque},
};

use super::Subscriber;
use crate::{partition::Partition, topics::TopicSet};

pub(crate) const NAME: &str = "simple";

/// Returns the new target of each subscriber, in the same order.
pub(crate) fn assign(subscribers: &[Subscriber<'_>]) -> Vec<BTreeSet<Partition>> {
    let Some(first) = subscribers.first() else { return Vec::new() };
    if subscribers.iter().all(|subscriber| subscriber.topics == first.topics) {
        return spread(first.topics, &Vec::from_iter(subscribers));
    }
    let topics: TopicSet = subscribers.iter().flat_map(|subscriber| subscriber.topics.clone()).collect();
    let mut targets = vec![BTreeSet::new(); subscribers.len()];
    for topic in topics {
        let (of_topic, topic_targets): (Vec<_>, Vec<_>) =
            subscribers.iter().zip(&mut targets).filter(|(it, _)| it.topics.contains_key(&topic.0)).unzip();
        for (target, partitions) in topic_targets.into_iter().zip(spread(&TopicSet::from([topic]), &of_topic)) {
            target.extend(partitions);
        }
    }
    targets
}

/// Assigns the partitions of topics to which all of the members subscribe.
fn spread(topics: &TopicSet, members: &[&Subscriber<'_>]) -> Vec<BTreeSet<Partition>> {
    let partitions = topics.iter().flat_map(|(&topic_id, &n)| (0..n).map(move |index| Partition { topic_id, index }));
    let mut member_counts: BTreeMap<Partition, usize> = partitions.map(|partition| (partition, 0)).collect();
    let mut targets = vec![BTreeSet::new(); members.len()];
    if member_counts.is_empty() {
        return targets;
    }
    let sharing = members.len().div_ceil(member_counts.len());
    let previous: Vec<Vec<Partition>> = members
        .iter()
        .map(|member| member.target.iter().copied().filter(|it| member_counts.contains_key(it)).collect())
        .collect();
    let quotas = quotas(&previous, sharing * member_counts.len());

    for ((target, previous), quota) in targets.iter_mut().zip(&previous).zip(&quotas) {
        for &partition in previous {
            if let Some(count) = member_counts.get_mut(&partition).filter(|it| **it < sharing && target.len() < *quota)
            {
                *count += 1;
                target.insert(partition);
            }
        }
    }

    // One entry for each member that a partition lacks, starting with the partitions that have the fewest.
    let lacking = |level| member_counts.iter().filter(move |(_, count)| **count <= level).map(|(it, _)| *it);
    let mut vacancies: VecDeque<Partition> = (0..sharing).flat_map(lacking).collect();
    // Dealing in rounds spreads each topic over the members, and serves members without a partition first.
    for round in 0..quotas.iter().copied().max().unwrap_or(0) {
        for (target, _) in targets.iter_mut().zip(&quotas).filter(|(it, quota)| it.len() == round && round < **quota) {
            let vacancy = vacancies.iter().position(|partition| !target.contains(partition));
            target.extend(vacancy.and_then(|position| vacancies.remove(position)));
        }
    }
    for vacancy in vacancies {
        let member = targets.iter().zip(&quotas).position(|(target, quota)| target.len() < *quota);
        member.into_iter().for_each(|member| exchange(&mut targets, &previous, member, vacancy));
    }
    targets
}

/// Fills a vacancy of a partition that `member` already has. Another member takes it, and gives `member` one of its own
/// partitions, preferably one that it did not have before.
fn exchange(targets: &mut [BTreeSet<Partition>], previous: &[Vec<Partition>], member: usize, vacancy: Partition) {
    let others = targets.iter().enumerate().filter(|(_, target)| !target.contains(&vacancy));
    let offers = others.flat_map(|(other, target)| target.difference(&targets[member]).map(move |it| (other, *it)));
    if let Some((other, partition)) = offers.min_by_key(|(other, partition)| previous[*other].contains(partition)) {
        targets[other].remove(&partition);
        targets[other].insert(vacancy);
        targets[member].insert(partition);
    }
}

/// Divides `total` evenly. The remainder goes to the members that had the most partitions, so that they keep them.
fn quotas(previous: &[Vec<Partition>], total: usize) -> Vec<usize> {
    let mut order: Vec<usize> = (0..previous.len()).collect();
    order.sort_by_key(|member| Reverse(previous[*member].len()));
    let mut quotas = vec![total / previous.len(); previous.len()];
    order.into_iter().take(total % previous.len()).for_each(|member| quotas[member] += 1);
    quotas
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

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
        for partitions in 1..=9 {
            let subscription = topics(&[(1, partitions / 2), (2, partitions - partitions / 2)]);
            let mut targets = Targets::new();
            for members in (1..=20_usize).chain((1..20).rev().step_by(3)).chain([17, 2]) {
                targets.reverse();
                targets = reassign(&vec![&subscription; members], &targets);
                let mut counts: BTreeMap<Partition, usize> = BTreeMap::new();
                targets.iter().flatten().for_each(|partition| *counts.entry(*partition).or_default() += 1);
                let sizes: BTreeSet<usize> = targets.iter().map(BTreeSet::len).collect();
                let (smallest, largest) = (sizes.first().unwrap(), sizes.last().unwrap());
                assert!(*smallest >= 1 && largest - smallest <= 1, "{targets:?}");
                assert_eq!(counts.len(), partitions as usize, "{targets:?}");
                assert!(counts.values().all(|count| *count == members.div_ceil(counts.len())), "{targets:?}");
                assert_eq!(reassign(&vec![&subscription; members], &targets), targets);
            }
        }
    }

    #[test]
    fn a_joining_member_moves_only_its_own_share() {
        let subscription = topics(&[(1, 12)]);
        let before = reassign(&[&subscription; 3], &[]);
        let after = reassign(&[&subscription; 4], &before);
        assert!(before.iter().zip(&after).all(|(before, after)| after.is_subset(before) && after.len() == 3));
    }

    #[test]
    fn different_subscriptions_are_assigned_by_topic() {
        let (both, second, unknown) = (topics(&[(1, 2), (2, 1)]), topics(&[(2, 1)]), topics(&[]));
        let targets = reassign(&[&both, &second, &unknown], &[]);
        assert_eq!(targets.iter().map(BTreeSet::len).collect::<Vec<_>>(), [3, 1, 0]);
        assert_eq!(targets[1].first().unwrap().topic_id, Uuid::from_u128(2));
    }
}

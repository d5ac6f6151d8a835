//! The uniform assignor.
//!
//! Topics with the same subscribers form a pool. Members keep their previous partitions, unassigned partitions go to
//! the least loaded subscriber, and partitions then move within each pool from the most to the least loaded member
//! until no move improves the balance. If all members have the same subscription there is one pool: their partition
//! counts differ by at most one, and the number of moves is minimal.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use uuid::Uuid;

use super::Subscriber;
use crate::partition::Partition;

/// Bounds the work for long chains of overlapping subscriptions. The assignment is valid after every pass.
const MAX_PASSES: usize = 100;

struct Pool {
    /// The partitions that each subscriber holds. The last one is the first to move.
    holdings: BTreeMap<usize, Vec<Partition>>,
    unassigned: Vec<Partition>,
}

pub(super) fn assign(subscribers: &[Subscriber<'_>]) -> Vec<BTreeSet<Partition>> {
    let mut pools = pools(subscribers);
    let mut loads = vec![0; subscribers.len()];
    for (member, partitions) in pools.iter().flat_map(|pool| &pool.holdings) {
        loads[*member] += partitions.len();
    }
    // Pools with few subscribers have the least choice.
    pools.sort_by_key(|pool| pool.holdings.len());
    for pool in &mut pools {
        pool.distribute(&mut loads);
    }
    for _ in 0..MAX_PASSES {
        if pools.iter_mut().map(|pool| pool.balance(&mut loads)).sum::<usize>() == 0 {
            break;
        }
    }
    let mut targets = vec![BTreeSet::new(); subscribers.len()];
    for (member, partitions) in pools.into_iter().flat_map(|pool| pool.holdings) {
        targets[member].extend(partitions);
    }
    targets
}

/// Builds the pools, with the part of the previous assignment that is still valid.
fn pools(subscribers: &[Subscriber<'_>]) -> Vec<Pool> {
    let mut members_by_topic: BTreeMap<(Uuid, i32), Vec<usize>> = BTreeMap::new();
    for (member, subscriber) in subscribers.iter().enumerate() {
        for (topic_id, count) in subscriber.topics {
            members_by_topic.entry((*topic_id, *count)).or_default().push(member);
        }
    }
    let mut pools = Vec::new();
    let mut pool_by_members = HashMap::new();
    let mut pool_by_topic = HashMap::new();
    for ((topic_id, _), members) in &members_by_topic {
        let pool = *pool_by_members.entry(members).or_insert_with(|| {
            let holdings = members.iter().map(|member| (*member, Vec::new())).collect();
            pools.push(Pool { holdings, unassigned: Vec::new() });
            pools.len() - 1
        });
        pool_by_topic.insert(*topic_id, pool);
    }
    let mut kept = HashSet::new();
    for (member, subscriber) in subscribers.iter().enumerate() {
        let exists = |it: &Partition| subscriber.topics.get(&it.topic_id).is_some_and(|n| (0..*n).contains(&it.index));
        let mut previous: Vec<Partition> = subscriber
            .target
            .iter()
            .copied()
            .filter(|partition| exists(partition) && kept.insert(*partition))
            .collect();
        // Giving up the highest indexes first takes partitions from all topics evenly.
        previous.sort_by_key(|partition| partition.index);
        for partition in previous {
            pools[pool_by_topic[&partition.topic_id]].holdings.entry(member).or_default().push(partition);
        }
    }
    for (topic_id, count) in members_by_topic.keys().copied() {
        let all = (0..count).map(|index| Partition { topic_id, index });
        pools[pool_by_topic[&topic_id]].unassigned.extend(all.filter(|partition| !kept.contains(partition)));
    }
    pools
}

impl Pool {
    fn distribute(&mut self, loads: &mut [usize]) {
        let mut by_load = self.by_load(loads);
        for partition in self.unassigned.drain(..) {
            let Some((_, member)) = by_load.pop_first() else { return };
            self.holdings.entry(member).or_default().push(partition);
            loads[member] += 1;
            by_load.insert((loads[member], member));
        }
    }

    /// Returns the number of partitions moved.
    fn balance(&mut self, loads: &mut [usize]) -> usize {
        let mut by_load = self.by_load(loads);
        let mut moves = 0;
        while let (Some(&(least, to)), Some(&(most, from))) = (by_load.first(), by_load.last()) {
            if most <= least + 1 {
                break;
            }
            by_load.pop_last();
            // A member whose load comes from other pools has nothing to give here.
            let Some(partition) = self.holdings.get_mut(&from).and_then(Vec::pop) else { continue };
            self.holdings.entry(to).or_default().push(partition);
            by_load.pop_first();
            (loads[from], loads[to]) = (most - 1, least + 1);
            by_load.extend([(most - 1, from), (least + 1, to)]);
            moves += 1;
        }
        moves
    }

    fn by_load(&self, loads: &[usize]) -> BTreeSet<(usize, usize)> {
        self.holdings.keys().map(|member| (loads[*member], *member)).collect()
    }
}

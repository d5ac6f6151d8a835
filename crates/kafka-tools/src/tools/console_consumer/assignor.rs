//! The partition assignment that the group leader computes.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    client::{Properties, metadata::TopicPartition},
    error::Result,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Assignor {
    Range,
    RoundRobin,
}

impl Assignor {
    /// The supported entries of `partition.assignment.strategy`, in order of preference.
    pub(super) fn configured(properties: &Properties) -> Result<Vec<Assignor>> {
        const KEY: &str = "partition.assignment.strategy";
        let Some(classes) = properties.get(KEY) else { return Ok(vec![Assignor::Range]) };
        let assignor = |class: &str| match class.trim().strip_prefix("org.apache.kafka.clients.consumer.")? {
            "RangeAssignor" => Some(Assignor::Range),
            "RoundRobinAssignor" => Some(Assignor::RoundRobin),
            _ => None,
        };
        let assignors: Vec<_> = classes.split(',').filter_map(assignor).collect();
        if assignors.is_empty() {
            return Err(properties.unsupported(KEY, "include RangeAssignor or RoundRobinAssignor"));
        }
        Ok(assignors)
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Assignor::Range => "range",
            Assignor::RoundRobin => "roundrobin",
        }
    }

    /// Returns the partitions of each member, in the order of `subscriptions`.
    pub(super) fn assign(
        self,
        subscriptions: &[BTreeSet<String>],
        partition_counts: &BTreeMap<String, usize>,
    ) -> Vec<Vec<TopicPartition>> {
        let mut assignments = vec![Vec::new(); subscriptions.len()];
        let mut next_member = 0;
        for (topic, &count) in partition_counts {
            let members: Vec<_> = (0..subscriptions.len()).filter(|m| subscriptions[*m].contains(topic)).collect();
            let Some(&first) = members.first() else { continue };
            let share = |rank| count / members.len() + usize::from(rank < count % members.len());
            let ranges =
                members.iter().enumerate().flat_map(|(rank, member)| std::iter::repeat_n(*member, share(rank)));
            for (partition, range_owner) in (0..).zip(ranges) {
                let owner = match self {
                    Assignor::Range => range_owner,
                    Assignor::RoundRobin => members.iter().copied().find(|m| *m >= next_member).unwrap_or(first),
                };
                next_member = owner + 1;
                assignments[owner].push(TopicPartition::new(topic, partition));
            }
        }
        assignments
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::join;

    #[test]
    fn assigns_each_partition_to_one_subscriber() {
        let subscriptions = ["ab", "ab", "b"].map(|topics| topics.chars().map(String::from).collect());
        let counts = [("a", 3), ("b", 2), ("c", 1)].map(|(topic, count)| (topic.to_owned(), count)).into();
        let assign =
            |assignor: Assignor| join(assignor.assign(&subscriptions, &counts).iter().map(|p| join(p, " ")), "|");
        assert_eq!(assign(Assignor::Range), "a-0 a-1 b-0|a-2 b-1|");
        assert_eq!(assign(Assignor::RoundRobin), "a-0 a-2|a-1 b-0|b-1");
    }
}

//! Server-side assignors, which compute a group's target assignment.

mod range;
pub(crate) mod simple;
mod uniform;

use std::{collections::BTreeSet, fmt, str::FromStr};

use serde::{Deserialize, Serialize};

use crate::{partition::Partition, topics::TopicSet};

/// A strategy that gives each partition to exactly one of its subscribers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Assignor {
    /// Balances the total number of partitions, and moves as few as it can.
    Uniform,
    /// Gives each member a consecutive range of each topic, so that equally sized topics are co-partitioned.
    Range,
}

/// A member, as an assignor sees it.
#[derive(Debug)]
pub(crate) struct Subscriber<'a> {
    pub(crate) member_id: &'a str,
    pub(crate) instance_id: Option<&'a str>,
    pub(crate) topics: &'a TopicSet,
    /// The previous target assignment.
    pub(crate) target: &'a BTreeSet<Partition>,
}

impl Assignor {
    pub const fn name(self) -> &'static str {
        match self {
            Assignor::Uniform => "uniform",
            Assignor::Range => "range",
        }
    }

    /// Returns the new target of each subscriber, in the same order.
    pub(crate) fn assign(self, subscribers: &[Subscriber<'_>]) -> Vec<BTreeSet<Partition>> {
        match self {
            Assignor::Uniform => uniform::assign(subscribers),
            Assignor::Range => range::assign(subscribers),
        }
    }
}

impl fmt::Display for Assignor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// Accepts the names that Kafka's `group.consumer.assignors` does, which include class names.
impl FromStr for Assignor {
    type Err = &'static str;

    fn from_str(name: &str) -> Result<Assignor, &'static str> {
        match name.trim() {
            "uniform" | "org.apache.kafka.coordinator.group.assignor.UniformAssignor" => Ok(Assignor::Uniform),
            "range" | "org.apache.kafka.coordinator.group.assignor.RangeAssignor" => Ok(Assignor::Range),
            _ => Err("expected uniform or range"),
        }
    }
}

#[cfg(test)]
mod tests;

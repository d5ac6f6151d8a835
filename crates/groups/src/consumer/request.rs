//! The ConsumerGroupHeartbeat request and response.

use std::collections::BTreeSet;

use crate::{
    assignor::Assignor,
    error::{GroupError, Rejection},
    partition::Partition,
    topics::TopicPattern,
};

/// ConsumerGroupHeartbeat versions 0 and 1. An optional field is `None` if it is unchanged since the last heartbeat.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ConsumerHeartbeatRequest {
    /// In version 0, the caller generates the ID of a joining member that sends none.
    pub member_id: String,
    pub member_epoch: i32,
    pub instance_id: Option<String>,
    pub rack_id: Option<String>,
    pub client_id: String,
    pub client_host: String,
    pub rebalance_timeout_ms: Option<i32>,
    pub topic_names: Option<BTreeSet<String>>,
    /// An empty expression removes the member's pattern. The caller checks the syntax.
    pub topic_pattern: Option<TopicPattern>,
    pub assignor: Option<String>,
    /// The partitions that the member currently consumes.
    pub owned: Option<BTreeSet<Partition>>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConsumerHeartbeatReply {
    pub member_id: String,
    pub member_epoch: i32,
    pub heartbeat_interval_ms: i32,
    /// `None` if the member already has it.
    pub assignment: Option<BTreeSet<Partition>>,
}

impl ConsumerHeartbeatRequest {
    /// The member epoch of a member that joins or rejoins.
    pub const JOIN: i32 = 0;
    /// The member epoch of a member that leaves.
    pub const LEAVE: i32 = -1;
    /// The member epoch of a static member that shuts down but keeps its partitions for its successor.
    pub const LEAVE_TEMPORARILY: i32 = -2;

    /// Checks everything that does not depend on the group's state.
    ///
    /// # Errors
    /// `INVALID_REQUEST` or `UNSUPPORTED_ASSIGNOR`.
    pub fn validate(&self, group_id: &str, assignors: &[Assignor]) -> Result<(), Rejection> {
        if let Some(problem) = self.problem(group_id) {
            return Err(Rejection::new(GroupError::InvalidRequest, problem));
        }
        match &self.assignor {
            Some(name) if !assignors.iter().any(|assignor| assignor.name() == name) => {
                let names: Vec<&str> = assignors.iter().map(|assignor| assignor.name()).collect();
                let message =
                    format!("ServerAssignor {name} is not supported. Supported assignors: {}.", names.join(", "));
                Err(Rejection::new(GroupError::UnsupportedAssignor, message))
            }
            _ => Ok(()),
        }
    }

    /// Whether the request repeats the member's whole state, as clients do after an error or a timeout.
    pub(super) fn is_full(&self) -> bool {
        self.rebalance_timeout_ms.is_some() && self.has_subscription() && self.owned.is_some()
    }

    pub fn has_subscription(&self) -> bool {
        self.topic_names.is_some() || self.topic_pattern.is_some()
    }

    fn problem(&self, group_id: &str) -> Option<&'static str> {
        // Java's `String.trim` removes control characters too.
        let is_blank = |text: &str| text.chars().all(|character| character <= ' ');
        let is_join = self.member_epoch == Self::JOIN;
        let ids = [&self.member_id].into_iter().chain(&self.instance_id).chain(&self.rack_id);
        let mut strings = ids.chain(self.topic_names.iter().flatten());
        let problems = [
            // ConsumerGroupDescribe returns these strings, and Kafka's clients cannot read longer ones.
            (strings.any(|text| text.len() > i16::MAX as usize), "An ID or topic name is longer than 32,767 bytes."),
            (is_blank(&self.member_id), "The member ID must not be empty."),
            (is_blank(group_id), "GroupId can't be empty."),
            (self.instance_id.as_deref().is_some_and(is_blank), "The instance ID must not be empty."),
            (self.rack_id.as_deref().is_some_and(is_blank), "The rack ID must not be empty."),
            (is_join && self.rebalance_timeout_ms.is_none(), "A joining member must send its rebalance timeout."),
            (
                is_join && !self.owned.as_ref().is_some_and(BTreeSet::is_empty),
                "A joining member must send an empty list of owned partitions.",
            ),
            (is_join && !self.has_subscription(), "A joining member must send topic names or a regular expression."),
            (
                self.member_epoch == Self::LEAVE_TEMPORARILY && self.instance_id.is_none(),
                "Member epoch -2 requires an instance ID.",
            ),
            (self.member_epoch < Self::LEAVE_TEMPORARILY, "The member epoch must be at least -2."),
        ];
        problems.into_iter().find_map(|(applies, problem)| applies.then_some(problem))
    }
}

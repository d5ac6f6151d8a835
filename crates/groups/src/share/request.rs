//! The ShareGroupHeartbeat request and response.

use std::collections::BTreeSet;

use crate::{
    error::{GroupError, Rejection},
    partition::Partition,
};

/// The length of a UUID in its usual text form.
const MAX_MEMBER_ID_CHARACTERS: usize = 36;

/// An optional field is `None` if it is unchanged since the last heartbeat.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ShareHeartbeatRequest {
    pub member_id: String,
    pub member_epoch: i32,
    pub rack_id: Option<String>,
    pub client_id: String,
    pub client_host: String,
    pub topic_names: Option<BTreeSet<String>>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShareHeartbeatReply {
    pub member_epoch: i32,
    pub heartbeat_interval_ms: i32,
    /// `None` if the member already has it.
    pub assignment: Option<BTreeSet<Partition>>,
}

impl ShareHeartbeatRequest {
    /// The member epoch of a member that joins or rejoins.
    pub const JOIN: i32 = 0;
    /// The member epoch of a member that leaves.
    pub const LEAVE: i32 = -1;

    /// Checks everything that does not depend on the group's state.
    ///
    /// # Errors
    /// `INVALID_REQUEST`.
    pub fn validate(&self, group_id: &str) -> Result<(), Rejection> {
        // Java's `String.trim` removes control characters too.
        let is_blank = |text: &str| text.chars().all(|character| character <= ' ');
        let mut strings = self.rack_id.iter().chain(self.topic_names.iter().flatten());
        let problems = [
            (is_blank(&self.member_id), "The member ID must not be empty."),
            (self.member_id.chars().count() > MAX_MEMBER_ID_CHARACTERS, "The member ID is longer than 36 characters."),
            // ShareGroupDescribe returns these strings, and Kafka's clients cannot read longer ones.
            (
                strings.any(|text| text.len() > i16::MAX as usize),
                "A rack ID or topic name is longer than 32,767 bytes.",
            ),
            (is_blank(group_id), "GroupId can't be empty."),
            (self.rack_id.as_deref().is_some_and(is_blank), "The rack ID must not be empty."),
            (
                self.member_epoch == Self::JOIN && self.topic_names.as_ref().is_none_or(BTreeSet::is_empty),
                "A joining member must subscribe to at least one topic.",
            ),
            (self.member_epoch < Self::LEAVE, "The member epoch must be at least -1."),
        ];
        match problems.into_iter().find(|(applies, _)| *applies) {
            Some((_, problem)) => Err(Rejection::new(GroupError::InvalidRequest, problem)),
            None => Ok(()),
        }
    }
}

//! ShareGroupDescribe.

use std::collections::BTreeSet;

use uuid::Uuid;

use super::group::{ShareGroup, ShareMember};
use crate::{assignor::simple, partition::Partition};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DescribedShareGroup {
    /// `Empty` or `Stable`.
    pub state: &'static str,
    pub group_epoch: i32,
    pub assignment_epoch: i32,
    pub assignor: &'static str,
    pub members: Vec<DescribedShareMember>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DescribedShareMember {
    pub member_id: String,
    pub rack_id: Option<String>,
    pub member_epoch: i32,
    pub client_id: String,
    pub client_host: String,
    pub topic_names: BTreeSet<String>,
    /// Topic ID, topic name and partition indexes.
    pub assignment: Vec<(Uuid, String, Vec<i32>)>,
}

/// A group that no member has joined yet.
impl Default for DescribedShareGroup {
    fn default() -> DescribedShareGroup {
        DescribedShareGroup {
            state: "Empty",
            group_epoch: ShareGroup::INITIAL_EPOCH,
            assignment_epoch: ShareGroup::INITIAL_EPOCH,
            assignor: simple::NAME,
            members: Vec::new(),
        }
    }
}

impl ShareGroup {
    pub(crate) fn state(&self) -> &'static str {
        if self.members.is_empty() { "Empty" } else { "Stable" }
    }

    pub(crate) fn describe(&self) -> DescribedShareGroup {
        DescribedShareGroup {
            state: self.state(),
            group_epoch: self.members.group_epoch(),
            assignment_epoch: self.members.assignment_epoch(),
            assignor: simple::NAME,
            members: self.members.iter().map(|member| self.describe_member(member)).collect(),
        }
    }

    fn describe_member(&self, member: &ShareMember) -> DescribedShareMember {
        let named = |(id, indexes)| Some((id, self.environment.topics.name(id)?.to_owned(), indexes));
        DescribedShareMember {
            member_id: member.id.clone(),
            rack_id: member.rack_id.clone(),
            member_epoch: member.epoch,
            client_id: member.client_id.clone(),
            client_host: member.client_host.clone(),
            topic_names: member.subscription.names.clone(),
            assignment: Partition::by_topic(&member.state.assigned).into_iter().filter_map(named).collect(),
        }
    }
}

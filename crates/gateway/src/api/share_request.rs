//! The parts that ShareFetch and ShareAcknowledge have in common.

mod acknowledgements;
mod batches;
mod failure;

use kafka_protocol::{messages::GroupId, protocol::StrBytes};
use store::Groups;
use wire::ErrorCode;

pub(super) use self::{acknowledgements::PendingAcknowledgements, batches::Batch, failure::Failure};
use crate::{
    acl::{Operation, Resource},
    api::RequestContext,
    share_session::SharePartition,
};

/// In UTF-16 code units, as Kafka counts it.
const MAX_MEMBER_ID_LENGTH: usize = 36;

/// Validates and authorizes the group ID and member ID.
pub(super) fn identify<'r>(
    ctx: &RequestContext,
    group_id: Option<&'r GroupId>,
    member_id: Option<&'r StrBytes>,
) -> Result<(&'r str, &'r str), Failure> {
    let group_id = group_id.ok_or_else(|| Failure::invalid("The group ID must not be null."))?;
    ctx.client().authorize(Operation::Read, Resource::Group(group_id))?;
    let member_id = member_id.filter(|id| (1..=MAX_MEMBER_ID_LENGTH).contains(&id.encode_utf16().count()));
    let member_id = member_id.ok_or_else(|| Failure::invalid("The member ID must have 1 to 36 characters."))?;
    if !Groups::can_hold(group_id) {
        return Err(Failure::new(ErrorCode::InvalidGroupId, "The group ID is too long."));
    }
    Ok((group_id, member_id))
}

/// Groups entries that are ordered by topic.
pub(super) fn by_topic<T>(entries: impl IntoIterator<Item = (SharePartition, T)>) -> Vec<(uuid::Uuid, Vec<T>)> {
    let mut topics: Vec<(uuid::Uuid, Vec<T>)> = Vec::new();
    for (partition, entry) in entries {
        match topics.last_mut() {
            Some((topic_id, entries)) if *topic_id == partition.topic_id => entries.push(entry),
            _ => topics.push((partition.topic_id, vec![entry])),
        }
    }
    topics
}

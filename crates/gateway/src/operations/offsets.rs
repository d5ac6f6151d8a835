//! Previews and applies offset resets.

use std::collections::BTreeMap;

use groups::GroupType;
use store::{Offset, PartitionKey};
use tracing::info;
use wire::ErrorCode;

use super::{
    caller::Caller,
    group_details::{self, GroupKind},
    records::{log_ends, offset_at, partition_key},
};
use crate::{
    acl::{Operation, Resource},
    error::{ApiError, Refusal},
};

#[derive(Debug, Clone, Copy)]
pub(crate) enum ResetTarget {
    Earliest,
    Latest,
    Offset(i64),
    /// Unix milliseconds.
    Time(i64),
    /// Relative to the committed offset, or to the log start offset if there is none.
    Shift(i64),
}

#[derive(Debug)]
pub(crate) struct OffsetChange {
    pub(crate) partition: i32,
    pub(crate) current: Option<Offset>,
    pub(crate) offset: Offset,
    pub(crate) lag_after: i64,
}

/// Calculates a reset of one partition or all. Needs DESCRIBE on the group and the topic.
pub(crate) async fn preview(
    caller: Caller<'_>,
    group: &str,
    topic: &str,
    partition: Option<i32>,
    target: ResetTarget,
) -> Result<Vec<OffsetChange>, Refusal> {
    let group = group_details::describe(caller, group).await?;
    let topic = caller.topic(Operation::Describe, topic).await?;
    let committed: BTreeMap<_, _> = group.lag.iter().map(|lag| (lag.partition, lag.committed)).collect();
    let mut changes = Vec::new();
    for (partition, end) in log_ends(caller, &topic, partition).await? {
        let key = PartitionKey::new(topic.id, partition);
        let current = committed.get(&key).copied();
        let offset = match target {
            ResetTarget::Earliest => end.start,
            ResetTarget::Latest => end.high,
            ResetTarget::Offset(offset) => Offset::new(offset),
            ResetTarget::Time(time) => offset_at(caller, key, time, end).await?.unwrap_or(end.high),
            ResetTarget::Shift(by) => Offset::new(current.unwrap_or(end.start).get().saturating_add(by)),
        };
        let offset = offset.min(end.high).max(end.start);
        changes.push(OffsetChange { partition, current, offset, lag_after: (end.stable.get() - offset.get()).max(0) });
    }
    Ok(changes)
}

/// Sets the offsets of these partitions atomically. Needs READ on the group and the topic, as a commit does.
pub(crate) async fn reset(caller: Caller<'_>, group: &str, topic: &str, offsets: &[(i32, i64)]) -> Result<(), Refusal> {
    caller.require(Operation::Read, Resource::Group(group))?;
    let topic = caller.topic(Operation::Read, topic).await?;
    let ends: BTreeMap<_, _> = log_ends(caller, &topic, None).await?.into_iter().collect();
    let mut checked = BTreeMap::new();
    for &(partition, offset) in offsets {
        let key = partition_key(&topic, partition)?;
        let end = ends.get(&partition).map_or(0, |end| end.high.get());
        if !(0..=end).contains(&offset) {
            let message = format!("offset {offset} is outside partition {partition}, whose log end offset is {end}");
            return Err(Refusal::new(ErrorCode::OffsetOutOfRange, message));
        }
        if checked.insert(key, offset).is_some() {
            return Err(Refusal::invalid_request(format!("partition {partition} appears more than once")));
        }
    }
    let details = group_details::find(caller, group).await?;
    let as_queue = match details.kind {
        GroupKind::Kafka(group_type) => group_type == GroupType::Share,
        GroupKind::Sql => details.entry.queue_topics.contains(&topic.name),
        GroupKind::PgQueue | GroupKind::Sink => false,
    };
    caller.shared.coordinator.reset_offsets(group, &checked, as_queue).await.map_err(|error| match error {
        ApiError::Code(code @ ErrorCode::NonEmptyGroup) => {
            Refusal::new(code, format!("group {group} has members; stop its consumers before you reset its offsets"))
        }
        error => error.into(),
    })?;
    let (peer, principal) = (caller.session.peer, caller.session.principal());
    info!(group, topic = topic.name, partitions = checked.len(), %peer, %principal, "offsets reset");
    Ok(())
}

//! Describes groups of every kind with their members and lag, whichever gateway coordinates them.

use std::{collections::HashMap, time::Duration};

use groups::GroupType;
use store::{GroupEntry, Lag};
use wire::ErrorCode;

use super::{
    caller::Caller,
    listing::{ListRequest, Listing},
    progress::Progress,
};
use crate::{
    acl::{Operation, Resource},
    coordinator::{GroupView, MemberView},
    error::Refusal,
};

/// SQL and pgQueue readers renew their registration about once a minute.
const ACTIVE_FOR: Duration = Duration::from_secs(150);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum GroupKind {
    Kafka(GroupType),
    Sql,
    PgQueue,
    Sink,
}

/// Why a group is stuck.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Problem {
    /// A committed offset is past the log end offset.
    AheadOfLog,
    /// A running reader has not advanced in a partition that has unread records.
    NoProgress,
    /// pgQueue workers cannot read the topic's batch rows.
    SkipsBatches,
}

/// A group, without the topics that the caller may not describe.
#[derive(Debug)]
pub(crate) struct GroupDetails {
    pub(crate) entry: GroupEntry,
    pub(crate) kind: GroupKind,
    pub(crate) state: &'static str,
    pub(crate) members: Vec<MemberView>,
    pub(crate) lag: Vec<Lag>,
}

#[derive(Debug, Default)]
pub(crate) struct GroupFilter<'f> {
    pub(crate) topic: Option<&'f str>,
    pub(crate) only_stuck: bool,
}

impl GroupDetails {
    fn new(
        caller: Caller<'_>,
        mut entry: GroupEntry,
        view: Option<GroupView>,
        workers: Vec<String>,
        mut lag: Vec<Lag>,
    ) -> Self {
        let activity =
            if !workers.is_empty() || entry.idle_for.is_some_and(|idle| idle < ACTIVE_FOR) { "Active" } else { "Idle" };
        let (kind, state, mut members) = match view {
            Some(view) if !view.members.is_empty() => (GroupKind::Kafka(view.group_type), view.state, view.members),
            _ if entry.is_sink => (GroupKind::Sink, activity, Vec::new()),
            _ if entry.has_workers => (
                GroupKind::PgQueue,
                activity,
                Vec::from_iter(workers.into_iter().map(|id| MemberView { id, ..MemberView::default() })),
            ),
            Some(view) => (GroupKind::Kafka(view.group_type), view.state, Vec::new()),
            None if entry.uses_functions => (GroupKind::Sql, activity, Vec::new()),
            None if entry.has_kafka_offsets => (GroupKind::Kafka(GroupType::Classic), "Empty", Vec::new()),
            None => (GroupKind::PgQueue, activity, Vec::new()),
        };
        entry.topics.retain(|topic| caller.may_describe_topic(topic));
        entry.queue_topics.retain(|topic| caller.may_describe_topic(topic));
        lag.retain(|lag| caller.may_describe_topic(&lag.topic));
        members.iter_mut().for_each(|member| member.assignment.retain(|topic, _| caller.may_describe_topic(topic)));
        Self { entry, kind, state, members, lag }
    }

    /// Each problem with the partitions that have it.
    pub(crate) fn problems(&self, progress: &Progress) -> Vec<(Problem, Vec<&Lag>)> {
        let has = |problem, lag: &Lag| match problem {
            Problem::AheadOfLog => lag.ahead_by() > 0,
            Problem::NoProgress => progress.is_stalled(lag) && self.has_reader(lag),
            Problem::SkipsBatches => lag.skips_batches,
        };
        let all = [Problem::AheadOfLog, Problem::NoProgress, Problem::SkipsBatches].into_iter();
        let found = all.map(|problem| (problem, Vec::from_iter(self.lag.iter().filter(|lag| has(problem, lag)))));
        found.filter(|(_, partitions)| !partitions.is_empty()).collect()
    }

    fn has_reader(&self, lag: &Lag) -> bool {
        let mut assigned = self.members.iter().filter_map(|member| member.assignment.get(&lag.topic));
        self.state == "Active" || assigned.any(|partitions| partitions.contains(&lag.partition.partition_id))
    }
}

/// The groups that the caller may describe, by name.
pub(crate) async fn list(
    caller: Caller<'_>,
    request: &ListRequest,
    filter: GroupFilter<'_>,
    progress: &Progress,
) -> Result<Listing<GroupDetails>, Refusal> {
    let mut entries = caller.shared.store.groups.directory(None).await?;
    let reads = |entry: &GroupEntry, topic: &str| {
        entry.topics.iter().any(|one| one == topic) && caller.may_describe_topic(topic)
    };
    entries.retain(|entry| {
        request.matches(&entry.name)
            && filter.topic.is_none_or(|topic| reads(entry, topic))
            && caller.may_describe_group(&entry.name)
    });
    if filter.only_stuck {
        return Ok(
            request.page(load(caller, entries).await?.into_iter().filter(|group| !group.problems(progress).is_empty()))
        );
    }
    let Listing { total, items } = request.page(entries);
    Ok(Listing { total, items: load(caller, items).await? })
}

/// Needs DESCRIBE on the group.
pub(crate) async fn describe(caller: Caller<'_>, name: &str) -> Result<GroupDetails, Refusal> {
    caller.require(Operation::Describe, Resource::Group(name))?;
    find(caller, name).await
}

/// For a caller that has been authorized.
pub(super) async fn find(caller: Caller<'_>, name: &str) -> Result<GroupDetails, Refusal> {
    let entries = caller.shared.store.groups.directory(Some(name)).await?;
    let missing = || Refusal::new(ErrorCode::GroupIdNotFound, format!("group {name} does not exist"));
    load(caller, entries).await?.pop().ok_or_else(missing)
}

async fn load(caller: Caller<'_>, entries: Vec<GroupEntry>) -> Result<Vec<GroupDetails>, Refusal> {
    let groups = &caller.shared.store.groups;
    let names: Vec<&str> = entries.iter().map(|entry| entry.name.as_str()).collect();
    let with_workers: Vec<&str> =
        entries.iter().filter(|entry| entry.has_workers).map(|entry| entry.name.as_str()).collect();
    let mut views = caller.shared.coordinator.inspect(&names).await?;
    let mut workers = groups.lease_owners(&with_workers).await?;
    let mut lags: HashMap<String, Vec<Lag>> = HashMap::new();
    for lag in groups.lag(Some(&names)).await? {
        lags.entry(lag.group.clone()).or_default().push(lag);
    }
    let details = entries.into_iter().map(|entry| {
        let (view, workers, lag) = (views.remove(&entry.name), workers.remove(&entry.name), lags.remove(&entry.name));
        GroupDetails::new(caller, entry, view, workers.unwrap_or_default(), lag.unwrap_or_default())
    });
    Ok(details.collect())
}

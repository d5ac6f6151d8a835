//! Describes and pauses queues, and lists and redrives their dead records.

use std::sync::Arc;

use serde::Serialize;
use store::{ConfigResource, DeadRecord, QueueDepth, RedriveRequest, Redriven, Topic};
use wire::ErrorCode;

use super::{
    caller::Caller,
    listing::{ListRequest, Listing},
};
use crate::{
    acl::{Operation, Resource},
    config_resource::{self, group::PAUSED_TOPICS},
    error::Refusal,
};

#[derive(Debug)]
pub(crate) struct Queue {
    pub(crate) depth: QueueDepth,
    pub(crate) pause: Option<Pause>,
}

/// Whether a queue's group is paused for its topic or for all topics.
#[derive(Debug, Clone, Copy, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Pause {
    Topic,
    Group,
}

async fn with_pauses(caller: Caller<'_>, depths: Vec<QueueDepth>) -> Result<Vec<Queue>, Refusal> {
    let groups = Vec::from_iter(depths.iter().map(|depth| ConfigResource::Group(&depth.group)));
    let configs = caller.shared.store.catalog.configs(&groups).await?;
    let queues = depths.into_iter().zip(configs).map(|(depth, configs)| {
        let paused = configs.get(PAUSED_TOPICS).map_or("", String::as_str);
        let has = |name: &str| config_resource::list(paused).any(|item| item == name);
        let pause = if has("*") { Some(Pause::Group) } else { has(&depth.topic).then_some(Pause::Topic) };
        Queue { depth, pause }
    });
    Ok(queues.collect())
}

/// The queues whose group and topic the caller may describe, by group and topic.
pub(crate) async fn list(caller: Caller<'_>, request: &ListRequest) -> Result<Listing<Queue>, Refusal> {
    let groups = caller.shared.store.groups.directory(None).await?;
    let all =
        groups.iter().flat_map(|group| group.queue_topics.iter().map(|topic| (group.name.as_str(), topic.as_str())));
    let Listing { total, items: page } = request.page(all.filter(|(group, topic)| {
        (request.matches(group) || request.matches(topic))
            && caller.may_describe_group(group)
            && caller.may_describe_topic(topic)
    }));
    let mut names: Vec<&str> = page.iter().map(|(group, _)| *group).collect();
    names.dedup();
    let depths = caller.shared.store.queues.depths(&names).await?;
    let find =
        |(group, topic): &(&str, &str)| depths.iter().find(|one| one.group == *group && one.topic == *topic).cloned();
    Ok(Listing { total, items: with_pauses(caller, page.iter().filter_map(find).collect()).await? })
}

/// Needs DESCRIBE on the group and the topic.
pub(crate) async fn describe(caller: Caller<'_>, group: &str, topic: &str) -> Result<Queue, Refusal> {
    caller.require(Operation::Describe, Resource::Group(group))?;
    caller.topic(Operation::Describe, topic).await?;
    let mut depths = caller.shared.store.queues.depths(&[group]).await?;
    depths.retain(|depth| depth.topic == topic);
    with_pauses(caller, depths).await?.pop().ok_or_else(|| no_queue(group, topic))
}

/// Needs ALTER_CONFIGS on the group and DESCRIBE on the topic.
pub(crate) async fn set_paused(
    caller: Caller<'_>,
    group: &str,
    topic: &str,
    is_paused: bool,
    all_topics: bool,
) -> Result<(), Refusal> {
    caller.require(Operation::AlterConfigs, Resource::Group(group))?;
    caller.topic(Operation::Describe, topic).await?;
    Ok(caller.shared.store.queues.set_paused(group, (!all_topics).then_some(topic), is_paused).await?)
}

/// The topic of an existing queue. Needs DESCRIBE on the group and READ on the topic.
pub(super) async fn readable_topic(caller: Caller<'_>, group: &str, topic: &str) -> Result<Arc<Topic>, Refusal> {
    caller.require(Operation::Describe, Resource::Group(group))?;
    let topic = caller.topic(Operation::Read, topic).await?;
    let entry = caller.shared.store.groups.directory(Some(group)).await?.pop();
    // `queue_topics` lacks a queue that has not delivered a record yet, such as one whose jobs are all delayed.
    if !entry.is_some_and(|entry| entry.uses_functions && entry.topics.contains(&topic.name)) {
        return Err(no_queue(group, &topic.name));
    }
    Ok(topic)
}

/// Needs DESCRIBE on the group and READ on the topic, because a reason can quote its record.
pub(crate) async fn dead_records(
    caller: Caller<'_>,
    group: &str,
    topic: &str,
    request: &ListRequest,
) -> Result<Listing<DeadRecord>, Refusal> {
    let topic = readable_topic(caller, group, topic).await?;
    let (total, mut items) =
        caller.shared.store.queues.dead_records(group, topic.id, request.skip, request.limit).await?;
    for record in &mut items {
        record.dead_letter_topic.take_if(|topic| !caller.may_describe_topic(topic));
        if caller.session.principal().role().is_some() {
            // Row security may hide the record.
            record.reason.clear();
        }
    }
    Ok(Listing { total: usize::try_from(total).unwrap_or_default(), items })
}

/// A redrive changes the group's state and can publish copies to the topic.
fn redrive_permissions<'r>(group: &'r str, topic: &'r str) -> [(Operation, Resource<'r>); 3] {
    [
        (Operation::Read, Resource::Group(group)),
        (Operation::Read, Resource::Topic(topic)),
        (Operation::Write, Resource::Topic(topic)),
    ]
}

pub(crate) fn may_redrive(caller: Caller<'_>, group: &str, topic: &str) -> bool {
    let is_allowed = |(operation, resource)| caller.client().is_allowed(operation, resource);
    caller.session.principal().role().is_none() && redrive_permissions(group, topic).into_iter().all(is_allowed)
}

/// Needs READ on the group, and READ and WRITE on the topic.
pub(crate) async fn redrive(
    caller: Caller<'_>,
    group: &str,
    topic: &str,
    limit: Option<i64>,
    is_dry_run: bool,
) -> Result<Redriven, Refusal> {
    redrive_permissions(group, topic)
        .into_iter()
        .try_for_each(|(operation, resource)| caller.require(operation, resource))?;
    if caller.session.principal().role().is_some() {
        let message =
            "a redrive would bypass the privileges of your database role; call the SQL function redrive instead";
        return Err(Refusal::new(ErrorCode::TopicAuthorizationFailed, message));
    }
    let request = RedriveRequest { group: Some(group), topic: Some(topic), limit, is_dry_run, only_source: true };
    caller.shared.store.redrive.run(request).await?.pop().ok_or_else(|| no_queue(group, topic))
}

fn no_queue(group: &str, topic: &str) -> Refusal {
    Refusal::new(ErrorCode::ResourceNotFound, format!("group {group} does not read topic {topic} as a queue"))
}

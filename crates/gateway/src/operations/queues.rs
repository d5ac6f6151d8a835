//! Counts the records of queues, and lists and redrives their dead records.

use store::{DeadRecord, QueueDepth, RedriveRequest, Redriven};
use wire::ErrorCode;

use super::{
    caller::Caller,
    listing::{ListRequest, Listing},
};
use crate::{
    acl::{Operation, Resource},
    error::Refusal,
};

/// The queues whose group and topic the caller may describe, by group and topic.
pub(crate) async fn list(caller: Caller<'_>, request: &ListRequest) -> Result<Listing<QueueDepth>, Refusal> {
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
    Ok(Listing { total, items: page.iter().filter_map(find).collect() })
}

/// Needs DESCRIBE on the group and the topic.
pub(crate) async fn describe(caller: Caller<'_>, group: &str, topic: &str) -> Result<QueueDepth, Refusal> {
    caller.require(Operation::Describe, Resource::Group(group))?;
    caller.topic(Operation::Describe, topic).await?;
    let depths = caller.shared.store.queues.depths(&[group]).await?;
    depths.into_iter().find(|depth| depth.topic == topic).ok_or_else(|| no_queue(group, topic))
}

/// Needs DESCRIBE on the group and READ on the topic, because a reason can quote its record.
pub(crate) async fn dead_records(
    caller: Caller<'_>,
    group: &str,
    topic: &str,
    request: &ListRequest,
) -> Result<Listing<DeadRecord>, Refusal> {
    caller.require(Operation::Describe, Resource::Group(group))?;
    let topic = caller.topic(Operation::Read, topic).await?;
    let entry = caller.shared.store.groups.directory(Some(group)).await?.pop();
    if !entry.is_some_and(|entry| entry.queue_topics.contains(&topic.name)) {
        return Err(no_queue(group, &topic.name));
    }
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

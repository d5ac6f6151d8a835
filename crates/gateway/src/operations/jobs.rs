//! Lists the jobs and schedules of queues, and cancels and reschedules jobs.

use store::{Job, JobChange, JobState, ListedSchedule};
use wire::ErrorCode;

use super::{
    caller::Caller,
    listing::{ListRequest, Listing},
    queues::readable_topic,
};
use crate::{
    acl::{Operation, Resource},
    error::Refusal,
};

/// Whether the caller is a database role, from which row security may hide records.
pub(crate) fn hides_contents(caller: Caller<'_>) -> bool {
    caller.session.principal().role().is_some()
}

/// Needs DESCRIBE on the group and READ on the topic.
pub(crate) async fn list(
    caller: Caller<'_>,
    group: &str,
    topic: &str,
    state: JobState,
    request: &ListRequest,
) -> Result<Vec<Job>, Refusal> {
    let topic = readable_topic(caller, group, topic).await?;
    Ok(caller.shared.store.queues.jobs(group, topic.id, state, request.limit, !hides_contents(caller)).await?)
}

/// Both changes remove a record for all groups, as DeleteRecords does. Rescheduling also writes it again.
fn required_operations(change: JobChange) -> &'static [Operation] {
    match change {
        JobChange::Cancel => &[Operation::Delete],
        JobChange::Reschedule { .. } => &[Operation::Delete, Operation::Write],
    }
}

pub(crate) fn may_change(caller: Caller<'_>, topic: &str, change: JobChange) -> bool {
    let is_allowed = |operation: &Operation| caller.client().is_allowed(*operation, Resource::Topic(topic));
    !hides_contents(caller) && required_operations(change).iter().all(is_allowed)
}

/// Needs DELETE on the topic, and also WRITE to reschedule.
pub(crate) async fn change(caller: Caller<'_>, topic: &str, id: i64, change: JobChange) -> Result<(), Refusal> {
    required_operations(change).iter().try_for_each(|operation| caller.require(*operation, Resource::Topic(topic)))?;
    if hides_contents(caller) {
        let message = "changing a job would bypass the privileges of your database role; call the SQL function cancel \
            or reschedule instead";
        return Err(Refusal::new(ErrorCode::TopicAuthorizationFailed, message));
    }
    let topic_id = caller.topic(Operation::Delete, topic).await?.id;
    if caller.shared.store.queues.change_job(topic_id, id, change).await? {
        return Ok(());
    }
    let message = format!("topic {topic} has no job {id}, or a worker has already received it");
    Err(Refusal::new(ErrorCode::ResourceNotFound, message))
}

/// Needs DESCRIBE on the topic.
pub(crate) async fn schedules(
    caller: Caller<'_>,
    topic: &str,
    request: &ListRequest,
) -> Result<Listing<ListedSchedule>, Refusal> {
    caller.topic(Operation::Describe, topic).await?;
    let (total, items) = caller.shared.store.queues.schedules(topic, request.skip, request.limit).await?;
    Ok(Listing { total: usize::try_from(total).unwrap_or_default(), items })
}

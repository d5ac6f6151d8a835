//! Queues and their dead records.

use axum::{Extension, Json, http::StatusCode};
use serde::Deserialize;
use serde_json::{Value, json};
use store::{JobChange, Redriven};

use crate::{
    acl::{Operation, Resource},
    http::console::{
        access::User,
        error::{ConsoleError, Result},
        extract::{Body, List, Params, Reply, page_json},
    },
    operations::{jobs, queues},
};

#[derive(Deserialize)]
pub(super) struct Queue {
    group: String,
    topic: String,
}

pub(super) async fn list(Extension(user): Extension<User>, List(request): List) -> Reply {
    Ok(page_json(queues::list(user.caller(), &request).await?, |queue| queue_json(&user, queue)))
}

pub(super) async fn describe(Extension(user): Extension<User>, Params(Queue { group, topic }): Params<Queue>) -> Reply {
    Ok(Json(queue_json(&user, &queues::describe(user.caller(), &group, &topic).await?)))
}

fn queue_json(user: &User, queues::Queue { depth, pause }: &queues::Queue) -> Value {
    let on_group = |operation| user.caller().client().is_allowed(operation, Resource::Group(&depth.group));
    let on_jobs = |change| jobs::may_change(user.caller(), &depth.topic, change);
    let permissions = [
        ("describe_configs", on_group(Operation::DescribeConfigs)),
        ("alter_configs", on_group(Operation::AlterConfigs)),
        ("cancel", on_jobs(JobChange::Cancel)),
        ("reschedule", on_jobs(JobChange::Reschedule { run_at_ms: None })),
    ];
    json!({
        "group": depth.group,
        "topic": depth.topic,
        "ready": depth.ready.to_string(),
        "in_flight": depth.in_flight.to_string(),
        "delayed": depth.delayed.to_string(),
        "dead": depth.dead.to_string(),
        "outbox": depth.outbox.to_string(),
        "expired": depth.expired.to_string(),
        "paused": pause,
        "oldest_seconds": depth.oldest_age.as_secs_f64(),
        "can_redrive": queues::may_redrive(user.caller(), &depth.group, &depth.topic),
        "permissions": Value::from_iter(permissions.into_iter().filter_map(|(name, allowed)| allowed.then_some(name))),
    })
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Paused {
    paused: bool,
    #[serde(default)]
    all_topics: bool,
}

pub(super) async fn set_paused(
    Extension(user): Extension<User>,
    Params(Queue { group, topic }): Params<Queue>,
    Body(Paused { paused, all_topics }): Body<Paused>,
) -> Result<StatusCode> {
    user.audit(format!("group {group} topic {} with paused={paused}", if all_topics { "*" } else { &topic }));
    queues::set_paused(user.caller(), &group, &topic, paused, all_topics).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub(super) async fn dead_records(
    Extension(user): Extension<User>,
    Params(Queue { group, topic }): Params<Queue>,
    List(request): List,
) -> Reply {
    Ok(page_json(queues::dead_records(user.caller(), &group, &topic, &request).await?, |record| {
        json!({
            "partition": record.partition,
            "offset": record.offset.get().to_string(),
            "delivery_count": record.delivery_count,
            "priority": record.priority,
            "reason": Some(&record.reason).filter(|reason| !reason.is_empty()),
            "dead_at": record.dead_at_ms,
            "dead_letter_topic": record.dead_letter_topic,
        })
    }))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Redrive {
    limit: Option<i64>,
    #[serde(default)]
    dry_run: bool,
}

pub(super) async fn redrive(
    Extension(user): Extension<User>,
    Params(Queue { group, topic }): Params<Queue>,
    Body(Redrive { limit, dry_run }): Body<Redrive>,
) -> Reply {
    user.audit(format!("group {group} topic {topic}{}", if dry_run { " (dry run)" } else { "" }));
    if limit.is_some_and(|limit| limit < 1) {
        return Err(ConsoleError::invalid("limit must be at least 1"));
    }
    let Redriven { requeued, republished, unrecoverable, .. } =
        queues::redrive(user.caller(), &group, &topic, limit, dry_run).await?;
    Ok(Json(json!({"requeued": requeued, "republished": republished, "unrecoverable": unrecoverable})))
}

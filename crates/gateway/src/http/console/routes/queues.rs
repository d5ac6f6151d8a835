//! Queues and their dead records.

use axum::{Extension, Json};
use serde::Deserialize;
use serde_json::{Value, json};
use store::{QueueDepth, Redriven};

use crate::{
    http::console::{
        access::User,
        error::ConsoleError,
        extract::{Body, List, Params, Reply, page_json},
    },
    operations::queues,
};

#[derive(Deserialize)]
pub(super) struct Queue {
    group: String,
    topic: String,
}

pub(super) async fn list(Extension(user): Extension<User>, List(request): List) -> Reply {
    Ok(page_json(queues::list(user.caller(), &request).await?, |depth| queue_json(&user, depth)))
}

pub(super) async fn describe(Extension(user): Extension<User>, Params(Queue { group, topic }): Params<Queue>) -> Reply {
    Ok(Json(queue_json(&user, &queues::describe(user.caller(), &group, &topic).await?)))
}

fn queue_json(user: &User, depth: &QueueDepth) -> Value {
    json!({
        "group": depth.group,
        "topic": depth.topic,
        "ready": depth.ready.to_string(),
        "in_flight": depth.in_flight.to_string(),
        "delayed": depth.delayed.to_string(),
        "dead": depth.dead.to_string(),
        "oldest_seconds": depth.oldest_age.as_secs_f64(),
        "can_redrive": queues::may_redrive(user.caller(), &depth.group, &depth.topic),
    })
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

//! Unfinished jobs and schedules.

use axum::{Extension, Json, http::StatusCode};
use serde::Deserialize;
use serde_json::{Value, json};
use store::{Job, JobChange, JobState};

use crate::{
    http::console::{
        access::User,
        error::Result,
        extract::{Body, Int64, List, Params, Reply, page_json},
    },
    operations::jobs,
};

#[derive(Deserialize)]
pub(super) struct Selection {
    group: String,
    topic: String,
    #[serde(default)]
    state: JobState,
}

pub(super) async fn list(
    Extension(user): Extension<User>,
    Params(Selection { group, topic, state }): Params<Selection>,
    List(request): List,
) -> Reply {
    let items =
        Value::from_iter(jobs::list(user.caller(), &group, &topic, state, &request).await?.iter().map(job_json));
    Ok(Json(json!({"items": items, "contents_hidden": jobs::hides_contents(user.caller())})))
}

fn job_json(job: &Job) -> Value {
    json!({
        "id": job.id.map(|id| id.to_string()),
        "state": job.state,
        "partition": job.partition,
        "offset": job.offset.map(|offset| offset.get().to_string()),
        "key": job.key,
        "value": job.value,
        "priority": job.priority,
        "attempts": job.attempts,
        "run_at": job.run_at_ms,
        "locked_until": job.locked_until_ms,
        "last_error": job.last_error,
    })
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Cancel {
    topic: String,
    id: Int64,
}

pub(super) async fn cancel(
    Extension(user): Extension<User>,
    Body(Cancel { topic, id }): Body<Cancel>,
) -> Result<StatusCode> {
    change(&user, &topic, id, JobChange::Cancel).await
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Reschedule {
    topic: String,
    id: Int64,
    run_at: Option<i64>,
}

pub(super) async fn reschedule(
    Extension(user): Extension<User>,
    Body(Reschedule { topic, id, run_at }): Body<Reschedule>,
) -> Result<StatusCode> {
    change(&user, &topic, id, JobChange::Reschedule { run_at_ms: run_at }).await
}

async fn change(user: &User, topic: &str, Int64(id): Int64, change: JobChange) -> Result<StatusCode> {
    user.audit(format!("topic {topic} job {id}"));
    jobs::change(user.caller(), topic, id, change).await?;
    Ok(StatusCode::NO_CONTENT)
}

#[derive(Deserialize)]
pub(super) struct OfTopic {
    topic: String,
}

pub(super) async fn schedules(
    Extension(user): Extension<User>,
    Params(OfTopic { topic }): Params<OfTopic>,
    List(request): List,
) -> Reply {
    Ok(page_json(jobs::schedules(user.caller(), &topic, &request).await?, |schedule| {
        json!({
            "name": schedule.name,
            "cron": schedule.cron,
            "time_zone": schedule.time_zone,
            "next_run_at": schedule.next_run_at_ms,
            "last_run_at": schedule.last_run_at_ms,
            "last_error": schedule.last_error,
        })
    }))
}

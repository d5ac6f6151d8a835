//! Groups and their offsets.

use axum::{Extension, Json, http::StatusCode};
use serde::Deserialize;
use serde_json::{Value, json};
use store::Lag;
use wire::ErrorCode;

use crate::{
    acl::{Operation, Resource},
    coordinator::MemberView,
    error::{ApiError, Refusal},
    http::console::{
        access::User,
        error::{ConsoleError, Result},
        extract::{Body, Int64, List, Named, Params, Reply, page_json},
    },
    operations::{
        group_details::{self, GroupDetails, GroupFilter, GroupKind, Problem},
        groups,
        offsets::{self, ResetTarget},
        progress::{Progress, STALLED_AFTER},
    },
};

/// The number of partitions that a problem's message names.
const MAX_NAMED_PARTITIONS: usize = 5;

#[derive(Deserialize)]
pub(super) struct Filter {
    topic: Option<String>,
    #[serde(default)]
    stuck: bool,
}

pub(super) async fn list(
    Extension(user): Extension<User>,
    List(request): List,
    Params(filter): Params<Filter>,
) -> Reply {
    let (filter, progress) =
        (GroupFilter { topic: filter.topic.as_deref(), only_stuck: filter.stuck }, &user.console.monitor.progress);
    Ok(page_json(group_details::list(user.caller(), &request, filter, progress).await?, |group| {
        summary_json(group, progress)
    }))
}

fn summary_json(group: &GroupDetails, progress: &Progress) -> Value {
    let kind = match group.kind {
        GroupKind::Kafka(group_type) => group_type.name().to_lowercase(),
        GroupKind::Sql => "sql".to_owned(),
        GroupKind::PgQueue => "pgqueue".to_owned(),
        GroupKind::Sink => "sink".to_owned(),
    };
    json!({
        "name": group.entry.name,
        "kind": kind,
        "state": group.state,
        "members": group.members.len(),
        "topics": group.entry.topics,
        "lag_records": group.lag.iter().map(Lag::records).fold(0, i64::saturating_add).to_string(),
        "lag_seconds": group.lag.iter().filter_map(|lag| lag.unread_for).max().map(|age| age.as_secs_f64()),
        "problems": Value::from_iter(group.problems(progress).iter().map(|(problem, partitions)| problem_json(*problem, partitions, group.kind))),
    })
}

fn problem_json(problem: Problem, partitions: &[&Lag], group: GroupKind) -> Value {
    let names =
        partitions.iter().take(MAX_NAMED_PARTITIONS).map(|lag| format!("{}-{}", lag.topic, lag.partition.partition_id));
    let mut names = Vec::from_iter(names).join(", ");
    if partitions.len() > MAX_NAMED_PARTITIONS {
        names = format!("{names} and {} more", partitions.len() - MAX_NAMED_PARTITIONS);
    }
    let (kind, message) = match problem {
        Problem::AheadOfLog => (
            "ahead_of_log",
            format!(
                "The committed offset is past the log end offset in {names}, so the group may skip records. Reset its offsets."
            ),
        ),
        Problem::NoProgress => (
            "no_progress",
            format!(
                "The committed offset has not advanced for {} minutes in {names}, although records are waiting. Check {}.",
                STALLED_AFTER.as_secs() / 60,
                if group == GroupKind::Sink { "the sink on the Connectors page" } else { "the consumer's log" }
            ),
        ),
        Problem::SkipsBatches => (
            "skips_batches",
            format!(
                "pgQueue workers skip the record batches in {names}. Convert the topic to rows, then reset the group's offsets."
            ),
        ),
    };
    json!({"kind": kind, "message": message})
}

pub(super) async fn describe(Extension(user): Extension<User>, Params(Named { name }): Params<Named>) -> Reply {
    let group = group_details::describe(user.caller(), &name).await?;
    let permissions = [("read", Operation::Read), ("delete", Operation::Delete)];
    let allowed = permissions
        .iter()
        .filter(|(_, operation)| user.caller().client().is_allowed(*operation, Resource::Group(&name)));
    Ok(Json(json!({
        "summary": summary_json(&group, &user.console.monitor.progress),
        "members": Value::from_iter(group.members.iter().map(member_json)),
        "offsets": Value::from_iter(group.lag.iter().map(offset_json)),
        "queue_topics": group.entry.queue_topics,
        "permissions": Value::from_iter(allowed.map(|(name, _)| *name)),
    })))
}

fn member_json(MemberView { id, instance_id, client_id, host, assignment }: &MemberView) -> Value {
    let assignment = Value::from_iter(
        assignment.iter().map(|(topic, partitions)| json!({"topic": topic, "partitions": partitions})),
    );
    json!({"id": id, "instance_id": instance_id, "client_id": client_id, "host": host.trim_start_matches('/'), "assignment": assignment})
}

fn offset_json(lag: &Lag) -> Value {
    json!({
        "topic": lag.topic,
        "partition": lag.partition.partition_id,
        "offset": lag.committed.get().to_string(),
        "start_offset": lag.log_start.get().to_string(),
        "end_offset": lag.log_end.get().to_string(),
        "lag_records": lag.records().to_string(),
        "lag_seconds": lag.unread_for.map(|age| age.as_secs_f64()),
    })
}

pub(super) async fn delete(
    Extension(user): Extension<User>,
    Params(Named { name }): Params<Named>,
) -> Result<StatusCode> {
    user.audit(format!("group {name}"));
    groups::delete(user.caller(), &name).await.map_err(|error| match (error, user.console.shared.membership.owner_of(&name)) {
        (ApiError::Code(code @ ErrorCode::NotCoordinator), Ok(owner)) => {
            let (id, host) = (owner.node_id, owner.host);
            Refusal::new(code, format!("gateway {id} on {host} coordinates this group; delete it in that gateway's console or with kafka-consumer-groups"))
        }
        (ApiError::Code(code @ ErrorCode::NonEmptyGroup), _) => Refusal::new(code, format!("group {name} has members; stop its consumers before you delete it")),
        (error, _) => error.into(),
    })?;
    Ok(StatusCode::NO_CONTENT)
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Preview {
    topic: String,
    partition: Option<i32>,
    to: TargetName,
    value: Option<Int64>,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum TargetName {
    Earliest,
    Latest,
    Offset,
    Time,
    Shift,
}

pub(super) async fn preview_reset(
    Extension(user): Extension<User>,
    Params(Named { name }): Params<Named>,
    Body(request): Body<Preview>,
) -> Reply {
    let value = || {
        request.value.map(|Int64(value)| value).ok_or_else(|| ConsoleError::invalid("this kind of reset needs a value"))
    };
    let target = match request.to {
        TargetName::Earliest => ResetTarget::Earliest,
        TargetName::Latest => ResetTarget::Latest,
        TargetName::Offset => ResetTarget::Offset(value()?),
        TargetName::Time => ResetTarget::Time(value()?),
        TargetName::Shift => ResetTarget::Shift(value()?),
    };
    let changes = offsets::preview(user.caller(), &name, &request.topic, request.partition, target).await?;
    let changes = changes.iter().map(|change| {
        json!({
            "partition": change.partition,
            "current": change.current.map(|offset| offset.get().to_string()),
            "offset": change.offset.get().to_string(),
            "lag_after": change.lag_after.to_string(),
        })
    });
    Ok(Json(changes.collect()))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Reset {
    topic: String,
    offsets: Vec<PartitionOffset>,
}

/// Other fields are ignored, so that the rows of a preview can be sent back.
#[derive(Deserialize)]
struct PartitionOffset {
    partition: i32,
    offset: Int64,
}

pub(super) async fn reset(
    Extension(user): Extension<User>,
    Params(Named { name }): Params<Named>,
    Body(Reset { topic, offsets }): Body<Reset>,
) -> Result<StatusCode> {
    let offsets: Vec<_> = offsets.iter().map(|one| (one.partition, one.offset.0)).collect();
    user.audit(format!("group {name} topic {topic} to (partition, offset) {offsets:?}"));
    offsets::reset(user.caller(), &name, &topic, &offsets).await?;
    Ok(StatusCode::NO_CONTENT)
}

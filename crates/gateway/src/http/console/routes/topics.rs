//! Topics and their partitions.

use std::collections::BTreeMap;

use axum::{Extension, Json, http::StatusCode};
use serde::Deserialize;
use serde_json::{Value, json};
use store::{StorageFormat, TopicRef};
use wire::ErrorCode;

use crate::{
    acl::{Operation, Resource},
    http::console::{
        access::User,
        error::Result,
        extract::{Body, List, Named, Params, Reply, page_json},
    },
    operations::{
        topic_creation::{self, TopicSpec},
        topic_details::{self, SizedTopic},
        topics::{self, PartitionIncrease},
    },
};

const PERMISSIONS: [(&str, Operation); 6] = [
    ("read", Operation::Read),
    ("write", Operation::Write),
    ("alter", Operation::Alter),
    ("delete", Operation::Delete),
    ("describe_configs", Operation::DescribeConfigs),
    ("alter_configs", Operation::AlterConfigs),
];

pub(super) async fn list(Extension(user): Extension<User>, List(request): List) -> Reply {
    Ok(page_json(topic_details::list(user.caller(), &request).await?, summary_json))
}

fn summary_json(SizedTopic { topic, size }: &SizedTopic) -> Value {
    json!({
        "name": topic.name,
        "partitions": topic.partition_count,
        "records": size.records.to_string(),
        "payload_bytes": size.payload_bytes,
        "retention_seconds": size.retention.map(|retention| retention.as_secs()),
        "storage_format": if topic.config.storage_format == StorageFormat::Rows { "rows" } else { "batches" },
        "compacted": topic.config.compacted,
        "groups": size.groups.len(),
    })
}

pub(super) async fn describe(Extension(user): Extension<User>, Params(Named { name }): Params<Named>) -> Reply {
    let (sized, ends) = topic_details::describe(user.caller(), &name).await?;
    let partitions = ends.iter().map(|(partition, end)| {
        let [start, stable, end] = [end.start, end.stable, end.high].map(|offset| offset.get().to_string());
        json!({"partition": partition, "start_offset": start, "stable_offset": stable, "end_offset": end})
    });
    let allowed = PERMISSIONS
        .iter()
        .filter(|(_, operation)| user.caller().client().is_allowed(*operation, Resource::Topic(&name)));
    Ok(Json(json!({
        "summary": summary_json(&sized),
        "id": sized.topic.topic_id.to_string(),
        "created_at": sized.topic.created_at_ms,
        "partitions": Value::from_iter(partitions),
        "permissions": Value::from_iter(allowed.map(|(name, _)| *name)),
    })))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct NewTopic {
    name: String,
    partitions: Option<i32>,
    #[serde(default)]
    configs: BTreeMap<String, String>,
}

pub(super) async fn create(Extension(user): Extension<User>, Body(new): Body<NewTopic>) -> Result<StatusCode> {
    let NewTopic { name, partitions, configs } = &new;
    user.audit(format!("topic {name} with {configs:?}"));
    let spec = TopicSpec {
        name,
        configs: configs.iter().map(|(name, value)| (name.as_str(), Some(value.as_str()))).collect(),
        partitions: topic_creation::partition_count(*partitions, user.console.shared.config.topics.num_partitions),
    };
    topic_creation::create_topics(user.caller(), vec![spec], false)
        .await?
        .into_iter()
        .try_for_each(|created| created.map(drop))?;
    Ok(StatusCode::NO_CONTENT)
}

pub(super) async fn delete(
    Extension(user): Extension<User>,
    Params(Named { name }): Params<Named>,
) -> Result<StatusCode> {
    user.audit(format!("topic {name}"));
    let deleted = topics::delete_topics(user.caller(), &[TopicRef::Name(&name)]).await?.pop().flatten();
    deleted.unwrap_or(Err(ErrorCode::UnknownTopicOrPartition))?;
    Ok(StatusCode::NO_CONTENT)
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct PartitionCount {
    count: i32,
}

pub(super) async fn add_partitions(
    Extension(user): Extension<User>,
    Params(Named { name }): Params<Named>,
    Body(PartitionCount { count }): Body<PartitionCount>,
) -> Result<StatusCode> {
    user.audit(format!("topic {name} to {count} partitions"));
    let increase = PartitionIncrease { topic: &name, count, assignments: None };
    topics::add_partitions(user.caller(), &[increase], false).await?.into_iter().try_for_each(|added| added)?;
    Ok(StatusCode::NO_CONTENT)
}

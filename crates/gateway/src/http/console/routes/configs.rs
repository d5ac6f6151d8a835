//! The configurations of topics and groups.

use std::collections::BTreeMap;

use axum::{Extension, Json, http::StatusCode};
use serde_json::{Value, json};

use crate::{
    config_resource::{Change, Changes, Entry, Kind, Operation, Source},
    http::console::{
        access::User,
        error::Result,
        extract::{Body, Named, Params, Reply},
    },
    operations::configs::{self, Alteration},
};

/// `None` restores a default.
type Values = BTreeMap<String, Option<String>>;

pub(super) async fn of_topic(Extension(user): Extension<User>, Params(Named { name }): Params<Named>) -> Reply {
    Ok(Json(configs::describe_topic(user.caller(), &name).await?.iter().map(entry_json).collect()))
}

pub(super) async fn of_group(Extension(user): Extension<User>, Params(Named { name }): Params<Named>) -> Reply {
    Ok(Json(configs::describe_group(user.caller(), &name).await?.iter().map(entry_json).collect()))
}

fn entry_json(entry: &Entry) -> Value {
    let source = match entry.source {
        Source::Topic => "topic",
        Source::Group => "group",
        Source::Default => "default",
        _ => "broker",
    };
    json!({"name": entry.name, "value": entry.value, "source": source, "documentation": entry.documentation})
}

pub(super) async fn alter_topic(
    Extension(user): Extension<User>,
    Params(Named { name }): Params<Named>,
    Body(values): Body<Values>,
) -> Result<StatusCode> {
    user.audit(format!("topic {name} with {}", json!(values)));
    alter(&user, Kind::TOPIC, &name, &values).await
}

pub(super) async fn alter_group(
    Extension(user): Extension<User>,
    Params(Named { name }): Params<Named>,
    Body(values): Body<Values>,
) -> Result<StatusCode> {
    user.audit(format!("group {name} with {}", json!(values)));
    alter(&user, Kind::GROUP, &name, &values).await
}

async fn alter(user: &User, resource_type: i8, resource_name: &str, values: &Values) -> Result<StatusCode> {
    let changes = values.iter().map(|(name, value)| {
        let operation = if value.is_some() { Operation::Set } else { Operation::Delete };
        Change { name, operation: Some(operation), value: value.as_deref() }
    });
    let alteration = Alteration { resource_type, resource_name, changes: Changes::new(changes, false) };
    configs::alter(user.caller(), vec![alteration], false).await.into_iter().try_for_each(|altered| altered)?;
    Ok(StatusCode::NO_CONTENT)
}

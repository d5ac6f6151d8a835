//! The schema registry's subjects and versions.

use axum::{Extension, Json};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::{
    http::console::{
        access::User,
        extract::{List, Named, Params, Reply, page_json},
    },
    operations::schemas,
};

pub(super) async fn list(Extension(user): Extension<User>, List(request): List) -> Reply {
    Ok(page_json(
        schemas::list(user.caller(), &request).await?,
        |subject| json!({"name": subject.name, "format": subject.format, "versions": subject.versions, "latest_version": subject.latest_version}),
    ))
}

pub(super) async fn describe(Extension(user): Extension<User>, Params(Named { name }): Params<Named>) -> Reply {
    let (config, versions) = schemas::describe(user.caller(), &name).await?;
    let versions = Value::from_iter(versions.iter().map(|version| version.version));
    Ok(Json(json!({"name": name, "compatibility": json!(config)["compatibilityLevel"], "versions": versions})))
}

#[derive(Deserialize)]
pub(super) struct Version {
    name: String,
    version: i32,
}

pub(super) async fn version(
    Extension(user): Extension<User>,
    Params(Version { name, version }): Params<Version>,
) -> Reply {
    let schema = schemas::version(user.caller(), &name, version).await?;
    Ok(Json(json!({
        "version": version,
        "id": schema.key.id,
        "format": schema.definition.format.name(),
        "schema": schema.definition.text,
        "references": schema.definition.references,
    })))
}

//! Captures and sinks.

use axum::{Extension, Json, http::StatusCode};
use serde::Deserialize;
use serde_json::json;
use store::ConnectorCommand;

use crate::{
    http::console::{
        access::User,
        error::Result,
        extract::{Body, List, Params, Reply, page_json},
    },
    operations::connectors,
};

#[derive(Deserialize)]
pub(super) struct Name {
    name: String,
}

pub(super) async fn list(Extension(user): Extension<User>, List(request): List) -> Reply {
    Ok(page_json(connectors::list(user.caller(), &request).await?, |connector| {
        let mut json = json!(connector);
        json["backlog"] = connector.backlog.to_string().into();
        json
    }))
}

pub(super) async fn pause(Extension(user): Extension<User>, Params(Name { name }): Params<Name>) -> Result<StatusCode> {
    user.audit(format!("connector {name}"));
    connectors::change(user.caller(), &name, ConnectorCommand::Pause).await?;
    Ok(StatusCode::NO_CONTENT)
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Resumption {
    #[serde(default)]
    skip_failed: bool,
}

pub(super) async fn resume(
    Extension(user): Extension<User>,
    Params(Name { name }): Params<Name>,
    Body(Resumption { skip_failed }): Body<Resumption>,
) -> Result<StatusCode> {
    user.audit(format!("connector {name} with skip_failed={skip_failed}"));
    connectors::change(user.caller(), &name, ConnectorCommand::Resume { skip_failed }).await?;
    Ok(StatusCode::NO_CONTENT)
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Resync {
    #[serde(default)]
    dry_run: bool,
}

pub(super) async fn resync(
    Extension(user): Extension<User>,
    Params(Name { name }): Params<Name>,
    Body(Resync { dry_run }): Body<Resync>,
) -> Result<StatusCode> {
    user.audit(format!("connector {name} with dry_run={dry_run}"));
    connectors::change(user.caller(), &name, ConnectorCommand::Resync { dry_run }).await?;
    Ok(StatusCode::NO_CONTENT)
}

#[derive(Deserialize)]
pub(super) struct Removal {
    name: String,
    #[serde(default)]
    discard_backlog: bool,
}

pub(super) async fn remove(
    Extension(user): Extension<User>,
    Params(Removal { name, discard_backlog }): Params<Removal>,
) -> Reply {
    user.audit(format!("connector {name} with discard_backlog={discard_backlog}"));
    let is_removed = connectors::change(user.caller(), &name, ConnectorCommand::Remove { discard_backlog }).await?;
    Ok(Json(json!({"removed": is_removed})))
}

//! Liveness and readiness, as probes of Kubernetes and load balancers ask for them.

use std::sync::Arc;

use axum::{Json, extract::State, http::StatusCode};
use serde::Serialize;
use serde_json::{Value, json};

use crate::operations::Shared;

#[derive(Serialize)]
pub(super) struct Health {
    status: &'static str,
    /// Why the gateway is not ready, in words.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
}

/// 200 as long as the process answers at all; a restart would not bring Postgres back.
pub(super) async fn live() -> Json<Health> {
    Json(Health { status: "live", reason: None })
}

/// 200 while Kafka requests can be served, else 503 with the reason.
pub(super) async fn ready(State(shared): State<Arc<Shared>>) -> (StatusCode, Json<Health>) {
    match shared.why_not_ready() {
        None => (StatusCode::OK, Json(Health { status: "ready", reason: None })),
        reason => (StatusCode::SERVICE_UNAVAILABLE, Json(Health { status: "not ready", reason })),
    }
}

/// The same in the format of Redpanda's admin API, which `rpk cluster health` reads.
pub(super) async fn overview(State(shared): State<Arc<Shared>>) -> Json<Value> {
    let (reason, leadership) = (shared.why_not_ready(), shared.store.cluster.leadership());
    let nodes: Vec<i32> = leadership.iter().flat_map(|known| &known.leaders).map(|node| node.node_id).collect();
    Json(json!({
        "is_healthy": reason.is_none(),
        "unhealthy_reasons": reason.as_slice(),
        "controller_id": shared.config.node_id,
        "all_nodes": nodes,
        "nodes_down": [],
        "leaderless_partitions": [],
        "under_replicated_partitions": [],
    }))
}

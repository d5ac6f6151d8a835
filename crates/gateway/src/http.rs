//! The HTTP port: health, metrics, how far groups are, DataHub's requests about consumers, and the console.

mod access;
mod connections;
mod console;
mod groups;
mod health;
mod messaging;
mod metrics;

use std::sync::Arc;

use axum::{
    Router,
    middleware::from_fn_with_state,
    routing::{get, post},
};

use self::access::Access;
pub(crate) use self::connections::{max_connections, run};
use crate::operations::Shared;

/// Whoever looks after the process may ask for its health; for the rest see [`Access`].
fn router(shared: Arc<Shared>, access: Access) -> Router {
    let consumers = get(messaging::consumers).put(messaging::register).delete(messaging::unregister);
    let of_datahub = Router::new()
        .route("/transport", get(messaging::transport))
        .route("/{kind}/consumer/lag", get(messaging::lag))
        .route("/consumers", consumers)
        .route("/consumer/offsets/reset", post(messaging::reset_offsets));
    Router::new()
        .route("/metrics", get(metrics::metrics))
        .route("/groups/lag", get(groups::lag))
        .route("/groups/stuck-ahead", get(groups::stuck_ahead))
        .nest("/openapi/operations/messaging", of_datahub)
        .route_layer(from_fn_with_state(Arc::new(access), access::check))
        .route("/health/live", get(health::live))
        .route("/health/ready", get(health::ready))
        .route("/v1/status/ready", get(health::ready))
        .route("/v1/cluster/health_overview", get(health::overview))
        .with_state(shared.clone())
        .merge(console::router(shared))
}

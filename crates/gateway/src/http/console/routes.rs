//! The API's routes. Each handler converts a request to an operation, and its result to JSON.

mod groups;
mod overview;
mod queues;
mod records;
mod schemas;
mod security;
mod session;
mod topics;
mod transactions;

use std::sync::Arc;

use axum::{
    Router,
    middleware::from_fn_with_state,
    routing::{delete, get, patch, post, put},
};

use super::{
    access::{self, RouteClass},
    error::ConsoleError,
    state::Console,
};

pub(super) fn router(console: &Arc<Console>) -> Router<Arc<Console>> {
    let reads = Router::new()
        .route("/findings", get(overview::findings))
        .route("/topics", get(topics::list))
        .route("/topic", get(topics::describe))
        .route("/topic/configs", get(topics::configs))
        .route("/groups", get(groups::list))
        .route("/group", get(groups::describe))
        .route("/group/offsets/preview", post(groups::preview_reset))
        .route("/queues", get(queues::list))
        .route("/queue", get(queues::describe))
        .route("/queue/dead-records", get(queues::dead_records))
        .route("/subjects", get(schemas::list))
        .route("/subject", get(schemas::describe))
        .route("/subject/version", get(schemas::version))
        .route("/transactions", get(transactions::list))
        .route("/users", get(security::users))
        .route("/acls", get(security::acls));
    let limited_reads = Router::new()
        .route("/overview", get(overview::overview))
        .route("/records/query", post(records::query))
        .route("/records/sql", post(records::as_sql));
    let changes = Router::new()
        .route("/topics", post(topics::create))
        .route("/topic", delete(topics::delete))
        .route("/topic/partitions", put(topics::add_partitions))
        .route("/topic/configs", patch(topics::alter_configs))
        .route("/records", post(records::produce))
        .route("/records/resend", post(records::resend))
        .route("/group", delete(groups::delete))
        .route("/group/offsets", put(groups::reset))
        .route("/queue/redrive", post(queues::redrive))
        .route("/transactions/abort", post(transactions::abort))
        .route("/user", put(security::set_user).delete(security::delete_user))
        .route("/acls", post(security::create_acl))
        .route("/acls/delete", post(security::delete_acl));
    let guard = |class| from_fn_with_state((console.clone(), class), access::check);
    Router::new()
        .route("/session", get(session::describe).post(session::log_in).delete(session::log_out))
        .merge(reads.route_layer(guard(RouteClass::Read)))
        .merge(limited_reads.route_layer(guard(RouteClass::LimitedRead)))
        .merge(changes.route_layer(guard(RouteClass::Change)))
        .method_not_allowed_fallback(async || ConsoleError::wrong_method())
}

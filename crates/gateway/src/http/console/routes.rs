//! The API's routes. Each handler converts a request to an operation, and its result to JSON.

mod configs;
mod connectors;
mod groups;
mod jobs;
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
    extract::Request,
    handler::Handler,
    middleware::from_fn_with_state,
    response::Response,
    routing::{MethodFilter as Method, MethodRouter},
};
use futures::future::BoxFuture;

use super::{
    access::{self, RouteClass},
    error::ConsoleError,
    state::Console,
};

pub(super) fn router(console: &Arc<Console>) -> Router<Arc<Console>> {
    let reads = Router::new()
        .route("/findings", on(Method::GET, overview::findings))
        .route("/topics", on(Method::GET, topics::list))
        .route("/topic", on(Method::GET, topics::describe))
        .route("/topic/configs", on(Method::GET, configs::of_topic))
        .route("/groups", on(Method::GET, groups::list))
        .route("/group", on(Method::GET, groups::describe))
        .route("/group/configs", on(Method::GET, configs::of_group))
        .route("/group/offsets/preview", on(Method::POST, groups::preview_reset))
        .route("/queues", on(Method::GET, queues::list))
        .route("/queue", on(Method::GET, queues::describe))
        .route("/queue/jobs", on(Method::GET, jobs::list))
        .route("/queue/dead-records", on(Method::GET, queues::dead_records))
        .route("/schedules", on(Method::GET, jobs::schedules))
        .route("/connectors", on(Method::GET, connectors::list))
        .route("/subjects", on(Method::GET, schemas::list))
        .route("/subject", on(Method::GET, schemas::describe))
        .route("/subject/version", on(Method::GET, schemas::version))
        .route("/transactions", on(Method::GET, transactions::list))
        .route("/users", on(Method::GET, security::users))
        .route("/acls", on(Method::GET, security::acls));
    let limited_reads = Router::new()
        .route("/overview", on(Method::GET, overview::overview))
        .route("/records/query", on(Method::POST, records::query))
        .route("/records/sql", on(Method::POST, records::as_sql));
    let changes = Router::new()
        .route("/topics", on(Method::POST, topics::create))
        .route("/topic", on(Method::DELETE, topics::delete))
        .route("/topic/partitions", on(Method::PUT, topics::add_partitions))
        .route("/topic/configs", on(Method::PATCH, configs::alter_topic))
        .route("/records", on(Method::POST, records::produce))
        .route("/records/resend", on(Method::POST, records::resend))
        .route("/group", on(Method::DELETE, groups::delete))
        .route("/group/offsets", on(Method::PUT, groups::reset))
        .route("/group/configs", on(Method::PATCH, configs::alter_group))
        .route("/queue/paused", on(Method::PUT, queues::set_paused))
        .route("/queue/redrive", on(Method::POST, queues::redrive))
        .route("/jobs/cancel", on(Method::POST, jobs::cancel))
        .route("/jobs/reschedule", on(Method::POST, jobs::reschedule))
        .route("/connector", on(Method::DELETE, connectors::remove))
        .route("/connector/pause", on(Method::POST, connectors::pause))
        .route("/connector/resume", on(Method::POST, connectors::resume))
        .route("/connector/resync", on(Method::POST, connectors::resync))
        .route("/transactions/abort", on(Method::POST, transactions::abort))
        .route("/user", on(Method::PUT, security::set_user))
        .route("/user", on(Method::DELETE, security::delete_user))
        .route("/acls", on(Method::POST, security::create_acl))
        .route("/acls/delete", on(Method::POST, security::delete_acl));
    let guard = |class| from_fn_with_state((console.clone(), class), access::check);
    Router::new()
        .route("/session", on(Method::GET, session::describe))
        .route("/session", on(Method::POST, session::log_in))
        .route("/session", on(Method::DELETE, session::log_out))
        .merge(reads.route_layer(guard(RouteClass::Read)))
        .merge(limited_reads.route_layer(guard(RouteClass::LimitedRead)))
        .merge(changes.route_layer(guard(RouteClass::Change)))
        .method_not_allowed_fallback(async || ConsoleError::wrong_method())
}

/// Compiling axum's layers separately for each handler's type would take about a fifth of this crate's build time.
#[derive(Clone)]
struct BoxedHandler(Arc<dyn Fn(Request, Arc<Console>) -> BoxFuture<'static, Response> + Send + Sync>);

impl Handler<(), Arc<Console>> for BoxedHandler {
    type Future = BoxFuture<'static, Response>;

    fn call(self, request: Request, console: Arc<Console>) -> Self::Future {
        self.0(request, console)
    }
}

fn on<T: 'static>(method: Method, handler: impl Handler<T, Arc<Console>>) -> MethodRouter<Arc<Console>> {
    let call =
        move |request, console| -> BoxFuture<'static, Response> { Box::pin(handler.clone().call(request, console)) };
    axum::routing::on(method, BoxedHandler(Arc::new(call)))
}

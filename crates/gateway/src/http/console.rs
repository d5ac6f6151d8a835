//! The web console: its embedded assets, and the JSON API that `console/openapi.yaml` describes.
//!
//! A request passes [`browser_guard`] and [`access`], and then a handler in [`routes`] converts it to an operation.

mod access;
mod assets;
mod browser_guard;
mod cached;
mod error;
mod extract;
mod monitor;
mod payload;
mod routes;
mod sessions;
mod state;

use std::sync::Arc;

use axum::{
    Router,
    http::StatusCode,
    middleware::from_fn_with_state,
    response::Redirect,
    routing::{any, get},
};

use self::state::Console;
use crate::operations::Shared;

pub(super) fn router(shared: Arc<Shared>) -> Router {
    if !shared.config.console.is_enabled() {
        let disabled = get((StatusCode::NOT_FOUND, "The console is disabled. Start the gateway with --console.\n"));
        return Router::new().route("/", disabled.clone()).route("/console/", disabled);
    }
    let console = Arc::new(Console::new(shared));
    monitor::start(&console);
    // Relative, so that a reverse proxy can add a path prefix.
    let redirect = get(async || Redirect::temporary("console/"));
    Router::new()
        .route("/", redirect.clone())
        .route("/console", redirect)
        .route("/console/", get(assets::page))
        .route("/console/{page}", get(assets::page))
        .route("/console/assets/{name}", get(assets::file))
        .route("/console/api/v1/openapi.json", get(assets::openapi))
        .route("/console/api/{*unknown}", any(async || error::ConsoleError::no_route()))
        .nest("/console/api/v1", routes::router(&console))
        .route_layer(from_fn_with_state(console.clone(), browser_guard::check))
        .with_state(console)
}

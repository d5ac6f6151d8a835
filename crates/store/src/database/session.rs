//! What every connection to Postgres is set up with, and the ones outside of the pools.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use postgres_transport::{Relay, Server};
use sqlx::{
    AssertSqlSafe, ConnectOptions, Connection, PgConnection, PgPool, Row,
    postgres::{PgConnectOptions, PgPoolOptions},
};
use tokio::time::timeout;

use super::settings::Settings;
use crate::{config::PostgresConfig, error::StoreError};

/// The minimum time between two warnings about connections that could not be set up.
const WARNING_INTERVAL: Duration = Duration::from_secs(30);

/// The source of connections that may write to one server.
pub(super) struct Sessions {
    relay: Relay,
    setup_sql: String,
    address: String,
    warned_at: Mutex<Option<Instant>>,
}

impl Sessions {
    pub(super) fn new(config: &PostgresConfig, server: &Server) -> Result<Sessions, StoreError> {
        let settings = Settings::new(config);
        Ok(Sessions {
            setup_sql: settings.session_sql("pgqueue-gateway"),
            relay: server.relay(Some(settings.for_transactions()))?,
            address: server.to_string(),
            warned_at: Mutex::default(),
        })
    }

    pub(super) fn options(&self) -> &PgConnectOptions {
        self.relay.options()
    }

    /// Runs once on each new connection, before its first use.
    pub(super) async fn set_up(&self, connection: &mut PgConnection) -> Result<(), sqlx::Error> {
        sqlx::raw_sql(AssertSqlSafe(self.setup_sql.as_str())).execute(&mut *connection).await?;
        if is_read_only(connection).await? {
            let reason = "the server is read-only: it is a standby, or default_transaction_read_only is on";
            return Err(sqlx::Error::Io(std::io::Error::other(reason)));
        }
        Ok(())
    }

    /// For a pool, which does not return the errors of [`Sessions::set_up`] but retries many times a second.
    pub(super) fn warn_about(&self, error: &sqlx::Error) {
        let mut warned_at = self.warned_at.lock().unwrap_or_else(PoisonError::into_inner);
        if warned_at.is_none_or(|at| at.elapsed() >= WARNING_INTERVAL) {
            *warned_at = Some(Instant::now());
            tracing::warn!(server = self.address, %error, "cannot use a new PostgreSQL connection; retrying");
        }
    }
}

/// A connection outside the pool, set up alike.
pub(super) async fn connect_alone(config: &PostgresConfig, server: &Server) -> Result<PgConnection, StoreError> {
    let connecting = async {
        let sessions = Sessions::new(config, server)?;
        let mut connection = sessions.options().connect().await?;
        match sessions.set_up(&mut connection).await {
            Ok(()) => Ok(connection),
            Err(error) => {
                let _ = connection.close().await; // the first error is the one to tell
                Err(StoreError::from(error))
            }
        }
    };
    timeout(config.acquire_timeout, connecting)
        .await
        .unwrap_or_else(|_| Err(StoreError::Unavailable("the connection attempt timed out".to_owned())))
}

/// One connection for LISTEN.
pub(super) fn for_listening(config: &PostgresConfig, server: &Server) -> Result<PgPool, StoreError> {
    let relay = server.relay(None)?;
    let options = relay.options().clone();
    let setup: Arc<str> = Settings::new(config).session_sql("pgqueue-gateway listening").into();
    Ok(PgPoolOptions::new()
        .max_connections(1)
        .max_lifetime(None)
        .idle_timeout(None)
        .acquire_timeout(config.acquire_timeout)
        .after_connect(move |connection, _| {
            // The pool owns the relay through this closure.
            let _relay = &relay;
            let setup = AssertSqlSafe(Arc::clone(&setup));
            Box::pin(async move { sqlx::raw_sql(setup).execute(connection).await.map(drop) })
        })
        .connect_lazy_with(options))
}

/// Of the gateway's sessions. Whoever has set others gives these back: behind a pooler the session outlives the
/// connection.
pub(crate) fn time_outs(config: &PostgresConfig) -> String {
    let (statement, lock) = (config.statement_timeout.as_millis(), config.lock_timeout.as_millis());
    format!("SET statement_timeout = {statement}; SET lock_timeout = {lock}")
}

pub(super) async fn is_read_only(connection: &mut PgConnection) -> Result<bool, sqlx::Error> {
    sqlx::raw_sql("SELECT current_setting('transaction_read_only')::bool").fetch_one(connection).await?.try_get(0)
}

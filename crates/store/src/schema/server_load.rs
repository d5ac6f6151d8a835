//! The PostgreSQL server's version, connections and response time.

use std::time::{Duration, Instant};

use sqlx::Row;

use super::handle::Schema;
use crate::error::StoreError;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServerLoad {
    pub version: String,
    pub round_trip: Duration,
    /// Of all clients and databases.
    pub connections: i64,
    pub max_connections: i32,
}

const LOAD: &str = "SELECT current_setting('server_version') AS version, \
    current_setting('max_connections')::int AS max_connections, \
    (SELECT coalesce(sum(numbackends), 0) FROM pg_stat_database) AS connections";

impl Schema {
    /// # Errors
    /// The database cannot be queried.
    pub async fn server_load(&self) -> Result<ServerLoad, StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        let row = sqlx::query(LOAD).fetch_one(&mut *connection).await?;
        let start = Instant::now();
        sqlx::raw_sql("SELECT").execute(&mut *connection).await?;
        Ok(ServerLoad {
            round_trip: start.elapsed(),
            version: row.try_get("version")?,
            connections: row.try_get("connections")?,
            max_connections: row.try_get("max_connections")?,
        })
    }
}

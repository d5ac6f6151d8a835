//! Pgpool-II settings under which the gateway reads stale data or stalls. Only Pgpool-II's own commands reveal them.

use sqlx::{AssertSqlSafe, PgConnection, Row};

use super::handle::Schema;
use crate::error::StoreError;

impl Schema {
    /// One sentence for each such setting, for a gateway that opens up to `connections`. Without Pgpool-II, PostgreSQL
    /// logs one error for the unknown command.
    ///
    /// # Errors
    /// The database cannot be queried.
    pub async fn pgpool_problems(&self, connections: u32) -> Result<Vec<String>, StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        let servers = match sqlx::raw_sql("SHOW pool_nodes").fetch_all(&mut *connection).await {
            Err(sqlx::Error::Database(_)) => return Ok(Vec::new()),
            nodes => nodes?.len(),
        };
        let mut problems = Vec::new();
        if setting(&mut connection, "memory_cache_enabled").await? == "on" {
            problems.push(
                "Pgpool-II caches query results and misses the changes that functions make; set memory_cache_enabled \
                 to off",
            );
        }
        if servers > 1 && setting(&mut connection, "load_balance_mode").await? == "on" {
            problems.push("Pgpool-II sends reads to servers that can lag behind; set load_balance_mode to off");
        }
        let mode = setting(&mut connection, "backend_clustering_mode").await?;
        if servers > 1 && ["native_replication", "snapshot_isolation"].contains(&mode.as_str()) {
            problems.push(
                "Pgpool-II runs each write on several servers, which then store different IDs; set \
                 backend_clustering_mode to streaming_replication",
            );
        }
        let mut problems: Vec<String> = problems.into_iter().map(str::to_owned).collect();
        let children = setting(&mut connection, "num_init_children").await?;
        if children.parse().is_ok_and(|children: u32| children < connections) {
            problems.push(format!(
                "Pgpool-II serves {children} connections and lets further ones wait; set num_init_children to at least \
                 {connections} for each gateway"
            ));
        }
        Ok(problems)
    }
}

async fn setting(connection: &mut PgConnection, name: &str) -> Result<String, StoreError> {
    let row = sqlx::raw_sql(AssertSqlSafe(format!("PGPOOL SHOW {name}"))).fetch_one(connection).await?;
    // Pgpool-II declares no column type.
    Ok(row.try_get_unchecked(0)?)
}

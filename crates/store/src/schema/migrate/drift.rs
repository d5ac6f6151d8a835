//! Finds and repairs privileges, triggers and views that differ from the migration scripts (docs/postgres.md).

use std::time::Duration;

use sqlx::{PgConnection, Row, types::Json};
use tokio::time::Instant;

use super::{declared::Declared, lock::MigrationLock, status::Facts};
use crate::{
    database::{Database, Tables},
    error::StoreError,
    schema::ddl::{self, DdlLimits},
};

/// Total time for retrying repairs that wait for a table lock. Start-up waits for this.
const LOCK_RETRY_TIME: Duration = Duration::from_secs(5);

/// One difference between the system catalog and the migration scripts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Drift {
    pub description: String,
    /// Whether it puts data at risk. Otherwise another safeguard still holds.
    pub is_unsafe: bool,
    /// The SQL that repairs it.
    pub repair: String,
}

/// The outcome of the repairs in a migration.
#[derive(Debug, Clone, Default)]
pub struct DriftReport {
    pub repaired: Vec<Drift>,
    /// The role does not own the object, or its table was locked.
    pub remaining: Vec<Drift>,
}

/// Empty unless the schema has this gateway's version: other versions declare other objects.
pub(super) async fn find(connection: &mut PgConnection, tables: &Tables) -> Result<Vec<Drift>, StoreError> {
    if !Facts::gather(connection, tables).await?.is_this_version() {
        return Ok(Vec::new());
    }
    let rows = sqlx::query(include_str!("drift.sql"))
        .bind(Json(Declared::from_scripts(tables)))
        .bind(&tables.message)
        .bind([tables.kafka_scram_credential.as_str()])
        .bind(&tables.kafka_migration)
        .fetch_all(connection)
        .await?;
    rows.iter()
        .map(|row| {
            Ok(Drift {
                description: row.try_get("description")?,
                is_unsafe: row.try_get("is_unsafe")?,
                repair: row.try_get("repair")?,
            })
        })
        .collect()
}

pub(super) async fn missing_grants(connection: &mut PgConnection, tables: &Tables) -> Result<Vec<String>, StoreError> {
    let query = sqlx::query_scalar(include_str!("missing_grants.sql"))
        .bind(Json(Declared::from_scripts(tables)))
        .bind(format!("{}.{}_", tables.schema, tables.prefix));
    Ok(query.fetch_all(connection).await?)
}

/// Takes the migration lock only if there is drift. A failed repair is reported and does not stop the others.
pub(super) async fn repair(db: &Database, connection: &mut PgConnection) -> Result<DriftReport, StoreError> {
    if find(connection, db.tables()).await?.is_empty() {
        return Ok(DriftReport::default());
    }
    let lock = MigrationLock::acquire(db).await?;
    let report = repair_locked(connection, db.tables()).await;
    lock.release().await;
    report
}

async fn repair_locked(connection: &mut PgConnection, tables: &Tables) -> Result<DriftReport, StoreError> {
    let mut found = find(connection, tables).await?;
    let deadline = Instant::now() + LOCK_RETRY_TIME;
    let mut timed_out = false;
    for drift in &found {
        let give_up_after = deadline.saturating_duration_since(Instant::now());
        // Another role could otherwise delay start-up by locking many tables of its own.
        if timed_out && !drift.is_unsafe {
            continue;
        }
        if let Err(error) = ddl::in_transaction(connection, &drift.repair, DdlLimits { give_up_after }).await {
            timed_out |= matches!(error, StoreError::Contended(_));
            tracing::warn!(
                %error,
                statement = drift.repair,
                "cannot repair schema drift; run the statement as the object's owner"
            );
        }
    }
    // REVOKE succeeds without effect when another role made the grant.
    let remaining = find(connection, tables).await?;
    found.retain(|drift| !remaining.contains(drift));
    Ok(DriftReport { repaired: found, remaining })
}

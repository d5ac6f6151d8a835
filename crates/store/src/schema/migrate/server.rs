//! What the server's settings, and the user's place in it, do to the gateway.

use sqlx::{PgConnection, Row};

use crate::{database::Tables, error::StoreError};

/// A sentence if row security hides rows from the gateway: it would give out offsets twice.
pub(super) async fn hidden_rows(connection: &mut PgConnection, tables: &Tables) -> Result<Option<String>, StoreError> {
    let row = sqlx::query(include_str!("hidden_rows.sql"))
        .bind(tables.bare_schema())
        .bind(format!("{}_", tables.prefix))
        .bind(&tables.message)
        .fetch_one(connection)
        .await?;
    let (user, tables): (String, Option<String>) = (row.try_get("user")?, row.try_get("tables")?);
    Ok(tables.map(|tables| {
        format!(
            "row-level security hides rows from role {user}; grant the role BYPASSRLS, or disable row-level security \
             on {tables}"
        )
    }))
}

/// A sentence if the server has too few locks for this many connections that each look at all time partitions.
pub(super) async fn too_few_locks(
    connection: &mut PgConnection,
    tables: &Tables,
    connections: u32,
) -> Result<Option<String>, StoreError> {
    let row = sqlx::query(include_str!("locks.sql")).bind(&tables.message).fetch_one(connection).await?;
    let count = |name: &str| row.try_get::<i64, _>(name);
    let (partitions, most, sessions) = (count("time_partitions")?, count("max_locks")?, count("sessions")?);
    let needed = count("locks")? * i64::from(connections);
    Ok((needed > most * sessions).then(|| {
        format!(
            "{connections} connections that read {partitions} time partitions need {needed} locks, but PostgreSQL's \
             lock table holds {}; raise max_locks_per_transaction from {most} to {}",
            most * sessions,
            needed / sessions + 1
        )
    }))
}

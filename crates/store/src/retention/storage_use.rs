//! Measures and reclaims the space of the gateway's tables without a superuser (storage.md D24).

use std::time::Duration;

use sqlx::{AssertSqlSafe, Connection, Row};

use super::handle::Retention;
use crate::{contention::TableSpace, database::statements, error::StoreError};

statements! {
    pub(super) struct StorageStatements;

    /// ($1 table prefix) → total_bytes, staged_bytes, dead_rows. The tables of an installation with a longer prefix do not match.
    storage_use: "SELECT coalesce(sum(pg_total_relation_size(t.oid)), 0)::bigint AS total_bytes, \
          {kafka_staged_bytes}() AS staged_bytes, (SELECT coalesce(sum(pg_stat_get_dead_tuples(table_id)), 0)::bigint \
            FROM {kafka_message_tables}()) AS dead_rows \
        FROM (SELECT c.oid FROM pg_class c JOIN pg_class m ON m.relnamespace = c.relnamespace \
               WHERE m.oid = '{message}'::regclass AND c.relkind = 'r' \
                 AND c.relname ~ ('^' || $1 || '_(kafka_.*|topic|content_type|consumer_offset|consumer_registration|message_group_lease)$') \
              UNION SELECT table_id FROM {kafka_message_tables}()) t";

    estimate_reusable_space: include_str!("estimate_reusable_space.sql");

    /// → is_owner.
    is_owner: "SELECT pg_has_role(relowner, 'USAGE') AS is_owner FROM pg_class WHERE oid = '{message}'::regclass";
}

/// The sizes of the gateway's tables with their indexes, in bytes.
#[derive(Debug, Clone, Copy)]
pub struct StorageUse {
    pub total_bytes: u64,
    /// The part in the tables that SQL senders write.
    pub staged_bytes: u64,
    /// The deleted rows of `message` that VACUUM has not removed, by PostgreSQL's statistics.
    pub dead_rows: u64,
}

impl Retention {
    /// # Errors
    /// If the query fails.
    pub async fn storage_use(&self) -> Result<StorageUse, StoreError> {
        let row = self.row(self.storage_statements.storage_use().bind(&self.db.tables().prefix)).await?;
        let number = |column| row.try_get(column).map(i64::unsigned_abs);
        Ok(StorageUse {
            total_bytes: number("total_bytes")?,
            staged_bytes: number("staged_bytes")?,
            dead_rows: number("dead_rows")?,
        })
    }

    /// Like [`Retention::reusable_space`], but from a sample of the rows, for any role.
    ///
    /// # Errors
    /// If the query fails.
    pub async fn estimate_reusable_space(&self) -> Result<TableSpace, StoreError> {
        let row = self.row(self.storage_statements.estimate_reusable_space()).await?;
        let bytes = |column| row.try_get(column).map(i64::unsigned_abs);
        Ok(TableSpace { table_bytes: bytes("table_bytes")?, toast_bytes: bytes("toast_bytes")? })
    }

    /// Vacuums the tables that hold records, and rewrites the mostly empty time partitions whose rows take at most
    /// `max_rewrite_bytes`. Returns the names of these. A role that does not own the tables leaves them to autovacuum.
    ///
    /// # Errors
    /// If a statement fails.
    pub async fn reclaim_space(&self, max_rewrite_bytes: u64) -> Result<Vec<String>, StoreError> {
        if !self.row(self.storage_statements.is_owner()).await?.try_get::<bool, _>("is_owner")? {
            return Ok(Vec::new());
        }
        let tables = self.db.tables();
        let names =
            [&tables.message, &tables.kafka_outbox, &tables.kafka_job, &tables.kafka_change, &tables.kafka_resync_key];
        let names = names.map(String::as_str).join(", ");
        let mut connection = self.db.connect_alone().await?;
        self.db.set_session_timeouts(&mut connection, Duration::ZERO, self.db.config().postgres.lock_timeout).await?;
        let vacuum = format!("VACUUM (INDEX_CLEANUP ON, TRUNCATE ON, PARALLEL 0) {names}");
        sqlx::raw_sql(AssertSqlSafe(vacuum)).execute(&mut connection).await?;
        connection.close().await?;
        self.shrink_urgently(max_rewrite_bytes.saturating_mul(4)).await
    }
}

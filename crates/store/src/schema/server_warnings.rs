//! Settings that weaken a guarantee and that the gateway cannot override.

use super::handle::Schema;
use crate::error::StoreError;

impl Schema {
    /// Returns one sentence for each such setting, with its consequence and remedy.
    ///
    /// # Errors
    /// The database cannot be queried.
    pub async fn server_warnings(&self) -> Result<Vec<String>, StoreError> {
        let tables = self.db.tables();
        let query = sqlx::query_scalar(include_str!("server_warnings.sql"))
            .bind(tables.bare_schema())
            .bind(format!("{}_", tables.prefix));
        Ok(query.fetch_all(&mut *self.db.acquire_for_reads().await?).await?)
    }
}

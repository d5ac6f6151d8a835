//! Detects other programs' maintenance and reads that conflict with topic policies (storage.md D14, D15, D17).

use sqlx::Row;

use super::handle::Retention;
use crate::error::StoreError;

impl Retention {
    /// One message for each way in which another program may delete or misread a topic's records, with the remedy.
    ///
    /// # Errors
    /// If the query fails.
    pub async fn warnings(&self) -> Result<Vec<String>, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let rows = self.statements.warnings().fetch_all(&mut *connection).await?;
        rows.iter().map(|row| Ok(row.try_get("warning")?)).collect()
    }
}

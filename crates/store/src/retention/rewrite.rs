//! Replaces leaf tables of `message` by a copy of their needed rows (storage.md D17).

use std::time::Duration;

use sqlx::Row;
use tokio::time::{Instant, sleep};

use super::handle::Retention;
use crate::error::StoreError;

/// Writers of the old tables wait while this much is compared with its copy.
const MAX_COPIED_BYTES: u64 = 1 << 30;
/// A copy takes its size three times: unlogged, logged and as WAL.
const SHARE_OF_FREE_SPACE: u64 = 8;
const TIMEOUT: Duration = Duration::from_secs(600);
/// After this wait for older snapshots, the copy is kept for the next run.
const SNAPSHOT_WAIT: Duration = Duration::from_secs(2);
const SNAPSHOT_POLL: Duration = Duration::from_millis(50);

impl Retention {
    /// Rewrites the tables that a few long-lived rows keep from being dropped, and merges old time partitions. Returns the
    /// names of the new tables.
    ///
    /// # Errors
    /// If a statement fails.
    pub async fn rewrite_tables(&self) -> Result<Vec<String>, StoreError> {
        let (max_bytes, is_urgent) = self.db.free_space().map_or((MAX_COPIED_BYTES, false), |space| {
            (MAX_COPIED_BYTES.min(space.available_bytes / SHARE_OF_FREE_SPACE), space.is_low)
        });
        let mut rewritten = Vec::new();
        let mut outcome = self.attach_copy().await?;
        let mut has_copied = false;
        loop {
            // A copy that was discarded at once would probably be discarded again.
            let may_copy = outcome.as_ref().map_or(!has_copied, |name| !name.is_empty());
            rewritten.extend(outcome.filter(|name| !name.is_empty()));
            let next = self.statements.next_rewrite().bind(max_bytes.cast_signed()).bind(is_urgent);
            let relations: Option<String> = self.row_within(TIMEOUT, next).await?.try_get("relations")?;
            let Some(relations) = relations.filter(|_| may_copy) else { return Ok(rewritten) };
            if let Err(error) = self.row_within(TIMEOUT, self.statements.copy_tables().bind(relations)).await {
                // Without a copy, the expired rows must be deleted.
                self.row_within(TIMEOUT, self.statements.next_rewrite().bind(0_i64).bind(is_urgent)).await?;
                return Err(error);
            }
            has_copied = true;
            let deadline = Instant::now() + SNAPSHOT_WAIT;
            outcome = self.attach_copy().await?;
            while outcome.as_deref() == Some("") && Instant::now() < deadline {
                sleep(SNAPSHOT_POLL).await;
                outcome = self.attach_copy().await?;
            }
        }
    }

    async fn attach_copy(&self) -> Result<Option<String>, StoreError> {
        Ok(self.row_within(TIMEOUT, self.statements.attach_copy()).await?.try_get("name")?)
    }

    /// Deletes the expired rows that [`Retention::rewrite_tables`] could not remove with their table.
    pub(super) async fn delete_pinned_rows(&self, most: u32) -> Result<u64, StoreError> {
        let has_requests = self.row(self.statements.deletion_requests()).await?.try_get("has_requests")?;
        if has_requests { self.delete_rows(most).await } else { Ok(0) }
    }
}

//! Pauses and resumes queues.

use super::handle::Queues;
use crate::{database::statements, error::StoreError};

statements! {
    struct PauseStatements;

    /// ($1 group, $2 topic or NULL, $3 whether to pause).
    set_paused: "SELECT {kafka_set_paused}($1, $2, $3) WHERE {kafka_limit_lock_wait}(2000)";
}

impl Queues {
    /// Works like the SQL functions `pause` and `resume`. `None` stands for all topics.
    ///
    /// # Errors
    /// If the statement fails; [`StoreError::Refused`] for resuming one topic of a group that is paused for all.
    pub async fn set_paused(&self, group: &str, topic: Option<&str>, is_paused: bool) -> Result<(), StoreError> {
        let statements = PauseStatements::new(self.db.tables());
        let mut connection = self.db.acquire_for_coordination().await?;
        let group = self.db.encoding(&mut connection).await?.stored(group);
        statements.set_paused().bind(group).bind(topic).bind(is_paused).execute(&mut *connection).await?;
        Ok(())
    }
}

//! Clears a sink's warning of missed deletes if the captured table has all of its rows (connectors.md section 6).

use std::time::Duration;

use serde_json::{Value, json};
use store::{ConnectorError, Topic};
use tokio::time::Instant;

use super::{consumer::Consumer, row::RowChange};
use crate::{capture::max_row_bytes, workers::Result};

/// The time in which the delete of an extra row can still arrive.
const DELIVERY_TIME: Duration = Duration::from_secs(2);

/// It starts again with its task.
#[derive(Default)]
pub(super) struct Check {
    position: Option<Value>,
    /// The extra rows of the chunk, and when to read it again.
    suspects: Option<(Vec<RowChange>, Instant)>,
}

impl Consumer<'_> {
    /// Handles one chunk, and returns whether the next can follow immediately.
    pub(super) async fn check(&mut self, topic: &Topic, has_backlog: bool) -> Result<bool> {
        let is_due = self.check.suspects.as_ref().is_none_or(|(_, due)| Instant::now() >= *due);
        let Some(capture) = self.memory.state.check_against.filter(|_| is_due) else { return Ok(false) };
        match self.check_chunk(topic, capture, has_backlog).await {
            Ok(true) => return Ok(true),
            Err(ConnectorError::Store(error)) if error.is_contended() => return Ok(false),
            Err(error @ (ConnectorError::Store(_) | ConnectorError::Changed)) => return Err(error),
            // The warning remains if the tables cannot be compared.
            Ok(false) | Err(_) => {}
        }
        (self.memory.state.check_against, self.check) = (None, Check::default());
        Ok(false)
    }

    /// Returns false at the end.
    async fn check_chunk(&mut self, topic: &Topic, capture: i64, has_backlog: bool) -> Result<bool> {
        let (store, table) = (&self.context.store.connectors, self.table().await?);
        let position = self.check.position.clone().unwrap_or(json!({}));
        let chunk = store.read_chunk_at(self.sink, &position, max_row_bytes(topic)).await?;
        let (Some(chunk), Some(capture)) = (chunk, store.load(capture).await?) else { return Ok(false) };
        let mut extra = self.extra_rows(&table, &capture, &chunk).await?;
        let suspects = self.check.suspects.take().map(|(suspects, _)| suspects);
        extra.retain(|row| suspects.as_ref().is_none_or(|suspects| suspects.contains(row)));
        if !extra.is_empty() {
            self.check.suspects = Some((extra, Instant::now() + DELIVERY_TIME));
            return Ok(suspects.is_none() || has_backlog);
        }
        self.check.position = chunk.progress.next_position;
        if self.check.position.is_none() {
            self.sink.notes.differences.retain(|kind, _| !matches!(kind.as_str(), "deletes" | "unread"));
        }
        Ok(self.check.position.is_some())
    }
}

//! Makes a sink's table agree with the captured table (connectors.md section 6).
//!
//! A chunk is newer than every record that the sink has written, and each later change follows through the topic.

use std::sync::Arc;

use serde_json::json;
use store::{Chunk, Connector, ConnectorError, ResyncPhase, SinkBatch, Topic};

use super::{
    consumer::{Consumer, Item},
    request,
    row::{Cell, NO_PARTITION, RowChange},
    table::Table,
    writer::may_succeed_in_parts,
};
use crate::{
    capture::{max_row_bytes, records_of_chunk},
    differences::Resync,
    layout::Layout,
    literal::parse_row,
    record::Record,
    workers::Result,
};

fn failed(reason: &str) -> ConnectorError {
    ConnectorError::Failed(reason.to_owned())
}

impl Consumer<'_> {
    /// Handles one chunk, and returns whether the next can follow immediately.
    pub(super) async fn resync(&mut self, topic: &Topic) -> Result<bool> {
        if self.sink.notes.resync_position.is_none() {
            return Ok(false);
        }
        // This can start the resync again.
        let table = self.table().await?;
        let Some(mut resync) = Resync::of(self.sink) else { return Ok(false) };
        match self.resync_chunk(topic, &table, &mut resync).await {
            Ok(false) => {}
            Ok(true) => {
                let rejected = resync.position.rejected;
                resync.progress.error =
                    resync.progress.error.map(|first| format!("the table rejects {rejected} rows: {first}"));
                resync.finish(self.sink);
            }
            Err(ConnectorError::Store(error)) if error.is_contended() => return Ok(false),
            Err(error @ (ConnectorError::Store(_) | ConnectorError::Changed)) => return Err(error),
            Err(error) => {
                resync.progress.error = Some(error.to_string());
                resync.finish(self.sink);
            }
        }
        resync.store(self.sink);
        Ok(true)
    }

    /// Returns true after the last chunk. Deletes come first, because the rows can reuse their unique values.
    async fn resync_chunk(&mut self, topic: &Topic, table: &Arc<Table>, resync: &mut Resync) -> Result<bool> {
        let store = &self.context.store.connectors;
        let capture = store.load(resync.position.capture).await?.filter(|capture| !capture.is_removed);
        let mut capture = capture.ok_or_else(|| failed("the capture was removed"))?;
        if let Some(denial) = &capture.denial {
            return Err(failed(denial));
        }
        let is_deleting = resync.progress.phase != ResyncPhase::Writing;
        if resync.progress.phase == ResyncPhase::Waiting {
            resync.enter(ResyncPhase::Deleting, None);
        }
        let owner = if is_deleting { &*self.sink } else { &capture };
        let chunk = store.read_chunk_at(owner, &resync.chunk_position(), max_row_bytes(topic)).await?;
        let chunk = chunk.ok_or_else(|| failed("the table does not exist"))?;
        let (count, next) = (chunk.rows.len() as i64, chunk.progress.next_position.clone());
        let mut errors = Vec::new();
        let changes = if is_deleting {
            let extra = self.extra_rows(table, &capture, &chunk).await?;
            resync.progress.extra += extra.len() as i64;
            extra
        } else {
            let records = records_of_chunk(self.context, &capture, chunk).await?;
            self.differing_rows(table, records, resync, &mut errors).await?
        };
        if !resync.progress.dry_run {
            errors.extend(self.write_rows(topic, table, &changes).await?);
        }
        resync.position.rejected += errors.len() as i64;
        resync.progress.error = resync.progress.error.take().or(errors.into_iter().next());
        resync.progress.checked += count;
        (resync.position.rows, resync.position.chunk) = (resync.progress.checked, next);
        let is_last = resync.position.chunk.is_none();
        if is_last && is_deleting {
            resync.enter(
                ResyncPhase::Writing,
                store.table_state(&mut capture).await?.and_then(|state| state["rows"].as_i64()),
            );
        }
        Ok(is_last && !is_deleting)
    }

    /// Deletes for the rows of the sink's chunk that the captured table lacks.
    pub(super) async fn extra_rows(&self, table: &Table, capture: &Connector, chunk: &Chunk) -> Result<Vec<RowChange>> {
        let layout = Layout::parse(&chunk.layout)?;
        let names = Vec::from_iter(table.captures.iter().flat_map(|capture| &capture.key).map(|(name, _)| name));
        let column_of = |name: &&String| match table.columns_of(name, false)[..] {
            [position] if table.key.contains(&position) => Some((position, layout.position(table.name(position))?)),
            _ => None,
        };
        let columns: Vec<_> = (names.iter().map(column_of).collect::<Option<_>>())
            .filter(|_| names.len() == table.key.len())
            .ok_or_else(|| failed("the table's primary key is not that of the captured table"))?;
        let keys = chunk.rows.iter().filter_map(|row| {
            let fields = parse_row(row.new_row.as_deref()?);
            columns
                .iter()
                .map(|(_, field)| Some(fields.get(*field)?.as_deref()?.to_owned()))
                .collect::<Option<Vec<_>>>()
        });
        let keys = Vec::from_iter(keys);
        let request = json!({"key": names, "steps": [{"columns": names, "updates": [], "rows": keys}]});
        let outcomes = self.context.store.connectors.compare_rows(capture, request).await?;
        let deletion = |key: Vec<String>| {
            let mut cells = vec![Cell::Omitted; table.layout.columns.len()];
            columns.iter().zip(key).for_each(|((position, _), text)| cells[*position] = Cell::Value(Some(text)));
            RowChange { is_delete: true, cells }
        };
        Ok(keys
            .into_iter()
            .zip(outcomes)
            .filter(|(_, outcome)| outcome.is_some())
            .map(|(key, _)| deletion(key))
            .collect())
    }

    async fn differing_rows(
        &mut self,
        table: &Arc<Table>,
        mut records: Vec<Record>,
        resync: &mut Resync,
        errors: &mut Vec<String>,
    ) -> Result<Vec<RowChange>> {
        let unpublishable = records.extract_if(.., |record| record.value.is_none());
        errors.extend(unpublishable.map(|_| "the capture's format cannot represent a row".to_owned()));
        let item = |record: Record| {
            let record = Some(Record { partition: NO_PARTITION, ..record });
            Item { partition: NO_PARTITION, offset: Some(0), next_offset: 0, record, changes: Ok(Vec::new()) }
        };
        let mut changes = Vec::new();
        for item in self.convert(table, records.into_iter().map(item).collect()).await? {
            match item.changes {
                Ok(own) => changes.extend(own),
                Err(reason) => errors.push(reason),
            }
        }
        let request = request::comparison(table, &Vec::from_iter(&changes));
        let outcomes = self.context.store.connectors.compare_rows(self.sink, request).await?;
        let count = |wanted: &str| outcomes.iter().filter(|outcome| outcome.as_deref() == Some(wanted)).count() as i64;
        resync.progress.missing += count("missing");
        resync.progress.changed += count("changed");
        Ok(changes
            .into_iter()
            .zip(&outcomes)
            .filter(|(_, outcome)| outcome.is_some())
            .map(|(change, _)| change)
            .collect())
    }

    /// Returns the errors of the rows that the table rejects. A row is retried while others succeed.
    async fn write_rows(&mut self, topic: &Topic, table: &Table, changes: &[RowChange]) -> Result<Vec<String>> {
        let (mut slices, mut rejected, mut has_written) = (vec![changes], Vec::new(), false);
        while let Some(slice) = slices.pop().filter(|slice| !slice.is_empty()) {
            let request = request::build(table, &Vec::from_iter(slice), slice.len() > 1);
            let batch = SinkBatch { topic_id: topic.id, request, ..SinkBatch::default() };
            match self.context.store.connectors.write_sink(self.sink, batch).await {
                Err(error) if slice.len() > 1 && may_succeed_in_parts(&error) => {
                    slices.extend([&slice[slice.len() / 2..], &slice[..slice.len() / 2]]);
                }
                Err(ConnectorError::Row { reason, .. }) => rejected.push((slice, reason)),
                outcome => has_written = outcome.map(|()| true)?,
            }
            if slices.is_empty() && std::mem::take(&mut has_written) {
                slices.extend(rejected.drain(..).map(|(slice, _)| slice));
            }
        }
        Ok(rejected.into_iter().map(|(_, reason)| reason).collect())
    }
}

//! The phases in which a capture makes its topic agree with its table (connectors.md section 6).
//!
//! Each step is part of a batch of changes, and commits with it.

use std::{collections::BTreeMap, sync::Arc};

use serde_json::json;
use store::{
    Chunk, Connector, KeyId, KeyStatus, OutgoingRecord, PartitionKey, Publication, ReadError, Repair, ResyncKey,
    ResyncPhase, Topic,
};

use super::{
    batch::{Converter, now_us},
    inspection::State,
    summary::{Deletions, Summaries, Summary},
};
use crate::{
    differences::{FORMER_KEY, MOVED, RESYNC_HEADER, Resync},
    record::{Record, Schemas, unpack},
    workers::{Context, Result},
};

const FETCH_BYTES: usize = 2 << 20;
/// The records of deleted rows can be far apart.
const LOOKUP_BYTES: usize = 16 << 10;
/// Bounds the delete events of one batch.
const MAX_DELETED_BYTES: usize = 4 << 20;
const KEYS_PER_PAGE: usize = 2_000;

type Keys = BTreeMap<KeyId, ResyncKey>;

pub(super) struct Step<'s> {
    pub(super) context: &'s Context,
    pub(super) connector: &'s mut Connector,
    pub(super) topic: &'s Arc<Topic>,
    pub(super) state: &'s mut State,
    pub(super) converter: &'s mut Converter,
    pub(super) schemas: &'s mut Schemas,
    pub(super) resync: &'s mut Resync,
    /// Has the batch's changes.
    pub(super) publication: &'s mut Publication,
    pub(super) has_envelopes: bool,
    pub(super) last_change_id: i64,
}

fn places<'k>(keys: &'k Keys, (identity, _): &KeyId) -> impl Iterator<Item = (&'k KeyId, &'k ResyncKey)> + use<'k> {
    keys.range((identity.clone(), i64::MIN)..=(identity.clone(), i64::MAX))
}

fn with_status(key: &ResyncKey, status: KeyStatus) -> Option<ResyncKey> {
    Some(ResyncKey { status, ..key.clone() })
}

impl Step<'_> {
    /// Only settles the batch's changes unless `can_advance`. Returns whether the next step can follow immediately.
    pub(super) async fn run(&mut self, can_advance: bool, chunk: Option<Chunk>) -> Result<bool> {
        let phase = self.resync.progress.phase;
        let has_started = can_advance && phase == ResyncPhase::Waiting && self.start().await?;
        if !matches!(self.resync.progress.phase, ResyncPhase::Waiting | ResyncPhase::CleaningUp) {
            self.settle().await?;
        }
        let has_advanced = match (phase, chunk) {
            _ if !can_advance => false,
            (ResyncPhase::ReadingTopic, _) => self.read_topic().await?,
            (ResyncPhase::Comparing, Some(chunk)) => self.compare(chunk).await.map(|()| true)?,
            (ResyncPhase::Deleting, _) => self.delete().await?,
            (ResyncPhase::Writing, Some(chunk)) => self.write(chunk).await.map(|()| true)?,
            (ResyncPhase::CleaningUp, _) => self.finish().await.map(|()| true)?,
            _ => has_started,
        };
        self.resync.position.records = Some(self.connector.records + self.publication.records.len() as i64);
        Ok(has_advanced)
    }

    /// A change from before the resync can be older than the row, so it must not settle its key.
    async fn start(&mut self) -> Result<bool> {
        if !std::mem::replace(&mut self.resync.position.is_drained, true) || self.delete_page().await? {
            return Ok(true);
        }
        let Some(ends) = self.context.store.connectors.ends_after_published(self.topic).await? else {
            return Ok(false);
        };
        let position = &mut self.resync.position;
        position.unread = ends.iter().map(|end| (end.start.get(), end.stable.get())).collect();
        position.start = position.unread.iter().map(|(start, _)| start).sum();
        let total = position.unread.iter().map(|(start, end)| end - start).sum();
        self.resync.enter(ResyncPhase::ReadingTopic, Some(total));
        Ok(true)
    }

    async fn settle(&mut self) -> Result<()> {
        let key_of = |record: &OutgoingRecord| Record {
            partition: record.partition,
            key: record.key.clone(),
            ..Record::default()
        };
        for summary in
            self.summarize(self.publication.records.iter().map(key_of).collect()).await?.into_iter().flatten()
        {
            self.publication.resync_keys.keys.insert(summary.id, with_status(&summary.newest, KeyStatus::Settled));
        }
        Ok(())
    }

    async fn read_topic(&mut self) -> Result<bool> {
        let Some(partition) = self.resync.position.unread.iter().position(|(next, end)| next < end) else {
            self.resync.enter(ResyncPhase::Comparing, self.state.table.as_ref().and_then(|table| table.rows));
            return Ok(true);
        };
        let (offset, end) = self.resync.position.unread[partition];
        let (records, next_offset) = self.fetch(partition as i32, offset, FETCH_BYTES).await?;
        self.resync.position.unread[partition].0 = next_offset;
        self.resync.progress.checked += next_offset.min(end) - offset;
        let mut newest = BTreeMap::new();
        for Summary { id, newest: key, is_moved } in self.summarize(records).await?.into_iter().flatten() {
            // A tombstone in another partition may arrive after the key's next record.
            let matters = key.digest.is_some() || !is_moved && key.partition != self.topic.partition_of(&key.key);
            newest.insert(id, matters.then_some(key));
        }
        newest.append(&mut self.publication.resync_keys.keys);
        self.publication.resync_keys.keys = newest;
        Ok(next_offset > offset)
    }

    async fn compare(&mut self, chunk: Chunk) -> Result<()> {
        let (chunk, rows) = self.summarize_chunk(chunk, true).await?;
        let stored = self.find(rows.iter().flatten().map(|row| &row.id)).await?;
        let (changes, Resync { progress, position }) = (&mut self.publication.resync_keys.keys, &mut *self.resync);
        for Summary { id, newest, .. } in rows.into_iter().flatten() {
            let mut is_moved = false;
            for (other, key) in
                places(&stored, &id).filter(|(other, key)| **other != id && key.status == KeyStatus::Unmatched)
            {
                changes.entry(other.clone()).or_insert_with(|| with_status(key, KeyStatus::Moved));
                is_moved = true;
            }
            progress.moved += i64::from(is_moved);
            match stored.get(&id) {
                Some(own) if own.status == KeyStatus::Settled => continue,
                _ if is_moved => {}
                Some(own) if own.digest == newest.digest && own.digest.is_some() => {
                    changes.insert(id, None);
                    continue;
                }
                Some(_) => progress.changed += 1,
                None => progress.missing += 1,
            }
            changes.insert(id, with_status(&newest, KeyStatus::Differs));
            position.unpublished += 1;
            position.first_difference.get_or_insert_with(|| position.chunk.clone().unwrap_or(json!({})));
        }
        progress.checked += chunk.rows.len() as i64;
        (position.rows, position.chunk) = (progress.checked, chunk.progress.next_position);
        if position.chunk.is_none() {
            self.resync.enter(ResyncPhase::Deleting, None);
        }
        Ok(())
    }

    /// Deletes come first, because the rows can reuse their unique values.
    async fn delete(&mut self) -> Result<bool> {
        let page = self.next_page().await?;
        if page.is_empty() {
            return self.start_writing().await;
        }
        let is_obsolete = |key: &ResyncKey| matches!(key.status, KeyStatus::Unmatched | KeyStatus::Moved);
        let stored = self.find(page.iter().filter(|(_, key)| is_obsolete(key)).map(|(id, _)| id)).await?;
        let (mut events, mut bytes) = (BTreeMap::new(), 0);
        let mut deleted = Vec::new();
        for id in page.keys() {
            if bytes > MAX_DELETED_BYTES {
                break;
            }
            self.resync.position.after = Some((hex::encode(&id.0), id.1));
            self.resync.progress.checked += 1;
            let Some(key) = stored.get(id).filter(|key| is_obsolete(key)) else { continue };
            let partition = self.topic.partition_of(&key.key);
            let has_row = places(&stored, id).any(|(_, other)| other.status != KeyStatus::Unmatched);
            if has_row || partition != key.partition && key.digest.is_some() {
                self.resync.position.has_moved_keys = true;
                self.publish(key.partition, key, None, Some(MOVED));
            }
            // A key that is in several partitions is deleted once.
            let first = places(&stored, id).find(|(_, other)| other.key == key.key && other.digest.is_some());
            if has_row || first.is_none_or(|(first, _)| first != id) {
                continue;
            }
            self.resync.progress.extra += 1;
            let wanted = (key.partition, key.offset);
            let is_needed = self.has_envelopes && !self.resync.progress.dry_run;
            if is_needed && !events.contains_key(&wanted) {
                let (records, _) = self.fetch(key.partition, key.offset, LOOKUP_BYTES).await?;
                events = records.into_iter().map(|record| ((record.partition, record.offset), record)).collect();
            }
            let event = events.remove(&wanted);
            bytes += event.as_ref().and_then(|event| event.value.as_ref()).map_or(0, Vec::len);
            deleted.push((key, event));
        }
        let (keys, records): (Vec<_>, Vec<_>) = deleted.into_iter().unzip();
        let (now, position) = (now_us(), self.last_change_id);
        let source = json!({
            "ts_ms": now / 1_000, "ts_us": now, "ts_ns": now * 1_000, "snapshot": "false", "txId": 0, "lsn": position,
            "sequence": format!("[null,\"{position}\"]"),
        });
        let job = Deletions { records, source, results: Vec::new() };
        let events = self.schemas.run(self.context, &self.topic.name, job, Deletions::run).await?.results;
        let header = (!self.state.former_keys.is_empty()).then_some(FORMER_KEY);
        for (key, event) in keys.into_iter().zip(events) {
            self.resync.position.publishes_all |= header.is_some();
            for value in event.map(Some).into_iter().chain([None]) {
                self.publish(self.topic.partition_of(&key.key), key, value, header);
            }
        }
        Ok(true)
    }

    async fn start_writing(&mut self) -> Result<bool> {
        let Resync { progress, position } = &mut *self.resync;
        if !progress.dry_run && (position.has_moved_keys || position.publishes_all) {
            if !self.state.add_barrier(self.context, self.topic).await? {
                return Ok(false);
            }
            self.state.store(self.connector);
        }
        if progress.dry_run || position.unpublished == 0 && !position.publishes_all {
            self.resync.enter(ResyncPhase::CleaningUp, None);
            return Ok(true);
        }
        let (first, rows) = (position.first_difference.take().filter(|_| !position.publishes_all), position.rows);
        self.resync.enter(ResyncPhase::Writing, Some(rows));
        self.resync.position.chunk = first;
        Ok(true)
    }

    async fn write(&mut self, chunk: Chunk) -> Result<()> {
        let (mut chunk, rows) = self.summarize_chunk(chunk, false).await?;
        let stored = self.find(rows.iter().flatten().map(|row| &row.id)).await?;
        let (changed, Resync { progress, position }) = (&self.publication.resync_keys.keys, &mut *self.resync);
        // A change in this batch can be newer than the chunk.
        let mut differs = rows.iter().map(|row| {
            row.as_ref().is_some_and(|Summary { id, .. }| {
                !changed.contains_key(id)
                    && (position.publishes_all || stored.get(id).is_some_and(|key| key.status == KeyStatus::Differs))
            })
        });
        progress.checked += chunk.rows.len() as i64;
        chunk.rows.retain(|_| differs.next() == Some(true));
        position.unpublished -= chunk.rows.len() as i64;
        position.chunk = chunk.progress.next_position.clone();
        if position.chunk.is_none() || position.unpublished == 0 && !position.publishes_all {
            self.resync.enter(ResyncPhase::CleaningUp, None);
        }
        let (mut converter, topic) = (std::mem::take(self.converter), Arc::clone(self.topic));
        let job = move || converter.convert(&topic, Vec::new(), Some(chunk), false).map(|rows| (converter, rows));
        let rows;
        (*self.converter, rows) = self.context.convert(job).await??;
        self.publication.records.extend(rows.records);
        self.publication.failed_rows = rows.failed_rows;
        Ok(())
    }

    async fn finish(&mut self) -> Result<()> {
        let (start, differences) = (self.resync.position.start, &self.connector.notes.differences);
        let may_lack_deletes = differences.contains_key("topic") || !differences.is_empty() && start > self.state.start;
        if !self.delete_page().await? && self.resync.finish(self.connector) {
            self.state.start = start;
            self.state.former_keys.clear();
            self.state.dropped_columns.clear();
            self.state.store(self.connector);
            self.publication.repair = Some(Repair { start, may_lack_deletes });
        }
        Ok(())
    }

    fn publish(&mut self, partition: i32, of: &ResyncKey, value: Option<Vec<u8>>, header: Option<&[u8]>) {
        if !self.resync.progress.dry_run {
            let headers = Vec::from_iter(header.map(|value| (RESYNC_HEADER.to_vec(), Some(value.to_vec()))));
            self.publication.records.push(OutgoingRecord { partition, key: Some(of.key.clone()), value, headers });
        }
    }

    /// Returns false if no key is left.
    async fn delete_page(&mut self) -> Result<bool> {
        let page = self.next_page().await?;
        let Some((identity, place)) = page.keys().next_back() else { return Ok(false) };
        self.resync.position.after = Some((hex::encode(identity), *place));
        self.resync.progress.checked += page.len() as i64;
        self.publication.resync_keys.deletes_settled = true;
        self.publication.resync_keys.keys.extend(page.into_keys().map(|id| (id, None)));
        Ok(true)
    }

    async fn next_page(&self) -> Result<Keys> {
        let after = self
            .resync
            .position
            .after
            .as_ref()
            .and_then(|(identity, place)| Some((hex::decode(identity).ok()?, *place)));
        Ok(self.context.store.connectors.list_resync_keys(self.connector, after.as_ref(), KEYS_PER_PAGE).await?)
    }

    /// All places of these rows, including those that this batch settles.
    async fn find(&self, ids: impl Iterator<Item = &KeyId>) -> Result<Keys> {
        let identities = Vec::from_iter(ids.map(|(identity, _)| &identity[..]));
        let mut keys = self.context.store.connectors.find_resync_keys(self.connector, &identities).await?;
        keys.extend(self.publication.resync_keys.keys.iter().filter_map(|(id, key)| Some((id.clone(), key.clone()?))));
        Ok(keys)
    }

    /// The records from `offset` on, and the offset that follows them.
    async fn fetch(&self, partition: i32, offset: i64, max_bytes: usize) -> Result<(Vec<Record>, i64)> {
        let (log, key) = (&self.context.store.log, PartitionKey::new(self.topic.id, partition));
        let Some(end) = log.last_ends(&[key]).await?.remove(&key) else { return Ok((Vec::new(), offset)) };
        match self.context.fetch(self.topic, partition, offset, max_bytes, end).await {
            Ok(fetched) => unpack(&fetched, partition, offset).map_err(|error| {
                store::ConnectorError::Failed(format!("cannot read a record batch of partition {partition}: {error}"))
            }),
            Err(ReadError::OffsetOutOfRange(end)) => Ok((Vec::new(), offset.max(end.start.get()))),
            Err(ReadError::Store(error)) => Err(error.into()),
        }
    }

    async fn summarize_chunk(&mut self, chunk: Chunk, has_values: bool) -> Result<(Chunk, Vec<Option<Summary>>)> {
        let (converter, topic) = (std::mem::take(self.converter), Arc::clone(self.topic));
        let job = move || {
            let encoder = converter.encoders.get(&chunk.layout);
            let mut records = encoder.map(|encoder| encoder.records_of_chunk(&chunk, has_values)).unwrap_or_default();
            records
                .iter_mut()
                .for_each(|record| record.partition = record.key.as_ref().map_or(0, |key| topic.partition_of(key)));
            (converter, chunk, records)
        };
        let (chunk, records);
        (*self.converter, chunk, records) = self.context.convert(job).await?;
        Ok((chunk, self.summarize(records).await?))
    }

    async fn summarize(&mut self, records: Vec<Record>) -> Result<Vec<Option<Summary>>> {
        let keys = [self.state.key_names()].into_iter().chain(self.state.former_keys.iter().cloned()).collect();
        let job = Summaries { keys, has_envelopes: self.has_envelopes, records, results: Vec::new() };
        Ok(self.schemas.run(self.context, &self.topic.name, job, Summaries::run).await?.results)
    }
}

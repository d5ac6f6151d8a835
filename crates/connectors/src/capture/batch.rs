//! Decides which changes and snapshot rows of one read are published, and which are held (connectors.md section 3).

use std::{
    collections::{HashMap, HashSet},
    time::{SystemTime, UNIX_EPOCH},
};

use store::{Change, Chunk, ConnectorError, OutgoingRecord, Publication, Topic};

use super::event::{Encoder, Event};
use crate::{literal::parse_row, workers::Result};

/// For a topic without `max.message.bytes`.
const DEFAULT_MAX_RECORD_BYTES: usize = 32 << 20;
/// Bounds the memory of [`Converter::held_keys`].
const MAX_HELD_KEYS: usize = 50_000;
const MAX_PUBLISHED_KEYS: usize = 200_000;
/// Longer keys are not remembered as published.
const MAX_KEY_BYTES: usize = 100;

/// The state that lasts as long as the cursor.
#[derive(Default)]
pub(super) struct Converter {
    /// By the layout as it is staged.
    pub(super) encoders: HashMap<String, Encoder>,
    /// The keys with a change that cannot be published. Their later changes wait.
    held_keys: HashSet<String>,
    /// While a snapshot runs, the keys with a published change, each after its layout's hash. They need no read event.
    pub(super) published_keys: Option<HashSet<String>>,
    /// A change up to this ID does not replace a snapshot row, because later writes may have been missed.
    pub(super) last_earlier_change: i64,
    /// A change has truncated the table.
    pub(super) is_truncated: bool,
}

struct Batch<'b> {
    topic: &'b Topic,
    now_us: i64,
    publication: Publication,
    /// Set if the changes are followed by a chunk.
    changed_keys: Option<HashSet<String>>,
}

enum Outcome {
    Published,
    /// A change with the same key is held, or supersedes the snapshot row.
    Passed,
    Failed(String),
}

pub(super) fn now_us() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(1, |since| since.as_micros() as i64)
}

pub(super) fn max_record_bytes(topic: &Topic) -> usize {
    topic.config.max_message_bytes.unwrap_or(DEFAULT_MAX_RECORD_BYTES)
}

/// The size of a change's text above which it is not read. Binary data takes twice its size as text.
pub(crate) fn max_row_bytes(topic: &Topic) -> i64 {
    2 * max_record_bytes(topic).max(DEFAULT_MAX_RECORD_BYTES) as i64
}

impl Converter {
    /// `changes` must have been read after `chunk`, and include every change that was committed by then. `is_first` marks
    /// the first chunk.
    pub(super) fn convert(
        &mut self,
        topic: &Topic,
        changes: Vec<Change>,
        chunk: Option<Chunk>,
        is_first: bool,
    ) -> Result<Publication> {
        let mut batch = Batch {
            topic,
            now_us: now_us(),
            publication: Publication { topic_id: topic.id, ..Publication::default() },
            changed_keys: chunk.as_ref().map(|_| HashSet::new()),
        };
        for change in changes {
            let snapshot = if change.operation == b'r' { "true" } else { "false" };
            match self.add(&mut batch, &change, &change.layout, snapshot)? {
                Outcome::Published => batch.publication.published.push(change.id),
                Outcome::Failed(error) if change.error.as_ref() != Some(&error) => {
                    batch.publication.failed.push((change.id, error));
                }
                Outcome::Failed(_) | Outcome::Passed => {}
            }
        }
        let Some(Chunk { layout, rows, progress }) = chunk else { return Ok(batch.publication) };
        let count = rows.len();
        for (index, row) in rows.into_iter().enumerate() {
            let is_last = progress.is_finished() && index + 1 == count;
            let snapshot = if is_last {
                "last"
            } else if is_first && index == 0 {
                "first"
            } else {
                "true"
            };
            if let Outcome::Failed(error) = self.add(&mut batch, &row, &layout, snapshot)? {
                batch.publication.failed_rows.push(Change { layout: layout.clone(), error: Some(error), ..row });
            }
        }
        Ok(Publication { snapshot: Some(progress), ..batch.publication })
    }

    fn add(&mut self, batch: &mut Batch<'_>, change: &Change, layout: &str, snapshot: &'static str) -> Result<Outcome> {
        if change.operation == b't' {
            self.is_truncated = true;
            return Ok(Outcome::Published);
        }
        let Some(encoder) = self.encoders.get(layout) else {
            return Ok(Outcome::Failed("the change has no layout".to_owned()));
        };
        let (old, new) = (change.old_row.as_deref().map(parse_row), change.new_row.as_deref().map(parse_row));
        let event = Event { change, old, new, snapshot, now_us: batch.now_us };
        let keys = || {
            let rows = [&event.old, &event.new].into_iter().flatten().filter(|_| encoder.has_key());
            Vec::from_iter(rows.filter_map(|row| encoder.identity(row)))
        };
        let replaces_row = change.id > self.last_earlier_change;
        match &mut batch.changed_keys {
            Some(changed) if replaces_row => changed.extend(keys()),
            Some(changed)
                if change.id == 0 && !changed.is_empty() && keys().iter().any(|key| changed.contains(key)) =>
            {
                return Ok(Outcome::Passed);
            }
            _ => {}
        }
        let qualified_keys = || keys().into_iter().map(|key| encoder.layout_hash.clone() + &key);
        if let Some(published) = self.published_keys.as_ref().filter(|keys| change.id == 0 && !keys.is_empty())
            && qualified_keys().any(|key| published.contains(&key))
        {
            return Ok(Outcome::Passed);
        }
        if !self.held_keys.is_empty() && keys().iter().any(|key| self.held_keys.contains(key)) {
            self.held_keys.extend(keys());
            return Ok(Outcome::Passed);
        }
        let records = if change.is_partial {
            Err("the row is too large, or has a character that UTF-8 lacks".to_owned())
        } else {
            encoder.encode(&event)
        };
        match records.and_then(|records| batch.push(records)) {
            Ok(()) => {
                if let Some(keys) =
                    self.published_keys.as_mut().filter(|keys| replaces_row && keys.len() < MAX_PUBLISHED_KEYS)
                {
                    keys.extend(qualified_keys().filter(|key| key.len() <= MAX_KEY_BYTES));
                }
                Ok(Outcome::Published)
            }
            Err(error) if self.held_keys.len() >= MAX_HELD_KEYS => {
                Err(ConnectorError::Failed(format!("the changes of {MAX_HELD_KEYS} keys cannot be published: {error}")))
            }
            Err(error) => {
                self.held_keys.extend(keys());
                Ok(Outcome::Failed(error))
            }
        }
    }
}

impl Batch<'_> {
    fn push(&mut self, records: Vec<OutgoingRecord>) -> std::result::Result<(), String> {
        let limit = max_record_bytes(self.topic);
        for OutgoingRecord { key, value, .. } in &records {
            let bytes: usize = [key, value].into_iter().flatten().map(Vec::len).sum();
            if bytes > limit {
                return Err(format!("the record is larger than {limit} bytes; raise max.message.bytes for the topic"));
            } else if key.is_none() && self.topic.config.compacted {
                return Err("the topic is compacted, but the table has no primary key".to_owned());
            }
        }
        let partition = |record: &OutgoingRecord| record.key.as_deref().map_or(0, |key| self.topic.partition_of(key));
        let place = |record: OutgoingRecord| OutgoingRecord { partition: partition(&record), ..record };
        self.publication.records.extend(records.into_iter().map(place));
        Ok(())
    }
}

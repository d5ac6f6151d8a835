//! Commits the items of a step, and isolates the records that the table rejects.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use store::{ConnectorError, OutgoingRecord, SinkBatch, Topic};

use super::{
    conflict::{Blocked, Wait},
    consumer::{Consumer, Item, partition_keys},
    request,
    table::Table,
};
use crate::{record::Record, workers::Result};

const RECORDS_PER_TRANSACTION: usize = 5_000;

pub(super) fn may_succeed_in_parts(error: &ConnectorError) -> bool {
    matches!(error, ConnectorError::Row { .. }) || matches!(error, ConnectorError::Store(error) if error.is_contended())
}

/// The first item comes alone, because it has failed before.
fn retry(slices: &mut VecDeque<Vec<Item>>, mut items: Vec<Item>) {
    let rest = items.split_off(1);
    slices.extend([items, rest]);
}

impl Consumer<'_> {
    /// A partition with a conflict waits for the others, which may change the row that is in the way.
    pub(super) async fn write(&mut self, topic: &Topic, table: &Table, mut items: Vec<Item>) -> Result<()> {
        let dead_letter_topic = match &self.options.dead_letter_topic {
            Some(name) => self.context.store.catalog.topic(name).await?,
            None => None,
        };
        let (mut slices, mut blocked) = (VecDeque::new(), BTreeMap::new());
        while !items.is_empty() {
            slices.push_front(items.split_off(items.len().saturating_sub(RECORDS_PER_TRANSACTION)));
        }
        while !slices.is_empty() {
            let before = self.offsets.clone();
            self.write_slices(topic, table, &mut slices, &mut blocked, dead_letter_topic.as_deref()).await?;
            if self.offsets != before {
                std::mem::take(&mut blocked).into_values().for_each(|blocked| retry(&mut slices, blocked.items));
            } else if let Some(items) = self.give_up(topic, table, &mut blocked, dead_letter_topic.is_some()).await? {
                retry(&mut slices, items);
            }
        }
        for (partition, Blocked { reason, .. }) in blocked {
            self.stop(partition, reason, true);
        }
        Ok(())
    }

    /// Halves a slice that is rejected or needs another session's lock, until it has a single record.
    async fn write_slices(
        &mut self,
        topic: &Topic,
        table: &Table,
        slices: &mut VecDeque<Vec<Item>>,
        blocked: &mut BTreeMap<i32, Blocked>,
        dead_letter_topic: Option<&Topic>,
    ) -> Result<()> {
        let mut stopped = BTreeSet::new();
        while let Some(mut slice) = slices.pop_front() {
            slice.retain(|item| !stopped.contains(&item.partition));
            let unfit = slice.iter().position(|item| item.changes.is_err()).filter(|_| dead_letter_topic.is_none());
            if let Some(index) = unfit.filter(|index| *index > 0) {
                slices.push_front(slice.split_off(index));
            } else if let (Some(_), Some(Item { partition, changes: Err(reason), .. })) = (unfit, slice.first()) {
                let missing = self
                    .options
                    .dead_letter_topic
                    .iter()
                    .map(|name| format!("; dead-letter topic {name} does not exist"));
                self.stop(*partition, reason.clone() + &String::from_iter(missing), false);
                stopped.insert(*partition);
                slices.push_front(slice);
                continue;
            }
            match self.commit(topic, table, &slice, dead_letter_topic).await {
                Err(error) if slice.len() > 1 && may_succeed_in_parts(&error) => {
                    slices.push_front(slice.split_off(slice.len() / 2));
                    slices.push_front(slice);
                }
                // No row ever leaves a table that only gets inserts.
                Err(ConnectorError::Row { reason, is_conflict: true, is_reference })
                    if is_reference || !table.is_log =>
                {
                    let partition = slice[0].partition;
                    slice.extend(
                        slices.iter_mut().flat_map(|later| later.extract_if(.., |item| item.partition == partition)),
                    );
                    blocked.insert(partition, Blocked { items: slice, reason, is_reference });
                }
                Err(ConnectorError::Row { reason, .. }) if slice[0].changes.is_ok() && slice[0].record.is_some() => {
                    slice[0].changes = Err(reason);
                    slices.push_front(slice);
                }
                outcome => outcome?,
            }
        }
        Ok(())
    }

    /// Skips or rejects one conflicting record, and returns the items of its partition.
    async fn give_up(
        &mut self,
        topic: &Topic,
        table: &Table,
        blocked: &mut BTreeMap<i32, Blocked>,
        has_dead_letters: bool,
    ) -> Result<Option<Vec<Item>>> {
        let Some(wait) = self.wait.as_ref().filter(|wait| blocked.values().any(|blocked| wait.covers(blocked))) else {
            if !blocked.is_empty() {
                self.wait = Some(Wait::start(self.context, &partition_keys(topic)).await?);
            }
            return Ok(None);
        };
        let covered = blocked.iter().filter(|(_, blocked)| wait.covers(blocked) && wait.is_grace_period_over());
        let superseded = covered.clone().find(|(_, blocked)| !table.is_log && blocked.is_superseded(table));
        let rejected = covered.min_by_key(|(_, blocked)| blocked.age()).filter(|(_, oldest)| {
            // The row that a record references in its own table can follow in any partition, as in a snapshot.
            let needs_all = oldest.is_reference && table.references_itself;
            let is_complete = |(partition, end): (&i32, &i64)| {
                let end = self.barrier.as_ref().map_or(*end, |barrier| barrier.end(*partition).min(*end));
                match blocked.get(partition) {
                    Some(Blocked { items, .. }) => !needs_all || items[0].next_offset >= end,
                    None => self.offsets.get(partition).is_some_and(|offset| *offset >= end),
                }
            };
            has_dead_letters && wait.required_offsets(oldest).is_some_and(|ends| ends.iter().all(is_complete))
        });
        let (is_superseded, partition) =
            (superseded.is_some(), superseded.or(rejected).map(|(partition, _)| *partition));
        Ok(partition.and_then(|partition| blocked.remove(&partition)).map(|Blocked { mut items, reason, .. }| {
            items[0].changes = if is_superseded { Ok(Vec::new()) } else { Err(reason) };
            items
        }))
    }

    async fn commit(
        &mut self,
        topic: &Topic,
        table: &Table,
        items: &[Item],
        dead_letter_topic: Option<&Topic>,
    ) -> Result<()> {
        if items.is_empty() {
            return Ok(());
        }
        let mut batch = SinkBatch { topic_id: topic.id, ..SinkBatch::default() };
        let mut changes = Vec::new();
        for item in items {
            let committed = self.offsets.get(&item.partition).copied().unwrap_or_default();
            batch.offsets.insert(item.partition, committed..item.next_offset);
            match (&item.changes, &item.record, dead_letter_topic) {
                (Ok(own), record, _) => {
                    changes.extend(own);
                    batch.records += usize::from(record.is_some());
                }
                (Err(reason), Some(record), Some(target)) => {
                    batch.dead_letter_topic_id = target.id;
                    batch.dead_letters.push(self.dead_letter(record, reason, target));
                }
                (Err(reason), ..) => return Err(ConnectorError::Failed(format!("cannot write a record: {reason}"))),
            }
        }
        if !batch.dead_letters.is_empty() && !table.is_log && !table.captures.is_empty() {
            self.sink
                .notes
                .differences
                .insert("dead_letters".to_owned(), "captured changes became dead letters".to_owned());
        }
        batch.request = request::build(table, &changes, items.len() > 1);
        let advanced = Vec::from_iter(batch.offsets.iter().map(|(partition, range)| (*partition, range.end)));
        self.context.store.connectors.write_sink(self.sink, batch).await?;
        self.offsets.extend(advanced);
        Ok(())
    }

    /// Has the headers of a queue's dead letters.
    fn dead_letter(&self, record: &Record, reason: &str, target: &Topic) -> OutgoingRecord {
        let (partition, offset) = (record.partition.to_string(), record.offset.to_string());
        let context = [
            ("topic", &*self.sink.topic),
            ("partition", &partition),
            ("offset", &offset),
            ("group", &self.sink.name),
            ("message", reason),
        ];
        let context = context.map(|(name, value)| (format!("__dlq.errors.{name}").into(), Some(value.into())));
        OutgoingRecord {
            partition: record.key.as_deref().map_or(0, |key| target.partition_of(key)),
            key: record.key.clone(),
            value: record.value.clone(),
            headers: record.headers.iter().cloned().chain(context).collect(),
        }
    }
}

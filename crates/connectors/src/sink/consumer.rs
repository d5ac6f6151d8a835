//! The loop of a sink: fetch, convert and commit, and isolate the records that the table rejects.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    convert::Infallible,
    sync::Arc,
    time::Duration,
};

use store::{
    Backoff, Connector, ConnectorError, Isolation, LogEnd, Offset, OutgoingRecord, PartitionKey, ReadError, ReadLimit,
    Registration, SinkBatch, SinkOffsets, Topic,
};
use tokio::time::{Instant, timeout};
use tracing::warn;

use super::{
    document::{Schemas, Unfit},
    fetch::{Record, unpack},
    request,
    row::{Options, RowChange, Table},
};
use crate::{
    layout::Layout,
    workers::{Context, FIRST_RETRY, LONGEST_RETRY, Result, partitioner},
};

const FETCH_BYTES: usize = 1 << 20;
/// The partitions that do not fit come first in the next step.
const STEP_BYTES: usize = 4 << 20;
const RECORDS_PER_TRANSACTION: usize = 5_000;
/// An idle sink notices commands and offset resets after this time.
const IDLE_WAIT: Duration = Duration::from_millis(500);
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(60);

/// A record, or a range of offsets without one.
struct Item {
    partition: i32,
    next_offset: i64,
    record: Option<Record>,
    changes: std::result::Result<Vec<RowChange>, Unfit>,
}

/// A partition whose next record does not fit.
struct Stop {
    offset: i64,
    reason: String,
    retry_at: Instant,
    backoff: Backoff,
}

struct Consumer<'c> {
    context: &'c Context,
    sink: &'c mut Connector,
    options: Options,
    schemas: Schemas,
    offsets: SinkOffsets,
    stops: BTreeMap<i32, Stop>,
    first_partition: i32,
    warning: Option<String>,
}

pub(crate) async fn run(context: &Context, sink: &mut Connector) -> Result<Infallible> {
    let options = serde_json::from_value(sink.options.clone());
    let mut consumer = Consumer {
        context,
        options: options.map_err(|error| ConnectorError::Failed(format!("invalid options: {error}")))?,
        sink,
        schemas: Schemas::default(),
        offsets: SinkOffsets::new(),
        stops: BTreeMap::new(),
        first_partition: 0,
        warning: None,
    };
    let (mut subscription, mut heartbeat_due) = (context.store.log.subscribe(), Instant::now());
    loop {
        let topic = context.topic(&consumer.sink.topic).await?;
        if Instant::now() >= heartbeat_due {
            let registration = Registration { group: consumer.sink.name.clone(), topic_id: topic.id };
            context.store.groups.register_consumer(&registration).await?;
            heartbeat_due = Instant::now() + HEARTBEAT_INTERVAL;
        }
        let keys = Vec::from_iter((0..topic.partition_count).map(|partition| PartitionKey::new(topic.id, partition)));
        keys.iter().enumerate().for_each(|(number, key)| subscription.watch(number, Some(*key)));
        subscription.want(1);
        let is_busy = consumer.step(&topic, &keys).await?;
        consumer.report().await?;
        if !is_busy {
            // The timeout is an ordinary outcome.
            let _ = timeout(IDLE_WAIT, subscription.moved()).await;
        }
    }
}

impl Item {
    /// The outcome of `next` if it is the tombstone that follows this delete event. Only the event shows the types of the key.
    fn repeated_by(&self, next: &Record) -> Option<std::result::Result<Vec<RowChange>, Unfit>> {
        let record =
            self.record.as_ref().filter(|record| record.partition == next.partition && record.key == next.key)?;
        match &self.changes {
            _ if record.value.is_none() || next.value.is_some() => None,
            Ok(changes) => changes.last().filter(|change| change.is_delete).map(|_| Ok(Vec::new())),
            Err(Unfit::Needs(lookup)) => Some(Err(Unfit::Needs(lookup.clone()))),
            Err(Unfit::Invalid(_)) => None,
        }
    }
}

fn may_succeed_in_parts(error: &ConnectorError) -> bool {
    matches!(error, ConnectorError::Row { .. }) || matches!(error, ConnectorError::Store(error) if error.is_contended())
}

impl Consumer<'_> {
    /// Returns whether it has advanced an offset.
    async fn step(&mut self, topic: &Topic, keys: &[PartitionKey]) -> Result<bool> {
        let store = &self.context.store;
        self.offsets = store.connectors.sink_offsets(self.sink, topic).await?;
        let (before, ends) = (self.offsets.clone(), store.log.last_ends(keys).await?);
        self.stops.retain(|partition, stop| before.get(partition) == Some(&stop.offset));
        let (mut items, mut bytes) = (Vec::new(), 0);
        let (later, first) = keys.split_at(self.first_partition as usize % keys.len());
        for key in first.iter().chain(later) {
            if let Some(end) = ends.get(key).filter(|_| bytes < STEP_BYTES) {
                self.first_partition = key.partition_id + 1;
                bytes += self.fetch(topic, *key, *end, &mut items).await?;
            }
        }
        if items.is_empty() {
            return Ok(false);
        }
        // After the records, so that it has the columns that were added for them.
        let missing = || ConnectorError::Failed("the table does not exist".to_owned());
        let (layout, has_triggers) = store.connectors.sink_table(self.sink).await?.ok_or_else(missing)?;
        let table = Table::new(Layout::parse(&layout)?, has_triggers, &self.options).map_err(ConnectorError::Failed)?;
        let table = Arc::new(table);
        let mut items = self.convert(&table, items).await?;
        items.retain(|item| before.get(&item.partition) != Some(&item.next_offset));
        self.write(topic, &table, items).await?;
        self.stops.retain(|partition, stop| self.offsets.get(partition) == Some(&stop.offset));
        Ok(self.offsets != before)
    }

    /// Adds the next items of a partition, and returns their size.
    async fn fetch(&mut self, topic: &Topic, key: PartitionKey, end: LogEnd, items: &mut Vec<Item>) -> Result<usize> {
        let partition = key.partition_id;
        let offset = self.offsets.get(&partition).copied().unwrap_or_default();
        let stop = self.stops.get(&partition);
        if stop.is_some_and(|stop| Instant::now() < stop.retry_at) {
            return Ok(0);
        }
        let limit = ReadLimit { max_bytes: if stop.is_some() { 1 } else { FETCH_BYTES }, at_least_one: true };
        let gap = |next_offset: i64| Item { partition, next_offset, record: None, changes: Ok(Vec::new()) };
        let (log, reader) = (&self.context.store.log, Isolation::ReadCommitted.into());
        let batches = match log.fetch(key, Offset::new(offset), limit, end, topic.config.compacted, reader).await {
            Ok(fetched) => fetched.records,
            Err(ReadError::Store(error)) => return Err(error.into()),
            Err(ReadError::OffsetOutOfRange(end)) if offset < end.start.get() => {
                let last = end.start.get() - 1;
                self.warning = Some(format!(
                    "offsets {offset} to {last} of partition {partition} were deleted before the sink read them"
                ));
                items.push(gap(end.start.get()));
                return Ok(0);
            }
            Err(ReadError::OffsetOutOfRange(_)) => {
                self.stop(partition, "the offset is past the end of the log; reset it".to_owned());
                return Ok(0);
            }
        };
        let (records, next_offset) = match unpack(&batches, partition, offset) {
            Ok(unpacked) => unpacked,
            Err(error) => {
                self.stop(partition, format!("cannot read a record batch: {error}"));
                return Ok(0);
            }
        };
        // For `Item::repeated_by`. The item is dropped after the conversion.
        if records.first().is_some_and(|first| first.value.is_none() && first.offset == offset) {
            let limit = ReadLimit { max_bytes: 1, at_least_one: true };
            match log.fetch(key, Offset::new(offset - 1), limit, end, topic.config.compacted, reader).await {
                Ok(fetched) => {
                    let earlier =
                        unpack(&fetched.records, partition, offset - 1).into_iter().flat_map(|(records, _)| records);
                    items.extend(
                        earlier
                            .take(1)
                            .filter(|record| record.offset < offset)
                            .map(|record| Item { record: Some(record), ..gap(offset) }),
                    );
                }
                Err(ReadError::OffsetOutOfRange(_)) => {}
                Err(ReadError::Store(error)) => return Err(error.into()),
            }
        }
        let (mut position, mut bytes) = (offset, 0);
        for record in records {
            // The committed offset of a stopped partition must be that of its record.
            items.extend((position < record.offset).then(|| gap(record.offset)));
            position = record.offset + 1;
            bytes += record.value.as_ref().map_or(0, Vec::len) + size_of::<Item>();
            items.push(Item { record: Some(record), ..gap(position) });
        }
        items.extend((position < next_offset).then(|| gap(next_offset)));
        Ok(bytes)
    }

    /// Leaves no item that needs a lookup.
    async fn convert(&mut self, table: &Arc<Table>, mut items: Vec<Item>) -> Result<Vec<Item>> {
        self.schemas.evict();
        let mut is_first_pass = true;
        loop {
            let (mut schemas, table) = (std::mem::take(&mut self.schemas), Arc::clone(table));
            let job = move || {
                for index in 0..items.len() {
                    let (earlier, item) = (&items[..index], &items[index]);
                    if let Some(record) =
                        item.record.as_ref().filter(|_| is_first_pass || matches!(item.changes, Err(Unfit::Needs(_))))
                    {
                        let repeated = earlier.last().and_then(|previous| previous.repeated_by(record));
                        items[index].changes = repeated.unwrap_or_else(|| table.changes(record, &mut schemas));
                    }
                }
                (schemas, items)
            };
            (self.schemas, items) = self.context.convert(job).await?;
            let mut is_complete = true;
            for item in &items {
                if let Err(Unfit::Needs(lookup)) = &item.changes {
                    Box::pin(self.schemas.load(self.context, &self.sink.topic, lookup.clone())).await?;
                    is_complete = false;
                }
            }
            if is_complete {
                return Ok(items);
            }
            is_first_pass = false;
        }
    }

    /// Halves a slice that is rejected or needs another session's lock, until it has a single record.
    async fn write(&mut self, topic: &Topic, table: &Table, mut items: Vec<Item>) -> Result<()> {
        let dead_letter_topic = match &self.options.dead_letter_topic {
            Some(name) => self.context.store.catalog.topic(name).await?,
            None => None,
        };
        let (mut slices, mut stopped, mut postponed) = (VecDeque::new(), BTreeSet::new(), BTreeSet::new());
        while !items.is_empty() {
            slices.push_front(items.split_off(items.len().saturating_sub(RECORDS_PER_TRANSACTION)));
        }
        while let Some(mut slice) = slices.pop_front() {
            slice.retain(|item| !stopped.contains(&item.partition));
            let unfit = slice.iter().position(|item| item.changes.is_err()).filter(|_| dead_letter_topic.is_none());
            if let Some(index) = unfit.filter(|index| *index > 0) {
                slices.push_front(slice.split_off(index));
            } else if let (Some(_), Some(Item { partition, changes: Err(Unfit::Invalid(reason)), .. })) =
                (unfit, slice.first())
            {
                let missing = self
                    .options
                    .dead_letter_topic
                    .iter()
                    .map(|name| format!("; dead-letter topic {name} does not exist"));
                self.stop(*partition, reason.clone() + &String::from_iter(missing));
                stopped.insert(*partition);
                slices.push_front(slice);
                continue;
            }
            match self.commit(topic, table, &slice, dead_letter_topic.as_deref()).await {
                Err(error) if slice.len() > 1 && may_succeed_in_parts(&error) => {
                    slices.push_front(slice.split_off(slice.len() / 2));
                    slices.push_front(slice);
                }
                // The row that is in the way may be changed by another partition, as when a key changes.
                Err(ConnectorError::Row { is_conflict: true, .. }) if postponed.insert(slice[0].partition) => {
                    let partition = slice[0].partition;
                    slice.extend(
                        slices.iter_mut().flat_map(|later| later.extract_if(.., |item| item.partition == partition)),
                    );
                    slices.push_back(slice);
                }
                Err(ConnectorError::Row { reason, .. }) if slice[0].changes.is_ok() && slice[0].record.is_some() => {
                    slice[0].changes = Err(Unfit::Invalid(reason));
                    slices.push_front(slice);
                }
                outcome => outcome?,
            }
        }
        Ok(())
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
        let mut batch = SinkBatch { topic_id: topic.id, warning: self.warning.clone(), ..SinkBatch::default() };
        let mut changes = Vec::new();
        for item in items {
            let committed = self.offsets.get(&item.partition).copied().unwrap_or_default();
            batch.offsets.insert(item.partition, committed..item.next_offset);
            match (&item.changes, &item.record, dead_letter_topic) {
                (Ok(own), record, _) => {
                    changes.extend(own);
                    batch.records += usize::from(record.is_some());
                }
                (Err(Unfit::Invalid(reason)), Some(record), Some(target)) => {
                    batch.dead_letter_topic_id = target.id;
                    batch.dead_letters.push(self.dead_letter(record, reason, target));
                }
                (Err(unfit), ..) => return Err(ConnectorError::Failed(format!("cannot write a record: {unfit:?}"))),
            }
        }
        batch.request = request::build(table, &changes, items.len() > 1);
        let advanced = Vec::from_iter(batch.offsets.iter().map(|(partition, range)| (*partition, range.end)));
        self.context.store.connectors.write_sink(self.sink, batch).await?;
        self.offsets.extend(advanced);
        if let Some(warning) = self.warning.take() {
            warn!(connector = self.sink.name, "{warning}");
        }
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
            partition: partitioner(target)(record.key.as_deref()),
            key: record.key.clone(),
            value: record.value.clone(),
            headers: record.headers.iter().cloned().chain(context).collect(),
        }
    }

    /// At the partition's committed offset.
    fn stop(&mut self, partition: i32, reason: String) {
        let offset = self.offsets.get(&partition).copied().unwrap_or_default();
        let previous = self.stops.remove(&partition).filter(|stop| stop.offset == offset);
        let mut backoff = previous.map_or(Backoff::new(FIRST_RETRY, LONGEST_RETRY), |stop| stop.backoff);
        self.stops.insert(partition, Stop { offset, reason, retry_at: Instant::now() + backoff.next_delay(), backoff });
    }

    async fn report(&mut self) -> Result<()> {
        let describe = |(partition, stop): (&i32, &Stop)| {
            format!("partition {partition} stopped at offset {}: {}", stop.offset, stop.reason)
        };
        let mut reasons = Vec::from_iter(self.stops.iter().take(3).map(describe));
        if self.stops.len() > reasons.len() {
            reasons.push(format!("{} more partitions stopped", self.stops.len() - reasons.len()));
        }
        let stopped_at = self.stops.iter().map(|(partition, stop)| (*partition, stop.offset)).collect();
        self.context.report(self.sink, (!reasons.is_empty()).then(|| reasons.join("; ")), &stopped_at).await
    }
}

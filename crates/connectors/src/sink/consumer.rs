//! The loop of a sink: fetch, convert and write.

use std::{
    collections::{BTreeMap, BTreeSet},
    convert::Infallible,
    sync::Arc,
    time::Duration,
};

use serde_json::json;
use store::{Backoff, Connector, ConnectorError, LogEnd, PartitionKey, ReadError, Registration, SinkOffsets, Topic};
use tokio::time::{Instant, timeout};

use super::{
    check::Check,
    conflict::Wait,
    memory::Memory,
    options::Options,
    row::{Mapper, RowChange},
    table::Table,
};
use crate::{
    differences::{Barrier, InspectionTimer, add_difference, parse},
    record::{Lookup, Record, Schemas, Unfit, unpack},
    workers::{Context, FIRST_RETRY, LONGEST_RETRY, Result},
};

const FETCH_BYTES: usize = 1 << 20;
/// The partitions that do not fit come first in the next step.
const STEP_BYTES: usize = 4 << 20;
/// A task starts by learning from this many earlier records of each partition.
const EARLIER_RECORDS: i64 = 100;
/// An idle sink notices commands and offset resets after this time.
const IDLE_WAIT: Duration = Duration::from_millis(500);
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(60);
/// Most conflicts end sooner.
const UNREPORTED_CONFLICT: Duration = Duration::from_secs(1);

/// A record, or a range of offsets without one.
pub(super) struct Item {
    pub(super) partition: i32,
    /// `None` for a record that the sink has already written.
    pub(super) offset: Option<i64>,
    pub(super) next_offset: i64,
    pub(super) record: Option<Record>,
    pub(super) changes: std::result::Result<Vec<RowChange>, String>,
}

/// A partition whose next record does not fit.
struct Stop {
    offset: i64,
    reason: String,
    is_conflict: bool,
    since: Instant,
    retry_at: Instant,
    backoff: Backoff,
}

/// The items of a step during their conversion.
struct Conversion {
    table: Arc<Table>,
    memory: Memory,
    items: Vec<Item>,
    converted: usize,
}

pub(super) struct Consumer<'c> {
    pub(super) context: &'c Context,
    pub(super) sink: &'c mut Connector,
    pub(super) options: Options,
    pub(super) offsets: SinkOffsets,
    /// The first that some partition has not reached.
    pub(super) barrier: Option<Barrier>,
    pub(super) wait: Option<Wait>,
    pub(super) check: Check,
    pub(super) memory: Memory,
    schemas: Schemas,
    stops: BTreeMap<i32, Stop>,
    /// The partitions whose earlier records were read.
    started: BTreeSet<i32>,
    first_partition: i32,
    inspections: InspectionTimer,
}

pub(crate) async fn run(context: &Context, sink: &mut Connector) -> Result<Infallible> {
    let mut memory = Memory::default();
    memory.state = parse(&sink.notes.state, "state")?;
    let mut consumer = Consumer {
        context,
        options: parse(&sink.options, "options")?,
        sink,
        offsets: SinkOffsets::new(),
        barrier: None,
        wait: None,
        check: Check::default(),
        schemas: Schemas::default(),
        memory,
        stops: BTreeMap::new(),
        started: BTreeSet::new(),
        first_partition: 0,
        inspections: InspectionTimer::default(),
    };
    let (mut subscription, mut heartbeat_due) = (context.store.log.subscribe(), Instant::now());
    loop {
        let topic = context.topic(&consumer.sink.topic).await?;
        if Instant::now() >= heartbeat_due {
            let registration = Registration { group: consumer.sink.name.clone(), topic_id: topic.id };
            context.store.groups.register_consumer(&registration).await?;
            heartbeat_due = Instant::now() + HEARTBEAT_INTERVAL;
        }
        let keys = partition_keys(&topic);
        keys.iter().enumerate().for_each(|(number, key)| subscription.watch(number, Some(*key)));
        subscription.want(1);
        let is_busy = Box::pin(consumer.step(&topic, &keys)).await? | Box::pin(consumer.resync(&topic)).await?;
        let is_busy = Box::pin(consumer.check(&topic, is_busy)).await? || is_busy;
        consumer.store_memory();
        context.store.connectors.save_notes(consumer.sink).await?;
        consumer.report().await?;
        if !is_busy {
            // The timeout is an ordinary outcome.
            let _ = timeout(IDLE_WAIT, subscription.moved()).await;
        }
    }
}

pub(super) fn partition_keys(topic: &Topic) -> Vec<PartitionKey> {
    (0..topic.partition_count).map(|partition| PartitionKey::new(topic.id, partition)).collect()
}

impl Item {
    pub(super) fn row_changes(&self) -> &[RowChange] {
        self.changes.as_deref().unwrap_or_default()
    }

    /// Whether `next` is the tombstone that follows this delete event. Only the event has the columns outside the record's key.
    fn is_repeated_by(&self, next: &Record) -> bool {
        let is_same_key =
            |record: &Record| record.partition == next.partition && record.key == next.key && record.value.is_some();
        next.value.is_none()
            && self.record.as_ref().is_some_and(is_same_key)
            && self.row_changes().last().is_some_and(|change| change.is_delete)
    }
}

impl Conversion {
    /// In the order of the records, because each can teach the meaning of later ones.
    fn run(&mut self, schemas: &mut Schemas) -> std::result::Result<(), Lookup> {
        while let Some(item) = self.items.get(self.converted) {
            let previous = self.items[..self.converted].last();
            let mut mapper =
                Mapper { table: &self.table, memory: &mut self.memory, schemas, is_new: item.offset.is_some() };
            let record =
                item.record.as_ref().filter(|record| !previous.is_some_and(|previous| previous.is_repeated_by(record)));
            self.items[self.converted].changes = match record.map(|record| mapper.changes(record)).transpose() {
                Ok(changes) => Ok(changes.unwrap_or_default()),
                Err(Unfit::Invalid(reason)) => Err(reason),
                Err(Unfit::Needs(lookup)) => return Err(lookup),
            };
            self.converted += 1;
        }
        Ok(())
    }
}

impl Consumer<'_> {
    /// Returns whether it has advanced an offset.
    async fn step(&mut self, topic: &Topic, keys: &[PartitionKey]) -> Result<bool> {
        let store = &self.context.store;
        let offsets = store.connectors.sink_offsets(self.sink, topic).await?;
        // After a reset, the related sinks may be behind again.
        self.wait = self.wait.take().filter(|_| offsets == self.offsets);
        self.offsets = offsets;
        self.inspect().await?;
        self.stops.retain(|partition, stop| self.offsets.get(partition) == Some(&stop.offset));
        let conflicts = self.stops.values().filter(|stop| stop.is_conflict);
        // Conflicts are retried together, because one can resolve another.
        let retried = if conflicts.clone().any(|stop| Instant::now() >= stop.retry_at) { conflicts.count() } else { 0 };
        if let Some(wait) = self.wait.as_mut().filter(|_| retried > 0) {
            wait.update(self.context, self.sink, keys).await?;
        }
        let (before, ends) = (self.offsets.clone(), store.log.last_ends(keys).await?);
        self.barrier = self.barrier.take().filter(|barrier| self.precedes(barrier, topic));
        let (mut items, mut bytes) = (Vec::new(), 0);
        let (later, first) = keys.split_at(self.first_partition as usize % keys.len());
        for (key, end) in first.iter().chain(later).filter_map(|key| Some((*key, *ends.get(key)?))) {
            let max_bytes = match self.stops.get(&key.partition_id) {
                Some(stop) if stop.is_conflict && retried > 0 => FETCH_BYTES.min(STEP_BYTES / retried),
                Some(stop) if !stop.is_conflict && Instant::now() >= stop.retry_at => 1,
                None if bytes < STEP_BYTES => {
                    self.first_partition = key.partition_id + 1;
                    FETCH_BYTES
                }
                _ => continue,
            };
            bytes += Box::pin(self.fetch(topic, key, end, max_bytes, &mut items)).await?;
        }
        let start =
            |partition: &i32| ends.get(&PartitionKey::new(topic.id, *partition)).map_or(0, |end| end.start.get());
        if before.iter().any(|(partition, offset)| *offset < start(partition)) {
            self.memory.state.start = before.keys().map(start).sum();
        }
        let known = self.memory.state.partitions.replace(topic.partition_count).unwrap_or(topic.partition_count);
        let is_behind = before.range(..known).any(|(partition, offset)| {
            ends.get(&PartitionKey::new(topic.id, *partition)).is_some_and(|end| *offset < end.stable.get())
        });
        let has_grown = known < topic.partition_count && is_behind;
        if items.is_empty() && !has_grown {
            return Ok(false);
        }
        // After the records, so that it has the columns and the barriers that were added for them.
        let table = self.table().await?;
        if has_grown && !table.is_log && table.captures.is_empty() {
            let reason = "the topic got more partitions while the sink was behind, so a key's records can be applied out of order";
            add_difference(self.sink, "order", reason.to_owned());
        }
        let barriers =
            table.captures.iter().flat_map(|capture| &capture.barriers).filter(|barrier| self.precedes(barrier, topic));
        self.barrier = barriers.min_by_key(|barrier| barrier.ends.iter().sum::<i64>()).cloned();
        if let Some(barrier) = &self.barrier {
            items.retain(|item| item.offset.is_none_or(|offset| offset < barrier.end(item.partition)));
        }
        let mut items = self.convert(&table, items).await?;
        items.retain(|item| item.offset.is_some());
        self.write(topic, &table, items).await?;
        self.stops.retain(|partition, stop| self.offsets.get(partition) == Some(&stop.offset));
        Ok(self.offsets != before)
    }

    fn precedes(&self, barrier: &Barrier, topic: &Topic) -> bool {
        barrier.topic_id == topic.id && self.offsets.iter().any(|(partition, offset)| *offset < barrier.end(*partition))
    }

    /// Looks for a replaced table, and for a new column that earlier records would have filled.
    async fn inspect(&mut self) -> Result<()> {
        if !self.inspections.is_due() {
            return Ok(());
        }
        let started = Instant::now();
        let new = self.context.store.connectors.table_state(self.sink).await?;
        self.inspections.finish(started);
        if let Some(reason) = new.and_then(|new| self.memory.state.follow_table(new)).filter(|_| self.sink.records > 0)
        {
            add_difference(self.sink, "table", reason);
        }
        if !self.memory.state.ignored_fields.is_empty() && self.sink.error.is_none() {
            match self.table().await {
                Err(ConnectorError::Store(error)) if error.is_contended() => {}
                outcome => drop(outcome?),
            }
        }
        Ok(())
    }

    pub(super) async fn table(&mut self) -> Result<Arc<Table>> {
        let missing = || ConnectorError::Failed("the table does not exist".to_owned());
        let table =
            Table::new(self.context.store.connectors.sink_table(self.sink).await?.ok_or_else(missing)?, &self.options)?;
        if let Some(field) = self.memory.state.ignored_fields.extract_if(.., |field| table.has_column(field)).last() {
            add_difference(
                self.sink,
                "column",
                format!("column {field} was added after the sink had skipped values for it"),
            );
        }
        Ok(Arc::new(table))
    }

    /// Adds the next items of a partition, and returns their size.
    async fn fetch(
        &mut self,
        topic: &Topic,
        key: PartitionKey,
        end: LogEnd,
        max_bytes: usize,
        items: &mut Vec<Item>,
    ) -> Result<usize> {
        let partition = key.partition_id;
        let offset = self.offsets.get(&partition).copied().unwrap_or_default();
        if self.barrier.as_ref().is_some_and(|barrier| offset >= barrier.end(partition)) {
            return Ok(0);
        }
        let context = self.context;
        let read = |offset: i64, max_bytes: usize| context.fetch(topic, partition, offset, max_bytes, end);
        let item =
            |offset, next_offset, record| Item { partition, offset, next_offset, record, changes: Ok(Vec::new()) };
        let batches = match read(offset, max_bytes).await {
            Ok(batches) => batches,
            Err(ReadError::Store(error)) => return Err(error.into()),
            Err(ReadError::OffsetOutOfRange(end)) if offset < end.start.get() => {
                self.note_gap(partition, offset, end.start.get());
                items.push(item(Some(offset), end.start.get(), None));
                return Ok(0);
            }
            Err(ReadError::OffsetOutOfRange(_)) => {
                self.stop(partition, "the offset is past the end of the log; reset it".to_owned(), false);
                return Ok(0);
            }
        };
        let (records, next_offset) = match unpack(&batches, partition, offset) {
            Ok(unpacked) => unpacked,
            Err(error) => {
                self.stop(partition, format!("cannot read a record batch: {error}"), false);
                return Ok(0);
            }
        };
        let is_first = !records.is_empty() && self.started.insert(partition);
        let is_tombstone = records.first().is_some_and(|first| first.value.is_none() && first.offset == offset);
        let (mut position, mut bytes) = (offset, 0);
        for (is_wanted, count, max_bytes) in [(is_first, EARLIER_RECORDS, FETCH_BYTES / 4), (is_tombstone, 1, 1)] {
            let from = (offset - count).max(end.start.get());
            let fetched = match is_wanted && from < offset {
                true => read(from, max_bytes).await,
                false => continue,
            };
            match fetched {
                Ok(fetched) => {
                    bytes += fetched.len();
                    let earlier = unpack(&fetched, partition, from).into_iter().flat_map(|(records, _)| records);
                    items.extend(
                        earlier.filter(|record| record.offset < offset).map(|record| item(None, offset, Some(record))),
                    );
                }
                Err(ReadError::OffsetOutOfRange(_)) => {}
                Err(ReadError::Store(error)) => return Err(error.into()),
            }
        }
        for record in records {
            // The committed offset of a stopped partition must be that of its record.
            items.extend((position < record.offset).then(|| item(Some(position), record.offset, None)));
            position = record.offset + 1;
            bytes += record.value.as_ref().map_or(0, Vec::len) + size_of::<Item>();
            items.push(item(Some(record.offset), position, Some(record)));
        }
        items.extend((position < next_offset).then(|| item(Some(position), next_offset, None)));
        Ok(bytes)
    }

    /// A sink that has written nothing cannot have missed a delete, so a resync of the capture repairs its table.
    fn note_gap(&mut self, partition: i32, offset: i64, start: i64) {
        let reason = format!(
            "offsets {offset} to {} of partition {partition} were deleted before the sink read them",
            start - 1
        );
        self.memory.state.check_against = None;
        add_difference(self.sink, if self.sink.records == 0 { "expired" } else { "unread" }, reason);
    }

    pub(super) async fn convert(&mut self, table: &Arc<Table>, items: Vec<Item>) -> Result<Vec<Item>> {
        let job =
            Conversion { table: Arc::clone(table), memory: std::mem::take(&mut self.memory), items, converted: 0 };
        let Conversion { memory, items, .. } =
            self.schemas.run(self.context, &self.sink.topic, job, Conversion::run).await?;
        self.memory = memory;
        self.store_memory();
        Ok(items)
    }

    /// The next batch commits it.
    fn store_memory(&mut self) {
        self.sink.notes.state = json!(self.memory.state);
        for (kind, reason) in self.memory.warnings.drain() {
            self.sink.notes.differences.entry(kind.to_owned()).or_insert(reason);
        }
    }

    /// At the partition's committed offset.
    pub(super) fn stop(&mut self, partition: i32, reason: String, is_conflict: bool) {
        let (offset, now) = (self.offsets.get(&partition).copied().unwrap_or_default(), Instant::now());
        let previous = self.stops.remove(&partition).filter(|stop| stop.offset == offset);
        let (since, mut backoff) =
            previous.map_or((now, Backoff::new(FIRST_RETRY, LONGEST_RETRY)), |stop| (stop.since, stop.backoff));
        self.stops.insert(
            partition,
            Stop { offset, reason, is_conflict, since, retry_at: now + backoff.next_delay(), backoff },
        );
    }

    async fn report(&mut self) -> Result<()> {
        let is_stalled =
            self.stops.values().any(|stop| !stop.is_conflict || stop.since.elapsed() >= UNREPORTED_CONFLICT);
        if !is_stalled && !self.stops.is_empty() {
            return Ok(());
        }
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

//! The loop of a capture: read, convert and commit.

use std::{collections::BTreeMap, convert::Infallible, sync::Arc, time::Duration};

use registry::{Registration, name::DEFAULT_CONTEXT};
use serde_json::json;
use store::{ChangeCursor, Changes, Chunk, Connector, ConnectorError, ResyncPhase, Subject, Topic};
use tokio::time::{Instant, sleep};
use tracing::warn;

use super::{
    batch::{Converter, max_record_bytes, max_row_bytes},
    event::{Encoder, Format, Framing, Options},
    inspection::State,
    resync,
};
use crate::{
    differences::{InspectionTimer, Resync, add_difference, parse},
    layout::Layout,
    record::{Record, Schemas},
    workers::{Context, Result, registry_error},
};

/// The poll interval grows with the time since the last change.
const SHORTEST_POLL: Duration = Duration::from_millis(5);
const LONGEST_POLL: Duration = Duration::from_millis(250);
const IDLE_TIME_PER_POLL: u32 = 50;
/// Small batches cost more per change, so the publisher rests after one. It rests longer while the application is busy.
const REST_FACTOR: u32 = 2;
const REST_PER_CHANGE: Duration = Duration::from_millis(1);
const LONGEST_REST: Duration = Duration::from_millis(100);
const MAX_ENCODERS: usize = 200;
const TRACKING_INTERVAL: Duration = Duration::from_secs(10);
const SNAPSHOT_RETRY: Duration = Duration::from_secs(1);

struct Publisher<'p> {
    context: &'p Context,
    connector: &'p mut Connector,
    options: Options,
    cursor: ChangeCursor,
    converter: Converter,
    /// The last read found all committed changes. A chunk is of no use otherwise.
    is_caught_up: bool,
    snapshot_due: Instant,
    snapshot_error: Option<String>,
    warning: Option<String>,
    state: State,
    inspections: InspectionTimer,
    /// Of the records that a resync reads.
    schemas: Schemas,
    active_at: Instant,
}

pub(crate) async fn run(context: &Context, connector: &mut Connector) -> Result<Infallible> {
    let first = context.topic(&connector.topic).await?;
    let mut publisher = Publisher {
        context,
        options: parse(&connector.options, "options")?,
        state: parse(&connector.notes.state, "state")?,
        connector,
        cursor: ChangeCursor::default(),
        converter: Converter::default(),
        is_caught_up: true,
        snapshot_due: Instant::now(),
        snapshot_error: None,
        warning: None,
        inspections: InspectionTimer::default(),
        schemas: Schemas::default(),
        active_at: Instant::now(),
    };
    let (mut tracking_due, mut pause) = (Instant::now(), SHORTEST_POLL);
    loop {
        if Instant::now() >= tracking_due {
            context.store.connectors.track_table(publisher.connector).await?;
            tracking_due = Instant::now() + TRACKING_INTERVAL;
        }
        let topic = context.topic(&first.name).await?;
        // Held changes may fit now.
        if (max_record_bytes(&topic), topic.config.compacted) != (max_record_bytes(&first), first.config.compacted) {
            return Err(ConnectorError::Changed);
        }
        // The previous batch is appended while the next is converted.
        let is_continued = pause.is_zero();
        let append = async {
            if is_continued {
                context.store.connectors.append_published().await;
            }
        };
        pause = tokio::join!(append, Box::pin(publisher.step(topic))).1?;
        context.report(publisher.connector, publisher.snapshot_error.clone(), &BTreeMap::new()).await?;
        if !pause.is_zero() {
            sleep(pause).await;
        }
    }
}

/// The records that the capture would publish for a chunk of its table. JSON replaces Avro, which needs the registry.
pub(crate) async fn records_of_chunk(context: &Context, capture: &Connector, chunk: Chunk) -> Result<Vec<Record>> {
    let mut options: Options = parse(&capture.options, "options")?;
    if options.format != Format::Json {
        options.format = Format::Debezium;
    }
    let (hash, json) = context.store.connectors.resolve_layout(capture, &chunk.layout).await?;
    let encoder = Encoder::new(Layout::parse(&json)?, &hash, &options, capture);
    context.convert(move || encoder.records_of_chunk(&chunk, true)).await
}

impl Publisher<'_> {
    /// Publishes one batch, and returns the time until the next.
    async fn step(&mut self, topic: Arc<Topic>) -> Result<Duration> {
        let (store, started) = (&self.context.store.connectors, Instant::now());
        if !self.state.follow_topic(self.context, self.connector, &topic).await? {
            return Ok(LONGEST_REST);
        }
        let is_inspected = self.inspect().await?;
        if let Some(resync) = Resync::of(self.connector)
            && resync.position.records.is_some_and(|records| records != self.connector.records)
        {
            resync.restarted().store(self.connector);
        }
        let chunk = self.read_chunk(&topic).await?;
        let is_snapshot = self.connector.snapshot_rows.is_some();
        let mut read = store.read_changes(self.connector, &mut self.cursor, max_row_bytes(&topic)).await?;
        let can_resync = self.connector.notes.resync_position.is_some() && is_inspected && !is_snapshot;
        if read.changes.is_empty() && chunk.is_none() && !can_resync {
            self.is_caught_up = true;
            store.save_notes(self.connector).await?;
            if self.connector.is_removed && store.finish_removal(self.connector).await? {
                return Err(ConnectorError::Changed);
            }
            return Ok((self.active_at.elapsed() / IDLE_TIME_PER_POLL).clamp(SHORTEST_POLL, LONGEST_POLL));
        }
        if self.converter.encoders.len() > MAX_ENCODERS {
            self.converter.encoders.clear();
        }
        self.prepare_encoders(&mut read).await?;
        self.is_caught_up = read.cut_at.is_none();
        let mut chunk = chunk.filter(|_| self.is_caught_up);
        if let Some(chunk) = &chunk {
            self.prepare_encoder(&chunk.layout).await?;
        }
        let published_keys = &mut self.converter.published_keys;
        *published_keys = self.connector.snapshot_rows.map(|_| published_keys.take().unwrap_or_default());
        self.converter.last_earlier_change = self.connector.last_change_before_snapshot();
        let mut has_more = chunk.is_some() || !self.is_caught_up;
        let resync_chunk = chunk.take_if(|_| !is_snapshot);
        let (mut converter, changes) = (std::mem::take(&mut self.converter), std::mem::take(&mut read.changes));
        let count = changes.len() as u32;
        let is_first = self.connector.snapshot_rows == Some(0);
        let target = Arc::clone(&topic);
        let job =
            move || converter.convert(&target, changes, chunk, is_first).map(|publication| (converter, publication));
        let mut publication;
        (self.converter, publication) = self.context.convert(job).await??;
        if std::mem::take(&mut self.converter.is_truncated)
            && self.connector.records + publication.records.len() as i64 > 0
        {
            add_difference(
                self.connector,
                "truncation",
                "the table was truncated, which publishes no deletes".to_owned(),
            );
        }
        if let Some(mut resync) = Resync::of(self.connector) {
            let mut step = resync::Step {
                context: self.context,
                connector: self.connector,
                topic: &topic,
                state: &mut self.state,
                converter: &mut self.converter,
                schemas: &mut self.schemas,
                resync: &mut resync,
                publication: &mut publication,
                has_envelopes: self.options.format != Format::Json,
                last_change_id: read.last_id(),
            };
            has_more |= Box::pin(step.run(can_resync && self.is_caught_up, resync_chunk)).await?;
            resync.store(self.connector);
        }
        publication.warning = self.warning.take();
        let connector = &self.connector.name;
        if let Some(warning) = &publication.warning {
            warn!(connector, "{warning}");
        }
        let failed_rows = publication.failed_rows.iter().filter_map(|row| row.error.as_ref());
        if let Some(error) = publication.failed.iter().map(|(_, error)| error).chain(failed_rows).next() {
            warn!(connector, error, "a change cannot be published; it is held with the later changes of its key");
        }
        store.publish(self.connector, &mut self.cursor, &read, publication).await?;
        self.active_at = Instant::now();
        if has_more {
            return Ok(Duration::ZERO);
        }
        store.append_published().await;
        Ok((started.elapsed() * REST_FACTOR + REST_PER_CHANGE * count).clamp(SHORTEST_POLL, LONGEST_REST))
    }

    /// Returns whether the state is current. A resync relies on it in every step.
    async fn inspect(&mut self) -> Result<bool> {
        if self.connector.is_removed || !self.inspections.is_due() && self.connector.notes.resync_position.is_none() {
            return Ok(false);
        }
        let started = Instant::now();
        let is_current = Box::pin(self.state.inspect(self.context, self.connector, &self.options)).await?;
        self.inspections.finish(started);
        Ok(is_current)
    }

    /// Of the snapshot, or else of a resync. Neither delays the changes if it cannot continue.
    async fn read_chunk(&mut self, topic: &Topic) -> Result<Option<Chunk>> {
        if !self.is_caught_up || Instant::now() < self.snapshot_due {
            return Ok(None);
        }
        let (store, max_bytes) = (&self.context.store.connectors, max_row_bytes(topic));
        let resync = Resync::of(self.connector).filter(|resync| {
            matches!(resync.progress.phase, ResyncPhase::Comparing | ResyncPhase::Writing)
                && self.connector.snapshot_rows.is_none()
        });
        let chunk = match &resync {
            Some(resync) => store.read_chunk_at(self.connector, &resync.chunk_position(), max_bytes).await,
            None => store.read_chunk(self.connector, max_bytes).await,
        };
        let error = match (chunk, resync) {
            (Ok(chunk), _) => {
                self.snapshot_error = None;
                return Ok(chunk);
            }
            (Err(ConnectorError::Store(error)), _) if error.is_contended() => None,
            (Err(error @ ConnectorError::Store(_)), _) => return Err(error),
            (Err(error), None) => Some(format!("cannot continue the snapshot: {error}")),
            (Err(error), Some(mut resync)) => {
                resync.progress.error = Some(error.to_string());
                resync.enter(ResyncPhase::CleaningUp, None);
                resync.store(self.connector);
                None
            }
        };
        (self.snapshot_error, self.snapshot_due) = (error, Instant::now() + SNAPSHOT_RETRY);
        Ok(None)
    }

    /// Shortens the read to the changes before a layout that cannot be used.
    async fn prepare_encoders(&mut self, read: &mut Changes) -> Result<()> {
        for (index, change) in read.changes.iter().enumerate().filter(|(_, change)| !change.layout.is_empty()) {
            if let Err(error) = self.prepare_encoder(&change.layout).await {
                read.changes.truncate(index);
                read.cut_at = Some(read.changes.last().ok_or(error)?.id);
                break;
            }
        }
        Ok(())
    }

    async fn prepare_encoder(&mut self, staged: &str) -> Result<()> {
        if self.converter.encoders.contains_key(staged) {
            return Ok(());
        }
        let (hash, json) = self.context.store.connectors.resolve_layout(self.connector, staged).await?;
        let mut encoder = Encoder::new(Layout::parse(&json)?, &hash, &self.options, self.connector);
        if self.options.format == Format::Avro {
            let [key, value] = encoder.avro_schemas(&self.connector.topic);
            if encoder.has_key() {
                encoder.key_framing = Box::pin(self.register("key", key)).await?;
            }
            encoder.value_framing = Box::pin(self.register("value", value)).await?;
        }
        if !encoder.missing_columns.is_empty() {
            let columns = encoder.missing_columns.join(", ");
            self.warning =
                Some(format!("the table no longer has the chosen columns {columns}; call capture with the new names"));
        }
        self.inspections.expire();
        self.converter.encoders.insert(staged.to_owned(), encoder);
        Ok(())
    }

    async fn register(&self, part: &str, schema: String) -> Result<Framing> {
        let (registry, name) = (&self.context.registry, format!("{}-{part}", self.connector.topic));
        let request: Registration = serde_json::from_value(json!({"schema": schema}))
            .map_err(|error| ConnectorError::Failed(error.to_string()))?;
        let registered = async {
            let subject =
                registry.resolve_alias(Subject { context: DEFAULT_CONTEXT.to_owned(), name: name.clone() }).await?;
            let key = registry.register(&subject, &request, false).await?.schema;
            Ok(Framing::Avro(key.id, registry.parsed_for_records(&key).await?))
        };
        registered
            .await
            .map_err(|error| registry_error(error, &format!("cannot register the schema of subject {name}")))
    }
}

//! The loop of a capture: read, convert and commit.

use std::{collections::BTreeMap, convert::Infallible, sync::Arc, time::Duration};

use registry::{Registration, name::DEFAULT_CONTEXT};
use serde_json::json;
use store::{ChangeCursor, Changes, Chunk, Connector, ConnectorError, Subject, Topic};
use tokio::time::{Instant, sleep};
use tracing::warn;

use super::{
    batch::{Converter, max_record_bytes, max_row_bytes},
    event::{Encoder, Format, Framing, Options},
};
use crate::{
    layout::{Layout, Type},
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
    /// Of the latest layout.
    key_definition: Option<Vec<(String, Type)>>,
    active_at: Instant,
}

pub(crate) async fn run(context: &Context, connector: &mut Connector) -> Result<Infallible> {
    let options = serde_json::from_value(connector.options.clone());
    let first = context.topic(&connector.topic).await?;
    let mut publisher = Publisher {
        context,
        options: options.map_err(|error| ConnectorError::Failed(format!("invalid options: {error}")))?,
        connector,
        cursor: ChangeCursor::default(),
        converter: Converter::default(),
        is_caught_up: true,
        snapshot_due: Instant::now(),
        snapshot_error: None,
        warning: None,
        key_definition: None,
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
        pause = tokio::join!(append, publisher.step(topic)).1?;
        context.report(publisher.connector, publisher.snapshot_error.clone(), &BTreeMap::new()).await?;
        if !pause.is_zero() {
            sleep(pause).await;
        }
    }
}

impl Publisher<'_> {
    /// Publishes one batch, and returns the time until the next.
    async fn step(&mut self, topic: Arc<Topic>) -> Result<Duration> {
        let (store, started) = (&self.context.store.connectors, Instant::now());
        let chunk = self.read_chunk(&topic).await?;
        let mut read = store.read_changes(self.connector, &mut self.cursor, max_row_bytes(&topic)).await?;
        if read.changes.is_empty() && chunk.is_none() {
            self.is_caught_up = true;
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
        let chunk = chunk.filter(|_| self.is_caught_up);
        if let Some(chunk) = &chunk {
            self.prepare_encoder(&chunk.layout).await?;
        }
        let published_keys = &mut self.converter.published_keys;
        *published_keys = self.connector.snapshot_rows.map(|_| published_keys.take().unwrap_or_default());
        self.converter.last_earlier_change = self.connector.last_change_before_snapshot();
        let has_more = chunk.is_some() || !self.is_caught_up;
        let (mut converter, changes) = (std::mem::take(&mut self.converter), std::mem::take(&mut read.changes));
        let count = changes.len() as u32;
        let is_first = self.connector.snapshot_rows == Some(0);
        let job =
            move || converter.convert(&topic, changes, chunk, is_first).map(|publication| (converter, publication));
        let mut publication;
        (self.converter, publication) = self.context.convert(job).await??;
        publication.warning = publication.warning.or(self.warning.take());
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

    /// A snapshot that cannot continue does not delay the changes.
    async fn read_chunk(&mut self, topic: &Topic) -> Result<Option<Chunk>> {
        if !self.is_caught_up || Instant::now() < self.snapshot_due {
            return Ok(None);
        }
        let error = match self.context.store.connectors.read_chunk(self.connector, max_row_bytes(topic)).await {
            Ok(chunk) => {
                self.snapshot_error = None;
                return Ok(chunk);
            }
            Err(ConnectorError::Store(error)) if error.is_contended() => None,
            Err(error @ ConnectorError::Store(_)) => return Err(error),
            Err(error) => Some(format!("cannot continue the snapshot: {error}")),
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
        let key = encoder.key_definition();
        if self.key_definition.replace(key.clone()).is_some_and(|previous| previous != key) {
            self.warning = Some("the primary key has changed, so earlier records have other keys".to_owned());
        }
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

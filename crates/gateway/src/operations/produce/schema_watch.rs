//! Watches the schema IDs in produced records, with or without validation (docs/design/schema-registry.md, section 7).
//!
//! A produce request only records the IDs. A background task caches their schemas, so that the registry can put them back
//! after a restore, and reports the IDs that the registry does not have.

use std::{
    cmp::Reverse,
    collections::{HashMap, HashSet},
    sync::{Mutex, MutexGuard, PoisonError, atomic::Ordering},
    time::{Duration, Instant},
};

use registry::{
    Error, VersionId,
    name::{DEFAULT_CONTEXT, parse_subject},
};
use store::{SchemaRef, StoreError, Topic, Visibility};
use tracing::{info, warn};
use wire::batch::ProducedBatch;

use crate::operations::{
    Shared,
    schema_id::{Framing, Part, framing},
};

/// Binary data can look like any number of IDs, so the memory and the queries are bounded.
const MAX_IDS_PER_BATCH: usize = 16;
const MAX_ENTRIES: usize = 16_384;
const MAX_CHECKS: usize = 50;

/// A missing ID is reported at its second check, because another gateway may be about to put it back.
const RECHECK_INTERVAL: Duration = Duration::from_secs(3);
const LOG_INTERVAL: Duration = Duration::from_secs(60);
/// How long an ID is watched, or reported as missing, after its last record.
const WATCH_TIME: Duration = Duration::from_secs(60);
const REPORT_TIME: Duration = Duration::from_secs(3_600);

/// The keys or values of one batch that have one schema ID.
#[derive(Debug, Clone, Copy)]
pub(super) struct SchemaUse {
    part: Part,
    schema: SchemaRef,
    records: u64,
    /// All have eight bytes, like a big-endian number whose first byte is 0.
    may_be_numbers: bool,
}

/// Reads the whole batch only if its first record has a schema ID.
pub(super) fn schema_uses(batch: &ProducedBatch) -> Vec<SchemaUse> {
    let (mut uses, first) = (Vec::<SchemaUse>::new(), batch.records().next());
    for part in [Part::Value, Part::Key] {
        let schema_of = |record: &_| match framing(record, part) {
            Framing::Found(SchemaRef::Id(..=0), _) | Framing::Null | Framing::Missing => None,
            Framing::Found(schema, _) => Some(schema),
        };
        if first.as_ref().and_then(schema_of).is_none() {
            continue;
        }
        for record in batch.records() {
            let Some(schema) = schema_of(&record) else { continue };
            let may_be_numbers = part.of(&record).is_some_and(|data| data.len() == 8);
            if let Some(known) = uses.iter_mut().find(|known| known.schema == schema && known.part == part) {
                known.records += 1;
                known.may_be_numbers &= may_be_numbers;
            } else if uses.len() < MAX_IDS_PER_BATCH {
                uses.push(SchemaUse { part, schema, records: 1, may_be_numbers });
            } else {
                break;
            }
        }
    }
    uses
}

/// The topic's ID, the part and the schema.
type Key = (i64, Part, SchemaRef);

#[derive(Debug, Default)]
pub(crate) struct SchemaWatch {
    entries: Mutex<HashMap<Key, Entry>>,
}

#[derive(Debug, Clone)]
struct Entry {
    topic: String,
    used: SchemaUse,
    used_at: Instant,
    /// The result of the last check, with its recovery epoch and time.
    checked: Option<(Status, i32, Instant)>,
    logged_at: Option<Instant>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Status {
    Registered,
    /// Another registry's ID, or data that only resembles an ID.
    Foreign,
    Missing,
}

impl Entry {
    fn status(&self) -> Option<Status> {
        self.checked.map(|(status, ..)| status)
    }

    /// Random bytes rarely repeat an ID.
    fn is_clearly_an_id(&self) -> bool {
        self.used.records > 1 && !self.used.may_be_numbers
    }

    fn is_due(&self, epoch: i32) -> bool {
        self.checked.is_none_or(|(status, checked_in, at)| {
            checked_in != epoch || status == Status::Missing && at.elapsed() >= RECHECK_INTERVAL
        })
    }

    fn update(&mut self, status: Status, epoch: i32) {
        let (topic, part, schema) = (&self.topic, self.used.part.name(), self.used.schema);
        let is_log_due = self.logged_at.is_none_or(|at| at < self.used_at && at.elapsed() >= LOG_INTERVAL);
        if status == Status::Missing && self.status() == Some(Status::Missing) && is_log_due {
            warn!(
                topic, part, %schema,
                "produced records have a schema ID that the schema registry does not have, so consumers cannot read \
                 them; if a restore or failover lost the schema, restart the producer and import the schema with this ID"
            );
            self.logged_at = Some(Instant::now());
        } else if status != Status::Missing && self.logged_at.take().is_some() {
            info!(topic, part, %schema, "the schema ID of produced records is no longer missing");
        }
        self.checked = Some((status, epoch, Instant::now()));
    }
}

impl SchemaWatch {
    pub(super) fn record(&self, topic: &Topic, uses: &[SchemaUse]) {
        for used in uses {
            let (mut entries, key) = (self.entries(), (topic.id, used.part, used.schema));
            if let Some(entry) = entries.get_mut(&key) {
                let was_clear = entry.is_clearly_an_id();
                entry.used.records += used.records;
                entry.used.may_be_numbers &= used.may_be_numbers;
                entry.used_at = Instant::now();
                if entry.status() == Some(Status::Foreign) && entry.is_clearly_an_id() != was_clear {
                    entry.checked = None;
                }
            } else if entries.len() < MAX_ENTRIES {
                let topic = topic.name.clone();
                entries
                    .insert(key, Entry { topic, used: *used, used_at: Instant::now(), checked: None, logged_at: None });
            }
        }
    }

    /// Call it about once a second. It runs no query unless an ID is new or missing, or a recovery has happened.
    pub(crate) async fn check(&self, shared: &Shared) -> Result<(), StoreError> {
        let epoch = shared.store.recovery.known_epoch();
        for (key, entry) in self.due(epoch) {
            let status = match status(shared, &entry).await {
                Ok(status) => status,
                Err(Error::Store(error)) => return Err(error),
                // The schema exists, but one of its references could not be loaded.
                Err(Error::Rejected { .. }) => Status::Registered,
            };
            self.entries().entry(key).and_modify(|entry| entry.update(status, epoch));
        }
        let entries = self.entries();
        let reported = entries.values().filter(|entry| entry.logged_at.is_some());
        let missing: HashSet<SchemaRef> = reported.map(|entry| entry.used.schema).collect();
        shared.metrics.missing_schemas.store(missing.len() as u64, Ordering::Relaxed);
        Ok(())
    }

    fn due(&self, epoch: i32) -> Vec<(Key, Entry)> {
        let mut entries = self.entries();
        entries.retain(|_, entry| {
            entry.used_at.elapsed() < if entry.status() == Some(Status::Missing) { REPORT_TIME } else { WATCH_TIME }
        });
        let mut due: Vec<_> = entries.iter().filter(|(_, entry)| entry.is_due(epoch)).collect();
        due.sort_by_key(|(_, entry)| (entry.logged_at.is_some(), Reverse(entry.used.records)));
        due.into_iter().take(MAX_CHECKS).map(|(key, entry)| (*key, entry.clone())).collect()
    }

    fn entries(&self) -> MutexGuard<'_, HashMap<Key, Entry>> {
        self.entries.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn status(shared: &Shared, entry: &Entry) -> Result<Status, Error> {
    let registry = &shared.registry;
    if registry.preload(entry.used.schema).await? {
        return Ok(Status::Registered);
    }
    let is_missing = entry.status() == Some(Status::Missing)
        || registry.may_have_lost_schemas(shared.config.schema_registry.is_enabled()).await?
            && (entry.is_clearly_an_id() || has_subject(shared, entry).await?);
    Ok(if is_missing { Status::Missing } else { Status::Foreign })
}

/// Whether the subject of the default naming strategy exists.
async fn has_subject(shared: &Shared, entry: &Entry) -> Result<bool, StoreError> {
    let name = format!("{}-{}", entry.topic, entry.used.part.name());
    let Ok(subject) = parse_subject(&name, DEFAULT_CONTEXT) else { return Ok(false) };
    match shared.registry.version(&subject, VersionId::Latest, Visibility::All).await {
        Err(Error::Store(error)) => Err(error),
        found => Ok(found.is_ok()),
    }
}

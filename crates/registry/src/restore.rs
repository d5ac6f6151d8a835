//! Puts back the versions that PostgreSQL lost in a restore or failover (docs/design/schema-registry.md, section 7).

use std::{
    collections::{HashMap, HashSet},
    sync::{
        Arc,
        atomic::{AtomicI32, Ordering},
    },
    time::{Duration, Instant},
};

use store::{
    DeletionToken, NewVersion, RegistryTransaction, SchemaRef, SchemaVersion, StoreError, Subject, Visibility,
};
use tokio::sync::Mutex;
use tracing::warn;
use uuid::Uuid;

use crate::{
    cache::{Registered, SizedCache, sized_cache},
    error::Result,
    handle::Registry,
    name::qualified,
    register::next_version,
};

const KNOWN_BYTES: u64 = 16 << 20;
const VERSIONS_PER_QUERY: usize = 500;
/// Registrations wait while a transaction is open.
const VERSIONS_PER_TRANSACTION: usize = 50;
/// How long every check retries a version whose references another gateway may still put back.
const REFERENCE_WAIT: Duration = Duration::from_secs(60);

/// The subject, the version and the schema ID.
type Key = (Subject, i32, i32);

/// A version, and the recovery epoch in which it was last read from the database.
struct Known {
    version: SchemaVersion,
    epoch: i32,
}

impl Known {
    fn key(&self) -> Key {
        (self.version.subject.clone(), self.version.version, self.version.schema.id)
    }

    /// An import can set `registered_at_ms` to an earlier time.
    fn stored_at_ms(&self) -> i64 {
        self.version.registered_at_ms.max(self.version.schema.created_at_us / 1000)
    }
}

/// The versions that this process has used.
pub(crate) struct KnownVersions {
    versions: SizedCache<Key, Known>,
    last_check: Mutex<Option<Check>>,
    /// The epoch of `last_check`, for callers that hold the registry's write lock.
    checked_epoch: AtomicI32,
}

struct Check {
    state: (DeletionToken, i32),
    at: Instant,
    waiting: Vec<Arc<Known>>,
}

enum Outcome {
    Restored(SchemaVersion),
    /// It was deleted on purpose, another gateway has put it back, or its text is not cached.
    Skipped,
    IdTaken,
    NumberTaken,
    ReferenceMissing,
}

impl KnownVersions {
    pub(crate) fn new() -> Self {
        Self { versions: sized_cache(KNOWN_BYTES), last_check: Mutex::new(None), checked_epoch: AtomicI32::new(0) }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.versions.is_empty()
    }

    /// Whether a registration in this epoch could take the number of a lost version.
    pub(crate) fn needs_check(&self, epoch: i32) -> bool {
        !self.is_empty() && self.checked_epoch.load(Ordering::SeqCst) < epoch
    }

    fn insert(&self, version: &SchemaVersion, epoch: i32) {
        let known = Known { version: version.clone(), epoch };
        self.versions.insert(known.key(), (Arc::new(known), 2 * version.subject.name.len()));
    }
}

impl Registry {
    /// Records versions that were just read from the database.
    pub(crate) fn remember<'v>(&self, versions: impl IntoIterator<Item = &'v SchemaVersion>) {
        let epoch = self.tables.recovery_epoch();
        versions.into_iter().for_each(|version| self.known.insert(version, epoch));
    }

    /// Caches a schema with its versions and references, so that it can be put back. `false` if it does not exist.
    pub async fn preload(&self, schema: SchemaRef) -> Result<bool> {
        let uses = self.load_uses(schema).await?;
        let mut pending: Vec<_> = uses.all().iter().map(|version| version.schema.clone()).collect();
        let mut visited = HashSet::new();
        while let Some(key) = pending.pop() {
            if visited.insert(key.clone()) {
                let content = self.content(&key).await?;
                let targets = self.targets(&key.context, &content.definition, Visibility::All).await?;
                pending.extend(targets.into_iter().map(|target| target.schema));
            }
        }
        Ok(!visited.is_empty())
    }

    /// Whether an unknown ID may be that of a lost schema rather than another registry's. An empty registry counts only if
    /// `is_served` by this process.
    pub async fn may_have_lost_schemas(&self, is_served: bool) -> Result<bool> {
        Ok(self.tables.reader().await?.queries().may_have_lost_schemas(is_served).await?)
    }

    /// Compares the known versions with the database if a recovery or a deletion has happened since the last call, and
    /// puts back the lost ones. Returns the deletion token and the recovery epoch of the comparison.
    pub(crate) async fn restore_lost_versions(&self) -> std::result::Result<(DeletionToken, i32), StoreError> {
        let mut last_check = self.known.last_check.lock().await;
        let epoch = self.tables.recovery_epoch();
        let state = (self.tables.reader().await?.queries().deletion_token().await?, epoch);
        match &mut *last_check {
            Some(check) if check.state == state && check.waiting.is_empty() => {}
            Some(check) if check.state == state && check.at.elapsed() < REFERENCE_WAIT => {
                check.waiting = self.restore(check.waiting.clone()).await?;
            }
            Some(check) if check.state == state => {
                for known in check.waiting.drain(..) {
                    report(&known.version, "a schema that it references is missing or has changed");
                }
            }
            _ => {
                let waiting = self.restore(self.absent_versions(epoch).await?).await?;
                *last_check = Some(Check { state, at: Instant::now(), waiting });
                self.known.checked_epoch.store(epoch, Ordering::SeqCst);
            }
        }
        Ok(state)
    }

    /// The oldest first, so that each follows the versions that it references.
    async fn absent_versions(&self, epoch: i32) -> std::result::Result<Vec<Arc<Known>>, StoreError> {
        let mut absent: HashMap<Key, Arc<Known>> =
            self.known.versions.iter().map(|(key, (known, _))| (key, known)).collect();
        let wanted: Vec<_> = absent.keys().map(|(subject, version, _)| (subject.clone(), *version)).collect();
        for wanted in wanted.chunks(VERSIONS_PER_QUERY) {
            for found in self.tables.reader().await?.queries().versions_at(wanted).await? {
                if absent.remove(&(found.subject.clone(), found.version, found.schema.id)).is_some() {
                    self.known.insert(&found, epoch);
                }
            }
        }
        let mut absent: Vec<_> = absent.into_values().collect();
        absent.sort_by_key(|known| (known.stored_at_ms(), known.version.schema.created_at_us));
        Ok(absent)
    }

    /// Returns the versions that wait for their references.
    async fn restore(&self, mut absent: Vec<Arc<Known>>) -> std::result::Result<Vec<Arc<Known>>, StoreError> {
        let guid_of = |known: &Arc<Known>| {
            let SchemaVersion { subject, version, schema, .. } = &known.version;
            Some(((subject.clone(), *version), self.caches.cached_content(schema)?.guid))
        };
        let guids: HashMap<_, _> = absent.iter().filter_map(guid_of).collect();
        let mut waiting = Vec::new();
        // Versions whose numbers are taken come last, so that they do not take the numbers of the others.
        for may_renumber in [false, true] {
            for batch in std::mem::take(&mut absent).chunks(VERSIONS_PER_TRANSACTION) {
                let mut connection = self.tables.writer().await?;
                let mut transaction = connection.lock().await?;
                let (epoch, mut outcomes) = (transaction.recovery_epoch(), Vec::new());
                for known in batch {
                    outcomes.push(self.restore_one(&mut transaction, known, &guids, may_renumber).await?);
                }
                transaction.commit().await?;
                for (known, outcome) in batch.iter().zip(outcomes) {
                    match outcome {
                        Outcome::NumberTaken => absent.push(known.clone()),
                        Outcome::ReferenceMissing => waiting.push(known.clone()),
                        outcome => self.finish(known, outcome, epoch),
                    }
                }
            }
        }
        Ok(waiting)
    }

    fn finish(&self, known: &Known, outcome: Outcome, epoch: i32) {
        self.known.versions.remove(&known.key());
        match outcome {
            Outcome::Restored(restored) => {
                warn!(
                    subject = qualified(&restored.subject),
                    version = restored.version,
                    former_version = known.version.version,
                    id = restored.schema.id,
                    deleted = restored.deleted,
                    "put back a schema that PostgreSQL lost in a restore or failover"
                );
                self.known.insert(&restored, epoch);
            }
            Outcome::IdTaken => report(&known.version, "its ID now belongs to another schema"),
            _ => {}
        }
    }

    /// `guids` has the schemas that the lost versions had.
    async fn restore_one(
        &self,
        transaction: &mut RegistryTransaction<'_>,
        known: &Known,
        guids: &HashMap<(Subject, i32), Uuid>,
        may_renumber: bool,
    ) -> std::result::Result<Outcome, StoreError> {
        let SchemaVersion { subject, schema: key, version, deleted, registered_at_ms } = &known.version;
        // A database that has a later deletion had this version too.
        let last_deletion_ms = transaction.queries().deletion_token().await?.time_ms();
        let is_lost = known.epoch < transaction.recovery_epoch() && last_deletion_ms < Some(known.stored_at_ms());
        let Some(content) = self.caches.cached_content(key).filter(|_| is_lost) else { return Ok(Outcome::Skipped) };
        let Ok(schema) = content.to_new_schema() else { return Ok(Outcome::Skipped) };
        let stored = transaction.queries().schema(&key.context, key.id).await?;
        if stored.as_ref().is_some_and(|stored| stored.row.guid != content.guid) {
            return Ok(Outcome::IdTaken);
        }
        let versions = transaction.queries().versions_of_ids(&[key.id]).await?;
        let is_restored = |one: &SchemaVersion| {
            one.subject == *subject && (!one.deleted || one.registered_at_ms == *registered_at_ms)
        };
        if versions.iter().any(is_restored) {
            return Ok(Outcome::Skipped);
        }
        if stored.is_none() && !has_references(transaction, &content, &schema.targets, guids).await? {
            return Ok(Outcome::ReferenceMissing);
        }
        let mut new =
            NewVersion { version: *version, id: key.id, deleted: *deleted, registered_at_ms: Some(*registered_at_ms) };
        if transaction.queries().version(subject, *version).await?.is_some() {
            let last = transaction.queries().latest(subject, Visibility::All).await?;
            let Some(next) = next_version(last.as_ref()).ok().filter(|_| may_renumber) else {
                return Ok(Outcome::NumberTaken);
            };
            // As a live version, it would replace the subject's latest schema without a compatibility check.
            let latest = transaction.queries().latest(subject, Visibility::Live).await?;
            new.deleted |= guid_of(transaction, latest.as_ref()).await? != Some(content.guid);
            new.version = next;
        }
        if stored.is_none() {
            transaction.reserve_ids(&key.context, key.id).await?;
            transaction.insert_schema(&key.context, key.id, &schema).await?;
        }
        Ok(Outcome::Restored(transaction.insert_version(subject, new).await?))
    }
}

/// Whether each referenced version exists with the schema that it had when `content` was registered.
async fn has_references(
    transaction: &mut RegistryTransaction<'_>,
    content: &Registered,
    targets: &[(Subject, i32)],
    guids: &HashMap<(Subject, i32), Uuid>,
) -> std::result::Result<bool, StoreError> {
    let found = transaction.queries().versions_at(targets).await?;
    for target in found.iter().filter(|target| target.registered_at_ms > content.key.created_at_us / 1000 + 1) {
        let former = guids.get(&(target.subject.clone(), target.version)).copied();
        if guid_of(transaction, Some(target)).await? != former {
            return Ok(false);
        }
    }
    Ok(found.len() == targets.len())
}

async fn guid_of(
    transaction: &mut RegistryTransaction<'_>,
    version: Option<&SchemaVersion>,
) -> std::result::Result<Option<Uuid>, StoreError> {
    let Some(SchemaVersion { schema, .. }) = version else { return Ok(None) };
    Ok(transaction.queries().schema(&schema.context, schema.id).await?.map(|stored| stored.row.guid))
}

fn report(lost: &SchemaVersion, reason: &str) {
    warn!(
        subject = qualified(&lost.subject),
        version = lost.version,
        id = lost.schema.id,
        reason,
        "cannot put back a schema that PostgreSQL lost in a restore or failover; restart the producers that use it"
    );
}

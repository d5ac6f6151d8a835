//! Caches of schemas and of the versions that have them.
//!
//! Content is immutable and never stale. A cached list of versions can be incomplete, so a search that fails
//! is repeated in the database. Deletions reach the lists through [`Registry::refresh_caches`].

use std::{
    collections::HashMap,
    hash::Hash,
    sync::{
        Arc, Mutex, OnceLock, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use bytes::Bytes;
use quick_cache::{OptionsBuilder, Weighter, sync::Cache};
use schemas::Schema;
use serde::Serialize;
use store::{
    DeletionToken, NewSchema, SchemaHashes, SchemaKey, SchemaRef, SchemaVersion, StoreError, StoredSchema, Subject,
};
use uuid::Uuid;

use crate::{
    definition::Definition,
    error::{Code, Result},
    handle::Registry,
    name::DEFAULT_CONTEXT,
};

const CONTENT_BYTES: u64 = 64 << 20;
const PARSED_BYTES: u64 = 128 << 20;
const USES_BYTES: u64 = 16 << 20;
const ALIAS_BYTES: u64 = 1 << 20;
/// The estimated size of an entry without its texts.
const ENTRY_BYTES: usize = 256;

/// The lists of versions are also reloaded without a deletion, in case the tables were changed in SQL.
const RELOAD_INTERVAL: Duration = Duration::from_secs(60);
const IDS_PER_QUERY: usize = 500;

/// A stored schema.
#[derive(Debug, Serialize)]
pub struct Registered {
    #[serde(skip)]
    pub key: SchemaKey,
    pub guid: Uuid,
    #[serde(flatten)]
    pub definition: Definition,
    #[serde(skip)]
    hashes: SchemaHashes,
    #[serde(skip)]
    json: OnceLock<Bytes>,
}

impl Registered {
    fn from_stored(StoredSchema { key, row, hashes }: StoredSchema) -> Result<Self> {
        Ok(Self { key, guid: row.guid, definition: Definition::from_row(row)?, hashes, json: OnceLock::new() })
    }

    /// The row from which it was read.
    pub(crate) fn to_new_schema(&self) -> Result<NewSchema> {
        let schema = self.definition.clone().into_new_schema(&self.key.context, self.hashes, Some(self.guid))?;
        Ok(NewSchema { created_at_us: Some(self.key.created_at_us), ..schema })
    }

    /// The GUID and the definition, serialized once.
    pub fn json(&self) -> Bytes {
        self.json.get_or_init(|| serde_json::to_vec(self).unwrap_or_default().into()).clone()
    }
}

/// The versions that have one ID or GUID.
#[derive(Debug)]
pub(crate) struct Uses(Vec<SchemaVersion>);

impl Uses {
    fn new(mut versions: Vec<SchemaVersion>) -> Self {
        fn key(one: &SchemaVersion) -> (&str, bool, &str, i32) {
            (&one.subject.name, one.subject.context != DEFAULT_CONTEXT, &one.subject.context, one.version)
        }
        versions.sort_by(|a, b| key(a).cmp(&key(b)));
        Self(versions)
    }

    /// By subject name.
    pub(crate) fn all(&self) -> &[SchemaVersion] {
        &self.0
    }

    /// The versions of the subjects with this name, starting with the default context.
    pub(crate) fn of_subject<'u>(&'u self, name: &'u str) -> impl Iterator<Item = &'u SchemaVersion> {
        let start = self.0.partition_point(|one| one.subject.name.as_str() < name);
        self.0.iter().skip(start).take_while(move |one| one.subject.name == name)
    }
}

#[derive(Clone)]
pub(crate) struct BySize;

impl<K, V> Weighter<K, (V, usize)> for BySize {
    fn weight(&self, _: &K, (_, bytes): &(V, usize)) -> u64 {
        (ENTRY_BYTES + bytes) as u64
    }
}

/// Each value is stored with its estimated size.
pub(crate) type SizedCache<K, V> = Cache<K, (Arc<V>, usize), BySize>;

pub(crate) fn sized_cache<K: Eq + Hash, V>(bytes: u64) -> SizedCache<K, V> {
    // One shard, because an entry must fit into its shard.
    let options = OptionsBuilder::new().estimated_items_capacity(4_096).weight_capacity(bytes).shards(1).build();
    #[expect(clippy::expect_used, reason = "both required options are set")]
    Cache::with_options(options.expect("valid cache options"), BySize, Default::default(), Default::default())
}

pub(crate) struct Caches {
    content: SizedCache<SchemaKey, Registered>,
    pub(crate) parsed: SizedCache<SchemaKey, Schema>,
    uses: SizedCache<SchemaRef, Uses>,
    /// For validating records: the alias of a subject in the default context, and when it was read.
    pub(crate) aliases: SizedCache<String, (Subject, Instant)>,
    /// Increases when a deletion becomes known. A list that was read before then is not cached.
    generation: AtomicU64,
    last_reload: Mutex<Option<Reload>>,
}

#[derive(Clone, Copy)]
struct Reload {
    /// The deletion token and the recovery epoch.
    state: (DeletionToken, i32),
    at: Instant,
}

impl Caches {
    pub(crate) fn new() -> Self {
        Self {
            content: sized_cache(CONTENT_BYTES),
            parsed: sized_cache(PARSED_BYTES),
            uses: sized_cache(USES_BYTES),
            aliases: sized_cache(ALIAS_BYTES),
            generation: AtomicU64::new(0),
            last_reload: Mutex::new(None),
        }
    }

    pub(crate) fn cached_uses(&self, schema: SchemaRef) -> Option<Arc<Uses>> {
        self.uses.get(&schema).map(|(uses, _)| uses)
    }

    pub(crate) fn cached_content(&self, key: &SchemaKey) -> Option<Arc<Registered>> {
        self.content.get(key).map(|(registered, _)| registered)
    }

    pub(crate) fn generation(&self) -> u64 {
        self.generation.load(Ordering::SeqCst)
    }

    /// Makes the ID of a new version available during an outage. `generation` is from before the commit.
    pub(crate) fn add_version(&self, version: &SchemaVersion, generation: u64) {
        let schema = SchemaRef::Id(version.schema.id);
        if self.cached_uses(schema).is_none() {
            self.put_uses(schema, vec![version.clone()], generation);
        }
    }

    fn put_uses(&self, schema: SchemaRef, versions: Vec<SchemaVersion>, generation: u64) -> Arc<Uses> {
        let bytes = versions.iter().map(|one| ENTRY_BYTES + one.subject.name.len()).sum();
        let uses = Arc::new(Uses::new(versions));
        if bytes > 0 {
            self.uses.insert(schema, (uses.clone(), bytes));
        }
        if bytes == 0 || self.generation() != generation {
            self.uses.remove(&schema);
        }
        uses
    }

    /// Applies a deletion by this process.
    pub(crate) fn remove_versions(&self, deleted: &[SchemaVersion]) {
        self.generation.fetch_add(1, Ordering::SeqCst);
        let mut ids: Vec<i32> = deleted.iter().map(|one| one.schema.id).collect();
        ids.sort_unstable();
        self.uses.retain(|_, (uses, _)| uses.all().iter().all(|one| ids.binary_search(&one.schema.id).is_err()));
    }
}

impl Registry {
    pub async fn content(&self, key: &SchemaKey) -> Result<Arc<Registered>> {
        if let Some(registered) = self.caches.cached_content(key) {
            return Ok(registered);
        }
        let stored = self.tables.reader().await?.queries().schema(&key.context, key.id).await?;
        let stored = stored.filter(|stored| stored.key == *key);
        let stored = stored.ok_or_else(|| Code::SchemaNotFound.error(format!("Schema {} not found", key.id)))?;
        let registered = Arc::new(Registered::from_stored(stored)?);
        // The serialized form is a second copy.
        self.caches.content.insert(key.clone(), (registered.clone(), 2 * registered.definition.size()));
        Ok(registered)
    }

    /// Queries the database and updates the cache.
    pub(crate) async fn load_uses(&self, schema: SchemaRef) -> std::result::Result<Arc<Uses>, StoreError> {
        let generation = self.caches.generation();
        let mut versions = self.tables.reader().await?.queries().versions_of_schema(schema).await?;
        if versions.is_empty() && self.caches.cached_uses(schema).is_some() {
            self.tables.detect_recovery().await?;
            Box::pin(self.restore_lost_versions()).await?;
            versions = self.tables.reader().await?.queries().versions_of_schema(schema).await?;
        }
        self.remember(&versions);
        Ok(self.caches.put_uses(schema, versions, generation))
    }

    /// Applies deletions by other processes, and puts back lost versions. Call it about once a second. It runs no
    /// query while the cache is empty, and keeps the cache if a query fails.
    pub async fn refresh_caches(&self) -> std::result::Result<(), StoreError> {
        let caches = &self.caches;
        if caches.uses.is_empty() && self.known.is_empty() {
            return Ok(());
        }
        let state = self.restore_lost_versions().await?;
        let last_reload = || caches.last_reload.lock().unwrap_or_else(PoisonError::into_inner);
        if last_reload().is_some_and(|last| last.state == state && last.at.elapsed() < RELOAD_INTERVAL) {
            return Ok(());
        }
        caches.generation.fetch_add(1, Ordering::SeqCst);
        let mut ids = Vec::new();
        for schema in caches.uses.iter().map(|(schema, _)| schema).collect::<Vec<_>>() {
            match schema {
                SchemaRef::Id(id) => ids.push(id),
                SchemaRef::Guid(_) => drop(self.load_uses(schema).await?),
            }
        }
        for ids in ids.chunks(IDS_PER_QUERY) {
            let generation = caches.generation();
            let mut by_id: HashMap<i32, Vec<SchemaVersion>> = ids.iter().map(|id| (*id, Vec::new())).collect();
            for version in self.tables.reader().await?.queries().versions_of_ids(ids).await? {
                by_id.entry(version.schema.id).or_default().push(version);
            }
            by_id.into_iter().for_each(|(id, versions)| drop(caches.put_uses(SchemaRef::Id(id), versions, generation)));
        }
        *last_reload() = Some(Reload { state, at: Instant::now() });
        Ok(())
    }
}

//! The caches of log positions, and the lookups that fill them.

use std::{
    collections::HashMap,
    ops::Range,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use sqlx::{PgConnection, Row, postgres::PgRow};

use super::{
    end_search::{EndSearch, StartCheck},
    horizon::{Horizon, Horizons, Sample},
    layout::{Layout, Part, Verifier},
    log_rows::{LogBounds, LogRows},
    statements::{LocatorStatements, Variant},
};
use crate::{
    database::Database,
    error::StoreError,
    offset::Seq,
    partition::{BindPartitions, PartitionKey},
    record::Timestamp,
};

/// The minimum time between two lookups of a layout. One lookup costs as much as two reads of all time partitions.
const MIN_LAYOUT_AGE: Duration = Duration::from_secs(5);
/// The caches are emptied this often, which removes deleted topics.
const MAX_CACHE_AGE: Duration = Duration::from_secs(24 * 60 * 60);
/// In all layouts together, at 32 bytes each.
const MAX_PARTS: usize = 1 << 20;
const MAX_VARIANTS: usize = 16;
const LOGS_PER_STATEMENT: usize = 200;

/// Cheap to clone. Nothing here needs invalidating: the backdate token changes with every restart, restore or failover.
#[derive(Clone)]
pub(crate) struct Locator {
    db: Database,
    state: Arc<Mutex<State>>,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct KnownRows {
    pub(super) rows: LogRows,
    pub(super) horizon: Horizon,
}

struct CachedLayout {
    layout: Arc<Layout>,
    loaded_at: Instant,
    /// The remaining duration of the current time partition. Hints do not cover the next one.
    lifetime: Duration,
}

#[derive(Default)]
struct State {
    horizons: Horizons,
    rows: HashMap<PartitionKey, KnownRows>,
    layouts: HashMap<PartitionKey, CachedLayout>,
    parts: usize,
    emptied_at: Option<Instant>,
    message_tables: String,
    statements: HashMap<Variant, Arc<LocatorStatements>>,
}

impl Locator {
    pub(crate) fn new(db: Database) -> Locator {
        Locator { db, state: Arc::default() }
    }

    pub(crate) fn search_ends(&self, partitions: &[PartitionKey], check: StartCheck) -> EndSearch<'_> {
        EndSearch::new(self, partitions, check)
    }

    /// Runs an [`EndSearch`] without checking for a recovery.
    pub(crate) async fn ends(
        &self,
        connection: &mut PgConnection,
        partitions: &[PartitionKey],
        check: StartCheck,
    ) -> Result<HashMap<PartitionKey, LogBounds>, StoreError> {
        let mut search = self.search_ends(partitions, check);
        while !search.is_done() {
            let rows = search.statement(false).fetch_all(&mut *connection).await?;
            search.read(&rows)?;
        }
        Ok(search.found)
    }

    /// The seq and time of the last rows that earlier searches found, and a horizon for them.
    pub(crate) fn last_rows(
        &self,
        partitions: &[PartitionKey],
    ) -> (Option<Horizon>, Vec<(PartitionKey, Seq, Timestamp)>) {
        let (horizon, known, _) = self.known_rows(partitions);
        let last = |(key, known): (PartitionKey, KnownRows)| known.rows.last.map(|row| (key, row.seq, row.enqueued_at));
        (horizon, known.into_iter().filter_map(last).collect())
    }

    /// A layout for [`Layout::hint`] alone, which needs no horizon and so is rarely looked up again.
    pub(crate) async fn hints(
        &self,
        connection: &mut PgConnection,
        partition: PartitionKey,
    ) -> Result<Arc<Layout>, StoreError> {
        let cached = self.lock().cached_layout(&partition, |_| true);
        match cached {
            Some(layout) => Ok(layout),
            None => self.layout(connection, partition).await,
        }
    }

    /// The layout holds for snapshots that are taken after this call.
    pub(crate) async fn layout(
        &self,
        connection: &mut PgConnection,
        partition: PartitionKey,
    ) -> Result<Arc<Layout>, StoreError> {
        Ok(self.layouts(connection, &[partition]).await?.pop().unwrap_or_default())
    }

    /// The same for several logs, in their order.
    pub(crate) async fn layouts(
        &self,
        connection: &mut PgConnection,
        partitions: &[PartitionKey],
    ) -> Result<Vec<Arc<Layout>>, StoreError> {
        let mut layouts: HashMap<PartitionKey, Option<Arc<Layout>>> = {
            let state = self.lock();
            let is_current = |layout: &Layout| layout.horizon.is_some_and(|horizon| state.is_current(horizon));
            partitions.iter().map(|key| (*key, state.cached_layout(key, is_current))).collect()
        };
        let missing: Vec<PartitionKey> =
            layouts.iter().filter(|(_, layout)| layout.is_none()).map(|(key, _)| *key).collect();
        for chunk in missing.chunks(LOGS_PER_STATEMENT) {
            let statement = self.statements(Variant::ALL_TIME).layouts().bind_partitions(chunk);
            let rows = statement.fetch_all(&mut *connection).await?;
            layouts.extend(chunk.iter().copied().zip(self.store_layouts(chunk, &rows)?.into_iter().map(Some)));
        }
        Ok(partitions.iter().map(|key| layouts.get(key).cloned().flatten().unwrap_or_default()).collect())
    }

    /// For the snapshot of the current REPEATABLE READ transaction. Opens no time partition.
    pub(crate) async fn verifier(&self, connection: &mut PgConnection) -> Result<Verifier, StoreError> {
        let statements = self.statements(Variant { recent_from: Some(Timestamp::MAX), with_epoch: false });
        Ok(Verifier(self.observe(&statements.sample().fetch_all(connection).await?)?.0))
    }

    /// The horizon of snapshots that are taken after this call. `None` until the transactions of an earlier call have ended.
    pub(crate) async fn horizon(&self, connection: &mut PgConnection) -> Result<Option<Horizon>, StoreError> {
        let statement = self.statements(Variant::ALL_TIME).checked_sample().bind(None::<Timestamp>);
        Ok(self.observe(&statement.fetch_all(connection).await?)?.1)
    }

    fn store_layouts(&self, partitions: &[PartitionKey], rows: &[PgRow]) -> Result<Vec<Arc<Layout>>, StoreError> {
        let (_, horizon) = self.observe(rows)?;
        let Some(first_row) = rows.first() else { return Ok(Vec::new()) };
        let time = |column| first_row.try_get::<Option<Timestamp>, _>(column);
        let current = time("current_from")?.zip(time("current_until")?).map(|(from, until)| from..until);
        let remaining = |(now, current): (Timestamp, &Range<Timestamp>)| current.end.0.abs_diff(now.0);
        let lifetime = Duration::from_micros(time("sampled_at")?.zip(current.as_ref()).map_or(0, remaining));
        let mut parts = HashMap::<PartitionKey, Vec<Part>>::new();
        for row in rows {
            let Some(first) = row.try_get::<Option<i64>, _>("first_seq")? else { continue };
            parts.entry(PartitionKey::read(row)?).or_default().push(Part {
                seqs: Seq::new(first)..Seq::new(row.try_get("last_seq")?).next(),
                times: row.try_get("lower_at")?..row.try_get("upper_at")?,
            });
        }
        let mut state = self.lock();
        state.limit_size();
        let store = |key: &PartitionKey| {
            let mut parts = parts.remove(key).unwrap_or_default();
            parts.sort_by_key(|part| part.seqs.start);
            state.parts += parts.len();
            let layout = Arc::new(Layout { parts, current: current.clone(), horizon, ..Layout::default() });
            let cached = CachedLayout { layout: Arc::clone(&layout), loaded_at: Instant::now(), lifetime };
            state.parts -= state.layouts.insert(*key, cached).map_or(0, |replaced| replaced.layout.parts.len());
            layout
        };
        Ok(partitions.iter().map(store).collect())
    }

    /// Returns a statement's sample, and the horizon of its result.
    pub(super) fn observe(&self, rows: &[PgRow]) -> Result<(Option<Sample>, Option<Horizon>), StoreError> {
        let Some(row) = rows.first() else { return Ok((None, None)) };
        let sample = Sample::read(row)?;
        let mut state = self.lock();
        // Only the statements that read all time partitions have this column.
        if let Ok(tables) = row.try_get::<&str, _>("message_tables")
            && sample.is_some()
            && state.message_tables != tables
        {
            state.message_tables = tables.to_owned();
            state.statements.clear();
        }
        Ok((sample, sample.and_then(|sample| state.horizons.observe(sample))))
    }

    /// Separates the logs whose rows are known, with a horizon for all of them, from the others.
    pub(super) fn known_rows(
        &self,
        partitions: &[PartitionKey],
    ) -> (Option<Horizon>, Vec<(PartitionKey, KnownRows)>, Vec<PartitionKey>) {
        let state = self.lock();
        let (mut horizon, mut known, mut unknown) = (None::<Horizon>, Vec::new(), Vec::new());
        for key in partitions {
            match state.rows.get(key).filter(|rows| state.is_current(rows.horizon)) {
                Some(rows) => {
                    horizon = horizon.unwrap_or(rows.horizon).merge(rows.horizon);
                    known.push((*key, *rows));
                }
                None => unknown.push(*key),
            }
        }
        (horizon, known, unknown)
    }

    pub(super) fn set_known_rows(&self, rows: Vec<(PartitionKey, KnownRows)>) {
        let mut state = self.lock();
        state.limit_size();
        state.rows.extend(rows);
    }

    pub(super) fn statements(&self, variant: Variant) -> Arc<LocatorStatements> {
        let State { statements, message_tables, .. } = &mut *self.lock();
        if statements.len() > MAX_VARIANTS {
            statements.clear();
        }
        let new = || Arc::new(variant.statements(self.db.tables(), message_tables));
        Arc::clone(statements.entry(variant).or_insert_with(new))
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn is_current(&self, horizon: Horizon) -> bool {
        self.horizons.latest_token == Some(horizon.token)
    }

    fn cached_layout(&self, key: &PartitionKey, is_sufficient: impl Fn(&Layout) -> bool) -> Option<Arc<Layout>> {
        let CachedLayout { layout, loaded_at, lifetime } = self.layouts.get(key)?;
        let max_age = if is_sufficient(layout) { MIN_LAYOUT_AGE.max(*lifetime) } else { MIN_LAYOUT_AGE };
        (loaded_at.elapsed() < max_age).then(|| Arc::clone(layout))
    }

    fn limit_size(&mut self) {
        if self.parts > MAX_PARTS || self.emptied_at.is_none_or(|at| at.elapsed() > MAX_CACHE_AGE) {
            (self.rows, self.layouts, self.parts) = Default::default();
            self.emptied_at = Some(Instant::now());
        }
    }
}

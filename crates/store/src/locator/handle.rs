//! The cache of layouts.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use sqlx::{PgConnection, Row};

use super::{
    ends::{LogBounds, StartCheck},
    layout::{Layout, Verifier},
    statements::LocatorStatements,
};
use crate::{
    database::Database,
    error::StoreError,
    partition::{BindPartitions, PartitionKey},
    record::Timestamp,
};

/// How long a missing or invalid layout is cached. The maintenance gateway refreshes it about as soon.
const MIN_LAYOUT_AGE: Duration = Duration::from_secs(2);
/// A stored layout covers a time partition up to an hour after its end.
const MAX_LAYOUT_AGE: Duration = Duration::from_secs(600);
const MAX_VARIANTS: usize = 16;

/// Cheap to clone. Nothing here needs invalidating: the backdate token changes with every restart, restore or failover.
#[derive(Clone)]
pub(crate) struct Locator {
    db: Database,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    layouts: HashMap<PartitionKey, (Instant, Arc<Layout>)>,
    emptied_at: Option<Instant>,
    latest_token: Option<i64>,
    /// The start of the time partitions that the latest layouts do not cover.
    recent_from: Option<Timestamp>,
    statements: HashMap<(Option<Timestamp>, bool), Arc<LocatorStatements>>,
}

impl Locator {
    pub(crate) fn new(db: Database) -> Locator {
        Locator { db, state: Arc::default() }
    }

    /// Runs [`Locator::search_ends`] without checking for a recovery.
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
        let mut layouts: HashMap<PartitionKey, Arc<Layout>> = {
            let state = self.lock();
            partitions.iter().filter_map(|key| Some((*key, state.cached_layout(key)?))).collect()
        };
        let missing: Vec<PartitionKey> = partitions.iter().filter(|key| !layouts.contains_key(key)).copied().collect();
        if !missing.is_empty() {
            let rows = self.statements(None, false).layouts().bind_partitions(&missing).fetch_all(connection).await?;
            let mut state = self.lock();
            // Removes deleted topics.
            if state.emptied_at.is_none_or(|at| at.elapsed() > MAX_LAYOUT_AGE) {
                (state.layouts, state.emptied_at) = (HashMap::new(), Some(Instant::now()));
            }
            for row in rows {
                let (key, layout) = (PartitionKey::read(&row)?, Arc::new(Layout::read(&row)?));
                state.latest_token = row.try_get("current_token")?;
                state.layouts.insert(key, (Instant::now(), Arc::clone(&layout)));
                layouts.insert(key, layout);
            }
        }
        Ok(partitions.iter().map(|key| layouts.get(key).cloned().unwrap_or_default()).collect())
    }

    /// For the snapshot of the current REPEATABLE READ transaction. Opens no time partition.
    pub(crate) async fn verifier(&self, connection: &mut PgConnection) -> Result<Verifier, StoreError> {
        let token = self.statements(None, false).token().fetch_one(connection).await?.try_get("token")?;
        self.observe(token, None);
        Ok(Verifier(token))
    }

    pub(super) fn observe(&self, token: Option<i64>, recent_from: Option<Timestamp>) {
        let mut state = self.lock();
        (state.latest_token, state.recent_from) = (token, recent_from.or(state.recent_from));
    }

    pub(super) fn recent_from(&self) -> Option<Timestamp> {
        self.lock().recent_from
    }

    /// `since` is a constant, because a plan locks every time partition in it.
    pub(super) fn statements(&self, since: Option<Timestamp>, with_epoch: bool) -> Arc<LocatorStatements> {
        let statements = &mut self.lock().statements;
        if statements.len() > MAX_VARIANTS {
            statements.clear();
        }
        let new = || {
            if since.is_none() && !with_epoch {
                return Arc::new(LocatorStatements::new(self.db.tables()));
            }
            let since = since.map_or_else(|| "NULL".to_owned(), Timestamp::to_sql);
            let epoch = if with_epoch { "{kafka_recovery_epoch}()" } else { "NULL::int" };
            Arc::new(LocatorStatements::with_fragments(
                self.db.tables(),
                &[("since", &since), ("recovery_epoch", epoch)],
            ))
        };
        Arc::clone(statements.entry((since, with_epoch)).or_insert_with(new))
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn cached_layout(&self, key: &PartitionKey) -> Option<Arc<Layout>> {
        let (loaded_at, layout) = self.layouts.get(key)?;
        let is_valid = Verifier(self.latest_token).accepts(layout);
        let max_age = if is_valid { layout.lifetime.clamp(MIN_LAYOUT_AGE, MAX_LAYOUT_AGE) } else { MIN_LAYOUT_AGE };
        (loaded_at.elapsed() < max_age).then(|| Arc::clone(layout))
    }
}

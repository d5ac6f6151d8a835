//! Brings a database to the schema of this gateway, whoever made what is there.
//!
//! The scripts of `/migrations` and `/sql` are part of the binary. A ledger table has the checksum of each one
//! that was applied. One gateway at a time migrates; one that finds everything in place changes
//! nothing and takes no lock, so that a plain start never runs DDL against others' traffic (B104).

mod declared;
mod deferred;
mod drift;
mod layout;
mod lock;
mod public_api;
mod script;
mod server;
mod status;

pub use drift::{Drift, DriftReport};
pub use script::SchemaProfile;
pub use status::SchemaStatus;

use std::{pin::pin, sync::atomic::Ordering, time::Duration};

use sqlx::{Connection, PgConnection};
use tokio::time::{Instant, timeout};

use super::{
    credential_access,
    ddl::{self, Caller, DdlLimits},
    handle::Schema,
    suspension::ddl_suspension,
    time_partitions::TimePartitions,
};
use crate::{
    config::{PostgresConfig, ReadOnlyMode},
    database::Tables,
    error::StoreError,
};
use lock::MigrationLock;
use script::{SCHEMA_VERSION, Script, Step, revision_name};
use status::Facts;

/// How often a migration step that has not finished is logged.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

/// What [`Schema::migrate`] did.
#[derive(Debug, Clone)]
pub struct MigrateReport {
    /// Names of the scripts that were applied now.
    pub applied: Vec<String>,
    pub drift: DriftReport,
    pub time_partitions: TimePartitions,
    /// `false`: an index is still to be built, because somebody's long transaction was in the way.
    /// Everything works without, some of it slowly; call [`Schema::build_indexes`] until it is there.
    pub indexes_complete: bool,
}

impl Schema {
    /// Applies what is missing, repairs drift, makes the time partitions and builds the indexes. Harmless to
    /// repeat, to interrupt and to run on several gateways at once.
    ///
    /// # Errors
    /// [`StoreError::SchemaNotReady`] in words when the database is not one that can be migrated:
    /// a script that was applied with another content, only some of the pgQueue tables, an old
    /// server. [`StoreError::Contended`] when locks could not be had in time.
    pub async fn migrate(&self) -> Result<MigrateReport, StoreError> {
        self.migrate_for(Caller::Command).await
    }

    /// The same for a starting gateway, which waits only for the scripts, the time partition of now and, briefly, the repair
    /// of unsafe drift. [`Schema::finish_migration`] and [`Schema::maintain_time_partitions`] do the rest.
    ///
    /// # Errors
    /// As [`Schema::migrate`].
    pub async fn migrate_at_start(&self) -> Result<MigrateReport, StoreError> {
        self.migrate_for(Caller::Start).await
    }

    /// Attempts the repairs and index builds that [`Schema::migrate_at_start`] has postponed. Returns the drift that it has
    /// repaired, and whether it has finished.
    ///
    /// # Errors
    /// As every statement; a lock conflict is no error.
    pub async fn finish_migration(&self) -> Result<(Vec<Drift>, bool), StoreError> {
        if !self.is_unfinished.load(Ordering::Relaxed) {
            return Ok((Vec::new(), true));
        } else if self.ddl_suspension().await?.is_some() {
            return Ok((Vec::new(), false));
        }
        let mut connection = self.db.connect_alone().await?;
        let repaired = drift::repair(&self.db, &mut connection, Caller::Background).await;
        let _ = connection.close().await; // the result is what counts
        let (report, is_postponed) = repaired?;
        let is_finished = self.build_indexes().await? && !is_postponed;
        self.is_unfinished.store(!is_finished, Ordering::Relaxed);
        Ok((report.repaired, is_finished))
    }

    async fn migrate_for(&self, caller: Caller) -> Result<MigrateReport, StoreError> {
        self.db.check_pooler().await?;
        let mut connection = self.db.connect_alone().await?;
        let result = self.migrate_on(&mut connection, caller).await;
        let _ = connection.close().await; // the result is what counts
        result
    }

    /// Applies the scripts to a new database, but creates no time partitions, which would be outdated in its copies. See
    /// [`Schema::adopt_template`].
    ///
    /// # Errors
    /// As [`Schema::migrate`].
    pub async fn migrate_template(&self) -> Result<(), StoreError> {
        let (mut connection, lock) = (self.db.connect_alone().await?, MigrationLock::acquire(&self.db).await?);
        let applied = lock
            .hold(apply(&mut connection, self.db.tables(), &lock, &self.db.config().postgres, &mut Vec::new()))
            .await;
        lock.release().await;
        applied?;
        // Otherwise every copy would set the hint bits of the catalogs, and write those pages again.
        sqlx::raw_sql("VACUUM (FREEZE)").execute(&mut connection).await?;
        Ok(connection.close().await?)
    }

    /// What a gateway that must not migrate needs to know, in words.
    ///
    /// # Errors
    /// Only if the database cannot be asked, or is read-only.
    pub async fn schema_status(&self) -> Result<SchemaStatus, StoreError> {
        self.db.check_pooler().await?;
        let mut connection = self.db.acquire_for_reads().await?;
        if self.db.config().postgres.read_only_mode == ReadOnlyMode::Serve {
            self.db.require_writable()?;
        }
        let facts = Facts::gather(&mut connection, self.db.tables()).await?;
        let (tables, most) = (self.db.tables(), self.db.config().postgres.db_max_connections);
        let mut status = facts.status(tables);
        status.missing.extend(server::hidden_rows(&mut connection, tables).await?);
        status.notes.extend(server::too_few_locks(&mut connection, tables, most).await?);
        Ok(status)
    }

    /// Objects and privileges that differ from the migration scripts. [`Schema::migrate`] repairs those that it can.
    ///
    /// # Errors
    /// Only if the database cannot be queried.
    pub async fn find_drift(&self) -> Result<Vec<Drift>, StoreError> {
        drift::find(&mut *self.db.acquire_for_reads().await?, self.db.tables()).await
    }

    /// The number of short SQL names that [`Schema::migrate`] would create or repair.
    ///
    /// # Errors
    /// Only if the database cannot be queried.
    pub async fn missing_short_names(&self) -> Result<usize, StoreError> {
        public_api::count_missing(&mut *self.db.acquire_for_reads().await?, self.db.tables()).await
    }

    /// The GRANT statements that the connected role still needs in order to serve a migrated schema.
    ///
    /// # Errors
    /// Only if the database cannot be queried.
    pub async fn missing_grants(&self) -> Result<Vec<String>, StoreError> {
        drift::missing_grants(&mut *self.db.acquire_for_reads().await?, self.db.tables(), None).await
    }

    /// The GRANT statements with which a new role of this name can serve a migrated schema.
    ///
    /// # Errors
    /// Only if the database cannot be queried.
    pub async fn grants_for(&self, role: &str) -> Result<Vec<String>, StoreError> {
        drift::missing_grants(&mut *self.db.acquire_for_reads().await?, self.db.tables(), Some(role)).await
    }

    /// Builds what [`MigrateReport::indexes_complete`] says is missing. `true`: all is built.
    ///
    /// # Errors
    /// As every statement; contention with others is no error but `false`.
    pub async fn build_indexes(&self) -> Result<bool, StoreError> {
        if deferred::is_complete(&mut *self.db.acquire_for_coordination().await?, self.db.tables()).await? {
            return Ok(true);
        }
        let Some(lock) = MigrationLock::try_acquire(&self.db).await? else {
            return Ok(false);
        };
        let built = async {
            let mut connection = self.db.connect_alone().await?;
            let built = lock.hold(deferred::build(&self.db, &mut connection)).await;
            let _ = connection.close().await; // the result is what counts
            built
        }
        .await;
        lock.release().await;
        built
    }

    async fn migrate_on(&self, connection: &mut PgConnection, caller: Caller) -> Result<MigrateReport, StoreError> {
        let (tables, config) = (self.db.tables(), &self.db.config().postgres);
        let facts = Facts::gather(connection, tables).await?;
        let mut applied = Vec::new();
        // What this look objects to may be another gateway's migration, half seen: the lock decides.
        let nothing_pending = facts.pending(config.schema_profile).is_ok_and(|scripts| scripts.is_empty());
        if !nothing_pending || (!facts.has_indexes && caller == Caller::Command) {
            let lock = MigrationLock::acquire(&self.db).await?;
            let outcome = lock.hold(apply(connection, tables, &lock, config, &mut applied)).await;
            lock.release().await;
            outcome?;
        } else if !facts.has_indexes
            && let Some(lock) = MigrationLock::try_acquire(&self.db).await?
        {
            // The check of the sequences scans the table while the index on its IDs is missing, but not while it is incomplete.
            let outcome = lock.hold(deferred::try_create_on_message(connection, tables)).await;
            lock.release().await;
            outcome?;
        }
        let (drift, is_postponed) = drift::repair(&self.db, connection, caller).await?;
        if nothing_pending {
            public_api::complete(&self.db, connection, &facts).await?;
        }
        let time_partitions = self.ensure_time_partitions_on(connection, caller).await?;
        let indexes_complete = match caller {
            Caller::Start => deferred::is_complete(connection, tables).await?,
            Caller::Background | Caller::Command => self.build_indexes().await?,
        };
        self.is_unfinished.store(is_postponed || !indexes_complete, Ordering::Relaxed);
        Ok(MigrateReport { applied, drift, time_partitions, indexes_complete })
    }
}

/// Everything that needs the migration lock, with a fresh look now that it is held.
async fn apply(
    connection: &mut PgConnection,
    tables: &Tables,
    lock: &MigrationLock,
    config: &PostgresConfig,
    applied: &mut Vec<String>,
) -> Result<(), StoreError> {
    let started = Instant::now();
    let limits = DdlLimits { give_up_after: config.migration_timeout };
    let facts = Facts::gather(connection, tables).await?;
    let pending = facts.pending(config.schema_profile)?;
    if let Some(suspension) = ddl_suspension(connection, tables).await? {
        return match pending.is_empty() {
            true => Ok(()),
            false => Err(StoreError::SchemaNotReady(format!("cannot migrate the schema: {suspension}"))),
        };
    }
    if !facts.has_schema {
        let statement = format!("CREATE SCHEMA IF NOT EXISTS {}", tables.schema);
        ddl::in_transaction(connection, &statement, limits).await?;
    }
    if !facts.has_ledger {
        let statement = format!(
            "CREATE TABLE IF NOT EXISTS {} (script text PRIMARY KEY, checksum text NOT NULL, \
             applied_at timestamptz NOT NULL DEFAULT now())",
            tables.kafka_migration
        );
        ddl::in_transaction(connection, &statement, limits).await?;
    }
    if pending.iter().any(|script| script.is_repeatable()) {
        // First, so that no older gateway puts its own back meanwhile.
        let statement = format!(
            "INSERT INTO {} (script, checksum) VALUES ('{}', '') ON CONFLICT DO NOTHING",
            tables.kafka_migration,
            revision_name()
        );
        ddl::in_transaction(connection, &statement, limits).await?;
    }
    for script in pending {
        tracing::debug!(script = script.name, "applying a migration script");
        run(connection, tables, lock, script, config).await?;
        applied.push(script.name.to_owned());
    }
    if !applied.is_empty() {
        public_api::install(connection, tables, true).await?;
        tracing::info!(
            schema = tables.bare_schema(),
            count = applied.len(),
            version = SCHEMA_VERSION,
            duration_ms = started.elapsed().as_millis() as u64,
            "applied schema migrations"
        );
    }
    // Before any time partition of ours is made: those inherit it.
    deferred::create_on_message(connection, tables, limits).await
}

/// Whether a versioned step changes a table that a view has replaced. It runs again only if its history row was lost.
async fn is_obsolete(
    connection: &mut PgConnection,
    tables: &Tables,
    script: &Script,
    sql: &str,
) -> Result<bool, StoreError> {
    if script.is_repeatable() || !sql.contains(&tables.kafka_outbox_commit) {
        return Ok(false);
    }
    let is_view =
        sqlx::query_scalar("SELECT EXISTS (SELECT FROM pg_class WHERE oid = to_regclass($1) AND relkind = 'v')");
    Ok(is_view.bind(&tables.kafka_outbox_commit).fetch_one(connection).await?)
}

/// Each step in a transaction of its own, the ledger's row with the last.
async fn run(
    connection: &mut PgConnection,
    tables: &Tables,
    lock: &MigrationLock,
    script: &Script,
    config: &PostgresConfig,
) -> Result<(), StoreError> {
    let limits = DdlLimits { give_up_after: config.migration_timeout };
    let steps = script.steps(tables);
    let last = steps.len().saturating_sub(1);
    for (number, step) in steps.into_iter().enumerate() {
        let in_step = |error: StoreError| error.in_context(&format!("migration {}, {}", script.name, step.title));
        lock.check().await.map_err(in_step)?;
        let is_obsolete = is_obsolete(connection, tables, script, &step.sql).await.map_err(in_step)?;
        let grants = function_privileges(connection, &step.sql).await.map_err(in_step)?;
        let revokes = credential_access::revoke_defaults(connection, tables, &config.trusted_database_roles, &step.sql);
        let mut sql =
            format!("{}{grants}{}", if is_obsolete { "" } else { &step.sql }, revokes.await.map_err(in_step)?);
        if number == last {
            sql.push_str(&format!(
                "\n; INSERT INTO {} (script, checksum) VALUES ('{}', '{}') ON CONFLICT (script) \
                 DO UPDATE SET checksum = excluded.checksum, applied_at = now()",
                tables.kafka_migration,
                script.name,
                script.checksum()
            ));
        }
        log_progress(script, &step, ddl::in_transaction(connection, &sql, limits)).await.map_err(in_step)?;
    }
    Ok(())
}

/// Awaits `work` and logs the step at intervals, so that an operator can see what delays startup.
async fn log_progress<T>(script: &Script, step: &Step, work: impl Future<Output = T>) -> T {
    let started = Instant::now();
    let mut work = pin!(work);
    loop {
        if let Ok(result) = timeout(PROGRESS_INTERVAL, &mut work).await {
            return result;
        }
        let elapsed_ms = started.elapsed().as_millis() as u64;
        tracing::info!(script = script.name, step = %step.title, elapsed_ms, "a migration is still running");
    }
}

/// The statements that end a step: PUBLIC must not execute its `SECURITY DEFINER` functions, and must execute its other new
/// functions. Default privileges may withhold those, and running gateways call them through the functions that the migration replaces.
async fn function_privileges(connection: &mut PgConnection, step: &str) -> Result<String, StoreError> {
    let (public, restricted) = declared::functions_by_access(step);
    let new: Vec<String> = sqlx::query_scalar("SELECT s FROM unnest($1::text[]) s WHERE to_regprocedure(s) IS NULL")
        .bind(public)
        .fetch_all(connection)
        .await?;
    let changes = [("GRANT", new, "TO"), ("REVOKE", restricted, "FROM")];
    let needed = changes.iter().filter(|(_, functions, _)| !functions.is_empty());
    Ok(needed
        .map(|(verb, functions, to)| format!("\n; {verb} EXECUTE ON FUNCTION {} {to} PUBLIC", functions.join(", ")))
        .collect())
}

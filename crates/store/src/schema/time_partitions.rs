//! The time partitions of message exist for now and ahead, always (storage.md D15).
//!
//! What is there is read from the system catalog each time, so partitions that DataHub, a person
//! or another interval made are never overlapped, and a gateway that was away for long heals what
//! it finds. There is no default partition: one with rows in it would forbid the partitions that
//! should have taken them (B055).

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use sqlx::{AssertSqlSafe, PgConnection, Row};

use super::{
    ddl::{self, Caller, DdlLimits},
    handle::Schema,
    interval::{self, Micros, PartitionInterval},
    replica_identity,
    suspension::ddl_suspension,
};
use crate::{
    database::{Tables, advisory_key},
    error::StoreError,
};

/// For one partition that another gateway may be making at the same time.
const ATTEMPTS: u32 = 5;

/// How long a command waits for the locks of a partition that is not needed yet.
const COMMAND_LIMITS: DdlLimits = DdlLimits { give_up_after: Duration::from_secs(5) };

/// Who makes the time partitions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PartitionManager {
    /// The gateways of this schema.
    Gateway,
    /// pg_partman, where message is in its `part_config`.
    PgPartman,
}

/// What [`Schema::ensure_time_partitions`] found and did.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TimePartitions {
    pub manager: PartitionManager,
    /// Names of the partitions that were made now, without schema.
    pub created: Vec<String>,
    /// The lock conflict because of which future partitions are still missing.
    pub postponed: Option<String>,
    /// A row of now fits into a partition.
    pub covers_now: bool,
    /// Rows up to this time, without a gap from now on, fit; `None` if not even those of now do or
    /// if there is no end.
    pub covered_until: Option<SystemTime>,
}

/// A half-open range of time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Range {
    pub(super) from: Micros,
    pub(super) to: Micros,
}

/// The partitions that message has.
#[derive(Debug, Default)]
pub(super) struct Existing {
    /// Sorted, not overlapping.
    pub(super) ranges: Vec<Range>,
    pub(super) has_default: bool,
}

impl Schema {
    /// Makes the time partitions that are missing from the one of now, by the clock of the database as
    /// in `enqueued_at`, to [`time_partition_premake`](crate::PostgresConfig::time_partition_premake)
    /// intervals ahead. Harmless to repeat and to run on several gateways at once; readers and writers do
    /// not wait for it.
    ///
    /// # Errors
    /// [`StoreError::Contended`] when the locks for the partition of now could not be had in time: try again later.
    #[tracing::instrument(level = "trace", skip_all)]
    pub async fn ensure_time_partitions(&self) -> Result<TimePartitions, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        self.ensure_time_partitions_on(&mut connection, Caller::Command).await
    }

    /// The same for a caller that retries, so that no pooled connection waits for a future partition.
    ///
    /// # Errors
    /// [`StoreError::Contended`] also if a future partition is still missing.
    #[tracing::instrument(level = "trace", skip_all, name = "ensure_time_partitions")]
    pub async fn maintain_time_partitions(&self) -> Result<(), StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let ensured = self.ensure_time_partitions_on(&mut connection, Caller::Background).await?;
        ensured.postponed.map_or(Ok(()), |reason| Err(StoreError::Contended(reason)))
    }

    /// Divides the time partitions that have not ended by the current retention classes. With `if_current`, the later ones
    /// are divided only if the current one is.
    ///
    /// # Errors
    /// If a statement fails. A time partition that is locked waits for the next call.
    pub async fn divide_time_partitions(&self, mut if_current: bool) -> Result<(), StoreError> {
        let statement = format!("SELECT {}($1)", self.db.tables().kafka_divide_time_partition);
        let mut connection = self.db.acquire_for_coordination().await?;
        for _ in 0..=self.db.config().postgres.time_partition_premake {
            let query = sqlx::query_scalar(AssertSqlSafe(statement.as_str())).bind(std::mem::take(&mut if_current));
            let Some(partition): Option<String> = query.fetch_one(&mut *connection).await? else { break };
            tracing::debug!(%partition, "divided a time partition by retention class");
        }
        Ok(())
    }

    pub(super) async fn ensure_time_partitions_on(
        &self,
        connection: &mut PgConnection,
        caller: Caller,
    ) -> Result<TimePartitions, StoreError> {
        let now = database_time(connection).await?;
        let manager = partition_manager(connection, self.db.tables()).await?;
        let mut created = Vec::new();
        let before = existing_partitions(connection, self.db.tables()).await?;
        let was_covered = covered_until(&before.ranges, now).is_some();
        let for_future = if caller == Caller::Command { COMMAND_LIMITS } else { DdlLimits::ONE_ATTEMPT };
        let outcome = match manager {
            // Attaching a partition reads all of a default partition.
            _ if caller == Caller::Start && was_covered && before.has_default => Ok(()),
            PartitionManager::PgPartman => {
                let limits = if was_covered { for_future } else { DdlLimits::default() };
                premake_with_partman(connection, self.db.tables(), limits).await
            }
            PartitionManager::Gateway => self.create_missing(connection, now, for_future, &mut created).await,
        };
        let existing = existing_partitions(connection, self.db.tables()).await?;
        let covered_until = covered_until(&existing.ranges, now);
        let postponed = match outcome {
            Err(StoreError::Contended(reason)) if covered_until.is_some() => Some(reason),
            outcome => outcome.map(|()| None)?,
        };
        replica_identity::ensure(connection, self.db.tables()).await?;
        let covers_now = covered_until.is_some() || existing.has_default;
        if !covers_now {
            tracing::warn!(
                ?manager,
                "the message table has no partition for the current time; inserts will fail until it is created"
            );
        }
        Ok(TimePartitions {
            manager,
            created,
            postponed,
            covers_now,
            covered_until: covered_until.filter(|end| *end != Micros::MAX).map(system_time),
        })
    }

    /// One after the other, with a fresh look before each: other gateways make them too.
    async fn create_missing(
        &self,
        connection: &mut PgConnection,
        now: Micros,
        for_future: DdlLimits,
        created: &mut Vec<String>,
    ) -> Result<(), StoreError> {
        let config = &self.db.config().postgres;
        let mut given_up = Vec::new();
        let mut attempts = 0;
        let mut last = None;
        loop {
            let existing = existing_partitions(connection, self.db.tables()).await?.ranges;
            let missing = missing_ranges(config.time_partition_interval, config.time_partition_premake, &existing, now);
            let Some(range) = missing.into_iter().find(|range| !given_up.contains(range)) else {
                return Ok(());
            };
            if ddl_suspension(connection, self.db.tables()).await?.is_some() {
                return Ok(());
            }
            attempts = if last == Some(range) { attempts + 1 } else { 1 };
            last = Some(range);
            let name = free_name(connection, self.db.tables(), range.from).await?;
            let limits = if covered_until(&existing, now).is_some() { for_future } else { DdlLimits::default() };
            match create_partition(connection, self.db.tables(), &name, range, limits).await {
                Ok(()) => {
                    // The partitions of a new table are part of the migration, which logs one summary.
                    if existing.len() == created.len() {
                        tracing::debug!(partition = %name, "created an initial time partition");
                    } else {
                        tracing::info!(partition = %name, "created a time partition");
                    }
                    created.push(name);
                }
                // Mostly a default partition, which others made: it holds rows of this range. They stay
                // where they are; other ranges do not suffer for it.
                Err(StoreError::Refused(reason)) => {
                    tracing::warn!(
                        partition = %name,
                        %reason,
                        "cannot create a time partition; check whether the default partition contains rows in its \
                         range"
                    );
                    given_up.push(range);
                }
                // Most likely another gateway was first.
                Err(StoreError::Other(_) | StoreError::AlreadyExists(_)) if attempts < ATTEMPTS => {}
                Err(error) => return Err(error),
            }
        }
    }
}

/// See `R__kafka_add_time_partition.sql`.
async fn create_partition(
    connection: &mut PgConnection,
    tables: &Tables,
    name: &str,
    range: Range,
    limits: DdlLimits,
) -> Result<(), StoreError> {
    let statement = format!(
        "SELECT pg_advisory_xact_lock({}); SELECT {}('{name}', '{}', '{}')",
        advisory_key(tables, "time partitions"),
        tables.kafka_add_time_partition,
        interval::timestamptz(range.from),
        interval::timestamptz(range.to),
    );
    ddl::in_transaction(connection, &statement, limits).await
}

/// pg_partman's own way of naming. A name that is taken by a table that is no partition (a detached
/// one, for example) gets a number.
async fn free_name(connection: &mut PgConnection, tables: &Tables, from: Micros) -> Result<String, StoreError> {
    let base = format!("{}_message_p{}", tables.prefix, interval::name_suffix(from));
    let taken: Vec<String> = sqlx::query_scalar(
        "SELECT c.relname::text FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace \
          WHERE n.nspname = $1 AND starts_with(c.relname, $2)",
    )
    .bind(tables.bare_schema())
    .bind(&base)
    .fetch_all(connection)
    .await?;
    let numbered = (2..).map(|number| format!("{base}_{number}"));
    let free = std::iter::once(base.clone()).chain(numbered).find(|name| !taken.contains(name));
    Ok(free.unwrap_or(base))
}

async fn partition_manager(connection: &mut PgConnection, tables: &Tables) -> Result<PartitionManager, StoreError> {
    let query = format!("SELECT config IS NOT NULL FROM {}()", tables.kafka_partman_config);
    let is_registered: bool = sqlx::query_scalar(AssertSqlSafe(query)).fetch_one(connection).await?;
    Ok(if is_registered { PartitionManager::PgPartman } else { PartitionManager::Gateway })
}

/// Creates partitions with pg_partman's interval and names, and drops none. See `R__kafka_partman.sql`.
async fn premake_with_partman(
    connection: &mut PgConnection,
    tables: &Tables,
    limits: DdlLimits,
) -> Result<(), StoreError> {
    let statement = format!(
        "SELECT pg_advisory_xact_lock({}); SELECT {}(now())",
        advisory_key(tables, "time partitions"),
        tables.kafka_partman_premake,
    );
    ddl::in_transaction(connection, &statement, limits).await
}

pub(super) async fn database_time(connection: &mut PgConnection) -> Result<Micros, StoreError> {
    Ok(sqlx::query_scalar("SELECT (extract(epoch FROM now()) * 1000000)::bigint").fetch_one(connection).await?)
}

/// Reads the bounds that Postgres prints, whoever made the partitions.
pub(super) async fn existing_partitions(
    connection: &mut PgConnection,
    tables: &Tables,
) -> Result<Existing, StoreError> {
    let rows = sqlx::query(include_str!("partition_bounds.sql")).bind(&tables.message).fetch_all(connection).await?;
    let mut existing = Existing::default();
    for row in rows {
        if row.try_get("is_default")? {
            existing.has_default = true;
        } else {
            let from: Option<Micros> = row.try_get("lower_micros")?;
            let to: Option<Micros> = row.try_get("upper_micros")?;
            existing.ranges.push(Range { from: from.unwrap_or(Micros::MIN), to: to.unwrap_or(Micros::MAX) });
        }
    }
    existing.ranges.sort_by_key(|range| range.from);
    Ok(existing)
}

/// The intervals from the one of `now` to `premake` ahead, less what `existing` has of them.
fn missing_ranges(interval: PartitionInterval, premake: u32, existing: &[Range], now: Micros) -> Vec<Range> {
    let mut missing = Vec::new();
    let mut from = interval.start_of(now);
    for _ in 0..=premake {
        let to = interval.next_after(from);
        let mut gap_from = from;
        for range in existing.iter().filter(|range| range.from < to && range.to > from) {
            if range.from > gap_from {
                missing.push(Range { from: gap_from, to: range.from });
            }
            gap_from = gap_from.max(range.to);
        }
        if gap_from < to {
            missing.push(Range { from: gap_from, to });
        }
        from = to;
    }
    missing
}

/// End of the unbroken coverage that starts at or before `now`.
pub(super) fn covered_until(existing: &[Range], now: Micros) -> Option<Micros> {
    let mut end = None;
    for range in existing {
        let reached = end.unwrap_or(now);
        if range.from <= reached && range.to > reached {
            end = Some(range.to);
        }
    }
    end
}

fn system_time(micros: Micros) -> SystemTime {
    let distance = Duration::from_micros(micros.unsigned_abs());
    let time = if micros >= 0 { UNIX_EPOCH.checked_add(distance) } else { UNIX_EPOCH.checked_sub(distance) };
    time.unwrap_or(UNIX_EPOCH)
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: Micros = 86_400_000_000;

    fn range(from: Micros, to: Micros) -> Range {
        Range { from, to }
    }

    #[test]
    fn everything_is_missing_at_first() {
        let missing = missing_ranges(PartitionInterval::Day, 2, &[], DAY + 5);
        assert_eq!(missing, [range(DAY, 2 * DAY), range(2 * DAY, 3 * DAY), range(3 * DAY, 4 * DAY)]);
    }

    #[test]
    fn only_gaps_between_odd_partitions_are_filled() {
        let existing = [range(Micros::MIN, DAY + 10), range(DAY + 20, 2 * DAY + 30)];
        let missing = missing_ranges(PartitionInterval::Day, 1, &existing, DAY);
        assert_eq!(missing, [range(DAY + 10, DAY + 20), range(2 * DAY + 30, 3 * DAY)]);
        let whole = [range(0, 400 * DAY)];
        assert!(missing_ranges(PartitionInterval::Month, 4, &whole, DAY).is_empty());
    }

    #[test]
    fn coverage_ends_at_the_first_gap() {
        let existing = [range(0, 10), range(10, 20), range(25, 30)];
        assert_eq!(covered_until(&existing, 5), Some(20));
        assert_eq!(covered_until(&existing, 22), None);
        assert_eq!(covered_until(&[range(0, Micros::MAX)], 5), Some(Micros::MAX));
    }

    #[test]
    fn times_before_and_after_1970_convert() {
        assert_eq!(system_time(1_000_001), UNIX_EPOCH + Duration::from_micros(1_000_001));
        assert_eq!(system_time(-1_000_001), UNIX_EPOCH - Duration::from_micros(1_000_001));
    }
}

//! What the tables take of the disk, for how long there is room for new rows, and what keeps dead ones from being removed.

use std::time::Duration;

use sqlx::{PgConnection, Row, postgres::PgRow};

use super::{
    handle::Schema,
    interval::Micros,
    time_partitions::{Existing, covered_until, database_time, existing_partitions},
};
use crate::error::StoreError;

/// As of one look.
#[derive(Debug, Clone, PartialEq)]
pub struct Usage {
    /// By name.
    pub tables: Vec<TableUsage>,
    pub time_partitions: TimeCoverage,
    /// One for each kind of holder.
    pub oldest_snapshots: Vec<OldestSnapshot>,
}

/// One table with its partitions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TableUsage {
    /// Without schema and prefix, as `message`.
    pub name: String,
    pub table_bytes: u64,
    pub index_bytes: u64,
    /// As Postgres estimates it.
    pub live_rows: u64,
    pub dead_rows: u64,
}

/// The time partitions of message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TimeCoverage {
    /// All, a default one included.
    pub partitions: usize,
    /// Those that begin later, up to the first gap.
    pub ahead: usize,
    /// For so long rows fit, not counting a default partition; zero if not even those of now do, `None` if there is
    /// no end.
    pub ahead_for: Option<Duration>,
}

/// Dead rows that are younger than it stay.
#[derive(Debug, Clone, PartialEq)]
pub struct OldestSnapshot {
    /// `session`, `prepared_transaction` or `replication_slot`.
    pub holder: String,
    /// Transactions that have begun since; 0 if there is none.
    pub transactions: u64,
    /// For how long it has been held; `None` of replication slots.
    pub held_for: Option<Duration>,
}

impl Schema {
    /// Looks at files and catalogs, never at rows. Of sessions of other roles Postgres tells only members of
    /// `pg_read_all_stats`.
    ///
    /// # Errors
    /// As every statement.
    pub async fn usage(&self) -> Result<Usage, StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        let now = database_time(&mut connection).await?;
        let existing = existing_partitions(&mut connection, self.db.tables()).await?;
        let snapshots = sqlx::query(include_str!("oldest_snapshots.sql")).fetch_all(&mut *connection).await?;
        Ok(Usage {
            tables: self.table_usage(&mut connection).await?,
            time_partitions: coverage(&existing, now),
            oldest_snapshots: snapshots.iter().map(OldestSnapshot::read).collect::<Result<_, _>>()?,
        })
    }

    async fn table_usage(&self, connection: &mut PgConnection) -> Result<Vec<TableUsage>, StoreError> {
        let tables = self.db.tables();
        let own = [
            ("kafka_coordinator_slot", tables.kafka_coordinator_slot.as_str()),
            ("kafka_group", &tables.kafka_group),
            ("kafka_group_member", &tables.kafka_group_member),
            ("kafka_queue_state", &tables.kafka_queue_state),
            ("kafka_queue_delivery", &tables.kafka_queue_delivery),
            ("kafka_queue_receipt", &tables.kafka_queue_receipt),
            ("kafka_queue_waiting", &tables.kafka_queue_waiting),
            ("kafka_queue_dead", &tables.kafka_queue_dead),
            ("kafka_node", &tables.kafka_node),
            ("kafka_partition", &tables.kafka_partition),
            ("kafka_partition_lease", &tables.kafka_partition_lease),
        ];
        let (names, relations): (Vec<&str>, Vec<&str>) = tables.pgqueue().into_iter().chain(own).unzip();
        let rows = sqlx::query(include_str!("usage.sql")).bind(names).bind(relations).fetch_all(connection).await?;
        rows.iter().map(TableUsage::read).collect()
    }
}

impl TableUsage {
    fn read(row: &PgRow) -> Result<Self, StoreError> {
        Ok(Self {
            name: row.try_get("name")?,
            table_bytes: count(row, "table_bytes")?,
            index_bytes: count(row, "index_bytes")?,
            live_rows: count(row, "live_rows")?,
            dead_rows: count(row, "dead_rows")?,
        })
    }
}

impl OldestSnapshot {
    fn read(row: &PgRow) -> Result<Self, StoreError> {
        let seconds: Option<f64> = row.try_get("seconds")?;
        Ok(Self {
            holder: row.try_get("holder")?,
            transactions: count(row, "transactions")?,
            held_for: seconds.map(|seconds| Duration::try_from_secs_f64(seconds).unwrap_or_default()),
        })
    }
}

fn count(row: &PgRow, name: &str) -> Result<u64, StoreError> {
    Ok(u64::try_from(row.try_get::<i64, _>(name)?).unwrap_or(0))
}

fn coverage(existing: &Existing, now: Micros) -> TimeCoverage {
    let until = covered_until(&existing.ranges, now).unwrap_or(now);
    TimeCoverage {
        partitions: existing.ranges.len() + usize::from(existing.has_default),
        ahead: existing.ranges.iter().filter(|range| range.from > now && range.to <= until).count(),
        ahead_for: (until != Micros::MAX).then(|| Duration::from_micros(until.abs_diff(now))),
    }
}

#[cfg(test)]
mod tests {
    use super::{super::time_partitions::Range, *};

    #[test]
    fn what_is_ahead_ends_at_the_first_gap() {
        let range = |from, to| Range { from, to };
        let of = |ranges: &[Range], has_default| coverage(&Existing { ranges: ranges.to_vec(), has_default }, 15);
        let found = of(&[range(0, 10), range(10, 20), range(20, 30), range(30, 40), range(50, 60)], true);
        let expected = TimeCoverage { partitions: 6, ahead: 2, ahead_for: Some(Duration::from_micros(25)) };
        assert_eq!(found, expected);
        assert_eq!(of(&[range(20, 30)], false).ahead_for, Some(Duration::ZERO));
        assert_eq!(of(&[range(0, Micros::MAX)], false).ahead_for, None);
    }
}

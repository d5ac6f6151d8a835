//! Finds the groups of every kind, regardless of their coordinator.

use std::{collections::HashMap, time::Duration};

use sqlx::{Row, postgres::PgRow};

use super::{handle::Groups, rows::StoredGroup};
use crate::{
    database::{Statement, original, statements},
    error::StoreError,
};

statements! {
    struct DirectoryStatements;

    /// ($1 group or null for all) → the fields of `GroupEntry`.
    entries: include_str!("statements/directory.sql");

    /// ($1 group IDs) → group_id, generation, protocol_type, has_members, state.
    stored: "SELECT group_id, generation, protocol_type, has_members, state FROM {kafka_group} WHERE group_id = ANY ($1)";

    /// ($1 groups) → consumer_group, owners of unexpired pgQueue leases.
    lease_owners: "SELECT g.consumer_group, ARRAY(SELECT DISTINCT lock_owner FROM (SELECT l.lock_owner \
          FROM {message_group_lease} l WHERE l.consumer_group = g.consumer_group AND l.locked_until > now() \
          ORDER BY l.consumer_group, l.locked_until LIMIT 10000) l ORDER BY 1) AS owners \
        FROM unnest($1::text[]) g(consumer_group)";
}

/// The traces that a group has left in the tables.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupEntry {
    pub name: String,
    /// The topics in which it has an offset, a queue or a registration.
    pub topics: Vec<String>,
    /// The topics that it reads as a queue.
    pub queue_topics: Vec<String>,
    /// A Kafka client has committed one of its offsets.
    pub has_kafka_offsets: bool,
    /// It has called `receive` or `consume`, or has had a share consumer.
    pub uses_functions: bool,
    /// A pgQueue worker wrote the latest heartbeat of one of its registrations.
    pub has_workers: bool,
    /// A sink has its name.
    pub is_sink: bool,
    /// The age of its latest heartbeat. Running readers send one about every minute.
    pub idle_for: Option<Duration>,
}

impl GroupEntry {
    fn read(row: &PgRow) -> Result<Self, StoreError> {
        let idle_seconds: Option<f64> = row.try_get("idle_seconds")?;
        Ok(Self {
            name: original(row.try_get("name")?),
            topics: row.try_get("topics")?,
            queue_topics: row.try_get("queue_topics")?,
            has_kafka_offsets: row.try_get("has_kafka_offsets")?,
            uses_functions: row.try_get("uses_functions")?,
            has_workers: row.try_get("has_workers")?,
            is_sink: row.try_get("is_sink")?,
            idle_for: idle_seconds.map(|seconds| Duration::try_from_secs_f64(seconds).unwrap_or_default()),
        })
    }
}

impl Groups {
    /// One group or all groups, sorted by name.
    ///
    /// # Errors
    /// As every statement.
    pub async fn directory(&self, group: Option<&str>) -> Result<Vec<GroupEntry>, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let encoding = self.db.encoding(&mut connection).await?;
        let statement =
            DirectoryStatements::new(self.db.tables()).entries().bind(group.map(|group| encoding.stored(group)));
        let rows = statement.fetch_all(&mut *connection).await?;
        let mut entries = rows.iter().map(GroupEntry::read).collect::<Result<Vec<_>, _>>()?;
        entries.sort_unstable_by(|a, b| a.name.cmp(&b.name));
        Ok(entries)
    }

    /// The state that the groups' coordinators stored last.
    ///
    /// # Errors
    /// As every statement.
    pub async fn stored_groups(&self, groups: &[&str]) -> Result<Vec<StoredGroup>, StoreError> {
        self.rows_of(groups, DirectoryStatements::stored).await?.iter().map(StoredGroup::read).collect()
    }

    /// The pgQueue workers that have leased a record, by group. Idle workers leave no trace.
    ///
    /// # Errors
    /// As every statement.
    pub async fn lease_owners(&self, groups: &[&str]) -> Result<HashMap<String, Vec<String>>, StoreError> {
        let rows = self.rows_of(groups, DirectoryStatements::lease_owners).await?;
        rows.iter().map(|row| Ok((original(row.try_get("consumer_group")?), row.try_get("owners")?))).collect()
    }

    async fn rows_of(
        &self,
        groups: &[&str],
        statement: fn(&DirectoryStatements) -> Statement<'static>,
    ) -> Result<Vec<PgRow>, StoreError> {
        if groups.is_empty() {
            return Ok(Vec::new());
        }
        let mut connection = self.db.acquire_for_coordination().await?;
        let groups = self.db.encoding(&mut connection).await?.all_stored(groups.iter().copied());
        Ok(statement(&DirectoryStatements::new(self.db.tables())).bind(groups).fetch_all(&mut *connection).await?)
    }
}

//! Kafka groups in pgQueue's register of consumers (storage.md D10), so that aggressive retention
//! waits for them: it keeps a record until every group that is registered on its topic is past it.
//!
//! A registration ends
//! - with the group's last committed offset on the topic: [`Groups::delete_offsets`],
//!   [`Groups::delete_group`], [`Groups::expire_offsets`];
//! - by [`Groups::unregister`] when a group dies that has no offset there;
//! - with the topic.
//!
//! Never while a pgQueue worker uses it, that is, after a heartbeat that is later than the gateway's
//! last; and never with the group's members alone: a consumer that is switched off and has offsets
//! will come back for its records.

use std::time::Duration;

use sqlx::{PgConnection, Row, postgres::PgRow};

use crate::{
    database::{original, retry::while_contended},
    error::StoreError,
    groups::Groups,
};

/// A group on a topic.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Registration {
    pub group: String,
    pub topic_id: i64,
}

/// A group that is registered on a topic, with its times in milliseconds since 1970.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RegisteredConsumer {
    pub group: String,
    pub registered_at_ms: i64,
    pub last_heartbeat_at_ms: i64,
}

impl Groups {
    /// All that are registered on a topic, Kafka's and pgQueue's, by name.
    ///
    /// # Errors
    /// As every statement.
    pub async fn registered_consumers(&self, topic_id: i64) -> Result<Vec<RegisteredConsumer>, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let rows = self.statements.registrations.consumers().bind(topic_id).fetch_all(&mut *connection).await?;
        let read = |row: &PgRow| {
            Ok(RegisteredConsumer {
                group: original(row.try_get("consumer_group")?),
                registered_at_ms: row.try_get("registered_at_ms")?,
                last_heartbeat_at_ms: row.try_get("last_heartbeat_at_ms")?,
            })
        };
        rows.iter().map(read).collect()
    }

    /// Registers a group manually, without marking it as a pgQueue worker group.
    ///
    /// # Errors
    /// As every statement.
    pub async fn register_consumer(&self, registration: &Registration) -> Result<(), StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let group = self.db.encoding(&mut connection).await?.stored(&registration.group);
        let statement = self.statements.registrations.register_consumer().bind(group).bind(registration.topic_id);
        statement.execute(&mut *connection).await?;
        Ok(())
    }

    /// Ends a registration, whoever has made it; members that live make a new one. `false`: there was none.
    ///
    /// # Errors
    /// As every statement.
    pub async fn unregister_consumer(&self, registration: &Registration) -> Result<bool, StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let group = self.db.encoding(&mut connection).await?.stored(&registration.group);
        let statement = self.statements.registrations.unregister_consumer().bind(group).bind(registration.topic_id);
        Ok(statement.execute(&mut *connection).await?.rows_affected() > 0)
    }

    /// Registers groups on topics, or tells that they live, in one statement; topics that are gone
    /// are left out. What was written less than `min_age` ago is not written again.
    ///
    /// Answers those where a pgQueue worker has sent a heartbeat too in the last minute: the two
    /// kinds share the group.
    ///
    /// # Errors
    /// As every statement.
    pub async fn heartbeat_registrations(
        &self,
        registrations: &[Registration],
        min_age: Duration,
    ) -> Result<Vec<Registration>, StoreError> {
        if registrations.is_empty() {
            return Ok(Vec::new());
        }
        while_contended!(
            self.heartbeat_registrations_on(&mut *self.db.acquire_for_coordination().await?, registrations, min_age)
                .await
        )
    }

    /// The same on a connection of the caller's, without the repetition after a lost race: that has
    /// ended the caller's transaction. Makes its commit asynchronous.
    ///
    /// # Errors
    /// As every statement.
    pub async fn heartbeat_registrations_on(
        &self,
        connection: &mut PgConnection,
        registrations: &[Registration],
        min_age: Duration,
    ) -> Result<Vec<Registration>, StoreError> {
        // One order for all gateways, so that they do not deadlock.
        let mut sorted: Vec<&Registration> = registrations.iter().collect();
        sorted.sort_unstable();
        sorted.dedup();
        let encoding = self.db.encoding(connection).await?;
        let groups = encoding.all_stored(sorted.iter().map(|registration| registration.group.as_str()));
        let topic_ids: Vec<i64> = sorted.iter().map(|registration| registration.topic_id).collect();
        let statement = self.statements.registrations.heartbeat().bind(groups).bind(topic_ids);
        let rows = statement.bind(min_age.as_secs_f64()).fetch_all(connection).await?;
        let read = |row: &PgRow| {
            Ok(Registration { group: original(row.try_get("consumer_group")?), topic_id: row.try_get("topic_id")? })
        };
        rows.iter().map(read).collect()
    }

    /// For groups that have ended: removes their registrations on topics where they have no offset
    /// and no pgQueue worker is; returns how many.
    ///
    /// # Errors
    /// As every statement.
    pub async fn unregister(&self, groups: &[&str]) -> Result<u64, StoreError> {
        self.unregister_on(&mut *self.db.acquire_for_coordination().await?, groups).await
    }

    /// The same on a connection of the caller's.
    ///
    /// # Errors
    /// As every statement.
    pub async fn unregister_on(&self, connection: &mut PgConnection, groups: &[&str]) -> Result<u64, StoreError> {
        let groups = self.db.encoding(connection).await?.all_stored(groups.iter().copied());
        Ok(self.statements.registrations.unregister().bind(groups).execute(connection).await?.rows_affected())
    }
}

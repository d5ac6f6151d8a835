//! Where logs start and end.

use std::collections::HashMap;

use sqlx::{PgConnection, Row};

use crate::{
    error::StoreError,
    locator::{LogBounds, StartCheck},
    log::{Log, LogEnd, Subscription},
    offset::{Offset, Seq},
    partition::PartitionKey,
};

impl Log {
    /// Asks Postgres where partitions start and end, all in one statement. One without rows starts and
    /// ends where the ledger says, or at 0.
    ///
    /// An end that this gateway has told never falls: where rows at the end are gone, it is written to
    /// the ledger before it is told again (storage.md D3).
    ///
    /// # Errors
    /// [`StoreError`] as Postgres answers.
    pub async fn ends(&self, partitions: &[PartitionKey]) -> Result<HashMap<PartitionKey, LogEnd>, StoreError> {
        self.observe_ends(partitions, StartCheck::Exact).await
    }

    /// The same without opening old time partitions, for callers that wait for new records.
    pub(super) async fn poll_ends(&self, partitions: &[PartitionKey]) -> Result<(), StoreError> {
        self.observe_ends(partitions, StartCheck::Cached).await.map(drop)
    }

    async fn observe_ends(
        &self,
        partitions: &[PartitionKey],
        check: StartCheck,
    ) -> Result<HashMap<PartitionKey, LogEnd>, StoreError> {
        if partitions.is_empty() {
            return Ok(HashMap::new());
        }
        let told_in = self.recovery.known_epoch();
        // Before the statement, so that its snapshot has all of them.
        let told: Vec<Option<LogEnd>> = partitions.iter().map(|key| self.state.waiters.end(*key)).collect();
        let mut connection = self.db.acquire_for_reads().await?;
        let mut search = self.locator.search_ends(partitions, check);
        let (recovery_epoch, rows) = self.recovery.query(&mut connection, |_| search.statement(true)).await?;
        search.read(&rows)?;
        while !search.is_done() {
            // If this detects another recovery, `acknowledge` rejects the first epoch.
            let (_, rows) = self.recovery.query(&mut connection, |_| search.statement(true)).await?;
            search.read(&rows)?;
        }
        let mut found = log_ends(search.found);
        for (partition, told) in partitions.iter().zip(told) {
            if let (Some(told), Some(end)) = (told, found.get_mut(partition))
                && told.high > end.high
                && told_in == recovery_epoch
            {
                self.raise_end(&mut connection, *partition, told.high.seq(), end.high.seq()).await?;
                *end = told.furthest(*end);
            }
        }
        drop(connection);
        self.recovery.acknowledge(recovery_epoch, |acknowledged| {
            for (partition, end) in &found {
                acknowledged.log_end(*partition, end.high);
                self.state.waiters.observed(*partition, *end);
            }
        })?;
        Ok(found)
    }

    /// The same for a look from outside: it is not remembered, and nothing is written.
    ///
    /// # Errors
    /// [`StoreError`] as Postgres answers.
    pub async fn look_at_ends(&self, partitions: &[PartitionKey]) -> Result<HashMap<PartitionKey, LogEnd>, StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        Ok(log_ends(self.locator.ends(&mut connection, partitions, StartCheck::Exact).await?))
    }

    /// Like [`Log::look_at_ends`], but opens no old time partition. A start may precede records that SQL has deleted.
    ///
    /// # Errors
    /// If a query fails.
    pub async fn outer_bounds(&self, partitions: &[PartitionKey]) -> Result<HashMap<PartitionKey, LogEnd>, StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        Ok(log_ends(self.locator.ends(&mut connection, partitions, StartCheck::Cached).await?))
    }

    /// Notes in the ledger that the next row has the seq `expected`, though the rows say `found`: rows that
    /// this gateway has seen are gone. A user removed them.
    pub(super) async fn raise_end(
        &self,
        connection: &mut PgConnection,
        partition: PartitionKey,
        expected: Seq,
        found: Seq,
    ) -> Result<(), StoreError> {
        tracing::warn!(
            ?partition,
            expected = expected.get(),
            found = found.get(),
            "records at the end of a partition were deleted outside the gateway; their offsets will not be reused"
        );
        self.state
            .statements
            .raise_next_seq()
            .bind(partition.topic_id)
            .bind(partition.partition_id)
            .bind(expected.get())
            .execute(connection)
            .await?;
        Ok(())
    }

    /// Transactions have ended in these, or what SQL has sent is there: readers that wait are told, here and at other gateways.
    ///
    /// # Errors
    /// [`StoreError`] as Postgres answers.
    pub(crate) async fn settled(&self, partitions: &[PartitionKey]) -> Result<(), StoreError> {
        partitions.iter().for_each(|partition| self.hint(*partition));
        let (watched, others): (Vec<PartitionKey>, Vec<PartitionKey>) =
            partitions.iter().partition(|partition| self.state.waiters.is_watched(**partition));
        others.iter().for_each(|partition| self.state.waiters.outdate(*partition));
        self.poll_ends(&watched).await
    }

    /// The starts of logs have moved: readers that wait are told, here and at other gateways.
    ///
    /// # Errors
    /// [`StoreError`] as Postgres answers.
    pub(crate) async fn bounds_moved(
        &self,
        partitions: &[PartitionKey],
    ) -> Result<HashMap<PartitionKey, LogEnd>, StoreError> {
        partitions.iter().for_each(|partition| self.hint(*partition));
        self.ends(partitions).await
    }

    /// The ends as last seen, which may be behind; asks Postgres for partitions that nobody has watched lately.
    ///
    /// # Errors
    /// [`StoreError`] as Postgres answers.
    pub async fn last_ends(&self, partitions: &[PartitionKey]) -> Result<HashMap<PartitionKey, LogEnd>, StoreError> {
        let mut ends = HashMap::with_capacity(partitions.len());
        let mut unseen = Vec::new();
        for partition in partitions {
            match self.state.waiters.followed_end(*partition) {
                Some(end) => drop(ends.insert(*partition, end)),
                None => unseen.push(*partition),
            }
        }
        if !unseen.is_empty() {
            ends.extend(self.ends(&unseen).await?);
        }
        Ok(ends)
    }

    /// The start of a log has moved there: readers of this gateway hear of it from now on.
    pub(crate) fn starts_at(&self, partition: PartitionKey, start: Offset) {
        self.state.waiters.started(partition, start);
    }

    /// Has readers get the rows where a trigger may change what is appended, as one does that masks values.
    ///
    /// # Errors
    /// [`StoreError`] as Postgres answers.
    pub async fn look_at_triggers(&self) -> Result<(), StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        let row = self.state.statements.has_triggers().fetch_one(&mut *connection).await?;
        self.state.tail.switch(row.try_get("has_triggers")?);
        Ok(())
    }

    /// A reader that watches nothing yet.
    #[must_use]
    pub fn subscribe(&self) -> Subscription {
        Subscription::new(self.state.waiters.clone())
    }
}

fn log_ends(found: HashMap<PartitionKey, LogBounds>) -> HashMap<PartitionKey, LogEnd> {
    let end =
        |log: LogBounds| LogEnd { start: log.start.offset(), stable: log.stable.offset(), high: log.next.offset() };
    found.into_iter().map(|(key, log)| (key, end(log))).collect()
}

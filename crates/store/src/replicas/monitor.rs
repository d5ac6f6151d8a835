//! Samples the primary's position and checks each replica against it.
//!
//! The checks only select the replicas worth trying. Every read verifies its own snapshot (`snapshot.rs`).

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use futures::future::join_all;
use sqlx::Row;
use tokio::time::{sleep, timeout};

use super::{
    handle::{Replicas, timed_out},
    position::{Position, PrimarySample, Rejection},
    replica::{Replica, ReplicaState, ReplicaStatus},
};
use crate::{database::ReplicaPermit, error::StoreError};

const INTERVAL: Duration = Duration::from_millis(500);

/// The pooler check takes many round trips.
const POOLER_CHECK_TIMEOUT: Duration = Duration::from_secs(20);

/// A new connection to a rejected host may reach another server, if the address is a load balancer or a DNS alias.
const RECONNECT_AFTER: Duration = Duration::from_secs(10);

type CheckResult = (ReplicaState, Option<Duration>);

impl Replicas {
    /// Keeps the status of the replicas current; run it once per gateway. Returns only if none is configured.
    pub async fn monitor(&self) {
        if !self.is_empty() {
            let replicas = self.inner.replicas.iter().map(|replica| self.monitor_replica(replica));
            tokio::join!(self.monitor_primary(), join_all(replicas));
        }
    }

    /// Checks every configured host once. Writes and logs nothing.
    ///
    /// # Errors
    /// If the query on the primary fails.
    pub async fn check(&self) -> Result<Vec<ReplicaStatus>, StoreError> {
        if self.is_empty() {
            return Ok(Vec::new());
        }
        let primary = self.sample_primary().await?;
        let checks = self.inner.replicas.iter().map(async |replica| {
            let (state, lag) = self.check_replica(replica, &primary).await.unwrap_or((ReplicaState::Unknown, None));
            ReplicaStatus { state, lag, ..replica.status() }
        });
        Ok(join_all(checks).await)
    }

    async fn monitor_primary(&self) {
        let mut is_failing = false;
        loop {
            let sample = self.sample_primary().await;
            let was_failing = std::mem::replace(&mut is_failing, sample.is_err());
            match sample {
                Ok(sample) => drop(self.inner.primary.send_replace(Some(Arc::new(sample)))),
                Err(error) if !was_failing => tracing::warn!(
                    %error,
                    "cannot compare the read replicas with the primary; they stop serving reads after \
                     --replica-max-lag-ms"
                ),
                Err(_) => {}
            }
            sleep(INTERVAL).await;
        }
    }

    async fn monitor_replica(&self, replica: &Replica) {
        let mut samples = self.inner.primary.subscribe();
        let max_lag = self.db.config().replicas.max_lag();
        loop {
            if timeout(max_lag, samples.changed()).await.is_err() {
                let reason = "the replication lag is unknown, because the primary cannot be queried";
                replica.record_check(ReplicaState::Unavailable(reason.to_owned()), None);
                continue;
            }
            let primary = samples.borrow_and_update().clone();
            if let Some(primary) = primary
                && let Some((state, lag)) = self.check_replica(replica, &primary).await
            {
                replica.record_check(state, lag);
            }
        }
    }

    async fn sample_primary(&self) -> Result<PrimarySample, StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        let taken_at = Instant::now();
        let row = self.inner.statements.primary_position().fetch_one(&mut *connection).await?;
        Ok(PrimarySample { position: Position::read(&row)?, recovery_epoch: row.try_get("recovery_epoch")?, taken_at })
    }

    /// Returns `None` if reads occupy all connections to the replica.
    async fn check_replica(&self, replica: &Replica, primary: &PrimarySample) -> Option<CheckResult> {
        let permit = replica.pool.permit().await?;
        let position = match Box::pin(self.query_position(replica, permit)).await {
            Ok(position) => position,
            Err(error) => {
                replica.pool.discard_idle();
                return Some((ReplicaState::Unavailable(error.to_string()), None));
            }
        };
        let verdict = position.verify(&primary.position, self.db.config().replicas.max_lag());
        if verdict.is_err() {
            replica.pool.discard_idle_older_than(RECONNECT_AFTER);
        }
        Some(match verdict {
            Ok(lag) => (ReplicaState::Available, lag),
            Err(Rejection::IsPrimary) => (ReplicaState::Primary, None),
            Err(rejection @ Rejection::Lagging(lag)) => (ReplicaState::Unavailable(rejection.to_string()), Some(lag)),
            Err(rejection) => (ReplicaState::Unavailable(rejection.to_string()), None),
        })
    }

    async fn query_position(&self, replica: &Replica, permit: ReplicaPermit) -> Result<Position, StoreError> {
        let pooler_check = timeout(POOLER_CHECK_TIMEOUT, replica.pool.check_pooler()).await;
        pooler_check.map_err(|_| timed_out(POOLER_CHECK_TIMEOUT))??;
        let query = async {
            let mut snapshot = replica.pool.begin(permit, None).await?;
            let row = self.inner.statements.position().fetch_one(&mut snapshot.connection).await?;
            snapshot.release();
            Ok(Position::read(&row)?)
        };
        let limit = self.db.config().replicas.timeout();
        timeout(limit, query).await.map_err(|_| timed_out(limit))?
    }
}

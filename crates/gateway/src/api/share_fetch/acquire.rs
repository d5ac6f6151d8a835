//! Acquires and reads the records of one ShareFetch, within its limits.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
    time::Duration,
};

use store::{
    AcknowledgeType, Acknowledgements, AcquireRequest, AcquiredRun, Exchanged, Isolation, LogEnd, Offset, PartitionKey,
    Reader, StoreError, Topic,
};
use tokio::time::{Instant, sleep};
use tracing::debug;
use wire::messages::ShareFetchRequest;

use super::{BATCH_OPTIMIZED, delivery::Delivery, start::start};
use crate::{
    api::{
        RequestContext,
        share_request::{Failure, PendingAcknowledgements},
    },
    config::ShareDeliveryConfig,
    share_session::{Claim, IdleRequest, POLL_INTERVAL, SharePartition, ShareSession},
};

pub(super) type Outcomes = BTreeMap<SharePartition, Result<Delivery, Failure>>;

pub(super) struct Acquirer<'a> {
    pub(super) ctx: &'a RequestContext,
    pub(super) request: &'a ShareFetchRequest,
    pub(super) session: &'a Arc<ShareSession>,
    pub(super) config: ShareDeliveryConfig,
    pub(super) reader: Reader<'a>,
    /// The lowest of the request's limit, the gateway's limit and the client's quota.
    pub(super) max_bytes: usize,
    /// Set once the request has waited for records.
    pub(super) idle: Option<IdleRequest>,
    acknowledgements: PendingAcknowledgements,
    outcomes: Outcomes,
    records: i64,
    bytes: usize,
    /// A read has failed, or PostgreSQL is unavailable.
    must_respond: bool,
}

impl<'a> Acquirer<'a> {
    pub(super) fn new(
        ctx: &'a RequestContext,
        request: &'a ShareFetchRequest,
        session: &'a Arc<ShareSession>,
        config: ShareDeliveryConfig,
        acknowledgements: PendingAcknowledgements,
    ) -> Self {
        let role = ctx.session.principal().role().map(|role| &**role);
        // As in Fetch, a database role reads only committed records.
        let is_committed = config.is_read_committed || role.is_some();
        let isolation = if is_committed { Isolation::ReadCommitted } else { Isolation::ReadUncommitted };
        Self {
            ctx,
            request,
            session,
            config,
            reader: Reader { isolation, role },
            max_bytes: request.max_bytes.min(ctx.fetch_max_bytes()).max(1) as usize,
            idle: None,
            acknowledgements,
            outcomes: Outcomes::new(),
            records: 0,
            bytes: 0,
            must_respond: false,
        }
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// The bytes that are needed to reach `MinBytes`.
    pub(super) fn missing_bytes(&self) -> i64 {
        i64::from(self.request.min_bytes).min(self.max_bytes as i64) - self.bytes as i64
    }

    pub(super) fn has_records(&self) -> bool {
        self.records > 0
    }

    pub(super) fn has_room(&self, memory: usize) -> bool {
        self.records < self.request.max_records.into() && self.bytes < memory && !self.must_respond
    }

    /// Whether the member could not acknowledge what it acquires.
    pub(super) fn is_abandoned(&self) -> bool {
        self.ctx.disconnected.is_cancelled() || self.session.closed.is_cancelled()
    }

    pub(super) fn is_acknowledging(&self, partition: PartitionKey) -> bool {
        self.acknowledgements.is_pending(partition)
    }

    pub(super) async fn apply_acknowledgements(&mut self) {
        self.acknowledgements.apply(self.ctx, self.session, &self.config).await;
    }

    pub(super) async fn finish(mut self) -> (Outcomes, PendingAcknowledgements) {
        self.apply_acknowledgements().await;
        (self.outcomes, self.acknowledgements)
    }

    /// Gives the partitions an empty outcome.
    pub(super) fn include(&mut self, topic: &Topic, partitions: &[PartitionKey]) {
        self.outcomes.extend(partitions.iter().map(|key| (name(topic, *key), Ok(Delivery::default()))));
    }

    /// Has no effect on a partition that already has records or an error.
    pub(super) fn fail(&mut self, partition: SharePartition, failure: Failure) {
        let outcome = self.outcomes.entry(partition).or_insert(Err(failure));
        if outcome.as_ref().is_ok_and(|delivery| delivery.runs.is_empty()) {
            *outcome = Err(failure);
        }
    }

    /// Also replaces earlier errors, such as the conflict with a deletion that precedes UNKNOWN_TOPIC_ID.
    pub(super) fn fail_all(&mut self, topic: &Topic, partitions: &[PartitionKey], failure: Failure) {
        for partition in partitions.iter().map(|key| name(topic, *key)) {
            if let Some(Err(earlier)) = self.outcomes.get_mut(&partition) {
                *earlier = failure;
            }
            self.fail(partition, failure);
        }
    }

    /// Acquires and reads one of `shares` equal parts of the remaining records and bytes.
    pub(super) async fn acquire(
        &mut self,
        topic: &Topic,
        claim: Claim<'_>,
        ends: &HashMap<PartitionKey, LogEnd>,
        memory: usize,
        shares: usize,
    ) {
        let (store, indexes) = (&self.ctx.shared.store, claim.partitions.iter().map(|key| key.partition_id));
        let max_records = ((i64::from(self.request.max_records) - self.records) as usize).div_ceil(shares) as i32;
        // In a group that orders by key, the keys that this request frees may be the only work for the idle members.
        let freed_keys = self.acknowledgements.offsets().filter(|_| self.config.is_ordered_by_key).unwrap_or(i32::MAX);
        let available = self.config.max_record_locks.min(self.config.max_in_flight).min(freed_keys);
        let fair_share = self.session.availability.fair_share(available, self.idle.is_some());
        let request = AcquireRequest {
            topic_id: topic.id,
            partitions: &indexes.collect::<Vec<_>>(),
            max_records: max_records.min(fair_share),
            max_bytes: (memory - self.bytes).div_ceil(shares),
            max_record_locks: self.config.max_record_locks,
            isolation: self.reader.isolation,
            whole_batches: self.request.share_acquire_mode == BATCH_OPTIMIZED,
        };
        let Exchanged { acquired, recovery_epoch, .. } = match self.exchange(topic, request).await {
            Ok(Some(exchanged)) => exchanged,
            Ok(None) => return,
            Err(failure) => {
                self.fail_all(topic, &claim.partitions, failure);
                return claim.finish(|_| true);
            }
        };
        let may_use_tail = !topic.config.compacted && self.reader.role.is_none();
        let is_full = acquired.values().map(|runs| count(runs)).sum::<i64>() >= request.max_records.into();
        claim.finish(|key| {
            let end = ends.get(&key).map(|end| end.readable(request.isolation));
            let is_drained = acquired.is_empty() || !is_full && reaches(acquired.get(&key.partition_id), end);
            if is_drained && may_use_tail {
                store.log.expect_reader_at_end(key);
            }
            is_drained
        });
        // After a recovery that this gateway has not noticed yet, the tail cache may hold lost records.
        let may_use_tail = may_use_tail && recovery_epoch == Some(store.recovery.known_epoch());
        for (index, runs) in acquired {
            self.read(topic, PartitionKey::new(topic.id, index), runs, may_use_tail).await;
        }
    }

    /// `None` if the member can no longer receive records.
    async fn exchange(&mut self, topic: &Topic, request: AcquireRequest<'_>) -> Result<Option<Exchanged>, Failure> {
        let (ctx, session) = (self.ctx, self.session);
        let _turn = session.turn.lock().await;
        if self.is_abandoned() {
            return Ok(None);
        }
        let mut failed = |error: StoreError| {
            // An error in one topic holds up the others only if PostgreSQL is unavailable.
            self.must_respond |= matches!(error, StoreError::Unavailable(_));
            Failure::of_store(ctx, &error)
        };
        let mut exchanged = self.acknowledgements.exchange(ctx, session, &self.config, Some(request)).await;
        if exchanged.as_ref().is_ok_and(|exchanged| exchanged.needs_start) {
            start(ctx, &session.group_id, topic).await.map_err(&mut failed)??;
            exchanged = self.acknowledgements.exchange(ctx, session, &self.config, Some(request)).await;
        }
        exchanged.map(Some).map_err(failed)
    }

    /// Adds newly acquired runs to the partition's delivery.
    async fn read(&mut self, topic: &Topic, key: PartitionKey, new_runs: Vec<AcquiredRun>, may_use_tail: bool) {
        let partition = name(topic, key);
        let earlier = self.outcomes.get(&partition).and_then(|outcome| outcome.as_ref().ok());
        let earlier_bytes = earlier.map_or(0, |delivery| delivery.records.len());
        // Batches must be in offset order, so the runs of an earlier attempt are read again.
        let mut runs: Vec<_> = earlier.iter().flat_map(|delivery| &delivery.runs).chain(&new_runs).cloned().collect();
        runs.sort_by_key(|run| run.offsets.start);
        let offsets: Vec<_> = runs.iter().map(|run| run.offsets.clone()).collect();
        match self.ctx.shared.store.log.read_runs(key, &offsets, may_use_tail, self.reader).await {
            // Not all clients acknowledge the gaps of a partition without records.
            Ok(records) if records.is_empty() => self.give_back(key, &new_runs, AcknowledgeType::Gap),
            Ok(records) => {
                self.records += count(&new_runs);
                self.bytes = self.bytes - earlier_bytes + records.len();
                self.outcomes.insert(partition, Ok(Delivery { runs, records, compression: topic.config.compression }));
            }
            Err(error) => {
                self.give_back(key, &new_runs, AcknowledgeType::Release);
                self.fail(partition, Failure::of_store(self.ctx, &error));
                self.must_respond = true;
            }
        }
    }

    /// Settles records that the member will not receive. Retries in the background for half of the lock duration, during
    /// which the member cannot have acquired them again.
    fn give_back(&self, key: PartitionKey, runs: &[AcquiredRun], acknowledge_type: AcknowledgeType) {
        let runs = runs.iter().map(|run| (run.offsets.clone(), acknowledge_type)).collect();
        let acknowledgements = Acknowledgements::from([(key, runs)]);
        let (shared, session, lock_ms) =
            (Arc::clone(&self.ctx.shared), Arc::clone(self.session), self.config.lock_duration_ms);
        let deadline = Instant::now() + Duration::from_millis(lock_ms.unsigned_abs().into()) / 2;
        self.ctx.shared.shutdown.spawn(async move {
            while let Err(error) = shared.store.queues.exchange(session.member(lock_ms), &acknowledgements, None).await {
                let is_ending = shared.shutdown.is_draining() || session.closed.is_cancelled();
                if !error.is_retriable() || is_ending || Instant::now() >= deadline {
                    debug!(%error, ?key, "cannot release unread records; they are delivered again when their locks expire");
                    return;
                }
                sleep(POLL_INTERVAL).await;
            }
            session.availability.signal([key]);
        });
    }
}

fn name(topic: &Topic, key: PartitionKey) -> SharePartition {
    SharePartition { topic_id: topic.topic_id, index: key.partition_id }
}

fn count(runs: &[AcquiredRun]) -> i64 {
    runs.iter().map(|run| run.offsets.end.get() - run.offsets.start.get()).sum()
}

/// Whether the runs are first deliveries up to the end of the log. Redeliveries are throttled and may leave others behind.
fn reaches(runs: Option<&Vec<AcquiredRun>>, end: Option<Offset>) -> bool {
    runs.is_some_and(|runs| {
        runs.iter().all(|run| run.delivery_count == 1) && runs.last().map(|run| run.offsets.end) >= end
    })
}

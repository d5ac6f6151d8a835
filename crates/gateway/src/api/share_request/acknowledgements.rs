//! The acknowledgements of one request, from validation to their results.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

use store::{AcknowledgeType, Acknowledgements, AcquireRequest, Exchanged, Offset, PartitionKey, StoreError, TopicRef};
use wire::ErrorCode;

use super::{
    batches::{self, Batch},
    failure::Failure,
};
use crate::{
    acl::{Operation, Resolved},
    api::RequestContext,
    config::ShareDeliveryConfig,
    share_session::{SharePartition, ShareSession},
};

/// Limits the memory of one request: a run takes one byte on the wire and about 60 until it is stored.
const MAX_RUNS: usize = 200_000;

#[derive(Debug, Default)]
pub(in crate::api) struct PendingAcknowledgements {
    /// Valid and not yet applied.
    pending: Acknowledgements,
    names: BTreeMap<PartitionKey, SharePartition>,
    results: BTreeMap<SharePartition, Failure>,
}

impl PendingAcknowledgements {
    /// Validates and authorizes the batches of each partition.
    pub(in crate::api) async fn new(
        ctx: &RequestContext,
        config: &ShareDeliveryConfig,
        requested: &BTreeMap<SharePartition, Vec<Batch<'_>>>,
        is_renew_ack: bool,
    ) -> Self {
        let topics = super::by_topic(requested.iter().map(|entry| (*entry.0, entry)));
        let wanted = topics.iter().map(|(id, entries)| (TopicRef::Id(*id), entries.iter().map(|entry| entry.0.index)));
        let resolved = match ctx.resolve_partitions(Operation::Read, wanted.collect::<Vec<_>>().into_iter()).await {
            Ok(resolved) => resolved,
            Err(error) => return Self::failed(requested, Failure::of_store(ctx, &error)),
        };
        let (mut this, mut runs_left) = (Self::default(), MAX_RUNS);
        for ((_, entries), topic) in topics.into_iter().zip(&resolved) {
            for (partition, batches) in entries {
                let runs = batches::runs(batches, is_renew_ack, runs_left);
                runs_left -= runs.as_ref().map_or(0, Vec::len);
                if let Err(failure) = this.add(*partition, topic, runs, config) {
                    this.results.insert(*partition, failure);
                }
            }
        }
        // As in Kafka, partitions without batches are listed only beside a valid acknowledgement.
        if this.pending.is_empty() {
            this.results.retain(|_, result| *result != Failure::NONE);
        }
        this
    }

    pub(in crate::api) fn failed(requested: &BTreeMap<SharePartition, Vec<Batch<'_>>>, failure: Failure) -> Self {
        Self { results: requested.keys().map(|partition| (*partition, failure)).collect(), ..Self::default() }
    }

    fn add(
        &mut self,
        partition: SharePartition,
        topic: &Resolved,
        runs: Result<Vec<(Range<Offset>, AcknowledgeType)>, Failure>,
        config: &ShareDeliveryConfig,
    ) -> Result<(), Failure> {
        let key = topic.partition(partition.index);
        if key == Err(ErrorCode::UnknownTopicId) {
            return Err(ErrorCode::UnknownTopicId.into());
        }
        let (runs, key) = (runs?, key?);
        if !config.is_renew_enabled && runs.iter().any(|(_, kind)| *kind == AcknowledgeType::Renew) {
            let message = "The group does not allow renewing locks; see share.renew.acknowledge.enable.";
            return Err(Failure::new(ErrorCode::InvalidRecordState, message));
        }
        if runs.is_empty() {
            self.results.insert(partition, Failure::NONE);
        } else {
            self.names.insert(key, partition);
            self.pending.insert(key, runs);
        }
        Ok(())
    }

    pub(in crate::api) fn is_pending(&self, partition: PartitionKey) -> bool {
        self.pending.contains_key(&partition)
    }

    /// The number of pending offsets, if there are any.
    pub(in crate::api) fn offsets(&self) -> Option<i32> {
        let lengths = self.pending.values().flatten().map(|(run, _)| run.end.get() - run.start.get());
        lengths.reduce(i64::saturating_add).map(|offsets| i32::try_from(offsets).unwrap_or(i32::MAX))
    }

    /// Applies the pending acknowledgements in the transaction that acquires records.
    ///
    /// # Errors
    /// If the statement fails. The acknowledgements then remain pending, unless it may have committed.
    pub(in crate::api) async fn exchange(
        &mut self,
        ctx: &RequestContext,
        session: &ShareSession,
        config: &ShareDeliveryConfig,
        acquire: Option<AcquireRequest<'_>>,
    ) -> Result<Exchanged, StoreError> {
        let member = session.member(config.lock_duration_ms);
        let exchanged = ctx.shared.store.queues.exchange(member, &self.pending, acquire).await;
        match &exchanged {
            Ok(Exchanged { errors, .. }) => {
                // The acquisition has already seen the freed records and locks of its own partitions.
                let queried: BTreeSet<_> = acquire.iter().flat_map(AcquireRequest::keys).collect();
                session.availability.signal(self.pending.keys().copied().filter(|key| !queried.contains(key)));
                self.resolve(|key| errors.get(&key).map_or(Failure::NONE, |error| (*error).into()));
            }
            Err(error) if acquire.is_none() || error.may_have_committed() => {
                let failure = Failure::of_store(ctx, error);
                self.resolve(|_| failure);
            }
            Err(_) => {}
        }
        exchanged
    }

    /// Applies the acknowledgements that are still pending.
    pub(in crate::api) async fn apply(
        &mut self,
        ctx: &RequestContext,
        session: &ShareSession,
        config: &ShareDeliveryConfig,
    ) {
        if !self.pending.is_empty() {
            // An error becomes the result of each partition.
            let _ = self.exchange(ctx, session, config, None).await;
        }
    }

    fn resolve(&mut self, result: impl Fn(PartitionKey) -> Failure) {
        self.pending.clear();
        let names = std::mem::take(&mut self.names);
        self.results.extend(names.into_iter().map(|(key, partition)| (partition, result(key))));
    }

    /// Call [`Self::apply`] first.
    pub(in crate::api) fn into_results(self) -> BTreeMap<SharePartition, Failure> {
        self.results
    }
}

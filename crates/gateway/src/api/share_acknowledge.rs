//! ShareAcknowledge (key 79; KIP-932, KIP-1222).
//!
//! A partition's acknowledgements are applied together or not at all, and are committed before the response.
//!
//! Deliberate differences from Apache Kafka:
//! - The records of a closed session are released before the response, and include those of forgotten partitions.
//! - A gateway that no longer leads a partition still applies the acknowledgements of records that it delivered.

use std::collections::{BTreeMap, BTreeSet};

use wire::{
    ErrorCode,
    messages::{
        ShareAcknowledgeRequest, ShareAcknowledgeResponse,
        share_acknowledge_response::{PartitionData, ShareAcknowledgeTopicResponse},
    },
};

use super::share_request::{Batch, Failure, PendingAcknowledgements, by_topic, identify};
use crate::{
    api::RequestContext,
    error::ApiError,
    share_session::{FINAL_EPOCH, INITIAL_EPOCH, SharePartition},
};

pub(super) async fn handle(
    ctx: &RequestContext,
    _: i16,
    request: &ShareAcknowledgeRequest,
) -> Result<ShareAcknowledgeResponse, ApiError> {
    Ok(acknowledge(ctx, request).await.unwrap_or_else(failed))
}

pub(super) fn error_response(_: i16, _: &ShareAcknowledgeRequest, code: ErrorCode) -> ShareAcknowledgeResponse {
    failed(code.into())
}

fn failed(failure: Failure) -> ShareAcknowledgeResponse {
    ShareAcknowledgeResponse::default().with_error_code(failure.code.code()).with_error_message(failure.message())
}

async fn acknowledge(
    ctx: &RequestContext,
    request: &ShareAcknowledgeRequest,
) -> Result<ShareAcknowledgeResponse, Failure> {
    let (group_id, member_id) = identify(ctx, request.group_id.as_ref(), request.member_id.as_ref())?;
    let (sessions, epoch) = (&ctx.sessions.share, request.share_session_epoch);
    if epoch == INITIAL_EPOCH {
        return Err(Failure::new(ErrorCode::InvalidShareSessionEpoch, "Only ShareFetch can open a share session."));
    }
    let session = sessions.resume(group_id, member_id, epoch, &BTreeSet::new(), &BTreeSet::new())?;
    let requested = batches(request);
    let config = ctx.shared.coordinator.share_delivery_config(group_id, false).await;
    let acknowledgements = match &config {
        Ok(config) => {
            let mut pending = PendingAcknowledgements::new(ctx, config, &requested, request.is_renew_ack).await;
            pending.apply(ctx, &session, config).await;
            pending
        }
        Err(error) => PendingAcknowledgements::failed(&requested, Failure::of_store(ctx, error)),
    };
    if epoch == FINAL_EPOCH {
        sessions.close(&session).await;
    }
    let partitions = acknowledgements.into_results().into_iter().map(|(partition, result)| {
        let data = PartitionData::default().with_partition_index(partition.index);
        (partition, data.with_error_code(result.code.code()).with_error_message(result.message()))
    });
    let topics = by_topic(partitions).into_iter().map(|(topic_id, partitions)| {
        ShareAcknowledgeTopicResponse::default().with_topic_id(topic_id).with_partitions(partitions)
    });
    Ok(ShareAcknowledgeResponse::default()
        .with_acquisition_lock_timeout_ms(config.map_or(0, |config| config.lock_duration_ms))
        .with_responses(topics.collect()))
}

fn batches(request: &ShareAcknowledgeRequest) -> BTreeMap<SharePartition, Vec<Batch<'_>>> {
    let mut requested = BTreeMap::<_, Vec<_>>::new();
    for topic in &request.topics {
        for partition in &topic.partitions {
            let batches = partition.acknowledgement_batches.iter().map(|batch| Batch {
                first_offset: batch.first_offset,
                last_offset: batch.last_offset,
                types: &batch.acknowledge_types,
            });
            let partition = SharePartition { topic_id: topic.topic_id, index: partition.partition_index };
            requested.entry(partition).or_default().extend(batches);
        }
    }
    requested
}

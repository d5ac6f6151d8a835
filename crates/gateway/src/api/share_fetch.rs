//! ShareFetch (key 78; KIP-932, KIP-1206, KIP-1222).
//!
//! Applies the request's acknowledgements, acquires records, and waits for more as Fetch does. Both are committed before
//! the response.
//!
//! Deliberate differences from Apache Kafka:
//! - Every gateway serves every partition. NOT_LEADER_OR_FOLLOWER is returned only during a shutdown.
//! - In a topic with the `rows` format, the batch-optimized mode does not exceed `MaxRecords`.
//! - Records are acquired before `MinBytes` is reached. The request then waits for at most a quarter of the lock duration,
//!   and not at all once it has `MaxRecords`.
//! - A request divides `MaxRecords` among its topics that have a backlog. Kafka only rotates them between requests.
//! - If the group ID belongs to ordinary consumers, partitions get GROUP_ID_NOT_FOUND.
//! - A response in which every partition has an error is delayed by up to 250 ms, because clients retry immediately.
//! - A throttled response keeps its records, which Kafka leaves locked and undelivered.

mod acquire;
mod delivery;
mod poll;
mod start;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use tokio::time::{Instant, sleep, sleep_until};
use wire::{
    ErrorCode,
    messages::{
        ShareFetchRequest, ShareFetchResponse,
        share_fetch_response::{LeaderIdAndEpoch, PartitionData, ShareFetchableTopicResponse},
    },
};

use self::{
    acquire::{Acquirer, Outcomes},
    delivery::Delivery,
};
use super::share_request::{Batch, Failure, PendingAcknowledgements, by_topic, identify};
use crate::{
    api::RequestContext,
    error::ApiError,
    share_session::{FINAL_EPOCH, INITIAL_EPOCH, POLL_INTERVAL, SharePartition, ShareSession},
};

const BATCH_OPTIMIZED: i8 = 0;
const RECORD_LIMIT: i8 = 1;

type Requested<'r> = BTreeMap<SharePartition, Vec<Batch<'r>>>;

/// How often a request that found the session cache full checks it again.
const SESSION_LIMIT_INTERVAL: Duration = Duration::from_millis(50);

pub(super) async fn handle(
    ctx: &RequestContext,
    _: i16,
    request: &ShareFetchRequest,
) -> Result<ShareFetchResponse, ApiError> {
    let mut requested = batches(request);
    let deadline = Instant::now() + max_wait(request);
    let session = loop {
        match find_session(ctx, request, &requested) {
            Ok(session) => break session,
            // Clients retry immediately. The end of the client's previous connection may also not have been noticed yet.
            Err(failure) if failure.code == ErrorCode::ShareSessionLimitReached && Instant::now() < deadline => {
                let pause = sleep_until(deadline.min(Instant::now() + SESSION_LIMIT_INTERVAL));
                if ctx.disconnected.run_until_cancelled(pause).await.is_none() {
                    return Ok(failed(failure));
                }
            }
            Err(failure) => return Ok(failed(failure)),
        }
    };
    if requested.values().all(Vec::is_empty) {
        requested.clear();
    }
    let response = Box::pin(fetch(ctx, request, &session, &requested)).await;
    if request.share_session_epoch == FINAL_EPOCH {
        ctx.sessions.share.close(&session).await;
    }
    if has_only_errors(&response) {
        // Clients retry immediately.
        ctx.disconnected.run_until_cancelled(sleep(max_wait(request).min(POLL_INTERVAL))).await;
    }
    Ok(response)
}

pub(super) fn error_response(_: i16, _: &ShareFetchRequest, code: ErrorCode) -> ShareFetchResponse {
    failed(code.into())
}

fn failed(failure: Failure) -> ShareFetchResponse {
    ShareFetchResponse::default().with_error_code(failure.code.code()).with_error_message(failure.message())
}

/// Whether the response has partitions, and all of them have an error that a retry elsewhere would not avoid.
fn has_only_errors(response: &ShareFetchResponse) -> bool {
    let mut partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    !response.responses.is_empty()
        && partitions.all(|partition| {
            ![ErrorCode::None.code(), ErrorCode::NotLeaderOrFollower.code()].contains(&partition.error_code)
        })
}

fn max_wait(request: &ShareFetchRequest) -> Duration {
    Duration::from_millis(u64::try_from(request.max_wait_ms).unwrap_or(0))
}

fn batches(request: &ShareFetchRequest) -> Requested<'_> {
    let mut requested = Requested::new();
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

/// Validates the request, and opens or continues its session.
fn find_session(
    ctx: &RequestContext,
    request: &ShareFetchRequest,
    requested: &Requested<'_>,
) -> Result<Arc<ShareSession>, Failure> {
    let (group_id, member_id) = identify(ctx, request.group_id.as_ref(), request.member_id.as_ref())?;
    let limits = [request.max_bytes, request.min_bytes, request.max_records, request.max_wait_ms];
    if request.is_renew_ack && limits != [0; 4] {
        return Err(Failure::invalid("IsRenewAck requires MaxBytes, MinBytes, MaxRecords and MaxWaitMs to be 0."));
    }
    if ![BATCH_OPTIMIZED, RECORD_LIMIT].contains(&request.share_acquire_mode) {
        return Err(Failure::invalid("ShareAcquireMode must be 0 (batch-optimized) or 1 (record limit)."));
    }
    let (sessions, added) = (&ctx.sessions.share, requested.keys().copied().collect());
    if request.share_session_epoch == INITIAL_EPOCH {
        if requested.values().any(|batches| !batches.is_empty()) {
            return Err(Failure::invalid("A request that opens a share session cannot acknowledge records."));
        }
        return Ok(sessions.open(group_id, member_id, (&ctx.session, &ctx.disconnected), &added)?);
    }
    let forgotten = request.forgotten_topics_data.iter().flat_map(|topic| {
        topic.partitions.iter().map(|index| SharePartition { topic_id: topic.topic_id, index: *index })
    });
    Ok(sessions.resume(
        group_id,
        member_id,
        request.share_session_epoch,
        &added,
        &forgotten.collect::<BTreeSet<_>>(),
    )?)
}

async fn fetch(
    ctx: &RequestContext,
    request: &ShareFetchRequest,
    session: &Arc<ShareSession>,
    requested: &Requested<'_>,
) -> ShareFetchResponse {
    let epoch = request.share_session_epoch;
    let partitions = if epoch == FINAL_EPOCH || request.is_renew_ack { Vec::new() } else { session.partitions() };
    let config = match ctx.shared.coordinator.share_delivery_config(&session.group_id, epoch == INITIAL_EPOCH).await {
        Ok(config) => config,
        Err(error) => {
            let failure = Failure::of_store(ctx, &error);
            let outcomes = partitions.into_iter().map(|partition| (partition, Err(failure))).collect();
            return response(request, session, outcomes, PendingAcknowledgements::failed(requested, failure));
        }
    };
    let acknowledgements = PendingAcknowledgements::new(ctx, &config, requested, request.is_renew_ack).await;
    let mut acquirer = Acquirer::new(ctx, request, session, config, acknowledgements);
    poll::poll(&mut acquirer, &partitions).await;
    let (outcomes, acknowledgements) = acquirer.finish().await;
    response(request, session, outcomes, acknowledgements).with_acquisition_lock_timeout_ms(config.lock_duration_ms)
}

fn response(
    request: &ShareFetchRequest,
    session: &ShareSession,
    outcomes: Outcomes,
    acknowledgements: PendingAcknowledgements,
) -> ShareFetchResponse {
    let empty = |partition: SharePartition| PartitionData::default().with_partition_index(partition.index);
    let mut partitions = BTreeMap::new();
    for (partition, outcome) in outcomes {
        let is_news = session.report(partition, outcome.is_err());
        let data = match outcome {
            Ok(delivery) if delivery.runs.is_empty() && !is_news => continue,
            Ok(delivery) => with_delivery(empty(partition), delivery, request),
            Err(failure) => with_failure(empty(partition), failure),
        };
        partitions.insert(partition, data);
    }
    for (partition, result) in acknowledgements.into_results() {
        let data = partitions.entry(partition).or_insert_with(|| empty(partition));
        (data.acknowledge_error_code, data.acknowledge_error_message) = (result.code.code(), result.message());
    }
    let topics = by_topic(partitions).into_iter().map(|(topic_id, partitions)| {
        ShareFetchableTopicResponse::default().with_topic_id(topic_id).with_partitions(partitions)
    });
    ShareFetchResponse::default().with_responses(topics.collect())
}

fn with_delivery(data: PartitionData, delivery: Delivery, request: &ShareFetchRequest) -> PartitionData {
    let batch_size = (request.share_acquire_mode == BATCH_OPTIMIZED).then_some(request.batch_size);
    data.with_acquired_records(delivery.acquired_records(batch_size)).with_records(delivery.into_compressed())
}

fn with_failure(mut data: PartitionData, failure: Failure) -> PartitionData {
    if failure.code == ErrorCode::NotLeaderOrFollower {
        // The default would name node 0.
        data.current_leader = LeaderIdAndEpoch::default().with_leader_id(-1).with_leader_epoch(-1);
    }
    data.with_error_code(failure.code.code()).with_error_message(failure.message())
}

//! DataHub's requests about consumers, for programs that know them: paths, parameters and answers are those of its
//! `MessagingOperationsController` and `PgQueueMessagingOperationsController`, topics and groups have their default names.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
};

use axum::{
    Json,
    body::Bytes,
    extract::{Path, Query, State},
    http::StatusCode,
    response::Response,
};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use store::{Lag, NewOffset, OffsetCommit, PartitionKey, Registration, StoreError, Topic};

use super::access::refuse;
use crate::operations::Shared;

const TRANSPORT: &str = "pgqueue";
const PROPOSALS: &str = "MetadataChangeProposal_v1";
const VERSIONED: &str = "MetadataChangeLog_Versioned_v1";
const TIMESERIES: &str = "MetadataChangeLog_Timeseries_v1";
/// What stands for the lag of a group that is past the end of the log (`PgQueueConsumerLagPort`).
const STUCK_AHEAD_LAG: i64 = i64::MAX / 4;

/// An answer, or the refusal of the request.
type Answer = Result<Json<Value>, Response>;

pub(super) async fn transport() -> Json<Value> {
    Json(json!({
        "transport": TRANSPORT,
        "metadataChangeProposalTopic": PROPOSALS,
        "metadataChangeLogVersionedTopic": VERSIONED,
        "metadataChangeLogTimeseriesTopic": TIMESERIES,
    }))
}

#[derive(Deserialize)]
pub(super) struct LagOptions {
    #[serde(default)]
    detailed: bool,
}

/// How far the group that DataHub has for a topic is behind.
pub(super) async fn lag(
    State(shared): State<Arc<Shared>>,
    Path(kind): Path<String>,
    Query(options): Query<LagOptions>,
) -> Answer {
    let (topic, group) = match &*kind {
        "mcp" => (PROPOSALS, "generic-mce-consumer-job-client"),
        "mcl" => (VERSIONED, "generic-mae-consumer-job-client"),
        "mcl-timeseries" => (TIMESERIES, "generic-mae-consumer-job-client"),
        "usage-events" => ("DataHubUsageEvent_v1", "datahub-usage-event-consumer-job-client"),
        _ => {
            let message = format!("unknown consumer type {kind:?}; expected mcp, mcl, mcl-timeseries or usage-events");
            return Err(refuse(StatusCode::NOT_FOUND, &message));
        }
    };
    let topics = match shared.store.catalog.topic(topic).await.map_err(unavailable)? {
        Some(found) => {
            json!({ topic: topic_lag(&shared, &found, group, options.detailed).await.map_err(unavailable)? })
        }
        None => json!({}),
    };
    Ok(Json(json!({ "transport": TRANSPORT, "consumerGroups": { group: topics } })))
}

async fn topic_lag(shared: &Shared, topic: &Topic, group: &str, is_detailed: bool) -> Result<Value, StoreError> {
    let keys: Vec<PartitionKey> = (0..topic.partition_count).map(|index| PartitionKey::new(topic.id, index)).collect();
    let ends = shared.store.log.look_at_ends(&keys).await?;
    let committed = shared.store.groups.lag(Some(&[group])).await?;
    let committed: HashMap<PartitionKey, (i64, Option<i64>)> =
        committed.iter().map(|lag| (lag.partition, (lag.committed.get(), lag.queue_lag))).collect();
    let (mut partitions, mut lags) = (BTreeMap::new(), Vec::new());
    for key in keys {
        let (offset, queue_lag) = committed.get(&key).copied().unwrap_or_default();
        let behind = ends.get(&key).map_or(0, |end| end.high.get()) - offset;
        let ahead_by = (behind < 0).then_some(-behind);
        let behind = queue_lag.unwrap_or(behind);
        lags.push(if ahead_by.is_some() { STUCK_AHEAD_LAG } else { behind });
        let metadata = ahead_by.map(|_| "STUCK_AHEAD");
        let told = json!({ "offset": offset, "metadata": metadata, "lag": behind.max(0), "aheadBy": ahead_by });
        partitions.insert(key.partition_id, told);
    }
    Ok(json!({ "partitions": is_detailed.then_some(partitions), "metrics": LagMetrics::of(lags) }))
}

/// Of all partitions of a topic.
#[derive(Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
struct LagMetrics {
    max_lag: i64,
    median_lag: i64,
    total_lag: i64,
    avg_lag: i64,
}

impl LagMetrics {
    fn of(mut lags: Vec<i64>) -> Option<Self> {
        lags.sort_unstable();
        let (max_lag, middle) = (*lags.last()?, lags.len() / 2);
        let median_lag =
            if lags.len().is_multiple_of(2) { (lags[middle - 1] + lags[middle]) / 2 } else { lags[middle] };
        let total_lag = lags.iter().fold(0_i64, |sum, lag| sum.saturating_add(*lag));
        let count = lags.len() as i64;
        Some(Self { max_lag, median_lag, total_lag, avg_lag: total_lag.saturating_add(count / 2) / count })
    }
}

/// A group on a topic, whose records stay until the group has read them (aggressive retention).
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Consumer {
    consumer_group: String,
    topic_name: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct OfTopic {
    topic_name: String,
}

pub(super) async fn consumers(
    State(shared): State<Arc<Shared>>,
    Query(OfTopic { topic_name }): Query<OfTopic>,
) -> Answer {
    let topic = find(&shared, &topic_name).await?;
    let registered = shared.store.groups.registered_consumers(topic.id).await.map_err(unavailable)?;
    let told = registered.iter().map(|consumer| {
        json!({
            "consumerGroup": consumer.group,
            "topicName": topic_name,
            "registeredAt": consumer.registered_at_ms,
            "lastHeartbeatAt": consumer.last_heartbeat_at_ms,
        })
    });
    Ok(Json(told.collect()))
}

pub(super) async fn register(State(shared): State<Arc<Shared>>, Json(consumer): Json<Consumer>) -> Answer {
    let registration = registration(&shared, consumer).await?;
    shared.store.groups.register_consumer(&registration).await.map_err(unavailable)?;
    Ok(Json(json!({ "registered": true })))
}

pub(super) async fn unregister(State(shared): State<Arc<Shared>>, Query(consumer): Query<Consumer>) -> Answer {
    let registration = registration(&shared, consumer).await?;
    let deleted = shared.store.groups.unregister_consumer(&registration).await.map_err(unavailable)?;
    Ok(Json(json!({ "deleted": deleted })))
}

/// Which offsets are set to the end of the log: those that fit all that is named.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Reset {
    consumer_group: Option<String>,
    topic_name: Option<String>,
    partition_id: Option<i32>,
    only_stuck_ahead: bool,
}

impl Default for Reset {
    fn default() -> Self {
        Self { consumer_group: None, topic_name: None, partition_id: None, only_stuck_ahead: true }
    }
}

impl Reset {
    fn concerns(&self, lag: &Lag) -> bool {
        self.topic_name.as_ref().is_none_or(|topic| *topic == lag.topic)
            && self.partition_id.is_none_or(|partition| partition == lag.partition.partition_id)
            && (!self.only_stuck_ahead || lag.ahead_by() > 0)
    }
}

/// Without a body it is the default, whatever the headers say.
pub(super) async fn reset_offsets(State(shared): State<Arc<Shared>>, body: Bytes) -> Answer {
    let reset = if body.is_empty() { Ok(Reset::default()) } else { serde_json::from_slice(&body) };
    let reset = reset.map_err(|error| refuse(StatusCode::BAD_REQUEST, &format!("invalid request body: {error}")))?;
    if let Some(topic) = &reset.topic_name {
        find(&shared, topic).await?;
    }
    let group = reset.consumer_group.as_deref();
    let lag = shared.store.groups.lag(group.as_ref().map(std::slice::from_ref)).await.map_err(unavailable)?;
    let mut resets = Vec::new();
    for lag in lag.iter().filter(|lag| reset.concerns(lag)) {
        let end = NewOffset { offset: lag.log_end, ..NewOffset::default() };
        let offsets = BTreeMap::from([(lag.partition, end)]);
        let commit = OffsetCommit { group: &lag.group, offsets: &offsets, slot: None };
        shared.store.groups.commit_offsets(&commit).await.map_err(unavailable)?;
        resets.push(json!({
            "consumerGroup": lag.group,
            "topicName": lag.topic,
            "partitionId": lag.partition.partition_id,
            "previousOffset": lag.committed.get(),
            "newOffset": lag.log_end.get(),
            "maxSeq": lag.log_end.get(),
        }));
    }
    Ok(Json(json!({ "transport": TRANSPORT, "partitionsUpdated": resets.len(), "resets": resets })))
}

async fn registration(shared: &Shared, consumer: Consumer) -> Result<Registration, Response> {
    let topic = find(shared, &consumer.topic_name).await?;
    Ok(Registration { group: consumer.consumer_group, topic_id: topic.id })
}

async fn find(shared: &Shared, topic: &str) -> Result<Arc<Topic>, Response> {
    let found = shared.store.catalog.topic(topic).await.map_err(unavailable)?;
    found.ok_or_else(|| refuse(StatusCode::NOT_FOUND, &format!("Topic not found: {topic}")))
}

fn unavailable(error: StoreError) -> Response {
    refuse(StatusCode::SERVICE_UNAVAILABLE, &error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lag_of_a_topic_as_datahub_adds_it_up() {
        let metrics = |lags: &[i64]| LagMetrics::of(lags.to_vec());
        assert_eq!(metrics(&[]), None);
        let expected = LagMetrics { max_lag: 10, median_lag: 2, total_lag: 15, avg_lag: 4 };
        assert_eq!(metrics(&[10, 1, 4, 0]), Some(expected));
        let stuck = metrics(&[STUCK_AHEAD_LAG; 5]).unwrap();
        assert_eq!((stuck.median_lag, stuck.total_lag), (STUCK_AHEAD_LAG, i64::MAX));
    }
}

//! WriteTxnMarkers, as `kafka-transactions abort` sends it for a transaction that hangs (KIP-664). Between brokers it ends what
//! the coordinator has decided; nobody but the producer can commit here, so that is INVALID_REQUEST.
//!
//! A transaction is aborted as a whole, in all of its partitions, and its producer is fenced.

use kafka_protocol::messages::{
    WriteTxnMarkersRequest, WriteTxnMarkersResponse,
    write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic},
    write_txn_markers_response::{
        WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
    },
};
use store::{PartitionKey, Producer, TopicRef};
use wire::ErrorCode;

use super::transaction_code::transaction_code;
use crate::{
    acl::{Operation, Resolved},
    api::RequestContext,
    error::ApiError,
    operations::transactions::authorize_abort,
};

pub(super) async fn handle(
    ctx: &RequestContext,
    _version: i16,
    request: &WriteTxnMarkersRequest,
) -> Result<WriteTxnMarkersResponse, ApiError> {
    authorize_abort(ctx.caller())?;
    let mut markers = Vec::with_capacity(request.markers.len());
    for marker in &request.markers {
        let topics = ctx
            .resolve(Operation::ClusterAction, marker.topics.iter().map(|topic| TopicRef::Name(&topic.name)))
            .await?;
        let code = abort(ctx, marker, &topics).await;
        let results = marker.topics.iter().zip(&topics);
        let results = results.map(|(asked, topic)| result(asked, |index| topic.partition(index).err().unwrap_or(code)));
        markers.push(answer(marker, results.collect()));
    }
    Ok(WriteTxnMarkersResponse::default().with_markers(markers))
}

pub(super) fn error_response(
    _version: i16,
    request: &WriteTxnMarkersRequest,
    code: ErrorCode,
) -> WriteTxnMarkersResponse {
    let markers = request.markers.iter().map(|marker| {
        let results = marker.topics.iter().map(|topic| result(topic, |_| code));
        answer(marker, results.collect())
    });
    WriteTxnMarkersResponse::default().with_markers(markers.collect())
}

async fn abort(ctx: &RequestContext, marker: &WritableTxnMarker, topics: &[Resolved]) -> ErrorCode {
    if marker.transaction_result {
        return ErrorCode::InvalidRequest;
    }
    let asked = marker.topics.iter().zip(topics);
    let partitions: Vec<PartitionKey> = asked
        .flat_map(|(asked, topic)| asked.partition_indexes.iter().flat_map(|index| topic.partition(*index)))
        .collect();
    let producer = Producer { id: marker.producer_id.0, epoch: marker.producer_epoch };
    match ctx.shared.store.abort_hanging(producer, &partitions).await {
        Ok(()) => ErrorCode::None,
        Err(error) => transaction_code(ctx, false, &error),
    }
}

fn answer(marker: &WritableTxnMarker, topics: Vec<WritableTxnMarkerTopicResult>) -> WritableTxnMarkerResult {
    WritableTxnMarkerResult::default().with_producer_id(marker.producer_id).with_topics(topics)
}

fn result(asked: &WritableTxnMarkerTopic, code: impl Fn(i32) -> ErrorCode) -> WritableTxnMarkerTopicResult {
    let partitions = asked.partition_indexes.iter().map(|index| {
        WritableTxnMarkerPartitionResult::default().with_partition_index(*index).with_error_code(code(*index).code())
    });
    WritableTxnMarkerTopicResult::default().with_name(asked.name.clone()).with_partitions(partitions.collect())
}

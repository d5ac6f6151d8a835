//! Requests for partition 0 of a topic. Each function returns the error code.

use std::net::SocketAddr;

use bytes::Bytes;
use kafka_protocol::{
    messages::{
        EndTxnRequest, FetchRequest, InitProducerIdRequest, OffsetCommitRequest, ProduceRequest,
        fetch_request::{FetchPartition, FetchTopic},
        offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic},
        produce_request::{PartitionProduceData, TopicProduceData},
    },
    protocol::StrBytes,
};
use testkit::Client;
use wire::batch::{BatchBuilder, ProducerFields, TimestampType};

/// Returned when the gateway closes the connection.
pub const CLOSED: i16 = i16::MIN;

pub fn text<T: From<StrBytes>>(text: &str) -> T {
    StrBytes::from_string(text.to_owned()).into()
}

pub fn batch(records: i64, value_bytes: usize, producer: &ProducerFields) -> Bytes {
    let (mut batch, value) = (BatchBuilder::new(0, -1, TimestampType::CreateTime), vec![b'x'; value_bytes]);
    for offset in 0..records {
        batch.push(offset, 0, None, Some(&value), [].into_iter()).unwrap();
    }
    batch.finish_as(producer).unwrap()
}

pub fn plain(records: i64, value_bytes: usize) -> Bytes {
    batch(records, value_bytes, &ProducerFields::default())
}

/// A transactional batch uses the topic name as its transactional id.
pub async fn produce(gateway: SocketAddr, topic: &str, batch: Bytes) -> i16 {
    let partition = PartitionProduceData::default().with_records(Some(batch));
    let data = TopicProduceData::default().with_name(text(topic)).with_partition_data(vec![partition]);
    let request = ProduceRequest::default().with_acks(-1).with_transactional_id(Some(text(topic)));
    let response = Client::connect(gateway).await.try_call(12, request.with_topic_data(vec![data])).await;
    response.map_or(CLOSED, |response| response.responses[0].partition_responses[0].error_code)
}

pub async fn fetch(gateway: SocketAddr, topic: &str) -> i16 {
    let partition = FetchPartition::default().with_partition_max_bytes(1_000);
    let topic = FetchTopic::default().with_topic(text(topic)).with_partitions(vec![partition]);
    let response = Client::connect(gateway).await.call(11, FetchRequest::default().with_topics(vec![topic])).await;
    response.responses[0].partitions[0].error_code
}

pub async fn commit(gateway: SocketAddr, group: String, topic: &str, offset: i64) -> i16 {
    let partition = OffsetCommitRequestPartition::default().with_committed_offset(offset);
    let topic = OffsetCommitRequestTopic::default().with_name(text(topic)).with_partitions(vec![partition]);
    let request = OffsetCommitRequest::default().with_group_id(text(&group)).with_topics(vec![topic]);
    Client::connect(gateway).await.call(8, request).await.topics[0].partitions[0].error_code
}

pub async fn init_transactions(gateway: SocketAddr, id: &str) -> ProducerFields {
    let request = InitProducerIdRequest::default().with_transactional_id(Some(text(id)));
    let response = Client::connect(gateway).await.call(4, request.with_transaction_timeout_ms(300_000)).await;
    assert_eq!(response.error_code, 0);
    let (producer_id, producer_epoch) = (response.producer_id.0, response.producer_epoch);
    ProducerFields { producer_id, producer_epoch, base_sequence: 0, transactional: true, ..Default::default() }
}

pub async fn commit_transaction(gateway: SocketAddr, id: &str, producer: ProducerFields) -> i16 {
    let request = EndTxnRequest::default().with_transactional_id(text(id)).with_committed(true);
    let request = request.with_producer_id(producer.producer_id.into()).with_producer_epoch(producer.producer_epoch);
    Client::connect(gateway).await.try_call(3, request).await.map_or(CLOSED, |response| response.error_code)
}

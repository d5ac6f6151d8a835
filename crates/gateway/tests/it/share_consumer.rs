//! A share consumer for tests, which sends single requests and checks each response against the protocol.

use std::{collections::BTreeMap, net::SocketAddr};

use kafka_protocol::messages::CreateTopicsRequest;
use testkit::{Client, LONG_WAIT_MS, TestGateway, wait_for_sql};
use uuid::Uuid;
use wire::{
    ErrorCode,
    batch::{BatchBuilder, BatchView, Compression, ProducerFields, Records, TimestampType},
    messages::{
        ShareAcknowledgeRequest, ShareAcknowledgeResponse, ShareFetchRequest, ShareFetchResponse,
        share_acknowledge_request::{self, AcknowledgePartition, AcknowledgeTopic},
        share_fetch_request::{AcknowledgementBatch, FetchPartition, FetchTopic},
        share_fetch_response::PartitionData,
    },
};

use crate::{
    alter_configs,
    group_requests::{group, text},
    roles::run,
    samples::{self, creatable},
    share_groups,
};

pub(crate) const GROUP: &str = "workers";
pub(crate) const TOPIC: &str = "jobs";
pub(crate) const FORMATS: [&str; 2] = ["rows", "batches"];

pub(crate) const GAP: i8 = 0;
pub(crate) const ACCEPT: i8 = 1;
pub(crate) const RELEASE: i8 = 2;
pub(crate) const REJECT: i8 = 3;
pub(crate) const RENEW: i8 = 4;

/// First offset, last offset and types, in partition 0.
pub(crate) type Acks<'a> = &'a [(i64, i64, &'a [i8])];

/// A gateway with the topic [`TOPIC`], which [`GROUP`] reads from its earliest record.
pub(crate) struct Fixture {
    pub(crate) gateway: TestGateway,
    pub(crate) admin: Client,
    pub(crate) topic_id: Uuid,
}

impl Fixture {
    pub(crate) async fn new(format: &str) -> Self {
        Self::on(TestGateway::start().await, format).await
    }

    pub(crate) async fn on(gateway: TestGateway, format: &str) -> Self {
        let mut fixture = Self { admin: gateway.client().await, gateway, topic_id: Uuid::nil() };
        fixture.topic_id = fixture.create_topic(TOPIC, 1).await;
        fixture.configure_topic(TOPIC, "pgqueue.storage.format", format).await;
        fixture.configure_group("share.auto.offset.reset", "earliest").await;
        // Only a group with members can start in a topic. Like Kafka, ShareFetch does not check who they are.
        assert_eq!(fixture.admin.call(1, share_groups::join(GROUP, "member", TOPIC)).await.error_code, 0);
        fixture
    }

    pub(crate) async fn create_topic(&mut self, name: &str, partitions: i32) -> Uuid {
        let request = CreateTopicsRequest::default().with_topics(vec![creatable(name, partitions)]);
        let created = self.admin.call(7, request).await.topics.remove(0);
        assert_eq!(created.error_code, 0);
        created.topic_id
    }

    pub(crate) async fn configure_topic(&mut self, topic: &str, name: &str, value: &str) {
        alter_configs::set(&mut self.admin, 2, topic, name, value).await;
    }

    pub(crate) async fn configure_group(&mut self, name: &str, value: &str) {
        alter_configs::set(&mut self.admin, 32, GROUP, name, value).await;
    }

    /// Appends one batch to [`TOPIC`], whose values are the expected offsets.
    pub(crate) async fn produce(&mut self, offsets: std::ops::Range<i64>) {
        self.produce_to(TOPIC, 0, offsets, &ProducerFields::default()).await;
    }

    pub(crate) async fn produce_compressed(&mut self, offsets: std::ops::Range<i64>) {
        let fields = ProducerFields { compression: Compression::Lz4, ..ProducerFields::default() };
        self.produce_to(TOPIC, 0, offsets, &fields).await;
    }

    pub(crate) async fn produce_to(
        &mut self,
        topic: &str,
        partition: i32,
        offsets: std::ops::Range<i64>,
        fields: &ProducerFields,
    ) {
        let mut batch = BatchBuilder::new(0, -1, TimestampType::CreateTime);
        for (delta, offset) in (0..).zip(offsets.clone()) {
            let value = offset.to_string();
            batch.push(delta, 1_700_000_000_000, Some(b"key"), Some(value.as_bytes()), std::iter::empty()).unwrap();
        }
        let mut request = samples::produce(topic, -1, batch.finish_as(fields).unwrap());
        request.topic_data[0].partition_data[0].index = partition;
        if fields.transactional {
            request.transactional_id = Some(text("producer").into());
        }
        let produced = self.admin.call(12, request).await.responses.remove(0).partition_responses.remove(0);
        assert_eq!((produced.error_code, produced.base_offset), (0, offsets.start));
    }

    pub(crate) async fn sql(&self, sql: &str) {
        run(&mut self.gateway.database().connection().await, sql).await;
    }

    /// Repeats a query for one boolean until it returns true.
    pub(crate) async fn until(&self, condition: &'static str) {
        wait_for_sql(&mut self.gateway.database().connection().await, &format!("({condition})")).await;
    }

    pub(crate) async fn consumer(&self, member_id: &'static str) -> Consumer {
        self.consumer_at(self.gateway.address(), member_id).await
    }

    pub(crate) async fn consumer_at(&self, address: SocketAddr, member_id: &'static str) -> Consumer {
        Consumer { client: Client::connect(address).await, member_id, epoch: 0, topic_id: self.topic_id }
    }
}

pub(crate) struct Consumer {
    pub(crate) client: Client,
    pub(crate) member_id: &'static str,
    /// Of the next request.
    pub(crate) epoch: i32,
    pub(crate) topic_id: Uuid,
}

impl Consumer {
    /// A request in the next epoch.
    pub(crate) fn fetch_request(&mut self, max_records: i32, acks: Acks<'_>) -> ShareFetchRequest {
        let batches = acks.iter().map(|(first, last, types)| {
            let batch = AcknowledgementBatch::default().with_first_offset(*first).with_last_offset(*last);
            batch.with_acknowledge_types(types.to_vec())
        });
        let mut request = open_request(GROUP, self.member_id, self.topic_id).with_max_records(max_records);
        request.topics[0].partitions[0].acknowledgement_batches = batches.collect();
        request.with_share_session_epoch(self.next_epoch())
    }

    pub(crate) fn acknowledge_request(&mut self, acks: Acks<'_>) -> ShareAcknowledgeRequest {
        let batches = acks.iter().map(|(first, last, types)| {
            let batch = share_acknowledge_request::AcknowledgementBatch::default().with_first_offset(*first);
            batch.with_last_offset(*last).with_acknowledge_types(types.to_vec())
        });
        let partition = AcknowledgePartition::default().with_acknowledgement_batches(batches.collect());
        ShareAcknowledgeRequest::default()
            .with_group_id(Some(group(GROUP)))
            .with_member_id(Some(text(self.member_id)))
            .with_share_session_epoch(self.next_epoch())
            .with_is_renew_ack(acks.iter().any(|(_, _, types)| types.contains(&RENEW)))
            .with_topics(vec![
                AcknowledgeTopic::default().with_topic_id(self.topic_id).with_partitions(vec![partition]),
            ])
    }

    fn next_epoch(&mut self) -> i32 {
        self.epoch += 1;
        self.epoch - 1
    }

    /// The offsets and delivery counts of the records that are available now, in record-limit mode.
    pub(crate) async fn fetch(&mut self, max_records: i32) -> Vec<(i64, i16)> {
        self.fetch_with(max_records, &[], |_| {}).await
    }

    /// The same, but waits for at least one record.
    pub(crate) async fn wait(&mut self, max_records: i32) -> Vec<(i64, i16)> {
        self.fetch_with(max_records, &[], |request| request.max_wait_ms = LONG_WAIT_MS).await
    }

    pub(crate) async fn fetch_with(
        &mut self,
        max_records: i32,
        acks: Acks<'_>,
        change: impl FnOnce(&mut ShareFetchRequest),
    ) -> Vec<(i64, i16)> {
        let mut request = self.fetch_request(max_records, acks).with_share_acquire_mode(1);
        change(&mut request);
        delivered(&self.client.call(2, request).await)
    }

    pub(crate) async fn acknowledge(&mut self, acks: Acks<'_>) -> ErrorCode {
        let request = self.acknowledge_request(acks);
        acknowledge_error(&self.client.call(2, request).await)
    }
}

/// Opens a session on partition 0 without waiting.
pub(crate) fn open_request(group_id: &str, member_id: &str, topic_id: Uuid) -> ShareFetchRequest {
    ShareFetchRequest::default()
        .with_group_id(Some(group(group_id)))
        .with_member_id(Some(text(member_id)))
        .with_min_bytes(1)
        .with_max_records(500)
        .with_batch_size(500)
        .with_topics(vec![fetch_topic(topic_id, &[0])])
}

pub(crate) fn fetch_topic(topic_id: Uuid, partitions: &[i32]) -> FetchTopic {
    let partitions = partitions.iter().map(|index| FetchPartition::default().with_partition_index(*index));
    FetchTopic::default().with_topic_id(topic_id).with_partitions(partitions.collect())
}

pub(crate) fn partitions(response: &ShareFetchResponse) -> Vec<&PartitionData> {
    response.responses.iter().flat_map(|topic| &topic.partitions).collect()
}

/// The error of the response, or else of its first partition.
pub(crate) fn fetch_error(response: &ShareFetchResponse) -> ErrorCode {
    let partition = partitions(response).first().map_or(0, |partition| partition.error_code);
    ErrorCode::from_code(if response.error_code == 0 { partition } else { response.error_code }).unwrap()
}

/// The same for ShareAcknowledge.
pub(crate) fn acknowledge_error(response: &ShareAcknowledgeResponse) -> ErrorCode {
    let partition = response.responses.first().map_or(0, |topic| topic.partitions[0].error_code);
    ErrorCode::from_code(if response.error_code == 0 { partition } else { response.error_code }).unwrap()
}

/// The offsets and delivery counts of the acquired records that a successful response contains.
pub(crate) fn delivered(response: &ShareFetchResponse) -> Vec<(i64, i16)> {
    assert_eq!(response.error_code, 0, "{response:?}");
    let mut found = Vec::new();
    for partition in partitions(response) {
        assert_eq!((partition.error_code, partition.acknowledge_error_code), (0, 0), "{partition:?}");
        let runs = &partition.acquired_records;
        assert!(runs.is_sorted_by(|a, b| a.last_offset < b.first_offset), "{runs:?}");
        let counts: BTreeMap<i64, i16> = runs
            .iter()
            .flat_map(|run| (run.first_offset..=run.last_offset).map(|offset| (offset, run.delivery_count)))
            .collect();
        found
            .extend(offsets(&partition.records).into_iter().filter_map(|offset| Some((offset, *counts.get(&offset)?))));
    }
    found
}

/// Checks that the offsets ascend, and that each value is its record's offset.
pub(crate) fn offsets(mut batches: &[u8]) -> Vec<i64> {
    let mut found = Vec::new();
    while !batches.is_empty() {
        let (batch, rest) = BatchView::parse(batches).unwrap();
        assert!(batch.crc_is_valid());
        for record in Records::new(&batch.decompress(usize::MAX).unwrap()).map(Result::unwrap) {
            let offset = batch.header().base_offset + i64::from(record.offset_delta);
            assert_eq!(record.value, Some(offset.to_string().as_bytes()));
            found.push(offset);
        }
        batches = rest;
    }
    assert!(found.is_sorted_by(|a, b| a < b), "{found:?}");
    found
}

/// The expected result of a fetch.
pub(crate) fn deliveries(offsets: impl IntoIterator<Item = i64>, count: i16) -> Vec<(i64, i16)> {
    offsets.into_iter().map(|offset| (offset, count)).collect()
}

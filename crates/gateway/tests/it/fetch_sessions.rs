//! Fetch sessions (KIP-227): what an incremental Fetch tells, and what ends a session.

use std::time::{Duration, Instant};

use kafka_protocol::messages::{
    FetchRequest, FetchResponse,
    fetch_request::{FetchPartition, FetchTopic, ForgottenTopic},
};
use testkit::{Client, LONG_WAIT_MS, TestGateway};
use uuid::Uuid;

use crate::{
    samples::{batch, fetch, metadata, produce},
    two_gateways::create,
};

const VERSION: i16 = 18;

/// A reader with its session, which names topics by id.
struct Reader {
    client: Client,
    id: Uuid,
    session_id: i32,
    epoch: i32,
}

/// Partition and offset.
type Wanted = (i32, i64);
/// Partition, error, end of the log and bytes of records.
type Told = (i32, i16, i64, usize);

const NOTHING: [Told; 0] = [];

impl Reader {
    /// Reads these partitions of the topic, and has a session from then on.
    async fn start(gateway: &TestGateway, topic: &str, wanted: &[Wanted]) -> Self {
        let mut client = gateway.client().await;
        let id = client.call(12, metadata(topic)).await.topics[0].topic_id;
        let mut reader = Self { client, id, session_id: 0, epoch: 0 };
        let told = reader.ask(wanted, &[], 0).await;
        assert_eq!(told.len(), wanted.len(), "all are told at first: {told:?}");
        assert!(reader.session_id > 0);
        reader
    }

    fn request(&self, wanted: &[Wanted], forgotten: &[i32], max_wait_ms: i32) -> FetchRequest {
        let partition = |(index, offset): &Wanted| {
            FetchPartition::default()
                .with_partition(*index)
                .with_current_leader_epoch(-1)
                .with_fetch_offset(*offset)
                .with_partition_max_bytes(1 << 20)
        };
        let topic =
            FetchTopic::default().with_topic_id(self.id).with_partitions(wanted.iter().map(partition).collect());
        let forgotten = ForgottenTopic::default().with_topic_id(self.id).with_partitions(forgotten.to_vec());
        fetch("", 0, max_wait_ms)
            .with_session_id(self.session_id)
            .with_session_epoch(self.epoch)
            .with_topics(vec![topic])
            .with_forgotten_topics_data(vec![forgotten])
    }

    /// The next request of the session, and what it is told.
    async fn ask(&mut self, wanted: &[Wanted], forgotten: &[i32], max_wait_ms: i32) -> Vec<Told> {
        let request = self.request(wanted, forgotten, max_wait_ms);
        let response = self.client.call(VERSION, request).await;
        assert_eq!(response.error_code, 0, "{response:?}");
        (self.session_id, self.epoch) = (response.session_id, self.epoch + 1);
        told(&response)
    }

    async fn refusal(&mut self, version: i16, request: FetchRequest) -> i16 {
        let response = self.client.call(version, request).await;
        assert!(response.responses.is_empty() && response.session_id == 0, "{response:?}");
        response.error_code
    }
}

fn told(response: &FetchResponse) -> Vec<Told> {
    let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    let told = partitions.map(|partition| {
        let bytes = partition.records.as_ref().unwrap().len();
        (partition.partition_index, partition.error_code, partition.high_watermark, bytes)
    });
    told.collect()
}

async fn append(gateway: &TestGateway, topic: &str, partition: i32) {
    let mut request = produce(topic, -1, batch(b"value"));
    request.topic_data[0].partition_data[0].index = partition;
    let response = gateway.client().await.call(9, request).await;
    assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_incremental_fetch_tells_what_has_changed() {
    let gateway = TestGateway::start().await;
    create(&mut gateway.client().await, "t", 3).await;
    let mut reader = Reader::start(&gateway, "t", &[(0, 0), (1, 0), (2, 0)]).await;
    let start = Instant::now();
    assert_eq!(reader.ask(&[], &[], 100).await, NOTHING);
    assert!(start.elapsed() >= Duration::from_millis(100), "it has waited");

    append(&gateway, "t", 1).await;
    let found = reader.ask(&[], &[], LONG_WAIT_MS).await;
    let [(1, 0, 1, bytes)] = found[..] else { panic!("{found:?}") };
    assert!(bytes > 0);
    // Who does not say that it is further is told the same again.
    assert_eq!(reader.ask(&[], &[], LONG_WAIT_MS).await, found);
    assert_eq!(reader.ask(&[(1, 1)], &[], 0).await, NOTHING);

    // A record that comes between two requests is there for the second.
    append(&gateway, "t", 2).await;
    assert_eq!(reader.ask(&[], &[], LONG_WAIT_MS).await, [(2, 0, 1, bytes)]);
    // Back to the start.
    assert_eq!(reader.ask(&[(2, 1), (1, 0)], &[], LONG_WAIT_MS).await, found);
}

#[tokio::test(flavor = "multi_thread")]
async fn forgotten_partitions_are_not_read_and_new_ones_are_told() {
    let gateway = TestGateway::start().await;
    create(&mut gateway.client().await, "t", 3).await;
    let mut reader = Reader::start(&gateway, "t", &[(0, 0), (1, 0)]).await;
    assert_eq!(reader.ask(&[], &[1, 2], 0).await, NOTHING, "2 was never there");
    append(&gateway, "t", 1).await;
    assert_eq!(reader.ask(&[(2, 0)], &[], 0).await, [(2, 0, 0, 0)]);
    let [(1, 0, 1, 1..)] = reader.ask(&[(1, 0)], &[0], 0).await[..] else { panic!("1 is read again") };
    // Without a partition there is no session.
    assert_eq!(reader.ask(&[], &[1, 2], LONG_WAIT_MS).await, NOTHING);
    assert_eq!(reader.session_id, 0);
}

/// What is read goes behind the others, so that a full partition does not keep them from being read.
#[tokio::test(flavor = "multi_thread")]
async fn partitions_take_turns() {
    let gateway = TestGateway::start().await;
    create(&mut gateway.client().await, "t", 3).await;
    for partition in 0..3 {
        append(&gateway, "t", partition).await;
    }
    let mut reader = Reader::start(&gateway, "t", &[(0, 0), (1, 0), (2, 0)]).await;
    let mut read = Vec::new();
    for _ in 0..6 {
        let request = reader.request(&[], &[], 0).with_max_bytes(1);
        reader.epoch += 1;
        let response = reader.client.call(VERSION, request).await;
        let found = told(&response).into_iter().filter(|(_, _, _, bytes)| *bytes > 0);
        read.extend(found.map(|(partition, ..)| partition));
    }
    assert_eq!(read, [0, 1, 2, 0, 1, 2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_that_do_not_fit_their_session() {
    let gateway = TestGateway::start().await;
    create(&mut gateway.client().await, "t", 1).await;
    let mut reader = Reader::start(&gateway, "t", &[(0, 0)]).await;
    let next = reader.request(&[], &[], 0);
    for epoch in [2, i32::MAX, -2] {
        assert_eq!(reader.refusal(VERSION, next.clone().with_session_epoch(epoch)).await, 71, "{epoch}");
    }
    let unknown = next.clone().with_session_id(reader.session_id ^ 1);
    assert_eq!(reader.refusal(VERSION, unknown).await, 70);
    let mut by_name = next.clone().with_topics(vec![]).with_forgotten_topics_data(vec![]);
    assert_eq!(reader.refusal(12, by_name.clone()).await, 106);
    // None of them has done any harm.
    assert_eq!(reader.ask(&[], &[], 0).await, NOTHING);
    assert_eq!(reader.refusal(VERSION, next).await, 71, "a repeat");

    // The end of a session, and a new one in its place.
    let end = reader.request(&[(0, 0)], &[], 0).with_session_epoch(-1);
    assert_eq!(reader.client.call(VERSION, end).await.session_id, 0);
    let gone = reader.request(&[], &[], 0);
    assert_eq!(reader.refusal(VERSION, gone).await, 70);
    let named = fetch("t", 0, 0).with_session_epoch(0);
    by_name.session_id = reader.client.call(7, named.clone()).await.session_id;
    assert_eq!(reader.client.call(12, by_name.clone()).await.error_code, 0);
    assert_eq!(reader.refusal(13, by_name.clone().with_session_epoch(2)).await, 106);
    reader.client.call(12, named.with_session_id(by_name.session_id)).await;
    assert_eq!(reader.refusal(12, by_name.with_session_epoch(2)).await, 70);
}

#[tokio::test(flavor = "multi_thread")]
async fn without_slots_there_are_no_sessions() {
    let change = |config: &mut gateway::config::Config| {
        config.server.limits.max_incremental_fetch_session_cache_slots = 0;
    };
    let gateway = TestGateway::start_with(change).await;
    let mut client = gateway.client().await;
    create(&mut client, "t", 1).await;
    let response = client.call(12, fetch("t", 0, 0).with_session_epoch(0)).await;
    assert_eq!((response.error_code, response.session_id, told(&response).len()), (0, 0, 1));
}

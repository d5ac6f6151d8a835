//! Two gateways on one database (storage.md D11, D12): who leads, in which epoch, and what readers
//! and writers notice when one comes, leaves or dies.

use std::{
    net::SocketAddr,
    time::{Duration, Instant},
};

use gateway::{Gateway, Handle, config::Config};
use kafka_protocol::messages::{
    CreateTopicsRequest, DeleteTopicsRequest, FetchResponse, ListOffsetsRequest, OffsetForLeaderEpochRequest,
    list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
    offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic},
};
use testkit::{
    Client, LONG_WAIT, LONG_WAIT_MS, TestDatabase, TestGateway, Wait, extend_timeouts, free_port, wait_for_sql,
};
use tokio::runtime::Runtime;
use wire::batch::{BatchView, Records};

use crate::{
    metrics,
    samples::{batch, creatable, fetch, metadata, produce, topic_name},
};

/// A gateway that can be killed: all its tasks and sockets end at once, and nothing is given back.
pub(crate) struct Second {
    runtime: Runtime,
    handle: Handle,
}

impl Second {
    /// Node 2 beside `first`. Port 0 takes a free one.
    pub(crate) async fn start(first: &TestGateway, listen: SocketAddr, change: impl FnOnce(&mut Config)) -> Self {
        let mut config = Config::defaults();
        config.store.postgres.database_url = Some(first.database().url().to_owned());
        config.server.listen = listen.into();
        config.server.http_listen = ([127, 0, 0, 1], 0).into();
        config.server.node_id = 2;
        extend_timeouts(&mut config);
        change(&mut config);
        let wait = Wait::start();
        loop {
            let runtime = Runtime::new().unwrap();
            match runtime.spawn(Gateway::start(config.clone())).await.unwrap() {
                Ok(handle) => return Self { runtime, handle },
                // The port of the killed one may be free a moment later.
                Err(error) => {
                    runtime.shutdown_background();
                    wait.pause(error).await;
                }
            }
        }
    }

    pub(crate) fn address(&self) -> SocketAddr {
        self.handle.kafka_addr()
    }

    pub(crate) fn http_address(&self) -> SocketAddr {
        self.handle.http_addr()
    }

    pub(crate) fn registry(&self) -> testkit::RegistryClient {
        testkit::RegistryClient::new(&self.handle.schema_registry_url().unwrap())
    }

    pub(crate) fn kill(self) {
        self.runtime.shutdown_background();
    }

    pub(crate) async fn stop(self) {
        let Self { runtime, handle } = self;
        assert!(runtime.spawn(handle.shutdown()).await.unwrap());
        runtime.shutdown_background();
    }
}

pub(crate) fn any_port() -> SocketAddr {
    ([127, 0, 0, 1], 0).into()
}

/// An address that no other socket takes while its gateway is stopped.
pub(crate) fn reserved_address() -> SocketAddr {
    ([127, 0, 0, 1], free_port()).into()
}

pub(crate) async fn create(client: &mut Client, topic: &str, partitions: i32) {
    let request = CreateTopicsRequest::default().with_topics(vec![creatable(topic, partitions)]);
    assert_eq!(client.call(7, request).await.topics[0].error_code, 0);
}

/// What one gateway says of a topic: the brokers, the epoch, the leader of each partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Told {
    brokers: Vec<i32>,
    pub(crate) epoch: i32,
    pub(crate) leaders: Vec<i32>,
}

async fn told(client: &mut Client, topic: &str) -> Told {
    let answer = client.call(12, metadata(topic)).await;
    assert_eq!(answer.topics[0].error_code, 0, "{answer:?}");
    let partitions = &answer.topics[0].partitions;
    let mut epochs: Vec<i32> = partitions.iter().map(|partition| partition.leader_epoch).collect();
    epochs.dedup();
    assert_eq!(epochs.len(), 1, "{answer:?}");
    let told = Told {
        brokers: answer.brokers.iter().map(|broker| broker.node_id.0).collect(),
        epoch: epochs[0],
        leaders: partitions.iter().map(|partition| partition.leader_id.0).collect(),
    };
    assert!(told.leaders.iter().all(|leader| told.brokers.contains(leader)), "{told:?}");
    told
}

/// Waits until a gateway tells of these brokers.
pub(crate) async fn tells_of(client: &mut Client, topic: &str, brokers: &[i32]) -> Told {
    let wait = Wait::start();
    loop {
        let told = told(client, topic).await;
        if told.brokers == brokers {
            return told;
        }
        wait.pause(format!("{told:?}, not {brokers:?}")).await;
    }
}

/// Sessions that listen for hints in this database.
async fn sessions_that_listen(database: &TestDatabase, expected: i64) {
    let sessions =
        "pg_stat_activity WHERE datname = current_database() AND application_name = 'pgqueue-gateway listening'";
    wait_for_sql(&mut database.connection().await, &format!("count(*) = {expected} FROM {sessions}")).await;
}

/// Offset and value of each record of partition 0.
fn records(answer: &FetchResponse) -> Vec<(i64, String)> {
    let partition = &answer.responses[0].partitions[0];
    assert_eq!(partition.error_code, 0, "{partition:?}");
    let mut found = Vec::new();
    let mut rest = partition.records.as_deref().unwrap();
    while !rest.is_empty() {
        let (batch, after) = BatchView::parse(rest).unwrap();
        for record in Records::new(batch.payload()) {
            let record = record.unwrap();
            let value = String::from_utf8(record.value.unwrap().to_vec()).unwrap();
            found.push((batch.header().base_offset + i64::from(record.offset_delta), value));
        }
        rest = after;
    }
    found
}

/// Pipelines 20 batches of one record; where each one is.
async fn write(client: &mut Client, name: &str) -> Vec<(i64, String)> {
    let (mut sent, mut written) = (Vec::new(), Vec::new());
    for number in 0..20 {
        let value = format!("{name} {number}");
        sent.push((client.send(9, produce("t", -1, batch(value.as_bytes()))).await, value));
    }
    for (sent, value) in sent {
        let answer = client.receive(sent).await;
        let partition = &answer.responses[0].partition_responses[0];
        assert_eq!(partition.error_code, 0, "{answer:?}");
        written.push((partition.base_offset, value));
    }
    written
}

#[tokio::test(flavor = "multi_thread")]
async fn records_go_in_and_out_through_either_in_one_order() {
    let first = TestGateway::start().await;
    let mut one = first.client().await;
    create(&mut one, "t", 1).await;
    let second = Second::start(&first, any_port(), |_| {}).await;
    let mut two = Client::connect(second.address()).await;
    let mut expected = Vec::new();
    for _ in 0..10 {
        let (by_one, by_two) = tokio::join!(write(&mut one, "one"), write(&mut two, "two"));
        for written in [by_one, by_two] {
            assert!(written.is_sorted_by_key(|(offset, _)| *offset));
            expected.extend(written);
        }
    }
    expected.sort();
    assert!(expected.iter().map(|(offset, _)| *offset).eq(0..400), "gapless");
    for client in [&mut one, &mut two] {
        let mut read = Vec::new();
        while read.len() < expected.len() {
            let found = records(&client.call(11, fetch("t", read.len() as i64, LONG_WAIT_MS)).await);
            assert!(!found.is_empty(), "nothing after {}", read.len());
            read.extend(found);
        }
        assert_eq!(read, expected);
    }
    second.stop().await;
}

async fn fetch_with_epoch(client: &mut Client, epoch: i32) -> i16 {
    let mut request = fetch("t", 0, 0);
    request.topics[0].partitions[0].current_leader_epoch = epoch;
    client.call(11, request).await.responses[0].partitions[0].error_code
}

async fn list_with_epoch(client: &mut Client, epoch: i32) -> (i16, i32) {
    let partition = ListOffsetsPartition::default().with_current_leader_epoch(epoch).with_timestamp(-1);
    let topic = ListOffsetsTopic::default().with_name(topic_name("t")).with_partitions(vec![partition]);
    let answer = client.call(8, ListOffsetsRequest::default().with_topics(vec![topic])).await;
    let partition = &answer.topics[0].partitions[0];
    (partition.error_code, partition.leader_epoch)
}

async fn end_of_epoch(client: &mut Client, present: i32, epoch: i32) -> (i16, i32, i64) {
    let partition = OffsetForLeaderPartition::default().with_current_leader_epoch(present).with_leader_epoch(epoch);
    let topic = OffsetForLeaderTopic::default().with_topic(topic_name("t")).with_partitions(vec![partition]);
    let answer = client.call(4, OffsetForLeaderEpochRequest::default().with_topics(vec![topic])).await;
    let end = &answer.topics[0].partitions[0];
    (end.error_code, end.leader_epoch, end.end_offset)
}

/// No heartbeat comes in this test: what a gateway learns, it learns from clients and hints.
#[tokio::test(flavor = "multi_thread")]
async fn gateways_agree_on_leaders_and_epoch_without_waiting_for_a_heartbeat() {
    let rarely = |config: &mut Config| config.server.groups.coordinator_lease_ms = 600_000;
    let first = TestGateway::start_with(rarely).await;
    let mut one = first.client().await;
    create(&mut one, "t", 128).await;
    write(&mut one, "one").await;
    let alone = told(&mut one, "t").await;
    assert_eq!(alone, Told { brokers: vec![1], epoch: 0, leaders: vec![1; 128] });
    sessions_that_listen(first.database(), 0).await;

    // Its start waits for the first to look who is there: here it seems to, and has not seen it.
    let mut sql = first.database().connection().await;
    let looks = async {
        loop {
            sqlx::query("UPDATE queue.metadata_queue_kafka_node SET heartbeat_at = clock_timestamp()")
                .execute(&mut sql)
                .await
                .unwrap();
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    let second = tokio::select! {
        second = Second::start(&first, any_port(), rarely) => second,
        () = looks => unreachable!(),
    };
    let mut two = Client::connect(second.address()).await;
    let both = told(&mut two, "t").await;
    assert_eq!((&both.brokers, both.epoch), (&vec![1, 2], 1));
    assert!((32..96).contains(&both.leaders.iter().filter(|leader| **leader == 1).count()), "{both:?}");
    assert_eq!(told(&mut one, "t").await, alone, "the first does not know yet");
    assert_eq!(end_of_epoch(&mut one, -1, 1).await, (0, 1, 20), "a client tells it of the new epoch");
    assert_eq!(told(&mut one, "t").await, both);

    for client in [&mut one, &mut two] {
        for (epoch, code) in [(-1, 0), (0, 74), (1, 0), (2, 75)] {
            assert_eq!(fetch_with_epoch(client, epoch).await, code, "epoch {epoch}");
            let listed = if code == 0 { (0, 1) } else { (code, -1) };
            assert_eq!(list_with_epoch(client, epoch).await, listed, "epoch {epoch}");
        }
        assert_eq!(end_of_epoch(client, 1, 0).await, (0, 0, 20));
        assert_eq!(end_of_epoch(client, 0, 0).await, (74, -1, -1));
        assert_eq!(end_of_epoch(client, 1, 2).await, (0, -1, -1));
    }

    sessions_that_listen(first.database(), 2).await;
    second.stop().await;
    let left = tells_of(&mut one, "t", &[1]).await;
    assert_eq!(left, Told { epoch: 2, ..alone });
    sessions_that_listen(first.database(), 0).await;
}

/// librdkafka gives a broker up that one gateway lists and the other does not, and what it has asked
/// there is not asked again for five minutes.
#[tokio::test(flavor = "multi_thread")]
async fn a_gateway_that_starts_is_in_the_metadata_of_all_before_it_serves() {
    let first = TestGateway::start().await;
    let mut one = first.client().await;
    create(&mut one, "t", 1).await;
    for _ in 0..3 {
        let second = Second::start(&first, any_port(), |_| {}).await;
        assert_eq!(told(&mut one, "t").await.brokers, [1, 2]);
        second.stop().await;
        tells_of(&mut one, "t", &[1]).await;
    }
}

/// As in Kafka's controlled shutdown: nobody finds a closed port who did not know of another broker.
#[tokio::test(flavor = "multi_thread")]
async fn a_gateway_that_leaves_sends_its_clients_to_the_others_before_it_closes() {
    let first = TestGateway::start().await;
    let mut one = first.client().await;
    create(&mut one, "t", 4).await;
    let second = Second::start(&first, any_port(), |_| {}).await;
    let mut two = Client::connect(second.address()).await;
    let stopping = tokio::spawn(second.stop());
    let wait = Wait::start();
    loop {
        let answer = two.call(9, produce("t", -1, batch(b"x"))).await;
        match answer.responses[0].partition_responses[0].error_code {
            0 => wait.check("it goes on as if nothing were"),
            code => break assert_eq!(code, 6, "NOT_LEADER_OR_FOLLOWER"),
        }
    }
    let left = tells_of(&mut two, "t", &[1]).await;
    assert_eq!(left.leaders, [1; 4]);
    assert_eq!(two.call(11, fetch("t", 0, 0)).await.responses[0].partitions[0].error_code, 6);
    assert_eq!(tells_of(&mut one, "t", &[1]).await, left);
    stopping.await.unwrap();
}

/// Killed and started again within its lease, it is a broker all the time: the new process takes the
/// place of the old one when that ends, before the others miss it.
#[tokio::test(flavor = "multi_thread")]
async fn a_gateway_that_was_killed_and_is_back_at_once_stays_in_the_metadata() {
    let short = |config: &mut Config| config.server.groups.coordinator_lease_ms = 8_000;
    let first = TestGateway::start_with(short).await;
    let mut one = first.client().await;
    create(&mut one, "t", 1).await;
    let address = reserved_address();
    let mut second = Second::start(&first, address, short).await;
    let mut sql = first.database().connection().await;
    let instance = "SELECT instance::text FROM queue.metadata_queue_kafka_node WHERE node_id = 2";
    for _ in 0..2 {
        let killed: String = sqlx::query_scalar(instance).fetch_one(&mut sql).await.unwrap();
        second.kill();
        second = Second::start(&first, address, short).await;
        let mut replaced = None;
        // For a second more, in which the first looks who is there.
        while replaced.is_none_or(|at: Instant| at.elapsed() < Duration::from_secs(1)) {
            assert_eq!(told(&mut one, "t").await.brokers, [1, 2]);
            if replaced.is_none()
                && sqlx::query_scalar::<_, String>(instance).fetch_one(&mut sql).await.unwrap() != killed
            {
                replaced = Some(Instant::now());
            }
        }
    }
    second.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_record_reaches_a_reader_at_the_other_gateway_without_the_poll() {
    let first = TestGateway::start().await;
    let mut one = first.client().await;
    create(&mut one, "t", 1).await;
    let second = Second::start(&first, any_port(), |config| config.store.poll_interval = LONG_WAIT).await;
    let mut two = Client::connect(second.address()).await;
    tells_of(&mut one, "t", &[1, 2]).await;
    sessions_that_listen(first.database(), 2).await;
    // A session is visible before it listens, so the first notifications may be lost.
    let (parked, wait, mut end) = (two.send(11, fetch("t", 0, LONG_WAIT_MS)).await, Wait::start(), 0);
    let is_parked = |found: &metrics::Series| found["kafka_parked_fetches"] == 1.0;
    metrics::until(second.http_address(), is_parked).await;
    while is_parked(&metrics::scrape(second.http_address()).await) {
        one.call(9, produce("t", -1, batch(b"early"))).await;
        end += 1;
        wait.pause("the first notification").await;
    }
    two.receive(parked).await;
    for offset in end..end + 10 {
        let parked = two.send(11, fetch("t", offset, LONG_WAIT_MS)).await;
        metrics::until(second.http_address(), is_parked).await;
        one.call(9, produce("t", -1, batch(b"x"))).await;
        assert_eq!(records(&two.receive(parked).await), [(offset, "x".to_owned())]);
    }
    second.stop().await;
}

/// As behind a pooler in transaction mode, where LISTEN is no error and hears nothing: here it
/// listens in another database.
#[tokio::test(flavor = "multi_thread")]
async fn a_gateway_that_hears_no_hints_finds_records_at_its_tick() {
    let elsewhere = TestDatabase::new().await;
    let url = elsewhere.url().to_owned();
    let first = TestGateway::start().await;
    let mut one = first.client().await;
    create(&mut one, "t", 1).await;
    let second = Second::start(&first, any_port(), |config| config.store.direct_database_url = Some(url)).await;
    let mut two = Client::connect(second.address()).await;
    sessions_that_listen(&elsewhere, 1).await;
    sessions_that_listen(&elsewhere, 0).await;
    let parked = two.send(11, fetch("t", 0, LONG_WAIT_MS)).await;
    one.call(9, produce("t", -1, batch(b"x"))).await;
    assert_eq!(records(&two.receive(parked).await), [(0, "x".to_owned())]);
    second.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_topic_that_another_gateway_has_just_deleted_can_be_made_again() {
    let first = TestGateway::start().await;
    let second = Second::start(&first, any_port(), |_| {}).await;
    let (mut one, mut two) = (first.client().await, Client::connect(second.address()).await);
    let create = || CreateTopicsRequest::default().with_topics(vec![creatable("t", 1)]);
    assert_eq!(one.call(5, create()).await.topics[0].error_code, 0);
    assert_eq!(two.call(5, create()).await.topics[0].error_code, 36, "it is known there");
    let delete = DeleteTopicsRequest::default().with_topic_names(vec![topic_name("t")]);
    assert_eq!(one.call(5, delete).await.responses[0].error_code, 0);
    assert_eq!(two.call(5, create()).await.topics[0].error_code, 0);
    second.stop().await;
}

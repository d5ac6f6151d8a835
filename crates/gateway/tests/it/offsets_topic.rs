//! `__consumer_offsets`. `make compat-lag-monitors` decodes it with Kafka's formatter and with Burrow.

use std::collections::BTreeMap;

use bytes::Buf;
use kafka_protocol::messages::{DeleteGroupsRequest, DeleteTopicsRequest, MetadataRequest};
use local_postgres::StopMode;
use testkit::{Age, Client, TestDatabase, TestGateway, Wait, wait_for_sql};
use wire::batch::{BatchView, Records};

use crate::{
    group_requests::{commit, committed, group},
    roles::run,
    samples::{batch, delete_records, fetch, metadata, produce, topic_name},
    three_gateways::Cluster,
};

const NAME: &str = "__consumer_offsets";

/// A lag monitor's position, and the offset of each group on the topic `t`.
#[derive(Default)]
struct Monitor {
    position: i64,
    offsets: BTreeMap<String, i64>,
}

fn string(bytes: &mut &[u8]) -> String {
    let length = bytes.get_i16() as usize;
    String::from_utf8(bytes.copy_to_bytes(length).to_vec()).unwrap()
}

impl Monitor {
    async fn follow(&mut self, client: &mut Client, expected: &[(&str, i64)]) {
        let wait = Wait::start();
        while !self.offsets.iter().map(|(group, offset)| (group.as_str(), *offset)).eq(expected.iter().copied()) {
            let response = client.call(12, fetch(NAME, self.position, 100)).await;
            let partition = &response.responses[0].partitions[0];
            assert_ne!(partition.error_code, 1, "offset {} is out of range", self.position);
            if let Some(bytes) = partition.records.as_ref().filter(|bytes| !bytes.is_empty()) {
                self.apply(&BatchView::parse(bytes).unwrap().0);
            }
            wait.check(format!("{:?}, error {}", self.offsets, partition.error_code));
        }
    }

    fn apply(&mut self, batch: &BatchView<'_>) {
        for record in Records::new(batch.payload()).map(Result::unwrap) {
            let offset = batch.header().base_offset + i64::from(record.offset_delta);
            assert!(offset >= self.position);
            self.position = offset + 1;
            let mut key = record.key.unwrap();
            let (version, group) = (key.get_i16(), string(&mut key));
            if version == 1 && string(&mut key) == "t" {
                match record.value {
                    Some(value) => self.offsets.insert(group, (&value[2..]).get_i64()),
                    None => self.offsets.remove(&group),
                };
            }
        }
    }
}

async fn commit_offset(client: &mut Client, group: &str, offset: i64) {
    let wait = Wait::start();
    // Only the coordinator accepts it.
    while committed(&client.call(8, commit(group, "t", offset)).await) != 0 {
        wait.pause("the commit fails").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_follows_commits_and_deletions_on_any_gateway() {
    let database = TestDatabase::new().await;
    database.age(Age { days: 5, volume: 1 }).await;
    let gateway = TestGateway::start_on(database, |_| {}).await;
    let mut sql = gateway.database().connection().await;
    let mut cluster = Cluster::on(gateway).await;
    for _ in 0..9 {
        cluster.clients[0].call(9, produce("t", -1, batch(b"value"))).await;
    }
    let mut coordinator = None;
    while coordinator.is_none() {
        for (index, client) in cluster.clients.iter_mut().enumerate() {
            coordinator =
                coordinator.or((committed(&client.call(8, commit("kafka", "t", 3)).await) == 0).then_some(index));
        }
    }
    let is_listed = async |client: &mut Client| {
        let topics = client.call(12, MetadataRequest::default().with_topics(None)).await.topics;
        topics.iter().any(|topic| topic.name == Some(topic_name(NAME)) && topic.is_internal)
    };
    assert!(!is_listed(&mut cluster.clients[0]).await);
    wait_for_sql(&mut sql, "NOT EXISTS (SELECT FROM queue.metadata_queue_kafka_offsets_topic)").await;

    let mut monitor = Monitor::default();
    monitor.follow(&mut cluster.clients[0], &[("kafka", 3)]).await;
    assert!(is_listed(&mut cluster.clients[1]).await);
    let worker = "INSERT INTO queue.metadata_queue_consumer_offset (consumer_group, topic_id, partition_id, offset_value) \
        SELECT 'worker', id, 0, 5 FROM queue.metadata_queue_topic WHERE topic_name = 't'";
    run(&mut sql, worker).await;
    monitor.follow(&mut cluster.clients[1], &[("kafka", 3), ("worker", 5)]).await;
    run(&mut sql, "UPDATE queue.metadata_queue_consumer_offset SET offset_value = 7 WHERE consumer_group = 'kafka'")
        .await;
    monitor.follow(&mut cluster.clients[2], &[("kafka", 7), ("worker", 5)]).await;
    for client in &mut cluster.clients {
        client.call(2, DeleteGroupsRequest::default().with_groups_names(vec![group("kafka")])).await;
    }
    monitor.follow(&mut cluster.clients[0], &[("worker", 5)]).await;
    Monitor::default().follow(&mut cluster.clients[2], &[("worker", 5)]).await;
    wait_for_sql(&mut sql, "NOT EXISTS (SELECT FROM queue.metadata_queue_topic WHERE topic_name ~ '^__')").await;
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_continues_after_postgres_has_lost_records() {
    let gateway = TestGateway::start_on(TestDatabase::on_private_server().await, |_| {}).await;
    let (mut client, mut monitor) = (gateway.client().await, Monitor::default());
    client.call(12, metadata("t")).await;
    for offset in 1..4 {
        client.call(9, produce("t", -1, batch(b"value"))).await;
        commit_offset(&mut client, "g", offset).await;
        monitor.follow(&mut client, &[("g", offset)]).await;
    }
    // The state of an older backup, from before the first read.
    let rewind = "LOCK queue.metadata_queue_kafka_offsets_topic; DELETE FROM queue.metadata_queue_kafka_offsets_topic; \
        UPDATE queue.metadata_queue_consumer_offset SET offset_value = 1";
    run(&mut gateway.database().connection().await, rewind).await;
    gateway.database().server().stop(StopMode::Fast).unwrap();
    gateway.database().server().restart().unwrap();
    monitor.follow(&mut client, &[("g", 1)]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_topic_is_read_only() {
    let gateway = TestGateway::start().await;
    let mut client = gateway.client().await;
    let described = client.call(12, metadata(NAME)).await.topics.remove(0);
    assert_eq!((described.error_code, described.is_internal, described.partitions.len()), (0, true, 1));
    let delete = DeleteTopicsRequest::default().with_topic_names(vec![topic_name(NAME)]);
    let codes = [
        client.call(9, produce(NAME, -1, batch(b"value"))).await.responses[0].partition_responses[0].error_code,
        client.call(2, delete_records(NAME, 0, 0)).await.topics[0].partitions[0].error_code,
        client.call(5, delete).await.responses[0].error_code,
    ];
    assert_eq!(codes, [17; 3]);
}

#[tokio::test(flavor = "multi_thread")]
async fn burrow_gets_log_end_offsets_in_version_0() {
    let gateway = TestGateway::start().await;
    let mut client = gateway.client().await;
    client.call(12, metadata("t")).await;
    client.call(9, produce("t", -1, batch(b"value"))).await;
    // The latest offset of partitions 0 and 9.
    let request =
        "ffffffff 00000001 000174 00000002 00000000 ffffffffffffffff 00000001 00000009 ffffffffffffffff 00000001";
    client.send_bytes(&testkit::frame(2, 0, &hex::decode(request.replace(' ', "")).unwrap())).await.unwrap();
    let expected = "00000001 000174 00000002 00000000 0000 00000001 0000000000000001 00000009 0003 00000000";
    assert_eq!(hex::encode(&client.receive_frame().await.unwrap().unwrap()[4..]), expected.replace(' ', ""));
}

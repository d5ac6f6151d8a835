//! CreatePartitions, DeleteRecords, ElectLeaders, reassignments, DescribeProducers, DescribeLogDirs, and topics that are
//! many or large.

use std::{collections::BTreeMap, time::Instant};

use gateway::config::Switch;
use kafka_protocol::messages::{
    CreatePartitionsRequest, CreateTopicsRequest, DeleteTopicsRequest, DescribeConfigsRequest, DescribeLogDirsRequest,
    ElectLeadersRequest, InitProducerIdRequest, ListOffsetsRequest, MetadataRequest,
    create_topics_request::CreatableTopicConfig,
    describe_configs_request::DescribeConfigsResource,
    describe_log_dirs_request::DescribableLogDirTopic,
    list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
    metadata_request::MetadataRequestTopic,
};
use sqlx::AssertSqlSafe;
use testkit::{Client, LONG_WAIT, TestDatabase, TestGateway, wait_until};
use wire::batch::{BatchBuilder, ProducerFields, TimestampType};

use crate::{
    samples::{
        alter_replica_log_dirs, batch, creatable, create_partitions, delete_records, describe_producers, elect_leaders,
        fetch, metadata, produce, reassign, topic_name,
    },
    two_gateways::{Second, any_port, create, tells_of},
};

async fn partition_count(client: &mut Client, topic: &str) -> usize {
    client.call(12, metadata(topic).with_allow_auto_topic_creation(false)).await.topics[0].partitions.len()
}

async fn write(client: &mut Client, topic: &str, partition: i32, records: usize) -> i16 {
    let mut code = 0;
    for _ in 0..records {
        let mut request = produce(topic, -1, batch(b"value"));
        request.topic_data[0].partition_data[0].index = partition;
        code = client.call(9, request).await.responses[0].partition_responses[0].error_code;
    }
    code
}

/// Error, start and end of the log, as a Fetch from this offset tells.
async fn fetched(client: &mut Client, topic: &str, offset: i64) -> (i16, i64, i64) {
    let answer = client.call(11, fetch(topic, offset, 0)).await;
    let partition = &answer.responses[0].partitions[0];
    (partition.error_code, partition.log_start_offset, partition.high_watermark)
}

/// Earliest and latest.
async fn offsets(client: &mut Client, topic: &str) -> [i64; 2] {
    let mut found = [0; 2];
    for (found, timestamp) in found.iter_mut().zip([-2, -1]) {
        let partition = ListOffsetsPartition::default().with_current_leader_epoch(-1).with_timestamp(timestamp);
        let topic = ListOffsetsTopic::default().with_name(topic_name(topic)).with_partitions(vec![partition]);
        let request = ListOffsetsRequest::default().with_replica_id((-1).into()).with_topics(vec![topic]);
        *found = client.call(7, request).await.topics[0].partitions[0].offset;
    }
    found
}

#[tokio::test(flavor = "multi_thread")]
async fn new_partitions_work_at_once_and_refusals_change_nothing() {
    let gateway = TestGateway::start().await;
    let mut client = gateway.client().await;
    create(&mut client, "t", 2).await;
    let told = async |client: &mut Client, request: CreatePartitionsRequest| {
        let answer = client.call(3, request).await;
        answer.results.iter().map(|result| result.error_code).collect::<Vec<_>>()
    };
    let mut twice = create_partitions("t", 4);
    twice.topics.extend([create_partitions("missing", 4).topics.remove(0), twice.topics[0].clone()]);
    for (request, codes) in [
        (create_partitions("t", 2), vec![37]),
        (create_partitions("t", 1), vec![37]),
        (create_partitions("t", 4_097), vec![37]),
        (create_partitions("missing", 4), vec![3]),
        (twice, vec![42, 3]),
        (create_partitions("t", 4).with_validate_only(true), vec![0]),
    ] {
        assert_eq!(told(&mut client, request.clone()).await, codes, "{request:?}");
        assert_eq!(partition_count(&mut client, "t").await, 2, "{request:?}");
    }
    assert_eq!(write(&mut client, "t", 3, 1).await, 3);
    assert_eq!(told(&mut client, create_partitions("t", 4)).await, [0]);
    assert_eq!(partition_count(&mut client, "t").await, 4);
    assert_eq!(write(&mut client, "t", 3, 1).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_partition_is_there_for_the_clients_of_another_gateway() {
    let first = TestGateway::start().await;
    let mut one = first.client().await;
    create(&mut one, "t", 1).await;
    let second = Second::start(&first, any_port(), |config| config.store.catalog_ttl = LONG_WAIT).await;
    let mut two = Client::connect(second.address()).await;
    for partition in 1..4 {
        assert_eq!(write(&mut two, "t", partition, 1).await, 3);
        one.call(3, create_partitions("t", partition + 1)).await;
        let mut request = fetch("t", 0, 0);
        request.topics[0].partitions[0].partition = partition;
        assert_eq!(two.call(11, request).await.responses[0].partitions[0].error_code, 0);
        assert_eq!(write(&mut two, "t", partition, 1).await, 0);
    }
    second.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_records_are_gone_for_every_reader() {
    let gateway = TestGateway::start().await;
    let mut client = gateway.client().await;
    create(&mut client, "t", 1).await;
    write(&mut client, "t", 0, 5).await;
    let told = async |client: &mut Client, topic: &str, partition: i32, offset: i64| {
        let answer = client.call(2, delete_records(topic, partition, offset)).await;
        let result = &answer.topics[0].partitions[0];
        (result.error_code, result.low_watermark)
    };
    let compact = CreatableTopicConfig::default().with_name("cleanup.policy".into()).with_value(Some("compact".into()));
    let compacted = creatable("compacted", 1).with_configs(vec![compact]);
    client.call(7, CreateTopicsRequest::default().with_topics(vec![compacted])).await;
    for (topic, partition, offset, code) in
        [("t", 0, 6, 1), ("t", 0, -2, 1), ("t", 1, 0, 3), ("missing", 0, 0, 3), ("compacted", 0, 0, 44)]
    {
        assert_eq!(told(&mut client, topic, partition, offset).await, (code, -1), "{topic} {partition} {offset}");
    }
    assert_eq!(offsets(&mut client, "t").await, [0, 5]);

    assert_eq!(told(&mut client, "t", 0, 3).await, (0, 3));
    assert_eq!(told(&mut client, "t", 0, 1).await, (0, 3), "a start never goes back");
    assert_eq!(offsets(&mut client, "t").await, [3, 5]);
    assert_eq!(fetched(&mut client, "t", 2).await, (1, 3, 5));
    assert!(!client.call(11, fetch("t", 3, 0)).await.responses[0].partitions[0].records.as_ref().unwrap().is_empty());

    assert_eq!(told(&mut client, "t", 0, -1).await, (0, 5), "up to the end");
    write(&mut client, "t", 0, 1).await;
    assert_eq!(offsets(&mut client, "t").await, [5, 6]);
    gateway.database().store().apply_retention().await.complete().unwrap();
    let rows = "SELECT count(*) FROM queue.metadata_queue_message";
    let rows: i64 = sqlx::query_scalar(rows).fetch_one(&mut gateway.database().connection().await).await.unwrap();
    assert_eq!(rows, 1, "the rows go with the maintenance");
}

/// The second one has just read them, and hears no hints, as behind a pooler.
#[tokio::test(flavor = "multi_thread")]
async fn another_gateway_soon_knows_that_records_are_deleted() {
    let elsewhere = TestDatabase::new().await;
    let url = elsewhere.url().to_owned();
    let first = TestGateway::start().await;
    let mut one = first.client().await;
    create(&mut one, "t", 1).await;
    let second = Second::start(&first, any_port(), |config| {
        config.store.direct_database_url = Some(url);
        // Otherwise the polls that follow a write would find the deletion.
        config.store.poll_interval = LONG_WAIT;
    })
    .await;
    let mut two = Client::connect(second.address()).await;
    for _ in 0..3 {
        two.call(11, fetch("t", 0, 0)).await;
        write(&mut two, "t", 0, 1).await;
    }
    assert_eq!(fetched(&mut two, "t", 0).await, (0, 0, 3));
    one.call(2, delete_records("t", 0, 2)).await;
    wait_until("the deletion", async || fetched(&mut two, "t", 0).await == (1, 2, 3)).await;
    assert_eq!(fetched(&mut two, "t", 2).await, (0, 2, 3));
    second.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn partitions_keep_their_leader_and_their_place() {
    let first = TestGateway::start().await;
    let mut client = first.client().await;
    create(&mut client, "t", 8).await;
    let second = Second::start(&first, any_port(), |_| {}).await;
    let before = tells_of(&mut client, "t", &[1, 2]).await;

    for (topic, partition, code) in [("t", 0, 84), ("t", 8, 3), ("missing", 0, 3)] {
        let answer = client.call(2, elect_leaders(topic, partition)).await;
        let result = &answer.replica_election_results[0].partition_result[0];
        assert_eq!((answer.error_code, result.error_code), (0, code), "{topic} {partition}");
    }
    let all = client.call(2, ElectLeadersRequest::default().with_topic_partitions(None)).await;
    assert!(all.error_code == 0 && all.replica_election_results.iter().all(|topic| topic.partition_result.is_empty()));
    let unknown = client.call(1, elect_leaders("t", 0).with_election_type(2)).await;
    assert_eq!((unknown.error_code, unknown.replica_election_results[0].partition_result[0].error_code), (42, 42));

    let leader = before.leaders[3];
    for (partition, replicas, code) in [
        (3, Some(&[leader][..]), 0),
        (3, Some(&[3 - leader]), 39),
        (3, Some(&[1, 2]), 39),
        (3, Some(&[]), 39),
        (3, None, 85),
        (8, Some(&[1]), 3),
    ] {
        let answer = client.call(1, reassign("t", partition, replicas)).await;
        let told = &answer.responses[0].partitions[0];
        assert_eq!((answer.error_code, told.error_code), (0, code), "{partition} {replicas:?}");
        assert_eq!(told.error_message.is_some(), code != 0);
    }
    let strict = reassign("t", 3, Some(&[1, 2])).with_allow_replication_factor_change(false);
    assert_eq!(client.call(1, strict).await.responses[0].partitions[0].error_code, 38);
    assert_eq!(tells_of(&mut client, "t", &[1, 2]).await, before);
    second.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn producers_are_described_by_their_last_batch() {
    let gateway = TestGateway::start().await;
    let mut client = gateway.client().await;
    create(&mut client, "t", 2).await;
    write(&mut client, "t", 0, 1).await; // without an id
    let mut expected = Vec::new();
    for producer in 0..3 {
        let new = InitProducerIdRequest::default().with_transactional_id(None);
        let producer_id = client.call(4, new).await.producer_id.0;
        for base_sequence in [0, 2] {
            let mut builder = BatchBuilder::new(0, -1, TimestampType::CreateTime);
            let time = 1_700_000_000_000 + producer * 10 + i64::from(base_sequence);
            for delta in 0..2 {
                builder.push(delta, time + delta, None, Some(b"value"), std::iter::empty()).unwrap();
            }
            let fields = ProducerFields { producer_id, producer_epoch: 0, base_sequence, ..Default::default() };
            let stored = client.call(9, produce("t", -1, builder.finish_as(&fields).unwrap())).await;
            assert_eq!(stored.responses[0].partition_responses[0].error_code, 0);
        }
        expected.push((producer_id, 0, 3, 1_700_000_000_003 + producer * 10, -1, -1));
    }
    let described = client.call(0, describe_producers("t", 0)).await;
    let partition = &described.topics[0].partitions[0];
    let found = partition.active_producers.iter().map(|state| {
        let last = (state.last_sequence, state.last_timestamp);
        (
            state.producer_id.0,
            state.producer_epoch,
            last.0,
            last.1,
            state.coordinator_epoch,
            state.current_txn_start_offset,
        )
    });
    assert_eq!((partition.error_code, found.collect::<Vec<_>>()), (0, expected));
    for (topic, partition, code) in [("t", 1, 0), ("t", 2, 3), ("missing", 0, 3), ("a b", 0, 17)] {
        let answer = client.call(0, describe_producers(topic, partition)).await;
        let told = &answer.topics[0].partitions[0];
        assert_eq!((told.error_code, told.active_producers.len()), (code, 0), "{topic} {partition}");
    }
}

/// Bytes by topic and partition.
async fn sizes(client: &mut Client, request: DescribeLogDirsRequest) -> BTreeMap<(String, i32), i64> {
    let answer = client.call(4, request).await;
    assert_eq!((answer.error_code, answer.results.len(), answer.results[0].error_code), (0, 1, 0), "{answer:?}");
    assert_eq!(answer.results[0].log_dir.as_str(), "queue.metadata_queue_message");
    let of_topics = answer.results[0].topics.iter().flat_map(|topic| {
        let key = |index: i32| (topic.name.to_string(), index);
        topic.partitions.iter().map(move |partition| (key(partition.partition_index), partition.partition_size))
    });
    of_topics.collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn every_partition_is_in_one_log_directory_with_its_size() {
    let first = TestGateway::start().await;
    let mut one = first.client().await;
    // Leaders depend on the random topic ID, and each gateway must lead at least one partition.
    create(&mut one, "t", 32).await;
    create(&mut one, "other", 1).await;
    let mut builder = BatchBuilder::new(0, -1, TimestampType::CreateTime);
    for delta in 0..1_000 {
        builder.push(delta, 1_700_000_000_000, Some(b"key"), Some(&[b'x'; 900]), std::iter::empty()).unwrap();
    }
    one.call(9, produce("t", -1, builder.finish())).await;
    let second = Second::start(&first, any_port(), |_| {}).await;
    let mut two = Client::connect(second.address()).await;
    tells_of(&mut one, "t", &[1, 2]).await;

    let all = DescribeLogDirsRequest::default().with_topics(None);
    let (mut found, of_second) = (sizes(&mut one, all.clone()).await, sizes(&mut two, all).await);
    assert!(found.keys().all(|partition| !of_second.contains_key(partition)), "told twice");
    found.extend(of_second);
    assert_eq!(found.len(), 33);
    let size = found.remove(&("t".to_owned(), 0)).unwrap();
    assert!(found.values().all(|size| *size == 0), "{found:?}");
    let table = "SELECT sum(pg_relation_size(relid))::bigint FROM pg_partition_tree('queue.metadata_queue_message')";
    let table: i64 = sqlx::query_scalar(table).fetch_one(&mut first.database().connection().await).await.unwrap();
    assert!((table * 8 / 10..=table).contains(&size), "{size} of {table} bytes");

    let asked = DescribableLogDirTopic::default().with_topic(topic_name("t")).with_partitions((0..33).collect());
    let missing = DescribableLogDirTopic::default().with_topic(topic_name("missing")).with_partitions(vec![0]);
    let some = DescribeLogDirsRequest::default().with_topics(Some(vec![asked, missing]));
    let found = [sizes(&mut one, some.clone()).await, sizes(&mut two, some).await];
    assert_eq!(found.iter().map(BTreeMap::len).sum::<usize>(), 32);

    // Where it is it can be sent, at the gateway that leads it.
    let own = "queue.metadata_queue_message";
    let (here, there) = (found[0].keys().next().unwrap().1, found[1].keys().next().unwrap().1);
    for (path, topic, partition, code) in
        [(own, "t", here, 0), (own, "t", there, 9), (own, "t", 32, 3), (own, "missing", 0, 3), ("queue", "t", here, 57)]
    {
        let answer = one.call(2, alter_replica_log_dirs(path, topic, partition)).await;
        assert_eq!(answer.results[0].partitions[0].error_code, code, "{path} {topic} {partition}");
    }
    second.stop().await;
}

/// No client can make one; here SQL has.
#[tokio::test(flavor = "multi_thread")]
async fn no_client_writes_to_a_topic_of_kafkas_own() {
    let gateway = TestGateway::start().await;
    let mut client = gateway.client().await;
    let insert = "INSERT INTO queue.metadata_queue_topic (topic_name, partition_count, retention_max_age_seconds, \
        max_rows_per_topic, max_total_payload_bytes) VALUES ('__consumer_offsets', 1, 0, 0, 0)";
    for name in ["__consumer_offsets", "__transaction_state"] {
        let made = client.call(7, CreateTopicsRequest::default().with_topics(vec![creatable(name, 1)])).await;
        assert_eq!(made.topics[0].error_code, 17, "{name}");
    }
    assert_eq!(client.call(12, metadata("__transaction_state")).await.topics[0].error_code, 17);
    sqlx::query(insert).execute(&mut gateway.database().connection().await).await.unwrap();
    assert_eq!(write(&mut client, "__consumer_offsets", 0, 1).await, 17);
    let deleted = client.call(2, delete_records("__consumer_offsets", 0, -1)).await;
    assert_eq!(deleted.topics[0].partitions[0].error_code, 17);
}

/// Its records go later.
#[tokio::test(flavor = "multi_thread")]
async fn a_topic_is_gone_at_once_however_large_it_is() {
    const ROWS: i64 = 200_000;
    let gateway = TestGateway::start_with(|config| config.server.maintenance.maintenance = Switch::Off).await;
    let mut client = gateway.client().await;
    create(&mut client, "large", 1).await;
    let mut sql = gateway.database().connection().await;
    let fill = format!(
        "INSERT INTO queue.metadata_queue_message (topic_id, partition_id, routing_key, enqueue_seq, payload) \
         SELECT id, 0, '', seq, '' FROM queue.metadata_queue_topic, generate_series(1, {ROWS}) seq"
    );
    sqlx::raw_sql(AssertSqlSafe(fill)).execute(&mut sql).await.unwrap();
    assert_eq!(offsets(&mut client, "large").await, [0, ROWS]);

    let request = DeleteTopicsRequest::default().with_topic_names(vec![topic_name("large")]);
    assert_eq!(client.call(5, request).await.responses[0].error_code, 0);
    let rows = "SELECT count(*) FROM queue.metadata_queue_message";
    assert_eq!(sqlx::query_scalar::<_, i64>(rows).fetch_one(&mut sql).await.unwrap(), ROWS, "nobody waits for them");
    assert_eq!(client.call(11, fetch("large", 0, 0)).await.responses[0].partitions[0].error_code, 3);
    assert!(client.call(12, MetadataRequest::default().with_topics(None)).await.topics.is_empty());
    create(&mut client, "large", 1).await;
    assert_eq!(offsets(&mut client, "large").await, [0, 0], "its name is free again");
    write(&mut client, "large", 0, 1).await;

    gateway.database().store().retention.forget_deleted_topics().await.unwrap();
    assert_eq!(sqlx::query_scalar::<_, i64>(rows).fetch_one(&mut sql).await.unwrap(), 1);
}

/// With requests of several MiB.
#[tokio::test(flavor = "multi_thread")]
async fn twenty_thousand_topics_are_listed_and_described() {
    const TOPICS: usize = 20_000;
    let gateway = TestGateway::start().await;
    let mut client = gateway.client().await;
    let fill = format!(
        "INSERT INTO queue.metadata_queue_topic (topic_name, partition_count, retention_max_age_seconds, \
           max_rows_per_topic, max_total_payload_bytes) \
         SELECT rpad('topic-' || n || '-', 240, 'x'), 2, 0, 0, 0 FROM generate_series(1, {TOPICS}) n"
    );
    sqlx::raw_sql(AssertSqlSafe(fill)).execute(&mut gateway.database().connection().await).await.unwrap();
    let start = Instant::now();
    let listed = client.call(12, MetadataRequest::default().with_topics(None)).await.topics;
    let listing = start.elapsed();
    let named = |name| MetadataRequestTopic::default().with_name(name);
    let names: Vec<_> = listed.iter().map(|topic| named(topic.name.clone())).collect();
    let described = client.call(12, MetadataRequest::default().with_topics(Some(names))).await.topics;
    let describing = start.elapsed() - listing;
    let resource = |name: &str| {
        DescribeConfigsResource::default()
            .with_resource_type(2)
            .with_resource_name(name.to_owned().into())
            .with_configuration_keys(Some(vec!["retention.ms".into()]))
    };
    let resources = listed.iter().flat_map(|topic| &topic.name).map(|name| resource(name)).collect();
    let configs = client.call(4, DescribeConfigsRequest::default().with_resources(resources)).await.results;
    println!("listed in {listing:?}, described in {describing:?}, with configs in {:?}", start.elapsed());
    for (answered, errors) in [
        (listed.len(), listed.iter().filter(|topic| topic.error_code != 0).count()),
        (
            described.len(),
            described.iter().filter(|topic| topic.error_code != 0 || topic.partitions.len() != 2).count(),
        ),
        (configs.len(), configs.iter().filter(|result| result.error_code != 0 || result.configs.len() != 1).count()),
    ] {
        assert_eq!((answered, errors), (TOPICS, 0));
    }
}

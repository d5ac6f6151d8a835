//! librdkafka as applications use it. Other clients are in `compat-tests`.

use std::{sync::Mutex, time::Duration};

use rdkafka::{
    ClientConfig, Message, Offset, TopicPartitionList,
    admin::{AdminClient, AdminOptions, NewPartitions, NewTopic, ResourceSpecifier, TopicReplication},
    client::DefaultClientContext,
    consumer::{BaseConsumer, Consumer, StreamConsumer},
    error::KafkaError,
    message::{Header, Headers, OwnedHeaders},
    producer::{BaseRecord, DefaultProducerContext, FutureProducer, FutureRecord, Producer, ThreadedProducer},
    types::RDKafkaErrorCode,
};
use testkit::{PATIENCE, TestGateway, Wait, wait_until};

fn config(gateway: &TestGateway) -> ClientConfig {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", gateway.bootstrap()).set("group.id", "unused");
    config
}

struct Record {
    offset: i64,
    key: Option<Vec<u8>>,
    value: Option<Vec<u8>>,
    headers: usize,
}

/// The records of partition 0 up to its present end.
fn read_all(gateway: &TestGateway, topic: &str) -> Vec<Record> {
    let mut config = config(gateway);
    config.set("enable.auto.commit", "false").set("isolation.level", "read_uncommitted");
    let consumer: BaseConsumer = config.create().unwrap();
    let (_, end) = consumer.fetch_watermarks(topic, 0, PATIENCE).unwrap();
    let mut assignment = TopicPartitionList::new();
    assignment.add_partition_offset(topic, 0, Offset::Beginning).unwrap();
    consumer.assign(&assignment).unwrap();
    let wait = Wait::start();
    let mut records = Vec::new();
    while (records.len() as i64) < end {
        wait.check(format!("{} of {end} records", records.len()));
        if let Some(message) = consumer.poll(Duration::from_millis(100)) {
            let message = message.unwrap();
            let headers = message.headers().map_or(0, Headers::count);
            let bytes = |part: Option<&[u8]>| part.map(<[u8]>::to_vec);
            let (key, value) = (bytes(message.key()), bytes(message.payload()));
            records.push(Record { offset: message.offset(), key, value, headers });
        }
    }
    records
}

#[tokio::test(flavor = "multi_thread")]
async fn every_codec_and_an_idempotent_producer() {
    let gateway = TestGateway::start().await;
    for codec in ["none", "gzip", "snappy", "lz4", "zstd"] {
        let producer: FutureProducer = config(&gateway)
            .set("compression.codec", codec)
            .set("enable.idempotence", "true")
            .set("linger.ms", "20")
            .create()
            .unwrap();
        let topic = format!("codec-{codec}");
        let values: Vec<Vec<u8>> = (0..300_usize).map(|n| vec![b'a' + (n % 26) as u8; n * 97]).collect();
        let sends: Vec<_> = values
            .iter()
            .map(|value| {
                let headers = OwnedHeaders::new().insert(Header { key: "h", value: Some("v") });
                let record = FutureRecord::<(), _>::to(&topic).partition(0).payload(value);
                let record = record.headers(headers.insert(Header { key: "h", value: Some("w") }));
                producer.send_result(record).map_err(|(error, _)| error).unwrap()
            })
            .collect();
        for (number, send) in sends.into_iter().enumerate() {
            let delivered = send.await.unwrap().map_err(|(error, _)| error).unwrap();
            assert_eq!((delivered.partition, delivered.offset), (0, number as i64), "{codec}");
        }
        let read = read_all(&gateway, &topic);
        assert_eq!(read.len(), values.len(), "{codec}");
        for (number, record) in read.into_iter().enumerate() {
            let same = record.value.as_ref() == Some(&values[number]);
            let plain = record.offset == number as i64 && record.key.is_none() && record.headers == 2;
            assert!(same && plain, "{codec} {number}");
        }
    }
}

/// New topics are usable at once, in whatever order (B040).
#[tokio::test(flavor = "multi_thread")]
async fn twenty_topics_that_do_not_exist() {
    let gateway = TestGateway::start().await;
    let producer: FutureProducer =
        config(&gateway).set("message.timeout.ms", PATIENCE.as_millis().to_string()).create().unwrap();
    let names: Vec<String> = (0..20).map(|n| format!("new-{n}")).collect();
    let sends = names.iter().rev().map(|name| {
        let record = FutureRecord::to(name).key("k").payload("v");
        producer.send(record, PATIENCE)
    });
    for sent in futures::future::join_all(sends).await {
        sent.map_err(|(error, _)| error).unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn topics_are_administrated() {
    let gateway = TestGateway::start().await;
    let admin: AdminClient<DefaultClientContext> = config(&gateway).create().unwrap();
    let options = AdminOptions::new();
    let topic = NewTopic::new("made", 3, TopicReplication::Fixed(3)).set("retention.ms", "1000");
    assert_eq!(admin.create_topics([&topic], &options).await.unwrap(), [Ok("made".to_owned())]);
    let again = admin.create_topics([&topic], &options).await.unwrap();
    assert_eq!(again, [Err(("made".to_owned(), RDKafkaErrorCode::TopicAlreadyExists))]);

    let configs = admin.describe_configs(&[ResourceSpecifier::Topic("made")], &options).await.unwrap();
    let retention = configs[0].as_ref().unwrap().entry_map()["retention.ms"].value.clone();
    assert_eq!(retention.as_deref(), Some("1000"));

    let more = [NewPartitions::new("made", 5), NewPartitions::new("none", 5)];
    let grown = admin.create_partitions(&more, &options).await.unwrap();
    assert_eq!(grown, [Ok("made".to_owned()), Err(("none".to_owned(), RDKafkaErrorCode::UnknownTopicOrPartition))]);
    let producer: FutureProducer = config(&gateway).create().unwrap();
    producer.send(FutureRecord::<(), _>::to("made").partition(4).payload("x"), PATIENCE).await.unwrap();
    let mut before = TopicPartitionList::new();
    before.add_partition_offset("made", 4, Offset::End).unwrap();
    let deleted = admin.delete_records(&before, &options).await.unwrap();
    assert_eq!(deleted.elements()[0].offset(), Offset::Offset(1));

    assert_eq!(admin.delete_topics(&["made"], &options).await.unwrap(), [Ok("made".to_owned())]);
    let consumer: BaseConsumer = config(&gateway).create().unwrap();
    let mut metadata = consumer.fetch_metadata(None, PATIENCE).unwrap();
    let wait = Wait::start();
    // librdkafka gives a bootstrap connection its broker's id only after the first answer.
    while metadata.orig_broker_id() < 0 {
        wait.check("the broker ID");
        metadata = consumer.fetch_metadata(None, PATIENCE).unwrap();
    }
    assert!(metadata.topics().is_empty());
    assert_eq!((metadata.orig_broker_id(), metadata.brokers().len()), (1, 1));
}

/// Reads until `done` or the patience ends; (partition, offset) of every record.
async fn consume(consumer: &StreamConsumer, seen: &Mutex<Vec<(i32, i64)>>) {
    loop {
        let message = consumer.recv().await.unwrap();
        seen.lock().unwrap().push((message.partition(), message.offset()));
        consumer.store_offset_from_message(&message).unwrap();
    }
}

fn partitions_of(consumer: &StreamConsumer) -> usize {
    consumer.assignment().unwrap().count()
}

/// A consumer of "shared" whose group has the name of its strategy.
fn member(gateway: &TestGateway, strategy: &str) -> StreamConsumer {
    let consumer: StreamConsumer = config(gateway)
        .set("group.id", strategy)
        .set("partition.assignment.strategy", strategy)
        .set("auto.offset.reset", "earliest")
        .set("enable.auto.offset.store", "false")
        .set("auto.commit.interval.ms", "200")
        .set("heartbeat.interval.ms", "500")
        .set("session.timeout.ms", "300000")
        .create()
        .unwrap();
    consumer.subscribe(&["shared"]).unwrap();
    consumer
}

/// Two members share the partitions, one leaves, the other gets all; then a third goes on where
/// they were. For eager and for cooperative assignment.
#[tokio::test(flavor = "multi_thread")]
async fn groups_balance_and_rebalance() {
    let gateway = TestGateway::start_with(|config| config.server.groups.group_initial_rebalance_delay_ms = 200).await;
    let producer: FutureProducer = config(&gateway).create().unwrap();
    let admin: AdminClient<DefaultClientContext> = config(&gateway).create().unwrap();
    let topic = NewTopic::new("shared", 4, TopicReplication::Fixed(1));
    admin.create_topics([&topic], &AdminOptions::new()).await.unwrap()[0].as_ref().unwrap();
    let send = async |number: i32| {
        for partition in 0..4 {
            for n in 0..number {
                let value = n.to_string();
                let record = FutureRecord::<(), _>::to("shared").partition(partition).payload(&value);
                producer.send(record, PATIENCE).await.map_err(|(error, _)| error).unwrap();
            }
        }
    };
    // Each round appends six records to each partition.
    for (strategy, end) in [("range", 6), ("cooperative-sticky", 12)] {
        let member = || member(&gateway, strategy);
        let seen = Mutex::new(Vec::new());
        let (one, two) = (member(), member());
        {
            let reading = async { tokio::join!(consume(&one, &seen), consume(&two, &seen)) };
            let watching = async {
                wait_until("two each", async || partitions_of(&one) == 2 && partitions_of(&two) == 2).await;
                send(5).await;
                let total = 4 * (end as usize - 1);
                wait_until("all records", async || seen.lock().unwrap().len() >= total).await;
            };
            tokio::select! { _ = reading => {}, () = watching => {} }
        }
        two.commit_consumer_state(rdkafka::consumer::CommitMode::Sync).ok();
        drop(two);
        {
            let reading = consume(&one, &seen);
            tokio::select! { () = reading => {}, () = wait_until("all four", async || partitions_of(&one) == 4) => {} }
        }
        one.commit_consumer_state(rdkafka::consumer::CommitMode::Sync).ok();
        drop(one);
        let before = seen.lock().unwrap().len();
        let three = member();
        {
            let reading = consume(&three, &seen);
            let watching = async {
                wait_until("all four again", async || partitions_of(&three) == 4).await;
                send(1).await;
                let has_last = |partition| seen.lock().unwrap().contains(&(partition, end - 1));
                wait_until("the last records", async || (0..4).all(has_last)).await;
            };
            tokio::select! { () = reading => {}, () = watching => {} }
        }
        let seen = seen.into_inner().unwrap();
        assert_eq!(seen.len(), before + 4, "{strategy}: nothing is read twice");
        let unique: std::collections::BTreeSet<_> = seen.iter().collect();
        assert_eq!(unique.len(), seen.len(), "{strategy}");
    }
}

fn committed_values(gateway: &TestGateway, topic: &str, count: usize) -> Vec<String> {
    let consumer: BaseConsumer = config(gateway).set("isolation.level", "read_committed").create().unwrap();
    let mut assignment = TopicPartitionList::new();
    assignment.add_partition_offset(topic, 0, Offset::Beginning).unwrap();
    consumer.assign(&assignment).unwrap();
    let wait = Wait::start();
    let mut values = Vec::new();
    while values.len() < count {
        wait.check(format!("{values:?}"));
        if let Some(message) = consumer.poll(Duration::from_millis(100)) {
            values.push(String::from_utf8(message.unwrap().payload().unwrap().to_vec()).unwrap());
        }
    }
    // Past the end of what was aborted last.
    let (_, end) = consumer.fetch_watermarks(topic, 0, PATIENCE).unwrap();
    let position = || consumer.position().unwrap().find_partition(topic, 0).unwrap().offset();
    while position() != Offset::Offset(end) {
        wait.check("readers that wait for the end get there");
        assert!(consumer.poll(Duration::from_millis(100)).is_none_or(|m| m.is_err()), "more than {count} values");
    }
    values
}

/// Consume, transform, produce, as exactly-once applications do; one attempt of two is aborted.
#[tokio::test(flavor = "multi_thread")]
async fn transactions_with_offsets_of_a_group() {
    let gateway = TestGateway::start_with(|config| config.server.groups.group_initial_rebalance_delay_ms = 0).await;
    tokio::task::spawn_blocking(move || {
        let feeder: ThreadedProducer<DefaultProducerContext> = config(&gateway).create().unwrap();
        for number in 0..20 {
            feeder.send(BaseRecord::<(), _>::to("in").partition(0).payload(&format!("{number}"))).unwrap();
        }
        feeder.flush(PATIENCE).unwrap();
        let producer: ThreadedProducer<DefaultProducerContext> =
            config(&gateway).set("transactional.id", "doubler").create().unwrap();
        producer.init_transactions(PATIENCE).unwrap();
        for attempt in 0..8 {
            let consumer: BaseConsumer = config(&gateway)
                .set("group.id", "doublers")
                .set("enable.auto.commit", "false")
                .set("auto.offset.reset", "earliest")
                .create()
                .unwrap();
            consumer.subscribe(&["in"]).unwrap();
            producer.begin_transaction().unwrap();
            let mut next = TopicPartitionList::new();
            for _ in 0..5 {
                let message = loop {
                    if let Some(message) = consumer.poll(Duration::from_millis(100)) {
                        break message.unwrap();
                    }
                };
                let number: i32 = String::from_utf8_lossy(message.payload().unwrap()).parse().unwrap();
                let doubled = format!("{}", number * 2);
                producer.send(BaseRecord::<(), _>::to("out").partition(0).payload(&doubled)).unwrap();
                next = TopicPartitionList::new();
                next.add_partition_offset("in", 0, Offset::Offset(message.offset() + 1)).unwrap();
            }
            let group = consumer.group_metadata().unwrap();
            producer.send_offsets_to_transaction(&next, &group, PATIENCE).unwrap();
            producer.flush(PATIENCE).unwrap();
            if attempt % 2 == 0 {
                producer.abort_transaction(PATIENCE).unwrap();
            } else {
                producer.commit_transaction(PATIENCE).unwrap();
            }
        }
        let expected: Vec<String> = (0..20).map(|number| (number * 2).to_string()).collect();
        assert_eq!(committed_values(&gateway, "out", 20), expected);
        assert_eq!(read_all(&gateway, "out").len(), 40, "what was aborted is there for others");

        let newer: ThreadedProducer<DefaultProducerContext> =
            config(&gateway).set("transactional.id", "doubler").create().unwrap();
        newer.init_transactions(PATIENCE).unwrap();
        producer.begin_transaction().unwrap();
        producer.send(BaseRecord::<(), _>::to("out").partition(0).payload("late")).unwrap();
        let Err(KafkaError::Transaction(error)) = producer.commit_transaction(PATIENCE) else {
            panic!("it was fenced")
        };
        assert!(error.is_fatal(), "{error}");
    })
    .await
    .unwrap();
}

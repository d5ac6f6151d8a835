//! The console producer and consumer.

use std::time::Duration;

use rdkafka::{
    ClientConfig,
    producer::{BaseProducer, BaseRecord, Producer},
};

use crate::process::{Files, rows, start_gateway};

pub(crate) fn numbers(range: std::ops::Range<u32>) -> String {
    range.map(|number| format!("{number}\n")).collect()
}

pub(crate) fn sorted(lines: &str) -> String {
    let mut parsed: Vec<u32> = lines.lines().map(|line| line.parse().unwrap()).collect();
    parsed.sort_unstable();
    parsed.iter().map(|number| format!("{number}\n")).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_headers_and_nulls_survive_a_round_trip() {
    let (_gateway, tools) = start_gateway().await;
    tools.ok("kafka-topics --create --topic t --partitions 1").await;
    let files = Files::new();
    let reader = files.write("reader", "parse.key=true\nparse.headers=true\nkey.separator=\\ \nnull.marker=~\n");
    let output = tools
        .produce(&format!("--topic t --reader-config {reader}"), "a:1,b:~\tk v w\r\n~\t~ ~\nbad\n~\tk late\n")
        .await;
    output.assert(1, "No headers delimiter found on line number 3: 'bad'");
    assert_eq!(tools.ok("kafka-get-offsets --topic t").await, "t:0:2\n");

    let print = "--property print.offset=true --property print.headers=true --formatter-property print.key=true";
    let output =
        tools.run(&format!("kafka-console-consumer --whitelist t|u --from-beginning --max-messages 2 {print}")).await;
    assert_eq!(output.stdout, "Offset:0\ta:1,b:null\tk\tv w\nOffset:1\tNO_HEADERS\tnull\tnull\n");
    assert_eq!(output.stderr, "Processed a total of 2 messages\n");

    let output = tools.run("kafka-console-consumer --topic t --partition 0 --timeout-ms 200").await;
    output.assert(0, "TimeoutException");
    assert_eq!(output.stdout, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn large_input_stays_in_order_and_fits_the_topic_limit() {
    let (_gateway, tools) = start_gateway().await;
    tools.ok("kafka-topics --create --topic t --partitions 1 --config max.message.bytes=4000").await;
    for (round, codec) in (0..).zip(["none", "gzip", "snappy", "lz4", "zstd"]) {
        let input = numbers(round * 5000..(round + 1) * 5000);
        tools.produce(&format!("--topic t --compression-codec {codec}"), &input).await.success();
    }
    let oversized = format!("25000\n{}\n25001\n", "x".repeat(5000));
    tools
        .produce("--topic t", &oversized)
        .await
        .assert(0, "(1 not sent): org.apache.kafka.common.errors.RecordTooLarge");
    tools.produce("--topic t --request-required-acks 0", "25002\n").await.success();
    let consumed = tools.ok("kafka-console-consumer --topic t --partition 0 --offset 7 --max-messages 24996").await;
    assert!(consumed == numbers(7..25_003), "records are missing, duplicated or reordered");
}

#[tokio::test(flavor = "multi_thread")]
async fn signals_end_both_tools_cleanly() {
    let (_gateway, tools) = start_gateway().await;
    tools.ok("kafka-topics --create --topic t --partitions 1").await;
    let mut producer = tools.start("kafka-console-producer --topic t");
    let mut consumer = tools.start("kafka-console-consumer --topic t --group g --from-beginning");
    for line in ["a", "b"] {
        producer.write(&format!("{line}\n")).await;
        assert_eq!(consumer.line().await, line);
    }
    assert_eq!(producer.signal("TERM").await.code, 143);
    let output = consumer.signal("INT").await;
    assert_eq!((output.code, output.stderr.as_str()), (130, "Processed a total of 2 messages\n"));
    let described = tools.run("kafka-consumer-groups --describe --group g").await;
    described.assert(0, "has no active members");
    assert_eq!(rows(&described.stdout)[0][3..6], ["2", "2", "0"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_closed_pipe_ends_the_consumer_without_skipping_records() {
    let (_gateway, tools) = start_gateway().await;
    tools.ok("kafka-topics --create --topic t --partitions 1").await;
    let consume = "kafka-console-consumer --topic t --group g --from-beginning";
    let mut consumer = tools.start(consume);
    consumer.close_stdout();
    tools.produce("--topic t", "a\n").await.success();
    consumer.finish().await.assert(0, "Unable to write to standard out");
    assert_eq!(tools.ok(&format!("{consume} --max-messages 1")).await, "a\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn members_of_a_group_share_the_partitions_and_find_new_ones() {
    let (_gateway, tools) = start_gateway().await;
    tools.ok("kafka-topics --create --topic t --partitions 2").await;
    let quick = "--command-property heartbeat.interval.ms=100 --command-property metadata.max.age.ms=100";
    let consume = format!("kafka-console-consumer --topic t --group g --from-beginning {quick}");
    let mut members = [tools.start(&consume), tools.start(&consume)];
    let mut consumed = String::new();
    for (round, partitions) in [(0, 2), (1, 4)] {
        if round > 0 {
            tools.ok(&format!("kafka-topics --alter --topic t --partitions {partitions}")).await;
        }
        let share = (partitions / 2).to_string();
        let is_balanced =
            |table: &str| rows(table).iter().filter(|row| row.get(4) == Some(&share.as_str())).count() == 2;
        tools.until("kafka-consumer-groups --describe --group g --members", is_balanced).await;
        let partitioner = "partitioner.class=org.apache.kafka.clients.producer.RoundRobinPartitioner";
        let input = numbers(round * 8..(round + 1) * 8);
        tools.produce(&format!("--topic t --producer-property {partitioner}"), &input).await.success();
        for member in &mut members {
            for _ in 0..4 {
                consumed += &(member.line().await + "\n");
            }
        }
    }
    for member in members {
        consumed += &member.signal("INT").await.stdout;
    }
    assert_eq!(sorted(&consumed), numbers(0..16));
}

#[tokio::test(flavor = "multi_thread")]
async fn read_committed_omits_aborted_transactions() {
    let (gateway, tools) = start_gateway().await;
    tools.ok("kafka-topics --create --topic t --partitions 1").await;
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", gateway.bootstrap()).set("transactional.id", "x");
    let write = move || {
        let (producer, limit): (BaseProducer, _) = (config.create().unwrap(), Duration::from_secs(60));
        producer.init_transactions(limit).unwrap();
        for value in ["first", "aborted", "last"] {
            producer.begin_transaction().unwrap();
            producer.send(BaseRecord::<(), _>::to("t").payload(value)).unwrap();
            producer.flush(limit).unwrap();
            if value == "aborted" { producer.abort_transaction(limit) } else { producer.commit_transaction(limit) }
                .unwrap();
        }
    };
    tokio::task::spawn_blocking(write).await.unwrap();
    let consume = "kafka-console-consumer --topic t --from-beginning";
    assert_eq!(
        tools.ok(&format!("{consume} --max-messages 2 --isolation-level read_committed")).await,
        "first\nlast\n"
    );
    assert_eq!(tools.ok(&format!("{consume} --max-messages 3")).await, "first\naborted\nlast\n");

    let _member = tools.start(&format!("{consume} --group g --command-property auto.commit.interval.ms=50"));
    let has_no_lag = |table: &str| rows(table).first().is_some_and(|row| row.get(5) == Some(&"0"));
    tools.until("kafka-consumer-groups --describe --group g", has_no_lag).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_group_commits_its_start_position_and_only_printed_records() {
    let (_gateway, tools) = start_gateway().await;
    tools.ok("kafka-topics --create --topic t --partitions 1").await;
    tools.produce("--topic t", "old\n").await.success();
    let consume = "kafka-console-consumer --topic t --group g";
    let idle = tools.start(&format!("{consume} --command-property auto.commit.interval.ms=50"));
    let is_at_end = |table: &str| rows(table).first().is_some_and(|row| row.get(3) == Some(&"1"));
    tools.until("kafka-consumer-groups --describe --group g", is_at_end).await;
    assert_eq!(idle.signal("INT").await.stdout, "");

    tools.produce("--topic t", &numbers(0..100)).await.success();
    assert_eq!(tools.ok(&format!("{consume} --max-messages 3")).await, numbers(0..3));
    let long = "--value-deserializer org.apache.kafka.common.serialization.LongDeserializer";
    tools.run(&format!("{consume} {long}")).await.assert(1, "offset 4 of t-0 has a field of the wrong size");
    assert_eq!(tools.ok(&format!("{consume} --max-messages 2")).await, numbers(3..5));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pattern_finds_a_new_topic_without_repeating_records() {
    let (_gateway, tools) = start_gateway().await;
    let quick = "--command-property metadata.max.age.ms=100";
    let mut consumer = tools.start(&format!(r"kafka-console-consumer --include t\d --from-beginning {quick}"));
    for topic in ["t1", "t2", "t3"] {
        tools.produce(&format!("--topic {topic}"), &format!("{topic}\n")).await.success();
        assert_eq!(consumer.line().await, topic);
    }
    assert_eq!(consumer.signal("INT").await.stdout, "");
}

//! The console consumer and `kafka-consumer-groups` with the consumer protocol (KIP-848).

use testkit::TestGateway;

use crate::{
    console::{numbers, sorted},
    process::{Tools, rows},
};

const CONSUME: &str = "kafka-console-consumer --group g --from-beginning --command-property group.protocol=consumer";
const DESCRIBE: &str = "kafka-consumer-groups --describe --group g";
const PRODUCE: &str =
    "--topic t --command-property partitioner.class=org.apache.kafka.clients.producer.RoundRobinPartitioner";

async fn start_gateway() -> (TestGateway, Tools) {
    let gateway = TestGateway::start_with(|config| {
        let groups = &mut config.server.consumer_groups;
        groups.group_consumer_min_heartbeat_interval_ms = 100;
        groups.group_consumer_heartbeat_interval_ms = 100;
    })
    .await;
    let tools = Tools(gateway.bootstrap());
    tools.ok("kafka-topics --create --topic t --partitions 2").await;
    (gateway, tools)
}

/// Waits until the group has `count` members that each own `partitions` partitions.
async fn wait_for_members(tools: &Tools, count: usize, partitions: &str) {
    let is_balanced = |table: &str| rows(table).iter().filter(|row| row.get(4) == Some(&partitions)).count() == count;
    tools.until(&format!("{DESCRIBE} --members"), is_balanced).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partition_moves_between_members_without_repeating_records() {
    let (_gateway, tools) = start_gateway().await;
    let consume = format!("{CONSUME} --topic t --command-property group.remote.assignor=range");
    let mut first = tools.start(&consume);
    tools.produce(PRODUCE, &numbers(0..2)).await.success();
    let mut consumed = vec![first.line().await, first.line().await];

    let mut second = tools.start(&consume);
    wait_for_members(&tools, 2, "1").await;
    let state = tools.ok(&format!("{DESCRIBE} --state")).await;
    assert_eq!(rows(&state)[0][3], "range");
    tools.produce(PRODUCE, &numbers(2..4)).await.success();
    consumed.extend([first.line().await, second.line().await]);

    assert_eq!(second.signal("INT").await.stdout, "");
    tools.produce(PRODUCE, &numbers(4..6)).await.success();
    consumed.extend([first.line().await, first.line().await]);
    let output = first.signal("INT").await;
    assert_eq!((output.stdout.as_str(), output.stderr.as_str()), ("", "Processed a total of 5 messages\n"));
    assert_eq!(sorted(&consumed.join("\n")), numbers(0..6));
    let offsets = tools.ok(DESCRIBE).await;
    assert_eq!(rows(&offsets).iter().map(|row| row[3]).collect::<Vec<_>>(), ["3", "3"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pattern_follows_topics_without_repeating_uncommitted_records() {
    let (_gateway, tools) = start_gateway().await;
    let properties = "--command-property metadata.max.age.ms=100 --command-property enable.auto.commit=false";
    let mut consumer = tools.start(&format!(r"{CONSUME} --include t\d {properties}"));
    for topic in ["t1", "t2", "t3"] {
        tools.produce(&format!("--topic {topic}"), &format!("{topic}\n")).await.success();
        assert_eq!(consumer.line().await, topic);
    }
    assert_eq!(consumer.signal("INT").await.stdout, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unknown_assignor_stops_the_consumer() {
    let (_gateway, tools) = start_gateway().await;
    let output = tools.run(&format!("{CONSUME} --topic t --command-property group.remote.assignor=nonsense")).await;
    output.assert(0, "terminating consumer process");
    output.assert(0, "assignor");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reconciling_group_shows_current_and_target_assignments() {
    let (_gateway, tools) = start_gateway().await;
    let paused = tools.start(&format!("{CONSUME} --topic t"));
    wait_for_members(&tools, 1, "2").await;
    paused.send_signal("STOP").await;
    let _waiting = tools.start(&format!("{CONSUME} --topic t"));
    tools.until("kafka-consumer-groups --list --state reconciling", |table| rows(table).len() == 1).await;

    let output = tools.run(&format!("{DESCRIBE} --members --verbose")).await;
    output.assert(0, "Warning: Consumer group 'g' is rebalancing.");
    let mut members = rows(&output.stdout);
    members.sort_by_key(|row| row[4]);
    assert_eq!([members[0][6], members[1][6]], ["-", "t:0,1"]);
    assert_ne!(members[1][5], members[1][7], "the paused member has not reached the target epoch");
    let mut targets = [members[0][8], members[1][8]];
    targets.sort_unstable();
    assert_eq!(targets, ["t:0", "t:1"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_migrating_group_shows_epochs_targets_and_the_protocol_of_each_member() {
    let (_gateway, tools) = start_gateway().await;
    let _upgraded = tools.start(&format!("{CONSUME} --topic t --command-property client.id=new"));
    wait_for_members(&tools, 1, "2").await;
    let _classic =
        tools.start("kafka-console-consumer --group g --topic t --command-property heartbeat.interval.ms=100");
    wait_for_members(&tools, 2, "1").await;
    tools.until("kafka-consumer-groups --list --type consumer --state stable", |table| rows(table).len() == 1).await;

    let state = tools.ok(&format!("{DESCRIBE} --state --verbose")).await;
    let epoch = rows(&state)[0][5];
    assert!(epoch.parse::<i32>().unwrap() > 1, "{state}");
    assert_eq!(rows(&state)[0][3..], ["uniform", "Stable", epoch, epoch, "2"]);
    let members = tools.ok(&format!("{DESCRIBE} --members --verbose")).await;
    assert_eq!(rows(&members).len(), 2);
    for row in rows(&members) {
        assert!(row[6].starts_with("t:"), "{members}");
        assert_eq!(row[5..], [epoch, row[6], epoch, row[6], &(row[3] == "new").to_string()]);
    }
}

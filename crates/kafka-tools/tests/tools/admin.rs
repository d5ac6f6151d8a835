//! The administrative tools.

use crate::process::{Files, rows, start_gateway};

#[tokio::test(flavor = "multi_thread")]
async fn topics_are_created_changed_and_deleted() {
    let (_gateway, tools) = start_gateway().await;
    let create = "kafka-topics --create --topic orders --partitions 2 --config retention.ms=3600000";
    assert_eq!(tools.ok(create).await, "Created topic orders.\n");
    let again = tools.run(create).await;
    again.assert(1, "TopicExistsException");
    assert_eq!(again.stdout, "Error while executing topic command : Topic 'orders' already exists.\n");
    assert_eq!(tools.ok(&format!("{create} --if-not-exists")).await, "");
    tools.ok("kafka-topics -create -topic=other").await;
    tools.ok("kafka-topics --alter --topic ord.* --partitions 3").await;
    let changes = "--delete-config retention.ms --add-config cleanup.policy=[compact,delete]";
    tools.ok(&format!("kafka-configs --alter --topic orders {changes}")).await;

    let described = tools.ok("kafka-topics --describe --topic orders").await;
    assert!(described.contains("\tPartitionCount: 3\tReplicationFactor: 1\tConfigs: cleanup.policy=compact,delete\n"));
    assert_eq!(described.lines().count(), 4);
    let id = described.split_whitespace().nth(3).unwrap();
    assert_eq!(tools.ok(&format!("kafka-topics --describe --topic-id {id}")).await, described);
    let configs = tools.ok("kafka-configs --describe --entity-type topics --entity-name orders").await;
    assert!(
        configs.starts_with("Dynamic configs for topic orders are:\n  cleanup.policy=compact,delete sensitive=false")
    );

    assert_eq!(tools.ok("kafka-topics --list").await, "orders\nother\n");
    tools.run("kafka-topics --delete --topic order").await.assert(1, "Topic 'order' does not exist");
    tools.ok("kafka-topics --delete --topic orders").await;
    tools.ok("kafka-topics --delete --topic orders --if-exists").await;
    assert_eq!(tools.ok("kafka-topics --list").await, "other\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_cluster_is_described() {
    let (gateway, tools) = start_gateway().await;
    let metadata = gateway.client().await.call(12, kafka_protocol::messages::MetadataRequest::default()).await;
    assert_eq!(tools.ok("kafka-cluster cluster-id").await, format!("Cluster ID: {}\n", metadata.cluster_id.unwrap()));
    let id = metadata.brokers[0].node_id.0;
    let versions = tools.ok("kafka-broker-api-versions").await;
    assert!(versions.starts_with(&format!("{} (id: {id} rack: null isFenced: false) -> (\n\tProduce(0): ", tools.0)));
    assert!(!versions.contains("UNKNOWN"), "{versions}");
    let configs = tools.ok(&format!("kafka-configs --describe --broker {id} --all")).await;
    assert!(configs.contains("\n  num.partitions="), "{configs}");
}

#[tokio::test(flavor = "multi_thread")]
async fn group_offsets_are_reset_and_deleted() {
    let (_gateway, tools) = start_gateway().await;
    tools.ok("kafka-topics --create --topic t --partitions 1").await;
    tools.produce("--topic t", "a\nb\nc\nd\n").await.success();
    assert_eq!(tools.ok("kafka-get-offsets --topic t").await, "t:0:4\n");
    let consume = "kafka-console-consumer --topic t --group g --from-beginning --max-messages 1";
    assert_eq!(tools.ok(consume).await, "a\n");
    let describe = "kafka-consumer-groups --describe --all-groups";
    assert_eq!(rows(&tools.ok(describe).await), [["g", "t", "0", "1", "4", "3", "-", "-", "-"]]);

    let reset = "kafka-consumer-groups --reset-offsets --group g";
    let plan = tools.ok(&format!("{reset} --all-topics --shift-by 2 --export")).await;
    assert_eq!(plan, "t,0,3\n\n");
    assert_eq!(tools.ok(consume).await, "b\n", "without --execute, nothing is committed");
    let files = Files::new();
    tools.ok(&format!("{reset} --from-file {} --execute", files.write("plan.csv", plan))).await;
    assert_eq!(tools.ok(consume).await, "d\n");
    tools.ok(&format!("{reset} --topic t:0 --to-offset -5 --execute")).await;
    assert_eq!(tools.ok(consume).await, "a\n");

    tools.ok("kafka-consumer-groups --reset-offsets --group h --topic t --to-latest --execute").await;
    assert_eq!(tools.ok("kafka-consumer-groups --list").await, "g\nh\n");
    assert!(tools.ok("kafka-consumer-groups --delete-offsets --group h --topic t").await.contains("Successful"));
    assert!(tools.ok("kafka-consumer-groups --delete --group g").await.ends_with("('g') was successful.\n"));
    assert_eq!(rows(&tools.ok(describe).await).len(), 0);
}

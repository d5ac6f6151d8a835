//! `kafka-share-groups`.

use wire::messages::{GroupId, ShareGroupHeartbeatRequest, TopicName};

use crate::{
    console::numbers,
    process::{rows, start_gateway},
};

const RESET: &str = "kafka-share-groups --reset-offsets --group g";
const DESCRIBE: &str = "kafka-share-groups --describe --group g";

#[tokio::test(flavor = "multi_thread")]
async fn offsets_are_reset_described_and_deleted() {
    let (_gateway, tools) = start_gateway().await;
    tools.ok("kafka-topics --create --topic t --partitions 1").await;
    tools.produce("--topic t", &numbers(0..5)).await.success();
    tools.run(&format!("{RESET} --topic t --to-earliest")).await.assert(1, "--execute");
    assert_eq!(rows(&tools.ok(&format!("{RESET} --topic t --to-offset 2 --execute")).await), [["g", "t", "0", "2"]]);
    assert_eq!(tools.ok(&format!("{RESET} --all-topics --to-latest --dry-run --export")).await, "t,0,5\n\n");
    assert_eq!(rows(&tools.ok(DESCRIBE).await), [["g", "t", "0", "2", "3"]]);

    let deleted = tools.ok("kafka-share-groups --delete-offsets --group g --topic t --topic u").await;
    assert_eq!(rows(&deleted).iter().map(|row| row[1]).collect::<Vec<_>>(), ["Successful", "Error:"]);
    assert!(tools.ok(DESCRIBE).await.contains("has no offset information"));
}

#[tokio::test(flavor = "multi_thread")]
async fn only_empty_share_groups_are_changed() {
    let (gateway, tools) = start_gateway().await;
    tools.ok("kafka-topics --create --topic t --partitions 2").await;
    tools.ok("kafka-consumer-groups --reset-offsets --group classic --topic t --to-earliest --execute").await;
    let join = ShareGroupHeartbeatRequest::default()
        .with_group_id(GroupId("g".into()))
        .with_member_id("a".into())
        .with_subscribed_topic_names(Some(vec![TopicName("t".into())]));
    let mut client = gateway.client().await;
    assert_eq!(client.call(1, join.clone()).await.error_code, 0);

    assert_eq!(rows(&tools.ok("kafka-share-groups --list --state").await), [["g", "Stable"]]);
    assert_eq!(rows(&tools.ok(&format!("{DESCRIBE} --members")).await)[0][4..], ["2", "t:0,1"]);
    assert_eq!(rows(&tools.ok(&format!("{DESCRIBE} --state --verbose")).await)[0][3..], ["Stable", "2", "2", "1"]);
    tools.run(&format!("{RESET} --topic t --to-earliest --execute")).await.assert(1, "is not empty");
    let failed = tools.ok("kafka-share-groups --delete --group g --group classic").await;
    assert!(failed.contains("GroupNotEmptyException") && failed.contains("'classic' is not a share group"), "{failed}");

    assert_eq!(client.call(1, join.with_member_epoch(-1)).await.error_code, 0);
    assert!(tools.ok("kafka-share-groups --delete --all-groups").await.contains("('g') was successful"));
    assert_eq!(tools.ok("kafka-share-groups --list").await, "");
    assert_eq!(tools.ok("kafka-consumer-groups --list").await, "classic\n");
}

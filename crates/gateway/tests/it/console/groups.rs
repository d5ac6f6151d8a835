//! Groups of every kind, seen from a gateway that coordinates them and from one that does not.

use std::time::Duration;

use rdkafka::{
    ClientConfig, Message,
    consumer::{BaseConsumer, CommitMode, Consumer},
};
use serde_json::{Value, json};
use testkit::{TestGateway, Wait};

use super::{Api, enable, record};
use crate::{
    roles::run,
    share_groups::{heartbeat, join},
    two_gateways::{Second, any_port},
};

/// Returns when the consumer has received and committed a record, with its offset.
fn consume_one(gateway: &TestGateway, protocol: &str) -> (BaseConsumer, i64) {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", gateway.bootstrap()).set("group.id", protocol).set("group.protocol", protocol);
    config.set("client.id", "reader").set("auto.offset.reset", "earliest").set("enable.auto.commit", "false");
    let consumer: BaseConsumer = config.create().unwrap();
    consumer.subscribe(&["t"]).unwrap();
    let wait = Wait::start();
    let offset = loop {
        wait.check(protocol);
        if let Some(Ok(message)) = consumer.poll(Duration::from_millis(100)) {
            consumer.commit_message(&message, CommitMode::Sync).unwrap();
            break message.offset();
        }
    };
    (consumer, offset)
}

#[track_caller]
fn wait_for(api: &Api, group: &str, is_expected: impl Fn(&Value) -> bool) -> Value {
    let wait = Wait::start();
    loop {
        let described = api.get(&format!("/group?name={group}"));
        if is_expected(&described) {
            return described;
        }
        wait.pause_blocking(&described);
    }
}

fn reset_to(api: &Api, group: &str, offset: i64) -> String {
    let offsets = json!({"topic": "t", "offsets": [{"partition": 0, "offset": offset.to_string()}]});
    api.outcome(&format!("PUT /group/offsets?name={group}"), &offsets)
}

#[tokio::test(flavor = "multi_thread")]
async fn every_gateway_describes_and_resets_a_kafka_group() {
    let gateway = TestGateway::start_with(|config| {
        enable(config);
        config.server.groups.group_initial_rebalance_delay_ms = 0;
    })
    .await;
    let second = Second::start(&gateway, any_port(), enable).await;
    let apis = [Api::of(&gateway), Api::at(second.http_address())];
    apis[0].create_topic("t", 1);
    for key in ["a", "b", "c", "d"] {
        apis[0].ok("POST /records", &record("t", key));
    }
    for protocol in ["classic", "consumer"] {
        let mut expected = 0;
        for (api, next) in apis.iter().zip([3, 2]) {
            let (consumer, offset) = consume_one(&gateway, protocol);
            assert_eq!(offset, expected, "{protocol}");
            let group = wait_for(api, protocol, |group| group["summary"]["state"] == "Stable");
            assert_eq!(group["summary"]["kind"], protocol);
            assert_eq!(group["summary"]["lag_records"], (3 - offset).to_string());
            assert_eq!(group["members"][0]["client_id"], "reader");
            assert_eq!(group["members"][0]["assignment"], json!([{"topic": "t", "partitions": [0]}]));
            assert_eq!(reset_to(api, protocol, 0), "409 NON_EMPTY_GROUP");
            drop(consumer);
            wait_for(api, protocol, |group| group["summary"]["state"] == "Empty");
            assert_eq!(reset_to(api, protocol, 5), "400 OFFSET_OUT_OF_RANGE");
            assert_eq!(reset_to(api, protocol, next), "204 OK");
            expected = next;
        }
        assert_eq!(consume_one(&gateway, protocol).1, expected, "{protocol}");
    }
    second.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sql_readers_and_pgqueue_workers_are_groups_too() {
    let gateway = TestGateway::start_with(enable).await;
    let (api, mut sql) = (Api::of(&gateway), gateway.database().connection().await);
    api.create_topic("t", 1);
    for key in ["a", "b"] {
        api.ok("POST /records", &record("t", key));
    }
    let readers = "SELECT queue.metadata_queue_ack(receipt) FROM queue.metadata_queue_receive('queue', 't', 2); \
        SELECT queue.metadata_queue_consume('ordered', 't', 2); \
        INSERT INTO queue.metadata_queue_consumer_registration (consumer_group, topic_id) SELECT 'workers', id FROM queue.metadata_queue_topic; \
        INSERT INTO queue.metadata_queue_message_group_lease (message_id, message_enqueued_at, consumer_group, lock_owner, locked_until) \
        SELECT id, enqueued_at, 'workers', 'worker-1', now() + interval '1 hour' FROM queue.metadata_queue_message";
    run(&mut sql, readers).await;
    let groups = api.get("/groups");
    let summary =
        |group: &Value| json!([group["name"], group["kind"], group["state"], group["members"], group["topics"]]);
    let expected = json!([
        ["ordered", "sql", "Active", 0, ["t"]],
        ["queue", "sql", "Active", 0, ["t"]],
        ["workers", "pgqueue", "Active", 1, ["t"]]
    ]);
    assert_eq!(Value::from_iter(groups["items"].as_array().unwrap().iter().map(summary)), expected);
    assert_eq!(api.get("/queues")["total"], 1);

    for (group, read) in [("queue", "receive"), ("ordered", "consume")] {
        assert_eq!(reset_to(&api, group, 1), "204 OK");
        let next = format!("SELECT \"offset\" FROM queue.metadata_queue_{read}('{group}', 't', 9)");
        assert_eq!(
            sqlx::query_scalar::<_, i64>(sqlx::AssertSqlSafe(next)).fetch_all(&mut sql).await.unwrap(),
            [1],
            "{group}"
        );
        assert_eq!(api.get(&format!("/group?name={group}"))["summary"]["kind"], "sql");
    }
    assert_eq!(reset_to(&api, "missing", 0), "404 GROUP_ID_NOT_FOUND");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_share_group_is_reset_as_a_queue_once_it_is_empty() {
    let gateway = TestGateway::start_with(|config| {
        enable(config);
        config.server.share_groups.group_share_assignment_interval_ms = 0;
    })
    .await;
    let (api, mut client) = (Api::of(&gateway), gateway.client().await);
    api.create_topic("t", 1);
    for key in ["a", "b"] {
        api.ok("POST /records", &record("t", key));
    }
    assert_eq!(client.call(1, join("g", "m", "t")).await.error_code, 0);
    let group = api.get("/group?name=g");
    assert_eq!((&group["summary"]["kind"], &group["members"][0]["id"]), (&json!("share"), &json!("m")));
    assert_eq!(group["members"][0]["assignment"], json!([{"topic": "t", "partitions": [0]}]));
    assert_eq!(reset_to(&api, "g", 1), "409 NON_EMPTY_GROUP");
    assert_eq!(client.call(1, heartbeat("g", "m", -1)).await.error_code, 0);
    assert_eq!(reset_to(&api, "g", 1), "204 OK");
    assert_eq!(api.get("/queue?group=g&topic=t")["ready"], "1");
}

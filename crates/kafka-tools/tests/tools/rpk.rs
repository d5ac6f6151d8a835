//! `rpk`, which the comparison with Kafka's tools cannot cover.

use crate::process::{Process, rows, run, start_gateway};

#[tokio::test(flavor = "multi_thread")]
async fn the_quick_start_of_redpanda_works() {
    let (gateway, _) = start_gateway().await;
    let brokers = format!("-X brokers={}", gateway.bootstrap());
    let rpk = async |command: &str| run(&format!("rpk {command} {brokers}")).await;
    assert_eq!(rows(&rpk("topic create chat -p 3 -r 1 -c retention.ms=60000").await.success()), [["chat", "OK"]]);
    let again = rpk("topic create chat").await;
    assert!(again.code == 1 && again.stdout.contains("TOPIC_ALREADY_EXISTS"), "{again:?}");
    assert_eq!(rows(&rpk("topic list").await.success()), [["chat", "3", "1"]]);
    assert!(rpk("cluster info").await.success().contains("\n1*    127.0.0.1  "));

    let mut producer = Process::start(&format!("rpk topic produce chat -k a -p 2 -H h:v {brokers}"));
    producer.write("one\ntwo\n").await;
    assert!(producer.finish().await.success().starts_with("Produced to partition 2 at offset 0 with timestamp "));
    let record: serde_json::Value = serde_json::from_str(&rpk("topic consume chat -n 1").await.success()).unwrap();
    assert_eq!([&record["key"], &record["value"], &record["headers"][0]["value"]], ["a", "one", "v"]);
    assert_eq!(rpk("topic consume chat -o :end -f %p/%o/%v,").await.success(), "2/0/one,2/1/two,");
    for expected in ["one", "two"] {
        assert_eq!(rpk("topic consume chat -g readers -n1 -f %v").await.success(), expected);
    }
    assert_eq!(rows(&rpk("topic delete chat").await.success()), [["chat", "OK"]]);
    rpk("security acl list").await.assert(1, "is not supported");
}

#[tokio::test(flavor = "multi_thread")]
async fn cluster_health_is_that_of_the_gateway() {
    let (gateway, _) = start_gateway().await;
    let command = format!("rpk cluster health -X admin.hosts={}", gateway.http_address());
    let health = run(&format!("{command} --exit-when-healthy")).await.success();
    assert!(health.lines().any(|line| line.split_whitespace().eq(["Healthy:", "true"])), "{health}");
    gateway.stop().await;
    assert_ne!(run(&command).await.code, 0);
}

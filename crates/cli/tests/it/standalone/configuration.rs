//! Kafka settings that are stored in the database or span several brokers.

use kafka_protocol::{
    messages::{DescribeConfigsRequest, MetadataRequest, describe_configs_request::DescribeConfigsResource},
    protocol::StrBytes,
};
use testkit::{Client, TestDatabase, wait_until_blocking};

use super::broker::{Broker, kcat, psql, succeeded};

const STATIC_BROKER_CONFIG: i8 = 4;
const DEFAULT_CONFIG: i8 = 5;

/// The cluster ID, and the value and source of the topic's `retention.ms`.
async fn describe(broker: &Broker) -> (String, String, i8) {
    let mut client = Client::connect(([127, 0, 0, 1], broker.port).into()).await;
    let cluster_id = client.call(12, MetadataRequest::default()).await.cluster_id.unwrap().to_string();
    let topic = DescribeConfigsResource::default()
        .with_resource_type(2)
        .with_resource_name(StrBytes::from_static_str("events"))
        .with_configuration_keys(Some(vec![StrBytes::from_static_str("retention.ms")]));
    let described = client.call(4, DescribeConfigsRequest::default().with_resources(vec![topic])).await;
    let retention = &described.results[0].configs[0];
    (cluster_id, retention.value.as_ref().unwrap().to_string(), retention.config_source)
}

#[tokio::test]
async fn topic_defaults_follow_the_file_and_the_first_cluster_id_is_kept() {
    let database = TestDatabase::empty().await;
    let mut broker = Broker::new();
    broker.set("PGQUEUE_GATEWAY_DATABASE_URL", database.url());
    let listeners = format!(
        "\u{feff}listeners = PLAINTEXT://:{0}\r\nadvertised.listeners=PLAINTEXT://localhost:{0}\r\n",
        broker.port
    );
    let stored = "SELECT partition_count, retention_max_age_seconds FROM queue.metadata_queue_topic";
    for (settings, retention, source, columns) in [
        ("cluster.id=first\nlog.retention.hours=2", "7200000", STATIC_BROKER_CONFIG, "1|7200\n"),
        ("cluster.id=second\nlog.retention.minutes=1", "60000", STATIC_BROKER_CONFIG, "1|60\n"),
        ("", "604800000", DEFAULT_CONFIG, "1|604800\n"),
    ] {
        let file = broker.write("server.properties", &format!("{listeners}{settings}"));
        broker.spawn(&["serve", "--config", &file]);
        broker.wait_for_output("serving");
        broker.produce("1");
        assert_eq!(describe(&broker).await, ("first".to_owned(), retention.to_owned(), source));
        assert_eq!(succeeded(psql(database.url(), stored)), columns);
        assert_eq!(broker.output().contains("keeping the stored ID"), settings.contains("second"));
        assert_eq!(broker.stop("-TERM"), Some(0));
    }
}

#[tokio::test]
async fn several_brokers_need_a_shared_database() {
    let database = TestDatabase::empty().await;
    let mut brokers = [Broker::new(), Broker::new()];
    for broker in &mut brokers {
        // Without KAFKA_BROKER_ID, as with `docker compose up --scale`.
        broker.set("KAFKA_ZOOKEEPER_CONNECT", "localhost:1");
        broker.set("KAFKA_DEFAULT_REPLICATION_FACTOR", "2");
        broker.spawn(&["standalone"]);
        assert_eq!(broker.exit_code(), Some(2));
        assert!(broker.output().contains("PGQUEUE_GATEWAY_DATABASE_URL: postgres://"), "{}", broker.output());
        broker.set("PGQUEUE_GATEWAY_DATABASE_URL", database.url());
        broker.start();
        assert!(!broker.postgres_dir().exists());
    }
    wait_until_blocking("both brokers are listed", || {
        succeeded(kcat(brokers[0].port, &["-L"], "")).contains(" 2 brokers")
    });
    brokers[0].produce("1");
    assert_eq!(brokers[1].consume(), "1\n");
}

//! GetTelemetrySubscriptions and PushTelemetry: what clients report is told to Prometheus.

use bytes::Bytes;
use kafka_protocol::messages::{ApiKey, ApiVersionsRequest, GetTelemetrySubscriptionsRequest, PushTelemetryRequest};
use rdkafka::{
    ClientConfig,
    producer::{FutureProducer, FutureRecord},
};
use testkit::{Client, PATIENCE, TestGateway, Wait};
use uuid::Uuid;

use crate::{
    alter_configs::set,
    configs::CLIENT_METRICS,
    metrics::until,
    two_gateways::{Second, any_port},
};

async fn subscribe(client: &mut Client, interval: &str, clients: &str) {
    for (config, value) in [("interval.ms", interval), ("match", clients), ("metrics", "*")] {
        set(client, CLIENT_METRICS, "all", config, value).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn librdkafka_reports_what_it_is_asked_for() {
    let gateway = TestGateway::start().await;
    let mut client = gateway.client().await;
    let mut tells_of_telemetry = async || {
        let told = client.call(0, ApiVersionsRequest::default()).await;
        told.api_keys.iter().any(|api| api.api_key == ApiKey::GetTelemetrySubscriptions as i16)
    };
    assert!(!tells_of_telemetry().await, "nobody asks for metrics");
    subscribe(&mut gateway.client().await, "200", "client_id=orders-[0-9]+").await;
    assert!(tells_of_telemetry().await);
    let producer = |id: &str| {
        let mut config = ClientConfig::new();
        config.set("bootstrap.servers", gateway.bootstrap()).set("client.id", id);
        config.create::<FutureProducer>().unwrap()
    };
    let (asked, other) = (producer("orders-1"), producer("another"));
    for producer in [&other, &asked] {
        let record = FutureRecord::to("t").key("k").payload("v");
        producer.send(record, PATIENCE).await.unwrap();
    }
    until(gateway.http_address(), |series| {
        let of = |id: &str| {
            let label = format!("client_id=\"{id}\"");
            series.keys().any(|name| name.starts_with("org_apache_kafka_producer") && name.contains(&label))
        };
        assert!(!of("another"));
        of("orders-1")
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_report_is_taken_by_any_gateway_and_only_if_it_was_asked_for() {
    let first = TestGateway::start().await;
    let mut one = first.client().await;
    subscribe(&mut one, "3600000", "").await;
    let second = Second::start(&first, any_port(), |_| {}).await;
    let mut two = Client::connect(second.address()).await;
    let wait = Wait::start();
    while two.call(0, GetTelemetrySubscriptionsRequest::default()).await.requested_metrics.is_empty() {
        wait.pause("the subscription").await;
    }
    let asked = one.call(0, GetTelemetrySubscriptionsRequest::default()).await;
    assert_eq!((asked.error_code, asked.push_interval_ms, asked.delta_temporality), (0, 300_000, false));
    assert!(!asked.client_instance_id.is_nil() && asked.requested_metrics[0].as_str() == "*");
    let again = GetTelemetrySubscriptionsRequest::default().with_client_instance_id(asked.client_instance_id);
    assert_eq!(one.call(0, again).await.error_code, 89, "before its time");

    let id = asked.client_instance_id;
    let push = |id, subscription_id, codec, metrics: &'static [u8]| {
        PushTelemetryRequest::default()
            .with_client_instance_id(id)
            .with_subscription_id(subscription_id)
            .with_compression_type(codec)
            .with_metrics(Bytes::from_static(metrics))
    };
    static MUCH: [u8; (1 << 20) + 1] = [0; (1 << 20) + 1];
    let subscription = asked.subscription_id;
    for (request, code) in [
        (push(Uuid::nil(), subscription, 0, b""), 42),
        (push(id, subscription, 9, b""), 76),
        (push(id, subscription, 0, &MUCH), 118),
        (push(id, subscription, 4, b"no zstd"), 87),
        (push(Uuid::new_v4(), subscription, 0, b""), 117),
        (push(id, subscription, 0, b"no report"), 87),
    ] {
        assert_eq!(one.call(0, request).await.error_code, code);
    }
    assert_eq!(two.call(0, push(id, subscription, 0, b"")).await.error_code, 0);
    second.stop().await;
}

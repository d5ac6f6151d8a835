//! Quotas: set, described, and seen to, on every gateway.

use std::time::{Duration, Instant};

use kafka_protocol::{
    messages::{
        AlterClientQuotasRequest, CreateTopicsRequest, DescribeClientQuotasRequest,
        alter_client_quotas_request::{EntityData, EntryData, OpData},
    },
    protocol::StrBytes,
};
use testkit::{Client, TestGateway, Wait};

use crate::{
    samples::{batch, creatable, fetch, metadata, produce},
    sasl,
    two_gateways::{Second, any_port},
};

/// How the test's client calls itself.
const CLIENT: &str = "testkit";

type Ops<'a> = &'a [(&'static str, Option<f64>)];

fn alteration(entity: &[(&'static str, Option<&'static str>)], ops: Ops<'_>) -> AlterClientQuotasRequest {
    let entity = entity.iter().map(|(kind, name)| {
        EntityData::default()
            .with_entity_type(StrBytes::from_static_str(kind))
            .with_entity_name(name.map(StrBytes::from_static_str))
    });
    let ops = ops.iter().map(|(name, value)| {
        let op = OpData::default().with_key(StrBytes::from_static_str(name));
        op.with_value(value.unwrap_or_default()).with_remove(value.is_none())
    });
    let entry = EntryData::default().with_entity(entity.collect()).with_ops(ops.collect());
    AlterClientQuotasRequest::default().with_entries(vec![entry])
}

pub(crate) async fn set(client: &mut Client, ops: Ops<'_>) {
    let answer = client.call(1, alteration(&[("client-id", Some(CLIENT))], ops)).await;
    assert_eq!(answer.entries[0].error_code, 0, "{answer:?}");
}

/// As `user/client-id: quota=value`, with `*` for the default.
async fn described(client: &mut Client) -> Vec<String> {
    let answer = client.call(1, DescribeClientQuotasRequest::default()).await;
    let entries = answer.entries.unwrap();
    let mut described: Vec<String> = entries
        .iter()
        .map(|entry| {
            let entity = entry.entity.iter().map(|part| part.entity_name.as_ref().map_or("*", StrBytes::as_str));
            let values = entry.values.iter().map(|value| format!("{}={}", value.key.as_str(), value.value));
            format!("{}: {}", entity.collect::<Vec<_>>().join("/"), values.collect::<Vec<_>>().join(" "))
        })
        .collect();
    described.sort();
    described
}

async fn gateway() -> (TestGateway, Client) {
    let gateway = TestGateway::start().await;
    let mut client = gateway.client().await;
    client.call(12, metadata("t")).await;
    (gateway, client)
}

#[tokio::test(flavor = "multi_thread")]
async fn quotas_are_kept_by_entity() {
    let (_gateway, mut client) = gateway().await;
    let (rate, share) = ("producer_byte_rate", "request_percentage");
    for (entity, ops) in [
        (&[("client-id", Some("c"))][..], &[(rate, Some(1e6)), (share, Some(12.5))][..]),
        (&[("client-id", None), ("user", Some("u"))], &[(rate, Some(5e5))]),
        (&[("client-id", Some("c"))], &[(rate, None)]),
    ] {
        for version in 0..=1 {
            assert_eq!(client.call(version, alteration(entity, ops)).await.entries[0].error_code, 0);
        }
    }
    let expected = ["*/u: producer_byte_rate=500000", "c: request_percentage=12.5"];
    assert_eq!(described(&mut client).await, expected);
    for refused in [
        alteration(&[("client-id", Some("c"))], &[(share, Some(1.0)), (rate, Some(-1.0))]),
        alteration(&[("client-id", Some("c"))], &[("connection_creation_rate", Some(1.0))]),
        alteration(&[("ip", None)], &[(rate, Some(1.0))]),
        alteration(&[], &[(rate, Some(1.0))]),
    ] {
        let answer = client.call(1, refused).await;
        assert!(answer.entries[0].error_code == 42 && answer.entries[0].error_message.is_some(), "{answer:?}");
    }
    let checked = alteration(&[("client-id", Some("c"))], &[(share, None)]).with_validate_only(true);
    assert_eq!(client.call(1, checked).await.entries[0].error_code, 0);
    assert_eq!(described(&mut client).await, expected, "nothing has changed");
    assert_eq!(
        client.call(1, alteration(&[("client-id", Some("c"))], &[(share, None)])).await.entries[0].error_code,
        0
    );
    assert_eq!(described(&mut client).await, expected[..1]);
}

/// Ten seconds' worth is free.
#[tokio::test(flavor = "multi_thread")]
async fn a_producer_above_its_quota_is_told_to_wait_and_has_to() {
    let (_gateway, mut client) = gateway().await;
    let of_size = |bytes| produce("t", -1, batch(&vec![b'x'; bytes]));
    assert_eq!(client.call(9, of_size(20_000)).await.throttle_time_ms, 0);
    set(&mut client, &[("producer_byte_rate", Some(1_700.0))]).await;
    assert_eq!(client.call(9, of_size(500)).await.throttle_time_ms, 0);
    let start = Instant::now();
    let answer = client.call(9, of_size(20_000)).await;
    assert_eq!(answer.responses[0].partition_responses[0].error_code, 0, "it is stored all the same");
    let wait = answer.throttle_time_ms;
    // 20,000 bytes and a header less 17,000, at 1,700 a second. Time in between can only refill the first 500 bytes.
    assert!((1_000..2_500).contains(&wait), "{wait} ms");
    assert_eq!(client.call(12, metadata("t")).await.throttle_time_ms, 0);
    assert!(start.elapsed() >= Duration::from_millis(wait as u64 - 100), "{:?}", start.elapsed());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_consumer_above_its_quota_gets_less_at_a_time_and_is_told_to_wait() {
    let (_gateway, mut client) = gateway().await;
    for _ in 0..10 {
        client.call(9, produce("t", -1, batch(&[b'x'; 10_000]))).await;
    }
    let size = async |client: &mut Client| {
        let answer = client.call(11, fetch("t", 0, 0)).await;
        (answer.responses[0].partitions[0].records.as_ref().unwrap().len(), answer.throttle_time_ms)
    };
    assert!(size(&mut client).await > (100_000, 0));
    set(&mut client, &[("consumer_byte_rate", Some(5_000.0))]).await;
    let (bytes, wait) = size(&mut client).await;
    assert!((30_000..50_000).contains(&bytes) && wait == 0, "{bytes} bytes, {wait} ms");
    assert!(size(&mut client).await.1 > 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn time_is_counted_on_every_gateway() {
    let (first, mut one) = gateway().await;
    let second = Second::start(&first, any_port(), |_| {}).await;
    let mut two = Client::connect(second.address()).await;
    set(&mut one, &[("request_percentage", Some(0.000_1))]).await;
    for client in [&mut one, &mut two] {
        let wait = Wait::start();
        while client.call(12, metadata("t")).await.throttle_time_ms == 0 {
            wait.check("throttling");
        }
    }
    second.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_quota_of_a_user_is_his_alone() {
    let gateway = sasl::start(&["alice", "bob"], |_| {}).await;
    let (mut alice, mut bob) = (sasl::log_in(&gateway, "alice").await, sasl::log_in(&gateway, "bob").await);
    bob.call(12, metadata("t")).await;
    let quota = alteration(&[("user", Some("alice"))], &[("producer_byte_rate", Some(1_000.0))]);
    assert_eq!(bob.call(1, quota).await.entries[0].error_code, 0);
    for (client, has_to_wait) in [(&mut alice, true), (&mut bob, false)] {
        let large = || produce("t", -1, batch(&[b'x'; 10_000]));
        client.call(9, large()).await;
        assert_eq!(client.call(9, large()).await.throttle_time_ms > 0, has_to_wait);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_address_above_its_connection_rate_is_disconnected() {
    let (gateway, mut client) = gateway().await;
    let limit = |rate| alteration(&[("ip", Some("127.0.0.1"))], &[("connection_creation_rate", rate)]);
    assert_eq!(client.call(1, limit(Some(1.0))).await.entries[0].error_code, 0);
    assert_eq!(described(&mut client).await, ["127.0.0.1: connection_creation_rate=1"]);
    let (wait, mut accepted) = (Wait::start(), 0);
    while gateway.client().await.try_call(12, metadata("t")).await.is_some() {
        accepted += 1;
        wait.check("no connection was closed");
    }
    assert!(accepted >= 10, "the rate is averaged over ten seconds, but only {accepted} were accepted");
    assert_eq!(client.call(1, limit(None)).await.entries[0].error_code, 0);
    assert!(gateway.client().await.try_call(12, metadata("t")).await.is_some());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_above_its_mutation_rate_cannot_create_topics() {
    let (gateway, mut client) = gateway().await;
    set(&mut client, &[("controller_mutation_rate", Some(0.1))]).await;
    let request = CreateTopicsRequest::default().with_topics(vec![creatable("a", 50), creatable("b", 1)]);
    let response = client.call(7, request).await;
    assert_eq!([response.topics[0].error_code, response.topics[1].error_code], [0, 89]);
    assert!(response.throttle_time_ms > 0);
    let b = metadata("b").with_allow_auto_topic_creation(false);
    assert_eq!(gateway.client().await.call(12, b).await.topics[0].error_code, 3);
}

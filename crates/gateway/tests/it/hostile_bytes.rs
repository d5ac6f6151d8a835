//! Bytes that no client sends: that connection closes, and others do not notice (storage.md Invariant 8). What they cost in
//! memory is tested with a process of its own (`memory.rs` of the crate `cli`).

use futures::FutureExt;
use kafka_protocol::messages::ApiVersionsRequest;
use testkit::{Client, TestGateway, frame};

use crate::samples::{batch, metadata, produce};

async fn assert_closes(gateway: &TestGateway, what: &str, bytes: &[u8]) {
    let mut client = gateway.client().await;
    // The gateway may close before all was sent.
    let _ = client.send_bytes(bytes).await;
    let answer = client.receive_frame().await;
    assert!(matches!(answer, Ok(None)), "{what}: {answer:?}");
}

async fn assert_serves(client: &mut Client) {
    let response = client.call(0, ApiVersionsRequest::default()).await;
    assert_eq!(response.error_code, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn strangers_on_the_port() {
    let gateway = TestGateway::start().await;
    let mut steady = gateway.client().await;
    let produce_limit = 104_857_600_i32;
    let mut oversized = frame(0, 7, &[]);
    oversized[..4].copy_from_slice(&(produce_limit + 1).to_be_bytes());
    let mut large_metadata = frame(3, 7, &[]);
    large_metadata[..4].copy_from_slice(&(8_388_608_i32 + 1).to_be_bytes());
    for (what, bytes) in [
        ("TLS", &b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03random"[..]),
        ("HTTP", b"GET / HTTP/1.1\r\nHost: kafka\r\n\r\n"),
        ("SSH", b"SSH-2.0-OpenSSH_9.6\r\n"),
        ("negative length", b"\xff\xff\xff\xff\0\x12\0\0"),
        ("least length", b"\x80\0\0\0\0\x12\0\0"),
        ("zero length", b"\0\0\0\0\0\x12\0\0"),
        ("header does not fit", b"\0\0\0\x09\0\x12\0\0\0\0\0\x01\0"),
        ("Produce above its limit", &oversized),
        ("Metadata above its limit", &large_metadata),
        ("unknown key", &frame(999, 0, &[])),
        ("negative key", &frame(-1, 0, &[])),
        ("a key of Kafka's that is not served", &frame(4, 0, &[])),
        ("client id longer than the frame", b"\0\0\0\x0a\0\x12\0\0\0\0\0\x01\x7f\xff"),
        ("nothing but ones", &[0xff; 4096]),
        ("zero length and no more", b"\0\0\0\0"),
        ("negative length and no more", b"\xff\xff\xff\xff"),
        ("a length above all limits and no more", b"\x7f\xff\xff\xff"),
    ] {
        assert_closes(&gateway, what, bytes).await;
        assert_serves(&mut steady).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn unfinished_requests_hold_nobody_up() {
    let gateway = TestGateway::start().await;
    let mut unfinished = Vec::new();
    for bytes in [&b"\0"[..], b"\0\0\0\x20\0\x03", b"\x06\0\0\0\0\0\0\x07\0\0"] {
        let mut client = gateway.client().await;
        client.send_bytes(bytes).await.unwrap();
        unfinished.push(client);
    }
    assert_serves(&mut gateway.client().await).await;
}

/// Large requests that are announced and never come leave the memory to those that do.
#[tokio::test(flavor = "multi_thread")]
async fn announced_bytes_hold_nobody_up() {
    let gateway = TestGateway::start_with(|config| {
        (config.server.limits.max_request_bytes, config.server.limits.produce_memory_bytes) = (8 << 20, 8 << 20);
    })
    .await;
    let mut announced = Vec::new();
    for _ in 0..10 {
        let mut head = frame(0, 7, &[0; 1_000]);
        head[..4].copy_from_slice(&(8_i32 << 20).to_be_bytes());
        let mut client = gateway.client().await;
        client.send_bytes(&head).await.unwrap();
        announced.push(client);
    }
    let mut client = gateway.client().await;
    client.call(12, metadata("t")).await;
    let large = vec![0; 900_000];
    let stored = client.call(9, produce("t", -1, batch(&large))).await;
    assert_eq!(stored.responses[0].partition_responses[0].error_code, 0);
    let is_open = |client: &mut Client| client.receive_frame().now_or_never().is_none();
    assert!(announced.iter_mut().all(is_open), "the request had to wait until other connections were closed");
}

#[tokio::test(flavor = "multi_thread")]
async fn api_versions_of_the_future_can_fall_back() {
    let gateway = TestGateway::start().await;
    let mut client = gateway.client().await;
    for version in [5_i16, 127, -1, i16::MAX] {
        client.send_bytes(&frame(18, version, b"\x80a body of another time")).await.unwrap();
        let answer = client.receive_frame().await.unwrap().expect("an answer");
        // Header v0: the correlation id alone. Error 35, one entry: key 18, versions 0 to 4.
        assert_eq!(&answer[..], b"\0\0\0\x01\0\x23\0\0\0\x01\0\x12\0\0\0\x04", "version {version}");
    }
    assert_serves(&mut client).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn client_software_is_checked() {
    let gateway = TestGateway::start().await;
    let mut client = gateway.client().await;
    for (name, version, code) in [("librdkafka", "2.15.0", 0), ("", "1", 42), ("bad name", "1", 42), ("a", "-", 42)] {
        let request = ApiVersionsRequest::default()
            .with_client_software_name(name.to_owned().into())
            .with_client_software_version(version.to_owned().into());
        assert_eq!(client.call(3, request).await.error_code, code, "{name:?} {version:?}");
    }
}

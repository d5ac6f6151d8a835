//! What requests may cost in memory that no honest client sends (storage.md Invariant 8).

use gateway::api::APIS;
use kafka_protocol::messages::{
    ApiVersionsRequest, FetchRequest, MetadataRequest,
    fetch_request::{FetchPartition, FetchTopic},
    metadata_request::MetadataRequestTopic,
};
use testkit::{Client, PATIENCE, TestDatabase, frame};
use tokio::time::timeout;

use crate::{
    process::GatewayProcess,
    slow_postgres::{name, produce},
};

const MIB: u64 = 1024 * 1024;

#[tokio::test(flavor = "multi_thread")]
async fn huge_claims_in_every_api() {
    let database = TestDatabase::new().await;
    let gateway = GatewayProcess::start(database.url(), &[]);
    let mut steady = Client::connect(gateway.address()).await;
    steady.call(0, ApiVersionsRequest::default()).await;
    let before = gateway.peak_memory();
    for api in APIS {
        for version in api.served_min..=api.max {
            for claim in
                [&b"\x7f\xff\xff\xf0"[..], b"\0\x7f\xff\xff\xf0", b"\0\xff\xff\xff\xff\x0f", b"\xff\xff\xff\xff\x07"]
            {
                // Where the claim is read as something harmless the answer is one, too.
                for padding in [0, 64] {
                    let mut client = Client::connect(gateway.address()).await;
                    let body = [claim, &vec![0x7f; padding]].concat();
                    client.send_bytes(&frame(api.key, version, &body)).await.unwrap();
                    let answer = timeout(PATIENCE, client.receive_frame()).await;
                    assert!(answer.is_ok(), "{} v{version} {claim:?} is not answered and not closed", api.name);
                }
            }
        }
    }
    steady.call(0, ApiVersionsRequest::default()).await;
    let grown = gateway.peak_growth(before) / MIB;
    assert!(grown < 64, "memory grew by {grown} MiB");
}

/// 100 MB of empty strings would be gigabytes of structs; at the limit of such requests they are
/// refused or stay small.
#[tokio::test(flavor = "multi_thread")]
async fn many_small_elements() {
    let database = TestDatabase::new().await;
    let gateway = GatewayProcess::start(database.url(), &[]);
    let before = gateway.peak_memory();
    let names = 1_000_000_u32;
    let mut body = names.to_be_bytes().to_vec();
    body.resize(4 + names as usize * 2, 0);
    let mut client = Client::connect(gateway.address()).await;
    client.send_bytes(&frame(3, 1, &body)).await.unwrap();
    let _ = client.receive_frame().await.unwrap();
    let grown = gateway.peak_growth(before) / MIB;
    assert!(grown < 256, "memory grew by {grown} MiB");
}

/// Answers that nobody reads fill their budget and no more; others get theirs, if smaller.
#[tokio::test(flavor = "multi_thread")]
async fn unread_answers_are_bounded() {
    let database = TestDatabase::new().await;
    let budget = (16 * MIB).to_string();
    let gateway = GatewayProcess::start(database.url(), &["--fetch-memory-bytes", &budget]);
    let mut client = Client::connect(gateway.address()).await;
    let topic = MetadataRequestTopic::default().with_name(Some(name()));
    client.call(12, MetadataRequest::default().with_topics(Some(vec![topic]))).await;
    for _ in 0..16 {
        let stored = client.call(9, produce(1_000_000)).await;
        assert_eq!(stored.responses[0].partition_responses[0].error_code, 0);
    }
    let everything = 50 * MIB as i32;
    let partition = FetchPartition::default().with_current_leader_epoch(-1).with_partition_max_bytes(everything);
    let request = FetchRequest::default()
        .with_max_bytes(everything)
        .with_session_epoch(-1)
        .with_topics(vec![FetchTopic::default().with_topic(name()).with_partitions(vec![partition])]);
    let before = gateway.peak_memory();
    let mut unread = Vec::new();
    for _ in 0..40 {
        let mut client = Client::connect(gateway.address()).await;
        let _ = client.send(11, request.clone()).await;
        unread.push(client);
    }
    let answer = timeout(PATIENCE, client.call(11, request)).await.unwrap();
    assert_eq!((answer.error_code, answer.responses[0].partitions[0].error_code), (0, 0));
    assert_eq!(answer.responses[0].partitions[0].high_watermark, 16);
    let grown = gateway.peak_growth(before) / MIB;
    assert!(grown < 128, "memory grew by {grown} MiB");
}

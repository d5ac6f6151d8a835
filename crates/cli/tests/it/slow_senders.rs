//! Clients that send only part of a request, or send it slowly (storage.md Invariant 8).

use std::{net::SocketAddr, time::Duration};

use kafka_protocol::messages::{ApiKey, MetadataRequest, ProduceResponse, metadata_request::MetadataRequestTopic};
use testkit::{Client, TestDatabase, frame};
use tokio::{task::JoinSet, time::sleep};
use wire::messages::ResponseKind;

use crate::{
    process::GatewayProcess,
    slow_postgres::{name, produce},
};

const KIB: usize = 1024;
const MIB: usize = 1024 * KIB;
/// Of both Produce and other requests.
const BUDGET: usize = 16 * MIB;
const SENDERS: usize = 300;

/// The senders are fast enough to never time out, so a blocked client would stay blocked.
#[tokio::test(flavor = "multi_thread")]
async fn trickling_senders_do_not_block_other_clients() {
    let _place = crate::AT_WORK.acquire().await;
    for (api, size) in
        [(ApiKey::Produce, 200 * KIB), (ApiKey::Produce, MIB), (ApiKey::Produce, BUDGET), (ApiKey::Metadata, MIB)]
    {
        let (_database, gateway, mut client) = start().await;
        let before = gateway.peak_memory();
        let _senders = trickle(gateway.address(), api, size).await;
        for bytes in [10, 100 * KIB, 900 * KIB] {
            assert_stored(&client.call(9, produce(bytes)).await);
        }
        let topics = vec![MetadataRequestTopic::default().with_name(Some(name())); 1_000];
        assert_eq!(client.call(12, MetadataRequest::default().with_topics(Some(topics))).await.topics[0].error_code, 0);
        let grown = gateway.peak_growth(before) as usize / MIB;
        assert!(grown < 96, "memory grew by {grown} MiB with {api:?} requests of {size} bytes");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_slow_large_request_completes_among_trickling_senders() {
    let _place = crate::AT_WORK.acquire().await;
    let (_database, gateway, mut client) = start().await;
    let _senders = trickle(gateway.address(), ApiKey::Produce, MIB).await;
    let request = wire::encode_request(ApiKey::Produce as i16, 9, 1, None, &produce(1_000_000).into()).unwrap();
    for chunk in request.chunks(8 * KIB) {
        client.send_bytes(chunk).await.unwrap();
        sleep(Duration::from_millis(25)).await;
    }
    let response = client.receive_frame().await.unwrap().expect("the connection stays open");
    let (_, response) = wire::decode_response(ApiKey::Produce as i16, 9, response).unwrap();
    let ResponseKind::Produce(response) = response else { panic!("{response:?}") };
    assert_stored(&response);
}

async fn start() -> (TestDatabase, GatewayProcess, Client) {
    let (database, budget) = (TestDatabase::new().await, BUDGET.to_string());
    let options = ["--produce-memory-bytes", "--max-request-bytes", "--other-memory-bytes"].map(|flag| [flag, &budget]);
    let gateway = GatewayProcess::start(database.url(), options.as_flattened());
    let mut client = Client::connect(gateway.address()).await;
    let topic = MetadataRequestTopic::default().with_name(Some(name()));
    client.call(12, MetadataRequest::default().with_topics(Some(vec![topic]))).await;
    (database, gateway, client)
}

/// Each sender sends half of a request, at most 1 MiB, and then 1 KiB per second. They stop when the set is dropped.
async fn trickle(gateway: SocketAddr, api: ApiKey, size: usize) -> JoinSet<()> {
    let request = bytes::Bytes::from(frame(api as i16, 9, &vec![0; size - KIB]));
    let mut senders = JoinSet::new();
    for _ in 0..SENDERS {
        let (mut client, mut rest) = (Client::connect(gateway).await, request.clone());
        client.send_bytes(&rest.split_to(KIB)).await.unwrap();
        senders.spawn(async move {
            let mut chunk = (size / 2).min(MIB);
            while rest.len() > chunk && client.send_bytes(&rest.split_to(chunk)).await.is_ok() {
                chunk = KIB;
                sleep(Duration::from_secs(1)).await;
            }
        });
    }
    senders
}

fn assert_stored(response: &ProduceResponse) {
    assert_eq!((response.responses[0].partition_responses[0].error_code, response.throttle_time_ms), (0, 0));
}

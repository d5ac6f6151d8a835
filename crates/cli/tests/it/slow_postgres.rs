//! A Postgres that takes records more slowly than they come: producers are slowed with it, the gateway's memory stays
//! bounded, and all is quick again with it.

use std::{
    net::SocketAddr,
    time::{Duration, Instant},
};

use kafka_protocol::messages::{
    MetadataRequest, ProduceRequest, ProduceResponse, TopicName,
    metadata_request::MetadataRequestTopic,
    produce_request::{PartitionProduceData, TopicProduceData},
};
use testkit::{Client, TestDatabase, wait_until};
use tokio::{task::JoinSet, time::sleep};
use wire::batch::{BatchBuilder, TimestampType};

use crate::{link::Link, process::GatewayProcess, supervised::health};

const MIB: usize = 1024 * 1024;
/// `--produce-memory-bytes`
const BUDGET: usize = 8 * MIB;
/// Each with one request of a MiB: many times the budget, so that what is kept of all of them stands out against
/// the buffers that the allocator has not given back yet.
const PRODUCERS: usize = 192;
/// How long the link stays slow while a small request waits behind the producers.
const SLOW_TIME: Duration = Duration::from_millis(500);

#[tokio::test(flavor = "multi_thread")]
async fn producers_are_slowed_with_postgres_and_memory_stays_bounded() {
    let _place = crate::AT_WORK.acquire().await;
    let database = TestDatabase::on_private_server().await;
    let link = Link::to(database.server().port()).await;
    let budget = BUDGET.to_string();
    let options = ["--produce-memory-bytes", &budget, "--max-request-bytes", &budget];
    let gateway = GatewayProcess::start(&link.url(database.url()), &options);
    let mut client = Client::connect(gateway.address()).await;
    let topic = MetadataRequestTopic::default().with_name(Some(name()));
    client.call(12, MetadataRequest::default().with_topics(Some(vec![topic]))).await;
    let quick = latency(&mut client).await;
    let before = gateway.peak_memory();

    link.slow_down(Duration::from_millis(20));
    let mut producers: JoinSet<_> = (0..PRODUCERS).map(|_| produce_much(gateway.address())).collect();
    let mut throttled = 0;
    while throttled == 0 {
        throttled = producers.join_next().await.expect("no producer was throttled").unwrap();
    }
    let recovered = async {
        wait_until("slow, but it serves", async || health(gateway.http_address()).status.success()).await;
        sleep(SLOW_TIME).await;
        link.slow_down(Duration::ZERO);
    };
    let (slow, ()) = tokio::join!(latency(&mut client), recovered);
    producers.join_all().await;
    let grown = gateway.peak_growth(before);
    println!("{quick:?}, then {slow:?}; throttled by {throttled} ms; {} MiB more memory", grown / MIB as u64);
    assert!(slow > Duration::from_millis(200), "{slow:?}");
    assert!(grown < (PRODUCERS * MIB / 2) as u64, "{grown} bytes for {PRODUCERS} MiB that wait");
    wait_until("quick appends", async || latency(&mut client).await < slow / 4).await;

    link.cut();
    wait_until("not ready", async || !health(gateway.http_address()).status.success()).await;
    link.resume();
    wait_until("ready", async || health(gateway.http_address()).status.success()).await;
}

pub fn name() -> TopicName {
    TopicName("records".into())
}

/// Of a small record.
async fn latency(client: &mut Client) -> Duration {
    let start = Instant::now();
    check(&client.call(9, produce(10)).await);
    start.elapsed()
}

/// The `throttle_time_ms` of the answer.
async fn produce_much(gateway: SocketAddr) -> i32 {
    let answer = Client::connect(gateway).await.call(9, produce(MIB - 1_000)).await;
    check(&answer);
    answer.throttle_time_ms
}

fn check(answer: &ProduceResponse) {
    assert_eq!(answer.responses[0].partition_responses[0].error_code, 0, "{answer:?}");
}

/// One record of so many bytes.
pub fn produce(bytes: usize) -> ProduceRequest {
    let mut batch = BatchBuilder::new(0, -1, TimestampType::CreateTime);
    batch.push(0, 0, None, Some(&vec![b'x'; bytes]), [].into_iter()).unwrap();
    let partition = PartitionProduceData::default().with_index(0).with_records(Some(batch.finish()));
    let topic = TopicProduceData::default().with_name(name()).with_partition_data(vec![partition]);
    ProduceRequest::default().with_acks(-1).with_timeout_ms(30_000).with_topic_data(vec![topic])
}

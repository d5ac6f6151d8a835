//! The long poll of ShareFetch.

use std::time::{Duration, Instant};

use futures::{StreamExt, stream::FuturesUnordered};
use testkit::{Client, LONG_WAIT_MS, TestDatabase, TestGateway, Wait};
use wire::ErrorCode;

use crate::{
    metrics,
    share_consumer::*,
    two_gateways::{Second, any_port},
};

pub(crate) async fn until_waiting(address: std::net::SocketAddr, requests: u32) {
    metrics::until(address, |found| found["kafka_parked_fetches"] == f64::from(requests)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_waiting_request_receives_appended_and_released_records_on_any_gateway() {
    for format in FORMATS {
        let mut fixture = Fixture::new(format).await;
        let second = Second::start(&fixture.gateway, any_port(), |_| {}).await;
        let (mut a, mut b) = (fixture.consumer("a").await, fixture.consumer_at(second.address(), "b").await);
        let (here, start) = (fixture.gateway.http_address(), Instant::now());
        assert_eq!(a.fetch_with(9, &[], |request| request.max_wait_ms = 300).await, []);
        assert!(start.elapsed() >= Duration::from_millis(300));

        let append = async {
            until_waiting(here, 1).await;
            fixture.produce(0..5).await;
        };
        assert_eq!(tokio::join!(a.wait(2), append).0, deliveries(0..2, 1));
        assert_eq!(a.fetch(9).await, deliveries(2..5, 1));
        let release = async {
            until_waiting(second.http_address(), 1).await;
            a.acknowledge(&[(3, 3, &[RELEASE])]).await
        };
        assert_eq!(tokio::join!(b.wait(9), release), (vec![(3, 2)], ErrorCode::None));
        second.kill();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn min_bytes_collects_records_and_does_not_delay_acknowledgements() {
    let mut fixture = Fixture::new("rows").await;
    fixture.produce(0..2).await;
    let (mut a, mut b) = (fixture.consumer("a").await, fixture.consumer("b").await);
    assert_eq!((b.fetch(1).await, a.fetch(1).await), (vec![(0, 1)], vec![(1, 1)]));
    fixture.produce(2..3).await;
    let request = a.fetch_request(3, &[(1, 1, &[ACCEPT])]).with_min_bytes(100_000).with_max_wait_ms(LONG_WAIT_MS);
    let waiting = a.client.send(2, request).await;
    fixture.until("SELECT (ready, in_flight) = (0, 2) FROM queue.metadata_queue_queues").await;
    assert_eq!(b.acknowledge(&[(0, 0, &[RELEASE])]).await, ErrorCode::None);
    fixture.produce(3..5).await;
    assert_eq!(delivered(&a.client.receive(waiting).await), [(0, 2), (2, 1), (3, 1)]);

    let found = a.fetch_with(9, &[], |request| (request.min_bytes, request.max_wait_ms) = (100_000, 100)).await;
    assert_eq!(found, [(4, 1)], "the wait ends with fewer bytes");
}

#[tokio::test(flavor = "multi_thread")]
async fn idle_members_share_their_queries_and_each_record_reaches_one() {
    const MEMBERS: u32 = 40;
    let mut fixture = Fixture::new("rows").await;
    // Counts the acquisitions, including those that find nothing.
    let counting = "CREATE SEQUENCE queue.calls; \
        ALTER FUNCTION queue.metadata_queue_kafka_share_acquire RENAME TO counted; \
        CREATE FUNCTION queue.metadata_queue_kafka_share_acquire(text, text, bigint, int[], int, bigint, int, int, bool, bool) \
        RETURNS TABLE (partition_id int, first_offset bigint, last_offset bigint, delivery_count int) LANGUAGE sql AS \
        'SELECT nextval(''queue.calls''); SELECT * FROM queue.counted($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)'";
    fixture.sql(counting).await;
    let mut waiting = FuturesUnordered::new();
    for member in 0..MEMBERS {
        let mut client = Client::connect(fixture.gateway.address()).await;
        let request = open_request(GROUP, &member.to_string(), fixture.topic_id).with_max_records(1);
        let sent = client.send(2, request.with_max_wait_ms(LONG_WAIT_MS)).await;
        waiting.push(async move { (delivered(&client.receive(sent).await), client) });
    }
    until_waiting(fixture.gateway.http_address(), MEMBERS).await;
    let start = Instant::now();
    fixture.sql("SELECT setval('queue.calls', 1)").await;
    let mut served = Vec::new();
    for offset in 0..10 {
        fixture.produce(offset..offset + 1).await;
        let (found, client) = waiting.next().await.unwrap();
        assert_eq!(found, [(offset, 1)]);
        served.push(client);
    }
    let mut connection = fixture.gateway.database().connection().await;
    let calls: i64 = sqlx::query_scalar("SELECT last_value FROM queue.calls").fetch_one(&mut connection).await.unwrap();
    let polls = start.elapsed().as_millis() as i64 / 250 + 1;
    assert!(calls <= 3 * 10 + polls, "{calls} queries for 10 appends and {polls} polls");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_shutdown_ends_the_wait_and_sends_the_consumer_elsewhere() {
    let fixture = Fixture::new("rows").await;
    let second = Second::start(&fixture.gateway, any_port(), |_| {}).await;
    let mut a = fixture.consumer_at(second.address(), "a").await;
    let request = a.fetch_request(9, &[]).with_max_wait_ms(LONG_WAIT_MS);
    let waiting = a.client.send(2, request).await;
    until_waiting(second.http_address(), 1).await;
    second.stop().await;
    let response = a.client.receive(waiting).await;
    assert_eq!(fetch_error(&response), ErrorCode::NotLeaderOrFollower);
    assert_eq!(partitions(&response)[0].current_leader.leader_id, -1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_session_and_its_locks_survive_a_restart_of_postgres() {
    let gateway = TestGateway::start_on(TestDatabase::on_private_server().await, |_| {}).await;
    let mut fixture = Fixture::on(gateway, "rows").await;
    fixture.produce(0..2).await;
    let mut a = fixture.consumer("a").await;
    assert_eq!(a.fetch(1).await, [(0, 1)]);
    fixture.gateway.database().server().stop(local_postgres::StopMode::Immediate).unwrap();
    let request = a.fetch_request(1, &[(0, 0, &[ACCEPT])]);
    let response = a.client.call(2, request).await;
    let (partition, unavailable) = (partitions(&response)[0], ErrorCode::KafkaStorageError);
    assert_eq!([partition.error_code, partition.acknowledge_error_code], [unavailable.code(); 2]);

    fixture.gateway.database().server().restart().unwrap();
    let wait = Wait::start();
    while let code = a.acknowledge(&[(0, 0, &[ACCEPT])]).await
        && code != ErrorCode::None
    {
        assert_eq!(code, unavailable);
        wait.pause("the acknowledgement").await;
    }
    assert_eq!(a.wait(9).await, [(1, 1)]);
}

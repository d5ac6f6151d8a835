//! Order by key, pauses and the limit of records in flight apply to share consumers.

use sqlx::postgres::PgListener;
use testkit::PATIENCE;
use tokio::time::timeout;
use wire::ErrorCode;

use crate::{
    alter_configs::{APPEND, DELETE, SUBTRACT, alter},
    configs,
    share_consumer::*,
};

const PAUSED: &str = "pgqueue.paused.topics";

async fn change(fixture: &mut Fixture, operation: i8, name: &str, value: &str) {
    assert_eq!(alter(&mut fixture.admin, configs::GROUP, GROUP, &[(operation, name, Some(value))]).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_has_one_record_in_flight_and_keeps_its_order_through_retries() {
    let mut fixture = Fixture::new("rows").await;
    fixture.configure_group("pgqueue.order", "key").await;
    fixture.sql("SELECT queue.metadata_queue_send_batch_text('jobs', '{a,a,b,a,b}', '{0,1,2,3,4}')").await;
    fixture.until("SELECT NOT EXISTS (SELECT FROM queue.metadata_queue_kafka_outbox)").await;
    let (mut a, mut b) = (fixture.consumer("a").await, fixture.consumer("b").await);
    assert_eq!(a.wait(9).await, [(0, 1), (2, 1)]);
    assert_eq!(b.fetch(9).await, []);
    assert_eq!(a.acknowledge(&[(0, 0, &[RELEASE])]).await, ErrorCode::None);
    assert_eq!(b.fetch(9).await, [(0, 2)]);
    assert_eq!(a.fetch_with(9, &[(2, 2, &[ACCEPT])], |_| {}).await, [(4, 1)]);
    assert_eq!(b.fetch_with(9, &[(0, 0, &[REJECT])], |_| {}).await, [(1, 1)]);
    let (waited, acknowledged) = tokio::join!(a.wait(9), b.acknowledge(&[(1, 1, &[ACCEPT])]));
    assert_eq!((waited, acknowledged), (vec![(3, 1)], ErrorCode::None));
}

#[tokio::test(flavor = "multi_thread")]
async fn ordering_batch_rows_by_key_is_an_error_that_skips_no_record() {
    let mut fixture = Fixture::new("batches").await;
    fixture.produce(0..2).await;
    let mut a = fixture.consumer("a").await;
    assert_eq!(a.fetch(2).await, deliveries(0..2, 1));
    fixture.configure_group("pgqueue.order", "key").await;
    fixture.produce(2..4).await;
    let request = a.fetch_request(9, &[(0, 1, &[ACCEPT])]);
    let response = a.client.call(2, request).await;
    assert_eq!(fetch_error(&response), ErrorCode::InvalidConfig);
    let partition = partitions(&response)[0];
    assert!(partition.error_message.as_ref().unwrap().contains("pgqueue.order=key"), "{partition:?}");
    assert_eq!(partition.acknowledge_error_code, 0);
    change(&mut fixture, DELETE, "pgqueue.order", "").await;
    assert_eq!(a.fetch(9).await, deliveries(2..4, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pause_stops_deliveries_but_not_acknowledgements() {
    for format in FORMATS {
        let mut fixture = Fixture::new(format).await;
        fixture.produce(0..6).await;
        let mut a = fixture.consumer("a").await;
        fixture.configure_group(PAUSED, "other").await;
        assert_eq!(a.fetch(2).await, deliveries(0..2, 1));
        change(&mut fixture, APPEND, PAUSED, TOPIC).await;
        assert_eq!(a.fetch_with(9, &[(0, 1, &[ACCEPT, RELEASE])], |_| {}).await, []);
        let resume = change(&mut fixture, SUBTRACT, PAUSED, "other,jobs");
        assert_eq!(tokio::join!(a.wait(1), resume).0, [(1, 2)]);
        fixture.until("SELECT NOT EXISTS (SELECT FROM queue.metadata_queue_kafka_config WHERE configs ? 'pgqueue.paused.topics')").await;

        fixture.configure_group(PAUSED, "*").await;
        assert_eq!(a.fetch(9).await, []);
        let resume = fixture.sql("SELECT queue.metadata_queue_resume('workers')");
        assert_eq!(tokio::join!(a.wait(9), resume).0, deliveries(2..6, 1));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_resume_notifies_sql_workers() {
    let mut fixture = Fixture::new("rows").await;
    fixture.produce(0..1).await;
    fixture.sql("SELECT queue.metadata_queue_pause('workers', 'jobs')").await;
    let mut listener = PgListener::connect(fixture.gateway.database().url()).await.unwrap();
    let receive = || sqlx::raw_sql("SELECT FROM queue.metadata_queue_receive('workers', 'jobs')");
    assert!(receive().fetch_all(&mut listener).await.unwrap().is_empty());
    listener.listen("queue_metadata_queue_ready").await.unwrap();
    fixture.sql("SELECT queue.metadata_queue_resume('workers', 'jobs')").await;
    assert_eq!(timeout(PATIENCE, listener.recv()).await.unwrap().unwrap().payload(), TOPIC);
    assert_eq!(receive().fetch_all(&mut listener).await.unwrap().len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_limit_in_flight_holds_across_consumers_and_within_a_batch() {
    for format in FORMATS {
        let mut fixture = Fixture::new(format).await;
        fixture.configure_group("pgqueue.max.in.flight", "3").await;
        fixture.produce(0..9).await;
        let (mut a, mut b) = (fixture.consumer("a").await, fixture.consumer("b").await);
        assert_eq!(a.fetch_with(2, &[], |request| request.share_acquire_mode = 0).await, deliveries(0..2, 1));
        assert_eq!(b.fetch(9).await, [(2, 1)]);
        assert_eq!(b.fetch(9).await, []);
        assert_eq!(tokio::join!(b.wait(9), a.acknowledge(&[(0, 1, &[ACCEPT])])).0, deliveries(3..5, 1));
        fixture.configure_group("pgqueue.max.in.flight", "0").await;
        assert_eq!(a.fetch(9).await, deliveries(5..9, 1));
    }
}

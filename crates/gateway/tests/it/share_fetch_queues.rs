//! Share consumers with priorities, delays, dead letters and SQL workers.

use testkit::LONG_WAIT_MS;
use wire::{
    ErrorCode,
    batch::{BatchView, Records},
};

use crate::{samples, share_consumer::*};

const APPENDED: &str = "SELECT NOT EXISTS (SELECT FROM queue.metadata_queue_kafka_outbox)";

/// Sends records whose values are their expected offsets.
async fn send(fixture: &Fixture, offsets: std::ops::Range<i64>, arguments: &str) {
    let values = format!("ARRAY(SELECT generate_series({}, {})::text)", offsets.start, offsets.end - 1);
    fixture.sql(&format!("SELECT queue.metadata_queue_send_batch_text('jobs', NULL, {values}, {arguments})")).await;
    fixture.until(APPENDED).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn urgent_records_pass_the_backlog_and_arrive_without_the_records_between() {
    let fixture = Fixture::new("rows").await;
    for first in [0, 1_000, 2_000] {
        send(&fixture, first..first + 999, "priority => 5").await;
        send(&fixture, first + 999..first + 1_000, "priority => 0").await;
    }
    let mut a = fixture.consumer("a").await;
    let request = a.fetch_request(10, &[]);
    let response = a.client.call(2, request).await;
    let expected: Vec<i64> = (0..7).chain([999, 1_999, 2_999]).collect();
    assert_eq!(offsets(&partitions(&response)[0].records), expected);
    assert_eq!(delivered(&response), deliveries(expected, 1));
    assert_eq!(a.acknowledge(&[(0, 6, &[ACCEPT]), (1_999, 1_999, &[ACCEPT])]).await, ErrorCode::None);
}

#[tokio::test(flavor = "multi_thread")]
async fn delayed_and_released_records_wait_until_they_are_due() {
    let mut fixture = Fixture::new("rows").await;
    fixture.configure_group("pgqueue.retry.backoff.ms", "600000").await;
    send(&fixture, 0..1, "delay => '1 hour'").await;
    fixture.produce(1..2).await;
    let mut a = fixture.consumer("a").await;
    assert_eq!(a.fetch(9).await, [(1, 1)]);
    assert_eq!(a.fetch_with(9, &[(1, 1, &[RELEASE])], |_| {}).await, []);
    let skip_time = fixture.sql("UPDATE queue.metadata_queue_kafka_queue_waiting SET due_at = now()");
    assert_eq!(tokio::join!(a.wait(9), skip_time).0, [(0, 1), (1, 2)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn rejected_and_exhausted_records_become_dead_letters() {
    let mut fixture = Fixture::new("rows").await;
    fixture.create_topic("dlq.jobs", 1).await;
    fixture.configure_topic("dlq.jobs", "errors.deadletterqueue.group.enable", "true").await;
    fixture.configure_group("errors.deadletterqueue.topic.name", "dlq.jobs").await;
    fixture.configure_group("share.delivery.count.limit", "2").await;
    fixture.produce(0..2).await;
    let mut a = fixture.consumer("a").await;
    assert_eq!(a.fetch(9).await, deliveries(0..2, 1));
    assert_eq!(a.fetch_with(9, &[(0, 1, &[RELEASE, REJECT])], |_| {}).await, [(0, 2)]);
    assert_eq!(a.fetch_with(9, &[(0, 0, &[RELEASE])], |_| {}).await, []);
    for (position, source_offset) in [(0, b"1"), (1, b"0")] {
        let mut response = fixture.admin.call(12, samples::fetch("dlq.jobs", position, LONG_WAIT_MS)).await;
        let batches = response.responses.remove(0).partitions.remove(0).records.unwrap();
        let record = Records::new(BatchView::parse(&batches).unwrap().0.payload()).next().unwrap().unwrap();
        assert!(record.headers.iter().any(|header| header == (b"__dlq.errors.offset", Some(source_offset))));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sql_worker_and_a_share_consumer_take_from_one_queue() {
    for format in FORMATS {
        let mut fixture = Fixture::new(format).await;
        fixture.produce(0..6).await;
        let (mut a, mut worker) = (fixture.consumer("a").await, fixture.gateway.database().connection().await);
        let receive = || {
            let sql =
                r#"SELECT "offset", delivery_count, receipt FROM queue.metadata_queue_receive('workers', 'jobs', 2)"#;
            sqlx::query_as::<_, (i64, i32, String)>(sql)
        };
        assert_eq!(a.fetch(2).await, deliveries(0..2, 1));
        let received = receive().fetch_all(&mut worker).await.unwrap();
        assert_eq!([received[0].0, received[1].0], [2, 3]);
        assert_eq!(a.acknowledge(&[(2, 2, &[ACCEPT])]).await, ErrorCode::InvalidRecordState);

        let settle = sqlx::query("SELECT queue.metadata_queue_ack($1), queue.metadata_queue_nack($2)");
        settle.bind(&received[0].2).bind(&received[1].2).execute(&mut worker).await.unwrap();
        assert_eq!(a.fetch(9).await, [(3, 2), (4, 1), (5, 1)]);
        assert_eq!(a.acknowledge(&[(0, 1, &[ACCEPT, RELEASE]), (3, 5, &[ACCEPT])]).await, ErrorCode::None);
        let received = receive().fetch_all(&mut worker).await.unwrap();
        assert_eq!(received.iter().map(|row| (row.0, row.1)).collect::<Vec<_>>(), [(1, 2)]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn records_that_cannot_be_read_are_released() {
    let mut fixture = Fixture::new("batches").await;
    fixture.produce(0..2).await;
    fixture.sql("UPDATE queue.metadata_queue_message SET payload = payload || '\\x00'").await;
    let mut a = fixture.consumer("a").await;
    let request = a.fetch_request(9, &[]);
    assert_eq!(fetch_error(&a.client.call(2, request).await), ErrorCode::CorruptMessage);
    fixture.sql("UPDATE queue.metadata_queue_message SET payload = substr(payload, 1, length(payload) - 1)").await;
    assert_eq!(a.wait(9).await, deliveries(0..2, 2));
}

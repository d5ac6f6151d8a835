//! Share consumers receive the records that retention keeps below the log start offset (queues.md section 7).

use gateway::config::Config;
use testkit::{LONG_WAIT_MS, TestGateway, wait_until};
use wire::{
    ErrorCode,
    batch::{BatchBuilder, BatchView, Records, TimestampType},
};

use crate::{alter_configs, metrics, samples, share_consumer::*, share_groups};

const MESSAGE: &str = "queue.metadata_queue_message";

async fn start(format: &str) -> Fixture {
    let often = |config: &mut Config| {
        config.server.maintenance.log_retention_check_interval_ms = 100;
        config.server.share_groups.group_share_max_record_lock_duration_ms = LONG_WAIT_MS;
        config.server.share_groups.group_share_record_lock_duration_ms = LONG_WAIT_MS;
    };
    let mut fixture = Fixture::on(TestGateway::start_with(often).await, format).await;
    fixture.configure_topic(TOPIC, "retention.ms", "3600000").await;
    fixture
}

/// Moves all records to an old time partition, and waits until retention has passed them and dropped it.
async fn expire(fixture: &mut Fixture, log_end: i64) {
    let old = "queue.metadata_queue_kafka_add_time_partition('long_ago', '2020-01-01Z', '2020-01-02Z')";
    fixture.sql(&format!("SELECT {old}; UPDATE {MESSAGE} SET enqueued_at = '2020-01-01 12:00Z'")).await;
    // A changed limit makes retention examine the old time partitions again.
    fixture.configure_topic(TOPIC, "retention.ms", "3500000").await;
    fixture.until("SELECT to_regclass('queue.long_ago') IS NULL").await;
    wait_until("the new log start offset", async || {
        let response = fixture.admin.call(12, samples::fetch(TOPIC, log_end - 1, 0)).await;
        response.responses[0].partitions[0].error_code == ErrorCode::OffsetOutOfRange.code()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_delayed_record_reaches_old_and_new_groups_and_the_others_count_as_expired() {
    for format in FORMATS {
        let mut fixture = start(format).await;
        fixture.configure_topic(TOPIC, "pgqueue.scheduling.headers", "true").await;
        let mut a = fixture.consumer("a").await;
        assert_eq!(a.fetch(9).await, []);
        fixture.produce(0..2).await;
        let mut delayed = BatchBuilder::new(0, -1, TimestampType::CreateTime);
        let header = (&b"pgqueue.delay.ms"[..], Some(&b"86400000"[..]));
        delayed.push(0, 1_700_000_000_000, None, Some(b"2"), [header].into_iter()).unwrap();
        fixture.admin.call(12, samples::produce(TOPIC, -1, delayed.finish())).await;
        fixture.produce(3..5).await;
        expire(&mut fixture, 5).await;
        assert_eq!(a.fetch(9).await, []);
        let expired = r#"pgqueue_gateway_queue_expired_records_total{consumergroup="workers",topic="jobs"}"#;
        metrics::until(fixture.gateway.http_address(), |series| series.get(expired) == Some(&4.0)).await;

        let skip_delay = format!(
            "UPDATE {MESSAGE} SET kafka_deliver_at = now() WHERE kafka_deliver_at IS NOT NULL;
             UPDATE queue.metadata_queue_kafka_queue_retained SET deliver_at = now(), needed_at = now();
             UPDATE queue.metadata_queue_kafka_queue_waiting SET due_at = now()"
        );
        fixture.sql(&skip_delay).await;
        assert_eq!(a.wait(9).await, [(2, 1)]);
        assert_eq!(a.acknowledge(&[(2, 2, &[ACCEPT])]).await, ErrorCode::None);
        fixture.until("SELECT (ready, in_flight, delayed) = (0, 0, 0) FROM queue.metadata_queue_queues").await;

        alter_configs::set(&mut fixture.admin, 32, "late", "share.auto.offset.reset", "earliest").await;
        assert_eq!(fixture.admin.call(1, share_groups::join("late", "b", TOPIC)).await.error_code, 0);
        let request = open_request("late", "b", fixture.topic_id);
        assert_eq!(delivered(&fixture.admin.call(2, request).await), [(2, 1)]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_record_in_flight_is_retried_and_becomes_a_dead_letter_with_its_value() {
    for (format, is_compressed) in [("rows", false), ("batches", false), ("batches", true)] {
        let mut fixture = start(format).await;
        fixture.create_topic("dlq.jobs", 1).await;
        fixture.configure_topic("dlq.jobs", "errors.deadletterqueue.group.enable", "true").await;
        fixture.configure_group("errors.deadletterqueue.topic.name", "dlq.jobs").await;
        fixture.configure_group("errors.deadletterqueue.copy.record.enable", "true").await;
        if is_compressed {
            fixture.produce_compressed(0..3).await;
        } else {
            fixture.produce(0..3).await;
        }
        fixture.produce(3..4).await;
        let mut a = fixture.consumer("a").await;
        assert_eq!(a.fetch(2).await, deliveries(0..2, 1));
        expire(&mut fixture, 4).await;

        assert_eq!(a.acknowledge(&[(0, 1, &[ACCEPT, RELEASE])]).await, ErrorCode::None);
        assert_eq!(a.wait(9).await, [(1, 2)]);
        assert_eq!(a.acknowledge(&[(1, 1, &[REJECT])]).await, ErrorCode::None);
        let mut response = fixture.admin.call(12, samples::fetch("dlq.jobs", 0, LONG_WAIT_MS)).await;
        let batches = response.responses.remove(0).partitions.remove(0).records.unwrap();
        let letter = Records::new(BatchView::parse(&batches).unwrap().0.payload()).next().unwrap().unwrap();
        assert_eq!(letter.value, Some(&b"1"[..]), "{format}");
        assert_eq!(a.fetch(9).await, []);
    }
}

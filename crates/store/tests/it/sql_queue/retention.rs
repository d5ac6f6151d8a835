//! Delayed and unfinished records under retention.

use std::collections::BTreeMap;

use store::{Offset, PartitionKey, StorageFormat};
use testkit::TestDatabase;

use super::{Session, offsets, values};
use crate::{
    pgqueue::PROFILES,
    records::{Log, plain},
};

const ROWS: &str = "SELECT enqueue_seq - 1 FROM q_message ORDER BY 1";
const EXPIRED: &str = "SELECT expired FROM q_queues WHERE consumer_group = 'g'";

/// Applies a retention of one minute as if `later` had passed.
async fn apply_retention(session: &mut Session, later: &str) {
    session.run("UPDATE q_topic SET retention_max_age_seconds = 60 WHERE topic_name = 'log'").await;
    session.run(&format!("SELECT q_kafka_apply_retention(now() + '{later}')")).await;
}

async fn end_delays(session: &mut Session) {
    session.run("UPDATE q_message SET kafka_deliver_at = now() WHERE kafka_deliver_at IS NOT NULL").await;
    session.run("UPDATE q_kafka_queue_retained SET deliver_at = now() WHERE deliver_at IS NOT NULL").await;
    session.run("UPDATE q_kafka_queue_waiting SET due_at = now() WHERE isfinite(due_at)").await;
}

/// Offsets 2 and 3 have a delay of 30 days, and 3 is urgent. Offsets 0, 1, 4 and 5 have none.
async fn with_reminders(database: &TestDatabase) -> Session {
    let mut worker = Session::with_backlog(database, 1, 2).await;
    worker.send(1, ", delay => '30 days'").await;
    worker.send(1, ", delay => '30 days', priority => 0").await;
    worker.send(2, "").await;
    worker
}

#[tokio::test]
async fn delayed_records_outlive_the_rest_of_their_topic_for_old_and_new_groups() {
    for profile in PROFILES {
        let database = TestDatabase::with_profile(profile).await;
        let mut worker = with_reminders(&database).await;
        let jobs = worker.receive(9).await;
        worker.ack(&jobs).await;
        worker.run(r#"INSERT INTO q_kafka_config VALUES ('group', 'ordered', '{"pgqueue.order": "key"}')"#).await;
        apply_retention(&mut worker, "1 hour").await;
        assert_eq!((worker.text(ROWS).await, worker.start_offsets().await), ("2, 3, 5".into(), "6".into()));
        assert_eq!((worker.counts().await, worker.text(EXPIRED).await), ("0 0 2 0".into(), "0".into()));
        assert_eq!(worker.text("SELECT count(*) FROM q_receive('early', 'log', 9)").await, "0");
        assert_eq!(worker.text("SELECT delayed, ready FROM q_queues WHERE consumer_group = 'early'").await, "2 0");
        end_delays(&mut worker).await;
        for (group, expected) in [("g", "2, 3"), ("early", "2, 3"), ("late", "2, 3"), ("ordered", "2")] {
            // The timeout does not apply to the running statement, but ends the call's time budget at its start.
            let topic = "'log' || left(set_config('statement_timeout', '1', true), 0)";
            let received = format!(r#"SELECT "offset" FROM q_receive('{group}', {topic}, 9) ORDER BY 1"#);
            assert_eq!(worker.text(&received).await, expected, "{group}");
        }
    }
}

#[tokio::test]
async fn unfinished_records_that_retention_removes_are_counted_once() {
    let database = TestDatabase::new().await;
    let mut worker = with_reminders(&database).await;
    let jobs = worker.receive(2).await;
    worker.ack(&jobs[..1]).await;
    assert_eq!(worker.settle("nack($1)", &jobs[1..]).await, Ok(1));
    for (later, expired, counts, rows) in [
        ("1 hour", "3", "0 0 2 0", "2, 3, 5"),
        ("30 days", "3", "0 0 2 0", "2, 3, 5"),
        ("31 days", "5", "0 0 0 0", "5"),
    ] {
        apply_retention(&mut worker, later).await;
        let found = [worker.text(EXPIRED).await, worker.counts().await, worker.text(ROWS).await];
        assert_eq!(found, [expired, counts, rows], "after {later}");
    }
    assert_eq!(database.store().queue_upkeep.expired().await.unwrap()[&("g".into(), "log".into())], 5);
}

#[tokio::test]
async fn a_record_in_flight_is_retried_redriven_and_dead_lettered_with_its_value() {
    for format in [StorageFormat::Rows, StorageFormat::Batches] {
        let database = TestDatabase::new().await;
        let (mut log, mut worker) = (Log::create(&database, 1).await, Session::new(&database).await);
        log.format = format;
        log.append(0, plain(&["a", "b", "c"])).await.unwrap();
        log.append(0, plain(&["d"])).await.unwrap();
        worker.run(r#"SELECT q_create_topic('dlq.log', 1, '{"errors.deadletterqueue.group.enable": "true"}')"#).await;
        let copies =
            r#"{"errors.deadletterqueue.topic.name": "dlq.log", "errors.deadletterqueue.copy.record.enable": "true"}"#;
        worker.configure(copies).await;
        let jobs = worker.receive(2).await;
        apply_retention(&mut worker, "1 hour").await;
        apply_retention(&mut worker, "2 hours").await;
        assert_eq!((worker.counts().await, worker.text(EXPIRED).await), ("0 2 0 0".into(), "2".into()));
        assert_eq!(worker.settle("nack($1)", &jobs[..1]).await, Ok(1));
        assert_eq!(worker.settle("reject($1)", &jobs[1..]).await, Ok(1));
        assert_eq!(worker.text("SELECT convert_from(value, 'UTF8') FROM q_kafka_outbox").await, "b");
        assert_eq!(database.store().queue_sweeper.purge_dead().await.unwrap(), 0);
        assert_eq!(worker.text("SELECT requeued FROM q_redrive('g')").await, "1");
        worker.start_offsets().await;
        let jobs = worker.receive(9).await;
        assert_eq!(values(&jobs), ["a", "b"]);
        worker.ack(&jobs).await;
        apply_retention(&mut worker, "3 hours").await;
        assert_eq!((worker.text(ROWS).await, worker.text(EXPIRED).await), ("3".into(), "2".into()));
    }
}

#[tokio::test]
async fn retained_records_leave_a_time_partition_before_it_is_dropped() {
    for profile in PROFILES {
        let database = TestDatabase::with_profile(profile).await;
        database.add_past_days(9).await;
        let mut worker = with_reminders(&database).await;
        worker.run("UPDATE q_message SET enqueued_at = now() - interval '8 days'").await;
        worker.run("UPDATE q_topic SET retention_max_age_seconds = 7 * 86400").await;
        let removed = database.store().apply_retention().await.complete().unwrap();
        assert!(removed.time_partitions.len() >= 8, "{removed:?}");
        assert_eq!(worker.text(ROWS).await, "2, 3, 5");
        end_delays(&mut worker).await;
        assert_eq!(offsets(&worker.receive(9).await), [3, 2]);
    }
}

#[tokio::test]
async fn a_distant_record_does_not_hold_back_aggressive_retention() {
    let database = TestDatabase::new().await;
    let mut worker = with_reminders(&database).await;
    let jobs = worker.receive(9).await;
    worker.ack(&jobs[..3]).await;
    worker.run("UPDATE q_topic SET aggressive_retention = true, retention_max_age_seconds = 0").await;
    worker.start_offsets().await;
    worker.run("SELECT q_kafka_apply_retention(now() + '1 hour')").await;
    assert_eq!((worker.text(ROWS).await, worker.counts().await), ("2, 3, 5".into(), "0 1 2 0".into()));
    assert_eq!(worker.text(EXPIRED).await, "0");
}

#[tokio::test]
async fn retention_waits_for_an_open_acquisition() {
    let database = TestDatabase::new().await;
    let (mut worker, mut other) = (Session::with_backlog(&database, 1, 3).await, Session::new(&database).await);
    worker.receive(1).await;
    worker.run("BEGIN").await;
    worker.receive(1).await;
    apply_retention(&mut other, "1 hour").await;
    worker.run("COMMIT").await;
    assert_eq!(worker.counts().await, "1 2 0 0");
    apply_retention(&mut other, "1 hour").await;
    assert_eq!((worker.counts().await, worker.text(EXPIRED).await), ("0 2 0 0".into(), "1".into()));
}

#[tokio::test]
async fn delete_records_removes_retained_records_and_a_reset_returns_them() {
    let database = TestDatabase::new().await;
    let mut worker = with_reminders(&database).await;
    apply_retention(&mut worker, "1 hour").await;
    assert!(worker.receive(9).await.is_empty());
    worker.run("SELECT q_kafka_queue_reset('g', 1, 0, 6)").await;
    assert_eq!(worker.counts().await, "0 0 2 0");
    assert!(worker.receive(9).await.is_empty());
    database.store().delete_records(&BTreeMap::from([(PartitionKey::new(1, 0), Offset::new(3))])).await.unwrap();
    assert_eq!(worker.counts().await, "0 0 1 0");
    apply_retention(&mut worker, "1 hour").await;
    end_delays(&mut worker).await;
    assert_eq!((offsets(&worker.receive(9).await), worker.text(ROWS).await), (vec![3], "3, 5".into()));
    assert_eq!(worker.text(EXPIRED).await, "0");
}

#[tokio::test]
async fn records_that_wait_for_their_key_are_kept_with_its_first_record() {
    for policy in ["retention_max_age_seconds = 60", "aggressive_retention = true, retention_max_age_seconds = 0"] {
        let database = TestDatabase::new().await;
        let mut worker = Session::with_backlog(&database, 1, 0).await;
        worker.configure(r#"{"pgqueue.order": "key"}"#).await;
        worker.run(&format!("UPDATE q_topic SET {policy}")).await;
        worker.run("SELECT q_enqueue('log', '1', k) FROM unnest('{a,a,a,b,c}'::text[]) k").await;
        worker.drain_outbox().await;
        let jobs = worker.receive(9).await;
        worker.ack(&jobs[1..]).await;
        assert_eq!(worker.settle("snooze($1, '30 days')", &jobs[..1]).await, Ok(1));
        worker.start_offsets().await;
        for later in ["1 hour", "20 days"] {
            worker.run(&format!("SELECT q_kafka_apply_retention(now() + '{later}')")).await;
            assert_eq!([worker.text(ROWS).await, worker.text(EXPIRED).await], ["0, 1, 2, 4", "0"], "{policy}");
        }
        assert_eq!(worker.text("SELECT q_cancel(id) FROM q_message WHERE enqueue_seq = 2").await, "t");
        end_delays(&mut worker).await;
        for offset in [0, 2] {
            let jobs = worker.receive(9).await;
            assert_eq!(offsets(&jobs), [offset]);
            worker.ack(&jobs).await;
        }
    }
}

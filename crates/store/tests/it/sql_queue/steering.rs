//! Crashing workers, snoozes, error reasons, pauses, limits and the list of jobs.

use std::collections::BTreeSet;

use testkit::TestDatabase;

use super::{EXPIRED, ISOLATION_LEVELS, Session, offsets};

#[tokio::test]
async fn a_record_that_crashes_its_worker_dies_alone() {
    for (partitions, limit) in [(1, 5), (4, 5), (4, 2)] {
        let database = TestDatabase::new().await;
        let mut worker = Session::with_backlog(&database, partitions, 100).await;
        worker.configure(&format!(r#"{{"share.delivery.count.limit": "{limit}"}}"#)).await;
        let (mut poison, mut done) = (None, BTreeSet::new());
        loop {
            let jobs = worker.receive_for(100, EXPIRED).await;
            if jobs.is_empty() {
                break;
            }
            let poison = poison.get_or_insert_with(|| jobs[2].value.clone());
            for job in jobs.iter().take_while(|job| job.value != *poison) {
                worker.ack(std::slice::from_ref(job)).await;
                assert!(done.insert(job.value.clone()));
            }
        }
        assert_eq!(
            (done.len(), worker.counts().await),
            (99, "0 0 0 1".into()),
            "{partitions} partitions, limit {limit}"
        );
    }
}

#[tokio::test]
async fn a_snooze_uses_no_attempt_and_the_last_error_follows_the_record() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 1).await;
    worker.configure(r#"{"share.delivery.count.limit": "2"}"#).await;
    let listed = "SELECT state, attempts, last_error FROM q_jobs('g', 'log')";
    let jobs = worker.receive(1).await;
    assert_eq!(worker.settle("nack($1, reason => 'timeout')", &jobs).await, Ok(1));
    assert_eq!(worker.text(listed).await, "ready 1 timeout");
    for _ in 0..5 {
        let jobs = worker.receive(1).await;
        assert_eq!((jobs[0].delivery_count, worker.text(listed).await), (2, "running 2 timeout".into()));
        assert_eq!(worker.settle("snooze($1, '-1 second')", &jobs).await, Err("22023".into()));
        assert_eq!(worker.settle("snooze($1, '1 hour')", &jobs).await, Ok(1));
        assert_eq!((worker.text(listed).await, worker.counts().await), ("delayed 1 timeout".into(), "0 0 1 0".into()));
        worker.run("UPDATE q_kafka_queue_waiting SET due_at = now()").await;
    }
    let jobs = worker.receive(1).await;
    assert_eq!(worker.settle("nack($1, NULL, 'refused')", &jobs).await, Ok(1));
    assert!(worker.text("SELECT reason FROM q_dead_records").await.contains("Last error: refused"));
}

#[tokio::test]
async fn the_list_has_the_jobs_of_every_state() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 2).await;
    worker.send(1, ", delay => '2 hours'").await;
    worker.run("SELECT q_enqueue('log', '7', run_at => now() + interval '1 hour'), q_enqueue('log', '8')").await;
    worker.receive(1).await;
    let listed = r#"SELECT state, "offset", convert_from(value, 'UTF8'), id IS NULL, locked_until > now() FROM q_jobs"#;
    let expected = "running 0 0 t t, ready 1 1 t , delayed  7 f , delayed 2 0 t , outbox  8 f ";
    assert_eq!(worker.text(&format!("{listed}('g', 'log')")).await, expected);
    assert_eq!(worker.text(&format!("{listed}('g', 'log', 'delayed', 1)")).await, "delayed  7 f ");
    assert_eq!(worker.text("SELECT count(*) FROM q_jobs('g', 'log', 'blocked')").await, "0");
    assert_eq!(worker.text("SELECT ready, in_flight, delayed, outbox FROM q_queues").await, "1 1 2 1");
    for (call, argument) in
        [("'g', 'log', 'done'", "state"), ("'g', 'log', NULL, 0", "max_records"), ("'g', 'x'", "topic")]
    {
        assert!(worker.error(&format!("SELECT q_jobs({call})")).await.1.starts_with(argument), "{call}");
    }
}

#[tokio::test]
async fn a_pause_stops_the_next_call_and_leaves_other_topics() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 10).await;
    let jobs = worker.receive(1).await;
    for (topics, received) in [("other,log", 0), ("*", 0), ("other", 1), ("", 1)] {
        worker.configure(&format!(r#"{{"pgqueue.paused.topics": "{topics}"}}"#)).await;
        assert_eq!(worker.text("SELECT q_kafka_queue_has_ready('g', 1)::int").await, received.to_string());
        assert_eq!(worker.receive(1).await.len(), received, "{topics}");
        assert_eq!(worker.text("SELECT (NOT paused)::int FROM q_queues").await, received.to_string());
    }
    worker.configure(r#"{"pgqueue.paused.topics": "*"}"#).await;
    let acquire = "SELECT count(*) FROM q_kafka_share_acquire('g', 'm', 1, '{0}', 1, 999, 60000, 99, false, false)";
    assert_eq!(worker.text(acquire).await, "0");
    worker.ack(&jobs).await;
}

#[tokio::test]
async fn the_limit_in_flight_covers_all_topics_and_old_snapshots() {
    for level in ISOLATION_LEVELS {
        let database = TestDatabase::new().await;
        let (mut worker, mut other) = (Session::with_backlog(&database, 4, 40).await, Session::new(&database).await);
        worker
            .run("SELECT q_create_topic('more', 1); SELECT q_send_text('more', NULL, 'x') FROM generate_series(1, 9)")
            .await;
        worker.drain_outbox().await;
        worker.configure(r#"{"pgqueue.max.in.flight": "5"}"#).await;
        assert_eq!(worker.text("SELECT count(*) FROM q_receive('g', 'more', 2, '1 hour')").await, "2");
        other.run(&format!("BEGIN ISOLATION LEVEL {level}; SELECT 1")).await;
        let jobs = worker.receive(10).await;
        assert_eq!(jobs.len(), 3);
        assert_eq!(offsets(&other.receive(10).await), [0; 0], "{level}");
        other.run("COMMIT").await;
        worker.ack(&jobs[..2]).await;
        assert_eq!(other.receive(10).await.len(), 2);
    }
}

#[tokio::test]
async fn an_expired_record_is_taken_back_before_its_slot_is_reused() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 1).await;
    worker.run("SELECT q_create_topic('more', 1); SELECT q_send_text('more', NULL, 'x')").await;
    worker.drain_outbox().await;
    worker.configure(r#"{"pgqueue.max.in.flight": "1"}"#).await;
    let jobs = worker.receive_for(1, EXPIRED).await;
    assert_eq!(worker.text("SELECT count(*) FROM q_receive('g', 'more')").await, "1");
    assert_eq!(worker.settle("extend($1, '1 hour')", &jobs).await, Err(super::STALE.into()));
}

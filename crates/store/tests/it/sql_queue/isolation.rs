//! Workers in overlapping transactions, at every isolation level.

use testkit::{TestDatabase, wait_for_sql};

use super::{EXPIRED, ISOLATION_LEVELS, STALE, Session, offsets};

async fn begin(database: &TestDatabase, level: &str) -> Session {
    let mut session = Session::new(database).await;
    session.run(&format!("BEGIN ISOLATION LEVEL {level}; SELECT 1")).await;
    session
}

#[tokio::test]
async fn an_open_acknowledgment_withholds_only_its_own_record() {
    for level in ISOLATION_LEVELS {
        for end in ["COMMIT", "ROLLBACK"] {
            let database = TestDatabase::new().await;
            let mut other = Session::with_backlog(&database, 1, 6).await;
            other.run(&format!("SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL {level}")).await;
            let jobs = other.receive_for(5, EXPIRED).await;
            let (mut slow, mut sibling) = (begin(&database, level).await, begin(&database, level).await);
            slow.ack(&jobs[1..2]).await;
            sibling.ack(&jobs[3..4]).await;
            sibling.run("COMMIT").await;
            let rest = other.receive(10).await;
            assert_eq!(offsets(&rest), [0, 2, 4, 5], "{level}");
            other.ack(&rest).await;
            assert!(other.receive(10).await.is_empty());
            slow.run(end).await;
            let expected = if end == "COMMIT" { vec![] } else { vec![1] };
            assert_eq!(offsets(&other.receive(10).await), expected, "{level} {end}");
        }
    }
}

#[tokio::test]
async fn only_one_of_two_acknowledgments_commits() {
    let database = TestDatabase::new().await;
    let mut receiver = Session::with_backlog(&database, 1, 100).await;
    for first_level in ISOLATION_LEVELS {
        for second_level in ISOLATION_LEVELS {
            for (first_count, second_count) in [(1, 1), (1, 2), (2, 1), (2, 2)] {
                let jobs = receiver.receive(2).await;
                let (mut first, mut second) =
                    (begin(&database, first_level).await, begin(&database, second_level).await);
                first.ack(&jobs[..first_count]).await;
                let (result, ()) = tokio::join!(second.settle("ack($1)", &jobs[..second_count]), first.run("COMMIT"));
                let code = result.expect_err(second_level);
                assert!(code == STALE || code == "40001" && second_level != "READ COMMITTED", "{code}");
            }
        }
    }
}

#[tokio::test]
async fn an_old_snapshot_neither_acknowledges_nor_receives_what_another_worker_has_taken() {
    for level in &ISOLATION_LEVELS[1..] {
        let database = TestDatabase::new().await;
        let mut other = Session::with_backlog(&database, 1, 2).await;
        let mut before_first_use = begin(&database, level).await;
        let expired = other.receive_for(2, EXPIRED).await;
        other.send(1, ", delay => '1 hour'").await;
        other.send(2, "").await;
        let mut late = begin(&database, level).await;
        assert_eq!(offsets(&other.receive(3).await), [0, 1, 3]);
        assert!(before_first_use.receive(10).await.is_empty() && late.receive(10).await.is_empty());
        assert_eq!(late.settle("ack($1)", &expired).await, Err("40001".to_owned()));
        assert_eq!(offsets(&other.receive(10).await), [4], "the skipped attempts hold no lock");
    }
}

#[tokio::test]
async fn an_old_snapshot_does_not_take_back_a_record_that_was_settled_or_extended_since() {
    for call in ["ack($1)", "extend($1, '1 hour')"] {
        let database = TestDatabase::new().await;
        let mut holder = Session::with_backlog(&database, 1, 2).await;
        let jobs = holder.receive_for(2, EXPIRED).await;
        let mut late = begin(&database, "REPEATABLE READ").await;
        assert_eq!(holder.settle(call, &jobs[..1]).await, Ok(1));
        assert!(!offsets(&late.receive(10).await).contains(&0), "{call}");
        late.run("ROLLBACK").await;
        assert_eq!(offsets(&holder.receive(10).await), [1]);
    }
}

#[tokio::test]
async fn a_long_transaction_can_acknowledge_a_record_that_another_session_keeps_extending() {
    for level in ISOLATION_LEVELS {
        let database = TestDatabase::new().await;
        let mut heartbeat = Session::with_backlog(&database, 1, 2).await;
        let jobs = heartbeat.receive_for(1, EXPIRED).await;
        let mut worker = begin(&database, level).await;
        assert_eq!(heartbeat.settle("extend($1, '1 hour')", &jobs).await, Ok(1));
        assert_eq!(offsets(&heartbeat.receive(10).await), [1]);
        worker.ack(&jobs).await;
        worker.run("COMMIT").await;
        assert_eq!(heartbeat.counts().await, "0 1 0 0");
    }
}

#[tokio::test]
async fn deleting_a_topic_does_not_wait_for_an_open_acknowledgment() {
    let database = TestDatabase::new().await;
    let mut owner = Session::with_backlog(&database, 1, 3).await;
    let jobs = owner.receive(3).await;
    let mut slow = begin(&database, "READ COMMITTED").await;
    slow.ack(&jobs[..1]).await;
    owner.run("DELETE FROM q_topic").await;
    assert_eq!(slow.settle("reject($1)", &jobs[1..2]).await, Ok(1));
    slow.run("COMMIT").await;
    assert_eq!(owner.text("SELECT count(*) FROM q_kafka_queue_dead").await, "0");
}

#[tokio::test]
async fn an_open_receive_delays_no_acknowledgment_and_no_other_partition() {
    let database = TestDatabase::new().await;
    let mut other = Session::with_backlog(&database, 2, 0).await;
    let mut idle = begin(&database, "READ COMMITTED").await;
    assert!(idle.receive(1).await.is_empty());
    other.send(3, ", partition => 0").await;
    let earlier = other.receive(1).await;
    let mut slow = begin(&database, "READ COMMITTED").await;
    assert_eq!(offsets(&slow.receive(1).await), [1]);
    other.send(1, ", partition => 1").await;
    other.ack(&earlier).await;
    assert_eq!(other.receive(10).await.iter().map(|job| job.partition).collect::<Vec<_>>(), [1]);
    slow.run("ROLLBACK").await;
    let jobs = other.receive(10).await;
    assert_eq!((offsets(&jobs), jobs[0].delivery_count), (vec![1, 2], 1));
}

#[tokio::test]
async fn a_slow_sweep_does_not_hide_a_ready_record() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 2).await;
    let jobs = worker.receive(1).await;
    worker.ack(&jobs).await;
    worker.run("UPDATE q_kafka_queue_state SET published_at = now() - interval '1 minute'").await;
    let pid = worker.text("SELECT pg_backend_pid()").await;
    let mut sweeper = begin(&database, "READ COMMITTED").await;
    assert_eq!(sweeper.start_offsets().await, "1");
    let (jobs, ()) = tokio::join!(worker.receive(1), async {
        let has_waited = format!(
            "(SELECT query LIKE '%_receive(%' AND now() - query_start > '1 second' FROM pg_stat_activity WHERE pid = {pid})"
        );
        wait_for_sql(&mut database.connection().await, &has_waited).await;
        sweeper.run("COMMIT").await;
    });
    assert_eq!(offsets(&jobs), [1]);
}

#[tokio::test]
async fn a_sweep_that_never_ends_does_not_make_receive_time_out() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 2).await;
    worker.receive(1).await;
    let mut sweeper = begin(&database, "READ COMMITTED").await;
    sweeper.run("SELECT q_kafka_queue_sweep(id) FROM q_kafka_queue WHERE partition_id = 0").await;
    worker.run("SET statement_timeout = '5s'").await;
    assert!(worker.receive(1).await.is_empty());
}

#[tokio::test]
async fn a_sweep_after_the_snapshot_does_not_hide_the_backlog() {
    for level in &ISOLATION_LEVELS[1..] {
        let database = TestDatabase::new().await;
        let mut other = Session::with_backlog(&database, 1, 4).await;
        let mut jobs = other.receive(1).await;
        for offset in 1..4 {
            let mut worker = begin(&database, level).await;
            worker.ack(&jobs).await;
            worker.run("COMMIT").await;
            other.run("UPDATE q_kafka_queue_state SET published_at = now() - interval '1 minute'").await;
            let mut worker = begin(&database, level).await;
            assert_eq!(other.start_offsets().await, offset.to_string());
            jobs = worker.receive(1).await;
            worker.run("COMMIT").await;
            assert_eq!(offsets(&jobs), [offset], "{level}");
        }
        other.run("UPDATE q_consumer_offset SET offset_value = 2").await;
        other.run("UPDATE q_kafka_queue_state SET published_at = now() - interval '1 minute'").await;
        assert_eq!(offsets(&other.receive(9).await), [2, 3], "a rewind is still detected");
    }
}

#[tokio::test]
async fn a_receipt_that_is_newer_than_the_snapshot_is_a_serialization_failure() {
    for level in &ISOLATION_LEVELS[1..] {
        let database = TestDatabase::new().await;
        let mut receiver = Session::with_backlog(&database, 1, 1).await;
        let mut worker = begin(&database, level).await;
        let jobs = receiver.receive(1).await;
        assert_eq!(worker.settle("ack($1)", &jobs).await, Err("40001".to_owned()));
        receiver.ack(&jobs).await;
        assert_eq!(begin(&database, level).await.settle("ack($1)", &jobs).await, Err(STALE.to_owned()));
    }
}

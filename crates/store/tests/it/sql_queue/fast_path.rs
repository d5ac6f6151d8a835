//! The fast paths of acquiring and accepting records, and where they hand over to the general path.

use testkit::TestDatabase;

use super::{Session, offsets};

/// Starts the group on two partitions with `records` each. Afterwards each queue has delivered and accepted offset 0, and
/// is eligible for the fast path however slowly the test runs.
async fn busy_queues(database: &TestDatabase, records: i32) -> Session {
    let mut session = Session::new(database).await;
    session.run("SELECT q_create_topic('log', 2)").await;
    send_to_both(&mut session, 1).await;
    let jobs = session.receive(2).await;
    session.ack(&jobs).await;
    send_to_both(&mut session, records - 1).await;
    session.run("UPDATE q_kafka_queue_state SET published_at = now() + interval '1 hour'").await;
    session
}

async fn send_to_both(session: &mut Session, records: i32) {
    for partition in 0..2 {
        session.send(records, &format!(", partition => {partition}")).await;
    }
}

fn acquire(partitions: &str, records: i32) -> String {
    let call =
        format!("q_kafka_share_acquire('g', 'm', 1, '{{{partitions}}}', {records}, 9999, 3600000, 999, false, false)");
    format!("SELECT * FROM {call} ORDER BY 1, 2")
}

fn acknowledge(member: &str, first: i64, last: i64, acknowledge_type: i16) -> String {
    format!(
        "SELECT q_kafka_share_acknowledge('g', '{member}', 1, 0, '{{{first}}}', '{{{last}}}', '{{{acknowledge_type}}}', 1)"
    )
}

/// The number of calls of a function in the current transaction.
async fn calls(session: &mut Session, function: &str) -> String {
    let stats = format!("pg_stat_xact_user_functions WHERE funcname = 'metadata_queue_{function}'");
    session.text(&format!("SELECT coalesce(sum(calls), 0) FROM {stats}")).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partial_result_is_completed_from_other_partitions_within_the_limit() {
    let database = TestDatabase::new().await;
    let mut session = busy_queues(&database, 4).await;
    let first = session.text(&acquire("0,1", 5)).await;
    let second = session.text(&acquire("0,1", 5)).await;
    let outcomes = [["0 1 3 1, 1 1 2 1", "1 3 3 1"], ["0 1 2 1, 1 1 3 1", "0 3 3 1"]];
    assert!(outcomes.contains(&[first.as_str(), second.as_str()]), "{first}; {second}");
}

#[tokio::test(flavor = "multi_thread")]
async fn one_partition_is_acquired_and_accepted_without_the_general_path() {
    let database = TestDatabase::new().await;
    let mut session = busy_queues(&database, 3).await;
    let mut member = Session::new(&database).await;
    member.run("SET track_functions = 'pl'; BEGIN").await;
    assert_eq!(member.text(&acquire("0", 100)).await, "0 1 2 1");
    assert_eq!(member.text(&acknowledge("m", 1, 2, 1)).await, "");
    assert_eq!(calls(&mut member, "kafka_share_acquire").await, "1");
    assert_eq!(calls(&mut member, "kafka_queue_acquire").await, "0");
    assert_eq!(calls(&mut member, "kafka_queue_settle").await, "0");
    member.run("COMMIT").await;
    assert_eq!(session.counts().await, "2 0 0 0");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_call_that_has_records_does_not_wait_for_a_locked_partition() {
    for call in [r#"SELECT "partition", "offset" FROM q_receive('g', 'log', 100)"#.to_owned(), acquire("0,1", 100)] {
        let database = TestDatabase::new().await;
        let mut holder = busy_queues(&database, 2).await;
        holder.run("BEGIN").await;
        assert_eq!(holder.text(&acquire("1", 1)).await, "1 1 1 1");
        let mut worker = Session::new(&database).await;
        worker.run("SET track_functions = 'pl'; BEGIN").await;
        assert!(worker.text(&call).await.starts_with("0 1"), "{call}");
        assert_eq!(calls(&mut worker, "kafka_queue_acquire").await, "1", "{call}");
        assert_eq!(calls(&mut worker, "kafka_wait_for_lock").await, "0", "{call}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn accepting_a_whole_delivery_fails_unless_the_member_holds_every_record() {
    let database = TestDatabase::new().await;
    let mut session = busy_queues(&database, 4).await;
    assert_eq!(session.text(&acquire("0", 3)).await, "0 1 3 1");
    assert_eq!(session.text(&acknowledge("other", 1, 3, 1)).await, "INVALID_RECORD_STATE");
    assert_eq!(session.text(&acknowledge("m", 2, 2, 2)).await, "");
    assert_eq!(session.text(&acknowledge("m", 1, 3, 1)).await, "INVALID_RECORD_STATE");
    assert_eq!(session.counts().await, "4 2 0 0");
}

#[tokio::test]
async fn a_sweep_does_not_postpone_the_general_path() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 3).await;
    let jobs = worker.receive(1).await;
    worker.ack(&jobs).await;
    worker.run("UPDATE q_kafka_queue_state SET published_at = now() - interval '1 minute'").await;
    let lease =
        "(consumer_group, topic_id, partition_id, lock_owner, locked_until) VALUES ('g', 1, 0, 'member', 'infinity')";
    worker.run(&format!("INSERT INTO q_kafka_partition_lease {lease}")).await;
    assert_eq!(worker.start_offsets().await, "1");
    assert!(worker.receive(1).await.is_empty(), "a consumer group member owns the partition");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_holder_of_a_lock_uses_the_fast_path_while_others_wait() {
    let database = TestDatabase::new().await;
    let mut holder = busy_queues(&database, 3).await;
    let mut waiter = Session::new(&database).await;
    let lock = "SELECT pg_advisory_xact_lock(q_kafka_queue_lock_key('g', 1, 0))";
    let mut observer = Session::new(&database).await;
    holder.run(&format!("BEGIN; SET LOCAL track_functions = 'pl'; {lock}")).await;
    tokio::join!(waiter.run(lock), async {
        let waiting =
            "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'";
        while observer.text(waiting).await == "0" {}
        assert_eq!(holder.text(&acquire("0", 1)).await, "0 1 1 1");
        assert_eq!(calls(&mut holder, "kafka_queue_fast_take").await, "1");
        assert_eq!(calls(&mut holder, "kafka_wait_for_lock").await, "0");
        holder.run("COMMIT").await;
    });
}

#[tokio::test]
async fn a_nearly_empty_queue_needs_the_general_path_only_for_other_work() {
    let database = TestDatabase::new().await;
    database.add_past_days(3).await;
    let mut session = busy_queues(&database, 3).await;
    session.refresh_layouts().await;
    let mut worker = Session::new(&database).await;
    worker.run("SET track_functions = 'pl'; BEGIN").await;
    let jobs = worker.receive(100).await;
    assert_eq!((jobs.len(), worker.receive(100).await.len()), (4, 0));
    assert_eq!(calls(&mut worker, "kafka_queue_acquire").await, "0");
    worker.run("COMMIT; BEGIN").await;
    assert!(worker.receive(1).await.is_empty());
    let locks = "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()";
    assert_eq!(worker.text(locks).await, "0");
    worker.run("COMMIT").await;
    worker.ack(&jobs[1..]).await;
    let insert = |seq, time| {
        let columns = "topic_id, partition_id, enqueue_seq, routing_key, payload, enqueued_at";
        format!("INSERT INTO q_message ({columns}) VALUES (1, 1, {seq}, '', '', now() + interval '{time}')")
    };
    for work in [
        "UPDATE q_kafka_queue_delivery SET locked_until = now()".to_owned(),
        insert(4, "-2 days"),
        insert(5, "1 day"),
        insert(50, "0"),
        "SELECT q_send_text('log', NULL, '', priority => 9)".to_owned(),
    ] {
        session.run(&work).await;
        session.drain_outbox().await;
        for refreshes in [false, true] {
            if refreshes {
                session.refresh_layouts().await;
            }
            worker.run("BEGIN").await;
            let jobs = worker.receive(100).await;
            assert_eq!(jobs.len(), 1, "{work}");
            worker.ack(&jobs).await;
            worker.run(if refreshes { "COMMIT" } else { "ROLLBACK" }).await;
        }
    }
}

#[tokio::test]
async fn free_keys_are_delivered_by_the_fast_path_and_busy_keys_are_not() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 0).await;
    worker.configure(r#"{"pgqueue.order": "key"}"#).await;
    worker.run("SELECT q_send_text('log', nullif(k, '-'), k) FROM string_to_table('aab--acdcebe', NULL) k").await;
    worker.drain_outbox().await;
    let jobs = worker.receive(1).await;
    worker.ack(&jobs).await;
    worker.run("UPDATE q_kafka_queue_state SET published_at = now() + interval '1 hour'").await;
    let mut other = Session::new(&database).await;
    other.run("SET track_functions = 'pl'; BEGIN").await;
    let jobs = other.receive(4).await;
    assert_eq!((offsets(&jobs), calls(&mut other, "kafka_queue_take").await), (vec![1, 2, 3, 4], "0".into()));
    other.run("COMMIT").await;
    assert_eq!(offsets(&worker.receive(2).await), [6, 7], "a is in flight");
    assert_eq!(worker.settle("nack($1, '1 hour')", &jobs).await, Ok(4));
    assert_eq!(offsets(&worker.receive(9).await), [9], "b waits for its retry, and c and e are in flight");
}

#[tokio::test]
async fn a_backlog_of_several_priorities_is_served_by_weight_until_a_new_priority_arrives() {
    let database = TestDatabase::new().await;
    database.add_past_days(3).await;
    let mut worker = Session::with_backlog(&database, 2, 0).await;
    for (partition, priority) in [(0, 5), (0, 2), (0, 3), (0, 8), (0, 5)] {
        worker.send(300, &format!(", partition => {partition}, priority => {priority}")).await;
    }
    worker.receive(10).await;
    worker.refresh_layouts().await;
    worker.run("UPDATE q_kafka_queue_state SET published_at = now() + interval '1 hour'").await;
    let fast = |records| {
        format!(
            "SELECT r.priority, min(r.seq), count(*) FROM q_kafka_queue_fast_state('g', 1, 2, false, 0, true) s, \
             LATERAL q_kafka_queue_fast_priorities('g', 1, 0, s.location, ROW(s.queue_id, NULL, s.version, s.last_delivery, \
             NULL, NULL, NULL, NULL, s.cursors, s.deliveries, s.band_times), {records}, '1 hour') r GROUP BY 1 ORDER BY 1"
        )
    };
    assert_eq!(worker.text(&fast(100)).await, "2 308 70, 5 3 20, 8 902 10");
    let mut singles = Vec::new();
    for _ in 0..10 {
        singles.push(worker.text(&fast(1)).await.remove(0));
    }
    singles.sort_unstable();
    assert_eq!(String::from_iter(singles), "2222222558");
    assert_eq!(worker.text(&fast(400)).await, "", "priority 2 has too few records");
    worker.send(1, ", partition => 1, priority => 0").await;
    assert_eq!(worker.text(&fast(10)).await, "");
    let jobs = worker.receive(10).await;
    assert_eq!((jobs[0].priority, worker.text(&fast(10)).await.is_empty()), (0, false));
    worker.ack(&jobs).await;
    // The fast path cannot see the row that this moves.
    worker.run("UPDATE q_message SET enqueued_at = now() - interval '2 days' WHERE enqueue_seq = 450").await;
    assert_eq!(worker.text(&fast(10)).await, "");
    assert_eq!(worker.receive(2_000).await.len(), 1_501 - 140);
}

//! The cost of calls with finished priorities, many delays and many time partitions.

use testkit::{TestDatabase, Wait};

use super::{Session, offsets};

/// Runs the statement twice, so that its plans are cached, and returns the buffers of the second run.
async fn buffers(session: &mut Session, sql: &str) -> i64 {
    session.run(sql).await;
    let explain = super::qualified(&format!("EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) {sql}"));
    let plan: serde_json::Value = sqlx::query_scalar(explain).fetch_one(&mut session.0).await.unwrap();
    ["Shared Hit Blocks", "Shared Read Blocks"].iter().map(|name| plan[0]["Plan"][name].as_i64().unwrap()).sum()
}

/// The cheapest of several calls, because some of them also publish an offset or create a queue.
async fn lowest_buffers(session: &mut Session, call: &str) -> i64 {
    let mut lowest = i64::MAX;
    for _ in 0..10 {
        lowest = lowest.min(buffers(session, call).await);
    }
    lowest
}

#[tokio::test]
async fn a_finished_urgent_record_does_not_slow_down_later_calls() {
    let database = TestDatabase::new().await;
    database.add_past_days(12).await;
    let mut worker = Session::with_backlog(&database, 50, 5_000).await;
    let call = "SELECT q_ack(receipt) FROM q_receive('g', 'log')";
    let before = lowest_buffers(&mut worker, call).await;
    worker.send(1, ", priority => 0").await;
    let jobs = worker.receive(1).await;
    assert_eq!(jobs[0].priority, 0);
    worker.ack(&jobs).await;
    let after = lowest_buffers(&mut worker, call).await;
    assert!(after < 2 * before, "{after} buffers, up from {before}");
}

#[tokio::test]
async fn calls_with_a_statement_timeout_get_past_many_different_delays() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 0).await;
    let delayed = "INSERT INTO q_message (topic_id, partition_id, enqueue_seq, routing_key, payload, kafka_deliver_at) \
        SELECT 1, 0, i, '', '', now() + interval '1 day' + i * interval '1 second' FROM generate_series(1, 100000) i";
    worker.run(delayed).await;
    worker.send(1, "").await;
    worker.run("SET statement_timeout = '5s'").await;
    assert_eq!(offsets(&worker.wait_for_jobs().await), [100_000]);
    assert_eq!(worker.text("SELECT count(*) < 100 FROM q_kafka_queue_waiting").await, "t");
    worker.run("RESET statement_timeout").await;
    worker.run("INSERT INTO q_kafka_job SELECT i, 1, now() + i * interval '1 hour', 5, NULL, '' FROM generate_series(1, 100000) i").await;
    assert_eq!(worker.counts().await, "0 1 200000 0");
    let cost = buffers(&mut worker, "SELECT * FROM q_queues").await;
    assert!(cost < 500, "{cost} buffers");
}

#[tokio::test]
async fn listing_blocked_jobs_does_not_read_the_retries_of_other_keys() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 0).await;
    worker.configure(r#"{"pgqueue.order": "key"}"#).await;
    worker.run("SELECT q_send_batch_text('log', '{a,a,a,b,b,c}', '{0,1,2,3,4,5}')").await;
    worker.drain_outbox().await;
    let jobs = worker.receive(9).await;
    assert_eq!(offsets(&jobs), [0, 3, 5]);
    worker.ack(&jobs[..1]).await;
    // Offset 1 is next for its key, and shares its waiting row with offset 2.
    worker.run("SELECT q_kafka_queue_free_keys(id) FROM q_kafka_queue").await;
    let listed = r#"SELECT "offset" FROM q_jobs('g', 'log', 'blocked') ORDER BY 1"#;
    let before = buffers(&mut worker, listed).await;
    let retries = "INSERT INTO q_kafka_queue_waiting (queue_id, first_seq, due_at, delivery_count, priority, seqs, key_hash) \
        SELECT q.id, i, now() + interval '1 day', 1, 5, int8multirange(int8range(i, i + 1)), i \
          FROM q_kafka_queue q, generate_series(100, 100000) i WHERE q.partition_id = 0";
    worker.run(retries).await;
    assert_eq!(worker.text(listed).await, "2, 4");
    let after = buffers(&mut worker, listed).await;
    assert!(after < 2 * before, "{after} buffers, up from {before}");
}

#[tokio::test]
async fn records_that_share_an_estimated_due_time_are_delivered_at_their_own() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 0).await;
    worker
        .run("SELECT q_send_text('log', NULL, 'x', delay => i * interval '1 hour') FROM generate_series(1, 4) i")
        .await;
    worker.drain_outbox().await;
    assert!(worker.receive(9).await.is_empty());
    worker.run("UPDATE q_message SET kafka_deliver_at = kafka_deliver_at - interval '2 hours'").await;
    worker.run("UPDATE q_kafka_queue_waiting SET due_at = due_at - interval '2 hours'").await;
    assert_eq!(worker.counts().await, "2 0 2 0");
    assert_eq!((offsets(&worker.receive(9).await), worker.counts().await), (vec![0, 1], "0 2 2 0".into()));
}

#[tokio::test]
async fn no_record_is_skipped_wherever_its_row_is() {
    let database = TestDatabase::new().await;
    database.add_past_days(9).await;
    let mut worker = Session::with_backlog(&database, 1, 0).await;
    let insert = |seqs: &str, days: &str, priority: i32| {
        format!(
            "INSERT INTO q_message (topic_id, partition_id, enqueue_seq, routing_key, payload, priority, enqueued_at) \
             SELECT 1, 0, i, '', '', {priority}, now() - ({days}) * interval '1 day' FROM generate_series({seqs}) i"
        )
    };
    worker.run(&insert("1, 40", "8 - i / 5", 5)).await;
    worker.run(&insert("41, 50", "i * 7 % 9", 5)).await;
    worker.run(&insert("51, 51", "6", 1)).await;
    worker.refresh_layouts().await;
    // Neither statement changes the backdate token.
    worker.run("UPDATE q_message SET enqueued_at = now() WHERE enqueue_seq = 12; DELETE FROM q_message WHERE enqueue_seq = 20").await;
    assert_eq!(worker.text("SELECT count(*) FROM q_kafka_queue_stale_layouts()").await, "0");
    let mut received = offsets(&worker.receive(1).await);
    assert_eq!((&received[..], worker.counts().await), (&[50][..], "49 1 0 0".into()));
    for _ in 0..7 {
        received.extend(offsets(&worker.receive(7).await));
    }
    worker.run(&insert("52, 52", "5", 5)).await;
    worker.run(&insert("53, 53", "0", 5)).await;
    received.extend(offsets(&worker.receive(7).await));
    received.sort_unstable();
    assert_eq!(received, Vec::from_iter((0..53).filter(|offset| *offset != 19)));
    let wait = Wait::start();
    while worker.text("SELECT count(*) FROM q_kafka_queue_stale_layouts()").await != "0" {
        database.store().queue_upkeep.refresh_layouts().await.unwrap();
        wait.pause("a current layout").await;
    }
    assert_eq!(worker.counts().await, "0 52 0 0");
}

#[tokio::test]
async fn finished_deliveries_that_an_old_snapshot_keeps_are_not_read() {
    let share = "SELECT q_kafka_share_acknowledge('g', 'm', 1, 0, ARRAY[first_offset], ARRAY[last_offset], '{1}', 1) \
        FROM q_kafka_share_acquire('g', 'm', 1, '{0}', 1, 9999, 3600000, 999, false, false)";
    for call in [share, "SELECT q_ack(receipt) FROM q_receive('g', 'log')"] {
        let database = TestDatabase::new().await;
        let mut worker = Session::with_backlog(&database, 1, 1_000).await;
        worker.run("SET synchronous_commit = off; SELECT q_ack(receipt) FROM q_receive('g', 'log')").await;
        let mut old = Session::new(&database).await;
        old.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1").await;
        for _ in 0..500 {
            worker.run(call).await;
        }
        // The statistics then say that there are no deliveries, which makes scanning them look cheap.
        worker.run("VACUUM ANALYZE q_kafka_queue, q_kafka_queue_delivery, q_kafka_queue_state").await;
        let entries = "SELECT sum(pg_stat_get_xact_tuples_returned(oid)) FROM pg_class \
            WHERE relnamespace = 'queue'::regnamespace";
        worker.run("BEGIN").await;
        let before: i64 = worker.text(entries).await.parse().unwrap();
        worker.run(call).await;
        let read = worker.text(entries).await.parse::<i64>().unwrap() - before;
        worker.run("COMMIT").await;
        assert!(read < 200, "{read} entries for {call}");
        assert_eq!(offsets(&worker.receive(1).await), [502]);
    }
}

#[tokio::test]
async fn published_offsets_that_an_old_snapshot_keeps_are_not_read() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 1_000).await;
    worker.refresh_layouts().await;
    let calls = [
        "SELECT q_ack(receipt) FROM q_receive('g', 'log', 1000)",
        "SELECT q_kafka_share_acquire('g', 'm', 1, '{0}', 1, 9999, 3600000, 999, false, false)",
        "SELECT q_kafka_queue_peek('g', 1, 0, NULL::int, true)",
    ];
    let mut before = Vec::new();
    for call in calls {
        before.push(lowest_buffers(&mut worker, call).await);
    }
    let mut old = Session::new(&database).await;
    old.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1").await;
    // A busy queue leaves this many row versions in an hour and a half.
    let publish = "DO 'BEGIN FOR i IN 1 .. 5400 LOOP \
        UPDATE q_consumer_offset SET offset_value = offset_value; \
        UPDATE q_kafka_queue_publication SET published_seq = published_seq; END LOOP; END'";
    worker.run(publish).await;
    for (call, before) in calls.into_iter().zip(before) {
        let after = lowest_buffers(&mut worker, call).await;
        assert!(after < before + 10, "{after} buffers, up from {before}, for {call}");
    }
}

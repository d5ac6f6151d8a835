//! Receiving and settling records, one transaction at a time.

use testkit::TestDatabase;

use super::{EXPIRED, STALE, Session, offsets};

#[tokio::test]
async fn a_new_group_receives_from_the_earliest_record_and_publishes_its_finished_prefix() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 10).await;
    let (first, second) = (worker.receive(3).await, worker.receive(3).await);
    assert_eq!((offsets(&first), offsets(&second)), (vec![0, 1, 2], vec![3, 4, 5]));
    assert_eq!(second[0].value.as_deref(), Some(&b"3"[..]));
    worker.ack(&second).await;
    worker.ack(&first[..1]).await;
    assert_eq!(worker.counts().await, "4 2 0 0");
    assert_eq!(worker.start_offsets().await, "1");
    assert_eq!(worker.text("SELECT start_offset, lag FROM q_kafka_share_offsets('g')").await, "1 6");
    worker.ack(&first[1..]).await;
    assert_eq!(worker.start_offsets().await, "6");
    assert_eq!(worker.text("SELECT consumer_group FROM q_consumer_registration").await, "g");
    let leftovers =
        "SELECT (SELECT count(*) FROM q_kafka_queue_delivery), (SELECT count(*) FROM q_kafka_queue_receipt)";
    assert_eq!(worker.text(leftovers).await, "0 0");
}

#[tokio::test]
async fn every_function_rejects_a_stale_receipt_and_changes_nothing() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 6).await;
    let (whole, partial) = (worker.receive(2).await, worker.receive(2).await);
    worker.ack(&whole).await;
    worker.ack(&partial[..1]).await;
    let expired = worker.receive_for(2, EXPIRED).await;
    let again = worker.receive(2).await;
    assert_eq!((offsets(&again), again[0].delivery_count), (vec![4, 5], 2));
    for call in ["ack($1)", "nack($1)", "reject($1)", "extend($1, '1 hour')"] {
        for stale in [&whole[..], &whole[..1], &partial, &partial[..1], &expired, &expired[1..]] {
            assert_eq!(worker.settle(call, stale).await, Err(STALE.to_owned()), "{call} {stale:?}");
        }
    }
    assert_eq!(worker.counts().await, "0 3 0 0");
    worker.ack(&[partial[1].clone(), again[1].clone(), again[0].clone()]).await;
    assert_eq!(worker.start_offsets().await, "6");
}

#[tokio::test]
async fn an_extension_and_a_delay_apply_to_single_records() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 4).await;
    let jobs = worker.receive_for(4, EXPIRED).await;
    assert_eq!(worker.settle("extend($1, '1 hour')", &jobs[..1]).await, Ok(1));
    assert_eq!(worker.settle("extend($1, '1 microsecond')", &jobs[..1]).await, Ok(1));
    assert_eq!(worker.settle("nack($1, '1 hour')", &jobs[1..2]).await, Ok(1));
    assert_eq!(worker.counts().await, "2 1 1 0");
    let again = worker.receive(10).await;
    assert_eq!(offsets(&again), [2, 3]);
    worker.ack(&jobs[..1]).await;
    assert_eq!(worker.settle("nack($1, '50 ms')", &again[..1]).await, Ok(1));
    assert_eq!(offsets(&worker.wait_for_jobs().await), [2]);
}

#[tokio::test]
async fn the_retry_backoff_doubles_up_to_its_maximum() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 1).await;
    worker.configure(r#"{"pgqueue.retry.backoff.ms": "3600000", "pgqueue.retry.backoff.max.ms": "10800000"}"#).await;
    for hours in ["1", "2", "3", "3"] {
        let jobs = worker.receive(1).await;
        assert_eq!(worker.settle("nack($1)", &jobs).await, Ok(1));
        assert!(worker.receive(1).await.is_empty());
        let due = "SELECT round(extract(epoch FROM due_at - now()) / 3600) FROM q_kafka_queue_waiting";
        assert_eq!(worker.text(due).await, hours);
        worker.run("UPDATE q_kafka_queue_waiting SET due_at = now()").await;
    }
}

#[tokio::test]
async fn receipts_are_accepted_in_every_form_that_drivers_send() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 6).await;
    let receipts: Vec<String> = worker.receive(6).await.into_iter().map(|job| job.receipt).collect();
    let [a, b, c, d, e, f] = &receipts[..] else { panic!("{receipts:?}") };
    for (argument, count) in [
        (format!("'{a}'"), "1"),
        (format!("'{b}'::varchar"), "1"),
        (format!("'{{{c},{d}}}'"), "2"),
        (format!("ARRAY['{f}', '{e}', '{f}']::varchar[]"), "2"),
        ("'{}'::text[]".to_owned(), "0"),
        ("NULL::text[]".to_owned(), "0"),
    ] {
        assert_eq!(worker.text(&format!("SELECT q_ack({argument})")).await, count, "{argument}");
    }
    assert_eq!(worker.start_offsets().await, "6");
}

#[tokio::test]
async fn invalid_arguments_are_rejected_and_take_no_record() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 2).await;
    let receipt = worker.receive(1).await.remove(0).receipt;
    for call in [
        "receive(NULL, 'log')",
        "receive('', 'log')",
        "receive('g', 'log', 0)",
        "receive('g', 'log', NULL)",
        "receive('g', 'log', 1, '0')",
        "receive('g', 'log', 1, '-1 s')",
        "receive('g', 'log', 1, NULL)",
        "receive('g', 'log', 1, '300000 years')",
        "consume('c', 'log', -1)",
        "ack(NULL)",
        "ack('')",
        "ack(17)",
        "ack('1.2.3.4:x')",
        "ack('99999999999999999999.2.3.4:5')",
        &format!("ack(ARRAY['{receipt}', NULL])"),
        &format!("ack('{receipt}:1')"),
        &format!("nack('{receipt}', '-1 s')"),
        &format!("extend('{receipt}', NULL)"),
    ] {
        assert_eq!(worker.error(&format!("SELECT q_{call}")).await.0, "22023", "{call}");
    }
    assert_eq!(worker.error("SELECT q_receive('g', 'missing')").await.0, "42704");
    assert_eq!(worker.error("SELECT q_consume('g', NULL)").await.0, "42704");
    assert_eq!(worker.counts().await, "1 1 0 0");
    assert_eq!(offsets(&worker.receive(i32::MAX).await), [1]);
}

#[tokio::test]
async fn records_that_retention_or_compaction_removed_are_passed() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 10).await;
    let jobs = worker.receive(5).await;
    assert_eq!(worker.settle("nack($1)", &jobs).await, Ok(5));
    worker
        .run("INSERT INTO q_kafka_partition (topic_id, partition_id, log_start_seq) SELECT id, 0, 3 FROM q_topic")
        .await;
    worker.run("DELETE FROM q_message WHERE enqueue_seq IN (4, 7, 10)").await;
    let jobs = worker.receive(10).await;
    assert_eq!(offsets(&jobs), [2, 4, 5, 7, 8]);
    worker.ack(&jobs).await;
    assert_eq!((worker.start_offsets().await, worker.counts().await), ("10".into(), "0 0 0 0".into()));
}

#[tokio::test]
async fn a_queue_follows_an_offset_that_is_changed_with_sql() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 10).await;
    let jobs = worker.receive(10).await;
    worker.ack(&jobs).await;
    assert_eq!(worker.start_offsets().await, "10");
    worker.refresh_layouts().await;
    worker.run("UPDATE q_consumer_offset SET offset_value = 2").await;
    assert_eq!(offsets(&worker.receive(2).await), [2, 3]);
    worker.run("UPDATE q_consumer_offset SET offset_value = 8").await;
    worker.start_offsets().await;
    assert_eq!(offsets(&worker.receive(5).await), [8, 9]);
}

#[tokio::test]
async fn deleting_a_topic_deletes_its_queues() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 4).await;
    let jobs = worker.receive(4).await;
    worker.settle("nack($1)", &jobs[..1]).await.unwrap();
    worker.settle("reject($1)", &jobs[1..2]).await.unwrap();
    worker.run("DELETE FROM q_topic").await;
    for table in ["", "_state", "_delivery", "_receipt", "_waiting", "_dead"] {
        assert_eq!(worker.text(&format!("SELECT count(*) FROM q_kafka_queue{table}")).await, "0", "{table}");
    }
    assert_eq!(worker.settle("ack($1)", &jobs[2..]).await, Err(STALE.to_owned()));
}

#[tokio::test]
async fn an_old_snapshot_does_not_increase_the_pages_that_a_call_reads() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 4_000).await;
    let mut holder = Session::new(&database).await;
    holder.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1").await;
    let work = "SELECT q_ack(receipt) FROM q_receive('g', 'log')";
    let mut pages = Vec::new();
    for calls in [100, 3_000] {
        worker.run("SET synchronous_commit = off").await;
        worker
            .run(&format!("DO $$ BEGIN FOR i IN 1 .. {calls} LOOP EXECUTE $s$ {work} $s$; COMMIT; END LOOP; END $$"))
            .await;
        let mut samples = Vec::new();
        for _ in 0..5 {
            let explain = super::qualified(&format!("EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) {work}"));
            let plan: serde_json::Value = sqlx::query_scalar(explain).fetch_one(&mut worker.0).await.unwrap();
            samples.push(plan[0]["Plan"]["Shared Hit Blocks"].as_i64().unwrap());
        }
        pages.push(samples.into_iter().min().unwrap());
    }
    assert!(pages[1] <= pages[0] + 15, "{pages:?}");
}

#[tokio::test]
async fn a_record_expires_while_a_transaction_settles_another_record_of_its_delivery() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 2).await;
    let jobs = worker.receive_for(2, EXPIRED).await;
    assert_eq!(worker.settle("extend($1, '1 hour')", &jobs[1..]).await, Ok(1));
    worker.run("BEGIN").await;
    worker.ack(&jobs[..1]).await;
    let mut other = Session::new(&database).await;
    assert!(other.receive(2).await.is_empty());
    other.run("UPDATE q_kafka_queue_receipt SET locked_until = now() WHERE is_extension AND seq = 2").await;
    assert_eq!(offsets(&other.wait_for_jobs().await), [1]);
}

#[tokio::test]
async fn releasing_a_record_that_is_already_waiting_does_not_stop_the_queue() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 2).await;
    worker.receive_for(2, EXPIRED).await;
    worker.run("INSERT INTO q_kafka_queue_waiting SELECT queue_id, 1, now(), 1, 5, false, '{[1,2)}' FROM q_kafka_queue_state").await;
    assert_eq!(offsets(&worker.receive(9).await), [0, 1]);
}

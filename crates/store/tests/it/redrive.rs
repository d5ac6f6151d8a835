//! Returning dead records to their queues, with the SQL function and in the batches of `pgqueue-gateway redrive`.

use sqlx::AssertSqlSafe;
use store::RedriveRequest;
use testkit::TestDatabase;

use crate::{dead_queue::DeadQueue, texts};

/// Each row is `group topic requeued republished unrecoverable`.
fn call(arguments: &str) -> String {
    format!(
        "SELECT concat_ws(' ', consumer_group, topic, requeued, republished, unrecoverable) \
         FROM queue.metadata_queue_redrive({arguments})"
    )
}

/// Returns the same rows as [`call`], and checks that a dry run predicts them.
async fn redrive(queue: &DeadQueue, group: Option<&str>, topic: Option<&str>, limit: Option<i64>) -> Vec<String> {
    let request = RedriveRequest { group, topic, limit, ..RedriveRequest::default() };
    let predicted = queue.store.redrive.run(RedriveRequest { is_dry_run: true, ..request }).await.unwrap();
    let outcomes = queue.store.redrive.run(request).await.unwrap();
    assert_eq!(predicted, outcomes);
    outcomes
        .iter()
        .map(|o| format!("{} {} {} {} {}", o.group, o.topic, o.requeued, o.republished, o.unrecoverable))
        .collect()
}

#[tokio::test]
async fn a_retained_record_is_requeued_for_its_group_alone() {
    let mut queue = DeadQueue::new(TestDatabase::new().await).await;
    queue.send(5).await;
    queue.settle_all("finished", "ack").await;
    queue.reject_all("plain").await;
    queue.reject_all("copying").await;

    assert_eq!(queue.texts(&call("'plain', 'jobs', 3")).await, ["plain jobs 3 0 0"]);
    assert_eq!(queue.texts(&call("'plain'")).await, ["plain jobs 2 0 0"]);
    assert_eq!(queue.texts(&call("'plain'")).await, ["plain jobs 0 0 0"]);
    assert_eq!(queue.dead().await, ["copying 5"]);
    let receive = "SELECT convert_from(value, 'UTF8') || '/' || delivery_count \
        FROM queue.metadata_queue_receive('plain', 'jobs', 100) ORDER BY 1";
    assert_eq!(queue.texts(receive).await, ["1/1", "2/1", "3/1", "4/1", "5/1"]);
    assert_eq!(queue.settle_all("finished", "ack").await, 0);
}

#[tokio::test]
async fn an_expired_record_is_republished_from_its_dead_letter() {
    let mut queue = DeadQueue::new(TestDatabase::new().await).await;
    queue
        .run(
            r#"INSERT INTO queue.metadata_queue_message
                   (topic_id, partition_id, enqueue_seq, routing_key, kafka_key, kafka_flags, payload, headers, priority)
               SELECT id, 1, r.* FROM queue.metadata_queue_topic, (VALUES
                   (1, 'text', NULL, NULL, 'a'::bytea, '[{"key": "h", "v": "eA=="}, {"key": "h"}]'::jsonb, 1),
                   (2, '\x00ff', '\x00ff'::bytea, 4, 'b', NULL, 5),
                   (3, '', NULL, 1, 'c', NULL, 9),
                   (4, 'tombstone', NULL, 2, '', NULL, 5)) r
               WHERE topic_name = 'jobs'"#,
        )
        .await;
    let rows = |condition: &str| {
        format!(
            "SELECT (partition_id, routing_key, kafka_key, kafka_flags, payload, headers, priority)::text \
             FROM queue.metadata_queue_message m JOIN queue.metadata_queue_topic t ON t.id = m.topic_id \
             WHERE topic_name = 'jobs' AND {condition} ORDER BY 1"
        )
    };
    let originals = queue.texts(&rows("true")).await;
    // Dying twice leaves two dead letters per record.
    queue.reject_all("copying").await;
    assert_eq!(redrive(&queue, Some("copying"), None, None).await, ["copying jobs 4 0 0"]);
    for group in ["copying", "bare", "plain"] {
        assert_eq!(queue.reject_all(group).await, 4);
    }
    queue.expire("jobs", 4).await;

    let outcomes = redrive(&queue, None, Some("jobs"), None).await;
    assert_eq!(outcomes, ["bare jobs 0 0 4", "copying jobs 0 4 0", "plain jobs 0 0 4"]);
    queue.drain_outbox().await;
    assert_eq!(queue.texts(&rows("enqueue_seq > 4")).await, originals);
    assert_eq!(queue.texts(&call("NULL, 'dlq.jobs'")).await, ["bare jobs 0 0 4"]);
    assert_eq!(queue.settle_all("copying", "ack").await, 4);
}

#[tokio::test]
async fn the_limit_spans_groups_and_unrecoverable_records_do_not_use_it() {
    let mut queue = DeadQueue::new(TestDatabase::new().await).await;
    queue.send(10).await;
    queue.reject_all("bare").await;
    queue.reject_all("copying").await;
    queue.expire("jobs", 3).await;
    let letters = Some("dlq.jobs");
    assert_eq!(redrive(&queue, None, letters, Some(6)).await, ["bare jobs 4 0 6", "copying jobs 2 0 0"]);
    assert_eq!(redrive(&queue, None, letters, Some(3)).await, ["bare jobs 0 0 6", "copying jobs 2 1 0"]);
    assert_eq!(queue.texts(&call("'copying', 'dlq.jobs', 4")).await, ["copying jobs 0 4 0"]);
    assert_eq!(queue.dead().await, ["bare 6", "copying 1"]);
}

#[tokio::test]
async fn concurrent_runs_redrive_each_record_once() {
    let mut queue = DeadQueue::new(TestDatabase::new().await).await;
    queue.send(3_000).await;
    queue.reject_all("copying").await;
    queue.expire("jobs", 1_200).await;
    let request = RedriveRequest { group: Some("copying"), ..RedriveRequest::default() };
    let sum = "SELECT (requeued + republished)::text FROM queue.metadata_queue_redrive('copying')";
    let (first, second, third) =
        tokio::join!(queue.store.redrive.run(request), queue.store.redrive.run(request), texts(&mut queue.sql, sum));
    let batched: i64 = [first, second].into_iter().flat_map(Result::unwrap).map(|o| o.requeued + o.republished).sum();
    assert_eq!(batched + third[0].parse::<i64>().unwrap(), 3_000);
    queue.drain_outbox().await;
    assert_eq!(queue.settle_all("copying", "ack").await, 3_000);
}

#[tokio::test]
async fn a_run_ignores_later_deaths_and_rolls_back_with_its_transaction() {
    let mut queue = DeadQueue::new(TestDatabase::new().await).await;
    queue.send(4).await;
    queue.reject_all("copying").await;
    queue.expire("jobs", 1).await;
    queue.run("BEGIN").await;
    assert_eq!(queue.texts(&call("'copying'")).await, ["copying jobs 2 2 0"]);
    queue.run("ROLLBACK").await;
    assert_eq!(queue.store.log.append_sent().await.unwrap(), []);

    queue.run("UPDATE queue.metadata_queue_kafka_queue_dead SET dead_at = now() + interval '1 hour'").await;
    assert_eq!(redrive(&queue, Some("copying"), None, None).await, ["copying jobs 0 0 0"]);
    assert_eq!(queue.dead().await, ["copying 4"]);
}

#[tokio::test]
async fn a_letter_from_an_earlier_topic_of_the_same_name_is_not_republished() {
    let mut queue = DeadQueue::new(TestDatabase::new().await).await;
    queue.send(2).await;
    queue.reject_all("copying").await;
    queue.store.delete_topic("jobs").await.unwrap();
    queue.create_topic("jobs", &[]).await;
    queue.run("SELECT queue.metadata_queue_send_text('jobs', 'k', 'new', partition => 0)").await;
    queue.drain_outbox().await;
    queue.reject_all("copying").await;
    queue.expire("jobs", 1).await;
    assert_eq!(redrive(&queue, Some("copying"), None, None).await, ["copying jobs 0 1 0"]);
    queue.drain_outbox().await;
    let receive = "SELECT convert_from(value, 'UTF8') FROM queue.metadata_queue_receive('copying', 'jobs', 10)";
    assert_eq!(queue.texts(receive).await, ["new"]);
}

#[tokio::test]
async fn nothing_is_republished_to_a_compacted_topic() {
    let mut queue = DeadQueue::new(TestDatabase::new().await).await;
    queue.send(6).await;
    queue.reject_all("copying").await;
    queue
        .run(
            r#"UPDATE queue.metadata_queue_topic SET kafka_config = '{"cleanup.policy": "compact"}' WHERE topic_name = 'jobs';
               DELETE FROM queue.metadata_queue_message m USING queue.metadata_queue_topic t
                WHERE t.id = m.topic_id AND topic_name = 'jobs' AND enqueue_seq = 2"#,
        )
        .await;
    assert_eq!(redrive(&queue, Some("copying"), None, None).await, ["copying jobs 4 0 2"]);
}

#[tokio::test]
async fn the_function_needs_only_its_own_grant_and_validates_its_arguments() {
    let mut queue = DeadQueue::new(TestDatabase::new().await).await;
    queue.send(2).await;
    queue.reject_all("copying").await;
    queue.expire("jobs", 1).await;
    let role = format!("role_{}", uuid::Uuid::new_v4().simple());
    queue.run(&format!("CREATE ROLE {role}; GRANT USAGE ON SCHEMA queue TO {role}")).await;
    let mut caller = queue.database.connection().await;
    crate::run(&mut caller, &format!("SET ROLE {role}")).await;
    let mut sqlstate = async |arguments: &str| {
        let error = sqlx::raw_sql(AssertSqlSafe(call(arguments))).execute(&mut caller).await.unwrap_err();
        error.as_database_error().unwrap().code().unwrap().into_owned()
    };
    assert_eq!(sqlstate("'copying'").await, "42501");
    queue.run(&format!("GRANT EXECUTE ON FUNCTION queue.metadata_queue_redrive TO {role}")).await;
    for (arguments, expected) in [
        ("NULL", "22004"),
        ("'unknown'", "42704"),
        ("'copying', 'unknown'", "42704"),
        ("'copying', 'jobs', 0", "22023"),
    ] {
        assert_eq!(sqlstate(arguments).await, expected, "{arguments}");
    }
    assert_eq!(texts(&mut caller, &call("'copying'")).await, ["copying jobs 0 2 0"]);
    drop(caller);
    queue.run(&format!("DROP OWNED BY {role}; DROP ROLE {role}")).await;
}

#[tokio::test]
async fn an_aborted_batch_in_the_dead_letter_topic_is_skipped() {
    let mut queue = DeadQueue::new(TestDatabase::new().await).await;
    queue.send(2).await;
    queue.reject_all("copying").await;
    queue.expire("jobs", 1).await;
    // One record, with the lz4 attribute.
    queue
        .run(
            "INSERT INTO queue.metadata_queue_message \
                 (topic_id, partition_id, enqueue_seq, routing_key, priority, kafka_flags, kafka_batch_records, payload) \
             SELECT m.topic_id, m.partition_id, max(m.enqueue_seq) + 1, '', -1, 48, 1, \
                    set_byte(set_byte(decode(repeat('00', 70), 'hex'), 22, 3), 60, 1) \
               FROM queue.metadata_queue_message m JOIN queue.metadata_queue_topic t ON t.id = m.topic_id \
              WHERE t.topic_name = 'dlq.jobs' GROUP BY 1, 2",
        )
        .await;
    assert_eq!(redrive(&queue, Some("copying"), None, None).await, ["copying jobs 0 2 0"]);
}

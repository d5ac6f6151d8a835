//! Rejections, the delivery limit and dead letters.

use store::StorageFormat;
use testkit::TestDatabase;
use wire::batch::{Compression, ProducerFields};

use super::{EXPIRED, Session};
use crate::records::{Batch, Log};

const CREATE: &str = r#"SELECT q_create_topic('dlq.log', 1, '{"errors.deadletterqueue.group.enable": "true"}')"#;
const COPIES: &str =
    r#"{"errors.deadletterqueue.topic.name": "dlq.log", "errors.deadletterqueue.copy.record.enable": "true"}"#;

/// The key, the value and the header values of each new dead letter.
async fn dead_letters(worker: &mut Session) -> String {
    worker.drain_outbox().await;
    let headers = "SELECT string_agg(replace(convert_from(decode(h->>'v', 'base64'), 'UTF8'), ' ', '_'), '/') \
        FROM jsonb_array_elements(headers) h";
    worker
        .text(&format!(
            "SELECT encode(key, 'hex'), encode(value, 'escape'), ({headers}) FROM q_consume('reader', 'dlq.log')"
        ))
        .await
}

#[tokio::test]
async fn a_dead_letter_commits_or_rolls_back_with_the_rejection() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 2).await;
    worker.run(CREATE).await;
    worker.configure(r#"{"errors.deadletterqueue.topic.name": "dlq.log"}"#).await;
    let jobs = worker.receive(2).await;
    for (end, letters, counts) in [("ROLLBACK", "", "0 2 0 0"), ("COMMIT", "  log/0/1/g/1/no_such_user", "0 1 0 1")] {
        worker.run("BEGIN").await;
        assert_eq!(worker.settle("reject($1, 'no such user')", &jobs[1..]).await, Ok(1));
        worker.run(end).await;
        assert_eq!((dead_letters(&mut worker).await, worker.counts().await), (letters.into(), counts.into()));
    }
}

#[tokio::test]
async fn releases_and_expiries_count_toward_the_delivery_limit() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 2).await;
    worker.run(CREATE).await;
    worker.configure(COPIES).await;
    for count in 1..=5 {
        let mut jobs = worker.receive_for(2, EXPIRED).await;
        assert_eq!(jobs.iter().map(|job| job.delivery_count).collect::<Vec<_>>(), [count, count]);
        jobs.retain(|job| job.offset == 0);
        assert_eq!(worker.settle("nack($1)", &jobs).await, Ok(1));
    }
    assert_eq!((worker.start_offsets().await, worker.counts().await), ("2".into(), "0 0 0 2".into()));
    let reason = "The_delivery_count_limit_was_reached.";
    assert_eq!(dead_letters(&mut worker).await, format!("30 0 log/0/0/g/5/{reason}, 31 1 log/0/1/g/5/{reason}"));
}

#[tokio::test]
async fn a_record_stays_listed_as_dead_if_its_dead_letter_topic_cannot_be_used() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 3).await;
    worker.run(&CREATE.replace("dlq.log", "other")).await;
    worker.run("SELECT q_create_topic('dlq.disabled')").await;
    for topic in ["dlq.missing", "dlq.disabled", "other"] {
        worker.configure(&COPIES.replace("dlq.log", topic)).await;
        let jobs = worker.receive(1).await;
        assert_eq!(worker.settle("reject($1)", &jobs).await, Ok(1));
    }
    assert_eq!(worker.text("SELECT count(*) FROM q_kafka_outbox").await, "0");
    assert_eq!(worker.counts().await, "0 0 0 3");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gateway_copies_a_record_of_a_compressed_batch_once() {
    let database = TestDatabase::new().await;
    let mut log = Log::create(&database, 1).await;
    log.format = StorageFormat::Batches;
    let mut batch = Batch::new(ProducerFields { compression: Compression::Zstd, ..Default::default() });
    for value in [b"a", b"b", b"c", b"d"] {
        batch.push(1_000, Some(b"\0\xff"), Some(value), &[(b"trace", Some(value))]);
    }
    log.append(0, batch.produced()).await.unwrap();
    let mut worker = Session::new(&database).await;
    worker.run(CREATE).await;
    worker.configure(COPIES).await;
    let topic = log.topic_id;
    worker.run(&format!("SELECT q_kafka_queue_start('g', {topic}, '{{0}}')")).await;
    worker
        .run(&format!("SELECT q_kafka_share_acquire('g', 'm', {topic}, '{{0}}', 9, 9999, 60000, 99, false, true)"))
        .await;
    let reject = format!("SELECT q_kafka_share_acknowledge('g', 'm', {topic}, 0, '{{1,3}}', '{{1,3}}', '{{3,3}}', 1)");
    assert_eq!(worker.text(&reject).await, "");
    for _ in 0..2 {
        log.store.pending_dead_letters.write().await.unwrap();
    }
    let reason = "The_consumer_rejected_the_record.";
    assert_eq!(
        dead_letters(&mut worker).await,
        format!("00ff b b/log/0/1/g/1/{reason}, 00ff d d/log/0/3/g/1/{reason}")
    );
}

//! Rejections, the delivery limit and dead letters.

use store::{PartitionKey, StorageFormat};
use testkit::TestDatabase;
use wire::batch::{Compression, ProducerFields};

use super::{EXPIRED, Session, offsets};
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
        if count == 5 {
            // The last attempt of an expired record is a call of its own.
            assert_eq!(offsets(&jobs), [0]);
            assert_eq!(worker.settle("nack($1)", &jobs).await, Ok(1));
            assert_eq!(offsets(&worker.receive_for(2, EXPIRED).await), [1]);
            break;
        }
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

/// Stores a compressed batch of four records, of which each group rejects offsets 1 and 3.
async fn with_pending_letters(database: &TestDatabase, groups: &[&str]) -> (Log, Session) {
    let mut log = Log::create(database, 1).await;
    log.format = StorageFormat::Batches;
    let mut batch = Batch::new(ProducerFields { compression: Compression::Zstd, ..Default::default() });
    for value in [b"a", b"b", b"c", b"d"] {
        batch.push(1_000, Some(b"\0\xff"), Some(value), &[(b"trace", Some(value))]);
    }
    log.append(0, batch.produced()).await.unwrap();
    let mut worker = Session::new(database).await;
    worker.run(CREATE).await;
    for group in groups {
        let member = format!("'{group}', 'm', {}", log.topic_id);
        worker.run(&format!("INSERT INTO q_kafka_config VALUES ('group', '{group}', '{COPIES}')")).await;
        worker.run(&format!("SELECT q_kafka_queue_start('{group}', {}, '{{0}}')", log.topic_id)).await;
        worker.run(&format!("SELECT q_kafka_share_acquire({member}, '{{0}}', 9, 9999, 60000, 99, false, true)")).await;
        let reject = format!("SELECT q_kafka_share_acknowledge({member}, 0, '{{1,3}}', '{{1,3}}', '{{3,3}}', 1)");
        assert_eq!(worker.text(&reject).await, "");
    }
    (log, worker)
}

const REJECTED: &str = "The_consumer_rejected_the_record.";

fn copies(group: &str) -> String {
    format!("00ff b b/log/0/1/{group}/1/{REJECTED}, 00ff d d/log/0/3/{group}/1/{REJECTED}")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gateway_copies_a_record_of_a_compressed_batch_once() {
    let database = TestDatabase::new().await;
    let (log, mut worker) = with_pending_letters(&database, &["g"]).await;
    for _ in 0..2 {
        log.store.pending_dead_letters.write().await.unwrap();
    }
    assert_eq!(dead_letters(&mut worker).await, copies("g"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failing_or_orphaned_dead_letter_does_not_delay_other_queues() {
    let database = TestDatabase::new().await;
    let (log, mut worker) = with_pending_letters(&database, &["g", "h"]).await;
    let last =
        worker.text("SELECT consumer_group FROM q_kafka_queue WHERE partition_id = 0 ORDER BY id DESC LIMIT 1").await;
    let first = worker.text("SELECT min(id) FROM q_kafka_queue WHERE partition_id = 0").await;
    worker.run("INSERT INTO q_kafka_queue_dead VALUES (0, 1, now(), 2, 1, 5, true, 'its topic was deleted')").await;
    worker.run(&format!("ALTER TABLE q_kafka_queue_dead ADD CHECK (queue_id <> {first} OR is_pending)")).await;
    assert!(log.store.pending_dead_letters.write().await.is_err());
    assert_eq!(dead_letters(&mut worker).await, copies(&last));
}

#[tokio::test(flavor = "multi_thread")]
async fn deleting_or_resetting_a_queue_writes_its_pending_dead_letters() {
    for is_reset in [false, true] {
        let database = TestDatabase::new().await;
        let (log, mut worker) = with_pending_letters(&database, &["g"]).await;
        if is_reset {
            let offsets = [(PartitionKey::new(log.topic_id, 0), 0)].into();
            log.store.queues.reset_offsets("g", &offsets).await.unwrap();
        } else {
            assert!(log.store.queues.delete("g", None).await.unwrap());
        }
        assert_eq!(dead_letters(&mut worker).await, copies("g"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sql_that_discards_a_pending_dead_letter_writes_it_without_a_copy() {
    for discard in [
        "SELECT q_kafka_queue_delete('g', NULL)",
        "SELECT q_kafka_queue_reset('g', 1, 0, 0)",
        "UPDATE q_kafka_queue_publication SET published_seq = 4; SELECT q_kafka_queue_open('g', 1, 0)",
    ] {
        let database = TestDatabase::new().await;
        let (_log, mut worker) = with_pending_letters(&database, &["g"]).await;
        worker.run(discard).await;
        assert_eq!(
            dead_letters(&mut worker).await,
            format!("  log/0/1/g/1/{REJECTED},   log/0/3/g/1/{REJECTED}"),
            "{discard}"
        );
    }
}

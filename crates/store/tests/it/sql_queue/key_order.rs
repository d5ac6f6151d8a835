//! Groups with `pgqueue.order=key`.

use std::collections::{BTreeMap, VecDeque};

use rand::{Rng, SeedableRng, rngs::StdRng};
use store::StorageFormat;
use testkit::TestDatabase;

use super::{EXPIRED, Job, Session, offsets, values};
use crate::records::{Log, plain};

const ORDERED: &str = r#"{"pgqueue.order": "key", "share.delivery.count.limit": "1000"}"#;

/// Sends one record for each letter, which is its key. A dash has no key.
async fn with_keys(database: &TestDatabase, keys: &str) -> Session {
    let mut worker = Session::with_backlog(database, 1, 0).await;
    worker.configure(ORDERED).await;
    send(&mut worker, keys, "").await;
    worker
}

async fn send(worker: &mut Session, keys: &str, arguments: &str) {
    let call = format!("q_send_text('log', nullif(k, '-'), k {arguments})");
    worker.run(&format!("SELECT {call} FROM string_to_table('{keys}', NULL) k")).await;
    worker.drain_outbox().await;
}

#[tokio::test]
async fn a_key_waits_for_its_retry_and_delays_no_other_key() {
    let database = TestDatabase::new().await;
    let mut worker = with_keys(&database, "aab--ba").await;
    let first = worker.receive(10).await;
    assert_eq!((offsets(&first), worker.counts().await), (vec![0, 2, 3, 4], "3 4 0 0".into()));
    assert_eq!(worker.settle("nack($1, '1 hour')", &first[..1]).await, Ok(1));
    assert!(worker.receive(10).await.is_empty());
    worker.ack(&first[1..2]).await;
    assert_eq!(worker.text("SELECT q_kafka_queue_has_ready('g', 1)").await, "t");
    assert_eq!(offsets(&worker.receive(10).await), [5]);
    for state in ["ready", "blocked"] {
        let listed = format!(r#"SELECT state, "offset" FROM q_jobs('g', 'log', '{state}')"#);
        assert_eq!(worker.text(&listed).await, "blocked 1, blocked 6", "{state}");
    }
    worker.run("UPDATE q_kafka_queue_waiting SET due_at = now() WHERE isfinite(due_at)").await;
    assert_eq!(offsets(&worker.receive_for(10, EXPIRED).await), [0]);
    let retried = worker.receive(10).await;
    assert_eq!((offsets(&retried), retried[0].delivery_count), (vec![0], 3));
    assert_eq!(worker.settle("reject($1)", &retried).await, Ok(1));
    let next = worker.receive(10).await;
    worker.run("SELECT q_redrive('g')").await;
    assert_eq!((offsets(&next), offsets(&worker.receive(10).await)), (vec![1], vec![]));
    worker.ack(&next).await;
    assert_eq!(offsets(&worker.receive(10).await), [0], "a redriven record waits for its key");
}

#[tokio::test]
async fn priorities_apply_between_keys_and_a_delay_blocks_its_key() {
    let database = TestDatabase::new().await;
    let mut worker = with_keys(&database, "abc").await;
    send(&mut worker, "d", ", delay => '1 hour'").await;
    send(&mut worker, "cde", ", priority => 0").await;
    assert_eq!(offsets(&worker.receive(1).await), [6]);
    let jobs = worker.receive(10).await;
    assert_eq!(offsets(&jobs), [0, 1, 2]);
    worker.ack(&jobs).await;
    assert_eq!(offsets(&worker.wait_for_jobs().await), [4]);
    assert_eq!((offsets(&worker.receive(10).await), worker.counts().await), (vec![], "1 2 1 0".into()));
}

#[tokio::test]
async fn a_deep_key_is_read_once_and_starves_no_other() {
    let database = TestDatabase::new().await;
    let mut worker = with_keys(&database, &format!("{}bc", "a".repeat(20_000))).await;
    let mut received = Vec::new();
    while received.len() < 3 {
        received.extend(worker.wait_for_jobs().await);
    }
    assert_eq!(values(&received), ["a", "b", "c"]);
    worker.ack(&received).await;
    assert_eq!((offsets(&worker.receive(10).await), worker.counts().await), (vec![1], "19998 1 0 0".into()));
}

#[tokio::test]
async fn a_key_continues_after_its_first_records_are_removed() {
    let database = TestDatabase::new().await;
    let mut worker = with_keys(&database, "aaaaa").await;
    for (removal, next) in [
        ("DELETE FROM q_message WHERE enqueue_seq = 1", 1),
        ("UPDATE q_consumer_offset SET offset_value = 2; SELECT q_kafka_queue_open('g', 1, 0)", 2),
        ("INSERT INTO q_kafka_partition (topic_id, partition_id, log_start_seq) VALUES (1, 0, 5)", 4),
    ] {
        let jobs = worker.receive(10).await;
        assert_eq!(worker.settle("nack($1)", &jobs).await, Ok(1));
        worker.run(removal).await;
        worker.start_offsets().await;
        let jobs = worker.receive(10).await;
        assert_eq!(offsets(&jobs), [next], "{removal}");
        assert_eq!(worker.settle("nack($1)", &jobs).await, Ok(1));
    }
}

#[tokio::test]
async fn the_setting_can_change_while_the_group_has_records() {
    let database = TestDatabase::new().await;
    let mut worker = with_keys(&database, "aaaa").await;
    send(&mut worker, "b", ", priority => 0").await;
    worker.configure("{}").await;
    let jobs = worker.receive(2).await;
    assert_eq!(offsets(&jobs), [4, 0]);
    worker.ack(&jobs).await;
    for (setting, next) in [(ORDERED, 1), ("{}", 2), ("{}", 3)] {
        worker.configure(setting).await;
        let jobs = worker.receive(10).await;
        assert_eq!(offsets(&jobs), [next]);
        worker.ack(&jobs).await;
    }
    assert_eq!(worker.counts().await, "0 0 0 0");
}

#[tokio::test]
async fn batch_rows_are_an_error_that_skips_nothing() {
    let database = TestDatabase::new().await;
    let (mut log, mut worker) = (Log::create(&database, 1).await, Session::new(&database).await);
    log.format = StorageFormat::Batches;
    log.append(0, plain(&["x", "y"])).await.unwrap();
    worker.configure(ORDERED).await;
    assert_eq!(worker.error("SELECT q_receive('g', 'log')").await.0, "0A000");
    worker.configure("{}").await;
    assert_eq!(values(&worker.receive(10).await), ["x", "y"]);
}

/// Each key's unfinished values, and whether the first is in flight.
type Keys = BTreeMap<i32, (VecDeque<String>, bool)>;

fn key_of<'k>(keys: &'k mut Keys, job: &Job) -> &'k mut (VecDeque<String>, bool) {
    keys.get_mut(&values(std::slice::from_ref(job))[0].split(':').next().unwrap().parse().unwrap()).unwrap()
}

#[tokio::test]
async fn random_operations_keep_the_order_and_deliver_every_free_key() {
    for seed in 0..3 {
        let (database, mut random) = (TestDatabase::new().await, StdRng::seed_from_u64(seed));
        let mut worker = Session::with_backlog(&database, 2, 0).await;
        worker.configure(ORDERED).await;
        if seed == 2 {
            database.add_past_days(1).await;
            worker.refresh_layouts().await;
        }
        let (mut keys, mut held, mut finished) = (Keys::new(), Vec::<Job>::new(), 0);
        for step in 0..400 {
            match random.random_range(0..10) {
                0 | 1 => {
                    for number in 0..random.random_range(1..9) {
                        let (key, priority) =
                            (random.random_range(0..12), [5, random.random_range(0..10)][seed as usize % 2]);
                        let value = format!("{key}:{step}:{number}");
                        worker
                            .run(&format!("SELECT q_send_text('log', '{key}', '{value}', priority => {priority})"))
                            .await;
                        keys.entry(key).or_default().0.push_back(value);
                    }
                    worker.drain_outbox().await;
                }
                2..=5 => {
                    let (limit, free) =
                        (random.random_range(1..8), keys.values().filter(|key| !key.0.is_empty() && !key.1).count());
                    let jobs = worker.receive(limit as i32).await;
                    assert_eq!(jobs.len(), free.min(limit), "seed {seed}, step {step}");
                    for job in jobs {
                        let key = key_of(&mut keys, &job);
                        assert_eq!((key.0[0].as_bytes(), key.1), (job.value.as_deref().unwrap(), false));
                        key.1 = true;
                        held.push(job);
                    }
                }
                choice => {
                    let jobs: Vec<Job> = held.extract_if(.., |_| random.random_bool(0.5)).collect();
                    let call = if choice == 6 { "nack($1)" } else { "ack($1)" };
                    assert_eq!(worker.settle(call, &jobs).await, Ok(jobs.len() as i32));
                    for job in &jobs {
                        let key = key_of(&mut keys, job);
                        key.1 = false;
                        finished += usize::from(choice != 6 && key.0.pop_front().is_some());
                    }
                }
            }
        }
        let unfinished: usize = keys.values().map(|key| key.0.len()).sum();
        assert_eq!(worker.counts().await, format!("{} {} 0 0", unfinished - held.len(), held.len()));
        assert!(finished > 100);
    }
}

#[tokio::test]
async fn a_changed_offset_is_followed_while_no_record_is_ready() {
    let database = TestDatabase::new().await;
    let mut worker = with_keys(&database, "aaaa").await;
    let jobs = worker.receive(9).await;
    assert_eq!(worker.settle("snooze($1, '1 hour')", &jobs).await, Ok(1));
    assert!(worker.receive(9).await.is_empty());
    worker.run("UPDATE q_consumer_offset SET offset_value = 2").await;
    assert_eq!(offsets(&worker.wait_for_jobs().await), [2]);
}

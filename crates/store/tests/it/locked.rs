//! Others hold locks for long: whoever does not need them goes on.

use std::time::Duration;

use futures::future::join_all;
use sqlx::PgConnection;
use store::{AppendError, Appended, Store, StoreConfig};
use testkit::{LONG_WAIT, PATIENCE, TestDatabase, Wait, wait_for_lock_waiters};
use tokio::{task::JoinSet, time::timeout};

use crate::{
    number,
    offsets::{at, commit},
    records::{Log, idempotent, plain},
    run,
};

/// A transaction in which somebody holds the locks of partitions.
async fn hold(database: &TestDatabase, log: &Log, partitions: &[i32]) -> PgConnection {
    let mut holder = database.connection().await;
    run(&mut holder, "BEGIN").await;
    for partition in partitions {
        run(&mut holder, &format!("SELECT pg_advisory_xact_lock({})", log.key(*partition).lock_key())).await;
    }
    holder
}

async fn log_with(database: &TestDatabase, partitions: i32, change: impl FnOnce(&mut StoreConfig)) -> Log {
    let mut log = Log::without_writers(database, partitions).await;
    log.store = database.store_with(change);
    log.writers = log.store.log.spawn_writers();
    for partition in 0..partitions {
        log.append(partition, plain(&["first"])).await.unwrap();
    }
    log
}

/// No timeout ends a wait, so an operation that completes was not held up.
pub async fn log_without_timeouts(
    database: &TestDatabase,
    partitions: i32,
    change: impl FnOnce(&mut StoreConfig),
) -> Log {
    let log = log_with(database, partitions, |config| {
        config.append.append_timeout = LONG_WAIT;
        config.postgres.acquire_timeout = LONG_WAIT;
        config.postgres.lock_timeout = LONG_WAIT;
        config.postgres.statement_timeout = LONG_WAIT;
        change(config);
    })
    .await;
    log.store.log.give_up_locks_after(LONG_WAIT);
    log
}

/// An append to a locked partition fails after a moment. Other appends keep their timeout.
async fn log_with_short_lock_limit(database: &TestDatabase) -> Log {
    let log = log_with(database, 1, |_| {}).await;
    log.store.log.give_up_locks_after(Duration::from_millis(300));
    log
}

#[tokio::test(flavor = "multi_thread")]
async fn partitions_that_somebody_has_locked_stop_no_writer_of_others() {
    for writers in [1, 2] {
        let database = TestDatabase::new().await;
        let mut sql = database.connection().await;
        let log = log_without_timeouts(&database, 8, |config| config.append.append_writers = writers).await;
        let holder = hold(&database, &log, &[1, 2, 3, 4]).await;
        let mut locked = vec![log.queue(1, plain(&["late"]))];
        wait_for_lock_waiters(&mut sql, 1).await;
        locked.extend([2, 3, 4].map(|partition| log.queue(partition, plain(&["late"]))));
        for _ in 0..20 {
            for partition in [0, 5, 6, 7] {
                let appended = timeout(PATIENCE, log.append(partition, plain(&["x"]))).await;
                appended.expect("others go on").unwrap();
            }
        }
        drop(holder);
        for reply in timeout(PATIENCE, join_all(locked)).await.expect("their turn") {
            assert_eq!(reply.unwrap().unwrap().base_offset.get(), 1, "with {writers} writers");
        }
    }
}

/// Among many that stay locked, one that is free again does not wait until each of them was waited for.
#[tokio::test(flavor = "multi_thread")]
async fn a_partition_that_is_free_again_passes_those_that_are_not() {
    let database = TestDatabase::new().await;
    let log = log_without_timeouts(&database, 30, |_| {}).await;
    let _holder = hold(&database, &log, &(1..30).collect::<Vec<_>>()).await;
    let briefly = hold(&database, &log, &[0]).await;
    let locked: Vec<_> = (0..30).map(|partition| log.queue(partition, plain(&["late"]))).collect();
    wait_for_lock_waiters(&mut database.connection().await, 1).await;
    drop(briefly);
    let first = locked.into_iter().next().unwrap();
    timeout(PATIENCE, first).await.expect("its turn").unwrap().unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn producers_of_a_partition_that_stays_locked_are_told_to_try_again() {
    let database = TestDatabase::new().await;
    let log = log_with_short_lock_limit(&database).await;
    let mut holder = hold(&database, &log, &[0]).await;
    let refused = timeout(PATIENCE, log.append(0, plain(&["x"]))).await.expect("an answer");
    assert!(is_retriable(&refused), "{refused:?}");
    run(&mut holder, "ROLLBACK").await;
    let appended = timeout(PATIENCE, log.append(0, plain(&["y"]))).await.expect("free again").unwrap();
    assert_eq!(appended.base_offset.get(), 1, "what was refused is not written");
}

/// librdkafka takes "out of order" for a reason to begin a new epoch, in which it repeats what was refused. Had that
/// been stored and only the answer been lost, it would stand twice.
#[tokio::test(flavor = "multi_thread")]
async fn what_an_idempotent_producer_sent_behind_it_is_to_be_tried_again_as_well() {
    let database = TestDatabase::new().await;
    let log = log_with_short_lock_limit(&database).await;
    // Producer 7 has written before, producer 8 has not.
    log.append(0, idempotent(7, 0, 0, &["before"])).await.unwrap();
    let mut holder = hold(&database, &log, &[0]).await;
    let first = [(7, 1), (8, 0)];
    let refused = first.map(|(producer, sequence)| log.queue(0, idempotent(producer, 0, sequence, &["x"])));
    for reply in refused {
        assert!(is_retriable(&reply.await.unwrap()));
    }
    run(&mut holder, "ROLLBACK").await;
    for (producer, sequence) in first {
        let behind = || log.append(0, idempotent(producer, 0, sequence + 1, &["behind"]));
        let answer = behind().await;
        assert!(is_retriable(&answer), "{answer:?}");
        log.append(0, idempotent(producer, 0, sequence, &["x"])).await.unwrap();
        behind().await.unwrap();
        let gap = log.append(0, idempotent(producer, 0, sequence + 3, &["gap"])).await;
        assert!(matches!(gap, Err(AppendError::OutOfOrderSequence)), "{gap:?}");
    }
}

fn is_retriable(answer: &Result<Appended, AppendError>) -> bool {
    matches!(answer, Err(AppendError::Store(error)) if error.is_retriable())
}

/// As by an ALTER TABLE that somebody forgot to commit.
#[tokio::test(flavor = "multi_thread")]
async fn commits_that_wait_for_a_table_take_no_connection_of_fetches_and_appends() {
    let database = TestDatabase::new().await;
    let log = log_without_timeouts(&database, 1, |_| {}).await;
    let mut holder = database.connection().await;
    run(&mut holder, "BEGIN; LOCK TABLE queue.metadata_queue_consumer_offset").await;
    let commits: Vec<_> = (0..20)
        .map(|group| {
            let (store, partition): (Store, _) = (log.store.clone(), log.key(0));
            tokio::spawn(async move { commit(&store, &format!("g{group}"), partition, at(1)).await })
        })
        .collect();
    wait_for_lock_waiters(&mut database.connection().await, 6).await;
    for _ in 0..10 {
        let read = async {
            log.store.log.ends(&[log.key(0)]).await.unwrap();
            log.store.catalog.all_topics().await.unwrap();
            log.append(0, plain(&["x"])).await.unwrap();
        };
        timeout(PATIENCE, read).await.expect("a connection is free");
    }
    run(&mut holder, "COMMIT").await;
    for commit in join_all(commits).await {
        commit.unwrap();
    }
}

/// Requests that have waited for a connection in vain do not make the others believe that the server is down.
#[tokio::test(flavor = "multi_thread")]
async fn a_pool_whose_connections_all_wait_keeps_nobody_from_the_others() {
    let database = TestDatabase::new().await;
    let log = log_with(&database, 1, |config| {
        (config.postgres.lock_timeout, config.postgres.statement_timeout) = (LONG_WAIT, LONG_WAIT);
    })
    .await;
    let mut holder = database.connection().await;
    run(&mut holder, "BEGIN; LOCK TABLE queue.metadata_queue_consumer_offset").await;
    let connections = log.store.pools().iter().find(|pool| pool.name == "coordination").unwrap().max;
    let mut blocked = JoinSet::new();
    for waiting in 1..=connections {
        let store = log.store.clone();
        blocked.spawn(async move { store.groups.groups_with_offsets().await });
        wait_for_lock_waiters(&mut holder, waiting.into()).await;
    }
    // During the whole acquire timeout, only the gateway's heartbeat gets a connection.
    let in_vain = log.store.groups.groups_with_offsets();
    let heartbeats = async {
        let wait = Wait::start();
        loop {
            log.store.cluster.live_nodes(Duration::from_secs(1)).await.unwrap();
            wait.pause("the acquire timeout").await;
        }
    };
    let error = tokio::select! { result = in_vain => result.unwrap_err(), () = heartbeats => unreachable!() };
    assert!(error.to_string().contains("all connections in the pool are in use"), "{error}");
    log.store.log.ends(&[log.key(0)]).await.unwrap();
}

/// The lock function caches the existence of the foreign key in its plan.
#[tokio::test]
async fn an_open_session_notices_a_foreign_key_that_is_added_or_dropped() {
    let database = TestDatabase::new().await;
    let topic = Log::without_writers(&database, 1).await.key(0).topic_id;
    let (mut writer, mut admin) = (database.connection().await, database.connection().await);
    let lock =
        format!("SELECT count(*) FROM queue.metadata_queue_kafka_lock_partitions('{{{topic}}}', '{{0}}', '{{1}}')");
    assert_eq!(number(&mut writer, &lock).await, 1);
    let add = "ADD CONSTRAINT topic_key FOREIGN KEY (topic_id) REFERENCES queue.metadata_queue_topic";
    for (change, writable) in [(add, 0), ("DROP CONSTRAINT topic_key", 1)] {
        run(&mut admin, &format!("ALTER TABLE queue.metadata_queue_message {change}")).await;
        run(&mut admin, "BEGIN; SELECT FROM queue.metadata_queue_topic FOR UPDATE").await;
        assert_eq!(number(&mut writer, &lock).await, writable, "{change}");
        run(&mut admin, "ROLLBACK").await;
    }
}

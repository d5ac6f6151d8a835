//! `send` under each transaction mode: no serialization failures, and records in commit order (storage.md D19).

use local_postgres::StopMode;
use testkit::TestDatabase;

use crate::{
    number,
    outbox::{empty, left, send},
    records::Log,
    run,
};

const CURRENT_ID: &str = "SELECT pg_current_xact_id()::text::bigint";
const IMMEDIATE: &str = "SET CONSTRAINTS ALL IMMEDIATE";

#[tokio::test(flavor = "multi_thread")]
async fn overlapping_serializable_senders_both_commit() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 2).await;
    let (mut first, mut second) = (database.connection().await, database.connection().await);
    for round in 0..20 {
        for (sql, partition) in [(&mut first, 0), (&mut second, round % 2)] {
            run(sql, "BEGIN ISOLATION LEVEL SERIALIZABLE").await;
            send(sql, partition, "value").await;
        }
        send(&mut first, 0, "value").await;
        run(&mut second, "COMMIT").await;
        empty(&log).await;
        run(&mut first, "COMMIT").await;
    }
    empty(&log).await;
    assert_eq!((log.values(0).await.len(), log.values(1).await.len()), (50, 10));
}

#[tokio::test(flavor = "multi_thread")]
async fn records_follow_commit_order_in_every_transaction_mode() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 2).await;
    let (mut late, mut early) = (database.connection().await, database.connection().await);
    // Statements before and after the first sends.
    let modes = [
        ("", String::new()),
        (IMMEDIATE, String::new()),
        ("", IMMEDIATE.to_owned()),
        (IMMEDIATE, format!("{IMMEDIATE}; {IMMEDIATE}")),
        ("", format!("{IMMEDIATE}; SET CONSTRAINTS ALL DEFERRED; {IMMEDIATE}")),
        ("", format!("SAVEPOINT s; {IMMEDIATE}; ROLLBACK TO s")),
        (IMMEDIATE, format!("SAVEPOINT s; {IMMEDIATE}; ROLLBACK TO s")),
        ("SAVEPOINT s", format!("{IMMEDIATE}; RELEASE s; RESET ALL")),
        ("", format!("DO $$BEGIN {IMMEDIATE}; END$$")),
        ("SET LOCAL session_replication_role = replica", IMMEDIATE.to_owned()),
    ];
    let mut expected = [Vec::new(), Vec::new()];
    for isolation in ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"] {
        for (before, after) in &modes {
            for (sql, value) in [(&mut late, "late"), (&mut early, "early")] {
                run(sql, &format!("BEGIN ISOLATION LEVEL {isolation}; {before}")).await;
                send(sql, 0, value).await;
                send(sql, 1, value).await;
                run(sql, &format!("SELECT; {after}")).await;
            }
            send(&mut late, 0, "last").await;
            run(&mut early, "COMMIT").await;
            run(&mut late, "COMMIT").await;
            empty(&log).await;
            expected[0].extend(["early", "late", "last"]);
            expected[1].extend(["early", "late"]);
            assert_eq!([log.values(0).await, log.values(1).await], expected, "{isolation}; {before}; send; {after}");
        }
    }
    assert_eq!(left(&mut late).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_commit_that_waits_in_a_deferred_check_follows_its_blocker() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let (mut waiter, mut blocker) = (database.connection().await, database.connection().await);
    let tables = "CREATE TABLE parent (id int PRIMARY KEY); INSERT INTO parent VALUES (1); \
        CREATE TABLE child (id int REFERENCES parent DEFERRABLE INITIALLY DEFERRED)";
    run(&mut blocker, tables).await;
    run(&mut blocker, "BEGIN; SELECT FROM parent FOR UPDATE").await;
    send(&mut blocker, 0, "blocker").await;
    run(&mut waiter, "BEGIN").await;
    send(&mut waiter, 0, "waiter").await;
    let commit_once_blocking = "SET statement_timeout = '60s'; DO $$BEGIN WHILE NOT EXISTS \
        (SELECT FROM pg_locks WHERE NOT granted AND transactionid = pg_current_xact_id()::xid) \
        LOOP PERFORM pg_sleep(0.01); END LOOP; END$$; COMMIT";
    tokio::join!(run(&mut waiter, "INSERT INTO child VALUES (1); COMMIT"), run(&mut blocker, commit_once_blocking));
    empty(&log).await;
    assert_eq!(log.values(0).await, ["blocker", "waiter"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn prepared_transactions_are_ordered_by_their_commit() {
    for (timestamps, [first, second]) in [("off", ["a", "b"]), ("on", ["b", "a"])] {
        let settings = [("max_prepared_transactions", "5"), ("track_commit_timestamp", timestamps)];
        let database = TestDatabase::on_private_server_with(&settings).await;
        let log = Log::create(&database, 1).await;
        let mut sql = database.connection().await;
        for name in ["slowest", "slow", "a", "b", "aborted"] {
            run(&mut sql, "BEGIN").await;
            send(&mut sql, 0, name).await;
            run(&mut sql, &format!("PREPARE TRANSACTION '{name}'")).await;
        }
        send(&mut sql, 0, "before").await;
        run(&mut sql, &format!("COMMIT PREPARED '{first}'")).await;
        run(&mut sql, &format!("COMMIT PREPARED '{second}'")).await;
        run(&mut sql, "ROLLBACK PREPARED 'aborted'").await;
        send(&mut sql, 0, "between").await;
        run(&mut sql, "COMMIT PREPARED 'slow'").await;
        empty(&log).await;
        assert_eq!(log.values(0).await, ["before", first, second, "between", "slow"]);

        // A late commit does not split a transaction that is partly appended.
        run(&mut sql, "SELECT queue.metadata_queue_send('log', 'key', 'large') FROM generate_series(1, 3)").await;
        run(&mut sql, "SELECT queue.metadata_queue_kafka_empty_outbox(1)").await;
        run(&mut sql, "COMMIT PREPARED 'slowest'").await;
        empty(&log).await;
        assert_eq!(log.values(0).await[5..], ["large", "large", "large", "slowest"]);
        assert_eq!(left(&mut sql).await, 0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn records_sent_while_the_trigger_is_disabled_are_appended() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut sql = database.connection().await;
    run(&mut sql, "ALTER TABLE queue.metadata_queue_kafka_outbox DISABLE TRIGGER USER").await;
    send(&mut sql, 0, "first").await;
    send(&mut sql, 0, "second").await;
    empty(&log).await;
    assert_eq!(log.values(0).await, ["first", "second"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_data_only_restore_keeps_the_order_of_waiting_records() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut sql = database.connection().await;
    send(&mut sql, 0, "first").await;
    send(&mut sql, 0, "second").await;
    let table = "queue.metadata_queue_kafka_outbox_order";
    run(&mut sql, &format!("CREATE TABLE dump AS TABLE {table}; TRUNCATE {table}")).await;
    run(&mut sql, &format!("INSERT INTO {table} SELECT * FROM dump ORDER BY transaction_id DESC")).await;
    empty(&log).await;
    assert_eq!(log.values(0).await, ["first", "second"]);
}

/// A dump from another cluster contains transaction ids that this cluster has yet to assign.
#[tokio::test(flavor = "multi_thread")]
async fn restored_records_are_not_merged_with_a_new_transaction_of_the_same_id() {
    let database = TestDatabase::on_private_server_with(&[("autovacuum", "off")]).await;
    let log = Log::create(&database, 1).await;
    let mut sql = database.connection().await;
    let last_id = number(&mut sql, CURRENT_ID).await;
    send(&mut sql, 0, "first").await;
    send(&mut sql, 0, "second").await;
    for table in ["outbox", "outbox_order"] {
        let shift = "transaction_id = (transaction_id::text::bigint + 100)::text::xid8";
        run(&mut sql, &format!("UPDATE queue.metadata_queue_kafka_{table} SET {shift}")).await;
    }
    database.server().stop(StopMode::Fast).unwrap();
    database.server().restart().unwrap();
    let mut sql = database.connection().await;
    while number(&mut sql, CURRENT_ID).await < last_id + 100 {}
    send(&mut sql, 0, "third").await;
    let log = log.on_another_gateway(&database).await;
    empty(&log).await;
    assert_eq!(log.values(0).await, ["first", "second", "third"]);
}

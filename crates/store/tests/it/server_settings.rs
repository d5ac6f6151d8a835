//! Server, database and role settings do not weaken durability or stall the gateway.

use futures::FutureExt;
use local_postgres::StopMode;
use sqlx::Connection;
use testkit::{TestDatabase, wait_for_sql};

use crate::{
    number,
    offsets::{at, commit, create},
    records::{Log, plain},
    run, texts,
};

/// The postmaster signals every session before it accepts the connection that shows the new value.
async fn reload(database: &TestDatabase, name: &str, value: &str) {
    let mut sql = database.connection().await;
    run(&mut sql, &format!("ALTER SYSTEM SET {name} = '{value}'")).await;
    run(&mut sql, "SELECT pg_reload_conf()").await;
    wait_for_sql(&mut sql, &format!("current_setting('{name}') = '{value}'")).await;
    assert_eq!(texts(&mut database.connection().await, &format!("SHOW {name}")).await, [value]);
}

#[tokio::test(flavor = "multi_thread")]
async fn acknowledged_records_survive_a_crash_after_synchronous_commit_is_turned_off() {
    let database = TestDatabase::on_private_server_with(&[("wal_writer_delay", "10s")]).await;
    let log = Log::create(&database, 1).await;
    for record in 0..70 {
        if record == 20 {
            reload(&database, "synchronous_commit", "off").await;
        }
        log.append(0, plain(&["x"])).await.unwrap();
    }
    database.server().stop(StopMode::Immediate).unwrap();
    database.server().restart().unwrap();
    assert_eq!(number(&mut database.connection().await, "SELECT count(*) FROM queue.metadata_queue_message").await, 70);
}

#[tokio::test(flavor = "multi_thread")]
async fn every_write_commits_durably_and_follows_a_stronger_setting() {
    const TABLES: [&str; 4] = ["consumer_offset", "kafka_transaction", "message", "topic"];
    let database = TestDatabase::on_private_server_with(&[("synchronous_commit", "off")]).await;
    let log = Log::create(&database, 1).await;
    let mut sql = database.connection().await;
    let recorder = "CREATE TABLE commits (entry text); CREATE FUNCTION record() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN \
        INSERT INTO public.commits VALUES (TG_ARGV[0] || ' ' || current_setting('synchronous_commit')); RETURN NULL; END $$";
    run(&mut sql, recorder).await;
    for table in TABLES {
        let trigger = format!(
            "CREATE CONSTRAINT TRIGGER record AFTER INSERT OR UPDATE ON queue.metadata_queue_{table} \
             INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION record('{table}')"
        );
        run(&mut sql, &trigger).await;
    }
    for (configured, effective) in
        [("off", "on"), ("remote_apply", "remote_apply"), ("local", "on"), ("remote_write", "remote_write")]
    {
        reload(&database, "synchronous_commit", configured).await;
        // Large appends use COPY in a transaction block, small appends a single statement.
        log.append(0, plain(&["x"; 1_000])).await.unwrap();
        log.append(0, plain(&["x"])).await.unwrap();
        commit(&log.store, configured, log.key(0), at(1)).await;
        create(&log.store, configured, 1).await;
        let producer = log.store.begin_producer("t", 60_000, None, None).await.unwrap();
        log.store.transactions.add_partitions("t", producer, &[log.key(0)]).await.unwrap();
        log.store.end_transaction("t", producer, true, false, None, None).await.unwrap();
        let recorded = "WITH d AS (DELETE FROM commits RETURNING entry) SELECT DISTINCT entry FROM d ORDER BY 1";
        assert_eq!(texts(&mut sql, recorded).await, TABLES.map(|table| format!("{table} {effective}")));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reload_changes_no_setting_that_the_gateway_depends_on() {
    let database = TestDatabase::on_private_server().await;
    let mut connection = database.store().acquire().await.unwrap();
    let mut settings = vec![
        ("synchronous_commit", "off", "on"),
        ("idle_session_timeout", "1min", "0"),
        ("enable_indexscan", "off", "on"),
        ("enable_sort", "on", "off"),
        ("enable_partition_pruning", "off", "on"),
        ("exit_on_error", "on", "off"),
        ("row_security", "off", "on"),
    ];
    if connection.server_version_num().unwrap() >= 170_000 {
        settings.push(("transaction_timeout", "1min", "0"));
    }
    let mut transaction = connection.begin().await.unwrap();
    for (name, configured, effective) in settings {
        reload(&database, name, configured).await;
        assert_eq!(texts(&mut transaction, &format!("SHOW {name}")).await, [effective], "{name}");
    }
}

/// PostgreSQL reports success, with a warning, when the wait for a synchronous standby is cancelled.
#[tokio::test(flavor = "multi_thread")]
async fn a_commit_is_not_acknowledged_after_its_standby_wait_is_cancelled() {
    let database = TestDatabase::on_private_server_with(&[("client_min_messages", "error")]).await;
    let log = Log::create(&database, 1).await;
    let (mut sql, mut other) = (database.connection().await, database.connection().await);
    reload(&database, "synchronous_standby_names", "*").await;
    // The checkpointer publishes the setting before it starts its next checkpoint.
    run(&mut other, "CHECKPOINT; CHECKPOINT").await;
    let reply = log.queue(0, plain(&["x"]));
    let cancel = "SELECT bool_or(pg_cancel_backend(pid)) FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
    wait_for_sql(&mut sql, &format!("({cancel})")).await;
    assert!(reply.await.unwrap().is_err());
}

/// Otherwise the next user of the connection would acknowledge writes that are never committed.
#[tokio::test]
async fn a_cancelled_begin_leaves_no_transaction_open() {
    let database = TestDatabase::new().await;
    let mut connection = database.store().acquire().await.unwrap();
    assert!(connection.begin_with("BEGIN; SELECT pg_sleep(0.2)").now_or_never().is_none());
    sqlx::query("CREATE TABLE written ()").execute(&mut *connection).await.unwrap();
    let visible = "SELECT count(*) FROM pg_class WHERE relname = 'written'";
    assert_eq!(number(&mut database.connection().await, visible).await, 1);
}

//! The append-only order of the outbox, its cursor and its rotation (storage.md D19).

use local_postgres::StopMode;
use testkit::TestDatabase;

use crate::{
    outbox::{empty, left, send},
    records::Log,
    sql_queue::Session,
};

const ROTATE: &str = "SELECT q_kafka_outbox_rotate()";
const MANY: &str = "DO $$BEGIN FOR i IN 1 .. 1000 LOOP \
    PERFORM q_send_text('log', NULL, i::text, partition => 1); COMMIT AND CHAIN; END LOOP; END$$";

#[tokio::test(flavor = "multi_thread")]
async fn rotation_returns_the_space_and_keeps_the_order_of_waiting_records() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 2).await;
    let (mut session, mut late, mut early) =
        (Session::new(&database).await, Session::new(&database).await, database.connection().await);
    let _old_snapshot = Session::with_old_snapshot(&database).await;
    session
        .run("SET synchronous_commit = off; ALTER TABLE q_message ADD CONSTRAINT held CHECK (partition_id <> 0)")
        .await;
    late.run("BEGIN; SELECT q_send_text('log', NULL, 'late', partition => 0)").await;
    send(&mut early, 0, "early").await;
    late.run("COMMIT").await;
    for _ in 0..3 {
        session.run(MANY).await;
        while log.store.log.append_sent().await.is_ok() {}
        session.run(ROTATE).await;
        session.run(ROTATE).await;
        assert_eq!(session.text("SELECT count(DISTINCT transaction_id) FROM q_kafka_outbox_order").await, "2");
    }
    session.run("ALTER TABLE q_message DROP CONSTRAINT held; DELETE FROM q_kafka_outbox_cursor").await;
    empty(&log).await;
    assert_eq!((log.values(0).await, log.values(1).await.len()), (vec!["early".to_owned(), "late".to_owned()], 3_000));
    let changed = "SELECT sum(n_tup_upd + n_tup_del) FROM pg_stat_user_tables WHERE relname LIKE '%outbox_order%'";
    assert_eq!(session.text(changed).await, "0");
}

#[tokio::test(flavor = "multi_thread")]
async fn rotation_does_not_wait_for_a_dump() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 2).await;
    let (mut session, mut dump) = (Session::new(&database).await, Session::new(&database).await);
    session.run("SET synchronous_commit = off").await;
    session.run(MANY).await;
    empty(&log).await;
    dump.run("BEGIN; LOCK q_kafka_outbox_order IN ACCESS SHARE MODE").await;
    for (statement, rows) in [("SELECT", "3000"), ("SELECT", "3000"), ("COMMIT", "0")] {
        dump.run(statement).await;
        session.run(ROTATE).await;
        assert_eq!(session.text("SELECT count(*) FROM q_kafka_outbox_order").await, rows);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backlog_and_a_prepared_transaction_keep_their_order_across_a_restart() {
    let database = TestDatabase::on_private_server_with(&[("max_prepared_transactions", "2")]).await;
    let log = Log::create(&database, 1).await;
    let mut session = Session::new(&database).await;
    session.run("BEGIN; SELECT q_send_text('log', NULL, 'prepared'); PREPARE TRANSACTION 'p'").await;
    session.run("SELECT q_send_batch_text('log', NULL, '{1,2,3,4,5,6,7,8,9}')").await;
    session.run("SELECT q_kafka_empty_outbox(1)").await;
    database.server().stop(StopMode::Immediate).unwrap();
    database.server().restart().unwrap();
    let log = log.on_another_gateway(&database).await;
    let mut session = Session::new(&database).await;
    for statement in ["SELECT", "SELECT", "COMMIT PREPARED 'p'", "SELECT q_send_text('log', NULL, 'last')"] {
        session.run(statement).await;
        session.run("SELECT q_kafka_empty_outbox(0)").await;
    }
    empty(&log).await;
    assert_eq!(log.values(0).await.join(" "), "1 2 3 4 5 6 7 8 9 prepared last");
    assert_eq!(left(&mut database.connection().await).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_cursor_is_not_trusted() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut session = Session::new(&database).await;
    session.run("SELECT q_send_batch_text('log', NULL, '{1,2,3}')").await;
    session.run("SELECT q_kafka_empty_outbox(0)").await;
    session.run("TRUNCATE q_kafka_outbox_order; UPDATE q_kafka_outbox_cursor SET number = number").await;
    empty(&log).await;
    assert_eq!(log.values(0).await, ["1", "2", "3"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_statements_of_an_older_gateway_still_send_and_find_records() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut session = Session::new(&database).await;
    let send = "WITH this AS (SELECT q_kafka_outbox_key(pg_current_xact_id()) AS id), partitions AS ( \
          INSERT INTO q_kafka_outbox_commit (transaction_id, topic_id, partition_id, priority) SELECT id, 1, 0, 5 FROM this ON CONFLICT DO NOTHING) \
        INSERT INTO q_kafka_outbox (transaction_id, topic_id, partition_id, value) SELECT id, 1, 0, 'old' FROM this";
    session.run(send).await;
    assert_eq!(session.text("SELECT DISTINCT topic_id, partition_id FROM q_kafka_outbox_commit").await, "1 0");
    empty(&log).await;
    assert_eq!(log.values(0).await, ["old"]);
}

/// A subscription cannot fire deferred triggers from PostgreSQL 16 on, and neither can a refresh of a materialized view.
#[tokio::test]
async fn copied_rows_queue_no_trigger_event() {
    let database = TestDatabase::new().await;
    let mut session = Session::new(&database).await;
    let copy = "CREATE FUNCTION copy() RETURNS int LANGUAGE sql AS $$ \
          INSERT INTO q_kafka_outbox (transaction_id, topic_id, partition_id) VALUES ('7', 1, 0); \
          INSERT INTO q_kafka_outbox_order (transaction_id, position) VALUES ('7', 0) RETURNING 1 $$; \
        CREATE MATERIALIZED VIEW restricted AS SELECT copy()";
    session.run(copy).await;
    assert_eq!(session.text("SELECT count(*) FROM q_kafka_outbox_order").await, "1");
}

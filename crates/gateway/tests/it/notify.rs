//! While nobody can NOTIFY: its queue is full, because a session that listens has forgotten to end its transaction.

use local_postgres::StopMode;
use sqlx::{AssertSqlSafe, PgConnection};
use testkit::{Client, LONG_WAIT_MS, TestDatabase, TestGateway};

use crate::{
    samples::{batch, fetch, produce},
    two_gateways::{Second, any_port, create, tells_of},
};

async fn run(connection: &mut PgConnection, sql: &str) {
    sqlx::raw_sql(AssertSqlSafe(sql)).execute(connection).await.expect(sql);
}

/// Fills the queue; it stays full while the returned session lives. Before PostgreSQL 17 that takes 8 GB, so there a
/// function fails in place of the queue.
async fn fill_queue(database: &TestDatabase) -> PgConnection {
    let mut sql = database.connection().await;
    let version: String = sqlx::query_scalar("SHOW server_version_num").fetch_one(&mut sql).await.unwrap();
    if version.parse::<i32>().unwrap() < 170_000 {
        let function = "CREATE SCHEMA full_queue; \
            CREATE FUNCTION full_queue.pg_notify(text, text) RETURNS void LANGUAGE plpgsql AS \
              $$BEGIN RAISE EXCEPTION 'too many notifications in the NOTIFY queue' USING ERRCODE = '54000'; END$$; \
            ALTER DATABASE postgres SET search_path = full_queue, pg_catalog";
        run(&mut sql, function).await;
        return sql;
    }
    run(&mut sql, "ALTER SYSTEM SET max_notify_queue_pages = 64").await;
    database.server().stop(StopMode::Fast).unwrap();
    database.server().restart().unwrap();
    let (mut listening, mut sql) = (database.connection().await, database.connection().await);
    run(&mut listening, "LISTEN nothing").await;
    run(&mut listening, "BEGIN; SELECT 1").await;
    for number in 0.. {
        let notify = format!("SELECT pg_notify('nothing', '{number}' || repeat('x', 7900))");
        if let Err(error) = sqlx::raw_sql(AssertSqlSafe(notify)).execute(&mut sql).await {
            assert!(error.to_string().contains("too many notifications"), "{error}");
            break;
        }
        assert!(number < 1_000, "the queue has no end");
    }
    listening
}

#[tokio::test(flavor = "multi_thread")]
async fn gateways_come_and_go_while_the_queue_of_notify_is_full() {
    let database = TestDatabase::on_private_server().await;
    let _listening = fill_queue(&database).await;
    let first = TestGateway::start_on(database, |_| {}).await;
    let mut client = first.client().await;
    create(&mut client, "t", 4).await;
    let start = async || Second::start(&first, any_port(), |_| {}).await;

    let second = start().await;
    let mut other = Client::connect(second.address()).await;
    for client in [&mut client, &mut other] {
        tells_of(client, "t", &[1, 2]).await;
    }
    let produced = other.call(9, produce("t", 1, batch(b"x"))).await;
    assert_eq!(produced.responses[0].partition_responses[0].error_code, 0);
    let fetched = client.call(12, fetch("t", 0, LONG_WAIT_MS)).await;
    assert!(!fetched.responses[0].partitions[0].records.as_ref().unwrap().is_empty());
    second.kill();
    tells_of(&mut client, "t", &[1]).await;

    let second = start().await;
    tells_of(&mut client, "t", &[1, 2]).await;
    second.stop().await;
    tells_of(&mut client, "t", &[1]).await;
}

use bytes::Bytes;
use sqlx::{AssertSqlSafe, PgConnection, Row, postgres::PgDatabaseError};

use super::*;
use crate::test_server::{connect_with_settings, new_database, server};

async fn with_table() -> (String, PgConnection) {
    let url = new_database().await;
    let mut connection = connect_with_settings(&server(&url)).await;
    sqlx::raw_sql("CREATE TABLE t (n int CHECK (n > 0))").execute(&mut connection).await.unwrap();
    (url, connection)
}

fn statement(sql: &str) -> Bound {
    Bound::new(sqlx::query(AssertSqlSafe(sql)))
}

fn insert(n: i32) -> Bound {
    statement("INSERT INTO t VALUES ($1) RETURNING n").bind(n)
}

async fn stored(connection: &mut PgConnection) -> Vec<i32> {
    sqlx::query_scalar("SELECT n FROM t ORDER BY n").fetch_all(connection).await.unwrap()
}

#[tokio::test]
async fn a_failed_statement_rolls_back_its_pipeline_and_the_skipped_ones_work_later() {
    let (_, mut connection) = with_table().await;
    for second in [0, 2] {
        let mut pipeline = Pipeline::begin();
        let (first, failing) = (pipeline.push(insert(1)), pipeline.push(insert(second)));
        let count = pipeline.push(statement("SELECT count(*), $1::text FROM t").bind(None::<&str>));
        match pipeline.commit(&mut connection).await {
            Err(failure) => assert_eq!((second, failure.statement), (0, failing), "{failure:?}"),
            Ok(results) => {
                assert_eq!(results.rows(first)[0].get::<i32, _>("n"), 1);
                assert_eq!(results.rows(count)[0].get::<i64, _>(0), 2);
            }
        }
    }
    assert_eq!(stored(&mut connection).await, [1, 2]);
}

#[tokio::test]
async fn a_copy_commits_only_if_it_is_valid_and_complete() {
    let (_, mut connection) = with_table().await;
    let many = "7\n".repeat(500_000);
    for separate_copy in [false, true] {
        let invalid = format!("0\n{many}");
        for (before, data, ends, commits) in
            [(0, &many[..], true, false), (1, &invalid, true, false), (1, "2\n", false, false), (1, "2\n", true, true)]
        {
            let mut transaction = PipelinedTransaction::begin(&mut connection, separate_copy).await.unwrap();
            transaction.push(insert(before));
            let sink = transaction.push_copy(sqlx::query("COPY t FROM STDIN"));
            transaction.push(insert(3));
            let data = Bytes::from(data.to_owned());
            let send = async move { if ends { sink.finish(data).await } else { sink.send(data).await } };
            let (result, ()) = tokio::join!(transaction.commit(), send);
            assert_eq!(result.is_ok(), commits, "{result:?}");
            assert_eq!(stored(&mut connection).await, if commits { &[1, 2, 3][..] } else { &[] });
        }
        sqlx::query("DELETE FROM t").execute(&mut connection).await.unwrap();
    }
}

#[tokio::test]
async fn a_dropped_transaction_is_rolled_back() {
    let (url, mut connection) = with_table().await;
    for flushes in [false, true] {
        let mut transaction = PipelinedTransaction::begin(&mut connection, false).await.unwrap();
        transaction.push(insert(1));
        if flushes {
            transaction.flush().await.unwrap();
        }
        drop(transaction);
        sqlx::query("INSERT INTO t VALUES (2)").execute(&mut connection).await.unwrap();
    }
    assert_eq!(stored(&mut server(&url).connect().await.unwrap()).await, [2, 2]);
}

#[tokio::test]
async fn prepared_statements_are_bounded_and_replaced_when_invalid() {
    let (_, mut connection) = with_table().await;
    let run = async |connection: &mut PgConnection, sql: &str| {
        let mut pipeline = Pipeline::begin();
        let ticket = pipeline.push(statement(sql));
        pipeline.commit(connection).await.map(|mut results| results.take(ticket))
    };
    for n in 0..200 {
        assert_eq!(run(&mut connection, &format!("SELECT {n}")).await.unwrap()[0].get::<i32, _>(0), n);
    }
    let prepared = run(&mut connection, "SELECT count(*) FROM pg_prepared_statements").await.unwrap();
    assert!(prepared[0].get::<i64, _>(0) < 80);

    run(&mut connection, "SELECT * FROM t").await.unwrap();
    sqlx::raw_sql("ALTER TABLE t ADD m int").execute(&mut connection).await.unwrap();
    let failure = run(&mut connection, "SELECT * FROM t").await.unwrap_err();
    let error = failure.error.as_database_error().unwrap().downcast_ref::<PgDatabaseError>();
    assert_eq!((error.code(), error.routine()), ("0A000", Some("RevalidateCachedQuery")));
    run(&mut connection, "SELECT * FROM t").await.unwrap();
}

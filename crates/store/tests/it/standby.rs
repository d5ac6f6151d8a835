//! With `synchronous_standby_names` a commit waits for a standby. Here there is none.

use sqlx::PgConnection;
use store::{Producer, TransactionError};
use testkit::{TestDatabase, wait_for_sql};

use crate::{
    number,
    records::{Log, idempotent},
    run,
};

/// The result of `operation`, or `None` as soon as it waits for the standby or behind a session that does.
async fn unless_it_waits<T>(database: &TestDatabase, operation: impl Future<Output = T>) -> Option<T> {
    let sql = &mut database.connection().await;
    let since = crate::texts(sql, "SELECT clock_timestamp()::text").await.remove(0);
    let waits = format!(
        "count(*) > 0 FROM pg_stat_activity WHERE query_start > '{since}' \
         AND (wait_event = 'SyncRep' OR wait_event_type = 'Lock')"
    );

    tokio::select! { result = operation => Some(result), () = wait_for_sql(sql, &waits) => None }
}

async fn set_standbys(sql: &mut PgConnection, names: &str) {
    run(sql, &format!("ALTER SYSTEM SET synchronous_standby_names = '{names}'")).await;
    run(sql, "SELECT pg_reload_conf()").await;
}

/// As a restart of the server does: what waited is committed here and nowhere else.
async fn end_waits(sql: &mut PgConnection) {
    let waiting = "SELECT count(*) FROM (SELECT pg_terminate_backend(pid, 60000) \
         FROM pg_stat_activity WHERE wait_event = 'SyncRep') ended";
    assert!(number(sql, waiting).await > 0);
}

/// A producer that sends them again takes the answer for the one that it did not get.
#[tokio::test(flavor = "multi_thread")]
async fn repeats_are_answered_when_a_standby_has_what_they_repeat() {
    let database = TestDatabase::on_private_server().await;
    let log = Log::create(&database, 1).await;
    let mut sql = database.connection().await;
    let producer = log.store.begin_producer("t", 60_000, None, None).await.unwrap();
    log.store.transactions.add_partitions("t", producer, &[log.key(0)]).await.unwrap();
    set_standbys(&mut sql, "*").await;

    // The server may need a moment to know it.
    let mut sequence = 0;
    let lost = loop {
        let mut reply = Box::pin(log.append(0, idempotent(7, 0, sequence, &["x"])));
        match unless_it_waits(&database, &mut reply).await {
            Some(answer) => assert_eq!(answer.unwrap().base_offset.get(), i64::from(sequence)),
            None => break reply,
        }
        sequence += 1;
    };
    end_waits(&mut sql).await;
    assert!(lost.await.is_err());
    let mut again = Box::pin(log.append(0, idempotent(7, 0, sequence, &["x"])));
    assert!(unless_it_waits(&database, &mut again).await.is_none(), "no standby has it");

    let end = async |producer: Producer| log.store.end_transaction("t", producer, true, false, None, None).await;
    assert!(unless_it_waits(&database, end(producer)).await.is_none());
    end_waits(&mut sql).await;
    assert!(unless_it_waits(&database, end(producer)).await.is_none(), "no standby has the end");

    set_standbys(&mut sql, "").await;
    let answer: Result<Producer, TransactionError> = end(producer).await;
    assert_eq!(answer.unwrap(), producer);
    // Its wait may have been ended with the other one.
    let answered = again.await.map(|appended| appended.base_offset.get());
    assert!(answered.is_err() || answered.is_ok_and(|offset| offset == i64::from(sequence)));
    let appended = log.append(0, idempotent(7, 0, sequence, &["x"])).await.unwrap();
    assert_eq!(appended.base_offset.get(), i64::from(sequence));
}

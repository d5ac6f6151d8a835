//! A gateway behind a pooler notifies SQL workers.

use sqlx::postgres::PgListener;
use testkit::{PATIENCE, TestDatabase};
use tokio::time::timeout;

use super::{PgBouncer, keeps_track_of_statements};
use crate::process::GatewayProcess;

#[tokio::test(flavor = "multi_thread")]
async fn a_sql_worker_is_woken_through_a_pooler() {
    let database = TestDatabase::new().await;
    let mode: &[&str] = match keeps_track_of_statements() {
        true => &["pool_mode = transaction", "max_prepared_statements = 100"],
        false => &["pool_mode = session", "default_pool_size = 50"],
    };
    let pooler = PgBouncer::start(&database, mode).await;
    let mut gateway = GatewayProcess::start(&pooler.url(&database), &[]);
    let mut listener = PgListener::connect(database.url()).await.unwrap();
    listener.listen("queue_metadata_queue_ready").await.unwrap();
    let mut sql = database.connection().await;
    let receive = "SELECT * FROM queue.metadata_queue_receive('workers', 'jobs')";
    let send = "SELECT queue.metadata_queue_send_text('jobs', 'key', 'job')";
    for statement in ["SELECT queue.metadata_queue_create_topic('jobs')", receive, send] {
        sqlx::raw_sql(statement).execute(&mut sql).await.unwrap();
    }
    let notification = timeout(PATIENCE, listener.recv()).await.unwrap().unwrap();
    assert_eq!(notification.payload(), "jobs");
    assert_eq!(sqlx::raw_sql(receive).fetch_all(&mut sql).await.unwrap().len(), 1);
    assert!(gateway.terminate().success());
}

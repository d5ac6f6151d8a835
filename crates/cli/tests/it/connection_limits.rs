//! `check` and `serve` under connection limits.

use local_postgres::StopMode;
use sqlx::AssertSqlSafe;
use testkit::{TestDatabase, wait_until};

use crate::{
    clients::{self, Clients},
    commands::{assert_fails, gateway, text},
    logged_server::Server,
    pooler::PgBouncer,
    process::GatewayProcess,
};

async fn run(database: &TestDatabase, sql: &str) {
    sqlx::raw_sql(AssertSqlSafe(sql)).execute(&mut database.connection().await).await.unwrap();
}

/// A server with a role `limited` that may do everything but is subject to limits. Returns the role's URL too.
async fn server(settings: &[(&str, &str)], limit: i32) -> (TestDatabase, String) {
    let database = TestDatabase::on_private_server_with(settings).await;
    run(&database, &format!("CREATE ROLE limited LOGIN PASSWORD 'secret' IN ROLE postgres CONNECTION LIMIT {limit}"))
        .await;
    let url = database.url_as("limited");
    (database, url)
}

fn assert_refused(url: &str, cause: &str) {
    let output = gateway(&["check", "--database-url", url]).output().unwrap();
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    assert!((text(&output.stdout) + &text(&output.stderr)).contains(cause), "{output:?}");
    let serve = ["serve", "--database-url", url, "--listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0"];
    assert_fails(&gateway(&serve).output().unwrap(), 1, cause);
}

#[tokio::test(flavor = "multi_thread")]
async fn too_few_connections_are_refused_whichever_limit_applies() {
    let (database, url) = server(&[("max_connections", "15")], 5).await;
    database.store().close().await;
    assert_refused(&url, "the CONNECTION LIMIT of role limited is 5");
    run(&database, "ALTER ROLE limited CONNECTION LIMIT -1; ALTER DATABASE postgres CONNECTION LIMIT 6").await;
    assert_refused(&url, "the CONNECTION LIMIT of database postgres is 6");
    run(&database, "ALTER DATABASE postgres CONNECTION LIMIT -1").await;
    let _application = futures::future::join_all((0..6).map(|_| database.connection())).await;
    assert_refused(&url, "max_connections without the reserved connections is 12 and other sessions use");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_small_pool_of_a_pooler_in_session_mode_is_refused() {
    let database = TestDatabase::new().await;
    database.store().close().await;
    let pooler = PgBouncer::start(&database, &["pool_mode = session", "default_pool_size = 5"]).await;
    assert_refused(&pooler.url(&database), "the connection pooler's pool size is");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gateway_serves_within_the_lowest_accepted_limit() {
    let _place = crate::AT_WORK.acquire().await;
    let (database, url) = server(&[], 8).await;
    let output = gateway(&["check", "--database-url", &url]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    assert!(text(&output.stdout).contains("lowers --db-max-connections from 16 to 5"), "{output:?}");
    wait_until("the sessions of the check to end", async || {
        let ended = "SELECT count(*) = 0 FROM pg_stat_activity WHERE usename = 'limited'";
        sqlx::query_scalar(ended).fetch_one(&mut database.connection().await).await.unwrap()
    })
    .await;
    let process = GatewayProcess::start(&url, &clients::OPTIONS);
    let clients = Clients::start(&[&process], database.url()).await;
    clients.progress().await;
    clients.finish(database.url()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_limit_of_a_server_that_starts_later_is_applied() {
    let (database, url) = server(&[], 10).await;
    database.server().stop(StopMode::Fast).unwrap();
    let gateway = Server::start_at(&url, "info", &[]);
    gateway.read_until("serving");
    database.server().restart().unwrap();
    gateway.read_until("the CONNECTION LIMIT of role limited is 10, so the gateway lowers --db-max-connections");
    gateway.read_until("serving");
}

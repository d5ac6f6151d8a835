//! Another Postgres becomes the primary: the gateway, which knows both, goes there, and with synchronous replication
//! nothing acknowledged is lost (storage.md D16).

use local_postgres::{LocalPostgres, Settings, StopMode};
use serde_json::Value;
use sqlx::{AssertSqlSafe, Connection, PgConnection};
use testkit::{wait_for_sql, wait_until};

use crate::{
    clients::{self, Clients},
    commands::gateway,
    process::GatewayProcess,
    supervised::health,
};

/// A primary and a synchronous standby, and a gateway that knows both.
struct Pair {
    primary: LocalPostgres,
    standby: LocalPostgres,
    gateway: GatewayProcess,
}

async fn run(connection: &mut PgConnection, sql: &str) {
    sqlx::raw_sql(AssertSqlSafe(sql)).execute(connection).await.unwrap();
}

/// Both in one.
pub fn url(first: &LocalPostgres, second: &LocalPostgres) -> String {
    let url = first.url();
    let (server, database) = url.rsplit_once('/').unwrap();
    format!("{server},127.0.0.1:{}/{database}?target_session_attrs=read-write", second.port())
}

impl Pair {
    async fn start(name: &str) -> (Pair, Clients) {
        let dir = |role: &str| std::env::temp_dir().join(format!("pgqueue-{name}-{role}-{}", std::process::id()));
        let settings = Settings { fsync: false, ephemeral: true, extra: Vec::new() };
        let primary = LocalPostgres::start(dir("primary"), settings.clone()).unwrap();
        let standby = primary.start_standby(dir("standby"), settings).unwrap();
        let mut sql = PgConnection::connect(&primary.url()).await.unwrap();
        run(&mut sql, "ALTER SYSTEM SET synchronous_standby_names = '*'").await;
        run(&mut sql, "SELECT pg_reload_conf()").await;
        wait_for_sql(&mut sql, "EXISTS (SELECT FROM pg_stat_replication WHERE sync_state = 'sync')").await;
        let gateway = GatewayProcess::start(&url(&standby, &primary), &clients::OPTIONS);
        let clients = Clients::start(&[&gateway], &primary.url()).await;
        (Pair { primary, standby, gateway }, clients)
    }

    /// Makes the standby the primary; returns when all clients are served again.
    async fn promote(&self, clients: &Clients) {
        self.standby.promote().unwrap();
        clients.progress().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_acknowledged_is_lost_when_the_primary_is_killed() {
    let _place = crate::AT_WORK.acquire().await;
    let (mut pair, clients) = Pair::start("killed").await;
    pair.primary.stop(StopMode::Kill).unwrap();
    wait_until("the outage", async || !health(pair.gateway.http_address()).status.success()).await;
    pair.promote(&clients).await;
    // It does not know of its successor, and accepts writes.
    pair.primary.restart().unwrap();
    clients.progress().await;
    let records = clients.finish(&pair.standby.url()).await;
    assert!(pair.gateway.terminate().success());

    let topics = ["topics", "--json", "--database-url", &url(&pair.primary, &pair.standby)];
    let output = gateway(&topics).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let topics: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(topics[0]["records"], records, "of the server that was promoted last");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_primary_that_turned_read_only_is_left_at_once() {
    let _place = crate::AT_WORK.acquire().await;
    let (pair, clients) = Pair::start("demoted").await;
    let mut sql = PgConnection::connect(&pair.primary.url()).await.unwrap();
    run(&mut sql, "ALTER SYSTEM SET default_transaction_read_only = on").await;
    run(&mut sql, "SELECT pg_reload_conf()").await;
    wait_for_sql(&mut sql, "bool_and(replay_lsn = pg_current_wal_lsn()) FROM pg_stat_replication").await;
    pair.promote(&clients).await;
    let gone = "count(*) = 0 FROM pg_stat_activity WHERE application_name = 'pgqueue-gateway'";
    wait_for_sql(&mut sql, gone).await;
    clients.finish(&pair.standby.url()).await;
}

//! Another Postgres becomes the primary: the gateway, which knows both, goes there, and with synchronous replication
//! nothing acknowledged is lost (storage.md D16).

use std::time::{Duration, Instant};

use local_postgres::{LocalPostgres, Settings, StopMode};
use serde_json::Value;
use sqlx::{AssertSqlSafe, Connection, PgConnection};

use crate::{
    chaos_groups::wait,
    clients::{self, Clients},
    commands::gateway,
    process::GatewayProcess,
};

/// From the promotion to the first records that were written, read and committed after it, on a machine that is busy
/// with other tests.
const BACK: Duration = Duration::from_secs(15);

/// A primary and a synchronous standby, and a gateway that knows both.
struct Pair {
    primary: LocalPostgres,
    standby: LocalPostgres,
    gateway: GatewayProcess,
}

async fn run(connection: &mut PgConnection, sql: &str) {
    sqlx::raw_sql(AssertSqlSafe(sql)).execute(connection).await.unwrap();
}

async fn is(connection: &mut PgConnection, condition: &str) -> bool {
    sqlx::query_scalar(AssertSqlSafe(format!("SELECT {condition}"))).fetch_one(connection).await.unwrap()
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
        wait("a synchronous standby", async || {
            is(&mut sql, "EXISTS (SELECT FROM pg_stat_replication WHERE sync_state = 'sync')").await
        })
        .await;
        let gateway = GatewayProcess::start(&url(&standby, &primary), &clients::OPTIONS);
        let clients = Clients::start(&[&gateway], &primary.url()).await;
        (Pair { primary, standby, gateway }, clients)
    }

    /// Makes the standby the primary; returns when all clients are served again.
    async fn promote(&self, clients: &Clients) {
        self.standby.promote().unwrap();
        let promoted = Instant::now();
        clients.progress().await;
        let back = promoted.elapsed();
        println!("back {back:?} after the promotion");
        assert!(back < BACK, "{back:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_acknowledged_is_lost_when_the_primary_is_killed() {
    let _place = crate::AT_WORK.acquire().await;
    let (mut pair, clients) = Pair::start("killed").await;
    pair.primary.stop(StopMode::Kill).unwrap();
    tokio::time::sleep(Duration::from_secs(1)).await; // until somebody decides to promote the standby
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
    wait("the standby has everything", async || {
        is(&mut sql, "bool_and(replay_lsn = pg_current_wal_lsn()) FROM pg_stat_replication").await
    })
    .await;
    pair.promote(&clients).await;
    let gone = "count(*) = 0 FROM pg_stat_activity WHERE application_name = 'pgqueue-gateway'";
    assert!(is(&mut sql, gone).await, "connections to the former primary");
    clients.finish(&pair.standby.url()).await;
}

//! `--version`, `check` and the console report each gateway's version, also during a rolling upgrade.

use serde_json::Value;
use testkit::{PATIENCE, TestDatabase, wait_until};

use crate::{
    commands::{gateway, text},
    process::GatewayProcess,
};

const VERSION: &str = env!("CARGO_PKG_VERSION");
const UNKNOWN: &str = "unknown (before 0.32)";
const LEASE: [&str; 2] = ["--coordinator-lease-ms", "4000"];

/// How gateways before 0.32 register and renew a node ID, here ID 3 with the same lease.
const OLD_HEARTBEAT: &str = "INSERT INTO queue.metadata_queue_kafka_node AS n (node_id, host, port, instance) \
    VALUES (3, '127.0.0.1', 1, '00000000-0000-0000-0000-000000000003') \
    ON CONFLICT (node_id) DO UPDATE SET host = excluded.host, port = excluded.port, instance = excluded.instance, \
      heartbeat_at = now() \
    WHERE n.instance = excluded.instance OR n.heartbeat_at < now() - interval '4 seconds'";

fn check(url: &str) -> String {
    let output = gateway(&["check", "--database-url", url]).args(LEASE).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    text(&output.stdout)
}

/// Whether `check` and the console of `asked` both list exactly these gateways, as (node ID, port, version).
fn both_list(database: &TestDatabase, asked: &GatewayProcess, expected: &[(i64, u16, Option<&str>)]) -> bool {
    let agent = ureq::Agent::from(gateway::local_client(PATIENCE).build());
    let Ok(mut response) = agent.get(format!("http://{}/console/api/v1/overview", asked.http_address())).call() else {
        return false;
    };
    let overview: Value = serde_json::from_str(&response.body_mut().read_to_string().unwrap()).unwrap();
    let in_console = overview["gateways"].as_array().unwrap().iter();
    let in_console = in_console.map(|node| (node["node_id"].as_i64().unwrap(), node["version"].as_str()));
    let lines = expected.iter().map(|(node_id, port, version)| {
        format!("running     node {node_id} at 127.0.0.1:{port}, version {}", version.unwrap_or(UNKNOWN))
    });
    in_console.eq(expected.iter().map(|&(node_id, _, version)| (node_id, version)))
        && lines.eq(check(database.url()).lines().filter(|line| line.starts_with("running")))
}

#[test]
fn the_version_flag_prints_the_version() {
    assert_eq!(text(&gateway(&["--version"]).output().unwrap().stdout), format!("pgqueue-gateway {VERSION}\n"));
}

#[tokio::test(flavor = "multi_thread")]
async fn three_gateways_are_listed_and_an_older_one_does_not_inherit_a_version() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let start = |node_id| {
        GatewayProcess::start(database.url(), &[&["--console", "on", "--node-id", node_id], &LEASE[..]].concat())
    };
    let current = |node_id, process: &GatewayProcess| (node_id, process.address().port(), Some(VERSION));
    let (first, second, mut third) = (start("1"), start("2"), start("3"));
    let upgraded = [current(1, &first), current(2, &second), current(3, &third)];
    wait_until("three versions", async || both_list(&database, &first, &upgraded)).await;

    third.kill();
    let mixed = [upgraded[0], upgraded[1], (3, 1, None)];
    wait_until("the older gateway", async || {
        sqlx::query(OLD_HEARTBEAT).execute(&mut sql).await.unwrap();
        both_list(&database, &second, &mixed)
    })
    .await;

    wait_until("the older gateway's lease to expire", async || both_list(&database, &first, &upgraded[..2])).await;
    third.restart();
    wait_until("the upgraded gateway", async || both_list(&database, &third, &upgraded)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn check_lists_gateways_without_changing_the_leaders() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let register = "INSERT INTO queue.metadata_queue_kafka_node (node_id, host, port, instance, heartbeat_at) \
                    VALUES (7, 'old', 9092, gen_random_uuid(), 'infinity')";
    sqlx::query(register).execute(&mut sql).await.unwrap();
    let output = check(database.url());
    assert!(output.contains(&format!("\nrunning     node 7 at old:9092, version {UNKNOWN}\n")), "{output}");
    let leaders = sqlx::query_scalar::<_, Vec<i32>>("SELECT leaders FROM queue.metadata_queue_kafka_cluster");
    assert!(leaders.fetch_one(&mut sql).await.unwrap().is_empty());
}

//! The console's record scans, which have their own connection pool, behind a pooler and across a failover.

use local_postgres::{LocalPostgres, Settings, StopMode};
use serde_json::{Value, json};
use sqlx::{Connection, PgConnection};
use testkit::{PATIENCE, TestDatabase, wait_until};

use crate::{
    pooler::{PgBouncer, keeps_track_of_statements},
    process::GatewayProcess,
};

const OPTIONS: [&str; 4] = ["--console", "on", "--topic", "t:2"];
const RECORDS: usize = 30;

/// The status and the body of the response.
fn post(gateway: &GatewayProcess, path: &str, body: &Value) -> (u16, Value) {
    let agent = ureq::Agent::from(gateway::local_client(PATIENCE).http_status_as_error(false).build());
    let request = agent.post(format!("http://{}/console/api/v1{path}", gateway.http_address()));
    let mut response = request.content_type("application/json").send(body.to_string()).unwrap();
    (response.status().as_u16(), serde_json::from_str(&response.body_mut().read_to_string().unwrap()).unwrap())
}

/// Produces records with the keys 0 to `RECORDS - 1`.
async fn produce(gateway: &GatewayProcess) {
    wait_until("the topic", async || post(gateway, "/records/query", &json!({"topic": "t"})).0 == 200).await;
    for key in 0..RECORDS {
        let text = json!({"encoding": "text", "data": key.to_string()});
        let (status, body) = post(gateway, "/records", &json!({"topic": "t", "key": text, "value": text}));
        assert!(status < 300, "{body}");
    }
}

/// The sorted keys of this page and all following pages, or the status of the first failed request.
fn keys(gateway: &GatewayProcess, mut query: Value) -> Result<Vec<usize>, u16> {
    let mut keys = Vec::new();
    loop {
        let (status, page) = post(gateway, "/records/query", &query);
        if status != 200 {
            return Err(status);
        }
        keys.extend(page["records"].as_array().unwrap().iter().map(key_of));
        if page["cursor"].is_null() {
            keys.sort_unstable();
            return Ok(keys);
        }
        query["cursor"] = page["cursor"].clone();
    }
}

fn key_of(record: &Value) -> usize {
    record["key"]["text"].as_str().unwrap().parse().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn records_are_browsed_and_searched_behind_a_pooler() {
    let database = TestDatabase::empty().await;
    let mode: &[&str] = match keeps_track_of_statements() {
        true => &["pool_mode = transaction", "max_prepared_statements = 100", "server_round_robin = 1"],
        false => &["pool_mode = session", "default_pool_size = 50"],
    };
    let pooler = PgBouncer::start(&database, mode).await;
    let gateway = GatewayProcess::start(&pooler.url(&database), &OPTIONS);
    produce(&gateway).await;
    assert_eq!(keys(&gateway, json!({"topic": "t", "limit": 4})), Ok((0..RECORDS).collect()));
    assert_eq!(keys(&gateway, json!({"topic": "t", "key": "17"})), Ok(vec![17]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cursor_continues_on_the_new_primary() {
    let _place = crate::AT_WORK.acquire().await;
    let dir = |role: &str| std::env::temp_dir().join(format!("pgqueue-console-{role}-{}", std::process::id()));
    let settings = Settings { fsync: false, ephemeral: true, extra: Vec::new() };
    let primary = LocalPostgres::start(dir("primary"), settings.clone()).unwrap();
    let standby = primary.start_standby(dir("standby"), settings).unwrap();
    let gateway = GatewayProcess::start(&crate::promotion::url(&primary, &standby), &OPTIONS);
    produce(&gateway).await;
    let mut replica = PgConnection::connect(&standby.url()).await.unwrap();
    let stored = "SELECT count(*) FROM queue.metadata_queue_message";
    let expected = i64::try_from(RECORDS).ok();
    wait_until("replication", async || sqlx::query_scalar(stored).fetch_one(&mut replica).await.ok() == expected).await;
    let (_, first_page) = post(&gateway, "/records/query", &json!({"topic": "t", "limit": 4}));
    let rest = json!({"topic": "t", "limit": 4, "cursor": first_page["cursor"]});

    primary.stop(StopMode::Kill).unwrap();
    assert_eq!(keys(&gateway, rest.clone()), Err(503));
    standby.promote().unwrap();
    wait_until("the console to reach the new primary", async || keys(&gateway, rest.clone()).is_ok()).await;

    let mut all = keys(&gateway, rest).unwrap();
    all.extend(first_page["records"].as_array().unwrap().iter().map(key_of));
    all.sort_unstable();
    assert_eq!(all, Vec::from_iter(0..RECORDS));
}

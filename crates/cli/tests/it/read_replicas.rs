//! `serve` and `check` with `--replica-database-url` (storage.md D21).

use std::{
    io::{Read, Write},
    net::TcpStream,
    process::Command,
};

use local_postgres::Settings;
use testkit::{TestDatabase, wait_until};

use crate::{
    commands::{assert_fails, gateway, text},
    process::GatewayProcess,
};

/// The value of a series, or `None` if the gateway does not report it.
fn metric(process: &GatewayProcess, series: &str) -> Option<f64> {
    let mut stream = TcpStream::connect(process.http_address()).ok()?;
    stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    response.lines().find_map(|line| line.strip_prefix("pgqueue_gateway_")?.strip_prefix(series)?.trim().parse().ok())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_consumer_replays_a_topic_from_the_standby_in_a_host_list() {
    let database = TestDatabase::on_private_server().await;
    let dir = std::env::temp_dir().join(format!("pgqueue-read-replica-{}", std::process::id()));
    let settings = Settings { fsync: false, ephemeral: true, extra: Vec::new() };
    let standby = database.server().start_standby(dir, settings).unwrap();
    let [primary_host, standby_host] =
        [database.server(), &standby].map(|server| format!("127.0.0.1:{}", server.port()));
    let hosts = database.url().replace(&primary_host, &format!("{primary_host},{standby_host}"));
    let options = ["--replica-database-url", &hosts, "--replica-timeout-ms", "60000", "--topic", "t:1"];
    let process = GatewayProcess::start(&hosts, &options);

    let available = format!("replica_available{{replica=\"{standby_host}\"}}");
    wait_until("the standby is available", async || metric(&process, &available).is_some_and(|value| value > 0.0))
        .await;
    let mut sql = database.connection().await;
    let insert = "INSERT INTO queue.metadata_queue_message (topic_id, partition_id, routing_key, enqueue_seq, payload) \
        SELECT id, 0, '', seq, seq::text::bytea FROM queue.metadata_queue_topic, generate_series(1, 3) seq";
    wait_until("the topic exists", async || sqlx::query(insert).execute(&mut sql).await.unwrap().rows_affected() > 0)
        .await;
    wait_until("the standby serves the records", async || {
        let kcat =
            Command::new("kcat").args(["-C", "-e", "-q", "-t", "t", "-b", &process.bootstrap()]).output().unwrap();
        // A consumer can start before the gateway has noticed the insert.
        assert!(["", "1\n2\n3\n"].contains(&text(&kcat.stdout).as_str()), "{kcat:?}");
        !kcat.stdout.is_empty() && metric(&process, "database_reads_total{source=\"replica\"}").unwrap() > 0.0
    })
    .await;
    assert!(metric(&process, &format!("replica_lag_seconds{{replica=\"{standby_host}\"}}")).is_some());
    assert!(metric(&process, &format!("replica_available{{replica=\"{primary_host}\"}}")).is_none());

    let mut check = gateway(&["check", "--database-url", &hosts, "--replica-timeout-ms", "60000"]);
    check.args(["--replica-max-lag-ms", "600000", "--replica-database-url", &hosts]);
    let output = check.args(["--replica-database-url", "host=/absent password=hidden"]).output().unwrap();
    let report = text(&output.stdout);
    assert!(output.status.success() && !report.contains("hidden"), "{output:?}");
    for line in [
        format!("replica     {primary_host} is the primary"),
        format!("replica     {standby_host} is available, lag "),
        "warning     replica /absent:5432 is unavailable: ".to_owned(),
    ] {
        assert!(report.contains(&line), "{line} is not in {report}");
    }
}

#[test]
fn an_invalid_replica_connection_string_is_rejected_at_startup() {
    let mut serve = gateway(&["serve", "--database-url", "host=/absent"]);
    let output = serve.env("PGQUEUE_GATEWAY_REPLICA_DATABASE_URL", "host=/absent port=none").output().unwrap();
    assert_fails(&output, 2, "--replica-database-url: database URL: invalid port");
}

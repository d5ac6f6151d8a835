//! `connectors`, and the findings of `check` about captures and sinks.

use serde_json::{Value, json};
use testkit::TestDatabase;

use crate::{
    commands::{assert_fails, gateway, text},
    process::GatewayProcess,
};

#[tokio::test(flavor = "multi_thread")]
async fn connectors_are_listed_changed_and_checked() {
    let database = TestDatabase::new().await;
    let mut connection = database.connection().await;
    let mut sql = async |sql: &'static str| sqlx::raw_sql(sql).execute(&mut connection).await.unwrap();
    let run = |line: &str| {
        gateway(&Vec::from_iter(line.split(' ').chain(["--database-url", database.url()]))).output().unwrap()
    };
    let output = |line: &str| text(&run(line).stdout);
    let state = || {
        let listed: Value = serde_json::from_str(&output("connectors list --json")).unwrap();
        json!([listed[0]["state"], listed[0]["backlog"]])
    };
    sql("CREATE TABLE t (id int PRIMARY KEY); SELECT queue.metadata_queue_capture('t', name => 'c'); INSERT INTO t VALUES (1)").await;
    assert_eq!(state(), json!(["snapshot", 1]));
    assert!(!output("check").contains("capture c"));

    assert_eq!(output("connectors pause c"), "connector c is paused\n");
    sql("UPDATE queue.metadata_queue_kafka_change SET changed_at = now() - interval '1 hour'").await;
    assert!(
        output("check").contains("capture c: it is paused and has 1 unprocessed changes, the oldest for 60 minutes")
    );
    assert!(run("connectors resume c").status.success());

    sql("ALTER TABLE t DISABLE TRIGGER USER").await;
    for line in ["check", "connectors list"] {
        assert!(output(line).contains("a capture trigger is missing, disabled"), "{}", output(line));
    }
    sql("SELECT queue.metadata_queue_capture('t')").await;
    assert!(output("connectors remove c").contains("when a gateway has published its backlog"));
    assert_eq!(state(), json!(["removing", 1]));
    assert_eq!(output("connectors remove c --discard-backlog"), "connector c is removed\n");
    assert_fails(&run("connectors pause c"), 1, "connector c does not exist");
}

#[tokio::test(flavor = "multi_thread")]
async fn resync_waits_for_its_result() {
    let database = TestDatabase::new().await;
    let mut connection = database.connection().await;
    let setup = "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1); SELECT queue.metadata_queue_capture('t', name => 'c', snapshot => false)";
    sqlx::raw_sql(setup).execute(&mut connection).await.unwrap();
    let run = |line: &str| {
        gateway(&Vec::from_iter(line.split(' ').chain(["--database-url", database.url()]))).output().unwrap()
    };
    assert_eq!(text(&run("connectors resync c --no-wait --dry-run").stdout), "connector c has started a resync\n");
    assert!(text(&run("connectors list").stdout).contains("the dry run is waiting for a gateway"));
    let _gateway = GatewayProcess::start(database.url(), &[]);
    assert!(
        text(&run("connectors resync c").stdout)
            .ends_with("the resync repaired 1 missing, 0 changed, 0 extra and 0 moved rows\n")
    );
    assert!(run("connectors pause c").status.success());
    assert_fails(&run("connectors resync c"), 1, "it is paused");
}

//! Creating, moving, monitoring and removing connectors.

use serde_json::{Value, json};
use testkit::{Age, TestDatabase, TestGateway};

use super::{Fixture, options};
use crate::{
    console::Api,
    metrics,
    two_gateways::{Second, any_port, tells_of},
};

#[tokio::test(flavor = "multi_thread")]
async fn invalid_connectors_are_rejected_and_leave_nothing() {
    let mut test = Fixture::start(
        "CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY); CREATE VIEW v AS TABLE a; \
         CREATE TABLE d (id int PRIMARY KEY DEFERRABLE); CREATE TEMP TABLE temporary (id int); \
         SELECT @capture('a', 'a', name => 'a'); SELECT @sink('a', 'b', name => 'b'); SELECT @capture('b', 'b')",
    )
    .await;
    for (call, message) in [
        ("@sink('b', 'a')", "cycle"),
        ("@capture('b', 'a')", "cycle"),
        ("@sink('a', 'b', 'a')", "cycle"),
        ("@capture('@message', 'new')", "belongs to the gateway"),
        ("@sink('a', '@kafka_acl')", "belongs to the gateway"),
        ("@capture('pg_class', 'new')", "not an ordinary"),
        ("@capture('v', 'new')", "not an ordinary"),
        ("@capture('temporary', 'new')", "not an ordinary"),
        ("@capture('d', 'new')", "deferrable"),
        ("@capture('a', 'not valid')", "not valid"),
        ("@capture('a', 'new', 'xml')", "format must be"),
        ("@capture('a', 'new', columns => '{x}')", "no column \"x\""),
        ("@capture('a', 'new', name => 'b')", "already exists"),
        ("@sink('new', 'b')", "does not exist"),
        ("@pause_connector('unknown')", "does not exist"),
    ] {
        test.sql.fails(&format!("SELECT {call}"), message).await;
    }
    assert_eq!(test.sql.text("@capture('a', 'a')").await, "a", "a repeated call changes nothing");
    assert_eq!(test.sql.text("(count(*), (SELECT count(*) FROM @topics)) FROM @connectors").await, "(3,2)");
}

#[tokio::test(flavor = "multi_thread")]
async fn names_and_values_are_data() {
    let (table, copy, column) = (r#""T'; --""%s $$""#, r#""copy""; %1$I""#, r#""a,b) %s ""c' $1""#);
    let mut test = Fixture::start(&format!(
        "CREATE TABLE {table} ({column} text PRIMARY KEY, \"select\" text, t int, v int, r int); \
         CREATE TABLE {copy} (LIKE {table} INCLUDING ALL); \
         INSERT INTO {table} VALUES ($v$'); DROP TABLE x; --$v$, '%s\\', 1, 2, 3); SELECT @capture($q${table}$q$); \
         SELECT @sink(topic, $q${copy}$q$) FROM @topics"
    ))
    .await;
    for change in [String::new(), format!("UPDATE {table} SET {column} = '\"(,)', t = 4")] {
        test.sql.run(&change).await;
        test.sql.settle().await;
        test.sql
            .assert_equal(
                &format!("(SELECT to_jsonb(x) FROM {table} x)"),
                &format!("(SELECT to_jsonb(x) FROM {copy} x)"),
            )
            .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn connectors_move_between_three_gateways_on_a_database_with_a_history() {
    let database = TestDatabase::new().await;
    database.age(Age { days: 9, volume: 1 }).await;
    let gateway = TestGateway::start_on(database, options).await;
    let mut test = Fixture::on(
        gateway,
        "CREATE TABLE t (id int PRIMARY KEY); SELECT @capture('t', 't', 'json', snapshot => false)",
    )
    .await;
    let mut others = Vec::new();
    for node_id in [2, 3] {
        others.push(Second::start(&test.gateway, any_port(), |config| config.server.node_id = node_id).await);
    }
    tells_of(&mut test.gateway.client().await, "t", &[1, 2, 3]).await;
    let copies = Vec::from_iter((0..6).map(|number| format!("copy_{number}")));
    for copy in &copies {
        test.sql.run(&format!("CREATE TABLE {copy} (id int); SELECT @sink('t', '{copy}')")).await;
    }
    test.sql.run(r#"SELECT @configure_topic('t', '{"pgqueue.aggressive_retention": "true"}')"#).await;
    for round in 0..3 {
        test.sql.run(&format!("INSERT INTO t SELECT {round} * 1000 + generate_series(1, 1000)")).await;
        test.gateway.database().store().apply_retention().await.complete().unwrap();
        match round {
            0 => test.sql.settle().await,
            1 => others.pop().unwrap().kill(),
            _ => others.pop().unwrap().stop().await,
        }
    }
    test.sql.settle().await;
    for copy in &copies {
        test.sql.assert_equal("t", copy).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_console_and_the_metrics_show_and_change_connectors() {
    let setup = "CREATE TABLE t (id int PRIMARY KEY); SELECT @capture('t', 't', snapshot => false, name => 'c')";
    let mut test = Fixture::start(setup).await;
    let api = Api::of(&test.gateway);
    let status = |line: &str| api.send(line, &json!({})).status;
    assert_eq!((status("POST /connector/pause?name=c"), status("POST /connector/pause?name=x")), (204, 404));
    test.sql.run("INSERT INTO t VALUES (1), (2)").await;
    let listed = &api.send("GET /connectors", &Value::Null).body["items"][0];
    assert_eq!(json!([listed["table"], listed["state"], listed["backlog"]]), json!(["public.t", "paused", "2"]));
    metrics::until(test.gateway.http_address(), |found| {
        let value = |name: &str, labels: &str| {
            found.get(&format!(r#"pgqueue_gateway_connector_{name}{{connector="c",kind="capture"{labels}}}"#)).copied()
        };
        value("backlog", "") == Some(2.0) && value("state", r#",state="paused""#) == Some(1.0)
    })
    .await;

    assert_eq!(api.send("DELETE /connector?name=c", &Value::Null).body, json!({"removed": false}));
    test.sql.run("INSERT INTO t VALUES (3)").await;
    test.sql.wait("(count(*), (SELECT count(*) FROM @kafka_outbox)) FROM @connectors", "(0,0)").await;
    assert_eq!(test.records("t").len(), 2);
    let leftovers = "count(*) FROM pg_proc WHERE pronamespace = 'queue_connectors'::regnamespace";
    assert_eq!(test.sql.text(leftovers).await, "0");
}

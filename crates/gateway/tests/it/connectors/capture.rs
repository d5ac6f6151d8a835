//! The events of a capture, and their order.

use std::collections::BTreeMap;

use rdkafka::Message;
use testkit::{TestDatabase, TestGateway, Wait};

use super::{Fixture, Sql, header, json, options};

const TABLE: &str = "CREATE TABLE t (id int PRIMARY KEY, v text);";
const CAPTURE: &str = "SELECT @capture('t', 't', partitions => 1, name => 't');";

async fn captured() -> Fixture {
    let mut test = Fixture::start(&[TABLE, CAPTURE].concat()).await;
    test.sql.settle().await;
    test
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_of_a_key_are_in_order_whatever_writes_them() {
    let mut test = captured().await;
    let nested = "CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS \
            'BEGIN UPDATE t SET v = ''nested'' WHERE id = 21; RETURN NULL; END'; \
        CREATE TRIGGER a AFTER INSERT ON t FOR EACH ROW WHEN (NEW.id = 20) EXECUTE FUNCTION touch(); \
        INSERT INTO t VALUES (20, 'a'), (21, 'a')";
    let cascade = "CREATE TABLE parent (id int PRIMARY KEY); INSERT INTO parent VALUES (5), (20), (21), (30); \
        ALTER TABLE t ADD FOREIGN KEY (id) REFERENCES parent ON DELETE CASCADE NOT VALID; DELETE FROM parent WHERE id = 5";
    let mut expected = Vec::new();
    for (sql, events) in [
        ("INSERT INTO t VALUES (1, 'a')", &["c {id:1,v:a}"][..]),
        ("BEGIN; INSERT INTO t VALUES (2, 'rolled back'); ROLLBACK", &[]),
        (
            "BEGIN; SAVEPOINT s; DELETE FROM t; ROLLBACK TO s; UPDATE t SET v = 'b'; COMMIT",
            &["u {id:1,v:a} {id:1,v:b}"],
        ),
        (
            "INSERT INTO t VALUES (1, 'c'), (2, NULL) ON CONFLICT (id) DO UPDATE SET v = excluded.v",
            &["u {id:1,v:b} {id:1,v:c}", "c {id:2,v:null}"],
        ),
        ("INSERT INTO t VALUES (1, 'ignored') ON CONFLICT DO NOTHING", &[]),
        ("UPDATE t SET id = 5 WHERE id = 1", &["d {id:1,v:c}", "tombstone {id:1}", "c {id:5,v:c}"]),
        (
            "BEGIN ISOLATION LEVEL SERIALIZABLE; DELETE FROM t WHERE id = 2; COMMIT",
            &["d {id:2,v:null}", "tombstone {id:2}"],
        ),
        (nested, &["c {id:20,v:a}", "c {id:21,v:a}", "u {id:21,v:a} {id:21,v:nested}"]),
        (cascade, &["d {id:5,v:c}", "tombstone {id:5}"]),
        ("BEGIN; SET LOCAL session_replication_role = replica; INSERT INTO t VALUES (7, ''); COMMIT", &["c {id:7,v:}"]),
    ] {
        test.sql.run(sql).await;
        expected.extend(events.iter().copied());
    }
    let mut copy = test.sql.0.copy_in_raw("COPY t FROM STDIN").await.unwrap();
    copy.send(&b"30\tcopied\n"[..]).await.unwrap();
    copy.finish().await.unwrap();
    expected.push("c {id:30,v:copied}");
    assert_eq!(test.events("t").await, expected);
    let records = test.records("t");
    assert_eq!(header(&records[4], "__debezium.newkey").unwrap(), r#"{"id":5}"#);
    assert_eq!(header(&records[6], "__debezium.oldkey").unwrap(), r#"{"id":1}"#);

    test.sql.run("TRUNCATE t").await;
    assert_eq!(test.events("t").await, expected);
    assert!(test.sql.text("warning FROM @connectors").await.contains("truncated"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partitioned_table_is_one_topic() {
    let mut test = Fixture::start(&format!(
        "CREATE TABLE t (id int PRIMARY KEY, v text) PARTITION BY RANGE (id); \
         CREATE TABLE low PARTITION OF t FOR VALUES FROM (0) TO (10); INSERT INTO t VALUES (1, 'a'); {CAPTURE}"
    ))
    .await;
    test.sql.settle().await;
    let later = "CREATE TABLE high (v text, id int NOT NULL); ALTER TABLE t ATTACH PARTITION high DEFAULT; \
        INSERT INTO high VALUES ('b', 11); UPDATE t SET id = 12 WHERE id = 1";
    test.sql.run(later).await;
    let events = test.events("t").await;
    let sorted = |event: &String| event.replace("{v:b,id:11}", "{id:11,v:b}").replace("{v:a,id:12}", "{id:12,v:a}");
    let expected = ["r {id:1,v:a}", "c {id:11,v:b}", "d {id:1,v:a}", "tombstone {id:1}", "c {id:12,v:a}"];
    assert_eq!(Vec::from_iter(events.iter().map(sorted)), expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn migrations_and_old_snapshots_do_not_disturb_a_capture() {
    let mut test = captured().await;
    let mut old = test.session().await;
    old.run("INSERT INTO t VALUES (0, 'planned')").await;
    old.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1").await;
    test.sql.run("SELECT @pause_connector('t')").await;
    for sql in [
        "ALTER TABLE t ADD n int DEFAULT 7; INSERT INTO t VALUES (1, 'a')",
        "ALTER TABLE t RENAME v TO w; INSERT INTO t VALUES (2, 'b')",
        "ALTER TABLE t ALTER n DROP DEFAULT, ALTER n TYPE boolean USING n > 0; INSERT INTO t VALUES (3, 'c', false)",
        "ALTER TABLE t DROP w; ALTER TABLE t RENAME id TO key; INSERT INTO t VALUES (4, true)",
    ] {
        test.sql.run(sql).await;
    }
    old.run("INSERT INTO t VALUES (5, false); COMMIT").await;
    test.sql
        .run("ALTER TABLE t RENAME TO u; INSERT INTO u VALUES (6); DROP TABLE u; SELECT @resume_connector('t')")
        .await;
    test.sql.wait("backlog + (SELECT count(*) FROM @kafka_outbox) FROM @connectors", "0").await;
    test.sql.wait_for_error("does not exist").await;
    let rows = Vec::from_iter(test.records("t").iter().map(|record| json(record.payload())["after"].clone()));
    let expected = serde_json::json!([
        {"id": 0, "v": "planned"}, {"id": 1, "v": "a", "n": 7}, {"id": 2, "w": "b", "n": 7}, {"id": 3, "w": "c", "n": false},
        {"key": 4, "n": true}, {"key": 5, "n": false}, {"key": 6, "n": null}
    ]);
    assert_eq!(serde_json::Value::from(rows), expected);
    assert_eq!(json(test.records("t")[5].key()), serde_json::json!({"key": 5}));

    test.sql.run(&[TABLE, "INSERT INTO t VALUES (8, 'new');", CAPTURE].concat()).await;
    assert_eq!(test.events("t").await[7..], ["r {id:8,v:new}"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_wait_for_a_gateway_and_for_a_deleted_topic() {
    let database = TestDatabase::new().await;
    let mut sql = Sql(database.connection().await);
    sql.run(&[TABLE, "SELECT @capture('t', 't', snapshot => false); INSERT INTO t VALUES (1, 'a')"].concat()).await;
    assert_eq!(sql.text("backlog FROM @connectors").await, "1");
    let mut test = Fixture::on(TestGateway::start_on(database, options).await, "").await;
    assert_eq!(test.events("t").await, ["c {id:1,v:a}"]);

    assert_eq!(
        crate::console::Api::of(&test.gateway).send("DELETE /topic?name=t", &serde_json::Value::Null).status,
        204
    );
    test.sql.run("INSERT INTO t VALUES (2, 'b')").await;
    test.sql.wait_for_error("topic t does not exist").await;
    test.sql.run("SELECT @create_topic('t', 1)").await;
    assert_eq!(test.events("t").await, ["c {id:2,v:b}"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_oversized_row_holds_back_only_its_key() {
    let limit = r#"SELECT @create_topic('t', 1, '{"max.message.bytes": "2000"}');"#;
    let large = "INSERT INTO t VALUES (1, repeat('x', 3000)), (2, 'a');";
    let mut test = Fixture::start(&[TABLE, limit, large, CAPTURE].concat()).await;
    test.sql.wait("held FROM @connectors", "1").await;
    test.sql
        .run("UPDATE t SET v = 'b'; INSERT INTO t VALUES (3, repeat('y', 3000)); UPDATE t SET v = 'c' WHERE id = 2")
        .await;
    test.sql.wait("(records, held, backlog, (SELECT count(*) FROM @kafka_outbox)) FROM @connectors", "(3,2,3,0)").await;
    test.sql.wait_for_error("max.message.bytes").await;
    assert_eq!(test.sql.text("count(*) FROM @held_changes WHERE length(new_row) > 3000").await, "2");

    test.sql.run(r#"SELECT @configure_topic('t', '{"max.message.bytes": "9000"}')"#).await;
    let shorten = |event: &String| event.replace(&"x".repeat(3000), "x").replace(&"y".repeat(3000), "y");
    let events = Vec::from_iter(test.events("t").await.iter().map(shorten));
    assert_eq!(events[3..], ["r {id:1,v:x}", "u {id:1,v:x} {id:1,v:b}", "c {id:3,v:y}"]);

    test.sql.run("INSERT INTO t VALUES (4, repeat('z', 10000))").await;
    test.sql.wait("held FROM @connectors", "1").await;
    test.sql.run("SELECT @resume_connector('t', skip_failed => true)").await;
    assert_eq!(test.events("t").await.len(), 6);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_long_transaction_is_published_when_it_commits() {
    let mut test = captured().await;
    let mut long = test.session().await;
    long.run("BEGIN; SAVEPOINT s; INSERT INTO t SELECT generate_series(1, 2500); RELEASE s").await;
    for id in 1..=3 {
        test.sql.run(&format!("INSERT INTO t VALUES (-{id})")).await;
        assert_eq!(test.events("t").await.len(), id);
    }
    long.run("UPDATE t SET v = 'last' WHERE id = 1; COMMIT").await;
    let events = test.events("t").await;
    assert_eq!((events.len(), &*events[3], &*events[2503]), (2504, "c {id:1,v:null}", "u {id:1,v:null} {id:1,v:last}"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_beside_writers_never_publishes_a_stale_row() {
    const ROWS: usize = 12_000;
    let mut test = Fixture::start(&format!(
        "CREATE TYPE size AS ENUM ('small', 'large'); CREATE TABLE t (size size, id int, n int, PRIMARY KEY (size, id)); \
         INSERT INTO t SELECT (enum_range(NULL::size))[1 + i % 2], i, 0 FROM generate_series(1, {ROWS}) i; \
         CREATE INDEX ON t (id); SELECT @capture('t', 't', partitions => 3, name => 't')"
    ))
    .await;
    let (wait, mut turn, mut is_interrupted) = (Wait::start(), 0, false);
    while test.sql.text("state FROM @connectors").await == "snapshot" {
        wait.check("the end of the snapshot");
        turn += 1;
        let ids = format!("generate_series({turn} % 997, {ROWS}, 997)");
        let is_keeping_up = "(SELECT backlog < 500 FROM @connectors)";
        test.sql.run(&format!("UPDATE t SET n = n + 1 WHERE id = ANY (ARRAY(SELECT {ids})) AND {is_keeping_up}")).await;
        // Discards the task's memory, like a crash.
        if !is_interrupted && test.sql.text("snapshot_rows > 0 FROM @connectors").await == "true" {
            test.sql.run("SELECT @resume_connector('t')").await;
            is_interrupted = true;
        }
    }
    test.sql.settle().await;
    let mut latest = BTreeMap::new();
    for event in test.records("t").iter().map(|record| json(record.payload())) {
        let (id, n) = (event["after"]["id"].as_i64().unwrap(), event["after"]["n"].as_i64().unwrap());
        let is_read = event["op"] == "r";
        if let Some(previous) = latest.insert(id, n) {
            assert_eq!(n, previous + i64::from(!is_read), "{event}");
        }
    }
    let rows = Vec::from_iter(latest.values().map(i64::to_string)).join(",");
    assert!(rows == test.sql.text("string_agg(n::text, ',' ORDER BY id) FROM t").await);
    assert_eq!(test.sql.text("snapshot_rows FROM @connectors").await, ROWS.to_string());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_table_without_a_key_has_no_keys_or_tombstones() {
    let mut test =
        Fixture::start(&["CREATE TABLE t (v text); INSERT INTO t VALUES ('a'), ('a');", CAPTURE].concat()).await;
    test.sql.run("INSERT INTO t VALUES (NULL); DELETE FROM t WHERE v IS NULL").await;
    assert_eq!(test.events("t").await, ["r {v:a}", "r {v:a}", "c {v:null}", "d {v:null}"]);
    assert!(test.records("t").iter().all(|record| record.key().is_none()));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_old_snapshot_uses_a_newer_primary_key() {
    for (identity, migration) in [
        ("DEFAULT", "ALTER TABLE t ADD PRIMARY KEY (id)"),
        ("FULL, ADD PRIMARY KEY (id)", "ALTER TABLE t ALTER id TYPE bigint"),
    ] {
        let table = format!(
            "CREATE TABLE t (id int NOT NULL, new int); CREATE INDEX ON t (new); ALTER TABLE t REPLICA IDENTITY {identity};"
        );
        let mut test = Fixture::start(&[&table, CAPTURE].concat()).await;
        let mut old = test.session().await;
        old.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1").await;
        test.sql.settle().await;
        test.sql.run(migration).await;
        old.run("INSERT INTO t VALUES (1); COMMIT; INSERT INTO t VALUES (2)").await;
        test.sql.settle().await;
        assert_eq!(Vec::from_iter(test.records("t").iter().map(|record| json(record.key())["id"].clone())), [1, 2]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_row_that_is_not_utf8_holds_back_only_its_key() {
    for (encoding, valid) in [("WIN1252", "\\xe9"), ("SQL_ASCII", "\\xc3a9")] {
        let database = TestDatabase::with_encoding(encoding).await;
        let row = |id: i32, bytes: &str| format!("INSERT INTO t VALUES ({id}, convert_from('{bytes}', '{encoding}'));");
        let setup = [TABLE, &row(1, "\\x81"), &row(2, valid), CAPTURE].concat();
        let mut test = Fixture::on(TestGateway::start_on(database, options).await, &setup).await;
        test.sql.wait("held FROM @connectors", "1").await;
        test.sql.run(&[&row(3, "\\x81"), &row(4, valid), "DELETE FROM t WHERE id = 1"].concat()).await;
        test.sql.wait("(records, backlog, (SELECT count(*) FROM @kafka_outbox)) FROM @connectors", "(2,3,0)").await;
        assert_eq!(test.published_events("t"), ["r {id:2,v:é}", "c {id:4,v:é}"]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_omits_changed_rows_and_survives_a_renamed_key_label() {
    let mut test = Fixture::start(&format!(
        "CREATE TYPE region AS ENUM ('eu'); CREATE TABLE t (region region, id int, v int, PRIMARY KEY (region, id)); \
         INSERT INTO t SELECT 'eu', generate_series(1, 2500); {CAPTURE} UPDATE t SET v = 1 WHERE id = 2500; \
         UPDATE @kafka_connector SET snapshot_position = jsonb_build_object('key', 'region public.region -, id integer -', \
            'until', ARRAY['renamed', '1'])"
    ))
    .await;
    let events = test.events("t").await;
    assert_eq!((events.len(), &events[0][..1]), (2500, "u"));
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_that_make_a_topic_incomplete_are_reported() {
    let mut test = captured().await;
    test.sql.run("INSERT INTO t VALUES (1); ALTER TABLE t ALTER id TYPE text; DELETE FROM t").await;
    test.sql.wait("warning LIKE 'the primary key has changed%' FROM @connectors", "true").await;
    test.sql.run("ALTER TABLE t RENAME TO u; CREATE TABLE t (LIKE u); SELECT @resume_connector('t')").await;
    test.sql.wait("warning LIKE '%new table%t is not captured' FROM @connectors", "true").await;
    test.sql.run("CREATE TABLE child () INHERITS (u)").await;
    test.sql.wait_for_error("child tables").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_snapshot_includes_rows_with_changes_from_before_it() {
    let capture = "SELECT @capture('t', 't', name => 't')";
    let mut test = Fixture::start(&format!(
        "CREATE TABLE t (id int PRIMARY KEY, v int); CREATE TABLE copy (LIKE t INCLUDING ALL); \
         INSERT INTO t SELECT generate_series(1, 2500), 0; {capture}; SELECT @sink('t', 'copy')"
    ))
    .await;
    test.sql.settle().await;
    // One row is in the first chunk, and one in a later chunk.
    test.sql
        .run(&format!(
            "UPDATE t SET v = 1 WHERE id IN (1, 2500); ALTER TABLE t DISABLE TRIGGER USER; UPDATE t SET v = 2; \
             ALTER TABLE t ENABLE TRIGGER USER; {capture}"
        ))
        .await;
    test.sql.settle().await;
    test.sql.assert_equal("t", "copy").await;
}

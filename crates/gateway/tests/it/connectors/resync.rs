//! How a resync makes a topic or a sink's table agree with the captured table.

use rdkafka::Message;
use testkit::Wait;

use super::{Fixture, json, privileges::application};

/// Runs a change that the capture `c` does not see.
fn unseen(change: &str, format: &str) -> String {
    format!("ALTER TABLE t DISABLE TRIGGER USER; {change}; SELECT @capture('t', 't', '{format}', snapshot => false)")
}

async fn copied(rows: usize, format: &str) -> Fixture {
    let mut test = Fixture::start(&format!(
        "CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t SELECT i, i FROM generate_series(1, {rows}) i; \
         CREATE TABLE copy (LIKE t INCLUDING ALL, own text DEFAULT 'default'); \
         SELECT @capture('t', 't', '{format}', partitions => 2, name => 'c'); SELECT @sink('t', 'copy', name => 's')"
    ))
    .await;
    test.sql.settle().await;
    test
}

#[tokio::test(flavor = "multi_thread")]
async fn a_resync_publishes_only_the_differences_in_every_format() {
    for format in ["debezium", "debezium-schema", "avro", "json"] {
        let mut test = copied(6, format).await;
        let change = "DELETE FROM t WHERE id = 1; UPDATE t SET v = 0 WHERE id = 2; INSERT INTO t VALUES (7, 1)";
        let foreign = r#"SELECT @send_json('t', '{"other": 1}', '{"id": 3, "v": 3}')"#;
        test.sql
            .run(&format!(
                "ALTER TABLE copy ADD UNIQUE (v); UPDATE copy SET own = 'kept'; {foreign}; {}",
                unseen(change, format)
            ))
            .await;
        assert_eq!((test.sql.resync("c", true).await, test.records("t").len()), ("1 1 1 0".into(), 7));
        assert!(test.sql.warnings().await.contains("resync('c')"));
        assert_eq!(test.sql.resync("c", false).await, "1 1 1 0");
        assert_eq!(test.records("t").len(), if format == "json" { 10 } else { 11 });
        test.sql.assert_equal("t", "(SELECT id, v FROM copy)").await;
        if format == "debezium" {
            let delete = test.records("t").iter().map(|record| json(record.payload())).find(|event| event["op"] == "d");
            assert_eq!(delete.unwrap()["before"], serde_json::json!({"id": 1, "v": 1}));
        }
        // Two formats have the key's type in its bytes.
        test.sql.run("ALTER TABLE t ALTER id TYPE bigint").await;
        let has_typed_keys = matches!(format, "debezium-schema" | "avro");
        assert_eq!(test.sql.resync("c", false).await, if has_typed_keys { "0 0 0 6" } else { "0 0 0 0" });
        assert_eq!(test.sql.resync("c", true).await, "0 0 0 0");
        assert_eq!(
            test.sql
                .text("(count(*) FILTER (WHERE own = 'kept'), (SELECT count(*) FROM @kafka_resync_key)) FROM copy")
                .await,
            "(5,0)"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_resync_replaces_the_keys_of_a_former_primary_key() {
    let mut test = copied(6, "debezium").await;
    test.sql.run("ALTER TABLE t ADD code text; UPDATE t SET code = 'c' || id; ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (code)").await;
    test.sql.run("UPDATE t SET v = 0 WHERE id = 1").await;
    test.sql.wait_for_warning("the primary key has changed").await;
    test.sql.run("CREATE TABLE by_code (LIKE t INCLUDING ALL)").await;
    assert_eq!(test.sql.resync("c", false).await, "5 0 6 0");
    test.sql.assert_equal("(SELECT id, v FROM t)", "(SELECT id, v FROM copy)").await;
    for days in [8, 10] {
        test.sql.run(&format!("SELECT @kafka_apply_retention(now() + interval '{days} days')")).await;
    }
    test.sql.run("SELECT @sink('t', 'by_code')").await;
    test.sql.settle().await;
    test.sql.assert_equal("t", "by_code").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn resyncs_beside_writers_and_an_old_snapshot_continue_after_interruptions() {
    const ROWS: usize = 7_000;
    let mut test = copied(ROWS, "json").await;
    let mut old = test.session().await;
    old.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1").await;
    test.sql.run(&unseen("DELETE FROM t WHERE id % 7 = 0; UPDATE t SET v = -1 WHERE id % 5 = 0", "json")).await;
    for (name, damage) in
        [("c", "SELECT"), ("s", "DELETE FROM copy WHERE id % 9 = 0; INSERT INTO copy SELECT -id FROM t LIMIT 500")]
    {
        test.sql.run(&format!("{damage}; SELECT @resync('{name}')")).await;
        let (wait, mut turn, mut phases) = (Wait::start(), 0, Vec::<String>::new());
        while phases.last().is_none_or(|phase| phase != "done") {
            wait.pause(format!("the end of {phases:?}")).await;
            turn += 1;
            let ids = format!("ARRAY(SELECT generate_series({turn} % 499, {ROWS}, 499))");
            test.sql.run(&format!(
                "DELETE FROM t WHERE id = ANY ({ids}) AND id % 3 = 0; \
                 INSERT INTO t SELECT id, {turn} FROM unnest({ids}) id WHERE id % 3 <> 0 ON CONFLICT (id) DO UPDATE SET v = excluded.v"
            )).await;
            let phase = test.sql.text(&format!("resync->>'phase' FROM @kafka_connector WHERE name = '{name}'")).await;
            if phases.last() != Some(&phase) {
                assert!(!phases.contains(&phase) && phase != "failed", "{phase} after {phases:?}");
                // Discards the task's memory, like a crash.
                test.sql.run(&format!("UPDATE @kafka_connector SET version = DEFAULT WHERE name = '{name}'")).await;
                phases.push(phase);
            }
        }
        test.sql.settle().await;
        test.sql.assert_equal("t", "(SELECT id, v FROM copy)").await;
    }
    assert_eq!((test.sql.resync("c", true).await, test.sql.warnings().await), ("0 0 0 0".into(), String::new()));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sinks_resync_keeps_its_own_columns_and_reports_rejected_rows() {
    let mut test = copied(4, "debezium").await;
    test.sql.run("UPDATE copy SET own = 'kept', v = nullif(v, 2); DELETE FROM copy WHERE id = 3; INSERT INTO copy VALUES (9)").await;
    assert_eq!(
        (test.sql.resync("s", true).await, test.sql.resync("s", false).await),
        ("1 1 1 0".into(), "1 1 1 0".into())
    );
    test.sql.wait_for_rows("copy", "(1,1,kept) (2,2,kept) (3,3,default) (4,4,kept)").await;

    test.sql.run("DROP TABLE copy; CREATE TABLE copy (id int PRIMARY KEY, v int CHECK (v < 4))").await;
    test.sql.wait_for_warning("the table was replaced").await;
    test.sql.run("SELECT @resync('s')").await;
    test.sql
        .wait(
            "resync->>'phase' || (resync->>'error' LIKE '%copy_v_check%') FROM @connectors WHERE name = 's'",
            "failedtrue",
        )
        .await;
    test.sql.wait_for_rows("copy", "(1,1) (2,2) (3,3)").await;
    test.sql.run("SELECT @pause_connector('s'); SELECT @resume_connector('s')").await;
    assert!(test.sql.warnings().await.contains("replaced"));
    test.sql.run("SELECT @resume_connector('s')").await;
    assert_eq!(test.sql.warnings().await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_resync_that_cannot_be_right_is_rejected() {
    let mut test = copied(1, "json").await;
    let other = "CREATE TABLE u (id int PRIMARY KEY)";
    for (setup, name, message) in [
        ("SELECT @pause_connector('c')", "c", "paused"),
        ("ALTER TABLE t DISABLE TRIGGER USER", "c", "capture has failed"),
        ("ALTER TABLE t DROP CONSTRAINT t_pkey", "c", "no primary key"),
        ("ALTER TABLE copy DROP CONSTRAINT copy_pkey", "s", "not a copy"),
        ("SELECT @remove_connector('c')", "s", "no capture"),
        (&format!("{other}; SELECT @capture('u', 't')"), "c", "several captures"),
    ] {
        test.sql.fails(&format!("{setup}; SELECT @resync('{name}')"), message).await;
    }
    let (_, mut session) = application(&mut test).await;
    session.run(&format!("{other}; SELECT @sink('t', 'u', name => 'u')")).await;
    session.fails("SELECT @resync('u')", "may not change connector \"c\"").await;
}

//! The changes of a table or a topic that give no events: each is reported, and a resync repairs it.

use super::Fixture;

const SETUP: &str = "CREATE TYPE mood AS ENUM ('sad'); \
    CREATE TABLE t (id int PRIMARY KEY, v int, m mood DEFAULT 'sad', s varchar(5)) PARTITION BY RANGE (id); \
    CREATE TABLE t1 PARTITION OF t FOR VALUES FROM (0) TO (10); CREATE TABLE t2 PARTITION OF t FOR VALUES FROM (10) TO (20); \
    CREATE TABLE t3 PARTITION OF t FOR VALUES FROM (20) TO (30); INSERT INTO t SELECT i, i FROM generate_series(0, 29) i; \
    CREATE TABLE copy (id int PRIMARY KEY, v int, m text, s text, d int); \
    SELECT @capture('t', 't', partitions => 2, name => 'c'); SELECT @sink('t', 'copy', name => 's');";

async fn copied() -> Fixture {
    let mut test = Fixture::start(SETUP).await;
    test.sql.settle().await;
    test
}

async fn assert_repaired(test: &mut Fixture, copy: &str) {
    let rows = |table: &str| format!("(SELECT jsonb_strip_nulls(to_jsonb(x)) FROM {table} x)");
    test.sql.assert_equal(&rows("t"), &rows(copy)).await;
    assert_eq!(test.sql.warnings().await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn each_change_without_events_is_reported_and_repaired() {
    let mut test = copied().await;
    let attach = "CREATE TABLE t4 (LIKE t); INSERT INTO t4 VALUES (30), (31); ALTER TABLE t ATTACH PARTITION t4 FOR VALUES FROM (30) TO (40)";
    let unseen = "ALTER TABLE t3 DISABLE TRIGGER USER; DELETE FROM t WHERE id = 20; SELECT @capture('t', 't', snapshot => false)";
    let short_lived = "BEGIN; CREATE TABLE t5 PARTITION OF t FOR VALUES FROM (40) TO (50); INSERT INTO t VALUES (40); COMMIT; TRUNCATE t5";
    for (change, warning, counts) in [
        (attach, "partition was attached", "2 0 0 0"),
        ("DROP TABLE t1", "partition was dropped", "0 0 10 0"),
        ("TRUNCATE t2; INSERT INTO t VALUES (10)", "partition was truncated", "0 0 9 0"),
        (short_lived, "partition was truncated", "0 0 1 0"),
        ("ALTER TABLE t ADD d int DEFAULT 7", "column d was added with a default", "0 13 0 0"),
        ("ALTER TABLE t ALTER v TYPE int USING v * 2", "column v was rewritten", "0 10 0 0"),
        ("ALTER TYPE mood RENAME VALUE 'sad' TO 'glad'", "enum value was renamed", "0 11 0 0"),
        (unseen, "triggers were disabled", "0 0 1 0"),
        ("TRUNCATE t; INSERT INTO t VALUES (21)", "table was truncated", "0 0 11 0"),
    ] {
        test.sql.run(change).await;
        test.sql.wait_for_warning(warning).await;
        assert_eq!(test.sql.resync("c", false).await, counts, "{change}");
        assert_repaired(&mut test, "copy").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_that_keep_the_rows_give_no_warning() {
    let mut test = copied().await;
    for change in [
        "CREATE TABLE t4 PARTITION OF t FOR VALUES FROM (30) TO (40); INSERT INTO t VALUES (30)",
        "CREATE TABLE t5 (LIKE t); ALTER TABLE t ATTACH PARTITION t5 FOR VALUES FROM (40) TO (50)",
        "VACUUM FULL t",
        "ALTER TABLE t ADD d int, ALTER s TYPE varchar(9), ALTER v SET DEFAULT 1; CREATE INDEX ON t (v); ALTER TYPE mood ADD VALUE 'glad'",
        "SELECT @capture('t', 't'); SELECT @sink('t', 'copy')",
    ] {
        test.sql.run(change).await;
        // A resync inspects the table first, and a dry run clears nothing.
        assert_eq!(
            (test.sql.resync("c", true).await, test.sql.warnings().await),
            ("0 0 0 0".into(), String::new()),
            "{change}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_late_sink_gets_a_compacted_table_and_is_warned_of_an_expired_one() {
    let mut test = copied().await;
    let configs =
        "(kafka_config->>'cleanup.policy', kafka_config->>'min.compaction.lag.ms') FROM @topic WHERE topic_name = 't'";
    assert_eq!(test.sql.text(configs).await, "(compact,604800000)");
    test.sql
        .run("SELECT @pause_connector('s'); UPDATE t SET v = 0; DELETE FROM t WHERE id < 5; UPDATE t SET v = 1")
        .await;
    test.sql.wait("records + (SELECT count(*) FROM @kafka_outbox) FROM @connectors WHERE name = 'c'", "95").await;
    test.sql.wait("backlog FROM @connectors WHERE name = 's'", "65").await;
    for days in [8, 10, 12] {
        test.sql.run(&format!("SELECT @kafka_apply_retention(now() + interval '{days} days')")).await;
    }
    assert_eq!(test.sql.text("count(*) FROM @message").await, "30", "the paused sink holds its tombstones");
    test.sql
        .run("SELECT @resume_connector('s'); CREATE TABLE late (LIKE copy INCLUDING ALL); SELECT @sink('t', 'late')")
        .await;
    test.sql.settle().await;
    assert_repaired(&mut test, "copy").await;
    assert_repaired(&mut test, "late").await;

    test.sql.run(r#"SELECT @configure_topic('t', '{"cleanup.policy": "delete"}'); SELECT @pause_connector('s'); DELETE FROM t WHERE id = 5"#).await;
    test.sql.wait("count(*) FROM late", "24").await;
    test.expire("t").await;
    test.sql
        .run("CREATE TABLE later (LIKE copy INCLUDING ALL); SELECT @sink('t', 'later'); SELECT @resume_connector('s')")
        .await;
    assert!(
        test.sql.warnings().await.contains("rows can be missing; to repair the copy, call metadata_queue_resync('c')")
    );
    test.sql.wait_for_warning("before the sink read them; to repair the copy, call metadata_queue_resync('s')").await;
    assert_eq!(
        (test.sql.resync("c", false).await, test.sql.resync("s", false).await),
        ("24 0 0 0".into(), "0 0 1 0".into())
    );
    test.sql.run("CREATE TABLE latest (LIKE copy INCLUDING ALL); SELECT @sink('t', 'latest')").await;
    test.sql.settle().await;
    for copy in ["copy", "later", "latest"] {
        assert_repaired(&mut test, copy).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sinks_keep_the_order_of_a_key_that_moves_to_a_new_partition() {
    let mut test = copied().await;
    test.sql.run("SELECT @create_topic('plain', 1); CREATE TABLE plain (id int PRIMARY KEY); SELECT @sink('plain', 'plain', name => 'p')").await;
    test.sql.run(r#"SELECT @pause_connector('s'), @pause_connector('p'), @send_json('plain', '1', '{}'); UPDATE t SET v = -1"#).await;
    test.sql.wait("sum(backlog) FROM @connectors WHERE kind = 'sink'", "31").await;
    test.sql.run("UPDATE @topic SET partition_count = 5").await;
    test.sql.wait_for_warning("more partitions or another partitioner").await;
    test.sql.run("UPDATE t SET v = -2 WHERE id < 20; DELETE FROM t WHERE id < 10; SELECT @resume_connector('s'), @resume_connector('p')").await;
    test.sql.wait_for_warning("while the sink was behind").await;
    test.sql.run("SELECT @remove_connector('p')").await;
    test.sql.settle().await;
    test.sql.assert_equal("(SELECT id, v FROM t)", "(SELECT id, v FROM copy)").await;

    assert_ne!(test.sql.resync("c", false).await, "0 0 0 0");
    assert_eq!(test.sql.resync("c", true).await, "0 0 0 0");
    test.sql.run("CREATE TABLE late (LIKE copy INCLUDING ALL); SELECT @sink('t', 'late')").await;
    test.sql.settle().await;
    assert_repaired(&mut test, "copy").await;
    assert_repaired(&mut test, "late").await;
    for days in [8, 10] {
        test.sql.run(&format!("SELECT @kafka_apply_retention(now() + interval '{days} days')")).await;
    }
    assert_eq!(
        test.sql.text("(count(*), count(DISTINCT routing_key)) FROM @message WHERE payload LIKE '%after%'").await,
        "(20,20)"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_capture_and_sql_put_a_key_in_the_same_partition() {
    let key = r#"format('{"id":%s}', i)"#;
    let mut test = Fixture::start(&format!(
        "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 25); \
         SELECT @create_topic(name, 5) FROM unnest('{{unused,crc32,murmur2}}'::text[]) name; \
         SELECT @send_text('crc32', {key}, '{{}}'), @send_text('murmur2', {key}, '{{}}', partition => @kafka_murmur2_partition({key}, 5)) \
           FROM generate_series(1, 25) i"
    ))
    .await;
    test.sql.wait("count(*) FROM @message", "50").await;
    assert!(test.records("unused").is_empty(), "the gateway has cached the topic");
    test.sql.run(&format!("SELECT @capture('t', topic) FROM @topics; SELECT @send_text(topic, {key}, NULL) FROM @topics, generate_series(1, 25) i")).await;
    test.sql.settle().await;
    assert_eq!(
        test.sql.text("(count(*), count(DISTINCT (topic_id, routing_key, partition_id))) FROM @message").await,
        "(200,75)"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_is_warned_of_deletes_that_an_expired_topic_cannot_carry() {
    let mut test = copied().await;
    test.sql.run(r#"SELECT @configure_topic('t', '{"cleanup.policy": "delete"}')"#).await;
    for (change, has_deletes) in [("ALTER TABLE t ADD d int DEFAULT 1", false), ("DROP TABLE t1", true)] {
        test.expire("t").await;
        test.sql.run(change).await;
        test.sql.resync("c", false).await;
        test.sql.wait("state->>'check_against' FROM @kafka_connector WHERE name = 's'", "").await;
        assert_eq!(test.sql.warnings().await.ends_with("resync('s')"), has_deletes, "{change}");
    }
    assert_eq!(test.sql.resync("s", false).await, "0 0 10 0");
    assert_repaired(&mut test, "copy").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_with_another_spelling_keeps_its_row() {
    let mut test = Fixture::start(
        "CREATE EXTENSION citext; CREATE TABLE t (k citext PRIMARY KEY, doc jsonb NOT NULL); CREATE TABLE copy (LIKE t INCLUDING ALL); \
         INSERT INTO t SELECT 'User' || generate_series(1, 20), 'null'; \
         SELECT @capture('t', 't', 'json', partitions => 3); SELECT @sink('t', 'copy')",
    )
    .await;
    for change in ["", "UPDATE t SET k = lower(k::text)"] {
        test.sql.run(change).await;
        test.sql.settle().await;
        test.sql.assert_equal("t", "copy").await;
    }
    assert!(test.sql.warnings().await.contains("key column k can be spelled differently"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_reports_the_rows_that_it_knows_to_differ() {
    let mut test = copied().await;
    let reject = "ALTER TABLE copy ADD CONSTRAINT positive CHECK (v >= 0); UPDATE t SET v = -1 WHERE id";
    test.sql.run(&format!("{reject} = 1")).await;
    test.sql.wait_for_error("positive").await;
    for (change, warning) in [
        ("SELECT @resume_connector('s', skip_failed => true)", "were skipped"),
        (&format!("SELECT @sink('t', 'copy', 'rejected'); {reject} = 2"), "dead letters"),
        ("ALTER TABLE copy DROP m, ADD m text", "dropped and added again"),
    ] {
        test.sql.run(change).await;
        test.sql.wait_for_warning(warning).await;
        test.sql.run("ALTER TABLE copy DROP CONSTRAINT IF EXISTS positive").await;
        assert_ne!(test.sql.resync("s", false).await, "0 0 0 0");
        assert_repaired(&mut test, "copy").await;
        test.sql.run("UPDATE t SET v = 1 WHERE v < 0").await;
        test.sql.settle().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_paused_capture_notices_a_partition_that_comes_and_goes() {
    let mut test = copied().await;
    test.sql
        .run("SELECT @pause_connector('c'); CREATE TABLE t4 PARTITION OF t DEFAULT; INSERT INTO t VALUES (30)")
        .await;
    test.sql
        .wait("state->'table'->'members' ? 't4'::regclass::oid::text FROM @kafka_connector WHERE name = 'c'", "true")
        .await;
    test.sql.run("DROP TABLE t4; SELECT @resume_connector('c')").await;
    test.sql.wait_for_warning("partition was dropped").await;
    assert_eq!(test.sql.resync("c", false).await, "0 0 1 0");
    assert_repaired(&mut test, "copy").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_is_warned_of_deletes_that_were_lost_with_its_topic() {
    let mut test = copied().await;
    test.sql.run("SELECT @pause_connector('s'); DELETE FROM t WHERE id < 4").await;
    test.sql.wait("backlog FROM @connectors WHERE name = 's'", "8").await;
    assert_eq!(
        crate::console::Api::of(&test.gateway).send("DELETE /topic?name=t", &serde_json::Value::Null).status,
        204
    );
    test.sql.run("SELECT @create_topic('t', 1), @resume_connector('s')").await;
    test.sql.wait_for_warning("the topic was deleted").await;
    test.sql.settle().await;
    assert_eq!(
        (test.sql.resync("c", false).await, test.sql.warnings().await.ends_with("resync('s')")),
        ("26 0 0 0".into(), true)
    );
    assert_eq!(test.sql.resync("s", false).await, "0 0 4 0");
    assert_repaired(&mut test, "copy").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_is_warned_of_deleted_rows_that_were_never_published() {
    let mut test = Fixture::start(&SETUP.replace("name => 'c'", "name => 'c', snapshot => false")).await;
    test.sql.run("INSERT INTO copy TABLE t; UPDATE t SET v = 0 WHERE id = 29").await;
    test.sql.settle().await;
    assert_eq!(test.sql.warnings().await, "");
    test.sql.run("DROP TABLE t1").await;
    assert_eq!(test.sql.resync("c", false).await, "19 0 0 0");
    assert!(test.sql.warnings().await.ends_with("resync('s')"));
}

//! How a sink writes its table, and what happens to a record that does not fit.

use rdkafka::{
    Message, Offset, TopicPartitionList,
    consumer::{BaseConsumer, CommitMode, Consumer},
    producer::{BaseProducer, BaseRecord, Producer},
};
use testkit::PATIENCE;

use super::{Fixture, header};

const SETUP: &str =
    "SELECT @create_topic('t', 2); CREATE TABLE t (id int PRIMARY KEY, v varchar(3) CHECK (v <> 'bad'));";

const MIXED: [(&str, &str); 8] = [
    ("", r#"{"id": 1, "v": "a"}"#),
    ("k", r#"{"id": 2, "v": "bad"}"#),
    ("", r#"{"id": 3, "v": "too long"}"#),
    ("", "not JSON"),
    ("", r#"{"id": "x"}"#),
    ("", r#"{"id": 4, "v": "\u0000"}"#),
    ("", ""),
    ("", r#"{"id": 5, "v": "';"}"#),
];

#[tokio::test(flavor = "multi_thread")]
async fn a_record_that_does_not_fit_stops_only_its_partition() {
    let mut test = Fixture::start(SETUP).await;
    test.produce("t", &[MIXED[0], MIXED[1], MIXED[2], MIXED[7]]).await;
    test.sql.run("SELECT @sink('t', 't', name => 's')").await;
    test.sql.wait_for_error("t_v_check").await;
    test.sql.run(r#"SELECT @send_json('t', NULL, '{"id": 9}', partition => 1)"#).await;
    test.sql.wait_for_rows("t", "(1,a) (9,)").await;
    assert_eq!(test.sql.text("sum(lag) FROM @lag WHERE consumer_group = 's'").await, "3");
    assert_eq!(test.sql.text("(backlog, backlog_age > '0') FROM @connectors").await, "(3,t)");

    test.sql.run("ALTER TABLE t DROP CONSTRAINT t_v_check").await;
    test.sql.wait_for_error("too long").await;
    test.sql.run("SELECT @resume_connector('s', skip_failed => true)").await;
    test.sql.wait_for_rows("t", "(1,a) (2,bad) (5,';) (9,)").await;
    test.sql.settle().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn records_that_do_not_fit_go_to_the_dead_letter_topic() {
    let mut test = Fixture::start(SETUP).await;
    test.produce("t", &MIXED).await;
    test.sql.run("SELECT @create_topic('dlq', 1); SELECT @sink('t', 't', 'dlq')").await;
    test.sql.settle().await;
    test.sql.wait_for_rows("t", "(1,a) (5,';)").await;
    let letters = test.records("dlq");
    let offsets = Vec::from_iter(letters.iter().map(|letter| header(letter, "__dlq.errors.offset").unwrap()));
    assert_eq!(offsets, ["1", "2", "3", "4", "5", "6"]);
    assert_eq!((letters[0].key(), letters[0].payload()), (Some(&b"k"[..]), Some(MIXED[1].1.as_bytes())));
    assert!(header(&letters[0], "__dlq.errors.message").unwrap().contains("t_v_check"));
    assert_eq!(test.sql.text("(records, dead_letters) FROM @connectors").await, "(2,6)");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_table_without_a_key_gets_each_committed_record_once_with_its_parts() {
    let mut test = Fixture::start(
        "SELECT @create_topic('t', 1); \
         CREATE TABLE t (o bigint, p int, k text, v jsonb, h jsonb, at timestamptz, n int, row_id serial); \
         SELECT @sink('t', 't', key_column => 'k', value_column => 'v', headers_column => 'h', partition_column => 'p', \
            offset_column => 'o', timestamp_column => 'at', name => 's')",
    )
    .await;
    test.produce("t", &[("a", r#"{"n": 1}"#), ("a", "[2]")]).await;
    let producer: BaseProducer = test.client().set("transactional.id", "p").create().unwrap();
    producer.init_transactions(PATIENCE).unwrap();
    producer.begin_transaction().unwrap();
    producer.send(BaseRecord::to("t").key("aborted").payload("{}")).unwrap();
    producer.flush(PATIENCE).unwrap();
    producer.abort_transaction(PATIENCE).unwrap();
    test.sql.run(r#"SELECT @send_json('t', 'b', '{}', '{"h": "v"}')"#).await;
    test.sql
        .wait_for_rows(
            "(SELECT row_id, p, k, v::text, h->>'h', n FROM t) t",
            r#"(1,0,a,"{""n"": 1}",,1) (2,0,a,[2],,) (3,0,b,{},v,)"#,
        )
        .await;
    assert_eq!(test.sql.text("extract(epoch FROM at) FROM t WHERE o = 1").await, "1700000000.123000");
    test.sql.settle().await;

    let admin: BaseConsumer = test.client().set("group.id", "s").create().unwrap();
    let mut reset = TopicPartitionList::new();
    reset.add_partition_offset("t", 0, Offset::Offset(1)).unwrap();
    admin.commit(&reset, CommitMode::Sync).unwrap();
    test.sql.wait("string_agg(k, '' ORDER BY row_id) FROM t", "aabab").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_follows_its_table_and_reports_records_that_retention_deleted() {
    let mut test = Fixture::start(&[SETUP, "SELECT @sink('t', 't', name => 's'); DROP TABLE t"].concat()).await;
    test.produce("t", &[("", r#"{"id": 1, "w": 2}"#), ("", r#"{"id": 1, "w": 3}"#)]).await;
    test.sql.wait_for_error("does not exist").await;
    test.sql.run("CREATE TABLE t (id int PRIMARY KEY, w int, twice int GENERATED ALWAYS AS (w * 2) STORED)").await;
    test.sql.wait_for_rows("t", "(1,3,6)").await;

    test.sql.run("SELECT @pause_connector('s')").await;
    test.produce("t", &[("", r#"{"id": 2}"#), ("", r#"{"id": 3}"#)]).await;
    test.gateway.client().await.call(2, crate::samples::delete_records("t", 0, 3)).await;
    test.sql.run("SELECT @resume_connector('s')").await;
    test.sql.wait_for_rows("t", "(1,3,6) (3,,)").await;
    assert!(test.sql.text("warning FROM @connectors").await.contains("offsets 2 to 2 of partition 0 were deleted"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_changed_key_keeps_its_unique_values_across_partitions() {
    let mut test = Fixture::start(
        "CREATE TABLE t (id int PRIMARY KEY, email text UNIQUE); CREATE TABLE copy (LIKE t INCLUDING ALL); \
         INSERT INTO t SELECT i, i FROM generate_series(1, 20) i; \
         SELECT @capture('t', 't', partitions => 4); SELECT @sink('t', 'copy')",
    )
    .await;
    for change in ["", "UPDATE t SET id = id + 100", "UPDATE t SET email = 'x' || email; UPDATE t SET id = -id"] {
        test.sql.run(change).await;
        test.sql.settle().await;
        test.sql.assert_equal("t", "copy").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn equal_keys_with_different_texts_stay_in_order() {
    let mut test =
        Fixture::start("SELECT @create_topic('t', 1); CREATE TABLE t (id numeric(4,2) PRIMARY KEY, at timestamp)")
            .await;
    let later = r#"{"id": 3.0, "at": "2026-01-02T03:04:05+02:00"}"#;
    test.produce("t", &[("", r#"{"id": 2.50}"#), ("2.5", ""), ("", r#"{"id": 3}"#), ("", later)]).await;
    test.sql.run("SELECT @sink('t', 't')").await;
    test.sql.settle().await;
    test.sql.wait_for_rows("t", r#"(3.00,"2026-01-02 01:04:05")"#).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_locked_table_and_a_missing_dead_letter_topic_are_reported() {
    let mut test = Fixture::start(&[SETUP, "SELECT @sink('t', 't', 'dlq')"].concat()).await;
    let mut migration = test.session().await;
    migration.run("BEGIN; LOCK t").await;
    test.produce("t", &MIXED[..1]).await;
    test.sql.wait_for_error("lock timeout").await;
    migration.run("COMMIT").await;
    test.sql.settle().await;

    assert_eq!(
        crate::console::Api::of(&test.gateway).send("DELETE /topic?name=dlq", &serde_json::Value::Null).status,
        204
    );
    test.produce("t", &MIXED[1..2]).await;
    test.sql.wait_for_error("dead-letter topic dlq does not exist").await;
}

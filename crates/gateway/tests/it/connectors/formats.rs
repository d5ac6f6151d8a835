//! The record formats that captures write and sinks read.

use rdkafka::Message;
use serde_json::json;

use super::{Fixture, json};

const TYPES: &str = include_str!("types.sql");

#[tokio::test(flavor = "multi_thread")]
async fn every_type_reaches_a_sink_in_every_format() {
    let mut test = Fixture::start(TYPES).await;
    let formats = ["debezium", "debezium-schema", "avro", "json"];
    for format in formats {
        let copy = format!("CREATE TABLE \"{format}\" (LIKE typed INCLUDING ALL)");
        let connect =
            format!("SELECT @capture('typed', '{format}', '{format}'); SELECT @sink('{format}', '\"{format}\"')");
        test.sql.run(&format!("{copy}; {connect}")).await;
    }
    for change in [
        "",
        "SET DateStyle = 'German'; SET TimeZone = 'Asia/Kolkata'; SET bytea_output = 'escape'; SET extra_float_digits = -5; \
         SET IntervalStyle = 'sql_standard'; UPDATE typed SET id = id + 10; RESET ALL",
        "UPDATE typed SET day = '0044-03-15 BC', instant = '12026-01-01 00:00+00', integers = '{4}'; DELETE FROM typed WHERE id = 13",
    ] {
        test.sql.run(change).await;
        test.sql.settle().await;
        for format in formats {
            if change.is_empty() {
                assert_eq!(test.sql.resync(&format!("public.typed-to-{format}"), true).await, "0 0 0 0", "{format}");
            }
            // Debezium converts a time with a zone to UTC.
            let view = |table: &str| {
                format!(
                    "(SELECT to_jsonb(t) || jsonb_build_object('zoned_clock', zoned_clock AT TIME ZONE 'UTC') FROM {table} t)"
                )
            };
            test.sql.assert_equal(&view("typed"), &view(&format!("\"{format}\""))).await;
        }
    }
    test.sql.run("CREATE TABLE log (value jsonb); SELECT @sink('avro', 'log', value_column => 'value')").await;
    test.sql.wait("min(value->'after'->>'bytes') FROM log WHERE value->'after'->'id' = '1'", "AP8Q").await;
    let first = |topic| {
        let records = test.records(topic);
        json(records.iter().find(|record| json(record.key()) == json!({"id": 1})).unwrap().payload())
    };
    let (event, row) = (first("debezium"), first("json"));
    let fields = ["exact", "free", "day", "stamp_ms", "instant", "bytes"];
    let expected = json!(["BNI=", {"scale": 1, "value": "Dw=="}, 20455, 1_767_323_045_678_i64, "2026-01-02T01:04:05.600000Z", "AP8Q"]);
    assert_eq!(json!(fields.map(|name| &event["after"][name])), expected);
    let expected =
        json!([12.34, 1.5, "2026-01-02", "2026-01-02T03:04:05.678", "2026-01-02T01:04:05.6+00:00", "\\x00ff10"]);
    assert_eq!(json!(fields.map(|name| &row[name])), expected);
    assert_eq!(test.gateway.registry().get("/subjects"), json!(["avro-key", "avro-value"]));
}

#[tokio::test(flavor = "multi_thread")]
async fn avro_follows_added_columns_and_reports_an_incompatible_change() {
    let mut test = Fixture::start(
        "CREATE TABLE t (id int PRIMARY KEY, \"first name\" text, secret text); CREATE TABLE copy (LIKE t INCLUDING ALL, n text); \
         SELECT @capture('t', 't', 'avro', ARRAY['id', 'first name']); SELECT @sink('t', 'copy'); \
         INSERT INTO t VALUES (1, 'a', 'hidden')",
    )
    .await;
    test.sql.wait_for_rows("copy", "(1,a,,)").await;
    test.sql
        .run("ALTER TABLE t ADD n int NOT NULL DEFAULT 5; SELECT @capture('t', 't', 'avro'); UPDATE t SET secret = 's'")
        .await;
    test.sql.wait_for_rows("copy", "(1,a,s,5)").await;
    test.sql.run("ALTER TABLE t ALTER n TYPE text; UPDATE t SET n = 'five'").await;
    test.sql.wait_for_error("cannot register the schema of subject t-value").await;
    test.gateway.registry().ok("PUT /config/t-value", &json!({"compatibility": "NONE"}));
    test.sql.wait_for_rows("copy", "(1,a,s,five)").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_reads_each_format_from_rows_and_from_batches() {
    let mut test = Fixture::start("").await;
    let register = |subject: &str, kind: &str, schema: &str, payload: &[u8]| {
        let id = test.gateway.registry().register(subject, &json!({"schemaType": kind, "schema": schema}));
        [&[0][..], &id.to_be_bytes(), payload].concat()
    };
    let avro = r#"{"type": "record", "name": "R", "fields": [{"name": "id", "type": "int"},
        {"name": "userName", "type": ["null", "string"]}, {"name": "day", "type": {"type": "int", "logicalType": "date"}}]}"#;
    let protobuf = r#"syntax = "proto3"; message R { int64 id = 1; string user_name = 2; int32 n = 3; }"#;
    let wrapped = r#"{"schema": {"type": "struct", "fields": [{"field": "day", "type": "int32",
        "name": "org.apache.kafka.connect.data.Date"}]}, "payload": {"id": 5, "day": 2}}"#;
    let records = [
        ("", br#"{"id": 1, "user_name": "json", "day": "2026-01-02", "unknown": [1]}"#.to_vec()),
        ("", register("a", "AVRO", avro, b"\x04\x02\x08avro\x02")),
        ("", register("p", "PROTOBUF", protobuf, b"\x00\x08\x03\x12\x05proto")),
        ("", register("j", "JSON", r#"{"type": "object"}"#, br#"{"id": 4, "n": null}"#)),
        ("", wrapped.into()),
        (
            "",
            br#"{"op": "c", "before": null, "after": {"id": 6, "user_name": "toast", "day": 3}, "source": {}}"#
                .to_vec(),
        ),
        ("", br#"{"op": "u", "after": {"id": 6, "user_name": "__debezium_unavailable_value", "day": 4}}"#.to_vec()),
        ("7", br#"{"user_name": "keyed"}"#.to_vec()),
        ("", br#"{"id": 8}"#.to_vec()),
        ("8", Vec::new()),
    ];
    for storage in ["rows", "batches"] {
        let setup = format!(
            "SELECT @create_topic('{storage}', 1, '{{\"pgqueue.storage.format\": \"{storage}\"}}'); \
             CREATE TABLE of_{storage} (id int PRIMARY KEY, user_name text, day date, n int DEFAULT 9)"
        );
        test.sql.run(&setup).await;
        test.produce(storage, &records).await;
        test.sql.run(&format!("SELECT @sink('{storage}', 'of_{storage}')")).await;
        let expected = "(1,json,2026-01-02,9) (2,avro,1970-01-02,9) (3,proto,,0) (4,,,) (5,,1970-01-03,9) \
            (6,toast,1970-01-05,9) (7,keyed,,9)";
        test.sql.wait_for_rows(&format!("of_{storage}"), expected).await;
    }
}

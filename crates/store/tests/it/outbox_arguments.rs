//! Values, headers and size limits of the `send` functions.

use serde_json::{Value, json};
use sqlx::PgConnection;
use testkit::TestDatabase;

use crate::{outbox::empty, records::Log, run, texts};

/// Sends a one-byte key and a one-byte value. The error is the SQLSTATE.
async fn send_headers(sql: &mut PgConnection, headers: &Value) -> Result<(), String> {
    let sent = sqlx::query("SELECT queue.metadata_queue_send('log', 'k', 'v', $1)").bind(headers).execute(sql).await;
    sent.map(drop).map_err(|error| error.as_database_error().unwrap().code().unwrap().into_owned())
}

#[tokio::test(flavor = "multi_thread")]
async fn the_send_grant_lets_a_role_send_json_and_text_as_utf8() {
    let database = TestDatabase::with_encoding("LATIN1").await;
    let log = Log::create(&database, 1).await;
    let mut sql = database.connection().await;
    let role = format!("application_{}", uuid::Uuid::new_v4().simple());
    let document = r#"{"path": "C:\\new", "quote": "\"é\""}"#;
    let calls = [
        format!("json('log', 'k', '{document}')"),
        "json('log', 'k', 'null')".to_owned(),
        "json('log', 'k', NULL)".to_owned(),
        r"text(topic => 'log', key => 'k', value => '\x41 é', headers => '{}', partition => 0)".to_owned(),
        "text('log', 'k', '')".to_owned(),
        "text('log', 'k', NULL)".to_owned(),
    ]
    .map(|call| format!("SELECT queue.metadata_queue_send_{call}"));
    run(&mut sql, &format!("CREATE ROLE {role}; GRANT USAGE ON SCHEMA queue TO {role}; SET ROLE {role}")).await;
    for call in &calls {
        let error = sqlx::raw_sql(sqlx::AssertSqlSafe(call.as_str())).execute(&mut sql).await.unwrap_err();
        assert!(error.to_string().contains("permission denied for function"), "{error}");
    }
    run(&mut sql, &format!("RESET ROLE; GRANT EXECUTE ON FUNCTION queue.metadata_queue_send TO {role}")).await;
    run(&mut sql, &format!("SET ROLE {role}; {}", calls.join(";"))).await;
    run(&mut sql, &format!("RESET ROLE; DROP OWNED BY {role}; DROP ROLE {role}")).await;
    empty(&log).await;
    let values =
        "SELECT coalesce(convert_from(value, 'UTF8'), 'tombstone') FROM queue.metadata_queue_records('log', 0)";
    assert_eq!(texts(&mut sql, values).await, [document, "null", "tombstone", r"\x41 é", "", "tombstone"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn header_arrays_are_validated_and_normalized() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut sql = database.connection().await;
    let values = ["store", "YQ", "YR==", "Y Q=", "====", "YQ==YQ==", "-_-_", "éé"].map(|v| json!({"key": "a", "v": v}));
    let shapes = json!([1, null, "key", ["key"], {}, {"v": "YQ=="}, {"key": 1}, {"key": null}, {"key": "a", "v": 1234},
        {"key": "a", "v": true}, {"key": "a", "value": "b"}, {"key": "a", "kb": "?"}]);
    for header in values.iter().chain(shapes.as_array().unwrap()) {
        let headers = json!([{"key": "valid"}, header]);
        assert_eq!(send_headers(&mut sql, &headers).await, Err("22023".to_owned()), "{header}");
    }
    let mut headers = json!([{"key": "z", "v": "YWJj\nYQ=="}, {"key": "z", "v": null}, {"key": "", "v": ""},
        {"key": "a", "kb": "/w==", "v": "+/8="}]);
    send_headers(&mut sql, &headers).await.unwrap();
    empty(&log).await;
    headers[0]["v"] = json!("YWJjYQ==");
    headers[1] = json!({"key": "z"});
    let stored = sqlx::query_scalar::<_, Value>("SELECT headers FROM queue.metadata_queue_message");
    assert_eq!(stored.fetch_all(&mut sql).await.unwrap(), [headers]);
}

#[tokio::test(flavor = "multi_thread")]
async fn headers_count_towards_max_message_bytes() {
    let database = TestDatabase::new().await;
    let _log = Log::create(&database, 1).await;
    let mut sql = database.connection().await;
    run(&mut sql, r#"UPDATE queue.metadata_queue_topic SET kafka_config = '{"max.message.bytes": "1000"}'"#).await;
    for headers in [json!({"a": "x".repeat(995)}), json!([{"key": "abc", "v": "YWJj".repeat(331)}])] {
        send_headers(&mut sql, &headers).await.unwrap();
    }
    for headers in [
        json!({"a": "x".repeat(996)}),
        json!({"é".repeat(500): null}),
        json!([{"key": "abcd", "v": "YWJj".repeat(331)}]),
        json!([{"key": "x".repeat(1000)}]),
        json!([{"key": "a", "kb": "YWJj".repeat(400)}]),
        json!([{"key": "a", "v": "", "other": "x".repeat(1000)}]),
        json!(vec![json!({"key": ""}); 500]),
    ] {
        assert_eq!(send_headers(&mut sql, &headers).await, Err("54000".to_owned()), "{headers}");
    }
}

//! `configure_group` and `configure_topic` accept and store the same settings as IncrementalAlterConfigs.

use std::collections::BTreeSet;

use kafka_protocol::messages::IncrementalAlterConfigsRequest;
use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, PgConnection};
use testkit::{Client, TestDatabase, TestGateway, wait_for_lock_waiters, wait_until};

use crate::{
    alter_configs::{DELETE, SET, alter, resource, set, told},
    configs::{BROKER, GROUP, TOPIC, describe, request},
    roles::run,
    share_groups::join,
    sql_create_topic::{VALUES, row},
};

const GROUP_VALUES: &str = "
    2|11|20|21|25|26|99|100|999|1000|4000|4001|4999|5000|14999|15000|15001|44999|45000|60000|60001|999999999|1000000000
    key|KEY|none|sticky|read_committed|read_uncommitted|dlq.a|dlq.a b|dead-a|__dlq|.|a, b|a,\tb|a,*|a*|,|earliest|latest|Latest
    by_duration:|by_duration:P|by_duration:PT|by_duration:P1DT|by_duration:p1dt+2h3m4,5s|by_duration:PT1.S|by_duration:PT.5S
    by_duration:P1H|by_duration:PT1M1H|by_duration:PT-1S|by_duration:PT1.0123456789S|BY_DURATION:P1D|by_duration:PT0S
    by_duration:PT18446744073709551615S|by_duration:PT1M18446744073709551615S
";

/// The JSON of the result, or the SQLSTATE and message of the error.
async fn call(sql: &mut PgConnection, call: &str) -> Result<Value, String> {
    let query = sqlx::query_scalar(AssertSqlSafe(format!("SELECT to_jsonb(queue.metadata_queue_{call})")));
    query.fetch_one(sql).await.map_err(|error| {
        let error = error.as_database_error().unwrap();
        format!("{} {}", error.code().unwrap(), error.message())
    })
}

async fn assert_fails(sql: &mut PgConnection, text: &str, expected: &str) {
    let error = call(sql, text).await.expect_err(text);
    assert!(error.starts_with(expected), "{text}: {error}");
}

async fn group_row(sql: &mut PgConnection, name: &str) -> Option<Value> {
    let query =
        "SELECT configs FROM queue.metadata_queue_kafka_config WHERE (resource_type, resource_name) = ('group', $1)";
    sqlx::query_scalar(query).bind(name).fetch_optional(sql).await.unwrap()
}

/// Makes the same change to the resources `kafka` and `sql`, and returns the result of the SQL function.
async fn change_both(client: &mut Client, sql: &mut PgConnection, kind: i8, configs: &Value) -> Option<Value> {
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let values = configs.as_object().unwrap().iter();
    let values =
        Vec::from_iter(values.map(|(name, value)| (if value.is_null() { DELETE } else { SET }, name, text(value))));
    let changes =
        Vec::from_iter(values.iter().map(|(operation, name, value)| (*operation, name.as_str(), Some(value.as_str()))));
    let is_valid = alter(client, kind, "kafka", &changes).await == 0;
    let function = if kind == TOPIC { "configure_topic" } else { "configure_group" };
    let result = call(sql, &format!("{function}('sql', '{configs}')")).await;
    assert_eq!(result.as_ref().err().map(|error| &error[..5]), (!is_valid).then_some("22023"), "{configs}: {result:?}");
    match kind {
        TOPIC => assert_eq!(row(sql, "sql").await, row(sql, "kafka").await, "{configs}"),
        _ => assert_eq!(group_row(sql, "sql").await, group_row(sql, "kafka").await, "{configs}"),
    }
    result.ok()
}

async fn compare_group_values(gateway: &TestGateway) {
    let (mut client, mut sql) = (gateway.client().await, gateway.database().connection().await);
    let described = describe(&mut client, 4, request(GROUP, "g", None)).await;
    let names: BTreeSet<String> = described.configs.iter().map(|config| config.name.to_string()).collect();
    let is_valid = "CREATE FUNCTION pg_temp.is_valid(name text, value text) RETURNS boolean LANGUAGE plpgsql AS $$
        BEGIN PERFORM queue.metadata_queue_configure_group('g', jsonb_build_object(name, value)); RAISE no_data_found;
        EXCEPTION WHEN invalid_parameter_value THEN RETURN false; WHEN no_data_found THEN RETURN true; END $$";
    run(&mut sql, is_valid).await;
    let lines = VALUES.lines().take(4).chain(GROUP_VALUES.lines());
    let values: Vec<&str> = lines.flat_map(|line| line.trim().split('|')).collect();
    for name in names.iter().map(String::as_str).chain(["unknown"]) {
        let groups =
            values.iter().enumerate().map(|(n, value)| resource(GROUP, &format!("g{n}"), &[(SET, name, Some(value))]));
        let request = IncrementalAlterConfigsRequest::default().with_resources(groups.collect());
        let by_kafka = client.call(1, request.with_validate_only(true)).await.responses;
        let by_kafka = values.iter().zip(by_kafka).filter(|(_, result)| result.error_code == 0);
        let by_kafka: Vec<&str> = by_kafka.map(|(value, _)| *value).collect();
        let by_sql =
            sqlx::query_scalar::<_, String>("SELECT v FROM unnest($2::text[]) v WHERE pg_temp.is_valid($1, v)");
        assert_eq!(by_sql.bind(name).bind(&values).fetch_all(&mut sql).await.unwrap(), by_kafka, "{name}");
        assert_eq!(by_kafka.is_empty(), name == "unknown", "{name}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn groups_accept_the_same_values_under_the_same_options() {
    let gateway = TestGateway::start().await;
    compare_group_values(&gateway).await;
    let gateway = TestGateway::start_on(gateway.stop().await.0, |config| {
        let share = &mut config.server.share_groups;
        (share.group_share_min_delivery_count_limit, share.group_share_max_delivery_count_limit) = (3, 25);
        (share.group_share_min_session_timeout_ms, share.group_share_session_timeout_ms) = (1_000, 15_000);
        share.errors_deadletterqueue_topic_name_prefix = String::new();
        config.server.consumer_groups.group_consumer_max_heartbeat_interval_ms = 60_000;
    })
    .await;
    compare_group_values(&gateway).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn groups_store_the_same_row() {
    let gateway = TestGateway::start().await;
    let (mut client, mut sql) = (gateway.client().await, gateway.database().connection().await);
    let first = json!({"pgqueue.order": " key ", "pgqueue.max.in.flight": 5, "share.renew.acknowledge.enable": false});
    let stored =
        json!({"pgqueue.order": "key", "pgqueue.max.in.flight": "5", "share.renew.acknowledge.enable": "false"});
    let reset = json!({"pgqueue.order": null, "share.renew.acknowledge.enable": null, "unknown": null});
    for (configs, expected) in [
        (json!({}), Some(json!({}))),
        (first, Some(stored.clone())),
        (json!({"pgqueue.order": "none", "share.delivery.count.limit": 11}), None),
        (json!({"pgqueue.paused.topics": " , "}), Some(stored)),
        (reset, Some(json!({"pgqueue.max.in.flight": "5"}))),
        (json!({"pgqueue.max.in.flight": null}), Some(json!({}))),
    ] {
        assert_eq!(change_both(&mut client, &mut sql, GROUP, &configs).await, expected, "{configs}");
    }
    // These values were valid under other options.
    let stale = r#"INSERT INTO queue.metadata_queue_kafka_config SELECT 'group', unnest('{kafka,sql}'::text[]),
        '{"share.delivery.count.limit": 20, "errors.deadletterqueue.topic.name": "old", "other": 1, "list": []}'"#;
    run(&mut sql, stale).await;
    assert_eq!(change_both(&mut client, &mut sql, GROUP, &json!({"pgqueue.order": "key"})).await, None);
    let kept = json!({"errors.deadletterqueue.topic.name": "old", "other": "1"});
    assert_eq!(
        change_both(&mut client, &mut sql, GROUP, &json!({"share.delivery.count.limit": null})).await,
        Some(kept)
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn topics_store_the_same_row() {
    let gateway = TestGateway::start().await;
    let (mut client, mut sql) = (gateway.client().await, gateway.database().connection().await);
    run(&mut sql, "SELECT queue.metadata_queue_create_topic(unnest('{kafka,sql}'::text[]))").await;
    let limits =
        json!({"pgqueue.max_rows_per_topic": "5", "pgqueue.aggressive_retention": "true", "retention.ms": "90500"});
    assert_eq!(change_both(&mut client, &mut sql, TOPIC, &limits).await, Some(limits));
    let by_hand = r#"UPDATE queue.metadata_queue_topic SET retention_max_age_seconds = 60, max_total_payload_bytes = 7,
        kafka_config = kafka_config || '{"other": 1, "list": [], "min.compaction.lag.ms": "soon"}'"#;
    for default in ["604800000", "30000"] {
        set(&mut client, BROKER, "", "log.retention.ms", default).await;
        run(&mut sql, by_hand).await;
        for (configs, is_valid) in [
            (json!({"pgqueue.storage.format": "batches", "max.compaction.lag.ms": 4}), true),
            (json!({"min.compaction.lag.ms": 5}), false),
            (json!({"cleanup.policy": "compact", "pgqueue.storage.format": "batches"}), false),
            (json!({"cleanup.policy": "compact", "pgqueue.max_rows_per_topic": 0}), true),
            (json!({"pgqueue.storage.format": "batches"}), false),
            (json!({"retention.ms": -1, "pgqueue.aggressive_retention": "False"}), true),
            (json!({"retention.ms": "000000000000000000002000", "pgqueue.max_total_payload_bytes": null}), true),
            (json!({"retention.ms": null, "other": null}), true),
            (json!({"cleanup.policy": null, "preallocate": true}), true),
            (json!({"retention.ms": 0, "unknown": 1}), false),
            (json!({"retention.ms": 1.5}), false),
            (json!({"retention.ms": i64::MAX}), true),
            (json!({"retention.ms": null}), true),
        ] {
            assert_eq!(change_both(&mut client, &mut sql, TOPIC, &configs).await.is_some(), is_valid, "{configs}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_running_gateway_applies_the_change() {
    let gateway = TestGateway::start().await;
    let (mut client, mut sql) = (gateway.client().await, gateway.database().connection().await);
    call(&mut sql, "create_topic('t')").await.unwrap();
    assert_eq!(told(&mut client, TOPIC, "t", "max.message.bytes").await.1, 5);
    assert_ne!(client.call(1, join("g", "m", "t")).await.heartbeat_interval_ms, 7_000);
    call(&mut sql, r#"configure_topic('t', '{"max.message.bytes": 50}')"#).await.unwrap();
    let configs = r#"{"share.heartbeat.interval.ms": 7000, "share.assignment.interval.ms": 0}"#;
    call(&mut sql, &format!("configure_group('g', '{configs}')")).await.unwrap();
    wait_until("the size limit", async || told(&mut client, TOPIC, "t", "max.message.bytes").await.0 == "50").await;
    wait_until("the interval", async || client.call(1, join("g", "m", "t")).await.heartbeat_interval_ms == 7_000).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_changes_keep_each_others_keys() {
    let gateway = TestGateway::start().await;
    let (mut client, database) = (gateway.client().await, gateway.database());
    let (mut first, mut second) = (database.connection().await, database.connection().await);
    let mut watcher = database.connection().await;
    call(&mut first, "create_topic('t')").await.unwrap();
    for (kind, function, [a, b, c]) in [
        (
            GROUP,
            "configure_group",
            ["pgqueue.max.in.flight", "pgqueue.retry.backoff.ms", "pgqueue.retry.backoff.max.ms"],
        ),
        (TOPIC, "configure_topic", ["retention.ms", "pgqueue.max_rows_per_topic", "segment.ms"]),
    ] {
        let change = |name: &str| format!("{function}('t', '{}')", json!({name: 9}));
        run(&mut first, "BEGIN").await;
        call(&mut first, &change(a)).await.unwrap();
        let commit = async {
            wait_for_lock_waiters(&mut watcher, 2).await;
            run(&mut first, "COMMIT").await;
        };
        tokio::join!(
            async { call(&mut second, &change(b)).await.unwrap() },
            set(&mut client, kind, "t", c, "9"),
            commit
        );
        assert_eq!(call(&mut first, &format!("{function}('t', '{{}}')")).await, Ok(json!({a: "9", b: "9", c: "9"})));

        run(&mut first, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT").await;
        set(&mut client, kind, "t", c, "8").await;
        assert_fails(&mut first, &change(a), "40001").await;
        run(&mut first, "ROLLBACK").await;
    }
}

#[tokio::test]
async fn pause_and_resume_report_whether_they_changed_the_list() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    run(&mut sql, "SELECT queue.metadata_queue_create_topic(unnest('{a,b}'::text[]))").await;
    for (text, changed, paused) in [
        ("resume('g')", false, None),
        ("pause('g', 'a')", true, Some("a")),
        ("pause('g', 'a')", false, Some("a")),
        ("resume('g', 'b')", false, Some("a")),
        ("pause('g', 'b')", true, Some("a,b")),
        ("resume('g', 'a')", true, Some("b")),
        ("resume('g', 'b')", true, None),
        ("pause('g', 'a')", true, Some("a")),
        ("pause('g')", true, Some("*")),
        ("pause('g')", false, Some("*")),
        ("pause('g', 'b')", false, Some("*")),
        ("resume('g')", true, None),
    ] {
        assert_eq!(call(&mut sql, text).await, Ok(json!(changed)), "{text}");
        assert_eq!(group_row(&mut sql, "g").await, paused.map(|list| json!({"pgqueue.paused.topics": list})), "{text}");
    }
    let stale = r#"INSERT INTO queue.metadata_queue_kafka_config
        VALUES ('group', 'g', '{"share.delivery.count.limit": "20", "pgqueue.paused.topics": "deleted"}')"#;
    run(&mut sql, stale).await;
    assert_eq!(call(&mut sql, "resume('g', 'deleted')").await, Ok(json!(true)));
    assert_eq!(call(&mut sql, "pause('g')").await, Ok(json!(true)));
    for (text, expected) in [
        ("resume('g', 'a')", r#"22023 topic "a" cannot be resumed separately"#),
        ("resume('g', '*')", r#"42704 topic "*" does not exist"#),
        ("pause('h', 'missing')", r#"42704 topic "missing" does not exist"#),
        ("pause(NULL)", "22023 consumer_group"),
        ("configure_group('', '{}')", "22023 consumer_group"),
        ("configure_group('h', NULL)", "22023 configs"),
        ("configure_topic('a', '[]')", "22023 configs"),
        ("configure_topic(NULL, '{}')", "42704 topic"),
    ] {
        assert_fails(&mut sql, text, expected).await;
    }
    assert_eq!(group_row(&mut sql, "h").await, None);
}

#[tokio::test]
async fn a_restricted_role_changes_only_its_own_topics_and_groups() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let role = format!("role_{}", uuid::Uuid::new_v4().simple());
    let setup = format!(
        "SELECT queue.metadata_queue_create_topic(unnest('{{own,other}}'::text[]));
         SELECT queue.metadata_queue_receive('shared', 'other');
         CREATE ROLE {role}; GRANT USAGE ON SCHEMA queue TO {role};
         GRANT EXECUTE ON FUNCTION queue.metadata_queue_configure_group, queue.metadata_queue_configure_topic,
             queue.metadata_queue_pause, queue.metadata_queue_resume TO {role};
         SELECT queue.metadata_queue_restrict_role('{role}', '{{own}}', '{{g,shared}}'); SET ROLE {role}"
    );
    run(&mut sql, &setup).await;
    for text in ["configure_group('g', '{}')", "configure_topic('own', '{}')", "pause('g')", "resume('shared', 'own')"]
    {
        call(&mut sql, text).await.unwrap();
    }
    for text in [
        "configure_group('h', '{}')",
        "configure_group('shared', '{}')",
        r#"configure_group('g', '{"errors.deadletterqueue.topic.name": "dlq.other"}')"#,
        "configure_topic('other', '{}')",
        "pause('g', 'other')",
        "pause('shared')",
        "resume('h', 'own')",
        "kafka_set_paused('h', NULL, true)",
    ] {
        assert_fails(&mut sql, text, "42501").await;
    }
    run(&mut sql, &format!("RESET ROLE; DROP OWNED BY {role}; DROP ROLE {role}")).await;
}

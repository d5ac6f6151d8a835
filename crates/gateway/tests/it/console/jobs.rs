//! Listing and changing jobs, and pausing and configuring queues.

use gateway::config::Authorizer;
use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, PgConnection};
use testkit::{TestGateway, wait_for_sql};

use super::{Api, enable};
use crate::{roles::run, sasl};

const QUEUE: &str = "group=workers&topic=jobs";
const TOMORROW: &str = "run_at => now() + '1 day'";

async fn enqueue(sql: &mut PgConnection, arguments: &str) -> String {
    let query = format!("SELECT queue.metadata_queue_enqueue({arguments})::text");
    sqlx::query_scalar(AssertSqlSafe(query)).fetch_one(sql).await.unwrap()
}

async fn wait_for_outbox(sql: &mut PgConnection) {
    wait_for_sql(sql, "NOT EXISTS (SELECT FROM queue.metadata_queue_kafka_outbox)").await;
}

/// The given fields of each job in a state.
fn jobs(api: &Api, state: &str, fields: &[&str]) -> Value {
    let list = api.get(&format!("/queue/jobs?{QUEUE}&state={state}"));
    let pick = |job: &Value| Value::from_iter(fields.iter().map(|field| job[field].clone()));
    list["items"].as_array().unwrap().iter().map(pick).collect()
}

/// Also runs on a gateway whose role has only the documented grants.
pub(crate) async fn list_and_change_jobs(gateway: &TestGateway) {
    let (api, mut sql) = (Api::of(gateway), gateway.database().connection().await);
    api.create_topic("jobs", 1);
    api.create_topic("other-jobs", 1);
    api.ok("PATCH /group/configs?name=workers", &json!({"pgqueue.order": "key"}));
    let running = enqueue(&mut sql, "'jobs', '1', 'a'").await;
    let blocked = enqueue(&mut sql, "'jobs', '2', 'a'").await;
    let failed = enqueue(&mut sql, "'jobs', '3', 'b'").await;
    let later = enqueue(&mut sql, &format!("'jobs', to_jsonb(repeat('é', 9999)), {TOMORROW}")).await;
    let foreign = enqueue(&mut sql, &format!("'other-jobs', '5', {TOMORROW}")).await;
    wait_for_outbox(&mut sql).await;
    let work = "SELECT queue.metadata_queue_nack(receipt, '1 hour', 'timeout') \
        FROM queue.metadata_queue_receive('workers', 'jobs', 9, '1 hour') WHERE key = 'b'";
    run(&mut sql, work).await;

    let fields = ["id", "state", "offset", "key", "value", "attempts", "last_error"];
    assert_eq!(jobs(&api, "running", &fields), json!([[running, "running", "0", "a", "1", 1, null]]));
    assert_eq!(jobs(&api, "ready", &fields), json!([[blocked, "blocked", "1", "a", "2", 0, null]]));
    let preview = format!("\"{}…", "é".repeat(99));
    let delayed =
        json!([[failed, "delayed", "2", "b", "3", 1, "timeout"], [later, "delayed", null, null, preview, 0, null]]);
    assert_eq!(jobs(&api, "delayed", &fields), delayed);
    assert_eq!(jobs(&api, "delayed&limit=1", &["id"]), json!([[failed]]));

    let job = |id: &str| json!({"topic": "jobs", "id": id});
    for line in ["POST /jobs/cancel", "POST /jobs/reschedule"] {
        for id in [&running, &failed, &foreign] {
            assert_eq!(api.outcome(line, &job(id)), "404 RESOURCE_NOT_FOUND", "{line} {id}");
        }
    }
    api.ok("POST /jobs/cancel", &json!({"topic": "other-jobs", "id": foreign}));
    let at = |run_at: i64| json!({"topic": "jobs", "id": blocked, "run_at": run_at});
    for invalid in [i64::MIN, 99_000_000_000_000, i64::MAX] {
        assert_eq!(api.send("POST /jobs/reschedule", &at(invalid)).status, 400, "{invalid}");
    }
    api.ok("POST /jobs/reschedule", &at(4_000_000_000_123));
    api.ok("POST /jobs/reschedule", &job(&later));
    wait_for_outbox(&mut sql).await;
    assert_eq!(jobs(&api, "delayed", &["id", "run_at"])[1], json!([blocked, 4_000_000_000_123_i64]));
    assert_eq!(jobs(&api, "ready", &["id"]), json!([[later]]));
    api.ok("POST /jobs/cancel", &job(&later));
    assert_eq!(jobs(&api, "ready", &["id"]), json!([]));

    api.ok(&format!("PUT /queue/paused?{QUEUE}"), &json!({"paused": true}));
    assert_eq!(api.get("/queues?search=jobs")["items"][0]["paused"], "topic");
    run(
        &mut sql,
        "SELECT queue.metadata_queue_schedule(t, '0 3 * * *', t, '{}') FROM unnest('{jobs,other-jobs}'::text[]) t",
    )
    .await;
    let schedules = api.get("/schedules?topic=jobs");
    assert_eq!(json!([schedules["total"], schedules["items"][0]["name"]]), json!([1, "jobs"]));
}

#[tokio::test(flavor = "multi_thread")]
async fn jobs_are_listed_and_changed_only_in_their_topic() {
    let gateway = TestGateway::start_with(enable).await;
    list_and_change_jobs(&gateway).await;
    let (api, mut sql) = (Api::of(&gateway), gateway.database().connection().await);
    assert_eq!(api.outcome(&format!("GET /queue/jobs?{QUEUE}&state=dead"), &Value::Null), "400 INVALID_REQUEST");
    assert_eq!(api.outcome("GET /queue/jobs?group=missing&topic=jobs", &Value::Null), "404 RESOURCE_NOT_FOUND");

    // The gateway cannot append to a locked partition.
    let mut holder = gateway.database().connection().await;
    let lock = "BEGIN; SELECT pg_advisory_xact_lock(queue.metadata_queue_kafka_lock_key(id, 0)) \
        FROM queue.metadata_queue_topic WHERE topic_name = 'jobs'";
    run(&mut holder, lock).await;
    let due = enqueue(&mut sql, "'jobs', '6'").await;
    assert_eq!(jobs(&api, "outbox", &["id", "value"]), json!([[due, "6"]]));
    let queue = api.get(&format!("/queue?{QUEUE}"));
    assert_eq!(json!([queue["outbox"], queue["expired"]]), json!(["1", "0"]));
}

#[tokio::test(flavor = "multi_thread")]
async fn each_change_needs_its_own_permission() {
    let gateway = sasl::start(&["admin", "bob"], |config| {
        enable(config);
        config.server.authorizer.authorizer = Authorizer::Standard;
        config.server.authorizer.super_users = vec!["User:admin".to_owned()];
    })
    .await;
    let [admin, bob] = ["admin", "bob"].map(|name| Api::of(&gateway).as_user(name, name));
    let mut sql = gateway.database().connection().await;
    admin.create_topic("jobs", 1);
    run(&mut sql, "SELECT queue.metadata_queue_receive('workers', 'jobs')").await;
    let allow = |operation: &str, resource_type: &str| {
        let name = if resource_type == "GROUP" { "workers" } else { "jobs" };
        let acl = json!({"principal": "User:bob", "host": "*", "permission": "ALLOW", "operation": operation,
            "resource_type": resource_type, "pattern_type": "LITERAL", "resource_name": name});
        admin.ok("POST /acls", &acl);
    };
    allow("DESCRIBE", "GROUP");
    allow("DESCRIBE", "TOPIC");
    let queue = || bob.get(&format!("/queue?{QUEUE}"));
    assert_eq!(queue()["permissions"], json!([]));
    let pause = format!("PUT /queue/paused?{QUEUE}");
    let first = json!({"topic": "jobs", "id": enqueue(&mut sql, &format!("'jobs', '1', {TOMORROW}")).await});
    let second = json!({"topic": "jobs", "id": enqueue(&mut sql, &format!("'jobs', '2', {TOMORROW}")).await});
    for (line, body, operation, resource_type) in [
        (format!("GET /queue/jobs?{QUEUE}").as_str(), Value::Null, "READ", "TOPIC"),
        ("GET /group/configs?name=workers", Value::Null, "DESCRIBE_CONFIGS", "GROUP"),
        (pause.as_str(), json!({"paused": true, "all_topics": true}), "ALTER_CONFIGS", "GROUP"),
        ("POST /jobs/cancel", first, "DELETE", "TOPIC"),
        ("POST /jobs/reschedule", second, "WRITE", "TOPIC"),
    ] {
        assert_eq!(bob.send(line, &body).status, 403, "{line}");
        allow(operation, resource_type);
        bob.ok(line, &body);
    }
    assert_eq!(queue()["permissions"], json!(["describe_configs", "alter_configs", "cancel", "reschedule"]));
    assert_eq!(queue()["paused"], "group");
    assert_eq!(bob.send(&pause, &json!({"paused": false})).status, 400);
    bob.ok(&pause, &json!({"paused": false, "all_topics": true}));
    assert_eq!(queue()["paused"], Value::Null);
}

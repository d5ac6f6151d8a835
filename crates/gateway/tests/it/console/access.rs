//! Who can reach the console, and with which permissions.

use gateway::config::{Authorizer, ConsoleMode, PasswordsOf};
use serde_json::{Value, json};
use testkit::TestGateway;

use super::{Api, enable, record};
use crate::{acting_roles::two_roles, roles::run, sasl};

const READS_BY_POST: [&str; 3] = ["POST /records/query", "POST /records/sql", "POST /group/offsets/preview"];

/// Every operation of the OpenAPI description except those on the session.
fn operations(api: &Api) -> Vec<String> {
    let description = api.get("/openapi.json");
    let paths = description["paths"].as_object().unwrap().iter().filter(|(path, _)| *path != "/session");
    let lines = paths.flat_map(|(path, item)| {
        let methods = item.as_object().unwrap().keys().filter(|key| *key != "parameters");
        methods.map(move |method| format!("{} {path}", method.to_uppercase()))
    });
    let lines = Vec::from_iter(lines);
    assert!(lines.len() > 30, "{lines:?}");
    lines
}

#[tokio::test(flavor = "multi_thread")]
async fn the_console_is_off_by_default() {
    let gateway = TestGateway::start().await;
    for path in ["/", "/console/", "/console/topics", "/console/api/v1/topics", "/console/assets/console.js"] {
        assert_eq!(Api::of(&gateway).request("GET", path, &Value::Null).status, 404, "{path}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn read_only_mode_rejects_every_change_and_no_read() {
    let gateway = TestGateway::start_with(|config| config.server.console.console = Some(ConsoleMode::ReadOnly)).await;
    let api = Api::of(&gateway);
    for line in operations(&api) {
        let outcome = api.outcome(&line, &json!({}));
        if line.starts_with("GET") || READS_BY_POST.contains(&line.as_str()) {
            assert!(
                ["200 OK", "400 INVALID_REQUEST", "409 SECURITY_DISABLED"].contains(&outcome.as_str()),
                "{line}: {outcome}"
            );
        } else {
            assert_eq!(outcome, "403 READ_ONLY", "{line}");
        }
    }
    assert_eq!(api.outcome("PUT /topics", &Value::Null), "405 INVALID_REQUEST");
    assert_eq!(api.outcome("GET /nothing", &Value::Null), "404 NOT_FOUND");
}

#[tokio::test(flavor = "multi_thread")]
async fn authentication_or_acls_on_the_kafka_port_require_a_login() {
    let with_acls = TestGateway::start_with(|config| {
        enable(config);
        config.server.authorizer.authorizer = Authorizer::Standard;
        config.server.authorizer.allow_everyone_if_no_acl_found = true;
    });
    for gateway in [sasl::start(&["alice"], enable).await, with_acls.await] {
        let api = Api::of(&gateway);
        for line in operations(&api) {
            assert_eq!(api.outcome(&line, &json!({})), "401 UNAUTHENTICATED", "{line}");
        }
        for client in [api.as_user("alice", "wrong"), api.with("Authorization", "Bearer e30.e30.")] {
            assert_eq!(client.outcome("GET /topics", &Value::Null), "401 UNAUTHENTICATED");
        }
        assert_eq!(api.get("/session")["permissions"], json!([]));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn other_websites_are_rejected() {
    let gateway = TestGateway::start_with(|config| {
        enable(config);
        config.server.console.console_allowed_hosts = vec!["console.example".to_owned()];
    })
    .await;
    let (api, own) = (Api::of(&gateway), gateway.http_address());
    let create = |api: Api| api.outcome("POST /topics", &json!({"name": format!("t{}", rand::random::<u32>())}));
    for host in ["localhost:1", "app.localhost", "[::1]:9644", "CONSOLE.example"] {
        assert_eq!(create(api.with("Host", host)), "204 OK", "{host}");
    }
    for host in ["rebound.example:9644", "localhost.rebound.example", "127.0.0.1.rebound.example"] {
        let rebound = api.with("Host", host).with("Sec-Fetch-Site", "same-origin");
        assert_eq!(rebound.outcome("GET /topics", &Value::Null), "403 HOST_NOT_ALLOWED", "{host}");
    }
    for (name, value, expected) in [
        ("Origin", format!("http://{own}").as_str(), "204 OK"),
        ("Origin", "https://console.example", "204 OK"),
        ("Origin", "http://127.0.0.1:1", "403 CROSS_SITE_REQUEST"),
        ("Origin", "null", "403 CROSS_SITE_REQUEST"),
        ("Sec-Fetch-Site", "same-site", "403 CROSS_SITE_REQUEST"),
        ("Sec-Fetch-Site", "cross-site", "403 CROSS_SITE_REQUEST"),
        ("Content-Type", "text/plain; application/json", "415 INVALID_REQUEST"),
    ] {
        assert_eq!(create(api.with(name, value)), expected, "{name}: {value}");
    }
    assert_eq!(api.get("/topics")["total"], 6);

    let linked = api.with("Sec-Fetch-Site", "cross-site");
    assert_eq!(linked.request("GET", "/", &Value::Null).headers["Location"], "console/");
    let page = linked.request("GET", "/console/topic?name=t", &Value::Null);
    assert_eq!(page.status, 200);
    assert!(page.headers["Content-Security-Policy"].to_str().unwrap().contains("frame-ancestors 'none'"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_session_ends_with_a_logout_or_a_new_password() {
    let gateway = sasl::start(&["alice"], enable).await;
    let api = Api::of(&gateway);
    let log_in = || {
        let response = api.send("POST /session", &json!({"user": "alice", "password": "alice"}));
        let (cookie, attributes) = response.headers["Set-Cookie"].to_str().unwrap().split_once("; ").unwrap();
        assert_eq!(attributes, "HttpOnly; SameSite=Strict");
        api.with("Cookie", &format!("other=1; {cookie}"))
    };
    let (first, second) = (log_in(), log_in());
    first.ok("DELETE /session", &Value::Null);
    assert_eq!(first.outcome("GET /topics", &Value::Null), "401 UNAUTHENTICATED");
    second.ok("PUT /user?name=alice", &json!({"password": "new"}));
    assert_eq!(second.outcome("POST /topics", &json!({"name": "t"})), "401 UNAUTHENTICATED");
    assert_eq!(second.outcome("GET /topics", &Value::Null), "401 UNAUTHENTICATED");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_user_without_acls_can_do_and_see_nothing() {
    let gateway = sasl::start(&["admin", "bob"], |config| {
        enable(config);
        config.server.authorizer.authorizer = Authorizer::Standard;
        config.server.authorizer.super_users = vec!["User:admin".to_owned()];
    })
    .await;
    let [admin, bob] = ["admin", "bob"].map(|name| Api::of(&gateway).as_user(name, name));
    admin.create_topic("t", 1);
    admin.ok("POST /records", &record("t", "k"));
    let reject = "SELECT queue.metadata_queue_reject(receipt) FROM queue.metadata_queue_receive('t', 't')";
    run(&mut gateway.database().connection().await, reject).await;
    let acl = json!({"principal": "User:bob", "host": "*", "permission": "ALLOW", "operation": "DESCRIBE",
        "resource_type": "GROUP", "pattern_type": "LITERAL", "resource_name": "t"});
    for line in operations(&bob) {
        let body = match line.as_str() {
            "POST /topics" => json!({"name": "u"}),
            "PUT /topic/partitions" => json!({"count": 2}),
            "POST /records" => record("t", "k"),
            "POST /records/query" | "POST /records/sql" => json!({"topic": "t"}),
            "POST /records/resend" => json!({"topic": "t", "partition": 0, "offset": "0"}),
            "POST /group/offsets/preview" => json!({"topic": "t", "to": "latest"}),
            "PUT /group/offsets" => json!({"topic": "t", "offsets": []}),
            "POST /transactions/abort" => json!({"transactional_id": "t", "producer_id": "1", "producer_epoch": 0}),
            "PUT /queue/paused" => json!({"paused": true}),
            "POST /jobs/cancel" | "POST /jobs/reschedule" => json!({"topic": "t", "id": "1"}),
            "PUT /user" => json!({"password": "p"}),
            "POST /acls" | "POST /acls/delete" => acl.clone(),
            _ => json!({}),
        };
        let response = bob.send(&format!("{line}?name=t&group=t&topic=t&version=1"), &body);
        assert!(
            response.status == 403 || response.body == json!({"total": 0, "items": []}),
            "{line}: {}",
            response.body
        );
    }
    for (resource_type, name) in [("CLUSTER", "kafka-cluster"), ("TOPIC", "t")] {
        let mut other = acl.clone();
        (other["resource_type"], other["resource_name"]) = (resource_type.into(), name.into());
        admin.ok("POST /acls", &other);
    }
    for list in ["/groups", "/queues"] {
        assert_eq!(bob.get(list)["total"], 0, "{list} has more than the names that ListGroups would return");
    }
    let mut on_topic = acl.clone();
    on_topic["resource_type"] = "TOPIC".into();
    admin.ok("POST /acls/delete", &on_topic);
    for (field, mistake) in [("host", "gateway.example"), ("principal", "User:"), ("operation", "")] {
        let mut wrong = acl.clone();
        wrong[field] = mistake.into();
        assert_eq!(admin.outcome("POST /acls", &wrong), "400 INVALID_REQUEST", "{field}");
    }
    admin.ok("POST /acls", &acl);
    let group = bob.get("/group?name=t");
    assert_eq!((&group["offsets"], &group["summary"]["topics"]), (&json!([]), &json!([])), "the topic is hidden");
    assert_eq!(admin.get("/group?name=t")["summary"]["topics"], json!(["t"]));
}

#[tokio::test(flavor = "multi_thread")]
async fn row_security_applies_to_a_database_role() {
    let gateway = sasl::start(&[], |config| {
        enable(config);
        config.server.sasl.sasl_plain_passwords = PasswordsOf::ActingRoles;
    })
    .await;
    let mut admin = gateway.database().connection().await;
    let roles = two_roles(&mut admin).await;
    let [zero, one] = [0, 1].map(|number| Api::of(&gateway).as_user(&roles[number], "secret"));
    zero.create_topic("t", 1);
    zero.ok("POST /records", &record("t", "0a"));
    one.ok("POST /records", &record("t", "1a"));
    assert_eq!(zero.outcome("POST /records", &record("t", "1b")), "400 INVALID_RECORD");
    assert_eq!(zero.keys(json!({"topic": "t"})), ["0a"]);
    assert_eq!(zero.keys(json!({"topic": "t", "contains": "v"})), ["0a"]);
    let hidden = json!({"topic": "t", "partition": 0, "offset": "1"});
    assert_eq!(zero.outcome("POST /records/resend", &hidden), "404 RESOURCE_NOT_FOUND");
    assert_eq!(zero.send("PUT /user?name=u", &json!({"password": "p"})).status, 403);

    let nack = "SELECT queue.metadata_queue_nack(receipt, reason => 'quotes 1a') FROM queue.metadata_queue_receive('g', 't', 2)";
    run(&mut admin, nack).await;
    let jobs = zero.get("/queue/jobs?group=g&topic=t&state=ready");
    let job = &jobs["items"][1];
    assert_eq!(
        json!([jobs["contents_hidden"], job["attempts"], job["key"], job["value"], job["last_error"]]),
        json!([true, 1, null, null, null])
    );
    for line in ["POST /jobs/cancel", "POST /jobs/reschedule"] {
        assert_eq!(zero.outcome(line, &json!({"topic": "t", "id": "1"})), "403 TOPIC_AUTHORIZATION_FAILED");
    }

    let reject =
        "SELECT queue.metadata_queue_reject(receipt, 'quotes 1a') FROM queue.metadata_queue_receive('g', 't', 2)";
    run(&mut admin, reject).await;
    assert_eq!(zero.get("/queue/dead-records?group=g&topic=t")["items"][0]["reason"], Value::Null);
    assert_eq!(zero.send("POST /queue/redrive?group=g&topic=t", &json!({})).status, 403);

    // The password cannot be verified now, so the previous result is used. It must include the role.
    run(&mut admin, &format!("ALTER ROLE {} CONNECTION LIMIT 0", roles[0])).await;
    assert_eq!(zero.outcome("POST /records", &record("t", "0b")), "503 UNAVAILABLE");
    assert_eq!(zero.keys(json!({"topic": "t"})), ["0a"]);

    run(&mut admin, &format!("REVOKE ALL ON queue.metadata_queue_message FROM {}", roles[1])).await;
    assert_eq!(one.outcome("POST /records/query", &json!({"topic": "t"})), "403 TOPIC_AUTHORIZATION_FAILED");
    let roles = roles.join(", ");
    run(&mut admin, &format!("DROP OWNED BY {roles}; DROP ROLE {roles}")).await;
}

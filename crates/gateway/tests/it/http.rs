//! Who may ask what on the HTTP port, and DataHub's requests about consumers.

use std::net::SocketAddr;

use base64::{Engine, prelude::BASE64_STANDARD};
use gateway::config::{Authorizer, SecurityProtocol};
use local_postgres::StopMode;
use serde_json::{Value, json};
use store::Acl;
use testkit::{TestDatabase, TestGateway, Wait};
use tokio::net::TcpStream;

use crate::{
    group_requests::{commit, committed},
    lifecycle::{ask, get},
    samples::{batch, metadata, produce},
    sasl,
};

const CONSUMERS: &str = "/openapi/operations/messaging/consumers";

/// With what a program of DataHub sends.
async fn send(address: SocketAddr, what: &str, headers: &str, body: &Value) -> (u16, Value) {
    let headers = format!("Content-Type: application/json\r\n{headers}");
    let (status, text) = ask(TcpStream::connect(address).await.unwrap(), what, &headers, &body.to_string()).await;
    (status, serde_json::from_str(&text).unwrap_or(Value::String(text)))
}

fn basic(user: &str, password: &str) -> String {
    format!("Authorization: Basic {}\r\n", BASE64_STANDARD.encode(format!("{user}:{password}")))
}

#[tokio::test(flavor = "multi_thread")]
async fn datahubs_requests_about_consumers() {
    const TOPIC: &str = "MetadataChangeProposal_v1";
    const GROUP: &str = "generic-mce-consumer-job-client";
    let gateway = TestGateway::start().await;
    let (address, mut client) = (gateway.http_address(), gateway.client().await);
    let lag = "GET /openapi/operations/messaging/mcp/consumer/lag?skipCache=true&detailed=true";
    let none = json!({ "transport": "pgqueue", "consumerGroups": { GROUP: {} } });
    assert_eq!(send(address, lag, "", &json!({})).await, (200, none));

    client.call(12, metadata(TOPIC)).await;
    for _ in 0..3 {
        client.call(9, produce(TOPIC, -1, batch(b"value"))).await;
    }
    assert_eq!(committed(&client.call(9, commit(GROUP, TOPIC, 1)).await), 0);
    let (_, told) = send(address, lag, "", &json!({})).await;
    let partition = |offset: i64, lag: i64| json!({ "offset": offset, "metadata": null, "lag": lag, "aheadBy": null });
    let expected = json!({
        "partitions": { "0": partition(1, 2), "1": partition(0, 0) },
        "metrics": { "maxLag": 2, "medianLag": 1, "totalLag": 2, "avgLag": 1 },
    });
    assert_eq!(told["consumerGroups"][GROUP][TOPIC], expected);

    assert_eq!(committed(&client.call(9, commit(GROUP, TOPIC, 50)).await), 0);
    let (_, told) = send(address, lag, "", &json!({})).await;
    let ahead = json!({ "offset": 50, "metadata": "STUCK_AHEAD", "lag": 0, "aheadBy": 47 });
    assert_eq!(told["consumerGroups"][GROUP][TOPIC]["partitions"]["0"], ahead);
    let reset = "POST /openapi/operations/messaging/consumer/offsets/reset";
    let (_, told) = send(address, reset, "", &json!({ "consumerGroup": GROUP, "topicName": TOPIC })).await;
    let detail = json!({ "consumerGroup": GROUP, "topicName": TOPIC, "partitionId": 0, "previousOffset": 50, "newOffset": 3, "maxSeq": 3 });
    assert_eq!(told, json!({ "transport": "pgqueue", "partitionsUpdated": 1, "resets": [detail] }));
    let (_, told) = send(address, reset, "", &json!({})).await;
    assert_eq!(told["partitionsUpdated"], 0, "nobody is ahead any more");
    assert_eq!(send(address, reset, "", &json!({ "topicName": "nowhere" })).await.0, 404);

    let consumer = json!({ "consumerGroup": "by hand", "topicName": TOPIC });
    assert_eq!(send(address, &format!("PUT {CONSUMERS}"), "", &consumer).await, (200, json!({ "registered": true })));
    let list = format!("GET {CONSUMERS}?topicName={TOPIC}");
    let (_, told) = send(address, &list, "", &json!({})).await;
    assert_eq!((&told[0]["consumerGroup"], &told[0]["topicName"]), (&json!("by hand"), &json!(TOPIC)));
    assert!(
        told[0]["registeredAt"].as_i64() > Some(1_700_000_000_000) && told[0]["lastHeartbeatAt"].is_i64(),
        "{told}"
    );
    let delete = format!("DELETE {CONSUMERS}?consumerGroup=by%20hand&topicName={TOPIC}");
    for deleted in [true, false] {
        assert_eq!(send(address, &delete, "", &json!({})).await, (200, json!({ "deleted": deleted })));
    }
    let nowhere = send(address, &format!("GET {CONSUMERS}?topicName=nowhere"), "", &json!({})).await;
    assert_eq!(nowhere, (404, json!({ "error": "Topic not found: nowhere" })));
    let from_page = send(address, &delete, "Origin: http://elsewhere.example\r\n", &json!({})).await;
    assert_eq!(from_page.0, 403, "somebody's browser asks");
}

#[tokio::test(flavor = "multi_thread")]
async fn who_asks_says_who_he_is_and_does_what_he_may() {
    let gateway = sasl::start(&["watcher", "admin"], |config| {
        config.server.http_security_protocol = SecurityProtocol::SaslPlaintext;
        config.server.authorizer.authorizer = Authorizer::Standard;
        config.server.authorizer.super_users = vec!["User:admin".to_owned()];
    })
    .await;
    let acl = Acl {
        resource_type: "CLUSTER".to_owned(),
        resource_name: "kafka-cluster".to_owned(),
        pattern_type: "LITERAL".to_owned(),
        principal: "User:watcher".to_owned(),
        host: "*".to_owned(),
        operation: "DESCRIBE".to_owned(),
        permission_type: "ALLOW".to_owned(),
    };
    gateway.database().store().security.create_acls(&[acl]).await.unwrap();
    let address = gateway.http_address();
    let status = async |what: &str, headers: String| send(address, what, &headers, &json!({})).await.0;
    assert_eq!(get(address, "/health/live").await.0, 200);
    assert_eq!(status("GET /metrics", String::new()).await, 401);
    for (user, password) in [("watcher", "wrong"), ("nobody", "nobody"), ("", "")] {
        assert_eq!(status("GET /metrics", basic(user, password)).await, 401, "{user}");
    }
    assert_eq!(status("GET /metrics", "Authorization: Bearer a.b.c\r\n".to_owned()).await, 401);
    // The gateway looks for new ACLs every second.
    let wait = Wait::start();
    while status("GET /metrics", basic("watcher", "watcher")).await != 200 {
        wait.check("the ACL does not count");
    }
    let unregister = format!("DELETE {CONSUMERS}?consumerGroup=g&topicName=nowhere");
    assert_eq!(status(&unregister, basic("watcher", "watcher")).await, 403);
    assert_eq!(status(&unregister, basic("admin", "admin")).await, 404, "he may, but there is no such topic");
}

#[tokio::test(flavor = "multi_thread")]
async fn nobody_changes_by_http_what_kafkas_clients_log_in_for() {
    let gateway = sasl::start(&[], |_| {}).await;
    let address = gateway.http_address();
    assert_eq!(get(address, "/metrics").await.0, 200);
    let unregister = format!("DELETE {CONSUMERS}?consumerGroup=g&topicName=t");
    assert_eq!(send(address, &unregister, "", &json!({})).await.0, 403);
}

/// Then it is of most use, and nobody can be asked who he is.
#[tokio::test(flavor = "multi_thread")]
async fn who_watches_goes_on_while_postgres_is_away() {
    let gateway = TestGateway::start_on(TestDatabase::on_private_server().await, |config| {
        config.server.http_security_protocol = SecurityProtocol::SaslPlaintext;
    })
    .await;
    sasl::set_passwords(&gateway, &["watcher"]).await;
    let address = gateway.http_address();
    let look = async |user: &str| send(address, "GET /metrics", &basic(user, "watcher"), &json!({})).await.0;
    assert_eq!(look("watcher").await, 200);
    gateway.database().server().stop(StopMode::Immediate).unwrap();
    assert_eq!((look("watcher").await, look("nobody").await), (200, 503));
}

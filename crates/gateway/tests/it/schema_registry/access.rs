//! The port, authentication, TLS and ACLs.

use base64::{Engine, prelude::BASE64_STANDARD};
use gateway::{
    Gateway,
    config::{Authorizer, ClientAuth, Config, RegistryListen},
};
use serde_json::json;
use store::Acl;
use testkit::{TestDatabase, TestGateway, wait_until_blocking, with_registry};

use super::{NO_BODY, record, referrer, start, with};
use crate::{lifecycle::ask, sasl, tls::Authority, two_gateways::any_port};

fn allow(user: &str, operation: &str, topic: &str) -> Acl {
    Acl {
        resource_type: "TOPIC".to_owned(),
        resource_name: topic.to_owned(),
        pattern_type: "LITERAL".to_owned(),
        principal: format!("User:{user}"),
        host: "*".to_owned(),
        operation: operation.to_owned(),
        permission_type: "ALLOW".to_owned(),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_registry_requires_the_credentials_and_acls_of_kafka_clients() {
    let gateway = sasl::start(&["admin", "producer", "consumer"], |config| {
        with_registry(config);
        config.server.authorizer.authorizer = Authorizer::Standard;
        config.server.authorizer.super_users = vec!["User:admin".to_owned()];
    })
    .await;
    let anonymous = gateway.registry();
    let with_password = |credentials: String| {
        anonymous.with_header("Authorization", &format!("Basic {}", BASE64_STANDARD.encode(credentials)))
    };
    let [admin, producer, consumer] =
        ["admin", "producer", "consumer"].map(|user| with_password(format!("{user}:{user}")));
    for stranger in [&anonymous, &with_password("admin:wrong".to_owned())] {
        assert_eq!(stranger.code("GET /schema-registry/api/subjects", NO_BODY), 401);
    }
    let acls = [
        allow("producer", "WRITE", "orders"),
        allow("producer", "ALTER_CONFIGS", "orders"),
        allow("consumer", "READ", "orders"),
    ];
    gateway.database().store().security.create_acls(&acls).await.unwrap();
    let secret = admin.register("Secret", &record("Secret", &[]));
    let order = record("Order", &[]);
    wait_until_blocking("the change to take effect", || {
        producer.code("POST /subjects/orders-value/versions", &order) == 200
    });
    producer.ok("PUT /config/orders-key", &json!({"alias": "Secret"}));

    let by_id = |id: i32| format!("GET /schemas/ids/{id}");
    for (line, body, of_producer, of_consumer) in [
        (by_id(secret + 1).as_str(), NO_BODY, 200, 200),
        (by_id(secret).as_str(), NO_BODY, 40301, 40301),
        ("POST /subjects/orders-value", &order, 200, 200),
        ("POST /compatibility/subjects/orders-value/versions/latest", &order, 200, 200),
        ("POST /subjects/orders-value/versions", &order, 200, 40301),
        ("POST /subjects/orders-value/versions", &referrer("Order", "Secret", 1), 40301, 40301),
        ("POST /subjects/orders-value/versions", &with(order.clone(), json!({"id": 7})), 40301, 40301),
        ("POST /subjects/:.x:orders-value/versions", &order, 40301, 40301),
        ("GET /subjects/orders-key/versions/1", NO_BODY, 40301, 40301),
        ("DELETE /subjects/orders-value", NO_BODY, 40301, 40301),
        ("PUT /config/orders-value", &json!({}), 200, 40301),
        ("PUT /mode", &json!({"mode": "READONLY"}), 40301, 40301),
        ("GET /config", NO_BODY, 200, 200),
    ] {
        assert_eq!([producer.code(line, body), consumer.code(line, body)], [of_producer, of_consumer], "{line} {body}");
    }
    assert_eq!(consumer.get("/subjects?limit=1"), json!(["orders-value"]));
    assert_eq!(consumer.get("/schemas").as_array().unwrap().len(), 1);
    assert_eq!(consumer.get(&format!("/schemas/ids/{secret}/subjects")), json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_listener_with_mutual_tls_makes_the_registry_require_a_certificate() {
    let authority = Authority::new();
    let gateway = TestGateway::start_with(|config| {
        with_registry(config);
        config.server.listen = "SSL://127.0.0.1:0".parse().unwrap();
        config.server.tls.ssl_keystore_location = authority.write("server.pem", &authority.sign("server"));
        config.server.tls.ssl_truststore_location = authority.write("ca.pem", &authority.issuer.pem());
        config.server.tls.ssl_client_auth = ClientAuth::Required;
        config.server.authorizer.authorizer = Authorizer::Standard;
        config.server.authorizer.super_users = vec!["User:CN=admin,O=Example\\, Inc.".to_owned()];
    })
    .await;
    let address = gateway.registry().url.strip_prefix("https://").unwrap().parse().unwrap();
    for (name, status) in [("admin", 200), ("other", 403)] {
        let stream = authority.connect(address, Some(&authority.sign(name))).await.unwrap();
        assert_eq!(ask(stream, "DELETE /config", "", "").await.0, status, "{name}");
    }
    let anonymous =
        gateway::local_client(std::time::Duration::from_secs(60)).http_status_as_error(false).build().new_agent();
    assert!(anonymous.get(gateway.registry().url).call().is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_busy_port_stops_the_start_only_if_it_was_chosen() {
    // Another program may already hold the default port.
    let _default = std::net::TcpListener::bind("127.0.0.1:8081");
    let chosen = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let database = TestDatabase::new().await;
    let mut config = Config::defaults();
    config.store = database.config();
    (config.server.listen, config.server.http_listen) = (any_port().into(), any_port());
    config.server.schema_registry.schema_registry_listen = Some(RegistryListen::Address(chosen.local_addr().unwrap()));
    let error = Box::pin(Gateway::start(config.clone())).await.unwrap_err().to_string();
    assert!(error.contains("--schema-registry-listen"), "{error}");
    config.server.schema_registry.schema_registry_listen = None;
    config.server.schema_registry.listens_by_default = true;
    assert_eq!(Box::pin(Gateway::start(config)).await.unwrap().schema_registry_url(), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_web_page_cannot_change_anything() {
    let (_gateway, registry) = start().await;
    let page = registry.with_header("Origin", "http://page.example");
    assert_eq!(page.code("POST /subjects/a/versions", &record("A", &[])), 40301);
    assert_eq!(page.get("/subjects"), json!([]));
}

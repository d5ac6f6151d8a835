//! ACLs, database roles and quotas of share consumers.

use gateway::config::{Authorizer, PasswordsOf};
use testkit::TestGateway;
use uuid::Uuid;
use wire::ErrorCode;

use crate::{client_quotas, sasl, share_consumer::*, share_groups::reserve};

#[tokio::test(flavor = "multi_thread")]
async fn a_consumer_must_be_allowed_to_read_the_group_and_the_topic() {
    let mut fixture = Fixture::new("rows").await;
    fixture.produce(0..1).await;
    reserve(&fixture.gateway, [("GROUP", "private"), ("TOPIC", TOPIC)]).await;
    fixture.gateway = TestGateway::start_on(fixture.gateway.stop().await.0, |config| {
        config.server.authorizer.authorizer = Authorizer::Standard;
        config.server.authorizer.allow_everyone_if_no_acl_found = true;
    })
    .await;
    let mut a = fixture.consumer("a").await;
    let response = a.client.call(2, open_request("private", "a", a.topic_id)).await;
    assert_eq!(response.error_code, ErrorCode::GroupAuthorizationFailed.code());
    let request = a.fetch_request(9, &[]);
    assert_eq!(fetch_error(&a.client.call(2, request).await), ErrorCode::TopicAuthorizationFailed);
    assert_eq!(a.acknowledge(&[(0, 0, &[ACCEPT])]).await, ErrorCode::TopicAuthorizationFailed);
    let request = a.acknowledge_request(&[]).with_group_id(Some(crate::samples::group_id("private")));
    assert_eq!(a.client.call(2, request).await.error_code, ErrorCode::GroupAuthorizationFailed.code());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_database_role_receives_only_the_rows_that_it_may_see() {
    let mut fixture = Fixture::new("rows").await;
    fixture.produce(0..8).await;
    fixture.gateway = TestGateway::start_on(fixture.gateway.stop().await.0, |config| {
        config.server.listen = "SASL_PLAINTEXT://127.0.0.1:0".parse().unwrap();
        config.server.sasl.sasl_enabled_mechanisms = vec![gateway::config::Mechanism::Plain];
        config.server.sasl.sasl_plain_passwords = PasswordsOf::ActingRoles;
    })
    .await;
    let (role, message) = (format!("role_{}", Uuid::new_v4().simple()), "queue.metadata_queue_message");
    fixture.sql(&format!("CREATE ROLE {role} LOGIN PASSWORD 'secret'; GRANT USAGE ON SCHEMA queue TO {role}")).await;
    let client = sasl::log_in_with(&fixture.gateway, &role, "secret").await;
    let mut a = Consumer { client, member_id: "a", epoch: 0, topic_id: fixture.topic_id };
    let request = a.fetch_request(9, &[]);
    assert_eq!(fetch_error(&a.client.call(2, request).await), ErrorCode::TopicAuthorizationFailed);

    let grant = format!(
        "GRANT SELECT ON {message} TO {role}; ALTER TABLE {message} ENABLE ROW LEVEL SECURITY; \
         CREATE POLICY some_rows ON {message} TO {role} USING (enqueue_seq - 1 IN (4, 6))"
    );
    fixture.sql(&grant).await;
    assert_eq!(a.wait(4).await, [(4, 1), (6, 1)], "the denied request has acquired nothing");
    assert_eq!(a.acknowledge(&[(4, 7, &[ACCEPT, GAP, ACCEPT, GAP])]).await, ErrorCode::None);
    fixture.until("SELECT (ready, in_flight) = (0, 0) FROM queue.metadata_queue_queues").await;
    fixture.sql(&format!("DROP OWNED BY {role}; DROP ROLE {role}")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_fetch_quota_limits_and_throttles_a_response() {
    let mut fixture = Fixture::new("batches").await;
    fixture.produce(0..100).await;
    fixture.produce(100..200).await;
    client_quotas::set(&mut fixture.admin, &[("consumer_byte_rate", Some(10.0))]).await;
    let mut a = fixture.consumer("a").await;
    let request = a.fetch_request(500, &[]);
    let response = a.client.call(2, request).await;
    assert_eq!(delivered(&response), deliveries(0..100, 1));
    assert!(response.throttle_time_ms > 0);
}

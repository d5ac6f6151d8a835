//! What clients may do where an authorizer is on.

use gateway::config::Authorizer;
use kafka_protocol::{
    messages::{
        CreateAclsRequest, CreateTopicsRequest, DeleteAclsRequest, DescribeAclsRequest, DescribeGroupsRequest,
        FindCoordinatorRequest, InitProducerIdRequest, MetadataRequest, create_acls_request::AclCreation,
        delete_acls_request::DeleteAclsFilter,
    },
    protocol::StrBytes,
};
use testkit::{Client, TestGateway, wait_until};
use wire::ErrorCode;

use crate::{
    samples::{batch, creatable, fetch, metadata, produce},
    sasl::{log_in, start},
};

async fn gateway() -> TestGateway {
    start(&["admin", "alice"], |config| {
        config.server.authorizer.authorizer = Authorizer::Standard;
        config.server.authorizer.super_users = vec!["User:admin".to_owned()];
    })
    .await
}

const TOPIC: i8 = 2;
const GROUP: i8 = 3;
const CLUSTER: i8 = 4;
const LITERAL: i8 = 3;
const PREFIXED: i8 = 4;
const READ: i8 = 3;
const WRITE: i8 = 4;
const CREATE: i8 = 5;
const ALLOW: i8 = 3;

fn acl(resource_type: i8, name: &str, pattern_type: i8, operation: i8) -> AclCreation {
    AclCreation::default()
        .with_resource_type(resource_type)
        .with_resource_name(name.to_owned().into())
        .with_resource_pattern_type(pattern_type)
        .with_principal("User:alice".into())
        .with_host("*".into())
        .with_operation(operation)
        .with_permission_type(ALLOW)
}

async fn create(admin: &mut Client, acls: Vec<AclCreation>) -> Vec<i16> {
    let answer = admin.call(3, CreateAclsRequest::default().with_creations(acls)).await;
    answer.results.iter().map(|result| result.error_code).collect()
}

async fn code_of_topic(client: &mut Client, topic: &str) -> i16 {
    client.call(12, metadata(topic)).await.topics[0].error_code
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_allowed_that_no_acl_allows() {
    let gateway = gateway().await;
    let (mut admin, mut alice) = (log_in(&gateway, "admin").await, log_in(&gateway, "alice").await);
    assert_eq!(code_of_topic(&mut admin, "orders").await, 0);
    let refused = ErrorCode::TopicAuthorizationFailed.code();
    // The same for one that is not there.
    assert_eq!([code_of_topic(&mut alice, "orders").await, code_of_topic(&mut alice, "none").await], [refused; 2]);
    let all = MetadataRequest::default().with_topics(None).with_include_cluster_authorized_operations(true);
    let all = alice.call(10, all).await;
    assert_eq!((all.topics.len(), all.cluster_authorized_operations), (0, 0));
    let produced = alice.call(9, produce("orders", -1, batch(b"v"))).await;
    assert_eq!(produced.responses[0].partition_responses[0].error_code, refused);
    let fetched = alice.call(12, fetch("orders", 0, 0)).await;
    assert_eq!(fetched.responses[0].partitions[0].error_code, refused);
    let created = alice.call(5, CreateTopicsRequest::default().with_topics(vec![creatable("new", 1)])).await;
    assert_eq!(created.topics[0].error_code, refused);
    let found = alice.call(3, FindCoordinatorRequest::default().with_key("group".into())).await;
    assert_eq!(found.error_code, ErrorCode::GroupAuthorizationFailed.code());
    let described = DescribeGroupsRequest::default().with_groups(vec![StrBytes::from_static_str("group").into()]);
    assert_eq!(alice.call(5, described).await.groups[0].error_code, ErrorCode::GroupAuthorizationFailed.code());
    let producer = InitProducerIdRequest::default().with_transactional_id(Some(StrBytes::from_static_str("t").into()));
    assert_eq!(alice.call(4, producer).await.error_code, ErrorCode::TransactionalIdAuthorizationFailed.code());
    let refused = ErrorCode::ClusterAuthorizationFailed.code();
    assert_eq!(create(&mut alice, vec![acl(TOPIC, "orders", LITERAL, READ)]).await, [refused]);
    let idempotent = InitProducerIdRequest::default().with_transactional_id(None);
    assert_eq!(alice.call(4, idempotent.clone()).await.error_code, refused);
    // Who may write to a topic may do so with an idempotent producer.
    assert_eq!(create(&mut admin, vec![acl(TOPIC, "ord", PREFIXED, WRITE)]).await, [0]);
    assert_eq!(alice.call(4, idempotent).await.error_code, 0);
    assert_eq!(
        alice.call(9, produce("orders", -1, batch(b"v"))).await.responses[0].partition_responses[0].error_code,
        0
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn acls_are_created_described_and_deleted() {
    let gateway = gateway().await;
    let mut admin = log_in(&gateway, "admin").await;
    let acls = vec![
        acl(TOPIC, "orders", LITERAL, READ),
        acl(GROUP, "g", PREFIXED, READ),
        acl(CLUSTER, "kafka-cluster", LITERAL, CREATE),
        acl(CLUSTER, "other", LITERAL, CREATE),
        acl(TOPIC, "", LITERAL, READ),
        acl(1, "orders", LITERAL, READ),
        acl(TOPIC, "orders", 2, READ),
        acl(TOPIC, "orders", LITERAL, READ).with_principal("alice".into()),
    ];
    let invalid = ErrorCode::InvalidRequest.code();
    assert_eq!(create(&mut admin, acls).await, [0, 0, 0, invalid, invalid, invalid, invalid, invalid]);
    assert_eq!(create(&mut admin, vec![acl(TOPIC, "orders", LITERAL, READ)]).await, [0], "it is there already");
    let any = || {
        let filter = DescribeAclsRequest::default().with_resource_type_filter(1).with_pattern_type_filter(1);
        filter.with_operation(1).with_permission_type(1).with_principal_filter(None).with_host_filter(None)
    };
    let described = admin.call(3, any().with_resource_name_filter(None)).await;
    let names: Vec<_> = described.resources.iter().map(|resource| resource.resource_name.as_str()).collect();
    assert_eq!(names, ["orders", "g", "kafka-cluster"]);
    let mut alice = log_in(&gateway, "alice").await;
    assert_eq!(
        code_of_topic(&mut alice, "orders").await,
        0,
        "who may create topics in the cluster may create this one"
    );
    let filter = DeleteAclsFilter::default().with_resource_type_filter(TOPIC).with_pattern_type_filter(2);
    let filter = filter.with_resource_name_filter(Some("orders".into())).with_operation(1).with_permission_type(1);
    let filter = filter.with_principal_filter(None).with_host_filter(None);
    let deleted = admin.call(3, DeleteAclsRequest::default().with_filters(vec![filter])).await;
    assert_eq!(deleted.filter_results[0].matching_acls.len(), 1);
    assert_eq!(code_of_topic(&mut alice, "orders").await, ErrorCode::TopicAuthorizationFailed.code());
}

/// By SQL, as by another gateway.
#[tokio::test(flavor = "multi_thread")]
async fn a_change_is_seen_without_a_restart() {
    let gateway = gateway().await;
    let mut alice = log_in(&gateway, "alice").await;
    let mut sql = gateway.database().connection().await;
    let insert = "INSERT INTO queue.metadata_queue_kafka_acl (resource_type, resource_name, principal, operation) \
        VALUES ('TOPIC', '*', 'User:alice', 'ALL')";
    sqlx::raw_sql(insert).execute(&mut sql).await.unwrap();
    wait_until("the new ACL", async || code_of_topic(&mut alice, "orders").await == 0).await;
}

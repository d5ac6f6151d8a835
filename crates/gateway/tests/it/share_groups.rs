//! The membership of share groups (KIP-932) on PostgreSQL. The `groups` crate tests the protocol's rules.

use gateway::config::{Authorizer, Config};
use kafka_protocol::messages::{
    CreateTopicsRequest, DeleteGroupsRequest, DescribeGroupsRequest, ListGroupsRequest, OffsetDeleteRequest,
    ShareGroupDescribeRequest, ShareGroupHeartbeatRequest as Request, ShareGroupHeartbeatResponse,
    share_group_describe_response::DescribedGroup,
};
use local_postgres::StopMode;
use store::Acl;
use testkit::{Client, TestDatabase, TestGateway, Wait, wait_until};
use wire::ErrorCode;

use crate::{
    alter_configs, consumer_protocol,
    group_requests::{self, commit, committed, fetched, group, text},
    samples::{creatable, topic_name},
};

const GROUP_RESOURCE: i8 = 32;
const NOT_FOUND: i16 = ErrorCode::GroupIdNotFound.code();

pub(crate) fn join(group_id: &str, member_id: &str, topic: &str) -> Request {
    heartbeat(group_id, member_id, 0).with_subscribed_topic_names(Some(vec![topic_name(topic)]))
}

pub(crate) fn heartbeat(group_id: &str, member_id: &str, epoch: i32) -> Request {
    Request::default().with_group_id(group(group_id)).with_member_id(text(member_id)).with_member_epoch(epoch)
}

pub(crate) fn describe_request(group_id: &str) -> ShareGroupDescribeRequest {
    ShareGroupDescribeRequest::default().with_group_ids(vec![group(group_id)])
}

pub(crate) async fn describe(client: &mut Client, group_id: &str) -> DescribedGroup {
    client.call(1, describe_request(group_id)).await.groups.remove(0)
}

/// The ID, type, protocol type and state of each group.
pub(crate) async fn list(client: &mut Client) -> Vec<String> {
    let groups = client.call(5, ListGroupsRequest::default()).await.groups.into_iter();
    groups.map(|it| format!("{} {} {} {}", it.group_id.0, it.group_type, it.protocol_type, it.group_state)).collect()
}

pub(crate) async fn delete(client: &mut Client, group_id: &str) -> i16 {
    client.call(2, DeleteGroupsRequest::default().with_groups_names(vec![group(group_id)])).await.results[0].error_code
}

pub(crate) async fn with_orders(gateway: &TestGateway) -> Client {
    let mut client = gateway.client().await;
    let request = CreateTopicsRequest::default().with_topics(vec![creatable("orders", 2)]);
    assert_eq!(client.call(7, request).await.topics[0].error_code, 0);
    client
}

fn no_delay(config: &mut Config) {
    config.server.share_groups.group_share_assignment_interval_ms = 0;
    group_requests::fast(config);
}

async fn until_served(client: &mut Client, request: Request) -> ShareGroupHeartbeatResponse {
    let wait = Wait::start();
    loop {
        let response = client.call(1, request.clone()).await;
        if response.error_code == 0 {
            return response;
        }
        let is_retriable = ErrorCode::from_code(response.error_code).unwrap().is_retriable();
        assert!(is_retriable, "{response:?}");
        wait.pause(format!("{response:?}")).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn members_share_partitions_without_leases_and_survive_a_restart() {
    let gateway = TestGateway::start_with(no_delay).await;
    let mut client = with_orders(&gateway).await;
    let mut epoch = 0;
    for member_id in ["a", "b", "c", "d", "a", "b", "c"] {
        epoch = client.call(1, join("g", member_id, "orders")).await.member_epoch;
    }
    let before = describe(&mut client, "g").await;
    let assignments = before.members.iter().flat_map(|member| &member.assignment.topic_partitions);
    let mut partitions: Vec<&[i32]> = assignments.map(|topic| &topic.partitions[..]).collect();
    partitions.sort();
    assert_eq!(partitions, [[0, 1]; 4]);
    assert_eq!(list(&mut client).await, ["g share share Stable"]);
    let leases = sqlx::query_scalar::<_, i64>("SELECT count(*) FROM queue.metadata_queue_kafka_partition_lease");
    assert_eq!(leases.fetch_one(&mut gateway.database().connection().await).await.unwrap(), 0);

    let gateway = TestGateway::start_on(gateway.stop().await.0, no_delay).await;
    let mut client = gateway.client().await;
    for member_id in ["a", "b", "c", "d"] {
        let response = until_served(&mut client, heartbeat("g", member_id, epoch)).await;
        assert_eq!((response.member_epoch, response.assignment), (epoch, None));
    }
    assert_eq!(describe(&mut client, "g").await, before);

    assert_eq!(delete(&mut client, "g").await, ErrorCode::NonEmptyGroup.code());
    for member_id in ["a", "b", "c", "d"] {
        assert_eq!(client.call(1, heartbeat("g", member_id, -1)).await.error_code, 0);
    }
    assert_eq!(list(&mut client).await, ["g share share Empty"]);
    assert_eq!(delete(&mut client, "g").await, 0);
    assert_eq!(describe(&mut client, "g").await.error_code, NOT_FOUND);
}

#[tokio::test(flavor = "multi_thread")]
async fn members_keep_their_partitions_while_postgres_is_unavailable() {
    let gateway = TestGateway::start_on(TestDatabase::on_private_server().await, no_delay).await;
    let mut client = with_orders(&gateway).await;
    let epoch = client.call(1, join("g", "a", "orders")).await.member_epoch;
    let before = describe(&mut client, "g").await;

    gateway.database().server().stop(StopMode::Immediate).unwrap();
    for request in [heartbeat("g", "a", -1), join("g", "b", "orders")] {
        assert_eq!(client.call(1, request).await.error_code, ErrorCode::CoordinatorNotAvailable.code());
        assert_eq!(client.call(1, heartbeat("g", "a", epoch)).await.error_code, 0);
    }
    assert_eq!(describe(&mut client, "g").await, before);

    gateway.database().server().restart().unwrap();
    assert_eq!(until_served(&mut client, join("g", "b", "orders")).await.member_epoch, epoch + 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_share_group_rejects_the_requests_of_other_group_types_even_when_empty() {
    let gateway = TestGateway::start_with(no_delay).await;
    let mut client = with_orders(&gateway).await;
    let start_offset = "INSERT INTO queue.metadata_queue_consumer_offset (consumer_group, topic_id, partition_id, offset_value) \
        SELECT 'g', id, 0, 7 FROM queue.metadata_queue_topic";
    sqlx::raw_sql(start_offset).execute(&mut gateway.database().connection().await).await.unwrap();
    for request in [join("g", "a", "orders"), heartbeat("g", "a", -1)] {
        assert_eq!(client.call(1, request).await.error_code, 0, "a pgQueue worker's group accepts share members");
        let classic_join = client.call(9, group_requests::join("g", "")).await;
        assert_eq!(classic_join.error_code, ErrorCode::InconsistentGroupProtocol.code());
        assert_eq!(client.call(1, consumer_protocol::join("g", "b", "orders")).await.error_code, NOT_FOUND);
        assert_eq!(committed(&client.call(9, commit("g", "orders", 1)).await), NOT_FOUND);
        assert_eq!(fetched(&mut client, 9, "g", "orders").await, (0, -1, String::new()));
        let offset_delete = OffsetDeleteRequest::default().with_group_id(group("g"));
        assert_eq!(client.call(0, offset_delete).await.error_code, NOT_FOUND);
        let described = client.call(6, DescribeGroupsRequest::default().with_groups(vec![group("g")])).await;
        assert_eq!(described.groups[0].error_code, NOT_FOUND);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn groups_of_other_kafka_consumers_reject_share_members() {
    let gateway = TestGateway::start_with(no_delay).await;
    let mut client = with_orders(&gateway).await;
    group_requests::joined(&mut client, 9, "classic").await;
    assert_eq!(committed(&client.call(9, commit("simple", "orders", 1)).await), 0);
    let consumer = consumer_protocol::join("empty", "a", "orders");
    for request in [consumer.clone(), consumer.with_member_epoch(-1)] {
        assert_eq!(client.call(1, request).await.error_code, 0);
    }
    let before = list(&mut client).await;
    for group_id in ["classic", "simple", "empty"] {
        assert_eq!(client.call(1, join(group_id, "a", "orders")).await.error_code, NOT_FOUND, "{group_id}");
        assert_eq!(describe(&mut client, group_id).await.error_code, NOT_FOUND, "{group_id}");
    }
    assert_eq!(list(&mut client).await, before);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_group_configuration_sets_the_heartbeat_interval_and_session_timeout() {
    let gateway = TestGateway::start_with(|config| {
        config.server.share_groups.group_share_min_session_timeout_ms = 1;
        config.server.share_groups.group_share_min_heartbeat_interval_ms = 1;
        config.server.share_groups.group_share_session_timeout_ms = 600_000;
        config.server.share_groups.group_share_max_session_timeout_ms = 600_000;
    })
    .await;
    let mut client = with_orders(&gateway).await;
    alter_configs::set(&mut client, GROUP_RESOURCE, "g", "share.heartbeat.interval.ms", "100").await;
    alter_configs::set(&mut client, GROUP_RESOURCE, "g", "share.session.timeout.ms", "200").await;
    // On a slow machine, a heartbeat does not wait for the configuration to be read.
    wait_until("the new interval", async || {
        client.call(1, join("g", "a", "orders")).await.heartbeat_interval_ms == 100
    })
    .await;
    let wait = Wait::start();
    while describe(&mut client, "g").await.group_state.as_str() != "Empty" {
        wait.pause("the session did not expire").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn acls_apply_to_the_group_and_its_topics() {
    let gateway = TestGateway::start_with(|config| {
        config.server.authorizer.authorizer = Authorizer::Standard;
        config.server.authorizer.allow_everyone_if_no_acl_found = true;
    })
    .await;
    let mut client = with_orders(&gateway).await;
    assert_eq!(client.call(1, join("g", "a", "orders")).await.error_code, 0);
    reserve(&gateway, [("GROUP", "private"), ("TOPIC", "orders")]).await;
    let (topic_denied, group_denied) = (ErrorCode::TopicAuthorizationFailed, ErrorCode::GroupAuthorizationFailed);
    let wait = Wait::start();
    while describe(&mut client, "g").await.error_code != topic_denied.code() {
        wait.pause("the ACLs did not take effect").await;
    }
    assert_eq!(client.call(1, join("g", "b", "orders")).await.error_code, topic_denied.code());
    assert_eq!(client.call(1, join("private", "a", "other")).await.error_code, group_denied.code());
    assert_eq!(describe(&mut client, "private").await.error_code, group_denied.code());
}

/// Gives the resources to another user, which denies them to the test's clients.
pub(crate) async fn reserve(gateway: &TestGateway, resources: [(&str, &str); 2]) {
    let acls = resources.map(|(resource_type, name)| {
        let [resource_type, resource_name, pattern_type, principal, host, operation, permission_type] =
            [resource_type, name, "LITERAL", "User:other", "*", "READ", "ALLOW"].map(Into::into);
        Acl { resource_type, resource_name, pattern_type, principal, host, operation, permission_type }
    });
    gateway.database().store().security.create_acls(&acls).await.unwrap();
}

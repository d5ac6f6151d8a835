//! Consumer protocol groups (KIP-848) on PostgreSQL. The `groups` crate tests the protocol's rules.

use gateway::config::{Authorizer, Config};
use kafka_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest as Request, ConsumerGroupHeartbeatResponse,
    CreateTopicsRequest, DeleteGroupsRequest, ListGroupsRequest, consumer_group_describe_response::DescribedGroup,
    consumer_group_heartbeat_request::TopicPartitions,
};
use local_postgres::StopMode;
use store::Acl;
use testkit::{Client, TestDatabase, TestGateway, Wait};
use wire::ErrorCode;

use crate::{
    alter_configs,
    group_requests::{self, commit, committed, group, text},
    samples::{creatable, topic_name},
};

const GROUP_RESOURCE: i8 = 32;

pub(crate) fn join(group_id: &str, member_id: &str, topic: &str) -> Request {
    Request::default()
        .with_group_id(group(group_id))
        .with_member_id(text(member_id))
        .with_rebalance_timeout_ms(60_000)
        .with_subscribed_topic_names(Some(vec![topic_name(topic)]))
        .with_topic_partitions(Some(Vec::new()))
}

fn no_delay(config: &mut Config) {
    config.server.consumer_groups.group_consumer_assignment_interval_ms = 0;
}

/// A member of group `g` that acknowledges each assignment in its next heartbeat.
struct Member {
    request: Request,
}

impl Member {
    fn new(member_id: &str) -> Member {
        Member { request: join("g", member_id, "orders") }
    }

    async fn heartbeat(&mut self, client: &mut Client) -> ConsumerGroupHeartbeatResponse {
        let response = client.call(1, self.request.clone()).await;
        if response.error_code == 0 {
            self.request.member_epoch = response.member_epoch;
        }
        if let Some(assignment) = &response.assignment {
            let topics = assignment.topic_partitions.iter();
            let topics = topics
                .map(|it| TopicPartitions::default().with_topic_id(it.topic_id).with_partitions(it.partitions.clone()));
            self.request.topic_partitions = Some(topics.collect());
        }
        response
    }

    fn owned(&self) -> usize {
        self.request.topic_partitions.iter().flatten().map(|topic| topic.partitions.len()).sum()
    }

    async fn wait_to_own(&mut self, client: &mut Client, count: usize) {
        let wait = Wait::start();
        loop {
            let response = self.heartbeat(client).await;
            if response.error_code == 0 && self.owned() == count {
                return;
            }
            let is_retriable =
                response.error_code == 0 || ErrorCode::from_code(response.error_code).unwrap().is_retriable();
            assert!(is_retriable, "{response:?}");
            wait.pause(format!("{response:?}")).await;
        }
    }
}

async fn create_topic(client: &mut Client, name: &str, partitions: i32) {
    let request = CreateTopicsRequest::default().with_topics(vec![creatable(name, partitions)]);
    assert_eq!(client.call(7, request).await.topics[0].error_code, 0);
}

/// Two members with two partitions each. One has an ID that PostgreSQL can neither index nor store as text.
async fn stable_group(client: &mut Client) -> [Member; 2] {
    create_topic(client, "orders", 4).await;
    let long_id: String = (0..200).map(|_| uuid::Uuid::new_v4().to_string()).collect();
    let mut members = [Member::new("a"), Member::new(&format!("b\0{long_id}"))];
    for _ in 0..4 {
        for member in &mut members {
            assert_eq!(member.heartbeat(client).await.error_code, 0);
        }
    }
    assert_eq!((describe(client).await.group_state.as_str(), members[0].owned()), ("Stable", 2));
    members
}

async fn describe(client: &mut Client) -> DescribedGroup {
    client.call(1, ConsumerGroupDescribeRequest::default().with_group_ids(vec![group("g")])).await.groups.remove(0)
}

async fn query(database: &TestDatabase, sql: &'static str) -> Vec<String> {
    sqlx::query_scalar(sql).fetch_all(&mut database.connection().await).await.unwrap()
}

/// Changes whenever a row is written or locked.
const ROW_VERSIONS: &str = "SELECT concat_ws(' ', xmin, xmax) FROM queue.metadata_queue_kafka_group \
    UNION ALL SELECT concat_ws(' ', xmin, xmax) FROM queue.metadata_queue_kafka_group_member ORDER BY 1";

#[tokio::test(flavor = "multi_thread")]
async fn heartbeats_and_a_restart_write_nothing_and_cause_no_rebalance() {
    let gateway = TestGateway::start_with(no_delay).await;
    let mut client = gateway.client().await;
    let mut members = stable_group(&mut client).await;
    let before = (describe(&mut client).await, query(gateway.database(), ROW_VERSIONS).await);
    assert_eq!(before.1.len(), 3);

    let gateway = TestGateway::start_on(gateway.stop().await.0, no_delay).await;
    let mut client = gateway.client().await;
    for _ in 0..3 {
        for member in &mut members {
            member.wait_to_own(&mut client, 2).await;
        }
    }
    assert_eq!((describe(&mut client).await, query(gateway.database(), ROW_VERSIONS).await), before);
}

#[tokio::test(flavor = "multi_thread")]
async fn partitions_are_leased_until_the_last_member_leaves() {
    const LEASES: &str = "SELECT left(lock_owner, 3) FROM queue.metadata_queue_kafka_partition_lease \
        WHERE locked_until > now() ORDER BY partition_id";
    let gateway = TestGateway::start_with(no_delay).await;
    let mut client = gateway.client().await;
    create_topic(&mut client, "orders", 2).await;
    let (mut a, mut b) = (Member::new("a"), Member::new("b"));
    a.heartbeat(&mut client).await;
    assert_eq!(query(gateway.database(), LEASES).await, ["g:a", "g:a"]);
    b.heartbeat(&mut client).await;
    a.wait_to_own(&mut client, 1).await;
    a.heartbeat(&mut client).await;
    assert_eq!(query(gateway.database(), LEASES).await, ["g:a", "g:a"], "workers stay out during the handover");
    b.wait_to_own(&mut client, 1).await;
    assert_eq!(query(gateway.database(), LEASES).await, ["g:a", "g:b"]);

    let delete = DeleteGroupsRequest::default().with_groups_names(vec![group("g")]);
    assert_eq!(client.call(2, delete.clone()).await.results[0].error_code, ErrorCode::NonEmptyGroup.code());
    for member in [a, b] {
        assert_eq!(client.call(1, member.request.with_member_epoch(-1)).await.error_code, 0);
    }
    assert_eq!(query(gateway.database(), LEASES).await, [""; 0]);
    let listed = client.call(5, ListGroupsRequest::default()).await.groups.remove(0);
    assert_eq!((listed.group_type.as_str(), listed.group_state.as_str()), ("consumer", "Empty"));
    assert_eq!(client.call(2, delete).await.results[0].error_code, 0);
    assert_eq!(query(gateway.database(), ROW_VERSIONS).await, [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_lease_does_not_touch_the_other_leases() {
    const FIRST_LEASES: &str = "SELECT concat_ws(' ', xmin, xmax) FROM queue.metadata_queue_kafka_partition_lease \
        WHERE consumer_group = 'g' ORDER BY partition_id";
    const REGISTERED: &str = "SELECT consumer_group FROM queue.metadata_queue_consumer_registration";
    let gateway = TestGateway::start_with(|config| {
        config.server.consumer_groups.group_consumer_session_timeout_ms = 3_600_000;
        config.server.consumer_groups.group_consumer_max_session_timeout_ms = 3_600_000;
    })
    .await;
    let mut client = gateway.client().await;
    create_topic(&mut client, "orders", 2).await;
    // Each run of the lease task registers the new groups first, so it shows that the previous run has finished.
    let mut versions = Vec::new();
    for group_id in ["g", "second", "third", "fourth"] {
        assert_eq!(client.call(1, join(group_id, "a", "orders")).await.error_code, 0);
        let wait = Wait::start();
        while !query(gateway.database(), REGISTERED).await.iter().any(|registered| registered == group_id) {
            wait.pause(format!("{group_id} was not registered")).await;
        }
        versions.push(query(gateway.database(), FIRST_LEASES).await);
    }
    assert_eq!(versions[1], versions[3]);
}

#[tokio::test(flavor = "multi_thread")]
async fn members_keep_their_partitions_while_postgres_is_unavailable() {
    let gateway = TestGateway::start_on(TestDatabase::on_private_server().await, no_delay).await;
    let mut client = gateway.client().await;
    let [mut a, b] = stable_group(&mut client).await;
    let before = describe(&mut client).await;
    let leave = b.request.with_member_epoch(-1);

    gateway.database().server().stop(StopMode::Immediate).unwrap();
    for request in [leave.clone(), join("g", "c", "orders")] {
        assert_eq!(client.call(1, request).await.error_code, ErrorCode::CoordinatorNotAvailable.code());
        assert_eq!((a.heartbeat(&mut client).await.error_code, a.owned()), (0, 2));
    }
    assert_eq!(describe(&mut client).await, before);

    gateway.database().server().restart().unwrap();
    Member { request: leave }.wait_to_own(&mut client, 2).await;
    a.wait_to_own(&mut client, 4).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_are_not_applied_to_restored_rows() {
    let gateway = TestGateway::start_with(no_delay).await;
    let (mut client, mut sql) = (gateway.client().await, gateway.database().connection().await);
    let [mut a, b] = stable_group(&mut client).await;
    let backup = "SET search_path TO queue; CREATE TEMP TABLE groups AS TABLE metadata_queue_kafka_group; \
        CREATE TEMP TABLE members AS TABLE metadata_queue_kafka_group_member";
    sqlx::raw_sql(backup).execute(&mut sql).await.unwrap();
    assert_eq!(client.call(1, b.request.with_member_epoch(-1)).await.error_code, 0);
    a.wait_to_own(&mut client, 4).await;
    let restore = "DELETE FROM metadata_queue_kafka_group; INSERT INTO metadata_queue_kafka_group TABLE groups; \
        INSERT INTO metadata_queue_kafka_group_member TABLE members";
    sqlx::raw_sql(restore).execute(&mut sql).await.unwrap();
    Member::new("c").wait_to_own(&mut client, 0).await;
    let before = describe(&mut client).await;

    let gateway = TestGateway::start_on(gateway.stop().await.0, no_delay).await;
    assert_eq!(describe(&mut gateway.client().await).await, before);
}

#[tokio::test(flavor = "multi_thread")]
async fn joins_that_wait_for_a_locked_row_fail_together() {
    let gateway = TestGateway::start_with(no_delay).await;
    let (mut client, mut sql) = (gateway.client().await, gateway.database().connection().await);
    stable_group(&mut client).await;
    sqlx::raw_sql("BEGIN; SELECT FROM queue.metadata_queue_kafka_group FOR UPDATE").execute(&mut sql).await.unwrap();
    let mut joins = tokio::task::JoinSet::new();
    for member_id in ["c", "d", "e"] {
        let mut client = gateway.client().await;
        joins.spawn(async move { client.call(1, join("g", member_id, "orders")).await.error_code });
    }
    let first = joins.join_next().await.unwrap().unwrap();
    // A join that made its own attempt would now succeed.
    sqlx::raw_sql("ROLLBACK").execute(&mut sql).await.unwrap();
    let unavailable = ErrorCode::CoordinatorNotAvailable.code();
    assert_eq!((first, joins.join_all().await), (unavailable, vec![unavailable; 2]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pattern_follows_acls_and_topics_changed_by_sql() {
    let gateway = TestGateway::start_with(|config| {
        no_delay(config);
        config.server.authorizer.authorizer = Authorizer::Standard;
        config.server.authorizer.allow_everyone_if_no_acl_found = true;
    })
    .await;
    let mut client = gateway.client().await;
    for (name, partitions) in [("orders", 1), ("orders-eu", 2), ("old-orders", 4)] {
        create_topic(&mut client, name, partitions).await;
    }
    let by_pattern =
        |regex| join("g", "a", "").with_subscribed_topic_names(None).with_subscribed_topic_regex(Some(text(regex)));
    assert_eq!(client.call(1, by_pattern("orders(")).await.error_code, ErrorCode::InvalidRegularExpression.code());
    assert_eq!(describe(&mut client).await.error_code, ErrorCode::GroupIdNotFound.code());
    let mut member = Member { request: by_pattern("orders.*") };
    member.wait_to_own(&mut client, 3).await;

    let grow = "UPDATE queue.metadata_queue_topic SET partition_count = 8 WHERE topic_name = 'orders' RETURNING ''";
    query(gateway.database(), grow).await;
    member.wait_to_own(&mut client, 10).await;

    let [resource_type, resource_name, pattern_type, principal, host, operation, permission_type] =
        ["TOPIC", "orders-eu", "LITERAL", "User:other", "*", "READ", "ALLOW"].map(Into::into);
    let acl = Acl { resource_type, resource_name, pattern_type, principal, host, operation, permission_type };
    gateway.database().store().security.create_acls(&[acl]).await.unwrap();
    member.wait_to_own(&mut client, 8).await;
    let by_name = client.call(1, join("g", "b", "orders-eu")).await;
    assert_eq!(by_name.error_code, ErrorCode::TopicAuthorizationFailed.code());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_group_configuration_sets_the_heartbeat_interval_and_session_timeout() {
    let gateway = TestGateway::start_with(|config| {
        no_delay(config);
        config.server.consumer_groups.group_consumer_min_session_timeout_ms = 1;
        config.server.consumer_groups.group_consumer_min_heartbeat_interval_ms = 1;
        config.server.consumer_groups.group_consumer_session_timeout_ms = 600_000;
        config.server.consumer_groups.group_consumer_max_session_timeout_ms = 600_000;
    })
    .await;
    let mut client = gateway.client().await;
    let [mut a, mut b] = stable_group(&mut client).await;
    alter_configs::set(&mut client, GROUP_RESOURCE, "g", "consumer.heartbeat.interval.ms", "700").await;
    alter_configs::set(&mut client, GROUP_RESOURCE, "g", "consumer.session.timeout.ms", "5000").await;
    // On a slow machine, a heartbeat does not wait for the configuration to be read.
    let wait = Wait::start();
    while b.heartbeat(&mut client).await.heartbeat_interval_ms != 700 {
        wait.pause("the new heartbeat interval").await;
    }
    a.wait_to_own(&mut client, 4).await;
    let late = commit("g", "orders", 1).with_member_id(b.request.member_id);
    let late = late.with_generation_id_or_member_epoch(b.request.member_epoch);
    assert_eq!(committed(&client.call(9, late).await), ErrorCode::UnknownMemberId.code());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_group_of_an_unknown_type_is_not_changed() {
    let database = TestDatabase::new().await;
    let insert = "INSERT INTO queue.metadata_queue_kafka_group SELECT 'g', slot, 1, 7, 'future', true, \
        '{\"type\":\"future\",\"version\":1}' FROM queue.metadata_queue_kafka_coordinator_slot LIMIT 1 RETURNING ''";
    query(&database, insert).await;
    let before = query(&database, ROW_VERSIONS).await;
    let gateway = TestGateway::start_on(database, no_delay).await;
    let mut client = group_requests::with_topic(&gateway).await;
    let codes = [
        client.call(1, join("g", "a", "orders")).await.error_code,
        client.call(3, group_requests::join("g", "")).await.error_code,
        client.call(2, DeleteGroupsRequest::default().with_groups_names(vec![group("g")])).await.results[0].error_code,
        committed(&client.call(8, commit("g", "orders", 0)).await),
    ];
    use ErrorCode::{GroupIdNotFound, InconsistentGroupProtocol, NonEmptyGroup, UnknownMemberId};
    assert_eq!(
        codes,
        [GroupIdNotFound, InconsistentGroupProtocol, NonEmptyGroup, UnknownMemberId].map(ErrorCode::code)
    );
    assert_eq!(query(gateway.database(), ROW_VERSIONS).await, before);
}

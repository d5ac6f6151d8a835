//! The administration of share group offsets, with SQL workers as the consumers.

use std::time::Duration;

use gateway::config::Authorizer;
use kafka_protocol::messages::{
    AlterShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequest,
    alter_share_group_offsets_request::{AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic},
    delete_share_group_offsets_request::DeleteShareGroupOffsetsRequestTopic,
};
use sqlx::PgConnection;
use testkit::{Client, TestGateway, Wait};
use wire::{
    ErrorCode,
    messages::{
        DescribeShareGroupOffsetsRequest,
        describe_share_group_offsets_request::{
            DescribeShareGroupOffsetsRequestGroup, DescribeShareGroupOffsetsRequestTopic,
        },
    },
};

use crate::{
    group_requests::{commit, committed, group},
    samples::{batch, produce, topic_name},
    share_groups::{delete, describe, heartbeat, join, list, reserve, with_orders},
};

const UNKNOWN_TOPIC: i16 = ErrorCode::UnknownTopicOrPartition.code();
const NOT_FOUND: i16 = ErrorCode::GroupIdNotFound.code();

/// For partition 0 of the topic, or for all partitions of the group.
pub(crate) fn describe_request(group_id: &str, topic: Option<&str>) -> DescribeShareGroupOffsetsRequest {
    let topics = topic.map(|name| {
        vec![
            DescribeShareGroupOffsetsRequestTopic::default().with_topic_name(topic_name(name)).with_partitions(vec![0]),
        ]
    });
    let group = DescribeShareGroupOffsetsRequestGroup::default().with_group_id(group(group_id)).with_topics(topics);
    DescribeShareGroupOffsetsRequest::default().with_groups(vec![group])
}

pub(crate) fn alter_request(group_id: &str, topic: &str, offsets: &[(i32, i64)]) -> AlterShareGroupOffsetsRequest {
    let partitions = offsets.iter().map(|(index, offset)| {
        AlterShareGroupOffsetsRequestPartition::default().with_partition_index(*index).with_start_offset(*offset)
    });
    let topic = AlterShareGroupOffsetsRequestTopic::default().with_topic_name(topic_name(topic));
    AlterShareGroupOffsetsRequest::default()
        .with_group_id(group(group_id))
        .with_topics(vec![topic.with_partitions(partitions.collect())])
}

pub(crate) fn delete_request(group_id: &str, topic: &str) -> DeleteShareGroupOffsetsRequest {
    let topic = DeleteShareGroupOffsetsRequestTopic::default().with_topic_name(topic_name(topic));
    DeleteShareGroupOffsetsRequest::default().with_group_id(group(group_id)).with_topics(vec![topic])
}

/// The error code, start offset and lag of partition 0, if the response has it.
async fn position(client: &mut Client, group_id: &str, topic: Option<&str>) -> Option<(i16, i64, i64)> {
    let group = client.call(1, describe_request(group_id, topic)).await.groups.remove(0);
    assert_eq!(group.error_code, 0);
    let first = group.topics.iter().flat_map(|topic| &topic.partitions).find(|it| it.partition_index == 0)?;
    Some((first.error_code, first.start_offset, first.lag))
}

/// With offsets 0 to 4 in partition 0 of `orders`.
async fn with_records(gateway: &TestGateway) -> (Client, PgConnection) {
    let mut client = with_orders(gateway).await;
    for _ in 0..5 {
        let response = client.call(9, produce("orders", -1, batch(b"job"))).await;
        assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
    }
    (client, gateway.database().connection().await)
}

/// Receives all available records as group `g`, acknowledges some of them, and returns the offsets received.
async fn work(sql: &mut PgConnection, acknowledged: &[i64]) -> Vec<i64> {
    let receive =
        "SELECT \"offset\", receipt FROM queue.metadata_queue_receive('g', 'orders', 10, '1 hour') ORDER BY 1";
    let received: Vec<(i64, String)> = sqlx::query_as(receive).fetch_all(&mut *sql).await.unwrap();
    for (_, receipt) in received.iter().filter(|(offset, _)| acknowledged.contains(offset)) {
        sqlx::query("SELECT queue.metadata_queue_ack($1::text)").bind(receipt).execute(&mut *sql).await.unwrap();
    }
    received.into_iter().map(|(offset, _)| offset).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_group_of_sql_workers_is_administered_as_a_share_group() {
    let gateway = TestGateway::start().await;
    let (mut client, mut sql) = with_records(&gateway).await;
    assert_eq!(work(&mut sql, &[0, 3]).await, [0, 1, 2, 3, 4]);
    assert_eq!(list(&mut client).await, ["g share share Empty"]);
    assert_eq!(describe(&mut client, "g").await.group_state.as_str(), "Empty");
    assert_eq!(position(&mut client, "g", None).await, Some((0, 1, 3)));

    assert_eq!(client.call(0, delete_request("g", "orders")).await.responses[0].error_code, 0);
    assert_eq!(position(&mut client, "g", Some("orders")).await, Some((0, -1, -1)));
    assert_eq!(work(&mut sql, &[0]).await, [0, 1, 2, 3, 4]);

    assert_eq!(delete(&mut client, "g").await, 0);
    assert_eq!((list(&mut client).await, position(&mut client, "g", None).await), (vec![], None));
    assert_eq!(delete(&mut client, "g").await, NOT_FOUND);
    assert_eq!(work(&mut sql, &[0, 1, 2, 3]).await, [0, 1, 2, 3, 4]);

    assert_eq!(client.call(0, alter_request("g", "orders", &[(0, 2)])).await.error_code, 0);
    assert_eq!(position(&mut client, "g", None).await, Some((0, 2, 3)));
    assert_eq!(work(&mut sql, &[]).await, [2, 3, 4]);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_offsets_of_an_empty_share_group_can_change() {
    let gateway = TestGateway::start().await;
    let (mut client, _) = with_records(&gateway).await;
    assert_eq!(client.call(0, delete_request("g", "orders")).await.error_code, NOT_FOUND);
    let altered = client.call(0, alter_request("g", "orders", &[(0, 4), (1, -1), (2, 0)])).await;
    let codes = Vec::from_iter(altered.responses[0].partitions.iter().map(|partition| partition.error_code));
    assert_eq!(codes, [0, ErrorCode::InvalidRequest.code(), UNKNOWN_TOPIC]);
    assert_eq!(list(&mut client).await, ["g share share Empty"]);

    assert_eq!(client.call(1, join("g", "a", "orders")).await.error_code, 0);
    assert_eq!(committed(&client.call(9, commit("simple", "orders", 1)).await), 0);
    for (group_id, code) in [("g", ErrorCode::NonEmptyGroup.code()), ("simple", NOT_FOUND)] {
        assert_eq!(client.call(0, alter_request(group_id, "orders", &[(0, 0)])).await.error_code, code);
        assert_eq!(client.call(0, delete_request(group_id, "orders")).await.error_code, code);
    }
    assert_eq!(position(&mut client, "g", Some("orders")).await, Some((0, 4, 1)));
    assert_eq!(position(&mut client, "g", Some("unknown")).await, Some((0, -1, -1)));
    assert_eq!(position(&mut client, "simple", None).await, None);
    assert_eq!(client.call(1, join("new", "a", "orders")).await.error_code, 0);
    assert_eq!(position(&mut client, "new", None).await, Some((0, -1, -1)), "assigned, but never fetched");

    assert_eq!(client.call(1, heartbeat("g", "a", -1)).await.error_code, 0);
    for code in [0, UNKNOWN_TOPIC] {
        assert_eq!(client.call(0, delete_request("g", "orders")).await.responses[0].error_code, code);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_offsets_of_a_queue_do_not_expire() {
    let gateway = TestGateway::start().await;
    let (mut client, mut sql) = with_records(&gateway).await;
    for group_id in ["g", "simple"] {
        assert_eq!(committed(&client.call(9, commit(group_id, "orders", 3)).await), 0);
    }
    assert_eq!(work(&mut sql, &[]).await, [3, 4]);
    let (database, _) = gateway.stop().await;
    let age = "UPDATE queue.metadata_queue_consumer_offset SET kafka_committed_at = now() - interval '1 day'; \
        DELETE FROM queue.metadata_queue_consumer_registration";
    sqlx::raw_sql(age).execute(&mut sql).await.unwrap();
    let groups = &database.store().groups;
    assert_eq!(groups.expire_offsets(Duration::from_secs(60), &[], &[]).await.unwrap(), 1);
    assert_eq!(groups.groups_with_offsets().await.unwrap(), ["g"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn acls_apply_to_the_group_and_its_topics() {
    let gateway = TestGateway::start_with(|config| {
        config.server.authorizer.authorizer = Authorizer::Standard;
        config.server.authorizer.allow_everyone_if_no_acl_found = true;
    })
    .await;
    let (mut client, mut sql) = with_records(&gateway).await;
    work(&mut sql, &[0]).await;
    reserve(&gateway, [("GROUP", "private"), ("TOPIC", "orders")]).await;
    let wait = Wait::start();
    while position(&mut client, "g", None).await.is_some() {
        wait.pause("the topic is still listed").await;
    }
    let denied = ErrorCode::TopicAuthorizationFailed.code();
    assert_eq!(position(&mut client, "g", Some("orders")).await, Some((denied, -1, -1)));
    assert_eq!(
        client.call(0, alter_request("g", "orders", &[(0, 0)])).await.responses[0].partitions[0].error_code,
        denied
    );
    assert_eq!(client.call(0, delete_request("g", "orders")).await.responses[0].error_code, denied);
    assert_eq!(gateway.database().store().queues.start_offsets("g").await.unwrap()[0].offset, 1);

    let denied = ErrorCode::GroupAuthorizationFailed.code();
    assert_eq!(client.call(0, describe_request("private", None)).await.groups[0].error_code, denied);
    assert_eq!(client.call(0, alter_request("private", "other", &[(0, 0)])).await.error_code, denied);
    assert_eq!(client.call(0, delete_request("private", "other")).await.error_code, denied);
}

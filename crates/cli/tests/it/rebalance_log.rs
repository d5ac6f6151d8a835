//! The log lines of rebalances.

use kafka_protocol::{
    messages::{
        ConsumerGroupHeartbeatRequest, GroupId, JoinGroupRequest, LeaveGroupRequest, ShareGroupHeartbeatRequest,
        TopicName, join_group_request::JoinGroupRequestProtocol,
    },
    protocol::StrBytes,
};
use testkit::{Client, TestDatabase};

use crate::logged_server::Server;

async fn start(database: &TestDatabase) -> (Server, Client) {
    let options = ["--group-initial-rebalance-delay-ms=0", "--group-min-session-timeout-ms=1000", "--topic=t:2"];
    let server = Server::start(database, "info", &options);
    let line = server.read_until("serving").pop().unwrap();
    let address = line["advertised"].as_str().unwrap().split_once("://").unwrap().1.parse().unwrap();
    (server, Client::connect(address).await)
}

/// The next rebalance as "group, type, reason, generation, members".
fn logged(server: &Server) -> String {
    let line = server.read_until("group rebalanced").pop().unwrap();
    let fields = ["group", "group_type", "reason", "generation", "members"];
    fields.map(|field| line[field].to_string().replace('"', "")).join(", ")
}

fn group(id: &'static str) -> GroupId {
    GroupId(id.into())
}

fn topics(names: &[&'static str]) -> Option<Vec<TopicName>> {
    Some(names.iter().map(|name| TopicName((*name).into())).collect())
}

fn consumer_heartbeat(group_id: &'static str, member_id: &str, epoch: i32) -> ConsumerGroupHeartbeatRequest {
    let request = ConsumerGroupHeartbeatRequest::default()
        .with_group_id(group(group_id))
        .with_member_id(StrBytes::from_string(member_id.to_owned()))
        .with_member_epoch(epoch);
    if epoch != 0 {
        return request;
    }
    request
        .with_rebalance_timeout_ms(60_000)
        .with_subscribed_topic_names(topics(&["t"]))
        .with_topic_partitions(Some(Vec::new()))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_classic_group_logs_each_generation() {
    let database = TestDatabase::new().await;
    let (server, mut client) = start(&database).await;
    let join = |session_timeout_ms, metadata: &'static str| {
        let protocol = JoinGroupRequestProtocol::default().with_name("range".into()).with_metadata(metadata.into());
        JoinGroupRequest::default()
            .with_group_id(group("g"))
            .with_session_timeout_ms(session_timeout_ms)
            .with_rebalance_timeout_ms(60_000)
            .with_protocol_type("test".into())
            .with_protocols(vec![protocol])
    };
    let member_id = client.call(3, join(60_000, "a")).await.member_id;
    assert_eq!(logged(&server), "g, classic, member joined, 1, 1");
    client.call(3, join(60_000, "b").with_member_id(member_id.clone())).await;
    assert_eq!(logged(&server), "g, classic, subscription changed, 2, 1");
    client.call(1, LeaveGroupRequest::default().with_group_id(group("g")).with_member_id(member_id)).await;
    assert_eq!(logged(&server), "g, classic, member left, 3, 0");
    client.call(3, join(1_000, "a")).await;
    assert_eq!(logged(&server), "g, classic, member joined, 4, 1");
    assert_eq!(logged(&server), "g, classic, session timeout, 5, 0");
}

#[tokio::test(flavor = "multi_thread")]
async fn consumer_and_share_groups_log_each_epoch_up_to_a_limit() {
    let database = TestDatabase::new().await;
    let (server, mut client) = start(&database).await;
    let epoch = client.call(1, consumer_heartbeat("c", "a", 0)).await.member_epoch;
    assert_eq!(logged(&server), "c, consumer, member joined, 2, 1");
    client.call(1, consumer_heartbeat("c", "a", epoch)).await;
    client.call(1, consumer_heartbeat("c", "a", epoch).with_subscribed_topic_names(topics(&["t", "u"]))).await;
    assert_eq!(logged(&server), "c, consumer, subscription changed, 3, 1");
    client.call(1, consumer_heartbeat("c", "a", -1)).await;
    assert_eq!(logged(&server), "c, consumer, member left, 4, 0");

    for member in 1..=20 {
        assert_eq!(client.call(1, consumer_heartbeat("c", &member.to_string(), 0)).await.error_code, 0);
    }
    for members in 1..=7 {
        assert_eq!(logged(&server), format!("c, consumer, member joined, {}, {members}", members + 4));
    }

    let share = ShareGroupHeartbeatRequest::default().with_group_id(group("s")).with_member_id("a".into());
    client.call(1, share.clone().with_subscribed_topic_names(topics(&["t"]))).await;
    assert_eq!(logged(&server), "s, share, member joined, 2, 1");
    client.call(1, share.with_member_epoch(-1)).await;
    assert_eq!(logged(&server), "s, share, member left, 3, 0");
}

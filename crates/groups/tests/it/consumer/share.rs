//! Share groups (KIP-932), on the same simulated coordinator as consumer groups.

use groups::{
    DescribedShareGroup, Environment, GroupError, GroupType, ShareConfig, ShareHeartbeatReply, ShareHeartbeatRequest,
    StoredGroup,
};

use super::server::{self, Server, Write};

/// The group row and then the member rows of [`with_two_members`], from a release that gave each member one partition.
/// Never change the file.
const SHARE_V1: &str = include_str!("../../../testdata/stored/share_v1.jsonl");

const CONFIG: ShareConfig = ShareConfig {
    session_timeout_ms: 45_000,
    heartbeat_interval_ms: 5_000,
    waiting_heartbeat_interval_ms: 500,
    assignment_interval_ms: 0,
    max_size: 3,
};

fn heartbeat(member_id: &str, member_epoch: i32) -> ShareHeartbeatRequest {
    ShareHeartbeatRequest { member_id: member_id.into(), member_epoch, ..ShareHeartbeatRequest::default() }
}

fn subscribe(member_id: &str, member_epoch: i32, topic: &str) -> ShareHeartbeatRequest {
    ShareHeartbeatRequest { topic_names: Some([topic.into()].into()), ..heartbeat(member_id, member_epoch) }
}

fn join(member_id: &str) -> ShareHeartbeatRequest {
    subscribe(member_id, 0, "t")
}

fn try_send(
    server: &mut Server,
    share_config: ShareConfig,
    request: &ShareHeartbeatRequest,
) -> Result<ShareHeartbeatReply, GroupError> {
    let environment = Environment { share_config, ..server.environment() };
    let (reply, outcome) = server.group.share_heartbeat(server.now, environment, request)?;
    assert!(outcome.acquired.is_empty(), "share members take no leases");
    server.apply(outcome).map(|()| reply)
}

/// Returns the member epoch, and the assigned partition indexes if the response has an assignment.
fn send(server: &mut Server, request: ShareHeartbeatRequest) -> (i32, Option<Vec<i32>>) {
    let reply = try_send(server, CONFIG, &request).unwrap();
    (reply.member_epoch, reply.assignment.map(|all| all.iter().map(|partition| partition.index).collect()))
}

fn describe(server: &Server) -> DescribedShareGroup {
    server.group.describe_share_group().unwrap()
}

fn convert(server: &mut Server) -> Result<(), GroupError> {
    let outcome = server.group.convert_to_share(server.now)?;
    server.apply(outcome)
}

/// A group at epoch 3, in which `a` and `b` have both partitions of `t`.
fn with_two_members() -> Server {
    let mut server = Server::new(2);
    convert(&mut server).unwrap();
    assert_eq!(send(&mut server, join("a")), (2, Some(vec![0, 1])));
    assert_eq!(send(&mut server, join("b")), (3, Some(vec![0, 1])), "no revocation comes first");
    assert_eq!(send(&mut server, heartbeat("a", 2)), (3, None));
    server
}

#[test]
fn version_1_is_read_and_written() {
    let mut server = with_two_members();
    let members = server.member_rows.values().map(|row| String::from_utf8(row.clone()).unwrap());
    let written = Vec::from_iter(server.row.clone().into_iter().chain(members));
    let expected = SHARE_V1.trim_end().replace("[0]", "[0,1]").replace("[1]", "[0,1]");
    assert_eq!(written.join("\n"), expected.replacen("\"assigned_epoch\":3", "\"assigned_epoch\":2", 1));
    let as_older_gateway = StoredGroup::from_json(&written[0].replace("\"share\"", "\"unknown\"")).unwrap();
    assert!(as_older_gateway.group_type() == GroupType::Classic && as_older_gateway.has_members());
    let before = describe(&server);
    server.fail_over();
    assert_eq!(describe(&server), before);
}

#[test]
fn a_group_that_an_earlier_release_stored_gets_all_partitions() {
    let (mut server, mut rows) = (Server::new(2), SHARE_V1.lines());
    server.row = rows.next().map(str::to_owned);
    server.member_rows = ["a", "b"].into_iter().zip(rows).map(|(id, row)| (id.into(), row.into())).collect();
    server.fail_over();
    for member_id in ["a", "b"] {
        assert_eq!(send(&mut server, heartbeat(member_id, 3)), (4, Some(vec![0, 1])));
    }
}

#[test]
fn shared_partitions_cause_no_rebalance_after_a_failover() {
    let mut server = with_two_members();
    assert_eq!(send(&mut server, join("c")), (4, Some(vec![0, 1])));
    server.fail_over();
    let written = server.bytes_written;
    assert_eq!(send(&mut server, heartbeat("c", 4)), (4, None));
    assert_eq!(server.bytes_written, written);
}

#[test]
fn a_lost_assignment_is_repeated_and_other_epochs_are_fenced() {
    let mut server = with_two_members();
    server.set_topic("t", 3);
    for _ in 0..2 {
        assert_eq!(send(&mut server, heartbeat("a", 3)), (4, Some(vec![0, 1, 2])));
    }
    assert_eq!(send(&mut server, heartbeat("a", 4)), (4, None));
    for epoch in [2, 5] {
        assert_eq!(try_send(&mut server, CONFIG, &heartbeat("a", epoch)), Err(GroupError::FencedMemberEpoch));
    }
    assert_eq!(send(&mut server, join("a")), (4, Some(vec![0, 1, 2])));
    for epoch in [4, -1] {
        assert_eq!(try_send(&mut server, CONFIG, &heartbeat("c", epoch)), Err(GroupError::UnknownMemberId));
    }
}

#[test]
fn a_full_group_admits_only_its_members() {
    let mut server = with_two_members();
    send(&mut server, join("c"));
    assert_eq!(try_send(&mut server, CONFIG, &join("d")), Err(GroupError::GroupMaxSizeReached));
    assert_eq!(send(&mut server, join("c")).0, 4);
}

#[test]
fn the_assignment_follows_members_and_topics() {
    let mut server = with_two_members();
    server.pass(30_000);
    send(&mut server, heartbeat("a", 3));
    server.pass(15_000);
    assert_eq!(send(&mut server, heartbeat("a", 3)), (4, None), "the session of b has expired");
    server.set_topic("t", 3);
    assert_eq!(send(&mut server, heartbeat("a", 4)), (5, Some(vec![0, 1, 2])));
    server.set_topic("t", 0);
    assert_eq!(send(&mut server, heartbeat("a", 5)), (6, Some(vec![])));
    assert_eq!(send(&mut server, heartbeat("a", -1)), (-1, None));
    assert!(server.group.is_idle() && server.member_rows.is_empty());
}

#[test]
fn the_assignment_interval_delays_new_partitions_but_not_an_unsubscription() {
    let (mut server, config) = (with_two_members(), ShareConfig { assignment_interval_ms: 1_000, ..CONFIG });
    server.set_topic("u", 1);
    let reply = try_send(&mut server, config, &subscribe("a", 3, "u")).unwrap();
    assert_eq!((reply.member_epoch, reply.heartbeat_interval_ms, reply.assignment), (3, 500, Some([].into())));
    server.pass(1_000);
    let reply = try_send(&mut server, config, &heartbeat("a", 3)).unwrap();
    assert_eq!((reply.heartbeat_interval_ms, reply.assignment), (5_000, Some(server::partitions("u", [0]))));
}

#[test]
fn a_failed_write_changes_nothing() {
    for write in [Write::Fails, Write::CommitsButFails] {
        let mut server = with_two_members();
        let before = describe(&server);
        server.write = write;
        for request in [join("c"), heartbeat("b", -1)] {
            assert_eq!(try_send(&mut server, CONFIG, &request), Err(GroupError::CoordinatorNotAvailable));
            assert_eq!(describe(&server), before);
        }
        server.write = Write::Succeeds;
        send(&mut server, join("d"));
        let before = describe(&server);
        server.fail_over();
        assert_eq!(describe(&server), before);
    }
}

#[test]
fn only_an_idle_group_is_converted() {
    assert_eq!(convert(&mut Server::with_two_members()), Err(GroupError::GroupIdNotFound));
    let mut server = Server::new(1);
    server.write = Write::Fails;
    assert_eq!(convert(&mut server), Err(GroupError::CoordinatorNotAvailable));
    assert_eq!(server.group.group_type(), GroupType::Classic);
}

#[test]
fn invalid_requests_are_rejected() {
    let no_topics = ShareHeartbeatRequest { topic_names: Some([].into()), ..join("a") };
    let blank_rack = ShareHeartbeatRequest { rack_id: Some(" ".into()), ..join("a") };
    for request in [join(""), join(&"a".repeat(37)), heartbeat("a", 0), heartbeat("a", -2), no_topics, blank_rack] {
        assert_eq!(request.validate("g").unwrap_err().error, GroupError::InvalidRequest, "{request:?}");
    }
    assert!(join("a").validate("").is_err() && join(&"a".repeat(36)).validate("g").is_ok());
}

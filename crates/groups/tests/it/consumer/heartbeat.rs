//! Epochs, timeouts, static members and offset commits.

use groups::{Assignor, CommitRequest, ConsumerHeartbeatRequest as Request, GroupError};

use super::server::{Server, ack, heartbeat, join, partitions, pattern};
use crate::driver::{REBALANCE, commit};

#[test]
fn rejected_heartbeats_change_nothing() {
    let mut server = Server::with_two_members();
    server.config.max_size = 2;
    let before = (server.describe(), server.bytes_written);
    for (request, error) in [
        (join("c"), GroupError::GroupMaxSizeReached),
        (heartbeat("c", -1), GroupError::UnknownMemberId),
        (heartbeat("a", 4), GroupError::FencedMemberEpoch),
        (ack("a", 1, 0..3), GroupError::FencedMemberEpoch),
        (heartbeat("a", 2), GroupError::FencedMemberEpoch),
        (ack("a", 2, 0..4), GroupError::FencedMemberEpoch),
        (Request { instance_id: Some("i".into()), ..heartbeat("a", 3) }, GroupError::UnknownMemberId),
    ] {
        assert_eq!(server.try_send(&Request { topic_names: Some([].into()), ..request }), Err(error));
    }
    assert_eq!(server.send(ack("a", 2, 0..3)), (3, None), "the response with epoch 3 was lost");
    assert_eq!((server.describe(), server.bytes_written), before);
}

#[test]
fn strings_that_clients_could_not_read_back_are_rejected() {
    let validate = |length| join(&"m".repeat(length)).validate("g", &[]).map_err(GroupError::from);
    assert_eq!([validate(32_767), validate(32_768)], [Ok(()), Err(GroupError::InvalidRequest)]);
}

#[test]
fn an_unacknowledged_assignment_is_sent_again() {
    let mut server = Server::with_two_members();
    server.send(join("c"));
    assert_eq!(server.send(heartbeat("a", 3)), (3, Some(vec![0, 1])));
    for fails_over in [false, true] {
        if fails_over {
            server.fail_over();
        }
        assert_eq!(server.send(heartbeat("a", 3)), (3, None));
        server.pass(5_000);
        assert_eq!(server.send(heartbeat("a", 3)), (3, Some(vec![0, 1])));
    }
    assert_eq!(server.send(ack("a", 3, 0..2)), (4, None));
    server.pass(5_000);
    assert_eq!(server.send(heartbeat("a", 4)), (4, None));
}

#[test]
fn silent_and_slow_members_are_removed() {
    let mut server = Server::with_two_members();
    server.pass(44_999);
    server.send(heartbeat("a", 3));
    assert_eq!(server.member_ids(), ["a", "b"]);
    server.pass(1);
    assert_eq!(server.send(heartbeat("a", 3)), (4, Some(vec![0, 1, 2, 3, 4, 5])));

    server.send(join("c"));
    for _ in 0..REBALANCE / 10_000 {
        assert_eq!(server.send(ack("a", 4, 0..6)).0, 4);
        server.send(heartbeat("c", 5));
        server.pass(10_000);
    }
    assert_eq!(server.member_ids(), ["c"], "a kept its partitions for the whole rebalance timeout");
}

#[test]
fn a_static_member_restarts_without_a_rebalance() {
    let instance = |request| Request { instance_id: Some("i".into()), ..request };
    let mut server = Server::new(2);
    assert_eq!(server.send(instance(join("old"))), (2, Some(vec![0, 1])));
    assert_eq!(server.try_send(&instance(join("new"))), Err(GroupError::UnreleasedInstanceId));
    assert_eq!(server.send(instance(join("old"))), (2, Some(vec![0, 1])), "the join response was lost");
    assert_eq!(server.send(instance(heartbeat("old", -2))), (-2, None));
    server.fail_over();
    assert_eq!(server.send(instance(join("new"))), (2, Some(vec![0, 1])));
    assert_eq!(server.try_send(&instance(heartbeat("old", 2))), Err(GroupError::FencedInstanceId));
    assert_eq!(Vec::from_iter(server.member_rows.keys()), ["new"]);
}

#[test]
fn assignments_follow_the_topics() {
    let mut server = Server::new(1);
    let by_pattern = Request { topic_names: None, topic_pattern: Some(pattern("t")), ..join("a") };
    assert_eq!(server.send(by_pattern), (2, Some(vec![0])));
    server.set_topic("other", 1);
    assert_eq!(server.send(heartbeat("a", 2)), (2, None));
    server.set_topic("t", 2);
    assert_eq!(server.send(heartbeat("a", 2)), (3, Some(vec![0, 1])));
    server.set_topic("t2", 1);
    server.fail_over();
    assert_eq!(server.send(heartbeat("a", 3)), (4, Some(vec![0, 1, 0])));
    assert_eq!(server.group.check_offset_delete_of("t2"), Err(GroupError::GroupSubscribedToTopic));
    assert_eq!(server.group.check_offset_delete_of("other"), Ok(()));
    server.set_topic("t2", 0);
    assert_eq!(server.send(heartbeat("a", 4)), (4, Some(vec![0, 1])));
}

#[test]
fn the_assignment_interval_batches_joins_and_waiting_members_poll_faster() {
    let mut server = Server::new(3);
    (server.config.assignment_interval_ms, server.config.waiting_heartbeat_interval_ms) = (1_000, 500);
    let intervals = ["a", "b", "c"].map(|id| server.try_send(&join(id)).unwrap().heartbeat_interval_ms);
    assert_eq!((intervals, server.group.list().state), ([5_000, 500, 500], "Assigning"));
    server.pass(1_000);
    assert_eq!(server.send(heartbeat("a", 2)), (2, Some(vec![0])));
    assert_eq!((server.describe().assignment_epoch, server.group.list().state), (4, "Reconciling"));
}

#[test]
fn the_majority_chooses_the_assignor() {
    let mut server = Server::new(3);
    let mut prefer = |id, name: &str| {
        server.send(Request { assignor: Some(name.into()), ..join(id) });
        server.describe().assignor
    };
    let chosen = [prefer("a", "range"), prefer("b", "uniform"), prefer("c", "range")];
    assert_eq!(chosen, [Assignor::Range, Assignor::Uniform, Assignor::Range]);
}

#[test]
fn an_older_epoch_can_commit_the_partitions_owned_since() {
    let mut server = Server::with_two_members();
    let mut check = |request: CommitRequest, index| {
        server.group.check_commit(0, &CommitRequest { partitions: Vec::from_iter(partitions("t", [index])), ..request })
    };
    let stale = Err(GroupError::StaleMemberEpoch);
    assert_eq!([check(commit("a", 3), 0), check(commit("a", 2), 0)], [Ok(()); 2]);
    assert_eq!([check(commit("a", 2), 3), check(commit("b", 2), 3), check(commit("a", 4), 0)], [stale; 3]);
    assert_eq!(check(CommitRequest { version: 8, ..commit("a", 3) }, 0), Err(GroupError::UnsupportedVersion));
    assert_eq!(check(commit("", -1), 0), Err(GroupError::UnknownMemberId));
    let transactional = |request| CommitRequest { transactional: true, version: 3, ..request };
    assert_eq!(check(transactional(commit("", -1)), 0), Ok(()));
    assert_eq!(check(transactional(commit("b", 2)), 3), Err(GroupError::IllegalGeneration));
    assert_eq!([server.group.check_fetch(Some("a"), 2), server.group.check_fetch(None, -1)], [stale, Ok(())]);
}

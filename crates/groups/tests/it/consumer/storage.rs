//! What a consumer group writes, and how other coordinators read it.

use groups::{Group, GroupError, GroupType, Settings, StoredGroup};

use super::server::{Server, Write, ack, heartbeat, join};
use crate::driver::{Driver, commit, new_member};

/// The group row and then the member rows of [`Server::with_two_members`]. Never change the file.
const CONSUMER_V1: &str = include_str!("../../../testdata/stored/consumer_v1.jsonl");

#[test]
fn version_1_is_read_and_written() {
    let mut server = Server::with_two_members();
    let members = server.member_rows.values().map(|row| String::from_utf8(row.clone()).unwrap());
    let written = Vec::from_iter(server.row.clone().into_iter().chain(members));
    assert_eq!(written.join("\n"), CONSUMER_V1.trim_end());
    let before = server.describe();
    server.fail_over();
    assert_eq!(server.describe(), before);
}

#[test]
fn a_gateway_that_does_not_know_the_type_leaves_the_group_alone() {
    let row = CONSUMER_V1.lines().next().unwrap();
    let as_older_gateway = row.replace("\"actual\"", "\"ignored\"");
    let of_newer_gateway = row.replace("\"type\":\"consumer\"", "\"type\":\"future\"");
    let stored = [as_older_gateway, of_newer_gateway].map(|row| StoredGroup::from_json(&row).unwrap());
    for stored in stored.into_iter().chain([StoredGroup::placeholder(3, true, 0)]) {
        assert_eq!(stored.group_type(), GroupType::Classic);
        let mut driver = Driver::of(Group::restore("g", &Settings::default(), stored, 0), 0);
        let token = driver.join(new_member("classic"));
        assert_eq!(driver.join_error(token), Some(GroupError::InconsistentGroupProtocol));
        assert_eq!(driver.group.check_delete(), Err(GroupError::NonEmptyGroup));
        assert_eq!(driver.commit("", -1), Err(GroupError::UnknownMemberId));
        assert!(driver.is_subscribed_to("any") && driver.group.needed_topics().is_none());
        assert!(driver.group.consumer_heartbeat(0, Default::default(), &join("a")).is_err());
        driver.pass(29 * 60_000);
        assert_eq!(driver.saves, 0);
        driver.pass(60_000);
        assert!(driver.group.is_empty(), "after a downgrade, the group becomes usable again");
    }
}

#[test]
fn a_member_that_only_changes_its_epoch_is_not_written_and_survives_failovers() {
    let mut server = Server::with_two_members();
    server.set_topic("t", 7);
    assert_eq!(server.send(heartbeat("a", 3)), (4, Some(vec![0, 1, 2, 6])));
    server.write = Write::Fails;
    assert_eq!(server.send(heartbeat("b", 3)), (4, None));
    for epoch in [3, 4] {
        server.fail_over();
        assert_eq!(server.group.list().state, "Stable");
        assert_eq!(server.group.check_commit(0, &commit("b", epoch)), Ok(()));
        assert_eq!(server.send(heartbeat("b", epoch)), (4, None));
    }
    assert_eq!(server.try_send(&heartbeat("b", 3)), Err(GroupError::FencedMemberEpoch));
}

#[test]
fn a_join_writes_as_much_in_a_large_group_as_in_a_small_one() {
    let bytes_of_last_join = |size: i32| {
        let mut server = Server::new(size * 5);
        let (mut members, mut before) = (Vec::new(), 0);
        for member in 0..size {
            before = server.bytes_written;
            let id = format!("{member:03}");
            let (epoch, owned) = server.send(join(&id));
            members.push((id, epoch, owned.unwrap()));
            while server.group.list().state != "Stable" {
                for (id, epoch, owned) in &mut members {
                    let reply = server.send(ack(id, *epoch, owned.clone()));
                    (*epoch, *owned) = (reply.0, reply.1.unwrap_or(owned.clone()));
                }
            }
        }
        server.bytes_written - before
    };
    let (small, large) = (bytes_of_last_join(10), bytes_of_last_join(100));
    assert!(large < small * 3 / 2, "{small} and {large} bytes");
}

#[test]
fn a_failed_write_is_reverted_and_overwritten() {
    let mut server = Server::with_two_members();
    let before = server.describe();
    server.write = Write::CommitsButFails;
    assert_eq!(server.try_send(&join("c")), Err(GroupError::CoordinatorNotAvailable));
    assert_eq!(server.describe(), before);
    assert_eq!(server.send(heartbeat("a", 3)), (3, None), "needs no write");
    server.write = Write::Succeeds;
    server.send(heartbeat("b", -1));
    assert_eq!(Vec::from_iter(server.member_rows.keys()), ["a"]);
}

#[test]
fn the_partitions_of_a_missing_or_corrupt_member_row_are_reassigned() {
    for row in [None, Some(b"{".to_vec())] {
        let mut server = Server::with_two_members();
        server.member_rows.remove("b");
        server.member_rows.extend(row.map(|row| ("b".to_owned(), row)));
        server.fail_over();
        server.pass(1);
        assert_eq!(server.send(heartbeat("a", 3)), (4, Some(vec![0, 1, 2, 3, 4, 5])));
        assert_eq!(server.try_send(&heartbeat("b", 3)), Err(GroupError::UnknownMemberId));

        server.member_rows.clear();
        server.fail_over();
        server.pass(1);
        assert!(!StoredGroup::from_json(server.row.as_ref().unwrap()).unwrap().has_members());
    }
}

//! Changing a running group's protocol. The simulation covers the handover of partitions.

use groups::{GroupError, GroupType, JoinRequest, MigrationPolicy, Reply};

use super::server::{Server, Write, heartbeat, join};
use crate::driver::{new_member, sync};

/// A stable classic group whose only member has the given assignment bytes.
fn classic_group(protocol_type: &str, assignment: &str) -> Server {
    let mut server = Server::new(2);
    server.join_group(JoinRequest { version: 3, protocol_type: protocol_type.into(), ..new_member("c") });
    server.pass(1);
    let request = sync("c-uuid", 1, &[("c-uuid", assignment)]);
    server.sync_group(groups::SyncRequest { protocol_type: Some(protocol_type.into()), ..request });
    assert_eq!(server.group.list().state, "Stable");
    server
}

#[test]
fn a_group_that_cannot_be_converted_is_unchanged() {
    use MigrationPolicy::{Bidirectional, Disabled, Downgrade};
    let with_user_data = "\0\0\0\0\0\0\0\0\0\x01x";
    for (protocol_type, assignment, policy) in [
        ("connect", "", Bidirectional),
        ("consumer", "\0", Bidirectional),
        ("consumer", with_user_data, Bidirectional),
        ("consumer", "", Downgrade),
        ("consumer", "", Disabled),
    ] {
        let mut server = classic_group(protocol_type, assignment);
        server.config.migration_policy = policy;
        let before = (server.group.describe(), server.bytes_written);
        assert_eq!(server.try_send(&join("a")), Err(GroupError::GroupIdNotFound));
        assert_eq!((server.group.describe(), server.bytes_written), before);
    }
}

#[test]
fn a_conversion_that_cannot_be_written_is_reverted() {
    let mut server = classic_group("consumer", "");
    for (request, before) in [(join("a"), GroupType::Classic), (heartbeat("a", -1), GroupType::Consumer)] {
        server.write = Write::Fails;
        assert_eq!(server.try_send(&request), Err(GroupError::CoordinatorNotAvailable));
        assert_eq!(server.group.group_type(), before);
        server.write = Write::Succeeds;
        server.send(request);
        assert_ne!(server.group.group_type(), before);
    }
    assert!(server.member_rows.is_empty());
    server.fail_over();
    assert_eq!(server.group.list().state, "PreparingRebalance", "the partitions of a have no owner yet");
}

#[test]
fn the_policy_can_keep_a_group_on_the_consumer_protocol() {
    let mut server = classic_group("consumer", "");
    server.config.migration_policy = MigrationPolicy::Upgrade;
    server.send(join("a"));
    server.send(heartbeat("a", -1));
    assert_eq!(server.group.group_type(), GroupType::Consumer);

    server.config.migration_policy = MigrationPolicy::Disabled;
    server.send(join("a"));
    let token = server.join_group(new_member("d"));
    let Reply::Join(_, reply) = &server.replies[&token] else { panic!("not a JoinGroup response") };
    assert_eq!(reply.error, Some(GroupError::InconsistentGroupProtocol));
}

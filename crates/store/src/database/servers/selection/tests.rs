use std::time::Duration;

use super::*;
use crate::database::servers::status::Origin;

/// A writable original. Servers with different names have different start times.
fn server(name: &str, cluster: u8, timeline: i64) -> Status {
    Status {
        is_writable: true,
        started_at: Some(name.to_owned()),
        system_identifier: Some(cluster.into()),
        timeline: Some(timeline),
        has_tables: true,
        cluster_id: Some("kafka".to_owned()),
        recovery_epoch: Some(10),
        origin: Some(Origin { id: uuid::Uuid::from_u128(cluster.into()), ..Origin::default() }),
        ..Status::default()
    }
}

fn standby(status: &Status) -> Status {
    Status {
        is_writable: false,
        is_standby: true,
        timeline: None,
        started_at: Some("standby".into()),
        ..status.clone()
    }
}

fn copy(status: Status) -> Status {
    Status { is_copy: true, ..status }
}

fn designated(at: i64, mut status: Status) -> Status {
    status.origin.as_mut().unwrap().designated_at = Some(at);
    status
}

fn unprivileged(status: Status) -> Status {
    Status { system_identifier: None, timeline: None, ..status }
}

/// The primary of one process after each round of responses.
fn primaries<const N: usize>(rounds: &[[Option<&Status>; N]]) -> Vec<Option<usize>> {
    let (mut selection, start) = (Selection::default(), Instant::now());
    let decide = |(round, seconds): (&[Option<&Status>; N], u64)| {
        let now = start + Duration::from_secs(seconds);
        let seen = round.map(|status| {
            Some(Observation { status: status?.clone(), requested_at: now, running_since: start, promoted_at: None })
        });
        selection.decide(&seen.each_ref().map(Option::as_ref), now).primary
    };
    rounds.iter().zip(1..).map(decide).collect()
}

/// The name of the server that a starting process chooses, which must not depend on the order of the hosts.
fn first(a: &Status, b: &Status) -> Option<String> {
    let choose = |hosts: [&Status; 2]| hosts[primaries(&[hosts.map(Some)])[0]?].started_at.clone();
    assert_eq!(choose([a, b]), choose([b, a]));
    choose([a, b])
}

#[test]
fn a_running_process_never_moves_to_another_database() {
    let a = server("a", 1, 1);
    let others = [
        Status { is_subscriber: true, ..server("b", 1, 2) },
        copy(designated(5, server("b", 2, 2))),
        server("b", 2, 2),
        server("clone", 1, 1),
        Status { cluster_id: Some("other".to_owned()), ..designated(5, server("b", 2, 1)) },
        Status { has_tables: false, cluster_id: None, origin: None, ..server("empty", 2, 1) },
    ];
    for b in others {
        for (a, b) in [(a.clone(), b.clone()), (unprivileged(a.clone()), unprivileged(b))] {
            let rounds = [[None, Some(&a)], [Some(&b), Some(&a)], [Some(&b), None], [Some(&b), Some(&a)]];
            assert_eq!(primaries(&rounds), [Some(1), Some(1), None, Some(1)], "{b:?}");
        }
    }
}

#[test]
fn a_starting_process_does_not_guess_between_two_databases() {
    let a = server("a", 1, 1);
    let served_copy = Status { was_served: true, recovery_epoch: Some(20), ..copy(server("b", 2, 1)) };
    for b in [server("b", 2, 2), standby(&server("b", 2, 1)), server("clone", 1, 1), served_copy] {
        assert_eq!(first(&a, &b), None, "{b:?}");
        assert_eq!(first(&designated(1, a.clone()), &b).as_deref(), Some("a"), "{b:?}");
    }
    let empty = Status { has_tables: false, cluster_id: None, origin: None, ..server("empty", 2, 1) };
    assert_eq!(first(&a, &empty).as_deref(), Some("a"));
    assert_eq!(first(&standby(&a), &empty), None);
    assert_eq!(first(&a, &server("b", 1, 2)).as_deref(), Some("b"));
    assert_eq!(first(&a, &a).as_deref(), Some("a"), "two addresses of one server");
}

#[test]
fn a_copy_is_accepted_only_if_all_other_hosts_are_its_standbys() {
    let (old, upgraded) = (server("a", 1, 3), copy(server("b", 2, 1)));
    let (old_standby, new_standby) = (standby(&old), standby(&upgraded));
    let rounds = [
        [Some(&old), Some(&old_standby)],
        [Some(&upgraded), Some(&old_standby)],
        [Some(&upgraded), None],
        [Some(&upgraded), Some(&new_standby)],
        [Some(&upgraded), None],
    ];
    assert_eq!(primaries(&rounds), [Some(0), None, None, Some(0), Some(0)]);
    assert_eq!(primaries(&rounds[2..4]), [None, Some(0)]);
}

#[test]
fn an_older_timeline_needs_a_designation_even_if_the_standbys_follow_it() {
    let (old, new) = (server("a", 1, 1), server("b", 1, 2));
    let (rewound, chosen) = (standby(&old), designated(1, old.clone()));
    let rounds = [[None, Some(&new)], [Some(&old), Some(&rewound)], [Some(&chosen), Some(&new)], [None, Some(&new)]];
    assert_eq!(primaries(&rounds), [Some(1), None, Some(0), None]);
}

#[test]
fn a_restore_in_place_keeps_the_primary() {
    let (a, former) = (designated(2, server("a", 1, 1)), designated(1, server("b", 2, 1)));
    let dropped = Status { has_tables: false, cluster_id: None, origin: None, ..a.clone() };
    let rounds = [&a, &dropped, &copy(a.clone())].map(|a| [Some(&former), Some(a)].map(Option::<&Status>::cloned));
    let rounds: Vec<[Option<&Status>; 2]> = rounds.iter().map(|round| round.each_ref().map(Option::as_ref)).collect();
    assert_eq!(primaries(&rounds), [Some(1); 3]);
}

#[test]
fn the_recovery_epoch_replaces_unknown_timelines() {
    let old = unprivileged(server("a", 1, 1));
    let new = Status { recovery_epoch: Some(20), ..unprivileged(server("b", 1, 2)) };
    assert_eq!(first(&old, &new).as_deref(), Some("b"));
    assert_eq!(
        primaries(&[[Some(&old), None], [Some(&old), Some(&new)], [Some(&old), None]]),
        [Some(0), Some(1), None]
    );
}

//! A simulated client, and its side of the consumer protocol.

use std::collections::BTreeSet;

use groups::{ConsumerHeartbeatRequest, GroupError, LeaveRequest, LeavingMember, Millis, Partition};
use rand::{Rng, rngs::StdRng};

use crate::{
    consumer::server::{Server, heartbeat, pattern},
    driver::REBALANCE,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Protocol {
    Consumer,
    /// Classic; gives up all partitions before it rejoins.
    Eager,
    /// Classic; keeps its partitions while it rejoins.
    Cooperative,
}

#[derive(Debug)]
pub(super) struct Client {
    pub(super) name: String,
    pub(super) protocol: Protocol,
    pub(super) member_id: String,
    pub(super) instance_id: Option<String>,
    pub(super) epoch: i32,
    pub(super) topics: BTreeSet<String>,
    pub(super) consuming: BTreeSet<Partition>,
    /// `consuming` dates from before the group removed this member.
    pub(super) was_removed: bool,
    pub(super) next_at: Millis,
    /// A classic client sends JoinGroup next, and a consumer protocol client a full heartbeat.
    pub(super) must_rejoin: bool,
    /// The token of a classic client's request in flight.
    pub(super) awaiting: Option<u64>,
    prefix: &'static str,
    assignor: Option<&'static str>,
    /// The last assignment received. Partitions outside it are given up after a delay.
    assigned: BTreeSet<Partition>,
    reported: BTreeSet<Partition>,
}

impl Client {
    pub(super) fn new(name: String, protocol: Protocol, instance_id: Option<String>) -> Client {
        Client {
            member_id: if protocol == Protocol::Consumer { name.clone() } else { String::new() },
            name,
            protocol,
            instance_id,
            epoch: 0,
            topics: BTreeSet::new(),
            consuming: BTreeSet::new(),
            was_removed: false,
            next_at: 0,
            must_rejoin: true,
            awaiting: None,
            prefix: "",
            assignor: None,
            assigned: BTreeSet::new(),
            reported: BTreeSet::new(),
        }
    }

    pub(super) fn subscribe(&mut self, rng: &mut StdRng) {
        self.topics = ["t", "t1", "t2", "t3"].into_iter().filter(|_| rng.random_bool(0.7)).map(Into::into).collect();
        self.prefix = if self.protocol == Protocol::Consumer && rng.random_bool(0.3) { "t" } else { "" };
        self.assignor = [None, None, Some("uniform"), Some("range")][rng.random_range(0..4)];
        self.must_rejoin = true;
    }

    pub(super) fn is_subscribed_to(&self, topic: &str) -> bool {
        self.topics.contains(topic) || (!self.prefix.is_empty() && topic.starts_with(self.prefix))
    }

    /// Shuts the client down, and returns its instance ID.
    pub(super) fn leave(self, server: &mut Server, will_restart: bool) -> Option<String> {
        let keeps_partitions = will_restart && self.instance_id.is_some();
        let instance_id = self.instance_id.clone();
        if self.protocol == Protocol::Consumer {
            let request = heartbeat(&self.member_id, if keeps_partitions { -2 } else { -1 });
            let _ = server.try_send(&ConsumerHeartbeatRequest { instance_id, ..request });
        } else if !keeps_partitions {
            let members = vec![LeavingMember { member_id: self.member_id, instance_id }];
            let (_, outcome) = server.group.leave(server.now, LeaveRequest { members });
            let _ = server.apply(outcome);
        }
        self.instance_id
    }

    /// Returns whether the member was fenced.
    pub(super) fn heartbeat(&mut self, server: &mut Server, rng: &mut StdRng, is_response_lost: bool) -> bool {
        if rng.random_bool(0.5) {
            self.consuming.clone_from(&self.assigned);
        }
        let is_full = std::mem::replace(&mut self.must_rejoin, true);
        let request = ConsumerHeartbeatRequest {
            instance_id: self.instance_id.clone(),
            rebalance_timeout_ms: is_full.then_some(REBALANCE),
            topic_names: is_full.then(|| self.topics.clone()),
            topic_pattern: is_full.then(|| pattern(self.prefix)),
            assignor: self.assignor.filter(|_| is_full).map(Into::into),
            owned: (is_full || self.reported != self.consuming).then(|| self.consuming.clone()),
            ..heartbeat(&self.member_id, self.epoch)
        };
        self.reported.clone_from(&self.consuming);
        match server.try_send(&request) {
            // After a timeout, librdkafka repeats the request instead of sending a full one.
            _ if is_response_lost => self.must_rejoin = is_full || request.owned.is_some() || rng.random_bool(0.5),
            Ok(reply) => {
                (self.epoch, self.must_rejoin) = (reply.member_epoch, false);
                self.assigned = reply.assignment.unwrap_or(self.assigned.clone());
                self.consuming.extend(&self.assigned);
            }
            Err(GroupError::CoordinatorNotAvailable | GroupError::UnreleasedInstanceId) => {}
            Err(GroupError::FencedMemberEpoch | GroupError::UnknownMemberId | GroupError::GroupIdNotFound) => {
                (self.epoch, self.consuming, self.assigned) = Default::default();
                return true;
            }
            Err(error) => panic!("{error} for {request:?}"),
        }
        false
    }
}

//! A simulated client's side of the classic protocol, including the leader's assignor.

use std::collections::{BTreeMap, BTreeSet};

use bytes::{Buf, BufMut, Bytes};
use groups::{GroupError, HeartbeatRequest, JoinReply, JoinRequest, Partition, Reply, SyncRequest};

use super::client::{Client, Protocol};
use crate::{
    consumer::server::{Server, partitions, topic_name},
    driver::{new_member, sync},
};

impl Client {
    pub(super) fn classic_step(&mut self, server: &mut Server, is_response_lost: bool) {
        let result = match self.awaiting.map(|token| server.replies.remove(&token)) {
            Some(None) => return,
            Some(Some(reply)) => {
                self.awaiting = None;
                if is_response_lost { Err(GroupError::NotCoordinator) } else { self.receive(server, reply) }
            }
            None if self.must_rejoin => return self.join_group(server),
            None => {
                let (member_id, instance_id) = (self.member_id.clone(), self.instance_id.clone());
                server.group.heartbeat(server.now, &HeartbeatRequest { member_id, instance_id, generation: self.epoch })
            }
        };
        let Err(error) = result else { return };
        self.must_rejoin = true;
        match error {
            GroupError::UnknownMemberId | GroupError::FencedInstanceId => {
                (self.member_id, self.consuming) = Default::default();
            }
            GroupError::IllegalGeneration => self.consuming.clear(),
            _ => {}
        }
    }

    fn join_group(&mut self, server: &mut Server) {
        if self.protocol == Protocol::Eager {
            self.consuming.clear();
        }
        let mut subscription = Vec::new();
        subscription.put_i16(1);
        put_array(&mut subscription, self.topics.iter(), |bytes, topic| put_string(bytes, topic));
        subscription.put_i32(-1);
        put_partitions(&mut subscription, &self.consuming);
        self.must_rejoin = false;
        self.awaiting = Some(server.join_group(JoinRequest {
            member_id: self.member_id.clone(),
            instance_id: self.instance_id.clone(),
            protocols: vec![groups::Protocol { name: "range".into(), metadata: subscription.into() }],
            fresh_uuid: format!("{}-{}", self.name, server.now),
            version: 9,
            ..new_member(&self.name)
        }));
    }

    fn receive(&mut self, server: &mut Server, reply: Reply) -> Result<(), GroupError> {
        match reply {
            Reply::Join(_, reply) => {
                if matches!(reply.error, None | Some(GroupError::MemberIdRequired)) {
                    self.member_id.clone_from(&reply.member_id);
                }
                reply.error.map_or(Ok(()), Err)?;
                self.epoch = reply.generation;
                let (instance_id, assignments) = (self.instance_id.clone(), assign(server, &reply));
                let request = SyncRequest { instance_id, assignments, ..sync(&self.member_id, self.epoch, &[]) };
                self.awaiting = Some(server.sync_group(request));
            }
            Reply::Sync(_, reply) => {
                reply.error.map_or(Ok(()), Err)?;
                let assigned =
                    reply.assignment.get(2..).map(|mut bytes| get_partitions(&mut bytes)).unwrap_or_default();
                // A member that had to revoke partitions rejoins, so that they can be assigned to others.
                self.must_rejoin |= !self.consuming.is_subset(&assigned);
                (self.consuming, self.was_removed) = (assigned, false);
            }
        }
        Ok(())
    }
}

/// Assigns each partition to a subscriber by its index, but withholds it while another member reports owning it.
fn assign(server: &Server, reply: &JoinReply) -> Vec<(String, Bytes)> {
    let members = Vec::from_iter(reply.members.iter().filter(|_| !reply.skip_assignment).map(|member| {
        let bytes = &mut &member.metadata[2..];
        let topics: BTreeSet<String> = (0..bytes.get_i32()).map(|_| get_string(bytes)).collect();
        bytes.advance(4);
        (&member.member_id, topics, get_partitions(bytes))
    }));
    let mut assignments: BTreeMap<&String, BTreeSet<Partition>> = BTreeMap::new();
    for (topic, count) in &server.topics.counts {
        let subscribers = members.iter().filter(|(_, topics, _)| topics.contains(topic));
        for (partition, (member_id, ..)) in partitions(topic, 0..*count).into_iter().zip(subscribers.cycle()) {
            if !members.iter().any(|(other, _, owned)| other != member_id && owned.contains(&partition)) {
                assignments.entry(member_id).or_default().insert(partition);
            }
        }
    }
    let encode = |(member_id, assigned): (&String, BTreeSet<Partition>)| {
        let mut bytes = vec![0, 0];
        put_partitions(&mut bytes, &assigned);
        bytes.put_i32(-1);
        (member_id.clone(), bytes.into())
    };
    assignments.into_iter().map(encode).collect()
}

fn put_array<T>(bytes: &mut Vec<u8>, items: impl ExactSizeIterator<Item = T>, put: impl Fn(&mut Vec<u8>, T)) {
    bytes.put_i32(items.len() as i32);
    items.for_each(|item| put(bytes, item));
}

fn put_string(bytes: &mut Vec<u8>, text: &str) {
    bytes.put_i16(text.len() as i16);
    bytes.put_slice(text.as_bytes());
}

fn put_partitions(bytes: &mut Vec<u8>, partitions: &BTreeSet<Partition>) {
    put_array(bytes, Partition::by_topic(partitions).into_iter(), |bytes, (topic_id, indexes)| {
        put_string(bytes, &topic_name(topic_id));
        put_array(bytes, indexes.into_iter(), BufMut::put_i32);
    });
}

fn get_string(bytes: &mut &[u8]) -> String {
    let length = bytes.get_i16() as usize;
    String::from_utf8(bytes.copy_to_bytes(length).to_vec()).unwrap()
}

fn get_partitions(bytes: &mut &[u8]) -> BTreeSet<Partition> {
    let mut all = BTreeSet::new();
    for _ in 0..bytes.get_i32() {
        let topic = get_string(bytes);
        all.extend(partitions(&topic, (0..bytes.get_i32()).map(|_| bytes.get_i32())));
    }
    all
}

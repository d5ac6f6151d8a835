//! A coordinator for one group, with an in-memory database and simulated time.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use groups::{
    ConsumerConfig, ConsumerHeartbeatReply, ConsumerHeartbeatRequest, DescribedConsumerGroup, Environment, Group,
    GroupError, JoinRequest, JoinToken, Millis, Outcome, Partition, Reply, Settings, StoredGroup, SyncRequest,
    SyncToken, TopicMetadata, TopicPattern, TopicSource,
};
use uuid::Uuid;

use crate::driver::{REBALANCE, START};

/// Partition counts by topic name. A topic's ID is its name, and a pattern matches the names that start with it.
#[derive(Debug, Clone, Default)]
pub(super) struct Topics {
    pub(super) counts: BTreeMap<String, i32>,
    version: u64,
}

impl TopicSource for Topics {
    fn version(&self) -> u64 {
        self.version
    }

    fn topic(&self, name: &str) -> Option<TopicMetadata> {
        Some(TopicMetadata { partition_count: *self.counts.get(name)?, id: topic_id(name) })
    }

    fn name(&self, id: Uuid) -> Option<&str> {
        self.counts.keys().map(String::as_str).find(|name| topic_id(name) == id)
    }

    fn matching(&self, pattern: &TopicPattern) -> Vec<String> {
        self.counts.keys().filter(|name| name.starts_with(&pattern.regex)).cloned().collect()
    }
}

pub(super) fn topic_id(name: &str) -> Uuid {
    let mut bytes = [0; 16];
    bytes[..name.len()].copy_from_slice(name.as_bytes());
    Uuid::from_bytes(bytes)
}

pub(super) fn topic_name(id: Uuid) -> String {
    id.as_bytes().iter().take_while(|byte| **byte != 0).map(|byte| char::from(*byte)).collect()
}

pub(super) fn partitions(topic: &str, indexes: impl IntoIterator<Item = i32>) -> BTreeSet<Partition> {
    indexes.into_iter().map(|index| Partition { topic_id: topic_id(topic), index }).collect()
}

pub(super) fn pattern(prefix: &str) -> TopicPattern {
    TopicPattern { regex: prefix.into(), principal: "User:ANONYMOUS".into(), host: "127.0.0.1".into() }
}

/// The first heartbeat of a member that subscribes to topic `t`.
pub(super) fn join(member_id: &str) -> ConsumerHeartbeatRequest {
    ConsumerHeartbeatRequest {
        rebalance_timeout_ms: Some(REBALANCE),
        topic_names: Some(["t".into()].into()),
        owned: Some(BTreeSet::new()),
        ..heartbeat(member_id, 0)
    }
}

pub(super) fn heartbeat(member_id: &str, member_epoch: i32) -> ConsumerHeartbeatRequest {
    ConsumerHeartbeatRequest { member_id: member_id.into(), member_epoch, ..ConsumerHeartbeatRequest::default() }
}

/// A heartbeat that reports the member's partitions of topic `t`.
pub(super) fn ack(member_id: &str, epoch: i32, owned: impl IntoIterator<Item = i32>) -> ConsumerHeartbeatRequest {
    ConsumerHeartbeatRequest { owned: Some(partitions("t", owned)), ..heartbeat(member_id, epoch) }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Write {
    Succeeds,
    Fails,
    /// The coordinator sees an error, but the database has committed the write.
    CommitsButFails,
}

pub(super) struct Server {
    pub(super) group: Group,
    pub(super) now: Millis,
    pub(super) config: ConsumerConfig,
    pub(super) topics: Arc<Topics>,
    pub(super) row: Option<String>,
    pub(super) member_rows: BTreeMap<String, Vec<u8>>,
    pub(super) write: Write,
    pub(super) bytes_written: usize,
    /// Responses to JoinGroup and SyncGroup, by token.
    pub(super) replies: BTreeMap<u64, Reply>,
    last_token: u64,
}

const SETTINGS: Settings = Settings {
    min_session_timeout_ms: 1,
    max_session_timeout_ms: i32::MAX,
    initial_rebalance_delay_ms: 0,
    max_size: usize::MAX,
    new_member_join_timeout_ms: 300_000,
};

impl Server {
    /// With a topic `t`, and without an assignment interval.
    pub(super) fn new(partition_count: i32) -> Server {
        let mut server = Server {
            group: Group::classic("g", &SETTINGS, START),
            now: START,
            config: ConsumerConfig { assignment_interval_ms: 0, ..ConsumerConfig::default() },
            topics: Arc::default(),
            row: None,
            member_rows: BTreeMap::new(),
            write: Write::Succeeds,
            bytes_written: 0,
            replies: BTreeMap::new(),
            last_token: 0,
        };
        server.set_topic("t", partition_count);
        server
    }

    /// A count of 0 deletes the topic.
    pub(super) fn set_topic(&mut self, name: &str, partition_count: i32) {
        let topics = Arc::make_mut(&mut self.topics);
        topics.counts.insert(name.into(), partition_count);
        topics.counts.retain(|_, count| *count > 0);
        topics.version += 1;
        let environment = self.environment();
        self.group.set_environment(|| environment);
    }

    pub(super) fn environment(&self) -> Environment {
        Environment { topics: self.topics.clone(), config: self.config, ..Environment::default() }
    }

    pub(super) fn try_send(
        &mut self,
        request: &ConsumerHeartbeatRequest,
    ) -> Result<ConsumerHeartbeatReply, GroupError> {
        let (reply, outcome) = self.group.consumer_heartbeat(self.now, self.environment(), request)?;
        self.apply(outcome).map(|()| reply)
    }

    /// Returns the member epoch, and the assigned partition indexes if the response has an assignment.
    pub(super) fn send(&mut self, request: ConsumerHeartbeatRequest) -> (i32, Option<Vec<i32>>) {
        let reply = self.try_send(&request).unwrap();
        (reply.member_epoch, reply.assignment.map(|all| all.iter().map(|partition| partition.index).collect()))
    }

    pub(super) fn join_group(&mut self, request: JoinRequest) -> u64 {
        self.last_token += 1;
        let outcome = self.group.join(self.now, JoinToken(self.last_token), request);
        let _ = self.apply(outcome);
        self.last_token
    }

    pub(super) fn sync_group(&mut self, request: SyncRequest) -> u64 {
        self.last_token += 1;
        let outcome = self.group.sync(self.now, SyncToken(self.last_token), request);
        let _ = self.apply(outcome);
        self.last_token
    }

    pub(super) fn apply(&mut self, outcome: Outcome) -> Result<(), GroupError> {
        if outcome.needs_write() && self.write != Write::Fails {
            self.store(&outcome);
        }
        if outcome.needs_write() && self.write != Write::Succeeds {
            let replies = self.group.undo(self.now, outcome, GroupError::CoordinatorNotAvailable);
            self.deliver(replies);
            return Err(GroupError::CoordinatorNotAvailable);
        }
        self.deliver(outcome.replies);
        Ok(())
    }

    fn store(&mut self, outcome: &Outcome) {
        if let Some(row) = outcome.save.as_ref().map(|row| row.to_json().unwrap()) {
            self.bytes_written += row.len();
            self.row = Some(row);
        }
        let changes = &outcome.members;
        self.member_rows.retain(|member_id, _| !changes.replace_all && !changes.removed.contains(member_id));
        self.bytes_written += changes.updated.iter().map(|(_, row)| row.len()).sum::<usize>();
        self.member_rows.extend(changes.updated.iter().cloned());
    }

    fn deliver(&mut self, replies: Vec<Reply>) {
        for reply in replies {
            let (Reply::Join(JoinToken(token), _) | Reply::Sync(SyncToken(token), _)) = reply;
            assert!(self.replies.insert(token, reply).is_none(), "two responses to one request");
        }
    }

    pub(super) fn pass(&mut self, ms: Millis) {
        let end = self.now + ms;
        while let Some(at) = self.group.wake_at().filter(|at| *at <= end) {
            self.now = self.now.max(at);
            let outcome = self.group.tick(self.now);
            let _ = self.apply(outcome);
        }
        self.now = end;
    }

    /// Another coordinator loads the group.
    pub(super) fn fail_over(&mut self) {
        let replies = self.group.close(GroupError::NotCoordinator);
        self.deliver(replies);
        let members = Vec::from_iter(self.member_rows.values().cloned());
        self.group = match self.row.as_ref().map(|row| StoredGroup::from_json(row).unwrap()) {
            Some(stored) => Group::restore_with_members("g", &SETTINGS, self.environment(), stored, &members, self.now),
            None => Group::classic("g", &SETTINGS, self.now),
        };
    }

    pub(super) fn describe(&self) -> DescribedConsumerGroup {
        self.group.describe_consumer_group().unwrap()
    }

    /// Of a group of either type.
    pub(super) fn member_ids(&self) -> Vec<String> {
        match self.group.describe_consumer_group() {
            Some(group) => group.members.into_iter().map(|member| member.member_id).collect(),
            None => self.group.describe().members.into_iter().map(|member| member.member_id).collect(),
        }
    }

    /// A stable group at epoch 3: `a` owns partitions 0 to 2 of `t`, and `b` owns 3 to 5.
    pub(super) fn with_two_members() -> Server {
        let mut server = Server::new(6);
        assert_eq!(server.send(join("a")), (2, Some(vec![0, 1, 2, 3, 4, 5])));
        assert_eq!(server.send(join("b")), (3, Some(vec![])));
        assert_eq!(server.send(heartbeat("a", 2)), (2, Some(vec![0, 1, 2])));
        assert_eq!(server.send(heartbeat("b", 3)), (3, None), "a has not acknowledged the revocation");
        assert_eq!(server.send(ack("a", 2, 0..3)), (3, None));
        assert_eq!(server.send(heartbeat("b", 3)), (3, Some(vec![3, 4, 5])));
        assert_eq!(server.group.list().state, "Stable");
        server
    }
}

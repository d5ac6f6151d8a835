//! A share group member that reads one topic, from one broker at a time.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    mem,
    time::{Duration, Instant},
};

use base64::{Engine, prelude::BASE64_URL_SAFE_NO_PAD};
use rdkafka::Message;
use uuid::Uuid;
use wire::{
    ErrorCode,
    messages::{
        ShareAcknowledgeRequest, ShareFetchRequest, ShareGroupHeartbeatRequest,
        share_acknowledge_request::{AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch},
        share_fetch_request::{FetchPartition, FetchTopic, ForgottenTopic},
    },
};

use super::records::{self, Delivery};
use crate::{
    client::{
        Address, Client,
        metadata::{TopicPartition, Topics},
        millis, text,
    },
    error::{Error, Result, check_message},
    interrupt,
};

/// How long the brokers together wait for records.
const MAX_WAIT: Duration = Duration::from_millis(500);
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);
const FINAL_EPOCH: i32 = -1;

#[derive(Clone, Copy)]
pub(super) enum AcknowledgeType {
    /// The offset has no record.
    Gap = 0,
    Accept = 1,
    Release = 2,
    Reject = 3,
}

/// By partition and offset.
type Acknowledgments = BTreeMap<i32, BTreeMap<i64, AcknowledgeType>>;

#[derive(Default)]
struct Session {
    epoch: i32,
    partitions: BTreeSet<i32>,
}

pub(super) struct Member {
    client: Client,
    group: String,
    topic: String,
    id: String,
    epoch: i32,
    next_heartbeat: Instant,
    topic_id: Uuid,
    assigned: Vec<i32>,
    /// The assigned partitions by leader, starting with the next one to fetch from.
    leaders: Vec<(Address, BTreeSet<i32>)>,
    sessions: HashMap<Address, Session>,
    /// For the broker of the last fetch.
    pending: Option<(Address, Acknowledgments)>,
}

impl Member {
    pub(super) fn new(mut client: Client, group: &str, topic: &str) -> Self {
        // Abandoning a request would close the connection, and with it the session that the acknowledgments need.
        client.interruptible = false;
        Self {
            client,
            group: group.to_owned(),
            topic: topic.to_owned(),
            id: BASE64_URL_SAFE_NO_PAD.encode(rand::random::<[u8; 16]>()),
            epoch: 0,
            next_heartbeat: Instant::now(),
            topic_id: Uuid::nil(),
            assigned: Vec::new(),
            leaders: Vec::new(),
            sessions: HashMap::new(),
            pending: None,
        }
    }

    /// Sends the pending acknowledgments, and waits through any outage until there are records.
    pub(super) fn poll(&mut self, max_records: i32, deadline: Option<Instant>) -> Result<Vec<Delivery>> {
        self.send_acknowledgments();
        loop {
            interrupt::check()?;
            match self.heartbeat().and_then(|()| self.fetch(max_records)) {
                Ok(deliveries) if !deliveries.is_empty() => return Ok(deliveries),
                Ok(_) => self.send_acknowledgments(),
                Err(error) if error.is_retriable() || error.code() == Some(ErrorCode::UnknownTopicOrPartition) => {
                    self.client.warn(format!("{error}; retrying"));
                    self.client.forget_coordinators();
                    self.next_heartbeat = Instant::now();
                    interrupt::sleep(RETRY_INTERVAL)?;
                }
                Err(error) => return Err(error),
            }
            if deadline.is_some_and(|deadline| Instant::now() >= deadline) {
                return Err(Error::Timeout("no record arrived within --timeout-ms".to_owned()));
            }
        }
    }

    pub(super) fn acknowledge(&mut self, Delivery { record, .. }: &Delivery, outcome: AcknowledgeType) {
        if let Some((_, pending)) = &mut self.pending {
            pending.entry(record.partition()).or_default().insert(record.offset(), outcome);
        }
    }

    /// Releases the records that were not acknowledged, and leaves the group.
    pub(super) fn close(mut self) {
        self.client.deadline = Some(Instant::now() + CLOSE_TIMEOUT);
        self.send_acknowledgments();
        for broker in mem::take(&mut self.sessions).keys() {
            let _ = self.client.call(broker, &self.acknowledge_request(FINAL_EPOCH));
        }
        if self.epoch > 0 {
            let _ = self.client.call_coordinator(&self.group, &self.heartbeat_request(FINAL_EPOCH));
        }
    }

    fn heartbeat_request(&self, epoch: i32) -> ShareGroupHeartbeatRequest {
        ShareGroupHeartbeatRequest::default()
            .with_group_id(text(&self.group))
            .with_member_id(text(&self.id))
            .with_member_epoch(epoch)
            .with_subscribed_topic_names((epoch != FINAL_EPOCH).then(|| vec![text(&self.topic)]))
    }

    fn heartbeat(&mut self) -> Result<()> {
        if Instant::now() < self.next_heartbeat {
            return Ok(());
        }
        let metadata = self.client.try_metadata(Topics::AutoCreated(&[&self.topic]))?;
        metadata.topic(&self.topic)?;
        let response = self.client.call_coordinator(&self.group, &self.heartbeat_request(self.epoch))?;
        if [ErrorCode::UnknownMemberId.code(), ErrorCode::FencedMemberEpoch.code()].contains(&response.error_code) {
            self.epoch = 0;
            return Err(Error::Unavailable(format!("the member was removed from group {}", self.group)));
        }
        check_message(response.error_code, &response.error_message)?;
        self.epoch = response.member_epoch;
        if let Some(assignment) = response.assignment {
            let topic = assignment.topic_partitions.into_iter().next().unwrap_or_default();
            if self.topic_id != topic.topic_id {
                self.sessions.clear();
            }
            (self.topic_id, self.assigned) = (topic.topic_id, topic.partitions);
        }
        let mut leaders = BTreeMap::<Address, BTreeSet<i32>>::new();
        for partition in &self.assigned {
            let leader = metadata.leader(&TopicPartition::new(&self.topic, *partition))?;
            leaders.entry(leader.clone()).or_default().insert(*partition);
        }
        self.leaders = leaders.into_iter().collect();
        self.next_heartbeat =
            Instant::now() + Duration::from_millis(response.heartbeat_interval_ms.unsigned_abs().into());
        Ok(())
    }

    fn fetch(&mut self, max_records: i32) -> Result<Vec<Delivery>> {
        let Some((broker, partitions)) = self.leaders.first().cloned() else {
            return interrupt::sleep(RETRY_INTERVAL).map(|()| Vec::new());
        };
        self.leaders.rotate_left(1);
        // After a failure, the next fetch opens a new session.
        let session = self.sessions.remove(&broker).unwrap_or_default();
        let added = partitions.iter().map(|index| FetchPartition::default().with_partition_index(*index));
        let forgotten = session.partitions.difference(&partitions).copied().collect();
        let request = ShareFetchRequest::default()
            .with_group_id(Some(text(&self.group)))
            .with_member_id(Some(text(&self.id)))
            .with_share_session_epoch(session.epoch)
            .with_max_wait_ms(millis(MAX_WAIT / self.leaders.len() as u32))
            .with_min_bytes(1)
            .with_max_bytes(50 << 20)
            .with_max_records(max_records)
            .with_batch_size(max_records)
            .with_topics(vec![FetchTopic::default().with_topic_id(self.topic_id).with_partitions(added.collect())])
            .with_forgotten_topics_data(vec![
                ForgottenTopic::default().with_topic_id(self.topic_id).with_partitions(forgotten),
            ]);
        let response = self.client.call(&broker, &request)?;
        check_message(response.error_code, &response.error_message)?;
        self.sessions.insert(broker.clone(), Session { epoch: session.epoch.checked_add(1).unwrap_or(1), partitions });
        let (mut deliveries, mut gaps, mut status) = (Vec::new(), BTreeMap::new(), Ok(()));
        for partition in response.responses.iter().flat_map(|topic| &topic.partitions) {
            status = status.and(check_message(partition.error_code, &partition.error_message));
            let found = records::acquired(&self.topic, partition);
            let found = found.map_err(|error| Error::Invalid(format!("{broker} sent an invalid batch: {error}")))?;
            let offsets: BTreeSet<i64> = found.iter().map(|delivery| delivery.record.offset()).collect();
            let acquired = partition.acquired_records.iter().flat_map(|range| range.first_offset..=range.last_offset);
            let missing =
                acquired.filter(|offset| !offsets.contains(offset)).map(|offset| (offset, AcknowledgeType::Gap));
            gaps.insert(partition.partition_index, missing.collect());
            deliveries.extend(found);
        }
        self.pending = Some((broker, gaps));
        if deliveries.is_empty() { status.map(|()| deliveries) } else { Ok(deliveries) }
    }

    fn acknowledge_request(&self, epoch: i32) -> ShareAcknowledgeRequest {
        ShareAcknowledgeRequest::default()
            .with_group_id(Some(text(&self.group)))
            .with_member_id(Some(text(&self.id)))
            .with_share_session_epoch(epoch)
    }

    /// As in Java, a failure is only a warning.
    fn send_acknowledgments(&mut self) {
        let Some((broker, mut pending)) = self.pending.take() else { return };
        pending.retain(|_, offsets| !offsets.is_empty());
        let Some(epoch) = self.sessions.get(&broker).filter(|_| !pending.is_empty()).map(|session| session.epoch)
        else {
            return;
        };
        let partitions = pending.into_iter().map(|(index, offsets)| {
            let batches = offsets.into_iter().map(|(offset, outcome)| {
                let batch = AcknowledgementBatch::default().with_first_offset(offset).with_last_offset(offset);
                batch.with_acknowledge_types(vec![outcome as i8])
            });
            AcknowledgePartition::default().with_partition_index(index).with_acknowledgement_batches(batches.collect())
        });
        let topic = AcknowledgeTopic::default().with_topic_id(self.topic_id).with_partitions(partitions.collect());
        let sent =
            self.client.call(&broker, &self.acknowledge_request(epoch).with_topics(vec![topic])).and_then(|response| {
                check_message(response.error_code, &response.error_message)?;
                let mut partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
                partitions.try_for_each(|partition| check_message(partition.error_code, &partition.error_message))
            });
        self.sessions.entry(broker).and_modify(|session| session.epoch = epoch.checked_add(1).unwrap_or(1));
        if let Err(error) = sent {
            self.client.warn(format!("cannot acknowledge records, which will be delivered again: {error}"));
        }
    }
}

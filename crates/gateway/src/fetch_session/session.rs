//! The partitions of one reader, with how far it is in each and what it was told.

use std::{
    collections::{BTreeSet, HashMap},
    fmt,
};

use kafka_protocol::messages::{FetchRequest, fetch_request::FetchPartition, fetch_response::PartitionData};
use slab::Slab;
use store::{Offset, OffsetsTopic, PartitionKey, StoreError, Subscription, Topic};
use wire::ErrorCode;

use super::topics::{self, SessionTopic, TopicKey};
use crate::acl::{Client, Resolver};

/// What one reader reads.
///
/// A partition is **due** when there may be something to tell of it: it was named by the request, its log or its topic
/// has changed, its reader is not at the end, or it had an error. Only what is due is looked at, so a Fetch of ten
/// thousand partitions of which none has changed costs as much as one of none.
pub(crate) struct FetchSession {
    topics: Slab<SessionTopic>,
    topic_numbers: HashMap<TopicKey, usize>,
    partitions: Slab<SessionPartition>,
    /// By topic and partition index.
    numbers: HashMap<(usize, i32), usize>,
    /// By turn: what has given records goes behind all others, so that each gets its part of the limits.
    due: BTreeSet<(u64, usize)>,
    turns: u64,
    /// The present one, by which those are judged that the reader names.
    leader_epoch: i32,
    /// It has answered an earlier request.
    is_old: bool,
    pub(crate) subscription: Subscription,
}

/// One partition of a session.
#[derive(Debug)]
pub(crate) struct SessionPartition {
    topic: usize,
    turn: u64,
    pub(crate) index: i32,
    pub(crate) offset: Offset,
    pub(crate) max_bytes: usize,
    pub(crate) leader_epoch: i32,
    pub(crate) last_fetched_epoch: i32,
    /// The start and the end of the log as the reader was told; `None`: nothing yet, or an error.
    told: Option<(i64, i64)>,
}

impl fmt::Debug for FetchSession {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FetchSession").field("partitions", &self.len()).finish_non_exhaustive()
    }
}

impl FetchSession {
    pub(crate) fn new(subscription: Subscription) -> Self {
        Self {
            topics: Slab::new(),
            topic_numbers: HashMap::new(),
            partitions: Slab::new(),
            numbers: HashMap::new(),
            due: BTreeSet::new(),
            turns: 0,
            leader_epoch: -1,
            is_old: false,
            subscription,
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.partitions.len()
    }

    /// Takes the partitions that a request names. `by_id`: it names its topics by id.
    pub(crate) fn update(&mut self, by_id: bool, request: &FetchRequest) {
        for asked in request.topics.iter().filter(|asked| !asked.partitions.is_empty()) {
            let topic = self.topic_number(TopicKey::new(by_id, &asked.topic, asked.topic_id));
            asked.partitions.iter().for_each(|partition| self.take(topic, partition));
        }
    }

    /// Takes the changes that an incremental request names.
    pub(crate) fn go_on(&mut self, by_id: bool, request: &FetchRequest) {
        self.is_old = true;
        self.update(by_id, request);
        for forgotten in &request.forgotten_topics_data {
            let key = TopicKey::new(by_id, &forgotten.topic, forgotten.topic_id);
            if let Some(topic) = self.topic_numbers.get(&key).copied() {
                forgotten.partitions.iter().for_each(|index| self.remove(topic, *index));
            }
        }
    }

    fn topic_number(&mut self, key: TopicKey) -> usize {
        let topics = &mut self.topics;
        *self.topic_numbers.entry(key).or_insert_with_key(|key| topics.insert(SessionTopic::new(key.clone())))
    }

    fn take(&mut self, topic: usize, asked: &FetchPartition) {
        let highest = &mut self.topics[topic].highest;
        *highest = asked.partition.max(*highest);
        let number = *self.numbers.entry((topic, asked.partition)).or_insert_with(|| {
            self.turns += 1;
            self.topics[topic].partitions += 1;
            self.partitions.insert(SessionPartition::new(topic, self.turns, asked.partition))
        });
        let partition = &mut self.partitions[number];
        partition.offset = Offset::new(asked.fetch_offset);
        partition.max_bytes = usize::try_from(asked.partition_max_bytes).unwrap_or(0);
        partition.leader_epoch = asked.current_leader_epoch;
        partition.last_fetched_epoch = asked.last_fetched_epoch;
        self.due.insert((partition.turn, number));
        self.watch(number);
    }

    fn watch(&mut self, number: usize) {
        self.subscription.watch(number, self.key(number).ok().filter(|key| *key != OffsetsTopic::PARTITION));
    }

    fn remove(&mut self, topic: usize, index: i32) {
        let Some(number) = self.numbers.remove(&(topic, index)) else { return };
        let partition = self.partitions.remove(number);
        self.due.remove(&(partition.turn, number));
        self.subscription.watch(number, None);
        self.topics[topic].partitions -= 1;
        if self.topics[topic].partitions == 0 {
            let topic = self.topics.remove(topic);
            self.topic_numbers.remove(&topic.key);
        }
    }

    /// Leader epochs that the reader has named for partitions that are due; −1 is none.
    pub(crate) fn leader_epochs(&self) -> impl Iterator<Item = i32> {
        self.due.iter().map(|(_, number)| self.partitions[*number].leader_epoch)
    }

    pub(crate) fn leader_epoch(&self) -> i32 {
        self.leader_epoch
    }

    /// Every partition is due when the epoch is another one: what the reader has named may be out of date.
    pub(crate) fn set_leader_epoch(&mut self, present: i32) {
        if present != std::mem::replace(&mut self.leader_epoch, present) {
            self.due = self.partitions.iter().map(|(number, partition)| (partition.turn, number)).collect();
        }
    }

    /// Finds out which partitions are due by now. Topics may have come, grown or gone, whoever did that; `true`: one has.
    ///
    /// # Errors
    /// If Postgres cannot be asked for a topic that is new here.
    pub(crate) async fn look(&mut self, resolver: &Resolver, client: Client<'_>) -> Result<bool, StoreError> {
        let changed = topics::look(resolver, client, &mut self.topics, self.is_old).await?;
        if !changed.is_empty() {
            for number in self.numbers_of(|partition| changed.contains(&partition.topic)) {
                self.due.insert((self.partitions[number].turn, number));
                self.watch(number);
            }
        }
        for number in self.subscription.take_changed() {
            if let Some(partition) = self.partitions.get(number) {
                self.due.insert((partition.turn, number));
            }
        }
        // Nothing signals a change of __consumer_offsets, so it is polled.
        let polled = self.topics.iter().find(|(_, topic)| topic.is_offsets_topic());
        let polled = polled.and_then(|(topic, _)| self.numbers.get(&(topic, 0))).copied();
        self.due.extend(polled.map(|number| (self.partitions[number].turn, number)));
        Ok(!changed.is_empty() || polled.is_some())
    }

    fn numbers_of(&self, is_wanted: impl Fn(&SessionPartition) -> bool) -> Vec<usize> {
        self.partitions.iter().filter(|(_, partition)| is_wanted(partition)).map(|(number, _)| number).collect()
    }

    /// The partitions to be looked at, in their turn.
    pub(crate) fn due(&self) -> impl Iterator<Item = (usize, &SessionPartition)> {
        self.due.iter().map(|(_, number)| (*number, &self.partitions[*number]))
    }

    /// Where a partition is stored.
    ///
    /// # Errors
    /// The code that the reader gets for it.
    pub(crate) fn key(&self, number: usize) -> Result<PartitionKey, ErrorCode> {
        let partition = &self.partitions[number];
        let topic = self.topics[partition.topic].found.as_ref();
        topic.ok_or(ErrorCode::UnknownTopicOrPartition)?.partition(partition.index)
    }

    /// How the reader names the topic of a partition, and which one that is, if there is one.
    pub(crate) fn topic(&self, number: usize) -> (&TopicKey, Option<&Topic>) {
        let topic = &self.topics[self.partitions[number].topic];
        (&topic.key, topic.found.as_ref().and_then(|found| found.topic().ok()).map(|topic| &**topic))
    }

    /// Notes what is answered for a partition. `false`: that is what the reader knows already (Kafka:
    /// `CachedPartition.maybeUpdateResponseData`).
    pub(crate) fn tell(&mut self, number: usize, answer: &PartitionData) -> bool {
        let partition = &mut self.partitions[number];
        let (has_error, has_records) = (answer.error_code != 0, answer.records.as_ref().is_some_and(|r| !r.is_empty()));
        let bounds = (!has_error).then_some((answer.log_start_offset, answer.high_watermark));
        let is_sent_on = answer.preferred_read_replica.0 != -1;
        let has_diverged = answer.diverging_epoch.end_offset >= 0;
        let is_news = has_error || has_diverged || has_records || is_sent_on || partition.told != bounds;
        partition.told = bounds;
        if has_records {
            self.due.remove(&(partition.turn, number));
            self.turns += 1;
            partition.turn = self.turns;
            self.due.insert((partition.turn, number));
        } else if !has_error && !has_diverged && partition.offset.get() == answer.high_watermark {
            self.due.remove(&(partition.turn, number));
        }
        is_news
    }
}

impl SessionPartition {
    fn new(topic: usize, turn: u64, index: i32) -> Self {
        Self {
            topic,
            turn,
            index,
            offset: Offset::ZERO,
            max_bytes: 0,
            leader_epoch: -1,
            last_fetched_epoch: -1,
            told: None,
        }
    }
}

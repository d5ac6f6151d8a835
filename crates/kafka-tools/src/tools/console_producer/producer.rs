//! Sends records to one topic: waits for the topic, starts librdkafka and counts the failures.

use std::time::{Duration, Instant};

use super::{config, line_format::Record, partitioner::Partitioner, session::Session};
use crate::{
    client::{Client, Properties, configs::ResourceType, librdkafka::Config},
    error::{Error, Result},
};

/// The default `batch.size` if the topic's `max.message.bytes` is known.
const LARGE_BATCH_BYTES: u64 = 512 << 10;

/// Java's default `batch.size`, which fits nearly every topic.
const SMALL_BATCH_BYTES: u64 = 16 << 10;

/// A number of records that were not delivered, and the reason.
pub(super) type Failure = (usize, Error);

pub(super) struct Producer {
    topic: String,
    client: Client,
    config: Config,
    partitioner: Partitioner,
    batch_bytes: Option<u64>,
    max_block: Duration,
    metadata_max_age: Duration,
    metadata_expires: Instant,
    partition_count: usize,
    /// Absent before the first record and after a failure.
    session: Option<Session>,
}

impl Producer {
    pub(super) fn new(topic: &str, properties: &Properties) -> Result<Producer> {
        let mut client = Client::new(properties)?;
        client.interruptible = false;
        Ok(Producer {
            topic: topic.to_owned(),
            config: config::translate(&client, properties)?,
            client,
            partitioner: Partitioner::new(properties)?,
            batch_bytes: properties.get("batch.size").map(|_| properties.number("batch.size", 0)).transpose()?,
            max_block: properties.duration("max.block.ms", 60_000)?,
            metadata_max_age: properties.duration("metadata.max.age.ms", 300_000)?,
            metadata_expires: Instant::now(),
            partition_count: 0,
            session: None,
        })
    }

    /// Returns when every record has been acknowledged or has failed.
    pub(super) fn send(&mut self, records: &[Record]) -> Vec<Failure> {
        if let Some(Err(error)) = self.session.as_mut().map(|session| session.check(&mut self.client)) {
            self.client.warn(error.with_class());
            self.session = None;
        }
        if records.is_empty() {
            return Vec::new();
        }
        let mut session = match self.take_session() {
            Ok(session) => session,
            Err(error) => return vec![(records.len(), error)],
        };
        let failures = self.deliver(&mut session, records);
        // librdkafka does not recover from every failure.
        self.session = failures.is_empty().then_some(session);
        failures
    }

    /// Starts a new session if the partition count has changed, so that librdkafka and the partitioner agree on it.
    fn take_session(&mut self) -> Result<Session> {
        let (session, known_count) = (self.session.take(), self.partition_count);
        if session.is_none() || self.metadata_expires <= Instant::now() {
            self.partition_count = self.client.wait_for_topic(&self.topic, true, self.max_block)?;
            self.metadata_expires = Instant::now() + self.metadata_max_age;
        }
        if let Some(session) = session.filter(|_| self.partition_count == known_count) {
            return Ok(session);
        }
        // Unlike Java, librdkafka does not split a batch that the broker rejects as too large.
        let batch_bytes = match self.max_message_bytes() {
            Some(limit) => self.batch_bytes.unwrap_or(LARGE_BATCH_BYTES).min(limit),
            None => self.batch_bytes.unwrap_or(SMALL_BATCH_BYTES),
        };
        self.config.set_within("batch.size", batch_bytes, 1..=i32::MAX as u64);
        Session::start(&mut self.config, &self.client, &self.topic)
    }

    /// Returns `None` if the user may not describe the topic's configuration.
    fn max_message_bytes(&mut self) -> Option<u64> {
        let describe = |client: &mut Client| client.describe_configs(ResourceType::Topic, &self.topic, None);
        let entries = self.client.retry_for(self.max_block, describe).ok()?;
        entries.into_iter().find(|entry| &*entry.name == "max.message.bytes")?.value?.parse().ok()
    }

    fn deliver(&mut self, session: &mut Session, records: &[Record]) -> Vec<Failure> {
        let mut failures = Vec::new();
        let mut queued = 0;
        for record in records {
            match session.enqueue(&self.topic, self.partitioner.partition(record, self.partition_count), record) {
                Ok(()) => queued += 1,
                Err(error) => add_failure(&mut failures, 1, error),
            }
        }
        for pending in (1..=queued).rev() {
            match session.next_delivery(&mut self.client) {
                Ok(Ok(())) => {}
                Ok(Err(error)) => add_failure(&mut failures, 1, error),
                Err(error) => {
                    add_failure(&mut failures, pending, error);
                    break;
                }
            }
        }
        failures
    }
}

/// Merges failures with the same reason.
fn add_failure(failures: &mut Vec<Failure>, count: usize, error: Error) {
    match failures.iter_mut().find(|(_, known)| *known == error) {
        Some((total, _)) => *total += count,
        None => failures.push((count, error)),
    }
}

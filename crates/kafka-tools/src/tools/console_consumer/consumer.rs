//! The poll loop: refreshes metadata, maintains the group membership, commits offsets and fetches.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use regex::Regex;
use wire::ErrorCode;

use super::{batches::Record, fetcher::Fetcher, membership::Membership};
use crate::{
    client::{
        Client, Properties,
        metadata::{Metadata, TopicPartition, Topics},
        text,
    },
    error::{Error, Result},
    interrupt,
};

/// New topics and partitions are discovered within this time.
const METADATA_MAX_AGE: Duration = Duration::from_secs(5);

/// The time limit for committing offsets and leaving the group on exit.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) enum Subscription {
    Topic(String),
    Pattern(Regex),
    /// A partition and its start position, read without a group.
    Partition(TopicPartition, i64),
}

pub(super) struct Consumer {
    client: Client,
    reader: Reader,
}

/// Separate from the client, so that [`Client::retry`] can borrow both.
struct Reader {
    subscription: Subscription,
    auto_create: bool,
    include_internal: bool,
    metadata: Metadata,
    metadata_max_age: Duration,
    metadata_expires: Instant,
    fetcher: Fetcher,
    membership: Option<Membership>,
    /// The partition counts of the subscribed topics at the last join. `None` if the member has to join.
    joined_with: Option<BTreeMap<String, usize>>,
    commit_interval: Option<Duration>,
    last_commit: Instant,
}

impl Consumer {
    pub(super) fn new(subscription: Subscription, properties: &Properties) -> Result<Consumer> {
        let mut fetcher = Fetcher::new(properties)?;
        let membership = if let Subscription::Partition(partition, position) = &subscription {
            fetcher.positions.insert(partition.clone(), *position);
            None
        } else {
            Some(Membership::new(properties)?)
        };
        let commit_interval = properties.duration("auto.commit.interval.ms", 5000)?;
        let reader = Reader {
            subscription,
            auto_create: properties.boolean("allow.auto.create.topics", true)?,
            include_internal: !properties.boolean("exclude.internal.topics", true)?,
            metadata: Metadata::default(),
            metadata_max_age: properties.duration("metadata.max.age.ms", 300_000)?.min(METADATA_MAX_AGE),
            metadata_expires: Instant::now(),
            fetcher,
            membership,
            joined_with: None,
            commit_interval: properties.boolean("enable.auto.commit", true)?.then_some(commit_interval),
            last_commit: Instant::now(),
        };
        Ok(Consumer { client: Client::new(properties)?, reader })
    }

    /// Waits for at least one record, through any outage. Records are returned again until they are marked as consumed.
    pub(super) fn poll(&mut self, deadline: Option<Instant>, limit: usize) -> Result<Vec<Record>> {
        self.client.deadline = deadline;
        let attempt_limit = Duration::from_millis(i32::MAX as u64);
        loop {
            interrupt::check()?;
            let outcome = self.client.retry_for(attempt_limit, |client| {
                self.reader.step(client, limit).map_err(|error| {
                    self.reader.metadata_expires = Instant::now();
                    let is_missing = error.code() == Some(ErrorCode::UnknownTopicOrPartition);
                    if is_missing { Error::Unavailable(error.to_string()) } else { error }
                })
            });
            match outcome {
                Ok(records) if !records.is_empty() => return Ok(records),
                Ok(_) | Err(Error::Timeout(_)) => {}
                Err(error) => return Err(error),
            }
            if deadline.is_some_and(|deadline| deadline <= Instant::now()) {
                return Err(Error::Timeout("no record arrived within --timeout-ms".to_owned()));
            }
        }
    }

    pub(super) fn mark_consumed(&mut self, record: &Record) {
        self.seek(&record.partition, record.offset.saturating_add(1));
    }

    /// Undoes [`Consumer::mark_consumed`] for records that could not be printed.
    pub(super) fn rewind(&mut self, records: &[Record]) {
        records.iter().rev().for_each(|record| self.seek(&record.partition, record.offset));
    }

    fn seek(&mut self, partition: &TopicPartition, offset: i64) {
        if let Some(position) = self.reader.fetcher.positions.get_mut(partition) {
            *position = offset;
        }
    }

    pub(super) fn close(mut self) {
        self.client.deadline = Some(Instant::now() + CLOSE_TIMEOUT);
        self.reader.commit(&mut self.client);
        if let Some(Err(error)) = self.reader.membership.map(|membership| membership.leave(&mut self.client)) {
            errln!("WARN cannot leave the group, so the member remains until its session expires: {error}");
        }
    }
}

impl Reader {
    fn step(&mut self, client: &mut Client, limit: usize) -> Result<Vec<Record>> {
        if self.metadata_expires <= Instant::now() {
            self.refresh_metadata(client)?;
        }
        if let Some(membership) = &mut self.membership {
            let counts = self.metadata.topics.iter().map(|(name, topic)| (name.clone(), topic.partitions.len()));
            let counts = counts.collect();
            if self.joined_with.as_ref() != Some(&counts) || !membership.heartbeat(client)? {
                self.rejoin(client, counts)?;
                return Ok(Vec::new());
            }
        }
        if self.commit_interval.is_some_and(|interval| self.last_commit.elapsed() >= interval) {
            self.commit(client);
        }
        self.fetcher.fetch(client, &self.metadata, limit)
    }

    /// Afterwards, the metadata contains exactly the subscribed topics that exist.
    fn refresh_metadata(&mut self, client: &mut Client) -> Result<()> {
        self.metadata = match &self.subscription {
            Subscription::Pattern(pattern) => {
                let mut all = client.try_metadata(Topics::All)?;
                all.topics
                    .retain(|name, topic| pattern.is_match(name) && (self.include_internal || !topic.is_internal));
                all
            }
            Subscription::Topic(topic) | Subscription::Partition(TopicPartition { topic, .. }, _) => {
                let names = [topic.as_str()];
                let topics = if self.auto_create { Topics::AutoCreated(&names) } else { Topics::Named(&names) };
                let metadata = client.try_metadata(topics)?;
                metadata.topic(topic)?;
                metadata
            }
        };
        self.metadata_expires = Instant::now() + self.metadata_max_age;
        Ok(())
    }

    fn rejoin(&mut self, client: &mut Client, counts: BTreeMap<String, usize>) -> Result<()> {
        self.commit(client);
        self.joined_with = None;
        let Some(membership) = &mut self.membership else { return Ok(()) };
        let Some(partitions) = membership.join(client, counts.keys().map(|topic| text(topic)).collect())? else {
            return Ok(());
        };
        let committed = client.committed_offsets(&membership.group, true)?;
        let mut positions = BTreeMap::new();
        for partition in partitions {
            // Without a committed offset, a retained partition continues where it was instead of starting over.
            let known = committed.get(&partition).map(|c| c.offset).or(self.fetcher.positions.get(&partition).copied());
            let position = known.map_or_else(|| self.fetcher.reset_position(&partition), Ok)?;
            positions.insert(partition, position);
        }
        (self.fetcher.positions, self.joined_with) = (positions, Some(counts));
        // The leader may know partitions that this member's metadata lacks.
        self.metadata_expires = Instant::now();
        Ok(())
    }

    /// As with the Java consumer's automatic commits, a failure is only a warning.
    fn commit(&mut self, client: &mut Client) {
        // During a rebalance, the positions may belong to partitions that another member now owns.
        let is_enabled = self.commit_interval.is_some() && self.joined_with.is_some();
        let Some(membership) = self.membership.as_ref().filter(|_| is_enabled) else { return };
        let mut offsets = self.fetcher.positions.clone();
        offsets.retain(|_, position| *position >= 0);
        if let Err(error) = membership.commit(client, &offsets) {
            client.warn(format!("cannot commit the offsets of group {}: {error}", membership.group));
        }
        self.last_commit = Instant::now();
    }
}

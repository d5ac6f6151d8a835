//! The life cycle of librdkafka's consumer: subscribing, polling and closing.

use std::{
    collections::BTreeSet,
    sync::{
        Mutex,
        mpsc::{self, Receiver, RecvTimeoutError},
    },
    thread,
    time::{Duration, Instant},
};

use rdkafka::{
    Offset, TopicPartitionList,
    consumer::{BaseConsumer, Consumer as _},
    error::KafkaResult,
    message::BorrowedMessage,
};
use regex::Regex;
use wire::ErrorCode;

use super::{
    config,
    context::{Context, Event},
    positions::{self, Positions},
};
use crate::{
    client::{
        Client, Properties,
        librdkafka::{Config, convert, preload_metadata},
        metadata::{TopicPartition, Topics},
    },
    error::{Error, Result},
    interrupt,
};

/// The time limit for committing offsets and leaving the group on exit.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);

/// Waiting is limited only by `--timeout-ms`.
const UNLIMITED: Duration = Duration::from_secs(100 * 365 * 86_400);

pub(in crate::tools) enum Subscription {
    Topic(String),
    /// Matched here, because librdkafka's patterns have POSIX syntax and also match internal topics.
    Pattern(Regex),
    /// Partitions and their start positions, read without a group.
    Partitions(Vec<(TopicPartition, Offset)>),
}

pub(in crate::tools) struct Consumer {
    client: Client,
    config: Config,
    subscription: Subscription,
    reset: Option<Offset>,
    is_incremental: bool,
    auto_create: bool,
    include_internal: bool,
    metadata_max_age: Duration,
    /// Absent until the first poll has found the broker.
    session: Option<Session>,
}

struct Session {
    consumer: BaseConsumer<Context>,
    events: Receiver<Event>,
    topics: Vec<String>,
    topics_expire: Instant,
}

impl Consumer {
    pub(in crate::tools) fn new(subscription: Subscription, properties: &Properties) -> Result<Consumer> {
        let client = Client::new(properties)?;
        let mut config = config::translate(&client, properties)?;
        match subscription {
            Subscription::Topic(_) => {}
            // A matching topic that is deleted must not be created again.
            Subscription::Pattern(_) => config.set("allow.auto.create.topics", false),
            Subscription::Partitions(_) => config.set("enable.auto.commit", false),
        }
        Ok(Consumer {
            client,
            config,
            subscription,
            reset: config::reset_offset(properties)?,
            is_incremental: config::uses_consumer_protocol(properties)?,
            auto_create: properties.boolean("allow.auto.create.topics", true)?,
            include_internal: !properties.boolean("exclude.internal.topics", true)?,
            metadata_max_age: config::metadata_max_age(properties)?,
            session: None,
        })
    }

    /// Waits for one record, through any outage, and passes it to `print`. Its offset is committed only if `print`
    /// succeeds. The outer error is the consumer's, and the inner error is that of `print`.
    pub(in crate::tools) fn poll<E>(
        &mut self,
        deadline: Option<Instant>,
        print: impl FnOnce(&BorrowedMessage<'_>) -> std::result::Result<(), E>,
    ) -> Result<std::result::Result<(), E>> {
        self.client.deadline = deadline;
        let remaining = || deadline.map_or(UNLIMITED, |deadline| deadline.saturating_duration_since(Instant::now()));
        loop {
            interrupt::check()?;
            self.update_subscription()?;
            if let Some(Session { consumer, .. }) = &self.session {
                // Storing fails only if the partition has been revoked, and then its new owner repeats the record.
                match consumer.poll(remaining().min(interrupt::CHECK_INTERVAL)) {
                    Some(Ok(record)) => {
                        return Ok(print(&record).inspect(|()| drop(consumer.store_offset_from_message(&record))));
                    }
                    // The context has received the same error, with its reason.
                    Some(Err(_)) => {}
                    None => drop(positions::store_current(consumer)),
                }
            }
            self.handle_events()?;
            if remaining().is_zero() {
                return Err(Error::Timeout("no record arrived within --timeout-ms".to_owned()));
            }
        }
    }

    /// Commits the stored offsets and leaves the group. Another signal ends the wait.
    pub(in crate::tools) fn close(mut self) {
        let Some(Session { consumer, events, .. }) = self.session else { return };
        let (finished, closed) = mpsc::channel::<()>();
        thread::spawn(move || drop((consumer, finished)));
        let start = Instant::now();
        while closed.recv_timeout(interrupt::CHECK_INTERVAL) == Err(RecvTimeoutError::Timeout) {
            if start.elapsed() >= CLOSE_TIMEOUT || interrupt::check().is_err() {
                errln!("WARN cannot commit offsets and leave the group; the member remains until its session expires");
                break;
            }
        }
        for event in events.try_iter() {
            if let Event::Warning(warning) = event {
                self.client.warn(warning);
            }
        }
    }

    fn handle_events(&mut self) -> Result<()> {
        let has_group = !matches!(self.subscription, Subscription::Partitions(_));
        for event in self.session.iter().flat_map(|session| session.events.try_iter()) {
            match event {
                Event::Warning(warning) => self.client.warn(warning),
                // librdkafka looks up a coordinator even if it does not join the group.
                Event::Error(error) if !has_group && error.code() == Some(ErrorCode::GroupAuthorizationFailed) => {}
                Event::Error(error) => self.client.warn_if_retriable(error)?,
            }
        }
        Ok(())
    }

    /// Starts librdkafka once the topic exists, and follows the topics that match a pattern.
    fn update_subscription(&mut self) -> Result<()> {
        let is_fixed = !matches!(self.subscription, Subscription::Pattern(_));
        if self.session.as_ref().is_some_and(|session| is_fixed || Instant::now() < session.topics_expire) {
            return Ok(());
        }
        let topics = self.find_topics()?;
        let session = match &mut self.session {
            Some(session) => session,
            empty => {
                let (sender, events) = mpsc::channel();
                let positions = Mutex::new(Positions::new(self.reset, self.is_incremental));
                let context = Context { events: sender, positions };
                let consumer = self.config.create(&self.client, context)?;
                empty.insert(Session { consumer, events, topics: Vec::new(), topics_expire: Instant::now() })
            }
        };
        if topics != session.topics {
            subscribe(&session.consumer, &self.subscription, &topics).map_err(|error| convert(&error))?;
        }
        (session.topics, session.topics_expire) = (topics, Instant::now() + self.metadata_max_age);
        Ok(())
    }

    fn find_topics(&mut self) -> Result<Vec<String>> {
        match &self.subscription {
            Subscription::Pattern(pattern) => {
                let mut topics = self.client.retry_for(UNLIMITED, |client| client.try_metadata(Topics::All))?.topics;
                topics.retain(|name, topic| pattern.is_match(name) && (self.include_internal || !topic.is_internal));
                Ok(topics.into_keys().collect())
            }
            Subscription::Topic(topic) => {
                self.client.wait_for_topic(topic, self.auto_create, UNLIMITED)?;
                Ok(vec![topic.clone()])
            }
            Subscription::Partitions(partitions) => {
                let topics: BTreeSet<String> =
                    partitions.iter().map(|(partition, _)| partition.topic.clone()).collect();
                topics
                    .iter()
                    .try_for_each(|topic| self.client.wait_for_topic(topic, self.auto_create, UNLIMITED).map(drop))?;
                Ok(topics.into_iter().collect())
            }
        }
    }
}

fn subscribe(consumer: &BaseConsumer<Context>, subscription: &Subscription, topics: &[String]) -> KafkaResult<()> {
    if let Subscription::Partitions(partitions) = subscription {
        topics.iter().for_each(|topic| preload_metadata(consumer.client(), topic));
        let mut assignment = TopicPartitionList::new();
        for (TopicPartition { topic, partition }, offset) in partitions {
            assignment.add_partition_offset(topic, *partition, *offset)?;
        }
        return consumer.assign(&assignment);
    }
    if topics.is_empty() {
        consumer.unsubscribe();
        return Ok(());
    }
    consumer.subscribe(&Vec::from_iter(topics.iter().map(String::as_str)))
}

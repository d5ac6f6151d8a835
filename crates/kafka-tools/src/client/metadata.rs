//! Brokers, topics and partition leaders.

use std::{collections::BTreeMap, fmt, time::Duration};

use base64::{Engine, prelude::BASE64_URL_SAFE_NO_PAD};
use kafka_protocol::messages::{
    DescribeClusterRequest, MetadataRequest, metadata_request::MetadataRequestTopic,
    metadata_response::MetadataResponsePartition,
};

use super::{Address, Client, text};
use crate::error::{Error, Result, check, check_message};

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TopicPartition {
    pub(crate) topic: String,
    pub(crate) partition: i32,
}

impl TopicPartition {
    pub(crate) fn new(topic: &str, partition: i32) -> TopicPartition {
        TopicPartition { topic: topic.to_owned(), partition }
    }
}

impl fmt::Display for TopicPartition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.partition)
    }
}

/// Groups the per-partition entries of a request by topic.
pub(crate) fn by_topic<'a, T>(entries: impl IntoIterator<Item = (&'a TopicPartition, T)>) -> BTreeMap<&'a str, Vec<T>> {
    let mut topics = BTreeMap::<_, Vec<T>>::new();
    for (partition, entry) in entries {
        topics.entry(partition.topic.as_str()).or_default().push(entry);
    }
    topics
}

pub(crate) struct Broker {
    pub(crate) address: Address,
    pub(crate) rack: Option<String>,
}

pub(crate) struct Topic {
    /// In Kafka's base64 notation.
    pub(crate) id: String,
    pub(crate) is_internal: bool,
    /// Sorted by index.
    pub(crate) partitions: Vec<MetadataResponsePartition>,
}

#[derive(Default)]
pub(crate) struct Metadata {
    pub(crate) cluster_id: Option<String>,
    pub(crate) controller_id: i32,
    pub(crate) brokers: BTreeMap<i32, Broker>,
    pub(crate) topics: BTreeMap<String, Topic>,
    /// The requested topics that are missing from `topics`.
    pub(crate) errors: BTreeMap<String, Error>,
}

impl Metadata {
    pub(crate) fn topic(&self, name: &str) -> Result<&Topic> {
        self.topics.get(name).ok_or_else(|| self.errors.get(name).cloned().unwrap_or_else(|| unknown("topic", name)))
    }

    pub(crate) fn partitions(&self, topic: &str) -> Result<Vec<TopicPartition>> {
        Ok(self.topic(topic)?.partitions.iter().map(|p| TopicPartition::new(topic, p.partition_index)).collect())
    }

    pub(crate) fn leader(&self, partition: &TopicPartition) -> Result<&Address> {
        let found = self.topic(&partition.topic)?.partitions.iter().find(|p| p.partition_index == partition.partition);
        let leader = found.ok_or_else(|| unknown("partition", &partition.to_string()))?.leader_id;
        let broker = self.brokers.get(&leader.0);
        broker.map(|broker| &broker.address).ok_or_else(|| Error::Unavailable(format!("{partition} has no leader")))
    }
}

fn unknown(kind: &str, name: &str) -> Error {
    Error::Broker { code: wire::ErrorCode::UnknownTopicOrPartition, message: format!("{kind} {name} does not exist") }
}

#[derive(Clone, Copy)]
pub(crate) enum Topics<'a> {
    None,
    All,
    Named(&'a [&'a str]),
    /// The broker creates missing topics if `auto.create.topics.enable` is set.
    AutoCreated(&'a [&'a str]),
}

impl Client {
    /// Works on a broker and on a controller.
    pub(crate) fn cluster_id(&mut self, is_controller: bool) -> Result<String> {
        let request = DescribeClusterRequest::default().with_endpoint_type(if is_controller { 2 } else { 1 });
        self.retry(|client| {
            let response = client.call_any(&request)?;
            check_message(response.error_code, &response.error_message).map(|()| response.cluster_id.to_string())
        })
    }

    /// Retries until the broker responds.
    pub(crate) fn metadata(&mut self, topics: Topics<'_>) -> Result<Metadata> {
        self.retry(|client| client.try_metadata(topics))
    }

    /// Returns the topic's partition count. A missing topic is retried, because it may be about to be created.
    pub(crate) fn wait_for_topic(&mut self, topic: &str, auto_create: bool, limit: Duration) -> Result<usize> {
        let names = [topic];
        let topics = if auto_create { Topics::AutoCreated(&names) } else { Topics::Named(&names) };
        self.retry_for(limit, |client| match client.try_metadata(topics)?.topic(topic) {
            Err(error) if error.code() == Some(wire::ErrorCode::UnknownTopicOrPartition) => {
                Err(Error::Unavailable(error.to_string()))
            }
            found => found.map(|topic| topic.partitions.len()),
        })
    }

    pub(crate) fn try_metadata(&mut self, topics: Topics<'_>) -> Result<Metadata> {
        let names = match topics {
            Topics::None => Some(&[][..]),
            Topics::All => None,
            Topics::Named(names) | Topics::AutoCreated(names) => Some(names),
        };
        let entry = |name: &&str| MetadataRequestTopic::default().with_name(Some(text(name)));
        let request = MetadataRequest::default()
            .with_topics(names.map(|names| names.iter().map(entry).collect()))
            .with_allow_auto_topic_creation(matches!(topics, Topics::AutoCreated(_)));
        let response = self.call_any(&request)?;
        if response.brokers.is_empty() {
            return Err(Error::Unavailable("the cluster has no available broker".to_owned()));
        }
        let mut metadata = Metadata {
            cluster_id: response.cluster_id.map(|id| id.to_string()),
            controller_id: response.controller_id.0,
            ..Metadata::default()
        };
        for broker in response.brokers {
            let address = Address::advertised(&broker.host, broker.port);
            metadata.brokers.insert(broker.node_id.0, Broker { address, rack: broker.rack.map(|r| r.to_string()) });
        }
        self.brokers = metadata.brokers.values().map(|broker| broker.address.clone()).collect();
        for mut topic in response.topics {
            let name = topic.name.map(|name| name.to_string()).unwrap_or_default();
            match check(topic.error_code).map_err(|error| error.about(&format!("topic {name}"))) {
                Err(error) if error.is_retriable() => return Err(error),
                Err(error) => drop(metadata.errors.insert(name, error)),
                Ok(()) => {
                    topic.partitions.sort_by_key(|partition| partition.partition_index);
                    let id = BASE64_URL_SAFE_NO_PAD.encode(topic.topic_id.as_bytes());
                    metadata
                        .topics
                        .insert(name, Topic { id, is_internal: topic.is_internal, partitions: topic.partitions });
                }
            }
        }
        Ok(metadata)
    }
}

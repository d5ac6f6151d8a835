//! Group coordinators, group listings and committed offsets.

use std::collections::BTreeMap;

use kafka_protocol::{
    messages::{
        FindCoordinatorRequest, ListGroupsRequest, OffsetCommitRequest, OffsetFetchRequest,
        list_groups_response::ListedGroup,
        offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic},
    },
    protocol::Request,
};

use super::{
    Address, Client,
    metadata::{TopicPartition, Topics, by_topic},
    offsets::Offsets,
    text,
};
use crate::error::{Result, check, check_message};

#[derive(Clone, Copy)]
pub(crate) struct Committed {
    pub(crate) offset: i64,
    /// -1 if unknown.
    pub(crate) leader_epoch: i32,
}

impl Client {
    /// The ID and address of the group's coordinator. They are cached until the next retry.
    pub(crate) fn coordinator(&mut self, group: &str) -> Result<(i32, Address)> {
        if let Some(coordinator) = self.coordinators.get(group) {
            return Ok(coordinator.clone());
        }
        let response = self.call_any(&FindCoordinatorRequest::default().with_key(text(group)))?;
        check_message(response.error_code, &response.error_message).map_err(|e| e.about(&format!("group {group}")))?;
        let coordinator = (response.node_id.0, Address::advertised(&response.host, response.port));
        self.coordinators.insert(group.to_owned(), coordinator.clone());
        Ok(coordinator)
    }

    pub(crate) fn call_coordinator<R: Request>(&mut self, group: &str, request: &R) -> Result<R::Response> {
        let (_, coordinator) = self.coordinator(group)?;
        self.call(&coordinator, request)
    }

    /// The groups of all brokers, by ID.
    pub(crate) fn list_groups(&mut self) -> Result<BTreeMap<String, ListedGroup>> {
        self.retry(|client| {
            let mut groups = BTreeMap::new();
            for broker in client.try_metadata(Topics::None)?.brokers.values() {
                let response = client.call(&broker.address, &ListGroupsRequest::default())?;
                check(response.error_code)?;
                groups.extend(response.groups.into_iter().map(|group| (group.group_id.to_string(), group)));
            }
            Ok(groups)
        })
    }

    pub(crate) fn committed_offsets(&mut self, group: &str) -> Result<BTreeMap<TopicPartition, Committed>> {
        let request = OffsetFetchRequest::default().with_group_id(text(group)).with_topics(None);
        self.retry(|client| {
            let response = client.call_coordinator(group, &request)?;
            check(response.error_code)?;
            let mut offsets = BTreeMap::new();
            for topic in response.topics {
                for entry in topic.partitions {
                    check(entry.error_code)?;
                    if entry.committed_offset >= 0 {
                        offsets.insert(
                            TopicPartition::new(&topic.name, entry.partition_index),
                            Committed { offset: entry.committed_offset, leader_epoch: entry.committed_leader_epoch },
                        );
                    }
                }
            }
            Ok(offsets)
        })
    }

    /// The group must have no members.
    pub(crate) fn commit_offsets(&mut self, group: &str, offsets: &Offsets) -> Result<()> {
        if offsets.is_empty() {
            return Ok(());
        }
        let entries = offsets.iter().map(|(partition, offset)| {
            let entry = OffsetCommitRequestPartition::default().with_partition_index(partition.partition);
            (partition, entry.with_committed_offset(*offset))
        });
        let topics = by_topic(entries)
            .into_iter()
            .map(|(name, entries)| OffsetCommitRequestTopic::default().with_name(text(name)).with_partitions(entries));
        let request = OffsetCommitRequest::default().with_group_id(text(group)).with_topics(topics.collect());
        self.retry(|client| {
            let response = client.call_coordinator(group, &request)?;
            response.topics.iter().flat_map(|topic| &topic.partitions).try_for_each(|entry| check(entry.error_code))
        })
    }
}

//! Describes share groups (KIP-932), and reads and changes their start offsets.

use std::collections::{BTreeMap, BTreeSet};

use wire::messages::{
    AlterShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequest,
    ShareGroupDescribeRequest,
    alter_share_group_offsets_request::{AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic},
    delete_share_group_offsets_request::DeleteShareGroupOffsetsRequestTopic,
    describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup,
    share_group_describe_response::DescribedGroup,
};

use super::{
    Client,
    metadata::{TopicPartition, by_topic},
    offsets::Offsets,
    text,
};
use crate::error::{Result, check_message, single};

/// Each field is `None` if the broker does not know it, as before the group's first fetch.
pub(crate) struct StartOffset {
    pub(crate) offset: Option<i64>,
    pub(crate) leader_epoch: Option<i32>,
    pub(crate) lag: Option<i64>,
}

impl Client {
    /// The states of the share groups, by ID.
    pub(crate) fn list_share_groups(&mut self) -> Result<BTreeMap<String, String>> {
        let groups =
            self.list_groups()?.into_iter().filter(|(_, group)| group.group_type.eq_ignore_ascii_case("share"));
        Ok(groups.map(|(id, group)| (id, group.group_state.to_string())).collect())
    }

    pub(crate) fn describe_share_group(&mut self, id: &str) -> Result<DescribedGroup> {
        let request = ShareGroupDescribeRequest::default().with_group_ids(vec![text(id)]);
        self.retry(|client| {
            let group = single(client.call_coordinator(id, &request)?.groups)?;
            check_message(group.error_code, &group.error_message).map(|()| group)
        })
    }

    pub(crate) fn start_offsets(&mut self, id: &str) -> Result<BTreeMap<TopicPartition, StartOffset>> {
        let group = DescribeShareGroupOffsetsRequestGroup::default().with_group_id(text(id)).with_topics(None);
        let request = DescribeShareGroupOffsetsRequest::default().with_groups(vec![group]);
        self.retry(|client| {
            let group = single(client.call_coordinator(id, &request)?.groups)?;
            check_message(group.error_code, &group.error_message)?;
            let mut offsets = BTreeMap::new();
            for topic in group.topics {
                for entry in topic.partitions {
                    check_message(entry.error_code, &entry.error_message)?;
                    let offset = Some(entry.start_offset).filter(|offset| *offset >= 0);
                    let leader_epoch = offset.and(Some(entry.leader_epoch)).filter(|epoch| *epoch >= 0);
                    let start = StartOffset { offset, leader_epoch, lag: Some(entry.lag).filter(|lag| *lag >= 0) };
                    offsets.insert(TopicPartition::new(&topic.topic_name, entry.partition_index), start);
                }
            }
            Ok(offsets)
        })
    }

    /// The group must have no members.
    pub(crate) fn alter_start_offsets(&mut self, id: &str, offsets: &Offsets) -> Result<()> {
        let entries = offsets.iter().map(|(partition, offset)| {
            let entry = AlterShareGroupOffsetsRequestPartition::default().with_partition_index(partition.partition);
            (partition, entry.with_start_offset(*offset))
        });
        let topics = by_topic(entries).into_iter().map(|(name, entries)| {
            AlterShareGroupOffsetsRequestTopic::default().with_topic_name(text(name)).with_partitions(entries)
        });
        let request = AlterShareGroupOffsetsRequest::default().with_group_id(text(id)).with_topics(topics.collect());
        self.retry(|client| {
            let response = client.call_coordinator(id, &request)?;
            check_message(response.error_code, &response.error_message)?;
            let mut entries = response.responses.iter().flat_map(|topic| &topic.partitions);
            entries.try_for_each(|entry| check_message(entry.error_code, &entry.error_message))
        })
    }

    /// Returns the result for each topic. The group must have no members.
    pub(crate) fn delete_start_offsets(
        &mut self,
        id: &str,
        topics: &BTreeSet<&str>,
    ) -> Result<BTreeMap<String, Result<()>>> {
        let topics =
            topics.iter().map(|name| DeleteShareGroupOffsetsRequestTopic::default().with_topic_name(text(name)));
        let request = DeleteShareGroupOffsetsRequest::default().with_group_id(text(id)).with_topics(topics.collect());
        self.retry(|client| {
            let response = client.call_coordinator(id, &request)?;
            check_message(response.error_code, &response.error_message)?;
            let topics = response.responses.iter();
            Ok(topics.map(|it| (it.topic_name.to_string(), check_message(it.error_code, &it.error_message))).collect())
        })
    }
}

//! DescribeLogDirs: what partitions take of the disk (KIP-113).
//!
//! The one directory is the table of messages, under its name. Each gateway tells of the partitions that it leads, since
//! tools ask every broker and add up. A size is that of the records that can be read, as Postgres stores them and
//! without indexes: an estimate, as if all were as long as the newest twenty. How large the disk is, a client of Postgres
//! cannot know: −1 (KIP-827).

use std::sync::Arc;

use kafka_protocol::{
    messages::{
        DescribeLogDirsRequest, DescribeLogDirsResponse, TopicName,
        describe_log_dirs_response::{DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic},
    },
    protocol::StrBytes,
};
use store::{PartitionKey, Store, Topic, TopicRef};
use wire::ErrorCode;

use crate::{
    acl::{Operation, Resource},
    api::RequestContext,
    error::ApiError,
    membership::leader::leader,
};

pub(super) async fn handle(
    ctx: &RequestContext,
    _version: i16,
    request: &DescribeLogDirsRequest,
) -> Result<DescribeLogDirsResponse, ApiError> {
    ctx.client().authorize(Operation::Describe, Resource::Cluster)?;
    let store = &ctx.shared.store;
    let leadership = store.cluster.leadership().ok_or(ErrorCode::KafkaStorageError)?;
    let mut topics = asked(ctx, request).await?;
    for (topic, partitions) in &mut topics {
        partitions.retain(|index| leader(&leadership, topic, *index).0 == ctx.shared.config.node_id);
    }
    let keys = topics.iter().flat_map(|(topic, partitions)| partitions.iter().map(|index| key(topic, *index)));
    let sizes = store.log.sizes(&keys.collect::<Vec<_>>()).await?;
    let topics = topics.iter().filter(|(_, partitions)| !partitions.is_empty()).map(|(topic, partitions)| {
        let partitions = partitions.iter().map(|index| {
            let size = sizes.get(&key(topic, *index)).copied().unwrap_or_default();
            DescribeLogDirsPartition::default().with_partition_index(*index).with_partition_size(size)
        });
        DescribeLogDirsTopic::default()
            .with_name(TopicName(StrBytes::from_string(topic.name.clone())))
            .with_partitions(partitions.collect())
    });
    let directory = DescribeLogDirsResult::default()
        .with_log_dir(StrBytes::from_string(log_dir(store)))
        .with_topics(topics.collect());
    Ok(DescribeLogDirsResponse::default().with_results(vec![directory]))
}

/// The name of the one directory.
pub(super) fn log_dir(store: &Store) -> String {
    store.tables().message.replace('"', "")
}

fn key(topic: &Topic, index: i32) -> PartitionKey {
    PartitionKey::new(topic.id, index)
}

/// As Kafka tells of a directory that is offline. Versions before 3 have no other place for an error.
pub(super) fn error_response(
    _version: i16,
    _request: &DescribeLogDirsRequest,
    code: ErrorCode,
) -> DescribeLogDirsResponse {
    if code == ErrorCode::ClusterAuthorizationFailed {
        return DescribeLogDirsResponse::default().with_error_code(code.code());
    }
    let directory = DescribeLogDirsResult::default().with_error_code(code.code());
    DescribeLogDirsResponse::default().with_results(vec![directory])
}

/// The topics with those of their partitions that are asked for and exist; null asks for all.
async fn asked(
    ctx: &RequestContext,
    request: &DescribeLogDirsRequest,
) -> Result<Vec<(Arc<Topic>, Vec<i32>)>, ApiError> {
    let Some(asked) = &request.topics else {
        let all = ctx.shared.resolver.all(ctx.client(), Operation::ClusterAction).await?;
        return Ok(all.iter().map(|topic| (Arc::clone(topic), (0..topic.partition_count).collect())).collect());
    };
    let found = ctx.resolve(Operation::ClusterAction, asked.iter().map(|topic| TopicRef::Name(&topic.topic))).await?;
    let existing = asked.iter().zip(found).filter_map(|(asked, topic)| {
        let partitions = asked.partitions.iter().copied().filter(|index| topic.partition(*index).is_ok()).collect();
        Some((topic.into_topic().ok()?, partitions))
    });
    Ok(existing.collect())
}

//! AlterReplicaLogDirs: where a partition is, it can be sent (KIP-113).
//!
//! There is one directory, that of DescribeLogDirs; any other is LOG_DIR_NOT_FOUND. What this gateway does not lead is
//! REPLICA_NOT_AVAILABLE, as with a broker that has no copy (`ReplicaManager.alterReplicaLogDirs`).

use kafka_protocol::messages::{
    AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse,
    alter_replica_log_dirs_request::AlterReplicaLogDirTopic,
    alter_replica_log_dirs_response::{AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult},
};
use store::TopicRef;
use wire::ErrorCode;

use super::describe_log_dirs::log_dir;
use crate::{
    acl::{Operation, Resource},
    api::RequestContext,
    error::ApiError,
    membership::leader::leader,
};

pub(super) async fn handle(
    ctx: &RequestContext,
    _version: i16,
    request: &AlterReplicaLogDirsRequest,
) -> Result<AlterReplicaLogDirsResponse, ApiError> {
    ctx.client().authorize(Operation::Alter, Resource::Cluster)?;
    let store = &ctx.shared.store;
    let leadership = store.cluster.leadership().ok_or(ErrorCode::KafkaStorageError)?;
    let mut results = Vec::new();
    for dir in &request.dirs {
        if dir.path.as_str() != log_dir(store) {
            results.extend(dir.topics.iter().map(|topic| result(topic, |_| ErrorCode::LogDirNotFound)));
            continue;
        }
        let names = dir.topics.iter().map(|topic| TopicRef::Name(&topic.name));
        let topics = ctx.resolve(Operation::ClusterAction, names).await?;
        results.extend(dir.topics.iter().zip(&topics).map(|(asked, topic)| {
            result(asked, |index| match topic.partition(index).and(topic.topic()) {
                Ok(topic) if leader(&leadership, topic, index).0 == ctx.shared.config.node_id => ErrorCode::None,
                Ok(_) => ErrorCode::ReplicaNotAvailable,
                Err(code) => code,
            })
        }));
    }
    results.retain(|topic| !topic.partitions.is_empty());
    Ok(AlterReplicaLogDirsResponse::default().with_results(results))
}

pub(super) fn error_response(
    _version: i16,
    request: &AlterReplicaLogDirsRequest,
    code: ErrorCode,
) -> AlterReplicaLogDirsResponse {
    let topics = request.dirs.iter().flat_map(|dir| &dir.topics);
    AlterReplicaLogDirsResponse::default().with_results(topics.map(|topic| result(topic, |_| code)).collect())
}

fn result(asked: &AlterReplicaLogDirTopic, code: impl Fn(i32) -> ErrorCode) -> AlterReplicaLogDirTopicResult {
    let partition = |index: &i32| {
        AlterReplicaLogDirPartitionResult::default().with_partition_index(*index).with_error_code(code(*index).code())
    };
    AlterReplicaLogDirTopicResult::default()
        .with_topic_name(asked.name.clone())
        .with_partitions(asked.partitions.iter().map(partition).collect())
}

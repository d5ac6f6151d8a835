//! OffsetFetch: how far groups have read. v8 and later ask for many groups at once (KIP-709); null
//! topics mean all (v2 and later). v10 and later name topics by id.
//!
//! Every gateway answers for every group: offsets are read where commits are stored, so the answer
//! cannot be older than another one's. NOT_COORDINATOR would do harm: librdkafka then never asks again
//! for the partitions of that request. "No offset" (−1) is answered only when the database says so;
//! while Postgres is away it is COORDINATOR_LOAD_IN_PROGRESS, on which clients ask again (Java:
//! `OffsetFetchResponseHandler` takes COORDINATOR_NOT_AVAILABLE for fatal). With
//! `require_stable` an offset that waits for the end of a transaction is UNSTABLE_OFFSET_COMMIT (KIP-447).

use std::collections::{BTreeMap, HashMap, HashSet};

use futures::FutureExt;
use kafka_protocol::{
    messages::{
        GroupId, OffsetFetchRequest, OffsetFetchResponse, TopicName,
        offset_fetch_response::{
            OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
            OffsetFetchResponseTopic, OffsetFetchResponseTopics,
        },
    },
    protocol::StrBytes,
};
use store::{OffsetQuery, PartitionKey, StoredOffset, TopicRef};
use uuid::Uuid;
use wire::ErrorCode;

use super::{side_by_side::side_by_side, topic_ref::topic_ref};
use crate::{
    acl::{Operation, Resolved, Resource},
    api::RequestContext,
    error::ApiError,
};

/// First version that asks for many groups.
const BATCHED: i16 = 8;
/// First version with an error for the whole group.
const GROUP_ERROR: i16 = 2;
/// First version with leader epochs.
const LEADER_EPOCHS: i16 = 5;
/// First version that can name a member of a consumer protocol group.
const MEMBER_EPOCH: i16 = 9;

/// First version whose topics have ids instead of names.
const BY_ID: i16 = 10;

/// What is asked about one group, in the shape of the newest version.
struct Asked<'a> {
    group_id: &'a GroupId,
    /// The ID and epoch of a consumer protocol member (v9 and later).
    member: Option<(Option<&'a str>, i32)>,
    /// `None`: all.
    topics: Option<Vec<AskedTopic<'a>>>,
}

struct AskedTopic<'a> {
    name: &'a TopicName,
    id: Uuid,
    partitions: &'a [i32],
}

type Answer = Vec<OffsetFetchResponseTopics>;

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &OffsetFetchRequest,
) -> Result<OffsetFetchResponse, ApiError> {
    let mut groups = Vec::new();
    for asked in asked(version, request) {
        groups.push(
            async move {
                let result = fetch(ctx, version, &asked, request.require_stable).await;
                (asked, result.map_err(|error| ctx.code(&error)))
            }
            .boxed(),
        );
    }
    Ok(response(version, side_by_side(groups).await))
}

pub(super) fn error_response(version: i16, request: &OffsetFetchRequest, code: ErrorCode) -> OffsetFetchResponse {
    response(version, asked(version, request).into_iter().map(|asked| (asked, Err(code))).collect())
}

fn asked(version: i16, request: &OffsetFetchRequest) -> Vec<Asked<'_>> {
    if version < BATCHED {
        let topics = request.topics.as_ref().map(|topics| {
            let topics = topics.iter();
            topics.map(|t| AskedTopic { name: &t.name, id: Uuid::nil(), partitions: &t.partition_indexes }).collect()
        });
        return vec![Asked { group_id: &request.group_id, member: None, topics }];
    }
    let groups = request.groups.iter().map(|group| {
        let topics = group.topics.as_ref().map(|topics| {
            let topics = topics.iter();
            topics.map(|t| AskedTopic { name: &t.name, id: t.topic_id, partitions: &t.partition_indexes }).collect()
        });
        let names_member = version >= MEMBER_EPOCH && (group.member_id.is_some() || group.member_epoch >= 0);
        let member = names_member.then_some((group.member_id.as_deref(), group.member_epoch));
        Asked { group_id: &group.group_id, member, topics }
    });
    groups.collect()
}

async fn fetch(ctx: &RequestContext, version: i16, asked: &Asked<'_>, stable: bool) -> Result<Answer, ApiError> {
    ctx.client().authorize(Operation::Describe, Resource::Group(asked.group_id))?;
    if let Some((member_id, epoch)) = asked.member {
        ctx.shared.coordinator.check_offset_fetch(asked.group_id, member_id, epoch).await?;
    }
    // First: what is committed meanwhile is then told as unstable, and never the offset before.
    let pending = match stable {
        true => ctx.shared.store.transactions.pending_offsets(asked.group_id).await?,
        false => HashSet::new(),
    };
    // A share group's start offsets are in the same table, but Kafka reports them only in DescribeShareGroupOffsets.
    let is_share_group = ctx.shared.coordinator.is_share_group(asked.group_id);
    match &asked.topics {
        None if is_share_group => Ok(Answer::new()),
        None => fetch_all(ctx, version, asked.group_id, &pending).await,
        Some(topics) => fetch_named(ctx, version, asked.group_id, topics, &pending, is_share_group).await,
    }
}

async fn fetch_all(
    ctx: &RequestContext,
    version: i16,
    group_id: &GroupId,
    pending: &HashSet<PartitionKey>,
) -> Result<Answer, ApiError> {
    let query = OffsetQuery { group: group_id, partitions: None };
    let mut topics: BTreeMap<String, Vec<OffsetFetchResponsePartitions>> = BTreeMap::new();
    for offset in ctx.shared.store.groups.fetch_offsets(&[query]).await? {
        let answer = match pending.contains(&offset.partition) {
            true => none(offset.partition.partition_id, ErrorCode::UnstableOffsetCommit),
            false => found(&offset),
        };
        topics.entry(offset.topic.clone()).or_default().push(answer);
    }
    topics.retain(|topic, _| ctx.client().is_allowed(Operation::Describe, Resource::Topic(topic)));
    let ids = match version {
        BY_ID.. => ctx.resolve(Operation::Describe, topics.keys().map(|name| TopicRef::Name(name))).await?,
        _ => Vec::new(),
    };
    let mut ids = ids.iter().map(|topic| topic.topic().map(|topic| topic.topic_id));
    let answers = topics.into_iter().flat_map(|(name, partitions)| {
        // Without an id it was deleted a moment ago, and cannot be told.
        let id = if version >= BY_ID { ids.next()?.ok()? } else { Uuid::nil() };
        Some(answer(TopicName(StrBytes::from_string(name)), id, partitions))
    });
    Ok(answers.collect())
}

async fn fetch_named(
    ctx: &RequestContext,
    version: i16,
    group_id: &GroupId,
    topics: &[AskedTopic<'_>],
    pending: &HashSet<PartitionKey>,
    is_share_group: bool,
) -> Result<Answer, ApiError> {
    let names = topics.iter().map(|topic| topic_ref(version >= BY_ID, topic.name, topic.id));
    let resolved = Resolved::with_offsets_topic(ctx.resolve(Operation::Describe, names).await?);
    let mut keys = Vec::new();
    for (asked, topic) in topics.iter().zip(&resolved) {
        keys.extend(asked.partitions.iter().flat_map(|index| key(topic, *index)));
    }
    let mut offsets: HashMap<PartitionKey, StoredOffset> = HashMap::new();
    if !keys.is_empty() && !is_share_group {
        let query = OffsetQuery { group: group_id, partitions: Some(&keys) };
        let rows = ctx.shared.store.groups.fetch_offsets(&[query]).await?;
        offsets.extend(rows.into_iter().map(|offset| (offset.partition, offset)));
    }
    let answers = topics.iter().zip(&resolved).map(|(asked, topic)| {
        let partition = |index: &i32| match key(topic, *index) {
            Ok(key) if pending.contains(&key) => none(*index, ErrorCode::UnstableOffsetCommit),
            Ok(key) => offsets.get(&key).map_or_else(|| none(*index, ErrorCode::None), found),
            // Nothing was committed for what does not exist.
            Err(ErrorCode::UnknownTopicOrPartition) => none(*index, ErrorCode::None),
            Err(code) => none(*index, code),
        };
        answer(asked.name.clone(), asked.id, asked.partitions.iter().map(partition).collect())
    });
    Ok(answers.collect())
}

fn answer(name: TopicName, id: Uuid, partitions: Vec<OffsetFetchResponsePartitions>) -> OffsetFetchResponseTopics {
    OffsetFetchResponseTopics::default().with_name(name).with_topic_id(id).with_partitions(partitions)
}

/// Of any partition: a topic may have got more of them since it was last looked at.
fn key(topic: &Resolved, index: i32) -> Result<PartitionKey, ErrorCode> {
    Ok(PartitionKey::new(topic.topic()?.id, index))
}

fn found(offset: &StoredOffset) -> OffsetFetchResponsePartitions {
    OffsetFetchResponsePartitions::default()
        .with_partition_index(offset.partition.partition_id)
        .with_committed_offset(offset.offset.get())
        .with_committed_leader_epoch(offset.leader_epoch.unwrap_or(-1))
        .with_metadata(Some(StrBytes::from_string(offset.metadata.clone())))
}

fn none(index: i32, code: ErrorCode) -> OffsetFetchResponsePartitions {
    OffsetFetchResponsePartitions::default()
        .with_partition_index(index)
        .with_committed_offset(-1)
        .with_committed_leader_epoch(-1)
        .with_metadata(Some(StrBytes::default()))
        .with_error_code(code.code())
}

fn response(version: i16, results: Vec<(Asked<'_>, Result<Answer, ErrorCode>)>) -> OffsetFetchResponse {
    if version >= BATCHED {
        let groups = results.into_iter().map(|(asked, result)| batched(&asked, result));
        return OffsetFetchResponse::default().with_groups(groups.collect());
    }
    let mut response = OffsetFetchResponse::default();
    for (asked, result) in results {
        let topics = match result {
            Ok(topics) => topics,
            Err(code) => {
                if version >= GROUP_ERROR {
                    response.error_code = code.code();
                }
                failed(&asked, code)
            }
        };
        response.topics.extend(topics.into_iter().map(|topic| {
            let partitions = topic.partitions.into_iter().map(|partition| single(version, partition)).collect();
            OffsetFetchResponseTopic::default().with_name(topic.name).with_partitions(partitions)
        }));
    }
    response
}

/// Before v2 there is only this place for the error, and later it does no harm.
fn failed(asked: &Asked<'_>, code: ErrorCode) -> Answer {
    let topics = asked.topics.iter().flatten().map(|topic| {
        let partitions = topic.partitions.iter().map(|index| none(*index, code));
        answer(topic.name.clone(), topic.id, partitions.collect())
    });
    topics.collect()
}

fn batched(asked: &Asked<'_>, result: Result<Answer, ErrorCode>) -> OffsetFetchResponseGroup {
    let group = OffsetFetchResponseGroup::default().with_group_id(asked.group_id.clone());
    match result {
        Err(code) => group.with_error_code(code.code()),
        Ok(topics) => group.with_topics(topics),
    }
}

fn single(version: i16, partition: OffsetFetchResponsePartitions) -> OffsetFetchResponsePartition {
    let epoch = if version >= LEADER_EPOCHS { partition.committed_leader_epoch } else { -1 };
    OffsetFetchResponsePartition::default()
        .with_partition_index(partition.partition_index)
        .with_committed_offset(partition.committed_offset)
        .with_committed_leader_epoch(epoch)
        .with_metadata(partition.metadata)
        .with_error_code(partition.error_code)
}

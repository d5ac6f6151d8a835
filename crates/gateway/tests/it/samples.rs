//! How every API is tried: one entry for each, whose request is valid in the version it is made for.

use bytes::Bytes;
use kafka_protocol::{
    messages::{
        AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, AlterClientQuotasRequest, AlterConfigsRequest,
        AlterPartitionReassignmentsRequest, AlterReplicaLogDirsRequest, AlterUserScramCredentialsRequest, ApiKey,
        ApiVersionsRequest, BrokerId, ConsumerGroupDescribeRequest, CreateAclsRequest, CreateDelegationTokenRequest,
        CreatePartitionsRequest, CreateTopicsRequest, DeleteAclsRequest, DeleteGroupsRequest, DeleteRecordsRequest,
        DeleteTopicsRequest, DescribeAclsRequest, DescribeClientQuotasRequest, DescribeClusterRequest,
        DescribeConfigsRequest, DescribeDelegationTokenRequest, DescribeGroupsRequest, DescribeLogDirsRequest,
        DescribeProducersRequest, DescribeQuorumRequest, DescribeTopicPartitionsRequest, DescribeTransactionsRequest,
        DescribeUserScramCredentialsRequest, ElectLeadersRequest, EndTxnRequest, ExpireDelegationTokenRequest,
        FetchRequest, FindCoordinatorRequest, GetTelemetrySubscriptionsRequest, GroupId, HeartbeatRequest,
        IncrementalAlterConfigsRequest, InitProducerIdRequest, JoinGroupResponse, LeaveGroupRequest,
        ListConfigResourcesRequest, ListGroupsRequest, ListOffsetsRequest, ListPartitionReassignmentsRequest,
        ListTransactionsRequest, MetadataRequest, OffsetDeleteRequest, OffsetForLeaderEpochRequest, ProduceRequest,
        PushTelemetryRequest, RenewDelegationTokenRequest, SaslAuthenticateRequest, SaslHandshakeRequest, TopicName,
        TxnOffsetCommitRequest, UpdateFeaturesRequest, WriteTxnMarkersRequest,
        add_partitions_to_txn_request::AddPartitionsToTxnTopic,
        alter_client_quotas_request as quotas, alter_configs_request as configs,
        alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic},
        alter_replica_log_dirs_request::{AlterReplicaLogDir, AlterReplicaLogDirTopic},
        alter_user_scram_credentials_request::ScramCredentialUpsertion,
        create_partitions_request::CreatePartitionsTopic,
        create_topics_request::CreatableTopic,
        delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic},
        delete_topics_request::DeleteTopicState,
        describe_configs_request::DescribeConfigsResource,
        describe_producers_request, describe_quorum_request as quorum, describe_topic_partitions_request,
        elect_leaders_request::TopicPartitions,
        fetch_request::{FetchPartition, FetchTopic},
        incremental_alter_configs_request as changes,
        leave_group_request::MemberIdentity,
        list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
        metadata_request::MetadataRequestTopic,
        offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic},
        produce_request::{PartitionProduceData, TopicProduceData},
        txn_offset_commit_request::TxnOffsetCommitRequestTopic,
        write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic},
    },
    protocol::StrBytes,
};
use uuid::Uuid;
use wire::messages::{RequestKind, ResponseKind};
use wire::{
    ErrorCode,
    batch::{BatchBuilder, TimestampType},
};

use crate::group_requests;

/// What requests are about.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Subject<'a> {
    /// A topic that exists.
    pub(crate) topic: &'a str,
    /// Its id, for versions without names.
    pub(crate) topic_id: Uuid,
    /// One that CreateTopics may make.
    pub(crate) new_topic: &'a str,
}

pub(crate) fn topic_name(name: &str) -> TopicName {
    TopicName(StrBytes::from_string(name.to_owned()))
}

/// A batch of one record.
pub(crate) fn batch(value: &[u8]) -> Bytes {
    let mut builder = BatchBuilder::new(0, -1, TimestampType::CreateTime);
    builder.push(0, 1_700_000_000_000, Some(b"key"), Some(value), std::iter::empty()).unwrap();
    builder.finish()
}

pub(crate) fn produce(topic: &str, acks: i16, records: Bytes) -> ProduceRequest {
    let partition = PartitionProduceData::default().with_index(0).with_records(Some(records));
    let data = TopicProduceData::default().with_name(topic_name(topic)).with_partition_data(vec![partition]);
    ProduceRequest::default().with_acks(acks).with_timeout_ms(5_000).with_topic_data(vec![data])
}

/// Waits at most `max_wait_ms` for a byte after `offset`.
pub(crate) fn fetch(topic: &str, offset: i64, max_wait_ms: i32) -> FetchRequest {
    let partition = FetchPartition::default()
        .with_partition(0)
        .with_current_leader_epoch(-1)
        .with_fetch_offset(offset)
        .with_partition_max_bytes(1 << 20);
    let topic = FetchTopic::default().with_topic(topic_name(topic)).with_partitions(vec![partition]);
    FetchRequest::default()
        .with_replica_id((-1).into())
        .with_max_wait_ms(max_wait_ms)
        .with_min_bytes(1)
        .with_max_bytes(1 << 20)
        .with_session_epoch(-1)
        .with_topics(vec![topic])
}

pub(crate) fn group_id(id: &str) -> GroupId {
    GroupId(StrBytes::from_string(id.to_owned()))
}

pub(crate) fn metadata(topic: &str) -> MetadataRequest {
    let topic = MetadataRequestTopic::default().with_name(Some(topic_name(topic)));
    MetadataRequest::default().with_topics(Some(vec![topic])).with_allow_auto_topic_creation(true)
}

pub(crate) fn creatable(name: &str, partitions: i32) -> CreatableTopic {
    CreatableTopic::default().with_name(topic_name(name)).with_num_partitions(partitions).with_replication_factor(1)
}

/// Of a topic that shall have so many.
pub(crate) fn create_partitions(topic: &str, count: i32) -> CreatePartitionsRequest {
    let topic = CreatePartitionsTopic::default().with_name(topic_name(topic)).with_count(count).with_assignments(None);
    CreatePartitionsRequest::default().with_topics(vec![topic])
}

/// The records before the offset, in a partition.
pub(crate) fn delete_records(topic: &str, partition: i32, offset: i64) -> DeleteRecordsRequest {
    let partition = DeleteRecordsPartition::default().with_partition_index(partition).with_offset(offset);
    let topic = DeleteRecordsTopic::default().with_name(topic_name(topic)).with_partitions(vec![partition]);
    DeleteRecordsRequest::default().with_topics(vec![topic])
}

pub(crate) fn alter_replica_log_dirs(path: &str, topic: &str, partition: i32) -> AlterReplicaLogDirsRequest {
    let topic = AlterReplicaLogDirTopic::default().with_name(topic_name(topic)).with_partitions(vec![partition]);
    let dir = AlterReplicaLogDir::default().with_path(path.to_owned().into()).with_topics(vec![topic]);
    AlterReplicaLogDirsRequest::default().with_dirs(vec![dir])
}

pub(crate) fn elect_leaders(topic: &str, partition: i32) -> ElectLeadersRequest {
    let topic = TopicPartitions::default().with_topic(topic_name(topic)).with_partitions(vec![partition]);
    ElectLeadersRequest::default().with_topic_partitions(Some(vec![topic]))
}

/// `None` cancels.
pub(crate) fn reassign(topic: &str, partition: i32, replicas: Option<&[i32]>) -> AlterPartitionReassignmentsRequest {
    let replicas = replicas.map(|ids| ids.iter().copied().map(BrokerId).collect());
    let partition = ReassignablePartition::default().with_partition_index(partition).with_replicas(replicas);
    let topic = ReassignableTopic::default().with_name(topic_name(topic)).with_partitions(vec![partition]);
    AlterPartitionReassignmentsRequest::default().with_topics(vec![topic])
}

pub(crate) fn describe_producers(topic: &str, partition: i32) -> DescribeProducersRequest {
    let topic = describe_producers_request::TopicRequest::default().with_name(topic_name(topic));
    let topic = topic.with_partition_indexes(vec![partition]);
    DescribeProducersRequest::default().with_topics(vec![topic])
}

pub(crate) struct Sample {
    api: ApiKey,
    /// By version.
    pub(crate) request: fn(i16, Subject) -> RequestKind,
    /// The error that it gets in the version, if nothing is wrong; mostly none.
    pub(crate) told: fn(i16) -> ErrorCode,
    pub(crate) while_away: WhileAway,
}

/// How an API answers while Postgres is away.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WhileAway {
    /// With errors on which a client tries again.
    TryAgain,
    /// As always.
    AsAlways,
    /// When Postgres is back, or as always: it depends on the group.
    InItsTime,
}

impl Sample {
    const fn new(api: ApiKey, request: fn(i16, Subject) -> RequestKind) -> Self {
        Self { api, request, told: |_| ErrorCode::None, while_away: WhileAway::TryAgain }
    }

    const fn told(self, told: fn(i16) -> ErrorCode) -> Self {
        Self { told, ..self }
    }

    const fn while_away(self, while_away: WhileAway) -> Self {
        Self { while_away, ..self }
    }

    /// That of the API with this key.
    pub(crate) fn of(key: i16) -> &'static Self {
        let found = SAMPLES.iter().find(|sample| sample.api as i16 == key);
        found.unwrap_or_else(|| panic!("API {key} is served but has no sample"))
    }
}

const SAMPLES: &[Sample] = &[
    Sample::new(ApiKey::Produce, |_, subject| {
        let mut request = produce(subject.topic, -1, batch(b"value"));
        request.topic_data[0].topic_id = subject.topic_id;
        request.into()
    }),
    Sample::new(ApiKey::Fetch, |_, subject| {
        let mut request = fetch(subject.topic, 0, 0);
        request.topics[0].topic_id = subject.topic_id;
        request.into()
    }),
    Sample::new(ApiKey::ListOffsets, |_, subject| {
        let partition = ListOffsetsPartition::default().with_current_leader_epoch(-1).with_timestamp(-1);
        let topic = ListOffsetsTopic::default().with_name(topic_name(subject.topic)).with_partitions(vec![partition]);
        ListOffsetsRequest::default().with_replica_id((-1).into()).with_topics(vec![topic]).into()
    }),
    Sample::new(ApiKey::Metadata, |_, subject| metadata(subject.topic).into()),
    Sample::new(ApiKey::OffsetCommit, |_, subject| {
        let mut request = group_requests::commit("group", subject.topic, 1);
        request.topics[0].topic_id = subject.topic_id;
        request.into()
    }),
    Sample::new(ApiKey::OffsetFetch, |version, subject| {
        let mut request = group_requests::offset_fetch(version, "group", subject.topic);
        for topic in request.groups.iter_mut().flat_map(|group| group.topics.iter_mut().flatten()) {
            topic.topic_id = subject.topic_id;
        }
        request.into()
    }),
    Sample::new(ApiKey::FindCoordinator, |version, _| match version {
        4.. => FindCoordinatorRequest::default().with_coordinator_keys(vec!["a".into(), "b".into()]).into(),
        _ => FindCoordinatorRequest::default().with_key("group".into()).into(),
    })
    .while_away(WhileAway::AsAlways),
    Sample::new(ApiKey::JoinGroup, |version, _| group_requests::join(&format!("group-{version}"), "").into())
        .told(|version| if version >= 4 { ErrorCode::MemberIdRequired } else { ErrorCode::None })
        .while_away(WhileAway::InItsTime),
    Sample::new(ApiKey::Heartbeat, |_, _| HeartbeatRequest::default().with_group_id(group_id("none")).into())
        .told(|_| ErrorCode::UnknownMemberId)
        .while_away(WhileAway::InItsTime),
    Sample::new(ApiKey::LeaveGroup, |version, _| {
        let members = if version >= 3 { vec![MemberIdentity::default().with_member_id("m".into())] } else { vec![] };
        LeaveGroupRequest::default().with_group_id(group_id("none")).with_members(members).into()
    })
    .told(|_| ErrorCode::UnknownMemberId)
    .while_away(WhileAway::InItsTime),
    Sample::new(ApiKey::SyncGroup, |version, _| {
        group_requests::sync(version, "none", &JoinGroupResponse::default().with_member_id("m".into())).into()
    })
    .told(|_| ErrorCode::UnknownMemberId)
    .while_away(WhileAway::InItsTime),
    Sample::new(ApiKey::DescribeGroups, |_, _| {
        DescribeGroupsRequest::default().with_groups(vec![group_id("group")]).into()
    }),
    Sample::new(ApiKey::ListGroups, |_, _| ListGroupsRequest::default().into()),
    // The listener has no SASL.
    Sample::new(ApiKey::SaslHandshake, |_, _| SaslHandshakeRequest::default().with_mechanism("PLAIN".into()).into())
        .told(|_| ErrorCode::IllegalSaslState)
        .while_away(WhileAway::AsAlways),
    Sample::new(ApiKey::SaslAuthenticate, |_, _| SaslAuthenticateRequest::default().into())
        .told(|_| ErrorCode::IllegalSaslState)
        .while_away(WhileAway::AsAlways),
    Sample::new(ApiKey::ApiVersions, |version, _| match version {
        3.. => ApiVersionsRequest::default()
            .with_client_software_name("testkit".into())
            .with_client_software_version("1.0".into())
            .into(),
        _ => ApiVersionsRequest::default().into(),
    })
    .while_away(WhileAway::AsAlways),
    Sample::new(ApiKey::CreateTopics, |version, subject| {
        let topic = creatable(&format!("{}-{version}", subject.new_topic), 3);
        CreateTopicsRequest::default().with_topics(vec![topic]).into()
    }),
    Sample::new(ApiKey::DeleteTopics, |version, subject| {
        let name = topic_name(&format!("{}-{}", subject.new_topic, version + 1));
        match version {
            6.. => DeleteTopicsRequest::default()
                .with_topics(vec![DeleteTopicState::default().with_name(Some(name))])
                .into(),
            _ => DeleteTopicsRequest::default().with_topic_names(vec![name]).into(),
        }
    }),
    Sample::new(ApiKey::DeleteRecords, |_, subject| delete_records(subject.topic, 0, -1).into()),
    Sample::new(ApiKey::InitProducerId, |_, _| InitProducerIdRequest::default().with_transactional_id(None).into()),
    Sample::new(ApiKey::AddPartitionsToTxn, |_, subject| {
        let topic = AddPartitionsToTxnTopic::default().with_name(topic_name(subject.topic)).with_partitions(vec![0]);
        AddPartitionsToTxnRequest::default()
            .with_v3_and_below_transactional_id(StrBytes::from_static_str("payments").into())
            .with_v3_and_below_topics(vec![topic])
            .into()
    })
    .told(|_| ErrorCode::InvalidProducerIdMapping),
    Sample::new(ApiKey::AddOffsetsToTxn, |_, _| {
        AddOffsetsToTxnRequest::default().with_transactional_id(StrBytes::from_static_str("payments").into()).into()
    })
    .told(|_| ErrorCode::InvalidProducerIdMapping),
    Sample::new(ApiKey::EndTxn, |_, _| {
        EndTxnRequest::default().with_transactional_id(StrBytes::from_static_str("payments").into()).into()
    })
    .told(|_| ErrorCode::InvalidProducerIdMapping),
    Sample::new(ApiKey::WriteTxnMarkers, |_, subject| {
        let topic =
            WritableTxnMarkerTopic::default().with_name(topic_name(subject.topic)).with_partition_indexes(vec![0]);
        let marker = WritableTxnMarker::default().with_transaction_result(true).with_topics(vec![topic]);
        WriteTxnMarkersRequest::default().with_markers(vec![marker]).into()
    })
    .told(|_| ErrorCode::InvalidRequest),
    Sample::new(ApiKey::TxnOffsetCommit, |_, subject| {
        let topic = TxnOffsetCommitRequestTopic::default()
            .with_name(topic_name(subject.topic))
            .with_partitions(vec![Default::default()]);
        TxnOffsetCommitRequest::default()
            .with_transactional_id(StrBytes::from_static_str("payments").into())
            .with_group_id(group_id("transactional"))
            .with_topics(vec![topic])
            .into()
    })
    .told(|_| ErrorCode::InvalidProducerIdMapping),
    Sample::new(ApiKey::OffsetForLeaderEpoch, |_, subject| {
        let partition = OffsetForLeaderPartition::default().with_leader_epoch(0);
        let topic =
            OffsetForLeaderTopic::default().with_topic(topic_name(subject.topic)).with_partitions(vec![partition]);
        OffsetForLeaderEpochRequest::default().with_topics(vec![topic]).into()
    }),
    Sample::new(ApiKey::DescribeAcls, |_, _| DescribeAclsRequest::default().into())
        .told(|_| ErrorCode::SecurityDisabled)
        .while_away(WhileAway::AsAlways),
    Sample::new(ApiKey::CreateAcls, |_, _| {
        CreateAclsRequest::default().with_creations(vec![Default::default()]).into()
    })
    .told(|_| ErrorCode::SecurityDisabled)
    .while_away(WhileAway::AsAlways),
    Sample::new(ApiKey::DeleteAcls, |_, _| DeleteAclsRequest::default().with_filters(vec![Default::default()]).into())
        .told(|_| ErrorCode::SecurityDisabled)
        .while_away(WhileAway::AsAlways),
    Sample::new(ApiKey::DescribeConfigs, |version, subject| {
        let resource = DescribeConfigsResource::default()
            .with_resource_type(2)
            .with_resource_name(topic_name(subject.topic).0)
            .with_configuration_keys(None);
        let request = DescribeConfigsRequest::default().with_resources(vec![resource]).with_include_synonyms(true);
        request.with_include_documentation(version >= 3).into()
    }),
    Sample::new(ApiKey::AlterConfigs, |_, subject| {
        let config = configs::AlterableConfig::default().with_name("flush.ms".into()).with_value(Some("5".into()));
        let resource = configs::AlterConfigsResource::default()
            .with_resource_type(2)
            .with_resource_name(topic_name(subject.topic).0)
            .with_configs(vec![config]);
        AlterConfigsRequest::default().with_resources(vec![resource]).into()
    }),
    Sample::new(ApiKey::AlterReplicaLogDirs, |_, subject| {
        alter_replica_log_dirs("queue.metadata_queue_message", subject.topic, 0).into()
    }),
    Sample::new(ApiKey::DescribeLogDirs, |_, _| DescribeLogDirsRequest::default().with_topics(None).into()),
    Sample::new(ApiKey::CreatePartitions, |version, subject| {
        create_partitions(subject.topic, 3 + i32::from(version)).into()
    }),
    // Only for who has said who he is.
    Sample::new(ApiKey::CreateDelegationToken, |_, _| CreateDelegationTokenRequest::default().into())
        .told(|_| ErrorCode::DelegationTokenRequestNotAllowed)
        .while_away(WhileAway::AsAlways),
    Sample::new(ApiKey::RenewDelegationToken, |_, _| RenewDelegationTokenRequest::default().into())
        .told(|_| ErrorCode::DelegationTokenRequestNotAllowed)
        .while_away(WhileAway::AsAlways),
    Sample::new(ApiKey::ExpireDelegationToken, |_, _| ExpireDelegationTokenRequest::default().into())
        .told(|_| ErrorCode::DelegationTokenRequestNotAllowed)
        .while_away(WhileAway::AsAlways),
    Sample::new(ApiKey::DescribeDelegationToken, |_, _| DescribeDelegationTokenRequest::default().into())
        .told(|_| ErrorCode::DelegationTokenRequestNotAllowed)
        .while_away(WhileAway::AsAlways),
    Sample::new(ApiKey::DeleteGroups, |_, _| {
        DeleteGroupsRequest::default().with_groups_names(vec![group_id("none")]).into()
    })
    .told(|_| ErrorCode::GroupIdNotFound),
    Sample::new(ApiKey::ElectLeaders, |_, subject| elect_leaders(subject.topic, 0).into())
        .told(|_| ErrorCode::ElectionNotNeeded),
    Sample::new(ApiKey::IncrementalAlterConfigs, |_, subject| {
        let config = changes::AlterableConfig::default().with_name("flush.ms".into()).with_value(Some("6".into()));
        let resource = changes::AlterConfigsResource::default()
            .with_resource_type(2)
            .with_resource_name(topic_name(subject.topic).0)
            .with_configs(vec![config]);
        IncrementalAlterConfigsRequest::default().with_resources(vec![resource]).into()
    }),
    Sample::new(ApiKey::AlterPartitionReassignments, |_, subject| reassign(subject.topic, 0, Some(&[1])).into()),
    Sample::new(ApiKey::ListPartitionReassignments, |_, _| {
        ListPartitionReassignmentsRequest::default().with_topics(None).into()
    })
    .while_away(WhileAway::AsAlways),
    Sample::new(ApiKey::OffsetDelete, |_, _| OffsetDeleteRequest::default().with_group_id(group_id("group")).into()),
    Sample::new(ApiKey::DescribeClientQuotas, |_, _| DescribeClientQuotasRequest::default().into()),
    Sample::new(ApiKey::AlterClientQuotas, |_, _| {
        let entity = quotas::EntityData::default()
            .with_entity_type("client-id".into())
            .with_entity_name(Some("somebody".into()));
        let rate = quotas::OpData::default().with_key("producer_byte_rate".into()).with_value(1e6);
        let entry = quotas::EntryData::default().with_entity(vec![entity]).with_ops(vec![rate]);
        AlterClientQuotasRequest::default().with_entries(vec![entry]).into()
    }),
    Sample::new(ApiKey::DescribeUserScramCredentials, |_, _| {
        DescribeUserScramCredentialsRequest::default().with_users(None).into()
    }),
    Sample::new(ApiKey::AlterUserScramCredentials, |_, _| {
        let password = ScramCredentialUpsertion::default()
            .with_name("somebody".into())
            .with_mechanism(1)
            .with_iterations(4_096)
            .with_salt(b"salt".as_slice().into())
            .with_salted_password(b"salted password".as_slice().into());
        AlterUserScramCredentialsRequest::default().with_upsertions(vec![password]).into()
    }),
    Sample::new(ApiKey::DescribeQuorum, |_, _| {
        let topic = quorum::TopicData::default()
            .with_topic_name(topic_name("__cluster_metadata"))
            .with_partitions(vec![Default::default()]);
        DescribeQuorumRequest::default().with_topics(vec![topic]).into()
    })
    .while_away(WhileAway::AsAlways),
    Sample::new(ApiKey::UpdateFeatures, |_, _| UpdateFeaturesRequest::default().into()).while_away(WhileAway::AsAlways),
    // The cluster id was learnt before.
    Sample::new(ApiKey::DescribeCluster, |_, _| DescribeClusterRequest::default().into())
        .while_away(WhileAway::AsAlways),
    Sample::new(ApiKey::DescribeProducers, |_, subject| describe_producers(subject.topic, 0).into()),
    Sample::new(ApiKey::DescribeTransactions, |_, _| {
        DescribeTransactionsRequest::default()
            .with_transactional_ids(vec![StrBytes::from_static_str("payments").into()])
            .into()
    })
    .told(|_| ErrorCode::TransactionalIdNotFound),
    Sample::new(ApiKey::ListTransactions, |_, _| ListTransactionsRequest::default().into()),
    Sample::new(ApiKey::ConsumerGroupHeartbeat, |version, subject| {
        crate::consumer_protocol::join(&format!("consumers-{version}"), "member", subject.topic).into()
    }),
    Sample::new(ApiKey::ConsumerGroupDescribe, |_, _| {
        ConsumerGroupDescribeRequest::default().with_group_ids(vec![group_id("unknown")]).into()
    })
    .told(|_| ErrorCode::GroupIdNotFound),
    Sample::new(ApiKey::ShareGroupHeartbeat, |_, subject| {
        crate::share_groups::join("sharing", "member", subject.topic).into()
    }),
    Sample::new(ApiKey::ShareGroupDescribe, |_, _| crate::share_groups::describe_request("unknown").into())
        .told(|_| ErrorCode::GroupIdNotFound),
    Sample::new(ApiKey::DescribeShareGroupOffsets, |_, subject| {
        crate::share_offsets::describe_request("sharing", Some(subject.topic)).into()
    }),
    Sample::new(ApiKey::AlterShareGroupOffsets, |_, subject| {
        crate::share_offsets::alter_request("reset", subject.topic, &[(0, 0)]).into()
    }),
    Sample::new(ApiKey::DeleteShareGroupOffsets, |_, subject| {
        crate::share_offsets::delete_request("reset", subject.topic).into()
    }),
    Sample::new(ApiKey::ShareFetch, |_, subject| {
        crate::share_consumer::open_request("sharing", "member", subject.topic_id).into()
    }),
    Sample::new(ApiKey::ShareAcknowledge, |_, _| {
        let request = wire::messages::ShareAcknowledgeRequest::default().with_group_id(Some(group_id("sharing")));
        request.with_member_id(Some("unknown".into())).with_share_session_epoch(1).into()
    })
    .told(|_| ErrorCode::ShareSessionNotFound)
    .while_away(WhileAway::AsAlways),
    Sample::new(ApiKey::GetTelemetrySubscriptions, |_, _| GetTelemetrySubscriptionsRequest::default().into())
        .while_away(WhileAway::AsAlways),
    Sample::new(ApiKey::PushTelemetry, |_, _| {
        PushTelemetryRequest::default().with_client_instance_id(Uuid::new_v4()).into()
    })
    .told(|_| ErrorCode::UnknownSubscriptionId)
    .while_away(WhileAway::AsAlways),
    Sample::new(ApiKey::ListConfigResources, |_, _| ListConfigResourcesRequest::default().into()),
    Sample::new(ApiKey::DescribeTopicPartitions, |_, subject| {
        let topic = describe_topic_partitions_request::TopicRequest::default().with_name(topic_name(subject.topic));
        DescribeTopicPartitionsRequest::default().with_topics(vec![topic]).into()
    }),
];

/// Every error code of an answer, at whatever depth, 0 included: all fields of that name.
pub(crate) fn errors(response: &ResponseKind) -> Vec<i16> {
    let text = format!("{response:?}");
    let number = |rest: &str| rest.split([',', ' ']).next().unwrap().parse().unwrap();
    text.split("error_code: ").skip(1).map(number).collect()
}

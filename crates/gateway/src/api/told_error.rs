//! The error that a request is counted under.

use std::iter::{empty, once};

use wire::ErrorCode;
use wire::messages::ResponseKind;

use super::Reply;

impl Reply {
    /// The first error of the answer, at whatever depth; none if all went well.
    pub(crate) fn error(&self) -> ErrorCode {
        match self {
            Self::Respond(response) => first_error(response),
            Self::Token(_) | Self::Silent => ErrorCode::None,
            // The code was for nobody.
            Self::Disconnect(_) => ErrorCode::UnknownServerError,
        }
    }
}

/// The codes in a list of an answer, or in lists of lists.
macro_rules! codes {
    ($of:expr, $list:ident) => {
        $of.$list.iter().map(|entry| entry.error_code)
    };
    ($of:expr, $list:ident $($inner:ident)+) => {
        $of.$list.iter().flat_map(|entry| codes!(entry, $($inner)+))
    };
}

/// For each API where its codes stand: beside everything, and in lists.
macro_rules! first_error {
    ($response:expr; beside everything: $($simple:ident)+; $($api:ident: $($own:ident)? $([$($list:ident)+])*;)+) => {
        match $response {
            $(ResponseKind::$simple(answer) => first(once(answer.error_code)),)+
            $(ResponseKind::$api(answer) => {
                first(empty()$(.chain(once(answer.$own)))?$(.chain(codes!(answer, $($list)+)))*)
            })+
            _ => ErrorCode::None,
        }
    };
}

/// An API that is not here seems to have no errors; a test calls all of them.
fn first_error(response: &ResponseKind) -> ErrorCode {
    if let ResponseKind::AddPartitionsToTxn(answer) = response {
        let partitions = answer.results_by_topic_v3_and_below.iter().flat_map(|topic| &topic.results_by_partition);
        return first(partitions.map(|partition| partition.partition_error_code));
    }
    if let ResponseKind::ShareFetch(response) = response {
        let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
        let codes = partitions.flat_map(|partition| [partition.error_code, partition.acknowledge_error_code]);
        return first(once(response.error_code).chain(codes));
    }
    first_error! { response;
        beside everything:
            SaslHandshake SaslAuthenticate JoinGroup Heartbeat SyncGroup ListGroups ApiVersions InitProducerId
            AddOffsetsToTxn EndTxn DescribeAcls CreateDelegationToken RenewDelegationToken ExpireDelegationToken
            DescribeDelegationToken ListPartitionReassignments DescribeClientQuotas UpdateFeatures DescribeCluster
            ListTransactions GetTelemetrySubscriptions PushTelemetry ListConfigResources ConsumerGroupHeartbeat;
        Produce: [responses partition_responses];
        AlterUserScramCredentials: [results];
        Fetch: error_code [responses partitions];
        ListOffsets: [topics partitions];
        Metadata: error_code [topics];
        OffsetCommit: [topics partitions];
        OffsetFetch: error_code [topics partitions] [groups] [groups topics partitions];
        FindCoordinator: error_code [coordinators];
        LeaveGroup: error_code [members];
        DescribeGroups: [groups];
        ConsumerGroupDescribe: [groups];
        ShareGroupHeartbeat: error_code;
        ShareGroupDescribe: [groups];
        ShareAcknowledge: error_code [responses partitions];
        DescribeShareGroupOffsets: [groups] [groups topics partitions];
        AlterShareGroupOffsets: error_code [responses partitions];
        DeleteShareGroupOffsets: error_code [responses];
        CreateTopics: [topics];
        DeleteTopics: [responses];
        DeleteRecords: [topics partitions];
        WriteTxnMarkers: [markers topics partitions];
        TxnOffsetCommit: [topics partitions];
        OffsetForLeaderEpoch: [topics partitions];
        CreateAcls: [results];
        DeleteAcls: [filter_results];
        DescribeConfigs: [results];
        AlterConfigs: [responses];
        AlterReplicaLogDirs: [results partitions];
        DescribeLogDirs: error_code [results];
        CreatePartitions: [results];
        DeleteGroups: [results];
        ElectLeaders: error_code [replica_election_results partition_result];
        IncrementalAlterConfigs: [responses];
        AlterPartitionReassignments: error_code [responses partitions];
        OffsetDelete: error_code [topics partitions];
        AlterClientQuotas: [entries];
        DescribeUserScramCredentials: error_code [results];
        DescribeQuorum: error_code [topics partitions];
        DescribeProducers: [topics partitions];
        DescribeTransactions: [transaction_states];
        DescribeTopicPartitions: [topics];
    }
}

fn first(mut codes: impl Iterator<Item = i16>) -> ErrorCode {
    let code = codes.find(|code| *code != ErrorCode::None.code()).unwrap_or(ErrorCode::None.code());
    ErrorCode::from_code(code).unwrap_or(ErrorCode::UnknownServerError)
}

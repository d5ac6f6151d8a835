//! `kafka-broker-api-versions`.

use std::{collections::BTreeMap, process::ExitCode};

use kafka_protocol::messages::api_versions_response::ApiVersion;

use super::shared::{BOOTSTRAP_SERVER, COMMAND_CONFIG, Tool, admin_client};
use crate::{args::Args, client::metadata::Topics, error::Result, output::join};

pub(super) const TOOL: Tool = Tool::new(
    "kafka-broker-api-versions",
    "Print the API versions that each broker supports",
    &[BOOTSTRAP_SERVER, COMMAND_CONFIG],
    run,
);

/// Kafka's tool does not wait for a broker that refuses connections, and health checks rely on the quick failure.
fn run(args: &Args) -> Result<ExitCode> {
    let mut client = admin_client(args)?;
    for (id, broker) in client.try_metadata(Topics::None)?.brokers {
        let versions = match client.api_versions(&broker.address) {
            Ok(versions) => describe(&versions),
            Err(error) => format!("ERROR: {error}"),
        };
        let rack = broker.rack.as_deref().unwrap_or("null");
        outln!("{} (id: {id} rack: {rack} isFenced: false) -> {versions}", broker.address);
    }
    Ok(ExitCode::SUCCESS)
}

fn describe(versions: &[ApiVersion]) -> String {
    let mut lines: BTreeMap<_, _> =
        CLIENT_APIS.iter().map(|(key, name, _)| (*key, format!("{name}({key}): UNSUPPORTED"))).collect();
    for &ApiVersion { api_key, min_version: min, max_version: max, .. } in versions {
        let range = if min == max { min.to_string() } else { format!("{min} to {max}") };
        let line = match CLIENT_APIS.iter().find(|(key, ..)| *key == api_key) {
            Some((_, name, newest)) if *newest < min => format!("{name}({api_key}): {range} [unusable: node too new]"),
            Some((_, name, newest)) => format!("{name}({api_key}): {range} [usable: {}]", max.min(*newest)),
            None => format!("UNKNOWN({api_key}): {range}"),
        };
        lines.insert(api_key, line);
    }
    format!("(\n\t{}\n)", join(lines.values(), ",\n\t"))
}

/// The key, name and newest version of each API that the Java client of Kafka 4.4 knows.
const CLIENT_APIS: &[(i16, &str, i16)] = &[
    (0, "Produce", 13),
    (1, "Fetch", 18),
    (2, "ListOffsets", 11),
    (3, "Metadata", 13),
    (8, "OffsetCommit", 10),
    (9, "OffsetFetch", 10),
    (10, "FindCoordinator", 6),
    (11, "JoinGroup", 9),
    (12, "Heartbeat", 4),
    (13, "LeaveGroup", 5),
    (14, "SyncGroup", 5),
    (15, "DescribeGroups", 6),
    (16, "ListGroups", 5),
    (17, "SaslHandshake", 1),
    (18, "ApiVersions", 5),
    (19, "CreateTopics", 7),
    (20, "DeleteTopics", 6),
    (21, "DeleteRecords", 2),
    (22, "InitProducerId", 6),
    (23, "OffsetForLeaderEpoch", 4),
    (24, "AddPartitionsToTxn", 5),
    (25, "AddOffsetsToTxn", 4),
    (26, "EndTxn", 5),
    (27, "WriteTxnMarkers", 2),
    (28, "TxnOffsetCommit", 6),
    (29, "DescribeAcls", 3),
    (30, "CreateAcls", 3),
    (31, "DeleteAcls", 3),
    (32, "DescribeConfigs", 4),
    (33, "AlterConfigs", 2),
    (34, "AlterReplicaLogDirs", 2),
    (35, "DescribeLogDirs", 5),
    (36, "SaslAuthenticate", 2),
    (37, "CreatePartitions", 3),
    (38, "CreateDelegationToken", 3),
    (39, "RenewDelegationToken", 2),
    (40, "ExpireDelegationToken", 2),
    (41, "DescribeDelegationToken", 3),
    (42, "DeleteGroups", 3),
    (43, "ElectLeaders", 2),
    (44, "IncrementalAlterConfigs", 1),
    (45, "AlterPartitionReassignments", 1),
    (46, "ListPartitionReassignments", 0),
    (47, "OffsetDelete", 0),
    (48, "DescribeClientQuotas", 1),
    (49, "AlterClientQuotas", 1),
    (50, "DescribeUserScramCredentials", 0),
    (51, "AlterUserScramCredentials", 0),
    (55, "DescribeQuorum", 2),
    (57, "UpdateFeatures", 2),
    (60, "DescribeCluster", 2),
    (61, "DescribeProducers", 0),
    (64, "UnregisterBroker", 0),
    (65, "DescribeTransactions", 0),
    (66, "ListTransactions", 2),
    (68, "ConsumerGroupHeartbeat", 1),
    (69, "ConsumerGroupDescribe", 1),
    (71, "GetTelemetrySubscriptions", 0),
    (72, "PushTelemetry", 0),
    (74, "ListConfigResources", 1),
    (75, "DescribeTopicPartitions", 0),
    (76, "ShareGroupHeartbeat", 1),
    (77, "ShareGroupDescribe", 1),
    (78, "ShareFetch", 2),
    (79, "ShareAcknowledge", 2),
    (80, "AddRaftVoter", 1),
    (81, "RemoveRaftVoter", 0),
    (83, "InitializeShareGroupState", 0),
    (84, "ReadShareGroupState", 0),
    (85, "WriteShareGroupState", 1),
    (86, "DeleteShareGroupState", 0),
    (87, "ReadShareGroupStateSummary", 1),
    (88, "StreamsGroupHeartbeat", 1),
    (89, "StreamsGroupDescribe", 1),
    (90, "DescribeShareGroupOffsets", 1),
    (91, "AlterShareGroupOffsets", 0),
    (92, "DeleteShareGroupOffsets", 0),
    (93, "StreamsGroupTopologyDescriptionUpdate", 0),
    (94, "UnregisterController", 0),
];

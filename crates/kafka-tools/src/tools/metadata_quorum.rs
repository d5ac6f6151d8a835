//! `kafka-metadata-quorum describe` (KIP-836).

use std::process::ExitCode;

use base64::{Engine, prelude::BASE64_URL_SAFE_NO_PAD};
use kafka_protocol::messages::{
    DescribeQuorumRequest,
    describe_quorum_request::{self, TopicData},
    describe_quorum_response::{Node, PartitionData, ReplicaState},
};

use super::shared::{BOOTSTRAP_SERVER, COMMAND_CONFIG, CONTROLLER, Tool, controller_client, now_ms};
use crate::{
    args::{Args, Flag, Kind},
    client::text,
    error::{Error, Result, check_message, single},
    output::join,
};

const SUMMARY: &str = "Describe the metadata quorum: describe --status or describe --replication";

pub(super) const TOOL: Tool = Tool { help_status: 0, ..Tool::new("kafka-metadata-quorum", SUMMARY, FLAGS, run) };

const FLAGS: &[Flag] = &[
    BOOTSTRAP_SERVER,
    CONTROLLER,
    COMMAND_CONFIG,
    Flag("status", Kind::Switch, "Print a summary."),
    Flag("replication", Kind::Switch, "Print one line for each node."),
    Flag("human-readable", Kind::Switch, "With --replication: print times relative to now."),
];

fn run(args: &Args) -> Result<ExitCode> {
    if args.positional != ["describe"] {
        return Err(Error::Usage("the only supported command is describe".to_owned()));
    }
    let action = args.exactly_one(&["status", "replication"])?;
    args.only_with("human-readable", &["replication"])?;
    let mut client = controller_client(args)?;
    let topic = TopicData::default().with_topic_name(text("__cluster_metadata"));
    let topics = vec![topic.with_partitions(vec![describe_quorum_request::PartitionData::default()])];
    let request = DescribeQuorumRequest::default().with_topics(topics);
    let (quorum, nodes) = client.retry(|client| {
        let response = client.call_any(&request)?;
        check_message(response.error_code, &response.error_message)?;
        let quorum = single(single(response.topics)?.partitions)?;
        check_message(quorum.error_code, &quorum.error_message).map(|()| (quorum, response.nodes))
    })?;
    let leader = quorum.current_voters.iter().find(|voter| voter.replica_id == quorum.leader_id);
    let leader = leader.ok_or_else(|| Error::Invalid("the quorum has no leader".to_owned()))?;
    match action {
        "status" => print_status(&client.cluster_id(args.has("bootstrap-controller"))?, &quorum, leader, &nodes),
        _ => print_replication(&quorum, leader, args.has("human-readable")),
    }
    Ok(ExitCode::SUCCESS)
}

fn print_status(cluster_id: &str, quorum: &PartitionData, leader: &ReplicaState, nodes: &[Node]) {
    let followers = quorum.current_voters.iter().filter(|voter| voter.replica_id != leader.replica_id);
    let slowest = followers.min_by_key(|voter| voter.log_end_offset).unwrap_or(leader);
    let lag_ms = match (leader.last_caught_up_timestamp, slowest.last_caught_up_timestamp) {
        (-1, _) | (_, -1) if slowest.replica_id != leader.replica_id => -1,
        (leader, slowest) => leader - slowest,
    };
    let members =
        |replicas: &[ReplicaState]| format!("[{}]", join(replicas.iter().map(|one| member(one, nodes)), ", "));
    for (name, value) in [
        ("ClusterId:", cluster_id.to_owned()),
        ("LeaderId:", quorum.leader_id.0.to_string()),
        ("LeaderEpoch:", quorum.leader_epoch.to_string()),
        ("HighWatermark:", quorum.high_watermark.to_string()),
        ("MaxFollowerLag:", (leader.log_end_offset - slowest.log_end_offset).to_string()),
        ("MaxFollowerLagTimeMs:", lag_ms.to_string()),
        ("CurrentVoters:", members(&quorum.current_voters)),
        ("CurrentObservers:", members(&quorum.observers)),
    ] {
        outln!("{name:<24}{value}");
    }
}

fn member(replica: &ReplicaState, nodes: &[Node]) -> String {
    let mut fields = vec![format!("\"id\": {}", replica.replica_id.0)];
    if !replica.replica_directory_id.is_nil() {
        fields.push(format!("\"directoryId\": \"{}\"", directory_id(replica)));
    }
    if let Some(node) = nodes.iter().find(|node| node.node_id == replica.replica_id) {
        let endpoints = node.listeners.iter().map(|at| format!("\"{}://{}:{}\"", at.name, at.host, at.port));
        fields.push(format!("\"endpoints\": [{}]", join(endpoints, ", ")));
    }
    format!("{{{}}}", fields.join(", "))
}

fn directory_id(replica: &ReplicaState) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(replica.replica_directory_id.as_bytes())
}

fn print_replication(quorum: &PartitionData, leader: &ReplicaState, is_relative: bool) {
    let time =
        |ms: i64| if is_relative && ms >= 0 { format!("{} ms ago", (now_ms() - ms).max(0)) } else { ms.to_string() };
    let row = |replica: &ReplicaState, status: &str| {
        [
            replica.replica_id.0.to_string(),
            directory_id(replica),
            replica.log_end_offset.to_string(),
            (leader.log_end_offset - replica.log_end_offset).to_string(),
            time(replica.last_fetch_timestamp),
            time(replica.last_caught_up_timestamp),
            status.to_owned(),
        ]
    };
    let header =
        ["NodeId", "DirectoryId", "LogEndOffset", "Lag", "LastFetchTimestamp", "LastCaughtUpTimestamp", "Status"];
    let mut rows = vec![header.map(str::to_owned), row(leader, "Leader")];
    let followers = quorum.current_voters.iter().filter(|voter| voter.replica_id != leader.replica_id);
    rows.extend(
        followers.map(|voter| row(voter, "Follower")).chain(quorum.observers.iter().map(|one| row(one, "Observer"))),
    );
    let width = |column: usize| rows.iter().map(|row| row[column].len()).max().unwrap_or_default();
    for row in &rows {
        outln!("{}", join(row.iter().enumerate().map(|(column, cell)| format!("{cell:<0$}\t", width(column))), ""));
    }
}

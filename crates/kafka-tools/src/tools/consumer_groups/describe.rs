//! `kafka-consumer-groups --describe`.

use std::{cmp::Reverse, collections::BTreeSet};

use kafka_protocol::messages::describe_groups_response::{DescribedGroup, DescribedGroupMember};

use super::{
    group,
    table::{
        self,
        Column::{Fitted, Fixed},
        or_dash,
    },
};
use crate::{
    args::Args,
    client::{
        Client,
        groups::decode_assignment,
        metadata::{TopicPartition, by_topic},
        offsets::LATEST,
    },
    error::Result,
    output::join,
};

pub(super) fn print(client: &mut Client, args: &Args) -> Result<()> {
    let verbose = args.has("verbose");
    for id in group::selected(client, args)? {
        let group = group::describe(client, &id)?;
        match group.group_state.as_str() {
            "Dead" => {
                outln!("\nError: Consumer group '{id}' does not exist.");
                continue;
            }
            "Empty" => errln!("\nConsumer group '{id}' has no active members."),
            "Stable" => {}
            _ => errln!("\nWarning: Consumer group '{id}' is rebalancing."),
        }
        if args.has("members") {
            print_members(&group, verbose)?;
        } else if args.has("state") {
            print_state(client, &group, verbose)?;
        } else {
            print_offsets(client, &group, verbose)?;
        }
    }
    Ok(())
}

/// The assigned partitions, starting with the member that has the most, followed by the unassigned partitions.
fn print_offsets(client: &mut Client, group: &DescribedGroup, verbose: bool) -> Result<()> {
    let committed = client.committed_offsets(&group.group_id)?;
    let mut members = assignments(group)?;
    members.sort_by_key(|(_, partitions)| Reverse(partitions.len()));
    let mut owners: Vec<_> =
        members.iter().flat_map(|(member, partitions)| partitions.iter().map(|p| (p, Some(*member)))).collect();
    let assigned: BTreeSet<_> = owners.iter().map(|(partition, _)| *partition).collect();
    owners
        .extend(committed.keys().filter(|partition| !assigned.contains(partition)).map(|partition| (partition, None)));
    let partitions: Vec<_> = owners.iter().map(|(partition, _)| (*partition).clone()).collect();
    let ends = client.list_each_offset(&partitions, LATEST)?;
    let row = |(partition, member): (&TopicPartition, Option<&DescribedGroupMember>)| {
        let current = committed.get(partition);
        let end = ends.get(partition).and_then(|end| end.clone().ok());
        [
            group.group_id.to_string(),
            partition.topic.clone(),
            partition.partition.to_string(),
            or_dash(current.map(|current| current.leader_epoch).filter(|epoch| *epoch >= 0)),
            or_dash(current.map(|current| current.offset)),
            or_dash(end),
            or_dash(end.zip(current).map(|(end, current)| end.saturating_sub(current.offset))),
            or_dash(member.map(|member| &member.member_id)),
            or_dash(member.map(|member| &member.client_host)),
            or_dash(member.map(|member| &member.client_id)),
        ]
    };
    let columns = [
        Fitted("GROUP", 15),
        Fitted("TOPIC", 15),
        Fixed("PARTITION", 10),
        Fixed("LEADER-EPOCH", 15).when(verbose),
        Fixed("CURRENT-OFFSET", 15),
        Fixed("LOG-END-OFFSET", 15),
        Fixed("LAG", 15),
        Fitted("CONSUMER-ID", 15),
        Fitted("HOST", 15),
        Fixed("CLIENT-ID", 0),
    ];
    if !owners.is_empty() {
        outln!("\n{}", table::format(columns, &owners.into_iter().map(row).collect::<Vec<_>>()));
    }
    Ok(())
}

/// Epochs and target assignments exist only in the consumer group protocol of KIP-848.
fn print_members(group: &DescribedGroup, verbose: bool) -> Result<()> {
    let row = |(member, partitions): (&DescribedGroupMember, Vec<TopicPartition>)| {
        let topics = by_topic(partitions.iter().map(|partition| (partition, partition.partition)));
        let assignment = join(topics.iter().map(|(topic, indexes)| format!("{topic}:{}", join(indexes, ","))), ";");
        [
            group.group_id.to_string(),
            member.member_id.to_string(),
            member.group_instance_id.as_deref().unwrap_or_default().to_owned(),
            member.client_host.to_string(),
            member.client_id.to_string(),
            partitions.len().to_string(),
            "-".to_owned(),
            or_dash(Some(assignment)),
            "-".to_owned(),
            "-".to_owned(),
            String::new(),
        ]
    };
    let columns = [
        Fitted("GROUP", 15),
        Fitted("CONSUMER-ID", 15),
        Fitted("GROUP-INSTANCE-ID", 17).when(group.members.iter().any(|member| member.group_instance_id.is_some())),
        Fitted("HOST", 15),
        Fitted("CLIENT-ID", 15),
        Fixed("#PARTITIONS", 15),
        Fixed("CURRENT-EPOCH", 15).when(verbose),
        Fitted("CURRENT-ASSIGNMENT", 20).when(verbose),
        Fixed("TARGET-EPOCH", 15).when(verbose),
        Fitted("TARGET-ASSIGNMENT", 20).when(verbose),
        // Kafka ends these lines with a space.
        Fixed("", 0).when(!verbose),
    ];
    outln!("\n{}", table::format(columns, &assignments(group)?.into_iter().map(row).collect::<Vec<_>>()));
    Ok(())
}

fn print_state(client: &mut Client, group: &DescribedGroup, verbose: bool) -> Result<()> {
    let (id, address) = client.retry(|client| client.coordinator(&group.group_id))?;
    let row = [
        group.group_id.to_string(),
        format!("{address}  ({id})"),
        or_dash(Some(&group.protocol_data)),
        group.group_state.to_string(),
        "-".to_owned(),
        "-".to_owned(),
        group.members.len().to_string(),
    ];
    let columns = [
        Fitted("GROUP", 15),
        Fitted("COORDINATOR (ID)", 25),
        Fixed("ASSIGNMENT-STRATEGY", 20),
        Fixed("STATE", 20),
        Fixed("GROUP-EPOCH", 15).when(verbose),
        Fixed("TARGET-ASSIGNMENT-EPOCH", 25).when(verbose),
        Fixed("#MEMBERS", 0),
    ];
    outln!("\n{}", table::format(columns, &[row]));
    Ok(())
}

fn assignments(group: &DescribedGroup) -> Result<Vec<(&DescribedGroupMember, Vec<TopicPartition>)>> {
    group.members.iter().map(|member| Ok((member, decode_assignment(member.member_assignment.clone())?))).collect()
}

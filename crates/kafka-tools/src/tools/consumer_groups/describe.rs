//! `kafka-consumer-groups --describe`.

use std::{cmp::Reverse, collections::BTreeSet};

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
        group_description::{Group, Member},
        metadata::{TopicPartition, by_topic},
        offsets::LATEST,
    },
    error::Result,
    output::join,
};

pub(super) fn print(client: &mut Client, args: &Args) -> Result<()> {
    let verbose = args.has("verbose");
    for id in group::selected(client, args)? {
        let group = client.describe_group(&id)?;
        match group.state.as_str() {
            "Dead" => {
                outln!("\nError: Consumer group '{id}' does not exist.");
                continue;
            }
            "Empty" => errln!("\nConsumer group '{id}' has no active members."),
            "Stable" => {}
            _ => errln!("\nWarning: Consumer group '{id}' is rebalancing."),
        }
        if args.has("members") {
            print_members(&group, verbose);
        } else if args.has("state") {
            print_state(client, &group, verbose)?;
        } else {
            print_offsets(client, &group, verbose)?;
        }
    }
    Ok(())
}

/// The assigned partitions, starting with the member that has the most, followed by the unassigned partitions.
fn print_offsets(client: &mut Client, group: &Group, verbose: bool) -> Result<()> {
    let committed = client.committed_offsets(&group.id)?;
    let mut members: Vec<_> = group.members.iter().collect();
    members.sort_by_key(|member| Reverse(member.assignment.len()));
    let mut owners: Vec<_> =
        members.iter().flat_map(|member| member.assignment.iter().map(|p| (p, Some(*member)))).collect();
    let assigned: BTreeSet<_> = owners.iter().map(|(partition, _)| *partition).collect();
    owners
        .extend(committed.keys().filter(|partition| !assigned.contains(partition)).map(|partition| (partition, None)));
    let partitions: Vec<_> = owners.iter().map(|(partition, _)| (*partition).clone()).collect();
    let ends = client.list_each_offset(&partitions, LATEST)?;
    let row = |(partition, member): (&TopicPartition, Option<&Member>)| {
        let current = committed.get(partition);
        let end = ends.get(partition).and_then(|end| end.clone().ok());
        [
            group.id.clone(),
            partition.topic.clone(),
            partition.partition.to_string(),
            or_dash(current.map(|current| current.leader_epoch).filter(|epoch| *epoch >= 0)),
            or_dash(current.map(|current| current.offset)),
            or_dash(end),
            or_dash(end.zip(current).map(|(end, current)| end.saturating_sub(current.offset))),
            or_dash(member.map(|member| &member.id)),
            or_dash(member.map(|member| &member.host)),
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

fn print_members(group: &Group, verbose: bool) {
    let row = |member: &Member| {
        [
            group.id.clone(),
            member.id.clone(),
            member.instance_id.clone().unwrap_or_default(),
            member.host.clone(),
            member.client_id.clone(),
            member.assignment.len().to_string(),
            or_dash(member.epoch),
            format_assignment(&member.assignment),
            or_dash(group.target_epoch),
            format_assignment(&member.target_assignment),
            or_dash(member.is_upgraded),
            String::new(),
        ]
    };
    let has_member = |is_upgraded| group.members.iter().any(|member| member.is_upgraded == Some(is_upgraded));
    let is_migrating = has_member(true) && has_member(false);
    let columns = [
        Fitted("GROUP", 15),
        Fitted("CONSUMER-ID", 15),
        Fitted("GROUP-INSTANCE-ID", 17).when(group.members.iter().any(|member| member.instance_id.is_some())),
        Fitted("HOST", 15),
        Fitted("CLIENT-ID", 15),
        Fixed("#PARTITIONS", 15),
        Fixed("CURRENT-EPOCH", 15).when(verbose),
        Fitted("CURRENT-ASSIGNMENT", 20).when(verbose),
        Fixed("TARGET-EPOCH", 15).when(verbose),
        Fitted("TARGET-ASSIGNMENT", 20).when(verbose),
        Fixed("UPGRADED", 0).when(verbose && is_migrating),
        // Kafka ends these lines with a space.
        Fixed("", 0).when(!verbose),
    ];
    outln!("\n{}", table::format(columns, &group.members.iter().map(row).collect::<Vec<_>>()));
}

fn format_assignment(partitions: &[TopicPartition]) -> String {
    let topics = by_topic(partitions.iter().map(|partition| (partition, partition.partition)));
    or_dash(Some(join(topics.iter().map(|(topic, indexes)| format!("{topic}:{}", join(indexes, ","))), ";")))
}

fn print_state(client: &mut Client, group: &Group, verbose: bool) -> Result<()> {
    let (id, address) = client.retry(|client| client.coordinator(&group.id))?;
    let row = [
        group.id.clone(),
        format!("{address}  ({id})"),
        or_dash(Some(&group.assignor)),
        group.state.clone(),
        or_dash(group.epoch),
        or_dash(group.target_epoch),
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

//! `kafka-share-groups --describe`.

use std::collections::BTreeSet;

use wire::messages::share_group_describe_response::{DescribedGroup, Member};

use crate::{
    args::Args,
    client::Client,
    error::Result,
    output::join,
    tools::consumer_groups::table::{
        self,
        Column::{Fitted, Fixed},
        or_dash,
    },
};

pub(super) fn print(client: &mut Client, args: &Args, ids: &BTreeSet<String>) -> Result<()> {
    let verbose = args.has("verbose");
    let groups: Vec<DescribedGroup> = ids.iter().map(|id| client.describe_share_group(id)).collect::<Result<_>>()?;
    for (id, group) in ids.iter().zip(groups) {
        if group.members.is_empty() && (args.has("members") || args.has("state")) {
            errln!("\nShare group '{id}' has no active members.");
        }
        if args.has("members") {
            print_members(id, group.members, verbose);
        } else if args.has("state") {
            print_state(client, id, &group, verbose)?;
        } else {
            print_offsets(client, id, verbose)?;
        }
    }
    Ok(())
}

fn print_offsets(client: &mut Client, id: &str, verbose: bool) -> Result<()> {
    let rows = Vec::from_iter(client.start_offsets(id)?.into_iter().map(|(partition, start)| {
        let (epoch, offset, lag) = (or_dash(start.leader_epoch), or_dash(start.offset), or_dash(start.lag));
        [id.to_owned(), partition.topic, partition.partition.to_string(), epoch, offset, lag]
    }));
    let columns = [
        Fitted("GROUP", 15),
        Fitted("TOPIC", 15),
        Fixed("PARTITION", 10),
        Fixed("LEADER-EPOCH", 13).when(verbose),
        Fixed("START-OFFSET", 13),
        Fixed("LAG", 0),
    ];
    if rows.is_empty() {
        outln!("\nShare group '{id}' has no offset information.");
    } else {
        outln!("\n{}", table::format(columns, &rows));
    }
    Ok(())
}

fn print_members(id: &str, mut members: Vec<Member>, verbose: bool) {
    members.sort_by(|a, b| a.member_id.cmp(&b.member_id));
    let row = |member: &Member| {
        let topics = &member.assignment.topic_partitions;
        let assignment = topics.iter().map(|topic| {
            format!("{}:{}", topic.topic_name.as_str(), join(BTreeSet::from_iter(&topic.partitions), ","))
        });
        [
            id.to_owned(),
            member.member_id.to_string(),
            member.client_host.to_string(),
            member.client_id.to_string(),
            topics.iter().map(|topic| topic.partitions.len()).sum::<usize>().to_string(),
            member.member_epoch.to_string(),
            join(BTreeSet::from_iter(assignment), ";"),
        ]
    };
    let columns = [
        Fitted("GROUP", 15),
        Fitted("CONSUMER-ID", 15),
        Fitted("HOST", 15),
        Fitted("CLIENT-ID", 15),
        Fixed("#PARTITIONS", 12),
        Fixed("MEMBER-EPOCH", 13).when(verbose),
        Fixed("ASSIGNMENT", 0),
    ];
    if !members.is_empty() {
        outln!("\n{}", table::format(columns, &members.iter().map(row).collect::<Vec<_>>()));
    }
}

fn print_state(client: &mut Client, id: &str, group: &DescribedGroup, verbose: bool) -> Result<()> {
    let (node_id, address) = client.retry(|client| client.coordinator(id))?;
    let row = [
        id.to_owned(),
        format!("{address}  ({node_id})"),
        group.group_state.to_string(),
        group.group_epoch.to_string(),
        group.assignment_epoch.to_string(),
        group.members.len().to_string(),
    ];
    let columns = [
        Fitted("GROUP", 15),
        Fitted("COORDINATOR (ID)", 25),
        Fixed("STATE", 15),
        Fixed("GROUP-EPOCH", 12).when(verbose),
        Fixed("ASSIGNMENT-EPOCH", 17).when(verbose),
        Fixed("#MEMBERS", 0),
    ];
    outln!("\n{}", table::format(columns, &[row]));
    Ok(())
}

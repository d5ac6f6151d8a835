//! `kafka-consumer-groups --reset-offsets` (KIP-122). `kafka-share-groups` computes its offsets here too.

use wire::ErrorCode;

use super::{
    group,
    plan_file::{self, Plan},
    table::{self, Column},
    timestamps,
};
use crate::{
    args::Args,
    client::{
        Client,
        metadata::TopicPartition,
        offsets::{EARLIEST, LATEST, Offsets},
    },
    error::{Error, Result},
    tools::shared::now_ms,
};

const TARGETS: &[&str] =
    &["to-earliest", "to-latest", "to-current", "to-offset", "shift-by", "to-datetime", "by-duration", "from-file"];

pub(crate) enum Target {
    /// Milliseconds since the Unix epoch, [`EARLIEST`] or [`LATEST`].
    Timestamp(i64),
    Current,
    Offset(i64),
    Shift(i64),
    File(Plan),
}

pub(super) fn run(client: &mut Client, args: &Args) -> Result<()> {
    let only_group = if args.values("group").len() == 1 { args.value("group") } else { None };
    let target = target(args, TARGETS, only_group)?;
    if !args.has("dry-run") && !args.has("execute") {
        errln!("WARN: No action will be performed as the --execute option is missing.");
    }
    let mut plan = Plan::new();
    for id in group::selected(client, args)? {
        let mut offsets = Offsets::new();
        if is_inactive(client, &id)? {
            let committed: Offsets = client.committed_offsets(&id)?.into_iter().map(|(p, c)| (p, c.offset)).collect();
            offsets = new_offsets(client, args, &id, &target, committed.keys().cloned().collect(), &committed)?;
        }
        if args.has("execute") {
            client.commit_offsets(&id, &offsets)?;
        }
        plan.insert(id, offsets);
    }
    print(args, &plan, only_group.is_none());
    Ok(())
}

/// `names` are the tool's options for targets.
pub(crate) fn target(args: &Args, names: &[&'static str], only_group: Option<&str>) -> Result<Target> {
    let name = args.exactly_one(names)?;
    if name != "from-file" {
        args.only_with("reset-offsets", &["all-topics", "topic"])?;
    }
    Ok(match name {
        "to-earliest" => Target::Timestamp(EARLIEST),
        "to-latest" => Target::Timestamp(LATEST),
        "to-current" => Target::Current,
        "to-offset" => Target::Offset(args.number(name)?.unwrap_or_default()),
        "shift-by" => Target::Shift(args.number(name)?.unwrap_or_default()),
        "to-datetime" => Target::Timestamp(timestamps::datetime_ms(args.required(name)?)?.max(0)),
        "by-duration" => {
            Target::Timestamp(now_ms().saturating_sub(timestamps::duration_ms(args.required(name)?)?).max(0))
        }
        _ => Target::File(plan_file::read(args.required(name)?, only_group)?),
    })
}

/// A group that does not exist is created by the commit.
fn is_inactive(client: &mut Client, id: &str) -> Result<bool> {
    let state = match client.describe_group(id) {
        Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => return Ok(true),
        group => group?.state,
    };
    let is_inactive = matches!(state.as_str(), "Empty" | "Dead");
    if !is_inactive {
        outln!(
            "\nError: Assignments can only be reset if the group '{id}' is inactive, but the current state is {state}."
        );
    }
    Ok(is_inactive)
}

/// `--all-topics` selects the partitions in `all`.
pub(crate) fn new_offsets(
    client: &mut Client,
    args: &Args,
    id: &str,
    target: &Target,
    all: Vec<TopicPartition>,
    committed: &Offsets,
) -> Result<Offsets> {
    let mut partitions = Vec::new();
    if args.has("all-topics") {
        partitions = all;
    } else {
        for value in args.values("topic") {
            partitions.extend(group::partitions(client, value)?);
        }
    }
    match target {
        Target::Timestamp(timestamp) => at_timestamp(client, &partitions, *timestamp),
        Target::Current => {
            let ends = client.list_offsets(&partitions, LATEST)?;
            Ok(ends.into_iter().map(|(p, end)| (p.clone(), committed.get(&p).copied().unwrap_or(end))).collect())
        }
        Target::Offset(offset) => clamp(client, partitions.into_iter().map(|p| (p, *offset)).collect()),
        Target::Shift(shift) => {
            let shifted = partitions.into_iter().map(|partition| match committed.get(&partition) {
                Some(offset) => Ok((partition, offset.saturating_add(*shift))),
                None => Err(Error::Usage(format!("--shift-by requires a committed offset, and {partition} has none"))),
            });
            clamp(client, shifted.collect::<Result<_>>()?)
        }
        Target::File(plan) => {
            if !plan.contains_key(id) {
                outln!("\nError: No reset plan for group {id} found.");
            }
            clamp(client, plan.get(id).cloned().unwrap_or_default())
        }
    }
}

/// A partition without a record at or after the timestamp is reset to its end.
fn at_timestamp(client: &mut Client, partitions: &[TopicPartition], timestamp: i64) -> Result<Offsets> {
    let mut offsets = client.list_offsets(partitions, timestamp)?;
    let exhausted: Vec<_> = offsets.iter().filter(|(_, offset)| **offset < 0).map(|(p, _)| p.clone()).collect();
    for TopicPartition { topic, partition } in &exhausted {
        outln!("\nWarn: Partition {partition} from topic {topic} is empty. Falling back to latest known offset.");
    }
    offsets.extend(client.list_offsets(&exhausted, LATEST)?);
    Ok(offsets)
}

fn clamp(client: &mut Client, mut offsets: Offsets) -> Result<Offsets> {
    let partitions: Vec<_> = offsets.keys().cloned().collect();
    let (starts, ends) = (client.list_offsets(&partitions, EARLIEST)?, client.list_offsets(&partitions, LATEST)?);
    for (partition, offset) in &mut offsets {
        let (Some(&start), Some(&end)) = (starts.get(partition), ends.get(partition)) else { continue };
        let nearest = (*offset).min(end).max(start);
        if nearest != *offset {
            errln!("WARN offset {offset} is outside the range of {partition}; using {nearest}");
            *offset = nearest;
        }
    }
    Ok(offsets)
}

pub(crate) fn print(args: &Args, plan: &Plan, exports_group: bool) {
    if args.has("export") {
        return outln!("{}", plan_file::format(plan, exports_group));
    }
    if plan.is_empty() {
        return outln!();
    }
    let rows = plan.iter().flat_map(|(id, offsets)| {
        offsets.iter().map(|(p, offset)| [id.clone(), p.topic.clone(), p.partition.to_string(), offset.to_string()])
    });
    let columns = [
        Column::Fitted("GROUP", plan.keys().map(|id| id.chars().count()).fold(15, usize::max)),
        Column::Fitted("TOPIC", 15),
        Column::Fixed("PARTITION", 10),
        Column::Fixed("NEW-OFFSET", 0),
    ];
    outln!("\n{}", table::format(columns, &rows.collect::<Vec<_>>()));
}

//! `kafka-share-groups`.

mod change;
mod describe;

use std::{collections::BTreeSet, process::ExitCode, time::Duration};

use super::{
    consumer_groups::{
        filter,
        table::{self, Column},
    },
    shared::{BOOTSTRAP_SERVER, COMMAND_CONFIG, Tool, admin_client},
};
use crate::{
    args::{Args, Flag, Kind},
    client::Client,
    error::{Error, Result},
};

pub(super) const TOOL: Tool =
    Tool::new("kafka-share-groups", "List, describe or delete share groups, or change their offsets", FLAGS, run);

const FLAGS: &[Flag] = &[
    BOOTSTRAP_SERVER,
    COMMAND_CONFIG,
    Flag("list", Kind::Switch, "List share groups."),
    Flag("describe", Kind::Switch, "Print the offsets, members or state of groups."),
    Flag("delete", Kind::Switch, "Delete groups that have no members."),
    Flag("delete-offsets", Kind::Switch, "Delete a group's offsets for the given topics."),
    Flag("reset-offsets", Kind::Switch, "Change the start offsets of a group that has no members."),
    Flag("group", Kind::List, "A group ID."),
    Flag("all-groups", Kind::Switch, "With --describe or --delete: select all share groups."),
    Flag("topic", Kind::List, "A topic. With --reset-offsets, TOPIC:0,1 selects some of its partitions."),
    Flag("all-topics", Kind::Switch, "With --reset-offsets: select all partitions that the group uses."),
    Flag("offsets", Kind::Switch, "With --describe: print start offsets and lag. This is the default."),
    Flag("members", Kind::Switch, "With --describe: print the members."),
    Flag("state", Kind::OptionalValue, "Print the state. With --list, a value filters by comma-separated states."),
    Flag("verbose", Kind::Switch, "With --describe: add epochs."),
    Flag("to-earliest", Kind::Switch, "Reset to the log start offset."),
    Flag("to-latest", Kind::Switch, "Reset to the log end offset."),
    Flag("to-current", Kind::Switch, "Reset to the current start offset."),
    Flag("to-offset", Kind::Value, "Reset to this offset."),
    Flag("to-datetime", Kind::Value, "Reset to a time, as YYYY-MM-DDThh:mm:ss.sss. Default time zone: UTC."),
    Flag("from-file", Kind::Value, "Reset to the offsets in a CSV file written by --export."),
    Flag("dry-run", Kind::Switch, "Print the new offsets without storing them."),
    Flag("execute", Kind::Switch, "Store the new offsets."),
    Flag("export", Kind::Switch, "Print the new offsets as CSV."),
    Flag("timeout", Kind::Value, "Time limit of each request and its retries, in milliseconds. Default: 30000."),
];

/// As in Kafka, most failures are printed and leave the exit code at 0.
fn run(args: &Args) -> Result<ExitCode> {
    let action = validate(args)?;
    let timeout = Duration::from_millis(args.number::<u32>("timeout")?.unwrap_or(30_000).into());
    let mut client = admin_client(args)?;
    client.api_timeout = timeout;
    let outcome = match action {
        "list" => list(&mut client, args),
        "describe" => selected(&mut client, args).and_then(|ids| describe::print(&mut client, args, &ids)),
        "delete" => change::delete_groups(&mut client, args),
        "delete-offsets" => change::delete_offsets(&mut client, args),
        _ => change::reset_offsets(&mut client, args),
    };
    match outcome {
        Err(error @ (Error::Usage(_) | Error::Invalid(_))) => return Err(error),
        Err(error) => outln!("\nError: Executing share group command failed due to {}", error.with_class()),
        Ok(()) => {}
    }
    Ok(ExitCode::SUCCESS)
}

/// Returns the action.
fn validate(args: &Args) -> Result<&'static str> {
    let action = args.exactly_one(&["list", "describe", "delete", "reset-offsets", "delete-offsets"])?;
    match action {
        "list" => drop(args.at_most_one(&["list", "group"])?),
        "describe" | "delete" => drop(args.exactly_one(&["group", "all-groups"])?),
        _ if args.values("group").len() != 1 || args.has("all-groups") => {
            return Err(Error::Usage(format!("--{action} requires exactly one --group")));
        }
        "delete-offsets" => args.only_with(action, &["topic"])?,
        _ => drop(args.exactly_one(&["dry-run", "execute"])?),
    }
    args.only_with("topic", &["reset-offsets", "delete-offsets"])?;
    args.only_with("all-topics", &["reset-offsets"])?;
    if action == "describe" {
        args.at_most_one(&["members", "offsets", "state"])?;
        if args.value("state").is_some() {
            return Err(Error::Usage("--state takes no value with --describe".to_owned()));
        }
    }
    Ok(action)
}

fn selected(client: &mut Client, args: &Args) -> Result<BTreeSet<String>> {
    if args.has("all-groups") {
        return Ok(client.list_share_groups()?.into_keys().collect());
    }
    Ok(args.values("group").into_iter().map(str::to_owned).collect())
}

fn list(client: &mut Client, args: &Args) -> Result<()> {
    let states = filter(args, "state", &["Stable", "Dead", "Empty"])?;
    let groups = client.list_share_groups()?.into_iter().filter(|(_, state)| states.contains(&state.as_str()));
    let rows: Vec<[String; 2]> = groups.map(Into::into).collect();
    if args.has("state") {
        outln!("{}", table::format([Column::Fitted("GROUP", 15), Column::Fixed("STATE", 0)], &rows));
    } else {
        rows.iter().for_each(|[id, _]| outln!("{id}"));
    }
    Ok(())
}

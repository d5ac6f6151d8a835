//! `kafka-consumer-groups`.

pub(super) mod delete;
mod describe;
mod group;
mod plan_file;
pub(super) mod reset;
pub(super) mod table;
mod timestamps;

use std::{process::ExitCode, time::Duration};

use regex::Regex;

use super::shared::{BOOTSTRAP_SERVER, COMMAND_CONFIG, Tool, admin_client};
use crate::{
    args::{Args, Flag, Kind},
    client::Client,
    error::{Error, Result},
};

pub(super) const TOOL: Tool =
    Tool::new("kafka-consumer-groups", "List, describe or delete consumer groups, or change their offsets", FLAGS, run);

const FLAGS: &[Flag] = &[
    BOOTSTRAP_SERVER,
    COMMAND_CONFIG,
    Flag("list", Kind::Switch, "List consumer groups."),
    Flag("describe", Kind::Switch, "Print the offsets, members or state of groups."),
    Flag("delete", Kind::Switch, "Delete groups that have no members."),
    Flag("delete-offsets", Kind::Switch, "Delete a group's offsets for the given topics."),
    Flag("reset-offsets", Kind::Switch, "Change the offsets of groups that have no members."),
    Flag("group", Kind::List, "A group ID."),
    Flag("all-groups", Kind::Switch, "Select all consumer groups."),
    Flag("topic", Kind::List, "A topic, or some of its partitions as TOPIC:0,1."),
    Flag("all-topics", Kind::Switch, "With --reset-offsets: select all partitions that have a committed offset."),
    Flag("offsets", Kind::Switch, "With --describe: print offsets and consumer lag. This is the default."),
    Flag("members", Kind::Switch, "With --describe: print the members."),
    Flag("state", Kind::OptionalValue, "Print the state. With --list, a value filters by comma-separated states."),
    Flag("type", Kind::OptionalValue, "With --list: print the type. A value filters by comma-separated types."),
    Flag("verbose", Kind::Switch, "With --describe: add assignments and epochs."),
    Flag("to-earliest", Kind::Switch, "Reset to the log start offset."),
    Flag("to-latest", Kind::Switch, "Reset to the log end offset."),
    Flag("to-current", Kind::Switch, "Reset to the committed offset."),
    Flag("to-offset", Kind::Value, "Reset to this offset."),
    Flag("shift-by", Kind::Value, "Add this number to the committed offset."),
    Flag("to-datetime", Kind::Value, "Reset to a time, as YYYY-MM-DDThh:mm:ss.sss. Default time zone: UTC."),
    Flag("by-duration", Kind::Value, "Reset to this long ago, as PnDTnHnMnS."),
    Flag("from-file", Kind::Value, "Reset to the offsets in a CSV file written by --export."),
    Flag("dry-run", Kind::Switch, "Print the new offsets without committing them. This is the default."),
    Flag("execute", Kind::Switch, "Commit the new offsets."),
    Flag("export", Kind::Switch, "Print the new offsets as CSV."),
    Flag("timeout", Kind::Value, "Time limit of each request and its retries, in milliseconds. Default: 30000."),
    Flag("validate-regex", Kind::Value, "Check the syntax of a regular expression for a subscription."),
];

const STATES: &[&str] =
    &["PreparingRebalance", "CompletingRebalance", "Stable", "Dead", "Empty", "Assigning", "Reconciling"];

/// As in Kafka, only invalid options produce a nonzero exit code.
fn run(args: &Args) -> Result<ExitCode> {
    let action = validate(args)?;
    if let Some(pattern) = args.value("validate-regex") {
        validate_regex(pattern);
        return Ok(ExitCode::SUCCESS);
    }
    let timeout = Duration::from_millis(args.number::<u32>("timeout")?.unwrap_or(30_000).into());
    let mut client = admin_client(args)?;
    client.api_timeout = timeout;
    let outcome = match action {
        "list" => list(&mut client, args),
        "describe" => describe::print(&mut client, args),
        "delete" => delete::groups(&mut client, args),
        "delete-offsets" => delete::offsets(&mut client, args),
        _ => reset::run(&mut client, args),
    };
    match outcome {
        Err(error @ Error::Usage(_)) => return Err(error),
        Err(error) => outln!("\nError: Executing consumer group command failed due to {}", error.with_class()),
        Ok(()) => {}
    }
    Ok(ExitCode::SUCCESS)
}

/// Returns the action.
fn validate(args: &Args) -> Result<&'static str> {
    let action =
        args.exactly_one(&["list", "describe", "delete", "reset-offsets", "delete-offsets", "validate-regex"])?;
    match action {
        "validate-regex" => {}
        "list" => drop(args.at_most_one(&["list", "group"])?),
        "delete-offsets" if args.values("group").len() != 1 || !args.has("topic") => {
            return Err(Error::Usage("--delete-offsets requires one --group and at least one --topic".to_owned()));
        }
        _ => drop(args.exactly_one(&["group", "all-groups"])?),
    }
    args.only_with("topic", &["reset-offsets", "delete-offsets"])?;
    args.at_most_one(&["dry-run", "execute"])?;
    if action == "describe" {
        args.at_most_one(&["members", "offsets", "state"])?;
        if args.value("state").is_some() {
            return Err(Error::Usage("--state takes no value with --describe".to_owned()));
        }
    }
    Ok(action)
}

fn validate_regex(pattern: &str) {
    match Regex::new(pattern) {
        Ok(_) => outln!("The regular expression `{pattern}` is valid."),
        Err(error) => {
            // The reason follows a copy of the pattern that marks the position.
            let message = error.to_string();
            let reason = message.rsplit_once("\nerror: ").map_or(message.as_str(), |(_, reason)| reason);
            outln!("The regular expression `{pattern}` is invalid: {}.", reason.trim_end_matches('.'));
        }
    }
}

fn list(client: &mut Client, args: &Args) -> Result<()> {
    let types = filter(args, "type", &["Consumer", "Classic"])?;
    let states = filter(args, "state", STATES)?;
    let mut rows = Vec::new();
    for (id, listed) in group::list(client)? {
        let kind = if listed.group_type.eq_ignore_ascii_case("consumer") { "Consumer" } else { "Classic" };
        if types.contains(&kind) && (args.value("state").is_none() || states.contains(&listed.group_state.as_str())) {
            rows.push([id, kind.to_owned(), listed.group_state.to_string()]);
        }
    }
    if !args.has("type") && !args.has("state") {
        rows.iter().for_each(|[id, ..]| outln!("{id}"));
        return Ok(());
    }
    let width = rows.iter().map(|[id, ..]| id.chars().count()).fold(15, usize::max) + 10;
    let columns = [
        table::Column::Fixed("GROUP", width),
        table::Column::Fixed("TYPE", 20).when(args.has("type")),
        table::Column::Fixed("STATE", 20).when(args.has("state")),
    ];
    outln!("{}", table::format(columns, &rows));
    Ok(())
}

/// The names among `known` that the option lists, or all of them if it has no value.
pub(super) fn filter(args: &Args, option: &str, known: &[&'static str]) -> Result<Vec<&'static str>> {
    let Some(list) = args.value(option).filter(|list| !list.is_empty()) else { return Ok(known.to_vec()) };
    let find = |name: &str| {
        let invalid = || Error::Usage(format!("invalid --{option} '{name}': expected one of {}", known.join(", ")));
        known.iter().copied().find(|known| known.eq_ignore_ascii_case(name.trim())).ok_or_else(invalid)
    };
    list.split(',').map(find).collect()
}

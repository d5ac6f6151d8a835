//! `kafka-topics`.

mod change;
mod describe;

use std::process::ExitCode;

use super::shared::{BOOTSTRAP_SERVER, COMMAND_CONFIG, Tool, ZOOKEEPER, admin_client, topic_pattern};
use crate::{
    args::{Args, Flag, Kind},
    client::{
        Client,
        metadata::{Metadata, Topics},
    },
    error::{Error, Result},
    output::join,
};

pub(super) const TOOL: Tool = Tool::new("kafka-topics", "Create, list, describe, alter or delete topics", FLAGS, run);

const FLAGS: &[Flag] = &[
    BOOTSTRAP_SERVER,
    COMMAND_CONFIG,
    Flag("create", Kind::Switch, "Create a topic."),
    Flag("list", Kind::Switch, "List topic names."),
    Flag("describe", Kind::Switch, "Print the configuration and partitions of topics."),
    Flag("alter", Kind::Switch, "Increase the partition count of topics."),
    Flag("delete", Kind::Switch, "Delete topics."),
    Flag("topic", Kind::Value, "The topic name. Except with --create, a regular expression."),
    Flag("topic-id", Kind::Value, "With --describe: select the topic by ID."),
    Flag("partitions", Kind::Value, "The partition count. Default for --create: the broker's num.partitions."),
    Flag("replication-factor", Kind::Value, "With --create: the replication factor. Default: the broker's."),
    Flag("replica-assignment", Kind::Value, "Broker IDs for each partition, such as 1:2,2:3."),
    Flag("config", Kind::List, "With --create: a topic configuration as key=value."),
    Flag("if-exists", Kind::Switch, "Succeed if no topic matches."),
    Flag("if-not-exists", Kind::Switch, "With --create: succeed if the topic already exists."),
    Flag("exclude-internal", Kind::Switch, "With --list or --describe: omit internal topics."),
    Flag("topics-with-overrides", Kind::Switch, "Describe only topics with a non-default configuration."),
    Flag("under-replicated-partitions", Kind::Switch, "Describe only partitions with out-of-sync replicas."),
    Flag("unavailable-partitions", Kind::Switch, "Describe only partitions without a leader."),
    Flag("under-min-isr-partitions", Kind::Switch, "Describe only partitions below min.insync.replicas."),
    Flag("at-min-isr-partitions", Kind::Switch, "Describe only partitions at min.insync.replicas."),
    Flag("partition-size-limit-per-response", Kind::Value, "No effect: one response describes all partitions."),
    Flag("delete-config", Kind::Unsupported, "use kafka-configs --alter --delete-config"),
    Flag("disable-rack-aware", Kind::Switch, "No effect: the broker assigns replicas."),
    ZOOKEEPER,
];

fn run(args: &Args) -> Result<ExitCode> {
    let action = validate(args)?;
    let mut client = admin_client(args)?;
    let outcome = match action {
        "create" => change::create(&mut client, args),
        "list" => select(&mut client, args).map(|selected| outln!("{}", join(selected.topics.keys(), "\n"))),
        "describe" => select_existing(&mut client, args).and_then(|found| describe::print(&mut client, args, &found)),
        "alter" => select_existing(&mut client, args).and_then(|found| change::alter(&mut client, args, &found)),
        _ => select_existing(&mut client, args).and_then(|found| change::delete(&mut client, &found)),
    };
    outcome.inspect_err(|error| outln!("Error while executing topic command : {error}"))?;
    Ok(ExitCode::SUCCESS)
}

/// Returns the action.
fn validate(args: &Args) -> Result<&'static str> {
    let action = args.exactly_one(&["list", "describe", "create", "alter", "delete"])?;
    if !matches!(action, "list" | "describe") {
        args.required("topic")?;
    }
    match action {
        "alter" if args.has("config") => {
            return Err(Error::Usage("--config cannot be used with --alter: use kafka-configs --alter".to_owned()));
        }
        "alter" => drop(args.required("partitions")?),
        "describe" => args.only_with("if-exists", &["topic", "topic-id"])?,
        "create" => {
            args.at_most_one(&["replica-assignment", "partitions"])?;
            args.at_most_one(&["replica-assignment", "replication-factor"])?;
        }
        _ => {}
    }
    for name in ["config", "replication-factor", "if-not-exists"] {
        args.only_with(name, &["create"])?;
    }
    for name in ["partitions", "replica-assignment"] {
        args.only_with(name, &["create", "alter"])?;
    }
    for name in describe::PARTITION_FILTERS {
        args.only_with(name, &["describe"])?;
        args.at_most_one(&[name, "topics-with-overrides"])?;
    }
    args.only_with("topics-with-overrides", &["describe"])?;
    args.only_with("if-exists", &["alter", "delete", "describe"])?;
    args.only_with("exclude-internal", &["list", "describe"])?;
    Ok(action)
}

/// Kafka treats the all-zero ID as absent.
fn topic_id(args: &Args) -> Option<&str> {
    args.value("topic-id").filter(|id| args.has("describe") && *id != "AAAAAAAAAAAAAAAAAAAAAA")
}

/// The cluster's metadata, reduced to the topics that the options select.
fn select(client: &mut Client, args: &Args) -> Result<Metadata> {
    let pattern = args.value("topic").map(topic_pattern).transpose()?;
    let mut metadata = client.metadata(Topics::All)?;
    metadata.topics.retain(|name, topic| {
        let matches = match topic_id(args) {
            Some(id) => topic.id == id,
            None => pattern.as_ref().is_none_or(|pattern| pattern.is_match(name)),
        };
        matches && !(topic.is_internal && args.has("exclude-internal"))
    });
    Ok(metadata)
}

fn select_existing(client: &mut Client, args: &Args) -> Result<Metadata> {
    let selected = select(client, args)?;
    if !selected.topics.is_empty() || args.has("if-exists") {
        return Ok(selected);
    }
    match (topic_id(args), args.value("topic")) {
        (Some(id), _) => Err(Error::Invalid(format!("TopicId '{id}' does not exist as expected"))),
        (None, None | Some("")) => Ok(selected),
        (None, Some(name)) => Err(Error::Invalid(format!("Topic '{name}' does not exist as expected"))),
    }
}

//! `kafka-get-offsets` (KIP-635).

use std::{ops::Range, process::ExitCode};

use regex::Regex;

use super::shared::{COMMAND_CONFIG, SERVER_HELP, Tool, admin_client, topic_pattern};
use crate::{
    args::{Args, Flag, Kind},
    client::{
        metadata::{TopicPartition, Topics},
        offsets::{EARLIEST, LATEST},
    },
    error::{Error, Result},
};

pub(super) const TOOL: Tool = Tool::new("kafka-get-offsets", "Print the offsets of partitions", FLAGS, run);

const FLAGS: &[Flag] = &[
    Flag("bootstrap-server|broker-list", Kind::Value, SERVER_HELP),
    COMMAND_CONFIG,
    Flag("topic", Kind::Value, "A regular expression that selects topics. Default: all topics."),
    Flag("partitions", Kind::Value, "Comma-separated partition numbers. Default: all partitions."),
    Flag("topic-partitions", Kind::Value, "Comma-separated patterns, such as a:1,b:0-3,c. A range excludes its end."),
    Flag(
        "time",
        Kind::Value,
        "Milliseconds since the Unix epoch, or latest (-1, the default), earliest (-2), max-timestamp (-3),\n      \
         earliest-local (-4) or latest-tiered (-5).",
    ),
    Flag("exclude-internal-topics", Kind::Switch, "Omit internal topics."),
];

const NAMED_TIMES: [(&str, i64); 5] =
    [("latest", LATEST), ("earliest", EARLIEST), ("max-timestamp", -3), ("earliest-local", -4), ("latest-tiered", -5)];

const ALL_PARTITIONS: Range<i64> = 0..i64::MAX;

/// A topic pattern and a range of its partitions.
type Rule = (Regex, Range<i64>);

fn run(args: &Args) -> Result<ExitCode> {
    let (rules, timestamp) = (rules(args)?, timestamp(args.value("time").unwrap_or("latest"))?);
    let mut client = admin_client(args)?;
    let metadata = client.metadata(Topics::All)?;
    let mut partitions = Vec::new();
    for (name, topic) in &metadata.topics {
        if !(topic.is_internal && args.has("exclude-internal-topics")) {
            partitions.extend(metadata.partitions(name)?);
        }
    }
    partitions
        .retain(|p| rules.iter().any(|(topic, range)| topic.is_match(&p.topic) && range.contains(&p.partition.into())));
    if partitions.is_empty() {
        return Err(Error::Invalid("Could not match any topic-partitions with the specified filters".to_owned()));
    }
    for (TopicPartition { topic, partition }, offset) in client.list_each_offset(&partitions, timestamp)? {
        match offset {
            Ok(-1) => {}
            Ok(offset) => outln!("{topic}:{partition}:{offset}"),
            Err(error) => errln!("WARN skipping {error}"),
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn timestamp(time: &str) -> Result<i64> {
    let named = NAMED_TIMES.iter().find(|(name, _)| *name == time).map(|(_, timestamp)| *timestamp);
    let timestamp = named.or_else(|| time.parse().ok()).filter(|timestamp| *timestamp >= -5);
    timestamp.ok_or_else(|| Error::Usage(format!("--time {time} is not supported")))
}

fn rules(args: &Args) -> Result<Vec<Rule>> {
    args.at_most_one(&["topic-partitions", "topic"])?;
    args.at_most_one(&["topic-partitions", "partitions"])?;
    if let Some(patterns) = args.value("topic-partitions") {
        return patterns.split(',').map(rule).collect();
    }
    let topics = topic_pattern(args.value("topic").unwrap_or(".*"))?;
    let Some(list) = args.value("partitions").filter(|list| !list.is_empty()) else {
        return Ok(vec![(topics, ALL_PARTITIONS)]);
    };
    let invalid = || Error::Usage(format!("invalid --partitions '{list}': expected comma-separated numbers"));
    list.split(',').map(|number| Ok((topics.clone(), one_partition(number).ok_or_else(invalid)?))).collect()
}

/// Parses `[TOPIC][:PARTITION]` or `[TOPIC]:[START]-[END]`.
fn rule(pattern: &str) -> Result<Rule> {
    let (topic, partitions) = pattern.split_once(':').unwrap_or((pattern, ""));
    let bound = |text: &str, default| if text.is_empty() { Some(default) } else { text.parse().ok() };
    let range = match partitions.split_once('-') {
        Some((start, end)) => bound(start, 0).zip(bound(end, i64::MAX)).map(|(start, end)| start..end),
        None if partitions.is_empty() => Some(ALL_PARTITIONS),
        None => one_partition(partitions),
    };
    let range = range.ok_or_else(|| Error::Usage(format!("invalid pattern '{pattern}' in --topic-partitions")))?;
    Ok((topic_pattern(if topic.is_empty() { ".*" } else { topic })?, range))
}

fn one_partition(number: &str) -> Option<Range<i64>> {
    let number = i64::from(number.parse::<i32>().ok()?);
    Some(number..number + 1)
}

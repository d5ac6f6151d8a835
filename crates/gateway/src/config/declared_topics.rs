use std::{collections::BTreeMap, path::PathBuf, str::FromStr};

use clap::Args;
use store::MAX_PARTITIONS;

/// Topics that are there when the gateway serves.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Topics")]
pub struct DeclaredTopicsConfig {
    /// Topic to create at startup if it does not exist, such as `orders:6:retention.ms=86400000`
    ///
    /// Repeat the option or separate topics with semicolons. PARTITIONS defaults to `--num-partitions` for a new topic.
    ///
    /// An existing topic with fewer than PARTITIONS partitions is expanded. Partitions are never removed and the
    /// topic's configuration is not changed; `check` reports the differences.
    #[arg(long = "topic", value_name = "NAME[:PARTITIONS[:CONFIG=VALUE,...]]", value_delimiter = ';')]
    pub topics: Vec<DeclaredTopic>,

    /// File with one `--topic` declaration per line; blank lines and lines starting with `#` are ignored
    #[arg(long, value_name = "FILE")]
    pub topics_file: Option<PathBuf>,
}

/// A topic as an option names it. The name and the configurations are not checked yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeclaredTopic {
    pub name: String,
    /// 1..=[`MAX_PARTITIONS`]; `None`: the default of this gateway.
    pub partitions: Option<i32>,
    pub configs: BTreeMap<String, String>,
}

impl FromStr for DeclaredTopic {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut parts = text.trim().splitn(3, ':');
        let name = parts.next().unwrap_or_default().to_owned();
        let partitions = parts.next().map(parse_partitions).transpose()?;
        let configs = parts.next().map(parse_configs).transpose()?.unwrap_or_default();
        Ok(Self { name, partitions, configs })
    }
}

fn parse_partitions(text: &str) -> Result<i32, String> {
    let count = text.parse().ok().filter(|count| (1..=MAX_PARTITIONS).contains(count));
    count.ok_or_else(|| format!("invalid partition count {text:?}; expected a number from 1 to {MAX_PARTITIONS}"))
}

/// An item without `=` belongs to the value before it, which is a list: `cleanup.policy=compact,delete`.
fn parse_configs(text: &str) -> Result<BTreeMap<String, String>, String> {
    let mut configs: Vec<(String, String)> = Vec::new();
    for item in text.split(',') {
        match (item.split_once('='), configs.last_mut()) {
            (Some((name, value)), _) => configs.push((name.trim().to_owned(), value.trim().to_owned())),
            (None, Some((_, list))) => list.extend([",", item.trim()]),
            (None, None) => return Err(format!("invalid topic configuration {item:?}; expected CONFIG=VALUE")),
        }
    }
    let mut found = BTreeMap::new();
    for (name, value) in configs {
        if found.insert(name.clone(), value).is_some() {
            return Err(format!("topic configuration {name} is set twice"));
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn partitions_and_configurations_may_be_left_out() {
        let declared = |name: &str, partitions, configs: &[(&str, &str)]| DeclaredTopic {
            name: name.to_owned(),
            partitions,
            configs: configs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect(),
        };
        for (text, expected) in [
            ("orders", declared("orders", None, &[])),
            (" orders:6 ", declared("orders", Some(6), &[])),
            (
                "orders:6:retention.ms=5,cleanup.policy=compact,delete",
                declared("orders", Some(6), &[("retention.ms", "5"), ("cleanup.policy", "compact,delete")]),
            ),
            (
                "a:1:leader.replication.throttled.replicas=0:1,1:1",
                declared("a", Some(1), &[("leader.replication.throttled.replicas", "0:1,1:1")]),
            ),
        ] {
            assert_eq!(text.parse(), Ok(expected), "{text}");
        }
        for wrong in ["a:", "a:0", "a:4097", "a:many", "a:1:", "a:1:compact", "a:1:b=1,b=2"] {
            assert!(wrong.parse::<DeclaredTopic>().is_err(), "{wrong}");
        }
    }
}

//! `cub kafka-ready`, the readiness check of Confluent's images.

use std::{process::ExitCode, time::Duration};

use super::shared::{CONFIG_HELP, Tool};
use crate::{
    args::{Args, Flag, Kind},
    client::{Client, Properties, metadata::Topics},
    error::{Error, Result},
};

const SUMMARY: &str = "Wait for brokers: cub kafka-ready BROKER_COUNT TIMEOUT_SECONDS -b HOST:PORT";

pub(super) const TOOL: Tool = Tool { usage_status: 2, help_status: 0, ..Tool::new("cub", SUMMARY, FLAGS, run) };

const FLAGS: &[Flag] = &[
    Flag("bootstrap_broker_list|b", Kind::Value, "Comma-separated broker addresses. Default: bootstrap.servers in -c."),
    Flag("config|c", Kind::Value, CONFIG_HELP),
    Flag("security_protocol|s", Kind::Value, "No effect: it selects a listener only in a ZooKeeper lookup."),
    Flag("zookeeper_connect|z", Kind::Unsupported, "use -b with the address of a broker"),
];

fn run(args: &Args) -> Result<ExitCode> {
    let (expected, seconds) = operands(&args.positional)?;
    let mut properties = Properties::load(args.value("config"), &[])?;
    if args.has("bootstrap_broker_list") || properties.get("bootstrap.servers").is_none() {
        properties.set("bootstrap.servers", args.required("bootstrap_broker_list")?);
    }
    Client::new(&properties)?.retry_for(Duration::from_secs(seconds.into()), |client| {
        // Authentication errors are retried too, because another container may still be creating the user.
        let found = client.try_metadata(Topics::None).map_err(|e| Error::Unavailable(e.to_string()))?.brokers.len();
        if found < expected {
            return Err(Error::Unavailable(format!("expected {expected} brokers but found only {found}")));
        }
        Ok(ExitCode::SUCCESS)
    })
}

fn operands(words: &[String]) -> Result<(usize, u32)> {
    let usage = || Error::Usage("expected kafka-ready BROKER_COUNT TIMEOUT_SECONDS".to_owned());
    match words {
        [command, ..] if command != "kafka-ready" => {
            Err(Error::Usage(format!("{command} is not supported: the only command is kafka-ready")))
        }
        [_, count, seconds] => count.parse().ok().zip(seconds.parse().ok()).ok_or_else(usage),
        _ => Err(usage()),
    }
}

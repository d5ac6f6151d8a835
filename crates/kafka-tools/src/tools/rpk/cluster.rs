//! `rpk cluster health` and `rpk cluster info`.

use std::{process::ExitCode, thread, time::Duration};

use serde_json::Value;

use super::{
    connection::{admin_address, properties},
    topics::{print_table, print_topics},
};
use crate::{
    args::Args,
    client::{Client, metadata::Topics},
    error::{Error, Result},
    output::join,
    tools::shared::http_get,
};

const TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// rpk's exit code for an unhealthy cluster.
const UNHEALTHY: u8 = 10;

pub(super) fn health(args: &Args) -> Result<ExitCode> {
    let url = format!("http://{}/v1/cluster/health_overview", admin_address(args));
    let (waits, mut printed) = (args.has("exit-when-healthy"), Value::Null);
    loop {
        let overview = http_get(&url, None, TIMEOUT).and_then(|body| {
            serde_json::from_str::<Value>(&body).map_err(|error| Error::Invalid(format!("{url}: {error}")))
        });
        match overview {
            Ok(overview) if overview != printed => {
                print_health(&overview);
                printed = overview;
            }
            Err(error) if !(waits || args.has("watch")) || !error.is_retriable() => return Err(error),
            _ => {}
        }
        let is_healthy = printed["is_healthy"] == true;
        let is_done = if waits { is_healthy } else { !args.has("watch") };
        if is_done {
            return Ok(ExitCode::from(if is_healthy { 0 } else { UNHEALTHY }));
        }
        thread::sleep(POLL_INTERVAL);
    }
}

fn print_health(overview: &Value) {
    let items = |key: &str| overview[key].as_array().cloned().unwrap_or_default();
    let list = |key: &str| format!("[{}]", join(items(key), " ").replace('"', ""));
    let counted = |label: &str, key: &str| [format!("{label} ({}):", items(key).len()), list(key)];
    print_heading("CLUSTER HEALTH OVERVIEW");
    print_table(&[
        ["Healthy:".to_owned(), overview["is_healthy"].to_string()],
        ["Unhealthy reasons:".to_owned(), list("unhealthy_reasons")],
        ["Controller ID:".to_owned(), overview["controller_id"].to_string()],
        ["All nodes:".to_owned(), list("all_nodes")],
        ["Nodes down:".to_owned(), list("nodes_down")],
        counted("Leaderless partitions", "leaderless_partitions"),
        counted("Under-replicated partitions", "under_replicated_partitions"),
    ]);
}

pub(super) fn info(args: &Args, topics: &[&str]) -> Result<ExitCode> {
    let metadata = Client::new(&properties(args)?)?.metadata(if topics.is_empty() {
        Topics::All
    } else {
        Topics::Named(topics)
    })?;
    print_heading("CLUSTER");
    outln!("{}\n", metadata.cluster_id.as_deref().unwrap_or_default());
    print_heading("BROKERS");
    let brokers = metadata.brokers.iter().map(|(id, broker)| {
        let marker = if *id == metadata.controller_id { "*" } else { "" };
        [format!("{id}{marker}"), broker.address.host.clone(), broker.address.port.to_string()]
    });
    print_table(&Vec::from_iter([["ID", "HOST", "PORT"].map(str::to_owned)].into_iter().chain(brokers)));
    outln!("");
    if !metadata.topics.is_empty() {
        print_heading("TOPICS");
        print_topics(&metadata, args.has("internal"));
        outln!("");
    }
    Ok(ExitCode::SUCCESS)
}

fn print_heading(heading: &str) {
    outln!("{heading}\n{}", "=".repeat(heading.len()));
}

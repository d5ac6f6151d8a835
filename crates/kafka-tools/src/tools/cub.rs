//! `cub`, the readiness checks of Confluent's images.

use std::{
    net::{TcpStream, ToSocketAddrs},
    process::ExitCode,
    str::FromStr,
    thread,
    time::{Duration, Instant},
};

use base64::{Engine, prelude::BASE64_STANDARD};

use super::shared::{CONFIG_HELP, Tool, http_get};
use crate::{
    args::{Args, Flag, Kind},
    client::{Client, Properties, metadata::Topics},
    error::{Error, Result},
};

const SUMMARY: &str = "Wait for a service: cub kafka-ready, sr-ready or zk-ready";
const USAGE: &str = "expected kafka-ready BROKER_COUNT TIMEOUT_SECONDS, sr-ready HOST PORT TIMEOUT_SECONDS or \
                     zk-ready HOST:PORT TIMEOUT_SECONDS";
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

pub(super) const TOOL: Tool = Tool { usage_status: 2, help_status: 0, ..Tool::new("cub", SUMMARY, FLAGS, run) };

const FLAGS: &[Flag] = &[
    Flag("bootstrap_broker_list|b", Kind::Value, "Comma-separated broker addresses. Default: bootstrap.servers in -c."),
    Flag("config|c", Kind::Value, CONFIG_HELP),
    Flag("security_protocol|s", Kind::Value, "No effect: it selects a listener only in a ZooKeeper lookup."),
    Flag("username", Kind::Value, "With sr-ready: the user for HTTP basic authentication."),
    Flag("password", Kind::Value, "With sr-ready: that user's password."),
    Flag("ignore_cert", Kind::Switch, "No effect."),
    Flag("secure", Kind::Unsupported, "use curl to check a schema registry that has TLS"),
    Flag("zookeeper_connect|z", Kind::Unsupported, "use -b with the address of a broker"),
];

fn run(args: &Args) -> Result<ExitCode> {
    match Vec::from_iter(args.positional.iter().map(String::as_str))[..] {
        ["kafka-ready", count, seconds] => kafka_ready(args, operand(count)?, timeout(seconds)?),
        ["sr-ready", host, port, seconds] => registry_ready(args, host, operand(port)?, timeout(seconds)?),
        ["zk-ready", addresses, seconds] => zookeeper_ready(addresses, timeout(seconds)?),
        [command, ..] if !["kafka-ready", "sr-ready", "zk-ready"].contains(&command) => {
            Err(Error::Usage(format!("{command} is not supported: {USAGE}")))
        }
        _ => Err(Error::Usage(USAGE.to_owned())),
    }
    .map(|()| ExitCode::SUCCESS)
}

fn operand<T: FromStr>(word: &str) -> Result<T> {
    word.parse().map_err(|_| Error::Usage(USAGE.to_owned()))
}

fn timeout(seconds: &str) -> Result<Duration> {
    Ok(Duration::from_secs(operand::<u32>(seconds)?.into()))
}

fn kafka_ready(args: &Args, expected: usize, timeout: Duration) -> Result<()> {
    let mut properties = Properties::load(args.value("config"), &[])?;
    if args.has("bootstrap_broker_list") || properties.get("bootstrap.servers").is_none() {
        properties.set("bootstrap.servers", args.required("bootstrap_broker_list")?);
    }
    Client::new(&properties)?.retry_for(timeout, |client| {
        // Authentication errors are retried too, because another container may still be creating the user.
        let found = client.try_metadata(Topics::None).map_err(|e| Error::Unavailable(e.to_string()))?.brokers.len();
        if found < expected {
            return Err(Error::Unavailable(format!("expected {expected} brokers but found only {found}")));
        }
        Ok(())
    })
}

fn registry_ready(args: &Args, host: &str, port: u16, timeout: Duration) -> Result<()> {
    let url = format!("http://{host}:{port}/config");
    let credentials =
        args.value("username").map(|user| format!("{user}:{}", args.value("password").unwrap_or_default()));
    let authorization = credentials.map(|credentials| format!("Basic {}", BASE64_STANDARD.encode(credentials)));
    retry(timeout, |left| match http_get(&url, authorization.as_deref(), left)?.contains("compatibilityLevel") {
        true => Ok(()),
        false => Err(Error::Unavailable(format!("{url} is not a schema registry"))),
    })
}

/// Only checks that one of the servers accepts connections.
fn zookeeper_ready(addresses: &str, timeout: Duration) -> Result<()> {
    let servers = addresses.split('/').next().unwrap_or_default();
    retry(timeout, |left| {
        let mut resolved = servers.split(',').flat_map(|server| server.to_socket_addrs().into_iter().flatten());
        let connected = resolved.find_map(|address| TcpStream::connect_timeout(&address, left).ok());
        connected.map(drop).ok_or_else(|| Error::Unavailable(format!("cannot connect to {servers}")))
    })
}

/// `attempt` gets the remaining time.
fn retry(timeout: Duration, attempt: impl Fn(Duration) -> Result<()>) -> Result<()> {
    let deadline = Instant::now() + timeout;
    while let Err(error) = attempt(deadline.saturating_duration_since(Instant::now()).max(RETRY_INTERVAL)) {
        if Instant::now() >= deadline {
            return Err(Error::Timeout(format!("Timed out: {error}")));
        }
        thread::sleep(RETRY_INTERVAL);
    }
    Ok(())
}

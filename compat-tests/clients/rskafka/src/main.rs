//! rskafka, a client in Rust alone that has no groups, for the verbs of `compat-tests/README.md`.

mod admin;
mod consume;
mod produce;
#[path = "../../rust-rdkafka/src/record.rs"]
mod record;

use std::error::Error;
use std::process::ExitCode;
use std::time::Duration;

use rskafka::BackoffConfig;
use rskafka::client::partition::{PartitionClient, UnknownTopicHandling};
use rskafka::client::{Client, ClientBuilder};

/// In which a broker on this machine must have answered whatever was asked.
const PATIENCE: Duration = Duration::from_secs(60);

/// A record has its headers by name, and a null header value is an error of its decoder: nothing of the answer to that
/// Fetch can be had.
const CAPABILITIES: &str = r#"{"codecs": ["none", "gzip", "snappy", "lz4", "zstd"], "binary": true, "headers": true, "null_header_values": false, "past_null_header_values": false, "duplicate_headers": false, "null_key": true, "empty_key": true, "null_value": true, "empty_value": true, "timestamps": true, "max_value_bytes": 921600, "admin": ["list_offsets", "delete_records"]}"#;

type Outcome = Result<(), Box<dyn Error>>;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match run(&arguments.iter().map(String::as_str).collect::<Vec<_>>()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

fn run(words: &[&str]) -> Outcome {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    match *words {
        ["capabilities"] => {
            println!("{CAPABILITIES}");
            Ok(())
        }
        ["produce", bootstrap, topic, codec, file] => runtime.block_on(produce::run(bootstrap, topic, codec, file)),
        ["consume", bootstrap, topic] => runtime.block_on(consume::run(bootstrap, topic)),
        ["admin", bootstrap] => runtime.block_on(admin::run(bootstrap)),
        _ => Err("usage: capabilities | produce BOOTSTRAP TOPIC CODEC FILE | consume BOOTSTRAP TOPIC \
             | admin BOOTSTRAP"
            .into()),
    }
}

async fn connect(bootstrap: &str) -> rskafka::client::error::Result<Client> {
    let backoff = BackoffConfig { deadline: Some(PATIENCE), ..BackoffConfig::default() };
    ClientBuilder::new(vec![bootstrap.to_owned()]).backoff_config(backoff).build().await
}

async fn partition(client: &Client, topic: &str, number: i32) -> rskafka::client::error::Result<PartitionClient> {
    client.partition_client(topic, number, UnknownTopicHandling::Retry).await
}

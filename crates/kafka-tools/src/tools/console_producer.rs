//! `kafka-console-producer`.

mod config;
mod line_format;
mod partitioner;
mod producer;
mod session;

use std::{
    io::{self, BufRead, IsTerminal},
    process::ExitCode,
    sync::mpsc::{self, Receiver, RecvTimeoutError},
    thread,
};

use self::{
    line_format::{LineFormat, Record},
    producer::Producer,
};
use super::shared::{CONFIG_HELP, SERVER_HELP, Tool, client_properties};
use crate::{
    args::{Args, Flag, Kind},
    client::Properties,
    error::{Error, Result},
    interrupt,
    output::write_flushed,
};

pub(super) const TOOL: Tool =
    Tool::new("kafka-console-producer", "Send each line of standard input as a record", FLAGS, run);

const FLAGS: &[Flag] = &[
    Flag("bootstrap-server|broker-list", Kind::Value, SERVER_HELP),
    Flag("topic", Kind::Value, "The topic to write to. Required."),
    Flag("command-config|producer.config", Kind::Value, CONFIG_HELP),
    Flag("command-property|producer-property", Kind::List, "A client property as key=value."),
    Flag(
        "reader-property|property",
        Kind::List,
        "An input property as key=value: parse.key, key.separator, parse.headers, headers.delimiter,\n      \
         headers.separator, headers.key.separator, null.marker or ignore.error.",
    ),
    Flag("reader-config", Kind::Value, "File with input properties."),
    Flag("sync", Kind::Switch, "Send one record at a time, and exit with code 1 at the first failure."),
    Flag("compression-codec", Kind::OptionalValue, "none, gzip, snappy, lz4 or zstd. Without a value: gzip."),
    Flag("request-required-acks", Kind::Value, "Sets acks: 0, 1, -1 or all."),
    Flag("batch-size|max-partition-memory-bytes", Kind::Value, "Sets batch.size, in bytes."),
    Flag("message-send-max-retries", Kind::Value, "Sets retries. Default: retry until delivery.timeout.ms."),
    Flag("retry-backoff-ms", Kind::Value, "Sets retry.backoff.ms."),
    Flag("request-timeout-ms", Kind::Value, "Sets request.timeout.ms."),
    Flag("metadata-expiry-ms", Kind::Value, "Sets metadata.max.age.ms."),
    Flag("max-block-ms", Kind::Value, "Sets max.block.ms, the time to wait for the broker and the topic."),
    Flag("timeout", Kind::Value, "No effect: records are sent as soon as they are read."),
    Flag("max-memory-bytes", Kind::Value, "No effect."),
    Flag("socket-buffer-size", Kind::Value, "No effect."),
    Flag("line-reader", Kind::Value, "Only Kafka's LineMessageReader is supported."),
];

/// Options that set a client property.
const PROPERTY_FLAGS: &[(&str, &str)] = &[
    ("request-required-acks", "acks"),
    ("batch-size", "batch.size"),
    ("message-send-max-retries", "retries"),
    ("retry-backoff-ms", "retry.backoff.ms"),
    ("request-timeout-ms", "request.timeout.ms"),
    ("metadata-expiry-ms", "metadata.max.age.ms"),
    ("max-block-ms", "max.block.ms"),
];

/// The maximum number of records that are read ahead of the broker, and that are sent in one round.
const QUEUE_LENGTH: usize = 4096;

fn run(args: &Args) -> Result<ExitCode> {
    let topic = args.required("topic")?;
    if let Some(class) = args.value("line-reader").filter(|class| !class.ends_with("LineMessageReader")) {
        return Err(Error::Usage(format!(
            "--line-reader {class} is not supported: this tool cannot load Java classes"
        )));
    }
    let format =
        LineFormat::new(&Properties::load_untrimmed(args.value("reader-config"), &args.values("reader-property"))?)?;
    let mut producer = Producer::new(topic, &producer_properties(args)?)?;
    interrupt::install()?;
    let outcome = send_all(&mut producer, &read_in_background(format), topic, args.has("sync"));
    interrupt::take().map_or(outcome.map(|()| ExitCode::SUCCESS), Ok)
}

fn producer_properties(args: &Args) -> Result<Properties> {
    let mut properties = client_properties(args)?;
    properties.set_default("client.id", "console-producer");
    for (flag, key) in PROPERTY_FLAGS {
        if let Some(value) = args.value(flag) {
            properties.set(key, value);
        }
    }
    if args.has("compression-codec") {
        let codec = args.value("compression-codec").filter(|codec| !codec.is_empty());
        properties.set("compression.type", codec.unwrap_or("gzip"));
    }
    Ok(properties)
}

/// As in Kafka, a record that the broker rejects affects the exit code only with `--sync`.
fn send_all(producer: &mut Producer, input: &Receiver<Result<Record>>, topic: &str, sync: bool) -> Result<()> {
    loop {
        // After a signal, the records that have already been read are still sent.
        let interrupted = interrupt::check();
        let first = match input.recv_timeout(interrupt::CHECK_INTERVAL) {
            Ok(first) => Some(first),
            Err(RecvTimeoutError::Timeout) => None,
            Err(RecvTimeoutError::Disconnected) => return Ok(()),
        };
        let mut records = Vec::new();
        let mut queued = first.into_iter().chain(input.try_iter()).take(if sync { 1 } else { QUEUE_LENGTH + 1 });
        let parsed = queued.try_for_each(|record| record.map(|record| records.push(record)));
        for (count, error) in producer.send(&records) {
            errln!("ERROR Error when sending message to topic {topic} ({count} not sent): {}", error.with_class());
            if sync {
                return Err(Error::Invalid("stopped at the first failed record because of --sync".to_owned()));
            }
        }
        parsed.and(interrupted)?;
    }
}

/// The channel closes at the end of the input, or after an invalid line.
fn read_in_background(format: LineFormat) -> Receiver<Result<Record>> {
    let (sender, receiver) = mpsc::sync_channel(QUEUE_LENGTH);
    thread::spawn(move || {
        for (number, line) in (1..).zip(lines()) {
            let record = line.and_then(|line| format.parse(&line, number));
            let is_invalid = record.is_err();
            if sender.send(record).is_err() || is_invalid {
                break;
            }
        }
    });
    receiver
}

/// Like Java's `BufferedReader`, ends a line at `\n`, `\r` or `\r\n` and replaces invalid UTF-8.
fn lines() -> impl Iterator<Item = Result<String>> {
    let is_interactive = io::stdin().is_terminal() && io::stdout().is_terminal();
    let mut input = io::stdin().lock().split(b'\n');
    let prompted = std::iter::from_fn(move || {
        if is_interactive {
            let _ = write_flushed(b">");
        }
        input.next()
    });
    prompted.flat_map(|line| match line {
        Ok(line) => {
            let line = String::from_utf8_lossy(line.strip_suffix(b"\r").unwrap_or(&line));
            line.split('\r').map(|part| Ok(part.to_owned())).collect()
        }
        Err(error) => vec![Err(Error::Invalid(format!("cannot read standard input: {error}")))],
    })
}

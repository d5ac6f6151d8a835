//! `kafka-console-consumer`.

mod config;
mod consumer;
mod context;
mod formatter;
mod positions;

use std::{
    collections::BTreeSet,
    process::ExitCode,
    time::{Duration, Instant},
};

use rdkafka::{Offset, message::BorrowedMessage};

pub(super) use self::{
    consumer::{Consumer, Subscription},
    formatter::Formatter,
};
use super::shared::{BOOTSTRAP_SERVER, CONFIG_HELP, Tool, ZOOKEEPER, client_properties, whole_match};
use crate::{
    args::{Args, Flag, Kind},
    client::{Properties, metadata::TopicPartition},
    error::{Error, Result},
    interrupt,
    output::{join, write_flushed},
};

pub(super) const TOOL: Tool = Tool::new("kafka-console-consumer", "Print the records of topics", FLAGS, run);

pub(super) const MAX_MESSAGES: Flag =
    Flag("max-messages", Kind::Value, "Exit after this many records. Default: no limit.");
pub(super) const TIMEOUT_MS: Flag =
    Flag("timeout-ms", Kind::Value, "Exit after this many milliseconds without a record. Default: no limit.");
pub(super) const FORMATTER_FLAGS: [Flag; 5] = [
    Flag(
        "formatter-property|property",
        Kind::List,
        "An output property as key=value: print.timestamp, print.partition, print.offset, print.headers,\n      \
         print.key, print.value, key.separator, line.separator, headers.separator,\n      \
         null.literal, key.deserializer, value.deserializer or headers.deserializer.",
    ),
    Flag("formatter-config", Kind::Value, "File with output properties."),
    Flag("formatter", Kind::Value, "Kafka's DefaultMessageFormatter or NoOpMessageFormatter class."),
    Flag("key-deserializer", Kind::Value, "Kafka's deserializer class for strings, UUIDs or a numeric type."),
    Flag("value-deserializer", Kind::Value, "Like --key-deserializer, for values."),
];

const FLAGS: &[Flag] = &[
    BOOTSTRAP_SERVER,
    Flag("topic", Kind::Value, "The topic to read."),
    Flag("include|whitelist", Kind::Value, "A regular expression that selects the topics to read."),
    Flag("group", Kind::Value, "The consumer group. Default: a new group that commits no offsets."),
    Flag("from-beginning", Kind::Switch, "Start at the earliest record if the group has no committed offset."),
    Flag("partition", Kind::Value, "Read only this partition, without a group."),
    Flag("offset", Kind::Value, "With --partition: an offset, earliest or latest. Default: latest."),
    MAX_MESSAGES,
    TIMEOUT_MS,
    Flag("isolation-level", Kind::Value, "read_uncommitted (default) or read_committed."),
    Flag("command-config|consumer.config", Kind::Value, CONFIG_HELP),
    Flag("command-property|consumer-property", Kind::List, "A client property as key=value."),
    FORMATTER_FLAGS[0],
    FORMATTER_FLAGS[1],
    FORMATTER_FLAGS[2],
    FORMATTER_FLAGS[3],
    FORMATTER_FLAGS[4],
    Flag("skip-message-on-error", Kind::Switch, "Continue after a record that cannot be deserialized."),
    Flag("enable-systest-events", Kind::Unsupported, "it serves only Kafka's system tests"),
    ZOOKEEPER,
];

fn run(args: &Args) -> Result<ExitCode> {
    let mut printer = Printer {
        formatter: Formatter::new(args)?,
        skip_errors: args.has("skip-message-on-error"),
        limit: max_messages(args)?,
        timeout: args.number::<i64>("timeout-ms")?.and_then(|ms| u64::try_from(ms).ok()).map(Duration::from_millis),
        count: 0,
    };
    let mut consumer = Consumer::new(subscription(args)?, &consumer_properties(args)?)?;
    interrupt::install()?;
    let outcome = printer.print_all(&mut consumer);
    let signal = interrupt::take();
    consumer.close();
    errln!("Processed a total of {} messages", printer.count);
    signal.map_or(outcome.map(|()| ExitCode::SUCCESS), Ok)
}

pub(super) fn max_messages(args: &Args) -> Result<i64> {
    Ok(args.number::<i32>("max-messages")?.filter(|limit| *limit != -1).map_or(i64::MAX, i64::from))
}

fn subscription(args: &Args) -> Result<Subscription> {
    let source = args.exactly_one(&["topic", "include"])?;
    args.only_with("partition", &["topic"])?;
    args.only_with("offset", &["partition"])?;
    args.at_most_one(&["from-beginning", "offset"])?;
    let name = args.required(source)?;
    if source == "include" {
        return Ok(Subscription::Pattern(whole_match(name)?));
    }
    let Some(partition) = args.number("partition")? else { return Ok(Subscription::Topic(name.to_owned())) };
    let default = if args.has("from-beginning") { "earliest" } else { "latest" };
    let offset = match args.value("offset").unwrap_or(default).to_lowercase().as_str() {
        "earliest" => Offset::Beginning,
        "latest" => Offset::End,
        number => number.parse().ok().filter(|offset| *offset >= 0).map(Offset::Offset).ok_or_else(|| {
            Error::Usage(format!("invalid --offset '{number}': expected earliest, latest or a non-negative number"))
        })?,
    };
    Ok(Subscription::Partitions(vec![(TopicPartition::new(name, partition), offset)]))
}

fn consumer_properties(args: &Args) -> Result<Properties> {
    let mut properties = client_properties(args)?;
    properties.set_default("client.id", "console-consumer");
    if let Some(level) = args.value("isolation-level") {
        properties.set("isolation.level", level);
    }
    if args.has("from-beginning") {
        if let Some(other) = properties.get("auto.offset.reset").filter(|reset| *reset != "earliest") {
            return Err(Error::Usage(format!("--from-beginning cannot be used with auto.offset.reset={other}")));
        }
        properties.set("auto.offset.reset", "earliest");
    }
    let from_file = Properties::load(args.value("command-config"), &[])?;
    let groups = [args.value("group"), from_file.get("group.id"), properties.get("group.id")];
    let mut groups: BTreeSet<String> = groups.into_iter().flatten().map(str::to_owned).collect();
    if groups.len() > 1 {
        return Err(Error::Usage(format!("--group and group.id name different groups: {}", join(groups, ", "))));
    }
    match groups.pop_first() {
        Some(_) if args.has("partition") => return Err(Error::Usage("--partition cannot be used with a group".into())),
        Some(group) => properties.set("group.id", &group),
        None => {
            properties.set("group.id", &format!("console-consumer-{}", rand::random_range(0..100_000)));
            properties.set_default("enable.auto.commit", "false");
        }
    }
    Ok(properties)
}

/// Why a record was not printed.
enum PrintError {
    Format(Error),
    OutputClosed,
}

struct Printer {
    formatter: Formatter,
    skip_errors: bool,
    limit: i64,
    timeout: Option<Duration>,
    count: i64,
}

impl Printer {
    /// As in Kafka, only a record that cannot be formatted is a failure. A timeout or a broker error exits with code 0.
    fn print_all(&mut self, consumer: &mut Consumer) -> Result<()> {
        while self.count < self.limit {
            let deadline = self.timeout.and_then(|timeout| Instant::now().checked_add(timeout));
            match consumer.poll(deadline, |record| self.print(record)) {
                Ok(Ok(())) => continue,
                Ok(Err(PrintError::Format(error))) => return Err(error),
                Ok(Err(PrintError::OutputClosed)) => errln!("Unable to write to standard out, closing consumer."),
                Err(Error::Interrupted) => {}
                Err(error) => {
                    errln!("ERROR Error processing message, terminating consumer process: {}", error.with_class());
                }
            }
            break;
        }
        Ok(())
    }

    fn print(&mut self, record: &BorrowedMessage<'_>) -> std::result::Result<(), PrintError> {
        self.count += 1;
        match self.formatter.format(record, None) {
            Ok(line) => write_flushed(&line).map_err(|_| PrintError::OutputClosed),
            Err(error) if self.skip_errors => {
                errln!("ERROR Skipping a record: {error}");
                Ok(())
            }
            Err(error) => Err(PrintError::Format(error)),
        }
    }
}

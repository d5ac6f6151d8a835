//! `kafka-console-share-consumer` (KIP-932). The rdkafka crate has no share consumer, so this one uses [`Client`].

mod member;
mod records;

use std::{
    process::ExitCode,
    time::{Duration, Instant},
};

use self::member::{AcknowledgeType, Member};
use super::{
    console_consumer::{FORMATTER_FLAGS, Formatter, MAX_MESSAGES, TIMEOUT_MS, max_messages},
    shared::{BOOTSTRAP_SERVER, CONFIG_HELP, Tool, client_properties},
};
use crate::{
    args::{Args, Flag, Kind},
    client::Client,
    error::{Error, Result},
    interrupt,
    output::write_flushed,
};

pub(super) const TOOL: Tool =
    Tool::new("kafka-console-share-consumer", "Print the records of a topic as a member of a share group", FLAGS, run);

const FLAGS: &[Flag] = &[
    BOOTSTRAP_SERVER,
    Flag("topic", Kind::Value, "The topic to read. Required."),
    Flag("group", Kind::Value, "The share group. Default: console-share-consumer."),
    MAX_MESSAGES,
    TIMEOUT_MS,
    Flag("release", Kind::Switch, "Release each record for another delivery instead of accepting it."),
    Flag("reject", Kind::Switch, "Reject each record instead of accepting it."),
    Flag("reject-message-on-error", Kind::Switch, "Reject a record that cannot be deserialized, and continue."),
    Flag("command-config|consumer-config", Kind::Value, CONFIG_HELP),
    Flag("command-property|consumer-property", Kind::List, "A client property as key=value."),
    FORMATTER_FLAGS[0],
    FORMATTER_FLAGS[1],
    FORMATTER_FLAGS[2],
    FORMATTER_FLAGS[3],
    FORMATTER_FLAGS[4],
];

/// Java's default `max.poll.records`.
const MAX_RECORDS: i64 = 500;

fn run(args: &Args) -> Result<ExitCode> {
    let mut properties = client_properties(args)?;
    properties.set_default("client.id", "console-share-consumer");
    if args.value("group").zip(properties.get("group.id")).is_some_and(|(option, property)| option != property) {
        return Err(Error::Usage("--group and group.id name different groups".to_owned()));
    }
    let group = args.value("group").or(properties.get("group.id")).unwrap_or("console-share-consumer");
    let mut printer = Printer {
        formatter: Formatter::new(args)?,
        outcome: match args.at_most_one(&["release", "reject"])? {
            Some("release") => AcknowledgeType::Release,
            Some(_) => AcknowledgeType::Reject,
            None => AcknowledgeType::Accept,
        },
        rejects_errors: args.has("reject-message-on-error"),
        limit: max_messages(args)?,
        timeout: args.number::<i32>("timeout-ms")?.and_then(|ms| u64::try_from(ms).ok()).map(Duration::from_millis),
        count: 0,
    };
    let mut member = Member::new(Client::new(&properties)?, group, args.required("topic")?);
    interrupt::install()?;
    let outcome = printer.print_all(&mut member);
    let signal = interrupt::take();
    member.close();
    errln!("Processed a total of {} messages", printer.count);
    signal.map_or(outcome.map(|()| ExitCode::SUCCESS), Ok)
}

struct Printer {
    formatter: Formatter,
    outcome: AcknowledgeType,
    rejects_errors: bool,
    limit: i64,
    timeout: Option<Duration>,
    count: i64,
}

impl Printer {
    /// As in Kafka, only a record that cannot be formatted is a failure. A timeout or a broker error exits with code 0.
    fn print_all(&mut self, member: &mut Member) -> Result<()> {
        while self.count < self.limit {
            let deadline = self.timeout.map(|timeout| Instant::now() + timeout);
            let deliveries = match member.poll((self.limit - self.count).min(MAX_RECORDS) as i32, deadline) {
                Ok(deliveries) => deliveries,
                Err(Error::Interrupted) => break,
                Err(error) => {
                    errln!("ERROR Error processing message, terminating consumer process: {}", error.with_class());
                    break;
                }
            };
            for delivery in deliveries.iter().take(usize::try_from(self.limit - self.count).unwrap_or(usize::MAX)) {
                self.count += 1;
                match self.formatter.format(&delivery.record, Some(delivery.count)) {
                    Ok(line) if write_flushed(&line).is_err() => {
                        errln!("Unable to write to standard out, closing consumer.");
                        return Ok(());
                    }
                    Ok(_) => member.acknowledge(delivery, self.outcome),
                    Err(error) if self.rejects_errors => {
                        errln!("ERROR Rejecting a record: {error}");
                        member.acknowledge(delivery, AcknowledgeType::Reject);
                    }
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(())
    }
}

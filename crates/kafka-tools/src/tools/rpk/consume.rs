//! `rpk topic consume`.

use std::{
    collections::BTreeMap,
    process::ExitCode,
    time::{Duration, Instant},
};

use rdkafka::{Message, Offset, message::Headers};
use serde_json::Value;

use super::{connection::properties, record_format::RecordFormat};
use crate::{
    args::Args,
    client::{
        Client,
        metadata::{TopicPartition, Topics},
        offsets::{EARLIEST, LATEST, Offsets},
    },
    error::{Error, Result},
    interrupt,
    output::{join, write_flushed},
    tools::{
        console_consumer::{Consumer, Subscription},
        shared::whole_match,
    },
};

/// With an end offset, the wait for a record. The last offsets of a partition may have none.
const END_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) fn run(args: &Args, topics: &[&str]) -> Result<ExitCode> {
    let format = args.value("format").filter(|format| *format != "json");
    let format = format.map(|format| RecordFormat::parse(format, "%k, %v, %t, %p, %o, %d, %i")).transpose()?;
    let limit = args.number("num")?.filter(|limit| *limit > 0).unwrap_or(u64::MAX);
    let is_pretty = args.value("pretty-print") != Some("false");
    let (mut consumer, mut ends) = start(args, topics)?;
    interrupt::install()?;
    let mut count = 0;
    while count < limit && ends.as_ref().is_none_or(|ends| !ends.is_empty()) {
        let printed = consumer.poll(ends.as_ref().map(|_| Instant::now() + END_TIMEOUT), |record| {
            if let Some(ends) = &mut ends {
                let partition = TopicPartition::new(record.topic(), record.partition());
                let end = ends.get(&partition).copied().unwrap_or_default();
                if record.offset() + 1 >= end {
                    ends.remove(&partition);
                }
                if record.offset() >= end {
                    return Ok(());
                }
            }
            count += 1;
            let text = format
                .as_ref()
                .map_or_else(|| json(record, is_pretty).into_bytes(), |format| format.write(record, count));
            write_flushed(&text)
        });
        match printed {
            Ok(Ok(())) => {}
            Ok(Err(_)) | Err(Error::Interrupted | Error::Timeout(_)) => break,
            Err(error) => return Err(error),
        }
    }
    interrupt::take();
    consumer.close();
    Ok(ExitCode::SUCCESS)
}

/// Also returns the offsets at which the partitions end, if `--offset` has an end.
fn start(args: &Args, topics: &[&str]) -> Result<(Consumer, Option<Offsets>)> {
    let mut properties = properties(args)?;
    let mut client = Client::new(&properties)?;
    let metadata = client.metadata(Topics::Named(topics))?;
    let mut partitions = topics.iter().map(|topic| metadata.partitions(topic)).collect::<Result<Vec<_>>>()?.concat();
    let range = args.value("offset").unwrap_or("start");
    let (from, to) =
        range.split_once(':').map_or((range, None), |(from, to)| (from, Some(to).filter(|to| !to.is_empty())));
    properties.set("isolation.level", if args.has("read-committed") { "read_committed" } else { "read_uncommitted" });
    properties.set("auto.offset.reset", if matches!(range, "end" | "newest") { "latest" } else { "earliest" });
    properties.set("group.id", args.value("group").unwrap_or("rpk"));
    if args.has("group") {
        if args.has("partitions") || !matches!(range, "start" | "oldest" | "end" | "newest") {
            return Err(Error::Usage(
                "--group cannot be used with --partitions, or an --offset other than start or end".into(),
            ));
        }
        properties.set("exclude.internal.topics", "false");
        let pattern = whole_match(&join(topics.iter().map(|topic| regex::escape(topic)), "|"))?;
        return Ok((Consumer::new(Subscription::Pattern(pattern), &properties)?, None));
    }
    if let Some(list) = args.value("partitions") {
        partitions.retain(|one| list.split(',').any(|index| index.trim().parse() == Ok(one.partition)));
    }
    if partitions.is_empty() {
        return Err(Error::Usage("--partitions selects no existing partition".to_owned()));
    }
    let (earliest, latest) = (client.list_offsets(&partitions, EARLIEST)?, client.list_offsets(&partitions, LATEST)?);
    let (mut starts, mut ends) = (Vec::new(), to.map(|_| BTreeMap::new()));
    for ((partition, start), end) in earliest.into_iter().zip(latest.into_values()) {
        let first = position(from, start, end)?.clamp(start, end.max(start));
        let until = to.map(|to| position(to, start, end)).transpose()?.filter(|until| *until > first);
        ends.iter_mut().for_each(|ends| ends.extend(until.map(|until| (partition.clone(), until))));
        starts.push((partition, Offset::Offset(first)));
    }
    Ok((Consumer::new(Subscription::Partitions(starts), &properties)?, ends))
}

fn position(text: &str, start: i64, end: i64) -> Result<i64> {
    match (text, text.parse::<i64>()) {
        ("" | "start" | "oldest", _) => Ok(start),
        ("end" | "newest", _) => Ok(end),
        (_, Ok(count)) if text.starts_with('+') => Ok(start.saturating_add(count)),
        (_, Ok(count)) if text.starts_with('-') => Ok(end.saturating_add(count)),
        (_, Ok(offset)) => Ok(offset),
        _ => Err(Error::Usage(format!("the offset '{text}' is not supported: use start, end, N, +N or -N"))),
    }
}

/// The fields have rpk's order. A null value, an empty key and an empty header list are omitted.
fn json(record: &impl Message, is_pretty: bool) -> String {
    let text = |bytes: &[u8]| Value::from(String::from_utf8_lossy(bytes));
    let headers: Vec<Value> = record
        .headers()
        .into_iter()
        .flat_map(Headers::iter)
        .map(|header| serde_json::json!({"key": header.key, "value": text(header.value.unwrap_or_default())}))
        .collect();
    let fields = [
        ("topic", Some(record.topic().into())),
        ("key", record.key().filter(|key| !key.is_empty()).map(text)),
        ("value", record.payload().map(text)),
        ("headers", (!headers.is_empty()).then(|| headers.into())),
        ("timestamp", Some(record.timestamp().to_millis().unwrap_or(-1).into())),
        ("partition", Some(record.partition().into())),
        ("offset", Some(record.offset().into())),
    ];
    let fields = fields.into_iter().filter_map(|(name, value): (_, Option<Value>)| Some((name, value?)));
    if is_pretty {
        let lines = fields.map(|(name, value)| format!("\n\"{name}\": {value:#}").replace('\n', "\n  "));
        format!("{{{}\n}}\n", join(lines, ","))
    } else {
        format!("{{{}}}\n", join(fields.map(|(name, value)| format!("\"{name}\":{value}")), ","))
    }
}

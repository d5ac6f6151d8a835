//! `rpk topic produce`.

use std::{
    io::{self, Write},
    process::ExitCode,
    sync::{
        OnceLock,
        atomic::{AtomicU64, Ordering},
    },
};

use rdkafka::{
    ClientContext, Message, Timestamp,
    message::{DeliveryResult, Header, OwnedHeaders, OwnedMessage},
    producer::{BaseRecord, Producer, ProducerContext, ThreadedProducer},
    util::Timeout,
};

use super::{connection::properties, record_format::RecordFormat};
use crate::{
    args::Args,
    client::{
        Client,
        librdkafka::{Config, convert},
        metadata::Topics,
    },
    error::{Error, Result},
    tools::shared::now_ms,
};

const DEFAULT_OUTPUT: &str = r"Produced to partition %p at offset %o with timestamp %d.\n";
/// The maximum number of records that are read ahead of the broker.
const QUEUE_LENGTH: i32 = 4096;

struct Reports {
    format: RecordFormat,
    count: AtomicU64,
    failure: OnceLock<Error>,
}

impl ClientContext for Reports {}

impl ProducerContext for Reports {
    /// The record's timestamp, which a delivery report lacks.
    type DeliveryOpaque = Box<i64>;

    fn delivery(&self, result: &DeliveryResult<'_>, timestamp: Box<i64>) {
        match result {
            Ok(sent) => {
                let (value, key) = (sent.payload().map(<[u8]>::to_vec), sent.key().map(<[u8]>::to_vec));
                let timestamp = Timestamp::CreateTime(*timestamp);
                let record = OwnedMessage::new(
                    value,
                    key,
                    sent.topic().to_owned(),
                    timestamp,
                    sent.partition(),
                    sent.offset(),
                    None,
                );
                let _ =
                    io::stdout().write_all(&self.format.write(&record, self.count.fetch_add(1, Ordering::Relaxed) + 1));
            }
            Err((error, _)) => drop(self.failure.set(convert(error))),
        }
    }
}

pub(super) fn run(args: &Args, topic: &str) -> Result<ExitCode> {
    let format = RecordFormat::parse(args.value("format").unwrap_or(r"%v\n"), "%k, %v")?;
    let output = RecordFormat::parse(
        args.value("output-format").or(args.value("offset")).unwrap_or(DEFAULT_OUTPUT),
        "%k, %v, %t, %p, %o, %d, %i",
    )?;
    let headers = args.values("header").into_iter().try_fold(OwnedHeaders::new(), |headers, pair| {
        let invalid = || Error::Usage(format!("invalid --header '{pair}': expected key:value"));
        let (key, value) = pair.split_once([':', '=']).ok_or_else(invalid)?;
        Ok::<_, Error>(headers.insert(Header { key, value: Some(value) }))
    })?;
    let partition = args.number::<i32>("partitions")?.filter(|partition| *partition >= 0);
    let producer = start(args, topic, Reports { format: output, count: AtomicU64::new(0), failure: OnceLock::new() })?;
    let mut input = io::stdin().lock();
    let mut send_all = || {
        while let Some(record) = format.read(&mut input)?.filter(|_| producer.context().failure.get().is_none()) {
            let (key, timestamp) = (record.key.as_deref().or(args.value("key").map(str::as_bytes)), now_ms());
            let (payload, headers) = (record.value.as_deref(), Some(headers.clone()));
            let record = BaseRecord {
                topic,
                partition,
                key,
                payload,
                timestamp: Some(timestamp),
                headers,
                delivery_opaque: Box::new(timestamp),
            };
            producer.send(record).map_err(|(error, _)| convert(&error))?;
            if producer.in_flight_count() >= QUEUE_LENGTH {
                producer.flush(Timeout::Never).map_err(|error| convert(&error))?;
            }
        }
        Ok(())
    };
    let sent = send_all();
    producer.flush(Timeout::Never).map_err(|error| convert(&error))?;
    let _ = io::stdout().flush();
    sent.and(producer.context().failure.get().cloned().map_or(Ok(ExitCode::SUCCESS), Err))
}

fn start(args: &Args, topic: &str, reports: Reports) -> Result<ThreadedProducer<Reports>> {
    let properties = properties(args)?;
    let mut client = Client::new(&properties)?;
    if args.has("allow-auto-topic-creation") {
        client.wait_for_topic(topic, true, client.api_timeout)?;
    } else {
        client.metadata(Topics::Named(&[topic]))?.topic(topic)?;
    }
    let mut config = Config::new(&client, &properties)?;
    config.set("enable.idempotence", true);
    config.set("partitioner", "murmur2_random");
    config.set("compression.codec", args.value("compression").unwrap_or("snappy"));
    config.set("message.timeout.ms", 120_000);
    config.create(&client, reports)
}

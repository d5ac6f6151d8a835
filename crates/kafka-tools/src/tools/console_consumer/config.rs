//! Translates the Java consumer's properties and defaults to librdkafka's.

use std::time::Duration;

use rdkafka::Offset;

use crate::{
    client::{Client, Properties, librdkafka::Config, millis},
    error::{Error, Result},
    output::join,
};

/// New topics and partitions are discovered within this time.
const METADATA_MAX_AGE: Duration = Duration::from_secs(5);

const CLASSIC_ONLY: &[&str] = &["partition.assignment.strategy", "heartbeat.interval.ms", "session.timeout.ms"];
const CONSUMER_ONLY: &[&str] = &["group.remote.assignor"];

pub(super) fn translate(client: &Client, properties: &Properties) -> Result<Config> {
    let mut config = Config::new(client, properties)?;
    set_group(&mut config, properties)?;
    config.set("enable.auto.commit", properties.boolean("enable.auto.commit", true)?);
    // An offset is stored for the next commit only after its record has been printed.
    config.set("enable.auto.offset.store", false);
    config.set_within("auto.commit.interval.ms", properties.number("auto.commit.interval.ms", 5000)?, 1..=86_400_000);
    let reset = match reset_offset(properties)? {
        Some(Offset::Beginning) => "earliest",
        Some(_) => "latest",
        None => "error",
    };
    config.set("auto.offset.reset", reset);
    config.set("isolation.level", properties.choice("isolation.level", &["read_uncommitted", "read_committed"])?);
    config.set("allow.auto.create.topics", properties.boolean("allow.auto.create.topics", true)?);
    config.set("check.crcs", properties.boolean("check.crcs", true)?);
    config.set("topic.metadata.refresh.interval.ms", millis(metadata_max_age(properties)?).max(1));
    // In librdkafka, this is the lifetime of cached metadata, which defaults to three refresh intervals.
    config.set("metadata.max.age.ms", 900_000);
    // librdkafka would pause for a second whenever its prefetch queue is full.
    config.set("fetch.queue.backoff.ms", 10);
    for (java, key, default, range) in [
        ("fetch.max.wait.ms", "fetch.wait.max.ms", 500, 0..=300_000),
        ("fetch.min.bytes", "fetch.min.bytes", 1, 1..=100_000_000),
        ("fetch.max.bytes", "fetch.max.bytes", 50 << 20, 1_000_000..=2_000_000_000),
        ("max.partition.fetch.bytes", "max.partition.fetch.bytes", 1 << 20, 1..=1_000_000_000),
    ] {
        config.set_within(key, properties.number(java, default)?, range);
    }
    Ok(config)
}

/// The start of a partition without a valid offset. `None` for `auto.offset.reset=none`.
pub(super) fn reset_offset(properties: &Properties) -> Result<Option<Offset>> {
    Ok(match properties.choice("auto.offset.reset", &["latest", "earliest", "none"])? {
        "latest" => Some(Offset::End),
        "earliest" => Some(Offset::Beginning),
        _ => None,
    })
}

pub(super) fn metadata_max_age(properties: &Properties) -> Result<Duration> {
    Ok(properties.duration("metadata.max.age.ms", 300_000)?.min(METADATA_MAX_AGE))
}

/// Whether the group uses the consumer protocol (KIP-848) instead of the classic protocol.
pub(super) fn uses_consumer_protocol(properties: &Properties) -> Result<bool> {
    Ok(properties.choice("group.protocol", &["classic", "consumer"])? == "consumer")
}

/// As in Kafka's `ConsumerConfig`, the properties of the other protocol are errors.
fn set_group(config: &mut Config, properties: &Properties) -> Result<()> {
    let is_consumer = uses_consumer_protocol(properties)?;
    let (protocol, excluded) = if is_consumer { ("consumer", CLASSIC_ONLY) } else { ("classic", CONSUMER_ONLY) };
    if let Some(key) = excluded.iter().find(|key| properties.get(key).is_some()) {
        return Err(Error::Invalid(format!("{key} cannot be set when group.protocol={protocol}")));
    }
    config.set("group.protocol", protocol);
    for key in ["group.id", "group.instance.id", "group.remote.assignor"] {
        if let Some(value) = properties.get(key) {
            config.set(key, value);
        }
    }
    let poll_interval = properties.number("max.poll.interval.ms", 300_000)?;
    if is_consumer {
        config.set_within("max.poll.interval.ms", poll_interval, 1..=86_400_000);
        return Ok(());
    }
    config.set("partition.assignment.strategy", assignors(properties)?);
    let session_timeout = properties.number("session.timeout.ms", 45_000_u64)?.clamp(1, 3_600_000);
    config.set("session.timeout.ms", session_timeout);
    config.set_within("max.poll.interval.ms", poll_interval, session_timeout..=86_400_000);
    config.set_within("heartbeat.interval.ms", properties.number("heartbeat.interval.ms", 3000)?, 1..=3_600_000);
    Ok(())
}

/// The supported entries of `partition.assignment.strategy`, in order of preference.
fn assignors(properties: &Properties) -> Result<String> {
    const KEY: &str = "partition.assignment.strategy";
    let Some(classes) = properties.get(KEY) else { return Ok("range".to_owned()) };
    let name = |class: &str| match class.trim().strip_prefix("org.apache.kafka.clients.consumer.")? {
        "RangeAssignor" => Some("range"),
        "RoundRobinAssignor" => Some("roundrobin"),
        _ => None,
    };
    let names = join(classes.split(',').filter_map(name), ",");
    if names.is_empty() {
        return Err(properties.unsupported(KEY, "include RangeAssignor or RoundRobinAssignor"));
    }
    Ok(names)
}

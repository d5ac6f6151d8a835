//! Translates the Java producer's properties and defaults to librdkafka's.

use crate::{
    client::{Client, Properties, librdkafka::Config, millis},
    error::{Error, Result},
};

const MAX: u64 = i32::MAX as u64;

/// Omits `batch.size`, which depends on the topic.
pub(super) fn translate(client: &Client, properties: &Properties) -> Result<Config> {
    if properties.get("transactional.id").is_some() {
        return Err(properties.unsupported("transactional.id", "the console producer does not use transactions"));
    }
    let acks = properties.choice("acks", &["all", "-1", "0", "1"])?;
    let retries = properties.number("retries", MAX)?;
    let allows_idempotence = matches!(acks, "all" | "-1") && retries > 0;
    let is_idempotent = properties.boolean("enable.idempotence", allows_idempotence)?;
    if is_idempotent && !allows_idempotence {
        return Err(Error::Invalid("enable.idempotence=true requires acks=all and retries above 0".to_owned()));
    }
    let mut config = Config::new(client, properties)?;
    config.set("acks", acks);
    config.set_within("retries", retries, 0..=MAX);
    config.set("enable.idempotence", is_idempotent);
    // Without idempotence, a retry could overtake a later request.
    config.set("max.in.flight.requests.per.connection", if is_idempotent { 5 } else { 1 });
    config.set("compression.codec", properties.choice("compression.type", &["none", "gzip", "snappy", "lz4", "zstd"])?);
    config.set("partitioner", "murmur2_random");
    config.set("linger.ms", 0);
    // The read-ahead of standard input limits the queue.
    config.set("queue.buffering.max.kbytes", MAX);
    config.set("request.timeout.ms", millis(client.request_timeout).clamp(1, 900_000));
    config.set_within("message.timeout.ms", properties.number("delivery.timeout.ms", 120_000)?, 1..=MAX);
    config.set_within("message.max.bytes", properties.number("max.request.size", 1 << 20)?, 1000..=1_000_000_000);
    Ok(config)
}

//! Replaces the rdkafka crate's `tests/utils/containers.rs`, which starts Apache Kafka with Testcontainers.
//! The tests connect to the server in `KAFKA_HOST` instead.

use std::sync::Arc;

use anyhow::Context;

#[derive(Debug)]
pub struct KafkaContext {
    pub bootstrap_servers: String,
    /// The Kafka version whose behavior the tests expect.
    pub version: String,
}

impl KafkaContext {
    pub async fn shared() -> anyhow::Result<Arc<Self>> {
        let bootstrap_servers = std::env::var("KAFKA_HOST").context("KAFKA_HOST is not set")?;
        Ok(Arc::new(Self { bootstrap_servers, version: "4.0.2".to_owned() }))
    }
}

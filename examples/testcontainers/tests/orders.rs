//! Starts the gateway through the Kafka module of Testcontainers, produces a record and reads it back.

use std::collections::BTreeMap;
use std::error::Error;

use chrono::Utc;
use rskafka::client::ClientBuilder;
use rskafka::client::partition::{Compression, UnknownTopicHandling};
use rskafka::record::Record;
use testcontainers::ImageExt;
use testcontainers::runners::AsyncRunner;
use testcontainers_modules::kafka::apache::{KAFKA_PORT, Kafka};

#[tokio::test]
async fn an_order_is_read_back() -> Result<(), Box<dyn Error>> {
    // Without `with_name` and `with_tag`, the same test runs against Apache Kafka.
    let broker = Kafka::default().with_name("pgqueue-gateway").with_tag("standalone").start().await?;
    let bootstrap_server = format!("127.0.0.1:{}", broker.get_host_port_ipv4(KAFKA_PORT).await?);

    let client = ClientBuilder::new(vec![bootstrap_server]).build().await?;
    client.controller_client()?.create_topic("orders", 1, 1, 5_000).await?;
    let partition = client.partition_client("orders", 0, UnknownTopicHandling::Retry).await?;

    let order = Record {
        key: Some(b"customer-1".to_vec()),
        value: Some(b"order 1".to_vec()),
        headers: BTreeMap::new(),
        timestamp: Utc::now(),
    };
    let offsets = partition.produce(vec![order.clone()], Compression::NoCompression).await?;
    let (records, high_watermark) = partition.fetch_records(0, 1..1_000_000, 5_000).await?;

    assert_eq!((offsets, high_watermark), (vec![0], 1));
    assert_eq!((&records[0].record.key, &records[0].record.value), (&order.key, &order.value));
    Ok(())
}

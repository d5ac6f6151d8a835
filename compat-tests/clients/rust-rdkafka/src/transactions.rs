//! Aborts a transaction, and commits one with an offset of a group.

use rdkafka::TopicPartitionList;
use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::producer::{BaseRecord, DefaultProducerContext, Producer, ThreadedProducer};

use crate::{Outcome, PATIENCE};

pub fn run(bootstrap: &str, topic: &str, group: &str) -> Outcome {
    let config = |name: &str, value: &str| {
        let mut config = ClientConfig::new();
        config.set("bootstrap.servers", bootstrap).set(name, value);
        config
    };
    let producer: ThreadedProducer<DefaultProducerContext> = config("transactional.id", topic).create()?;
    let consumer: BaseConsumer = config("group.id", group).create()?;
    producer.init_transactions(PATIENCE)?;
    for value in ["aborted", "committed"] {
        producer.begin_transaction()?;
        for partition in [0, 1] {
            let record: BaseRecord<'_, str, str> = BaseRecord::to(topic).partition(partition).payload(value);
            producer.send(record).map_err(|(error, _)| error)?;
        }
        producer.flush(PATIENCE)?;
        if value == "aborted" {
            producer.abort_transaction(PATIENCE)?;
        }
    }
    let mut offsets = TopicPartitionList::new();
    offsets.add_partition_offset(topic, 0, rdkafka::Offset::Offset(5))?;
    let metadata = consumer.group_metadata().ok_or("the consumer has no group")?;
    producer.send_offsets_to_transaction(&offsets, &metadata, PATIENCE)?;
    producer.commit_transaction(PATIENCE)?;
    Ok(())
}

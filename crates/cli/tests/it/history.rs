//! What Kafka clients read of transactions while they happen, at both isolation levels.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use rdkafka::{
    ClientConfig, Message, Offset, TopicPartitionList,
    consumer::{BaseConsumer, Consumer},
    error::KafkaError,
    types::RDKafkaErrorCode,
};
use testkit::Wait;

/// Topic and partition.
pub type Place = (&'static str, i32);

/// Offsets and payloads, in the order in which they were read.
pub type Log = Vec<(i64, String)>;

/// The last record of each partition, after which its readers end.
pub const CLOSED: &str = "closed";

/// Reads all of `places` from the beginning until each of them is [`CLOSED`].
pub fn read(bootstrap: &str, isolation_level: &str, places: &[Place]) -> BTreeMap<Place, Log> {
    let consumer = consumer(bootstrap, isolation_level);
    let mut assignment = TopicPartitionList::new();
    for (topic, partition) in places {
        assignment.add_partition_offset(topic, *partition, Offset::Beginning).unwrap();
    }
    consumer.assign(&assignment).unwrap();
    let mut logs: BTreeMap<Place, Log> = places.iter().map(|place| (*place, Log::new())).collect();
    let (mut open, mut wait) = (places.len(), Wait::start());
    while open > 0 {
        let message = match consumer.poll(Duration::from_millis(100)) {
            Some(Ok(message)) => message,
            Some(Err(error)) if !is_outage(&error) => panic!("{isolation_level}: {error}"),
            _ => {
                wait.check(format!("{isolation_level}: {open} of {places:?} have no end"));
                continue;
            }
        };
        wait = Wait::start();
        let place = places.iter().find(|place| **place == (message.topic(), message.partition())).unwrap();
        let log = logs.get_mut(place).unwrap();
        let before = log.last().map_or(-1, |(offset, _)| *offset);
        assert!(message.offset() > before, "{isolation_level}: {place:?} goes from {before} to {}", message.offset());
        match std::str::from_utf8(message.payload().unwrap()).unwrap() {
            CLOSED => open -= 1,
            payload => log.push((message.offset(), payload.to_owned())),
        }
    }
    logs
}

/// Asks again and again where the logs end for readers of an isolation level: it never goes back. Returns how often
/// there was an answer.
pub fn watch_ends(bootstrap: &str, isolation_level: &str, places: &[Place], is_over: &Arc<AtomicBool>) -> usize {
    let consumer = consumer(bootstrap, isolation_level);
    let (mut ends, mut answers) = (BTreeMap::new(), 0);
    while !is_over.load(Ordering::Relaxed) {
        for place in places {
            let Ok((_, end)) = consumer.fetch_watermarks(place.0, place.1, Duration::from_secs(2)) else { continue };
            let before = ends.insert(*place, end).unwrap_or(0);
            assert!(end >= before, "{isolation_level}: the end of {place:?} goes from {before} to {end}");
            answers += 1;
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    answers
}

fn consumer(bootstrap: &str, isolation_level: &str) -> BaseConsumer {
    ClientConfig::new()
        .set("bootstrap.servers", bootstrap)
        .set("group.id", "unused: partitions are assigned by hand")
        .set("enable.auto.commit", "false")
        .set("auto.offset.reset", "error")
        .set("isolation.level", isolation_level)
        .set("reconnect.backoff.max.ms", "500")
        .set("topic.metadata.refresh.interval.ms", "1000")
        .create()
        .unwrap()
}

fn is_outage(error: &KafkaError) -> bool {
    use RDKafkaErrorCode::{AllBrokersDown, BrokerTransportFailure, OperationTimedOut, Resolve};
    let code = error.rdkafka_error_code();
    code.is_some_and(|code| [AllBrokersDown, BrokerTransportFailure, OperationTimedOut, Resolve].contains(&code))
}

//! What Kafka clients read of transactions while they happen, at both isolation levels.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use rdkafka::{
    ClientConfig, ClientContext, Message, Offset, TopicPartitionList,
    consumer::{BaseConsumer, Consumer, ConsumerContext},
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

/// The time of the last statistics event. librdkafka's main thread emits them even if no broker responds.
struct Liveness(Mutex<Instant>);

impl Liveness {
    /// librdkafka can deadlock if Metadata drops a broker that has a pending OffsetForLeaderEpoch request
    /// (confluentinc/librdkafka issue 5476).
    fn is_deadlocked(&self) -> bool {
        self.0.lock().unwrap().elapsed() > Duration::from_secs(30)
    }
}

impl ClientContext for Liveness {
    fn stats_raw(&self, _: &[u8]) {
        *self.0.lock().unwrap() = Instant::now();
    }
}

impl ConsumerContext for Liveness {}

/// Reads all of `places` from the beginning until each of them is [`CLOSED`].
pub fn read(bootstrap: &str, isolation_level: &str, places: &[Place]) -> BTreeMap<Place, Log> {
    let mut logs: BTreeMap<Place, Log> = places.iter().map(|place| (*place, Log::new())).collect();
    let mut open = places.to_vec();
    loop {
        let consumer: BaseConsumer<Liveness> = config(bootstrap, isolation_level)
            .set("statistics.interval.ms", "1000")
            .create_with_context(Liveness(Mutex::new(Instant::now())))
            .unwrap();
        read_with(&consumer, isolation_level, &mut open, &mut logs);
        if open.is_empty() {
            return logs;
        }
        println!("{isolation_level}: replacing a deadlocked librdkafka consumer");
        // Closing it would block forever.
        std::mem::forget(consumer);
    }
}

/// Continues the logs of the `open` partitions until all are closed or the consumer has deadlocked.
fn read_with(
    consumer: &BaseConsumer<Liveness>,
    isolation_level: &str,
    open: &mut Vec<Place>,
    logs: &mut BTreeMap<Place, Log>,
) {
    let mut assignment = TopicPartitionList::new();
    for place in &*open {
        let offset = logs[place].last().map_or(Offset::Beginning, |(last, _)| Offset::Offset(last + 1));
        assignment.add_partition_offset(place.0, place.1, offset).unwrap();
    }
    consumer.assign(&assignment).unwrap();
    let mut wait = Wait::start();
    while !open.is_empty() {
        let message = match consumer.poll(Duration::from_millis(100)) {
            Some(Ok(message)) => message,
            Some(Err(error)) if !is_outage(&error) => panic!("{isolation_level}: {error}"),
            _ if consumer.context().is_deadlocked() => return,
            _ => {
                wait.check(format!("{isolation_level}: {open:?} have no end"));
                continue;
            }
        };
        wait = Wait::start();
        let place = *open.iter().find(|place| **place == (message.topic(), message.partition())).unwrap();
        let log = logs.get_mut(&place).unwrap();
        let before = log.last().map_or(-1, |(offset, _)| *offset);
        assert!(message.offset() > before, "{isolation_level}: {place:?} goes from {before} to {}", message.offset());
        match std::str::from_utf8(message.payload().unwrap()).unwrap() {
            CLOSED => open.retain(|other| *other != place),
            payload => log.push((message.offset(), payload.to_owned())),
        }
    }
}

/// Asks again and again where the logs end for readers of an isolation level: it never goes back. Returns how often
/// there was an answer.
pub fn watch_ends(bootstrap: &str, isolation_level: &str, places: &[Place], is_over: &Arc<AtomicBool>) -> usize {
    let consumer: BaseConsumer = config(bootstrap, isolation_level).create().unwrap();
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

fn config(bootstrap: &str, isolation_level: &str) -> ClientConfig {
    ClientConfig::new()
        .set("bootstrap.servers", bootstrap)
        .set("group.id", "unused: partitions are assigned by hand")
        .set("enable.auto.commit", "false")
        .set("auto.offset.reset", "error")
        .set("isolation.level", isolation_level)
        .set("reconnect.backoff.max.ms", "500")
        .set("topic.metadata.refresh.interval.ms", "1000")
        .clone()
}

fn is_outage(error: &KafkaError) -> bool {
    use RDKafkaErrorCode::{AllBrokersDown, BrokerTransportFailure, OperationTimedOut, Resolve};
    let code = error.rdkafka_error_code();
    code.is_some_and(|code| [AllBrokersDown, BrokerTransportFailure, OperationTimedOut, Resolve].contains(&code))
}

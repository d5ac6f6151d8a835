//! librdkafka while one of two gateways dies, comes back and leaves.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use rdkafka::{
    ClientConfig, ClientContext, Message, Offset, TopicPartitionList,
    config::RDKafkaLogLevel,
    consumer::{Consumer, ConsumerContext, StreamConsumer},
    error::KafkaError,
    producer::{FutureProducer, FutureRecord},
    types::RDKafkaErrorCode,
};
use testkit::{PATIENCE, TestGateway, Wait};

use crate::two_gateways::{Second, create, reserved_address, tells_of};

/// Keeps what librdkafka says of positions.
#[derive(Default)]
struct Log {
    validated: AtomicBool,
    resets: Mutex<Vec<String>>,
}

#[derive(Clone, Default)]
struct Context(Arc<Log>);

impl ClientContext for Context {
    fn log(&self, _: RDKafkaLogLevel, _: &str, message: &str) {
        if message.contains("epoch validation succeeded") {
            self.0.validated.store(true, Ordering::Relaxed);
        }
        let bad = ["offset reset", "out of range", "OFFSET_OUT_OF_RANGE", "runcat"];
        if bad.iter().any(|bad| message.contains(bad)) {
            self.0.resets.lock().unwrap().push(message.to_owned());
        }
    }
}

impl ConsumerContext for Context {}

/// So many that one gateway does not lead all of them by chance.
const PARTITIONS: i32 = 16;

/// Partition to offset and value of its records, in the order of their acknowledgement or reading.
type Logs = Mutex<BTreeMap<i32, Vec<(i64, String)>>>;

fn shortest(logs: &Logs) -> usize {
    let logs = logs.lock().unwrap();
    (0..PARTITIONS).map(|partition| logs.get(&partition).map_or(0, Vec::len)).min().unwrap()
}

async fn write_until(stop: &AtomicBool, producer: &FutureProducer, written: &Logs) {
    for number in 0.. {
        if stop.load(Ordering::Relaxed) {
            return;
        }
        let value = number.to_string();
        let sends = (0..PARTITIONS).map(|partition| {
            let record = FutureRecord::<(), _>::to("t").partition(partition).payload(&value);
            producer.send(record, PATIENCE)
        });
        for sent in futures::future::join_all(sends).await {
            let at = sent.map_err(|(error, _)| error).unwrap();
            written.lock().unwrap().entry(at.partition).or_default().push((at.offset, value.clone()));
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

async fn read(consumer: &StreamConsumer<Context>, seen: &Logs) {
    loop {
        match consumer.recv().await {
            Ok(message) => {
                let value = String::from_utf8(message.payload().unwrap().to_vec()).unwrap();
                let mut seen = seen.lock().unwrap();
                seen.entry(message.partition()).or_default().push((message.offset(), value));
            }
            // A gateway is away, as it should be.
            Err(KafkaError::MessageConsumption(
                RDKafkaErrorCode::BrokerTransportFailure | RDKafkaErrorCode::AllBrokersDown,
            )) => {}
            Err(error) => panic!("{error}"),
        }
    }
}

/// What is written from now on is read, in every partition.
async fn goes_on(what: &str, written: &Logs, seen: &Logs) {
    let (mut wait, mut last) = (Wait::start(), 0);
    let wanted = written.lock().unwrap().values().map(Vec::len).max().unwrap_or(0) + 10;
    while shortest(seen) < wanted {
        // Slow is not stuck.
        if shortest(seen) > last {
            (wait, last) = (Wait::start(), shortest(seen));
        }
        wait.pause(format!("{what}: {} of {wanted} records", shortest(seen))).await;
    }
}

/// An idempotent producer and a consumer without a reset policy, both librdkafka.
fn clients(bootstrap_servers: &str) -> (FutureProducer, StreamConsumer<Context>, Context) {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", bootstrap_servers);
    let producer: FutureProducer =
        config.clone().set("enable.idempotence", "true").set("message.timeout.ms", "120000").create().unwrap();
    let context = Context::default();
    config.set("group.id", "none").set("enable.auto.commit", "false").set("auto.offset.reset", "error");
    config.set("debug", "fetch,topic,consumer").set_log_level(RDKafkaLogLevel::Debug);
    let consumer: StreamConsumer<Context> = config.create_with_context(context.clone()).unwrap();
    let mut assignment = TopicPartitionList::new();
    for partition in 0..PARTITIONS {
        assignment.add_partition_offset("t", partition, Offset::Offset(0)).unwrap();
    }
    consumer.assign(&assignment).unwrap();
    (producer, consumer, context)
}

#[tokio::test(flavor = "multi_thread")]
async fn librdkafka_goes_on_when_a_gateway_dies_comes_back_and_leaves() {
    let first = TestGateway::start().await;
    let mut one = first.client().await;
    create(&mut one, "t", PARTITIONS).await;
    let address = reserved_address();
    let second = Second::start(&first, address, |_| {}).await;
    let both = tells_of(&mut one, "t", &[1, 2]).await;
    assert!(both.leaders.contains(&1) && both.leaders.contains(&2), "{both:?}");

    let (producer, consumer, context) = clients(&format!("{},{address}", first.bootstrap()));
    let (stop, written, seen) = (AtomicBool::new(false), Logs::default(), Logs::default());
    let changes = async {
        goes_on("with both", &written, &seen).await;
        second.kill();
        let alone = tells_of(&mut one, "t", &[1]).await;
        assert!(alone.epoch > both.epoch && alone.leaders.iter().all(|leader| *leader == 1), "{alone:?}");
        goes_on("without the killed one", &written, &seen).await;
        let second = Second::start(&first, address, |_| {}).await;
        let again = tells_of(&mut one, "t", &[1, 2]).await;
        assert!(again.epoch > alone.epoch, "{again:?}");
        assert_eq!(again.leaders, both.leaders);
        goes_on("with both again", &written, &seen).await;
        second.stop().await;
        let alone = tells_of(&mut one, "t", &[1]).await;
        assert!(alone.epoch > again.epoch, "{alone:?}");
        goes_on("without the one that left", &written, &seen).await;
        stop.store(true, Ordering::Relaxed);
    };
    let reading = async {
        let all = async {
            tokio::join!(write_until(&stop, &producer, &written), changes);
            let total: usize = written.lock().unwrap().values().map(Vec::len).sum();
            let wait = Wait::start();
            while seen.lock().unwrap().values().map(Vec::len).sum::<usize>() < total {
                wait.pause(format!("not all of {total} records")).await;
            }
        };
        tokio::select! { () = all => {}, () = read(&consumer, &seen) => {} }
    };
    reading.await;

    let (written, seen) = (written.into_inner().unwrap(), seen.into_inner().unwrap());
    for (partition, read) in &seen {
        assert!(read.iter().map(|(offset, _)| *offset).eq(0..read.len() as i64), "{partition}: {read:?}");
    }
    assert_eq!(seen, written);
    assert!(context.0.validated.load(Ordering::Relaxed), "the consumer never validated a position");
    let resets = context.0.resets.lock().unwrap();
    assert!(resets.is_empty(), "{resets:?}");
}

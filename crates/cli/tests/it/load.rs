//! Idempotent producers that write numbered records, and what SQL shows of them.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU32, Ordering},
    },
    time::Duration,
};

use rdkafka::{
    ClientConfig, ClientContext,
    error::KafkaError,
    producer::{FutureProducer, FutureRecord, Producer},
    types::RDKafkaErrorCode,
};
use sqlx::{Connection, PgConnection, Row};
use testkit::PATIENCE;
use tokio::task::JoinHandle;

/// How often something is killed: `CHAOS_ROUNDS`, or a number that fits into every test run.
pub fn rounds(usual: u32) -> u32 {
    std::env::var("CHAOS_ROUNDS").map_or(usual, |text| text.parse().expect("CHAOS_ROUNDS is a number"))
}

/// A record that was acknowledged, read or stored.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Record {
    pub partition: i32,
    /// Negative: acknowledged without an offset. librdkafka does that when a batch failed, later ones
    /// were acknowledged meanwhile, and its repeat is refused as older than the last five: it must be
    /// stored then.
    pub offset: i64,
    pub value: String,
}

/// What librdkafka tells the application of, beside what it asked for: how often all brokers were down that the client
/// knew of. Of a single one librdkafka takes care by itself.
#[derive(Debug, Clone, Default)]
pub struct Outages(Arc<AtomicU32>);

impl Outages {
    pub fn count(&self) -> u32 {
        self.0.load(Ordering::Relaxed)
    }

    pub fn hear(&self, error: &KafkaError) {
        if error.rdkafka_error_code() == Some(RDKafkaErrorCode::AllBrokersDown) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }
}

impl ClientContext for Outages {
    fn error(&self, error: KafkaError, _reason: &str) {
        self.hear(&error);
    }
}

/// Producers that write until [`Load::finish`].
pub struct Load {
    pub outages: Outages,
    running: Arc<AtomicBool>,
    producers: Vec<JoinHandle<Vec<Record>>>,
}

impl Load {
    /// Each of `producers` writes to one partition, a record after every `pause`.
    pub fn start(bootstrap: &str, topic: &'static str, partitions: i32, producers: usize, pause: Duration) -> Self {
        let running = Arc::new(AtomicBool::new(true));
        let outages = Outages::default();
        let producer = |id: usize| {
            let partition = id as i32 % partitions;
            let client = client(bootstrap, outages.clone());
            tokio::spawn(produce(id, client, topic, partition, pause, running.clone()))
        };
        let producers = (0..producers).map(producer).collect();
        Self { outages, running, producers }
    }

    /// What was acknowledged: everything that was sent.
    pub async fn finish(&mut self) -> Vec<Record> {
        self.running.store(false, Ordering::Relaxed);
        let mut acked = Vec::new();
        for producer in self.producers.drain(..) {
            acked.extend(producer.await.unwrap());
        }
        acked
    }
}

fn client(bootstrap: &str, outages: Outages) -> FutureProducer<Outages> {
    ClientConfig::new()
        .set("bootstrap.servers", bootstrap)
        .set("enable.idempotence", "true")
        .set("message.timeout.ms", "300000")
        .set("linger.ms", "2")
        .set("reconnect.backoff.max.ms", "500")
        // So long a gateway that is cut off from Postgres holds a request up.
        .set("socket.timeout.ms", "10000")
        .create_with_context(outages)
        .unwrap()
}

/// Sends numbered records until told to stop; every one of them must be acknowledged in the end.
async fn produce(
    id: usize,
    producer: FutureProducer<Outages>,
    topic: &str,
    partition: i32,
    pause: Duration,
    running: Arc<AtomicBool>,
) -> Vec<Record> {
    let mut deliveries = Vec::new();
    for number in 0.. {
        if !running.load(Ordering::Relaxed) {
            break;
        }
        let value = format!("{id}:{number}");
        let record = FutureRecord::<str, str>::to(topic).partition(partition).payload(&value);
        match producer.send_result(record) {
            Ok(delivery) => deliveries.push((value.clone(), delivery)),
            Err((error, _)) => panic!("record {value} could not be queued: {error}"),
        }
        tokio::time::sleep(pause).await;
    }
    let flushing = tokio::task::spawn_blocking(move || producer.flush(PATIENCE));
    let mut acked = Vec::new();
    for (value, delivery) in deliveries {
        let delivered = delivery.await.unwrap().unwrap_or_else(|(error, _)| panic!("record {value}: {error}"));
        acked.push(Record { partition: delivered.partition, offset: delivered.offset, value });
    }
    flushing.await.unwrap().unwrap();
    acked
}

/// All records of a topic, by partition and offset.
pub async fn stored(url: &str, topic: &str) -> Vec<Record> {
    let mut connection = PgConnection::connect(url).await.unwrap();
    sqlx::query(
        "SELECT p.id, r.\"offset\", convert_from(r.value, 'UTF8') \
         FROM queue.metadata_queue_topic t CROSS JOIN generate_series(0, t.partition_count - 1) AS p(id) \
         CROSS JOIN LATERAL queue.metadata_queue_records(t.topic_name, p.id, 0, 2147483647) r \
         WHERE t.topic_name = $1 ORDER BY 1, 2",
    )
    .bind(topic)
    .fetch_all(&mut connection)
    .await
    .unwrap()
    .into_iter()
    .map(|row| Record { partition: row.get(0), offset: row.get(1), value: row.get(2) })
    .collect()
}

/// Nothing acknowledged is lost, nothing stands twice, order and offsets are whole.
pub fn check_stored(rows: &[Record], acked: &[Record]) {
    let stored: HashSet<&Record> = HashSet::from_iter(rows);
    let values: HashSet<(i32, &str)> = rows.iter().map(|row| (row.partition, row.value.as_str())).collect();
    for record in acked {
        let is_there = match record.offset {
            0.. => stored.contains(record),
            _ => values.contains(&(record.partition, record.value.as_str())),
        };
        assert!(is_there, "{record:?} was acknowledged and is not there");
    }
    let without_offset = acked.iter().filter(|record| record.offset < 0).count();
    assert!(without_offset * 10 < acked.len(), "{without_offset} records were acknowledged without an offset");
    let mut places: HashMap<&str, Vec<&Record>> = HashMap::new();
    rows.iter().for_each(|row| places.entry(&row.value).or_default().push(row));
    let twice: Vec<_> = places.values().filter(|places| places.len() > 1).collect();
    assert!(twice.is_empty(), "{} records stand twice: {:?}", twice.len(), &twice[..twice.len().min(20)]);

    let mut next_offset: BTreeMap<i32, i64> = BTreeMap::new();
    let mut next_number: BTreeMap<String, u64> = BTreeMap::new();
    for row in rows {
        let expected = next_offset.entry(row.partition).or_insert(0);
        assert_eq!(row.offset, *expected, "a hole in partition {}", row.partition);
        *expected += 1;
        let (producer, number) = row.value.split_once(':').unwrap();
        let expected = next_number.entry(producer.to_owned()).or_insert(0);
        assert_eq!(number.parse::<u64>().unwrap(), *expected, "producer {producer} is out of order");
        *expected += 1;
    }
}

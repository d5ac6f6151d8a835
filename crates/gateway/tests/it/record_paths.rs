//! The same records through every writer and every reader, under each topic setting that affects stored records.

mod readers;
mod writers;

use kafka_protocol::messages::{CreateTopicsRequest, create_topics_request::CreatableTopicConfig};
use sqlx::PgConnection;
use store::PayloadCompression;
use testkit::TestGateway;
use uuid::Uuid;
use wire::batch::{Compression, TimestampType};

use self::writers::{CREATE_TIME, Writer};
use crate::{alter_configs, console, group_requests::text, roles::run, samples::creatable, share_consumer::Fixture};

type Setting = (&'static str, &'static str);

const BATCHES: Setting = ("pgqueue.storage.format", "batches");
const APPEND_TIME: Setting = ("message.timestamp.type", "LogAppendTime");
const COMPACT: Setting = ("cleanup.policy", "compact");
const SCHEDULING: Setting = ("pgqueue.scheduling.headers", "true");
const GZIP: Setting = ("compression.type", "gzip");
const UNCOMPRESSED: Setting = ("compression.type", "uncompressed");

type Header = (Vec<u8>, Option<Vec<u8>>);

#[derive(Debug, Clone, PartialEq)]
struct Record {
    key: Option<Vec<u8>>,
    value: Option<Vec<u8>>,
    headers: Vec<Header>,
}

fn record(key: Option<&[u8]>, value: Option<&[u8]>, headers: &[(&[u8], Option<&[u8]>)]) -> Record {
    let headers = headers.iter().map(|(key, value)| (key.to_vec(), value.map(Vec::from))).collect();
    Record { key: key.map(Vec::from), value: value.map(Vec::from), headers }
}

fn samples() -> Vec<Record> {
    let urgent = (&b"pgqueue.priority"[..], Some(&b"2"[..]));
    vec![
        record(Some("clé".as_bytes()), Some(b"text"), &[(b"z", Some(b"1")), (b"z", Some(&[0xff; 90])), urgent]),
        record(
            Some(b"long"),
            Some(&b"\0\xff repeated".repeat(60)),
            &[(b"a", Some(b"")), (b"b", Some(b"x")), (b"c", None)],
        ),
        record(None, Some(b"no key"), &[]),
        record(Some(b""), Some(b""), &[]),
        record(Some(b"tombstone"), None, &[]),
        record(Some(b"\0\xff"), Some(b"binary key"), &[]),
        record(Some(b"k"), Some(b"binary header key"), &[(b"\xff", Some(b"v"))]),
    ]
}

struct Paths {
    fixture: Fixture,
    sql: PgConnection,
    topics: usize,
}

struct Topic {
    name: String,
    id: Uuid,
    /// In offset order.
    written: Vec<(Writer, Record)>,
}

impl Paths {
    async fn start(compression: PayloadCompression) -> Paths {
        let gateway = TestGateway::start_with(|config| {
            console::enable(config);
            config.store.append.payload_compression = compression;
        })
        .await;
        let sql = gateway.database().connection().await;
        Paths { fixture: Fixture::on(gateway, "rows").await, sql, topics: 0 }
    }

    async fn create(&mut self, prefix: &str, settings: &[Setting]) -> Topic {
        self.topics += 1;
        let name = format!("{prefix}{}", self.topics);
        let config = |&(name, value): &Setting| {
            CreatableTopicConfig::default().with_name(text(name)).with_value(Some(text(value)))
        };
        let topic = creatable(&name, 1).with_configs(settings.iter().map(config).collect());
        let created = self.fixture.admin.call(7, CreateTopicsRequest::default().with_topics(vec![topic])).await;
        assert_eq!(created.topics[0].error_code, 0, "{created:?}");
        Topic { name, id: created.topics[0].topic_id, written: Vec::new() }
    }

    /// SQL cannot decompress a batch, so the writers that store one get a topic of their own.
    async fn compare(&mut self, settings: &[Setting]) {
        for is_compressed in [false, true] {
            let writers = Writer::all().filter(|writer| stores_compressed_batch(*writer, settings) == is_compressed);
            let writers = Vec::from_iter(writers);
            if writers.is_empty() {
                continue;
            }
            let mut topic = self.create("t", settings).await;
            for writer in writers {
                let mut records = samples();
                records
                    .retain(|record| writer.supports(record) && (record.key.is_some() || !settings.contains(&COMPACT)));
                self.write(writer, &mut topic, &records).await.unwrap();
            }
            let timestamps = self.compare_kafka_readers(&topic, settings).await;
            if is_compressed {
                self.assert_sql_reports_compression(&topic).await;
            } else {
                self.compare_sql_readers(&topic, settings, &timestamps).await;
            }
        }
    }

    /// Returns the timestamps, on which all readers must agree.
    async fn compare_kafka_readers(&mut self, topic: &Topic, settings: &[Setting]) -> Vec<i64> {
        let (fetched, shared) = (self.fetch(topic).await, self.share_fetch(topic).await);
        let browsed = self.browse(topic);
        assert_eq!([fetched.len(), shared.len(), browsed.len()], [topic.written.len(); 3], "{settings:?}");
        for (offset, (writer, sent)) in topic.written.iter().enumerate() {
            let (read, context) = (&fetched[offset], format!("{settings:?}, {writer:?}, offset {offset}"));
            assert_eq!((read.offset, &read.record), (offset as i64, sent), "Fetch: {context}");
            assert_eq!(&shared[offset], read, "ShareFetch: {context}");
            // A direct insert passes no code that could mark its row.
            let is_append_time = settings.contains(&APPEND_TIME) && !writer.is_insert();
            assert_eq!(read.timestamp_type == TimestampType::LogAppendTime, is_append_time, "{context}");
            let keeps_create_time = writer.codec().is_some() && !is_append_time;
            assert!(read.timestamp >= CREATE_TIME && (read.timestamp == CREATE_TIME) == keeps_create_time, "{context}");
            assert!(!settings.contains(&GZIP) || read.codec == Compression::Gzip, "{context}");
            // The console shows header keys as text.
            let mut shown = sent.clone();
            shown.headers.iter_mut().for_each(|(key, _)| *key = String::from_utf8_lossy(key).into_owned().into_bytes());
            assert_eq!(browsed[offset], (read.offset, read.timestamp, shown), "console: {context}");
        }
        fetched.iter().map(|read| read.timestamp).collect()
    }

    async fn compare_sql_readers(&mut self, topic: &Topic, settings: &[Setting], timestamps: &[i64]) {
        for reader in readers::SQL {
            let rows = self.select(reader, topic).await.unwrap();
            assert_eq!(rows.len(), topic.written.len(), "{reader}: {settings:?}");
            for (offset, (row, (writer, sent))) in rows.iter().zip(&topic.written).enumerate() {
                let context = format!("{reader}: {settings:?}, {writer:?}");
                assert_eq!((row.offset, &row.record, &row.codec), (offset as i64, sent, &None), "{context}");
                assert!(row.timestamp.is_none_or(|timestamp| timestamp == timestamps[offset]), "{context}");
                // SQL writers set a priority with an argument or a column instead.
                let is_urgent = settings.contains(&SCHEDULING) && writer.is_gateway() && *sent == samples()[0];
                assert!(row.priority.is_none_or(|priority| priority == if is_urgent { 2 } else { 5 }), "{context}");
            }
        }
    }

    async fn assert_sql_reports_compression(&mut self, topic: &Topic) {
        let [records, consumers @ ..] = readers::SQL;
        let rows = self.select(records, topic).await.unwrap();
        assert!(!rows.is_empty() && rows.iter().all(|row| row.codec.is_some() && row.record.value.is_none()));
        for reader in consumers {
            let error = self.select(reader, topic).await.unwrap_err().to_string();
            assert!(error.contains("in a batch compressed with"), "{reader}: {error}");
        }
    }
}

fn stores_compressed_batch(writer: Writer, settings: &[Setting]) -> bool {
    // A batch with a scheduling header becomes rows.
    let is_batch = writer.is_gateway() && settings.contains(&BATCHES) && !settings.contains(&SCHEDULING);
    let keeps_codec =
        writer.codec().is_some_and(|codec| codec != Compression::None) && !settings.contains(&UNCOMPRESSED);
    is_batch && (keeps_codec || settings.contains(&GZIP))
}

#[tokio::test(flavor = "multi_thread")]
async fn readers_agree_on_rows() {
    let mut paths = Paths::start(PayloadCompression::None).await;
    for settings in [&[][..], &[APPEND_TIME], &[COMPACT], &[GZIP], &[SCHEDULING]] {
        paths.compare(settings).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn readers_agree_on_batches() {
    let mut paths = Paths::start(PayloadCompression::None).await;
    paths.compare(&[BATCHES]).await;
    for setting in [APPEND_TIME, GZIP, UNCOMPRESSED, SCHEDULING] {
        paths.compare(&[BATCHES, setting]).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn readers_agree_on_snappy_rows_and_under_broker_defaults() {
    let mut paths = Paths::start(PayloadCompression::Snappy).await;
    paths.compare(&[]).await;

    alter_configs::set(&mut paths.fixture.admin, 4, "", "log.message.timestamp.type", "LogAppendTime").await;
    let mut topic = paths.create("t", &[]).await;
    for writer in [Writer::Produce(Compression::None), Writer::Send] {
        paths.write(writer, &mut topic, &samples()[..1]).await.unwrap();
    }
    paths.compare_kafka_readers(&topic, &[APPEND_TIME]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn writers_that_validate_reject_the_same_records() {
    let mut paths = Paths::start(PayloadCompression::None).await;
    // Random bytes, so that no codec brings them below the limit.
    let large = Vec::from_iter((0..100).flat_map(|_| Uuid::new_v4().into_bytes()));
    let cases = [
        (COMPACT, record(None, Some(b"v"), &[])),
        (("max.message.bytes", "1000"), record(Some(b"k"), Some(&large), &[])),
    ];
    for (setting, invalid) in cases {
        let mut topic = paths.create("t", &[setting]).await;
        for writer in Writer::all().filter(|writer| !writer.is_insert()) {
            let result = paths.write(writer, &mut topic, std::slice::from_ref(&invalid)).await;
            assert!(result.is_err(), "{setting:?}, {writer:?}");
            paths.write(writer, &mut topic, &[record(Some(b"k"), Some(b"v"), &[])]).await.unwrap();
        }
        paths.compare_kafka_readers(&topic, &[setting]).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dead_letter_has_the_headers_that_a_consumer_sees() {
    let mut paths = Paths::start(PayloadCompression::None).await;
    let mut topic = paths.create("t", &[]).await;
    let mut letters = paths.create("dlq.", &[("errors.deadletterqueue.group.enable", "true")]).await;
    for (name, value) in [("topic.name", letters.name.as_str()), ("copy.record.enable", "true")] {
        alter_configs::set(&mut paths.fixture.admin, 32, "g", &format!("errors.deadletterqueue.{name}"), value).await;
    }
    let forms = r#"[{"key": "a", "v": "eA=="}]|{"long": "x", "n": 2}|{}|null|"text"|[1]|[{"key": "a", "v": "x-y"}]|[{"key": 1}]"#;
    for (seq, form) in (1..).zip(forms.split('|')) {
        paths.write(Writer::Insert, &mut topic, &[record(Some(b"k"), Some(b"v"), &[])]).await.unwrap();
        run(
            &mut paths.sql,
            &format!("UPDATE queue.metadata_queue_message SET headers = '{form}' WHERE enqueue_seq = {seq}"),
        )
        .await;
    }
    let reject =
        "SELECT queue.metadata_queue_reject(array_agg(receipt)) FROM queue.metadata_queue_receive('g', 't1', 99)";
    run(&mut paths.sql, reject).await;
    paths.empty_outbox().await;
    letters.written = topic.written.clone();

    let (originals, copies) = (paths.fetch(&topic).await, paths.fetch(&letters).await);
    assert_eq!(copies.len(), originals.len());
    for (original, mut copy) in originals.into_iter().zip(copies) {
        let added = copy.record.headers.extract_if(.., |(key, _)| key.starts_with(b"__dlq.errors.")).count();
        assert_eq!((copy.record, added), (original.record, 6));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn records_names_the_codec_of_a_value_that_it_cannot_decode() {
    let mut paths = Paths::start(PayloadCompression::None).await;
    let mut topic = paths.create("t", &[]).await;
    paths.write(Writer::Insert, &mut topic, &vec![record(Some(b"k"), Some(b"damaged"), &[]); 2]).await.unwrap();
    run(&mut paths.sql, "UPDATE queue.metadata_queue_message SET payload_compression = enqueue_seq").await;
    let rows = paths.select(readers::SQL[0], &topic).await.unwrap();
    let found = Vec::from_iter(rows.iter().map(|row| (row.record.value.as_deref(), row.codec.as_deref())));
    assert_eq!(found, [(None, Some("snappy")), (None, Some("unknown"))]);
}

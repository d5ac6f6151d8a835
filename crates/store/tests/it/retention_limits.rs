//! Size and count limits against an exact model, and the cost of enforcing them (storage.md D17).

use std::collections::VecDeque;

use proptest::{
    collection::vec,
    option,
    prelude::*,
    test_runner::{Config, TestRunner},
};
use sqlx::PgConnection;
use store::StorageFormat;
use testkit::TestDatabase;
use wire::batch::{ProducedBatch, ProducerFields};

use crate::{
    number,
    records::{Batch, Log},
    retention::{clock, moved, told, topic, write, yesterday},
    run,
};

const BATCH_HEADER_BYTES: usize = 61;
const PARTITIONS: usize = 3;

/// The lengths of a record's parts; `None` is null.
#[derive(Debug, Clone)]
struct Record {
    key: Option<usize>,
    value: Option<usize>,
    headers: Vec<(usize, Option<usize>)>,
    /// 0xff makes the keys invalid UTF-8, which is stored differently.
    fill: u8,
}

#[derive(Debug, Clone)]
enum Action {
    Append(usize, Vec<Record>),
    SwitchFormat,
    DeleteBySql(usize, prop::sample::Index),
    SetLimits(Limits),
    Retain,
}

#[derive(Debug, Clone, Copy, Default)]
struct Limits {
    partition_bytes: Option<usize>,
    topic_payload: Option<usize>,
    topic_records: Option<usize>,
}

fn limits() -> impl Strategy<Value = Limits> {
    let bytes = || prop_oneof![1..600_usize, 1..60_000_usize];
    (option::of(bytes()), option::of(bytes()), option::of(1..150_usize)).prop_map(
        |(partition_bytes, topic_payload, topic_records)| Limits { partition_bytes, topic_payload, topic_records },
    )
}

fn record() -> impl Strategy<Value = Record> {
    let length = || option::of(prop_oneof![40 => 0..70_usize, 1 => 8_100..8_300_usize, 1 => 0..30_000_usize]);
    (length(), length(), vec((0..70_usize, length()), 0..3), prop_oneof![Just(b'x'), Just(0xff)])
        .prop_map(|(key, value, headers, fill)| Record { key, value, headers, fill })
}

fn action() -> impl Strategy<Value = Action> {
    prop_oneof![
        10 => (0..PARTITIONS, vec(record(), 1..20)).prop_map(|(partition, records)| Action::Append(partition, records)),
        1 => Just(Action::SwitchFormat),
        2 => (0..PARTITIONS, any::<prop::sample::Index>()).prop_map(|(partition, row)| Action::DeleteBySql(partition, row)),
        1 => limits().prop_map(Action::SetLimits),
        3 => Just(Action::Retain),
    ]
}

fn encode(records: &[Record]) -> ProducedBatch {
    let mut batch = Batch::new(ProducerFields::default());
    for record in records {
        let filled = vec![record.fill; 30_000];
        let bytes = |length: usize| &filled[..length];
        let headers: Vec<_> = record.headers.iter().map(|(key, value)| (bytes(*key), value.map(bytes))).collect();
        batch.push(1_000, record.key.map(bytes), record.value.map(bytes), &headers);
    }
    batch.produced()
}

struct Row {
    seq: i64,
    appended: usize,
    bytes: usize,
    payload: usize,
    records: usize,
}

/// Takes its sizes from the wire encoder and deletes one row at a time.
#[derive(Default)]
struct Model {
    logs: [VecDeque<Row>; PARTITIONS],
    limits: Limits,
}

impl Model {
    fn append(&mut self, partition: usize, offset: i64, appended: usize, format: StorageFormat, records: &[Record]) {
        let log = &mut self.logs[partition];
        if format == StorageFormat::Batches {
            let (bytes, records) = (encode(records).bytes.len(), records.len());
            return log.push_back(Row { seq: offset + records as i64, appended, bytes, payload: bytes, records });
        }
        for (seq, record) in (offset + 1..).zip(records) {
            let bytes = encode(std::slice::from_ref(record)).bytes.len() - BATCH_HEADER_BYTES;
            log.push_back(Row { seq, appended, bytes, payload: record.value.unwrap_or(0), records: 1 });
        }
    }

    fn retain(&mut self) {
        let Limits { partition_bytes, topic_payload, topic_records } = self.limits;
        for log in &mut self.logs {
            while partition_bytes.is_some_and(|limit| log.iter().skip(1).map(|row| row.bytes).sum::<usize>() >= limit) {
                log.pop_front();
            }
        }
        loop {
            let heads = self.logs.iter().enumerate().filter_map(|(partition, log)| Some((partition, log.front()?)));
            let Some((partition, oldest)) = heads.min_by_key(|(_, row)| row.appended) else { return };
            let exceeds = |limit: Option<usize>, size: fn(&Row) -> usize| {
                let total: usize = self.logs.iter().flatten().map(size).sum();
                limit
                    .is_some_and(|limit| if oldest.records > 1 { total - size(oldest) >= limit } else { total > limit })
            };
            if !exceeds(topic_payload, |row| row.payload) && !exceeds(topic_records, |row| row.records) {
                return;
            }
            self.logs[partition].pop_front();
        }
    }
}

async fn set_limits(sql: &mut PgConnection, limits: Limits) {
    let update = format!(
        "UPDATE queue.metadata_queue_topic SET kafka_config = jsonb_build_object('retention.bytes', '{}'), \
         max_total_payload_bytes = {}, max_rows_per_topic = {}",
        limits.partition_bytes.map_or(-1, |bytes| bytes as i64),
        limits.topic_payload.unwrap_or(0),
        limits.topic_records.unwrap_or(0)
    );
    run(sql, &update).await;
}

async fn compare_with_model(log: &mut Log, sql: &mut PgConnection, actions: impl Iterator<Item = Action>) {
    let mut model = Model::default();
    for (step, action) in actions.enumerate() {
        match action {
            Action::Append(partition, records) => {
                let appended = log.append(partition as i32, encode(&records)).await.unwrap();
                model.append(partition, appended.base_offset.get(), step, log.format, &records);
            }
            Action::SwitchFormat if log.format == StorageFormat::Rows => log.format = StorageFormat::Batches,
            Action::SwitchFormat => log.format = StorageFormat::Rows,
            Action::DeleteBySql(partition, index) => {
                let rows = &mut model.logs[partition];
                let Some(Row { seq, .. }) = rows.remove(index.index(rows.len().max(1))) else { continue };
                let row = format!("partition_id = {partition} AND enqueue_seq = {seq}");
                run(sql, &format!("DELETE FROM queue.metadata_queue_message WHERE {row}")).await;
            }
            Action::SetLimits(limits) => {
                model.limits = limits;
                set_limits(sql, limits).await;
            }
            Action::Retain => {
                moved(&log.store).await;
                log.store.retention.delete_rows(1_000).await.unwrap();
                model.retain();
                for (partition, expected) in (0..).zip(&model.logs) {
                    let start = log.end(partition).await.start.get();
                    let readable: Vec<_> = log.seqs(partition).await.into_iter().filter(|seq| *seq > start).collect();
                    let expected: Vec<_> = expected.iter().map(|row| row.seq).collect();
                    assert_eq!(readable, expected, "step {step}, partition {partition}, {:?}", model.limits);
                }
            }
        }
    }
}

/// Runs an eighth of `PROPTEST_CASES` histories.
#[test]
fn size_and_count_limits_match_an_exact_model() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let database = runtime.block_on(TestDatabase::new());
    let shared = runtime.block_on(Log::create(&database, 1));
    let defaults = Config::default();
    let config = Config { cases: defaults.cases / 8, max_shrink_iters: 20, failure_persistence: None, ..defaults };
    let histories =
        (prop_oneof![Just(StorageFormat::Rows), Just(StorageFormat::Batches)], limits(), vec(action(), 1..40));
    let outcome = TestRunner::new(config).run(&histories, |(format, limits, actions)| {
        runtime.block_on(async {
            shared.store.delete_topic("log").await.unwrap();
            let mut log = Log { format, ..Log::without_writers(&database, PARTITIONS as i32).await };
            let actions = [Action::SetLimits(limits)].into_iter().chain(actions).chain([Action::Retain]);
            compare_with_model(&mut log, &mut database.connection().await, actions).await;
        });
        Ok(())
    });
    runtime.block_on(async { drop((shared, database)) });
    outcome.unwrap();
}

#[tokio::test]
async fn a_few_large_records_do_not_make_a_log_exceed_its_limit() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let topic = topic(&database, "t", 1, &[("retention.bytes", "10700000")], "max_rows_per_topic = 0").await;
    let insert = format!(
        "INSERT INTO queue.metadata_queue_message (topic_id, partition_id, routing_key, enqueue_seq, payload) \
         SELECT {}, 0, '', seq, repeat('x', CASE WHEN seq % 5040 = 7 THEN 500000 ELSE 50 END)::bytea \
         FROM generate_series(1, 60000) seq",
        topic.id
    );
    run(&mut sql, &insert).await;
    assert_eq!(moved(database.store()).await, []);
    // Without its first record the log has exactly this size.
    let rest = 59_987 * 57 + 12 * 500_011;
    for (limit, expected) in [(rest + 1, vec![]), (rest, vec![told("t", 0, 0, 1, "size")])] {
        set_limits(&mut sql, Limits { partition_bytes: Some(limit), ..Limits::default() }).await;
        assert_eq!(moved(database.store()).await, expected);
    }
}

/// The number of message rows and index entries that one round reads.
async fn round_reads(database: &TestDatabase) -> i64 {
    let mut sql = database.connection().await;
    run(&mut sql, "BEGIN; SELECT queue.metadata_queue_apply_retention()").await;
    let reads = "SELECT sum(pg_stat_get_xact_tuples_returned(oid))::bigint FROM pg_class \
        WHERE relname LIKE 'metadata_queue_message_p%'";
    let reads = number(&mut sql, reads).await;
    run(&mut sql, "COMMIT").await;
    reads
}

#[tokio::test]
async fn a_round_reads_only_new_records_until_a_large_log_is_a_tenth_over_its_limit() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    // 6,000 records of 17 bytes, which is large for one of 100 partitions.
    let topic = topic(&database, "t", 100, &[("retention.bytes", "102000")], "max_rows_per_topic = 0").await;
    write(&mut sql, &topic, 0, 1..=5_990, 0).await;
    assert!(round_reads(&database).await >= 5_990);
    assert!(round_reads(&database).await < 10, "an idle round");
    for seqs in [5_991..=6_000, 6_001..=6_010] {
        write(&mut sql, &topic, 0, seqs, 7_000).await;
        assert!(round_reads(&database).await < 50);
    }
    write(&mut sql, &topic, 0, 6_011..=6_601, 8_000).await;
    assert_eq!(moved(database.store()).await, [told("t", 0, 0, 601, "size")]);
}

#[tokio::test]
async fn a_backdated_record_does_not_expire_the_younger_records_before_it() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    yesterday(&mut sql).await;
    let topic = topic(&database, "t", 1, &[], "retention_max_age_seconds = 60").await;
    write(&mut sql, &topic, 0, 1..=5, 5_000).await;
    write(&mut sql, &topic, 0, 6..=6, -100).await;
    assert_eq!(moved(&clock(&database, 5_010).await).await, []);
    assert_eq!(moved(&clock(&database, 6_000).await).await, [told("t", 0, 0, 6, "age")]);
}

#[tokio::test]
async fn a_limit_that_is_lifted_during_a_round_deletes_nothing() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let topic = topic(&database, "t", 1, &[], "max_rows_per_topic = 1").await;
    write(&mut sql, &topic, 0, 1..=5, 0).await;
    run(&mut sql, "CREATE TEMP TABLE step AS SELECT * FROM queue.metadata_queue_kafka_retention_steps()").await;
    set_limits(&mut sql, Limits::default()).await;
    let moves = "SELECT count(*) FROM step, queue.metadata_queue_kafka_move_log_starts(now(), '0', rules, 0, 0)";
    assert_eq!(number(&mut sql, moves).await, 0);
}

#[tokio::test]
async fn a_live_topic_on_the_list_of_deleted_topics_keeps_its_records() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let topic = topic(&database, "t", 1, &[], "max_rows_per_topic = 0").await;
    write(&mut sql, &topic, 0, 1..=5, 0).await;
    run(&mut sql, &format!("INSERT INTO queue.metadata_queue_kafka_deleted_topic VALUES ({})", topic.id)).await;
    assert_eq!(database.store().retention.forget_deleted_topics().await.unwrap(), 0);
    database.store().delete_topic("t").await.unwrap();
    assert_eq!(database.store().retention.forget_deleted_topics().await.unwrap(), 5);
}

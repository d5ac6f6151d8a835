//! Reads of logs whose rows lie in many time partitions: quick where only one is asked, right wherever the rows are.

use std::time::Duration;

use rand::{Rng, SeedableRng, rngs::StdRng, seq::SliceRandom};
use sqlx::PgConnection;
use store::{Offset, Store, StoreConfig};
use testkit::TestDatabase;

use crate::{records::Log, run, texts};

const DAYS: i32 = 12;
const UNLIMITED: usize = 1 << 24;

/// A row, and how many days ago it was enqueued.
type Row = (i64, i32);

/// A topic, and time partitions for as many days before today as [`DAYS`] says.
async fn log_over_days(database: &TestDatabase, partitions: i32, sql: &mut PgConnection) -> Log {
    for day in 1..=DAYS {
        let bound = |day| format!("date_trunc('day', now(), 'UTC') - interval '{day} days'");
        let add = format!("kafka_add_time_partition('day_{day}', {}, {})", bound(day), bound(day - 1));
        run(sql, &format!("SELECT queue.metadata_queue_{add}")).await;
    }
    Log::create(database, partitions).await
}

async fn enqueue(sql: &mut PgConnection, log: &Log, partition: i32, rows: &[Row]) {
    let rows: Vec<String> = rows.iter().map(|(seq, day)| format!("({seq}, {day})")).collect();
    run(
        sql,
        &format!(
            "INSERT INTO queue.metadata_queue_message \
               (topic_id, partition_id, routing_key, enqueue_seq, payload, kafka_timestamp, enqueued_at) \
             SELECT {}, {partition}, '', seq, '', seq, date_trunc('day', now(), 'UTC') - make_interval(days => day) \
             FROM (VALUES {}) AS r(seq, day)",
            log.topic_id,
            rows.join(", ")
        ),
    )
    .await;
}

/// The offsets of all records from one on, in as many reads as it takes.
async fn offsets_from(log: &Log, partition: i32, mut offset: i64, max_bytes: usize) -> Vec<i64> {
    let mut offsets = Vec::new();
    loop {
        let read = log.read(partition, offset, max_bytes).await.unwrap();
        let Some(last) = read.last() else { return offsets };
        offset = last.offset + 1;
        offsets.extend(read.iter().map(|record| record.offset));
    }
}

/// Nobody reads from a table that is locked like this. The role has no rights on the time partitions themselves.
#[tokio::test(flavor = "multi_thread")]
async fn a_read_opens_only_the_time_partition_of_its_rows() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let mut log = log_over_days(&database, 1, &mut sql).await;
    let rows: Vec<Row> =
        (0..=DAYS).rev().flat_map(|day| (1..=10).map(move |row| (i64::from((DAYS - day) * 10 + row), day))).collect();
    enqueue(&mut sql, &log, 0, &rows).await;
    let role = format!("reader_{}", uuid::Uuid::new_v4().simple());
    run(
        &mut sql,
        &format!(
            "CREATE ROLE {role} LOGIN PASSWORD 'secret'; GRANT USAGE ON SCHEMA queue TO {role}; \
             GRANT SELECT ON queue.metadata_queue_message, queue.metadata_queue_kafka_partition, \
               queue.metadata_queue_kafka_transaction_partition, queue.metadata_queue_kafka_queue_layout TO {role}; \
             SELECT queue.metadata_queue_kafka_queue_refresh_layouts( \
               id, queue.metadata_queue_kafka_queue_token(), now() - interval '15 minutes') FROM queue.metadata_queue_topic; \
             GRANT EXECUTE ON FUNCTION queue.metadata_queue_kafka_recovery_epoch, queue.metadata_queue_kafka_recover TO {role}"
        ),
    )
    .await;
    let mut config = StoreConfig::new(database.url_as(&role));
    config.postgres.lock_timeout = Duration::from_secs(1);
    log.store = Store::connect(config).unwrap();
    let end = log.end(0).await;
    assert_eq!(log.read(0, 0, UNLIMITED).await.unwrap().len(), rows.len());

    let time_partitions =
        texts(&mut sql, "SELECT relation::text FROM queue.metadata_queue_kafka_time_partitions() ORDER BY lower_at")
            .await;
    let today = DAYS as usize;
    let lock = |tables: &[String]| format!("BEGIN; LOCK TABLE {}", tables.join(", "));
    for (place, offset) in [("at the tail", 125), ("in the middle", 43), ("at a boundary", 50), ("at the start", 0)] {
        let day = offset / 10;
        // Just after midnight, the layout does not cover yesterday yet.
        let others = [&time_partitions[..day.min(today - 1)], &time_partitions[day + 1..]].concat();
        run(&mut sql, &lock(&others)).await;
        let read = log.read(0, offset as i64, 1).await.unwrap_or_else(|error| panic!("{place}: {error}"));
        assert_eq!(read[0].offset, offset as i64, "{place}");
        run(&mut sql, "ROLLBACK").await;
    }
    run(&mut sql, &lock(&time_partitions[today + 1..])).await;
    let found = log.store.log.offset_for_timestamp(log.key(0), 78, end).await.unwrap();
    assert_eq!(found.map(|found| found.offset), Some(Offset::new(77)), "by time, without those that have no rows");
    run(&mut sql, "ROLLBACK").await;
    log.store.close().await;
    run(&mut sql, &format!("DROP OWNED BY {role}; DROP ROLE {role}")).await;
}

/// Rows that were enqueued out of order, as by transactions that were open when a day ended; rows that were deleted,
/// came later or went with their time partition after the log was read.
#[tokio::test(flavor = "multi_thread")]
async fn reads_find_all_rows_wherever_they_are() {
    const LOGS: i32 = 30;
    let seed = rand::random();
    println!("seed {seed}");
    let mut random = StdRng::seed_from_u64(seed);
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let log = log_over_days(&database, LOGS, &mut sql).await;
    let mut logs: Vec<Vec<Row>> = Vec::new();
    for partition in 0..LOGS {
        let mut days: Vec<i32> = (0..random.random_range(5..60)).map(|_| random.random_range(2..=DAYS)).collect();
        days.sort_by(|a, b| b.cmp(a));
        if random.random_bool(0.5) {
            let at = random.random_range(0..days.len() - 3);
            days[at..at + 4].shuffle(&mut random);
        }
        let rows: Vec<Row> = (1..).zip(days).collect();
        enqueue(&mut sql, &log, partition, &rows).await;
        logs.push(rows);
    }
    check(&log, &logs, &mut random).await;
    for (partition, rows) in (0..).zip(&mut logs) {
        let later: Vec<Row> = (rows.len() as i64 + 1..).zip([2, 1, 1, 0]).collect();
        enqueue(&mut sql, &log, partition, &later).await;
        rows.extend(later);
        if random.random_bool(0.5) {
            let (seq, _) = rows.remove(random.random_range(1..rows.len() - 1));
            let delete = format!("DELETE FROM queue.metadata_queue_message WHERE partition_id = {partition}");
            run(&mut sql, &format!("{delete} AND enqueue_seq = {seq}")).await;
        }
    }
    check(&log, &logs, &mut random).await;
    run(&mut sql, "DROP TABLE queue.day_7").await;
    logs.iter_mut().for_each(|rows| rows.retain(|(_, day)| *day != 7));
    check(&log, &logs, &mut random).await;
}

async fn check(log: &Log, logs: &[Vec<Row>], random: &mut StdRng) {
    for (partition, rows) in (0..).zip(logs) {
        let end = log.end(partition).await;
        for _ in 0..3 {
            let from = random.random_range(end.start.get()..end.high.get());
            let expected: Vec<i64> = rows.iter().map(|(seq, _)| seq - 1).filter(|offset| *offset >= from).collect();
            let max_bytes = if random.random_bool(0.5) { UNLIMITED } else { random.random_range(1..500) };
            assert_eq!(
                offsets_from(log, partition, from, max_bytes).await,
                expected,
                "{partition} from {from}: {rows:?}"
            );
        }
    }
}

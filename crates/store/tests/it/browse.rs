//! Browsing and searching records, compared with what a `read_committed` consumer receives.

use std::{collections::BTreeMap, time::Duration};

use rand::{Rng, SeedableRng, rngs::StdRng, seq::IndexedRandom};
use sqlx::PgConnection;
use store::{
    Direction, Isolation, Offset, PayloadCompression, ReadLimit, RecordFilter, Scan, ScanRange, ScanRequest,
    ScannedRecord, StorageFormat, Store, StoreError,
};
use testkit::{LONG_WAIT, TestDatabase, wait_for_sql};
use wire::batch::{BatchView, Compression, ProducerFields};

use crate::{
    number,
    read::{Read, decode},
    records::{Batch, Log, plain},
    run,
};

const DIRECTIONS: [Direction; 2] = [Direction::Forward, Direction::Backward];
const CODECS: [Compression; 5] =
    [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];
const NO_FILTER: &RecordFilter = &RecordFilter {
    key: None,
    header: None,
    contains: None,
    alternatives: store::Alternatives { key: None, header_value: None, contains: None, schema_id: false },
};
const MINUTE: Duration = Duration::from_secs(60);

/// Keys, values and header parts. They include text that LATIN1 lacks, and the text form of a binary key.
const WORDS: [&[u8]; 10] =
    [b"", b"a", b"ab", b"\xff\x00", b"\\xff00", b"\0", "ä".as_bytes(), "😀".as_bytes(), b"'%\"\\", b"headers"];

/// Header forms that only SQL writes.
const SQL_HEADERS: [&str; 10] = [
    r#"[{"key": "a", "v": "YWI="}]"#,
    r#"[{"key": "other", "kb": "YQ==", "v": null}]"#,
    r#"[{"v": "YQ=="}]"#,
    r#"[["a", null, "YQ=="]]"#,
    r#"[{"key": "a", "v": "not base64"}]"#,
    r#"[{"key": "ä", "v": ""}]"#,
    r#"{"a": "ab", "ab": null, "ä": 1}"#,
    r#""a""#,
    "null",
    "[]",
];

fn request<'a>(log: &Log, ranges: &[ScanRange], direction: Direction, filter: &'a RecordFilter) -> ScanRequest<'a> {
    ScanRequest {
        topic_id: log.topic_id,
        ranges: ranges.to_vec(),
        direction,
        filter,
        max_records: 1_000,
        max_bytes: 1 << 24,
        time_slice: MINUTE,
        timeout: MINUTE,
        role: None,
    }
}

fn key_filter(key: &str) -> RecordFilter {
    RecordFilter { key: Some(key.into()), ..RecordFilter::default() }
}

async fn whole_topic(log: &Log, partitions: i32) -> Vec<ScanRange> {
    let mut ranges = Vec::new();
    for partition in 0..partitions {
        let end = log.end(partition).await;
        ranges.push(ScanRange { partition, from: end.start, until: end.readable(Isolation::ReadCommitted) });
    }
    ranges
}

/// Scans until all ranges are finished, and checks the limits and the progress of each call.
async fn pages(store: &Store, mut request: ScanRequest<'_>) -> Vec<Vec<ScannedRecord>> {
    let mut pages = Vec::new();
    while request.ranges.iter().any(|range| range.from != range.until) {
        let Scan { records, ranges } = store.browser.scan(request.clone()).await.unwrap();
        assert_ne!(ranges, request.ranges, "no progress");
        assert!(records.len() <= request.max_records);
        let sizes = records.iter().map(|record| record.value.as_ref().map_or(0, |value| value.len()));
        assert!(sizes.clone().sum::<usize>() - sizes.max().unwrap_or(0) <= request.max_bytes);
        request.ranges = ranges;
        pages.push(records);
    }
    pages
}

async fn offsets(store: &Store, request: ScanRequest<'_>) -> Vec<i64> {
    pages(store, request).await.concat().iter().map(|record| record.offset.get()).collect()
}

fn in_order<T>(mut ascending: Vec<T>, direction: Direction) -> Vec<T> {
    if direction == Direction::Backward {
        ascending.reverse();
    }
    ascending
}

async fn consume(log: &Log, range: ScanRange) -> Vec<Read> {
    let (end, limit) = (log.end(range.partition).await, ReadLimit { max_bytes: 1 << 20, at_least_one: true });
    let (mut offset, mut records) = (range.from, Vec::new());
    while offset < range.until {
        let reader = Isolation::ReadCommitted.into();
        let fetched = log.store.log.fetch(log.key(range.partition), offset, limit, end, true, reader).await.unwrap();
        let mut rest = &fetched.records[..];
        while !rest.is_empty() {
            let (batch, after) = BatchView::parse(rest).unwrap();
            if !batch.header().is_control() {
                records.extend(decode(batch.bytes()));
            }
            (offset, rest) = (Offset::new(batch.header().last_offset() + 1), after);
        }
    }
    records
}

fn as_read(record: &ScannedRecord) -> Read {
    let owned = |bytes: &Option<bytes::Bytes>| bytes.as_deref().map(<[u8]>::to_vec);
    Read {
        offset: record.offset.get(),
        timestamp: record.timestamp,
        key: owned(&record.key),
        value: owned(&record.value),
        headers: record.headers.iter().map(|(key, value)| (key.to_vec(), owned(value))).collect(),
    }
}

fn matches(filter: &RecordFilter, record: &Read) -> bool {
    let has_header = |(name, wanted): &(String, Option<Vec<u8>>)| {
        record.headers.iter().any(|(key, value)| key == name.as_bytes() && (wanted.is_none() || value == wanted))
    };
    let has_part = |part: &Vec<u8>| {
        record.value.as_ref().is_some_and(|value| (0..=value.len()).any(|start| value[start..].starts_with(part)))
    };
    (filter.key.is_none() || filter.key == record.key)
        && filter.header.as_ref().is_none_or(has_header)
        && filter.contains.as_ref().is_none_or(has_part)
}

/// Inserts a row `gap` offsets after the end of the log, as a SQL client would.
async fn insert(sql: &mut PgConnection, partition: i32, gap: i64, key: &str, compression: i16, headers: Option<&str>) {
    let statement = "INSERT INTO queue.metadata_queue_message \
          (topic_id, partition_id, enqueue_seq, routing_key, payload, payload_compression, headers) \
        SELECT t.id, $1, $2 + 1 + (SELECT coalesce(max(enqueue_seq), 0) FROM queue.metadata_queue_message \
          WHERE partition_id = $1), $3, 'ab', $4, $5::jsonb FROM queue.metadata_queue_topic t";
    let statement = sqlx::query(statement).bind(partition).bind(gap).bind(key).bind(compression).bind(headers);
    statement.execute(sql).await.unwrap();
}

/// Inserts rows into partition 0. The key is the offset modulo 10.
async fn insert_series(sql: &mut PgConnection, offsets: &str) {
    let statement = format!(
        "INSERT INTO queue.metadata_queue_message (topic_id, partition_id, enqueue_seq, routing_key, payload) \
         SELECT t.id, 0, n + 1, n % 10, 'value' FROM queue.metadata_queue_topic t, generate_series({offsets}) n"
    );
    run(sql, &statement).await;
}

/// Creates a role that can read the rows for which `policy` holds.
async fn create_reader(sql: &mut PgConnection, policy: &str) -> String {
    let role = format!("reader_{}", uuid::Uuid::new_v4().simple());
    let statements = format!(
        "CREATE ROLE {role}; GRANT USAGE ON SCHEMA queue TO {role}; \
         GRANT SELECT ON queue.metadata_queue_message TO {role}; \
         ALTER TABLE queue.metadata_queue_message ENABLE ROW LEVEL SECURITY; \
         CREATE POLICY {role} ON queue.metadata_queue_message TO {role} USING ({policy})"
    );
    run(sql, &statements).await;
    role
}

async fn wait_for_count(sql: &mut PgConnection, query: &str, count: i64) {
    wait_for_sql(sql, &format!("({query}) = {count}")).await;
}

fn word(rng: &mut StdRng) -> &'static [u8] {
    WORDS.choose(rng).unwrap()
}

fn nullable_word(rng: &mut StdRng) -> Option<&'static [u8]> {
    rng.random_bool(0.8).then(|| word(rng))
}

fn random_batch(rng: &mut StdRng, fields: ProducerFields) -> Batch {
    let mut batch = Batch::new(ProducerFields { compression: *CODECS.choose(rng).unwrap(), ..fields });
    for _ in 0..rng.random_range(1..8) {
        let value = nullable_word(rng).map(|first| [first.repeat(rng.random_range(1..30)), word(rng).into()].concat());
        let headers: Vec<_> = (0..rng.random_range(0..3)).map(|_| (word(rng), nullable_word(rng))).collect();
        batch.push(rng.random_range(0..10_000), nullable_word(rng), value.as_deref(), &headers);
    }
    batch
}

fn random_filter(rng: &mut StdRng) -> RecordFilter {
    let header = (String::from_utf8_lossy(word(rng)).into_owned(), rng.random_bool(0.4).then(|| word(rng).into()));
    RecordFilter {
        key: rng.random_bool(0.3).then(|| word(rng).into()),
        header: rng.random_bool(0.3).then_some(header),
        contains: rng.random_bool(0.3).then(|| word(rng).into()),
        ..RecordFilter::default()
    }
}

async fn append_transaction(log: &Log, rng: &mut StdRng, partition: i32) {
    let producer = log.store.begin_producer("id", 60_000, None, None).await.unwrap();
    log.store.transactions.add_partitions("id", producer, &[log.key(partition)]).await.unwrap();
    let fields = ProducerFields {
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        base_sequence: 0,
        transactional: true,
        ..Default::default()
    };
    let append = store::Append {
        partition: log.key(partition),
        batch: random_batch(rng, fields).produced(),
        format: StorageFormat::Batches,
        log_append_time: log.log_append_time,
        scheduling: store::Scheduling::None,
        unique_window_ms: None,
        transactional_id: None,
        begins_at_zero: false,
        role: None,
        reservation: Box::new(()),
    };
    log.store.log.append(append).await.unwrap().unwrap();
    log.store.end_transaction("id", producer, rng.random_bool(0.4), false, None, None).await.unwrap();
}

async fn fill_randomly(database: &TestDatabase, rng: &mut StdRng, partitions: i32) -> Log {
    let uncompressed = Log::create(database, partitions).await;
    let store = database.store_with(|config| config.append.payload_compression = PayloadCompression::Snappy);
    let snappy = Log { writers: store.log.spawn_writers(), store, name: uncompressed.name.clone(), ..uncompressed };
    let (mut logs, mut sql) = ([uncompressed, snappy], database.connection().await);
    for step in 0..120 {
        let (log, partition) = (&mut logs[rng.random_range(0..2)], rng.random_range(0..partitions));
        log.format = if rng.random() { StorageFormat::Rows } else { StorageFormat::Batches };
        log.log_append_time = rng.random_bool(0.2);
        if step % 4 == 0 {
            let (gap, key) = (*[0, 0, 3, 100_000].choose(rng).unwrap(), ["", "a", "ä", "\\xff00"].choose(rng).unwrap());
            let headers = SQL_HEADERS[step / 4 % SQL_HEADERS.len()];
            insert(&mut sql, partition, gap, key, rng.random_range(0..3), Some(headers)).await;
        } else if rng.random_bool(0.15) {
            append_transaction(log, rng, partition).await;
        } else {
            log.append(partition, random_batch(rng, ProducerFields::default()).produced()).await.unwrap();
        }
    }
    let compaction = "DELETE FROM queue.metadata_queue_message WHERE enqueue_seq % 11 = 5; \
        UPDATE queue.metadata_queue_message SET priority = -1, routing_key = '', kafka_key = NULL, payload = '', \
          headers = NULL WHERE enqueue_seq % 13 = 5 AND priority >= 0";
    run(&mut sql, compaction).await;
    logs[0].on_another_gateway(database).await
}

async fn compare_with_fetch(database: TestDatabase, seed: u64, rounds: usize) {
    let rng = &mut StdRng::seed_from_u64(seed);
    let log = fill_randomly(&database, rng, 3).await;
    let whole = whole_topic(&log, 3).await;
    let mut consumed = Vec::new();
    for range in &whole {
        consumed.push(consume(&log, *range).await);
    }
    // Every header name is searched once, because few rows have each of the unusual forms.
    let names = WORDS.iter().map(|name| String::from_utf8_lossy(name).into_owned());
    let mut filters: Vec<_> =
        names.map(|name| RecordFilter { header: Some((name, None)), ..RecordFilter::default() }).collect();
    filters.extend(WORDS.map(|key| RecordFilter { key: Some(key.into()), ..RecordFilter::default() }));
    let fixed = filters.len();
    filters.extend((0..rounds).map(|_| random_filter(rng)));
    for (round, filter) in filters.iter().enumerate() {
        let mut ranges = whole.clone();
        for (range, records) in ranges.iter_mut().zip(&consumed) {
            if round >= fixed && !records.is_empty() && rng.random() {
                let [a, b] =
                    [(); 2].map(|()| Offset::new(records.choose(rng).unwrap().offset + rng.random_range(0..2)));
                (range.from, range.until) = (a.min(b), a.max(b));
            }
        }
        let request = ScanRequest {
            max_records: *[1, 3, 20, usize::MAX].choose(rng).unwrap(),
            max_bytes: *[0, 300, 1 << 20, usize::MAX].choose(rng).unwrap(),
            time_slice: *[Duration::ZERO, MINUTE, Duration::MAX].choose(rng).unwrap(),
            ..request(&log, &ranges, *DIRECTIONS.choose(rng).unwrap(), filter)
        };
        let scanned = pages(&log.store, request.clone()).await.concat();
        for (range, records) in ranges.iter().zip(&consumed) {
            let in_range =
                records.iter().filter(|record| (range.from.get()..range.until.get()).contains(&record.offset));
            let expected = in_range.filter(|record| matches(filter, record)).cloned().collect();
            let found: Vec<_> =
                scanned.iter().filter(|record| record.partition == range.partition).map(as_read).collect();
            assert_eq!(found, in_order(expected, request.direction), "seed {seed}, {request:?}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn scans_return_what_a_consumer_receives() {
    for seed in 0..2 {
        compare_with_fetch(TestDatabase::new().await, seed, 50).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn scans_return_what_a_consumer_receives_in_other_encodings() {
    for (seed, encoding) in [(10, "LATIN1"), (11, "WIN1252"), (12, "SQL_ASCII")] {
        compare_with_fetch(TestDatabase::with_encoding(encoding).await, seed, 10).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_without_a_filter_are_in_timestamp_order_across_partitions() {
    let database = TestDatabase::new().await;
    let (mut log, rng) = (Log::create(&database, 150).await, &mut StdRng::seed_from_u64(1));
    let mut timestamps = BTreeMap::<i32, Vec<i64>>::new();
    for timestamp in 0..600 {
        let partition = if rng.random() { rng.random_range(0..3) } else { rng.random_range(0..150) };
        timestamps.entry(partition).or_default().push(timestamp);
    }
    for (partition, timestamps) in timestamps {
        for chunk in timestamps.chunks(7) {
            let mut batch = Batch::new(ProducerFields::default());
            chunk.iter().for_each(|timestamp| batch.push(*timestamp, None, Some(b"value"), &[]));
            log.format = if rng.random() { StorageFormat::Rows } else { StorageFormat::Batches };
            log.append(partition, batch.produced()).await.unwrap();
        }
    }
    let ranges = whole_topic(&log, 150).await;
    for direction in DIRECTIONS {
        let pages =
            pages(&log.store, ScanRequest { max_records: 50, ..request(&log, &ranges, direction, NO_FILTER) }).await;
        assert!(pages[..12].iter().all(|page| page.len() == 50));
        let found: Vec<i64> = pages.concat().iter().map(|record| record.timestamp).collect();
        assert_eq!(found, in_order((0..600).collect(), direction));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_advances_all_partitions_together() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 3).await;
    for partition in 0..3 {
        log.append(partition, plain(&["match"; 20])).await.unwrap();
    }
    let filter = RecordFilter { contains: Some(b"match".into()), ..RecordFilter::default() };
    let request = request(&log, &whole_topic(&log, 3).await, Direction::Forward, &filter);
    let scan = log.store.browser.scan(ScanRequest { max_records: 9, ..request }).await.unwrap();
    assert_eq!(scan.ranges.iter().map(|range| range.from.get()).collect::<Vec<_>>(), [3, 3, 3]);
}

#[tokio::test(flavor = "multi_thread")]
async fn huge_gaps_take_no_extra_calls() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let step = 10_i64 << 50;
    insert_series(&mut database.connection().await, &format!("0, {}, {step}", 499 * step)).await;
    let ranges = [ScanRange { partition: 0, from: Offset::ZERO, until: Offset::new(i64::MAX) }];
    for (direction, filter) in DIRECTIONS.into_iter().flat_map(|d| [(d, NO_FILTER.clone()), (d, key_filter("0"))]) {
        let request = request(&log, &ranges, direction, &filter);
        assert_eq!(pages(&log.store, request.clone()).await.len(), 1);
        assert_eq!(offsets(&log.store, request).await, in_order((0..500).map(|n| n * step).collect(), direction));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_finds_every_match_across_many_windows() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    insert_series(&mut database.connection().await, "0, 49999").await;
    let (ranges, filter) = (whole_topic(&log, 1).await, key_filter("7"));
    for direction in DIRECTIONS {
        let request = ScanRequest { max_records: usize::MAX, ..request(&log, &ranges, direction, &filter) };
        assert_eq!(offsets(&log.store, request).await, in_order((7..50_000).step_by(10).collect(), direction));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn large_records_are_merged_within_the_memory_limits() {
    let database = TestDatabase::new().await;
    let mut log = Log::create(&database, 12).await;
    let value = vec![b'x'; 1 << 20];
    for partition in 0..12 {
        let mut batch = Batch::new(ProducerFields { compression: Compression::Zstd, ..Default::default() });
        (0..5).for_each(|round| batch.push(round * 12 + i64::from(partition), None, Some(&value), &[]));
        log.format = if partition < 2 { StorageFormat::Rows } else { StorageFormat::Batches };
        log.append(partition, batch.produced()).await.unwrap();
    }
    let request = request(&log, &whole_topic(&log, 12).await, Direction::Backward, NO_FILTER);
    let pages = pages(&log.store, ScanRequest { max_bytes: 20 << 20, ..request }).await;
    assert!(pages.concat().iter().map(|record| record.timestamp).eq((0..60).rev()));
}

#[tokio::test(flavor = "multi_thread")]
async fn damaged_batch_rows_are_skipped() {
    let database = TestDatabase::new().await;
    let mut log = Log::create(&database, 1).await;
    log.format = StorageFormat::Batches;
    for _ in 0..5 {
        log.append(0, plain(&["a", "b"])).await.unwrap();
    }
    // An invalid header, a wrong codec, and an invalid length of the second record.
    let damage = "UPDATE queue.metadata_queue_message SET payload = CASE enqueue_seq WHEN 4 THEN 'damaged' \
        WHEN 6 THEN set_byte(payload, 22, 1) WHEN 8 THEN set_byte(payload, 69, 126) ELSE payload END";
    run(&mut database.connection().await, damage).await;
    let any_value = RecordFilter { contains: Some(Vec::new()), ..RecordFilter::default() };
    for (direction, filter) in DIRECTIONS.into_iter().flat_map(|d| [(d, NO_FILTER), (d, &any_value)]) {
        for (until, expected) in [(10, vec![0, 1, 6, 8, 9]), (3, vec![0, 1])] {
            let ranges = [ScanRange { partition: 0, from: Offset::ZERO, until: Offset::new(until) }];
            let request = ScanRequest { max_records: 1, ..request(&log, &ranges, direction, filter) };
            assert_eq!(offsets(&log.store, request).await, in_order(expected, direction));
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_role_sees_only_what_its_privileges_and_policies_allow() {
    let database = TestDatabase::new().await;
    let (log, mut sql) = (Log::create(&database, 1).await, database.connection().await);
    insert_series(&mut sql, "0, 19999").await;
    let role = create_reader(&mut sql, "enqueue_seq IN (4, 9000, 19004)").await;
    let (store, ranges) = (database.store_with(|config| config.browse_connections = 1), whole_topic(&log, 1).await);
    for direction in DIRECTIONS {
        for (filter, expected) in [(NO_FILTER, vec![3, 8_999, 19_003]), (&key_filter("3"), vec![3, 19_003])] {
            let request = ScanRequest { role: Some(&role), ..request(&log, &ranges, direction, filter) };
            assert_eq!(offsets(&store, request).await, in_order(expected, direction));
        }
    }
    let as_gateway = request(&log, &ranges, Direction::Forward, NO_FILTER);
    assert_eq!(store.browser.scan(as_gateway.clone()).await.unwrap().records.len(), 1_000);

    run(&mut sql, &format!("REVOKE SELECT ON queue.metadata_queue_message FROM {role}")).await;
    for role in [role.as_str(), "no such role"] {
        let denied = store.browser.scan(ScanRequest { role: Some(role), ..as_gateway.clone() }).await;
        assert!(matches!(denied, Err(StoreError::Forbidden(_))), "{denied:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_statement_that_times_out_is_retried_smaller_or_reported() {
    let database = TestDatabase::new().await;
    let (log, mut sql) = (Log::create(&database, 1).await, database.connection().await);
    insert_series(&mut sql, "0, 149").await;
    let (ranges, filter) = (whole_topic(&log, 1).await, key_filter("3"));
    let request =
        ScanRequest { timeout: Duration::from_secs(1), ..request(&log, &ranges, Direction::Forward, &filter) };

    let slow = create_reader(&mut sql, "pg_sleep(0.01) IS NOT NULL").await;
    let found = offsets(&log.store, ScanRequest { role: Some(&slow), ..request.clone() }).await;
    assert_eq!(found, (3..150).step_by(10).collect::<Vec<_>>());

    let stalled = create_reader(&mut sql, "pg_sleep(600) IS NOT NULL").await;
    let request = ScanRequest { role: Some(&stalled), timeout: Duration::from_millis(300), ..request };
    let error = log.store.browser.scan(request).await.unwrap_err();
    assert!(matches!(&error, StoreError::Unavailable(reason) if reason.contains("statement timeout")), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_blocked_scan_affects_no_other_pool_and_leaves_nothing_behind_when_dropped() {
    let database = TestDatabase::new().await;
    let (log, mut sql) = (Log::create(&database, 1).await, database.connection().await);
    log.append(0, plain(&["a"])).await.unwrap();
    let role = create_reader(&mut sql, "pg_advisory_xact_lock_shared(1) IS NULL").await;
    let store = database.store_with(|config| {
        config.browse_connections = 1;
        config.postgres.acquire_timeout = Duration::from_secs(4);
        config.postgres.lock_timeout = Duration::ZERO;
        // With this timeout, another pool would count as stuck after two acquire timeouts.
        config.postgres.statement_timeout = Duration::from_secs(3);
    });
    let mut reader = store.acquire().await.unwrap();
    let request =
        ScanRequest { timeout: LONG_WAIT, ..request(&log, &whole_topic(&log, 1).await, Direction::Forward, NO_FILTER) };
    let activity =
        "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()";

    run(&mut sql, "SELECT pg_advisory_lock(1)").await;
    let (browser, owned) = (store.browser.clone(), request.clone());
    let blocked = tokio::spawn(async move { browser.scan(ScanRequest { role: Some(&role), ..owned }).await });
    wait_for_count(&mut sql, &format!("{activity} AND wait_event = 'advisory'"), 1).await;
    for _ in 0..3 {
        let error = store.browser.scan(request.clone()).await.unwrap_err();
        assert!(error.to_string().contains("all connections for browsing records are in use"), "{error}");
        assert_eq!(number(&mut reader, "SELECT 1::bigint").await, 1);
        store.acquire().await.unwrap();
    }
    blocked.abort();
    assert!(blocked.await.unwrap_err().is_cancelled());
    run(&mut sql, "SELECT pg_advisory_unlock(1)").await;
    let in_transaction = format!("{activity} AND backend_type = 'client backend' AND xact_start IS NOT NULL");
    wait_for_count(&mut sql, &in_transaction, 0).await;
    assert_eq!(offsets(&store, request).await, [0]);
}

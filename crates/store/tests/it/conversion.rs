//! Topics that change their storage format, and what they had before.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use rand::{Rng, SeedableRng, rngs::StdRng};
use store::{Isolation, Offset, OffsetAndTimestamp, ReadLimit, StorageFormat};
use testkit::TestDatabase;
use wire::batch::{Compression, ProducerFields};

use crate::{
    number,
    pgqueue::Worker,
    read::{Read, decode},
    records::{Batch, Log, idempotent, plain},
    run,
    segments::by_sql,
};

const FORMATS: [StorageFormat; 2] = [StorageFormat::Rows, StorageFormat::Batches];

impl Log {
    async fn convert(&self, format: StorageFormat) -> u64 {
        self.store.conversion.convert(self.topic_id, format, None).await.unwrap()
    }
}

fn any_batch(random: &mut StdRng, expected: &mut Vec<Read>) -> Batch {
    let codecs = [Compression::None, Compression::None, Compression::Gzip, Compression::Snappy, Compression::Zstd];
    let mut batch =
        Batch::new(ProducerFields { compression: codecs[random.random_range(0..codecs.len())], ..Default::default() });
    let bytes = |random: &mut StdRng| {
        let mut bytes = vec![0; random.random_range(0..8)];
        random.fill(&mut bytes[..]);
        random.random_bool(0.8).then_some(bytes)
    };
    for _ in 0..random.random_range(1..30) {
        let read = Read {
            offset: expected.len() as i64,
            timestamp: random.random_range(0..1_000) + expected.len() as i64,
            key: bytes(random),
            value: bytes(random),
            headers: (0..random.random_range(0..3))
                .map(|_| (bytes(random).unwrap_or_default(), bytes(random)))
                .collect(),
        };
        let headers: Vec<_> = read.headers.iter().map(|(key, value)| (key.as_slice(), value.as_deref())).collect();
        batch.push(read.timestamp, read.key.as_deref(), read.value.as_deref(), &headers);
        expected.push(read);
    }
    batch
}

/// `log` is to be what `expected` says, however it is asked.
async fn check(database: &TestDatabase, log: &Log, expected: &[Read], random: &mut StdRng) {
    // One that remembers nothing.
    let log = log.on_another_gateway(database).await;
    let end = log.end(0).await;
    assert_eq!((end.start.get(), end.high.get()), (0, expected.len() as i64));
    for _ in 0..30 {
        let from = random.random_range(0..expected.len());
        let mut read = log.read(0, from as i64, random.random_range(1..5_000)).await.unwrap();
        read.retain(|read| read.offset >= from as i64);
        assert!(!read.is_empty());
        assert_eq!(read, expected[from..from + read.len()]);

        let timestamp = random.random_range(0..expected.len() as i64 + 1_000);
        let first = expected.iter().find(|read| read.timestamp >= timestamp);
        let first = first.map(|read| (read.offset, read.timestamp));
        let found = log.store.log.offset_for_timestamp(log.key(0), timestamp, end).await.unwrap();
        let found = found.map(|OffsetAndTimestamp { offset, timestamp }| (offset.get(), timestamp));
        assert_eq!(found, first, "timestamp {timestamp}");
    }
    for told in by_sql(&mut database.connection().await, 0, i32::MAX).await {
        match told {
            Ok(read) => assert_eq!(read, expected[read.offset as usize]),
            Err((offset, _)) => assert!((0..expected.len() as i64).contains(&offset)),
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn whatever_the_format_the_records_are_the_same() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let seed = rand::random();
    println!("seed {seed}");
    let mut random = StdRng::seed_from_u64(seed);
    let mut log = Log::create(&database, 1).await;
    let mut expected = Vec::new();
    for _ in 0..60 {
        log.format = FORMATS[random.random_range(0..2)];
        let batch = any_batch(&mut random, &mut expected);
        log.append(0, batch.produced()).await.unwrap();
    }
    check(&database, &log, &expected, &mut random).await;
    let rows = "SELECT count(*) FROM queue.metadata_queue_message";
    log.convert(StorageFormat::Batches).await;
    assert!(number(&mut sql, rows).await < 61);
    check(&database, &log, &expected, &mut random).await;
    assert_eq!(log.convert(StorageFormat::Rows).await, expected.len() as u64);
    assert_eq!(number(&mut sql, rows).await, expected.len() as i64);
    check(&database, &log, &expected, &mut random).await;
    assert_eq!(log.convert(StorageFormat::Batches).await, expected.len() as u64);
    assert_eq!(number(&mut sql, rows).await, 1, "they are all of one time");
    check(&database, &log, &expected, &mut random).await;
    assert_eq!(log.convert(StorageFormat::Batches).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_time_of_the_append_stays() {
    let database = TestDatabase::new().await;
    let mut log = Log::create(&database, 1).await;
    log.log_append_time = true;
    let mut expected = Vec::new();
    for round in 0..6 {
        log.format = FORMATS[round % 2];
        let appended = log.append(0, plain(&["a", "b"])).await.unwrap();
        expected.extend([appended.log_append_time.unwrap(); 2]);
    }
    for format in [None, Some(StorageFormat::Batches), Some(StorageFormat::Rows), Some(StorageFormat::Batches)] {
        if let Some(format) = format {
            log.convert(format).await;
        }
        let read = log.on_another_gateway(&database).await.read(0, 0, 1 << 20).await.unwrap();
        assert!(read.iter().map(|read| read.timestamp).eq(expected.iter().copied()), "{format:?} {read:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn producers_are_recognised_after_a_conversion() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    for sequence in 0..5 {
        log.append(0, plain(&["between"])).await.unwrap();
        log.append(0, idempotent(7, 0, sequence * 2, &["a", "b"])).await.unwrap();
    }
    for format in [StorageFormat::Batches, StorageFormat::Rows] {
        assert_eq!(log.convert(format).await, 15);
        let other = log.on_another_gateway(&database).await;
        for sequence in 0..5 {
            let again = other.append(0, idempotent(7, 0, sequence * 2, &["a", "b"])).await.unwrap();
            assert_eq!(again.base_offset.get(), i64::from(sequence) * 3 + 1, "{format:?}");
        }
        assert!(other.append(0, idempotent(7, 0, 11, &["a"])).await.is_err());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn readers_and_writers_do_not_notice() {
    let database = TestDatabase::new().await;
    let mut log = Log::create(&database, 1).await;
    let converting = log.on_another_gateway(&database).await;
    let reading = log.on_another_gateway(&database).await;
    let until = Instant::now() + Duration::from_secs(5);
    let is_converting = std::cell::Cell::new(true);
    let write = async {
        let mut next = 0;
        while Instant::now() < until {
            log.format = FORMATS[(next / 700 % 2) as usize];
            let values: Vec<String> = (next..next + 7).map(|offset| offset.to_string()).collect();
            let values: Vec<&str> = values.iter().map(String::as_str).collect();
            assert_eq!(log.append(0, plain(&values)).await.unwrap().base_offset.get(), next);
            next += 7;
        }
        next
    };
    let read = async {
        let (mut next, mut passes) = (0, 0);
        while is_converting.get() || next > 0 {
            let read = reading.read(0, next, 20_000).await.unwrap();
            for read in read.iter().filter(|read| read.offset >= next) {
                assert_eq!(read.value, Some(read.offset.to_string().into_bytes()));
            }
            let Some(last) = read.last().filter(|last| last.offset >= next) else {
                // It is told of nothing by itself.
                reading.end(0).await;
                (next, passes) = (0, passes + 1);
                continue;
            };
            assert!(read[0].offset <= next, "{next} is missing");
            next = last.offset + 1;
        }
        passes
    };
    let convert = async {
        let mut records = 0;
        while is_converting.get() {
            // The last round starts after the writes, so it converts the whole log however slow the machine is.
            let is_last = Instant::now() >= until;
            for format in FORMATS {
                records += converting.convert(format).await;
            }
            is_converting.set(!is_last);
        }
        records
    };
    let (written, passes, converted) = tokio::join!(write, read, convert);
    println!("{written} written, read {passes} times, {converted} converted");
    assert!(written > 0 && passes > 0 && converted > written as u64);
}

#[tokio::test(flavor = "multi_thread")]
async fn workers_keep_their_rows() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    log.append(0, plain(&["a"])).await.unwrap();
    Worker::new(&database, "at work").await.register(log.topic_id).await;
    let refused = log.store.conversion.convert(log.topic_id, StorageFormat::Batches, None).await;
    assert!(refused.unwrap_err().to_string().contains("at work"));
    run(&mut database.connection().await, "DELETE FROM queue.metadata_queue_consumer_registration").await;
    assert_eq!(log.convert(StorageFormat::Batches).await, 1);
}

/// Clients have deleted all of them.
#[tokio::test(flavor = "multi_thread")]
async fn the_highest_row_stays() {
    let database = TestDatabase::new().await;
    let mut log = Log::create(&database, 1).await;
    log.format = StorageFormat::Batches;
    log.append(0, plain(&["a", "b"])).await.unwrap();
    log.append(0, plain(&["c", "d"])).await.unwrap();
    log.store.delete_records(&BTreeMap::from([(log.key(0), Offset::new(4))])).await.unwrap();
    log.convert(StorageFormat::Rows).await;
    assert_eq!(log.seqs(0).await, [4], "pgQueue's clients count on from it");
}

#[tokio::test(flavor = "multi_thread")]
async fn what_another_gateway_still_writes_in_the_old_format_is_converted_too() {
    let database = TestDatabase::new().await;
    let mut log = Log::create(&database, 1).await;
    log.format = StorageFormat::Batches;
    let converting = database.store_with(|config| config.catalog_ttl = Duration::from_secs(3));
    let convert = converting.conversion.convert(log.topic_id, StorageFormat::Rows, None);
    let write = async {
        // Within the time that a gateway may take to notice the new format.
        let until = Instant::now() + log.store.config().catalog_ttl;
        let mut written = 0;
        while Instant::now() < until {
            log.append(0, plain(&["x"])).await.unwrap();
            written += 1;
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        written
    };
    let (converted, written) = tokio::join!(convert, write);
    assert_eq!(converted.unwrap(), written);
}

#[tokio::test]
async fn a_batch_row_that_ends_beyond_the_cached_log_end_is_not_skipped() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    log.append(0, plain(&["a", "b"])).await.unwrap();
    let cached = log.end(0).await;
    log.append(0, plain(&["c", "d"])).await.unwrap();
    assert!(log.convert(StorageFormat::Batches).await > 2);
    let limit = ReadLimit { max_bytes: 1 << 20, at_least_one: true };
    for isolation in [Isolation::ReadCommitted, Isolation::ReadUncommitted] {
        let fetched = log.store.log.fetch(log.key(0), Offset::ZERO, limit, cached, false, isolation.into()).await;
        assert_eq!(decode(&fetched.unwrap().records).len(), 4);
    }
}

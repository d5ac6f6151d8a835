//! Records in every stored form.

use rand::{Rng, SeedableRng, rngs::StdRng};
use store::StorageFormat;
use testkit::TestDatabase;
use wire::batch::{Compression, ProducerFields};

use super::{Session, offsets, qualified};
use crate::records::{Batch, Log, plain};

async fn decompress(session: &mut Session, block: &[u8]) -> Option<Vec<u8>> {
    let sql = qualified("SELECT q_kafka_snappy_decompress($1)");
    sqlx::query_scalar(sql).bind(block).fetch_one(&mut session.0).await.unwrap()
}

#[tokio::test]
async fn snappy_agrees_with_the_reference_on_valid_and_damaged_blocks() {
    let database = TestDatabase::new().await;
    let mut session = Session::new(&database).await;
    let mut random = StdRng::seed_from_u64(29);
    for size in [0, 1, 59, 61, 300, 5_000, 70_000, 300_000] {
        for alphabet in [0, 2, 255] {
            let value: Vec<u8> = (0..size).map(|_| random.random_range(0..=alphabet)).collect();
            let block = snap::raw::Encoder::new().compress_vec(&value).unwrap();
            assert!(decompress(&mut session, &block).await == Some(value), "{size} {alphabet}");
            for _ in 0..if size <= 300 { 40 } else { 0 } {
                let mut damaged = block[..random.random_range(block.len().div_ceil(2)..=block.len())].to_vec();
                let position = random.random_range(0..damaged.len());
                damaged[position] = random.random();
                let expected = snap::raw::Decoder::new().decompress_vec(&damaged).ok();
                assert_eq!(decompress(&mut session, &damaged).await, expected, "{damaged:?}");
            }
        }
    }
    // The compressor never writes a copy with a four-byte distance.
    let block = [6, 4, b'a', b'b', 15, 2, 0, 0, 0];
    assert_eq!(decompress(&mut session, &block).await.unwrap(), b"ababab");
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_values_and_headers_are_the_same_in_both_formats_and_with_snappy() {
    let database = TestDatabase::new().await;
    let mut log = Log::create(&database, 1).await;
    for format in [StorageFormat::Rows, StorageFormat::Batches] {
        log.format = format;
        let mut batch = Batch::new(ProducerFields::default());
        batch.push(1_000, None, Some(b""), &[]);
        batch.push(1_000, Some(b"\0\xff"), None, &[(b"h", None)]);
        batch.push(1_000, Some(b""), Some(b"tea"), &[]);
        log.append(0, batch.produced()).await.unwrap();
    }
    let mut worker = Session::new(&database).await;
    let expected = "n  n, 00ff n h,  746561 n";
    let columns = "concat_ws('/', coalesce(encode(key, 'hex'), 'n'), coalesce(encode(value, 'hex'), 'n'), \
        coalesce(headers->0->>'key', 'n'))";
    for (group, function) in [("a", "receive"), ("b", "consume"), ("c", "receive"), ("d", "consume")] {
        if group == "c" {
            let snappy = r"payload = '\x0308746561', payload_compression = 1";
            worker.run(&format!("UPDATE q_message SET {snappy} WHERE enqueue_seq = 3")).await;
        }
        let mut records = Vec::new();
        for count in [1, 3, 1, 1] {
            records.push(worker.text(&format!("SELECT {columns} FROM q_{function}('{group}', 'log', {count})")).await);
        }
        assert_eq!(records.join(", ").replace('/', " "), format!("{expected}, {expected}"), "{group}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_record_that_cannot_be_decoded_is_an_error_until_the_remedy_is_applied() {
    let database = TestDatabase::new().await;
    let mut log = Log::create(&database, 1).await;
    log.format = StorageFormat::Batches;
    let mut batch = Batch::new(ProducerFields { compression: Compression::Lz4, ..Default::default() });
    batch.push(1_000, None, Some(b"compressed"), &[]);
    log.append(0, batch.produced()).await.unwrap();
    log.append(0, plain(&["plain"])).await.unwrap();
    let mut worker = Session::new(&database).await;
    for call in ["receive('g', 'log', 9)", "receive('g', 'log', 1)", "consume('c', 'log')"] {
        let (code, message) = worker.error(&format!("SELECT q_{call}")).await;
        assert!(code == "0A000" && message.contains("lz4") && message.contains("convert"), "{code} {message}");
    }
    log.store.conversion.convert(log.topic_id, StorageFormat::Rows, None).await.unwrap();
    for compression in [1, 2] {
        worker.run(&format!("UPDATE q_message SET payload_compression = {compression}")).await;
        assert_eq!(worker.error("SELECT q_receive('g', 'log', 9)").await.0, "0A000");
    }
    worker.run("UPDATE q_message SET payload_compression = 0").await;
    let jobs = worker.receive(9).await;
    assert_eq!((offsets(&jobs), jobs[0].delivery_count), (vec![0, 1], 1));
}

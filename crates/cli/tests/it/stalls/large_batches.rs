//! Batches with very many records, or with a very high compression ratio.

use futures::future::join_all;
use testkit::TestDatabase;
use tokio::spawn;
use wire::batch::{Compression, ProducerFields};

use super::{
    fixture::{Sql, assert_other_topic_works, start},
    requests::{batch, plain, produce},
};

#[tokio::test(flavor = "multi_thread")]
async fn large_batches_leave_a_writer_for_other_topics() {
    const RECORDS: i64 = 21_000;
    let database = TestDatabase::empty().await;
    let gateway = start(database.url(), &[], &["other", "a", "b", "c"]).await;
    let mut sql = Sql::open(&database, "").await;
    sql.close_gate("INSERT", "NEW.topic_id > 1 AND NEW.enqueue_seq = 1").await;
    let mut large = Vec::new();
    for (topic, busy_writers) in [("a", 1), ("b", 2), ("c", 2)] {
        large.push(spawn(produce(gateway.address(), topic, plain(RECORDS, 0))));
        sql.wait_for_sessions(busy_writers, "wait_event = 'advisory'").await;
    }
    for _ in 0..5 {
        assert_other_topic_works(gateway.address()).await;
    }
    sql.open_gate().await;
    for request in large {
        assert_eq!(request.await.unwrap(), 0);
    }
    assert_eq!(sql.count("@message WHERE topic_id > 1").await, 3 * RECORDS);
}

/// Each batch needs most of the budget, or more than all of it with its row buffer.
#[tokio::test(flavor = "multi_thread")]
async fn batches_that_wait_for_memory_delay_no_other_topic_and_are_all_written() {
    let codecs = [Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];
    let batches = codecs.map(|compression| {
        [(30, 200_000), (1, 6_000_000)]
            .map(|(records, bytes)| batch(records, bytes, &ProducerFields { compression, ..Default::default() }))
    });
    for (format, rows) in [("rows", 4 * 31), ("batches", 8)] {
        let database = TestDatabase::empty().await;
        let limits =
            ["--produce-memory-bytes=8000000", "--max-request-bytes=8000000", "--max-other-request-bytes=100000"];
        let options = [&limits[..], &["--default-storage-format", format]].concat();
        let gateway = start(database.url(), &options, &["other", "compressed"]).await;
        let mut sql = Sql::open(&database, "").await;
        sql.close_gate("INSERT", "NEW.topic_id = 2").await;
        let send = |batch| produce(gateway.address(), "compressed", batch);
        let requests = spawn(join_all(batches.concat().into_iter().map(send)));
        sql.wait_for_sessions(1, "wait_event = 'advisory'").await;
        for compression in codecs {
            assert_other_topic_works(gateway.address()).await;
            let small = batch(1, 1, &ProducerFields { compression, ..Default::default() });
            assert_eq!(produce(gateway.address(), "other", small).await, 0);
        }
        sql.open_gate().await;
        assert_eq!(requests.await.unwrap(), [0; 8]);
        assert_eq!(sql.count("@message WHERE topic_id = 2").await, rows);
    }
}

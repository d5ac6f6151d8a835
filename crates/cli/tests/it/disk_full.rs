//! Postgres on a disk that gets full: producers are told to try again until there is room, what is stored is read all the
//! time, and nothing is lost or doubled. First its tables find no room; then its log of transactions, which ends the server.

use std::time::Duration;

use kafka_protocol::messages::{
    FetchRequest, TopicName,
    fetch_request::{FetchPartition, FetchTopic},
};
use local_postgres::{LocalPostgres, Settings};
use sqlx::{AssertSqlSafe, Connection, PgConnection};
use testkit::{Client, Wait, wait_until};

use crate::{
    load::{Load, check_stored, stored},
    process::GatewayProcess,
    small_disk::SmallDisk,
};

const TOPIC: &str = "full";
const PARTITIONS: i32 = 2;

#[tokio::test(flavor = "multi_thread")]
async fn a_full_disk_costs_time_and_no_record() {
    let _place = crate::AT_WORK.acquire().await;
    let disk = SmallDisk::new(160);
    let extra = [("min_wal_size", "32MB"), ("max_wal_size", "48MB")];
    let extra = extra.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec();
    let settings = Settings { fsync: false, ephemeral: true, extra };
    let postgres = LocalPostgres::start(disk.dir.join("postgres"), settings).unwrap();
    let url = postgres.url();
    let gateway = GatewayProcess::start(&url, &[]);
    let mut load = Load::start(&gateway.bootstrap(), TOPIC, PARTITIONS, 4, Duration::from_millis(1));
    let mut reader = Client::connect(gateway.address()).await;
    let mut sql = PgConnection::connect(&url).await.unwrap();
    goes_on(&mut reader).await;

    disk.fill();
    wait_until("no room for records", async || stands_still(&mut reader).await).await;
    assert!(records_at(&mut reader, 0).await > 0, "what is stored can be read");
    disk.make_room();
    goes_on(&mut reader).await;

    let log = "SELECT pg_logical_emit_message(false, 'test', repeat('x', 20000000))";
    let wait = Wait::start();
    while postgres.is_running() {
        wait.check("PostgreSQL keeps running on a full disk");
        // Crash recovery and checkpoints delete files.
        disk.fill();
        // The server ends in the middle of it.
        let _ = sqlx::raw_sql(AssertSqlSafe(log)).execute(&mut sql).await;
        if let Ok(connection) = PgConnection::connect(&url).await {
            sql = connection;
        }
    }
    disk.make_room();
    postgres.restart().unwrap();
    goes_on(&mut reader).await;

    let acked = load.finish().await;
    let rows = stored(&url, TOPIC).await;
    check_stored(&rows, &acked);
    println!("{} acknowledged, {} stored", acked.len(), rows.len());
}

/// Waits until a hundred records more are stored than now.
async fn goes_on(reader: &mut Client) {
    let mut wanted = None;
    wait_until("more records", async || {
        let end = end(reader).await;
        end >= 0 && end > *wanted.get_or_insert(end + 100)
    })
    .await;
}

/// For half a second.
async fn stands_still(reader: &mut Client) -> bool {
    let before = end(reader).await;
    tokio::time::sleep(Duration::from_millis(500)).await;
    end(reader).await == before
}

/// −1: not known now.
async fn end(reader: &mut Client) -> i64 {
    fetch(reader, i64::MAX).await.0
}

/// Their bytes.
async fn records_at(reader: &mut Client, offset: i64) -> usize {
    fetch(reader, offset).await.1
}

/// The end of the first partition, and bytes of records from this offset on.
async fn fetch(reader: &mut Client, offset: i64) -> (i64, usize) {
    let partition = FetchPartition::default().with_current_leader_epoch(-1).with_fetch_offset(offset);
    let partition = partition.with_partition_max_bytes(100_000);
    let topic = FetchTopic::default().with_topic(TopicName(TOPIC.into())).with_partitions(vec![partition]);
    let request = FetchRequest::default().with_max_bytes(100_000).with_session_epoch(-1).with_topics(vec![topic]);
    let answer = reader.call(12, request).await;
    let found = &answer.responses[0].partitions[0];
    (found.high_watermark, found.records.as_ref().map_or(0, |records| records.len()))
}

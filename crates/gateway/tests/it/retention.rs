//! Records that a topic does not keep, as clients see them go.

use std::time::{Duration, Instant};

use gateway::config::{Config, Switch};
use kafka_protocol::messages::{
    CreateTopicsRequest, ListOffsetsRequest,
    create_topics_request::CreatableTopicConfig,
    list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
};
use testkit::{Client, TestDatabase, TestGateway};

use crate::{
    group_requests::text,
    samples::{batch, creatable, fetch, produce, topic_name},
};

const PATIENCE: Duration = Duration::from_secs(60);

async fn with_short_retention(gateway: &TestGateway) -> Client {
    with_retention(gateway, "1500").await
}

async fn with_retention(gateway: &TestGateway, ms: &str) -> Client {
    let mut client = gateway.client().await;
    let config = CreatableTopicConfig::default().with_name(text("retention.ms")).with_value(Some(text(ms)));
    let topic = creatable("short", 1).with_configs(vec![config]);
    let made = client.call(7, CreateTopicsRequest::default().with_topics(vec![topic]).with_timeout_ms(10_000)).await;
    assert_eq!(made.topics[0].error_code, 0);
    client
}

async fn offset(client: &mut Client, timestamp: i64) -> i64 {
    let partition = ListOffsetsPartition::default().with_current_leader_epoch(-1).with_timestamp(timestamp);
    let topic = ListOffsetsTopic::default().with_name(topic_name("short")).with_partitions(vec![partition]);
    let request = ListOffsetsRequest::default().with_replica_id((-1).into()).with_topics(vec![topic]);
    client.call(7, request).await.topics[0].partitions[0].offset
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_of_what_is_gone_is_told_where_the_log_starts() {
    let often = |config: &mut Config| config.server.maintenance.log_retention_check_interval_ms = 100;
    let gateway = TestGateway::start_with(often).await;
    let mut client = with_short_retention(&gateway).await;
    for _ in 0..3 {
        client.call(9, produce("short", -1, batch(b"old"))).await;
    }
    let deadline = Instant::now() + PATIENCE;
    while offset(&mut client, -2).await < 3 {
        assert!(Instant::now() < deadline, "the records stay");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    assert_eq!(offset(&mut client, -1).await, 3);
    for gone in 0..3 {
        let answer = client.call(11, fetch("short", gone, 0)).await;
        let partition = &answer.responses[0].partitions[0];
        assert_eq!((partition.error_code, partition.log_start_offset, partition.high_watermark), (1, 3, 3), "{gone}");
    }
    client.call(9, produce("short", -1, batch(b"new"))).await;
    let answer = client.call(11, fetch("short", 3, 0)).await;
    assert_eq!(
        (answer.responses[0].partitions[0].error_code, answer.responses[0].partitions[0].high_watermark),
        (0, 4)
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn with_maintenance_off_everything_stays_until_somebody_else_does_it() {
    let off = |config: &mut Config| {
        config.server.maintenance.log_retention_check_interval_ms = 100;
        config.server.maintenance.maintenance = Switch::Off;
    };
    let gateway = TestGateway::start_with(off).await;
    let mut client = with_short_retention(&gateway).await;
    client.call(9, produce("short", -1, batch(b"old"))).await;
    tokio::time::sleep(Duration::from_millis(2_500)).await;
    assert_eq!(offset(&mut client, -2).await, 0);
    assert_eq!(gateway.database().store().apply_retention().await.complete().unwrap().records.len(), 1);
    assert_eq!(offset(&mut client, -2).await, 1);
}

/// With the two calls that docs/topics.md names. pg_cron 1.4 has no shorter interval than a minute, so that is what it takes.
#[tokio::test(flavor = "multi_thread")]
async fn with_maintenance_off_pg_cron_does_it() {
    let settings = [
        ("shared_preload_libraries", "pg_cron"),
        ("cron.database_name", "postgres"),
        // Else it connects over TCP, for which it would need a password.
        ("cron.use_background_workers", "on"),
    ];
    let database = TestDatabase::on_private_server_with(&settings).await;
    let off = |config: &mut Config| config.server.maintenance.maintenance = Switch::Off;
    let gateway = TestGateway::start_on(database, off).await;
    let mut client = with_retention(&gateway, "1").await;
    for _ in 0..3 {
        client.call(9, produce("short", -1, batch(b"old"))).await;
    }
    let mut sql = gateway.database().connection().await;
    let schedule = "CREATE TABLE queue.long_ago PARTITION OF queue.metadata_queue_message \
          FOR VALUES FROM ('2020-01-01') TO ('2020-01-02'); \
        CREATE EXTENSION pg_cron; \
        SELECT cron.schedule('* * * * *', 'SET TRANSACTION ISOLATION LEVEL READ COMMITTED; \
          SELECT queue.metadata_queue_apply_retention(); \
          SELECT queue.metadata_queue_kafka_drop_time_partition(now())')";
    sqlx::raw_sql(schedule).execute(&mut sql).await.unwrap();

    let left = "SELECT (SELECT count(*) FROM queue.metadata_queue_message), to_regclass('queue.long_ago')::text";
    let deadline = Instant::now() + 3 * PATIENCE;
    loop {
        let (rows, time_partition): (i64, Option<String>) = sqlx::query_as(left).fetch_one(&mut sql).await.unwrap();
        if (rows, &time_partition) == (1, &None) {
            break;
        }
        let runs: Vec<String> =
            sqlx::query_scalar("SELECT format('%s: %s', command, return_message) FROM cron.job_run_details")
                .fetch_all(&mut sql)
                .await
                .unwrap();
        assert!(Instant::now() < deadline, "{rows} rows and {time_partition:?} are left after {runs:?}");
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    assert_eq!(offset(&mut client, -2).await, 3);
}

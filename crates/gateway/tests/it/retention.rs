//! Records that a topic does not keep, as clients see them go.

use gateway::config::{Config, Switch};
use kafka_protocol::messages::{
    CreateTopicsRequest, ListOffsetsRequest,
    create_topics_request::CreatableTopicConfig,
    list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
};
use local_postgres::StopMode;
use testkit::{Client, TestDatabase, TestGateway, Wait, wait_for_sql, wait_until};

use crate::{
    alter_configs,
    group_requests::text,
    samples::{batch, creatable, fetch, produce, topic_name},
};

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
    let mut client = with_retention(&gateway, "1000").await;
    for _ in 0..3 {
        client.call(9, produce("short", -1, batch(b"old"))).await;
    }
    let wait = Wait::start();
    while offset(&mut client, -2).await < 3 {
        wait.pause("the records stay").await;
    }
    assert_eq!(offset(&mut client, -1).await, 3);
    for gone in 0..3 {
        let answer = client.call(11, fetch("short", gone, 0)).await;
        let partition = &answer.responses[0].partitions[0];
        assert_eq!((partition.error_code, partition.log_start_offset, partition.high_watermark), (1, 3, 3), "{gone}");
    }
    alter_configs::set(&mut client, 2, "short", "retention.ms", "-1").await;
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
        config.server.transactions.transaction_abort_interval_ms = 100;
        config.server.maintenance.maintenance = Switch::Off;
    };
    let gateway = TestGateway::start_with(off).await;
    let mut client = with_retention(&gateway, "1000").await;
    client.call(9, produce("short", -1, batch(b"old"))).await;
    let mut sql = gateway.database().connection().await;
    wait_for_sql(&mut sql, "enqueued_at < now() - interval '1 second' FROM queue.metadata_queue_message").await;
    // The task that aborts transactions has the same interval, so its runs show that retention has had its turn.
    let store = gateway.database().store();
    for _ in 0..3 {
        let producer = store.begin_producer("expires", 1, None, None).await.unwrap();
        store.transactions.add_partitions("expires", producer, &[]).await.unwrap();
        wait_for_sql(&mut sql, "state = 'CompleteAbort' FROM queue.metadata_queue_kafka_transaction").await;
    }
    assert_eq!(offset(&mut client, -2).await, 0);
    assert_eq!(gateway.database().store().apply_retention().await.complete().unwrap().records.len(), 1);
    assert_eq!(offset(&mut client, -2).await, 1);
}

/// With the two calls that docs/topics.md names. The job runs at the server's start, because pg_cron 1.4
/// has no shorter interval than a minute.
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
        SELECT cron.schedule('@reboot', 'SET TRANSACTION ISOLATION LEVEL READ COMMITTED; \
          SELECT queue.metadata_queue_apply_retention(); \
          SELECT queue.metadata_queue_kafka_drop_time_partition(now())')";
    sqlx::raw_sql(schedule).execute(&mut sql).await.unwrap();
    wait_for_sql(&mut sql, "max(enqueued_at) < now() - interval '1 second' FROM queue.metadata_queue_message").await;
    gateway.database().server().stop(StopMode::Fast).unwrap();
    gateway.database().server().restart().unwrap();
    let mut sql = gateway.database().connection().await;

    let left = "SELECT (SELECT count(*) FROM queue.metadata_queue_message), to_regclass('queue.long_ago')::text";
    let wait = Wait::start();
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
        wait.pause(format!("{rows} rows and {time_partition:?} are left after {runs:?}")).await;
    }
    wait_until("the new log start offset", async || offset(&mut client, -2).await == 3).await;
}

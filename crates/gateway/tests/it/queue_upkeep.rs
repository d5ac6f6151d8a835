//! What gateways do for SQL workers in the background: wake-up notifications, the sweep and metrics.

use gateway::config::Switch;
use sqlx::{AssertSqlSafe, PgConnection, postgres::PgListener};
use testkit::{Client, PATIENCE, TestGateway, wait_for_sql};
use tokio::time::timeout;

use crate::{
    metrics::until,
    samples::{batch, produce},
    two_gateways::{Second, any_port, create},
};

/// Follows the documented pattern on the topic `jobs`, and never polls.
struct Worker {
    listener: PgListener,
    sql: PgConnection,
}

impl Worker {
    async fn start(gateway: &TestGateway) -> Self {
        create(&mut gateway.client().await, "jobs", 2).await;
        let mut listener = PgListener::connect(gateway.database().url()).await.unwrap();
        listener.listen("queue_metadata_queue_ready").await.unwrap();
        let mut worker = Self { listener, sql: gateway.database().connection().await };
        assert_eq!(worker.receive("1 hour").await, None);
        worker
    }

    async fn run(&mut self, sql: &str) {
        sqlx::raw_sql(AssertSqlSafe(sql)).execute(&mut self.sql).await.expect(sql);
    }

    /// Returns a receipt and the delivery count.
    async fn receive(&mut self, visibility_timeout: &str) -> Option<(String, i32)> {
        let receive =
            "SELECT receipt, delivery_count FROM queue.metadata_queue_receive('workers', 'jobs', 1, $1::interval)";
        sqlx::query_as(receive).bind(visibility_timeout).fetch_optional(&mut self.sql).await.unwrap()
    }

    async fn wait_for_record(&mut self, visibility_timeout: &str) -> (String, i32) {
        loop {
            let notification = timeout(PATIENCE, self.listener.recv()).await.expect("a notification").unwrap();
            assert_eq!(notification.payload(), "jobs");
            if let Some(record) = self.receive(visibility_timeout).await {
                return record;
            }
        }
    }

    async fn wait_and_ack(&mut self) -> i32 {
        let (receipt, delivery_count) = self.wait_for_record("1 hour").await;
        self.run(&format!("SELECT queue.metadata_queue_ack('{receipt}')")).await;
        delivery_count
    }
}

async fn produce_one(client: &mut Client, topic: &str) {
    let response = client.call(9, produce(topic, -1, batch(b"job"))).await;
    assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_waiting_worker_is_woken_by_every_kind_of_writer() {
    let gateway = TestGateway::start().await;
    let mut worker = Worker::start(&gateway).await;
    let mut client = gateway.client().await;
    create(&mut client, "other", 1).await;
    for seq in 1..=3 {
        produce_one(&mut client, "other").await;
        produce_one(&mut client, "jobs").await;
        worker.wait_and_ack().await;
        worker.run("SELECT queue.metadata_queue_send_text('jobs', 'key', 'job', partition => 0)").await;
        worker.wait_and_ack().await;
        // As a pgQueue client writes.
        let insert =
            "INSERT INTO queue.metadata_queue_message (topic_id, partition_id, routing_key, enqueue_seq, payload)";
        worker
            .run(&format!(
                "{insert} SELECT id, 1, '', {seq}, '' FROM queue.metadata_queue_topic WHERE topic_name = 'jobs'"
            ))
            .await;
        worker.wait_and_ack().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_ticks_of_a_schedule_wake_a_worker_with_maintenance_off() {
    let gateway = TestGateway::start_with(|config| config.server.maintenance.maintenance = Switch::Off).await;
    let mut worker = Worker::start(&gateway).await;
    worker.run("SELECT queue.metadata_queue_schedule('tick', '* * * * * *', 'jobs', '{}')").await;
    for _ in 0..3 {
        assert_eq!(worker.wait_and_ack().await, 1);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gateway_announces_its_appends_without_the_poll() {
    let gateway = TestGateway::start().await;
    let second = Second::start(&gateway, any_port(), |_| {}).await;
    let mut worker = Worker::start(&gateway).await;
    worker.run("DROP FUNCTION queue.metadata_queue_kafka_queue_has_ready").await;
    for address in [gateway.address(), second.address()] {
        produce_one(&mut Client::connect(address).await, "jobs").await;
        assert_eq!(timeout(PATIENCE, worker.listener.recv()).await.unwrap().unwrap().payload(), "jobs");
    }
    second.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn released_expired_and_redriven_records_wake_a_worker_with_maintenance_off() {
    let gateway = TestGateway::start_with(|config| config.server.maintenance.maintenance = Switch::Off).await;
    let mut worker = Worker::start(&gateway).await;
    produce_one(&mut gateway.client().await, "jobs").await;
    let (receipt, _) = worker.wait_for_record("1 hour").await;
    worker.run(&format!("SELECT queue.metadata_queue_nack('{receipt}', '1 second')")).await;
    assert_eq!(worker.wait_for_record("1 second").await.1, 2);
    let (receipt, delivery_count) = worker.wait_for_record("1 hour").await;
    assert_eq!(delivery_count, 3);
    worker.run(&format!("SELECT queue.metadata_queue_reject('{receipt}')")).await;
    worker.run("SELECT queue.metadata_queue_redrive('workers')").await;
    assert_eq!(worker.wait_and_ack().await, 1);

    wait_for_sql(&mut worker.sql, "sum(offset_value) = 1 FROM queue.metadata_queue_consumer_offset").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_record_that_a_rolled_back_transaction_withheld_is_announced_again() {
    let gateway = TestGateway::start().await;
    let mut worker = Worker::start(&gateway).await;
    produce_one(&mut gateway.client().await, "jobs").await;
    let mut other = gateway.database().connection().await;
    let take = "BEGIN; SELECT * FROM queue.metadata_queue_receive('workers', 'jobs')";
    assert_eq!(sqlx::raw_sql(take).fetch_all(&mut other).await.unwrap().len(), 1);
    for _ in 0..2 {
        timeout(PATIENCE, worker.listener.recv()).await.unwrap().unwrap();
        assert_eq!(worker.receive("1 hour").await, None);
    }
    sqlx::raw_sql("ROLLBACK").execute(&mut other).await.unwrap();
    assert_eq!(worker.wait_and_ack().await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_metrics_count_records_by_state() {
    let gateway = TestGateway::start().await;
    let mut worker = Worker::start(&gateway).await;
    let mut client = gateway.client().await;
    for _ in 0..10 {
        produce_one(&mut client, "jobs").await;
    }
    worker
        .run(
            "CREATE TEMP TABLE taken AS SELECT * FROM queue.metadata_queue_receive('workers', 'jobs', 7, '1 hour');
             SELECT queue.metadata_queue_ack(receipt) FROM taken WHERE \"offset\" = 1;
             SELECT queue.metadata_queue_reject(receipt) FROM taken WHERE \"offset\" = 2;
             SELECT queue.metadata_queue_nack(receipt, '1 hour') FROM taken WHERE \"offset\" = 3",
        )
        .await;
    let labels = r#"consumergroup="workers",topic="jobs""#;
    until(gateway.http_address(), |series| {
        let records =
            |state| series.get(&format!("pgqueue_gateway_queue_records{{{labels},state=\"{state}\"}}")).copied();
        ["ready", "in_flight", "delayed", "dead"].map(records) == [3.0, 4.0, 1.0, 1.0].map(Some)
            && series.get(&format!("kafka_consumergroup_lag{{{labels},partition=\"0\"}}")) == Some(&8.0)
            && series.get(&format!("pgqueue_gateway_queue_oldest_seconds{{{labels}}}")).is_some_and(|age| *age > 0.0)
    })
    .await;
}

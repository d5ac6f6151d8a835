//! A topic `jobs` with the dead-letter topic `dlq.jobs`, for tests of redrive and of the sweep.

use sqlx::PgConnection;
use store::{NewTopic, Offset, PartitionKey, Store};
use testkit::TestDatabase;

use crate::{number, run, texts};

pub struct DeadQueue {
    pub database: TestDatabase,
    pub store: Store,
    pub sql: PgConnection,
}

impl DeadQueue {
    /// The group `copying` writes dead letters with a copy, `bare` without one, and other groups write none.
    pub async fn new(database: TestDatabase) -> Self {
        let (store, sql) = (database.store().clone(), database.connection().await);
        let mut queue = Self { database, store, sql };
        queue.create_topic("jobs", &[]).await;
        queue.create_topic("dlq.jobs", &[("errors.deadletterqueue.group.enable", "true")]).await;
        queue
            .run(
                "INSERT INTO queue.metadata_queue_kafka_config (resource_type, resource_name, configs) \
                 SELECT 'group', name, jsonb_build_object('errors.deadletterqueue.topic.name', 'dlq.jobs', \
                     'errors.deadletterqueue.copy.record.enable', (name = 'copying')::text) \
                 FROM unnest(ARRAY['copying', 'bare']) name",
            )
            .await;
        queue
    }

    pub async fn create_topic(&self, name: &str, configs: &[(&str, &str)]) {
        let configs = configs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let topic = NewTopic { name: name.to_owned(), partition_count: 2, configs };
        self.store.catalog.create_topic(&topic).await.unwrap();
    }

    pub async fn run(&mut self, sql: &str) {
        run(&mut self.sql, sql).await;
    }

    pub async fn texts(&mut self, sql: &str) -> Vec<String> {
        texts(&mut self.sql, sql).await
    }

    /// Sends records with the keys and values 1 to `count` to `jobs`, alternating between the partitions.
    pub async fn send(&mut self, count: i32) {
        let send = "SELECT queue.metadata_queue_send_text('jobs', n::text, n::text, partition => n % 2)";
        self.run(&format!("{send} FROM generate_series(1, {count}) n")).await;
        self.drain_outbox().await;
    }

    pub async fn drain_outbox(&self) {
        while !self.store.log.append_sent().await.unwrap().is_empty() {}
    }

    /// Receives all ready records of `jobs`, passes them to `ack` or `reject`, and returns their number.
    pub async fn settle_all(&mut self, group: &str, function: &str) -> i64 {
        let settle = format!(
            "SELECT coalesce((SELECT queue.metadata_queue_{function}(array_agg(receipt)) \
             FROM queue.metadata_queue_receive('{group}', 'jobs', 1000) HAVING count(*) > 0), 0)::bigint"
        );
        let mut total = 0;
        while let settled @ 1.. = number(&mut self.sql, &settle).await {
            total += settled;
        }
        total
    }

    pub async fn reject_all(&mut self, group: &str) -> i64 {
        let rejected = self.settle_all(group, "reject").await;
        self.drain_outbox().await;
        rejected
    }

    /// Moves the log start of both partitions to `offset`, or to the log end if that is lower.
    pub async fn expire(&self, topic: &str, offset: i64) {
        let id = self.store.catalog.topic(topic).await.unwrap().unwrap().id;
        let ends = self.store.log.ends(&[PartitionKey::new(id, 0), PartitionKey::new(id, 1)]).await.unwrap();
        let starts = ends.iter().map(|(key, end)| (*key, end.high.min(Offset::new(offset))));
        self.store.delete_records(&starts.collect()).await.unwrap();
    }

    /// The number of dead records of each group, as `group count`.
    pub async fn dead(&mut self) -> Vec<String> {
        let count = "SELECT consumer_group || ' ' || count(*) FROM queue.metadata_queue_dead_records";
        self.texts(&format!("{count} GROUP BY consumer_group ORDER BY 1")).await
    }
}

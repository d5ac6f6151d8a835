//! Captures and sinks. In the SQL of these tests, `@name` stands for `queue.metadata_queue_name`.

mod application;
mod capture;
mod constraints;
mod differences;
mod formats;
mod meaning;
mod old_snapshot;
mod operation;
mod privileges;
mod resync;
mod sink;

use std::time::Duration;

use gateway::config::Config;
use rdkafka::{
    ClientConfig, Message, Offset, TopicPartitionList,
    consumer::{BaseConsumer, Consumer},
    message::{Headers, OwnedMessage},
    producer::{FutureProducer, FutureRecord},
};
use serde_json::Value;
use sqlx::{AssertSqlSafe, PgConnection, Row};
use testkit::{PATIENCE, TestGateway, Wait, with_registry};

/// A connection of the application.
struct Sql(PgConnection);

fn expand(sql: &str) -> AssertSqlSafe<String> {
    AssertSqlSafe(sql.replace('@', "queue.metadata_queue_"))
}

impl Sql {
    async fn run(&mut self, sql: &str) {
        sqlx::raw_sql(expand(sql)).execute(&mut self.0).await.expect(sql);
    }

    /// The first value of `SELECT {query}`, or an empty string for NULL or no row.
    async fn text(&mut self, query: &str) -> String {
        let row = sqlx::raw_sql(expand(&format!("SELECT (SELECT {query})::text"))).fetch_one(&mut self.0).await;
        row.expect(query).get::<Option<String>, _>(0).unwrap_or_default()
    }

    async fn fails(&mut self, sql: &str, message: &str) {
        let error = sqlx::raw_sql(expand(sql)).execute(&mut self.0).await.expect_err(sql).to_string();
        assert!(error.contains(message), "{sql}: {error}");
    }

    async fn wait(&mut self, query: &str, expected: &str) {
        let wait = Wait::start();
        loop {
            let found = self.text(query).await;
            if found == expected {
                return;
            }
            let connectors = self.text("json_agg((c.name, c.state, c.backlog, c.error)) FROM @connectors c").await;
            wait.pause(format!("{query} is {found}, not {expected}; {connectors}")).await;
        }
    }

    /// Waits until the table's rows, in the order of their first column, have this text.
    async fn wait_for_rows(&mut self, table: &str, expected: &str) {
        self.wait(&format!("string_agg(t::text, ' ') FROM (SELECT * FROM {table} ORDER BY 1) t"), expected).await;
    }

    async fn wait_for_error(&mut self, part: &str) {
        self.wait(&format!("bool_or(state = 'failed' AND strpos(error, $${part}$$) > 0) FROM @connectors"), "true")
            .await;
    }

    async fn wait_for_warning(&mut self, part: &str) {
        self.wait(&format!("bool_or(strpos(warning, $${part}$$) > 0) FROM @connectors"), "true").await;
    }

    async fn warnings(&mut self) -> String {
        self.text("string_agg(warning, E'\\n') FROM @connectors").await
    }

    /// Returns the numbers of missing, changed, extra and moved rows.
    async fn resync(&mut self, name: &str, dry_run: bool) -> String {
        self.run(&format!("SELECT @resync('{name}', {dry_run})")).await;
        let of = |field: &str| {
            format!(
                "{field} FROM @connectors, jsonb_to_record(resync) r(phase text, missing int, changed int, extra int, moved int) WHERE name = '{name}'"
            )
        };
        self.wait(&of("coalesce(resync->>'error', phase)"), "done").await;
        self.settle().await;
        self.text(&of("concat_ws(' ', missing, changed, extra, moved)")).await
    }

    /// Waits until every change is in its topic, and every sink has written it.
    async fn settle(&mut self) {
        let is_idle =
            "bool_and(state = 'running' AND backlog = 0) AND NOT EXISTS (TABLE @kafka_outbox) FROM @connectors";
        self.wait(is_idle, "true").await;
    }

    async fn assert_equal(&mut self, table: &str, copy: &str) {
        let missing = |a, b| format!("(SELECT t::text FROM {a} t EXCEPT ALL SELECT t::text FROM {b} t)");
        let both = format!("{} UNION ALL {}", missing(table, copy), missing(copy, table));
        assert_eq!(self.text(&format!("string_agg(t, E'\\n') FROM ({both} LIMIT 20) d(t)")).await, "", "{copy}");
    }
}

struct Fixture {
    gateway: TestGateway,
    sql: Sql,
}

impl Fixture {
    async fn start(setup: &str) -> Self {
        Self::on(TestGateway::start_with(options).await, setup).await
    }

    async fn on(gateway: TestGateway, setup: &str) -> Self {
        let mut sql = Sql(gateway.database().connection().await);
        sql.run(setup).await;
        Self { gateway, sql }
    }

    async fn session(&self) -> Sql {
        Sql(self.gateway.database().connection().await)
    }

    fn client(&self) -> ClientConfig {
        let mut config = ClientConfig::new();
        config.set("bootstrap.servers", self.gateway.bootstrap()).set("group.id", "reader");
        config
    }

    /// The current records of the topic, partition by partition.
    fn records(&self, topic: &str) -> Vec<OwnedMessage> {
        let consumer: BaseConsumer = self.client().set("fetch.wait.max.ms", "10").create().unwrap();
        let partitions = consumer.fetch_metadata(Some(topic), PATIENCE).unwrap().topics()[0].partitions().len();
        let (mut assignment, mut count) = (TopicPartitionList::new(), 0);
        for partition in 0..partitions as i32 {
            let (start, end) = consumer.fetch_watermarks(topic, partition, PATIENCE).unwrap();
            count += (end - start) as usize;
            assignment.add_partition_offset(topic, partition, Offset::Offset(start)).unwrap();
        }
        consumer.assign(&assignment).unwrap();
        let (wait, mut records) = (Wait::start(), Vec::new());
        while records.len() < count {
            wait.check(format!("{} of {count} records", records.len()));
            records.extend(consumer.poll(Duration::from_millis(100)).map(|record| record.unwrap().detach()));
        }
        records.sort_by_key(Message::partition);
        records
    }

    /// Each event as `op before after`, or `tombstone key`, without quotes.
    async fn events(&mut self, topic: &str) -> Vec<String> {
        self.sql.settle().await;
        self.published_events(topic)
    }

    fn published_events(&self, topic: &str) -> Vec<String> {
        let describe = |record: &OwnedMessage| match json(record.payload()) {
            Value::Null => format!("tombstone {}", json(record.key())),
            event => {
                let parts = ["op", "before", "after"].map(|name| &event[name]).into_iter();
                Vec::from_iter(parts.filter(|part| !part.is_null()).map(Value::to_string)).join(" ")
            }
        };
        self.records(topic).iter().map(|record| describe(record).replace('"', "")).collect()
    }

    /// An empty key or value is null.
    async fn produce<T: AsRef<[u8]>>(&self, topic: &str, records: &[(&str, T)]) {
        self.produce_all(&[(topic.to_owned(), records)]).await;
    }

    async fn produce_all<K: AsRef<[u8]>, V: AsRef<[u8]>>(&self, topics: &[(String, &[(K, V)])]) {
        let producer: FutureProducer = self.client().set("compression.codec", "zstd").create().unwrap();
        let records = topics.iter().flat_map(|(topic, records)| records.iter().map(move |record| (topic, record)));
        let sends = Vec::from_iter(records.map(|(topic, (key, value))| {
            let mut record = FutureRecord::to(topic).partition(0).timestamp(1_700_000_000_123);
            record.key = Some(key.as_ref()).filter(|key| !key.is_empty());
            record.payload = Some(value.as_ref()).filter(|value| !value.is_empty());
            producer.send_result(record).unwrap()
        }));
        for send in sends {
            send.await.unwrap().unwrap();
        }
    }

    /// Deletes every current record, as retention would.
    async fn expire(&mut self, topic: &str) {
        let partitions = self.sql.text(&format!("partitions FROM @topics WHERE topic = '{topic}'")).await;
        for partition in 0..partitions.parse().unwrap() {
            self.gateway.client().await.call(2, crate::samples::delete_records(topic, partition, -1)).await;
        }
    }
}

fn options(config: &mut Config) {
    with_registry(config);
    crate::console::enable(config);
}

fn json(bytes: Option<&[u8]>) -> Value {
    bytes.map_or(Value::Null, |bytes| serde_json::from_slice(bytes).unwrap())
}

fn header(record: &OwnedMessage, name: &str) -> Option<String> {
    let value = record.headers()?.iter().find(|header| header.key == name)?.value?;
    Some(String::from_utf8_lossy(value).into_owned())
}

/// Runs every statement that a gateway has for connectors.
pub(crate) async fn copy_a_table(connection: &mut PgConnection) {
    for (sql, condition) in [
        (
            "CREATE TABLE queue.a (id int PRIMARY KEY); CREATE TABLE queue.b (id int PRIMARY KEY CHECK (id < 3)); \
             INSERT INTO queue.a VALUES (1); SELECT @capture('queue.a', 'copied', name => 'a'); \
             SELECT @sink('copied', 'queue.b', 'rejected', name => 'b')",
            "count(*) = 1 FROM queue.b",
        ),
        ("SELECT @resync('a'); SELECT @resync('b')", "bool_and(resync->>'phase' = 'done') FROM @connectors"),
        (
            "ALTER TABLE queue.a ADD note text; INSERT INTO queue.a VALUES (2), (3); SELECT @remove_connector('a')",
            "array_agg((name, records, dead_letters))::text = '{\"(b,2,1)\"}' FROM @connectors",
        ),
    ] {
        sqlx::raw_sql(expand(sql)).execute(&mut *connection).await.unwrap();
        testkit::wait_for_sql(connection, &expand(condition).0).await;
    }
}

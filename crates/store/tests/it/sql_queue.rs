//! The SQL functions of queue workers (docs/design/queues.md).

use sqlx::{AssertSqlSafe, PgConnection, Row, postgres::PgRow};
use testkit::{TestDatabase, Wait};

mod bounded_work;
mod consume;
mod dead_letters;
mod decoding;
mod enqueue_many;
mod fast_path;
mod handover;
mod isolation;
mod jobs;
mod key_order;
mod limits;
mod model;
mod offset_changes;
mod old_snapshot;
mod priorities;
mod privileges;
mod retention;
mod schedule_times;
mod schedules;
mod settings;
mod settle;
mod steering;

const ISOLATION_LEVELS: [&str; 3] = ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"];
/// A visibility timeout that has expired by the next statement.
const EXPIRED: &str = "1 microsecond";
const STALE: &str = "55000";

#[derive(Debug, Clone)]
struct Job {
    receipt: String,
    partition: i32,
    offset: i64,
    value: Option<Vec<u8>>,
    priority: i32,
    delivery_count: i32,
}

fn offsets(jobs: &[Job]) -> Vec<i64> {
    jobs.iter().map(|job| job.offset).collect()
}

fn values(jobs: &[Job]) -> Vec<String> {
    jobs.iter().map(|job| String::from_utf8(job.value.clone().unwrap()).unwrap()).collect()
}

/// A worker of the group `g` on the topic `log`. In its statements, `q_` stands for the schema and the prefix.
pub struct Session(PgConnection);

impl Session {
    pub async fn new(database: &TestDatabase) -> Self {
        let mut session = Self(database.connection().await);
        // A call that waits for another worker fails instead of hanging the test.
        session.run("SET lock_timeout = '20s'").await;
        session
    }

    /// Holds a snapshot that is old enough for the queues to raise their floors.
    pub async fn with_old_snapshot(database: &TestDatabase) -> Self {
        let (mut holder, mut other) = (Self::new(database).await, Self::new(database).await);
        holder.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT").await;
        other.run("DO $$BEGIN FOR i IN 1 .. 600 LOOP PERFORM pg_current_xact_id(); ROLLBACK; END LOOP; END$$").await;
        holder
    }

    /// Creates the topic and sends it that many records.
    async fn with_backlog(database: &TestDatabase, partitions: i32, records: i32) -> Self {
        let mut session = Self::new(database).await;
        session.run(&format!("SELECT q_create_topic('log', {partitions})")).await;
        session.send(records, "").await;
        session
    }

    /// `arguments` are further named arguments of `send_batch`.
    async fn send(&mut self, records: i32, arguments: &str) {
        let column = |value| format!("ARRAY(SELECT {value} FROM generate_series(0, {records} - 1) i)");
        let (keys, values) = (column("i::text"), column("convert_to(i::text, 'UTF8')"));
        self.run(&format!("SELECT q_send_batch('log', {keys}, {values} {arguments})")).await;
        self.drain_outbox().await;
    }

    pub async fn drain_outbox(&mut self) {
        while self.text("SELECT count(*) FROM q_kafka_empty_outbox(50000)").await != "0" {}
    }

    /// Moves the log start of the first partition, as DeleteRecords does.
    async fn set_log_start(&mut self, offset: i64) {
        let row = format!("SELECT 1, 0, {offset} + 1, max(enqueue_seq) + 1 FROM q_message");
        let upsert = "ON CONFLICT (topic_id, partition_id) DO UPDATE SET log_start_seq = excluded.log_start_seq";
        self.run(&format!(
            "INSERT INTO q_kafka_partition (topic_id, partition_id, log_start_seq, next_seq) {row} {upsert}"
        ))
        .await;
    }

    /// Does what the maintenance gateway does after the first `receive`.
    async fn refresh_layouts(&mut self) {
        self.run("SELECT q_kafka_queue_refresh_layouts(1, q_kafka_queue_token(), now() - interval '15 minutes')").await;
    }

    async fn configure(&mut self, configs: &str) {
        let upsert = "ON CONFLICT (resource_type, resource_name) DO UPDATE SET configs = excluded.configs";
        self.run(&format!("INSERT INTO q_kafka_config VALUES ('group', 'g', '{configs}') {upsert}")).await;
    }

    async fn try_run(&mut self, sql: &str) -> Result<(), sqlx::Error> {
        sqlx::raw_sql(qualified(sql)).execute(&mut self.0).await.map(drop)
    }

    pub async fn run(&mut self, sql: &str) {
        self.try_run(sql).await.expect(sql);
    }

    /// The SQLSTATE and the message of a statement that must fail.
    async fn error(&mut self, sql: &str) -> (String, String) {
        let error = self.try_run(sql).await.expect_err(sql).into_database_error().unwrap();
        (error.code().unwrap().into_owned(), error.message().to_owned())
    }

    /// All rows, with spaces between columns and commas between rows.
    pub async fn text(&mut self, sql: &str) -> String {
        let sql = format!("SELECT translate(r::text, ',()', ' ') FROM ({sql}) r");
        let rows: Vec<String> = sqlx::query_scalar(qualified(&sql)).fetch_all(&mut self.0).await.expect(&sql);
        rows.join(", ")
    }

    async fn receive_for(&mut self, records: i32, timeout: &str) -> Vec<Job> {
        let sql = qualified("SELECT * FROM q_receive('g', 'log', $1, $2::interval)");
        let job = |row: PgRow| Job {
            receipt: row.get("receipt"),
            partition: row.get("partition"),
            offset: row.get("offset"),
            value: row.get("value"),
            priority: row.get("priority"),
            delivery_count: row.get("delivery_count"),
        };
        sqlx::query(sql).bind(records).bind(timeout).map(job).fetch_all(&mut self.0).await.unwrap()
    }

    async fn receive(&mut self, records: i32) -> Vec<Job> {
        self.receive_for(records, "1 hour").await
    }

    /// Runs `call`, whose `$1` is the receipts. Returns the count or the SQLSTATE.
    async fn settle(&mut self, call: &str, jobs: &[Job]) -> Result<i32, String> {
        let receipts: Vec<&str> = jobs.iter().map(|job| job.receipt.as_str()).collect();
        let query = sqlx::query_scalar(qualified(&format!("SELECT q_{call}"))).bind(receipts);
        query.fetch_one(&mut self.0).await.map_err(|error| error.into_database_error().unwrap().code().unwrap().into())
    }

    async fn ack(&mut self, jobs: &[Job]) {
        assert_eq!(self.settle("ack($1)", jobs).await, Ok(jobs.len() as i32));
    }

    /// Ready, in flight, delayed and dead.
    async fn counts(&mut self) -> String {
        self.text("SELECT ready, in_flight, delayed, dead FROM q_queues WHERE consumer_group = 'g'").await
    }

    /// The published offsets, after a sweep.
    async fn start_offsets(&mut self) -> String {
        self.run("SELECT q_kafka_queue_sweep(id) FROM q_kafka_queue_unswept() id").await;
        self.text("SELECT offset_value FROM q_consumer_offset WHERE consumer_group = 'g' ORDER BY partition_id").await
    }

    /// Polls until a record is ready.
    async fn wait_for_jobs(&mut self) -> Vec<Job> {
        let wait = Wait::start();
        loop {
            let jobs = self.receive(100).await;
            if !jobs.is_empty() {
                return jobs;
            }
            wait.pause("a ready record").await;
        }
    }
}

fn qualified(sql: &str) -> AssertSqlSafe<String> {
    AssertSqlSafe(sql.replace(" q_", " queue.metadata_queue_").replace("(q_", "(queue.metadata_queue_"))
}

//! Gateways, topics and SQL sessions for the tests of stalls.

use std::net::SocketAddr;

use kafka_protocol::messages::{CreateTopicsRequest, create_topics_request::CreatableTopic};
use sqlx::{AssertSqlSafe, Connection, PgConnection};
use testkit::{Client, TestDatabase, wait_until};

use super::requests::{commit, fetch, plain, produce, text};
use crate::{process::GatewayProcess, supervised::health};

/// Starts a gateway and creates topics, whose ids count from 1.
pub async fn start(url: &str, options: &[&str], topics: &[&str]) -> GatewayProcess {
    let gateway = GatewayProcess::start(url, &[&["--message-max-bytes", "50000000"], options].concat());
    wait_until("ready", async || health(gateway.http_address()).status.success()).await;
    create_topics(gateway.address(), topics).await;
    gateway
}

pub async fn create_topics(gateway: SocketAddr, topics: &[&str]) {
    for name in topics {
        let topic = CreatableTopic::default().with_name(text(name)).with_num_partitions(1).with_replication_factor(1);
        let request = CreateTopicsRequest::default().with_topics(vec![topic]);
        assert_eq!(Client::connect(gateway).await.call(5, request).await.topics[0].error_code, 0);
    }
}

/// Produces to, fetches from and commits an offset for the topic `other`.
pub async fn assert_other_topic_works(gateway: SocketAddr) {
    assert_eq!(produce(gateway, "other", plain(1, 1)).await, 0);
    assert_eq!(fetch(gateway, "other").await, 0);
    assert_eq!(commit(gateway, "other".to_owned(), "other", 1).await, 0);
}

/// A session in whose statements `@` stands for the schema and the table prefix.
pub struct Sql(PgConnection);

impl Sql {
    pub async fn open(database: &TestDatabase, statements: &str) -> Self {
        Self::connect(database.url(), statements).await
    }

    pub async fn connect(url: &str, statements: &str) -> Self {
        let mut sql = Self(PgConnection::connect(url).await.unwrap());
        sql.run(statements).await;
        sql
    }

    pub async fn run(&mut self, statements: &str) {
        sqlx::raw_sql(qualified(statements)).execute(&mut self.0).await.expect(statements);
    }

    pub async fn count(&mut self, from: &str) -> i64 {
        sqlx::query_scalar(qualified(&format!("SELECT count(*) FROM {from}"))).fetch_one(&mut self.0).await.expect(from)
    }

    pub async fn wait_for_sessions(&mut self, minimum: i64, condition: &str) {
        let from = format!("pg_stat_activity WHERE datname = current_database() AND {condition}");
        wait_until(condition, async || self.count(&from).await >= minimum).await;
    }

    /// Holds every change of a message row that matches `condition`, until [`Sql::open_gate`].
    pub async fn close_gate(&mut self, event: &str, condition: &str) {
        self.run(&format!(
            "SELECT pg_advisory_lock(1, 1);
             CREATE OR REPLACE FUNCTION gate() RETURNS trigger LANGUAGE plpgsql SET lock_timeout = 0 AS
             $$BEGIN PERFORM pg_advisory_xact_lock_shared(1, 1); RETURN coalesce(NEW, OLD); END$$;
             CREATE TRIGGER gate_{event} BEFORE {event} ON @message FOR EACH ROW WHEN ({condition}) EXECUTE FUNCTION gate()"
        ))
        .await;
    }

    pub async fn open_gate(&mut self) {
        self.run("SELECT pg_advisory_unlock_all()").await;
    }
}

fn qualified(sql: &str) -> AssertSqlSafe<String> {
    AssertSqlSafe(sql.replace('@', "queue.metadata_queue_"))
}

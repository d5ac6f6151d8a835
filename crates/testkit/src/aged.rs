//! A database with months of history, built in seconds.

use sqlx::{AssertSqlSafe, PgConnection};
use wire::batch::{BatchBuilder, TimestampType};

use crate::TestDatabase;

/// The size of a history. Rows, groups, transactional IDs, schemas and restarts all grow with the days.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Age {
    /// Each has a time partition. The last is today.
    pub days: u32,
    /// Multiplies the rows of each day. With 0, only the empty topics are created.
    pub volume: u32,
}

impl Age {
    /// About 200,000 rows.
    pub const STANDARD: Age = Age { days: 90, volume: 1 };
}

impl TestDatabase {
    /// Adds [`TestDatabase::add_past_days`] and [`TestDatabase::add_history`] with the prefix `aged`.
    pub async fn age(&self, age: Age) {
        self.add_past_days(age.days).await;
        self.add_history("aged", age).await;
    }

    /// Creates the time partitions of past days, and a restart on each. Call it once, before a gateway starts.
    pub async fn add_past_days(&self, days: u32) {
        let sql = include_str!("aged/past_days.sql").replace(":days", &days.to_string());
        run(&mut self.connection().await, &sql).await;
    }

    /// Creates the topics, groups and schemas of `aged/history.sql`, whose names start with `prefix`.
    pub async fn add_history(&self, prefix: &str, age: Age) {
        let mut batch = BatchBuilder::new(0, -1, TimestampType::CreateTime);
        for offset in 0..10 {
            batch.push(offset, 1_000, Some(b"key"), Some(&[b'v'; 60]), std::iter::empty()).unwrap();
        }
        let batch: String = batch.finish().iter().map(|byte| format!("{byte:02x}")).collect();
        let sql = include_str!("aged/history.sql")
            .replace(":prefix", prefix)
            .replace(":days", &age.days.to_string())
            .replace(":volume", &age.volume.to_string())
            .replace(":batch", &batch);
        run(&mut self.connection().await, &sql).await;
    }
}

async fn run(connection: &mut PgConnection, sql: &str) {
    sqlx::raw_sql(AssertSqlSafe(sql)).execute(connection).await.expect("the aged database's script");
}

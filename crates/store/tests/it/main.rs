//! The store against a real Postgres; every test has a database of its own.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)] // so do the helpers of tests
#![allow(unreachable_pub)] // modules of one test binary

mod append;
mod backdated_rows;
mod browse;
mod catalog;
mod compaction;
mod concurrent_maintenance;
mod configs;
mod conversion;
mod dead_queue;
mod deleted_records;
mod deleted_rows;
mod dropped_objects;
mod ends;
mod erasure;
mod expiry;
mod groups;
mod leases;
mod line_endings;
mod locked;
mod maintenance;
mod migrate;
mod migrators;
mod nodes;
mod obstacles;
mod offsets;
mod outbox;
mod outbox_arguments;
mod outbox_cursor;
mod outbox_order;
mod partman;
mod pgpool;
mod pgqueue;
mod plpgsql_check;
mod pool;
mod predicted_appends;
mod primary_change;
mod privileges;
mod producers;
mod public_api;
mod queue_sweep;
mod read;
mod records;
mod redrive;
mod refused;
mod registrations;
mod replicas;
mod replication;
mod request_counter;
mod retention;
mod retention_classes;
mod retention_columns;
mod retention_limits;
mod round_trips;
mod segments;
mod send_batch;
mod send_scheduling;
mod send_upgrade;
mod server;
mod server_settings;
mod slots;
mod sql_queue;
mod standby;
mod tables_file;
mod tail;
mod texts;
mod time_partition_space;
mod time_partitions;
mod transactions;
mod usage;
mod views;

use sqlx::{AssertSqlSafe, PgConnection};

/// How many advisory locks are held in this database; other tests hold some in theirs.
const ADVISORY_LOCKS: &str = "SELECT count(*) FROM pg_locks l JOIN pg_database d ON d.oid = l.database \
     WHERE l.locktype = 'advisory' AND d.datname = current_database()";

/// Runs statements that a test has no further question about.
async fn run(connection: &mut PgConnection, sql: &str) {
    sqlx::raw_sql(AssertSqlSafe(sql)).execute(connection).await.expect(sql);
}

/// The first column of all rows.
async fn texts(connection: &mut PgConnection, sql: &str) -> Vec<String> {
    sqlx::query_scalar(AssertSqlSafe(sql)).fetch_all(connection).await.expect(sql)
}

/// A number: a count, mostly.
async fn number(connection: &mut PgConnection, sql: &str) -> i64 {
    sqlx::query_scalar(AssertSqlSafe(sql)).fetch_one(connection).await.expect(sql)
}

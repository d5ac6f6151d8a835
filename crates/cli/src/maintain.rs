//! `maintain`: does once what a gateway does in the background, and says what it was.

use std::time::Duration;

use clap::Args;
use store::{Abandoned, ExpiredRecords, PostgresConfig, ReadOnlyMode, RetentionConfig, Store, StoreConfig, StoreError};
use tokio::time::sleep;

use crate::{failure::Failure, migrate, output, units};

/// Retention runs that lose a lock to a gateway or a SQL job are repeated.
const ATTEMPTS: u32 = 4;
/// A rewrite needs this much free space, and as much for its WAL.
const MAX_REWRITE_BYTES: u64 = 256 * 1024 * 1024;
/// VACUUM keeps the deleted rows that a running transaction can still see.
const VACUUM_ATTEMPTS: u32 = 5;
const VACUUM_PAUSE: Duration = Duration::from_secs(2);

#[derive(Debug, Clone, Args)]
pub(crate) struct MaintainOptions {
    /// List the records that retention would delete, without changing anything
    #[arg(long)]
    dry_run: bool,

    /// Also return the space of deleted rows to the file system, even if the database has been made read-only
    ///
    /// Overrides `default_transaction_read_only`, vacuums the tables, and rewrites time partitions that are mostly empty
    /// and hold up to 256 MiB. Each rewrite blocks all topics for up to 20 seconds. Creates no time partitions.
    #[arg(long, conflicts_with = "dry_run")]
    free_space: bool,

    #[command(flatten)]
    postgres: PostgresConfig,

    #[command(flatten)]
    retention: RetentionConfig,
}

pub(crate) async fn run(options: MaintainOptions) -> Result<(), Failure> {
    let MaintainOptions { dry_run, free_space, mut postgres, retention } = options;
    if dry_run {
        postgres.read_only_mode = ReadOnlyMode::Inspect;
    } else if free_space {
        postgres.read_only_mode = ReadOnlyMode::Override;
    }
    let config = StoreConfig { postgres, retention, ..StoreConfig::default() };
    let unregisters = config.retention.unregister_abandoned_groups;
    let store = Store::connect(config).map_err(Failure::refused)?;
    migrate::require_current(&store).await?;
    if dry_run {
        let records = store.retention.would_apply().await.map_err(Failure::failed)?;
        let mut lines: Vec<String> = records.iter().map(|records| format!("{} would expire", line(records))).collect();
        lines.push(format!("partitions with records to delete: {}", records.len()));
        store.close().await;
        return output::print(&lines);
    }
    output::print(store.schema.ddl_suspension().await.map_err(Failure::failed)?.as_slice())?;
    // Each step is told when it is done: a later one may fail.
    if free_space {
        let used = store.retention.storage_use().await.map_err(Failure::failed)?;
        output::print(&[format!("size before: {}", units::bytes(used.total_bytes.cast_signed()))])?;
    } else {
        let made = store.schema.ensure_time_partitions().await.map_err(Failure::failed)?;
        output::print(&migrate::describe_time_partitions(&made))?;
        store.schema.divide_time_partitions(false).await.map_err(Failure::failed)?;
    }
    let applied = apply_retention(&store).await;
    if free_space {
        output::print(&reclaim_space(&store).await.map_err(Failure::failed)?)?;
        if let Some(name) = store.retention.unshrunk_time_partitions().first() {
            return Err(Failure::failed(format!(
                "cannot rewrite time partition {name}, so its space was not freed; end long queries and backups, and run \
                 this command again"
            )));
        }
    }
    applied?;
    let abandoned = store.retention.look_for_abandoned().await.map_err(Failure::failed)?;
    let what = if unregisters { "unregistered" } else { "still registered (see --unregister-abandoned-groups)" };
    let abandoned = abandoned.iter().map(|Abandoned { group, topic, silent_for }| {
        format!("group {group} on topic {topic}: no heartbeat for {}, {what}", units::duration(*silent_for))
    });
    store.close().await;
    output::print(&abandoned.collect::<Vec<_>>())
}

async fn apply_retention(store: &Store) -> Result<(), Failure> {
    let (mut lines, mut rows, mut superseded, mut outcome) = (Vec::new(), 0, 0, Ok(()));
    for _ in 0..ATTEMPTS {
        let removed = store.retention.apply().await;
        lines.extend(removed.records.iter().map(|records| format!("{} expired", line(records))));
        lines.extend(removed.time_partitions.iter().map(|name| format!("dropped time partition {name}")));
        lines.extend(removed.shrunk_time_partitions.iter().map(|name| format!("shrank time partition {name}")));
        let of_topics = store.retention.forget_deleted_topics().await;
        rows += removed.rows + of_topics.as_ref().copied().unwrap_or_default();
        superseded += removed.superseded;
        outcome = removed.complete().and(of_topics).map(drop);
        if !outcome.as_ref().is_err_and(StoreError::is_contended) {
            break;
        }
    }
    if superseded > 0 {
        lines.push(format!("records removed by compaction: {superseded}"));
    }
    lines.push(format!("rows deleted: {rows}"));
    output::print(&lines)?;
    outcome.map_err(Failure::failed)
}

/// Returns the summary.
async fn reclaim_space(store: &Store) -> Result<Vec<String>, StoreError> {
    let (mut lines, mut attempts) = (Vec::new(), 0);
    let used = loop {
        let shrunk = store.retention.reclaim_space(MAX_REWRITE_BYTES).await?;
        lines.extend(shrunk.iter().map(|name| format!("shrank time partition {name}")));
        let used = store.retention.storage_use().await?;
        attempts += 1;
        if used.dead_rows == 0 || attempts == VACUUM_ATTEMPTS {
            break used;
        }
        sleep(VACUUM_PAUSE).await;
    };
    lines.push(format!("size after: {}", units::bytes(used.total_bytes.cast_signed())));
    if used.dead_rows > 0 {
        lines.push(format!(
            "{} deleted rows still take space; end long transactions, and run this command again as the owner of the tables",
            used.dead_rows
        ));
    }
    Ok(lines)
}

fn line(records: &ExpiredRecords) -> String {
    let ExpiredRecords { topic, partition, from, until, reason } = records;
    format!(
        "topic {topic} partition {}: offsets {} to {} ({reason})",
        partition.partition_id,
        from.get(),
        until.get() - 1
    )
}

//! What one gateway does for all of them: the one that has coordinator slot 0.
//!
//! The lease on that slot is enough. A live gateway always has it, or gets it when the lease of a dead one is over,
//! and all of this may wait for so long. It is only there to save work: each of these statements is harmless when two
//! gateways run it at the same moment, as one may that has lost the slot and does not know yet. Nothing here needs to
//! name the fencing number, therefore; work that does is to take it from [`Membership`](crate::membership::Membership).

use std::{sync::Arc, time::Duration};

use futures::future::BoxFuture;
use store::{Abandoned, StoreError, TableSpace};
use tokio::time::{Instant, sleep};
use tracing::{debug, info, warn};

use super::ready::advance_sequences;
use crate::{
    config::Switch,
    operations::Shared,
    runtime::periodic::{Next, Periodic, always, never},
};

const SLOT: i32 = 0;
const MAX_CLEANUP_PAUSE: Duration = Duration::from_secs(60);

pub(super) const FOR_ALL: [Periodic<Shared>; 23] = [
    Periodic {
        name: "maintain the time partitions",
        // A look costs little, and without a time partition for now nothing can be written.
        period: |_| Duration::from_secs(60),
        turn: slot_is_owned,
        wake: never,
        run: |shared| Box::pin(keep_time_partitions(shared)),
    },
    Periodic {
        name: "divide the current time partition by retention class",
        period: |_| Duration::from_secs(3_600),
        // Only this gateway knows at once that a client has changed a topic.
        turn: |shared| Box::pin(shared.readiness.prepared()),
        wake: |shared| Box::pin(shared.store.catalog.topic_changed()),
        run: |shared| Box::pin(divide_current_time_partition(shared)),
    },
    Periodic {
        name: "rotate the order of the SQL outbox",
        period: |_| Duration::from_secs(30),
        turn: slot_is_owned,
        wake: never,
        run: |shared| Box::pin(async move { shared.store.log.rotate_outbox().await.map(|()| Next::InTime) }),
    },
    Periodic {
        name: "checkpoint the log end offsets",
        // Far less than the shortest retention, an hour.
        period: |_| Duration::from_secs(300),
        turn: slot_is_owned,
        wake: never,
        run: |shared| Box::pin(async move { shared.store.log.update_ledger().await.map(|_| Next::InTime) }),
    },
    Periodic {
        name: "remove expired partition leases",
        period: |_| Duration::from_secs(600),
        turn: slot_is_owned,
        wake: never,
        run: |shared| {
            Box::pin(async move { shared.store.groups.forget_partition_leases().await.map(|_| Next::InTime) })
        },
    },
    Periodic {
        name: "abort timed-out transactions",
        period: |shared| Duration::from_millis(shared.config.transactions.transaction_abort_interval_ms),
        turn: slot_is_owned,
        wake: never,
        run: |shared| Box::pin(end_old_transactions(shared)),
    },
    Periodic {
        name: "apply topic retention",
        period: |shared| Duration::from_millis(shared.config.maintenance.log_retention_check_interval_ms),
        turn: slot_is_owned,
        wake: never,
        run: |shared| Box::pin(apply_retention(shared)),
    },
    Periodic {
        name: "remove the records of deleted topics",
        // Kafka's `file.delete.delay.ms`.
        period: |_| Duration::from_secs(60),
        turn: slot_is_owned,
        wake: never,
        run: |shared| Box::pin(forget_deleted_topics(shared)),
    },
    Periodic {
        name: "free disk space",
        period: |_| Duration::from_secs(2),
        // Only the gateway that runs the server sees its volume.
        turn: always,
        wake: never,
        run: |shared| Box::pin(free_disk_space(shared)),
    },
    Periodic {
        name: "free space within the storage budget",
        period: |_| Duration::from_secs(2),
        turn: slot_is_owned,
        wake: never,
        run: |shared| Box::pin(free_budget_space(shared)),
    },
    Periodic {
        name: "repair the triggers of captures",
        period: |_| Duration::from_secs(10),
        turn: slot_is_owned,
        wake: never,
        run: |shared| Box::pin(repair_capture_triggers(shared)),
    },
    Periodic {
        // Separate from the cleanup, because its VACUUM can be slow.
        name: "release deleted WAL files",
        period: |_| Duration::from_secs(4),
        turn: always,
        wake: never,
        run: |shared| Box::pin(release_deleted_wal_files(shared)),
    },
    Periodic {
        name: "check for abandoned consumer groups",
        period: |_| Duration::from_secs(3_600),
        turn: slot_is_owned,
        wake: never,
        run: |shared| Box::pin(look_for_abandoned(shared)),
    },
    Periodic {
        name: "check for conflicting maintenance",
        period: |_| Duration::from_secs(3_600),
        turn: slot_is_owned,
        wake: never,
        run: |shared| Box::pin(log_retention_warnings(shared)),
    },
    Periodic {
        name: "advance identity sequences",
        period: |_| Duration::from_secs(30),
        turn: slot_is_owned,
        wake: never,
        run: |shared| Box::pin(async move { advance_sequences(&shared).await.map(|()| Next::InTime) }),
    },
    Periodic {
        name: "notify SQL workers of ready records",
        // An upper limit; `wake` sets the pace.
        period: |_| Duration::from_secs(4),
        turn: slot_is_owned,
        wake: |shared| Box::pin(shared.store.wake_ups.poll_is_due()),
        run: |shared| Box::pin(async move { shared.store.wake_ups.poll().await.map(|()| Next::InTime) }),
    },
    Periodic {
        // Not part of retention, so `--maintenance off` does not apply.
        name: "sweep the queues",
        period: |_| Duration::from_secs(1),
        turn: slot_is_owned,
        wake: never,
        run: |shared| Box::pin(sweep_queues(shared)),
    },
    Periodic {
        // Separate from the sweep, because decoding a batch can be slow.
        name: "write pending dead letters",
        period: |_| Duration::from_secs(1),
        turn: slot_is_owned,
        wake: never,
        run: |shared| Box::pin(write_dead_letters(shared)),
    },
    Periodic {
        name: "remove dead records that can no longer be redriven",
        period: |shared| Duration::from_millis(shared.config.maintenance.log_retention_check_interval_ms),
        turn: slot_is_owned,
        wake: never,
        run: |shared| Box::pin(purge_dead_records(shared)),
    },
    Periodic {
        name: "publish the scheduled jobs that are due",
        period: |shared| Duration::from_millis(if shared.store.wake_ups.may_have_queues() { 250 } else { 2_000 }),
        turn: slot_is_owned,
        wake: |shared| Box::pin(shared.store.queue_upkeep.schedule_is_due()),
        run: |shared| Box::pin(async move { shared.store.queue_upkeep.send_due_jobs().await.map(|()| Next::InTime) }),
    },
    Periodic {
        name: "merge the record counts of queues and delete expired unique keys",
        period: |_| Duration::from_secs(5),
        turn: slot_is_owned,
        wake: never,
        run: |shared| Box::pin(async move { shared.store.queue_upkeep.compact().await.map(|()| Next::InTime) }),
    },
    Periodic {
        name: "locate the records of logs in the time partitions",
        period: |_| Duration::from_secs(2),
        turn: slot_is_owned,
        wake: never,
        run: |shared| Box::pin(async move { paced(shared.store.queue_upkeep.refresh_layouts()).await }),
    },
    Periodic {
        // Without its layout, `receive` is many times slower, so it must not wait for thousands of other partitions.
        name: "locate the records of queues in the time partitions",
        period: |_| Duration::from_secs(1),
        turn: slot_is_owned,
        wake: never,
        run: |shared| Box::pin(refresh_queue_layouts(shared)),
    },
];

/// Runs for at most a fifth of the time while backdated rows keep invalidating the layouts.
async fn paced(refresh: impl Future<Output = Result<(), StoreError>>) -> Result<Next, StoreError> {
    let started = Instant::now();
    refresh.await?;
    sleep((started.elapsed() * 4).min(MAX_CLEANUP_PAUSE)).await;
    Ok(Next::InTime)
}

async fn refresh_queue_layouts(shared: Arc<Shared>) -> Result<Next, StoreError> {
    if !shared.store.wake_ups.may_have_queues() {
        return Ok(Next::InTime);
    }
    paced(shared.store.queue_upkeep.refresh_queue_layouts()).await
}

async fn sweep_queues(shared: Arc<Shared>) -> Result<Next, StoreError> {
    if shared.store.wake_ups.may_have_queues() {
        shared.store.queue_sweeper.sweep().await?;
    }
    Ok(Next::InTime)
}

async fn write_dead_letters(shared: Arc<Shared>) -> Result<Next, StoreError> {
    if shared.store.wake_ups.may_have_queues() {
        shared.store.pending_dead_letters.write().await?;
    }
    Ok(Next::InTime)
}

async fn purge_dead_records(shared: Arc<Shared>) -> Result<Next, StoreError> {
    if shared.store.wake_ups.may_have_queues() {
        match shared.store.queue_sweeper.purge_dead().await? {
            0 => {}
            records => info!(records, "removed dead records that can no longer be redriven"),
        }
    }
    Ok(Next::InTime)
}

async fn log_retention_warnings(shared: Arc<Shared>) -> Result<Next, StoreError> {
    for warning in shared.store.retention.warnings().await? {
        warn!("{warning}");
    }
    Ok(Next::InTime)
}

async fn end_old_transactions(shared: Arc<Shared>) -> Result<Next, StoreError> {
    let unused_ms = i64::from(shared.config.transactions.transactional_id_expiration_ms);
    shared.store.end_old_transactions(unused_ms).await.map(|()| Next::InTime)
}

async fn apply_retention(shared: Arc<Shared>) -> Result<Next, StoreError> {
    if shared.config.maintenance.maintenance == Switch::Off {
        // A pg_cron job cannot do this step.
        return shared.store.retention.trim_batches().await.map(|()| Next::InTime);
    }
    let expired_before = shared.store.queue_upkeep.expired().await?;
    let removed = shared.store.apply_retention().await;
    for partition in &removed.time_partitions {
        info!(%partition, "time partition dropped");
    }
    for partition in &removed.shrunk_time_partitions {
        info!(%partition, "time partition shrunk");
    }
    if !removed.records.is_empty() || removed.rows + removed.superseded > 0 {
        let (partitions, rows, superseded) = (removed.records.len(), removed.rows, removed.superseded);
        debug!(partitions, rows, superseded, "retention applied");
    }
    for (queue, total) in shared.store.queue_upkeep.expired().await? {
        let records = total - expired_before.get(&queue).unwrap_or(&0);
        if records > 0 {
            let (group, topic) = queue;
            warn!(
                group,
                topic,
                records,
                "retention removed records that a queue had not finished; add workers, raise the topic's retention \
                 limits, or delete the group if it is unused"
            );
        }
    }
    removed.complete().map(|_| Next::InTime)
}

/// Apart from retention, since it may take long.
async fn forget_deleted_topics(shared: Arc<Shared>) -> Result<Next, StoreError> {
    if shared.config.maintenance.maintenance == Switch::Off {
        return Ok(Next::InTime);
    }
    let rows = shared.store.retention.forget_deleted_topics().await?;
    if rows > 0 {
        info!(rows, "removed the records of deleted topics");
    }
    Ok(Next::InTime)
}

/// On a small volume, the intervals of retention and autovacuum are too long for a fast producer (storage.md D24).
async fn free_disk_space(shared: Arc<Shared>) -> Result<Next, StoreError> {
    let (disk, retention) = (&shared.limits.disk, &shared.store.retention);
    if !disk.volume().is_some_and(|volume| disk.start_cleanup(volume)) {
        return Ok(if disk.is_guarded() { Next::InTime } else { Next::Never });
    }
    // Whatever fails here, the space of the rows that were deleted is still freed.
    let deleted = apply_retention(Arc::clone(&shared)).await.and(forget_deleted_topics(Arc::clone(&shared)).await);
    retention.vacuum(|| disk.volume().map_or(0, |volume| volume.available_bytes)).await?;
    let mut reusable = TableSpace::default();
    if let Some(volume) = disk.volume().filter(|volume| volume.is_low()) {
        for partition in retention.shrink_urgently(volume.available_bytes).await? {
            info!(%partition, "time partition shrunk");
        }
        reusable = retention.reusable_space().await?;
    }
    disk.set_reusable(reusable);
    deleted
}

/// The server is shared with other applications, so the cleanup runs for about a fifth of the time.
async fn free_budget_space(shared: Arc<Shared>) -> Result<Next, StoreError> {
    let budget = &shared.limits.storage_budget;
    let Some(volume) = budget.volume().filter(|volume| volume.is_low()) else {
        return Ok(if budget.is_guarded() { Next::InTime } else { Next::Never });
    };
    let started = Instant::now();
    let deleted = apply_retention(Arc::clone(&shared)).await.and(forget_deleted_topics(Arc::clone(&shared)).await);
    for partition in shared.store.retention.reclaim_space(volume.available_bytes).await? {
        info!(%partition, "time partition shrunk");
    }
    budget.measurement_is_due.notify_one();
    sleep((started.elapsed() * 4).min(MAX_CLEANUP_PAUSE)).await;
    deleted
}

async fn repair_capture_triggers(shared: Arc<Shared>) -> Result<Next, StoreError> {
    if shared.store.cluster.has_connectors() {
        shared.store.connectors.repair_triggers().await?;
    }
    Ok(Next::InTime)
}

async fn release_deleted_wal_files(shared: Arc<Shared>) -> Result<Next, StoreError> {
    if shared.limits.disk.volume().is_some_and(|volume| volume.should_reconnect()) {
        shared.store.close_idle_connections().await;
    }
    Ok(if shared.limits.disk.is_guarded() { Next::InTime } else { Next::Never })
}

async fn look_for_abandoned(shared: Arc<Shared>) -> Result<Next, StoreError> {
    for Abandoned { group, topic, silent_for } in shared.store.retention.look_for_abandoned().await? {
        let unregistered = shared.store.config().retention.unregister_abandoned_groups;
        warn!(
            group,
            topic,
            silent_s = silent_for.as_secs(),
            unregistered,
            "a registered consumer group appears to be abandoned; it holds back aggressive retention until it is \
             unregistered (see --unregister-abandoned-groups)"
        );
    }
    Ok(Next::InTime)
}

/// Runs for at most half of the time while clients create many topics.
async fn divide_current_time_partition(shared: Arc<Shared>) -> Result<Next, StoreError> {
    if shared.config.maintenance.maintenance == Switch::Off {
        return Ok(Next::Never);
    }
    let started = Instant::now();
    shared.store.schema.divide_time_partitions(true).await?;
    sleep(started.elapsed()).await;
    Ok(Next::InTime)
}

/// Partitions for now and ahead, and the indexes that a migration had to leave for later; with `--no-migrate` they are
/// left to the next one.
async fn keep_time_partitions(shared: Arc<Shared>) -> Result<Next, StoreError> {
    shared.store.schema.maintain_time_partitions().await?;
    if shared.config.maintenance.maintenance != Switch::Off {
        shared.store.schema.divide_time_partitions(false).await?;
    }
    let complete = shared.config.no_migrate || shared.store.schema.build_indexes().await?;
    Ok(if complete { Next::InTime } else { Next::Soon })
}

fn slot_is_owned(shared: &Shared) -> BoxFuture<'_, ()> {
    let mut tenure = shared.membership.subscribe();
    Box::pin(async move {
        let owned =
            tenure.wait_for(|tenure| tenure.owned().is_some_and(|owned| owned.share().any(|lease| lease.slot == SLOT)));
        // The membership is the gateway's own, so the channel is never closed.
        let _ = owned.await;
    })
}

//! Samples throughput and lag for the overview's charts, and caches its other queries.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use serde::Serialize;
use store::{Lag, ServerLoad, StoreError, Usage};
use tokio::time::sleep;

use super::{cached::Cached, state::Console};
use crate::{
    background::until_the_end,
    operations::{
        Shared,
        diagnostics::{self, Finding},
        progress::Progress,
    },
    runtime::clock::now_ms,
};

const SAMPLE_INTERVAL: Duration = Duration::from_secs(5);
/// One hour.
const MAX_SAMPLES: usize = 720;
/// The age at which the lag is read again: while the overview is open, and otherwise.
const WATCHED_LAG_AGE: Duration = Duration::from_secs(4);
const IDLE_LAG_AGE: Duration = Duration::from_secs(30);
const USAGE_AGE: Duration = Duration::from_secs(30);
const FINDINGS_AGE: Duration = Duration::from_secs(30);

/// Rates are per second.
#[derive(Debug, Clone, Serialize)]
pub(super) struct Sample {
    time: i64,
    produced_records: f64,
    produced_bytes: f64,
    fetched_bytes: f64,
    lag_records: Option<f64>,
    lag_seconds: Option<f64>,
}

#[derive(Debug, Clone, Copy)]
struct LagTotals {
    records: f64,
    max_seconds: f64,
}

#[derive(Default)]
pub(super) struct Monitor {
    pub(super) progress: Progress,
    samples: Mutex<VecDeque<Sample>>,
    /// `None` if the last reading failed.
    latest_lag: Mutex<Option<LagTotals>>,
    lag: Cached<LagTotals>,
    /// Never cached, so that an outage shows immediately, but queried for one request at a time.
    server_load: tokio::sync::Mutex<()>,
    topic_counts: Cached<(usize, i64)>,
    group_count: Cached<usize>,
    usage: Cached<Arc<Usage>>,
    findings: Cached<Arc<[Finding]>>,
}

pub(super) fn start(console: &Arc<Console>) {
    let (shared, console) = (&console.shared, console.clone());
    until_the_end(shared, async move {
        tokio::join!(sample(&console), follow_lag(&console));
    });
}

/// Reads only counters, so it continues while PostgreSQL is unavailable.
async fn sample(Console { shared, monitor, sessions, .. }: &Console) {
    let read = || {
        let log = shared.store.log.counts();
        (Instant::now(), [log.records, log.bytes, shared.metrics.requests.fetched_bytes()])
    };
    let (mut since, mut before) = read();
    loop {
        sleep(SAMPLE_INTERVAL).await;
        let (now, counts) = read();
        let rate = |index: usize| (counts[index] - before[index]) as f64 / (now - since).as_secs_f64();
        let lag = lock(&monitor.latest_lag).filter(|_| shared.readiness.reason().is_none());
        let mut samples = lock(&monitor.samples);
        if samples.len() == MAX_SAMPLES {
            samples.pop_front();
        }
        samples.push_back(Sample {
            time: now_ms(),
            produced_records: rate(0),
            produced_bytes: rate(1),
            fetched_bytes: rate(2),
            lag_records: lag.map(|lag| lag.records),
            lag_seconds: lag.map(|lag| lag.max_seconds),
        });
        (since, before) = (now, counts);
        sessions.remove_expired();
    }
}

async fn follow_lag(Console { shared, monitor, .. }: &Console) {
    loop {
        sleep(SAMPLE_INTERVAL / 2).await;
        if shared.readiness.reason().is_none() {
            // The chart shows a failure as a gap, and the readiness check logs it.
            let _ = monitor.read_lag(shared, IDLE_LAG_AGE).await;
        }
    }
}

impl Monitor {
    pub(super) fn samples(&self) -> Vec<Sample> {
        lock(&self.samples).iter().cloned().collect()
    }

    /// Makes the next samples more current.
    pub(super) async fn refresh_lag(&self, shared: &Shared) -> Result<(), StoreError> {
        self.read_lag(shared, WATCHED_LAG_AGE).await.map(drop)
    }

    async fn read_lag(&self, shared: &Shared, max_age: Duration) -> Result<LagTotals, StoreError> {
        let load = async {
            let all = shared.store.groups.lag(None).await?;
            self.progress.observe(&all, Instant::now());
            Ok(totals(&all))
        };
        let totals = self.lag.get(max_age, load).await;
        *lock(&self.latest_lag) = totals.as_ref().ok().copied();
        totals
    }

    pub(super) async fn server_load(&self, shared: &Shared) -> Result<ServerLoad, StoreError> {
        let _turn = self.server_load.lock().await;
        shared.store.schema.server_load().await
    }

    /// The numbers of topics and partitions.
    pub(super) async fn topic_counts(&self, shared: &Shared) -> Result<(usize, i64), StoreError> {
        let load = async {
            let (topics, _) = shared.store.catalog.topic_summaries(None).await?.unwrap_or_default();
            Ok((topics.len(), topics.iter().map(|topic| i64::from(topic.partition_count)).sum()))
        };
        self.topic_counts.get(Duration::ZERO, load).await
    }

    pub(super) async fn group_count(&self, shared: &Shared) -> Result<usize, StoreError> {
        self.group_count.get(Duration::ZERO, async { Ok(shared.store.groups.directory(None).await?.len()) }).await
    }

    pub(super) async fn usage(&self, shared: &Shared) -> Result<Arc<Usage>, StoreError> {
        self.usage.get(USAGE_AGE, async { shared.store.schema.usage().await.map(Arc::new) }).await
    }

    /// Most severe first.
    pub(super) async fn findings(&self, Shared { store, config, .. }: &Shared) -> Result<Arc<[Finding]>, StoreError> {
        let load = async {
            let mut report = diagnostics::check_setup(store, config).await?;
            if report.is_usable {
                report.findings.extend(diagnostics::check_data(store, &config.topics.declared.topics).await?);
            }
            report.findings.sort_by_key(|finding| finding.label);
            Ok(report.findings.into())
        };
        self.findings.get(FINDINGS_AGE, Box::pin(load)).await
    }
}

fn totals(all: &[Lag]) -> LagTotals {
    LagTotals {
        records: all.iter().fold(0.0, |sum, lag| sum + lag.records() as f64),
        max_seconds: all.iter().filter_map(|lag| lag.unread_for).max().unwrap_or_default().as_secs_f64(),
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

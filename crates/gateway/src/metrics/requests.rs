use std::{
    sync::atomic::{AtomicU64, Ordering::Relaxed},
    time::Duration,
};

use wire::ErrorCode;

use super::histogram::{Distribution, Histogram};
use crate::net::request::Api;

/// Requests and their answers. Every counter that there can be is there from the start, so that a request costs a few
/// additions and nobody waits.
#[derive(Debug)]
pub(crate) struct Requests {
    /// By key; `None` where no API is served.
    apis: Vec<Option<OfApi>>,
}

#[derive(Debug)]
struct OfApi {
    api: &'static Api,
    received_bytes: AtomicU64,
    sent_bytes: AtomicU64,
    latency: Histogram,
    /// By version, and in each by error.
    answered: Vec<[AtomicU64; ErrorCode::ALL.len()]>,
}

/// Requests of one kind that were answered alike.
pub(super) struct Answered {
    pub(super) api: &'static str,
    pub(super) version: i16,
    pub(super) error: &'static str,
    pub(super) count: u64,
}

/// Of an API that was called.
pub(super) struct Traffic {
    pub(super) api: &'static str,
    pub(super) received_bytes: u64,
    pub(super) sent_bytes: u64,
    pub(super) latency: Distribution,
}

impl Requests {
    pub(super) fn new(apis: &'static [Api]) -> Self {
        let last = apis.iter().map(|api| api.key).max().unwrap_or(0);
        let of = |key| apis.iter().find(|api| api.key == key).map(OfApi::new);
        Self { apis: (0..=last).map(of).collect() }
    }

    /// `bytes`: of the whole frame.
    pub(crate) fn received(&self, api: &Api, bytes: usize) {
        if let Some(counts) = self.of(api) {
            counts.received_bytes.fetch_add(bytes as u64, Relaxed);
        }
    }

    /// `took`: since the request had arrived.
    pub(crate) fn answered(&self, api: &Api, version: i16, error: ErrorCode, took: Duration) {
        let Some(counts) = self.of(api) else { return };
        counts.latency.observe(took);
        let of_version = usize::try_from(version - api.min).ok().and_then(|index| counts.answered.get(index));
        // The codes are dense and begin at −1.
        let counter = of_version.and_then(|errors| errors.get(usize::try_from(error.code() + 1).ok()?));
        if let Some(counter) = counter {
            counter.fetch_add(1, Relaxed);
        }
    }

    /// `bytes`: of the whole frame.
    pub(crate) fn sent(&self, api: &Api, bytes: usize) {
        if let Some(counts) = self.of(api) {
            counts.sent_bytes.fetch_add(bytes as u64, Relaxed);
        }
    }

    /// The bytes of all Fetch and ShareFetch responses.
    pub(crate) fn fetched_bytes(&self) -> u64 {
        let fetches = self.apis.iter().flatten().filter(|counts| matches!(counts.api.name, "Fetch" | "ShareFetch"));
        fetches.map(|counts| counts.sent_bytes.load(Relaxed)).sum()
    }

    /// What has happened at least once.
    pub(super) fn counts(&self) -> impl Iterator<Item = Answered> {
        let versions =
            |of: &'static Api, answered| (of.min..).zip(answered).map(move |(version, of_it)| (of, version, of_it));
        let all = self.apis.iter().flatten().flat_map(move |counts| versions(counts.api, &counts.answered));
        let each = all.flat_map(|(api, version, errors)| {
            ErrorCode::ALL.iter().zip(errors).map(move |(error, count)| Answered {
                api: api.name,
                version,
                error: error.name(),
                count: count.load(Relaxed),
            })
        });
        each.filter(|answered| answered.count > 0)
    }

    pub(super) fn traffic(&self) -> Vec<Traffic> {
        let traffic = self.apis.iter().flatten().map(|counts| Traffic {
            api: counts.api.name,
            received_bytes: counts.received_bytes.load(Relaxed),
            sent_bytes: counts.sent_bytes.load(Relaxed),
            latency: counts.latency.distribution(),
        });
        traffic.filter(|traffic| traffic.received_bytes > 0).collect()
    }

    fn of(&self, api: &Api) -> Option<&OfApi> {
        self.apis.get(usize::try_from(api.key).ok()?)?.as_ref()
    }
}

impl OfApi {
    fn new(api: &'static Api) -> Self {
        Self {
            api,
            received_bytes: AtomicU64::new(0),
            sent_bytes: AtomicU64::new(0),
            latency: Histogram::default(),
            answered: (api.min..=api.max).map(|_| std::array::from_fn(|_| AtomicU64::new(0))).collect(),
        }
    }
}

//! Metrics of clients (KIP-714): what each is asked for, and what it has told last.
//!
//! Any gateway may be asked and told. So what a client is asked for, and the id of that, follow from the subscriptions
//! alone; what it has told is with the gateway that it told it to.
//!
//! Rules: `ClientMetricsManager`. Deliberate differences: a request may come half an interval early, since clients measure
//! the time between their requests, not between their arrivals. And what is told is bounded: whoever comes when there is
//! no room is told THROTTLING_QUOTA_EXCEEDED.

mod otlp;
mod subscription;

use std::{
    collections::{BTreeMap, HashMap},
    sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock},
    time::{Duration, Instant},
};

use uuid::Uuid;
use wire::ErrorCode;

pub(crate) use self::subscription::{Client, Wanted};
use self::{otlp::Series, subscription::Subscription};

/// Bytes of one report, as it comes and decompressed (Kafka: `telemetry.max.bytes`).
pub(crate) const MAX_REPORT: usize = 1024 * 1024;
/// Bytes of the names, labels and values of one report; labels that all share count for each.
const MAX_TOLD: usize = 4 * MAX_REPORT;
/// The same, of all reports.
const MAX_ALL_TOLD: usize = 64 * 1024 * 1024;
/// Clients that are remembered (Kafka: `CACHE_MAX_SIZE`).
const MAX_CLIENTS: usize = 16_384;

#[derive(Debug, Default)]
pub(crate) struct ClientMetrics {
    subscriptions: RwLock<Arc<Vec<Subscription>>>,
    clients: Mutex<HashMap<Uuid, Known>>,
}

/// A client that has asked or told.
#[derive(Debug)]
struct Known {
    /// Of what it was asked for when it came last.
    subscription_id: i32,
    interval: Duration,
    asked: Option<Instant>,
    told: Option<Instant>,
    /// Its last report was refused for what it was not asked for.
    is_astray: bool,
    has_ended: bool,
    report: Vec<Series>,
    bytes: usize,
}

impl Known {
    fn new(wanted: &Wanted) -> Self {
        let (asked, told, is_astray, has_ended) = (None, None, false, false);
        let (subscription_id, interval) = (wanted.subscription_id, wanted.interval);
        Self { subscription_id, interval, asked, told, is_astray, has_ended, report: Vec::new(), bytes: 0 }
    }

    fn came(&self) -> Option<Instant> {
        self.asked.max(self.told)
    }

    /// As long as Kafka remembers it.
    fn is_present(&self, now: Instant) -> bool {
        self.came().is_some_and(|came| now < came + (self.interval * 3).max(Duration::from_secs(60)))
    }

    fn is_too_early(&self, since: Option<Instant>, now: Instant) -> bool {
        since.is_some_and(|since| now < since + self.interval / 2)
    }
}

/// One metric, of all clients that have told it.
#[derive(Debug)]
pub(super) struct ClientMetric {
    /// It only grows.
    pub(super) is_counter: bool,
    /// By their labels.
    pub(super) series: BTreeMap<Vec<(String, String)>, f64>,
}

impl ClientMetrics {
    pub(crate) fn replace_subscriptions(&self, configs: &[BTreeMap<String, String>]) {
        let subscriptions = configs.iter().map(Subscription::new).collect();
        *self.subscriptions.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(subscriptions);
    }

    /// Whether anybody wants to know anything.
    pub(crate) fn has_subscriptions(&self) -> bool {
        !self.subscriptions.read().unwrap_or_else(PoisonError::into_inner).is_empty()
    }

    /// What a client is to tell.
    ///
    /// # Errors
    /// THROTTLING_QUOTA_EXCEEDED: it was told lately, and nothing has changed since.
    pub(crate) fn ask(&self, client: &Client, now: Instant) -> Result<Wanted, ErrorCode> {
        let wanted = self.wanted(client);
        let mut clients = self.lock();
        let known = known(&mut clients, client, &wanted, now)?;
        if known.is_too_early(known.came(), now) && !known.is_astray {
            return Err(ErrorCode::ThrottlingQuotaExceeded);
        }
        (known.asked, known.is_astray) = (Some(now), false);
        Ok(wanted)
    }

    /// Takes the report of a client. `is_last`: it ends.
    ///
    /// # Errors
    /// INVALID_REQUEST after the last one; THROTTLING_QUOTA_EXCEEDED before its time; UNKNOWN_SUBSCRIPTION_ID if it was
    /// asked for something else, or for nothing; INVALID_RECORD or TELEMETRY_TOO_LARGE for what it tells.
    pub(crate) fn tell(
        &self,
        client: &Client,
        subscription_id: i32,
        is_last: bool,
        report: &[u8],
        now: Instant,
    ) -> Result<(), ErrorCode> {
        let wanted = self.wanted(client);
        let mut clients = self.lock();
        let room = MAX_ALL_TOLD.saturating_sub(clients.values().map(|known| known.bytes).sum());
        let known = known(&mut clients, client, &wanted, now)?;
        if std::mem::replace(&mut known.has_ended, is_last) {
            return Err(ErrorCode::InvalidRequest);
        }
        // The first report after it was asked may come at any time: clients spread it.
        let since = known.told.filter(|told| known.asked.is_none_or(|asked| asked < *told));
        if known.is_too_early(since, now) && !is_last {
            return Err(ErrorCode::ThrottlingQuotaExceeded);
        }
        known.told = Some(now);
        if subscription_id != wanted.subscription_id || wanted.metrics.is_empty() {
            known.is_astray = true;
            return Err(ErrorCode::UnknownSubscriptionId);
        }
        let (series, bytes) = otlp::read(report, &client.labels(), MAX_TOLD)?;
        if bytes > room + known.bytes {
            return Err(ErrorCode::ThrottlingQuotaExceeded);
        }
        (known.report, known.bytes) = (series, bytes);
        Ok(())
    }

    /// All that clients have told last, by name.
    pub(super) fn told(&self, now: Instant) -> BTreeMap<String, ClientMetric> {
        let mut metrics: BTreeMap<String, ClientMetric> = BTreeMap::new();
        let clients = self.lock();
        let present = clients.values().filter(|known| known.is_present(now));
        for Series { name, is_counter, labels, value } in present.flat_map(|known| &known.report) {
            let new = || ClientMetric { is_counter: *is_counter, series: BTreeMap::new() };
            let metric = metrics.entry(name.clone()).or_insert_with(new);
            // Two clients may not mean the same by a name.
            if metric.is_counter == *is_counter {
                metric.series.insert(labels.clone(), *value);
            }
        }
        metrics
    }

    fn wanted(&self, client: &Client) -> Wanted {
        Wanted::new(&self.subscriptions.read().unwrap_or_else(PoisonError::into_inner), client)
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<Uuid, Known>> {
        self.clients.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What is known of a client. One that is asked for something else than before begins anew.
///
/// # Errors
/// THROTTLING_QUOTA_EXCEEDED when there is no room for another one.
fn known<'k>(
    clients: &'k mut HashMap<Uuid, Known>,
    client: &Client,
    wanted: &Wanted,
    now: Instant,
) -> Result<&'k mut Known, ErrorCode> {
    let id = client.instance_id;
    if clients.len() >= MAX_CLIENTS && !clients.contains_key(&id) {
        clients.retain(|_, known| known.is_present(now));
        if clients.len() >= MAX_CLIENTS {
            return Err(ErrorCode::ThrottlingQuotaExceeded);
        }
    }
    let known = clients.entry(id).or_insert_with(|| Known::new(wanted));
    if known.subscription_id != wanted.subscription_id || !known.is_present(now) {
        *known = Known::new(wanted);
    }
    Ok(known)
}

#[cfg(test)]
mod tests {
    use super::*;

    const INTERVAL: Duration = Duration::from_secs(10);

    fn metrics() -> ClientMetrics {
        let configs = [("metrics", "*"), ("interval.ms", "10000")];
        let configs = configs.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        ClientMetrics { subscriptions: RwLock::new(Arc::new(vec![Subscription::new(&configs)])), ..Default::default() }
    }

    #[test]
    fn a_client_asks_and_tells_in_its_time() {
        let (metrics, client, start) = (metrics(), Client::sample(1), Instant::now());
        let id = metrics.ask(&client, start).unwrap().subscription_id;
        assert_eq!(metrics.ask(&client, start).unwrap_err(), ErrorCode::ThrottlingQuotaExceeded);
        let tell = |id, is_last, now| metrics.tell(&client, id, is_last, &[], now);
        assert_eq!(tell(id, false, start + INTERVAL / 10), Ok(()), "clients spread their first report");
        assert_eq!(tell(id, false, start + INTERVAL / 5), Err(ErrorCode::ThrottlingQuotaExceeded));
        assert_eq!(tell(id + 1, false, start + INTERVAL), Err(ErrorCode::UnknownSubscriptionId));
        assert_eq!(metrics.ask(&client, start + INTERVAL).unwrap().subscription_id, id, "it has to ask again");
        assert_eq!(tell(id, true, start + INTERVAL), Ok(()));
        assert_eq!(tell(id, false, start + 3 * INTERVAL), Err(ErrorCode::InvalidRequest), "it had ended");
    }

    #[test]
    fn another_subscription_is_told_at_once() {
        let (metrics, client, now) = (metrics(), Client::sample(1), Instant::now());
        let before = metrics.ask(&client, now).unwrap();
        *metrics.subscriptions.write().unwrap() = Arc::default();
        let after = metrics.ask(&client, now).unwrap();
        assert_ne!(before.subscription_id, after.subscription_id);
        let told = metrics.tell(&client, after.subscription_id, false, &[], now);
        assert_eq!(told, Err(ErrorCode::UnknownSubscriptionId), "it was asked for nothing");
    }

    #[test]
    fn clients_that_do_not_come_any_more_are_forgotten() {
        let (metrics, start) = (metrics(), Instant::now());
        for number in 0..MAX_CLIENTS as u128 {
            assert!(metrics.ask(&Client::sample(number), start).is_ok());
        }
        let another = Client::sample(u128::MAX);
        assert_eq!(metrics.ask(&another, start).unwrap_err(), ErrorCode::ThrottlingQuotaExceeded);
        assert!(metrics.ask(&another, start + Duration::from_secs(60)).is_ok());
        assert_eq!(metrics.lock().len(), 1);
    }
}

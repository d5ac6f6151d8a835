//! What clients may use, seen to (KIP-13, KIP-124, KIP-219): who has used more is told how long to wait, and what it sends
//! meanwhile stays in its socket.
//!
//! Each gateway counts for itself, as Kafka's brokers do. A client may be ten seconds' worth of its quota ahead, which is
//! Kafka's `quota.window.num` and `quota.window.size.seconds`.

mod rates;
mod usage;

use std::{
    collections::HashMap,
    net::IpAddr,
    sync::{Arc, Mutex, PoisonError, RwLock},
    time::{Duration, Instant},
};

use store::ClientQuota;

pub(crate) use self::{
    rates::{Quota, QuotaKind},
    usage::Usage,
};
use rates::{Payer, Rates};

/// How far ahead a client may be.
const WINDOW: Duration = Duration::from_secs(10);
/// The longest wait for time that was used (Kafka: `ClientRequestQuotaManager.maxThrottleTimeMs`).
const LONGEST_WAIT_FOR_TIME: Duration = Duration::from_secs(1);
/// And for bytes: what `throttle_time_ms` can say.
const LONGEST_WAIT: Duration = Duration::from_millis(i32::MAX as u64);

#[derive(Debug)]
pub(crate) struct Quotas {
    rates: RwLock<Arc<Rates>>,
    start: Instant,
    paid: Mutex<HashMap<Payer, Paid>>,
}

/// What somebody has used.
#[derive(Debug, Clone, Copy)]
struct Paid {
    /// When everything is paid, counted from [`WINDOW`] before the start.
    at: Duration,
    /// By this quota.
    rate: f64,
}

impl Default for Quotas {
    fn default() -> Self {
        Self { rates: RwLock::default(), start: Instant::now(), paid: Mutex::default() }
    }
}

impl Quotas {
    pub(crate) fn replace(&self, quotas: &[ClientQuota]) {
        let rates = Arc::new(Rates::new(quotas));
        *self.rates.write().unwrap_or_else(PoisonError::into_inner) = rates;
        let now = self.start.elapsed();
        self.paid.lock().unwrap_or_else(PoisonError::into_inner).retain(|_, paid| paid.at > now);
    }

    /// Nobody is limited.
    pub(crate) fn are_empty(&self) -> bool {
        self.rates().is_empty()
    }

    /// Counts what a request has used; how long the client is to wait before its next one.
    pub(crate) fn charge(&self, user: &str, client_id: &str, used: &[(QuotaKind, f64)]) -> Duration {
        let rates = self.rates();
        // Who owes for records may still ask for metadata.
        let waits = used.iter().filter(|(_, amount)| *amount > 0.0).filter_map(|(kind, amount)| {
            let (payer, rate) = rates.find(*kind, user, client_id)?;
            let longest = if *kind == QuotaKind::Request { LONGEST_WAIT_FOR_TIME } else { LONGEST_WAIT };
            Some(self.pay(payer, *amount, rate, longest))
        });
        waits.max().unwrap_or_default()
    }

    /// Bytes that one Fetch may return without a wait that is longer than [`WINDOW`] (Kafka:
    /// `ClientQuotaManager.maxValueInQuotaWindow`).
    pub(crate) fn fetch_window(&self, user: &str, client_id: &str) -> Option<f64> {
        let (_, rate) = self.rates().find(QuotaKind::Fetch, user, client_id)?;
        Some(rate * WINDOW.as_secs_f64())
    }

    /// Counts created or deleted partitions (KIP-599). With `is_strict`, it counts nothing and returns `false` while the
    /// client exceeds its quota.
    pub(crate) fn allows_mutations(&self, user: &str, client_id: &str, partitions: i32, is_strict: bool) -> bool {
        let Some((payer, rate)) = self.rates().find(QuotaKind::Mutation, user, client_id) else { return true };
        let is_allowed = !is_strict || self.pay(payer.clone(), 0.0, rate, LONGEST_WAIT).is_zero();
        self.pay(payer, if is_allowed { partitions.into() } else { 0.0 }, rate, LONGEST_WAIT);
        is_allowed
    }

    /// Counts a new connection (KIP-612).
    ///
    /// # Errors
    /// The address exceeds its quota. The connection is to be closed after the returned time.
    pub(crate) fn charge_connection(&self, address: IpAddr) -> Result<(), Duration> {
        let Some(rate) = self.rates().of_address(address) else { return Ok(()) };
        let payer = Payer::of_connections(Some(address));
        match self.pay(payer.clone(), 0.0, rate, LONGEST_WAIT) {
            Duration::ZERO => {
                self.pay(payer, 1.0, rate, LONGEST_WAIT);
                Ok(())
            }
            wait => Err(wait.min(LONGEST_WAIT_FOR_TIME)),
        }
    }

    /// Counts a new connection against a rate for all listeners, and returns the pause before the next one is accepted.
    pub(crate) fn pace_connections(&self, rate: u32) -> Duration {
        self.pay(Payer::of_connections(None), 1.0, rate.into(), LONGEST_WAIT_FOR_TIME)
    }

    fn rates(&self) -> Arc<Rates> {
        Arc::clone(&self.rates.read().unwrap_or_else(PoisonError::into_inner))
    }

    fn pay(&self, payer: Payer, amount: f64, rate: f64, longest: Duration) -> Duration {
        let now = self.start.elapsed();
        let mut paid = self.paid.lock().unwrap_or_else(PoisonError::into_inner);
        let paid = paid.entry(payer).or_insert(Paid { at: now, rate });
        // Of what was not used for longer than the window, nothing is left; what is owed is paid by the present quota.
        let owed = paid.at.saturating_sub(now).as_secs_f64() * paid.rate;
        let seconds = Duration::try_from_secs_f64((owed + amount) / rate).unwrap_or(Duration::MAX);
        *paid = Paid { at: now + seconds.min(WINDOW + longest), rate };
        paid.at.saturating_sub(now + WINDOW)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use store::ClientQuota;

    use super::*;

    fn quotas(name: &str, rate: f64) -> Quotas {
        let entity = BTreeMap::from([("client-id".to_owned(), Some("a".to_owned()))]);
        let quota = ClientQuota { entity, quotas: BTreeMap::from([(name.to_owned(), rate)]) };
        Quotas { rates: RwLock::new(Arc::new(Rates::new(&[quota]))), ..Quotas::default() }
    }

    #[test]
    fn a_client_waits_for_what_is_more_than_ten_seconds_worth() {
        let quotas = quotas("producer_byte_rate", 1_000.0);
        let produce = |client: &str, bytes| quotas.charge("u", client, &[(QuotaKind::Produce, bytes)]).as_secs_f64();
        assert_eq!(produce("a", 9_000.0), 0.0);
        assert!((3.9..4.01).contains(&produce("a", 5_000.0)));
        assert!((5.9..6.01).contains(&produce("a", 2_000.0)), "it has not waited");
        assert_eq!(produce("a", 0.0), 0.0, "another request");
        assert_eq!(produce("b", 1e9), 0.0, "nobody limits it");
        assert_eq!(quotas.charge("u", "a", &[(QuotaKind::Fetch, 1e9)]), Duration::ZERO);
        assert_eq!(quotas.fetch_window("u", "a"), None);
    }

    #[test]
    fn another_quota_is_another_wait_for_what_was_used_before() {
        let quotas = quotas("producer_byte_rate", 1_000.0);
        let produce = || quotas.charge("u", "a", &[(QuotaKind::Produce, 30_000.0)]).as_secs_f64();
        assert!((19.9..20.01).contains(&produce()));
        for (rate, wait) in [(2_000.0, 19.9..20.01), (1e9, 0.0..0.01)] {
            let raised = self::quotas("producer_byte_rate", rate);
            *quotas.rates.write().unwrap() = raised.rates();
            assert!(wait.contains(&produce()), "{rate}");
        }
    }

    #[test]
    fn time_makes_nobody_wait_for_longer_than_a_second() {
        let quotas = quotas("request_percentage", 50.0);
        let work = |seconds| quotas.charge("u", "a", &[(QuotaKind::Request, seconds)]);
        assert_eq!(work(4.9), Duration::ZERO);
        assert_eq!(work(100.0), LONGEST_WAIT_FOR_TIME);
    }
}

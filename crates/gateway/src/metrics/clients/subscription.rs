//! Which metrics a client is asked for.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use base64::Engine;
use uuid::Uuid;

use crate::{
    authentication::Session,
    config_resource::{CLIENT_PROPERTIES, ClientPattern, list},
};

/// Without a subscription (Kafka: `ClientMetricsConfigs.INTERVAL_MS_DEFAULT`).
const DEFAULT_INTERVAL: Duration = Duration::from_secs(300);
/// Subscribes to all metrics.
const ALL: &str = "*";

/// A client, as subscriptions and labels know it.
#[derive(Debug)]
pub(crate) struct Client {
    /// Which it was given when it asked for the first time.
    pub(crate) instance_id: Uuid,
    /// In the order of [`CLIENT_PROPERTIES`].
    pub(crate) properties: [String; CLIENT_PROPERTIES.len()],
}

impl Client {
    pub(crate) fn new(instance_id: Uuid, client_id: Option<&str>, session: &Session) -> Self {
        let software = session.software();
        let properties = [
            client_id.unwrap_or_default().to_owned(),
            kafka_uuid(instance_id),
            software.map_or("", |software| software.name()).to_owned(),
            software.map_or("", |software| software.version()).to_owned(),
            session.peer.ip().to_string(),
            session.peer.port().to_string(),
        ];
        Self { instance_id, properties }
    }

    /// By which its metrics are told apart.
    pub(super) fn labels(&self) -> Vec<(String, String)> {
        let labels = CLIENT_PROPERTIES.into_iter().zip(&self.properties).take(4);
        labels.map(|(name, value)| (name.to_owned(), value.clone())).collect()
    }
}

/// As Kafka's tools and clients write it (`Uuid.java`): base64 without padding.
fn kafka_uuid(id: Uuid) -> String {
    base64::engine::general_purpose::URL_SAFE_NO_PAD.encode(id.as_bytes())
}

/// One resource of client metrics.
#[derive(Debug)]
pub(super) struct Subscription {
    metrics: BTreeSet<String>,
    interval: Duration,
    patterns: Vec<ClientPattern>,
}

impl Subscription {
    /// What does not parse, somebody has written by hand: such a pattern fits nobody.
    pub(super) fn new(configs: &BTreeMap<String, String>) -> Self {
        let items = |name: &str| configs.get(name).map_or("", String::as_str);
        let patterns: Option<Vec<_>> = list(items("match")).map(ClientPattern::parse).collect();
        let metrics = list(items("metrics")).map(str::to_owned).collect();
        let interval = configs.get("interval.ms").and_then(|ms| ms.parse().ok()).map(Duration::from_millis);
        Self {
            metrics: if patterns.is_some() { metrics } else { BTreeSet::new() },
            interval: interval.unwrap_or(DEFAULT_INTERVAL),
            patterns: patterns.unwrap_or_default(),
        }
    }
}

/// What a client is to tell.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Wanted {
    /// Of a client and all the rest of this.
    pub(crate) subscription_id: i32,
    pub(crate) interval: Duration,
    /// Beginnings of their names; `*` stands for all.
    pub(crate) metrics: BTreeSet<String>,
}

impl Wanted {
    /// By all subscriptions that are for this client (Kafka: `ClientMetricsManager.createClientInstance`).
    pub(super) fn new(subscriptions: &[Subscription], client: &Client) -> Self {
        let (mut metrics, mut interval) = (BTreeSet::new(), DEFAULT_INTERVAL);
        let is_for_it = |subscription: &&Subscription| {
            subscription.patterns.iter().all(|pattern| pattern.is_met_by(&client.properties))
        };
        for subscription in subscriptions.iter().filter(is_for_it) {
            metrics.extend(subscription.metrics.iter().cloned());
            interval = interval.min(subscription.interval);
        }
        if metrics.contains(ALL) {
            metrics = BTreeSet::from([ALL.to_owned()]);
        }
        let text = format!("{metrics:?}{interval:?}{}", client.instance_id);
        Self { subscription_id: crc32c::crc32c(text.as_bytes()) as i32, interval, metrics }
    }
}

#[cfg(test)]
impl Client {
    pub(super) fn sample(instance_id: u128) -> Self {
        let properties = ["app", "id", "java", "4.1.0", "127.0.0.1", "5000"].map(str::to_owned);
        Self { instance_id: Uuid::from_u128(instance_id), properties }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn subscription(metrics: &str, interval: &str, patterns: &str) -> Subscription {
        let configs = [("metrics", metrics), ("interval.ms", interval), ("match", patterns)];
        Subscription::new(&configs.map(|(name, value)| (name.to_owned(), value.to_owned())).into())
    }

    #[test]
    fn a_client_is_asked_for_what_all_its_subscriptions_name() {
        let client = Client::sample(1);
        let wanted = |subscriptions: &[Subscription]| {
            let wanted = Wanted::new(subscriptions, &client);
            (wanted.metrics.into_iter().collect::<Vec<_>>().join(","), wanted.interval.as_millis())
        };
        let ours = || subscription("a.b,a.c", "60000", "client_id=app,client_software_name=java");
        assert_eq!(wanted(&[]), (String::new(), 300_000));
        assert_eq!(wanted(&[ours(), subscription("a.c,d", "90000", "")]), ("a.b,a.c,d".to_owned(), 60_000));
        assert_eq!(wanted(&[ours(), subscription("*", "400000", "")]), ("*".to_owned(), 60_000));
        for other in ["client_id=app,client_software_name=go", "written by hand"] {
            assert_eq!(wanted(&[subscription("a", "5000", other)]).0, "", "{other}");
        }
    }
}

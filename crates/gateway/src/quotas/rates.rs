//! Whose quota counts for a client.

use std::{collections::HashMap, net::IpAddr};

use store::ClientQuota;

/// What is limited.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum QuotaKind {
    /// Bytes of Produce requests a second.
    Produce,
    /// Bytes of records in Fetch answers a second.
    Fetch,
    /// Seconds of a processor a second.
    Request,
    /// Partitions created or deleted per second.
    Mutation,
    /// New connections per second, from one address or in total.
    Connection,
}

/// One quota that is seen to.
#[derive(Debug)]
pub(crate) struct Quota {
    kind: QuotaKind,
    /// Kafka's name for it (`QuotaConfig.java`).
    pub(crate) name: &'static str,
    /// Only whole numbers.
    pub(crate) is_integral: bool,
    /// What 1 stands for.
    unit: f64,
}

impl Quota {
    pub(crate) const ALL: [Self; 5] = [
        Self { kind: QuotaKind::Produce, name: "producer_byte_rate", is_integral: true, unit: 1.0 },
        Self { kind: QuotaKind::Fetch, name: "consumer_byte_rate", is_integral: true, unit: 1.0 },
        Self { kind: QuotaKind::Request, name: "request_percentage", is_integral: false, unit: 0.01 },
        Self { kind: QuotaKind::Mutation, name: "controller_mutation_rate", is_integral: false, unit: 1.0 },
        Self { kind: QuotaKind::Connection, name: "connection_creation_rate", is_integral: true, unit: 1.0 },
    ];

    /// Whether its entity type is `ip`, rather than `user` and `client-id`.
    pub(crate) fn is_for_addresses(&self) -> bool {
        self.kind == QuotaKind::Connection
    }
}

/// Who pays together: clients of a user, clients with an id, or clients of a user with an id.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Payer {
    kind: QuotaKind,
    user: Option<String>,
    client_id: Option<String>,
    address: Option<IpAddr>,
}

impl Payer {
    /// The connections from one address, or all connections.
    pub(super) fn of_connections(address: Option<IpAddr>) -> Self {
        Self { kind: QuotaKind::Connection, user: None, client_id: None, address }
    }
}

/// `None`: quotas are not for one; else its name, or `None` for all others.
type Named = Option<Option<String>>;

/// All quotas, by kind, user and client id.
#[derive(Debug, Default)]
pub(super) struct Rates {
    of_clients: HashMap<(QuotaKind, Named, Named), f64>,
    /// `None` is the default for every address.
    of_addresses: HashMap<Option<IpAddr>, f64>,
}

impl Rates {
    /// Ignores quotas that are 0 or less, or whose entity is not a user, client or address. Only SQL can store them.
    pub(super) fn new(quotas: &[ClientQuota]) -> Self {
        let mut rates = Self::default();
        for ClientQuota { entity, quotas } in quotas {
            let (user, client_id) = (entity.get("user").cloned(), entity.get("client-id").cloned());
            let is_known = entity.len() == usize::from(user.is_some()) + usize::from(client_id.is_some());
            for quota in Quota::ALL {
                let Some(rate) = quotas.get(quota.name).filter(|rate| **rate > 0.0) else { continue };
                if !quota.is_for_addresses() && is_known {
                    rates.of_clients.insert((quota.kind, user.clone(), client_id.clone()), rate * quota.unit);
                } else if let Some(name) = entity.get("ip").filter(|_| quota.is_for_addresses())
                    && let Ok(address) = name.as_deref().map(str::parse::<IpAddr>).transpose()
                {
                    rates.of_addresses.insert(address.map(|address| address.to_canonical()), *rate);
                }
            }
        }
        rates
    }

    pub(super) fn is_empty(&self) -> bool {
        self.of_clients.is_empty()
    }

    pub(super) fn of_address(&self, address: IpAddr) -> Option<f64> {
        self.of_addresses.get(&Some(address)).or(self.of_addresses.get(&None)).copied()
    }

    /// The quota that fits best, a second's worth of it, and who shares it (Kafka: `ClientQuotaManager`).
    pub(super) fn find(&self, kind: QuotaKind, user: &str, client_id: &str) -> Option<(Payer, f64)> {
        if self.is_empty() {
            return None;
        }
        let (user, client_id) = (user.to_owned(), client_id.to_owned());
        let (own_user, own_client) = (Some(Some(user.clone())), Some(Some(client_id.clone())));
        let by_precedence = [
            (&own_user, &own_client),
            (&own_user, &Some(None)),
            (&own_user, &None),
            (&Some(None), &own_client),
            (&Some(None), &Some(None)),
            (&Some(None), &None),
            (&None, &own_client),
            (&None, &Some(None)),
        ];
        by_precedence.into_iter().find_map(|(of_user, of_client)| {
            let rate = self.of_clients.get(&(kind, of_user.clone(), of_client.clone()))?;
            let payer = Payer {
                kind,
                user: of_user.is_some().then(|| user.clone()),
                client_id: of_client.is_some().then(|| client_id.clone()),
                address: None,
            };
            Some((payer, *rate))
        })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn quota(entity: &[(&str, Option<&str>)], rate: f64) -> ClientQuota {
        let entity = entity.iter().map(|(kind, name)| ((*kind).to_owned(), name.map(str::to_owned)));
        ClientQuota { entity: entity.collect(), quotas: BTreeMap::from([("producer_byte_rate".to_owned(), rate)]) }
    }

    #[test]
    fn the_quota_that_fits_best_counts_and_is_shared_by_whom_it_names() {
        let (user, client) = (("user", Some("u")), ("client-id", Some("c")));
        let (any_user, any_client) = (("user", None), ("client-id", None));
        // The one that fits least first.
        let all = [
            (vec![any_client], (None, Some("c"))),
            (vec![client], (None, Some("c"))),
            (vec![any_user], (Some("u"), None)),
            (vec![any_user, any_client], (Some("u"), Some("c"))),
            (vec![any_user, client], (Some("u"), Some("c"))),
            (vec![user], (Some("u"), None)),
            (vec![user, any_client], (Some("u"), Some("c"))),
            (vec![user, client], (Some("u"), Some("c"))),
        ];
        for last in 0..all.len() {
            let given: Vec<_> =
                all[..=last].iter().zip(1..).map(|((entity, _), rate)| quota(entity, f64::from(rate))).collect();
            let (payer, rate) = Rates::new(&given).find(QuotaKind::Produce, "u", "c").unwrap();
            assert_eq!(rate, (last + 1) as f64, "{:?}", all[last].0);
            assert_eq!((payer.user.as_deref(), payer.client_id.as_deref()), all[last].1);
        }
    }

    #[test]
    fn what_is_for_others_or_makes_no_sense_limits_nobody() {
        let rates = Rates::new(&[
            quota(&[("user", Some("another"))], 1.0),
            quota(&[("client-id", Some("c"))], 0.0),
            quota(&[("ip", Some("127.0.0.1"))], 1.0),
            quota(&[], 1.0),
        ]);
        assert!(rates.find(QuotaKind::Produce, "u", "c").is_none());
        assert!(rates.find(QuotaKind::Fetch, "another", "c").is_none());
    }
}

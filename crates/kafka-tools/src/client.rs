//! A blocking Kafka client on the kafka-protocol crate: connections to brokers, and retries with a deadline.
//!
//! The rdkafka crate does not expose ApiVersions, SCRAM credentials, ACLs, quotas or offset deletion to safe Rust.
//! Records are produced and consumed through [`librdkafka`].

mod address;
pub(crate) mod configs;
mod connection;
pub(crate) mod group_description;
pub(crate) mod groups;
pub(crate) mod librdkafka;
pub(crate) mod metadata;
pub(crate) mod offsets;
mod properties;
mod sasl;
pub(crate) mod scram;
mod share_groups;
mod tls;

use std::{
    collections::{HashMap, HashSet, hash_map::Entry},
    net::ToSocketAddrs,
    time::{Duration, Instant},
};

use kafka_protocol::{
    messages::api_versions_response::ApiVersion,
    protocol::{Request, StrBytes},
};

pub(crate) use self::{address::Address, properties::Properties};
use self::{
    connection::{Connection, Wait},
    sasl::Sasl,
    tls::Tls,
};
use crate::{
    error::{Error, Result},
    interrupt,
};

const MAX_BACKOFF: Duration = Duration::from_millis(500);

pub(crate) struct Client {
    bootstrap: Vec<Address>,
    /// The brokers of the last metadata response.
    brokers: Vec<Address>,
    client_id: StrBytes,
    tls: Option<Tls>,
    sasl: Option<Sasl>,
    connections: HashMap<Address, Connection>,
    coordinators: HashMap<String, (i32, Address)>,
    warnings: HashSet<String>,
    backoff: Duration,
    pub(crate) request_timeout: Duration,
    /// The time limit of [`Client::retry`].
    pub(crate) api_timeout: Duration,
    /// Limits every request and retry.
    pub(crate) deadline: Option<Instant>,
    /// Whether a signal abandons a request in flight. A signal always ends retries.
    pub(crate) interruptible: bool,
}

impl Client {
    /// Validates the properties and reads the files that they name. Connections are opened on first use.
    pub(crate) fn new(properties: &Properties) -> Result<Client> {
        properties.reject_plugins()?;
        let protocol = properties.choice("security.protocol", &["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"])?;
        let request_timeout = properties.duration("request.timeout.ms", 30_000)?;
        Ok(Client {
            bootstrap: Address::parse_list(properties.get("bootstrap.servers").unwrap_or_default())?,
            brokers: Vec::new(),
            client_id: text(properties.get("client.id").unwrap_or("adminclient-1")),
            tls: protocol.ends_with("SSL").then(|| Tls::new(properties)).transpose()?,
            sasl: protocol.starts_with("SASL").then(|| Sasl::new(properties)).transpose()?,
            connections: HashMap::new(),
            coordinators: HashMap::new(),
            warnings: HashSet::new(),
            backoff: properties.duration("retry.backoff.ms", 100)?,
            request_timeout,
            api_timeout: properties.duration("default.api.timeout.ms", millis(request_timeout).max(60_000))?,
            deadline: None,
            interruptible: true,
        })
    }

    /// Sends one request to one broker, without retries.
    pub(crate) fn call<R: Request>(&mut self, broker: &Address, request: &R) -> Result<R::Response> {
        let wait = self.wait();
        self.with_connection(broker, |connection| connection.call(request, wait))
    }

    /// Sends a request that every broker serves, preferably over an open connection.
    pub(crate) fn call_any<R: Request>(&mut self, request: &R) -> Result<R::Response> {
        let mut candidates: Vec<_> = self.bootstrap.iter().chain(&self.brokers).cloned().collect();
        candidates.sort_by_key(|broker| !self.connections.contains_key(broker));
        let mut failure = None;
        for broker in candidates {
            match self.with_connection(&broker, |_| Ok(())) {
                Ok(()) => return self.call(&broker, request),
                Err(error @ Error::Unavailable(_)) => failure = failure.or(Some(error)),
                Err(error) => return Err(error),
            }
        }
        Err(failure.unwrap_or_else(|| Error::Invalid("no bootstrap server is configured".to_owned())))
    }

    pub(crate) fn api_versions(&mut self, broker: &Address) -> Result<Vec<ApiVersion>> {
        self.with_connection(broker, |connection| Ok(connection.api_versions.clone()))
    }

    /// Repeats `attempt` after retriable errors, for at most `default.api.timeout.ms`.
    pub(crate) fn retry<T>(&mut self, attempt: impl FnMut(&mut Client) -> Result<T>) -> Result<T> {
        self.retry_for(self.api_timeout, attempt)
    }

    pub(crate) fn retry_for<T>(
        &mut self,
        limit: Duration,
        mut attempt: impl FnMut(&mut Client) -> Result<T>,
    ) -> Result<T> {
        let deadline = self.limited(limit);
        let outer = self.deadline.replace(deadline);
        let mut backoff = self.backoff;
        let outcome = loop {
            let error = match attempt(self) {
                Err(error) if error.is_retriable() => error,
                outcome => break outcome,
            };
            self.forget_coordinators();
            if let Err(interrupted) = interrupt::sleep(backoff.min(deadline.saturating_duration_since(Instant::now())))
            {
                break Err(interrupted);
            }
            if Instant::now() >= deadline {
                break Err(Error::Timeout(format!("Timed out: {error}")));
            }
            self.warn(format!("{error}; retrying"));
            backoff = (backoff * 2).min(MAX_BACKOFF).max(self.backoff);
        };
        self.deadline = outer;
        outcome
    }

    pub(crate) fn forget_coordinators(&mut self) {
        self.coordinators.clear();
    }

    /// Prints each distinct warning once.
    pub(crate) fn warn(&mut self, warning: String) {
        if !self.warnings.contains(&warning) {
            errln!("WARN {warning}");
            self.warnings.insert(warning);
        }
    }

    /// For errors of librdkafka, which retries by itself. Returns the error if it is final.
    pub(crate) fn warn_if_retriable(&mut self, error: Error) -> Result<()> {
        if !error.is_retriable() {
            return Err(error);
        }
        self.warn(format!("{error}; retrying"));
        Ok(())
    }

    /// Whether the open connections use IPv4, and no advertised broker has only IPv6 addresses.
    fn is_reachable_over_ipv4(&self) -> bool {
        let lacks_ipv4 = |broker: &Address| {
            (broker.host.as_str(), broker.port).to_socket_addrs().is_ok_and(|mut ips| ips.all(|ip| ip.is_ipv6()))
        };
        let is_connected = !self.connections.is_empty() && self.connections.values().all(|open| open.is_ipv4);
        is_connected && !self.brokers.iter().any(lacks_ipv4)
    }

    fn limited(&self, duration: Duration) -> Instant {
        let end = Instant::now() + duration;
        self.deadline.map_or(end, |deadline| deadline.min(end))
    }

    fn wait(&self) -> Wait {
        Wait { deadline: self.limited(self.request_timeout), interruptible: self.interruptible }
    }

    /// A connection is closed after any failure, because a response may still be on its way.
    fn with_connection<T>(&mut self, broker: &Address, action: impl FnOnce(&mut Connection) -> Result<T>) -> Result<T> {
        let wait = self.wait();
        self.connections.retain(|_, connection| !connection.is_expired());
        let connection = match self.connections.entry(broker.clone()) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                let mut connection = Connection::open(broker, self.client_id.clone(), self.tls.as_ref(), wait)?;
                if let Some(sasl) = &self.sasl {
                    sasl.authenticate(&mut connection, wait)?;
                }
                entry.insert(connection)
            }
        };
        action(connection).inspect_err(|_| drop(self.connections.remove(broker)))
    }
}

/// A string field of a request.
pub(crate) fn text<T: From<StrBytes>>(value: &str) -> T {
    StrBytes::from_string(value.to_owned()).into()
}

/// A millisecond field of a request.
pub(crate) fn millis(duration: Duration) -> i32 {
    i32::try_from(duration.as_millis()).unwrap_or(i32::MAX)
}

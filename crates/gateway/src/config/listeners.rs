//! Where Kafka clients come in, in Apache Kafka's form.

use std::{
    collections::BTreeMap,
    fmt,
    net::{IpAddr, SocketAddr},
    str::FromStr,
};

use clap::ValueEnum;

use super::{Contradiction, HostPort, ListenAddress};

/// What a listener speaks (Kafka: `SecurityProtocol`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum SecurityProtocol {
    #[value(name = "PLAINTEXT")]
    Plaintext,
    #[value(name = "SSL")]
    Ssl,
    #[value(name = "SASL_PLAINTEXT")]
    SaslPlaintext,
    #[value(name = "SASL_SSL")]
    SaslSsl,
}

impl SecurityProtocol {
    #[must_use]
    pub fn has_tls(self) -> bool {
        matches!(self, Self::Ssl | Self::SaslSsl)
    }

    #[must_use]
    pub fn has_sasl(self) -> bool {
        matches!(self, Self::SaslPlaintext | Self::SaslSsl)
    }

    /// Kafka's name.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Plaintext => "PLAINTEXT",
            Self::Ssl => "SSL",
            Self::SaslPlaintext => "SASL_PLAINTEXT",
            Self::SaslSsl => "SASL_SSL",
        }
    }
}

/// Addresses, each with the name of its listener: `SASL_SSL://0.0.0.0:9093,PLAINTEXT://127.0.0.1:9092`. One alone needs no
/// name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Addresses<A>(Vec<(Option<String>, A)>);

impl<A> FromStr for Addresses<A>
where
    A: FromStr<Err: fmt::Display>,
{
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let entry = |entry: &str| {
            // Names are the same in small letters (Kafka: `ListenerName.normalised`).
            let (name, address) = match entry.trim().split_once("://") {
                Some((name, address)) => (Some(name.to_uppercase()), address),
                None => (None, entry.trim()),
            };
            let parsed = address.parse().map_err(|error| format!("{address:?}: {error}"))?;
            Ok((name, parsed))
        };
        text.split(',').map(entry).collect::<Result<_, String>>().map(Self)
    }
}

impl<A: fmt::Display> fmt::Display for Addresses<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let entry = |(name, address): &(Option<String>, A)| match name {
            Some(name) => format!("{name}://{address}"),
            None => address.to_string(),
        };
        f.write_str(&self.0.iter().map(entry).collect::<Vec<_>>().join(","))
    }
}

impl From<SocketAddr> for Addresses<ListenAddress> {
    fn from(address: SocketAddr) -> Self {
        Self(vec![(None, ListenAddress::Ip(address))])
    }
}

impl From<([u8; 4], u16)> for Addresses<ListenAddress> {
    fn from(address: ([u8; 4], u16)) -> Self {
        SocketAddr::from(address).into()
    }
}

impl FromStr for SecurityProtocol {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        ValueEnum::from_str(name, true)
            .map_err(|_| "unknown security protocol; expected PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL".to_owned())
    }
}

/// Something for some of the listeners: `INTERNAL:PLAINTEXT,EXTERNAL:SASL_SSL`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ByListener<V>(BTreeMap<String, V>);

impl<V> FromStr for ByListener<V>
where
    V: FromStr<Err: fmt::Display>,
{
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let entry = |entry: &str| {
            let (name, value) = entry.trim().split_once(':').ok_or("expected NAME:VALUE")?;
            Ok((name.to_uppercase(), value.parse().map_err(|error| format!("{value:?}: {error}"))?))
        };
        text.split(',').map(entry).collect::<Result<_, String>>().map(Self)
    }
}

/// One listener, put together from the options.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListenerConfig {
    /// In capitals.
    pub name: String,
    pub protocol: SecurityProtocol,
    pub listen: ListenAddress,
    /// `None`: the address that it listens on.
    pub advertised: Option<HostPort>,
    /// Connections at the same time; `None`: as many as all listeners together.
    pub max_connections: Option<u32>,
}

/// The options that make listeners.
pub(super) struct Listeners<'o> {
    pub(super) listen: &'o Addresses<ListenAddress>,
    pub(super) advertise: Option<&'o Addresses<HostPort>>,
    pub(super) protocols: Option<&'o ByListener<SecurityProtocol>>,
    pub(super) limits: Option<&'o ByListener<u32>>,
    pub(super) http_listen: SocketAddr,
}

impl Listeners<'_> {
    /// # Errors
    /// The first contradiction among them.
    pub(super) fn put_together(&self) -> Result<Vec<ListenerConfig>, Contradiction> {
        let named = self.protocols;
        let protocol_of = |name: &str| {
            let mapped = named.and_then(|map| map.0.get(name).copied());
            mapped.or_else(|| <SecurityProtocol as ValueEnum>::from_str(name, false).ok())
        };
        let mut listeners = Vec::<ListenerConfig>::with_capacity(self.listen.0.len());
        for (name, listen) in &self.listen.0 {
            let name = name.as_deref().unwrap_or(SecurityProtocol::Plaintext.name());
            let protocol = protocol_of(name).ok_or_else(|| {
                Contradiction::new(format!(
                    "--listen {name}://{listen}: listener {name} has no security protocol; add {name}:PROTOCOL to \
                     --listener-security-protocol-map"
                ))
            })?;
            if let Some(other) = listeners.iter().find(|other| other.name == name || is_same(&other.listen, listen)) {
                let other = format!("{}://{}", other.name, other.listen);
                return Err(Contradiction::new(format!(
                    "--listen: {other} conflicts with {name}://{listen}; each listener needs a unique name and address"
                )));
            }
            let max_connections = self.limits.and_then(|limits| limits.0.get(name).copied());
            let (name, listen) = (name.to_owned(), listen.clone());
            listeners.push(ListenerConfig { name, protocol, listen, advertised: None, max_connections });
        }
        let is_there = |name: &String| listeners.iter().any(|listener| listener.name == *name);
        if let Some(name) = self.limits.iter().flat_map(|limits| limits.0.keys()).find(|name| !is_there(name)) {
            return Err(Contradiction::new(format!(
                "--listener-max-connections: listener {name} is not defined in --listen"
            )));
        }
        for (name, advertised) in self.advertise.iter().flat_map(|advertise| &advertise.0) {
            let is_only = listeners.len() == 1;
            let listener = listeners.iter_mut().find(|listener| match name {
                Some(name) => listener.name == *name,
                None => is_only,
            });
            let listener = listener.filter(|listener| listener.advertised.is_none()).ok_or_else(|| {
                Contradiction::new(match name {
                    Some(name) => format!(
                        "--advertise {name}://{advertised}: listener {name} is not defined in --listen \
                         or is advertised twice"
                    ),
                    None => format!(
                        "--advertise {advertised} is ambiguous; specify one NAME://HOST:PORT per listener in --listen"
                    ),
                })
            })?;
            listener.advertised = Some(advertised.clone());
        }
        for ListenerConfig { name, listen, advertised, .. } in &listeners {
            Contradiction::unless(!listen.is_wildcard_ip() || advertised.is_some(), || {
                format!(
                    "--listen {name}://{listen} is a wildcard address; add --advertise {name}://HOST:PORT with an \
                     address that clients can reach"
                )
            })?;
            let told = advertised.as_ref().and_then(|advertised| advertised.host.parse::<IpAddr>().ok());
            Contradiction::unless(!told.is_some_and(|ip| ip.is_unspecified()), || {
                format!("--advertise: listener {name} has a wildcard address; use one that clients can reach")
            })?;
            Contradiction::unless(!is_same(listen, &ListenAddress::Ip(self.http_listen)), || {
                format!("--listen and --http-listen both use {listen}; change one of the ports")
            })?;
        }
        Ok(listeners)
    }
}

fn is_same(a: &ListenAddress, b: &ListenAddress) -> bool {
    a == b && a.port() != 0
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Config;

    fn listeners(listen: &str, advertise: Option<&str>, map: Option<&str>) -> Result<Vec<String>, String> {
        let mut config = Config::defaults().server;
        config.listen = listen.parse()?;
        config.advertise = advertise.map(str::parse).transpose()?;
        config.listener_security_protocol_map = map.map(str::parse).transpose()?;
        let listeners = config.listeners().map_err(|error| error.to_string())?;
        let told = |listener: &ListenerConfig| {
            let advertised = listener.advertised.as_ref().map(|address| format!(" as {address}")).unwrap_or_default();
            format!("{} {} {}{advertised}", listener.name, listener.protocol.name(), listener.listen)
        };
        Ok(listeners.iter().map(told).collect())
    }

    #[test]
    fn one_address_is_enough() {
        let alone = listeners("127.0.0.1:9092", None, None);
        assert_eq!(alone.unwrap(), ["PLAINTEXT PLAINTEXT 127.0.0.1:9092"]);
        let advertised = listeners("SASL_SSL://0.0.0.0:9093", Some("kafka.example:9093"), None);
        assert_eq!(advertised.unwrap(), ["SASL_SSL SASL_SSL 0.0.0.0:9093 as kafka.example:9093"]);
    }

    #[test]
    fn limits_are_for_listeners_that_are_there() {
        let limits = |limits: &str| {
            let mut config = Config::defaults().server;
            config.listener_max_connections = Some(limits.parse()?);
            let listeners = config.listeners().map_err(|error| error.to_string())?;
            Ok::<_, String>(listeners[0].max_connections)
        };
        assert_eq!(limits("plaintext:7"), Ok(Some(7)));
        for wrong in ["SSL:7", "PLAINTEXT:many", "7"] {
            assert!(limits(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn names_as_in_server_properties() {
        let found = listeners(
            "internal://[::1]:9092, EXTERNAL://0.0.0.0:9093",
            Some("EXTERNAL://kafka.example:443"),
            Some("INTERNAL:PLAINTEXT,external:sasl_ssl"),
        );
        let expected = ["INTERNAL PLAINTEXT [::1]:9092", "EXTERNAL SASL_SSL 0.0.0.0:9093 as kafka.example:443"];
        assert_eq!(found.unwrap(), expected);
    }

    #[test]
    fn contradictions_are_refused() {
        for (listen, advertise, word) in [
            ("INTERNAL://127.0.0.1:9092", None, "--listener-security-protocol-map"),
            ("127.0.0.1:1,127.0.0.1:2", None, "PLAINTEXT"),
            ("SSL://127.0.0.1:1,127.0.0.1:1", None, "unique name and address"),
            ("SSL://127.0.0.1:1,127.0.0.1:2", Some("kafka:1"), "is ambiguous"),
            ("127.0.0.1:1", Some("SSL://kafka:1"), "listener SSL is not defined"),
            ("0.0.0.0:1", None, "--advertise"),
            ("0.0.0.0:1", Some("[::]:1"), "--advertise: listener PLAINTEXT"),
            ("127.0.0.1:9644", None, "--http-listen"),
            ("kafka", None, "HOST:PORT"),
        ] {
            let refused = listeners(listen, advertise, None).unwrap_err();
            assert!(refused.contains(word), "{listen}: {refused}");
        }
    }
}

use std::{
    fmt, io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs},
    str::FromStr,
};

use socket2::{Domain, Socket, Type};

use super::host_port::{HostPort, host_name, split};

/// An address to bind: `127.0.0.1:9092`, `kafka:9092`, or `:9092` for all interfaces.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ListenAddress {
    Ip(SocketAddr),
    Name(String, u16),
    AllInterfaces(u16),
}

impl ListenAddress {
    /// Looks up a host name, which blocks. Like Java, it prefers an IPv4 address.
    ///
    /// # Errors
    /// The host name cannot be resolved.
    pub fn resolve(&self) -> io::Result<SocketAddr> {
        match self {
            Self::Ip(address) => Ok(*address),
            Self::Name(host, port) => {
                let found = (host.as_str(), *port).to_socket_addrs()?.min_by_key(SocketAddr::is_ipv6);
                found.ok_or_else(|| io::Error::other("the host name has no address"))
            }
            Self::AllInterfaces(port) => {
                let ip: IpAddr =
                    if has_dual_stack() { Ipv6Addr::UNSPECIFIED.into() } else { Ipv4Addr::UNSPECIFIED.into() };
                Ok(SocketAddr::new(ip, *port))
            }
        }
    }

    /// Parses and resolves an address, for options that are a `SocketAddr`.
    ///
    /// # Errors
    /// The syntax is invalid or the host name cannot be resolved.
    pub fn parse_resolved(text: &str) -> Result<SocketAddr, String> {
        text.parse::<Self>()?.resolve().map_err(|error| error.to_string())
    }

    #[must_use]
    pub fn port(&self) -> u16 {
        match self {
            Self::Ip(address) => address.port(),
            Self::Name(_, port) | Self::AllInterfaces(port) => *port,
        }
    }

    /// The address to advertise if none is configured, once the listener is bound to `bound`.
    pub(crate) fn advertised(&self, bound: SocketAddr) -> HostPort {
        match self {
            Self::Ip(_) => bound.into(),
            Self::Name(host, _) => HostPort { host: host.clone(), port: bound.port() },
            Self::AllInterfaces(_) => HostPort { host: host_name(), port: bound.port() },
        }
    }

    /// Whether it is `0.0.0.0` or `[::]`, which Kafka does not advertise either.
    pub(super) fn is_wildcard_ip(&self) -> bool {
        matches!(self, Self::Ip(address) if address.ip().is_unspecified())
    }
}

/// Whether a socket on `[::]` can be bound and also accepts IPv4 connections.
fn has_dual_stack() -> bool {
    let probe = || {
        let socket = Socket::new(Domain::IPV6, Type::STREAM, None)?;
        socket.bind(&SocketAddr::from((Ipv6Addr::UNSPECIFIED, 0)).into())?;
        socket.only_v6()
    };
    probe().is_ok_and(|only_v6| !only_v6)
}

impl FromStr for ListenAddress {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if let Ok(address) = text.parse() {
            return Ok(Self::Ip(address));
        }
        Ok(match split(text)? {
            ("", port) => Self::AllInterfaces(port),
            (host, port) => match host.parse() {
                Ok(ip) => Self::Ip(SocketAddr::new(ip, port)),
                Err(_) => Self::Name(host.to_owned(), port),
            },
        })
    }
}

impl fmt::Display for ListenAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ip(address) => address.fmt(f),
            Self::Name(host, port) => write!(f, "{host}:{port}"),
            Self::AllInterfaces(port) => write!(f, ":{port}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_are_addresses_names_or_empty() {
        for (text, advertised) in
            [("[::1]:1", "127.0.0.1".to_owned()), ("localhost:1", "localhost".to_owned()), (":1", host_name())]
        {
            let address: ListenAddress = text.parse().unwrap();
            assert_eq!(address.to_string(), text);
            assert_eq!(address.advertised(([127, 0, 0, 1], 7).into()), HostPort { host: advertised, port: 7 });
        }
        assert_eq!(ListenAddress::parse_resolved("localhost:1"), Ok(([127, 0, 0, 1], 1).into()));
        assert!(ListenAddress::parse_resolved(":1").unwrap().ip().is_unspecified());
        for wrong in ["9092", "kafka", "kafka:", "a b:1", ":70000"] {
            assert!(wrong.parse::<ListenAddress>().is_err(), "{wrong}");
        }
    }
}

use std::{fmt, net::SocketAddr, str::FromStr};

/// A host name or address with a port, as a client would write it: `host:9092`, `[::1]:9092`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostPort {
    /// Without the brackets of an IPv6 address.
    pub host: String,
    pub port: u16,
}

impl FromStr for HostPort {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (host, port) = split(text)?;
        if port == 0 {
            return Err("clients cannot connect to port 0".to_owned());
        }
        Ok(Self { host: if host.is_empty() { host_name() } else { host.to_owned() }, port })
    }
}

/// Splits `HOST:PORT`. The host can be empty, and an IPv6 address loses its brackets.
pub(super) fn split(text: &str) -> Result<(&str, u16), String> {
    let (host, port) = text.rsplit_once(':').ok_or("expected HOST:PORT")?;
    let host = host.strip_prefix('[').and_then(|h| h.strip_suffix(']')).unwrap_or(host);
    let port: u16 = port.parse().map_err(|_| format!("{port:?} is not a port number"))?;
    if host.contains(['/', ' ', '[', ']']) {
        return Err(format!("{host:?} is not a host name or address"));
    }
    Ok((host, port))
}

/// This machine's name, which is advertised for an empty host.
pub(super) fn host_name() -> String {
    let name = nix::unistd::gethostname().ok().and_then(|name| name.into_string().ok());
    name.filter(|name| !name.is_empty()).unwrap_or_else(|| "localhost".to_owned())
}

impl From<SocketAddr> for HostPort {
    fn from(address: SocketAddr) -> Self {
        Self { host: address.ip().to_string(), port: address.port() }
    }
}

impl fmt::Display for HostPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            write!(f, "[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{}:{}", self.host, self.port)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_port_takes_names_and_addresses() {
        let parsed: HostPort = "kafka.example:9092".parse().unwrap();
        assert_eq!((parsed.host.as_str(), parsed.port), ("kafka.example", 9092));
        let parsed: HostPort = "[::1]:9092".parse().unwrap();
        assert_eq!(parsed.host, "::1");
        assert_eq!(parsed.to_string(), "[::1]:9092");
        assert_eq!(":9092".parse(), Ok(HostPort { host: host_name(), port: 9092 }));
        for wrong in ["kafka", "kafka:", "kafka:0", "kafka:70000", "http://kafka:9092"] {
            assert!(wrong.parse::<HostPort>().is_err(), "{wrong}");
        }
    }
}

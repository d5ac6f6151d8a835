//! Broker addresses, as written in `bootstrap.servers`.

use std::fmt;

use crate::error::{Error, Result};

#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct Address {
    pub(crate) host: String,
    pub(crate) port: u16,
}

impl Address {
    /// An address from a response. Connecting fails later if the port is out of range.
    pub(super) fn advertised(host: &str, port: i32) -> Address {
        Address { host: host.to_owned(), port: u16::try_from(port).unwrap_or(0) }
    }

    /// Parses comma-separated `[LISTENER://]HOST:PORT` entries. As in Java, an empty host means `localhost`.
    pub(super) fn parse_list(list: &str) -> Result<Vec<Address>> {
        let invalid = |entry: &str| Error::Usage(format!("invalid bootstrap server '{entry}': expected HOST:PORT"));
        let entries = list.split(',').map(str::trim).filter(|entry| !entry.is_empty());
        let addresses: Vec<_> =
            entries.map(|entry| Address::parse(entry).ok_or_else(|| invalid(entry))).collect::<Result<_>>()?;
        if addresses.is_empty() { Err(invalid(list)) } else { Ok(addresses) }
    }

    fn parse(entry: &str) -> Option<Address> {
        let (host, port) = entry.split_once("://").map_or(entry, |(_, rest)| rest).rsplit_once(':')?;
        let host = host.trim_start_matches('[').trim_end_matches(']');
        Some(Address { host: if host.is_empty() { "localhost" } else { host }.to_owned(), port: port.parse().ok()? })
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.host, self.port)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::join;

    #[test]
    fn parses_the_forms_that_java_accepts() {
        let addresses = Address::parse_list("a:1, PLAINTEXT://b:2,:3,[::1]:4,").unwrap();
        assert_eq!(join(addresses, " "), "a:1 b:2 localhost:3 ::1:4");
        for invalid in ["", "a", "a:b", "a:70000", "a:1,b"] {
            assert!(Address::parse_list(invalid).is_err(), "{invalid}");
        }
    }
}

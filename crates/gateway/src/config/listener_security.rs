use std::collections::BTreeMap;

use super::{Mechanism, Secret, TlsConfig};

/// Passwords by user name.
pub type Passwords = BTreeMap<String, Secret>;

/// The TLS and SASL settings of one listener, which replace the global options (Kafka: `listener.name.NAME.*`).
#[derive(Debug, Clone)]
pub struct ListenerSecurity {
    /// Its `ssl_client_auth` also applies to a `SASL_SSL` listener.
    pub tls: TlsConfig,
    pub mechanisms: Vec<Mechanism>,
    /// The only users that PLAIN accepts. `None`: `--sasl-plain-passwords` applies.
    pub plain_users: Option<Passwords>,
}

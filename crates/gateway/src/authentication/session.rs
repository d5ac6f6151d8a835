//! Who speaks on a connection, and where it came in.

use std::{
    borrow::Cow,
    fmt,
    net::SocketAddr,
    sync::{Arc, Mutex, OnceLock, PoisonError},
};

use tokio::{sync::Semaphore, time::Instant};

use crate::{
    authentication::Login,
    config::{HostPort, SecurityProtocol},
    net::admission::Place,
};

/// Characters that are remembered of the name and of the version of a client's software: a frame may hold
/// two million, and they would stay as long as the connection.
const MAX_SOFTWARE: usize = 64;

/// One client connection; all its requests share it.
#[derive(Debug)]
pub(crate) struct Session {
    pub(crate) peer: SocketAddr,
    pub(crate) connected_at: Instant,
    pub(crate) listener: Arc<Listener>,
    pub(crate) login: Login,
    /// Held until it is known who the client is.
    newcomer: Mutex<Option<Place>>,
    principal: OnceLock<Principal>,
    software: OnceLock<Software>,
}

/// Where clients come in.
#[derive(Debug)]
pub(crate) struct Listener {
    /// Kafka's name of it (`listeners`).
    pub(crate) name: String,
    pub(crate) protocol: SecurityProtocol,
    /// Where its clients are told to connect to.
    advertised: Mutex<HostPort>,
    /// For as many connections as it may have.
    pub(crate) places: Arc<Semaphore>,
}

impl Listener {
    /// `max_connections`: fewer than all listeners together may have.
    pub(crate) fn new(
        name: String,
        protocol: SecurityProtocol,
        advertised: HostPort,
        max_connections: Option<u32>,
    ) -> Arc<Self> {
        let places = max_connections.map_or(Semaphore::MAX_PERMITS, |limit| limit as usize);
        Arc::new(Self { name, protocol, advertised: Mutex::new(advertised), places: Arc::new(Semaphore::new(places)) })
    }

    pub(crate) fn advertised(&self) -> HostPort {
        self.advertised.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(crate) fn advertise(&self, address: HostPort) {
        *self.advertised.lock().unwrap_or_else(PoisonError::into_inner) = address;
    }
}

/// Who the client is taken for (Kafka: `KafkaPrincipal`).
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Principal {
    name: Cow<'static, str>,
    /// The role of the database as which its records are written and read; `None`: the gateway's.
    role: Option<Arc<str>>,
}

/// What the client runs, in its own words (KIP-511).
#[derive(Debug)]
pub(crate) struct Software {
    name: String,
    version: String,
}

impl Session {
    /// A client that has not said who it is. `newcomer`: its place among these.
    pub(crate) fn new(peer: SocketAddr, listener: Arc<Listener>, newcomer: Option<Place>) -> Self {
        let (login, principal, software) = Default::default();
        Self {
            peer,
            connected_at: Instant::now(),
            listener,
            login,
            newcomer: Mutex::new(newcomer),
            principal,
            software,
        }
    }

    pub(crate) fn principal(&self) -> &Principal {
        static ANONYMOUS: Principal = Principal { name: Cow::Borrowed("ANONYMOUS"), role: None };
        self.principal.get().unwrap_or(&ANONYMOUS)
    }

    /// After the TLS handshake of a listener without SASL; without a certificate the client stays anonymous.
    pub(crate) fn set_user_of_certificate(&self, name: Option<String>) {
        self.newcomer.lock().unwrap_or_else(PoisonError::into_inner).take();
        name.map(|name| self.set_user(name.into()));
    }

    /// The client is this user from now on. `false`: it was another one before, which it stays.
    pub(crate) fn set_user(&self, principal: Principal) -> bool {
        self.newcomer.lock().unwrap_or_else(PoisonError::into_inner).take();
        *self.principal.get_or_init(|| principal.clone()) == principal
    }

    /// Whether the listener asks who clients are, and this one has not said it yet.
    pub(crate) fn is_unauthenticated(&self) -> bool {
        self.listener.protocol.has_sasl() && self.principal.get().is_none()
    }

    /// `None` until the client has told it, which from version 3 of ApiVersions on it does.
    pub(crate) fn software(&self) -> Option<&Software> {
        self.software.get()
    }

    /// The first that a connection tells stands.
    pub(crate) fn set_software(&self, name: &str, version: &str) {
        let short = |text: &str| text.chars().take(MAX_SOFTWARE).collect();
        self.software.get_or_init(|| Software { name: short(name), version: short(version) });
    }
}

impl Software {
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    pub(crate) fn version(&self) -> &str {
        &self.version
    }
}

impl Principal {
    /// Whose records are written and read as the role of the database that has its name.
    pub(crate) fn of_role(name: String) -> Self {
        Self { role: Some(name.as_str().into()), ..name.into() }
    }

    /// Without its type; what quotas know a user by.
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    pub(crate) fn role(&self) -> Option<&Arc<str>> {
        self.role.as_ref()
    }
}

impl From<String> for Principal {
    fn from(name: String) -> Self {
        Self { name: name.into(), role: None }
    }
}

impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "User:{}", self.name)
    }
}

impl fmt::Display for Software {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.name, self.version)
    }
}

impl fmt::Display for Listener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}", self.name, self.advertised())
    }
}

#[cfg(test)]
impl Listener {
    /// For tests that need any.
    pub(crate) fn example() -> Arc<Self> {
        let advertised = HostPort { host: "kafka.example".to_owned(), port: 9092 };
        Self::new("PLAINTEXT".to_owned(), SecurityProtocol::Plaintext, advertised, None)
    }
}

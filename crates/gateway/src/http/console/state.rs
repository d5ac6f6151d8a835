use std::sync::Arc;

use tokio::sync::Semaphore;

use super::{monitor::Monitor, sessions::Sessions};
use crate::{
    authentication::{HttpLogin, Listener},
    config::ConsoleConfig,
    operations::Shared,
};

/// Requests other than record queries share the pools of Kafka clients, and must leave them most connections.
const MAX_CONCURRENT_REQUESTS: usize = 3;
/// With the delay after a failure, this bounds the rate of password guesses.
const MAX_CONCURRENT_LOGINS: usize = 4;

pub(super) struct Console {
    pub(super) shared: Arc<Shared>,
    pub(super) requires_login: bool,
    /// Selects the PLAIN users of a Kafka configuration, as for the schema registry.
    pub(super) listener: Arc<Listener>,
    pub(super) login: HttpLogin,
    pub(super) sessions: Sessions,
    pub(super) monitor: Monitor,
    pub(super) requests: Arc<Semaphore>,
    pub(super) logins: Semaphore,
    pub(super) searches: Semaphore,
    pub(super) page_reads: Semaphore,
}

impl Console {
    pub(super) fn new(shared: Arc<Shared>) -> Self {
        let config = &shared.config;
        let name = config.registry_security(&config.listeners().unwrap_or_default()).listener;
        Self {
            requires_login: config.console_requires_login(),
            listener: Listener::new(name, config.http_security_protocol, config.http_listen.into(), None),
            login: HttpLogin::default(),
            sessions: Sessions::default(),
            monitor: Monitor::default(),
            requests: Arc::new(Semaphore::new(MAX_CONCURRENT_REQUESTS)),
            logins: Semaphore::new(MAX_CONCURRENT_LOGINS),
            searches: Semaphore::new(config.console.console_max_searches as usize),
            page_reads: Semaphore::new(ConsoleConfig::MAX_PAGE_READS as usize),
            shared,
        }
    }
}

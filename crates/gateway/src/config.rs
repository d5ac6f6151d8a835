//! Every option of the gateway, once: type, default, unit and documentation. Those of the store are with the store.
//!
//! The cli makes flags of them, and of each flag an environment variable; a test or an embedding program takes
//! [`Config::defaults`] and changes fields.

mod authorizer;
mod console;
mod consumer_groups;
mod contradiction;
mod declared_topics;
mod delegation_tokens;
mod groups;
mod host_port;
mod limits;
mod listen_address;
mod listener_security;
mod listeners;
mod maintenance;
mod oauth_bearer;
mod principal_mapping;
mod priority_bands;
mod sasl;
mod schema_registry;
mod scram_user;
mod secret;
mod server;
mod share_groups;
mod share_offset_reset;
mod tls;
mod topics;
mod transactions;

use std::sync::LazyLock;

use clap::Args;
use store::StoreConfig;

pub use authorizer::{Authorizer, AuthorizerConfig};
pub use console::{ConsoleConfig, ConsoleMode};
pub use consumer_groups::ConsumerGroupsConfig;
pub(crate) use consumer_groups::GroupOverride;
pub use contradiction::Contradiction;
pub use declared_topics::{DeclaredTopic, DeclaredTopicsConfig};
pub use delegation_tokens::DelegationTokensConfig;
pub use groups::GroupsConfig;
pub use host_port::HostPort;
pub use limits::LimitsConfig;
pub use listen_address::ListenAddress;
pub use listener_security::{ListenerSecurity, Passwords};
pub use listeners::{Addresses, ByListener, ListenerConfig, SecurityProtocol};
pub use maintenance::{MaintenanceConfig, Switch};
pub use oauth_bearer::OauthBearerConfig;
pub use principal_mapping::PrincipalMapping;
pub use priority_bands::PriorityBands;
pub use sasl::{Mechanism, PasswordsOf, SaslConfig};
pub(crate) use schema_registry::RegistrySecurity;
pub use schema_registry::{RegistryListen, SchemaRegistryConfig};
pub use scram_user::ScramUser;
pub use secret::Secret;
pub use server::ServerConfig;
pub use share_groups::{ShareDeliveryConfig, ShareGroupsConfig};
pub use share_offset_reset::ShareOffsetReset;
pub use tls::{ClientAuth, TlsConfig, TlsVersion};
pub use topics::TopicsConfig;
pub use transactions::TransactionsConfig;

/// What the gateway needs to run.
#[derive(Debug, Clone, Args)]
pub struct Config {
    #[command(flatten)]
    pub store: StoreConfig,

    #[command(flatten)]
    pub server: ServerConfig,
}

impl Config {
    /// Every option as its documentation says.
    pub fn defaults() -> Self {
        static DEFAULTS: LazyLock<Config> = LazyLock::new(Config::parse_nothing);
        DEFAULTS.clone()
    }

    fn parse_nothing() -> Self {
        let parsed = Self::augment_args(clap::Command::new("defaults"))
            .try_get_matches_from(["defaults"])
            .and_then(|matches| clap::FromArgMatches::from_arg_matches(&matches));
        #[expect(clippy::expect_used, reason = "no option is required; the test below parses the defaults")]
        parsed.expect("the defaults are valid")
    }

    /// Refuses settings that are each fine but contradict one another.
    ///
    /// # Errors
    /// The first contradiction.
    pub fn check(&self) -> Result<(), Contradiction> {
        self.server.check()?;
        self.store.check().map_err(|error| Contradiction::new(error.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn defaults_parse_and_agree_with_each_other() {
        let config = Config::defaults();
        assert_eq!(config.check(), Ok(()));
        assert_eq!(config.server.topics.num_partitions, 2);
        assert_eq!(config.store.postgres.schema, "queue");
    }

    #[test]
    fn contradictions_name_both_options() {
        type Change = fn(&mut Config);
        let contradictions: [(Change, [&str; 2]); 7] = [
            (|c| c.server.listen = ([0, 0, 0, 0], 9092).into(), ["--listen", "--advertise"]),
            (|c| c.server.http_listen = ([127, 0, 0, 1], 9092).into(), ["--listen", "--http-listen"]),
            (|c| c.store.postgres.db_min_connections = 17, ["--db-min-connections", "--db-max-connections"]),
            (|c| c.store.append.append_writers = 14, ["--append-writers", "--db-max-connections"]),
            (
                |c| c.server.groups.group_max_session_timeout_ms = 1,
                ["--group-min-session-timeout-ms", "--group-max-session-timeout-ms"],
            ),
            (|c| c.server.limits.max_request_bytes = 1_024, ["--max-other-request-bytes", "--max-request-bytes"]),
            (|c| c.server.limits.other_memory_bytes = 1_024, ["--other-memory-bytes", "--max-other-request-bytes"]),
        ];
        for (contradict, options) in contradictions {
            let mut config = Config::defaults();
            contradict(&mut config);
            let reason = config.check().unwrap_err().to_string();
            assert!(options.iter().all(|option| reason.contains(option)), "{options:?}: {reason}");
        }
    }
}

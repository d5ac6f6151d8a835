use std::{collections::BTreeMap, net::SocketAddr};

use clap::Args;

use super::{
    Addresses, Authorizer, AuthorizerConfig, ByListener, ClientAuth, ConsoleConfig, ConsumerGroupsConfig,
    Contradiction, GroupsConfig, HostPort, LimitsConfig, ListenAddress, ListenerConfig, ListenerSecurity,
    MaintenanceConfig, Mechanism, RegistrySecurity, SaslConfig, SchemaRegistryConfig, SecurityProtocol,
    ShareGroupsConfig, TlsConfig, TopicsConfig, TransactionsConfig, listeners::Listeners,
};

/// Everything but the store: the ports, and what is served on them. Where Apache Kafka has an option too, its name
/// stands in brackets.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Server")]
pub struct ServerConfig {
    /// Comma-separated addresses on which to accept Kafka connections (Kafka: `listeners`)
    ///
    /// NAME is `PLAINTEXT` (the default), `SSL`, `SASL_PLAINTEXT`, `SASL_SSL` or a name defined in
    /// `--listener-security-protocol-map`. HOST is an IP address, a host name, or empty for all interfaces. Port 0
    /// selects a free port.
    #[arg(long, visible_alias = "listeners", default_value = "127.0.0.1:9092", value_name = "[NAME://]HOST:PORT")]
    pub listen: Addresses<ListenAddress>,

    /// Comma-separated addresses that clients use to connect, one per listener (Kafka: `advertised.listeners`)
    ///
    /// Defaults to the `--listen` address, and is required for a listener on `0.0.0.0` or `[::]`. NAME can be omitted
    /// if there is only one listener. An empty HOST means this machine's host name.
    #[arg(long, visible_alias = "advertised-listeners", value_name = "[NAME://]HOST:PORT")]
    pub advertise: Option<Addresses<HostPort>>,

    /// Comma-separated connection limits for individual listeners (Kafka: `listener.name.NAME.max.connections`)
    ///
    /// `--max-connections` still limits the total.
    #[arg(long, value_name = "NAME:N")]
    pub listener_max_connections: Option<ByListener<u32>>,

    /// Comma-separated security protocols for custom listener names (Kafka: `listener.security.protocol.map`)
    ///
    /// For example, `INTERNAL:PLAINTEXT,EXTERNAL:SASL_SSL`.
    #[arg(long, value_name = "NAME:PROTOCOL")]
    pub listener_security_protocol_map: Option<ByListener<SecurityProtocol>>,

    /// Whether AlterConfigs can change `advertised.listeners`. Only for the sole gateway of a database.
    #[arg(skip)]
    pub can_alter_advertised_listeners: bool,

    /// A directory on the volume of the built-in PostgreSQL server, whose free space the gateway then guards.
    #[arg(skip)]
    pub database_dir: Option<std::path::PathBuf>,

    /// TLS and SASL settings by listener name, from a Kafka configuration.
    #[arg(skip)]
    pub listener_security: BTreeMap<String, ListenerSecurity>,

    // Not 8081, where clients expect a schema registry beside their Kafka.
    /// Address of the HTTP server for health checks, metrics, consumer lag and the console
    #[arg(long, default_value = "127.0.0.1:9644", value_name = "HOST:PORT", value_parser = ListenAddress::parse_resolved)]
    pub http_listen: SocketAddr,

    /// Security protocol of the HTTP server
    ///
    /// `SSL` and `SASL_SSL` enable HTTPS. `SASL_PLAINTEXT` and `SASL_SSL` require Basic or Bearer authentication,
    /// except for health checks.
    #[arg(long, default_value = "PLAINTEXT", value_name = "PROTOCOL")]
    pub http_security_protocol: SecurityProtocol,

    /// Maximum number of series in each metric with topic and partition labels
    ///
    /// The remaining series are aggregated into one series labeled `other`.
    #[arg(long, default_value_t = 10_000, value_name = "N", value_parser = clap::value_parser!(u32).range(0..=1_000_000))]
    pub metrics_max_series: u32,

    /// Broker ID, which must be unique among the gateways that share the tables (Kafka: `node.id`)
    #[arg(long, default_value_t = 1, value_name = "N", value_parser = clap::value_parser!(i32).range(0..))]
    pub node_id: i32,

    /// Cluster ID for a new database, instead of a random ID (Kafka: `cluster.id`)
    ///
    /// A database that a gateway has already served keeps its ID.
    #[arg(long, value_name = "ID", value_parser = cluster_id)]
    pub cluster_id: Option<String>,

    /// Rack or availability zone of this gateway (Kafka: `broker.rack`)
    ///
    /// Consumers that set `client.rack` fetch from a gateway in the same rack, even if it is not the partition leader
    /// (KIP-392).
    #[arg(long, value_name = "NAME")]
    pub broker_rack: Option<String>,

    /// Do not migrate the schema at startup; fail if it is not up to date
    #[arg(long)]
    pub no_migrate: bool,

    /// Time that in-flight requests have to finish during shutdown, in milliseconds
    #[arg(long, default_value_t = 5_000, value_name = "MS")]
    pub drain_ms: u64,

    #[command(flatten)]
    pub tls: TlsConfig,

    #[command(flatten)]
    pub sasl: SaslConfig,

    #[command(flatten)]
    pub authorizer: AuthorizerConfig,

    #[command(flatten)]
    pub topics: TopicsConfig,

    #[command(flatten)]
    pub groups: GroupsConfig,

    #[command(flatten)]
    pub consumer_groups: ConsumerGroupsConfig,

    #[command(flatten)]
    pub share_groups: ShareGroupsConfig,

    #[command(flatten)]
    pub transactions: TransactionsConfig,

    #[command(flatten)]
    pub schema_registry: SchemaRegistryConfig,

    #[command(flatten)]
    pub console: ConsoleConfig,

    #[command(flatten)]
    pub limits: LimitsConfig,

    #[command(flatten)]
    pub maintenance: MaintenanceConfig,
}

impl ServerConfig {
    /// All listeners, in the order of `--listen`.
    ///
    /// # Errors
    /// The first contradiction among the options that make them.
    pub fn listeners(&self) -> Result<Vec<ListenerConfig>, Contradiction> {
        let (listen, advertise) = (&self.listen, self.advertise.as_ref());
        let protocols = self.listener_security_protocol_map.as_ref();
        let limits = self.listener_max_connections.as_ref();
        Listeners { listen, advertise, protocols, limits, http_listen: self.http_listen }.put_together()
    }

    /// Whether every client of the listener must authenticate.
    #[must_use]
    pub fn requires_authentication(&self, listener: &str, protocol: SecurityProtocol) -> bool {
        protocol.has_sasl() || protocol.has_tls() && self.tls_of(listener).ssl_client_auth == ClientAuth::Required
    }

    /// Whether the gateway has authentication on any port, or ACLs.
    pub(crate) fn console_requires_login(&self) -> bool {
        let listeners = self.listeners().unwrap_or_default();
        self.authorizer.authorizer == Authorizer::Standard
            || self.http_security_protocol.has_sasl()
            || self.schema_registry.schema_registry_security_protocol.is_some_and(SecurityProtocol::has_sasl)
            || listeners.iter().any(|listener| self.requires_authentication(&listener.name, listener.protocol))
    }

    fn console_warning(&self) -> Option<&'static str> {
        if !self.console.is_enabled() || self.http_listen.ip().is_loopback() {
            None
        } else if !self.console_requires_login() {
            Some(
                "the console needs no login, so anyone who can reach --http-listen can read all records; \
                  set --http-security-protocol SASL_SSL or restrict access to the port",
            )
        } else if !self.http_security_protocol.has_tls() {
            Some(
                "the console receives passwords without encryption; set --http-security-protocol SASL_SSL or put an \
                  HTTPS proxy in front of it",
            )
        } else {
            None
        }
    }

    pub(crate) fn registry_security(&self, listeners: &[ListenerConfig]) -> RegistrySecurity {
        let requires_authentication = |one: &ListenerConfig| self.requires_authentication(&one.name, one.protocol);
        self.schema_registry.security(self.http_security_protocol, listeners, requires_authentication)
    }

    /// Whether the schema registry serves HTTPS with the global TLS settings.
    pub(crate) fn registry_uses_global_tls(&self, listeners: &[ListenerConfig]) -> bool {
        let RegistrySecurity { protocol, listener, .. } = self.registry_security(listeners);
        self.schema_registry.is_enabled() && protocol.has_tls() && !self.listener_security.contains_key(&listener)
    }

    pub(crate) fn sasl_mechanisms_of(&self, listener: &str) -> &[Mechanism] {
        self.listener_security.get(listener).map_or(&self.sasl.sasl_enabled_mechanisms, |own| &own.mechanisms)
    }

    fn tls_of(&self, listener: &str) -> &TlsConfig {
        self.listener_security.get(listener).map_or(&self.tls, |own| &own.tls)
    }

    pub(crate) fn enables_oauth_bearer(&self) -> bool {
        let of_listeners = self.listener_security.values().flat_map(|own| &own.mechanisms);
        self.sasl.sasl_enabled_mechanisms.iter().chain(of_listeners).any(|one| *one == Mechanism::OauthBearer)
    }

    /// Warnings for startup and `check` about valid options that are probably mistakes.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        warnings.extend(self.sasl.oauth_bearer_warning().filter(|_| self.enables_oauth_bearer()).map(str::to_owned));
        warnings.extend(self.console_warning().map(str::to_owned));
        let uses_tls = self.http_security_protocol.has_tls()
            || self.registry_uses_global_tls(&[])
            || self.listeners().iter().flatten().any(|listener| listener.protocol.has_tls());
        if !uses_tls && !self.tls.ssl_keystore_location.is_empty() {
            let warning = "no listener uses --ssl-keystore-location, so connections are not encrypted; add an SSL:// \
                           or SASL_SSL:// listener to --listen";
            warnings.push(warning.to_owned());
        }
        // A comma alone is valid in a distinguished name.
        for principal in self.authorizer.super_users.iter().filter(|user| user.replace(' ', "").contains(",User:")) {
            warnings.push(format!("--super-users {principal} is one principal; separate principals with semicolons"));
        }
        warnings
    }

    pub(super) fn check(&self) -> Result<(), Contradiction> {
        let listeners = self.listeners()?;
        let mut secured = listeners.iter().filter(|listener| listener.protocol.has_tls()).peekable();
        let protocol = self.http_security_protocol;
        let of_registry = self.schema_registry.schema_registry_security_protocol;
        if let Some(protocol) = of_registry.filter(|_| self.registry_uses_global_tls(&listeners)) {
            self.tls.check(Some(format!("--schema-registry-security-protocol {}", protocol.name())))?;
        } else if protocol.has_tls() || secured.peek().is_none() {
            self.tls.check(protocol.has_tls().then(|| format!("--http-security-protocol {}", protocol.name())))?;
        }
        for ListenerConfig { name, .. } in secured {
            self.tls_of(name).check(Some(format!("listener {name} in --listen")))?;
        }
        self.sasl.oauth_bearer.check(self.enables_oauth_bearer())?;
        self.groups.check()?;
        self.consumer_groups.check()?;
        self.share_groups.check()?;
        self.limits.check()
    }
}

fn cluster_id(text: &str) -> Result<String, String> {
    let is_valid = (1..=255).contains(&text.len()) && !text.contains(char::is_control);
    is_valid.then(|| text.to_owned()).ok_or_else(|| "expected 1 to 255 printable characters".to_owned())
}

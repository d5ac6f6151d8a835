use clap::{Args, ValueEnum};

use super::{DelegationTokensConfig, OauthBearerConfig, ScramUser, scram_user::ScramUserParser};

/// Listeners with SASL in the name of their protocol.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "SASL")]
pub struct SaslConfig {
    /// Comma-separated SASL mechanisms that clients can use (Kafka: `sasl.enabled.mechanisms`)
    ///
    /// Manage SCRAM and PLAIN passwords with `pgqueue-gateway users`.
    #[arg(long, value_delimiter = ',', default_value = "SCRAM-SHA-256,SCRAM-SHA-512", value_name = "MECHANISM")]
    pub sasl_enabled_mechanisms: Vec<Mechanism>,

    /// Where SASL/PLAIN passwords are verified; ACLs apply with every value
    #[arg(long, default_value = "users", value_name = "SOURCE")]
    pub sasl_plain_passwords: PasswordsOf,

    /// SCRAM credentials to store at every startup, in the syntax of `kafka-storage format --add-scram`
    ///
    /// For example, `SCRAM-SHA-256=[name=alice,password=secret]`. Repeat the option or separate users with semicolons.
    #[arg(long, value_delimiter = ';', value_name = "CREDENTIALS", hide_env_values = true, value_parser = ScramUserParser)]
    pub add_scram: Vec<ScramUser>,

    /// Maximum time before a SASL client must reauthenticate, in milliseconds; 0 sets no limit
    /// (Kafka: `connections.max.reauth.ms`)
    #[arg(long, default_value_t = 0, value_name = "MS")]
    pub connections_max_reauth_ms: u64,

    #[command(flatten)]
    pub oauth_bearer: OauthBearerConfig,

    #[command(flatten)]
    pub delegation_tokens: DelegationTokensConfig,
}

impl SaslConfig {
    /// The warning, if OAUTHBEARER is enabled, that it accepts tokens that were not issued for this gateway.
    pub(super) fn oauth_bearer_warning(&self) -> Option<&'static str> {
        if self.oauth_bearer.sasl_oauthbearer_unsecured {
            return Some(
                "OAUTHBEARER checks no signature, issuer or audience, so any client can impersonate any user: \
                 use --sasl-oauthbearer-unsecured only for testing",
            );
        }
        self.oauth_bearer.sasl_oauthbearer_expected_audience.is_empty().then_some(
            "OAUTHBEARER has no expected audience, so it accepts tokens issued for other applications: \
             set --sasl-oauthbearer-expected-audience",
        )
    }
}

/// Who has the passwords of PLAIN.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum PasswordsOf {
    /// The users managed with `pgqueue-gateway users`
    Users,
    /// PostgreSQL roles. Each authentication briefly opens a database connection
    Roles,
    /// Like `roles`, but records are also read and written as that role, so its privileges and row-level security apply
    ActingRoles,
}

/// Ways to log in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, ValueEnum)]
pub enum Mechanism {
    /// Cleartext user name and password. Use only with TLS
    #[value(name = "PLAIN")]
    Plain,
    /// Challenge-response password authentication with SHA-256
    #[value(name = "SCRAM-SHA-256")]
    ScramSha256,
    /// Challenge-response password authentication with SHA-512
    #[value(name = "SCRAM-SHA-512")]
    ScramSha512,
    /// JSON Web Token (JWT) from an identity provider
    #[value(name = "OAUTHBEARER")]
    OauthBearer,
}

impl Mechanism {
    /// By its registered name.
    pub(crate) fn find(name: &str) -> Option<Self> {
        Self::from_str(name, false).ok()
    }

    #[must_use]
    pub fn is_scram(self) -> bool {
        matches!(self, Self::ScramSha256 | Self::ScramSha512)
    }

    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Plain => "PLAIN",
            Self::ScramSha256 => "SCRAM-SHA-256",
            Self::ScramSha512 => "SCRAM-SHA-512",
            Self::OauthBearer => "OAUTHBEARER",
        }
    }
}

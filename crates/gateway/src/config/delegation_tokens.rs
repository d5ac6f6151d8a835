use clap::Args;

/// Logins by tokens that the gateways issue themselves.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Delegation tokens")]
pub struct DelegationTokensConfig {
    /// Secret key for signing delegation tokens (Kafka: `delegation.token.secret.key`)
    ///
    /// Must be the same on all gateways. If it is not set, delegation tokens are disabled.
    #[arg(long, value_name = "KEY", hide_env_values = true)]
    pub delegation_token_secret_key: Option<String>,

    /// Maximum lifetime of a token including renewals, in milliseconds (Kafka: `delegation.token.max.lifetime.ms`)
    #[arg(long, default_value_t = 604_800_000, value_name = "MS", value_parser = clap::value_parser!(i64).range(1..))]
    pub delegation_token_max_lifetime_ms: i64,

    /// Time until a token expires unless it is renewed, in milliseconds (Kafka: `delegation.token.expiry.time.ms`)
    #[arg(long, default_value_t = 86_400_000, value_name = "MS", value_parser = clap::value_parser!(i64).range(1..))]
    pub delegation_token_expiry_time_ms: i64,
}

use clap::{Args, ValueEnum};

#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Console")]
pub struct ConsoleConfig {
    /// Serve the web console on the HTTP port
    ///
    /// `--console` alone means `on`. `read-only` rejects all changes. The default is `on` for `dev`, and otherwise `off`.
    #[arg(long, value_name = "MODE", num_args = 0..=1, default_missing_value = "on")]
    pub console: Option<ConsoleMode>,

    /// Comma-separated host names by which browsers may reach the console
    ///
    /// IP addresses, `localhost` and the advertised host names are always allowed. Rejecting other names prevents DNS
    /// rebinding.
    #[arg(long, value_name = "HOST", value_delimiter = ',', value_parser = host_name)]
    pub console_allowed_hosts: Vec<String>,

    /// Maximum number of concurrent record searches
    ///
    /// Each search uses up to two PostgreSQL connections, and browsing uses two more, in addition to
    /// `--db-max-connections`.
    #[arg(long, default_value_t = 2, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=64))]
    pub console_max_searches: u32,

    /// Timeout of each statement that reads or searches records for the console, in milliseconds
    #[arg(long, default_value_t = 5_000, value_name = "MS", value_parser = clap::value_parser!(u64).range(100..=600_000))]
    pub console_query_timeout_ms: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum ConsoleMode {
    #[value(alias = "true")]
    On,
    ReadOnly,
    #[value(alias = "false")]
    Off,
}

impl ConsoleConfig {
    /// The maximum number of concurrent record queries without a filter.
    pub(crate) const MAX_PAGE_READS: u32 = 2;

    #[must_use]
    pub fn is_enabled(&self) -> bool {
        self.console.is_some_and(|mode| mode != ConsoleMode::Off)
    }

    pub(crate) fn is_read_only(&self) -> bool {
        self.console == Some(ConsoleMode::ReadOnly)
    }

    /// The size of the pool for reading records.
    #[must_use]
    pub fn connections(&self) -> u32 {
        2 * self.console_max_searches + Self::MAX_PAGE_READS
    }
}

fn host_name(text: &str) -> Result<String, String> {
    let name = text.trim().to_ascii_lowercase();
    let is_valid = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
    is_valid.then_some(name).ok_or_else(|| "expected a host name without a scheme, port or wildcard".to_owned())
}

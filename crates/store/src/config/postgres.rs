use std::{path::PathBuf, time::Duration};

use clap::Args;

use crate::schema::{PartitionInterval, SchemaProfile};

/// How Postgres is found, and how its tables are laid out.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Postgres")]
pub struct PostgresConfig {
    /// Connection URL: postgres://USER:PASSWORD@HOST:PORT/DATABASE
    ///
    /// Accepts libpq's parameters (as in ?sslmode=verify-full), keyword=value strings and PG* variables.
    /// Of several servers, HOST1:PORT,HOST2:PORT, the primary is used,
    /// also when that becomes another one. A pooler in transaction mode must keep track of prepared statements
    /// (PgBouncer 1.21 or newer with max_prepared_statements).
    #[arg(long, value_name = "URL", hide_env_values = true, hide_default_value = true)]
    pub database_url: Option<String>,

    /// File with the password of the URL's user, where the URL has none; a new one counts for new connections within seconds
    #[arg(long, value_name = "FILE", conflicts_with = "database_password_command")]
    pub database_password_file: Option<PathBuf>,

    /// Command of the shell that prints that password, as for tokens that soon expire; it is run again every minute
    #[arg(long, value_name = "COMMAND", hide_env_values = true)]
    pub database_password_command: Option<String>,

    /// Schema that holds the pgQueue tables
    ///
    /// Lower-case letters, digits and underscores, at most 63 of them.
    #[arg(long, default_value = "queue", value_name = "NAME")]
    pub schema: String,

    /// Prefix of every table, as in metadata_queue_message
    ///
    /// Lower-case letters, digits and underscores, at most 24 of them.
    #[arg(long, default_value = "metadata_queue", value_name = "NAME")]
    pub table_prefix: String,

    /// Keys of a newly made message table: the lean set, or DataHub's to the letter
    #[arg(long, default_value = "lean", value_name = "PROFILE")]
    pub schema_profile: SchemaProfile,

    /// Connections that are kept open though nobody uses them
    ///
    /// Half of them to look up records and topics, half for groups, offsets and the rest.
    #[arg(long, default_value_t = 2, value_name = "N")]
    pub db_min_connections: u32,

    /// Connections at the most, beside one for the coordinator's lease and one for LISTEN
    ///
    /// --append-writers and one more write records. The others are shared out evenly between two uses, neither of which
    /// takes the other's: records and topics are looked up; groups, offsets and changes of topics, which may have to wait
    /// for a lock. A migration uses two more while it runs.
    #[arg(long, default_value_t = 16, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub db_max_connections: u32,

    /// Milliseconds after which an unused connection is closed, unless it is one of --db-min-connections
    #[arg(long, default_value_t = 600_000, value_name = "MS", value_parser = clap::value_parser!(u64).range(1_000..))]
    pub db_idle_timeout_ms: u64,

    /// Milliseconds after which a connection is replaced by a new one when it is next unused
    ///
    /// Those that write records and the coordinator's lease keep theirs as long as it works.
    #[arg(long, default_value_t = 1_800_000, value_name = "MS", value_parser = clap::value_parser!(u64).range(1_000..))]
    pub db_max_lifetime_ms: u64,

    /// Length of one time partition of the message table: 1 hour, 6 hours, 12 hours, 1 day, 1 week or 1 month
    #[arg(long, default_value = "1 day", value_name = "INTERVAL")]
    pub time_partition_interval: PartitionInterval,

    /// Time partitions that are made ahead
    #[arg(long, default_value_t = 4, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=1_000))]
    pub time_partition_premake: u32,

    /// How long a request waits for a connection before it is told to try again.
    #[arg(skip = Duration::from_secs(5))]
    pub acquire_timeout: Duration,

    /// `statement_timeout` of the pool's connections; zero is none.
    #[arg(skip = Duration::from_secs(30))]
    pub statement_timeout: Duration,

    /// `lock_timeout` of the pool's connections; zero is none. A member's heartbeats stand behind its commit on the same
    /// connection, and many clients have session time-outs of ten seconds (Kafka: `offsets.commit.timeout.ms`).
    #[arg(skip = Duration::from_secs(4))]
    pub lock_timeout: Duration,

    /// How long a migration tries to get a lock, and waits for another gateway that migrates.
    #[arg(skip = Duration::from_secs(120))]
    pub migration_timeout: Duration,
}

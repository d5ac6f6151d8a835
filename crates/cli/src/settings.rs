//! Flags, environment, and what is refused at start.
//!
//! In order of precedence: flag, `PGQUEUE_GATEWAY_…` variable, DataHub's own variable
//! ([`crate::datahub`]), default.

use std::{collections::BTreeMap, path::PathBuf};

use clap::{Arg, Args, CommandFactory, FromArgMatches, Parser, Subcommand};
use gateway::{DEFAULT_ITERATIONS, ITERATIONS, config::Config};
use store::PostgresConfig;

use crate::{
    convert::ConvertOptions,
    datahub, environment,
    failure::Failure,
    health::HealthOptions,
    logging::{self, LogFormat},
    maintain::MaintainOptions,
};

pub(crate) const EXIT_CODES: &str = "\
Exit codes:
  0  Success, or graceful shutdown after SIGTERM, SIGINT or SIGHUP
  1  The operation failed, the database is not usable (`check`) or the gateway is not ready (`health`)
  2  Unknown, invalid or conflicting options

Environment:
  Every option has a variable: for example, --database-url is PGQUEUE_GATEWAY_DATABASE_URL. A flag
  overrides its variable. Unknown PGQUEUE_GATEWAY_* variables are an error, except for the service
  link variables that Kubernetes and Docker set.

  If neither the flag nor its variable is set, DataHub's variables apply: DATAHUB_PGQUEUE_SCHEMA,
  _TABLE_PREFIX, _DATASOURCE_URL, _DATASOURCE_USERNAME, _DATASOURCE_PASSWORD, _MIN_CONNECTIONS,
  _MAX_CONNECTIONS, _TOPIC_DEFAULT_PARTITION_COUNT and _PAYLOAD_COMPRESSION.

  Set OTEL_EXPORTER_OTLP_ENDPOINT to export OpenTelemetry traces (http/protobuf) from `serve`, `dev`
  and `maintain`.";

/// A Kafka-compatible server that stores records in PostgreSQL, in DataHub's pgQueue tables.
#[derive(Debug, Parser)]
#[command(name = "pgqueue-gateway", version, after_help = EXIT_CODES)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Command,

    /// Format of the log, which is written to standard error
    #[arg(long, global = true, help_heading = "Logging", default_value = "text", value_name = "FORMAT")]
    pub(crate) log_format: LogFormat,

    /// Log level, or comma-separated levels by module, such as `info,gateway=debug`
    ///
    /// The levels are `off`, `error`, `warn`, `info`, `debug` and `trace`.
    #[arg(long, global = true, help_heading = "Logging", default_value = "info,sqlx=error", value_name = "FILTER",
          value_parser = logging::checked_filter)]
    pub(crate) log: String,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Run the gateway on an existing PostgreSQL database
    Serve(Config),
    /// Run the gateway with a private PostgreSQL server for development
    Dev(DevOptions),
    /// Create or upgrade the schema and exit
    Migrate(PostgresConfig),
    /// Apply retention once, create upcoming time partitions and print a summary
    Maintain(MaintainOptions),
    /// Change a topic's storage format and rewrite its existing records
    ///
    /// The conversion uses short transactions, so clients can keep producing and consuming. If it is interrupted, run
    /// the command again to resume.
    Convert(ConvertOptions),
    /// Validate the options and check that the database is ready for `serve`
    ///
    /// Accepts the same options as `serve` and does not change the database.
    Check(Box<Config>),
    /// List topics with their size, retention and number of consumer groups
    Topics(TopicsOptions),
    /// Show consumer lag per partition, in records and in time
    Lag(LagOptions),
    /// Show live throughput and consumer lag; press q to quit
    ///
    /// If standard output is not a terminal, the command samples for two seconds, prints the result and exits.
    Top(PostgresConfig),
    /// List SASL users, set a password or delete a user
    ///
    /// The passwords apply to SCRAM and PLAIN. `kafka-configs` manages the same credentials.
    Users(UsersOptions),
    /// Check whether a running gateway is ready, for container health checks
    Health(HealthOptions),
    /// Print the supported Kafka APIs as Markdown
    #[command(hide = true)]
    ApiTable,
    /// Print the supported Kafka configurations as Markdown
    #[command(hide = true)]
    ConfigTable,
    /// Print the server options as Markdown
    #[command(hide = true)]
    OptionTable,
    /// Print the subcommands as Markdown
    #[command(name = "command-table", hide = true)]
    SubcommandTable,
    /// Print the Prometheus metrics as Markdown
    #[command(hide = true)]
    MetricTable,
}

#[derive(Debug, Args)]
pub(crate) struct DevOptions {
    /// Data directory of the private PostgreSQL server, kept between runs; defaults to `.dev/data`
    #[arg(long, value_name = "DIR")]
    pub(crate) data_dir: Option<PathBuf>,

    #[command(flatten)]
    pub(crate) config: Config,
}

#[derive(Debug, Args)]
pub(crate) struct TopicsOptions {
    /// Print a JSON array instead of a table
    #[arg(long)]
    pub(crate) json: bool,

    #[command(flatten)]
    pub(crate) postgres: PostgresConfig,
}

#[derive(Debug, Args)]
pub(crate) struct LagOptions {
    /// Show only this consumer group
    #[arg(long, value_name = "NAME")]
    pub(crate) group: Option<String>,

    /// Print a JSON array instead of a table
    #[arg(long)]
    pub(crate) json: bool,

    #[command(flatten)]
    pub(crate) postgres: PostgresConfig,
}

#[derive(Debug, Args)]
pub(crate) struct UsersOptions {
    /// User to show, change or delete; omit it to list all users
    pub(crate) name: Option<String>,

    /// Create the user or change the password, which is read from a prompt or the first line of standard input
    #[arg(long, requires = "name")]
    pub(crate) set_password: bool,

    /// Delete the user's credentials
    #[arg(long, requires = "name", conflicts_with = "set_password")]
    pub(crate) delete: bool,

    /// SCRAM iteration count for `--set-password`, from 4096 to 16384
    #[arg(long, default_value_t = DEFAULT_ITERATIONS, value_name = "N",
          value_parser = clap::value_parser!(u32).range(i64::from(*ITERATIONS.start())..=i64::from(*ITERATIONS.end())))]
    pub(crate) iterations: u32,

    #[command(flatten)]
    pub(crate) postgres: PostgresConfig,
}

/// The settings of this process. Help and usage errors end it here, with clap's own text.
pub(crate) fn from_process() -> Result<Cli, Failure> {
    let variables: BTreeMap<String, String> = std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
        .collect();
    let command = command(&variables)?;
    let cli = command.try_get_matches().and_then(|matches| Cli::from_arg_matches(&matches));
    let cli = cli.unwrap_or_else(|error| error.exit());
    check(&cli)?;
    Ok(cli)
}

/// The command line, with an environment variable for each flag and DataHub's variables as defaults.
fn command(variables: &BTreeMap<String, String>) -> Result<clap::Command, Failure> {
    let command = environment::with_variables(Cli::command());
    environment::refuse_unknown(&command, variables)?;
    let defaults = datahub::defaults(variables).map_err(Failure::refused)?;
    let with_default = |arg: Arg| match defaults.get(arg.get_id().as_str()) {
        Some(value) => arg.default_value(value.clone()),
        None => arg,
    };
    Ok(command.mut_subcommands(|sub| sub.mut_args(with_default)))
}

fn check(cli: &Cli) -> Result<(), Failure> {
    match &cli.command {
        Command::Serve(config) => config.check().map_err(Failure::refused),
        Command::Check(config) => config.check().map_err(Failure::refused),
        Command::Dev(options) if options.config.store.postgres.database_url.is_some() => Err(Failure::refused(
            "`dev` starts its own PostgreSQL server and does not accept a database URL; use `serve`, or unset \
             --database-url, PGQUEUE_GATEWAY_DATABASE_URL and DATAHUB_PGQUEUE_DATASOURCE_URL",
        )),
        Command::Dev(options) => options.config.check().map_err(Failure::refused),
        Command::Migrate(_)
        | Command::Maintain(_)
        | Command::Convert(_)
        | Command::Topics(_)
        | Command::Lag(_)
        | Command::Top(_)
        | Command::Users(_)
        | Command::Health(_)
        | Command::ApiTable
        | Command::ConfigTable
        | Command::OptionTable
        | Command::SubcommandTable
        | Command::MetricTable => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(arguments: &[&str], environment: &[(&str, &str)]) -> Result<Cli, String> {
        let environment = environment.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let command = command(&environment).map_err(|failure| failure.message)?;
        let arguments = std::iter::once("pgqueue-gateway").chain(arguments.iter().copied());
        let matches = command.try_get_matches_from(arguments).map_err(|error| error.to_string())?;
        let cli = Cli::from_arg_matches(&matches).map_err(|error| error.to_string())?;
        check(&cli).map_err(|failure| failure.message)?;
        Ok(cli)
    }

    fn serve(arguments: &[&str], environment: &[(&str, &str)]) -> Config {
        match parse(&[&["serve"], arguments].concat(), environment).unwrap().command {
            Command::Serve(config) => config,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn the_command_line_is_consistent() {
        Cli::command().debug_assert();
    }

    #[test]
    fn datahub_names_are_defaults_and_flags_win() {
        let datahub = [
            ("DATAHUB_PGQUEUE_SCHEMA", "q"),
            ("DATAHUB_PGQUEUE_TABLE_PREFIX", "p"),
            ("DATAHUB_PGQUEUE_TOPIC_DEFAULT_PARTITION_COUNT", "8"),
            ("DATAHUB_PGQUEUE_PAYLOAD_COMPRESSION", "SNAPPY"),
        ];
        let config = serve(&["--schema", "mine"], &datahub);
        assert_eq!(config.store.postgres.schema, "mine");
        assert_eq!(config.store.postgres.table_prefix, "p");
        assert_eq!(config.server.topics.num_partitions, 8);
        assert_eq!(config.store.append.payload_compression, store::PayloadCompression::Snappy);
    }

    #[test]
    fn unknown_invalid_and_contradictory_settings_are_refused() {
        let refused = |arguments: &[&str], environment: &[(&str, &str)]| parse(arguments, environment).unwrap_err();
        assert!(refused(&["serve"], &[("PGQUEUE_GATEWAY_SCHEME", "q")]).contains("PGQUEUE_GATEWAY_SCHEME"));
        assert!(refused(&["serve"], &[("PGQUEUE_GATEWAY_PORT", "9092")]).contains("PGQUEUE_GATEWAY_PORT"));
        assert!(refused(&["serve", "--num-partitions", "0"], &[]).contains("--num-partitions"));
        assert!(refused(&["serve", "--listen", "0.0.0.0:9092"], &[]).contains("--advertise"));
        assert!(refused(&["dev", "--database-url", "postgres://x"], &[]).contains("serve"));
        assert!(refused(&["serve", "--no-such-flag"], &[]).contains("--no-such-flag"));
        for log in ["inof", "", "info,gatway", "gateway=loud"] {
            assert!(refused(&["--log", log, "serve"], &[]).contains("--log"), "{log:?}");
        }
        assert!(refused(&["serve", "--super-users", "User:a;alice"], &[]).contains("alice"));
        for (url, word) in [("file:///nowhere/keys", "/nowhere/keys"), ("ftp://issuer/keys", "https://")] {
            let refused = refused(&["serve", "--sasl-oauthbearer-jwks-endpoint-url", url], &[]);
            assert!(refused.contains(word), "{refused}");
        }
    }

    #[test]
    fn the_compression_of_datahub_is_not_case_sensitive_and_others_are_refused() {
        let error = parse(&["serve"], &[("DATAHUB_PGQUEUE_PAYLOAD_COMPRESSION", "ZSTD")]).unwrap_err();
        assert!(error.contains("DATAHUB_PGQUEUE_PAYLOAD_COMPRESSION"), "{error}");
    }
}

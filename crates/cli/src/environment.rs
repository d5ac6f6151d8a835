//! Environment variables: one for each flag, and what is refused.

use std::collections::{BTreeMap, BTreeSet};

use clap::Command;

use crate::{failure::Failure, service_links};

const PREFIX: &str = "PGQUEUE_GATEWAY_";

/// The command line with a variable for each flag of it and of its subcommands.
pub(crate) fn with_variables(command: Command) -> Command {
    of_flags(command).mut_subcommands(with_variables)
}

/// The variable of `--flag-name` is PGQUEUE_GATEWAY_FLAG_NAME, unless the flag names its own.
fn of_flags(command: Command) -> Command {
    command.mut_args(|arg| match arg.get_long().filter(|_| arg.get_env().is_none()) {
        Some(long) => {
            let variable = format!("{PREFIX}{}", long.to_uppercase().replace('-', "_"));
            arg.env(variable)
        }
        None => arg,
    })
}

/// A misspelt variable would otherwise be ignored without a word.
pub(crate) fn refuse_unknown(command: &Command, variables: &BTreeMap<String, String>) -> Result<(), Failure> {
    let settings = names(command);
    let is_unknown =
        |name: &str| name.starts_with(PREFIX) && !settings.contains(name) && !service_links::is_link(name, variables);
    match variables.keys().find(|name| is_unknown(name)) {
        None => Ok(()),
        Some(unknown) => Err(Failure::refused(format!(
            "unknown environment variable {unknown}; unset it or check its name with `pgqueue-gateway serve --help`"
        ))),
    }
}

/// The variables of all settings.
fn names(command: &Command) -> BTreeSet<&str> {
    let own = command.get_arguments().filter_map(|arg| arg.get_env()?.to_str());
    own.chain(command.get_subcommands().flat_map(names)).collect()
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::settings::Cli;

    /// Variables that several definitions share on purpose, with the subcommand in which each definition first appears.
    const ONE_MEANING: [(&str, &[&str]); 5] = [
        // Where the built-in PostgreSQL server keeps its data.
        ("DATA_DIR", &["standalone", "dev"]),
        // Change nothing.
        ("DRY_RUN", &["maintain", "redrive", "resync"]),
        // Only this consumer group.
        ("GROUP", &["lag", "redrive"]),
        // The gateway's HTTP server.
        ("HTTP_LISTEN", &["serve", "health"]),
        ("HTTP_SECURITY_PROTOCOL", &["serve", "health"]),
    ];

    /// The arguments of the whole command tree, each with the name of its subcommand.
    fn arguments(command: &Command) -> Vec<(&str, &clap::Arg)> {
        let own = command.get_arguments().map(|arg| (command.get_name(), arg));
        own.chain(command.get_subcommands().flat_map(arguments)).collect()
    }

    #[test]
    fn no_variable_has_two_meanings() {
        let command = with_variables(Cli::command());
        let mut definitions: BTreeMap<&str, (BTreeSet<String>, Vec<&str>)> = BTreeMap::new();
        for (subcommand, arg) in arguments(&command) {
            let Some(variable) = arg.get_env().and_then(|name| name.to_str()?.strip_prefix(PREFIX)) else { continue };
            let (meanings, subcommands) = definitions.entry(variable).or_default();
            let help = arg.get_help().unwrap();
            if meanings.insert(format!("{help} {:?} {:?}", arg.get_value_names(), arg.get_action())) {
                subcommands.push(subcommand);
            }
        }
        let shared = definitions.iter().map(|(variable, (_, subcommands))| (*variable, &subcommands[..]));
        let shared: Vec<_> = shared.filter(|(_, subcommands)| subcommands.len() > 1).collect();
        assert_eq!(shared, ONE_MEANING, "give the new flag the variable PGQUEUE_GATEWAY_<SUBCOMMAND>_<FLAG>");
    }

    #[test]
    fn every_option_has_an_environment_name_made_from_its_flag() {
        let command = with_variables(Cli::command());
        for (subcommand, arg) in arguments(&command) {
            assert!(arg.get_help().is_some(), "{} is not documented", arg.get_id());
            let Some(long) = arg.get_long() else { continue };
            let expected = [long.to_owned(), format!("{subcommand}_{long}")]
                .map(|name| format!("PGQUEUE_GATEWAY_{}", name.to_uppercase().replace('-', "_")));
            assert!(expected.iter().any(|name| arg.get_env() == Some(name.as_ref())), "--{long}");
        }
        let settings = names(&command);
        for name in ["DATABASE_URL", "LOG_FORMAT", "DATA_DIR", "OFFSETS_RETENTION_CHECK_INTERVAL_MS"] {
            assert!(settings.contains(format!("PGQUEUE_GATEWAY_{name}").as_str()), "{name}");
        }
    }

    #[test]
    fn no_setting_has_the_name_of_a_service_link() {
        let command = with_variables(Cli::command());
        for name in names(&command) {
            assert!(!service_links::is_reserved(name), "{name}");
        }
    }
}

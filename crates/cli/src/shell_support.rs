//! Shell completions and man pages, generated from the clap definitions.

use std::{fs, path::Path};

use clap::{Command, CommandFactory};
use clap_complete::Shell;

use crate::{environment, failure::Failure, output, settings::Cli};

pub(crate) fn print_completions(shell: Shell) -> Result<(), Failure> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut definition(), env!("CARGO_BIN_NAME"), &mut script);
    output::print_text(&String::from_utf8_lossy(&script))
}

/// Writes one page for the program and one for each subcommand.
pub(crate) fn write_man_pages(dir: &Path) -> Result<(), Failure> {
    fs::create_dir_all(dir)
        .and_then(|()| clap_mangen::generate_to(definition(), dir))
        .map_err(|error| Failure::failed(format!("cannot write the man pages to {}: {error}", dir.display())))
}

fn definition() -> Command {
    environment::with_variables(Cli::command())
}

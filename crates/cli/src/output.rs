//! What one-shot subcommands print.

use std::io::{self, ErrorKind, Write};

use serde::Serialize;

use crate::{failure::Failure, table::Table};

/// A table for people, or the same rows as a JSON array for programs.
pub(crate) fn print_rows(table: &Table, rows: &[impl Serialize], json: bool) -> Result<(), Failure> {
    match json {
        true => print(&[serde_json::to_string_pretty(rows).map_err(Failure::failed)?]),
        false => print(&table.lines(usize::MAX)),
    }
}

/// A reader that has had enough, as in `pgqueue-gateway topics | head -1`, is no failure.
pub(crate) fn print(lines: &[String]) -> Result<(), Failure> {
    let text: String = lines.iter().flat_map(|line| [line.as_str(), "\n"]).collect();
    print_text(&text)
}

/// Like [`print()`], for text that already contains its line breaks.
pub(crate) fn print_text(text: &str) -> Result<(), Failure> {
    let mut stdout = io::stdout().lock();
    match stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => {
            Err(Failure::failed(format!("cannot write to standard output: {error}")))
        }
        _ => Ok(()),
    }
}

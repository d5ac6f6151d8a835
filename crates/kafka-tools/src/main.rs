//! Kafka's command-line tools as one binary, selected by the name of a link or by the first argument.
//!
//! Scripts parse the standard output and exit codes of Kafka's tools, so both follow Apache Kafka 4.4.
//! `compat-tests/applications/kafka-tools/native.py` compares them.

#[macro_use]
mod output;

mod args;
mod client;
mod error;
mod interrupt;
mod tools;

use std::{env, path::Path, process::ExitCode};

use args::Args;
use error::Error;
use tools::{TOOLS, Tool};

const BINARY: &str = env!("CARGO_BIN_NAME");

/// The Apache Kafka release whose output the tools reproduce.
const KAFKA_VERSION: &str = "4.4.0";

fn main() -> ExitCode {
    // The first call to OpenSSL decides whether `exit` frees its global state, and this call disables that cleanup
    // (`OPENSSL_INIT_NO_ATEXIT`). librdkafka's threads can outlive `main`, for example after a consumer's close has
    // timed out. They take random numbers from OpenSSL even without TLS, and would crash on the freed state.
    openssl::init();
    let words: Vec<String> = env::args_os().map(|word| word.to_string_lossy().into_owned()).collect();
    for (position, word) in words.iter().enumerate().take(2) {
        if let Some(tool) = find_tool(word) {
            return run(tool, &words[position + 1..]);
        }
    }
    match words.get(1).map(String::as_str) {
        Some("--list") => TOOLS.iter().for_each(|tool| outln!("{}", tool.name)),
        Some("--version") => print_version(),
        Some("--help" | "-h") => outln!("{}", usage()),
        unknown => {
            if let Some(name) = unknown {
                errln!("{BINARY}: unknown tool '{name}'");
            }
            errln!("{}", usage());
            return ExitCode::from(2);
        }
    }
    ExitCode::SUCCESS
}

fn find_tool(path: &str) -> Option<&'static Tool> {
    let name = Path::new(path).file_name()?.to_str()?;
    let name = name.strip_suffix(".sh").unwrap_or(name);
    TOOLS.iter().copied().find(|tool| tool.name == name)
}

fn run(tool: &Tool, words: &[String]) -> ExitCode {
    let outcome = Args::parse(tool.flags, words).and_then(|args| {
        if words.is_empty() || args.has("help") {
            errln!("{}\n\n{}", tool.summary, args::help(tool.flags));
            return Ok(ExitCode::from(if words.is_empty() { tool.usage_status } else { tool.help_status }));
        }
        if args.has("version") {
            print_version();
            return Ok(ExitCode::SUCCESS);
        }
        (tool.run)(&args)
    });
    outcome.unwrap_or_else(|error| match error {
        Error::Usage(message) => {
            errln!("{0}: {message}\nRun '{0} --help' for the supported options.", tool.name);
            ExitCode::from(tool.usage_status)
        }
        error => {
            errln!("{}: {}", tool.name, error.with_class());
            ExitCode::FAILURE
        }
    })
}

fn print_version() {
    outln!("{KAFKA_VERSION} ({BINARY} {})", env!("CARGO_PKG_VERSION"));
}

fn usage() -> String {
    let tools: String = TOOLS.iter().map(|tool| format!("\n  {:<30}{}", tool.name, tool.summary)).collect();
    format!("Usage: {BINARY} TOOL [OPTIONS]\n       {BINARY} --list\n\nTools:{tools}")
}

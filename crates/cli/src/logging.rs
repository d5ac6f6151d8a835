//! The log, on standard error.

use std::io::{self, IsTerminal, Write, stderr};

use clap::ValueEnum;
use tracing::{Level, Metadata, level_filters::LevelFilter};
use tracing_subscriber::{
    EnvFilter, Layer, Registry,
    filter::{FilterExt, dynamic_filter_fn},
    fmt::{self, MakeWriter},
    layer::SubscriberExt,
    util::SubscriberInitExt,
};

use crate::{failure::Failure, traces::Traces};

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum LogFormat {
    /// Human-readable lines
    Text,
    /// One JSON object per line
    Json,
}

type AnyLayer = Box<dyn Layer<Registry> + Send + Sync>;

/// What `--log` says. A word alone is a level: `EnvFilter` would take one that is misspelt for a module, and say nothing of others.
///
/// # Errors
/// In words for who has written it.
pub(crate) fn checked_filter(filter: &str) -> Result<String, String> {
    let is_level = |part: &str| {
        let part = part.trim();
        part.contains('=') || !part.is_empty() && part.parse::<LevelFilter>().is_ok()
    };
    if let Some(word) = filter.split(',').find(|part| !is_level(part)) {
        return Err(format!(
            "unknown log level {word:?}; expected off, error, warn, info, debug, trace or MODULE=LEVEL"
        ));
    }
    EnvFilter::try_new(filter).map(|_| filter.to_owned()).map_err(|error| error.to_string())
}

pub(crate) fn start(format: LogFormat, filter: &str, traces: Option<&Traces>) -> Result<(), Failure> {
    let filter = EnvFilter::try_new(filter).map_err(Failure::failed)?;
    let log = log(format, filter, stderr, stderr().is_terminal());
    // In one list: a layer that may be none would have every place that logs asked each time whether it is enabled.
    let layers: Vec<AnyLayer> = [log].into_iter().chain(traces.map(|traces| traces.layer().boxed())).collect();
    tracing_subscriber::registry().with(layers).try_init().map_err(Failure::failed)
}

fn log(
    format: LogFormat,
    filter: EnvFilter,
    writer: impl for<'w> MakeWriter<'w> + Send + Sync + 'static,
    with_colours: bool,
) -> AnyLayer {
    // Has each line asked for again. Where a filter always says yes, tracing-subscriber goes by the last answer that it
    // gave in the thread, which may have been about something else: sqlx asks after each slow statement
    // (tokio-rs/tracing issue 2519).
    let again = dynamic_filter_fn(|metadata, _| !is_pool_retry(metadata)).with_max_level_hint(LevelFilter::TRACE);
    let filter = filter.and(again);
    let log = fmt::layer().with_writer(OneLine(writer)).with_ansi(with_colours);
    match format {
        LogFormat::Text => log.with_filter(filter).boxed(),
        LogFormat::Json => log.json().flatten_event(true).with_filter(filter).boxed(),
    }
}

/// sqlx logs an error for every new connection that its pool discards, as it does throughout a failover while the server
/// is read-only. The store logs the same cause as an occasional warning.
fn is_pool_retry(metadata: &Metadata<'_>) -> bool {
    *metadata.level() == Level::ERROR && metadata.target() == "sqlx_core::pool::inner"
}

/// Escapes line breaks within an event, so that a name from a client cannot forge a log line.
struct OneLine<W>(W);

impl<'w, M: MakeWriter<'w>> MakeWriter<'w> for OneLine<M> {
    type Writer = OneLine<M::Writer>;

    fn make_writer(&'w self) -> Self::Writer {
        OneLine(self.0.make_writer())
    }
}

impl<W: Write> Write for OneLine<W> {
    /// The formatting layer writes each event with one call.
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        let text = String::from_utf8_lossy(event.strip_suffix(b"\n").unwrap_or(event));
        let line = text.replace('\n', "\\n").replace('\r', "\\r") + "\n";
        self.0.write_all(line.as_bytes()).map(|()| event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

#[cfg(test)]
mod tests {
    use std::{
        io::{Read, pipe},
        sync::Arc,
    };

    use super::*;

    #[test]
    fn a_name_cannot_begin_a_line() {
        let (mut written, writer) = pipe().unwrap();
        let log = log(LogFormat::Text, EnvFilter::new("info"), Arc::new(writer), false);
        let guard = tracing_subscriber::registry().with(log).set_default();
        let principal = "User:a\r\nINFO audit: forged";
        tracing::info!(%principal, "created by {principal}");
        drop(guard);
        let mut text = String::new();
        written.read_to_string(&mut text).unwrap();
        assert_eq!(text.split_terminator(['\r', '\n']).count(), 1, "{text}");
        assert!(text.ends_with("\\nINFO audit: forged\n"), "{text}");
    }

    #[test]
    fn a_question_about_something_else_hides_no_line() {
        let (mut written, writer) = pipe().unwrap();
        let log = log(LogFormat::Text, EnvFilter::new("info,others=error"), Arc::new(writer), false);
        let guard = tracing_subscriber::registry().with(log).set_default();
        for _ in 0..2 {
            let _ = log::log_enabled!(target: "others", log::Level::Info);
            tracing::warn!("to be read");
        }
        drop(guard);
        let mut text = String::new();
        written.read_to_string(&mut text).unwrap();
        assert_eq!(text.matches("to be read").count(), 2, "{text}");
    }
}

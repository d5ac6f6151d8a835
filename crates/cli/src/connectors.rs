//! `connectors`: lists, pauses, resumes, resyncs and removes captures and sinks.

use std::time::Duration;

use clap::{Args, Subcommand};
use store::{ConnectorCommand, ConnectorStatus, PostgresConfig, ResyncPhase, ResyncProgress, Store};
use tokio::time::sleep;

use crate::{
    failure::Failure,
    migrate, output,
    table::{
        Column::{self, Number, Text},
        Table,
    },
    units,
};

const COLUMNS: &[Column] = &[
    Text("NAME"),
    Text("KIND"),
    Text("TABLE"),
    Text("TOPIC"),
    Text("STATE"),
    Number("RECORDS"),
    Number("BACKLOG"),
    Number("AGE"),
    Text("DETAILS"),
];

const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, Subcommand)]
pub(crate) enum ConnectorsCommand {
    /// List captures and sinks with their state, backlog and errors
    List {
        /// Print a JSON array instead of a table
        #[arg(long)]
        json: bool,

        #[command(flatten)]
        postgres: PostgresConfig,
    },
    /// Stop publishing or writing; a capture keeps collecting changes
    Pause(Target),
    /// Continue a paused connector; for any other, retry its failures and dismiss its warnings about differences
    Resume {
        /// Permanently skip the changes that a capture cannot publish, or the records at which a sink has stopped
        #[arg(long)]
        skip_failed: bool,

        #[command(flatten)]
        target: Target,
    },
    /// Make a capture's topic or a sink's table agree with the captured table, and show the progress
    Resync {
        /// Only count the differences
        #[arg(long)]
        dry_run: bool,

        /// Return immediately; `connectors list` shows the progress
        #[arg(long)]
        no_wait: bool,

        #[command(flatten)]
        target: Target,
    },
    /// Remove a connector and keep its table and topic; a capture first publishes its backlog
    Remove {
        /// Delete a capture's unpublished changes instead of publishing them
        #[arg(long)]
        discard_backlog: bool,

        #[command(flatten)]
        target: Target,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Target {
    /// Name of the connector, as `connectors list` shows it
    name: String,

    #[command(flatten)]
    postgres: PostgresConfig,
}

pub(crate) async fn run(command: ConnectorsCommand) -> Result<(), Failure> {
    let waits = matches!(command, ConnectorsCommand::Resync { no_wait: false, .. });
    let (target, command) = match command {
        ConnectorsCommand::List { json, postgres } => return list(&postgres, json).await,
        ConnectorsCommand::Pause(target) => (target, ConnectorCommand::Pause),
        ConnectorsCommand::Resume { skip_failed, target } => (target, ConnectorCommand::Resume { skip_failed }),
        ConnectorsCommand::Resync { dry_run, target, .. } => (target, ConnectorCommand::Resync { dry_run }),
        ConnectorsCommand::Remove { discard_backlog, target } => (target, ConnectorCommand::Remove { discard_backlog }),
    };
    let (store, name) = (migrate::connect(&target.postgres)?, target.name);
    migrate::require_current(&store).await?;
    let result = store.connectors.command(&name, command).await;
    if waits && matches!(result, Ok(Some(_))) {
        let outcome = follow_resync(&store, &name).await;
        store.close().await;
        return outcome;
    }
    store.close().await;
    let result = result.map_err(|error| Failure::failed(format!("cannot change connector {name}: {error}")))?;
    let outcome = match (command, result) {
        (_, None) => return Err(Failure::failed(format!("connector {name} does not exist"))),
        (ConnectorCommand::Pause, _) => "is paused",
        (ConnectorCommand::Resume { .. }, _) => "is resumed",
        (ConnectorCommand::Resync { .. }, _) => "has started a resync",
        (ConnectorCommand::Remove { .. }, Some(true)) => "is removed",
        (ConnectorCommand::Remove { .. }, Some(false)) => "will be removed when a gateway has published its backlog",
    };
    output::print(&[format!("connector {name} {outcome}")])
}

/// Prints each change of the progress. An interruption does not stop the resync.
async fn follow_resync(store: &Store, name: &str) -> Result<(), Failure> {
    let mut printed = String::new();
    loop {
        let all = store.connectors.statuses().await.map_err(Failure::failed)?;
        let Some(ConnectorStatus { state, error, resync: Some(resync), .. }) =
            all.into_iter().find(|of| of.name == name)
        else {
            return Err(Failure::failed(format!("connector {name} was removed")));
        };
        let mut line = describe_resync(&resync);
        match resync.phase {
            ResyncPhase::Done => return output::print(&[line]),
            ResyncPhase::Failed => return Err(Failure::failed(line)),
            _ if state == "paused" => line += "; the connector is paused",
            _ => line.extend(error.map(|error| format!("; {error}"))),
        }
        if line != printed {
            printed = line;
            output::print(std::slice::from_ref(&printed))?;
        }
        sleep(PROGRESS_INTERVAL).await;
    }
}

fn describe_resync(resync: &ResyncProgress) -> String {
    let ResyncProgress { checked, missing, changed, extra, moved, .. } = resync;
    let progress =
        resync.total.map_or(checked.to_string(), |total| format!("{checked} of about {}", total.max(*checked)));
    let status = match resync.phase {
        ResyncPhase::Waiting => "is waiting for a gateway to publish earlier changes".to_owned(),
        ResyncPhase::ReadingTopic => format!("has read {progress} records"),
        ResyncPhase::Comparing => format!("has compared {progress} rows"),
        ResyncPhase::Deleting => format!("has checked {progress} keys for deleted rows"),
        ResyncPhase::Writing => format!("has checked {progress} rows for writing"),
        ResyncPhase::CleaningUp => "is cleaning up".to_owned(),
        ResyncPhase::Done => {
            let verb = if resync.dry_run { "found" } else { "repaired" };
            format!("{verb} {missing} missing, {changed} changed, {extra} extra and {moved} moved rows")
        }
        ResyncPhase::Failed => format!("has failed: {}", resync.error.as_deref().unwrap_or_default()),
    };
    format!("the {} {status}", if resync.dry_run { "dry run" } else { "resync" })
}

async fn list(postgres: &PostgresConfig, json: bool) -> Result<(), Failure> {
    let store = migrate::connect_to_inspect(postgres).await?;
    migrate::require_current(&store).await?;
    let connectors = store.connectors.statuses().await.map_err(Failure::failed)?;
    store.close().await;
    output::print_rows(&Table::new(COLUMNS, connectors.iter().map(row)), &connectors, json)
}

fn row(of: &ConnectorStatus) -> Vec<String> {
    let progress = of.snapshot_rows.filter(|_| of.state == "snapshot").map(|rows| match of.snapshot_estimate {
        Some(estimate) => format!("{rows} of about {estimate} rows"),
        None => format!("{rows} rows"),
    });
    let resync = of.resync.as_ref().map(describe_resync);
    let details =
        Vec::from_iter([&progress, &resync, &of.error, &of.warning].into_iter().flatten().cloned()).join("; ");
    let age = units::duration_or_none(of.backlog_seconds.map(Duration::from_secs_f64));
    let names = [&of.name, &of.kind, &of.table, &of.topic, &of.state].map(String::clone);
    names.into_iter().chain([of.records.to_string(), of.backlog.to_string(), age, details]).collect()
}

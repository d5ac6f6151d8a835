//! `redrive`: returns dead records to their queues.

use clap::{ArgGroup, Args};
use serde::Serialize;
use store::{PostgresConfig, RedriveRequest, Redriven};

use crate::{
    failure::Failure,
    migrate, output,
    table::{
        Column::{self, Number, Text},
        Table,
    },
};

const COLUMNS: &[Column] =
    &[Text("GROUP"), Text("TOPIC"), Number("REQUEUED"), Number("REPUBLISHED"), Number("UNRECOVERABLE")];

#[derive(Debug, Args)]
#[command(group = ArgGroup::new("selector").args(["name", "group", "topic"]).multiple(true).required(true))]
pub(crate) struct RedriveOptions {
    /// Same as `--topic`, which it overrides
    #[arg(value_name = "TOPIC")]
    name: Option<String>,

    /// Redrive only the records of this group; required unless a topic is given
    #[arg(long, value_name = "NAME")]
    group: Option<String>,

    /// Redrive only the records of this topic, or the records whose dead letters were written to it
    // PGQUEUE_GATEWAY_TOPIC declares the server's topics.
    #[arg(long, value_name = "NAME", env = "PGQUEUE_GATEWAY_REDRIVE_TOPIC")]
    topic: Option<String>,

    /// Maximum number of records to redrive in total; unlimited by default
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(i64).range(1..))]
    limit: Option<i64>,

    /// Count the records without changing anything
    #[arg(long)]
    dry_run: bool,

    /// Print a JSON array instead of a table
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    postgres: PostgresConfig,
}

pub(crate) async fn run(options: RedriveOptions) -> Result<(), Failure> {
    let store = migrate::connect(&options.postgres)?;
    migrate::require_current(&store).await?;
    let (group, topic) = (options.group.as_deref(), options.name.as_deref().or(options.topic.as_deref()));
    if let Some(topic) = topic
        && store.catalog.topic(topic).await.map_err(Failure::failed)?.is_none()
    {
        return Err(Failure::failed(format!("topic {topic} does not exist")));
    }
    let request =
        RedriveRequest { group, topic, limit: options.limit, is_dry_run: options.dry_run, only_source: false };
    let outcomes = store.redrive.run(request).await.map_err(|error| {
        Failure::failed(format!("cannot finish the redrive: {error}; run the command again to continue"))
    })?;
    if let Some(group) = group
        && outcomes.is_empty()
        && !store.redrive.has_queues(group).await.map_err(Failure::failed)?
    {
        return Err(Failure::failed(format!(
            "group {group:?} has no queue; only share groups and groups of SQL workers have dead records"
        )));
    }
    store.close().await;
    let table = Table::new(COLUMNS, outcomes.iter().map(row));
    output::print_rows(&table, &outcomes.iter().map(JsonRow::new).collect::<Vec<_>>(), options.json)
}

fn row(outcome: &Redriven) -> Vec<String> {
    let counts = [outcome.requeued, outcome.republished, outcome.unrecoverable].map(|count| count.to_string());
    [outcome.group.clone(), outcome.topic.clone()].into_iter().chain(counts).collect()
}

#[derive(Serialize)]
struct JsonRow<'r> {
    group: &'r str,
    topic: &'r str,
    requeued: i64,
    republished: i64,
    unrecoverable: i64,
}

impl<'r> JsonRow<'r> {
    fn new(outcome: &'r Redriven) -> Self {
        let Redriven { group, topic, requeued, republished, unrecoverable } = outcome;
        Self { group, topic, requeued: *requeued, republished: *republished, unrecoverable: *unrecoverable }
    }
}

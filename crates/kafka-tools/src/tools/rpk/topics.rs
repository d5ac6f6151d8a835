//! `rpk topic create`, `delete` and `list`.

use std::process::ExitCode;

use kafka_protocol::messages::{
    CreateTopicsRequest, DeleteTopicsRequest,
    create_topics_request::{CreatableTopic, CreatableTopicConfig},
};
use wire::ErrorCode;

use super::connection::properties;
use crate::{
    args::Args,
    client::{
        Client,
        metadata::{Metadata, Topics},
        millis, text,
    },
    error::{Error, Result, check_message, single},
    output::join,
};

pub(super) fn create(args: &Args, names: &[&str]) -> Result<ExitCode> {
    let configs = args.values("topic-config").into_iter().map(|pair| {
        let invalid = || Error::Usage(format!("invalid --topic-config '{pair}': expected key=value"));
        let (key, value) = pair.split_once('=').or_else(|| pair.split_once(':')).ok_or_else(invalid)?;
        Ok(CreatableTopicConfig::default().with_name(text(key)).with_value(Some(text(value))))
    });
    let topic = CreatableTopic::default()
        .with_num_partitions(args.number("partitions")?.unwrap_or(-1))
        .with_replication_factor(args.number("replicas")?.unwrap_or(-1))
        .with_configs(configs.collect::<Result<_>>()?);
    change_each(args, names, |client, name| {
        let request = CreateTopicsRequest::default().with_topics(vec![topic.clone().with_name(text(name))]);
        let result = single(client.call_any(&request.with_timeout_ms(millis(client.request_timeout)))?.topics)?;
        if result.error_code == ErrorCode::TopicAlreadyExists.code() && args.has("if-not-exists") {
            return Ok("OK (topic already exists)");
        }
        check_message(result.error_code, &result.error_message).map(|()| "OK")
    })
}

pub(super) fn delete(args: &Args, names: &[&str]) -> Result<ExitCode> {
    change_each(args, names, |client, name| {
        let request = DeleteTopicsRequest::default().with_topic_names(vec![text(name)]);
        let result = single(client.call_any(&request.with_timeout_ms(millis(client.request_timeout)))?.responses)?;
        check_message(result.error_code, &result.error_message).map(|()| "OK")
    })
}

/// Prints the status of each topic, and fails if any has an error.
fn change_each(
    args: &Args,
    names: &[&str],
    change: impl Fn(&mut Client, &str) -> Result<&'static str>,
) -> Result<ExitCode> {
    let mut client = Client::new(&properties(args)?)?;
    let (mut rows, mut code) = (vec![["TOPIC", "STATUS"].map(str::to_owned)], ExitCode::SUCCESS);
    for name in names {
        let status = match client.retry(|client| change(client, name)) {
            Ok(status) => status.to_owned(),
            Err(Error::Broker { code: error, message }) => {
                code = ExitCode::FAILURE;
                format!("{}: {message}", error.name())
            }
            Err(error) => return Err(error),
        };
        rows.push([(*name).to_owned(), status]);
    }
    print_table(&rows);
    Ok(code)
}

pub(super) fn list(args: &Args, names: &[&str]) -> Result<ExitCode> {
    let topics = if names.is_empty() { Topics::All } else { Topics::Named(names) };
    print_topics(&Client::new(&properties(args)?)?.metadata(topics)?, args.has("internal"));
    Ok(ExitCode::SUCCESS)
}

pub(super) fn print_topics(metadata: &Metadata, includes_internal: bool) {
    let topics =
        metadata.topics.iter().filter(|(_, topic)| includes_internal || !topic.is_internal).map(|(name, topic)| {
            let replicas = topic.partitions.first().map_or(0, |partition| partition.replica_nodes.len());
            [name.clone(), topic.partitions.len().to_string(), replicas.to_string()]
        });
    print_table(&Vec::from_iter([["NAME", "PARTITIONS", "REPLICAS"].map(str::to_owned)].into_iter().chain(topics)));
}

/// Columns are at least six characters wide, including two spaces.
pub(super) fn print_table<const N: usize>(rows: &[[String; N]]) {
    let width = |column: usize| rows.iter().map(|row| row[column].len() + 2).fold(6, usize::max);
    let widths: Vec<usize> = (0..N).map(width).collect();
    for row in rows {
        outln!("{}", join(row.iter().zip(&widths).map(|(cell, width)| format!("{cell:<width$}")), "").trim_end());
    }
}

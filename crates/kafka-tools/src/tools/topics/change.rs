//! `kafka-topics --create`, `--alter` and `--delete`.

use std::collections::BTreeMap;

use kafka_protocol::messages::{
    BrokerId, CreatePartitionsRequest, CreateTopicsRequest, DeleteTopicsRequest,
    create_partitions_request::{CreatePartitionsAssignment, CreatePartitionsTopic},
    create_topics_request::{CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig},
};
use wire::ErrorCode;

use crate::{
    args::Args,
    client::{Client, metadata::Metadata, millis, text},
    error::{Error, Result, check_message, single},
};

pub(super) fn create(client: &mut Client, args: &Args) -> Result<()> {
    let name = args.required("topic")?;
    let configs = configs(args)?;
    if name.contains(['.', '_']) {
        outln!(
            "WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could \
             collide. To avoid issues it is best to use either, but not both."
        );
    }
    let request = CreateTopicsRequest::default()
        .with_topics(vec![new_topic(args)?.with_name(text(name)).with_configs(configs)])
        .with_timeout_ms(millis(client.request_timeout));
    let outcome = client.retry(|client| {
        let result = single(client.call_any(&request)?.topics)?;
        check_message(result.error_code, &result.error_message)
    });
    match outcome {
        Err(error) if error.code() == Some(ErrorCode::TopicAlreadyExists) && args.has("if-not-exists") => Ok(()),
        outcome => outcome.map(|()| outln!("Created topic {name}.")),
    }
}

fn new_topic(args: &Args) -> Result<CreatableTopic> {
    let replication_factor = match args.number::<i32>("replication-factor")?.map(i16::try_from) {
        None => -1,
        Some(Ok(factor @ 1..)) => factor,
        Some(_) => return Err(Error::Invalid("The replication factor must be between 1 and 32767 inclusive".into())),
    };
    let partitions = args.number("partitions")?;
    if partitions.is_some_and(|count| count < 1) {
        return Err(Error::Invalid("The partitions must be greater than 0".to_owned()));
    }
    let assignments = (0..).zip(replica_assignment(args)?.unwrap_or_default()).map(|(index, brokers)| {
        CreatableReplicaAssignment::default().with_partition_index(index).with_broker_ids(brokers)
    });
    Ok(CreatableTopic::default()
        .with_num_partitions(partitions.unwrap_or(-1))
        .with_replication_factor(replication_factor)
        .with_assignments(assignments.collect()))
}

/// The last value of a repeated key applies.
fn configs(args: &Args) -> Result<Vec<CreatableTopicConfig>> {
    let mut configs = BTreeMap::new();
    for pair in args.values("config") {
        let invalid = || Error::Invalid(format!("invalid --config '{pair}': expected key=value"));
        let (key, value) = pair.split_once('=').ok_or_else(invalid)?;
        configs.insert(key.trim(), value.trim());
    }
    let entry = |(key, value)| CreatableTopicConfig::default().with_name(text(key)).with_value(Some(text(value)));
    Ok(configs.into_iter().map(entry).collect())
}

fn replica_assignment(args: &Args) -> Result<Option<Vec<Vec<BrokerId>>>> {
    let Some(assignment) = args.value("replica-assignment") else { return Ok(None) };
    let invalid = |_| Error::Invalid(format!("invalid --replica-assignment '{assignment}': expected broker IDs"));
    let replicas = |list: &str| list.split(':').map(|id| id.trim().parse().map(BrokerId).map_err(invalid)).collect();
    assignment.split(',').map(replicas).collect::<Result<_>>().map(Some)
}

pub(super) fn alter(client: &mut Client, args: &Args, selected: &Metadata) -> Result<()> {
    let count = args.number("partitions")?.unwrap_or_default();
    let assignment = replica_assignment(args)?;
    for (name, topic) in &selected.topics {
        // The option lists all partitions, and the request only the new ones.
        let added = assignment.clone().map(|all| {
            let added = all.into_iter().skip(topic.partitions.len());
            added.map(|brokers| CreatePartitionsAssignment::default().with_broker_ids(brokers)).collect()
        });
        let topic = CreatePartitionsTopic::default().with_name(text(name)).with_count(count).with_assignments(added);
        let request =
            CreatePartitionsRequest::default().with_topics(vec![topic]).with_timeout_ms(millis(client.request_timeout));
        client.retry(|client| {
            let result = single(client.call_any(&request)?.results)?;
            check_message(result.error_code, &result.error_message)
        })?;
    }
    Ok(())
}

/// A topic that cannot be deleted does not prevent the deletion of the others.
pub(super) fn delete(client: &mut Client, selected: &Metadata) -> Result<()> {
    let mut outcome = Ok(());
    for name in selected.topics.keys() {
        let request = DeleteTopicsRequest::default()
            .with_topic_names(vec![text(name)])
            .with_timeout_ms(millis(client.request_timeout));
        let deleted = client.retry(|client| {
            let result = single(client.call_any(&request)?.responses)?;
            check_message(result.error_code, &result.error_message)
        });
        match deleted {
            Err(error) if error.code().is_none() => return Err(error),
            deleted => outcome = outcome.and(deleted),
        }
    }
    outcome
}

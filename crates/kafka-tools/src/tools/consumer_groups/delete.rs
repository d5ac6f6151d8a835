//! `kafka-consumer-groups --delete` and `--delete-offsets`.

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::messages::{
    DeleteGroupsRequest, OffsetDeleteRequest,
    offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic},
};

use super::{
    group,
    table::{self, Column, or_dash},
};
use crate::{
    args::Args,
    client::{
        Client,
        metadata::{TopicPartition, by_topic},
        text,
    },
    error::{Error, Result, check, single},
};

pub(super) fn groups(client: &mut Client, args: &Args) -> Result<()> {
    each_group("consumer", group::selected(client, args)?, |id| group(client, id));
    Ok(())
}

pub(crate) fn group(client: &mut Client, id: &str) -> Result<()> {
    let request = DeleteGroupsRequest::default().with_groups_names(vec![text(id)]);
    client.retry(|client| check(single(client.call_coordinator(id, &request)?.results)?.error_code))
}

/// Calls `delete` for each group, and prints the results. `kind` is the type of the groups.
pub(crate) fn each_group(kind: &str, ids: BTreeSet<String>, mut delete: impl FnMut(&str) -> Result<()>) {
    let (mut deleted, mut failures) = (Vec::new(), Vec::new());
    for id in ids {
        match delete(&id) {
            Ok(()) => deleted.push(format!("'{id}'")),
            Err(error) => failures.push(format!("* Group '{id}' could not be deleted due to: {}", error.with_class())),
        }
    }
    if failures.is_empty() {
        return outln!("Deletion of requested {kind} groups ({}) was successful.", deleted.join(", "));
    }
    outln!("\nError: Deletion of some {kind} groups failed:\n{}", failures.join("\n"));
    if !deleted.is_empty() {
        outln!("\nThese {kind} groups were deleted successfully: {}", deleted.join(", "));
    }
}

pub(super) fn offsets(client: &mut Client, args: &Args) -> Result<()> {
    let id = args.required("group")?;
    let (mut partitions, mut results) = (Vec::new(), BTreeMap::new());
    for value in args.values("topic") {
        match group::partitions(client, value) {
            Ok(found) => partitions.extend(found),
            Err(error @ Error::Broker { .. }) => drop(results.insert(TopicPartition::new(value, -1), Err(error))),
            Err(error) => return Err(error),
        }
    }
    match delete_offsets(client, id, &partitions) {
        Ok(deleted) => {
            if deleted.values().all(Result::is_ok) {
                outln!("Request succeeded for deleting offsets from group {id}.");
            } else {
                outln!("\nError: Encountered some partition-level error, see the follow-up details.");
            }
            results.extend(deleted);
        }
        Err(error) => {
            outln!("\nError: {error}");
            results.extend(partitions.into_iter().map(|partition| (partition, Err(error.clone()))));
        }
    }
    let row = |(TopicPartition { topic, partition }, result): (TopicPartition, Result<()>)| {
        let status = result.map_or_else(|error| format!("Error: {}", error.with_class()), |()| "Successful".to_owned());
        [topic, or_dash((partition >= 0).then_some(partition)), status]
    };
    let columns = [Column::Fitted("TOPIC", 15), Column::Fixed("PARTITION", 10), Column::Fixed("STATUS", 15)];
    outln!("\n{}", table::format(columns, &results.into_iter().map(row).collect::<Vec<_>>()));
    Ok(())
}

fn delete_offsets(
    client: &mut Client,
    id: &str,
    partitions: &[TopicPartition],
) -> Result<BTreeMap<TopicPartition, Result<()>>> {
    let entry = |index| OffsetDeleteRequestPartition::default().with_partition_index(index);
    let topics = by_topic(partitions.iter().map(|partition| (partition, entry(partition.partition))))
        .into_iter()
        .map(|(name, entries)| OffsetDeleteRequestTopic::default().with_name(text(name)).with_partitions(entries));
    let request = OffsetDeleteRequest::default().with_group_id(text(id)).with_topics(topics.collect());
    client.retry(|client| {
        let response = client.call_coordinator(id, &request)?;
        check(response.error_code)?;
        let entries = response.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |entry| (topic, entry)));
        Ok(entries
            .map(|(t, entry)| (TopicPartition::new(&t.name, entry.partition_index), check(entry.error_code)))
            .collect())
    })
}

//! The groups and partitions that the options select.

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::messages::list_groups_response::ListedGroup;

use crate::{
    args::Args,
    client::{
        Client,
        group_description::is_consumer_protocol_type,
        metadata::{TopicPartition, Topics},
    },
    error::{Error, Result},
};

pub(super) fn list(client: &mut Client) -> Result<BTreeMap<String, ListedGroup>> {
    let mut groups = client.list_groups()?;
    groups.retain(|_, group| is_consumer_protocol_type(&group.protocol_type));
    Ok(groups)
}

pub(super) fn selected(client: &mut Client, args: &Args) -> Result<BTreeSet<String>> {
    if args.has("all-groups") {
        return Ok(list(client)?.into_keys().collect());
    }
    Ok(args.values("group").into_iter().map(str::to_owned).collect())
}

/// The partitions of a `--topic` value: `TOPIC` or `TOPIC:0,1`.
pub(super) fn partitions(client: &mut Client, value: &str) -> Result<Vec<TopicPartition>> {
    let Some((topic, indexes)) = value.split_once(':') else {
        return client.metadata(Topics::Named(&[value]))?.partitions(value);
    };
    let invalid = |_| Error::Usage(format!("invalid --topic '{value}': expected TOPIC or TOPIC:0,1"));
    indexes.split(',').map(|index| Ok(TopicPartition::new(topic, index.parse().map_err(invalid)?))).collect()
}

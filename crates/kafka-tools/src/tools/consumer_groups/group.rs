//! The groups and partitions that the options select.

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::messages::{
    DescribeGroupsRequest, describe_groups_response::DescribedGroup, list_groups_response::ListedGroup,
};

use crate::{
    args::Args,
    client::{
        Client,
        metadata::{TopicPartition, Topics},
        text,
    },
    error::{Error, Result, check_message, single},
};

/// A group that only stores offsets has no protocol type. Other types belong to Kafka Connect and similar systems.
fn is_consumer_protocol(protocol_type: &str) -> bool {
    matches!(protocol_type, "" | "consumer")
}

pub(super) fn list(client: &mut Client) -> Result<BTreeMap<String, ListedGroup>> {
    let mut groups = client.list_groups()?;
    groups.retain(|_, group| is_consumer_protocol(&group.protocol_type));
    Ok(groups)
}

pub(super) fn selected(client: &mut Client, args: &Args) -> Result<BTreeSet<String>> {
    if args.has("all-groups") {
        return Ok(list(client)?.into_keys().collect());
    }
    Ok(args.values("group").into_iter().map(str::to_owned).collect())
}

pub(super) fn describe(client: &mut Client, id: &str) -> Result<DescribedGroup> {
    let request = DescribeGroupsRequest::default().with_groups(vec![text(id)]);
    let group = client.retry(|client| {
        let group = single(client.call_coordinator(id, &request)?.groups)?;
        check_message(group.error_code, &group.error_message).map(|()| group)
    })?;
    if !is_consumer_protocol(&group.protocol_type) {
        return Err(Error::Invalid(format!("{id} is not a consumer group: its protocol is {}", group.protocol_type)));
    }
    Ok(group)
}

/// The partitions of a `--topic` value: `TOPIC` or `TOPIC:0,1`.
pub(super) fn partitions(client: &mut Client, value: &str) -> Result<Vec<TopicPartition>> {
    let Some((topic, indexes)) = value.split_once(':') else {
        return client.metadata(Topics::Named(&[value]))?.partitions(value);
    };
    let invalid = |_| Error::Usage(format!("invalid --topic '{value}': expected TOPIC or TOPIC:0,1"));
    indexes.split(',').map(|index| Ok(TopicPartition::new(topic, index.parse().map_err(invalid)?))).collect()
}

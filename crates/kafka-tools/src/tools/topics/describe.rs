//! `kafka-topics --describe`.

use kafka_protocol::messages::{BrokerId, metadata_response::MetadataResponsePartition};

use crate::{
    args::Args,
    client::{
        Client,
        configs::{ConfigEntry, DEFAULT_CONFIG, ResourceType},
        metadata::{Metadata, Topic},
    },
    error::Result,
    output::join,
};

/// In the order of the conditions in [`print`].
pub(super) const PARTITION_FILTERS: [&str; 4] =
    ["under-replicated-partitions", "unavailable-partitions", "under-min-isr-partitions", "at-min-isr-partitions"];

pub(super) fn print(client: &mut Client, args: &Args, selected: &Metadata) -> Result<()> {
    let filters = PARTITION_FILTERS.map(|name| args.has(name));
    let is_filtered = filters.contains(&true);
    let only_overrides = args.has("topics-with-overrides");
    for (name, topic) in &selected.topics {
        let configs = client.describe_configs(ResourceType::Topic, name, None)?;
        let overrides: Vec<_> = configs.iter().filter(|entry| entry.config_source != DEFAULT_CONFIG).collect();
        if !(is_filtered || only_overrides && overrides.is_empty()) {
            print_topic(name, topic, &overrides);
        }
        if only_overrides {
            continue;
        }
        let min_isr = configs.iter().find(|entry| entry.name.as_str() == "min.insync.replicas");
        let min_isr = min_isr.and_then(|entry| entry.value.as_ref()?.parse().ok()).unwrap_or(1);
        for partition in &topic.partitions {
            let isr = partition.isr_nodes.len();
            let is_offline = !selected.brokers.contains_key(&partition.leader_id.0);
            let conditions =
                [isr < partition.replica_nodes.len(), is_offline, is_offline || isr < min_isr, isr == min_isr];
            if !is_filtered || filters.into_iter().zip(conditions).any(|(requested, holds)| requested && holds) {
                print_partition(name, partition, is_offline);
            }
        }
    }
    Ok(())
}

fn print_topic(name: &str, topic: &Topic, overrides: &[&ConfigEntry]) {
    let configs = overrides.iter().map(|entry| format!("{}={}", entry.name, entry.value.as_deref().unwrap_or("null")));
    outln!(
        "Topic: {name}\tTopicId: {}\tPartitionCount: {}\tReplicationFactor: {}\tConfigs: {}",
        topic.id,
        topic.partitions.len(),
        topic.partitions.first().map_or(0, |partition| partition.replica_nodes.len()),
        join(configs, ",")
    );
}

/// The gateway has no eligible leader replicas (KIP-966), so those columns are always empty.
fn print_partition(topic: &str, partition: &MetadataResponsePartition, is_offline: bool) {
    let ids = |brokers: &[BrokerId]| join(brokers.iter().map(|id| id.0), ",");
    outln!(
        "\tTopic: {topic}\tPartition: {}\tLeader: {}\tReplicas: {}\tIsr: {}\tElr: \tLastKnownElr: ",
        partition.partition_index,
        if is_offline { "none".to_owned() } else { partition.leader_id.0.to_string() },
        ids(&partition.replica_nodes),
        ids(&partition.isr_nodes)
    );
}

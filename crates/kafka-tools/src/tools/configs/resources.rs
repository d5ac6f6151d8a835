//! The configuration of topics, brokers and groups.

use kafka_protocol::messages::{
    IncrementalAlterConfigsRequest,
    incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig},
};

use super::{changes::Changes, entity::Entity};
use crate::{
    client::{
        Address, Client,
        configs::{ConfigEntry, ResourceType},
        metadata::{Metadata, Topics},
        text,
    },
    error::{Error, Result, check_message, single},
    output::join,
};

/// The names of the `config_source` values 0 to 8 (Kafka: `ConfigEntry.ConfigSource`).
const SOURCES: [&str; 9] = [
    "UNKNOWN",
    "DYNAMIC_TOPIC_CONFIG",
    "DYNAMIC_BROKER_CONFIG",
    "DYNAMIC_DEFAULT_BROKER_CONFIG",
    "STATIC_BROKER_CONFIG",
    "DEFAULT_CONFIG",
    "DYNAMIC_BROKER_LOGGER_CONFIG",
    "DYNAMIC_CLIENT_METRICS_CONFIG",
    "DYNAMIC_GROUP_CONFIG",
];

const SET: i8 = 0;
const DELETE: i8 = 1;

pub(super) fn describe(client: &mut Client, kind: ResourceType, entity: Entity<'_>, all: bool) -> Result<()> {
    let metadata = client.metadata(if kind == ResourceType::Topic { Topics::All } else { Topics::None })?;
    let existing: Vec<String> = match kind {
        ResourceType::Topic => metadata.topics.keys().cloned().collect(),
        ResourceType::Broker => metadata.brokers.keys().map(i32::to_string).chain([String::new()]).collect(),
        ResourceType::Group => client.list_groups()?.into_keys().collect(),
    };
    let noun = entity.kind.name();
    for name in entity.name.map_or_else(|| existing.clone(), |name| vec![name.to_owned()]) {
        let exists = existing.contains(&name);
        // A group can be configured before it exists.
        let mut entries = Vec::new();
        if exists || kind == ResourceType::Group {
            entries = client.describe_configs(kind, &name, broker(&metadata, kind, &name)?)?;
        }
        let is_dynamic = |entry: &ConfigEntry| source_name(entry.config_source) == dynamic_source(kind, &name);
        if !exists && !entries.iter().any(is_dynamic) {
            outln!("The {noun} '{name}' doesn't exist and doesn't have dynamic config.");
            continue;
        }
        match name.as_str() {
            "" => outln!("Default configs for {noun}s in the cluster are:"),
            name => outln!("{} configs for {noun} {name} are:", if all { "All" } else { "Dynamic" }),
        }
        entries.iter().filter(|entry| all || is_dynamic(entry)).for_each(print_entry);
    }
    Ok(())
}

pub(super) fn alter(client: &mut Client, kind: ResourceType, name: &str, changes: &Changes) -> Result<()> {
    let configs = changes.0.iter().map(|(key, value)| {
        AlterableConfig::default()
            .with_name(text(key))
            .with_config_operation(if value.is_some() { SET } else { DELETE })
            .with_value(value.as_deref().map(text))
    });
    let resource = AlterConfigsResource::default()
        .with_resource_type(kind as i8)
        .with_resource_name(text(name))
        .with_configs(configs.collect());
    let request = IncrementalAlterConfigsRequest::default().with_resources(vec![resource]);
    client.retry(|client| {
        let metadata = client.try_metadata(Topics::None)?;
        let response = match broker(&metadata, kind, name)? {
            Some(broker) => client.call(broker, &request)?,
            None => client.call_any(&request)?,
        };
        let result = single(response.responses)?;
        check_message(result.error_code, &result.error_message)
    })
}

/// The broker that must receive the request, if the resource is a specific broker.
fn broker<'a>(metadata: &'a Metadata, kind: ResourceType, name: &str) -> Result<Option<&'a Address>> {
    if kind != ResourceType::Broker || name.is_empty() {
        return Ok(None);
    }
    let broker = name.parse().ok().and_then(|id| metadata.brokers.get(&id));
    broker
        .map(|broker| Some(&broker.address))
        .ok_or_else(|| Error::Unavailable(format!("broker {name} is not running")))
}

fn dynamic_source(kind: ResourceType, name: &str) -> &'static str {
    match kind {
        ResourceType::Topic => "DYNAMIC_TOPIC_CONFIG",
        ResourceType::Broker if name.is_empty() => "DYNAMIC_DEFAULT_BROKER_CONFIG",
        ResourceType::Broker => "DYNAMIC_BROKER_CONFIG",
        ResourceType::Group => "DYNAMIC_GROUP_CONFIG",
    }
}

fn source_name(source: i8) -> &'static str {
    usize::try_from(source).ok().and_then(|index| SOURCES.get(index)).unwrap_or(&SOURCES[0])
}

fn print_entry(entry: &ConfigEntry) {
    let synonyms = entry.synonyms.iter().map(|synonym| {
        format!("{}:{}={}", source_name(synonym.source), synonym.name, synonym.value.as_deref().unwrap_or("null"))
    });
    let value = entry.value.as_deref().unwrap_or("null");
    outln!("  {}={value} sensitive={} synonyms={{{}}}", entry.name, entry.is_sensitive, join(synonyms, ", "));
}

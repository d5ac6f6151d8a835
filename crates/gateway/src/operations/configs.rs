//! Describes and alters configurations. The changes to one resource are atomic.

use std::collections::{BTreeMap, HashMap};

use store::{ConfigResource, StoreError, TopicRef};
use tracing::info;
use wire::{ErrorCode, TopicName};

use super::{advertised, caller::Caller};
use crate::{
    acl::{Client, Operation, Resource},
    config_resource::{BrokerConfigs, Changes, Entry, Kind, group, group_entries, topic_entries},
    error::Refusal,
};

/// One resource of a request.
#[derive(Debug)]
pub(crate) struct Alteration<'r> {
    /// Kafka: `ConfigResource.Type`.
    pub(crate) resource_type: i8,
    pub(crate) resource_name: &'r str,
    pub(crate) changes: Result<Changes<'r>, Refusal>,
}

/// A topic's configuration, including defaults. Needs DESCRIBE_CONFIGS on the topic.
pub(crate) async fn describe_topic(caller: Caller<'_>, name: &str) -> Result<Vec<Entry>, Refusal> {
    let topic = caller.topic(Operation::DescribeConfigs, name).await?;
    let brokers = BrokerConfigs::read(&caller.shared.store.catalog, &caller.shared.config).await?;
    Ok(topic_entries(&topic.configs, &brokers))
}

/// A group's configuration, including defaults. Needs DESCRIBE_CONFIGS on the group.
pub(crate) async fn describe_group(caller: Caller<'_>, name: &str) -> Result<Vec<Entry>, Refusal> {
    caller.require(Operation::DescribeConfigs, Resource::Group(name))?;
    let own = caller.shared.store.catalog.configs(&[ConfigResource::Group(name)]).await?.pop().unwrap_or_default();
    Ok(group_entries(&own, &caller.shared.config))
}

/// One answer for each, in their order. What is named twice is not changed at all.
pub(crate) async fn alter(
    caller: Caller<'_>,
    alterations: Vec<Alteration<'_>>,
    validate_only: bool,
) -> Vec<Result<(), Refusal>> {
    let mut named: HashMap<_, usize> = HashMap::new();
    for alteration in &alterations {
        *named.entry((alteration.resource_type, alteration.resource_name)).or_default() += 1;
    }
    let mut results = Vec::with_capacity(alterations.len());
    for alteration in alterations {
        let (kind, name) = (alteration.resource_type, alteration.resource_name);
        let result = match named.get(&(kind, name)) {
            Some(1) => alter_one(caller, alteration, validate_only).await,
            _ => Err(Refusal::invalid_request("the resource appears more than once in the request")),
        };
        if result.is_ok() && !validate_only {
            let (peer, principal) = (caller.session.peer, caller.session.principal());
            info!(resource_type = kind, resource = name, %peer, %principal, "configuration changed");
        }
        results.push(result);
    }
    results
}

async fn alter_one(caller: Caller<'_>, alteration: Alteration<'_>, validate_only: bool) -> Result<(), Refusal> {
    let Alteration { resource_type, resource_name: name, changes } = alteration;
    let changes = changes?;
    authorize(caller.client(), Operation::AlterConfigs, resource_type, name)?;
    let (kind, resource) = match resource_type {
        Kind::TOPIC => return alter_topic(caller, name, &changes, validate_only).await,
        Kind::BROKER => (Kind::Broker, broker_resource(caller, name)?),
        Kind::GROUP | Kind::CLIENT_METRICS if name.is_empty() => {
            return Err(Refusal::invalid_request("the resource name must not be empty"));
        }
        Kind::GROUP => (Kind::Group, ConfigResource::Group(name)),
        Kind::CLIENT_METRICS => (Kind::ClientMetrics, ConfigResource::ClientMetrics(name)),
        other => {
            return Err(Refusal::invalid_request(format!(
                "cannot alter resource type {other}; only topics, brokers, groups and client metrics are configurable"
            )));
        }
    };
    if resource == ConfigResource::Broker
        && caller.shared.config.can_alter_advertised_listeners
        && let Some(value) = changes.only_value_of(advertised::NAME)
    {
        return advertised::alter(caller.shared, value, validate_only);
    }
    let catalog = &caller.shared.store.catalog;
    let from_store = |error: StoreError| caller.refusal(&error);
    let apply = |present: &BTreeMap<String, String>| {
        let configs = changes.apply(kind, present)?;
        if kind == Kind::Group {
            let checked = group::check_limits(present, &configs, &caller.shared.config);
            checked.map_err(|reason| Refusal::new(ErrorCode::InvalidConfig, reason))?;
        }
        Ok::<_, Refusal>(configs)
    };
    if validate_only {
        let present = catalog.configs(&[resource]).await.map_err(from_store)?;
        return apply(&present.into_iter().next().unwrap_or_default()).map(drop);
    }
    catalog.alter_configs(resource, apply).await.map_err(from_store)??;
    if kind == Kind::Group {
        caller.shared.coordinator.invalidate_environment();
    }
    if kind == Kind::ClientMetrics {
        caller.shared.reload_client_settings().await.map_err(from_store)?;
    }
    Ok(())
}

/// Whether the client may see or change configurations of such a resource; of topics `resolve` says it.
///
/// # Errors
/// As [`Client::authorize`].
pub(crate) fn authorize(
    client: Client<'_>,
    operation: Operation,
    resource_type: i8,
    name: &str,
) -> Result<(), ErrorCode> {
    match resource_type {
        Kind::GROUP => client.authorize(operation, Resource::Group(name)),
        Kind::BROKER | Kind::CLIENT_METRICS => client.authorize(operation, Resource::Cluster),
        _ => Ok(()),
    }
}

/// As in Kafka, what is wrong with the configurations is told before that there is no such topic.
async fn alter_topic(
    caller: Caller<'_>,
    name: &str,
    changes: &Changes<'_>,
    validate_only: bool,
) -> Result<(), Refusal> {
    if name.is_empty() {
        return Err(Refusal::invalid_request("the topic name must not be empty; set topic defaults on the broker"));
    }
    TopicName::parse(name).map_err(|invalid| Refusal::new(ErrorCode::InvalidTopicException, invalid.to_string()))?;
    let from_store = |error: StoreError| caller.refusal(&error);
    let found = caller.resolve(Operation::AlterConfigs, &[TopicRef::Name(name)]).await.map_err(from_store)?;
    let found = found.first().map_or(Err(ErrorCode::UnknownTopicOrPartition), |found| found.topic());
    let topic = match found {
        Ok(topic) => topic,
        Err(code) => {
            changes.apply(Kind::Topic, &Default::default())?;
            return Err(Refusal::from(code));
        }
    };
    if validate_only {
        return changes.apply(Kind::Topic, &topic.configs).map(drop);
    }
    let altered = caller.shared.store.catalog.alter_topic(name, |present| changes.apply(Kind::Topic, present)).await;
    match altered.map_err(from_store)? {
        Some(altered) => altered.map(drop),
        None => {
            let code = ErrorCode::UnknownTopicOrPartition;
            Err(Refusal::from(code))
        }
    }
}

/// The broker that is meant: this one, or with an empty name none in particular.
///
/// # Errors
/// INVALID_REQUEST for another one, which its clients ask itself.
pub(crate) fn broker_resource(caller: Caller<'_>, name: &str) -> Result<ConfigResource<'static>, Refusal> {
    let own = caller.shared.config.node_id;
    match name {
        "" => Ok(ConfigResource::BrokerDefault),
        name if name.parse() == Ok(own) => Ok(ConfigResource::Broker),
        name => Err(Refusal::invalid_request(format!(
            "unexpected broker ID {name:?}: expected {own}, or an empty name for the cluster-wide default"
        ))),
    }
}

//! DescribeConfigs: configurations of topics, of this broker, of groups and of subscriptions to client metrics.
//!
//! Null and no keys ask for all. An unknown topic is UNKNOWN_TOPIC_OR_PARTITION; a broker must be this one
//! (or empty: what is set on no broker in particular), else INVALID_REQUEST
//! (Kafka: `ConfigHelper.describeConfigs`). Groups and subscriptions need not exist. Loggers cannot be set apart here,
//! and are INVALID_REQUEST as any other type.
//!
//! Deliberate differences: a resource that is named again is INVALID_REQUEST, as Kafka has it where
//! configurations are changed, so that a small request cannot ask for gigabytes. And the synonym of a default is the
//! topic configuration's broker-wide name with the default in the topic's unit. Kafka shows `log.retention.hours=168`
//! there.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use kafka_protocol::{
    messages::{
        DescribeConfigsRequest, DescribeConfigsResponse,
        describe_configs_request::DescribeConfigsResource,
        describe_configs_response::{DescribeConfigsResourceResult, DescribeConfigsResult, DescribeConfigsSynonym},
    },
    protocol::StrBytes,
};
use store::{ConfigResource, Topic, TopicRef};
use wire::{ErrorCode, TopicName};

use crate::{
    acl::{Operation, Resolved},
    api::RequestContext,
    config_resource::{self, BrokerConfigs, Entry, Kind, Synonym, topic_entries},
    error::{ApiError, Refusal},
    operations::configs,
};

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &DescribeConfigsRequest,
) -> Result<DescribeConfigsResponse, ApiError> {
    let topics: Vec<_> = request.resources.iter().flat_map(topic).collect();
    // Clients verify a change by describing the topic, possibly through another gateway.
    let topics = ctx.caller().resolve_current(Operation::DescribeConfigs, &topics).await?;
    let mut topics = Resolved::with_offsets_topic(topics).into_iter();
    let wanted: Vec<_> = request.resources.iter().filter_map(named).collect();
    let mut set = ctx.shared.store.catalog.configs(&wanted).await?.into_iter();
    let brokers = BrokerConfigs::read(&ctx.shared.store.catalog, &ctx.shared.config).await?;
    let mut results = Vec::with_capacity(request.resources.len());
    let mut seen = HashSet::with_capacity(request.resources.len());
    let mut of_topics = HashMap::new();
    for resource in &request.resources {
        let name = resource.resource_name.as_str();
        let topic = topic(resource).and_then(|_| topics.next());
        let set = named(resource).and_then(|_| set.next()).unwrap_or_default();
        if !seen.insert((resource.resource_type, name)) {
            results
                .push(failed(resource, Refusal::invalid_request("the resource appears more than once in the request")));
            continue;
        }
        let described = |entries| described(version, request, resource, entries);
        let allowed = configs::authorize(ctx.client(), Operation::DescribeConfigs, resource.resource_type, name);
        if let Err(code) = allowed {
            results.push(failed(resource, Refusal::from(code)));
            continue;
        }
        let configs = match resource.resource_type {
            Kind::TOPIC => found(name, topic).map(|topic| {
                // Tools ask for all topics at once, most of which have nothing of their own.
                let key = (topic.configs.clone(), &resource.configuration_keys);
                of_topics.entry(key).or_insert_with_key(|(set, _)| described(topic_entries(set, &brokers))).clone()
            }),
            Kind::BROKER => broker_entries(ctx, name, &brokers).map(described),
            Kind::GROUP | Kind::CLIENT_METRICS if name.is_empty() => {
                Err(Refusal::invalid_request("the resource name must not be empty"))
            }
            Kind::GROUP => Ok(described(config_resource::group_entries(&set, &ctx.shared.config))),
            Kind::CLIENT_METRICS => Ok(described(config_resource::client_metrics_entries(&set))),
            other => Err(Refusal::invalid_request(format!(
                "resource type {other} is not supported; use a topic, broker, group or client metrics resource"
            ))),
        };
        results.push(match configs {
            Ok(configs) => DescribeConfigsResult::default()
                .with_error_message(None)
                .with_resource_type(resource.resource_type)
                .with_resource_name(resource.resource_name.clone())
                .with_configs(configs),
            Err(refusal) => failed(resource, refusal),
        });
    }
    Ok(DescribeConfigsResponse::default().with_results(results))
}

pub(super) fn error_response(
    _version: i16,
    request: &DescribeConfigsRequest,
    code: ErrorCode,
) -> DescribeConfigsResponse {
    let results = request.resources.iter().map(|resource| failed(resource, Refusal::from(code)));
    DescribeConfigsResponse::default().with_results(results.collect())
}

/// The topic asked for, if one is and its name is valid.
fn topic(resource: &DescribeConfigsResource) -> Option<TopicRef<'_>> {
    let name = resource.resource_name.as_str();
    (resource.resource_type == Kind::TOPIC && TopicName::parse(name).is_ok()).then_some(TopicRef::Name(name))
}

/// The group or subscription asked for, if one is.
fn named(resource: &DescribeConfigsResource) -> Option<ConfigResource<'_>> {
    match resource.resource_type {
        Kind::GROUP => Some(ConfigResource::Group(&resource.resource_name)),
        Kind::CLIENT_METRICS => Some(ConfigResource::ClientMetrics(&resource.resource_name)),
        _ => None,
    }
}

fn found(name: &str, topic: Option<Resolved>) -> Result<Arc<Topic>, Refusal> {
    TopicName::parse(name).map_err(|invalid| Refusal::new(ErrorCode::InvalidTopicException, invalid.to_string()))?;
    let topic = topic.map_or(Err(ErrorCode::UnknownTopicOrPartition), Resolved::into_topic);
    topic.map_err(Refusal::from)
}

fn broker_entries(ctx: &RequestContext, name: &str, brokers: &BrokerConfigs<'_>) -> Result<Vec<Entry>, Refusal> {
    Ok(match configs::broker_resource(ctx.caller(), name)? {
        ConfigResource::Broker => config_resource::broker_entries(brokers, ctx.shared.advertised_listeners()),
        _ => config_resource::cluster_entries(brokers),
    })
}

fn described(
    version: i16,
    request: &DescribeConfigsRequest,
    resource: &DescribeConfigsResource,
    entries: Vec<Entry>,
) -> Vec<DescribeConfigsResourceResult> {
    let wanted = |entry: &Entry| match &resource.configuration_keys {
        Some(keys) if !keys.is_empty() => keys.iter().any(|key| key.as_str() == entry.name),
        _ => true,
    };
    let configs = entries.into_iter().filter(wanted).map(|entry| {
        let documentation = request.include_documentation.then(|| StrBytes::from_string(entry.documentation));
        let mut result = DescribeConfigsResourceResult::default()
            .with_name(StrBytes::from_static_str(entry.name))
            .with_value(Some(StrBytes::from_string(entry.value)))
            .with_read_only(entry.read_only)
            .with_config_source(entry.source as i8)
            .with_documentation(documentation);
        if version >= 3 {
            result.config_type = entry.kind as i8;
        }
        if request.include_synonyms {
            result.synonyms = entry.synonyms.into_iter().map(synonym).collect();
        }
        result
    });
    configs.collect()
}

fn synonym(Synonym { name, value, source }: Synonym) -> DescribeConfigsSynonym {
    DescribeConfigsSynonym::default()
        .with_name(StrBytes::from_static_str(name))
        .with_value(Some(StrBytes::from_string(value)))
        .with_source(source as i8)
}

fn failed(resource: &DescribeConfigsResource, refusal: Refusal) -> DescribeConfigsResult {
    DescribeConfigsResult::default()
        .with_error_code(refusal.code.code())
        .with_error_message(Some(StrBytes::from_string(refusal.message)))
        .with_resource_type(resource.resource_type)
        .with_resource_name(resource.resource_name.clone())
}

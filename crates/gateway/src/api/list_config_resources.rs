//! ListConfigResources: what DescribeConfigs can be asked for (KIP-1142). Version 0 knows subscriptions to client metrics
//! only, and is what Kafka called ListClientMetricsResources.
//!
//! Groups and subscriptions are those on which something is set. No types ask for all. There are no loggers (see
//! DescribeConfigs), so none is named.

use kafka_protocol::{
    messages::{
        ListConfigResourcesRequest, ListConfigResourcesResponse, list_config_resources_response::ConfigResource,
    },
    protocol::StrBytes,
};
use wire::ErrorCode;

use crate::{
    acl::{Operation, Resource},
    api::{RequestContext, broker},
    config_resource::Kind,
    error::ApiError,
};

const TYPES: [i8; 5] = [Kind::TOPIC, Kind::BROKER, Kind::BROKER_LOGGER, Kind::CLIENT_METRICS, Kind::GROUP];

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &ListConfigResourcesRequest,
) -> Result<ListConfigResourcesResponse, ApiError> {
    ctx.client().authorize(Operation::DescribeConfigs, Resource::Cluster)?;
    let known = if version == 0 { &[Kind::CLIENT_METRICS][..] } else { &TYPES };
    let asked = if request.resource_types.is_empty() { known } else { &request.resource_types };
    if !asked.iter().all(|kind| known.contains(kind)) {
        return Ok(error_response(version, request, ErrorCode::UnsupportedVersion));
    }
    let configured = ctx.shared.store.catalog.configured_resources().await?;
    let mut resources = Vec::new();
    let mut list = |kind: i8, names: Vec<String>| {
        if asked.contains(&kind) {
            resources.extend(names.into_iter().map(|name| resource(kind, name)));
        }
    };
    list(Kind::GROUP, configured.groups);
    list(Kind::CLIENT_METRICS, configured.client_metrics);
    let brokers = broker::all(ctx, ctx.shared.store.cluster.leadership().as_deref());
    list(Kind::BROKER, brokers.iter().map(|broker| broker.id.0.to_string()).collect());
    if asked.contains(&Kind::TOPIC) {
        let topics = ctx.shared.resolver.all(ctx.client(), Operation::ClusterAction).await?;
        list(Kind::TOPIC, topics.iter().map(|topic| topic.name.clone()).collect());
    }
    Ok(ListConfigResourcesResponse::default().with_config_resources(resources))
}

pub(super) fn error_response(
    _version: i16,
    _request: &ListConfigResourcesRequest,
    code: ErrorCode,
) -> ListConfigResourcesResponse {
    ListConfigResourcesResponse::default().with_error_code(code.code())
}

fn resource(kind: i8, name: String) -> ConfigResource {
    ConfigResource::default().with_resource_type(kind).with_resource_name(StrBytes::from_string(name))
}

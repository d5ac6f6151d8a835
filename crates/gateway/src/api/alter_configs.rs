//! AlterConfigs: gives a resource exactly these configurations; what is not named goes back to its default.
//!
//! IncrementalAlterConfigs, which newer clients use, changes only what it names; rules are the same
//! (Kafka: `ConfigAdminManager.preprocess`, `ConfigurationControlManager`).
//!
//! Deliberate differences:
//! - A value that a configuration of a broker or a subscription cannot have is INVALID_CONFIG, as for topics. Kafka says
//!   INVALID_REQUEST.
//! - What is set on a broker holds for all gateways, since any of them serves any partition.
//! - Configurations of brokers that somebody would rely on without reason are refused: listeners, their security, limits
//!   of connections.

use kafka_protocol::{
    messages::{
        AlterConfigsRequest, AlterConfigsResponse, alter_configs_request::AlterConfigsResource,
        alter_configs_response::AlterConfigsResourceResponse,
    },
    protocol::StrBytes,
};
use wire::ErrorCode;

use crate::{
    api::RequestContext,
    config_resource::{Change, Changes, Operation},
    error::{ApiError, Refusal},
    operations::configs::{Alteration, alter},
};

pub(super) async fn handle(
    ctx: &RequestContext,
    _version: i16,
    request: &AlterConfigsRequest,
) -> Result<AlterConfigsResponse, ApiError> {
    let results = alter(ctx.caller(), request.resources.iter().map(alteration).collect(), request.validate_only).await;
    let responses = request.resources.iter().zip(results).map(|(resource, result)| answered(resource, result));
    Ok(AlterConfigsResponse::default().with_responses(responses.collect()))
}

pub(super) fn error_response(_version: i16, request: &AlterConfigsRequest, code: ErrorCode) -> AlterConfigsResponse {
    let responses = request.resources.iter().map(|resource| answered(resource, Err(Refusal::from(code))));
    AlterConfigsResponse::default().with_responses(responses.collect())
}

fn alteration(resource: &AlterConfigsResource) -> Alteration<'_> {
    let changes = resource.configs.iter().map(|config| Change {
        name: &config.name,
        operation: Some(Operation::Set),
        value: config.value.as_ref().map(StrBytes::as_str),
    });
    Alteration {
        resource_type: resource.resource_type,
        resource_name: &resource.resource_name,
        changes: Changes::new(changes, true),
    }
}

fn answered(resource: &AlterConfigsResource, result: Result<(), Refusal>) -> AlterConfigsResourceResponse {
    let (code, message) = Refusal::told(result);
    AlterConfigsResourceResponse::default()
        .with_error_code(code)
        .with_error_message(message)
        .with_resource_type(resource.resource_type)
        .with_resource_name(resource.resource_name.clone())
}

//! IncrementalAlterConfigs: sets, deletes, and adds to or takes from lists; what is not named stays (KIP-339).
//!
//! Resources and rules are those of AlterConfigs. A list that was not set begins with its default.

use kafka_protocol::{
    messages::{
        IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
        incremental_alter_configs_request::AlterConfigsResource,
        incremental_alter_configs_response::AlterConfigsResourceResponse,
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
    request: &IncrementalAlterConfigsRequest,
) -> Result<IncrementalAlterConfigsResponse, ApiError> {
    let results = alter(ctx.caller(), request.resources.iter().map(alteration).collect(), request.validate_only).await;
    let responses = request.resources.iter().zip(results).map(|(resource, result)| answered(resource, result));
    Ok(IncrementalAlterConfigsResponse::default().with_responses(responses.collect()))
}

pub(super) fn error_response(
    _version: i16,
    request: &IncrementalAlterConfigsRequest,
    code: ErrorCode,
) -> IncrementalAlterConfigsResponse {
    let responses = request.resources.iter().map(|resource| answered(resource, Err(Refusal::from(code))));
    IncrementalAlterConfigsResponse::default().with_responses(responses.collect())
}

fn alteration(resource: &AlterConfigsResource) -> Alteration<'_> {
    let changes = resource.configs.iter().map(|config| Change {
        name: &config.name,
        operation: Operation::numbered(config.config_operation),
        value: config.value.as_ref().map(StrBytes::as_str),
    });
    Alteration {
        resource_type: resource.resource_type,
        resource_name: &resource.resource_name,
        changes: Changes::new(changes, false),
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

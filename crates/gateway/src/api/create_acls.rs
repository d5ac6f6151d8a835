//! CreateAcls: each by itself (Kafka: `AclApis.handleCreateAcls`). One that is there already is made again without an error.
//! What was made holds here before it is answered, and at other gateways within a second. Without an authorizer it is
//! SECURITY_DISABLED.

use kafka_protocol::{
    messages::{CreateAclsRequest, CreateAclsResponse, create_acls_response::AclCreationResult},
    protocol::StrBytes,
};
use wire::ErrorCode;

use super::acl_binding::Named;
use crate::{
    api::RequestContext,
    error::{ApiError, Refusal},
    operations::acls,
};

pub(super) async fn handle(
    ctx: &RequestContext,
    _version: i16,
    request: &CreateAclsRequest,
) -> Result<CreateAclsResponse, ApiError> {
    let (mut acls, mut results) = (Vec::new(), Vec::with_capacity(request.creations.len()));
    for creation in &request.creations {
        let named = Named {
            resource_type: creation.resource_type,
            resource_name: Some(&creation.resource_name),
            pattern_type: creation.resource_pattern_type,
            principal: Some(&creation.principal),
            host: Some(&creation.host),
            operation: creation.operation,
            permission_type: creation.permission_type,
        };
        let (code, message) = Refusal::told(named.acl().map(|acl| acls.push(acl)));
        results.push(AclCreationResult::default().with_error_code(code).with_error_message(message));
    }
    acls::create(ctx.caller(), &acls).await?;
    Ok(CreateAclsResponse::default().with_results(results))
}

pub(super) fn error_response(_version: i16, request: &CreateAclsRequest, code: ErrorCode) -> CreateAclsResponse {
    let result = AclCreationResult::default()
        .with_error_code(code.code())
        .with_error_message(Some(StrBytes::from_static_str(code.message())));
    CreateAclsResponse::default().with_results(vec![result; request.creations.len()])
}

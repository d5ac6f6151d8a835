//! DescribeAcls: the ACLs that pass a filter, by resource (Kafka: `AclApis.handleDescribeAcls`). Without an authorizer it is
//! SECURITY_DISABLED.

use std::collections::BTreeMap;

use kafka_protocol::{
    messages::{
        DescribeAclsRequest, DescribeAclsResponse,
        describe_acls_response::{AclDescription, DescribeAclsResource},
    },
    protocol::StrBytes,
};
use wire::ErrorCode;

use super::acl_binding::{Named, Numbers};
use crate::{api::RequestContext, error::ApiError, operations::acls};

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &DescribeAclsRequest,
) -> Result<DescribeAclsResponse, ApiError> {
    let acls = acls::list(ctx.caller()).await?;
    let filter = Named {
        resource_type: request.resource_type_filter,
        resource_name: request.resource_name_filter.as_ref(),
        pattern_type: request.pattern_type_filter,
        principal: request.principal_filter.as_ref(),
        host: request.host_filter.as_ref(),
        operation: request.operation,
        permission_type: request.permission_type,
    };
    if filter.check_filter().is_err() {
        return Ok(error_response(version, request, ErrorCode::InvalidRequest));
    }
    let mut resources: BTreeMap<_, Vec<AclDescription>> = BTreeMap::new();
    for acl in acls.into_iter().filter(|acl| filter.passes(acl)) {
        let numbers = Numbers::from(&acl);
        let entry = AclDescription::default()
            .with_principal(StrBytes::from_string(acl.principal))
            .with_host(StrBytes::from_string(acl.host))
            .with_operation(numbers.operation)
            .with_permission_type(numbers.permission_type);
        resources.entry((numbers.resource_type, acl.resource_name, numbers.pattern_type)).or_default().push(entry);
    }
    let resources = resources.into_iter().map(|((resource_type, name, pattern_type), acls)| {
        DescribeAclsResource::default()
            .with_resource_type(resource_type)
            .with_resource_name(StrBytes::from_string(name))
            .with_pattern_type(pattern_type)
            .with_acls(acls)
    });
    Ok(DescribeAclsResponse::default().with_error_message(None).with_resources(resources.collect()))
}

pub(super) fn error_response(_version: i16, _request: &DescribeAclsRequest, code: ErrorCode) -> DescribeAclsResponse {
    DescribeAclsResponse::default()
        .with_error_code(code.code())
        .with_error_message(Some(StrBytes::from_static_str(code.message())))
}

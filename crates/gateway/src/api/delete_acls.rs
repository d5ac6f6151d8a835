//! DeleteAcls: all that pass one of the filters (Kafka: `AclApis.handleDeleteAcls`); told for each filter that they pass. As
//! with CreateAcls it holds here before it is answered, and without an authorizer it is SECURITY_DISABLED.

use kafka_protocol::{
    messages::{
        DeleteAclsRequest, DeleteAclsResponse,
        delete_acls_request::DeleteAclsFilter,
        delete_acls_response::{DeleteAclsFilterResult, DeleteAclsMatchingAcl},
    },
    protocol::StrBytes,
};
use store::Acl;
use wire::ErrorCode;

use super::acl_binding::{Named, Numbers};
use crate::{
    api::RequestContext,
    error::{ApiError, Refusal},
    operations::acls,
};

pub(super) async fn handle(
    ctx: &RequestContext,
    _version: i16,
    request: &DeleteAclsRequest,
) -> Result<DeleteAclsResponse, ApiError> {
    let filters: Vec<_> = request.filters.iter().map(named).map(|filter| (filter.check_filter(), filter)).collect();
    let matches = |acl: &Acl| filters.iter().any(|(checked, filter)| checked.is_ok() && filter.passes(acl));
    let deleted = acls::delete(ctx.caller(), matches).await?;
    let results = filters.into_iter().map(|(checked, filter)| {
        let matching = deleted.iter().filter(|acl| checked.is_ok() && filter.passes(acl)).map(told).collect();
        let (code, message) = Refusal::told(checked);
        DeleteAclsFilterResult::default().with_error_code(code).with_error_message(message).with_matching_acls(matching)
    });
    Ok(DeleteAclsResponse::default().with_filter_results(results.collect()))
}

fn named(filter: &DeleteAclsFilter) -> Named<'_> {
    Named {
        resource_type: filter.resource_type_filter,
        resource_name: filter.resource_name_filter.as_ref(),
        pattern_type: filter.pattern_type_filter,
        principal: filter.principal_filter.as_ref(),
        host: filter.host_filter.as_ref(),
        operation: filter.operation,
        permission_type: filter.permission_type,
    }
}

pub(super) fn error_response(_version: i16, request: &DeleteAclsRequest, code: ErrorCode) -> DeleteAclsResponse {
    let result = DeleteAclsFilterResult::default()
        .with_error_code(code.code())
        .with_error_message(Some(StrBytes::from_static_str(code.message())));
    DeleteAclsResponse::default().with_filter_results(vec![result; request.filters.len()])
}

fn told(acl: &Acl) -> DeleteAclsMatchingAcl {
    let numbers = Numbers::from(acl);
    DeleteAclsMatchingAcl::default()
        .with_error_message(None)
        .with_resource_type(numbers.resource_type)
        .with_resource_name(StrBytes::from_string(acl.resource_name.clone()))
        .with_pattern_type(numbers.pattern_type)
        .with_principal(StrBytes::from_string(acl.principal.clone()))
        .with_host(StrBytes::from_string(acl.host.clone()))
        .with_operation(numbers.operation)
        .with_permission_type(numbers.permission_type)
}

//! DescribeAcls, CreateAcls and DeleteAcls.

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::messages::{
    CreateAclsRequest, DeleteAclsRequest, DescribeAclsRequest, create_acls_request::AclCreation,
    delete_acls_request::DeleteAclsFilter,
};

use super::model::{ANY, Entry, OPERATIONS, PATTERN_TYPES, PERMISSIONS, RESOURCE_TYPES, Resource};
use crate::{
    client::{Client, text},
    error::{Result, check_message},
};

/// Without a filter, returns all ACLs.
pub(super) fn describe(client: &mut Client, filter: Option<&Resource>) -> Result<BTreeMap<Resource, BTreeSet<Entry>>> {
    let request = DescribeAclsRequest::default()
        .with_resource_type_filter(filter.map_or(ANY, |filter| RESOURCE_TYPES.code(filter.kind)))
        .with_resource_name_filter(filter.map(|filter| text(&filter.name)))
        .with_pattern_type_filter(filter.map_or(ANY, |filter| PATTERN_TYPES.code(filter.pattern)))
        .with_principal_filter(None)
        .with_host_filter(None)
        .with_operation(ANY)
        .with_permission_type(ANY);
    let resources = client.retry(|client| {
        let response = client.call_any(&request)?;
        check_message(response.error_code, &response.error_message).map(|()| response.resources)
    })?;
    let acls = resources.iter().map(|resource| {
        let entries = resource.acls.iter().map(|acl| Entry {
            principal: acl.principal.to_string(),
            host: acl.host.to_string(),
            operation: OPERATIONS.name(acl.operation),
            permission: PERMISSIONS.name(acl.permission_type),
        });
        let (kind, pattern) = (RESOURCE_TYPES.name(resource.resource_type), PATTERN_TYPES.name(resource.pattern_type));
        (Resource { kind, name: resource.resource_name.to_string(), pattern }, entries.collect())
    });
    Ok(acls.collect())
}

pub(super) fn create(client: &mut Client, resource: &Resource, entries: BTreeSet<&Entry>) -> Result<()> {
    let creations = entries.into_iter().map(|entry| {
        AclCreation::default()
            .with_resource_type(RESOURCE_TYPES.code(resource.kind))
            .with_resource_name(text(&resource.name))
            .with_resource_pattern_type(PATTERN_TYPES.code(resource.pattern))
            .with_principal(text(&entry.principal))
            .with_host(text(&entry.host))
            .with_operation(OPERATIONS.code(entry.operation))
            .with_permission_type(PERMISSIONS.code(entry.permission))
    });
    let request = CreateAclsRequest::default().with_creations(creations.collect());
    client.retry(|client| {
        client.call_any(&request)?.results.iter().try_for_each(|r| check_message(r.error_code, &r.error_message))
    })
}

/// Without entries, deletes all ACLs of the matching resources.
pub(super) fn delete(client: &mut Client, resource: &Resource, entries: &BTreeSet<Entry>) -> Result<()> {
    let filter = |entry: Option<&Entry>| {
        DeleteAclsFilter::default()
            .with_resource_type_filter(RESOURCE_TYPES.code(resource.kind))
            .with_resource_name_filter(Some(text(&resource.name)))
            .with_pattern_type_filter(PATTERN_TYPES.code(resource.pattern))
            .with_principal_filter(entry.map(|entry| text(&entry.principal)))
            .with_host_filter(entry.map(|entry| text(&entry.host)))
            .with_operation(entry.map_or(ANY, |entry| OPERATIONS.code(entry.operation)))
            .with_permission_type(entry.map_or(ANY, |entry| PERMISSIONS.code(entry.permission)))
    };
    let filters = if entries.is_empty() { vec![filter(None)] } else { entries.iter().map(Some).map(filter).collect() };
    let request = DeleteAclsRequest::default().with_filters(filters);
    client.retry(|client| {
        client.call_any(&request)?.filter_results.iter().try_for_each(|result| {
            check_message(result.error_code, &result.error_message)?;
            result.matching_acls.iter().try_for_each(|acl| check_message(acl.error_code, &acl.error_message))
        })
    })
}

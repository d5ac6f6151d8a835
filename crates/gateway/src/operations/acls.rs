//! Lists, creates and deletes ACLs. A change applies to this gateway immediately, and to the others within a second.

use std::net::IpAddr;

use store::Acl;
use tracing::info;
use wire::ErrorCode;

use super::{caller::Caller, users::MAX_NAME_BYTES};
use crate::{
    acl::{CLUSTER_NAME, OPERATIONS, Operation, PATTERN_TYPES, PERMISSIONS, RESOURCE_TYPES, Resource},
    error::{ApiError, Refusal},
};

fn authorize(caller: Caller<'_>, operation: Operation) -> Result<(), ErrorCode> {
    caller.client().authorize(operation, Resource::Cluster)?;
    if caller.shared.authorizer.is_on() { Ok(()) } else { Err(ErrorCode::SecurityDisabled) }
}

/// Needs DESCRIBE on the cluster.
pub(crate) async fn list(caller: Caller<'_>) -> Result<Vec<Acl>, ApiError> {
    authorize(caller, Operation::Describe)?;
    Ok(caller.shared.store.security.acls().await?)
}

/// Stores ACLs that have passed [`validate`]. Needs ALTER on the cluster.
pub(crate) async fn create(caller: Caller<'_>, acls: &[Acl]) -> Result<(), ApiError> {
    authorize(caller, Operation::Alter)?;
    let security = &caller.shared.store.security;
    security.create_acls(acls).await?;
    caller.shared.authorizer.refresh(security).await?;
    for acl in acls {
        let (peer, principal) = (caller.session.peer, caller.session.principal());
        info!(target: "audit", ?acl, %peer, %principal, "ACL created");
    }
    Ok(())
}

/// Deletes the ACLs that match and returns them in their stored order. Needs ALTER on the cluster.
pub(crate) async fn delete(caller: Caller<'_>, matches: impl Fn(&Acl) -> bool) -> Result<Vec<Acl>, ApiError> {
    authorize(caller, Operation::Alter)?;
    let security = &caller.shared.store.security;
    let mut acls = security.acls().await?;
    acls.retain(matches);
    security.delete_acls(&acls).await?;
    caller.shared.authorizer.refresh(security).await?;
    for acl in &acls {
        let (peer, principal) = (caller.session.peer, caller.session.principal());
        info!(target: "audit", ?acl, %peer, %principal, "ACL deleted");
    }
    Ok(acls)
}

/// Also rejects ACLs that Kafka's API accepts although they can match no client.
pub(crate) fn validate_strictly(acl: &Acl) -> Result<(), Refusal> {
    validate(acl)?;
    let reason = if acl.host != "*" && acl.host.parse::<IpAddr>().is_err() {
        "the host must be an IP address or *".to_owned()
    } else if acl.principal.strip_prefix("User:").is_none_or(str::is_empty) {
        "the principal must be User:NAME or User:*".to_owned()
    } else if acl.principal.len().max(acl.resource_name.len()) > MAX_NAME_BYTES {
        format!("the maximum length of a principal or a resource name is {MAX_NAME_BYTES} bytes")
    } else {
        return Ok(());
    };
    Err(Refusal::invalid_request(reason))
}

/// The rules of Kafka's `AclControlManager.validateNewAcl`.
pub(crate) fn validate(acl: &Acl) -> Result<(), Refusal> {
    for (field, names, value) in [
        ("resource type", RESOURCE_TYPES, &acl.resource_type),
        ("pattern type", PATTERN_TYPES, &acl.pattern_type),
        ("operation", OPERATIONS, &acl.operation),
        ("permission", PERMISSIONS, &acl.permission_type),
    ] {
        if value.is_empty() || !names.contains(&value.as_str()) {
            return Err(Refusal::invalid_request(format!("unknown {field} {value:?}")));
        }
    }
    if acl.resource_name.is_empty() {
        return Err(Refusal::invalid_request("Resource name should not be empty"));
    }
    if acl.resource_type == "CLUSTER" && acl.resource_name != CLUSTER_NAME {
        return Err(Refusal::invalid_request(format!(
            "The only valid name for the CLUSTER resource is {CLUSTER_NAME}"
        )));
    }
    if !acl.principal.contains(':') {
        return Err(Refusal::invalid_request(format!(
            "Could not parse principal from `{}` (no colon is present separating the principal type from the \
                 principal name)",
            acl.principal
        )));
    }
    Ok(())
}

//! Lists and deletes groups.

use groups::ListedGroup;
use tracing::info;

use super::caller::Caller;
use crate::{
    acl::{Operation, Resource},
    error::ApiError,
};

/// The groups that this gateway coordinates. Each needs DESCRIBE on the group or on the cluster.
pub(crate) async fn list_coordinated(caller: Caller<'_>) -> Result<Vec<ListedGroup>, ApiError> {
    let mut groups = caller.shared.coordinator.list().await?;
    if !caller.client().is_allowed(Operation::Describe, Resource::Cluster) {
        groups.retain(|group| caller.may_describe_group(&group.group_id));
    }
    Ok(groups)
}

/// Deletes a group without members that this gateway coordinates. Needs DELETE on the group.
pub(crate) async fn delete(caller: Caller<'_>, group: &str) -> Result<(), ApiError> {
    caller.client().authorize(Operation::Delete, Resource::Group(group))?;
    caller.shared.coordinator.delete(group).await?;
    info!(group, peer = %caller.session.peer, principal = %caller.session.principal(), "group deleted");
    Ok(())
}

//! Lists and deletes groups.

use groups::ListedGroup;
use tracing::info;

use super::caller::Caller;
use crate::{
    acl::{Operation, Resource},
    error::ApiError,
};

/// Whether a list may include the group, which needs DESCRIBE on it or on the cluster.
pub(super) fn may_list(caller: Caller<'_>, group: &str) -> bool {
    let client = caller.client();
    client.is_allowed(Operation::Describe, Resource::Cluster)
        || client.is_allowed(Operation::Describe, Resource::Group(group))
}

/// The groups that this gateway coordinates.
pub(crate) async fn list_coordinated(caller: Caller<'_>) -> Result<Vec<ListedGroup>, ApiError> {
    let mut groups = caller.shared.coordinator.list().await?;
    groups.retain(|group| may_list(caller, &group.group_id));
    Ok(groups)
}

/// Deletes a group without members that this gateway coordinates. Needs DELETE on the group.
pub(crate) async fn delete(caller: Caller<'_>, group: &str) -> Result<(), ApiError> {
    caller.client().authorize(Operation::Delete, Resource::Group(group))?;
    caller.shared.coordinator.delete(group).await?;
    info!(group, peer = %caller.session.peer, principal = %caller.session.principal(), "group deleted");
    Ok(())
}

//! Lists, pauses, resumes, resyncs and removes captures and sinks.

use store::{ConnectorCommand, ConnectorStatus};
use wire::ErrorCode;

use super::{
    caller::Caller,
    listing::{ListRequest, Listing},
};
use crate::{
    acl::{Operation, Resource},
    error::Refusal,
};

/// The connectors whose topic the caller may describe, by name. Errors need READ, because they can quote a record.
pub(crate) async fn list(caller: Caller<'_>, request: &ListRequest) -> Result<Listing<ConnectorStatus>, Refusal> {
    let mut page = request.page(caller.shared.store.connectors.statuses().await?.into_iter().filter(|connector| {
        [&connector.name, &connector.table, &connector.topic].into_iter().any(|name| request.matches(name))
            && caller.may_describe_topic(&connector.topic)
    }));
    for connector in &mut page.items {
        let may_read = caller.session.principal().role().is_none()
            && caller.client().is_allowed(Operation::Read, Resource::Topic(&connector.topic));
        let resync_error = connector.resync.as_mut().and_then(|resync| resync.error.as_mut());
        for error in connector.error.iter_mut().chain(resync_error).filter(|_| !may_read) {
            "you need unrestricted READ permission on the topic to see the error".clone_into(error);
        }
    }
    Ok(page)
}

/// Needs ALTER on the cluster. Returns the result of the command's SQL function.
pub(crate) async fn change(caller: Caller<'_>, name: &str, command: ConnectorCommand) -> Result<bool, Refusal> {
    caller.require(Operation::Alter, Resource::Cluster)?;
    if caller.session.principal().role().is_some() {
        let message = "this change would bypass the privileges of your database role; call the SQL function instead";
        return Err(Refusal::new(ErrorCode::ClusterAuthorizationFailed, message));
    }
    let missing = || Refusal::new(ErrorCode::ResourceNotFound, format!("connector {name} does not exist"));
    caller.shared.store.connectors.command(name, command).await?.ok_or_else(missing)
}

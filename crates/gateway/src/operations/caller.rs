//! The principal of an operation.

use std::sync::Arc;

use store::{StoreError, Topic, TopicRef};
use wire::ErrorCode;

use super::shared::Shared;
use crate::{
    acl::{Client, OPERATIONS, Operation, Resolved, Resource},
    authentication::Session,
    error::{Refusal, store_error_code},
};

/// A client of any port, with the gateway that serves it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Caller<'a> {
    pub(crate) shared: &'a Shared,
    pub(crate) session: &'a Session,
    /// The name of the request's API in the audit log.
    pub(crate) api: &'static str,
    /// The retriable error code for this client while PostgreSQL is unavailable.
    pub(crate) unavailable: ErrorCode,
    /// `None` if `controller_mutation_rate` does not apply.
    pub(crate) mutation_quota: Option<MutationQuota<'a>>,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct MutationQuota<'a> {
    pub(crate) client_id: &'a str,
    /// The client understands THROTTLING_QUOTA_EXCEEDED. Other clients are only throttled.
    pub(crate) is_strict: bool,
}

impl<'a> Caller<'a> {
    pub(crate) fn client(self) -> Client<'a> {
        Client { authorizer: &self.shared.authorizer, session: self.session, api: self.api }
    }

    /// Call this before creating or deleting partitions.
    pub(super) fn charge_mutations(self, partitions: i32) -> Result<(), ErrorCode> {
        let (quotas, user) = (&self.shared.limits.quotas, self.session.principal());
        let allows = |quota: MutationQuota<'_>| {
            quotas.allows_mutations(user.name(), quota.client_id, partitions, quota.is_strict)
        };
        if self.mutation_quota.is_none_or(allows) { Ok(()) } else { Err(ErrorCode::ThrottlingQuotaExceeded) }
    }

    /// Looks up topics and authorizes `operation` on each. The result has the order of `topics`.
    pub(super) async fn resolve(
        self,
        operation: Operation,
        topics: &[TopicRef<'_>],
    ) -> Result<Vec<Resolved>, StoreError> {
        self.shared.resolver.resolve(self.client(), operation, topics).await
    }

    /// The same, bypassing the cache, because another gateway may just have changed the topics.
    pub(crate) async fn resolve_current(
        self,
        operation: Operation,
        topics: &[TopicRef<'_>],
    ) -> Result<Vec<Resolved>, StoreError> {
        self.shared.store.catalog.refresh(topics).await?;
        self.resolve(operation, topics).await
    }

    /// Looks up one topic and authorizes `operation` on it.
    pub(super) async fn topic(self, operation: Operation, name: &str) -> Result<Arc<Topic>, Refusal> {
        let resolved = self.resolve_current(operation, &[TopicRef::Name(name)]).await?.pop();
        resolved.map_or(Err(ErrorCode::UnknownTopicOrPartition), Resolved::into_topic).map_err(|code| match code {
            ErrorCode::UnknownTopicOrPartition => Refusal::new(code, format!("topic {name} does not exist")),
            ErrorCode::TopicAuthorizationFailed => self.denied(operation, Resource::Topic(name)),
            code => code.into(),
        })
    }

    /// Like [`Client::authorize`], with a message that names the missing permission.
    pub(crate) fn require(self, operation: Operation, resource: Resource<'_>) -> Result<(), Refusal> {
        self.client().authorize(operation, resource).map_err(|_| self.denied(operation, resource))
    }

    fn denied(self, operation: Operation, resource: Resource<'_>) -> Refusal {
        let (principal, operation) = (self.session.principal(), OPERATIONS[operation as usize]);
        let (kind, name) = (resource.kind().to_lowercase().replace('_', " "), resource.name());
        Refusal::new(resource.refusal(), format!("access denied: {principal} needs {operation} on {kind} {name}"))
    }

    pub(super) fn may_describe_topic(self, name: &str) -> bool {
        self.client().is_allowed(Operation::Describe, Resource::Topic(name))
    }

    pub(super) fn may_describe_group(self, name: &str) -> bool {
        self.client().is_allowed(Operation::Describe, Resource::Group(name))
    }

    pub(crate) fn store_code(self, error: &StoreError) -> ErrorCode {
        store_error_code(error, self.unavailable)
    }

    pub(crate) fn refusal(self, error: &StoreError) -> Refusal {
        Refusal::from_store(error, self.unavailable)
    }
}

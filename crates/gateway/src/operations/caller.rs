//! The principal of an operation.

use store::{StoreError, TopicRef};
use wire::ErrorCode;

use super::shared::Shared;
use crate::{
    acl::{Client, Operation, Resolved},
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
}

impl<'a> Caller<'a> {
    pub(crate) fn client(self) -> Client<'a> {
        Client { authorizer: &self.shared.authorizer, session: self.session, api: self.api }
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
    pub(super) async fn resolve_current(
        self,
        operation: Operation,
        topics: &[TopicRef<'_>],
    ) -> Result<Vec<Resolved>, StoreError> {
        self.shared.store.catalog.refresh(topics).await?;
        self.resolve(operation, topics).await
    }

    pub(crate) fn store_code(self, error: &StoreError) -> ErrorCode {
        store_error_code(error, self.unavailable)
    }

    pub(crate) fn refusal(self, error: &StoreError) -> Refusal {
        Refusal::from_store(error, self.unavailable)
    }
}

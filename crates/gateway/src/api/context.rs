//! What a handler may see.

use std::{sync::Arc, time::Duration};

use store::{StoreError, TopicRef};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use wire::ErrorCode;

use crate::{
    acl::{Client, Operation, Resolved},
    authentication::Session,
    coordinator::CommitSource,
    error::{ApiError, store_error_code},
    fetch_session::FetchSessionCache,
    net::{
        budget::AnswerMemory,
        request::{Api, Kind},
    },
    operations::{Caller, MutationQuota, Shared},
    share_session::ShareSessions,
};

/// Below the Java client's default `request.timeout.ms`, so that the client still receives the error message.
const MAX_STARTUP_WAIT: Duration = Duration::from_secs(20);

/// The fetch and share sessions of all Kafka connections.
#[derive(Debug)]
pub(crate) struct ApiSessions {
    pub(crate) fetch: FetchSessionCache,
    pub(crate) share: ShareSessions,
}

impl ApiSessions {
    pub(crate) fn new(Shared { config, store, .. }: &Shared) -> Arc<Self> {
        let max_share_sessions = config.share_groups.group_share_max_share_sessions as usize;
        Arc::new(Self {
            fetch: FetchSessionCache::new(config.limits.max_incremental_fetch_session_cache_slots),
            share: ShareSessions::new(store.clone(), config.node_id, max_share_sessions),
        })
    }
}

/// One request's surroundings.
#[derive(Debug, Clone)]
pub(crate) struct RequestContext {
    pub(crate) shared: Arc<Shared>,
    pub(crate) sessions: Arc<ApiSessions>,
    pub(crate) session: Arc<Session>,
    pub(crate) api: &'static Api,
    /// Of this request's header: a client may send another one with each.
    pub(crate) client_id: Option<String>,
    /// Cancelled when the client is gone or the gateway drains: whoever waits answers at once with
    /// what there is.
    pub(crate) disconnected: CancellationToken,
    /// Memory of the answer, given back when it has been written.
    pub(crate) answer_memory: AnswerMemory,
}

impl RequestContext {
    /// Delays an admin request until the database is prepared, because librdkafka does not retry `REQUEST_TIMED_OUT`.
    pub(crate) async fn wait_for_startup(&self) {
        let is_admin_request = self.api.unavailable == ErrorCode::RequestTimedOut && self.api.kind != Kind::Session;
        if is_admin_request && !self.shared.readiness.is_prepared() {
            let prepared = self.disconnected.run_until_cancelled(self.shared.readiness.prepared());
            // After a timeout, the handler reports why the database is unavailable.
            let _ = Box::pin(timeout(MAX_STARTUP_WAIT, prepared)).await;
        }
    }

    /// The principal on whose behalf operations run.
    pub(crate) fn caller(&self) -> Caller<'_> {
        Caller {
            shared: &self.shared,
            session: &self.session,
            api: self.api.name,
            unavailable: self.api.unavailable,
            mutation_quota: None,
        }
    }

    /// The same for a request that creates or deletes partitions.
    pub(crate) fn mutating_caller(&self, is_strict: bool) -> Caller<'_> {
        let client_id = self.client_id.as_deref().unwrap_or_default();
        Caller { mutation_quota: Some(MutationQuota { client_id, is_strict }), ..self.caller() }
    }

    pub(crate) fn commit_source(&self) -> CommitSource<'_> {
        CommitSource { connected_at: self.session.connected_at, disconnected: &self.disconnected }
    }

    /// To ask what the client may do.
    pub(crate) fn client(&self) -> Client<'_> {
        self.caller().client()
    }

    /// The topics, one for each asked for and in their order; see [`Resolver::resolve`].
    ///
    /// # Errors
    /// If Postgres cannot be asked.
    pub(crate) async fn resolve<'t>(
        &self,
        operation: Operation,
        topics: impl Iterator<Item = TopicRef<'t>>,
    ) -> Result<Vec<Resolved>, StoreError> {
        self.shared.resolver.resolve(self.client(), operation, &topics.collect::<Vec<_>>()).await
    }

    /// Asks for topics that the client wants to change, however fresh they are here: another gateway may just have done so.
    ///
    /// # Errors
    /// If Postgres cannot be asked.
    pub(crate) async fn refresh<'t>(&self, topics: impl Iterator<Item = TopicRef<'t>>) -> Result<(), StoreError> {
        self.shared.store.catalog.refresh(&topics.collect::<Vec<_>>()).await
    }

    /// Bytes of records that one Fetch of this client may return.
    pub(crate) fn fetch_max_bytes(&self) -> i32 {
        let limit = self.shared.config.limits.fetch_max_bytes;
        let client_id = self.client_id.as_deref().unwrap_or_default();
        let window = self.shared.limits.quotas.fetch_window(self.session.principal().name(), client_id);
        window.map_or(limit, |bytes| limit.min(bytes as i32))
    }

    /// The same with the partitions that are asked for; see [`Resolver::resolve_partitions`].
    ///
    /// # Errors
    /// If Postgres cannot be asked.
    pub(crate) async fn resolve_partitions<'t, P: Iterator<Item = i32>>(
        &self,
        operation: Operation,
        topics: impl Iterator<Item = (TopicRef<'t>, P)>,
    ) -> Result<Vec<Resolved>, StoreError> {
        let wanted: Vec<_> = topics.map(|(topic, partitions)| (topic, partitions.max().unwrap_or(-1))).collect();
        self.shared.resolver.resolve_partitions(self.client(), operation, &wanted).await
    }

    /// The code that the client gets.
    pub(crate) fn code(&self, error: &ApiError) -> ErrorCode {
        error.code(self.api.unavailable)
    }

    /// The code that the client gets for an error of the store.
    pub(crate) fn store_code(&self, error: &StoreError) -> ErrorCode {
        store_error_code(error, self.api.unavailable)
    }
}

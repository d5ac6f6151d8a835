//! What the two halves of a connection share.

use std::{sync::Arc, time::Instant};

use futures::future::BoxFuture;
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;
use tracing::Span;

use super::{activity::Activity, mute::Mute};
use crate::{
    api::{Api, ApiSessions, Reply},
    authentication::Session,
    net::budget::{AnswerMemory, Arriving},
    operations::{Shared, stalled_producers::ConnectionRole},
    quotas::Usage,
};

pub(super) struct Connection {
    pub(super) session: Arc<Session>,
    pub(super) shared: Arc<Shared>,
    pub(super) sessions: Arc<ApiSessions>,
    /// Cancelled when no further request will be read. Handlers that wait watch it.
    pub(super) stop: CancellationToken,
    pub(super) activity: Activity,
    pub(super) mute: Mute,
    pub(super) role: ConnectionRole,
}

impl Connection {
    /// Counts what a request has used. If it was too much, the answer says how long the client is to wait, and nothing
    /// more is read from it until then.
    pub(super) fn charge(&self, api: &Api, usage: &Usage, reply: &mut Reply) {
        let used = usage.amounts(api, reply);
        let wait = self.shared.limits.quotas.charge(self.session.principal().name(), &usage.client_id, &used);
        if !wait.is_zero() {
            reply.tell_throttle_time(wait);
            self.mute.for_at_least(wait);
        }
    }
}

/// A request that was read, on its way to its answer.
pub(super) struct Pending {
    pub(super) api: &'static Api,
    /// Of the answer; for an unsupported ApiVersions request 0.
    pub(super) version: i16,
    pub(super) correlation_id: i32,
    /// When all of it was there.
    pub(super) arrived: Instant,
    pub(super) reply: BoxFuture<'static, Reply>,
    /// `None`: nobody is limited.
    pub(super) usage: Option<Usage>,
    /// Reserved for the request and for its answer until that has been written.
    pub(super) memory: (Arriving, AnswerMemory),
    /// Ends then.
    pub(super) span: Span,
    /// Dropped then. The read half waits for it if the request may change the session.
    pub(super) answered: Option<oneshot::Sender<()>>,
}

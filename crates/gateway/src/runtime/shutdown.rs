//! Shutdown in three steps: first clients are sent to other gateways, then no new work, then no work at all.

use std::{sync::Arc, time::Duration};

use tokio::{sync::Notify, time::timeout};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

/// Seen by every task of the gateway. Cloning is cheap.
#[derive(Debug, Clone, Default)]
pub(crate) struct Shutdown {
    leaving: CancellationToken,
    turned_away: Arc<Notify>,
    draining: CancellationToken,
    aborted: CancellationToken,
    tasks: TaskTracker,
}

impl Shutdown {
    /// From now on other gateways lead all partitions and coordinate all groups.
    pub(crate) fn leave(&self) {
        self.leaving.cancel();
    }

    pub(crate) fn is_leaving(&self) -> bool {
        self.leaving.is_cancelled()
    }

    /// Whether a request for a partition is to be sent to another gateway.
    pub(crate) fn turns_away(&self) -> bool {
        if self.is_leaving() {
            self.turned_away.notify_one();
        }
        self.is_leaving()
    }

    /// Resolves when nobody had to be turned away for so long.
    pub(crate) async fn quiet_for(&self, pause: Duration) {
        while timeout(pause, self.turned_away.notified()).await.is_ok() {}
    }

    /// Resolves at the first of the steps.
    pub(crate) async fn ending(&self) {
        tokio::select! {
            () = self.leaving.cancelled() => {}
            () = self.draining.cancelled() => {}
        }
    }

    pub(crate) fn is_ending(&self) -> bool {
        self.is_leaving() || self.is_draining()
    }

    /// Resolves when no new connection and no new request may be taken up.
    pub(crate) async fn draining(&self) {
        self.draining.cancelled().await;
    }

    pub(crate) fn is_draining(&self) -> bool {
        self.draining.is_cancelled()
    }

    /// Resolves when tasks must end whatever they are doing.
    pub(crate) async fn aborted(&self) {
        self.aborted.cancelled().await;
    }

    /// Runs a task that [`Shutdown::drain`] waits for.
    pub(crate) fn spawn<F>(&self, task: F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        self.tasks.spawn(task);
    }

    /// Tells every task to finish and waits for them at most `grace`; what runs then still is cut
    /// off. Returns whether everything finished by itself.
    pub(crate) async fn drain(&self, grace: Duration) -> bool {
        self.draining.cancel();
        self.tasks.close();
        let in_time = timeout(grace, self.tasks.wait()).await.is_ok();
        self.aborted.cancel();
        self.tasks.wait().await;
        in_time
    }
}

use std::{panic::AssertUnwindSafe, time::Duration};

use futures::FutureExt;
use tokio::{sync::oneshot, task::JoinSet};

use super::{
    batcher::Line,
    types::{Append, AppendReply},
    writer,
};
use crate::log::Log;

impl Log {
    /// Queues a batch; calls for one partition are stored in the order in which they were made.
    pub fn append(&self, append: Append) -> AppendReply {
        let (reply, receiver) = oneshot::channel();
        self.state.batcher.submit(append, reply);
        receiver
    }

    /// Starts the writers. They end when [`Log::close_appends`] was called and the queue is empty.
    pub fn spawn_writers(&self) -> JoinSet<()> {
        let mut writers = JoinSet::new();
        for _ in 0..self.db.config().append.append_writers.max(1) {
            writers.spawn(supervise(self.clone(), Some(Line::Ready)));
        }
        writers.spawn(supervise(self.clone(), Some(Line::Locked)));
        writers.spawn(supervise(self.clone(), None));
        writers
    }

    /// For the end of the gateway: producers of a partition whose lock has been somebody else's for so long are told to
    /// try again, while there is time to tell them.
    pub fn give_up_locks_after(&self, limit: Duration) {
        let _ = self.state.lock_limit.set(limit); // the first one stands
    }

    /// Refuses further appends; what is queued is still written.
    pub fn close_appends(&self) {
        self.state.batcher.close();
    }
}

/// A panic is a bug, but not the end of the writer: what it had taken is given back by its drop.
async fn supervise(log: Log, line: Option<Line>) {
    while AssertUnwindSafe(writer::run(log.clone(), line)).catch_unwind().await.is_err() {
        tracing::error!(
            "an append writer panicked and is being restarted; the affected producers receive a retriable error"
        );
    }
}

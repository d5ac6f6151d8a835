//! The input of a COPY in a pipeline.

use bytes::Bytes;
use tokio::sync::mpsc;

/// PostgreSQL buffers each message whole.
const MAX_MESSAGE_BYTES: usize = 256 * 1024;
const QUEUED_MESSAGES: usize = 2;

/// Must be written while the pipeline runs. Dropping it before [`CopySink::finish`] aborts the COPY and its transaction.
/// If the pipeline has failed, it discards the data, and the pipeline reports the error.
pub struct CopySink(mpsc::Sender<Option<Bytes>>);

impl CopySink {
    pub(super) fn new() -> (CopySink, mpsc::Receiver<Option<Bytes>>) {
        let (sender, receiver) = mpsc::channel(QUEUED_MESSAGES);
        (CopySink(sender), receiver)
    }

    /// Waits while the server is not ready for more data.
    pub async fn send(&self, mut data: Bytes) {
        while !data.is_empty() {
            if self.0.send(Some(data.split_to(data.len().min(MAX_MESSAGE_BYTES)))).await.is_err() {
                // The caller's loop would otherwise occupy the thread.
                return tokio::task::yield_now().await;
            }
        }
    }

    /// Sends the last data and ends the COPY.
    pub async fn finish(self, data: Bytes) {
        self.send(data).await;
        let _ = self.0.send(None).await;
    }
}

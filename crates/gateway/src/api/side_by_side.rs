use futures::{StreamExt, future::BoxFuture, stream};

/// A part of the connections that reads have, so that one large request does not keep others from theirs.
pub(super) const AT_ONCE: usize = 4;

/// Does what a request asks of each partition or group, some at a time; the results are in the order of `work`.
pub(super) async fn side_by_side<T: Send>(work: Vec<BoxFuture<'_, T>>) -> Vec<T> {
    stream::iter(work).buffered(AT_ONCE).collect().await
}

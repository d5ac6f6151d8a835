//! The link between [`Client`](super::Client) and librdkafka, which produces and consumes for the console tools.
//!
//! librdkafka has no `max.block.ms`, retries failed authentication forever, and blocks signals during metadata queries.
//! The console tools therefore wait for their topic with `Client` before they start librdkafka.

mod config;
mod errors;

use std::time::Duration;

use rdkafka::ClientContext;

pub(crate) use self::{
    config::Config,
    errors::{convert, convert_event},
};

/// The time after which librdkafka repeats an operation for which it had no broker or no partition leader.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// Loads a topic's metadata, so that the next operation does not have to wait for [`RETRY_INTERVAL`].
///
/// A failure is ignored, because librdkafka retries and reports errors to the context.
pub(crate) fn preload_metadata<C: ClientContext>(client: &rdkafka::client::Client<C>, topic: &str) {
    let _ = client.fetch_metadata(Some(topic), RETRY_INTERVAL);
}

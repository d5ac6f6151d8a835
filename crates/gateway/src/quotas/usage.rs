use std::{
    future::poll_fn,
    pin::pin,
    time::{Duration, Instant},
};

use kafka_protocol::messages::ApiKey;
use wire::messages::ResponseKind;

use super::rates::QuotaKind;
use crate::net::request::{Api, Reply};

/// What a request uses, counted while there are quotas.
#[derive(Debug)]
pub(crate) struct Usage {
    pub(crate) client_id: String,
    /// Of the request.
    pub(crate) bytes: usize,
    /// For which a thread was busy with it.
    busy: Duration,
}

impl Usage {
    pub(crate) fn new(client_id: Option<&str>, bytes: usize) -> Self {
        Self { client_id: client_id.unwrap_or_default().to_owned(), bytes, busy: Duration::ZERO }
    }

    /// Awaits a part of the request's work; waiting is free.
    pub(crate) async fn of<T>(usage: &mut Option<Self>, work: impl Future<Output = T>) -> T {
        let Some(usage) = usage else { return work.await };
        let mut work = pin!(work);
        poll_fn(|context| {
            let start = Instant::now();
            let polled = work.as_mut().poll(context);
            usage.busy += start.elapsed();
            polled
        })
        .await
    }

    /// With what came of the request.
    pub(crate) fn amounts(&self, api: &Api, reply: &Reply) -> [(QuotaKind, f64); 4] {
        let produced = if api.key == ApiKey::Produce as i16 { self.bytes } else { 0 };
        // The operation has counted the partitions. Any positive amount yields the throttle time.
        let mutates = [ApiKey::CreateTopics, ApiKey::CreatePartitions, ApiKey::DeleteTopics].map(|key| key as i16);
        [
            (QuotaKind::Mutation, if mutates.contains(&api.key) { f64::MIN_POSITIVE } else { 0.0 }),
            (QuotaKind::Produce, produced as f64),
            (QuotaKind::Fetch, fetched(reply) as f64),
            (QuotaKind::Request, self.busy.as_secs_f64()),
        ]
    }
}

fn fetched(reply: &Reply) -> usize {
    match reply {
        Reply::Respond(ResponseKind::Fetch(answer)) => {
            let partitions = answer.responses.iter().flat_map(|topic| &topic.partitions);
            partitions.filter_map(|partition| partition.records.as_ref()).map(|records| records.len()).sum()
        }
        Reply::Respond(ResponseKind::ShareFetch(response)) => {
            response.responses.iter().flat_map(|topic| &topic.partitions).map(|partition| partition.records.len()).sum()
        }
        _ => 0,
    }
}

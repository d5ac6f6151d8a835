//! A running librdkafka producer: queues records and waits for their delivery reports.

use std::{
    sync::mpsc::{self, Receiver, Sender},
    time::{Duration, Instant},
};

use rdkafka::{
    ClientContext,
    error::KafkaError,
    message::{DeliveryResult, Header, OwnedHeaders},
    producer::{BaseRecord, Producer, ProducerContext, ThreadedProducer},
};
use wire::ErrorCode;

use super::line_format::Record;
use crate::{
    client::{
        Client,
        librdkafka::{Config, convert, convert_event, preload_metadata},
    },
    error::{Error, Result},
    interrupt,
};

/// After a signal, how long to wait for a broker whose connection has failed.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(1);

enum Event {
    Delivery(Result<()>),
    Error(Error),
}

struct Context(Sender<Event>);

impl ClientContext for Context {
    fn error(&self, error: KafkaError, reason: &str) {
        if let Some(error) = convert_event(&error, reason) {
            let _ = self.0.send(Event::Error(error));
        }
    }
}

impl ProducerContext for Context {
    type DeliveryOpaque = ();

    fn delivery(&self, result: &DeliveryResult<'_>, (): ()) {
        let _ = self.0.send(Event::Delivery(result.as_ref().map(drop).map_err(|(error, _)| convert(error))));
    }
}

/// Dropping a session discards the records that it has not delivered.
pub(super) struct Session {
    producer: ThreadedProducer<Context>,
    events: Receiver<Event>,
    /// Whether a connection has failed since the last delivery report.
    is_disconnected: bool,
}

impl Session {
    pub(super) fn start(config: &mut Config, client: &Client, topic: &str) -> Result<Session> {
        let (sender, events) = mpsc::channel();
        let producer: ThreadedProducer<Context> = config.create(client, Context(sender))?;
        // The first response names the brokers. After the second, librdkafka requests a producer ID from one of them.
        preload_metadata(producer.client(), topic);
        preload_metadata(producer.client(), topic);
        Ok(Session { producer, events, is_disconnected: false })
    }

    pub(super) fn enqueue(&self, topic: &str, partition: Option<i32>, record: &Record) -> Result<()> {
        let headers = record.headers.iter().map(|(key, value)| Header { key, value: value.as_deref() });
        let message = BaseRecord {
            topic,
            partition,
            key: record.key.as_deref(),
            payload: record.value.as_deref(),
            timestamp: Some(record.timestamp),
            headers: (!record.headers.is_empty()).then(|| headers.fold(OwnedHeaders::new(), OwnedHeaders::insert)),
            delivery_opaque: (),
        };
        self.producer.send(message).map_err(|(error, _)| match convert(&error) {
            Error::Broker { code: code @ ErrorCode::MessageTooLarge, .. } => {
                let message = format!("the record has {} bytes, which exceeds max.request.size", record.size());
                Error::Broker { code, message }
            }
            other => other,
        })
    }

    /// Returns the next delivery report. The outer error ends the session, for example after failed authentication.
    pub(super) fn next_delivery(&mut self, client: &mut Client) -> Result<Result<()>> {
        let mut interrupted_at = None;
        loop {
            match self.events.recv_timeout(interrupt::CHECK_INTERVAL) {
                Ok(Event::Delivery(result)) => {
                    self.is_disconnected = false;
                    return Ok(result);
                }
                Ok(Event::Error(error)) => self.report(error, client)?,
                Err(_) => {}
            }
            if let Err(interrupted) = interrupt::check() {
                let limit = if self.is_disconnected { RECONNECT_TIMEOUT } else { client.request_timeout };
                if interrupted_at.get_or_insert_with(Instant::now).elapsed() >= limit {
                    return Err(interrupted);
                }
            }
        }
    }

    /// Handles the errors that occurred while no record was queued.
    pub(super) fn check(&mut self, client: &mut Client) -> Result<()> {
        while let Ok(Event::Error(error)) = self.events.try_recv() {
            self.report(error, client)?;
        }
        Ok(())
    }

    fn report(&mut self, error: Error, client: &mut Client) -> Result<()> {
        self.is_disconnected = true;
        client.warn_if_retriable(error)
    }
}

//! The callbacks of librdkafka's consumer, which run during a poll.

use std::sync::{Mutex, PoisonError, mpsc::Sender};

use rdkafka::{
    ClientContext, TopicPartitionList,
    consumer::{BaseConsumer, ConsumerContext},
    error::{KafkaError, KafkaResult, RDKafkaErrorCode},
    types::RDKafkaRespErr,
};

use super::positions::Positions;
use crate::{
    client::librdkafka::{convert, convert_event},
    error::Error,
};

pub(super) enum Event {
    Error(Error),
    Warning(String),
}

pub(super) struct Context {
    pub(super) events: Sender<Event>,
    pub(super) positions: Mutex<Positions>,
}

impl ClientContext for Context {
    fn error(&self, error: KafkaError, reason: &str) {
        if let Some(error) = convert_event(&error, reason) {
            let _ = self.events.send(Event::Error(error));
        }
    }
}

impl ConsumerContext for Context {
    fn rebalance(&self, consumer: &BaseConsumer<Self>, kind: RDKafkaRespErr, partitions: &mut TopicPartitionList) {
        let mut positions = self.positions.lock().unwrap_or_else(PoisonError::into_inner);
        let outcome = match kind {
            RDKafkaRespErr::RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS => positions.assign(consumer, partitions),
            _ => positions.revoke(consumer, partitions),
        };
        if let Err(error) = outcome {
            let _ = self.events.send(Event::Warning(format!("cannot apply the group's new assignment: {error}")));
        }
    }

    /// As with the Java consumer's automatic commits, a failure is only a warning.
    fn commit_callback(&self, result: KafkaResult<()>, _: &TopicPartitionList) {
        if let Some(error) = result.err().filter(|e| e.rdkafka_error_code() != Some(RDKafkaErrorCode::NoOffset)) {
            let _ = self.events.send(Event::Warning(format!("cannot commit the group's offsets: {}", convert(&error))));
        }
    }
}

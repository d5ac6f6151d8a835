//! An idempotent producer for one topic, with one request in flight.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use bytes::Bytes;
use kafka_protocol::messages::{
    InitProducerIdRequest, ProduceRequest,
    produce_request::{PartitionProduceData, TopicProduceData},
};
use wire::{
    ErrorCode,
    batch::{BatchBuilder, Compression, HEADER_LEN, ProducerFields, TimestampType},
};

use super::{line_format::Record, partitioner::Partitioner};
use crate::{
    client::{
        Client, Properties,
        metadata::{Metadata, TopicPartition, Topics},
        millis, text,
    },
    error::{Error, Result, check, check_message, single},
};

/// Larger than Java's `batch.size`, because requests are not pipelined.
const DEFAULT_BATCH_BYTES: usize = 512 << 10;

/// A number of records that were not delivered, and the reason.
pub(super) type Failure = (usize, Error);

pub(super) struct Producer {
    client: Client,
    partitioner: Partitioner,
    log: Log,
    retries: u32,
    batch_bytes: usize,
    max_request_bytes: usize,
    max_block: Duration,
    delivery_timeout: Duration,
}

/// The topic, and the state needed to append to it.
struct Log {
    topic: String,
    acks: i16,
    compression: Compression,
    is_idempotent: bool,
    metadata: Metadata,
    metadata_max_age: Duration,
    metadata_expires: Instant,
    producer_id: Option<(i64, i16)>,
    /// The next sequence number of each partition.
    sequences: BTreeMap<i32, i32>,
}

impl Producer {
    pub(super) fn new(topic: &str, properties: &Properties) -> Result<Producer> {
        if properties.get("transactional.id").is_some() {
            return Err(properties.unsupported("transactional.id", "the console producer does not use transactions"));
        }
        let acks = properties.choice("acks", &["all", "-1", "0", "1"])?.parse().unwrap_or(-1);
        let retries = properties.number("retries", u32::MAX)?;
        let allows_idempotence = acks == -1 && retries > 0;
        let is_idempotent = properties.boolean("enable.idempotence", allows_idempotence)?;
        if is_idempotent && !allows_idempotence {
            return Err(Error::Invalid("enable.idempotence=true requires acks=all and retries above 0".to_owned()));
        }
        let codec = properties.choice("compression.type", &Compression::ALL.map(Compression::name))?;
        let max_request_bytes = properties.number("max.request.size", 1 << 20)?;
        let mut client = Client::new(properties)?;
        client.interruptible = false;
        Ok(Producer {
            client,
            partitioner: Partitioner::new(properties)?,
            log: Log {
                topic: topic.to_owned(),
                acks,
                compression: Compression::ALL.into_iter().find(|known| known.name() == codec).unwrap_or_default(),
                is_idempotent,
                metadata: Metadata::default(),
                metadata_max_age: properties.duration("metadata.max.age.ms", 300_000)?,
                metadata_expires: Instant::now(),
                producer_id: None,
                sequences: BTreeMap::new(),
            },
            retries,
            batch_bytes: properties.number("batch.size", DEFAULT_BATCH_BYTES)?.min(max_request_bytes),
            max_request_bytes,
            max_block: properties.duration("max.block.ms", 60_000)?,
            delivery_timeout: properties.duration("delivery.timeout.ms", 120_000)?,
        })
    }

    /// Returns when every record has been acknowledged or has failed.
    pub(super) fn send(&mut self, records: &[Record]) -> Vec<Failure> {
        if records.is_empty() {
            return Vec::new();
        }
        let partition_count = match self.client.retry_for(self.max_block, |client| self.log.partition_count(client)) {
            Ok(count) => count,
            Err(error) => return vec![(records.len(), error)],
        };
        let mut by_partition = BTreeMap::<_, Vec<_>>::new();
        for record in records {
            by_partition.entry(self.partitioner.partition(record, partition_count)).or_default().push(record);
        }
        let mut failures = Vec::new();
        // One deadline for all partitions, so that an outage does not take a full timeout for each.
        self.client.deadline = Some(Instant::now() + self.delivery_timeout);
        for (partition, records) in by_partition {
            self.send_split(partition, &records, &mut failures);
        }
        self.client.deadline = None;
        failures
    }

    /// Halves a batch until it fits both `batch.size` and the topic's `max.message.bytes`.
    fn send_split(&mut self, partition: i32, records: &[&Record], failures: &mut Vec<Failure>) {
        let size = HEADER_LEN + records.iter().map(|record| record.size()).sum::<usize>();
        let limit = if records.len() == 1 { self.max_request_bytes } else { self.batch_bytes };
        let outcome = if size <= limit {
            self.deliver(partition, records)
        } else {
            let message = format!("the record has {size} bytes, which exceeds max.request.size ({limit})");
            Err(Error::Broker { code: ErrorCode::MessageTooLarge, message })
        };
        match outcome {
            Err(error) if error.code() == Some(ErrorCode::MessageTooLarge) && records.len() > 1 => {
                let (first, second) = records.split_at(records.len() / 2);
                self.send_split(partition, first, failures);
                self.send_split(partition, second, failures);
            }
            Err(error) => failures.push((records.len(), error)),
            Ok(()) => {}
        }
    }

    fn deliver(&mut self, partition: i32, records: &[&Record]) -> Result<()> {
        let mut attempts = 0_u64;
        let outcome = self.client.retry_for(self.delivery_timeout, |client| {
            attempts += 1;
            self.log.append(client, partition, records).map_err(|error| {
                self.log.metadata_expires = Instant::now();
                if error.is_retriable() && attempts > self.retries.into() {
                    return Error::Timeout(format!("no retries are left: {error}"));
                }
                error
            })
        });
        if outcome.as_ref().is_err_and(|error| attempts > 1 || error.code().is_none()) {
            // The batch may have been written, so its sequence numbers cannot be reused.
            self.log.producer_id = None;
        }
        outcome
    }
}

impl Log {
    /// Refreshes expired metadata. A missing topic is retriable, because it may be about to be created.
    fn partition_count(&mut self, client: &mut Client) -> Result<usize> {
        if self.metadata_expires <= Instant::now() {
            self.metadata = client.try_metadata(Topics::AutoCreated(&[&self.topic]))?;
            self.metadata.topic(&self.topic).map_err(wait_for_topic)?;
            self.metadata_expires = Instant::now() + self.metadata_max_age;
        }
        Ok(self.metadata.topic(&self.topic)?.partitions.len())
    }

    fn append(&mut self, client: &mut Client, partition: i32, records: &[&Record]) -> Result<()> {
        self.partition_count(client)?;
        let fields = self.producer_fields(client, partition)?;
        let data = PartitionProduceData::default().with_index(partition).with_records(Some(encode(records, &fields)?));
        let topic = TopicProduceData::default().with_name(text(&self.topic)).with_partition_data(vec![data]);
        let request = ProduceRequest::default()
            .with_acks(self.acks)
            .with_timeout_ms(millis(client.request_timeout))
            .with_topic_data(vec![topic]);
        let leader = self.metadata.leader(&TopicPartition::new(&self.topic, partition))?;
        if self.acks == 0 {
            return client.send(leader, &request);
        }
        let result = single(single(client.call(leader, &request)?.responses)?.partition_responses)?;
        if let Err(error) = check_message(result.error_code, &result.error_message) {
            if let Some(ErrorCode::OutOfOrderSequenceNumber | ErrorCode::UnknownProducerId) = error.code() {
                // The broker has expired the producer's state, or the topic was recreated.
                self.producer_id = None;
                return Err(Error::Unavailable(error.to_string()));
            }
            return Err(wait_for_topic(error));
        }
        self.sequences.insert(partition, fields.base_sequence.wrapping_add(records.len() as i32) & i32::MAX);
        Ok(())
    }

    fn producer_fields(&mut self, client: &mut Client, partition: i32) -> Result<ProducerFields> {
        let plain = ProducerFields { compression: self.compression, ..ProducerFields::default() };
        if self.is_idempotent && self.producer_id.is_none() {
            let request = InitProducerIdRequest::default().with_transactional_id(None);
            let response = client.call_any(&request.with_transaction_timeout_ms(i32::MAX))?;
            check(response.error_code)?;
            self.producer_id = Some((response.producer_id.0, response.producer_epoch));
            self.sequences.clear();
        }
        Ok(self.producer_id.map_or(plain, |(producer_id, producer_epoch)| {
            let base_sequence = self.sequences.get(&partition).copied().unwrap_or(0);
            ProducerFields { producer_id, producer_epoch, base_sequence, ..plain }
        }))
    }
}

fn wait_for_topic(error: Error) -> Error {
    if error.code() == Some(ErrorCode::UnknownTopicOrPartition) { Error::Unavailable(error.to_string()) } else { error }
}

fn encode(records: &[&Record], fields: &ProducerFields) -> Result<Bytes> {
    fn bytes(field: &Option<String>) -> Option<&[u8]> {
        field.as_deref().map(str::as_bytes)
    }
    let mut batch = BatchBuilder::new(0, -1, TimestampType::CreateTime);
    for (offset, record) in (0..).zip(records) {
        let headers = record.headers.iter().map(|(key, value)| (key.as_bytes(), bytes(value)));
        batch
            .push(offset, record.timestamp, bytes(&record.key), bytes(&record.value), headers)
            .map_err(|error| Error::Invalid(error.to_string()))?;
    }
    batch.finish_as(fields).map_err(|error| Error::Invalid(format!("cannot compress a batch: {error}")))
}

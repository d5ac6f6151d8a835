//! Each way to add records to a topic.

use std::time::Duration;

use base64::{Engine, prelude::BASE64_STANDARD};
use kafka_protocol::messages::{EndTxnRequest, InitProducerIdRequest};
use serde_json::{Value, json};
use testkit::PATIENCE;
use wire::batch::{BatchBuilder, Compression, ProducerFields, TimestampType};

use super::{Paths, Record, Topic};
use crate::{console::Api, group_requests::text, samples::produce};

/// The timestamp that Kafka producers send.
pub(super) const CREATE_TIME: i64 = 1_700_000_000_123;

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Writer {
    Produce(Compression),
    Transaction,
    Console,
    Send,
    SendBatch,
    SendWithHeaderObject,
    /// As a pgQueue client writes.
    Insert,
    InsertSnappy,
    InsertWithHeaderObject,
}

use Writer::*;

impl Writer {
    pub(super) fn all() -> impl Iterator<Item = Writer> {
        let others =
            [Transaction, Console, Send, SendBatch, SendWithHeaderObject, Insert, InsertSnappy, InsertWithHeaderObject];
        Compression::ALL.into_iter().map(Produce).chain(others)
    }

    /// `None` unless it is a Kafka producer.
    pub(super) fn codec(self) -> Option<Compression> {
        match self {
            Produce(codec) => Some(codec),
            Transaction => Some(Compression::Lz4),
            _ => None,
        }
    }

    pub(super) fn is_gateway(self) -> bool {
        matches!(self, Produce(_) | Transaction | Console)
    }

    pub(super) fn is_insert(self) -> bool {
        matches!(self, Insert | InsertSnappy | InsertWithHeaderObject)
    }

    /// Whether its interface can express the record.
    pub(super) fn supports(self, record: &Record) -> bool {
        let is_text = |bytes: &Vec<u8>| str::from_utf8(bytes).is_ok();
        let has_text_names = record.headers.iter().all(|(name, _)| is_text(name));
        let fits_object = has_text_names && record.headers.is_sorted_by(|a, b| a.0 < b.0);
        match self {
            Produce(_) | Transaction => true,
            Console => has_text_names,
            SendWithHeaderObject | InsertWithHeaderObject if !fits_object => false,
            Send | SendBatch | SendWithHeaderObject => record.key.iter().all(is_text),
            Insert | InsertSnappy | InsertWithHeaderObject => {
                record.key.as_ref().is_some_and(is_text) && record.value.is_some()
            }
        }
    }

    fn headers(self, record: &Record) -> Option<Value> {
        let headers = record.headers.iter();
        if matches!(self, SendWithHeaderObject | InsertWithHeaderObject) {
            let text = |bytes: &Vec<u8>| String::from_utf8(bytes.clone()).unwrap();
            return Some(headers.map(|(name, value)| (text(name), json!(value.as_ref().map(text)))).collect());
        }
        let element = |(name, value): &super::Header| {
            let mut element = json!({"key": String::from_utf8_lossy(name)});
            if str::from_utf8(name).is_err() {
                element["kb"] = BASE64_STANDARD.encode(name).into();
            }
            if let Some(value) = value {
                element["v"] = BASE64_STANDARD.encode(value).into();
            }
            element
        };
        (!record.headers.is_empty()).then(|| headers.map(element).collect())
    }
}

/// A raw Snappy block of literals, for a value of less than 16 KiB.
fn snappy(value: &[u8]) -> Vec<u8> {
    let mut block = match value.len() {
        length @ ..128 => vec![length as u8],
        length => vec![length as u8 | 0x80, (length >> 7) as u8],
    };
    for literal in value.chunks(60) {
        block.push((literal.len() as u8 - 1) << 2);
        block.extend(literal);
    }
    block
}

const INSERT: &str = "INSERT INTO queue.metadata_queue_message \
        (topic_id, partition_id, routing_key, payload, headers, enqueue_seq, payload_compression) \
    SELECT id, 0, $2, $3, $4, $5, $6 FROM queue.metadata_queue_topic, pg_advisory_xact_lock(queue.metadata_queue_kafka_lock_key(id, 0)) \
     WHERE topic_name = $1";

impl Paths {
    /// Returns when the records are in the log, or with the reason for their rejection.
    pub(super) async fn write(&mut self, writer: Writer, topic: &mut Topic, records: &[Record]) -> Result<(), String> {
        if writer.codec().is_some() {
            self.produce(writer, topic, records).await?;
        } else {
            for (seq, record) in (topic.written.len() as i64 + 1..).zip(records) {
                match writer {
                    Console => self.post(topic, record)?,
                    _ => self.execute(writer, topic, seq, record).await.map_err(|error| error.to_string())?,
                }
            }
            self.empty_outbox().await;
        }
        topic.written.extend(records.iter().map(|record| (writer, record.clone())));
        Ok(())
    }

    async fn produce(&mut self, writer: Writer, topic: &Topic, records: &[Record]) -> Result<(), String> {
        let client = &mut self.fixture.admin;
        let mut fields = ProducerFields { compression: writer.codec().unwrap(), ..Default::default() };
        if writer == Transaction {
            let init = InitProducerIdRequest::default().with_transactional_id(Some(text("producer").into()));
            let producer = client.call(5, init.with_transaction_timeout_ms(60_000)).await;
            assert_eq!(producer.error_code, 0);
            let (producer_id, producer_epoch) = (producer.producer_id.0, producer.producer_epoch);
            fields = ProducerFields { producer_id, producer_epoch, base_sequence: 0, transactional: true, ..fields };
        }
        let mut batch = BatchBuilder::new(0, -1, TimestampType::CreateTime);
        for (delta, record) in (0..).zip(records) {
            let headers = record.headers.iter().map(|(name, value)| (&name[..], value.as_deref()));
            batch.push(delta, CREATE_TIME, record.key.as_deref(), record.value.as_deref(), headers).unwrap();
        }
        let request = produce(&topic.name, -1, batch.finish_as(&fields).unwrap());
        let request = request.with_transactional_id(fields.transactional.then(|| text("producer").into()));
        let produced = client.call(12, request).await.responses.remove(0).partition_responses.remove(0);
        if fields.transactional {
            let end = EndTxnRequest::default().with_transactional_id(text("producer").into()).with_committed(true);
            let end = end.with_producer_id(fields.producer_id.into()).with_producer_epoch(fields.producer_epoch);
            assert_eq!(client.call(5, end).await.error_code, 0);
        }
        if produced.error_code == 0 { Ok(()) } else { Err(format!("{produced:?}")) }
    }

    fn post(&self, topic: &Topic, record: &Record) -> Result<(), String> {
        let input = |bytes: &Option<Vec<u8>>| {
            bytes.as_ref().map(|bytes| json!({"encoding": "base64", "data": BASE64_STANDARD.encode(bytes)}))
        };
        let headers = record.headers.iter();
        let headers = Vec::from_iter(
            headers.map(|(name, value)| json!({"key": str::from_utf8(name).unwrap(), "value": input(value)})),
        );
        let body =
            json!({"topic": topic.name, "key": input(&record.key), "value": input(&record.value), "headers": headers});
        let response = Api::of(&self.fixture.gateway).send("POST /records", &body);
        if response.status == 200 { Ok(()) } else { Err(response.body.to_string()) }
    }

    async fn execute(&mut self, writer: Writer, topic: &Topic, seq: i64, record: &Record) -> sqlx::Result<()> {
        let statement = match writer {
            Send | SendWithHeaderObject => "SELECT queue.metadata_queue_send($1, $2, $3, $4)",
            SendBatch => "SELECT queue.metadata_queue_send_batch($1, ARRAY[$2], ARRAY[$3], $4)",
            _ => INSERT,
        };
        let key = record.key.as_deref().map(|key| str::from_utf8(key).unwrap());
        let value = if writer == InsertSnappy { record.value.as_deref().map(snappy) } else { record.value.clone() };
        let mut query = sqlx::query(statement).bind(&topic.name).bind(key).bind(value).bind(writer.headers(record));
        if writer.is_insert() {
            query = query.bind(seq).bind(i16::from(writer == InsertSnappy));
        }
        query.execute(&mut self.sql).await.map(drop)
    }

    /// Does not wait for the gateway's next poll, but the gateway may hold the outbox lock.
    pub(super) async fn empty_outbox(&mut self) {
        let emptied = async {
            let has_records = "SELECT EXISTS (SELECT FROM queue.metadata_queue_kafka_outbox)";
            while sqlx::query_scalar(has_records).fetch_one(&mut self.sql).await.unwrap() {
                if self.fixture.gateway.database().store().log.append_sent().await.unwrap().is_empty() {
                    tokio::time::sleep(Duration::from_millis(5)).await;
                }
            }
        };
        tokio::time::timeout(PATIENCE, emptied).await.expect("an empty outbox");
    }
}

//! Each way to read a topic. All return the records in offset order.

use std::collections::BTreeMap;

use base64::{Engine, prelude::BASE64_STANDARD};
use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, Row, postgres::PgRow};
use testkit::LONG_WAIT_MS;
use wire::batch::{BatchView, Compression, Records, TimestampType};

use super::{Paths, Record, Topic, record};
use crate::{
    console::Api,
    samples::fetch,
    share_consumer::{Consumer, partitions},
};

/// The SQL readers, `records` first. Small limits cut batches, and let `receive` use its fast path.
pub(super) const SQL: [&str; 4] =
    ["records($1, 0, $2, 16)", "consume('consume', $1, 16)", "receive('receive', $1, 16)", "receive('small', $1, 3)"];

#[derive(Debug, PartialEq)]
pub(super) struct Fetched {
    pub(super) offset: i64,
    pub(super) timestamp: i64,
    pub(super) timestamp_type: TimestampType,
    pub(super) codec: Compression,
    pub(super) record: Record,
}

/// A column that the function does not return is `None`.
#[derive(Debug)]
pub(super) struct Selected {
    pub(super) offset: i64,
    pub(super) timestamp: Option<i64>,
    pub(super) priority: Option<i64>,
    pub(super) codec: Option<String>,
    pub(super) record: Record,
}

fn decode(mut batches: &[u8]) -> Vec<Fetched> {
    assert!(!batches.is_empty(), "no record arrived");
    let mut found = Vec::new();
    while !batches.is_empty() {
        let (batch, rest) = BatchView::parse(batches).unwrap();
        let (header, timestamp_type) = (batch.header(), batch.header().timestamp_type());
        assert!(batch.crc_is_valid());
        for one in Records::new(&batch.decompress(usize::MAX).unwrap()).map(Result::unwrap) {
            let timestamp = match timestamp_type {
                TimestampType::CreateTime => header.base_timestamp + one.timestamp_delta,
                TimestampType::LogAppendTime => header.max_timestamp,
            };
            let (offset, codec) = (header.base_offset + i64::from(one.offset_delta), header.compression().unwrap());
            let record = record(one.key, one.value, &Vec::from_iter(one.headers.iter()));
            found.push(Fetched { offset, timestamp, timestamp_type, codec, record });
        }
        batches = rest;
    }
    found
}

fn base64(text: &Value) -> Option<Vec<u8>> {
    text.as_str().map(|text| BASE64_STANDARD.decode(text).unwrap())
}

fn selected(row: &PgRow) -> Selected {
    let columns: Value = row.get("columns");
    let headers = match &columns["headers"] {
        Value::Null => &[][..],
        headers => headers.as_array().unwrap_or_else(|| panic!("{headers} is not a header array")),
    };
    let name = |header: &Value| base64(&header["kb"]).unwrap_or_else(|| header["key"].as_str().unwrap().into());
    let headers = headers.iter().map(|header| (name(header), base64(&header["v"]))).collect();
    Selected {
        offset: row.get("offset"),
        timestamp: row.get("ms"),
        priority: columns["priority"].as_i64(),
        codec: columns["codec"].as_str().map(str::to_owned),
        record: Record { key: row.get("key"), value: row.get("value"), headers },
    }
}

impl Paths {
    pub(super) async fn fetch(&mut self, topic: &Topic) -> Vec<Fetched> {
        let mut found = Vec::new();
        while found.len() < topic.written.len() {
            let response = self.fixture.admin.call(12, fetch(&topic.name, found.len() as i64, LONG_WAIT_MS)).await;
            found.extend(decode(response.responses[0].partitions[0].records.as_ref().unwrap()));
        }
        found
    }

    pub(super) async fn share_fetch(&mut self, topic: &Topic) -> Vec<Fetched> {
        let mut consumer = Consumer { topic_id: topic.id, ..self.fixture.consumer("reader").await };
        let mut found = BTreeMap::new();
        while found.len() < topic.written.len() {
            let request = consumer.fetch_request(500, &[]).with_max_wait_ms(LONG_WAIT_MS);
            let response = consumer.client.call(2, request).await;
            let partition = *partitions(&response).first().unwrap_or_else(|| panic!("{response:?}"));
            let mut records = decode(&partition.records);
            let runs = &partition.acquired_records;
            records.retain(|one| runs.iter().any(|run| (run.first_offset..=run.last_offset).contains(&one.offset)));
            found.extend(records.into_iter().map(|one| (one.offset, one)));
        }
        found.into_values().collect()
    }

    /// The offset, timestamp and content of each record that the console shows.
    pub(super) fn browse(&self, topic: &Topic) -> Vec<(i64, i64, Record)> {
        let mut query = json!({"topic": topic.name, "start": "oldest", "limit": 1000, "full": true});
        let mut found = Vec::new();
        loop {
            let page = Api::of(&self.fixture.gateway).send("POST /records/query", &query).body;
            for one in page["records"].as_array().unwrap_or_else(|| panic!("{page}")) {
                let number = |name: &str| one[name].as_str().unwrap().parse().unwrap();
                let header =
                    |header: &Value| (header["key"].as_str().unwrap().into(), base64(&header["value"]["base64"]));
                let headers = one["headers"].as_array().unwrap().iter().map(header).collect();
                let record =
                    Record { key: base64(&one["key"]["base64"]), value: base64(&one["value"]["base64"]), headers };
                found.push((number("offset"), number("timestamp"), record));
            }
            if page["cursor"].is_null() {
                return found;
            }
            query["cursor"] = page["cursor"].clone();
        }
    }

    /// Calls one of [`SQL`] until it has returned every record or returns no row.
    pub(super) async fn select(&mut self, reader: &str, topic: &Topic) -> sqlx::Result<Vec<Selected>> {
        let statement = format!(
            r#"SELECT r."offset", r.key, r.value, c.columns, (extract(epoch FROM (c.columns->>'timestamp')::timestamptz) * 1000)::bigint AS ms
                 FROM queue.metadata_queue_{reader} r, to_jsonb(r) c(columns)"#
        );
        let mut found: Vec<Selected> = Vec::new();
        // A compressed batch is one row for many offsets.
        while found.len() < topic.written.len() && found.iter().all(|row| row.codec.is_none()) {
            let query = sqlx::query(AssertSqlSafe(statement.as_str())).bind(&topic.name).bind(found.len() as i64);
            let rows = query.fetch_all(&mut self.sql).await?;
            if rows.is_empty() {
                break;
            }
            found.extend(rows.iter().map(selected));
        }
        found.sort_by_key(|row| row.offset);
        Ok(found)
    }
}

//! Reading, searching and producing records.

use axum::{Extension, Json, http::StatusCode};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use store::{RecordFilter, ScannedRecord};
use tokio::{sync::SemaphorePermit, time::timeout};

use crate::{
    http::console::{
        access::{QUEUE_TIME, User, busy},
        error::{ConsoleError, Result},
        extract::{Body, Int64, Reply},
        payload::{Input, Payload},
        state::Console,
    },
    operations::{
        Part,
        decode::PageDecoder,
        produce::{self, Data, NewRecord, Produced},
        records::{self, RecordQuery, Start},
    },
};

const DEFAULT_LIMIT: usize = 50;
const MAX_LIMIT: usize = 1_000;
const MAX_PREVIEW_HEADERS: usize = 100;
const MAX_TERM_BYTES: usize = 4_096;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Query {
    topic: String,
    partition: Option<i32>,
    start: Option<StartName>,
    value: Option<Int64>,
    cursor: Option<String>,
    limit: Option<usize>,
    key: Option<String>,
    header_key: Option<String>,
    header_value: Option<String>,
    contains: Option<String>,
    #[serde(default)]
    full: bool,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
enum StartName {
    Newest,
    Oldest,
    Offset,
    Time,
    Tail,
}

impl Query {
    fn parse(&self) -> Result<RecordQuery<'_>> {
        let value = || {
            self.value
                .map(|Int64(value)| value)
                .ok_or_else(|| ConsoleError::invalid("this start position needs a value"))
        };
        let start = match self.start.unwrap_or(StartName::Newest) {
            StartName::Newest => Start::Newest,
            StartName::Oldest => Start::Oldest,
            StartName::Offset => Start::Offset(value()?),
            StartName::Time => Start::Time(value()?),
            StartName::Tail => Start::Tail,
        };
        let limit = self.limit.unwrap_or(DEFAULT_LIMIT);
        if !(1..=MAX_LIMIT).contains(&limit) {
            return Err(ConsoleError::invalid(format!("limit must be from 1 to {MAX_LIMIT}")));
        }
        if self.header_value.is_some() && self.header_key.is_none() {
            return Err(ConsoleError::invalid("a search for a header value needs the header's name"));
        }
        if [&self.key, &self.header_key, &self.header_value, &self.contains]
            .into_iter()
            .flatten()
            .any(|term| term.len() > MAX_TERM_BYTES)
        {
            return Err(ConsoleError::invalid(format!(
                "the maximum length of a search term is {MAX_TERM_BYTES} bytes"
            )));
        }
        let bytes = |term: &Option<String>| term.clone().map(String::into_bytes);
        let filter = RecordFilter {
            key: bytes(&self.key),
            header: self.header_key.clone().map(|name| (name, bytes(&self.header_value))),
            contains: bytes(&self.contains).filter(|part| !part.is_empty()),
            ..RecordFilter::default()
        };
        Ok(RecordQuery {
            topic: &self.topic,
            partition: self.partition,
            start,
            cursor: self.cursor.as_deref().filter(|cursor| !cursor.is_empty()),
            limit,
            filter,
        })
    }
}

#[derive(Serialize)]
pub(super) struct Page {
    records: Vec<Record>,
    cursor: Option<String>,
    scanned: String,
    remaining: String,
    skipped: String,
}

#[derive(Serialize)]
struct Record {
    partition: i32,
    offset: String,
    timestamp: String,
    key: Option<Payload>,
    value: Option<Payload>,
    headers: Vec<Header<Payload>>,
}

#[derive(Serialize, Deserialize)]
struct Header<V> {
    key: String,
    value: Option<V>,
}

/// Searches and other reads have separate limits, so that searches cannot block browsing.
async fn take_turn(console: &Console, is_search: bool) -> Result<SemaphorePermit<'_>> {
    if is_search {
        let message = "too many searches are running; retry later or raise --console-max-searches";
        return console
            .searches
            .try_acquire()
            .map_err(|_| ConsoleError::new(StatusCode::TOO_MANY_REQUESTS, "TOO_MANY_SEARCHES", message));
    }
    timeout(QUEUE_TIME, console.page_reads.acquire()).await.ok().and_then(std::result::Result::ok).ok_or_else(busy)
}

pub(super) async fn query(Extension(user): Extension<User>, Body(request): Body<Query>) -> Result<Json<Page>> {
    let query = request.parse()?;
    let _permit = take_turn(&user.console, query.is_search()).await?;
    let page = records::read(user.caller(), &query).await?;
    let [mut keys, mut values] =
        [Part::Key, Part::Value].map(|part| PageDecoder::new(user.caller(), query.topic, part));
    let mut records = Vec::with_capacity(page.records.len());
    for record in &page.records {
        let ScannedRecord { partition, offset, timestamp, key, value, headers } = record;
        let (decoded_key, decoded_value) = (keys.decode(record).await, values.decode(record).await);
        let headers = headers.iter().take(if request.full { usize::MAX } else { MAX_PREVIEW_HEADERS });
        let header = |(name, value): &(Bytes, Option<Bytes>)| Header {
            key: String::from_utf8_lossy(name).into_owned(),
            value: value.as_ref().map(|value| Payload::new(value, None, request.full)),
        };
        records.push(Record {
            partition: *partition,
            offset: offset.get().to_string(),
            timestamp: timestamp.to_string(),
            key: key.as_ref().map(|key| Payload::new(key, decoded_key, request.full)),
            value: value.as_ref().map(|value| Payload::new(value, decoded_value, request.full)),
            headers: headers.map(header).collect(),
        });
    }
    let [scanned, remaining, skipped] = [page.scanned, page.remaining, page.skipped].map(|count| count.to_string());
    Ok(Json(Page { records, cursor: page.cursor, scanned, remaining, skipped }))
}

pub(super) async fn as_sql(Extension(user): Extension<User>, Body(request): Body<Query>) -> Reply {
    let query = request.parse()?;
    let _permit = take_turn(&user.console, false).await?;
    Ok(Json(json!({"sql": records::as_sql(user.caller(), &query).await?})))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Produce {
    topic: String,
    partition: Option<i32>,
    // Required, so that a forgotten value does not become a tombstone.
    #[serde(deserialize_with = "Option::deserialize")]
    key: Option<Input>,
    #[serde(deserialize_with = "Option::deserialize")]
    value: Option<Input>,
    #[serde(default)]
    headers: Vec<Header<Input>>,
}

pub(super) async fn produce(Extension(user): Extension<User>, Body(request): Body<Produce>) -> Reply {
    let Produce { topic, partition, key, value, headers } = request;
    user.audit(format!("topic {topic}"));
    let header =
        |Header { key, value }: Header<Input>| match value.map(|value| value.parse("header value")).transpose()? {
            Some(Data::Json(_)) => Err(ConsoleError::invalid("a header value cannot have a schema")),
            Some(Data::Bytes(bytes)) => Ok((key.into(), Some(bytes))),
            None => Ok((key.into(), None)),
        };
    let record = NewRecord {
        partition,
        key: key.map(|key| key.parse("key")).transpose()?,
        value: value.map(|value| value.parse("value")).transpose()?,
        headers: headers.into_iter().map(header).collect::<Result<_>>()?,
    };
    Ok(produced_json(&topic, Box::pin(produce::produce_record(user.caller(), &topic, record)).await?))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Resend {
    topic: String,
    partition: i32,
    offset: Int64,
    to_topic: Option<String>,
}

pub(super) async fn resend(Extension(user): Extension<User>, Body(request): Body<Resend>) -> Reply {
    let Resend { topic, partition, offset: Int64(offset), to_topic } = &request;
    let target = to_topic.as_ref().unwrap_or(topic);
    user.audit(format!("topic {topic} partition {partition} offset {offset} to topic {target}"));
    let _permit = take_turn(&user.console, false).await?;
    Ok(produced_json(target, Box::pin(produce::resend(user.caller(), topic, *partition, *offset, target)).await?))
}

fn produced_json(topic: &str, Produced { partition, offset }: Produced) -> Json<Value> {
    Json(json!({"topic": topic, "partition": partition, "offset": offset.get().to_string()}))
}

//! Produces single records for callers that do not send record batches.

use bytes::Bytes;
use store::{Offset, Topic};
use wire::{
    ErrorCode,
    batch::{BatchBuilder, TimestampType},
};

use super::{ProducerFeatures, append, failure::Failure};
use crate::{
    acl::Operation,
    error::Refusal,
    operations::{Caller, partitioner, records, schema_id::Part, schemas},
    runtime::clock::now_ms,
};

#[derive(Debug)]
pub(crate) enum Data {
    Bytes(Bytes),
    /// Serialized with the latest schema of the topic's subject.
    Json(String),
}

#[derive(Debug)]
pub(crate) struct NewRecord {
    /// `None` leaves the choice to the topic's partitioner.
    pub(crate) partition: Option<i32>,
    pub(crate) key: Option<Data>,
    pub(crate) value: Option<Data>,
    pub(crate) headers: Vec<(Bytes, Option<Bytes>)>,
}

#[derive(Debug)]
pub(crate) struct Produced {
    pub(crate) partition: i32,
    pub(crate) offset: Offset,
}

/// Produces a record and waits for its commit. Needs WRITE on the topic.
pub(crate) async fn produce_record(caller: Caller<'_>, topic: &str, record: NewRecord) -> Result<Produced, Refusal> {
    let topic = caller.topic(Operation::Write, topic).await?;
    let key = serialize(caller, &topic, Part::Key, record.key).await?;
    let value = serialize(caller, &topic, Part::Value, record.value).await?;
    let index = record.partition.unwrap_or_else(|| partitioner::choose(&topic, key.as_deref()));
    let partition = records::partition_key(&topic, index)?;
    let headers = record.headers.iter().map(|(name, value)| (&name[..], value.as_deref()));
    let mut batch = BatchBuilder::new(0, -1, TimestampType::CreateTime);
    batch.push(0, now_ms(), key.as_deref(), value.as_deref(), headers).map_err(|_| ErrorCode::MessageTooLarge)?;
    let queued = append(caller, &topic, partition, batch.finish(), ProducerFeatures::default()).await?;
    match queued.await {
        Ok(Ok(appended)) => Ok(Produced { partition: index, offset: appended.base_offset }),
        Ok(Err(error)) => match Failure::not_stored(&error, caller.unavailable) {
            failure if failure.code == caller.unavailable => Err(outcome_unknown(caller)),
            failure => Err(Refusal::new(failure.code, error.to_string())),
        },
        Err(_) => Err(outcome_unknown(caller)),
    }
}

fn outcome_unknown(caller: Caller<'_>) -> Refusal {
    Refusal::new(caller.unavailable, "PostgreSQL did not confirm the write; check the topic before you retry")
}

/// Produces a copy of a record, by default to its own partition. Needs READ on the source and WRITE on the target.
pub(crate) async fn resend(
    caller: Caller<'_>,
    topic: &str,
    partition: i32,
    offset: i64,
    target: &str,
) -> Result<Produced, Refusal> {
    let source = records::read_one(caller, topic, partition, offset).await?;
    let copy = NewRecord {
        partition: (target == topic).then_some(partition),
        key: source.key.map(Data::Bytes),
        value: source.value.map(Data::Bytes),
        headers: source.headers,
    };
    produce_record(caller, target, copy).await
}

async fn serialize(
    caller: Caller<'_>,
    topic: &Topic,
    part: Part,
    data: Option<Data>,
) -> Result<Option<Bytes>, Refusal> {
    Ok(match data {
        Some(Data::Json(json)) => Some(schemas::encode(caller, &topic.name, part, json).await?.into()),
        Some(Data::Bytes(bytes)) => Some(bytes),
        None => None,
    })
}

impl From<Failure> for Refusal {
    fn from(Failure { code, message, records }: Failure) -> Self {
        let reason = records.first().map(|(_, reason)| reason.to_string()).or(message);
        reason.map_or_else(|| code.into(), |reason| Self::new(code, reason))
    }
}

//! A row of the message table as a Kafka record: the reverse of [`super::encode`]. Rows of pgQueue's
//! clients and of plain SQL have NULL in our columns and read well: key = `routing_key`,
//! timestamp = `enqueued_at`.

use std::fmt::Display;

use sqlx::{Row, postgres::PgRow};
use wire::batch::{BatchError, BatchView, Record, Records, TimestampType};

use super::{
    columns::{RecordColumns, SNAPPY, flags},
    headers::{self, Header},
};
use crate::{error::StoreError, offset::Seq};

/// What a row holds.
pub(crate) enum Stored<'r> {
    Record(RecordRow<'r>),
    Segment(Segment<'r>),
}

/// A record batch as its producer sent it; only its place in the log is not in it.
pub(crate) struct Segment<'r> {
    pub(crate) first_seq: Seq,
    pub(crate) last_seq: Seq,
    pub(crate) batch: BatchView<'r>,
    /// Its transaction was: it is not for readers of committed records.
    pub(crate) is_aborted: bool,
}

impl<'r> Segment<'r> {
    pub(crate) fn new(first_seq: Seq, batch: BatchView<'r>) -> Self {
        let last_seq = first_seq.plus(i64::from(batch.header().last_offset_delta));
        Self { first_seq, last_seq, batch, is_aborted: false }
    }

    fn parse(payload: &'r [u8], last_seq: Seq) -> Result<Self, StoreError> {
        let (batch, rest) = BatchView::parse(payload).map_err(|error| corrupt(last_seq, &error))?;
        let last_delta = i64::from(batch.header().last_offset_delta);
        if !rest.is_empty() || !(0..last_seq.get()).contains(&last_delta) {
            return Err(corrupt(last_seq, &"the payload has trailing bytes or an invalid last offset delta"));
        }
        Ok(Self::new(last_seq.plus(-last_delta), batch))
    }

    /// The timestamp of one of its records, in milliseconds.
    pub(crate) fn timestamp(&self, record: &Record<'_>) -> i64 {
        let header = self.batch.header();
        match header.timestamp_type() {
            TimestampType::CreateTime => header.base_timestamp.wrapping_add(record.timestamp_delta),
            TimestampType::LogAppendTime => header.max_timestamp,
        }
    }

    /// Of each record, in milliseconds.
    ///
    /// # Errors
    /// [`StoreError::Corrupt`] where records cannot be read.
    pub(crate) fn timestamps(&self) -> Result<Vec<(Seq, i64)>, StoreError> {
        let corrupt = |error: BatchError| corrupt(self.last_seq, &error);
        let records = self.batch.decompress(i32::MAX as usize).map_err(corrupt)?;
        Records::new(&records)
            .map(|record| record.map_err(corrupt))
            .map(|record| {
                record.map(|record| (self.first_seq.plus(i64::from(record.offset_delta)), self.timestamp(&record)))
            })
            .collect()
    }
}

fn corrupt(last_seq: Seq, reason: &dyn Display) -> StoreError {
    StoreError::Corrupt(format!("record batch at enqueue_seq {}: {reason}", last_seq.get()))
}

impl Stored<'_> {
    pub(crate) fn first_seq(&self) -> Seq {
        match self {
            Stored::Record(record) => record.seq,
            Stored::Segment(segment) => segment.first_seq,
        }
    }

    pub(crate) fn last_seq(&self) -> Seq {
        match self {
            Stored::Record(record) => record.seq,
            Stored::Segment(segment) => segment.last_seq,
        }
    }

    /// About its bytes in Postgres.
    pub(crate) fn size(&self) -> usize {
        match self {
            Stored::Record(record) => record.size(),
            Stored::Segment(segment) => segment.batch.bytes().len(),
        }
    }
}

/// One record, borrowed from its row but for what had to be decoded.
pub(crate) struct RecordRow<'r> {
    pub(crate) seq: Seq,
    /// Milliseconds.
    pub(crate) timestamp: i64,
    pub(crate) log_append_time: bool,
    pub(crate) key: Option<&'r [u8]>,
    pub(crate) value: Option<Value<'r>>,
    pub(crate) headers: Vec<Header>,
}

impl RecordRow<'_> {
    pub(crate) fn header_pairs(&self) -> impl ExactSizeIterator<Item = (&[u8], Option<&[u8]>)> + Clone {
        self.headers.iter().map(|header| (header.key.as_slice(), header.value.as_deref()))
    }

    pub(crate) fn size(&self) -> usize {
        let value = match &self.value {
            Some(Value::Plain(bytes)) => bytes.len(),
            Some(Value::Decompressed { stored_bytes, .. }) => *stored_bytes,
            None => 0,
        };
        let header = |header: &Header| header.key.len() + header.value.as_ref().map_or(0, Vec::len);
        self.key.map_or(0, <[u8]>::len) + value + self.headers.iter().map(header).sum::<usize>()
    }
}

pub(crate) enum Value<'r> {
    Plain(&'r [u8]),
    Decompressed { bytes: Vec<u8>, stored_bytes: usize },
}

impl Value<'_> {
    pub(crate) fn as_slice(&self) -> &[u8] {
        match self {
            Value::Plain(bytes) => bytes,
            Value::Decompressed { bytes, .. } => bytes,
        }
    }
}

impl RecordColumns {
    /// # Errors
    /// [`StoreError::Corrupt`] for a record batch that is none.
    pub(crate) fn decode<'r>(&self, row: &'r PgRow) -> Result<Stored<'r>, StoreError> {
        let flags: i16 = row.try_get_unchecked::<Option<i16>, _>(self.flags)?.unwrap_or(0);
        let seq = Seq::new(row.try_get_unchecked(self.seq)?);
        if flags & flags::SEGMENT != 0 {
            let segment = Segment::parse(row.try_get_unchecked(self.payload)?, seq)?;
            return Ok(Stored::Segment(Segment { is_aborted: flags & flags::ABORTED != 0, ..segment }));
        }
        let key = if flags & flags::NULL_KEY != 0 {
            None
        } else if flags & flags::KEY_IN_BYTES != 0 {
            Some(row.try_get_unchecked::<Option<&[u8]>, _>(self.key)?.unwrap_or_default())
        } else {
            Some(row.try_get_unchecked::<&str, _>(self.routing_key)?.as_bytes())
        };
        let value = if flags & flags::NULL_VALUE != 0 { None } else { Some(self.value(row)?) };
        let headers = match row.try_get_unchecked::<Option<&str>, _>(self.headers)? {
            Some(json) => headers::decode(json),
            None => Vec::new(),
        };
        let log_append_time = flags & flags::LOG_APPEND_TIME != 0;
        let timestamp = row.try_get_unchecked(self.timestamp)?;
        Ok(Stored::Record(RecordRow { seq, timestamp, log_append_time, key, value, headers }))
    }

    /// What SQL has written with a codec that does not fit comes as it is stored: no reader is to stop there.
    fn value<'r>(&self, row: &'r PgRow) -> Result<Value<'r>, StoreError> {
        let payload: &[u8] = row.try_get_unchecked(self.payload)?;
        let is_snappy = row.try_get_unchecked::<i16, _>(self.payload_compression)? == SNAPPY;
        // What it claims is taken from memory at once, and no codec of this kind makes so much of so little.
        let is_possible =
            || snap::raw::decompress_len(payload).is_ok_and(|len| len <= payload.len().saturating_mul(64));
        let inflate = || snap::raw::Decoder::new().decompress_vec(payload).ok();
        let inflated = if is_snappy && is_possible() { inflate() } else { None };
        Ok(inflated.map_or(Value::Plain(payload), |bytes| Value::Decompressed { bytes, stored_bytes: payload.len() }))
    }
}

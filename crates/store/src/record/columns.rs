//! The columns of message that hold a record. A new column is one line here: in [`Row`]'s list if the
//! gateway writes it, in [`RecordColumns`]' if it reads it.

use std::sync::LazyLock;

use bytes::{BufMut, BytesMut};
use sqlx::{Column as _, Postgres, Row as _, Type, postgres::PgRow};

use super::{
    column::{Column, Json},
    timestamp::Timestamp,
};
use crate::{database::Bind, error::StoreError, offset::Seq, partition::PartitionKey};

macro_rules! row_columns {
    ($($(#[$doc:meta])* $field:ident: $type:ty, $owned:ty, $column:literal, $array:literal;)+) => {
        /// A row to be written. Columns that are not here take their defaults: `id`, `enqueued_at`,
        /// `content_type_id`.
        pub(crate) struct Row<'a> {
            pub(crate) partition: PartitionKey,
            $($(#[$doc])* pub(crate) $field: $type,)+
        }

        /// Their names, as every statement that writes rows lists them.
        pub(crate) const ROW_COLUMNS: &str = concat!("topic_id, partition_id", $(", ", $column),+);

        /// For each of them the type of an array of its values, as a parameter is cast to.
        const ARRAYS: &[&str] = &["bigint[]", "int[]", $($array),+];

        impl Row<'_> {
            /// As a tuple of `COPY … (FORMAT binary)`, with one column more if there is a value for it.
            pub(crate) fn copy_to(&self, last: Option<i64>, out: &mut BytesMut) {
                out.put_i16((ARRAYS.len() + usize::from(last.is_some())) as i16);
                self.partition.topic_id.put(out);
                self.partition.partition_id.put(out);
                $(self.$field.put(out);)+
                if let Some(last) = last {
                    last.put(out);
                }
            }
        }

        /// Rows as arrays, one for each column.
        #[derive(Default)]
        pub(crate) struct RowArrays {
            topic_id: Vec<i64>,
            partition_id: Vec<i32>,
            $($field: Vec<$owned>,)+
        }

        impl RowArrays {
            pub(crate) fn push(&mut self, row: &Row<'_>) {
                self.topic_id.push(row.partition.topic_id);
                self.partition_id.push(row.partition.partition_id);
                $(self.$field.push(row.$field.owned());)+
            }

            /// As the parameters of [`ROW_ARRAYS`].
            pub(crate) fn bind<S: Bind>(self, statement: S) -> S {
                statement.bind(self.topic_id).bind(self.partition_id)$(.bind(self.$field))+
            }
        }
    };
}

// Field, type, type in an array, column, type of the array in SQL.
row_columns! {
    /// Of a segment that of its last record.
    seq: Seq, i64, "enqueue_seq", "bigint[]";
    priority: i16, i16, "priority", "smallint[]";
    deliver_at: Option<Timestamp>, Option<Timestamp>, "kafka_deliver_at", "timestamptz[]";
    routing_key: &'a str, String, "routing_key", "text[]";
    payload: &'a [u8], Vec<u8>, "payload", "bytea[]";
    payload_compression: i16, i16, "payload_compression", "smallint[]";
    headers: Option<Json<'a>>, Option<String>, "headers", "text[]::jsonb[]";
    key: Option<&'a [u8]>, Option<Vec<u8>>, "kafka_key", "bytea[]";
    flags: Option<i16>, Option<i16>, "kafka_flags", "smallint[]";
    timestamp: Option<i64>, Option<i64>, "kafka_timestamp", "bigint[]";
    max_timestamp: Option<i64>, Option<i64>, "kafka_max_timestamp", "bigint[]";
    /// This and the following: of the last row of an idempotent producer's batch. Of a segment the number of its records in
    /// any case.
    producer_id: Option<i64>, Option<i64>, "kafka_producer_id", "bigint[]";
    producer_epoch: Option<i16>, Option<i16>, "kafka_producer_epoch", "smallint[]";
    base_sequence: Option<i32>, Option<i32>, "kafka_base_sequence", "int[]";
    batch_records: Option<i32>, Option<i32>, "kafka_batch_records", "int[]";
}

impl Row<'_> {
    /// An upper bound: each column has a length of 4 bytes, and a number has up to 8 more.
    pub(super) fn max_encoded_bytes(&self) -> usize {
        let optional = self.key.map_or(0, <[u8]>::len) + self.headers.map_or(0, |json| json.0.len());
        (ARRAYS.len() + 1) * 12 + self.routing_key.len() + self.payload.len() + optional
    }
}

/// Rows from parameters, in a FROM clause: behind four others.
pub(crate) static ROW_ARRAYS: LazyLock<String> = LazyLock::new(|| row_arrays(5));

/// [`ROW_ARRAYS`] of a statement that has no other parameters.
pub(crate) static ONLY_ROW_ARRAYS: LazyLock<String> = LazyLock::new(|| row_arrays(1));

/// The parameter behind those.
pub(crate) static AFTER_ROW_ARRAYS: LazyLock<String> = LazyLock::new(|| format!("${}", ARRAYS.len() + 1));

/// `first`: the number of the first parameter that [`RowArrays::bind`] binds.
fn row_arrays(first: usize) -> String {
    // In a select list, unnest streams its values. In FROM, it first copies each array into a tuple store.
    let parameters = ARRAYS.iter().zip(first..).map(|(array, number)| format!("unnest(${number}::{array})"));
    format!("(SELECT {}) AS r({ROW_COLUMNS})", parameters.collect::<Vec<_>>().join(", "))
}

macro_rules! record_columns {
    ($($field:ident: $type:ty = $sql:literal;)+) => {
        /// Where the columns of [`RECORD_COLUMNS`] stand in a result, found by their names once.
        pub(crate) struct RecordColumns {
            pub(super) seq: usize,
            $(pub(super) $field: usize,)+
        }

        /// What is read of a row `m` of message to make a record of it.
        pub(crate) const RECORD_COLUMNS: &str =
            concat!("m.enqueue_seq AS seq", $(", ", $sql, " AS ", stringify!($field)),+);

        impl RecordColumns {
            /// Of the result that this row is in.
            ///
            /// # Errors
            /// If the statement did not select [`RECORD_COLUMNS`], or a column has another type.
            pub(crate) fn of(row: &PgRow) -> Result<RecordColumns, StoreError> {
                Ok(RecordColumns {
                    seq: position::<i64>(row, "seq")?,
                    $($field: position::<$type>(row, stringify!($field))?,)+
                })
            }
        }
    };
}

/// Checks the column's type once per result, so that decoding need not check it for each row.
fn position<T: Type<Postgres>>(row: &PgRow, name: &str) -> Result<usize, sqlx::Error> {
    let column = row.try_column(name)?;
    if T::compatible(column.type_info()) {
        return Ok(column.ordinal());
    }
    let source = format!("expected type {}, found {}", T::type_info(), column.type_info()).into();
    Err(sqlx::Error::ColumnDecode { index: name.to_owned(), source })
}

record_columns! {
    timestamp: i64 = "coalesce(m.kafka_timestamp, {enqueued_ms})";
    flags: i16 = "m.kafka_flags";
    routing_key: &str = "m.routing_key";
    key: &[u8] = "m.kafka_key";
    payload: &[u8] = "m.payload";
    payload_compression: i16 = "m.payload_compression";
    headers: &str = "m.headers::text";
}

/// A row's `enqueued_at` in milliseconds, rounded down; exact, since `extract` is numeric.
pub(crate) const ENQUEUED_MS: &str = "floor(extract(epoch from m.enqueued_at) * 1000)::bigint";

/// Whether a row `m` has records: compaction leaves some that have none.
pub(crate) const HAS_RECORDS: &str = "(m.priority >= 0 OR m.kafka_flags & {FLAG_BATCH} <> 0)";

/// The seq of the first record of such a row.
pub(crate) const FIRST_SEQ: &str = "m.enqueue_seq + 1 - {kafka_row_records}(m.kafka_flags, m.kafka_batch_records)";

/// Values of `priority`.
pub(crate) mod priority {
    /// pgQueue's default.
    pub(crate) const RECORD: i16 = 5;
    /// No client of pgQueue asks for it.
    pub(crate) const SEGMENT: i16 = -1;
}

/// Bits of `kafka_flags`; NULL means none of them.
pub(crate) mod flags {
    pub(crate) const NULL_KEY: i16 = 1;
    pub(crate) const NULL_VALUE: i16 = 2;
    /// The key is in `kafka_key`; `routing_key` only shows it.
    pub(crate) const KEY_IN_BYTES: i16 = 4;
    /// The topic had `message.timestamp.type=LogAppendTime`: the timestamp is `enqueued_at`.
    pub(crate) const LOG_APPEND_TIME: i16 = 8;
    /// The payload is a whole record batch, with `kafka_batch_records` records.
    pub(crate) const SEGMENT: i16 = 16;
    /// Such a batch, of a transaction that was aborted.
    pub(crate) const ABORTED: i16 = 32;
    /// Such a batch, of a transaction whose commit applies the scheduling headers of its records.
    pub(crate) const SCHEDULED: i16 = 64;
    /// The row holds no record, because the record's unique key was taken.
    pub(crate) const DUPLICATE: i16 = 128;
}

/// Values of `payload_compression`.
pub(crate) const PLAIN: i16 = 0;
pub(crate) const SNAPPY: i16 = 1;

//! The output format (Kafka: `DefaultMessageFormatter`, KIP-431).

use std::panic::{self, AssertUnwindSafe};

use rdkafka::{
    Message, Timestamp,
    message::{Header, Headers},
};

use crate::{
    args::Args,
    client::Properties,
    error::{Error, Result},
    tools::shared::java_float,
};

#[derive(Clone, Copy)]
enum Column {
    Timestamp,
    Partition,
    Offset,
    Delivery,
    Headers,
    Key,
    Value,
}

/// In output order.
const COLUMNS: [(&str, Column); 7] = [
    ("print.timestamp", Column::Timestamp),
    ("print.partition", Column::Partition),
    ("print.offset", Column::Offset),
    ("print.delivery", Column::Delivery),
    ("print.headers", Column::Headers),
    ("print.key", Column::Key),
    ("print.value", Column::Value),
];

/// Returns `None` if the field has the wrong length for its type.
type Deserializer = fn(&[u8]) -> Option<String>;

/// The error describes the defect of the record.
type Written = std::result::Result<(), &'static str>;

pub(in crate::tools) struct Formatter {
    columns: Vec<Column>,
    column_separator: String,
    line_separator: String,
    headers_separator: String,
    null_literal: String,
    key: Option<Deserializer>,
    value: Option<Deserializer>,
    headers: Option<Deserializer>,
}

impl Formatter {
    pub(in crate::tools) fn new(args: &Args) -> Result<Formatter> {
        let mut properties =
            Properties::load_untrimmed(args.value("formatter-config"), &args.values("formatter-property"))?;
        for (flag, key) in [("key-deserializer", "key.deserializer"), ("value-deserializer", "value.deserializer")] {
            if let Some(class) = args.value(flag) {
                properties.set_default(key, class);
            }
        }
        if properties.switch("print.epoch", false) {
            return Err(
                properties.unsupported("print.epoch", "the rdkafka crate does not expose a record's leader epoch")
            );
        }
        let class = args.value("formatter").unwrap_or("DefaultMessageFormatter");
        let columns =
            match class.trim_start_matches("org.apache.kafka.tools.consumer.").trim_start_matches("kafka.tools.") {
                "DefaultMessageFormatter" => &COLUMNS[..],
                "NoOpMessageFormatter" => &[],
                _ => {
                    return Err(Error::Usage(format!(
                        "--formatter {class} is not supported: this tool cannot load Java classes"
                    )));
                }
            };
        let enabled = columns.iter().filter(|(key, column)| properties.switch(key, matches!(column, Column::Value)));
        let text = |key, default| properties.raw(key).unwrap_or(default).to_owned();
        Ok(Formatter {
            columns: enabled.map(|(_, column)| *column).collect(),
            column_separator: text("key.separator", "\t"),
            line_separator: text("line.separator", "\n"),
            headers_separator: text("headers.separator", ","),
            null_literal: text("null.literal", "null"),
            key: deserializer(&properties, "key.deserializer")?,
            value: deserializer(&properties, "value.deserializer")?,
            headers: deserializer(&properties, "headers.deserializer")?,
        })
    }

    /// Only a share consumer has a `delivery_count`.
    pub(in crate::tools) fn format(&self, record: &impl Message, delivery_count: Option<i16>) -> Result<Vec<u8>> {
        let mut line = Vec::new();
        for (position, column) in self.columns.iter().enumerate() {
            self.write_column(*column, record, delivery_count, &mut line).map_err(|defect| {
                let (topic, partition, offset) = (record.topic(), record.partition(), record.offset());
                Error::Invalid(format!("offset {offset} of {topic}-{partition} has {defect}"))
            })?;
            let is_last = position + 1 == self.columns.len();
            line.extend(if is_last { &self.line_separator } else { &self.column_separator }.as_bytes());
        }
        Ok(line)
    }

    fn write_column(
        &self,
        column: Column,
        record: &impl Message,
        delivery_count: Option<i16>,
        line: &mut Vec<u8>,
    ) -> Written {
        let text = match column {
            Column::Timestamp => match record.timestamp() {
                Timestamp::CreateTime(ms) => format!("CreateTime:{ms}"),
                Timestamp::LogAppendTime(ms) => format!("LogAppendTime:{ms}"),
                // A producer has set no timestamp.
                Timestamp::NotAvailable => "CreateTime:-1".to_owned(),
            },
            Column::Partition => format!("Partition:{}", record.partition()),
            Column::Offset => format!("Offset:{}", record.offset()),
            Column::Delivery => {
                delivery_count.map_or_else(|| "Delivery:NOT_PRESENT".to_owned(), |count| format!("Delivery:{count}"))
            }
            Column::Headers => return self.write_headers(record, line),
            Column::Key => return self.write_field(self.key, record.key(), line),
            Column::Value => return self.write_field(self.value, record.payload(), line),
        };
        line.extend(text.as_bytes());
        Ok(())
    }

    fn write_headers(&self, record: &impl Message, line: &mut Vec<u8>) -> Written {
        // The rdkafka crate panics on such a key, and has no other way to read headers.
        let read = AssertUnwindSafe(|| Vec::from_iter(record.headers().into_iter().flat_map(Headers::iter)));
        let headers = panic::catch_unwind(read).map_err(|_| "a header key that is not valid UTF-8")?;
        if headers.is_empty() {
            line.extend(b"NO_HEADERS");
        }
        for (position, Header { key, value }) in headers.into_iter().enumerate() {
            if position > 0 {
                line.extend(self.headers_separator.as_bytes());
            }
            line.extend(key.as_bytes());
            line.push(b':');
            self.write_field(self.headers, value, line)?;
        }
        Ok(())
    }

    fn write_field(&self, deserializer: Option<Deserializer>, field: Option<&[u8]>, line: &mut Vec<u8>) -> Written {
        match (field, deserializer) {
            (None, _) => line.extend(self.null_literal.as_bytes()),
            (Some(bytes), None) => line.extend(bytes),
            (Some(bytes), Some(deserialize)) => {
                line.extend(deserialize(bytes).ok_or("a field of the wrong size for its deserializer")?.as_bytes());
            }
        }
        Ok(())
    }
}

fn deserializer(properties: &Properties, key: &str) -> Result<Option<Deserializer>> {
    let Some(class) = properties.get(key) else { return Ok(None) };
    properties.choice(&format!("{key}.encoding"), &["UTF-8", "UTF8"])?;
    Ok(Some(match class.strip_prefix("org.apache.kafka.common.serialization.").unwrap_or_default() {
        "ByteArrayDeserializer" => return Ok(None),
        "StringDeserializer" | "UUIDDeserializer" => |bytes| Some(String::from_utf8_lossy(bytes).into_owned()),
        "ShortDeserializer" => |bytes| Some(i16::from_be_bytes(bytes.try_into().ok()?).to_string()),
        "IntegerDeserializer" => |bytes| Some(i32::from_be_bytes(bytes.try_into().ok()?).to_string()),
        "LongDeserializer" => |bytes| Some(i64::from_be_bytes(bytes.try_into().ok()?).to_string()),
        "FloatDeserializer" => |bytes| Some(java_float(f32::from_be_bytes(bytes.try_into().ok()?))),
        "DoubleDeserializer" => |bytes| Some(java_float(f64::from_be_bytes(bytes.try_into().ok()?))),
        _ => return Err(properties.unsupported(key, "use Kafka's deserializer for strings or for a numeric type")),
    }))
}

//! The output format (Kafka: `DefaultMessageFormatter`, KIP-431).

use super::batches::Record;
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
    Epoch,
    Headers,
    Key,
    Value,
}

/// In output order.
const COLUMNS: [(&str, Column); 8] = [
    ("print.timestamp", Column::Timestamp),
    ("print.partition", Column::Partition),
    ("print.offset", Column::Offset),
    ("print.delivery", Column::Delivery),
    ("print.epoch", Column::Epoch),
    ("print.headers", Column::Headers),
    ("print.key", Column::Key),
    ("print.value", Column::Value),
];

/// Returns `None` if the field has the wrong length for its type.
type Deserializer = fn(&[u8]) -> Option<String>;

pub(super) struct Formatter {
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
    pub(super) fn new(args: &Args) -> Result<Formatter> {
        let mut properties =
            Properties::load_untrimmed(args.value("formatter-config"), &args.values("formatter-property"))?;
        for (flag, key) in [("key-deserializer", "key.deserializer"), ("value-deserializer", "value.deserializer")] {
            if let Some(class) = args.value(flag) {
                properties.set_default(key, class);
            }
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

    pub(super) fn format(&self, record: &Record) -> Result<Vec<u8>> {
        let mut line = Vec::new();
        for (position, column) in self.columns.iter().enumerate() {
            self.write_column(*column, record, &mut line).ok_or_else(|| {
                let Record { partition, offset, .. } = record;
                Error::Invalid(format!(
                    "offset {offset} of {partition} has a field of the wrong size for its deserializer"
                ))
            })?;
            let is_last = position + 1 == self.columns.len();
            line.extend(if is_last { &self.line_separator } else { &self.column_separator }.as_bytes());
        }
        Ok(line)
    }

    fn write_column(&self, column: Column, record: &Record, line: &mut Vec<u8>) -> Option<()> {
        let text = match column {
            Column::Timestamp => format!("{:?}:{}", record.timestamp_type, record.timestamp),
            Column::Partition => format!("Partition:{}", record.partition.partition),
            Column::Offset => format!("Offset:{}", record.offset),
            Column::Delivery => "Delivery:NOT_PRESENT".to_owned(),
            Column::Epoch if record.leader_epoch < 0 => "Epoch:NOT_PRESENT".to_owned(),
            Column::Epoch => format!("Epoch:{}", record.leader_epoch),
            Column::Headers if record.headers.is_empty() => "NO_HEADERS".to_owned(),
            Column::Headers => return self.write_headers(record, line),
            Column::Key => return self.write_field(self.key, &record.key, line),
            Column::Value => return self.write_field(self.value, &record.value, line),
        };
        line.extend(text.as_bytes());
        Some(())
    }

    fn write_headers(&self, record: &Record, line: &mut Vec<u8>) -> Option<()> {
        for (position, (key, value)) in record.headers.iter().enumerate() {
            if position > 0 {
                line.extend(self.headers_separator.as_bytes());
            }
            line.extend(key);
            line.push(b':');
            self.write_field(self.headers, value, line)?;
        }
        Some(())
    }

    fn write_field(
        &self,
        deserializer: Option<Deserializer>,
        field: &Option<Vec<u8>>,
        line: &mut Vec<u8>,
    ) -> Option<()> {
        match (field, deserializer) {
            (None, _) => line.extend(self.null_literal.as_bytes()),
            (Some(bytes), None) => line.extend(bytes),
            (Some(bytes), Some(deserialize)) => line.extend(deserialize(bytes)?.as_bytes()),
        }
        Some(())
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

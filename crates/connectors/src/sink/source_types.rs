//! The types of a record's fields, which say how to read a number or a string.

use std::collections::HashMap;

use serde_json::Value;

use crate::layout::{Kind, Layout, MICROS, MILLIS, NANOS, Type};

/// By field name.
pub(super) type SourceTypes = HashMap<String, Type>;

pub(super) fn of_layout(layout: Layout) -> SourceTypes {
    layout.columns.into_iter().map(|column| (column.name, column.data_type)).collect()
}

/// Of a Kafka Connect schema or an Avro schema. Those of an envelope are the fields of its rows.
pub(super) fn of_schema(schema: &Value) -> SourceTypes {
    let mut types = SourceTypes::new();
    for (name, field) in fields(schema) {
        if matches!(name, "before" | "after") {
            types.extend(fields(field).map(|(name, field)| (name.to_owned(), of_field(field))));
        }
        types.entry(name.to_owned()).or_insert_with(|| of_field(field));
    }
    types
}

fn fields(schema: &Value) -> impl Iterator<Item = (&str, &Value)> {
    schema["fields"].as_array().into_iter().flatten().filter_map(|field| match field["field"].as_str() {
        Some(name) => Some((name, field)),
        None => Some((field["name"].as_str()?, without_null(&field["type"]))),
    })
}

fn without_null(schema: &Value) -> &Value {
    match schema.as_array().map(Vec::as_slice) {
        Some([null, other] | [other, null]) if null == "null" => other,
        _ => schema,
    }
}

fn of_field(schema: &Value) -> Type {
    let base = schema.as_str().or(schema["type"].as_str()).unwrap_or_default();
    if base == "array" {
        return Type { is_array: true, ..of_field(without_null(&schema["items"])) };
    }
    let name = ["logicalType", "connect.name", "name"]
        .into_iter()
        .find_map(|member| schema[member].as_str())
        .unwrap_or_default();
    let parameter =
        |name: &str| schema["parameters"][name].as_str().or(schema["connect.parameters"][name].as_str())?.parse().ok();
    let name = name
        .trim_start_matches("org.apache.kafka.connect.")
        .trim_start_matches("io.debezium.")
        .trim_start_matches("local-");
    let kind = match (name, base) {
        ("decimal" | "data.Decimal", _) => Kind::Decimal { precision: 0, scale: parameter("scale").unwrap_or(0) },
        ("date" | "data.Date" | "time.Date", _) => Kind::Date,
        ("time-millis" | "data.Time" | "time.Time", _) => Kind::Time { per_second: MILLIS },
        ("time-micros" | "time.MicroTime", _) => Kind::Time { per_second: MICROS },
        ("time.NanoTime", _) => Kind::Time { per_second: NANOS },
        ("timestamp-millis" | "data.Timestamp" | "time.Timestamp", _) => Kind::Timestamp { per_second: MILLIS },
        ("timestamp-micros" | "time.MicroTimestamp", _) => Kind::Timestamp { per_second: MICROS },
        ("timestamp-nanos" | "time.NanoTimestamp", _) => Kind::Timestamp { per_second: NANOS },
        ("time.ZonedTimestamp", _) => Kind::TimestampTz,
        ("time.MicroDuration", _) => Kind::Interval,
        ("data.Json", _) => Kind::Json,
        ("data.Bits", _) => Kind::Bits { length: parameter("length"), is_varying: true },
        ("uuid", _) => Kind::Uuid,
        (_, "bytes" | "fixed") => Kind::Bytes,
        _ => Kind::Text,
    };
    kind.into()
}

//! The Kafka Connect schemas of Debezium's keys and envelopes, and their Avro form.

use std::collections::HashSet;

use serde_json::{Value, json};

use crate::layout::{Column, Kind, MILLIS, Type, avro_name};

const DECIMAL: &str = "org.apache.kafka.connect.data.Decimal";

/// `namespace` is the topic's name.
pub(super) fn key(namespace: &str, columns: &[&Column]) -> Value {
    let fields = columns.iter().map(|column| field(&column.name, of_type(column.data_type), false));
    record(&format!("{namespace}.Key"), fields.collect())
}

/// Each column comes with whether it is optional.
pub(super) fn envelope(namespace: &str, columns: &[(&Column, bool)]) -> Value {
    let fields =
        columns.iter().map(|(column, is_optional)| field(&column.name, of_type(column.data_type), *is_optional));
    let row = record(&format!("{namespace}.Value"), fields.collect());
    let source = primitives(
        "version:string connector:string name:string ts_ms:int64 snapshot:string? db:string sequence:string? ts_us:int64? \
         ts_ns:int64? schema:string table:string txId:int64? lsn:int64? xmin:int64? origin:string? origin_lsn:int64?",
    );
    let transaction = primitives("id:string total_order:int64 data_collection_order:int64");
    let mut fields = vec![
        field("before", row.clone(), true),
        field("after", row, true),
        field("source", record("io.debezium.connector.postgresql.Source", source), false),
        field("transaction", record("event.block", transaction), true),
    ];
    fields.extend(primitives("op:string ts_ms:int64? ts_us:int64? ts_ns:int64?"));
    record(&format!("{namespace}.Envelope"), fields)
}

/// Fields in the form `name:type`, followed by `?` if they are optional.
fn primitives(fields: &str) -> Vec<Value> {
    let fields = fields.split_whitespace().filter_map(|field| field.split_once(':'));
    fields.map(|(name, of)| field(name, json!({"type": of.trim_end_matches('?')}), of.ends_with('?'))).collect()
}

fn record(name: &str, fields: Vec<Value>) -> Value {
    json!({"type": "struct", "fields": fields, "optional": false, "name": name})
}

fn field(name: &str, mut schema: Value, is_optional: bool) -> Value {
    schema["field"] = name.into();
    schema["optional"] = is_optional.into();
    schema
}

fn of_type(Type { kind, is_array }: Type) -> Value {
    if is_array {
        let mut items = of_type(kind.into());
        items["optional"] = true.into();
        return json!({"type": "array", "items": items});
    }
    let named = |of: &str, name: &str| json!({"type": of, "name": format!("io.debezium.{name}"), "version": 1});
    let with = |mut schema: Value, member: &str, value: Value| {
        schema[member] = value;
        schema
    };
    let decimal = json!({"type": "bytes", "name": DECIMAL, "version": 1});
    match kind {
        Kind::Boolean | Kind::Bits { length: Some(1), .. } => json!({"type": "boolean"}),
        Kind::Int16 => json!({"type": "int16"}),
        Kind::Int32 => json!({"type": "int32"}),
        Kind::Int64 => json!({"type": "int64"}),
        Kind::Float32 => json!({"type": "float"}),
        Kind::Float64 => json!({"type": "double"}),
        Kind::Decimal { precision, scale } => {
            let parameters = json!({"scale": scale.to_string(), "connect.decimal.precision": precision.to_string()});
            with(decimal, "parameters", parameters)
        }
        Kind::Money => with(decimal, "parameters", json!({"scale": "2"})),
        Kind::Numeric => {
            with(named("struct", "data.VariableScaleDecimal"), "fields", primitives("scale:int32 value:bytes").into())
        }
        Kind::Bytes => json!({"type": "bytes"}),
        Kind::Bits { length, .. } => {
            with(named("bytes", "data.Bits"), "parameters", json!({"length": length.unwrap_or(i32::MAX).to_string()}))
        }
        Kind::Date => named("int32", "time.Date"),
        Kind::Time { per_second: MILLIS } => named("int32", "time.Time"),
        Kind::Time { .. } => named("int64", "time.MicroTime"),
        Kind::TimeTz => named("string", "time.ZonedTime"),
        Kind::Timestamp { per_second: MILLIS } => named("int64", "time.Timestamp"),
        Kind::Timestamp { .. } => named("int64", "time.MicroTimestamp"),
        Kind::TimestampTz => named("string", "time.ZonedTimestamp"),
        Kind::Interval => named("int64", "time.MicroDuration"),
        Kind::Json | Kind::Hstore => named("string", "data.Json"),
        Kind::Uuid => named("string", "data.Uuid"),
        Kind::Point => {
            let fields = primitives("x:double y:double wkb:bytes? srid:int32?");
            with(named("struct", "data.geometry.Point"), "fields", fields.into())
        }
        Kind::Text => json!({"type": "string"}),
    }
}

/// As Confluent's Avro converter translates it. `defined` has the records that are referred to by name.
pub(super) fn to_avro(schema: &Value, defined: &mut HashSet<String>) -> Value {
    let mut avro = match schema["type"].as_str().unwrap_or_default() {
        "struct" => {
            let parts = schema["name"].as_str().unwrap_or_default().split('.').filter(|part| !part.is_empty());
            let name = Vec::from_iter(parts.map(avro_name)).join(".");
            if !defined.insert(name.clone()) {
                return optional(schema, name.into());
            }
            let fields = schema["fields"].as_array().into_iter().flatten().map(|field| {
                let name = avro_name(field["field"].as_str().unwrap_or_default());
                let mut avro = json!({"name": name, "type": to_avro(field, defined)});
                if field["optional"] == true {
                    avro["default"] = Value::Null;
                }
                avro
            });
            json!({"type": "record", "name": name, "fields": Vec::from_iter(fields)})
        }
        "array" => json!({"type": "array", "items": to_avro(&schema["items"], defined)}),
        "int16" => json!({"type": "int", "connect.type": "int16"}),
        "int32" => json!({"type": "int"}),
        "int64" => json!({"type": "long"}),
        other => json!({"type": other}),
    };
    for member in ["name", "version", "parameters"].into_iter().filter(|member| !schema[member].is_null()) {
        avro[format!("connect.{member}")] = schema[member].clone();
    }
    if schema["name"] == DECIMAL {
        let number = |name: &str| schema["parameters"][name].as_str().and_then(|text| text.parse::<i32>().ok());
        // Avro requires a scale from 0 to the precision.
        let scale = number("scale").unwrap_or(0);
        avro["logicalType"] = "decimal".into();
        avro["scale"] = scale.max(0).into();
        avro["precision"] = (number("connect.decimal.precision").unwrap_or(64).max(scale) - scale.min(0)).into();
    }
    let is_bare = avro.as_object().is_some_and(|members| members.len() == 1);
    optional(schema, if is_bare { avro["type"].take() } else { avro })
}

fn optional(schema: &Value, avro: Value) -> Value {
    if schema["optional"] == true { json!(["null", avro]) } else { avro }
}

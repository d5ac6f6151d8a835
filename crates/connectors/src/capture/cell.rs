//! Converts the text of a column's value to JSON.

use std::{borrow::Cow, io::Write};

use base64::{Engine, engine::general_purpose::STANDARD};

use crate::{
    decimal,
    layout::{Kind, MICROS, Type},
    literal::{Element, parse_array, parse_hstore},
    temporal,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mapping {
    /// Debezium's defaults, as Kafka Connect's JSON converter writes them.
    Debezium,
    /// The same values, as input for the Avro encoder.
    Avro,
    /// Like `to_json` in PostgreSQL.
    Plain,
}

/// Returns `None` if the mapping cannot represent the value.
pub(super) fn write(out: &mut Vec<u8>, text: Option<&str>, data_type: Type, mapping: Mapping) -> Option<()> {
    match text {
        None => raw(out, "null"),
        Some(text) if data_type.is_array => array(out, &parse_array(text)?, data_type.kind, mapping),
        Some(text) if mapping == Mapping::Plain => plain(out, text, data_type.kind),
        Some(text) => debezium(out, text, data_type.kind, mapping),
    }
}

fn array(out: &mut Vec<u8>, elements: &[Element<'_>], kind: Kind, mapping: Mapping) -> Option<()> {
    out.push(b'[');
    for (index, element) in elements.iter().enumerate() {
        out.extend((index > 0).then_some(b','));
        match element {
            Element::Value(text) => write(out, text.as_deref(), kind.into(), mapping)?,
            Element::Array(inner) => array(out, inner, kind, mapping)?,
        }
    }
    raw(out, "]")
}

fn plain(out: &mut Vec<u8>, text: &str, kind: Kind) -> Option<()> {
    match kind {
        Kind::Boolean => raw(out, if text == "t" { "true" } else { "false" }),
        Kind::Int16 | Kind::Int32 | Kind::Int64 | Kind::Json => raw(out, text),
        Kind::Float32 | Kind::Float64 | Kind::Decimal { .. } | Kind::Numeric if is_finite(text) => raw(out, text),
        Kind::Money => raw(out, &amount(text)),
        Kind::Timestamp { .. } | Kind::TimestampTz => string(out, &text.replacen(' ', "T", 1).replace("+00", "+00:00")),
        Kind::Hstore => raw(out, &hstore(text)?),
        _ => string(out, text),
    }
}

fn debezium(out: &mut Vec<u8>, text: &str, kind: Kind, mapping: Mapping) -> Option<()> {
    match kind {
        Kind::Boolean | Kind::Int16 | Kind::Int32 | Kind::Int64 => plain(out, text, kind),
        Kind::Float32 | Kind::Float64 if is_finite(text) => {
            write!(out, "{text}{}", if text.contains(['.', 'e']) { "" } else { ".0" }).ok()
        }
        Kind::Decimal { .. } | Kind::Numeric if !is_finite(text) => raw(out, "null"),
        Kind::Decimal { .. } if mapping == Mapping::Avro => string(out, text),
        Kind::Decimal { scale, .. } => bytes(out, &decimal::unscaled(text, scale)?, mapping),
        Kind::Money => debezium(out, &amount(text), Kind::Decimal { precision: 19, scale: 2 }, mapping),
        Kind::Numeric => {
            let text = if text.contains('.') { text.trim_end_matches('0') } else { text };
            write!(out, r#"{{"scale":{},"value":"#, decimal::scale_of(text)).ok()?;
            bytes(out, &decimal::unscaled(text, 0)?, mapping)?;
            raw(out, "}")
        }
        Kind::Bytes => bytes(out, &hex::decode(text.strip_prefix("\\x")?).ok()?, mapping),
        Kind::Bits { length: Some(1), .. } => raw(out, if text == "1" { "true" } else { "false" }),
        Kind::Bits { .. } => {
            let byte = |bits: &[u8]| bits.iter().fold(0, |byte, bit| byte << 1 | bit & 1);
            bytes(out, &Vec::from_iter(text.trim_start_matches('0').as_bytes().rchunks(8).map(byte)), mapping)
        }
        Kind::Date => match text {
            "infinity" => number(out, temporal::INFINITE_DATE.into()),
            "-infinity" => number(out, temporal::NEGATIVE_INFINITE_DATE.into()),
            _ => number(out, temporal::parse_date(text)?.0),
        },
        Kind::Time { per_second } => number(out, temporal::parse_time(text)? / (MICROS / per_second)),
        Kind::TimeTz => string(out, &temporal::zoned_time(text)?),
        Kind::Timestamp { per_second } => number(out, temporal::parse_timestamp(text, per_second)?),
        Kind::TimestampTz => string(out, &temporal::zoned_timestamp(text)?),
        Kind::Interval => number(out, temporal::parse_interval(text)?),
        Kind::Hstore => string(out, &hstore(text)?),
        Kind::Point => point(out, text, mapping),
        Kind::Float32 | Kind::Float64 | Kind::Json | Kind::Uuid | Kind::Text => string(out, text),
    }
}

fn point(out: &mut Vec<u8>, text: &str, mapping: Mapping) -> Option<()> {
    let (x, y) = text.trim_matches(['(', ')']).split_once(',')?;
    // Well-known binary: little-endian, and the type 1.
    let mut wkb = vec![1, 1, 0, 0, 0];
    for (label, coordinate) in [(r#"{"x":"#, x), (r#","y":"#, y)] {
        raw(out, label)?;
        debezium(out, coordinate, Kind::Float64, mapping)?;
        wkb.extend(coordinate.parse::<f64>().ok()?.to_le_bytes());
    }
    raw(out, r#","wkb":"#)?;
    bytes(out, &wkb, mapping)?;
    raw(out, r#","srid":null}"#)
}

fn hstore(text: &str) -> Option<String> {
    let pair = |(key, value): (Cow<'_, str>, Option<Cow<'_, str>>)| {
        Some(format!("{}:{}", serde_json::to_string(&key).ok()?, serde_json::to_string(&value).ok()?))
    };
    Some(format!("{{{}}}", parse_hstore(text)?.into_iter().map(pair).collect::<Option<Vec<_>>>()?.join(",")))
}

/// The number in a text such as `-$1,234.50`.
fn amount(text: &str) -> String {
    text.replace(['$', ','], "")
}

fn is_finite(text: &str) -> bool {
    text.ends_with(|c: char| c.is_ascii_digit())
}

fn bytes(out: &mut Vec<u8>, bytes: &[u8], mapping: Mapping) -> Option<()> {
    match mapping {
        Mapping::Avro => string(out, &String::from_iter(bytes.iter().copied().map(char::from))),
        _ => string(out, &STANDARD.encode(bytes)),
    }
}

fn number(out: &mut Vec<u8>, number: i64) -> Option<()> {
    serde_json::to_writer(out, &number).ok()
}

fn string(out: &mut Vec<u8>, text: &str) -> Option<()> {
    serde_json::to_writer(out, text).ok()
}

fn raw(out: &mut Vec<u8>, json: &str) -> Option<()> {
    out.write_all(json.as_bytes()).ok()
}

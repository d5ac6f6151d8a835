//! Converts a JSON value to the text that PostgreSQL reads for a column.

use std::{borrow::Cow, collections::BTreeMap};

use base64::{Engine, engine::general_purpose::STANDARD};
use serde::Deserialize;
use serde_json::value::RawValue;

use crate::{
    decimal,
    layout::{Kind, Type},
    literal::push_quoted,
    temporal,
};

/// PostgreSQL's limit.
const MAX_DIMENSIONS: usize = 6;

/// How a record writes the values that JSON has no type for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Dialect {
    /// As text.
    Plain,
    /// As Kafka Connect's JSON converter does: decimals and bytes in Base64, and times as numbers.
    Connect,
    /// Decoded Avro: decimals as text, bytes in Base64, and times as numbers.
    Avro,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Conversion {
    pub(super) dialect: Dialect,
    /// `None` if the record has no schema.
    pub(super) source: Option<Kind>,
    pub(super) target: Type,
}

/// Debezium's structures for a decimal of any scale and for a point.
#[derive(Deserialize)]
#[serde(untagged)]
enum Structure {
    Decimal { scale: i32, value: String },
    Point { x: f64, y: f64 },
}

impl Conversion {
    /// The outer `None` means that the value cannot be converted, and the inner one is NULL.
    pub(super) fn apply(self, json: &str) -> Option<Option<String>> {
        match json.as_bytes().first()? {
            b'n' => Some(None),
            b'[' if self.target.is_array => self.array(json, 1).map(Some),
            _ => self.scalar(json).map(Some),
        }
    }

    fn array(self, json: &str, depth: usize) -> Option<String> {
        let (element, mut out) = (Self { target: self.target.kind.into(), ..self }, String::from("{"));
        for (index, item) in serde_json::from_str::<Vec<&RawValue>>(json).ok()?.into_iter().enumerate() {
            out.extend((index > 0).then_some(','));
            let is_json_value = self.target.kind == Kind::Json && self.dialect == Dialect::Plain;
            if item.get().starts_with('[') && !is_json_value && depth < MAX_DIMENSIONS {
                out += &self.array(item.get(), depth + 1)?;
            } else {
                push_quoted(&mut out, element.apply(item.get())?.as_deref());
            }
        }
        Some(out + "}")
    }

    fn scalar(self, json: &str) -> Option<String> {
        let target = self.target.kind;
        // Without a schema, Debezium's values are read as those of the column's type.
        let source = self.source.unwrap_or(if self.dialect == Dialect::Connect { target } else { Kind::Text });
        match json.as_bytes().first()? {
            b'"' => self.string(json, source),
            _ if target == Kind::Json => Some(json.to_owned()),
            _ if target == Kind::Bytes => None,
            b'{' => self.object(json, source),
            b't' | b'f' if matches!(target, Kind::Bits { .. }) => Some(u8::from(json == "true").to_string()),
            b't' | b'f' | b'[' => Some(json.to_owned()),
            _ if matches!(target, Kind::Int16 | Kind::Int32 | Kind::Int64) => Some(without_zero_fraction(json)),
            // The unit of the number is unknown.
            _ if matches!(target, Kind::Date | Kind::Timestamp { .. } | Kind::TimestampTz)
                && !matches!(source, Kind::Date | Kind::Timestamp { .. }) =>
            {
                None
            }
            _ => number(json, source),
        }
    }

    fn string(self, json: &str, source: Kind) -> Option<String> {
        let (text, target) = (serde_json::from_str::<String>(json).ok()?, self.target.kind);
        if self.is_base64_decimal(&text, source) {
            return match source {
                Kind::Decimal { scale, .. } => decimal::format(&STANDARD.decode(&text).ok()?, scale),
                _ => decimal::format(&STANDARD.decode(&text).ok()?, 2),
            };
        }
        Some(match (source, target) {
            (Kind::Bits { length, is_varying }, _) if self.dialect != Dialect::Plain => {
                let length = if let Kind::Bits { length, is_varying: false } = target {
                    length
                } else {
                    length.filter(|_| !is_varying)
                };
                bits(&STANDARD.decode(&text).ok()?, length)?
            }
            (_, Kind::Bytes) if self.source.is_none() && text.starts_with("\\x") => text,
            (Kind::Bytes, _) => format!("\\x{}", hex::encode(STANDARD.decode(&text).ok()?)),
            (_, Kind::Bytes) if self.source.is_none() => format!("\\x{}", hex::encode(STANDARD.decode(&text).ok()?)),
            (_, Kind::Bytes) => format!("\\x{}", hex::encode(text)),
            (Kind::Json | Kind::Hstore, Kind::Hstore) => hstore(&text)?,
            (Kind::Json | Kind::Hstore, _) => text,
            (_, Kind::Json) => json.to_owned(),
            (_, Kind::Int16 | Kind::Int32 | Kind::Int64) => without_zero_fraction(&text),
            (Kind::TimestampTz, _) => temporal::from_zoned_timestamp(&text).unwrap_or(text),
            _ => text,
        })
    }

    /// Debezium can also be configured to write decimals as strings of digits.
    fn is_base64_decimal(self, text: &str, source: Kind) -> bool {
        let could_be_base64 = text.len().is_multiple_of(4) && !text.contains(['.', '-']);
        self.dialect == Dialect::Connect && matches!(source, Kind::Decimal { .. } | Kind::Money) && could_be_base64
    }

    fn object(self, json: &str, source: Kind) -> Option<String> {
        if self.target.kind == Kind::Hstore {
            return hstore(json);
        }
        let is_plain_text = self.target.kind == Kind::Text && !matches!(source, Kind::Numeric | Kind::Point);
        match serde_json::from_str(json) {
            Ok(Structure::Decimal { scale, value }) if !is_plain_text => {
                decimal::format(&STANDARD.decode(&value).ok()?, scale)
            }
            Ok(Structure::Point { x, y }) if !is_plain_text => Some(format!("({x:e},{y:e})")),
            _ => Some(json.to_owned()),
        }
    }
}

fn without_zero_fraction(number: &str) -> String {
    let split = number.split_once('.').filter(|(_, fraction)| fraction.bytes().all(|digit| digit == b'0'));
    split.map_or(number, |(whole, _)| whole).to_owned()
}

fn number(json: &str, source: Kind) -> Option<String> {
    match source {
        Kind::Date => Some(match json.parse().ok()? {
            temporal::INFINITE_DATE.. => "infinity".to_owned(),
            ..=temporal::NEGATIVE_INFINITE_DATE => "-infinity".to_owned(),
            days => temporal::format_date(days, ""),
        }),
        Kind::Time { per_second } => {
            Some(temporal::format_time(temporal::to_micros(json.parse().ok()?, per_second).try_into().ok()?))
        }
        Kind::Timestamp { per_second } => temporal::format_timestamp(json.parse().ok()?, per_second),
        Kind::Interval => Some(temporal::format_interval(json.parse().ok()?)),
        _ => Some(json.to_owned()),
    }
}

/// Debezium's bytes are little-endian, and do not show the number of leading zeros.
fn bits(bytes: &[u8], length: Option<i32>) -> Option<String> {
    let all = String::from_iter(bytes.iter().rev().map(|byte| format!("{byte:08b}")));
    let significant = all.trim_start_matches('0');
    let length = length.map_or(significant.len().max(bytes.len().min(1)), |length| length.unsigned_abs() as usize);
    Some("0".repeat(length.checked_sub(significant.len())?) + significant)
}

fn hstore(json: &str) -> Option<String> {
    let mut out = String::new();
    for (key, value) in serde_json::from_str::<BTreeMap<String, &RawValue>>(json).ok()? {
        out.push_str(if out.is_empty() { "" } else { "," });
        push_quoted(&mut out, Some(&key));
        out.push_str("=>");
        let text = serde_json::from_str::<Option<Cow<'_, str>>>(value.get()).unwrap_or(Some(value.get().into()));
        push_quoted(&mut out, text.as_deref());
    }
    Some(out)
}

//! Converts a JSON value to the text that PostgreSQL reads for a column.

use std::{borrow::Cow, collections::BTreeMap};

use base64::{
    Engine,
    engine::general_purpose::{STANDARD, URL_SAFE},
};
use serde::Deserialize;
use serde_json::value::RawValue;

use super::options::Format;
use crate::{
    decimal,
    layout::{Kind, MICROS, Type},
    literal::push_quoted,
    record::Dialect,
    temporal,
};

/// PostgreSQL's limit.
const MAX_DIMENSIONS: usize = 6;
/// About the year 9999 in milliseconds.
const MAX_MILLIS: i64 = 260_000_000_000_000;

/// Each text follows "the value for column X".
const NO_TIME_UNIT: Problem = Problem::Undecided("is a number without a unit; set time_unit or column_formats");
const NO_DATE_UNIT: Problem =
    Problem::Undecided("is a number without a unit; set column_formats, or value_format if Debezium wrote it");
const NO_DECIMAL_FORMAT: Problem =
    Problem::Undecided("can be Base64 of an unknown scale; set decimal_format to text or base64");
const NO_SCALE: Problem = Problem::Undecided("is Base64 of an unknown scale; set column_formats to base64:SCALE");
const NO_BYTES_FORMAT: Problem =
    Problem::Undecided("is a string of unknown encoding; set column_formats to base64, hex or text");
const INVALID: Problem = Problem::Invalid("cannot be converted to its type");
const INVALID_BYTES: Problem = Problem::Invalid(r"is not Base64, or hexadecimal after \x; set column_formats");
const INVALID_DATE: Problem = Problem::Invalid("is ambiguous; use ISO 8601, or set column_formats for a number");

#[derive(Debug, Clone, Copy)]
pub(super) enum Problem {
    /// The value has several readings, and neither a schema nor an option selects one.
    Undecided(&'static str),
    Invalid(&'static str),
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Conversion {
    pub(super) dialect: Dialect,
    /// The record has Debezium's type mapping.
    pub(super) is_debezium: bool,
    /// `None` if the record has no schema.
    pub(super) source: Option<Kind>,
    pub(super) target: Type,
    pub(super) format: Option<Format>,
    pub(super) time_unit: Option<Format>,
    pub(super) decimal_format: Option<Format>,
}

/// Debezium's structures for a decimal of any scale and for a point.
#[derive(Deserialize)]
#[serde(untagged)]
enum Structure {
    Decimal { scale: i32, value: String },
    Point { x: f64, y: f64 },
}

impl Conversion {
    /// `None` is NULL.
    pub(super) fn apply(self, json: &str) -> Result<Option<String>, Problem> {
        match json.as_bytes().first().ok_or(INVALID)? {
            b'n' => Ok(None),
            b'[' if self.target.is_array => self.array(json, 1).map(Some),
            b'"' if self.target.is_array => serde_json::from_str(json).map_err(|_| INVALID),
            _ => self.scalar(json).map(Some),
        }
    }

    /// The reading of earlier releases for an undecided value, unless the value suggests that it is wrong.
    pub(super) fn assumed_format(self, json: &str, is_envelope: bool) -> Option<Format> {
        let mut items = json.split([',', '[', ']', '"']).map(str::trim).filter(|item| !item.is_empty());
        match self.target.kind {
            Kind::Interval => Some(Format::PerSecond(1)),
            kind if kind.is_number() && !is_envelope => items.all(is_number).then_some(Format::Text),
            Kind::Decimal { .. } | Kind::Money => (!items.any(is_number)).then_some(Format::Base64 { scale: None }),
            kind if kind.is_number() => items.all(is_number).then_some(Format::Text),
            Kind::Time { per_second } | Kind::Timestamp { per_second } if is_envelope => {
                let limit = if matches!(self.target.kind, Kind::Time { .. }) { 86_400_000 } else { MAX_MILLIS };
                let expected = if per_second == MICROS { limit..=limit * 1_000 } else { 0..=limit };
                let mut numbers = items.filter_map(|item| item.parse::<i64>().ok()?.checked_abs());
                let is_plausible =
                    numbers.all(|number| number == 0 || number > i64::MAX / 100 * 99 || expected.contains(&number));
                is_plausible.then_some(Format::PerSecond(per_second))
            }
            _ => None,
        }
    }

    /// Kafka Connect and Avro have no JSON type, and write bits as bytes.
    fn is_mapped(self) -> bool {
        self.source.is_some() || self.is_debezium
    }

    fn array(self, json: &str, depth: usize) -> Result<String, Problem> {
        let (element, mut out) = (Self { target: self.target.kind.into(), ..self }, String::from("{"));
        for (index, item) in serde_json::from_str::<Vec<&RawValue>>(json).map_err(|_| INVALID)?.into_iter().enumerate()
        {
            out.extend((index > 0).then_some(','));
            let is_json_value = self.target.kind == Kind::Json && !self.is_mapped();
            if item.get().starts_with('[') && !is_json_value && depth < MAX_DIMENSIONS {
                out += &self.array(item.get(), depth + 1)?;
            } else {
                push_quoted(&mut out, element.apply(item.get())?.as_deref());
            }
        }
        Ok(out + "}")
    }

    fn scalar(self, json: &str) -> Result<String, Problem> {
        let target = self.target.kind;
        match json.as_bytes().first().ok_or(INVALID)? {
            b'"' => self.string(json),
            _ if target == Kind::Json => Ok(json.to_owned()),
            _ if target == Kind::Bytes => Err(INVALID_BYTES),
            b'{' => self.object(json).ok_or(INVALID),
            b't' | b'f' if matches!(target, Kind::Bits { .. }) => Ok(u8::from(json == "true").to_string()),
            b't' | b'f' | b'[' => Ok(json.to_owned()),
            _ if target.is_number() => number_text(json, target),
            _ => self.number(json),
        }
    }

    /// For a column of another type than a number.
    fn number(self, number: &str) -> Result<String, Problem> {
        let target = self.target.kind;
        let source = self.source.filter(|source| source.is_temporal() && *source != Kind::TimestampTz);
        match source {
            Some(source) => return format_time(number, source).ok_or(INVALID),
            None if !target.is_temporal() => return Ok(number.to_owned()),
            None => {}
        }
        let is_adaptive = matches!(self.time_unit, Some(Format::Adaptive { .. }));
        let has_fixed_unit = self.format.is_none() && (self.is_debezium && self.source.is_none() || is_adaptive);
        let per_second = match (self.format.or(self.time_unit), target) {
            (_, Kind::Date | Kind::Interval) if has_fixed_unit => return format_time(number, target).ok_or(INVALID),
            (Some(Format::Days), Kind::Interval) => return Ok(format!("{number} days")),
            (Some(Format::Days), _) => return format_time(number, Kind::Date).ok_or(INVALID),
            (Some(Format::Text), _) => return Ok(number.to_owned()),
            (Some(Format::PerSecond(per_second)), _) => per_second,
            (Some(Format::Adaptive { has_micro_times: true }), Kind::Time { .. }) => MICROS,
            (Some(Format::Adaptive { .. }), Kind::Time { per_second } | Kind::Timestamp { per_second }) => per_second,
            (_, Kind::Date) => return Err(NO_DATE_UNIT),
            _ => return Err(NO_TIME_UNIT),
        };
        let micros =
            decimal::shifted(number, 6 - per_second.ilog10() as i32).and_then(|(micros, _)| i64::try_from(micros).ok());
        match (target, number.parse()) {
            // The number may count days, as in a flattened event.
            (Kind::Date, _) if self.format.is_none() && micros.is_none_or(|micros| micros % temporal::DAY != 0) => {
                return Err(NO_DATE_UNIT);
            }
            (Kind::Time { .. } | Kind::TimeTz, _) => micros.map(temporal::format_time),
            (Kind::Interval, _) => micros.map(temporal::format_interval),
            (_, Ok(whole)) => temporal::format_timestamp(whole, per_second),
            (_, Err(_)) => micros.and_then(|micros| temporal::format_timestamp(micros, MICROS)),
        }
        .ok_or(INVALID)
    }

    fn string(self, json: &str) -> Result<String, Problem> {
        let (text, target) = (serde_json::from_str::<String>(json).map_err(|_| INVALID)?, self.target.kind);
        // Debezium maps these types in the same way in every mode.
        let is_implied = self.is_debezium && matches!(target, Kind::Bits { .. } | Kind::Json | Kind::Hstore);
        match (self.source.or(is_implied.then_some(target)), target) {
            (Some(Kind::Decimal { scale, .. }), _) => base64_decimal(&text, scale, target),
            (Some(Kind::Money), _) => base64_decimal(&text, 2, target),
            (Some(Kind::Bits { length, is_varying }), _) => {
                let own = length.filter(|_| !is_varying);
                let length = if let Kind::Bits { length, is_varying: false } = target { length } else { own };
                base64(&text).and_then(|bytes| bits(&bytes, length)).ok_or(INVALID)
            }
            (Some(Kind::Bytes), _) | (_, Kind::Bytes) => Ok(format!("\\x{}", hex::encode(self.bytes(text)?))),
            (Some(Kind::Json | Kind::Hstore), Kind::Hstore) => hstore(&text).ok_or(INVALID),
            (Some(Kind::Json | Kind::Hstore), _) => Ok(text),
            (_, Kind::Json) if self.format == Some(Format::Text) => Ok(text),
            (_, Kind::Json) => Ok(json.to_owned()),
            _ if target.is_number() => self.decimal(&text),
            _ if target.is_temporal() => self.time(text),
            _ => Ok(text),
        }
    }

    fn decimal(self, text: &str) -> Result<String, Problem> {
        let target = self.target.kind;
        let is_untyped = self.source.is_none() && self.dialect != Dialect::Protobuf;
        let own_scale = match target {
            Kind::Decimal { scale, .. } => Some(scale),
            Kind::Money => Some(2),
            _ => None,
        };
        let can_be_base64 = || !text.is_empty() && text != "Infinity" && STANDARD.decode(text).is_ok();
        match (self.format, self.decimal_format) {
            (Some(Format::Base64 { scale }), _) => base64_decimal(text, scale.or(own_scale).ok_or(NO_SCALE)?, target),
            (None, Some(Format::Base64 { .. }))
                if self.source.is_none() && (own_scale.is_some() || is_untyped && can_be_base64()) =>
            {
                base64_decimal(text, own_scale.ok_or(NO_SCALE)?, target)
            }
            (None, None) if is_untyped && (self.is_debezium || !is_number(text)) && can_be_base64() => {
                Err(NO_DECIMAL_FORMAT)
            }
            _ => match text {
                "POSITIVE_INFINITY" => Ok("Infinity".to_owned()),
                "NEGATIVE_INFINITY" => Ok("-Infinity".to_owned()),
                _ => number_text(text, target),
            },
        }
    }

    fn bytes(self, text: String) -> Result<Vec<u8>, Problem> {
        let is_one_case = !text.contains(char::is_uppercase) || !text.contains(char::is_lowercase);
        // Base64 is the default of plain JSON, and often has only such characters if it is short or starts with zeros.
        let is_unusual = if self.is_debezium { !text.is_empty() } else { text.len() >= 8 && !text.starts_with("AAA") };
        let can_be_hex = is_unusual && is_one_case && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        match (self.source, self.format) {
            (Some(Kind::Bytes), _) | (_, Some(Format::Base64 { .. })) => base64(&text),
            (_, Some(Format::Hex)) => hex::decode(text.trim_start_matches("\\x")).ok(),
            (_, Some(Format::Text)) => Some(text.into()),
            (Some(_), _) if !self.is_debezium || text.is_empty() => Some(text.into()),
            (None, _) if text.starts_with("\\x") => hex::decode(&text[2..]).ok(),
            (None, _) if self.dialect == Dialect::Protobuf || self.dialect == Dialect::Json && !can_be_hex => {
                base64(&text)
            }
            _ => return Err(NO_BYTES_FORMAT),
        }
        .ok_or(INVALID_BYTES)
    }

    fn time(self, text: String) -> Result<String, Problem> {
        let target = self.target.kind;
        let has_date = matches!(target, Kind::Date | Kind::Timestamp { .. } | Kind::TimestampTz);
        // ISO 8601 has dates and times without separators.
        let is_basic_form = text.len() == if has_date { 8 } else { 6 } && target != Kind::Interval;
        if is_number(&text) && (!is_basic_form || self.format.or(self.time_unit).is_some()) {
            return self.number(&text);
        }
        let (digits, rest) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
        let lacks_year = (1..=2).contains(&digits.len())
            && rest.strip_prefix(['/', '-', '.']).is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()));
        let is_relative =
            ["now", "today", "tomorrow", "yesterday"].iter().any(|word| text.trim().eq_ignore_ascii_case(word));
        let has_unclear_zone = [" AST", " BST", " CST", " IST"].iter().any(|zone| text.ends_with(zone));
        let loses_offset = matches!(target, Kind::Time { .. })
            && text.split_once(['+', '-']).is_some_and(|(_, offset)| offset.contains(|c| matches!(c, '1'..='9')));
        if loses_offset {
            return Err(Problem::Invalid("has an offset from UTC, which needs the type timetz"));
        } else if has_date && lacks_year || is_relative || has_unclear_zone {
            return Err(INVALID_DATE);
        }
        Ok(temporal::from_zoned_timestamp(&text).filter(|_| has_date).unwrap_or(text))
    }

    fn object(self, json: &str) -> Option<String> {
        let target = self.target.kind;
        if target == Kind::Hstore {
            return hstore(json);
        }
        let is_decimal = self.source == Some(Kind::Numeric) || self.is_debezium && target.is_number();
        match serde_json::from_str(json) {
            Ok(Structure::Decimal { scale, value })
                if is_decimal || target.is_number() && self.decimal_format.is_some() =>
            {
                base64_decimal(&value, scale, target).ok()
            }
            Ok(Structure::Point { x, y }) if self.source == Some(Kind::Point) || target == Kind::Point => {
                Some(format!("({x:e},{y:e})"))
            }
            _ => Some(json.to_owned()),
        }
    }
}

pub(super) fn is_number(text: &str) -> bool {
    text.ends_with(|c: char| c.is_ascii_digit()) && text.parse::<f64>().is_ok()
}

/// PostgreSQL rejects a fraction or an exponent in an integer.
fn number_text(number: &str, target: Kind) -> Result<String, Problem> {
    if !matches!(target, Kind::Int16 | Kind::Int32 | Kind::Int64)
        || !number.contains(['.', 'e', 'E'])
        || !is_number(number)
    {
        return Ok(number.to_owned());
    }
    let whole = decimal::shifted(number, 0).filter(|(_, is_exact)| *is_exact);
    whole.map(|(whole, _)| whole.to_string()).ok_or(Problem::Invalid("is not an integer"))
}

/// The alphabets differ in two characters, so no text has two readings.
fn base64(text: &str) -> Option<Vec<u8>> {
    STANDARD.decode(text).or_else(|_| URL_SAFE.decode(text)).ok()
}

fn base64_decimal(text: &str, scale: i32, target: Kind) -> Result<String, Problem> {
    let number = STANDARD.decode(text).ok().and_then(|bytes| decimal::format(&bytes, scale));
    number_text(&number.ok_or(Problem::Invalid("is not a decimal in Base64; check decimal_format"))?, target)
}

/// A whole number with Debezium's unit for the type.
fn format_time(number: &str, source: Kind) -> Option<String> {
    match source {
        Kind::Date => Some(match number.parse().ok()? {
            temporal::INFINITE_DATE.. => "infinity".to_owned(),
            ..=temporal::NEGATIVE_INFINITE_DATE => "-infinity".to_owned(),
            days => temporal::format_date(days, ""),
        }),
        Kind::Time { per_second } => {
            Some(temporal::format_time(temporal::to_micros(number.parse().ok()?, per_second).try_into().ok()?))
        }
        Kind::Timestamp { per_second } => temporal::format_timestamp(number.parse().ok()?, per_second),
        Kind::Interval => Some(temporal::format_interval(number.parse().ok()?)),
        _ => None,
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

//! The message types that have a special form in JSON, and the text of that form.

use prost_types::{Duration, Timestamp};

use super::{
    descriptor::{Label, Type, camel_case},
    types::{Field, Message, Types},
};
use crate::{limits::Budget, transcode::Result};

pub(super) const ANY: &str = "google.protobuf.Any";
pub(super) const NULL_VALUE: &str = "google.protobuf.NullValue";

/// The key of an `Any`'s type URL.
pub(super) const TYPE_KEY: &str = "@type";

/// The key of an `Any`'s content in Base64, if the schema does not have its type. The JSON mapping has no such form.
pub(super) const BYTES_KEY: &str = "@bytes";

const MAX_NANOS: i32 = 999_999_999;

/// The years 1 to 9999.
const TIMESTAMP_SECONDS: std::ops::RangeInclusive<i64> = -62_135_596_800..=253_402_300_799;

/// 10,000 years.
const MAX_DURATION_SECONDS: u64 = 315_576_000_000;

#[derive(Clone, Copy)]
pub(super) enum WellKnown<'a> {
    /// Has the form of its only field: `Struct`, `ListValue`, and wrappers such as `Int32Value`.
    Wrapper(&'a Field),
    Value,
    Time(Time),
    FieldMask(&'a Field),
    Any,
}

#[derive(Clone, Copy)]
pub(super) enum Time {
    Timestamp,
    Duration,
}

impl<'a> WellKnown<'a> {
    /// A schema can define its own message with one of these names, so the fields are checked too.
    pub(super) fn of(message: &'a Message) -> Option<Self> {
        let has_fields = |kinds: &[Type]| {
            let expected = (1..).zip(kinds).map(|(number, &kind)| (number, kind, Label::Optional));
            message.fields.iter().map(|field| (field.number, field.kind, field.label)).eq(expected)
        };
        let value_kinds = [Type::Enum, Type::Double, Type::String, Type::Bool, Type::Message, Type::Message];
        Some(match (message.name.strip_prefix("google.protobuf.")?, &message.fields[..]) {
            (
                "Struct" | "ListValue" | "DoubleValue" | "FloatValue" | "Int64Value" | "UInt64Value" | "Int32Value"
                | "UInt32Value" | "BoolValue" | "StringValue" | "BytesValue",
                [field],
            ) => Self::Wrapper(field),
            ("Value", _) if has_fields(&value_kinds) => Self::Value,
            ("Timestamp", _) if has_fields(&[Type::Int64, Type::Int32]) => Self::Time(Time::Timestamp),
            ("Duration", _) if has_fields(&[Type::Int64, Type::Int32]) => Self::Time(Time::Duration),
            ("FieldMask", [field]) if field.kind == Type::String && field.is_repeated() => Self::FieldMask(field),
            ("Any", _) if has_fields(&[Type::String, Type::Bytes]) => Self::Any,
            _ => return None,
        })
    }
}

impl Time {
    /// `None` if the value is out of range.
    pub(super) fn format(self, seconds: i64, nanos: i32) -> Option<String> {
        self.is_in_range(seconds, nanos).then(|| match self {
            Self::Timestamp => Timestamp { seconds, nanos }.to_string(),
            Self::Duration => Duration { seconds, nanos }.to_string(),
        })
    }

    pub(super) fn parse(self, text: &str) -> Option<(i64, i32)> {
        let parsed = match self {
            // prost-types accepts a year with a sign and any number of digits, but RFC 3339 does not.
            Self::Timestamp if text.starts_with(['+', '-']) => None,
            Self::Timestamp => text.parse().ok().map(|Timestamp { seconds, nanos }| (seconds, nanos)),
            Self::Duration => text.parse().ok().map(|Duration { seconds, nanos }| (seconds, nanos)),
        };
        parsed.filter(|&(seconds, nanos)| self.is_in_range(seconds, nanos))
    }

    pub(super) fn expectation(self) -> &'static str {
        match self {
            Self::Timestamp => r#"an RFC 3339 timestamp such as "2024-01-31T12:00:00Z""#,
            Self::Duration => r#"a duration such as "1.5s""#,
        }
    }

    fn is_in_range(self, seconds: i64, nanos: i32) -> bool {
        match self {
            Self::Timestamp => TIMESTAMP_SECONDS.contains(&seconds) && (0..=MAX_NANOS).contains(&nanos),
            Self::Duration => {
                let signs_agree = seconds.signum() * i64::from(nanos.signum()) >= 0;
                signs_agree
                    && seconds.unsigned_abs() <= MAX_DURATION_SECONDS
                    && (-MAX_NANOS..=MAX_NANOS).contains(&nanos)
            }
        }
    }
}

/// A path of a `FieldMask` in camel case, or `None` if that would lose information.
pub(super) fn format_path(path: &str) -> Option<String> {
    Some(camel_case(path, false)).filter(|text| !text.is_empty() && !text.contains(',') && parse_path(text) == path)
}

pub(super) fn parse_path(text: &str) -> String {
    let underscore = |character: char| character.is_ascii_uppercase().then_some('_');
    text.chars()
        .flat_map(|character| underscore(character).into_iter().chain([character.to_ascii_lowercase()]))
        .collect()
}

/// The message type that the URL of an `Any` names.
pub(super) fn resolve<'a>(types: &'a Types, url: &str, budget: &mut Budget) -> Result<Option<&'a Message>> {
    let Some((_, name)) = url.rsplit_once('/') else { return Ok(None) };
    budget.spend(types.messages.len() / 16)?;
    Ok(types.messages.iter().find(|message| *message.name == *name))
}

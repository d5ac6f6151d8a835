//! Encodes the values that contain no other values.

use super::Encoder;
use crate::{
    avro::{
        excerpt,
        logical::{parse_decimal, parse_uuid},
        types::{Decimal, Kind, Primitive, Type},
    },
    json_text::Json,
    transcode::{Result, check_size, float},
};

/// The maximum number of enum symbols or union branches in a message.
const MAX_LISTED: usize = 8;

impl Encoder<'_> {
    /// Returns `None` if the value does not fit the type.
    pub(super) fn scalar(&mut self, of: &Type, value: &Json) -> Option<Result<()>> {
        Some(match (&of.kind, value) {
            (Kind::Primitive(Primitive::Null), Json::Null) => Ok(()),
            (Kind::Primitive(Primitive::Boolean), Json::Bool(value)) => self.write(&[u8::from(*value)]),
            (Kind::Primitive(Primitive::Int), Json::Number(text)) => self.write_long(text.parse::<i32>().ok()?.into()),
            (Kind::Primitive(Primitive::Long), Json::Number(text)) => self.write_long(text.parse().ok()?),
            (Kind::Primitive(Primitive::Float), _) => self.write(&float::<f32>(value)?.to_le_bytes()),
            (Kind::Primitive(Primitive::Double), _) => self.write(&float::<f64>(value)?.to_le_bytes()),
            (Kind::Primitive(Primitive::String), Json::String(text)) => {
                if of.is_uuid && !self.in_default {
                    parse_uuid(text)?;
                }
                self.write_with_length(text.as_bytes())
            }
            (Kind::Primitive(Primitive::Bytes), _) => {
                let bytes = self.bytes_of(of, value)?;
                self.spend_on_decimal(of, &bytes).and_then(|()| self.write_with_length(&bytes))
            }
            (Kind::Fixed(16), Json::String(text)) if of.is_uuid && !self.in_default => self.write(&parse_uuid(text)?),
            (Kind::Fixed(size), _) => {
                let bytes = self.bytes_of(of, value)?;
                if let Err(error) = self.spend_on_decimal(of, &bytes) {
                    return Some(Err(error));
                }
                let padding = (*size as usize).checked_sub(bytes.len());
                self.write_sign_extended(&bytes, padding.filter(|&count| count == 0 || self.decimal(of).is_some())?)
            }
            (Kind::Enum(enumeration), Json::String(text)) => {
                self.write_long(enumeration.symbols.position(text)? as i64)
            }
            _ => return None,
        })
    }

    /// The content of a bytes or fixed value.
    pub(super) fn bytes_of(&self, of: &Type, value: &Json) -> Option<Vec<u8>> {
        match (self.decimal(of), value) {
            (Some(decimal), Json::String(text) | Json::Number(text)) => parse_decimal(text, decimal),
            (None, Json::String(text)) => text.chars().map(|character| u8::try_from(character).ok()).collect(),
            _ => None,
        }
    }

    fn decimal(&self, of: &Type) -> Option<Decimal> {
        of.decimal.filter(|_| !self.in_default)
    }

    /// A text as short as `1e999` takes long to convert, and a union can convert it many times.
    fn spend_on_decimal(&mut self, of: &Type, bytes: &[u8]) -> Result<()> {
        Ok(self.budget.spend(self.decimal(of).map_or(0, |_| bytes.len()))?)
    }

    fn write_sign_extended(&mut self, bytes: &[u8], padding: usize) -> Result<()> {
        self.budget.spend(padding / 32)?;
        check_size(self.out.len() + padding)?;
        let sign = if bytes.first().is_some_and(|first| *first >= 0x80) { 0xff } else { 0 };
        self.out.resize(self.out.len() + padding, sign);
        self.write(bytes)
    }
}

/// The values of a type, for a message.
pub(super) fn expectation(of: &Type) -> String {
    match (&of.kind, of.decimal) {
        (_, Some(Decimal { precision, scale })) => format!("a decimal with precision {precision} and scale {scale}"),
        (Kind::Primitive(Primitive::String) | Kind::Fixed(16), _) if of.is_uuid => "a UUID".to_owned(),
        (Kind::Primitive(Primitive::Bytes), _) => "bytes (a string of characters up to U+00FF)".to_owned(),
        (Kind::Fixed(size), _) => format!("{} (a string of {size} characters up to U+00FF)", of.describe()),
        (Kind::Enum(enumeration), _) => {
            format!("{} ({})", of.describe(), list(&enumeration.symbols.items, |symbol| excerpt(symbol)))
        }
        _ => of.describe(),
    }
}

pub(super) fn list<T>(items: &[T], describe: impl Fn(&T) -> String) -> String {
    let omitted = (items.len() > MAX_LISTED).then(|| "...".to_owned());
    items.iter().take(MAX_LISTED).map(describe).chain(omitted).collect::<Vec<_>>().join(", ")
}

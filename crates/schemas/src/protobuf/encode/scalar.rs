//! Encodes the values of all types other than messages and groups.

use base64::{Engine, engine::general_purpose::STANDARD_NO_PAD};
use prost::encoding::encode_varint;

use super::Encoder;
use crate::{
    json_text::Json,
    protobuf::{
        descriptor::{Type, type_keyword},
        types::Field,
        well_known::NULL_VALUE,
        wire::encode_zigzag,
    },
    transcode::{self, Error, Result},
};

/// A double represents every integer below this magnitude.
const EXACT_INTEGERS: f64 = (1u64 << 53) as f64;

impl Encoder<'_> {
    /// Writes a value without a tag.
    pub(super) fn scalar(&mut self, field: &Field, value: &Json) -> Result<()> {
        self.try_scalar(field, value).ok_or_else(|| {
            let expected = match self.types.enum_of(field) {
                Some(of) => format!("a value of enum {}", of.full_name),
                None if field.kind == Type::Bytes => "bytes in Base64".to_owned(),
                None => type_keyword(field.kind),
            };
            Error::expected(expected, value)
        })
    }

    fn try_scalar(&mut self, field: &Field, value: &Json) -> Option<()> {
        match (field.kind, value) {
            (Type::Double, _) => self.out.extend(float::<f64>(value)?.to_le_bytes()),
            (Type::Float, _) => self.out.extend(float::<f32>(value)?.to_le_bytes()),
            (Type::Fixed32, _) => self.out.extend(integer::<u32>(value)?.to_le_bytes()),
            (Type::Fixed64, _) => self.out.extend(integer::<u64>(value)?.to_le_bytes()),
            (Type::Sfixed32, _) => self.out.extend(integer::<i32>(value)?.to_le_bytes()),
            (Type::Sfixed64, _) => self.out.extend(integer::<i64>(value)?.to_le_bytes()),
            (Type::String, Json::String(text)) => self.write_with_length(text.as_bytes()),
            (Type::Bytes, _) => self.write_with_length(&base64(value)?),
            _ => encode_varint(self.varint(field, value)?, &mut self.out),
        }
        Some(())
    }

    fn varint(&self, field: &Field, value: &Json) -> Option<u64> {
        let extend = |number: i32| i64::from(number).cast_unsigned();
        match (field.kind, value) {
            (Type::Bool, Json::Bool(value)) => Some(u64::from(*value)),
            (Type::Enum, Json::String(name)) => self.types.enum_of(field)?.number(name).map(extend),
            (Type::Enum, Json::Null) => (&*self.types.enum_of(field)?.full_name == NULL_VALUE).then_some(0),
            (Type::Enum | Type::Int32, _) => integer(value).map(extend),
            (Type::Int64, _) => integer(value).map(i64::cast_unsigned),
            (Type::Uint32, _) => integer::<u32>(value).map(u64::from),
            (Type::Uint64, _) => integer(value),
            (Type::Sint32, _) => integer::<i32>(value).map(i64::from).map(encode_zigzag),
            (Type::Sint64, _) => integer(value).map(encode_zigzag),
            _ => None,
        }
    }

    pub(super) fn write_with_length(&mut self, bytes: &[u8]) {
        encode_varint(bytes.len() as u64, &mut self.out);
        self.out.extend_from_slice(bytes);
    }
}

/// The JSON mapping allows quotes, and forms such as `1.0` and `1e3`.
fn integer<T: TryFrom<i128>>(value: &Json) -> Option<T> {
    let (Json::Number(text) | Json::String(text)) = value else { return None };
    let is_exact = |number: &f64| number.fract() == 0.0 && number.abs() < EXACT_INTEGERS;
    let number = text.parse().ok().or_else(|| text.parse().ok().filter(is_exact).map(|number| number as i128))?;
    T::try_from(number).ok()
}

/// The JSON mapping allows quotes.
fn float<T: std::str::FromStr + Copy + Into<f64>>(value: &Json) -> Option<T> {
    transcode::float(value).or_else(|| {
        let Json::String(text) = value else { return None };
        transcode::float(&Json::Number(text.clone()))
    })
}

/// The JSON mapping allows the standard and the URL-safe alphabet, with or without padding.
pub(super) fn base64(value: &Json) -> Option<Vec<u8>> {
    let Json::String(text) = value else { return None };
    STANDARD_NO_PAD.decode(text.trim_end_matches('=').replace('-', "+").replace('_', "/")).ok()
}

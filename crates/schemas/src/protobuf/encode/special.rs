//! Reads the special forms of the well-known types.

use prost::{
    Message as _,
    encoding::{WireType, encode_key},
};
use prost_types::Timestamp;

use super::{Encoder, Member, scalar::base64};
use crate::{
    json_text::Json,
    protobuf::{
        types::Message,
        well_known::{self, BYTES_KEY, TYPE_KEY, WellKnown},
    },
    transcode::{Error, Result, check_depth},
};

impl Encoder<'_> {
    pub(super) fn special(&mut self, kind: WellKnown<'_>, message: &Message, value: &Json, depth: usize) -> Result<()> {
        match (kind, value) {
            (WellKnown::Wrapper(field), _) => self.field(field, value, depth),
            (WellKnown::Value, _) => {
                let position = match value {
                    Json::Null => 0,
                    Json::Number(_) => 1,
                    Json::String(_) => 2,
                    Json::Bool(_) => 3,
                    Json::Object(_) => 4,
                    Json::Array(_) => 5,
                };
                self.field(&message.fields[position], value, depth)
            }
            (WellKnown::Time(time), _) => {
                let parsed = if let Json::String(text) = value { time.parse(text) } else { None };
                let (seconds, nanos) = parsed.ok_or_else(|| Error::expected(time.expectation(), value))?;
                // A `Duration` has the same fields.
                Timestamp { seconds, nanos }.encode(&mut self.out).map_err(Error::new)
            }
            (WellKnown::FieldMask(field), Json::String(text)) => {
                for path in text.split(',').filter(|path| !path.is_empty()) {
                    self.budget.spend(1)?;
                    self.write_bytes_field(field.number, well_known::parse_path(path).as_bytes());
                }
                Ok(())
            }
            (WellKnown::FieldMask(_), _) => Err(Error::expected("a string of comma-separated paths", value)),
            (WellKnown::Any, Json::Object(members)) if members.is_empty() => Ok(()),
            (WellKnown::Any, Json::Object(members)) => self.any(members, depth),
            (WellKnown::Any, _) => Err(Error::expected(format_args!("an object with {TYPE_KEY:?}"), value)),
        }
    }

    fn any(&mut self, members: &[Member], depth: usize) -> Result<()> {
        let Some((_, Json::String(url))) = members.iter().find(|(key, _)| key == TYPE_KEY) else {
            return Err(Error::new("expected a type URL").in_field(TYPE_KEY));
        };
        self.write_bytes_field(1, url.as_bytes());
        let content: Vec<_> = members.iter().filter(|(key, _)| key != TYPE_KEY).collect();
        let start = self.out.len();
        match (well_known::resolve(self.types, url, &mut self.budget)?, &content[..]) {
            (_, [(key, value)]) if key == BYTES_KEY => {
                let bytes = base64(value).ok_or_else(|| Error::expected("bytes in Base64", value).in_field(key))?;
                self.write_bytes_field(2, &bytes);
            }
            (Some(message), _) if WellKnown::of(message).is_none() => {
                check_depth(depth + 1)?;
                self.delimited(2, |this| this.members(message, content.iter().copied(), depth + 1))?;
            }
            (Some(message), [(key, value)]) if key == "value" => {
                self.delimited(2, |this| this.message(message, value, depth + 1))
                    .map_err(|error| error.in_field(key))?;
            }
            (Some(_), _) => return Err(Error::new(format_args!("expected only the keys {TYPE_KEY:?} and \"value\""))),
            (None, _) => return Err(Error::new("expected a message of the schema or its imports").in_field(TYPE_KEY)),
        }
        // Empty content, which is only a tag and a length, is omitted like every zero value.
        if self.out.len() == start + 2 {
            self.out.truncate(start);
        }
        Ok(())
    }

    fn write_bytes_field(&mut self, number: u32, bytes: &[u8]) {
        encode_key(number, WireType::LengthDelimited, &mut self.out);
        self.write_with_length(bytes);
    }
}

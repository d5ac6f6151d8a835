//! rpk's `--format` strings, without modifiers in braces and sizes.

use std::io::BufRead;

use rdkafka::Message;

use crate::error::{Error, Result};

enum Part {
    Text(Vec<u8>),
    /// The letter after the percent sign.
    Field(u8),
}

pub(super) struct RecordFormat(Vec<Part>);

#[derive(Default)]
pub(super) struct Input {
    pub(super) key: Option<Vec<u8>>,
    pub(super) value: Option<Vec<u8>>,
}

impl RecordFormat {
    /// `fields` are the supported letters.
    pub(super) fn parse(format: &str, fields: &str) -> Result<Self> {
        let unsupported =
            || Error::Usage(format!("the format '{format}' is not supported: use text and the fields {fields}"));
        let (mut parts, mut bytes) = (Vec::new(), format.bytes().peekable());
        while let Some(byte) = bytes.next() {
            let literal = match (byte, matches!(byte, b'%' | b'\\').then(|| bytes.next()).flatten()) {
                (b'%', Some(field))
                    if field.is_ascii_alphabetic()
                        && fields.contains(char::from(field))
                        && bytes.peek() != Some(&b'{') =>
                {
                    parts.push(Part::Field(field));
                    continue;
                }
                (b'%', Some(escaped @ (b'%' | b'{' | b'}'))) | (b'\\', Some(escaped @ b'\\')) => escaped,
                (b'\\', Some(b'n')) => b'\n',
                (b'\\', Some(b't')) => b'\t',
                (b'\\', Some(b'r')) => b'\r',
                (b'%' | b'\\', _) => return Err(unsupported()),
                _ => byte,
            };
            match parts.last_mut() {
                Some(Part::Text(text)) => text.push(literal),
                _ => parts.push(Part::Text(vec![literal])),
            }
        }
        Ok(Self(parts))
    }

    /// `number` counts the records from 1.
    pub(super) fn write(&self, record: &impl Message, number: u64) -> Vec<u8> {
        let part = |part: &Part| match part {
            Part::Text(text) => text.clone(),
            Part::Field(b'k') => record.key().unwrap_or_default().to_vec(),
            Part::Field(b'v') => record.payload().unwrap_or_default().to_vec(),
            Part::Field(b't') => record.topic().into(),
            Part::Field(b'p') => record.partition().to_string().into(),
            Part::Field(b'o') => record.offset().to_string().into(),
            Part::Field(b'd') => record.timestamp().to_millis().unwrap_or(-1).to_string().into(),
            Part::Field(_) => number.to_string().into(),
        };
        self.0.iter().flat_map(part).collect()
    }

    /// Returns `None` at the end of the input. A field ends at the text that follows it, and the last text may be missing.
    pub(super) fn read(&self, input: &mut impl BufRead) -> Result<Option<Input>> {
        let failed = |error| Error::Invalid(format!("cannot read standard input: {error}"));
        if input.fill_buf().map_err(failed)?.is_empty() {
            return Ok(None);
        }
        let (mut record, mut parts) = (Input::default(), self.0.iter().peekable());
        while let Some(part) = parts.next() {
            let delimiter = match (part, parts.next_if(|next| matches!((part, next), (Part::Field(_), Part::Text(_)))))
            {
                (Part::Text(text), _) | (_, Some(Part::Text(text))) => &text[..],
                _ => &[],
            };
            let mut bytes = Vec::new();
            match delimiter.last() {
                Some(last) => {
                    while input.read_until(*last, &mut bytes).map_err(failed)? > 0 && !bytes.ends_with(delimiter) {}
                }
                None => drop(input.read_to_end(&mut bytes).map_err(failed)?),
            }
            let field = bytes.strip_suffix(delimiter).or(parts.peek().is_none().then_some(&bytes[..]));
            match (part, field) {
                (Part::Field(b'k'), Some(field)) => record.key = Some(field.to_vec()),
                (Part::Field(_), Some(field)) => record.value = Some(field.to_vec()),
                (Part::Text(_), Some([])) => {}
                _ => return Err(Error::Invalid("the input does not match --format".to_owned())),
            }
        }
        Ok(Some(record))
    }
}

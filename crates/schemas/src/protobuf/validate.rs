//! Checks a payload against a schema without building the message.

use super::{
    descriptor::{Type, type_keyword},
    types::{Field, Message, Types},
    wire::{self, Malformed, Reader, Value},
};
use crate::{error::InvalidPayload, limits::MAX_PAYLOAD_NESTING};

pub(super) fn validate(types: &Types, payload: &[u8]) -> Result<(), InvalidPayload> {
    let Target { message, alternative, body } = Target::find(types, payload)?;
    check(types, message, body).or_else(|error| match alternative {
        Some(alternative) if check(types, alternative, body).is_ok() => Ok(()),
        _ => Err(error),
    })
}

pub(super) fn record_name(types: &Types, payload: &[u8]) -> Option<String> {
    selected_message(types, payload).ok().map(|(message, _)| message.name.to_string())
}

/// The message type of a payload, and the bytes that follow its indexes.
pub(super) fn selected_message<'a>(
    types: &'a Types,
    payload: &'a [u8],
) -> Result<(&'a Message, &'a [u8]), InvalidPayload> {
    let Target { message, alternative, body } = Target::find(types, payload)?;
    let alternative =
        alternative.filter(|other| check(types, message, body).is_err() && check(types, other, body).is_ok());
    Ok((alternative.unwrap_or(message), body))
}

/// The message type that a payload's indexes select.
///
/// The Python and Go clients count map entry types among the nested messages, and the JavaScript client does not. If
/// the two methods select different messages, the payload can be an instance of either.
struct Target<'a> {
    message: &'a Message,
    alternative: Option<&'a Message>,
    body: &'a [u8],
}

impl<'a> Target<'a> {
    fn find(types: &'a Types, payload: &'a [u8]) -> Result<Self, InvalidPayload> {
        let mut reader = Reader::new(payload);
        let indexes = read_indexes(&mut reader)
            .map_err(|problem| InvalidPayload(format!("the message indexes are invalid: {problem}")))?;
        let with_entries = select(types, &indexes, |ids, index| ids.get(index).copied());
        // A top-level message cannot be the entry type of a map field.
        let without_entries = (indexes.len() > 1)
            .then(|| {
                select(types, &indexes, |ids, index| {
                    ids.iter().copied().filter(|&id| !types.messages[id].is_map_entry).nth(index)
                })
            })
            .flatten();
        let Some(id) = with_entries.or(without_entries) else {
            return Err(InvalidPayload(format!("the schema has no message with the indexes {indexes:?}")));
        };
        let alternative = without_entries.filter(|&other| other != id).map(|other| &types.messages[other]);
        Ok(Self { message: &types.messages[id], alternative, body: reader.remaining() })
    }
}

fn read_indexes(reader: &mut Reader<'_>) -> Result<Vec<usize>, Malformed> {
    let mut next = || usize::try_from(wire::decode_zigzag(reader.varint()?)).map_err(|_| "a number is negative");
    match next()? {
        0 => Ok(vec![0]),
        count @ ..=MAX_PAYLOAD_NESTING => (0..count).map(|_| next()).collect(),
        _ => Err("there are too many"),
    }
}

fn select(types: &Types, indexes: &[usize], nth: impl Fn(&[usize], usize) -> Option<usize>) -> Option<usize> {
    let (&first, rest) = indexes.split_first()?;
    let top_level = *types.top_level.get(first)?;
    let id = rest.iter().try_fold(top_level, |id, &index| nth(&types.messages[id].nested, index))?;
    (!types.messages[id].is_map_entry).then_some(id)
}

fn check(types: &Types, message: &Message, body: &[u8]) -> Result<(), InvalidPayload> {
    check_message(types, message, &mut Reader::new(body), None, MAX_PAYLOAD_NESTING)
}

/// Reads to the end of `reader`, or to the end of the group with the number `group`.
fn check_message(
    types: &Types,
    message: &Message,
    reader: &mut Reader<'_>,
    group: Option<u32>,
    levels: usize,
) -> Result<(), InvalidPayload> {
    let malformed = |problem: Malformed| InvalidPayload(format!("message '{}' is invalid: {problem}", message.name));
    let levels = levels.checked_sub(1).ok_or_else(|| malformed(wire::TOO_DEEP))?;
    let mut present = vec![false; message.required.len()];
    loop {
        let (number, value) = match reader.next_field().map_err(malformed)? {
            None if group.is_none() => break,
            None => return Err(malformed(wire::TRUNCATED)),
            Some((number, Value::EndGroup)) if group == Some(number) => break,
            Some((_, Value::EndGroup)) => return Err(malformed(wire::UNMATCHED_GROUP_END)),
            Some(field) => field,
        };
        let Some(field) = message.field(number) else {
            if let Value::StartGroup = value {
                reader.group(number, levels).map_err(malformed)?;
            }
            continue;
        };
        check_value(field, value).map_err(|problem| field_error(message, field, &problem))?;
        match (field.message().map(|id| &types.messages[id]), value) {
            (Some(nested), Value::Bytes(bytes)) => check_message(types, nested, &mut Reader::new(bytes), None, levels)?,
            (Some(nested), _) => check_message(types, nested, reader, Some(number), levels)?,
            (None, _) => {}
        }
        if let Ok(position) = message.required.binary_search(&number) {
            present[position] = true;
        }
    }
    let missing = message.required.iter().zip(present).find(|(_, present)| !present);
    match missing.and_then(|(&number, _)| message.field(number)) {
        Some(field) => Err(field_error(message, field, "is required but missing")),
        None => Ok(()),
    }
}

pub(super) fn check_value(field: &Field, value: Value<'_>) -> Result<(), String> {
    let expected = wire::wire_type(field.kind);
    match value {
        Value::Bytes(bytes) if field.kind == Type::String => {
            str::from_utf8(bytes).map(drop).map_err(|_| "is not valid UTF-8".to_owned())
        }
        Value::Bytes(bytes) if field.is_repeated() && wire::is_numeric(field.kind) => {
            let mut packed = Reader::new(bytes);
            while !packed.remaining().is_empty() {
                packed.value(expected).map_err(|problem| format!("has invalid packed values: {problem}"))?;
            }
            Ok(())
        }
        _ if value.wire_type() == expected => Ok(()),
        _ => Err(format!(
            "has type {} but was written with wire type {}",
            type_keyword(field.kind),
            value.wire_type() as u8
        )),
    }
}

fn field_error(message: &Message, field: &Field, problem: &str) -> InvalidPayload {
    InvalidPayload(format!("field '{}' of message '{}' {problem}", field.name, message.name))
}

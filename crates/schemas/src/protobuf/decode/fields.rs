//! Groups the values of a message by field. The wire format allows any order and any number of occurrences.

use std::collections::{BTreeMap, HashMap};

use crate::{
    limits::{Budget, MAX_PAYLOAD_NESTING},
    protobuf::{
        types::Message,
        validate::check_value,
        wire::{self, Reader, Value},
    },
    transcode::{Error, Result, check_depth},
};

/// The values of the known fields, by number. The content of a group is a [`Value::Bytes`], like that of a message.
pub(super) struct Fields<'p>(BTreeMap<u32, Vec<Value<'p>>>);

impl<'p> Fields<'p> {
    pub(super) fn read(message: &Message, parts: &[Value<'p>], depth: usize, budget: &mut Budget) -> Result<Self> {
        check_depth(depth)?;
        let mut fields = BTreeMap::<_, Vec<_>>::new();
        let mut oneof_members = HashMap::new();
        for &part in parts {
            let mut reader = Reader::new(super::bytes(Some(part)));
            while let Some((number, value)) = reader.next_field().map_err(Error::new)? {
                budget.spend(1)?;
                let content = match value {
                    Value::StartGroup => {
                        let group = reader.group(number, MAX_PAYLOAD_NESTING - depth).map_err(Error::new)?;
                        // Each enclosing group has read these bytes too.
                        budget.spend(group.len() / 32)?;
                        Value::Bytes(group)
                    }
                    Value::EndGroup => return Err(Error::new(wire::UNMATCHED_GROUP_END)),
                    _ => value,
                };
                let Some(field) = message.field(number) else { continue };
                check_value(field, value)
                    .map_err(|problem| Error::new(format_args!("the field {problem}")).in_field(&field.name))?;
                let previous = field.oneof.and_then(|oneof| oneof_members.insert(oneof, number));
                if let Some(replaced) = previous.filter(|&previous| previous != number) {
                    fields.remove(&replaced);
                }
                fields.entry(number).or_default().push(content);
            }
        }
        Ok(Self(fields))
    }

    pub(super) fn all(&self, number: u32) -> &[Value<'p>] {
        self.0.get(&number).map_or(&[], Vec::as_slice)
    }

    pub(super) fn last(&self, number: u32) -> Option<Value<'p>> {
        self.all(number).last().copied()
    }
}

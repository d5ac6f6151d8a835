//! Reads the Protobuf wire format without allocating.

use prost::encoding::WireType;

use super::descriptor::Type;

/// Why bytes are not in the wire format.
pub(super) type Malformed = &'static str;

pub(super) const TRUNCATED: Malformed = "the data is truncated";
pub(super) const TOO_DEEP: Malformed = "the data is nested too deeply";
pub(super) const UNMATCHED_GROUP_END: Malformed = "a group end has no matching start";

#[derive(Clone, Copy)]
pub(super) enum Value<'a> {
    Varint(u64),
    Fixed64(u64),
    Fixed32(u32),
    Bytes(&'a [u8]),
    StartGroup,
    EndGroup,
}

impl Value<'_> {
    pub(super) fn wire_type(self) -> WireType {
        match self {
            Self::Varint(_) => WireType::Varint,
            Self::Fixed64(_) => WireType::SixtyFourBit,
            Self::Fixed32(_) => WireType::ThirtyTwoBit,
            Self::Bytes(_) => WireType::LengthDelimited,
            Self::StartGroup => WireType::StartGroup,
            Self::EndGroup => WireType::EndGroup,
        }
    }
}

/// The wire type of one value that is not packed.
pub(super) fn wire_type(kind: Type) -> WireType {
    match kind {
        Type::Int32 | Type::Int64 | Type::Uint32 | Type::Uint64 => WireType::Varint,
        Type::Sint32 | Type::Sint64 | Type::Bool | Type::Enum => WireType::Varint,
        Type::Fixed64 | Type::Sfixed64 | Type::Double => WireType::SixtyFourBit,
        Type::Fixed32 | Type::Sfixed32 | Type::Float => WireType::ThirtyTwoBit,
        Type::String | Type::Bytes | Type::Message => WireType::LengthDelimited,
        Type::Group => WireType::StartGroup,
    }
}

/// Whether repeated values of this type can be packed.
pub(super) fn is_numeric(kind: Type) -> bool {
    !matches!(kind, Type::String | Type::Bytes | Type::Message | Type::Group)
}

pub(super) fn decode_zigzag(value: u64) -> i64 {
    (value >> 1).cast_signed() ^ -(value & 1).cast_signed()
}

pub(super) fn encode_zigzag(value: i64) -> u64 {
    ((value << 1) ^ (value >> 63)).cast_unsigned()
}

pub(super) struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    pub(super) fn new(bytes: &'a [u8]) -> Self {
        Self(bytes)
    }

    pub(super) fn remaining(&self) -> &'a [u8] {
        self.0
    }

    /// Returns the next field number and value, or `None` at the end.
    pub(super) fn next_field(&mut self) -> Result<Option<(u32, Value<'a>)>, Malformed> {
        if self.0.is_empty() {
            return Ok(None);
        }
        let tag = u32::try_from(self.varint()?).ok().filter(|tag| tag >> 3 != 0).ok_or("a field number is invalid")?;
        let wire_type = WireType::try_from(u64::from(tag & 7)).map_err(|_| "a wire type is invalid")?;
        Ok(Some((tag >> 3, self.value(wire_type)?)))
    }

    pub(super) fn value(&mut self, wire_type: WireType) -> Result<Value<'a>, Malformed> {
        Ok(match wire_type {
            WireType::Varint => Value::Varint(self.varint()?),
            WireType::SixtyFourBit => Value::Fixed64(u64::from_le_bytes(self.array()?)),
            WireType::ThirtyTwoBit => Value::Fixed32(u32::from_le_bytes(self.array()?)),
            WireType::LengthDelimited => {
                let length = usize::try_from(self.varint()?).map_err(|_| TRUNCATED)?;
                Value::Bytes(self.0.split_off(..length).ok_or(TRUNCATED)?)
            }
            WireType::StartGroup => Value::StartGroup,
            WireType::EndGroup => Value::EndGroup,
        })
    }

    pub(super) fn varint(&mut self) -> Result<u64, Malformed> {
        let mut value = 0;
        for shift in (0..64).step_by(7) {
            let byte = *self.0.split_off_first().ok_or(TRUNCATED)?;
            value |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 && (shift < 63 || byte < 2) {
                return Ok(value);
            }
        }
        Err("a varint exceeds 64 bits")
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], Malformed> {
        let (bytes, rest) = self.0.split_first_chunk().ok_or(TRUNCATED)?;
        self.0 = rest;
        Ok(*bytes)
    }

    /// Reads up to and including the end of a group that has started, and returns its contents. The group counts as
    /// one of the permitted `levels` of nesting.
    pub(super) fn group(&mut self, number: u32, levels: usize) -> Result<&'a [u8], Malformed> {
        let levels = levels.checked_sub(1).ok_or(TOO_DEEP)?;
        let start = self.0;
        loop {
            let contents = &start[..start.len() - self.0.len()];
            match self.next_field()?.ok_or(TRUNCATED)? {
                (end, Value::EndGroup) if end == number => return Ok(contents),
                (_, Value::EndGroup) => return Err(UNMATCHED_GROUP_END),
                (nested, Value::StartGroup) => _ = self.group(nested, levels)?,
                _ => {}
            }
        }
    }
}

//! Reads the elements of Avro's binary encoding without allocating.

use super::types::{Enum, TypeId};
use crate::limits::MAX_PAYLOAD_NESTING;

/// Java cannot read a larger array or map.
const MAX_ITEMS: u64 = i32::MAX as u64;

#[derive(Debug, Clone, Copy, thiserror::Error)]
pub(super) enum Problem {
    #[error("the payload ends inside a value")]
    Truncated,
    #[error("the payload continues after the value")]
    TrailingBytes,
    #[error("an integer is out of range")]
    Overflow,
    #[error("a boolean is neither 0 nor 1")]
    Boolean,
    #[error("a length is negative")]
    NegativeLength,
    #[error("a string is not valid UTF-8")]
    Utf8,
    #[error("an enum index is out of range")]
    EnumIndex,
    #[error("a union index is out of range")]
    UnionIndex,
    #[error("the size of an array or map block does not match its items")]
    BlockSize,
    #[error("an array or map has more than {MAX_ITEMS} items")]
    TooManyItems,
    #[error("the value is nested more than {MAX_PAYLOAD_NESTING} levels deep")]
    TooDeep,
}

pub(super) struct Reader<'a> {
    rest: &'a [u8],
}

impl<'a> Reader<'a> {
    pub(super) fn new(payload: &'a [u8]) -> Self {
        Self { rest: payload }
    }

    pub(super) fn remaining(&self) -> usize {
        self.rest.len()
    }

    pub(super) fn end(&self) -> Result<(), Problem> {
        self.rest.is_empty().then_some(()).ok_or(Problem::TrailingBytes)
    }

    pub(super) fn branch(&mut self, branches: &[TypeId]) -> Result<TypeId, Problem> {
        let index = usize::try_from(self.int()?).ok();
        index.and_then(|index| branches.get(index)).copied().ok_or(Problem::UnionIndex)
    }

    pub(super) fn symbol<'e>(&mut self, enumeration: &'e Enum) -> Result<&'e str, Problem> {
        let index = usize::try_from(self.int()?).ok();
        index.and_then(|index| enumeration.symbols.items.get(index)).map(|symbol| &**symbol).ok_or(Problem::EnumIndex)
    }

    pub(super) fn boolean(&mut self) -> Result<bool, Problem> {
        match self.array()? {
            [byte @ (0 | 1)] => Ok(byte == 1),
            _ => Err(Problem::Boolean),
        }
    }

    pub(super) fn string(&mut self) -> Result<&'a str, Problem> {
        str::from_utf8(self.bytes()?).map_err(|_| Problem::Utf8)
    }

    pub(super) fn array<const N: usize>(&mut self) -> Result<[u8; N], Problem> {
        self.take(N)?.try_into().map_err(|_| Problem::Truncated)
    }

    pub(super) fn bytes(&mut self) -> Result<&'a [u8], Problem> {
        let length = self.length()?;
        self.take(length)
    }

    fn length(&mut self) -> Result<usize, Problem> {
        usize::try_from(self.long()?).map_err(|_| Problem::NegativeLength)
    }

    pub(super) fn take(&mut self, length: usize) -> Result<&'a [u8], Problem> {
        self.rest.split_off(..length).ok_or(Problem::Truncated)
    }

    pub(super) fn int(&mut self) -> Result<i64, Problem> {
        self.zigzag(32)
    }

    pub(super) fn long(&mut self) -> Result<i64, Problem> {
        self.zigzag(64)
    }

    /// A variable-length integer of at most `bits` bits.
    fn zigzag(&mut self, bits: u32) -> Result<i64, Problem> {
        let (mut value, mut shift) = (0u64, 0);
        loop {
            let byte = *self.rest.split_off_first().ok_or(Problem::Truncated)?;
            // The last possible byte can have neither excess bits nor the continuation bit.
            if bits - shift < 7 && byte >> (bits - shift) != 0 {
                return Err(Problem::Overflow);
            }
            value |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok((value >> 1).cast_signed() ^ -(value & 1).cast_signed());
            }
            shift += 7;
        }
    }
}

/// The position in the blocks of an array or map.
#[derive(Default)]
pub(super) struct Blocks {
    total_items: u64,
    /// If the current block declares its size: that size, and the bytes that remained at its start.
    sized: Option<(usize, usize)>,
}

impl Blocks {
    /// Returns the item count of the next block. The caller must have read the items of the previous block.
    pub(super) fn next(&mut self, reader: &mut Reader<'_>) -> Result<Option<u64>, Problem> {
        if self.sized.is_some_and(|(size, before)| size != before - reader.remaining()) {
            return Err(Problem::BlockSize);
        }
        let count = reader.long()?;
        self.total_items += count.unsigned_abs();
        if self.total_items > MAX_ITEMS {
            return Err(Problem::TooManyItems);
        }
        // A negative count is followed by the block's size in bytes.
        self.sized = if count < 0 { Some((reader.length()?, reader.remaining())) } else { None };
        Ok((count != 0).then_some(count.unsigned_abs()))
    }
}

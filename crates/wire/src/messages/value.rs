//! The encoding of field values in flexible versions (KIP-482).

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail, ensure};
use bytes::{BufMut, Bytes};
use kafka_protocol::{
    messages::{BrokerId, GroupId, TopicName},
    protocol::{StrBytes, buf::ByteBuf},
};
use uuid::Uuid;

/// The destination of encoded bytes.
pub(super) trait Sink {
    fn append(&mut self, bytes: &[u8]);
}

impl<B: BufMut> Sink for B {
    fn append(&mut self, bytes: &[u8]) {
        self.put_slice(bytes);
    }
}

/// Counts bytes instead of storing them.
pub(super) struct Size(pub(super) usize);

impl Sink for Size {
    fn append(&mut self, bytes: &[u8]) {
        self.0 += bytes.len();
    }
}

pub(super) trait Value: Sized {
    fn write(&self, out: &mut impl Sink, version: i16) -> Result<()>;
    fn read(bytes: &mut impl ByteBuf, version: i16) -> Result<Self>;
}

/// A generated struct.
pub(super) trait Structure: Value {}

fn read_array<const N: usize>(bytes: &mut impl ByteBuf) -> Result<[u8; N]> {
    let mut array = [0; N];
    bytes.try_copy_to_slice(&mut array)?;
    Ok(array)
}

fn write_varint(out: &mut impl Sink, value: usize) -> Result<()> {
    let mut rest = u32::try_from(value)?;
    while rest >= 0x80 {
        out.append(&[rest as u8 | 0x80]);
        rest >>= 7;
    }
    out.append(&[rest as u8]);
    Ok(())
}

fn read_varint(bytes: &mut impl ByteBuf) -> Result<usize> {
    let mut value = 0_u64;
    for shift in [0, 7, 14, 21, 28] {
        let [byte] = read_array(bytes)?;
        value |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Ok(u32::try_from(value)? as usize);
        }
    }
    bail!("a varint is longer than 5 bytes")
}

/// The length of a compact string or array; `None` for null. Every element takes at least one byte.
fn read_length(bytes: &mut impl ByteBuf) -> Result<Option<usize>> {
    let length = read_varint(bytes)?.checked_sub(1);
    ensure!(length.unwrap_or(0) <= bytes.remaining(), "a length exceeds the message");
    Ok(length)
}

macro_rules! integers {
    ($($type:ty),+) => {$(
        impl Value for $type {
            fn write(&self, out: &mut impl Sink, _: i16) -> Result<()> {
                out.append(&self.to_be_bytes());
                Ok(())
            }

            fn read(bytes: &mut impl ByteBuf, _: i16) -> Result<Self> {
                read_array(bytes).map(Self::from_be_bytes)
            }
        }
    )+};
}

integers!(i8, i16, u16, i32, i64);

impl Value for bool {
    fn write(&self, out: &mut impl Sink, version: i16) -> Result<()> {
        i8::from(*self).write(out, version)
    }

    fn read(bytes: &mut impl ByteBuf, version: i16) -> Result<Self> {
        Ok(i8::read(bytes, version)? != 0)
    }
}

impl Value for Uuid {
    fn write(&self, out: &mut impl Sink, _: i16) -> Result<()> {
        out.append(self.as_bytes());
        Ok(())
    }

    fn read(bytes: &mut impl ByteBuf, _: i16) -> Result<Self> {
        read_array(bytes).map(Self::from_bytes)
    }
}

impl Value for BrokerId {
    fn write(&self, out: &mut impl Sink, version: i16) -> Result<()> {
        self.0.write(out, version)
    }

    fn read(bytes: &mut impl ByteBuf, version: i16) -> Result<Self> {
        i32::read(bytes, version).map(Self)
    }
}

/// A value that starts with its length plus one, or with 0 for null.
trait Compact: Sized {
    fn length(&self) -> usize;
    fn write_content(&self, out: &mut impl Sink, version: i16) -> Result<()>;
    fn read_content(bytes: &mut impl ByteBuf, length: usize, version: i16) -> Result<Self>;
}

macro_rules! compact {
    ($($(for<$element:ident>)? type $type:ty;)+) => {$(
        impl$(<$element: Value>)? Value for $type {
            fn write(&self, out: &mut impl Sink, version: i16) -> Result<()> {
                write_varint(out, self.length() + 1)?;
                self.write_content(out, version)
            }

            fn read(bytes: &mut impl ByteBuf, version: i16) -> Result<Self> {
                Option::<Self>::read(bytes, version)?.context("null is not allowed")
            }
        }

        impl$(<$element: Value>)? Value for Option<$type> {
            fn write(&self, out: &mut impl Sink, version: i16) -> Result<()> {
                match self {
                    Some(value) => value.write(out, version),
                    None => write_varint(out, 0),
                }
            }

            fn read(bytes: &mut impl ByteBuf, version: i16) -> Result<Self> {
                read_length(bytes)?.map(|length| Compact::read_content(bytes, length, version)).transpose()
            }
        }
    )+};
}

compact! {
    type Bytes;
    type StrBytes;
    type GroupId;
    type TopicName;
    for<T> type Vec<T>;
}

impl Compact for Bytes {
    fn length(&self) -> usize {
        self.len()
    }

    fn write_content(&self, out: &mut impl Sink, _: i16) -> Result<()> {
        out.append(self);
        Ok(())
    }

    fn read_content(bytes: &mut impl ByteBuf, length: usize, _: i16) -> Result<Self> {
        Ok(bytes.try_get_bytes(length)?)
    }
}

macro_rules! strings {
    ($($type:ty),+) => {$(
        impl Compact for $type {
            fn length(&self) -> usize {
                self.len()
            }

            fn write_content(&self, out: &mut impl Sink, _: i16) -> Result<()> {
                out.append(self.as_bytes());
                Ok(())
            }

            fn read_content(bytes: &mut impl ByteBuf, length: usize, _: i16) -> Result<Self> {
                Ok(Self::from(StrBytes::from_utf8(bytes.try_get_bytes(length)?)?))
            }
        }
    )+};
}

strings!(StrBytes, GroupId, TopicName);

impl<T: Value> Compact for Vec<T> {
    fn length(&self) -> usize {
        self.len()
    }

    fn write_content(&self, out: &mut impl Sink, version: i16) -> Result<()> {
        self.iter().try_for_each(|element| element.write(out, version))
    }

    fn read_content(bytes: &mut impl ByteBuf, length: usize, version: i16) -> Result<Self> {
        let mut elements = Vec::with_capacity(length);
        for _ in 0..length {
            elements.push(T::read(bytes, version)?);
        }
        Ok(elements)
    }
}

/// A nullable struct starts with -1 for null and 1 otherwise.
impl<T: Structure> Value for Option<T> {
    fn write(&self, out: &mut impl Sink, version: i16) -> Result<()> {
        let marker: i8 = if self.is_some() { 1 } else { -1 };
        marker.write(out, version)?;
        self.iter().try_for_each(|structure| structure.write(out, version))
    }

    fn read(bytes: &mut impl ByteBuf, version: i16) -> Result<Self> {
        (i8::read(bytes, version)? >= 0).then(|| T::read(bytes, version)).transpose()
    }
}

/// The tagged fields at the end of a struct.
impl Value for BTreeMap<i32, Bytes> {
    fn write(&self, out: &mut impl Sink, _: i16) -> Result<()> {
        write_varint(out, self.len())?;
        for (tag, value) in self {
            write_varint(out, tag.cast_unsigned() as usize)?;
            write_varint(out, value.len())?;
            out.append(value);
        }
        Ok(())
    }

    fn read(bytes: &mut impl ByteBuf, _: i16) -> Result<Self> {
        let mut fields = Self::new();
        for _ in 0..read_varint(bytes)? {
            let (tag, length) = (read_varint(bytes)?, read_varint(bytes)?);
            fields.insert(tag as i32, bytes.try_get_bytes(length)?);
        }
        Ok(fields)
    }
}

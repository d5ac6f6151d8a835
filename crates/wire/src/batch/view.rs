use std::borrow::Cow;

use bytes::{Bytes, BytesMut};

use super::compression::{compress, decompress};
use super::header::{LOG_OVERHEAD, MAGIC_AT, checksum, place};
use super::{BatchError, BatchHeader, Compression, HEADER_LEN, MAGIC};

/// One record batch, borrowed; nothing is copied and the records are not looked at yet.
#[derive(Debug, Clone)]
pub struct BatchView<'a> {
    header: BatchHeader,
    bytes: &'a [u8],
}

impl<'a> BatchView<'a> {
    /// The first batch of `bytes` and what follows it.
    ///
    /// Neither the CRC nor the records are checked here.
    ///
    /// # Errors
    /// [`BatchError`] `Empty`, `Truncated`, `InvalidLength`, `OldMagic` or `UnknownMagic`.
    pub fn parse(bytes: &'a [u8]) -> Result<(Self, &'a [u8]), BatchError> {
        if bytes.is_empty() {
            return Err(BatchError::Empty);
        }
        let truncated = |needed| BatchError::Truncated { needed, available: bytes.len() };
        let Some(&magic) = bytes.get(MAGIC_AT) else {
            return Err(truncated(HEADER_LEN));
        };
        match magic as i8 {
            MAGIC => {}
            old @ 0..MAGIC => return Err(BatchError::OldMagic(old)),
            unknown => return Err(BatchError::UnknownMagic(unknown)),
        }
        let Some(head) = bytes.first_chunk::<HEADER_LEN>() else {
            return Err(truncated(HEADER_LEN));
        };
        let header = BatchHeader::read(head);
        let size = match usize::try_from(header.batch_length) {
            Ok(length) if length >= HEADER_LEN - LOG_OVERHEAD => length + LOG_OVERHEAD,
            _ => return Err(BatchError::InvalidLength(header.batch_length)),
        };
        let Some((bytes, rest)) = bytes.split_at_checked(size) else {
            return Err(truncated(size));
        };
        Ok((BatchView { header, bytes }, rest))
    }

    pub fn header(&self) -> &BatchHeader {
        &self.header
    }

    /// The bytes that [`BatchView::decompress`] allocates according to the codec's framing; 0 without compression. An upper
    /// bound for valid input, except for gzip with several members.
    pub fn decompressed_size_hint(&self) -> usize {
        self.header.compression().map_or(0, |codec| super::compression::size_hint(codec, self.payload()))
    }

    /// All bytes of the batch, header included.
    pub fn bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// The records as they were sent, possibly compressed.
    pub fn payload(&self) -> &'a [u8] {
        &self.bytes[HEADER_LEN..]
    }

    /// Appends the batch to `out` as one that begins at `base_offset`.
    pub fn put_at(&self, base_offset: i64, leader_epoch: i32, out: &mut BytesMut) {
        let start = out.len();
        out.extend_from_slice(self.bytes);
        place(&mut out[start..], base_offset, leader_epoch);
    }

    pub fn crc_is_valid(&self) -> bool {
        self.computed_crc() == self.header.crc
    }

    pub(super) fn computed_crc(&self) -> u32 {
        checksum(self.bytes)
    }

    /// The records, decompressed when they are compressed; read them with [`super::Records`].
    ///
    /// Never allocates much more than `limit` bytes, whatever the payload claims.
    ///
    /// # Errors
    /// `UnknownCompression`, `Decompression`, or `DecompressedTooLarge` beyond `limit` bytes (which
    /// holds for uncompressed records too).
    pub fn decompress(&self, limit: usize) -> Result<Cow<'a, [u8]>, BatchError> {
        decompress(self.header.compression()?, self.payload(), limit)
    }
}

/// The same batches, each with the codec that `choose` says for the one it has. `limit`: of the bytes that come out of
/// compressed ones, together.
///
/// # Errors
/// As for [`BatchView::parse`], [`decompress`] and [`compress`].
pub fn recompress(
    batches: Bytes,
    limit: usize,
    choose: impl Fn(Compression) -> Compression,
) -> Result<Bytes, BatchError> {
    let (mut out, mut left) = (BytesMut::new(), limit);
    let (mut rest, mut same) = (&batches[..], 0);
    while !rest.is_empty() {
        let (batch, after) = BatchView::parse(rest)?;
        let before = batch.header().compression()?;
        // Control batches are never compressed.
        let codec = if batch.header().is_control() { before } else { choose(before) };
        if codec != before {
            let start = batches.len() - rest.len();
            out.extend_from_slice(&batches[same..start]);
            same = batches.len() - after.len();
            let mut header = batch.header().clone();
            header.set_compression(codec);
            let is_plain = before == Compression::None;
            let records = batch.decompress(if is_plain { i32::MAX as usize } else { left })?;
            left -= if is_plain { 0 } else { records.len() };
            out.extend_from_slice(&header.assemble(&compress(codec, &records)?));
        }
        rest = after;
    }
    if same == 0 {
        return Ok(batches);
    }
    out.extend_from_slice(&batches[same..]);
    Ok(out.freeze())
}

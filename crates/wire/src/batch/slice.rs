//! Cuts a range of offsets out of record batches.

use std::ops::Range;

use bytes::BytesMut;

use super::{BatchError, BatchView, Compression, Records, header::seal};

/// Appends the records of `batches` that are in `offsets` to `out`. A compressed batch is appended whole if it has any.
///
/// A shortened batch keeps its base offset, like a compacted one, and ends with its last record.
///
/// # Errors
/// [`BatchError`] if a batch or record is malformed.
pub fn slice(mut batches: &[u8], offsets: &Range<i64>, out: &mut BytesMut) -> Result<(), BatchError> {
    while !batches.is_empty() {
        let (batch, rest) = BatchView::parse(batches)?;
        batches = rest;
        let header = batch.header();
        if header.last_offset() < offsets.start || header.base_offset >= offsets.end {
            continue;
        }
        let is_inside = offsets.contains(&header.base_offset) && offsets.contains(&header.last_offset());
        if is_inside || header.compression()? != Compression::None {
            out.extend_from_slice(batch.bytes());
        } else {
            slice_uncompressed(&batch, offsets, out)?;
        }
    }
    Ok(())
}

fn slice_uncompressed(batch: &BatchView<'_>, offsets: &Range<i64>, out: &mut BytesMut) -> Result<(), BatchError> {
    let (mut header, payload) = (batch.header().clone(), batch.payload());
    let mut records = Records::new(payload);
    let mut kept = 0..0;
    header.records_count = 0;
    while let Some(record) = records.next().transpose()? {
        let offset = header.base_offset + i64::from(record.offset_delta);
        if offset >= offsets.end {
            break;
        }
        kept.end = payload.len() - records.remaining();
        if offset < offsets.start {
            kept.start = kept.end;
        } else {
            header.records_count += 1;
            header.last_offset_delta = record.offset_delta;
        }
    }
    if header.records_count > 0 {
        let start = out.len();
        header.put(out);
        out.extend_from_slice(&payload[kept]);
        seal(&mut out[start..]);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::batch::{BatchBuilder, TimestampType, recompress};

    /// Offsets 10 to 19 and 20 to 29.
    fn two_batches() -> Vec<u8> {
        let batch = |first: i64| {
            let mut builder = BatchBuilder::new(first, 0, TimestampType::CreateTime);
            for offset in first..first + 10 {
                builder.push(offset, offset, None, Some(&offset.to_be_bytes()), std::iter::empty()).unwrap();
            }
            builder.finish()
        };
        [batch(10), batch(20)].concat()
    }

    fn sliced(batches: &[u8], offsets: Range<i64>) -> Vec<i64> {
        let mut out = BytesMut::new();
        slice(batches, &offsets, &mut out).unwrap();
        let (mut rest, mut found) = (&out[..], Vec::new());
        while !rest.is_empty() {
            let (batch, after) = BatchView::parse(rest).unwrap();
            let (header, records) = (batch.header(), batch.decompress(usize::MAX).unwrap());
            assert!(batch.crc_is_valid());
            assert_eq!(Records::new(&records).count(), header.records_count as usize);
            for record in Records::new(&records).map(Result::unwrap) {
                let offset = header.base_offset + i64::from(record.offset_delta);
                assert_eq!(record.value, Some(&offset.to_be_bytes()[..]));
                found.push(offset);
            }
            assert_eq!(found.last(), Some(&header.last_offset()));
            rest = after;
        }
        found
    }

    #[test]
    fn keeps_exactly_the_records_in_the_range() {
        let batches = two_batches();
        for (start, end) in (8..32).flat_map(|start| (start..32).map(move |end| (start, end))) {
            assert_eq!(sliced(&batches, start..end), (start.max(10)..end.min(30)).collect::<Vec<_>>());
        }
    }

    #[test]
    fn keeps_a_compressed_batch_whole() {
        let batches = recompress(two_batches().into(), usize::MAX, |_| Compression::Lz4).unwrap();
        assert_eq!(sliced(&batches, 22..24), (20..30).collect::<Vec<_>>());
    }
}

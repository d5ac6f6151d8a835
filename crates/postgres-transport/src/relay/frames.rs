//! Finds message boundaries in a byte stream without buffering large messages.

use std::{io, ops::Range};

use tokio::io::{AsyncRead, AsyncReadExt};

use crate::message::protocol_violation;

const BUFFER_BYTES: usize = 256 * 1024;
const HEADER_BYTES: usize = 5;
/// Messages up to this size are always inspected.
const SHORT_BYTES: usize = 128;

/// The start of a message.
pub(super) struct Frame {
    pub(super) tag: u8,
    /// Includes the header, and may extend beyond the bytes received so far.
    range: Range<usize>,
}

pub(super) struct Frames {
    buffer: Vec<u8>,
    /// The position of the next header, possibly beyond the buffer.
    next: usize,
    /// Messages with these tags are held back until they are complete.
    inspected: &'static [u8],
}

impl Frames {
    pub(super) fn new(inspected: &'static [u8]) -> Frames {
        Frames { buffer: Vec::with_capacity(BUFFER_BYTES), next: 0, inspected }
    }

    /// Discards [`Frames::scanned`] and reads more bytes. Returns `false` at the end of the stream.
    pub(super) async fn refill(&mut self, source: &mut (impl AsyncRead + Unpin)) -> io::Result<bool> {
        let scanned = self.scanned().len();
        self.buffer.drain(..scanned);
        self.next -= scanned;
        Ok(source.take(BUFFER_BYTES as u64).read_buf(&mut self.buffer).await? > 0)
    }

    pub(super) fn next_frame(&mut self) -> io::Result<Option<Frame>> {
        let header = self.buffer.get(self.next..).and_then(<[u8]>::first_chunk::<HEADER_BYTES>);
        let Some(&[tag, ref length @ ..]) = header else { return Ok(None) };
        let length = usize::try_from(i32::from_be_bytes(*length)).ok().filter(|length| *length >= 4);
        let range = self.next..self.next + 1 + length.ok_or_else(protocol_violation)?;
        if range.end > self.buffer.len() && (range.len() <= SHORT_BYTES || self.inspected.contains(&tag)) {
            return Ok(None);
        }
        self.next = range.end;
        Ok(Some(Frame { tag, range }))
    }

    /// The body of an inspected message.
    pub(super) fn body(&self, frame: &Frame) -> &[u8] {
        self.buffer.get(frame.range.start + HEADER_BYTES..frame.range.end).unwrap_or_default()
    }

    pub(super) fn insert_before(&mut self, frame: Frame, messages: &[u8]) {
        self.splice(frame.range.start..frame.range.start, messages);
    }

    /// Replaces an inspected message.
    pub(super) fn replace(&mut self, frame: Frame, messages: &[u8]) {
        self.splice(frame.range, messages);
    }

    /// Removes an inspected message and the bytes before it, and returns those bytes.
    pub(super) fn take_through(&mut self, frame: Frame) -> Vec<u8> {
        let before = self.buffer[..frame.range.start].to_vec();
        self.splice(0..frame.range.end, &[]);
        before
    }

    pub(super) fn prepend(&mut self, messages: &[u8]) {
        self.splice(0..0, messages);
    }

    fn splice(&mut self, range: Range<usize>, bytes: &[u8]) {
        self.next = self.next + bytes.len() - range.len();
        self.buffer.splice(range, bytes.iter().copied());
    }

    /// The bytes that are ready to be forwarded.
    pub(super) fn scanned(&self) -> &[u8] {
        &self.buffer[..self.next.min(self.buffer.len())]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn edits_do_not_depend_on_how_the_stream_is_split() {
        let input = b"B\0\0\0\x0aQ\0\0\0\x04xS\0\0\0\x04Q\0\0\0\x07abcB\0\0\0\x04";
        for size in 1..=input.len() {
            let (mut frames, mut output) = (Frames::new(b"Q"), Vec::new());
            for mut chunk in input.chunks(size) {
                assert!(frames.refill(&mut chunk).await.unwrap());
                while let Some(frame) = frames.next_frame().unwrap() {
                    let body = frames.body(&frame).to_ascii_uppercase();
                    match frame.tag {
                        b'B' => frames.insert_before(frame, b"+"),
                        b'Q' => frames.replace(frame, &body),
                        _ => {}
                    }
                }
                output.extend_from_slice(frames.scanned());
            }
            assert_eq!(output, b"+B\0\0\0\x0aQ\0\0\0\x04xS\0\0\0\x04ABC+B\0\0\0\x04", "chunks of {size}");
        }
    }
}

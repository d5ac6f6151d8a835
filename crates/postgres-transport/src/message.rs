//! Whole protocol messages, as exchanged while a connection starts.

use std::{borrow::Cow, io};

use bytes::{BufMut, BytesMut};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// Bounds the allocation when the peer is not a PostgreSQL server.
const MAX_BODY_BYTES: u32 = 1 << 20;

pub(super) trait Duplex: AsyncRead + AsyncWrite + Unpin + Send {}
impl<T: AsyncRead + AsyncWrite + Unpin + Send> Duplex for T {}

pub(super) type Stream = Box<dyn Duplex>;

pub(super) struct Message {
    pub(super) tag: u8,
    pub(super) body: Vec<u8>,
}

impl Message {
    pub(super) async fn read(stream: &mut Stream) -> io::Result<Message> {
        Ok(Message { tag: stream.read_u8().await?, body: read_body(stream).await? })
    }

    pub(super) fn fatal(sqlstate: &str, text: &str) -> Message {
        Message { tag: b'E', body: format!("SFATAL\0VFATAL\0C{sqlstate}\0M{}\0\0", text.replace('\0', "")).into() }
    }

    pub(super) fn field(&self, code: u8) -> Cow<'_, str> {
        field(&self.body, code)
    }

    pub(super) fn encode(&self, output: &mut BytesMut) {
        output.put_u8(self.tag);
        output.put_u32(self.body.len() as u32 + 4);
        output.put_slice(&self.body);
    }
}

/// A field of an ErrorResponse or NoticeResponse; empty if absent.
pub(super) fn field(body: &[u8], code: u8) -> Cow<'_, str> {
    let value = body.split(|byte| *byte == 0).find_map(|field| field.strip_prefix(&[code]));
    String::from_utf8_lossy(value.unwrap_or_default())
}

/// Reads a length, which counts itself, and the bytes that follow.
pub(super) async fn read_body(stream: &mut impl Duplex) -> io::Result<Vec<u8>> {
    let length = stream.read_u32().await?.checked_sub(4).filter(|length| *length <= MAX_BODY_BYTES);
    let mut body = vec![0; length.ok_or_else(protocol_violation)? as usize];
    stream.read_exact(&mut body).await?;
    Ok(body)
}

pub(super) async fn send(stream: &mut Stream, encode: impl FnOnce(&mut BytesMut) -> io::Result<()>) -> io::Result<()> {
    let mut output = BytesMut::new();
    encode(&mut output)?;
    stream.write_all(&output).await
}

pub(super) fn protocol_violation() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "the peer does not follow the PostgreSQL protocol")
}

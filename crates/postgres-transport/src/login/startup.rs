//! Establishes a session: tries each address, with and without TLS as `sslmode` allows.

use std::{io, net::SocketAddr};

use bytes::BytesMut;
use postgres_protocol::message::frontend;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::lookup_host,
    time::timeout,
};

use super::{authentication::authenticate, error::ConnectError, socket, tls};
use crate::{
    connection_string::{Address, SslMode, Target},
    message::{Message, Stream, protocol_violation, send},
};

/// Poolers accept these and reject most others (B103). The driver depends on the first three. The name identifies the
/// session as a gateway's until it is set up.
const PARAMETERS: [(&str, &str); 4] = [
    ("DateStyle", "ISO, MDY"),
    ("client_encoding", "UTF8"),
    ("TimeZone", "UTC"),
    ("application_name", "pgqueue-gateway startup"),
];

/// Returns a connection that has just received AuthenticationOk.
pub(crate) async fn connect(target: &Target) -> Result<Stream, ConnectError> {
    let host = match &target.address {
        Address::Tcp(host) => host.as_str(),
        // As in libpq, sslmode does not apply to Unix-domain sockets.
        Address::Unix(path) => {
            let attempt = async { start(Box::new(socket::unix(path, &target.socket).await?), target, None).await };
            return within_timeout(target, attempt).await;
        }
    };
    let mut result = Err(io::Error::other("the host name did not resolve to any address").into());
    for address in lookup_host((host, target.port)).await? {
        result = within_timeout(target, negotiate(address, target)).await;
        if !matches!(result, Err(ConnectError::Io(_))) {
            break;
        }
    }
    result
}

async fn within_timeout(
    target: &Target,
    attempt: impl Future<Output = Result<Stream, ConnectError>>,
) -> Result<Stream, ConnectError> {
    let Some(limit) = target.socket.connect_timeout else { return attempt.await };
    timeout(limit, attempt).await.map_err(|_| io::Error::new(io::ErrorKind::TimedOut, "connect_timeout expired"))?
}

async fn negotiate(address: SocketAddr, target: &Target) -> Result<Stream, ConnectError> {
    let mode = target.tls.mode;
    let (socket, encrypt) = open(address, target, mode >= SslMode::Prefer).await?;
    if !encrypt && mode >= SslMode::Require {
        let reason = "the server does not support TLS; set ssl = on in PostgreSQL, or use sslmode=disable";
        return Err(ConnectError::Parameter(reason.to_owned()));
    }
    let has_alternative = mode == SslMode::Allow || (mode == SslMode::Prefer && encrypt);
    let first_error = match secure_and_start(socket, target, encrypt).await {
        Err(error) if has_alternative && may_depend_on_encryption(&error) => error,
        result => return result,
    };
    let (socket, encrypt) = open(address, target, !encrypt).await?;
    match secure_and_start(socket, target, encrypt).await {
        Ok(stream) if matches!(first_error, ConnectError::Handshake(_)) => {
            tracing::warn!(
                target: "store::database::transport::startup",
                server = %target,
                error = %first_error,
                "the TLS connection to PostgreSQL failed; continuing unencrypted because sslmode is prefer"
            );
            Ok(stream)
        }
        Err(_) if !encrypt => Err(first_error),
        result => result,
    }
}

/// A wrong password is not sent again, least of all unencrypted. Classes 53 and 57: the server is full or starting.
fn may_depend_on_encryption(error: &ConnectError) -> bool {
    match error {
        ConnectError::Handshake(_) => true,
        ConnectError::Server(response) => !["53", "57"].iter().any(|code| response.field(b'C').starts_with(code)),
        _ => false,
    }
}

/// Also returns whether the server expects a TLS handshake.
async fn open(address: SocketAddr, target: &Target, request_tls: bool) -> io::Result<(Stream, bool)> {
    let mut socket: Stream = Box::new(socket::tcp(address, &target.socket).await?);
    if !request_tls || target.tls.direct {
        return Ok((socket, request_tls));
    }
    let mut request = BytesMut::new();
    frontend::ssl_request(&mut request);
    socket.write_all(&request).await?;
    // Unbuffered, so that plaintext after this byte cannot pass for encrypted data.
    match socket.read_u8().await? {
        b'S' => Ok((socket, true)),
        b'N' => Ok((socket, false)),
        b'E' => Err(io::Error::other("the server responded to the TLS request with an error; see its log")),
        _ => Err(protocol_violation()),
    }
}

async fn secure_and_start(socket: Stream, target: &Target, encrypt: bool) -> Result<Stream, ConnectError> {
    let (stream, binding) = if encrypt { tls::handshake(socket, target).await? } else { (socket, None) };
    start(stream, target, binding).await
}

async fn start(mut stream: Stream, target: &Target, binding: Option<Vec<u8>>) -> Result<Stream, ConnectError> {
    let mut parameters = vec![("user", target.user.as_str()), ("database", target.database.as_str())];
    parameters.extend(PARAMETERS);
    parameters.extend(target.options.as_deref().map(|options| ("options", options)));
    send(&mut stream, |output| frontend::startup_message(parameters, output)).await?;
    authenticate(&mut stream, target, binding).await?;
    Ok(stream)
}

/// Reads up to and including ReadyForQuery.
pub(crate) async fn read_until_ready(stream: &mut Stream) -> Result<Vec<Message>, ConnectError> {
    let mut messages: Vec<Message> = Vec::new();
    while messages.last().is_none_or(|message| message.tag != b'Z') {
        match Message::read(stream).await? {
            error if error.tag == b'E' => return Err(ConnectError::Server(error)),
            message => messages.push(message),
        }
    }
    Ok(messages)
}

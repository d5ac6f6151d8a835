//! One connection to a broker: framing, version negotiation and timeouts.

use std::{
    fmt::Display,
    io::{self, ErrorKind, Read, Write},
    net::{TcpStream, ToSocketAddrs},
    time::{Duration, Instant},
};

use bytes::{BufMut, Bytes, BytesMut};
use kafka_protocol::{
    messages::{ApiKey, ApiVersionsRequest, RequestHeader, ResponseHeader, api_versions_response::ApiVersion},
    protocol::{Decodable, Encodable, HeaderVersion, Request, StrBytes},
};

use super::{Address, tls::Tls};
use crate::{
    error::{Error, Result, check},
    interrupt,
};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// Kafka's responses are far smaller. Text from a server of another protocol exceeds it.
const MAX_RESPONSE_BYTES: usize = 256 << 20;

/// How long to wait for the broker.
#[derive(Clone, Copy)]
pub(super) struct Wait {
    pub(super) deadline: Instant,
    pub(super) interruptible: bool,
}

impl Wait {
    /// Never zero, which sockets reject as a timeout.
    fn remaining(self) -> Duration {
        self.deadline.saturating_duration_since(Instant::now()).max(Duration::from_millis(1))
    }
}

trait Stream: Read + Write {}
impl<T: Read + Write> Stream for T {}

pub(super) struct Connection {
    pub(super) address: Address,
    pub(super) api_versions: Vec<ApiVersion>,
    /// When to reconnect because the SASL session is about to end (KIP-368).
    pub(super) expires: Option<Instant>,
    pub(super) is_ipv4: bool,
    stream: Box<dyn Stream>,
    client_id: StrBytes,
    correlation_id: i32,
}

impl Connection {
    pub(super) fn open(address: &Address, client_id: StrBytes, tls: Option<&Tls>, wait: Wait) -> Result<Connection> {
        let failed = |error: io::Error| Error::Unavailable(format!("cannot connect to {address}: {error}"));
        let socket = connect(address, wait).map_err(failed)?;
        let options = socket.try_clone().map_err(failed)?;
        set_timeouts(&options, wait.remaining().min(CONNECT_TIMEOUT)).map_err(failed)?;
        let stream: Box<dyn Stream> = match tls {
            Some(tls) => Box::new(tls.handshake(address, socket)?),
            None => Box::new(socket),
        };
        set_timeouts(&options, interrupt::CHECK_INTERVAL).and_then(|()| options.set_nodelay(true)).map_err(failed)?;
        let mut connection = Connection {
            address: address.clone(),
            api_versions: Vec::new(),
            expires: None,
            is_ipv4: options.peer_addr().map_err(failed)?.is_ipv4(),
            stream,
            client_id,
            correlation_id: 0,
        };
        let request = ApiVersionsRequest::default()
            .with_client_software_name(env!("CARGO_BIN_NAME").into())
            .with_client_software_version(env!("CARGO_PKG_VERSION").into());
        let response = connection.call(&request, wait)?;
        check(response.error_code)?;
        connection.api_versions = response.api_keys;
        Ok(connection)
    }

    pub(super) fn is_expired(&self) -> bool {
        self.expires.is_some_and(|expires| expires <= Instant::now())
    }

    pub(super) fn call<R: Request>(&mut self, request: &R, wait: Wait) -> Result<R::Response> {
        let version = self.send(request, wait)?;
        let mut frame = self.read_frame(wait)?;
        let header = ResponseHeader::decode(&mut frame, R::Response::header_version(version));
        if header.map_err(|error| self.malformed(error))?.correlation_id != self.correlation_id {
            return Err(self.malformed("wrong correlation ID"));
        }
        R::Response::decode(&mut frame, version).map_err(|error| self.malformed(error))
    }

    /// Returns the version used.
    fn send<R: Request>(&mut self, request: &R, wait: Wait) -> Result<i16> {
        let version = self.version(R::KEY, R::VERSIONS.max)?;
        self.correlation_id = self.correlation_id.wrapping_add(1);
        let header = RequestHeader::default()
            .with_request_api_key(R::KEY)
            .with_request_api_version(version)
            .with_correlation_id(self.correlation_id)
            .with_client_id(Some(self.client_id.clone()));
        let mut frame = BytesMut::new();
        frame.put_i32(0);
        header
            .encode(&mut frame, R::header_version(version))
            .and_then(|()| request.encode(&mut frame, version))
            .map_err(|error| Error::Invalid(format!("cannot encode a request for {}: {error}", self.address)))?;
        let size = (frame.len() - 4) as u32;
        frame[..4].copy_from_slice(&size.to_be_bytes());
        self.transfer(frame.len(), wait, &mut |stream, done| stream.write(&frame[done..]))?;
        Ok(version)
    }

    /// Later versions of the listed APIs identify topics by ID or move fields into arrays.
    fn version(&self, key: i16, newest: i16) -> Result<i16> {
        let api = ApiKey::try_from(key);
        let newest = match api {
            Ok(ApiKey::ApiVersions) => return Ok(3),
            Ok(ApiKey::FindCoordinator) => 3,
            Ok(ApiKey::DeleteTopics) => 5,
            Ok(ApiKey::OffsetFetch) => 7,
            Ok(ApiKey::OffsetCommit) => 8,
            Ok(ApiKey::ListOffsets) => 9,
            Ok(ApiKey::Metadata) => 12,
            _ => newest,
        };
        let offered = self.api_versions.iter().find(|api| api.api_key == key && api.min_version <= newest);
        offered.map(|api| api.max_version.min(newest)).ok_or_else(|| {
            let name = api.map_or_else(|()| key.to_string(), |api| format!("{api:?}"));
            Error::Invalid(format!("{} does not support a usable version of the {name} API", self.address))
        })
    }

    fn read_frame(&mut self, wait: Wait) -> Result<Bytes> {
        let mut prefix = [0; 4];
        self.transfer(prefix.len(), wait, &mut |stream, done| stream.read(&mut prefix[done..]))?;
        let size = u32::from_be_bytes(prefix) as usize;
        if let [0x15, 0x03, ..] = prefix {
            return Err(Error::Invalid(format!("{} uses TLS: set security.protocol to SSL or SASL_SSL", self.address)));
        }
        if size > MAX_RESPONSE_BYTES {
            return Err(self.malformed(format!("it claims to be {size} bytes long; is this a Kafka listener?")));
        }
        let mut frame = vec![0; size];
        self.transfer(size, wait, &mut |stream, done| stream.read(&mut frame[done..]))?;
        Ok(frame.into())
    }

    /// Repeats `step`, which reads or writes from the given position, until `length` bytes are transferred.
    fn transfer(&mut self, length: usize, wait: Wait, step: &mut Step<'_>) -> Result<()> {
        let address = &self.address;
        let mut done = 0;
        while done < length {
            match step(&mut *self.stream, done) {
                Ok(0) => {
                    let hint = "if this persists, check security.protocol";
                    return Err(Error::Unavailable(format!("{address} closed the connection ({hint})")));
                }
                Ok(count) => done += count,
                Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => {
                    if wait.interruptible {
                        interrupt::check()?;
                    }
                    if Instant::now() >= wait.deadline {
                        return Err(Error::Unavailable(format!("{address} did not respond in time")));
                    }
                }
                Err(error) => {
                    let lost = || Error::Unavailable(format!("the connection to {address} failed: {error}"));
                    return Err(Tls::rejection(address, &error).unwrap_or_else(lost));
                }
            }
        }
        Ok(())
    }

    fn malformed(&self, reason: impl Display) -> Error {
        Error::Invalid(format!("malformed response from {}: {reason}", self.address))
    }
}

type Step<'a> = dyn FnMut(&mut dyn Stream, usize) -> io::Result<usize> + 'a;

/// Tries every IP address of the host.
fn connect(address: &Address, wait: Wait) -> io::Result<TcpStream> {
    let mut failure = io::Error::other("the host has no IP address");
    for ip in (address.host.as_str(), address.port).to_socket_addrs()? {
        match TcpStream::connect_timeout(&ip, wait.remaining().min(CONNECT_TIMEOUT)) {
            // A socket can connect to itself if the port is in the ephemeral range and the broker is not listening yet.
            Ok(socket) if socket.local_addr()? == ip => failure = ErrorKind::ConnectionRefused.into(),
            Ok(socket) => return Ok(socket),
            Err(error) => failure = error,
        }
    }
    Err(failure)
}

fn set_timeouts(socket: &TcpStream, timeout: Duration) -> io::Result<()> {
    socket.set_read_timeout(Some(timeout))?;
    socket.set_write_timeout(Some(timeout))
}

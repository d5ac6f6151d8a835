//! A loopback port for a server that runs in another process.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};

use socket2::{Domain, Socket, Type};

/// A port that the kernel assigns to no other socket while this value exists, also while its server is stopped.
///
/// The reservation is a socket that is bound but does not listen. A server that sets `SO_REUSEADDR` can still bind the
/// port, and connections are refused until it does. Only Linux allows this; elsewhere the port is merely free at first.
#[derive(Debug)]
pub struct ReservedPort {
    number: u16,
    _reservation: Option<Socket>,
}

impl ReservedPort {
    /// # Errors
    /// If no port of 127.0.0.1 can be bound.
    pub fn new() -> io::Result<ReservedPort> {
        let socket = Socket::new(Domain::IPV4, Type::STREAM, None)?;
        socket.set_reuse_address(true)?;
        socket.bind(&SocketAddr::from((Ipv4Addr::LOCALHOST, 0)).into())?;
        let address = socket.local_addr()?.as_socket().ok_or(io::ErrorKind::AddrNotAvailable)?;
        Ok(ReservedPort { number: address.port(), _reservation: cfg!(target_os = "linux").then_some(socket) })
    }

    #[must_use]
    pub fn number(&self) -> u16 {
        self.number
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn a_server_can_bind_the_port_repeatedly() {
        let port = ReservedPort::new().unwrap();
        let address = (Ipv4Addr::LOCALHOST, port.number());
        assert_eq!(TcpStream::connect(address).unwrap_err().kind(), io::ErrorKind::ConnectionRefused);
        for _ in 0..2 {
            let _server = TcpListener::bind(address).unwrap();
            TcpStream::connect(address).unwrap();
        }
    }

    #[test]
    fn the_kernel_does_not_assign_the_port_again() {
        let reserved: Vec<_> = (0..100).map(|_| ReservedPort::new().unwrap()).collect();
        for _ in 0..5_000 {
            let assigned = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap().local_addr().unwrap().port();
            assert!(reserved.iter().all(|port| port.number() != assigned), "port {assigned} was reserved");
        }
    }
}

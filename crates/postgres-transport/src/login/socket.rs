//! Opens TCP and Unix-domain sockets.

use std::{io, net::SocketAddr};

use nix::unistd::{Uid, User};
use socket2::{SockRef, TcpKeepalive};
use tokio::net::{TcpStream, UnixStream};

use crate::connection_string::SocketOptions;

pub(super) async fn tcp(address: SocketAddr, options: &SocketOptions) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(address).await?;
    // A COPY ends with two small writes. Nagle's algorithm would delay the second by 40 ms.
    stream.set_nodelay(true)?;
    // Some sandboxed kernels lack these options.
    if let Err(error) = set_timeouts(&SockRef::from(&stream), options) {
        tracing::warn!(
            target: "store::database::transport::socket",
            %error,
            "cannot set TCP keepalive options; detecting an unreachable PostgreSQL server will take longer"
        );
    }
    Ok(stream)
}

fn set_timeouts(socket: &SockRef<'_>, options: &SocketOptions) -> io::Result<()> {
    if options.keepalives {
        let mut keepalive = TcpKeepalive::new();
        if let Some(idle) = options.keepalives_idle {
            keepalive = keepalive.with_time(idle);
        }
        if let Some(interval) = options.keepalives_interval {
            keepalive = keepalive.with_interval(interval);
        }
        if let Some(count) = options.keepalives_count {
            keepalive = keepalive.with_retries(count);
        }
        socket.set_tcp_keepalive(&keepalive)?;
    }
    #[cfg(target_os = "linux")]
    socket.set_tcp_user_timeout(options.user_timeout)?;
    Ok(())
}

pub(super) async fn unix(path: &str, options: &SocketOptions) -> io::Result<UnixStream> {
    let path = path.strip_prefix('@').map_or_else(|| path.to_owned(), |name| format!("\0{name}"));
    let stream = UnixStream::connect(path).await?;
    if let Some(required) = &options.required_peer {
        let uid = Uid::from_raw(stream.peer_cred()?.uid());
        let actual = User::from_uid(uid)?.map_or_else(|| format!("user ID {uid}"), |user| user.name);
        if actual != *required {
            return Err(io::Error::other(format!("requirepeer={required}, but the server runs as {actual}")));
        }
    }
    Ok(stream)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::connection_string::targets;

    #[tokio::test]
    async fn sockets_have_the_default_or_the_configured_timeouts() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        for (text, expected) in [
            ("host=a", [10, 5, 15]),
            ("host=a keepalives_idle=7 keepalives_interval=2 tcp_user_timeout=9000", [7, 2, 9]),
        ] {
            let stream = tcp(listener.local_addr().unwrap(), &targets(text, true).unwrap()[0].socket).await.unwrap();
            let socket = SockRef::from(&stream);
            assert!(stream.nodelay().unwrap() && socket.keepalive().unwrap());
            assert_eq!(socket.tcp_keepalive_time().unwrap().as_secs(), expected[0]);
            assert_eq!(socket.tcp_keepalive_interval().unwrap().as_secs(), expected[1]);
            #[cfg(target_os = "linux")]
            assert_eq!(socket.tcp_user_timeout().unwrap().unwrap().as_secs(), expected[2]);
        }
    }
}

//! Tells systemd, or whoever started the process in its manner, how far it is: the protocol of sd_notify(3), one datagram
//! for each change to the socket that NOTIFY_SOCKET names.

use std::{ffi::OsStr, io, os::unix::net::UnixDatagram};

use tracing::warn;

/// Sends `state`, such as `READY=1`; nothing where nobody asked for it.
pub(crate) fn notify(state: &str) {
    let Some(socket) = std::env::var_os("NOTIFY_SOCKET").filter(|socket| !socket.is_empty()) else { return };
    if let Err(error) = send(&socket, state) {
        // A manager that waits for READY=1 ends the process; this line then says why.
        warn!(%error, ?socket, state, "cannot notify the service manager through NOTIFY_SOCKET");
    }
}

fn send(socket: &OsStr, state: &str) -> io::Result<()> {
    let sender = UnixDatagram::unbound()?;
    #[cfg(target_os = "linux")]
    {
        use std::os::{
            linux::net::SocketAddrExt,
            unix::{ffi::OsStrExt, net::SocketAddr},
        };
        // An at sign stands for the zero byte of an abstract name.
        if let Some(name) = socket.as_bytes().strip_prefix(b"@") {
            return sender.send_to_addr(state.as_bytes(), &SocketAddr::from_abstract_name(name)?).map(drop);
        }
    }
    sender.send_to(state.as_bytes(), socket).map(drop)
}

//! A Unix-domain socket that only this process can use.

use std::{
    fs::{self, DirBuilder},
    io,
    os::unix::fs::DirBuilderExt,
    path::PathBuf,
    time::Duration,
};

use sqlx::postgres::{PgConnectOptions, PgSslMode};
use tokio::net::{UnixListener, UnixStream};

/// Only a part of the socket's name.
const PORT: u16 = 1;
const ACCEPT_RETRY: Duration = Duration::from_millis(100);

/// An abstract socket needs no writable file system.
const ABSTRACT: bool = cfg!(target_os = "linux");

pub(super) struct Listener {
    socket: UnixListener,
    directory: PathBuf,
}

impl Listener {
    pub(super) fn bind() -> io::Result<Listener> {
        let name = format!("pgqueue-{:016x}", rand::random::<u64>());
        let directory = if ABSTRACT { PathBuf::from(format!("\0{name}")) } else { std::env::temp_dir().join(name) };
        if !ABSTRACT {
            DirBuilder::new().mode(0o700).create(&directory)?;
        }
        Ok(Listener { socket: UnixListener::bind(directory.join(format!(".s.PGSQL.{PORT}")))?, directory })
    }

    pub(super) fn driver_options(&self) -> PgConnectOptions {
        PgConnectOptions::new_without_pgpass().socket(&self.directory).port(PORT).ssl_mode(PgSslMode::Disable)
    }

    /// Closes connections from other processes without reading from them.
    pub(super) async fn accept(&self) -> UnixStream {
        loop {
            match self.socket.accept().await {
                Ok((stream, _)) if is_from_this_process(&stream) => return stream,
                Ok(_) => {}
                Err(error) => {
                    tracing::warn!(
                        target: "store::database::transport::listener",
                        %error,
                        "cannot open a socket for a PostgreSQL connection; retrying"
                    );
                    tokio::time::sleep(ACCEPT_RETRY).await;
                }
            }
        }
    }
}

/// Some systems report no process ID. The relay's token protects the socket there.
fn is_from_this_process(stream: &UnixStream) -> bool {
    stream.peer_cred().is_ok_and(|peer| peer.pid().is_none_or(|pid| u32::try_from(pid) == Ok(std::process::id())))
}

impl Drop for Listener {
    fn drop(&mut self) {
        if !ABSTRACT {
            let _ = fs::remove_dir_all(&self.directory);
        }
    }
}

//! Cleans up after an owner that was killed.
//!
//! The process ID in `postmaster.pid` proves nothing: in a restarted container, it usually belongs to another process.
//! Instead, `initdb` and the server inherit a locked file as their standard input. The lock is free exactly when none
//! of their processes is left.

use std::{
    fs::{self, File, TryLockError},
    io,
    path::Path,
    thread,
    time::{Duration, Instant},
};

use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};

use crate::{
    Error,
    os_user::OsUser,
    publish::{DATA, UNFINISHED},
};

const STOP_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Shuts down a server that is still running, and returns the locked file for the next one to inherit.
pub(super) fn stop_processes(dir: &Path, user: &OsUser) -> Result<File, Error> {
    let path = dir.join("postgres.lock");
    let file = File::create(&path).map_err(|error| Error::io(&path, error))?;
    user.own(&path)?;
    let (deadline, mut signaled) = (Instant::now() + STOP_TIMEOUT, false);
    loop {
        match file.try_lock() {
            Ok(()) => return Ok(file),
            Err(TryLockError::Error(error)) => return Err(Error::io(path, error)),
            Err(TryLockError::WouldBlock) if Instant::now() >= deadline => return Err(Error::InUse(dir.to_owned())),
            Err(TryLockError::WouldBlock) => {}
        }
        if let Some(postmaster) = postmaster(dir).filter(|_| !signaled) {
            let _ = kill(postmaster, Signal::SIGINT);
            signaled = true;
        }
        thread::sleep(POLL_INTERVAL);
    }
}

fn postmaster(dir: &Path) -> Option<Pid> {
    let status =
        [DATA, UNFINISHED].iter().find_map(|data| fs::read_to_string(dir.join(data).join("postmaster.pid")).ok())?;
    status.lines().next()?.parse().ok().filter(|id| *id > 1).map(Pid::from_raw)
}

/// Call only after [`stop_processes`]. A socket's lock file names its data directory; another server's is left alone.
pub(super) fn remove_lock_files(data: &Path, socket_dir: &Path, port: u16) -> Result<(), Error> {
    let socket_lock = socket_dir.join(format!(".s.PGSQL.{port}.lock"));
    let names_our_data = || fs::read_to_string(&socket_lock).is_ok_and(|text| text.lines().nth(1) == data.to_str());
    let is_ours = data.parent() == Some(socket_dir) || names_our_data();
    for path in [data.join("postmaster.pid")].into_iter().chain(is_ours.then_some(socket_lock)) {
        match fs::remove_file(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(Error::io(path, error)),
            _ => {}
        }
    }
    Ok(())
}

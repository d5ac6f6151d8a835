//! The duties of a container's first process.
//!
//! Process 1 inherits every orphan, such as those of health checks, and must reap them. Doing that inside the gateway
//! would also reap the children that the gateway itself waits for, so process 1 runs the gateway as its child.

use std::{env, os::unix::process::CommandExt, process};

use nix::{
    sys::{
        signal::{Signal, kill},
        wait::{WaitPidFlag, WaitStatus, waitpid},
    },
    unistd::Pid,
};
use tokio::signal::unix::{SignalKind, signal};

use crate::{failure::Failure, signals::Signals};

/// Returns the gateway's exit code, or `None` immediately if this is not process 1.
pub(crate) fn run_if_pid_1() -> Result<Option<u8>, Failure> {
    if process::id() != 1 {
        return Ok(None);
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(Failure::failed)?;
    runtime.block_on(supervise()).map(Some)
}

async fn supervise() -> Result<u8, Failure> {
    let mut signals = Signals::new()?;
    let mut exits = signal(SignalKind::child()).map_err(Failure::failed)?;
    let mut arguments = env::args_os();
    let name = arguments.next().unwrap_or_default();
    let mut command = process::Command::new(env::current_exe().unwrap_or_else(|_| name.clone().into()));
    // In its own process group, the gateway receives Ctrl-C once. A second signal would interrupt its shutdown.
    let child = command.arg0(name).args(arguments).process_group(0).spawn();
    let child = child.map_err(|error| Failure::failed(format!("cannot start the gateway from process 1: {error}")))?;
    let gateway = Pid::from_raw(child.id().cast_signed());
    let mut is_stopping = false;
    loop {
        match waitpid(None, Some(WaitPidFlag::WNOHANG)).map_err(Failure::failed)? {
            WaitStatus::Exited(pid, code) if pid == gateway => return Ok(code as u8),
            // The gateway had not installed its signal handlers yet.
            WaitStatus::Signaled(pid, Signal::SIGTERM, _) if pid == gateway && is_stopping => return Ok(0),
            WaitStatus::Signaled(pid, signal, _) if pid == gateway => return Ok(128 + signal as u8),
            WaitStatus::StillAlive => tokio::select! {
                _ = exits.recv() => {}
                _ = signals.next() => is_stopping = kill(gateway, Signal::SIGTERM).is_ok(),
            },
            _ => {}
        }
    }
}

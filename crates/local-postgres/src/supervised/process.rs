//! The `postgres` child process.

use std::{
    io::{BufRead, BufReader},
    os::unix::process::CommandExt,
    process::{Child, ChildStderr, Command, Stdio},
    thread::{self, JoinHandle},
};

use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};

use crate::Error;

/// Dropping it shuts the server down and waits for that.
#[derive(Debug)]
pub(super) struct Process {
    child: Child,
    /// Returns the server's last FATAL or PANIC line.
    log_reader: Option<JoinHandle<Option<String>>>,
}

impl Process {
    pub(super) fn spawn(mut command: Command, log: fn(&str)) -> Result<Self, Error> {
        // In its own process group, the server does not receive Ctrl-C before the gateway has written its last records.
        command.stdout(Stdio::null()).stderr(Stdio::piped()).process_group(0);
        let mut child = command.spawn().map_err(|error| Error::io(command.get_program(), error))?;
        let reader = child.stderr.take().map(|output| thread::Builder::new().spawn(move || forward_log(output, log)));
        // After an error, dropping this stops the server.
        let mut process = Self { child, log_reader: None };
        let failed = |error| Error::Program {
            program: "postgres".to_owned(),
            message: format!("cannot create a thread for its log: {error}"),
        };
        process.log_reader = reader.transpose().map_err(failed)?;
        Ok(process)
    }

    pub(super) fn check_running(&mut self) -> Result<(), Error> {
        let Some(status) = self.child.try_wait().map_err(|error| Error::io("postgres", error))? else { return Ok(()) };
        // After a signal, the server's children can keep the log open, and the log does not have the reason.
        let reason = self.log_reader.take().filter(|_| status.code() == Some(1)).and_then(|log| log.join().ok()?);
        Err(Error::Exited(reason.unwrap_or_else(|| status.to_string())))
    }

    /// Performs a fast shutdown, which ends with a checkpoint.
    pub(super) fn stop(&mut self) -> Result<(), Error> {
        self.check_running()?;
        let failed = |error| Error::io("postgres", error);
        kill(Pid::from_raw(self.child.id().cast_signed()), Signal::SIGINT).map_err(|errno| failed(errno.into()))?;
        if !self.child.wait().map_err(failed)?.success() {
            return self.check_running();
        }
        if let Some(log_reader) = self.log_reader.take() {
            let _ = log_reader.join();
        }
        Ok(())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // The server has either stopped before, or logged why its shutdown failed.
        let _ = self.stop();
    }
}

fn forward_log(output: ChildStderr, log: fn(&str)) -> Option<String> {
    let mut last_fatal = None;
    for line in BufReader::new(output).split(b'\n').map_while(Result::ok) {
        let line = String::from_utf8_lossy(&line);
        log(&line);
        if line.contains("FATAL:") || line.contains("PANIC:") {
            last_fatal = Some(line.into_owned());
        }
    }
    last_fatal
}

//! Database passwords from a file or a command. They are reloaded periodically, so they can change while the gateway runs.

use std::{
    collections::HashMap,
    fs, io,
    path::PathBuf,
    process::Stdio,
    sync::{Mutex, PoisonError},
    time::Duration,
};

use futures::future::BoxFuture;
use postgres_transport::{Login, PasswordSource, has_password};
use tokio::{
    io::{AsyncRead, AsyncReadExt},
    process::Command,
    sync::watch,
    time::{sleep, timeout},
};
use tokio_util::task::AbortOnDropHandle;

use crate::{
    config::PostgresConfig,
    error::{Backoff, StoreError},
};

const COMMAND_TIMEOUT: Duration = Duration::from_secs(30);

/// The pauses between attempts until a password has been read.
const FIRST_RETRY: Duration = Duration::from_millis(250);
const LONGEST_RETRY: Duration = Duration::from_secs(4);

/// The number of characters that are logged from the end of a command's standard error.
const LOGGED_STDERR: usize = 2000;

#[derive(Default)]
pub(crate) struct Password {
    source: Option<Source>,
    /// A token can be valid for only one host and user, so each login has its own.
    logins: Mutex<HashMap<Login, Refresher>>,
}

/// `None` until the first attempt has ended. An error never replaces a password.
type Latest = Option<Result<String, String>>;

/// The results of the command for one login, and the task that runs it.
type Refresher = (watch::Receiver<Latest>, AbortOnDropHandle<()>);

#[derive(Clone)]
enum Source {
    File(PathBuf),
    /// A shell command.
    Command(String),
}

impl Password {
    /// # Errors
    /// [`StoreError::InvalidConfig`] if the URL contains a password too.
    pub(super) fn new(config: &PostgresConfig, url: &str) -> Result<Password, StoreError> {
        let file = config.database_password_file.clone().map(Source::File);
        let source = file.or_else(|| config.database_password_command.clone().map(Source::Command));
        if source.is_some() && has_password(url) {
            let reason = "--database-url must not contain a password when --database-password-file or \
                 --database-password-command is set";
            return Err(StoreError::InvalidConfig(reason.to_owned()));
        }
        Ok(Password { source, ..Password::default() })
    }

    /// The latest password for this server, or `None` if neither option is set. The first call for a server waits for it.
    ///
    /// # Errors
    /// The reason why no password could be read so far. It contains no secret.
    async fn latest(&self, login: Login) -> Result<Option<String>, String> {
        let Some(source) = &self.source else { return Ok(None) };
        let mut latest = self.subscribe(source, login);
        let latest = latest.wait_for(Option::is_some).await.map_err(|error| error.to_string())?;
        latest.clone().transpose()
    }

    /// Reading continues in a task, because a command can take longer than a connection attempt may.
    fn subscribe(&self, source: &Source, login: Login) -> watch::Receiver<Latest> {
        let mut logins = self.logins.lock().unwrap_or_else(PoisonError::into_inner);
        let (latest, _) = logins.entry(login).or_insert_with_key(|login| {
            let (sender, latest) = watch::channel(None);
            (latest, AbortOnDropHandle::new(tokio::spawn(reload(source.clone(), login.clone(), sender))))
        });
        latest.clone()
    }
}

impl PasswordSource for Password {
    fn password(&self, login: Login) -> BoxFuture<'_, Result<Option<String>, String>> {
        Box::pin(self.latest(login))
    }
}

/// Logs a failure or the command's standard error when it differs from that of the previous attempt.
async fn reload(source: Source, login: Login, latest: watch::Sender<Latest>) {
    let mut backoff = Backoff::new(FIRST_RETRY, LONGEST_RETRY);
    let mut previous = (None, String::new());
    loop {
        let (password, stderr) = source.read(&login).await;
        let outcome = (password.as_ref().err().cloned(), stderr);
        let (host, port) = (login.host.as_str(), login.port);
        match &outcome {
            outcome if *outcome == previous => {}
            (Some(reason), stderr) => tracing::warn!(
                host,
                port,
                reason,
                stderr = (!stderr.is_empty()).then_some(stderr.as_str()),
                "cannot read the database password; new connections use the last password that was read, if any"
            ),
            (None, stderr) if stderr.is_empty() => {}
            (None, stderr) => tracing::warn!(host, port, stderr, "--database-password-command wrote to standard error"),
        }
        previous = outcome;
        let had_password = matches!(*latest.borrow(), Some(Ok(_)));
        let pause = if had_password || password.is_ok() { source.interval() } else { backoff.next_delay() };
        if password.is_ok() || !had_password {
            latest.send_replace(Some(password));
        }
        sleep(pause).await;
    }
}

impl Source {
    fn interval(&self) -> Duration {
        match self {
            Source::File(_) => Duration::from_secs(5),
            Source::Command(_) => Duration::from_secs(60),
        }
    }

    /// Also returns a command's standard error. It is not part of the error, which the health endpoint shows to anyone.
    async fn read(&self, login: &Login) -> (Result<String, String>, String) {
        let (mut stdout, mut stderr) = (Vec::new(), Vec::new());
        let (result, option) = match self {
            Source::File(path) => (fs::read(path).map(|bytes| stdout = bytes), "--database-password-file"),
            Source::Command(command) => {
                (run(command, login, &mut stdout, &mut stderr).await, "--database-password-command")
            }
        };
        let stderr = loggable(&stderr, &stdout);
        let password = result.map_err(|error| error.to_string()).and_then(|()| {
            let text = str::from_utf8(&stdout).map_err(|_| "the password is not valid UTF-8")?;
            let password = text.trim_end_matches(['\r', '\n']);
            if password.is_empty() { Err("the password is empty".to_owned()) } else { Ok(password.to_owned()) }
        });
        (password.map_err(|reason| format!("{option}: {reason}")), stderr)
    }
}

/// The buffers keep the output of a command that times out.
async fn run(command: &str, login: &Login, stdout: &mut Vec<u8>, stderr: &mut Vec<u8>) -> io::Result<()> {
    let mut child = Command::new("/bin/sh")
        .args(["-c", command])
        .env("PGQUEUE_DB_HOST", &login.host)
        .env("PGQUEUE_DB_PORT", login.port.to_string())
        .env("PGQUEUE_DB_USER", &login.user)
        .env("PGQUEUE_DB_NAME", &login.database)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()?;
    let output = (read_all(child.stdout.take(), stdout), read_all(child.stderr.take(), stderr));
    let finished = timeout(COMMAND_TIMEOUT, async { tokio::try_join!(child.wait(), output.0, output.1) }).await;
    let (status, (), ()) = finished.map_err(|_| io::Error::other(format!("timed out after {COMMAND_TIMEOUT:?}")))??;
    if status.success() { Ok(()) } else { Err(io::Error::other(status.to_string())) }
}

async fn read_all(pipe: Option<impl AsyncRead + Unpin>, buffer: &mut Vec<u8>) -> io::Result<()> {
    let Some(mut pipe) = pipe else { return Ok(()) };
    while pipe.read_buf(buffer).await? > 0 {}
    Ok(())
}

/// The end of `stderr` without the password, which a command that traces itself prints there too.
fn loggable(stderr: &[u8], stdout: &[u8]) -> String {
    let mut text = String::from_utf8_lossy(stderr).trim().to_owned();
    for secret in String::from_utf8_lossy(stdout).lines().map(str::trim).filter(|line| !line.is_empty()) {
        text = text.replace(secret, "***");
    }
    text.chars().skip(text.chars().count().saturating_sub(LOGGED_STDERR)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn read(command: &str) -> (Result<String, String>, String) {
        Source::Command(command.to_owned()).read(&Login::default()).await
    }

    #[tokio::test]
    async fn what_a_command_prints_is_the_password() {
        assert_eq!(read("echo ' a b'").await.0, Ok(" a b".to_owned()));
        for (command, reason) in
            [("echo", "the password is empty"), ("echo secret; exit 3", "3"), ("printf '\\377'", "not valid UTF-8")]
        {
            let refused = read(command).await.0.unwrap_err();
            assert!(refused.contains(reason) && !refused.contains("secret"), "{command}: {refused}");
        }
        let (missing, _) = Source::File("/nowhere".into()).read(&Login::default()).await;
        assert!(missing.unwrap_err().contains("--database-password-file"));
    }

    #[tokio::test]
    async fn standard_error_is_bounded_and_omits_the_password() {
        assert_eq!(read("set -x; echo secret").await.1, "+ echo ***");
        let (password, stderr) = read("seq 100000 >&2; exit 1").await;
        assert!(password.is_err() && stderr.len() == LOGGED_STDERR && stderr.ends_with("100000"), "{stderr}");
    }
}

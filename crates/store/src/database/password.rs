//! The password of the database's user where it does not stand in the URL. It is read again and again, so that it may change
//! while the gateway runs: connections that are open stay, new ones have the latest.

use std::{
    fs, io,
    path::PathBuf,
    process::Stdio,
    sync::{
        PoisonError, RwLock,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use tokio::{process::Command, time::timeout};

use super::connection_string;
use crate::{config::PostgresConfig, error::StoreError};

/// A command that takes longer is given up.
const COMMAND_TIME: Duration = Duration::from_secs(30);

#[derive(Default)]
pub(crate) struct Password {
    source: Option<Source>,
    latest: RwLock<Option<String>>,
    /// The last attempt to read it has failed, which was told.
    is_troubled: AtomicBool,
}

enum Source {
    File(PathBuf),
    /// Of the shell.
    Command(String),
}

impl Password {
    /// That of the URL's user.
    ///
    /// # Errors
    /// [`StoreError::InvalidConfig`] if it stands in the URL too.
    pub(super) fn new(config: &PostgresConfig, url: &str) -> Result<Password, StoreError> {
        let file = config.database_password_file.clone().map(Source::File);
        let source = file.or_else(|| config.database_password_command.clone().map(Source::Command));
        if source.is_some() && connection_string::has_password(url) {
            let reason = "--database-url must not contain a password when --database-password-file or \
                 --database-password-command is set";
            return Err(StoreError::InvalidConfig(reason.to_owned()));
        }
        Ok(Password { source, ..Password::default() })
    }

    pub(super) fn latest(&self) -> Option<String> {
        self.latest.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// How long to wait until it is worth reading it again; `None`: there is nothing to read.
    pub(super) fn interval(&self) -> Option<Duration> {
        Some(match self.source.as_ref()? {
            Source::File(_) => Duration::from_secs(5),
            Source::Command(_) => Duration::from_secs(60),
        })
    }

    /// What was read before stays if it cannot be read now, which is told once.
    ///
    /// # Errors
    /// The reason in words, without anything that may be secret.
    pub(super) async fn read(&self) -> Result<(), String> {
        let Some(source) = &self.source else { return Ok(()) };
        let read = source.read().await;
        let was_troubled = self.is_troubled.swap(read.is_err(), Ordering::Relaxed);
        match read {
            Ok(password) => {
                *self.latest.write().unwrap_or_else(PoisonError::into_inner) = Some(password);
                Ok(())
            }
            Err(reason) => {
                if !was_troubled {
                    tracing::warn!(
                        reason,
                        "cannot read the database password; new connections use the last password that was read, if \
                         any"
                    );
                }
                Err(reason)
            }
        }
    }
}

impl Source {
    async fn read(&self) -> Result<String, String> {
        let (text, option) = match self {
            Source::File(path) => (fs::read_to_string(path), "--database-password-file"),
            Source::Command(command) => (output(command).await, "--database-password-command"),
        };
        let text = text.map_err(|error| format!("{option}: {error}"))?;
        let password = text.trim_end_matches(['\r', '\n']);
        if password.is_empty() { Err(format!("{option}: the password is empty")) } else { Ok(password.to_owned()) }
    }
}

/// Its complaints go where ours go.
async fn output(command: &str) -> io::Result<String> {
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", command]).stdin(Stdio::null()).stderr(Stdio::inherit()).kill_on_drop(true);
    let done = timeout(COMMAND_TIME, shell.output()).await;
    let done = done.map_err(|_| io::Error::other(format!("timed out after {COMMAND_TIME:?}")))??;
    if !done.status.success() {
        return Err(io::Error::other(done.status.to_string()));
    }
    String::from_utf8(done.stdout).map_err(|_| io::Error::other("the password is not valid UTF-8"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn what_a_command_prints_is_the_password() {
        let read = async |command: &str| Source::Command(command.to_owned()).read().await;
        assert_eq!(read("echo ' a b'").await, Ok(" a b".to_owned()));
        for (command, reason) in
            [("echo", "the password is empty"), ("echo secret; exit 3", "3"), ("printf '\\377'", "not valid UTF-8")]
        {
            let refused = read(command).await.unwrap_err();
            assert!(refused.contains(reason) && !refused.contains("secret"), "{command}: {refused}");
        }
        assert!(Source::File("/nowhere".into()).read().await.unwrap_err().contains("--database-password-file"));
    }
}

//! What can go wrong, each in one line that a person can act on.

use std::io;
use std::path::PathBuf;

/// Why a private PostgreSQL could not be made, started or stopped.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// No server programs of a usable version on this machine.
    #[error(
        "PostgreSQL {minimum} or later was not found (searched {searched} for initdb, pg_ctl and postgres); install \
         it (Debian and Ubuntu: apt-get install postgresql) or use an existing server with pgqueue-gateway serve \
         --database-url"
    )]
    Missing {
        /// Lowest major version that is accepted.
        minimum: u32,
        /// Where it was looked for, comma-separated.
        searched: String,
    },

    /// Running as root, and no other user exists to run the server as.
    #[error(
        "PostgreSQL cannot run as root, and neither of the users 'postgres' and 'nobody' exists; run this command as \
         an unprivileged user"
    )]
    NoUnprivilegedUser,

    /// The operating system user of the server cannot enter the directory.
    #[error(
        "PostgreSQL runs as operating system user '{user}', which cannot access {}; choose a --data-dir whose parent \
         directories that user can access", blocked.display()
    )]
    Unreachable {
        /// Name of that user.
        user: String,
        /// The first directory of the path that it may not enter.
        blocked: PathBuf,
    },

    /// Another living process uses the directory.
    #[error(
        "data directory {} is in use by another process; stop that process or choose a different --data-dir",
        .0.display()
    )]
    InUse(PathBuf),

    /// One of PostgreSQL's programs ended with an error.
    #[error("{program} failed: {message}")]
    Program {
        /// `initdb` or `pg_ctl start`, for example.
        program: String,
        /// Its last words.
        message: String,
    },

    /// A file of ours could not be read or written.
    #[error("cannot access {}: {source}", path.display())]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// What the operating system said.
        source: io::Error,
    },
}

impl Error {
    pub(crate) fn io(path: impl Into<PathBuf>, source: io::Error) -> Error {
        Error::Io { path: path.into(), source }
    }
}

//! PostgreSQL refuses to run as root, so root runs it as somebody else.

use crate::Error;
use nix::unistd::{Uid, User};
use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

/// Whom the server runs as: ourselves, or when we are root an unprivileged user.
#[derive(Debug, Clone)]
pub(crate) enum OsUser {
    Ourselves,
    Other { name: String, uid: u32, gid: u32 },
}

impl OsUser {
    /// `postgres` if it exists, else `nobody`.
    pub(crate) fn for_server() -> Result<OsUser, Error> {
        if !is_root() {
            return Ok(OsUser::Ourselves);
        }
        let user = ["postgres", "nobody"].iter().find_map(|name| User::from_name(name).ok()?);
        user.map(OsUser::from).ok_or(Error::NoUnprivilegedUser)
    }

    /// Like [`OsUser::for_server`], but root prefers the owner of `dir`, or of its parent if `dir` does not exist yet.
    /// The data then stays usable whether a container runs as root or as the volume's owner.
    pub(crate) fn for_directory(dir: &Path) -> Result<OsUser, Error> {
        let owner = fs::metadata(dir).or_else(|_| fs::metadata(dir.parent().unwrap_or(dir)));
        let Some(owner) = owner.ok().filter(|owner| is_root() && owner.uid() != 0) else { return Self::for_server() };
        match User::from_uid(Uid::from_raw(owner.uid())) {
            Ok(Some(user)) => Ok(user.into()),
            // Only initdb needs the user's name.
            _ if dir.join("data").exists() => {
                Ok(OsUser::Other { name: owner.uid().to_string(), uid: owner.uid(), gid: owner.gid() })
            }
            _ => Self::for_server(),
        }
    }

    /// A command that runs as this user, in a directory that it can read.
    pub(crate) fn command(&self, program: &Path, directory: &Path) -> Command {
        let mut command = Command::new(program);
        command.current_dir(directory).env("LC_ALL", "C").env_remove("PGDATA").env_remove("PGPORT");
        if let OsUser::Other { uid, gid, .. } = self {
            command.uid(*uid).gid(*gid);
        }
        command
    }

    /// Gives a file or directory to this user.
    pub(crate) fn own(&self, path: &Path) -> Result<(), Error> {
        match self {
            OsUser::Ourselves => Ok(()),
            OsUser::Other { uid, gid, .. } => chown(path, Some(*uid), Some(*gid)).map_err(|e| Error::io(path, e)),
        }
    }

    /// Fails when a directory on the way to `path` is closed to this user, which PostgreSQL itself
    /// would only report as a permission problem of some file.
    pub(crate) fn check_reach(&self, path: &Path) -> Result<(), Error> {
        let OsUser::Other { name, uid, gid } = self else {
            return Ok(());
        };
        for ancestor in path.ancestors().filter(|ancestor| ancestor.is_absolute()) {
            let meta = fs::metadata(ancestor).map_err(|e| Error::io(ancestor, e))?;
            let enter = match meta {
                ref meta if meta.uid() == *uid => 0o100,
                ref meta if meta.gid() == *gid => 0o010,
                _ => 0o001,
            };
            if meta.permissions().mode() & enter == 0 {
                return Err(Error::Unreachable { user: name.clone(), blocked: ancestor.to_owned() });
            }
        }
        Ok(())
    }
}

/// Whether this process runs as root, and therefore runs PostgreSQL as another user.
#[must_use]
pub fn is_root() -> bool {
    Uid::effective().is_root()
}

impl From<User> for OsUser {
    fn from(user: User) -> OsUser {
        OsUser::Other { name: user.name, uid: user.uid.as_raw(), gid: user.gid.as_raw() }
    }
}

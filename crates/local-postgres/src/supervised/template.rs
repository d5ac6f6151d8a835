//! A saved cluster, which is much faster to copy than to create. The random password of its superuser is discarded.

use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt,
    path::Path,
    process::Stdio,
};

use crate::{
    Error, initialise,
    os_user::OsUser,
    prepare_dir,
    programs::Programs,
    publish::{DATA, clear_unfinished, publish},
};

/// Creates a template in `dir`, which must not exist.
///
/// # Errors
/// The directory exists or cannot be written, or `initdb` fails.
pub fn create_template(dir: &Path) -> Result<(), Error> {
    fs::create_dir(dir).map_err(|error| Error::io(dir, error))?;
    let (programs, user) = (Programs::find()?, OsUser::for_server()?);
    let dir = prepare_dir(dir, &user)?;
    initialise(None, &dir, &user, &programs, Stdio::null())?;
    fs::remove_file(dir.join("password")).map_err(|error| Error::io(&dir, error))?;
    publish(&dir, true)
}

/// Whether `template` exists and is of the major version of `programs`.
pub(super) fn fits(template: &Path, programs: &Programs) -> bool {
    fs::read_to_string(template.join(DATA).join("PG_VERSION"))
        .is_ok_and(|text| text.trim().parse() == Ok(programs.major()))
}

/// Replaces the unfinished cluster in `dir`.
pub(super) fn copy(template: &Path, dir: &Path, user: &OsUser) -> Result<(), Error> {
    copy_tree(&template.join(DATA), &clear_unfinished(dir)?, user)
}

fn copy_tree(from: &Path, to: &Path, user: &OsUser) -> Result<(), Error> {
    let failed = |error| Error::io(to, error);
    let mode = if from.is_dir() {
        fs::create_dir(to).map_err(failed)?;
        for entry in fs::read_dir(from).map_err(|error| Error::io(from, error))? {
            let name = entry.map_err(|error| Error::io(from, error))?.file_name();
            copy_tree(&from.join(&name), &to.join(&name), user)?;
        }
        0o700
    } else {
        fs::copy(from, to).map_err(failed)?;
        0o600
    };
    fs::set_permissions(to, Permissions::from_mode(mode)).map_err(failed)?;
    user.own(to)
}

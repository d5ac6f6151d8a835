//! Where the built-in PostgreSQL server keeps its data.

use std::{
    fs::{self, Permissions},
    io,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

use local_postgres::SupervisedPostgres;
use tracing::warn;

const SUBDIRECTORY: &str = "pgqueue-gateway";
/// The volume of apache/kafka and confluentinc/cp-kafka.
const DEFAULT_LOG_DIR: &str = "/var/lib/kafka/data";
/// The log directories of other images, each with the paths at which Compose files mount its volume.
const OTHER_LOG_DIRS: [(&str, &[&str]); 2] =
    [("/bitnami/kafka/data", &["/bitnami", "/bitnami/kafka", "/bitnami/kafka/data"]), ("/kafka", &["/kafka"])];

/// Returns the server's directory: in the log directory that already has one, else in the first.
pub(super) fn choose(option: Option<&Path>, log_dirs: &[PathBuf]) -> PathBuf {
    let log_dirs = match option {
        Some(dir) => vec![dir.to_owned()],
        None if !log_dirs.is_empty() => log_dirs.to_vec(),
        // Only Linux has this file, and only Linux runs these images.
        None => default_log_dirs(&fs::read_to_string("/proc/self/mounts").unwrap_or_default()),
    };
    let existing = log_dirs.iter().find(|dir| SupervisedPostgres::exists(&dir.join(SUBDIRECTORY)));
    existing.or(log_dirs.first()).map_or(Path::new(DEFAULT_LOG_DIR), PathBuf::as_path).join(SUBDIRECTORY)
}

fn default_log_dirs(mounts: &str) -> Vec<PathBuf> {
    let is_mounted = |path: &&str| mounts.lines().any(|line| line.split(' ').nth(1) == Some(*path));
    let mounted = OTHER_LOG_DIRS.iter().filter(|(_, volumes)| volumes.iter().any(is_mounted)).map(|(dir, _)| *dir);
    mounted.chain([DEFAULT_LOG_DIR]).map(PathBuf::from).collect()
}

/// Creates the log directory that contains `dir`. If it has any contents, it is not changed.
pub(super) fn prepare_log_dir(dir: &Path) -> io::Result<()> {
    let Some(log_dir) = dir.parent().filter(|_| !SupervisedPostgres::exists(dir)) else { return Ok(()) };
    let missing: Vec<&Path> = log_dir.ancestors().take_while(|dir| !dir.exists() && *dir != Path::new("")).collect();
    fs::create_dir_all(log_dir).map_err(|error| match error.kind() {
        io::ErrorKind::AlreadyExists => io::ErrorKind::NotADirectory.into(),
        _ => error,
    })?;
    if log_dir.join("meta.properties").exists() {
        warn!(
            dir = %log_dir.display(),
            "the log directory contains Apache Kafka's data, which is left untouched and not imported; see \
             docs/standalone.md#data"
        );
    } else if local_postgres::is_root() && fs::read_dir(log_dir)?.next().is_none() {
        // The server runs as another user, who must be able to enter these directories.
        for dir in missing.into_iter().chain([log_dir]) {
            fs::set_permissions(dir, Permissions::from_mode(fs::metadata(dir)?.permissions().mode() | 0o011))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_volume_of_another_image_precedes_the_default() {
        let first = |mount: &str| {
            let mounts =
                format!("overlay / overlay rw 0 0\n/dev/a {DEFAULT_LOG_DIR} ext4 rw 0 0\n/dev/a {mount} ext4 rw 0 0");
            default_log_dirs(&mounts).remove(0)
        };
        assert_eq!(first("/bitnami"), Path::new("/bitnami/kafka/data"));
        assert_eq!(first("/kafka"), Path::new("/kafka"));
        assert_eq!(first("/bitnami/kafka/config/server.properties"), Path::new(DEFAULT_LOG_DIR));
    }
}

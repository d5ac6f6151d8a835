//! Finds the server programs: they are on the `PATH` of few machines (Debian keeps them in a
//! directory per major version).

use crate::Error;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// storage.md D16: PostgreSQL 14 and later.
const MINIMUM_MAJOR: u32 = 14;

/// Directories with one subdirectory per major version, and the prefix of its name.
const VERSIONED: [(&str, &str); 6] = [
    ("/usr/lib/postgresql", ""),                       // Debian and Ubuntu
    ("/usr", "pgsql-"),                                // PGDG's RPMs
    ("/opt/homebrew/opt", "postgresql@"),              // Homebrew on Apple silicon
    ("/usr/local/opt", "postgresql@"),                 // Homebrew on Intel
    ("/home/linuxbrew/.linuxbrew/opt", "postgresql@"), // Homebrew on Linux
    ("/Applications/Postgres.app/Contents/Versions", ""),
];

/// A directory with `initdb`, `pg_ctl` and `postgres` of one version.
#[derive(Debug, Clone)]
pub(crate) struct Programs {
    dir: PathBuf,
    major: u32,
}

impl Programs {
    /// The first usable of: the `PATH`, what `pg_config` says, the newest installed version.
    pub(crate) fn find() -> Result<Programs, Error> {
        let configured = std::iter::once_with(pg_config_bindir).flatten();
        let mut candidates = path_dirs().into_iter().chain(configured).chain(versioned_dirs(&versioned_bases()));
        candidates.find_map(|dir| Programs::in_dir(&dir)).ok_or_else(|| Error::Missing {
            minimum: MINIMUM_MAJOR,
            searched: "PATH, pg_config --bindir, /usr/lib/postgresql/*/bin and Homebrew".to_owned(),
        })
    }

    /// The programs of one major version. `pg_config` is tried last because Debian's is a slow script.
    pub(crate) fn find_version(major: u32) -> Option<Programs> {
        let configured = std::iter::once_with(pg_config_bindir).flatten();
        let candidates = path_dirs().into_iter().chain(versioned_dirs(&versioned_bases())).chain(configured);
        candidates.filter_map(|dir| Programs::in_dir(&dir)).find(|programs| programs.major == major)
    }

    /// `None` unless all three programs exist and `postgres` is new enough.
    fn in_dir(dir: &Path) -> Option<Programs> {
        if !["initdb", "pg_ctl", "postgres"].iter().all(|program| dir.join(program).is_file()) {
            return None;
        }
        let major = major_version(dir).filter(|major| *major >= MINIMUM_MAJOR)?;
        // Links to a few programs lead to where all of them are.
        Some(Programs { dir: dir.join("postgres").canonicalize().ok()?.parent()?.to_owned(), major })
    }

    pub(crate) fn major(&self) -> u32 {
        self.major
    }

    pub(crate) fn path(&self, program: &str) -> PathBuf {
        self.dir.join(program)
    }
}

fn pg_config_bindir() -> Option<PathBuf> {
    let output = Command::new("pg_config").arg("--bindir").stdin(Stdio::null()).output().ok()?;
    let dir = String::from_utf8(output.stdout).ok()?;
    output.status.success().then(|| PathBuf::from(dir.trim()))
}

fn path_dirs() -> Vec<PathBuf> {
    std::env::var_os("PATH").map(|path| std::env::split_paths(&path).collect()).unwrap_or_default()
}

fn versioned_bases() -> Vec<(PathBuf, &'static str)> {
    let homebrew = std::env::var_os("HOMEBREW_PREFIX").map(|prefix| (Path::new(&prefix).join("opt"), "postgresql@"));
    homebrew.into_iter().chain(VERSIONED.map(|(base, prefix)| (base.into(), prefix))).collect()
}

/// `…/<version>/bin`, newest version first.
fn versioned_dirs(bases: &[(PathBuf, &str)]) -> Vec<PathBuf> {
    let mut found: Vec<(u32, PathBuf)> = Vec::new();
    for (base, prefix) in bases {
        for entry in std::fs::read_dir(base).into_iter().flatten().flatten() {
            let name = entry.file_name();
            if let Some(version) = name.to_string_lossy().strip_prefix(prefix).and_then(|rest| rest.parse().ok()) {
                found.push((version, entry.path().join("bin")));
            }
        }
    }
    found.sort_by_key(|(version, _)| std::cmp::Reverse(*version));
    found.into_iter().map(|(_, dir)| dir).collect()
}

fn major_version(dir: &Path) -> Option<u32> {
    // Debian's path has the version, and running the server to ask takes a noticeable part of a restart.
    if let Ok(versioned) = dir.strip_prefix(VERSIONED[0].0) {
        return versioned.iter().next()?.to_str()?.parse().ok();
    }
    let output = Command::new(dir.join("postgres")).arg("--version").stdin(Stdio::null()).output().ok()?;
    parse_major(&String::from_utf8(output.stdout).ok()?)
}

/// `postgres (PostgreSQL) 15.18 (Debian 15.18-0+deb12u1)` is 15, `… 18beta1` is 18.
fn parse_major(text: &str) -> Option<u32> {
    let version = text.split("(PostgreSQL)").nth(1)?.trim_start();
    let digits: String = version.chars().take_while(char::is_ascii_digit).collect();
    digits.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn major_versions_are_read_from_what_postgres_prints() {
        assert_eq!(parse_major("postgres (PostgreSQL) 15.18 (Debian 15.18-0+deb12u1)\n"), Some(15));
        assert_eq!(parse_major("postgres (PostgreSQL) 18beta1\n"), Some(18));
        assert_eq!(parse_major("something else"), None);
    }

    #[test]
    fn a_directory_without_the_programs_is_not_usable() {
        assert!(Programs::in_dir(Path::new("/nonexistent")).is_none());
    }

    #[test]
    fn homebrew_formulae_are_found_newest_first() {
        let opt = std::env::temp_dir().join(format!("homebrew-{}", std::process::id()));
        for formula in ["postgresql@14", "postgresql@17", "openssl@3"] {
            std::fs::create_dir_all(opt.join(formula)).unwrap();
        }
        let found = versioned_dirs(&[(opt.clone(), "postgresql@")]);
        std::fs::remove_dir_all(&opt).unwrap();
        assert_eq!(found, [opt.join("postgresql@17/bin"), opt.join("postgresql@14/bin")]);
    }
}

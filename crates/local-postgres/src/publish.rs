//! Completes a new database cluster.
//!
//! A cluster is created in `data.unfinished` and renamed when it is complete, so an interrupted attempt is never
//! mistaken for a cluster.

use std::{
    fs::{self, File},
    io, iter,
    path::{Path, PathBuf},
    sync::atomic::{AtomicUsize, Ordering},
    thread,
};

use crate::{Error, thread_allowance};

pub(crate) const DATA: &str = "data";
pub(crate) const UNFINISHED: &str = "data.unfinished";

/// File systems combine concurrent flushes into one journal commit. `initdb` flushes its 1,000 files one at a time.
const FLUSH_THREADS: usize = 64;

/// Deletes the remains of an interrupted attempt, and returns the path at which to create the cluster.
pub(crate) fn clear_unfinished(dir: &Path) -> Result<PathBuf, Error> {
    let unfinished = dir.join(UNFINISHED);
    if unfinished.exists() {
        fs::remove_dir_all(&unfinished).map_err(|error| Error::io(&unfinished, error))?;
    }
    Ok(unfinished)
}

/// Renames the unfinished cluster. With `flush`, the cluster is on disk before it has its final name.
pub(crate) fn publish(dir: &Path, flush: bool) -> Result<(), Error> {
    let (unfinished, data) = (dir.join(UNFINISHED), dir.join(DATA));
    let rename = || {
        if flush {
            flush_tree(&unfinished)?;
        }
        fs::rename(&unfinished, &data)?;
        // The parent may be closed to us, but then we did not create `dir` in it.
        let parent = dir.parent().filter(|parent| File::open(parent).is_ok());
        [dir].into_iter().chain(parent).filter(|_| flush).try_for_each(flush_one)
    };
    rename().map_err(|error| Error::io(&data, error))
}

/// A running server may delete files meanwhile.
pub(crate) fn flush_tree(root: &Path) -> io::Result<()> {
    let mut paths = Vec::new();
    list(root.to_owned(), &mut paths)?;
    let next = AtomicUsize::new(0);
    let flush_all =
        || iter::from_fn(|| paths.get(next.fetch_add(1, Ordering::Relaxed))).try_for_each(|path| flush_one(path));
    thread::scope(|scope| {
        // This thread does the work of any that cannot be created.
        let spawn = |_| thread::Builder::new().spawn_scoped(scope, flush_all).ok();
        let threads: Vec<_> = (1..FLUSH_THREADS.min(thread_allowance())).map_while(spawn).collect();
        threads.into_iter().fold(flush_all(), |flushed, thread| {
            flushed.and(thread.join().unwrap_or_else(|_| Err(io::Error::other("flush failed"))))
        })
    })
}

fn list(path: PathBuf, paths: &mut Vec<PathBuf>) -> io::Result<()> {
    if path.is_dir() {
        for entry in fs::read_dir(&path)? {
            list(entry?.path(), paths)?;
        }
    }
    paths.push(path);
    Ok(())
}

fn flush_one(path: &Path) -> io::Result<()> {
    match File::open(path).and_then(|file| file.sync_all()) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        // Some file systems cannot flush a directory. PostgreSQL ignores that too.
        Err(error) if error.kind() == io::ErrorKind::InvalidInput && path.is_dir() => Ok(()),
        flushed => flushed,
    }
}

//! Fits a server into its memory limit and its volume (storage.md D24).

use std::{
    fs::{self, File},
    io::{self, Write},
    os::unix::fs::{MetadataExt, fchown},
    path::Path,
};

use nix::{
    sys::{
        signal::{Signal, kill},
        statvfs::statvfs,
    },
    unistd::Pid,
};

use crate::{memory_limit, publish::DATA};

const MIB: u64 = 1024 * 1024;
const WAL_SEGMENT_MIB: u64 = 16;
/// Holds space that the server needs to start again after other writers have filled the volume.
const RESERVE_FILE: &str = "reserve";

/// The settings of a server in `dir`, which need not exist yet. `ALTER SYSTEM` overrides them.
#[must_use]
pub fn sized_settings(dir: &Path) -> Vec<(String, String)> {
    let memory_mib = memory_limit().unwrap_or(u64::MAX) / MIB;
    let settings = [
        ("shared_buffers", format!("{}MB", (memory_mib / 8).clamp(16, 128))),
        ("maintenance_work_mem", format!("{}MB", (memory_mib / 32).clamp(4, 64))),
        ("autovacuum_max_workers", (memory_mib / 256).clamp(1, 3).to_string()),
        // ANALYZE holds 300 rows in memory for each unit.
        ("default_statistics_target", (memory_mib / 16).clamp(10, 100).to_string()),
        // New rows can use the space of deleted ones only after a vacuum.
        ("autovacuum_naptime", "15s".to_owned()),
        ("max_wal_size", format!("{}MB", Volume::of(dir).map_or(1024, |volume| volume.max_wal_mib(dir)))),
        // On a small volume, frequent checkpoints are intended.
        ("checkpoint_warning", "0".to_owned()),
        ("log_checkpoints", "off".to_owned()),
        ("pgqueue.is_built_in", "on".to_owned()),
    ];
    settings.map(|(name, value)| (name.to_owned(), value)).into()
}

/// Adapts the reserve file and `max_wal_size` of the running server in `dir` to the free space. Call it every second.
///
/// # Errors
/// The directory cannot be read or written.
pub fn fit_to_volume(dir: &Path) -> io::Result<()> {
    release_reserve_if_full(dir);
    let Some(volume) = Volume::of(dir) else { return Ok(()) };
    set_max_wal_size(&dir.join(DATA), volume.max_wal_mib(dir))?;
    // The factor keeps the file from using up the margin that appends need.
    #[cfg(target_os = "linux")]
    if volume.available > 10 * volume.reserve() && !dir.join(RESERVE_FILE).exists() {
        let file = File::create(dir.join(RESERVE_FILE))?;
        let length = volume.reserve().try_into().map_err(io::Error::other)?;
        nix::fcntl::posix_fallocate(std::os::fd::AsRawFd::as_raw_fd(&file), 0, length)?;
    }
    Ok(())
}

pub(crate) fn release_reserve_if_full(dir: &Path) {
    if Volume::of(dir).is_some_and(|volume| volume.available < volume.reserve() / 2) {
        // It may have been released before.
        let _ = fs::remove_file(dir.join(RESERVE_FILE));
    }
}

/// Reloads the configuration unless the size is within a quarter of the current one.
fn set_max_wal_size(data: &Path, mib: u64) -> io::Result<()> {
    let path = data.join("local.conf");
    let settings = fs::read_to_string(&path)?;
    let line = |mib: u64| format!("max_wal_size = '{mib}MB'");
    let value = |line: &str| line.strip_prefix("max_wal_size = '")?.strip_suffix("MB'")?.parse::<u64>().ok();
    let Some(current) = settings.lines().find_map(value).filter(|current| current.abs_diff(mib) > current / 4) else {
        return Ok(());
    };
    let unfinished = path.with_extension("unfinished");
    let mut file = File::create(&unfinished)?;
    fchown(&file, Some(fs::metadata(&path)?.uid()), None)?;
    file.write_all(settings.replace(&line(current), &line(mib)).as_bytes())?;
    fs::rename(unfinished, path)?;
    let status = fs::read_to_string(data.join("postmaster.pid"))?;
    let postmaster = status.lines().next().and_then(|id| id.parse().ok()).filter(|id| *id > 0);
    postmaster.map_or(Ok(()), |id| Ok(kill(Pid::from_raw(id), Signal::SIGHUP)?))
}

/// In bytes.
struct Volume {
    total: u64,
    available: u64,
}

impl Volume {
    /// `None` if the file system reports no size.
    #[allow(clippy::useless_conversion, reason = "the field types differ between platforms")]
    fn of(dir: &Path) -> Option<Self> {
        let dir = std::path::absolute(dir).ok()?;
        let stats = dir.ancestors().find_map(|dir| statvfs(dir).ok()).filter(|stats| stats.blocks() > 0)?;
        let bytes = |blocks: u64| blocks.saturating_mul(u64::from(stats.fragment_size()));
        Some(Self { total: bytes(stats.blocks().into()), available: bytes(stats.blocks_available().into()) })
    }

    fn reserve(&self) -> u64 {
        (self.total / 32).clamp(MIB, 32 * MIB)
    }

    /// An eighth of the space that the tables have left, so the WAL shrinks as they grow.
    fn max_wal_mib(&self, dir: &Path) -> u64 {
        let segments = fs::read_dir(dir.join(DATA).join("pg_wal")).map_or(0, Iterator::count) as u64;
        ((self.available / MIB / WAL_SEGMENT_MIB + segments) / 8).clamp(2, 512) * WAL_SEGMENT_MIB
    }
}

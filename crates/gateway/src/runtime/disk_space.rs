//! Keeps appends from filling the built-in PostgreSQL server's volume (storage.md D24).

use std::{
    path::PathBuf,
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use nix::sys::statvfs::statvfs;
use store::{StoreError, TableSpace};
use tracing::warn;

const MIB: u64 = 1024 * 1024;
const LOG_INTERVAL: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(crate) struct DiskSpace {
    /// `None` for any other server, whose volume the gateway cannot see.
    dir: Option<PathBuf>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// Freed by VACUUM and not yet used by appends. Known only while the volume is low on space.
    reusable: TableSpace,
    /// Since the last cleanup.
    appended_bytes: u64,
    logged_at: Option<Instant>,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Volume {
    pub(crate) available_bytes: u64,
    /// Appends leave this much for the WAL, offsets and other small tables.
    margin_bytes: u64,
}

impl Volume {
    pub(crate) fn is_low(self) -> bool {
        self.available_bytes < 2 * self.margin_bytes
    }

    /// Whether appends may be rejected. False on a completely full volume, where new backends may fail to start.
    pub(crate) fn should_reconnect(self) -> bool {
        (MIB..self.margin_bytes + self.margin_bytes / 4).contains(&self.available_bytes)
    }
}

impl DiskSpace {
    pub(crate) fn new(dir: Option<PathBuf>) -> Self {
        Self { dir, state: Mutex::default() }
    }

    pub(crate) fn is_guarded(&self) -> bool {
        self.dir.is_some()
    }

    /// `None` if the file system reports no size.
    #[allow(clippy::useless_conversion, reason = "the field types differ between platforms")]
    pub(crate) fn volume(&self) -> Option<Volume> {
        let stats = statvfs(self.dir.as_deref()?).ok().filter(|stats| stats.blocks() > 0)?;
        let bytes = |blocks: u64| blocks.saturating_mul(u64::from(stats.fragment_size()));
        let total = bytes(stats.blocks().into());
        let margin_bytes = (total / 8).clamp((total / 4).min(64 * MIB), 256 * MIB);
        Some(Volume { available_bytes: bytes(stats.blocks_available().into()), margin_bytes })
    }

    pub(crate) fn reserve(&self, needed: TableSpace) -> Result<(), StoreError> {
        let Some(volume) = self.volume() else { return Ok(()) };
        let mut state = self.lock();
        if state.admit(volume, needed) {
            return Ok(());
        }
        let error = StoreError::DiskFull(format!(
            "{} MiB are free, and writes need more than {} MiB; delete topics, lower their retention or enlarge the volume",
            volume.available_bytes / MIB,
            volume.margin_bytes / MIB
        ));
        if state.logged_at.is_none_or(|at| at.elapsed() >= LOG_INTERVAL) {
            state.logged_at = Some(Instant::now());
            warn!(%error, "rejecting Produce requests with KAFKA_STORAGE_ERROR until there is space");
        }
        Err(error)
    }

    /// Whether retention and VACUUM should run now, instead of at their usual intervals. Restarts the count if so.
    pub(crate) fn start_cleanup(&self, volume: Volume) -> bool {
        let mut state = self.lock();
        let is_due = volume.is_low() || state.appended_bytes > volume.available_bytes / 8;
        if is_due {
            state.appended_bytes = 0;
        }
        is_due
    }

    pub(crate) fn set_reusable(&self, reusable: TableSpace) {
        self.lock().reusable = reusable;
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn admit(&mut self, volume: Volume, needed: TableSpace) -> bool {
        let TableSpace { table_bytes, toast_bytes } = self.reusable;
        let growth = needed.table_bytes.saturating_sub(table_bytes) + needed.toast_bytes.saturating_sub(toast_bytes);
        // Rows that fit into the files still need WAL and index entries.
        let required = if growth == 0 { volume.margin_bytes / 2 } else { volume.margin_bytes + growth };
        if volume.available_bytes < required {
            return false;
        }
        self.reusable.table_bytes = table_bytes.saturating_sub(needed.table_bytes);
        self.reusable.toast_bytes = toast_bytes.saturating_sub(needed.toast_bytes);
        self.appended_bytes += needed.table_bytes + needed.toast_bytes;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn within_the_margin_only_reusable_space_is_written() {
        let volume = |available_bytes| Volume { available_bytes, margin_bytes: 100 };
        let space = |table_bytes, toast_bytes| TableSpace { table_bytes, toast_bytes };
        let mut state = State::default();
        assert!(state.admit(volume(130), space(10, 20)));
        assert!(!state.admit(volume(129), space(10, 20)));
        state.reusable = space(50, 0);
        assert!(!state.admit(volume(99), space(10, 20)), "large values cannot use the table's free space");
        assert!(!state.admit(volume(49), space(30, 0)), "no space for the WAL");
        assert!(state.admit(volume(50), space(30, 0)));
        assert!(!state.admit(volume(50), space(30, 0)), "the first write has used the space");
    }
}

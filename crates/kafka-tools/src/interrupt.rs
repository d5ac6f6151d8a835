//! SIGINT, SIGTERM and SIGHUP, for the tools that have work to finish before they exit.

use std::{
    process::ExitCode,
    sync::{
        Arc, LazyLock,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};

use crate::error::{Error, Result};

/// The longest time that a blocking operation runs without checking for a signal.
pub(crate) const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// The number of the pending signal, or 0.
static SIGNAL: LazyLock<Arc<AtomicUsize>> = LazyLock::new(Arc::default);

pub(crate) fn install() -> Result<()> {
    for signal in [SIGHUP, SIGINT, SIGTERM] {
        signal_hook::flag::register_usize(signal, Arc::clone(&SIGNAL), signal as usize)
            .map_err(|error| Error::Invalid(format!("cannot install a handler for signal {signal}: {error}")))?;
    }
    Ok(())
}

/// Fails with [`Error::Interrupted`] while a signal is pending.
pub(crate) fn check() -> Result<()> {
    if SIGNAL.load(Ordering::Relaxed) == 0 { Ok(()) } else { Err(Error::Interrupted) }
}

/// Clears the pending signal and returns the JVM's exit code for it, 128 plus its number.
pub(crate) fn take() -> Option<ExitCode> {
    let signal = SIGNAL.swap(0, Ordering::Relaxed);
    (signal != 0).then(|| ExitCode::from(128 + signal as u8))
}

pub(crate) fn sleep(duration: Duration) -> Result<()> {
    let start = Instant::now();
    while let Some(remaining) = duration.checked_sub(start.elapsed()) {
        check()?;
        thread::sleep(remaining.min(CHECK_INTERVAL));
    }
    check()
}

//! How slowly a request may arrive.

use std::time::Duration;

/// A body has to grow by so much...
const PROGRESS: usize = 16 * 1024;
/// ...in this time, of the client and not of waits for memory: a slow sender holds a part of the process-wide budget. That is
/// half a kilobyte a second, less than any line has that is in use, and no limit for the whole.
const PATIENCE: Duration = Duration::from_secs(30);

/// Of one body.
pub(super) struct Pace {
    /// Time until the next bytes have to be there.
    pub(super) left: Duration,
    goal: usize,
}

impl Pace {
    pub(super) fn new() -> Self {
        Self { left: PATIENCE, goal: PROGRESS }
    }

    /// So much of the body is there, for the last of which the client took so long.
    pub(super) fn note(&mut self, len: usize, took: Duration) {
        self.left = self.left.saturating_sub(took);
        if len >= self.goal {
            *self = Self { left: PATIENCE, goal: len + PROGRESS };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Bytes after which a sender is given up, of a megabyte.
    fn given_up_after(bytes_a_second: usize) -> Option<usize> {
        let mut pace = Pace::new();
        let mut lens = (1..).map(|second| second * bytes_a_second).take_while(|len| *len < 1 << 20);
        lens.find(|len| {
            pace.note(*len, Duration::from_secs(1));
            pace.left.is_zero()
        })
    }

    #[test]
    fn a_slow_line_is_enough_and_a_trickle_is_not() {
        assert_eq!(given_up_after(22_000), None);
        assert_eq!(given_up_after(1_000), None);
        assert_eq!(given_up_after(100), Some(3_000));
    }
}

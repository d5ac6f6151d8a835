//! Chooses schema IDs that no lost registration can have had (docs/design/schema-registry.md, section 6).

/// IDs from here on are taken from the millisecond clock, and lower ones are sequential.
pub(super) const FIRST_CLOCK_ID: i32 = 1 << 30;

/// What the choice depends on.
#[derive(Debug, Clone, Copy)]
pub(super) struct IdState {
    /// The context's highest sequential or reserved ID.
    pub(super) last_id: i32,
    /// The recovery epoch in which that ID was assigned.
    pub(super) assigned_in: Option<i32>,
    /// 0 if there was no recovery, and otherwise at least the second of the last one, counted from 2025.
    pub(super) recovery_epoch: i32,
    /// PostgreSQL's clock, in milliseconds since 2025.
    pub(super) now_ms: i64,
}

impl IdState {
    /// Sequential IDs never pass the clock, so that the next recovery's epoch exceeds all of them. After a recovery, they
    /// start above its epoch. `None` if that leaves no ID now.
    pub(super) fn sequential(self) -> Option<i32> {
        let next = self.last_id.max(self.recovery_epoch).checked_add(1)?;
        // IDs that follow a high imported ID may have been assigned and lost.
        let follows_known_id = self.last_id <= self.recovery_epoch || self.assigned_in == Some(self.recovery_epoch);
        let is_behind_clock = i64::from(next) <= self.now_ms / 1000;
        let is_available = match self.recovery_epoch {
            0 => is_behind_clock || next >= FIRST_CLOCK_ID,
            _ => follows_known_id && is_behind_clock && next < FIRST_CLOCK_ID,
        };
        is_available.then_some(next)
    }

    /// Differs for every millisecond of 12 days.
    pub(super) fn of_clock(self) -> i32 {
        FIRST_CLOCK_ID + self.now_ms.rem_euclid(FIRST_CLOCK_ID.into()) as i32
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    const NOW: i32 = 60_000_000;

    fn state(last_id: i32, recovery_epoch: i32, now: i32) -> IdState {
        IdState { last_id, assigned_in: Some(0), recovery_epoch, now_ms: i64::from(now) * 1000 }
    }

    #[test]
    fn restores_of_one_backup_never_repeat_an_id() {
        for last_id in [0, 7, 100_001, NOW + 5, FIRST_CLOCK_ID - 1] {
            let before_recovery = (0..5_000).map_while(|count| state(last_id + count, 0, NOW).sequential());
            let mut assigned: HashSet<i32> = before_recovery.collect();
            let mut now = NOW;
            // The seconds until the next restore, and the milliseconds between registrations.
            for (seconds, pause) in [(1, 1), (2, 1), (30, 400), (3_600, 7_000), (3, 2)] {
                let mut state = state(last_id, now, now);
                now += seconds;
                while state.now_ms < i64::from(now) * 1000 {
                    let sequential = state.sequential();
                    assert!(assigned.insert(sequential.unwrap_or(state.of_clock())), "{state:?}");
                    if let Some(last_id) = sequential {
                        state = IdState { last_id, assigned_in: Some(state.recovery_epoch), ..state };
                    }
                    state.now_ms += pause;
                }
            }
        }
    }

    #[test]
    fn ids_do_not_run_out() {
        assert_eq!(state(2_000_000_000, 0, NOW).sequential(), Some(2_000_000_001));
        assert_eq!(state(7, NOW, NOW + 1).sequential(), Some(NOW + 1));
        for exhausted in [state(i32::MAX, 0, NOW), state(7, FIRST_CLOCK_ID, i32::MAX), state(7, NOW, 0)] {
            assert_eq!(exhausted.sequential(), None);
            assert!(exhausted.of_clock() >= FIRST_CLOCK_ID);
        }
    }
}

//! Proof that a query has seen every row outside the recent time partitions.
//!
//! A row that is inserted with an `enqueued_at` more than ten minutes from the clock changes the backdate token. A
//! snapshot that was taken after all transactions running at time T had ended therefore misses only rows with an
//! `enqueued_at` later than ten minutes before T, for as long as the token keeps the value that it had at T.

use sqlx::{Row, postgres::PgRow};

use crate::record::Timestamp;

const HOUR_US: i64 = 60 * 60 * 1_000_000;
/// The ten minutes of the trigger in migration V028, and five for clock adjustments.
const MARGIN_US: i64 = HOUR_US / 4;

/// While the backdate token is `token`, all rows that a query did not see have an `enqueued_at` from `recent_from` on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Horizon {
    pub(crate) token: i64,
    pub(crate) recent_from: Timestamp,
}

/// The state of the database during one statement.
#[derive(Debug, Clone, Copy)]
struct Sample {
    token: i64,
    time: Timestamp,
    /// Transactions below this ID had ended at the statement's snapshot.
    xmin: i64,
    /// Transactions from this ID on had written nothing when the token was read.
    next_xid: i64,
}

impl Sample {
    /// `None` if backdated rows are not counted, or the server is a standby.
    fn read(row: &PgRow) -> Result<Option<Sample>, sqlx::Error> {
        let Some(token) = row.try_get("token")? else { return Ok(None) };
        let (time, xmin, next_xid) = (row.try_get("sampled_at")?, row.try_get("xmin")?, row.try_get("next_xid")?);
        Ok(Some(Sample { token, time, xmin, next_xid }))
    }

    fn horizon(&self) -> Horizon {
        let recent_from = Timestamp((self.time.0 - MARGIN_US).div_euclid(HOUR_US) * HOUR_US);
        Horizon { token: self.token, recent_from }
    }
}

/// Earlier samples, for statements during which other transactions are running.
#[derive(Default)]
pub(crate) struct Horizons {
    /// The latest sample whose running transactions are known to have ended.
    settled: Option<Sample>,
    /// The earliest sample after that.
    pending: Option<Sample>,
}

impl Horizons {
    /// Returns the latest horizon for snapshots that are taken after the statement of this row.
    pub(crate) fn read(&mut self, row: &PgRow) -> Result<Option<Horizon>, sqlx::Error> {
        Ok(Sample::read(row)?.and_then(|sample| self.observe(sample)))
    }

    fn observe(&mut self, sample: Sample) -> Option<Horizon> {
        let has_ended = |earlier: &Sample| earlier.token == sample.token && earlier.next_xid <= sample.xmin;
        let found = [Some(sample), self.pending, self.settled].into_iter().flatten().find(has_ended);
        if self.pending.is_none_or(|pending| pending.token != sample.token || has_ended(&pending)) {
            self.pending = Some(sample);
        }
        self.settled = found.or(self.settled);
        found.map(|found| found.horizon())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample(token: i64, hour: i64, xmin: i64, next_xid: i64) -> Sample {
        Sample { token, time: Timestamp(hour * HOUR_US + MARGIN_US), xmin, next_xid }
    }

    #[test]
    fn a_horizon_waits_for_the_transactions_that_were_running() {
        let mut horizons = Horizons::default();
        let mut hour = |sample| horizons.observe(sample).map(|horizon| horizon.recent_from.0 / HOUR_US);
        assert_eq!(hour(sample(7, 1, 10, 12)), None);
        assert_eq!(hour(sample(7, 2, 11, 20)), None, "transaction 11 may have inserted a row anywhere");
        assert_eq!(hour(sample(7, 3, 12, 30)), Some(1));
        assert_eq!(hour(sample(7, 4, 25, 40)), Some(1), "transaction 25 began after the first hour");
        assert_eq!(hour(sample(7, 4, 11, 40)), None, "an older snapshot whose result arrived late");
        assert_eq!(hour(sample(7, 5, 50, 50)), Some(5));
        assert_eq!(hour(sample(8, 6, 50, 51)), None, "transaction 50 may have written the backdated row");
        assert_eq!(hour(sample(8, 7, 51, 60)), Some(6));
    }
}

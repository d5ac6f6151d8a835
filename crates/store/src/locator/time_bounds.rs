//! Conditions on `enqueued_at` with which PostgreSQL skips the time partitions that cannot hold the wanted rows.

use super::horizon::Horizon;
use crate::{database::Bind, record::Timestamp};

/// Fragment: the row `m` is within the bounds of [`BindBounds::bind_bounds`]. Any row is once their horizon has ended,
/// so the condition never changes a result. The last comparison is too slow for every row and usually skipped.
pub(crate) const IN_BOUNDS: &str = "(m.enqueued_at >= $+1 AND m.enqueued_at < $+2 OR m.enqueued_at >= $+3 \
    OR m.enqueued_at >= CASE WHEN statement_timestamp() >= $+3 + interval '10 minutes' \
      AND {kafka_backdate_token}({kafka_backdate_version}('{kafka_backdate_seq}', NULL)) = $+4 \
      THEN timestamptz 'infinity' ELSE '-infinity' END)";

/// Fragment: the row `m` is within the bounds in the columns of `r`. This condition does not check their horizon.
pub(crate) const IN_ROW_BOUNDS: &str =
    "(m.enqueued_at >= r.lower_at AND m.enqueued_at < r.upper_at OR m.enqueued_at >= r.recent_from)";

/// Fragment: the `enqueued_at` of the first record from `r.from_seq` on in the log of `r`, for reports. It searches
/// beyond [`IN_ROW_BOUNDS`] only if the rows there were deleted.
pub(crate) const FIRST_RECORD_AT: &str = "coalesce(\
    (SELECT m.enqueued_at FROM {message} m WHERE m.topic_id = r.topic_id AND m.partition_id = r.partition_id \
      AND m.enqueue_seq >= r.from_seq AND {has_records} AND {in_row_bounds} ORDER BY m.enqueue_seq LIMIT 1), \
    (SELECT m.enqueued_at FROM {message} m WHERE m.topic_id = r.topic_id AND m.partition_id = r.partition_id \
      AND m.enqueue_seq >= r.from_seq AND {has_records} ORDER BY m.enqueue_seq LIMIT 1))";

/// The wanted rows are in `lower..upper`, or later than the horizon.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TimeBounds {
    pub(super) lower: Timestamp,
    pub(super) upper: Timestamp,
    pub(super) horizon: Option<Horizon>,
}

impl TimeBounds {
    pub(crate) const ANY: TimeBounds = TimeBounds { lower: Timestamp::MIN, upper: Timestamp::MAX, horizon: None };

    /// No wanted row is earlier.
    pub(crate) fn earliest(&self) -> Timestamp {
        self.lower.min(self.recent_from())
    }

    fn recent_from(&self) -> Timestamp {
        self.horizon.map_or(Timestamp::MIN, |horizon| horizon.recent_from)
    }
}

pub(crate) trait BindBounds: Bind {
    /// Binds the parameters of [`IN_BOUNDS`], which come last.
    fn bind_bounds(self, bounds: TimeBounds) -> Self {
        let token = bounds.horizon.map(|horizon| horizon.token);
        self.bind(bounds.lower).bind(bounds.upper).bind(bounds.recent_from()).bind(token)
    }

    /// Binds three arrays, for the columns `lower_at`, `upper_at` and `recent_from` of [`IN_ROW_BOUNDS`].
    fn bind_row_bounds(self, bounds: &[TimeBounds]) -> Self {
        let column = |field: fn(&TimeBounds) -> Timestamp| bounds.iter().map(field).collect::<Vec<_>>();
        self.bind(column(|row| row.lower)).bind(column(|row| row.upper)).bind(column(TimeBounds::recent_from))
    }
}

impl<S: Bind> BindBounds for S {}

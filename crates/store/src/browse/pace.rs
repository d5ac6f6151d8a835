//! Sizes the statements of a scan by the duration of the previous ones.

use std::time::Duration;

/// Long enough to amortize opening hundreds of time partitions, and short enough to end soon after a cancellation.
const TARGET_DURATION: Duration = Duration::from_millis(200);

/// A statement that can be made smaller is canceled after this time, even if the request allows more.
const RETRY_AFTER: Duration = Duration::from_secs(2);

const FIRST_SPAN: usize = 4_096;
/// A substring search reads every payload, and their size is not known in advance.
const FIRST_SUBSTRING_SPAN: usize = 256;
const MAX_SPAN: usize = 1 << 21;
const MAX_GROWTH: f64 = 16.0;
const TIMEOUT_DIVISOR: usize = 16;

const MAX_ROWS: usize = 8_192;
const MAX_LOAD_BYTES: usize = 8 << 20;
const LOAD_BYTES_PER_OFFSET: usize = 16 << 10;

pub(super) struct Pace {
    /// The offsets that one statement covers, in all its partitions together. The other limits follow from it.
    span: usize,
    max_span: usize,
    timeout: Duration,
}

impl Pace {
    pub(super) fn new(timeout: Duration, reads_payloads: bool) -> Pace {
        Pace { span: if reads_payloads { FIRST_SUBSTRING_SPAN } else { FIRST_SPAN }, max_span: MAX_SPAN, timeout }
    }

    pub(super) fn span(&self) -> usize {
        self.span
    }

    /// The maximum number of rows that one statement returns.
    pub(super) fn rows(&self) -> usize {
        self.span.min(MAX_ROWS)
    }

    /// Whether a larger span would allow more rows.
    pub(super) fn is_row_limit_reduced(&self) -> bool {
        self.span < MAX_ROWS
    }

    /// The stored bytes after which a statement loads no further row.
    pub(super) fn load_bytes(&self) -> usize {
        self.span.saturating_mul(LOAD_BYTES_PER_OFFSET).min(MAX_LOAD_BYTES)
    }

    pub(super) fn statement_timeout(&self) -> Duration {
        if self.span > 1 { self.timeout.min(RETRY_AFTER) } else { self.timeout }
    }

    /// A statement that stopped at its row limit has not covered its span, so its speed does not justify a larger one.
    pub(super) fn observe(&mut self, elapsed: Duration, covered_span: bool) {
        let target = TARGET_DURATION.min(self.timeout / 4);
        let factor = target.as_secs_f64() / elapsed.as_secs_f64().max(1e-6);
        // The tolerance keeps a fixed cost per statement from shrinking the span to nothing.
        if factor < 0.5 || (factor > 1.0 && covered_span) {
            self.span = ((self.span as f64 * factor.min(MAX_GROWTH)) as usize).clamp(1, self.max_span);
        }
    }

    /// Returns `false` if the statement that timed out had the minimum size.
    pub(super) fn shrink_after_timeout(&mut self) -> bool {
        let can_shrink = self.span > 1;
        self.max_span = (self.span / 4).max(1);
        self.span = (self.span / TIMEOUT_DIVISOR).max(1);
        can_shrink
    }
}

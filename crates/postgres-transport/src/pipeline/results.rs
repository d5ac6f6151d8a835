//! The results of a pipeline's statements.

use sqlx::postgres::PgRow;

/// Identifies a statement within its pipeline.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ticket(pub(super) usize);

/// The rows of each statement.
#[derive(Debug, Default)]
pub struct Results(pub(super) Vec<Vec<PgRow>>);

impl Results {
    pub fn rows(&self, statement: Ticket) -> &[PgRow] {
        self.0.get(statement.0).map_or(&[], Vec::as_slice)
    }

    /// Removes and returns the rows of a statement.
    pub fn take(&mut self, statement: Ticket) -> Vec<PgRow> {
        self.0.get_mut(statement.0).map(std::mem::take).unwrap_or_default()
    }
}

/// The server skips the statements after the first that fails.
#[derive(Debug)]
pub struct PipelineError {
    pub error: sqlx::Error,
    /// The first statement without a result.
    pub statement: Ticket,
}

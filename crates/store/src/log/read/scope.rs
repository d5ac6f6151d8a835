//! The time partitions that one statement reads (storage.md D15).

use std::sync::Arc;

use super::statements::ReadStatements;
use crate::{
    locator::{Layout, TimeBounds},
    log::Log,
    offset::Seq,
};

/// Each step of a search through a sparse log covers this many times the seqs of the previous step.
pub(super) const GROWTH: usize = 4;

pub(super) enum Scope {
    /// One time partition. Rows may be missing, so only a result without gaps is right.
    Hinted(Arc<ReadStatements>),
    /// All rows of the requested seqs.
    Bounded(TimeBounds),
}

impl Scope {
    pub(super) fn is_hinted(&self) -> bool {
        matches!(self, Scope::Hinted(_))
    }

    /// The statements, and the bounds to bind to them.
    pub(super) fn statements<'a>(&'a self, log: &'a Log) -> (&'a ReadStatements, TimeBounds) {
        match self {
            Scope::Hinted(statements) => (statements, TimeBounds::ANY),
            Scope::Bounded(bounds) => (&log.state.read_statements, *bounds),
        }
    }
}

impl Log {
    /// The time partition that probably holds this record.
    pub(super) fn hinted_scope(&self, layout: &Layout, seq: Seq) -> Option<Scope> {
        Some(Scope::Hinted(self.state.time_partition_statements.get(layout.hint(seq)?, self.db.tables())))
    }
}

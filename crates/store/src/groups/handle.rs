use std::sync::Arc;

use super::statements::Statements;
use crate::{
    database::{Database, Encoding},
    locator::Locator,
};

/// Committed offsets, stored groups, leases and registrations; cheap to clone.
#[derive(Clone)]
pub struct Groups {
    pub(super) db: Database,
    pub(super) locator: Locator,
    pub(super) statements: Arc<Statements>,
}

impl Groups {
    /// Bytes of a group's id as it is stored: with topic and partition beside it, an index entry takes no more
    /// of what cannot be compressed (a third of a page of 8 KiB).
    const LONGEST_ID: usize = 2_600;

    /// Whether the tables can hold a group with this id.
    #[must_use]
    pub fn can_hold(group_id: &str) -> bool {
        Encoding::Unicode.stored(group_id).len() <= Self::LONGEST_ID
    }

    pub(crate) fn new(db: Database, locator: Locator) -> Groups {
        let statements = Arc::new(Statements::new(db.tables()));
        Groups { db, locator, statements }
    }
}

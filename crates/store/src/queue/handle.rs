use std::sync::Arc;

use super::offsets::OffsetStatements;
use crate::database::Database;

/// The queues of all groups; cheap to clone.
#[derive(Clone)]
pub struct Queues {
    pub(super) db: Database,
    pub(super) offset_statements: Arc<OffsetStatements>,
}

impl Queues {
    pub(crate) fn new(db: Database) -> Self {
        Self { offset_statements: Arc::new(OffsetStatements::new(db.tables())), db }
    }
}

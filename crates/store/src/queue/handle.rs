use crate::database::Database;

/// The queues of all groups; cheap to clone.
#[derive(Clone)]
pub struct Queues {
    pub(super) db: Database,
}

impl Queues {
    pub(crate) fn new(db: Database) -> Self {
        Self { db }
    }
}

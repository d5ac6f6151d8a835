use std::sync::Arc;

use tokio::sync::Notify;

use super::{cache::TopicCache, config_statements::ConfigStatements, statements::TopicStatements};
use crate::{database::Database, locator::Locator};

/// Topics, and what is configured; cheap to clone.
#[derive(Clone)]
pub struct Catalog {
    pub(super) db: Database,
    pub(super) locator: Locator,
    pub(super) cache: Arc<TopicCache>,
    pub(super) statements: Arc<TopicStatements>,
    pub(super) config_statements: Arc<ConfigStatements>,
    pub(super) changes: Arc<Notify>,
}

impl Catalog {
    /// `gone` is told the id of each topic that somebody has deleted.
    pub(crate) fn new(db: Database, locator: Locator, gone: impl Fn(i64) + Send + Sync + 'static) -> Catalog {
        let cache = Arc::new(TopicCache::new(db.config().catalog_ttl, gone));
        let statements = Arc::new(TopicStatements::new(db.tables()));
        let config_statements = Arc::new(ConfigStatements::new(db.tables()));
        Catalog { db, locator, cache, statements, config_statements, changes: Arc::default() }
    }

    /// Resolves when this gateway has created or changed a topic since the previous call. For one caller.
    pub async fn topic_changed(&self) {
        self.changes.notified().await;
    }
}

//! Runs a scan, and retries it with smaller statements after a timeout.

use std::{sync::Arc, time::Instant};

use super::{
    pace::Pace,
    page::{Capacity, Page},
    parallel,
    range::ScanRange,
    request::{Scan, ScanRequest},
    scanner::Scanner,
    session::{ScanError, Session},
    statements::ScanStatements,
};
use crate::{database::Database, error::StoreError, locator::Locator, partition::PartitionKey};

/// Reads and searches committed records for interactive use; cheap to clone.
#[derive(Clone)]
pub struct Browser {
    pub(super) db: Database,
    locator: Locator,
}

impl Browser {
    pub(crate) fn new(db: Database, locator: Locator) -> Browser {
        Browser { db, locator }
    }

    /// Returns the next matching records that a `read_committed` consumer would receive, and the remaining ranges, with
    /// which the caller continues. Every call advances a range unless all are empty, but it may return no records.
    ///
    /// The records of a partition are in offset order. Without a filter, the partitions are merged by timestamp across
    /// calls; with a filter, only within a call. Records that cannot be decoded are skipped and logged. A large
    /// search uses two connections.
    ///
    /// The future may be dropped at any time.
    ///
    /// # Errors
    /// [`StoreError::Forbidden`] if the role may not read the message table. [`StoreError::Unavailable`] if all
    /// connections for browsing remain in use, or if even a statement for one row exceeds the timeout.
    pub async fn scan(&self, mut request: ScanRequest<'_>) -> Result<Scan, StoreError> {
        request.ranges.iter_mut().for_each(|range| range.from = range.from.min(range.until));
        if request.ranges.iter().all(ScanRange::is_empty) {
            return Ok(Scan { records: Vec::new(), ranges: request.ranges });
        }
        let Some([first, second]) = parallel::split(&request) else {
            return Box::pin(self.scan_serially(&request)).await;
        };
        let scans = tokio::join!(Box::pin(self.scan_serially(&first)), Box::pin(self.scan_serially(&second)));
        Ok(parallel::join(&request, &first, [scans.0?, scans.1?]))
    }

    async fn scan_serially(&self, request: &ScanRequest<'_>) -> Result<Scan, StoreError> {
        let mut scanner = self.scanner(request).await?;
        loop {
            scanner.session.begin(scanner.pace.statement_timeout()).await?;
            let outcome = match scanner.discard_outdated_layouts(&self.locator).await {
                Ok(()) if request.filter.is_empty() => scanner.merge().await,
                Ok(()) => scanner.search().await,
                Err(error) => Err(error.into()),
            };
            if let Err(ScanError::Store(error)) = outcome {
                return Err(error);
            }
            scanner.session.rollback().await?;
            if outcome.is_ok() || scanner.is_out_of_time() {
                break;
            }
            if !scanner.pace.shrink_after_timeout() {
                return Err(StoreError::Unavailable(format!(
                    "a record scan exceeded the statement timeout of {:?} for a single row; check the server's load, \
                     locks on the message table and its row security policies",
                    request.timeout
                )));
            }
        }
        Ok(Scan { records: scanner.page.into_records(request.direction), ranges: scanner.ranges })
    }

    async fn scanner<'a>(&self, request: &'a ScanRequest<'_>) -> Result<Scanner<'a>, StoreError> {
        let mut session = Session::open(&self.db, request.role, request.timeout).await?;
        let encoding = session.encoding(&self.db).await?;
        let key = |range: &ScanRange| PartitionKey::new(request.topic_id, range.partition);
        let layouts = session.layouts(&self.locator, &request.ranges.iter().map(key).collect::<Vec<_>>()).await?;
        let capacity = Capacity { records: request.max_records.max(1), bytes: request.max_bytes.max(1) };
        Ok(Scanner {
            session,
            layouts,
            statements: ScanStatements::new(self.db.tables(), request.direction, request.filter, encoding),
            pace: Pace::new(request.timeout, request.filter.contains.is_some()),
            topic_id: request.topic_id,
            direction: request.direction,
            filter: Arc::new(request.filter.clone()),
            deadline: Instant::now().checked_add(request.time_slice),
            requested: &request.ranges,
            ranges: request.ranges.clone(),
            page: Page::new(request.ranges.len(), capacity),
        })
    }
}

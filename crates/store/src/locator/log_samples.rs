//! The inputs of size estimates, which read only the first and last rows of each log.

use sqlx::PgConnection;

use super::{
    ends::{LogBounds, StartCheck},
    handle::Locator,
    time_bounds::BindBounds,
};
use crate::{
    database::Statement,
    error::StoreError,
    partition::{BindPartitions, PartitionKey},
};

/// Fragment: the parameters of [`Locator::bind_logs`] as a table.
pub(crate) const LOGS: &str = "unnest($1::bigint[], $2::int[], $3::bigint[], $4::bigint[], $5::bigint[], \
      $6::timestamptz[], $7::timestamptz[], $8::timestamptz[], $9::timestamptz[], $10::timestamptz[], $11::timestamptz[]) \
    AS r(topic_id, partition_id, start_seq, next_seq, records, \
      oldest_lower_at, oldest_upper_at, oldest_recent_from, lower_at, upper_at, recent_from)";

/// Fragment: the newest rows of the log `r`, which is a row of [`LOGS`].
pub(crate) const NEWEST_ROWS: &str = "SELECT * FROM {message} m \
    WHERE r.records > 0 AND m.topic_id = r.topic_id AND m.partition_id = r.partition_id AND {in_row_bounds} AND {has_records} \
    ORDER BY m.enqueue_seq DESC LIMIT 20";

impl Locator {
    /// Binds the offsets of each log, and bounds for its oldest and its newest rows.
    pub(crate) async fn bind_logs<'q>(
        &self,
        connection: &mut PgConnection,
        statement: Statement<'q>,
        partitions: &[PartitionKey],
    ) -> Result<Statement<'q>, StoreError> {
        let found = self.ends(connection, partitions, StartCheck::Exact).await?;
        let (partitions, logs): (Vec<PartitionKey>, Vec<LogBounds>) = found.into_iter().unzip();
        let layouts = self.layouts(connection, &partitions).await?;
        let bounds = layouts.iter().zip(&logs);
        let (oldest, newest): (Vec<_>, Vec<_>) =
            bounds.map(|(layout, log)| (layout.bounds_from(log.start), layout.bounds_before(log.next, 20))).unzip();
        let column = |field: fn(&LogBounds) -> i64| logs.iter().map(field).collect::<Vec<_>>();
        Ok(statement
            .bind_partitions(&partitions)
            .bind(column(|log| log.start.get()))
            .bind(column(|log| log.next.get()))
            .bind(column(|log| log.records))
            .bind_row_bounds(&oldest)
            .bind_row_bounds(&newest))
    }
}

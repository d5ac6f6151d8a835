//! Chooses the server for a read: a replica for a consumer that is catching up, otherwise the primary.

use super::{
    ahead::Place,
    fetch::{RangeRead, Source},
};
use crate::{
    error::StoreError,
    log::{
        Log,
        range::{Range, ReadLimit},
    },
    offset::Offset,
    replicas::ReplicaRead,
};

impl Log {
    /// Reads the records from `place` up to `end`, as far as `limit` allows.
    #[tracing::instrument(
        name = "read", level = "trace", skip_all,
        fields(
            otel.kind = "client", messaging.system = "kafka", messaging.kafka.offset = place.offset.get(),
            messaging.destination.partition.id = place.partition.partition_id, kafka.topic.id = place.partition.topic_id,
        )
    )]
    pub(super) async fn read_range(&self, place: Place, limit: ReadLimit, end: Offset) -> Result<Range, StoreError> {
        if !self.replicas.is_empty()
            && !self.state.waiters.is_recent(place.partition, place.offset)
            && let Some(range) = Box::pin(self.read_from_replica(place, limit, end)).await
        {
            return Ok(range);
        }
        self.state.counters.read_from_primary();
        let mut connection = self.db.acquire_for_reads().await?;
        let RangeRead { range, close_connection } =
            self.read_range_on(&mut connection, Source::Primary, place, limit, end).await?;
        if close_connection {
            drop(connection.detach());
        }
        Ok(range)
    }

    async fn read_from_replica(&self, place: Place, limit: ReadLimit, end: Offset) -> Option<Range> {
        let log = self.clone();
        let read = self.replicas.read(place.partition, place.offset..end, move |connection, replica_end| {
            Box::pin(async move {
                let RangeRead { mut range, close_connection } =
                    log.read_range_on(connection, Source::Replica, place, limit, replica_end).await?;
                // The response must not wait for `min_bytes` while the primary has more records.
                range.is_cut |= replica_end < end;
                // The snapshot has shown that retention did not cause a leading gap, so the primary need not be queried.
                range.first_offset = range.first_offset.map(|first| first.min(place.offset));
                Ok(ReplicaRead { value: range, close_connection })
            })
        });
        read.await
    }
}

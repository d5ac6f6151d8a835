//! How far consumer groups are, and what is wrong with them.

use std::sync::Arc;

use axum::{
    Json,
    extract::{Query, State},
    http::StatusCode,
};
use serde::{Deserialize, Serialize};
use store::Lag;

use crate::operations::Shared;

/// A group whose committed offset is past the end of the log.
#[derive(Serialize)]
pub(super) struct StuckAhead {
    group: String,
    topic: String,
    partition: i32,
    offset: i64,
    /// So many records past the end, 1 or more.
    distance: i64,
}

/// Of the groups that this gateway coordinates, as of a look that is at most about a minute old.
pub(super) async fn stuck_ahead(State(shared): State<Arc<Shared>>) -> Json<Vec<StuckAhead>> {
    let stuck = shared.coordinator.stuck_ahead().into_iter().map(|stuck| StuckAhead {
        group: stuck.group,
        topic: stuck.topic,
        partition: stuck.partition.partition_id,
        offset: stuck.offset.get(),
        distance: stuck.distance,
    });
    Json(stuck.collect())
}

#[derive(Deserialize)]
pub(super) struct Asked {
    group: Option<String>,
}

/// How far a group is in a partition, and how far the partition is.
#[derive(Serialize)]
pub(super) struct GroupLag {
    group: String,
    topic: String,
    partition: i32,
    offset: i64,
    log_start_offset: i64,
    log_end_offset: i64,
    /// That are there and not done.
    records: i64,
    /// Age of the first of them; null if there are none.
    seconds: Option<f64>,
    /// So many records past the end; mostly 0.
    ahead_by: i64,
    /// It is one of pgQueue's workers, who see rows only, and the topic has record batches that are stored whole.
    skips_batches: bool,
}

#[derive(Serialize)]
pub(super) struct Unknown {
    reason: String,
}

/// Of one group as it is now, or of all groups as they were up to about ten seconds ago, whichever gateway coordinates
/// them. 503 with the reason when Postgres does not tell.
pub(super) async fn lag(
    State(shared): State<Arc<Shared>>,
    Query(asked): Query<Asked>,
) -> Result<Json<Vec<GroupLag>>, (StatusCode, Json<Unknown>)> {
    let unknown = |reason| (StatusCode::SERVICE_UNAVAILABLE, Json(Unknown { reason }));
    if let Some(group) = asked.group {
        let lag = shared.store.groups.lag(Some(&[&group])).await.map_err(|error| unknown(error.to_string()))?;
        return Ok(Json(lag.iter().map(GroupLag::from).collect()));
    }
    let reading = shared.metrics.readings.latest().await;
    match &reading.all_lag {
        Some(lag) => Ok(Json(lag.iter().map(GroupLag::from).collect())),
        None => Err(unknown(shared.readiness.reason().unwrap_or_else(|| "lag is unavailable; retry later".to_owned()))),
    }
}

impl From<&Lag> for GroupLag {
    fn from(lag: &Lag) -> Self {
        Self {
            group: lag.group.clone(),
            topic: lag.topic.clone(),
            partition: lag.partition.partition_id,
            offset: lag.committed.get(),
            log_start_offset: lag.log_start.get(),
            log_end_offset: lag.log_end.get(),
            records: lag.records(),
            seconds: lag.unread_for.map(|age| age.as_secs_f64()),
            ahead_by: lag.ahead_by(),
            skips_batches: lag.skips_batches,
        }
    }
}

//! Decides when a record that conflicts with other rows can no longer succeed (connectors.md section 4).

use std::{collections::BTreeMap, time::Duration};

use store::{Connector, PartitionKey, RelatedBacklogs};
use tokio::time::Instant;

use super::{
    consumer::Item,
    request::key_of,
    row::{Cell, RowChange},
    table::Table,
};
use crate::workers::{Context, Result};

/// How long a producer may take to send the records on which another record depends.
const GRACE_PERIOD: Duration = Duration::from_secs(5);

type Ends = BTreeMap<i32, i64>;

/// The records of a partition, of which the first conflicts.
pub(super) struct Blocked {
    pub(super) items: Vec<Item>,
    pub(super) reason: String,
    /// A foreign key is violated.
    pub(super) is_reference: bool,
}

/// Tracks whether everything that preceded a conflict has been written.
pub(super) struct Wait {
    started: Instant,
    /// The wait applies to the records below these offsets.
    covered: Ends,
    /// When the related captures had published their earlier changes, and the topic's ends at that time.
    published: Option<(Instant, Ends)>,
    behind: RelatedBacklogs,
}

impl Blocked {
    /// Whether later records replace or delete every row that the first changes.
    pub(super) fn is_superseded(&self, table: &Table) -> bool {
        let later = self.items[1..]
            .iter()
            .flat_map(Item::row_changes)
            .filter(|change| !change.cells.contains(&Cell::Unchanged));
        let is_replaced = |change: &RowChange| {
            key_of(table, change)
                .is_some_and(|key| later.clone().any(|other| key_of(table, other).as_ref() == Some(&key)))
        };
        self.items[0].row_changes().iter().all(is_replaced)
    }

    /// Only older records can resolve a conflict.
    pub(super) fn age(&self) -> Option<i64> {
        self.items[0].record.as_ref().map(|record| record.timestamp)
    }
}

async fn current_ends(context: &Context, partitions: &[PartitionKey]) -> Result<Ends> {
    let ends = context.store.log.ends(partitions).await?;
    Ok(ends.into_iter().map(|(key, end)| (key.partition_id, end.stable.get())).collect())
}

impl Wait {
    pub(super) async fn start(context: &Context, partitions: &[PartitionKey]) -> Result<Self> {
        let behind = RelatedBacklogs { captures: true, parents: true, children: true };
        Ok(Self { covered: current_ends(context, partitions).await?, started: Instant::now(), published: None, behind })
    }

    /// Must precede the attempts whose conflicts it decides.
    pub(super) async fn update(
        &mut self,
        context: &Context,
        sink: &Connector,
        partitions: &[PartitionKey],
    ) -> Result<()> {
        let store = &context.store.connectors;
        if let (None, Some(age)) = (&self.published, self.started.elapsed().checked_sub(GRACE_PERIOD))
            && !store.related_backlogs(sink, age).await?.captures
        {
            self.published = Some((Instant::now(), current_ends(context, partitions).await?));
        }
        if let Some((time, _)) = self.published.as_ref().filter(|_| self.behind.parents || self.behind.children) {
            let behind = store.related_backlogs(sink, time.elapsed()).await?;
            self.behind.parents &= behind.parents;
            self.behind.children &= behind.children;
        }
        Ok(())
    }

    pub(super) fn covers(&self, blocked: &Blocked) -> bool {
        let Item { partition, next_offset, .. } = blocked.items[0];
        self.covered.get(&partition).is_some_and(|end| next_offset <= *end)
    }

    pub(super) fn is_grace_period_over(&self) -> bool {
        self.started.elapsed() >= GRACE_PERIOD
    }

    /// The offsets that the sink's other partitions must reach, or `None` while another connector is behind.
    pub(super) fn required_offsets(&self, blocked: &Blocked) -> Option<&Ends> {
        let RelatedBacklogs { parents, children, .. } = self.behind;
        let changes = blocked.items[0].row_changes();
        let is_behind = match blocked.is_reference {
            true => changes.iter().any(|change| if change.is_delete { children } else { parents }),
            false => parents && children,
        };
        self.published.as_ref().map(|(_, ends)| ends).filter(|_| !is_behind)
    }
}

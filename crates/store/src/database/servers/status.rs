//! The state of one server, as far as the gateway's role can read it.

use std::time::Instant;

/// An optional value is `None` if the role may not read it, or if its table does not exist.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Status {
    pub(super) is_writable: bool,
    /// A physical standby.
    pub(super) is_standby: bool,
    /// A logical replication subscription, enabled or not, includes the gateway's tables.
    pub(super) is_subscriber: bool,
    /// Two addresses that report the same start time lead to the same server.
    pub(super) started_at: Option<String>,
    pub(super) system_identifier: Option<i64>,
    /// `None` on a standby too.
    pub(super) timeline: Option<i64>,
    pub(super) has_tables: bool,
    /// Kafka's cluster ID, which copies of the database share.
    pub(super) cluster_id: Option<String>,
    /// Increases when a gateway first serves from a server after its start (storage.md D20).
    pub(super) recovery_epoch: Option<i64>,
    /// A gateway has joined the cluster since that recovery.
    pub(super) was_served: bool,
    /// The tables came from a dump, logical replication or `pg_upgrade`, and were not accepted as the origin since.
    pub(super) is_copy: bool,
    pub(super) origin: Option<Origin>,
}

/// The row of `kafka_origin`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Origin {
    pub(super) id: uuid::Uuid,
    pub(super) xmin: i64,
    /// Microseconds since 1970.
    pub(super) designated_at: Option<i64>,
    pub(super) is_superseded: bool,
}

/// A host's latest response.
#[derive(Debug, Clone)]
pub(super) struct Observation {
    pub(super) status: Status,
    pub(super) requested_at: Instant,
    /// When the host first reported this start time.
    pub(super) running_since: Instant,
    /// When the host last responded after having been a standby.
    pub(super) promoted_at: Option<Instant>,
}

impl Status {
    /// A copy has the designation of its source, which does not count.
    pub(super) fn designated_at(&self) -> Option<i64> {
        self.origin.as_ref().filter(|_| !self.is_copy)?.designated_at
    }

    pub(super) fn is_superseded(&self) -> bool {
        self.origin.as_ref().is_some_and(|origin| origin.is_superseded)
    }

    /// Whether the operator has chosen this server over the other one, which has the same Kafka cluster.
    pub(super) fn supersedes(&self, other: &Status) -> bool {
        self.designated_at() > other.designated_at() && self.cluster_id == other.cluster_id
    }

    /// Whether the two can be physical copies of each other, so that their timelines can be compared.
    pub(super) fn is_same_cluster(&self, other: &Status) -> bool {
        match (self.system_identifier.zip(other.system_identifier), &self.origin, &other.origin) {
            (Some((own, others)), ..) => own == others,
            (None, Some(own), Some(others)) => own.id == others.id,
            _ => self.has_tables == other.has_tables && self.cluster_id == other.cluster_id,
        }
    }

    /// Like [`Status::is_same_cluster`], but also for a server whose tables are a logical copy.
    pub(super) fn is_standby_of(&self, primary: &Status) -> bool {
        let identifiers = self.system_identifier.zip(primary.system_identifier);
        self.is_standby && identifiers.map_or(self.origin == primary.origin, |(own, others)| own == others)
    }
}

impl Observation {
    /// The observation of a response that has just arrived. `last` is that of the host's previous response.
    pub(super) fn after(last: Option<&Observation>, status: Status, requested_at: Instant) -> Observation {
        let now = Instant::now();
        let same_run = last.filter(|last| last.status.started_at == status.started_at);
        Observation {
            requested_at,
            running_since: same_run.map_or(now, |last| last.running_since),
            promoted_at: last.and_then(|last| if last.status.is_standby { Some(now) } else { last.promoted_at }),
            status,
        }
    }

    /// Whether two different servers were running at the same time. Two addresses of a server that has just restarted
    /// can also report different start times, but not both after the other was first seen.
    pub(super) fn runs_beside(&self, other: &Observation) -> bool {
        self.status.started_at != other.status.started_at
            && self.requested_at > other.running_since
            && other.requested_at > self.running_since
    }
}

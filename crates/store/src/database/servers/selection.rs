//! Chooses the primary from the hosts' latest responses (storage.md D16).

use std::{cmp::Reverse, collections::HashSet, fmt, time::Instant};

use super::status::{Observation, Status};

/// Why a host that accepts writes is not used.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Rejection {
    Subscriber,
    Copy,
    Superseded,
    OtherCluster,
    OlderTimeline { found: i64, used: i64 },
    Diverged,
    Ambiguous,
}

impl fmt::Display for Rejection {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Rejection::Subscriber => "a logical replication subscriber",
            Rejection::Copy => "a copy of the database from a dump, logical replication or pg_upgrade",
            Rejection::Superseded => "a former primary; another server was designated later",
            Rejection::OtherCluster => "belongs to another PostgreSQL cluster",
            Rejection::OlderTimeline { found, used } => {
                return write!(formatter, "a former primary on an older timeline ({found}, after timeline {used})");
            }
            Rejection::Diverged => "a former primary or a clone, which does not replicate from the primary",
            Rejection::Ambiguous => "another host has a separate database that may have the latest records",
        })
    }
}

#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub(super) struct Decision {
    /// An index of the hosts.
    pub(super) primary: Option<usize>,
    pub(super) rejections: Vec<(usize, Rejection)>,
}

/// The memory of one process.
#[derive(Default)]
pub(super) struct Selection {
    current: Option<Current>,
    /// The hosts that have accepted writes beside the primary, and have not been standbys since.
    diverged: HashSet<usize>,
}

/// The last primary, which may be down.
struct Current {
    host: usize,
    status: Status,
    chosen_at: Instant,
}

/// The responding hosts with their indexes.
type Hosts<'a> = [(usize, &'a Observation)];

impl Selection {
    /// `None` in `observations`: the host does not respond.
    pub(super) fn decide(&mut self, observations: &[Option<&Observation>], now: Instant) -> Decision {
        let hosts: Vec<(usize, &Observation)> =
            observations.iter().enumerate().filter_map(|(host, seen)| Some((host, (*seen)?))).collect();
        self.track_divergence(&hosts);
        let mut decision = match &self.current {
            Some(current) => current.successor(&hosts, &self.diverged),
            None => first_primary(&hosts),
        };
        if decision.primary.is_none() && hosts.len() == observations.len() {
            decision = accept_only_cluster(&hosts, decision);
        }
        if let Some(&(host, seen)) = hosts.iter().find(|(host, _)| Some(*host) == decision.primary) {
            self.remember(host, &seen.status, now);
        }
        decision
    }

    fn track_divergence(&mut self, hosts: &Hosts<'_>) {
        let current = self.current.as_ref().map(|current| current.host);
        let primary = hosts.iter().find(|(host, seen)| Some(*host) == current && seen.status.is_writable);
        for (host, seen) in hosts {
            let is_primary = primary.is_some_and(|(_, primary)| primary.status.started_at == seen.status.started_at);
            if seen.status.is_standby || is_primary {
                self.diverged.remove(host);
            } else if primary.is_some_and(|(_, primary)| seen.runs_beside(primary)) {
                self.diverged.insert(*host);
            }
        }
    }

    fn remember(&mut self, host: usize, status: &Status, now: Instant) {
        let mut next = Current { host, status: status.clone(), chosen_at: now };
        if let Some(last) = self.current.take() {
            next.status.recovery_epoch = status.recovery_epoch.max(last.status.recovery_epoch);
            if last.host == host {
                next.chosen_at = last.chosen_at;
                // A restore is in progress. The identity of the database stays until it is complete.
                if last.status.origin.is_some() && (status.origin.is_none() || status.is_copy) {
                    next.status = Status {
                        system_identifier: status.system_identifier,
                        timeline: status.timeline,
                        ..last.status
                    };
                }
            }
        }
        self.current = Some(next);
    }
}

impl Current {
    fn successor(&self, hosts: &Hosts<'_>, diverged: &HashSet<usize>) -> Decision {
        let (mut accepted, mut rejections) = (Vec::new(), Vec::new());
        for &(host, seen) in hosts.iter().filter(|(_, seen)| seen.status.is_writable) {
            match self.reject(host, seen, diverged.contains(&host)) {
                Some(rejection) => rejections.push((host, rejection)),
                None => accepted.push((host, seen)),
            }
        }
        let best = accepted.iter().max_by_key(|(host, seen)| {
            let is_current = *host == self.host;
            // The current host keeps its designation during a restore.
            let designated_at = seen.status.designated_at().max(self.status.designated_at().filter(|_| is_current));
            let timeline = self.status.timeline.and(seen.status.timeline).or(self.status.timeline);
            (designated_at, timeline, !is_current && self.is_followed_by(seen), is_current, Reverse(*host))
        });
        Decision { primary: best.map(|(host, _)| *host), rejections }
    }

    fn reject(&self, host: usize, seen: &Observation, has_diverged: bool) -> Option<Rejection> {
        let (status, last) = (&seen.status, &self.status);
        let identifiers = status.system_identifier.zip(last.system_identifier);
        if host == self.host && identifiers.is_none_or(|(new, old)| new == old) {
            // It may have been restored in place, which the recovery reports (storage.md D20).
            return unusable(status).filter(|rejection| *rejection != Rejection::Copy);
        }
        if let Some(rejection) = unusable(status) {
            return Some(rejection);
        }
        if status.supersedes(last) {
            return None;
        }
        if !status.is_same_cluster(last) {
            return Some(Rejection::OtherCluster);
        }
        if last.supersedes(status) {
            return Some(Rejection::Superseded);
        }
        match status.timeline.zip(last.timeline) {
            Some((found, used)) if found < used => Some(Rejection::OlderTimeline { found, used }),
            Some((found, used)) => (found == used && has_diverged).then_some(Rejection::Diverged),
            None if self.is_followed_by(seen) => None,
            None => (has_diverged || status.recovery_epoch < last.recovery_epoch).then_some(Rejection::Diverged),
        }
    }

    /// Replaces unknown timelines: the other server was promoted later, or other gateways have moved to it.
    fn is_followed_by(&self, seen: &Observation) -> bool {
        seen.status.timeline.zip(self.status.timeline).is_none()
            && seen.status.started_at != self.status.started_at
            && (seen.promoted_at > Some(self.chosen_at) || seen.status.recovery_epoch > self.status.recovery_epoch)
    }
}

/// The reasons that do not depend on another host.
fn unusable(status: &Status) -> Option<Rejection> {
    if status.is_subscriber {
        Some(Rejection::Subscriber)
    } else if status.is_superseded() {
        Some(Rejection::Superseded)
    } else {
        status.is_copy.then_some(Rejection::Copy)
    }
}

/// A process without a history needs a host that precedes all others. The order of the hosts in the URL never decides
/// between two databases, because gateways may list them differently.
fn first_primary(hosts: &Hosts<'_>) -> Decision {
    let mut decision = Decision::default();
    for (host, seen) in hosts.iter().filter(|(_, seen)| seen.status.is_writable) {
        let objection = || hosts.iter().find_map(|(_, other)| objection(&seen.status, &other.status));
        match unusable(&seen.status).or_else(objection) {
            Some(rejection) => decision.rejections.push((*host, rejection)),
            None => decision.primary = decision.primary.or(Some(*host)),
        }
    }
    decision
}

/// Why `other` keeps a starting process from using `candidate`.
fn objection(candidate: &Status, other: &Status) -> Option<Rejection> {
    let is_same_cluster = candidate.is_same_cluster(other);
    if !candidate.has_tables && other.has_tables && !is_same_cluster {
        return Some(Rejection::OtherCluster);
    }
    if other.is_subscriber || other.is_superseded() || candidate.supersedes(other) {
        return None;
    }
    if other.is_copy {
        // Gateways with another URL have served from the copy since.
        let is_ahead = other.is_writable && other.was_served && other.recovery_epoch > candidate.recovery_epoch;
        return is_ahead.then_some(Rejection::Ambiguous);
    }
    if other.supersedes(candidate) {
        return Some(Rejection::Superseded);
    }
    if !is_same_cluster {
        return (other.has_tables || !candidate.has_tables).then_some(Rejection::Ambiguous);
    }
    if !other.is_writable {
        return None;
    }
    match candidate.timeline.zip(other.timeline) {
        Some((found, used)) if found != used => (found < used).then_some(Rejection::OlderTimeline { found, used }),
        _ if candidate.started_at == other.started_at => None,
        None if candidate.recovery_epoch > other.recovery_epoch => None,
        None if candidate.recovery_epoch < other.recovery_epoch => Some(Rejection::Diverged),
        _ => Some(Rejection::Ambiguous),
    }
}

/// If all hosts are one server and its physical standbys, the URL names no other database. It is then treated like a
/// URL with one host, so that a restore or `pg_upgrade` needs no further step.
fn accept_only_cluster(hosts: &Hosts<'_>, decision: Decision) -> Decision {
    let Some(&(host, Rejection::Subscriber | Rejection::Copy | Rejection::OtherCluster)) = decision.rejections.first()
    else {
        return decision;
    };
    let Some((_, Observation { status: primary, .. })) = hosts.iter().find(|(index, _)| *index == host) else {
        return decision;
    };
    let belongs = |(index, seen): &(usize, &Observation)| {
        *index == host
            || seen.status.is_standby_of(primary)
            || primary.started_at.is_some() && seen.status.started_at == primary.started_at
    };
    if hosts.iter().all(belongs) { Decision { primary: Some(host), rejections: Vec::new() } } else { decision }
}

#[cfg(test)]
mod tests;

//! Why a group moved to a new generation or epoch, for the log.

/// A new generation of a classic group, or a new group epoch of another type of group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rebalance {
    pub cause: RebalanceCause,
    /// The generation or group epoch.
    pub generation: i32,
    pub members: usize,
}

/// The first event that required a rebalance. Later events may have joined it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RebalanceCause {
    pub reason: RebalanceReason,
    pub member_id: Option<String>,
}

/// If one event has several reasons, the first in this order is reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum RebalanceReason {
    MemberJoined,
    SessionTimeout,
    RebalanceTimeout,
    MemberLeft,
    MemberDisconnected,
    SubscriptionChanged,
    LeaderRejoined,
    TopicsChanged,
    ProtocolChanged,
    GroupTooLarge,
    AssignmentOutdated,
}

impl RebalanceReason {
    pub fn description(self) -> &'static str {
        match self {
            Self::MemberJoined => "member joined",
            Self::SessionTimeout => "session timeout",
            Self::RebalanceTimeout => "rebalance timeout",
            Self::MemberLeft => "member left",
            Self::MemberDisconnected => "member disconnected",
            Self::SubscriptionChanged => "subscription changed",
            Self::LeaderRejoined => "leader rejoined",
            Self::TopicsChanged => "topics changed",
            Self::ProtocolChanged => "group protocol changed",
            Self::GroupTooLarge => "group too large",
            Self::AssignmentOutdated => "assignment outdated",
        }
    }

    pub(crate) fn of_member(self, member_id: &str) -> RebalanceCause {
        RebalanceCause { reason: self, member_id: Some(member_id.to_owned()) }
    }

    pub(crate) fn of_group(self) -> RebalanceCause {
        RebalanceCause { reason: self, member_id: None }
    }
}

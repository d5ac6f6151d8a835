//! What an event leads to.

use crate::{
    classic::{ClassicGroup, ClassicOutcome, ClassicUndo},
    consumer::{ConsumerGroup, ConsumerState},
    group::Group,
    membership::{Journal, MemberChanges},
    owned_partition::OwnedPartition,
    rebalance::Rebalance,
    reply::Reply,
    share::ShareState,
    stored::StoredGroup,
};

/// What to do after an event: save, then answer, then wake up. See the head of this crate.
#[derive(Debug, Default)]
#[must_use = "replies are to be sent, and what survives is to be saved"]
pub struct Outcome {
    /// Each token of the group's requests appears once, in this or in a later outcome, unless the request was
    /// cancelled.
    pub replies: Vec<Reply>,
    /// The group's row, to be persisted before any reply is sent.
    pub save: Option<StoredGroup>,
    /// The member rows to persist with it.
    pub members: MemberChanges,
    /// The partitions to lease before any reply is sent.
    pub acquired: Vec<OwnedPartition>,
    /// Takes effect when the outcome is saved.
    pub rebalance: Option<Rebalance>,
    pub(crate) undo: Option<Undo>,
}

/// How to go back to before what had to be saved.
#[derive(Debug)]
pub(crate) enum Undo {
    Classic(ClassicUndo),
    Consumer(Journal<ConsumerState>),
    /// The classic group that a consumer group replaced.
    Upgrade(Box<ClassicGroup>),
    /// The consumer group that a classic group replaced, and the event that caused it.
    Downgrade(Box<ConsumerGroup>, Journal<ConsumerState>),
    Share(Journal<ShareState>),
    /// The idle group that a share group replaced.
    Replace(Box<Group>),
}

impl Outcome {
    pub fn needs_write(&self) -> bool {
        self.save.is_some() || !self.members.is_empty()
    }
}

impl From<ClassicOutcome> for Outcome {
    fn from(ClassicOutcome { replies, save, rebalance }: ClassicOutcome) -> Outcome {
        let (save, undo) = save.map(|save| (StoredGroup::Classic(save.group), Undo::Classic(save.undo))).unzip();
        let acquired = save.as_ref().map(StoredGroup::owned_partitions).unwrap_or_default();
        Outcome { replies, save, members: MemberChanges::default(), acquired, rebalance, undo }
    }
}

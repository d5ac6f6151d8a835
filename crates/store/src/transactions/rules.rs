//! What becomes of a transactional id. Pure; the rules are those of Kafka's `TransactionCoordinator.scala` and
//! `TransactionMetadata.scala` (KIP-98, KIP-360, KIP-890).
//!
//! A transaction ends within one transaction of Postgres, so there is nothing between "ongoing" and "complete": where Kafka
//! says CONCURRENT_TRANSACTIONS until its markers are written, the request waits here.

use crate::error::StoreError;

/// A producer's place in the line of those that had its transactional id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Producer {
    pub id: i64,
    pub epoch: i16,
}

/// As Kafka names them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TransactionState {
    /// There was none since the producer began.
    Empty,
    Ongoing,
    CompleteCommit,
    CompleteAbort,
}

#[derive(Debug, thiserror::Error)]
pub enum TransactionError {
    #[error("the producer ID is not assigned to this transactional ID")]
    UnknownProducer,
    #[error("the producer was fenced by a newer producer with the same transactional ID")]
    Fenced,
    #[error("the operation is not valid in the transaction's current state")]
    InvalidState,
    #[error("the producer disconnected before its request could take effect")]
    Abandoned,
    /// Postgres does not take the records as rows, because of a constraint or a trigger of the database's owner.
    #[error("the transaction was aborted: {0}")]
    Refused(StoreError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// A transactional id as it is stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Transaction {
    /// With the epoch −1 until the first producer has begun.
    pub(super) producer: Producer,
    /// Before the last change that the producer itself has asked for.
    pub(super) previous: Option<Producer>,
    pub(super) state: TransactionState,
    pub(super) timeout_ms: i32,
    pub(super) integrity: Integrity,
}

/// Whether a producer's acknowledged writes have survived the last recovery (storage.md D20).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Integrity {
    Intact,
    /// Not every gateway has checked yet.
    Pending,
    /// Writes are lost, or a gateway could not check. The producer must abort or initialize again.
    Unconfirmed,
}

/// What EndTxn comes to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    Now,
    /// It has ended so before.
    Repeated,
    /// It may have lost writes: it is aborted, and the commit fails.
    Incomplete,
}

impl TransactionState {
    const ALL: [TransactionState; 4] = [
        TransactionState::Empty,
        TransactionState::Ongoing,
        TransactionState::CompleteCommit,
        TransactionState::CompleteAbort,
    ];

    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            TransactionState::Empty => "Empty",
            TransactionState::Ongoing => "Ongoing",
            TransactionState::CompleteCommit => "CompleteCommit",
            TransactionState::CompleteAbort => "CompleteAbort",
        }
    }

    pub(super) fn named(name: &str) -> Result<TransactionState, StoreError> {
        let found = TransactionState::ALL.into_iter().find(|state| state.name() == name);
        found.ok_or_else(|| StoreError::Corrupt(format!("unknown transaction state {name}")))
    }

    pub(super) fn complete(commits: bool) -> TransactionState {
        if commits { TransactionState::CompleteCommit } else { TransactionState::CompleteAbort }
    }
}

/// The last epoch but one is the last that a producer has, so that there is always one to fence it with.
fn is_exhausted(epoch: i16) -> bool {
    epoch >= i16::MAX - 1
}

impl Transaction {
    /// The next epoch is that of another producer id.
    pub(super) fn is_exhausted(&self) -> bool {
        is_exhausted(self.producer.epoch)
    }

    /// A producer begins, or goes on after an error with the id and epoch that it `expected`. `new_id`: for when the epochs
    /// are used up. A transaction that is ongoing is to be aborted.
    pub(super) fn begin(&self, expected: Option<Producer>, new_id: i64) -> Result<Transaction, TransactionError> {
        let Producer { id, epoch } = self.producer;
        let is_new = epoch < 0;
        let known = |expected: Producer| is_new || expected.id == id || self.previous == Some(expected);
        if !expected.is_none_or(known) {
            return Err(TransactionError::Fenced);
        }
        let previous = expected.map(|_| self.producer);
        let begun = |producer, previous| Transaction {
            producer,
            previous,
            state: TransactionState::Empty,
            integrity: Integrity::Intact,
            ..self.clone()
        };
        match expected {
            Some(expected) if !is_new && expected != self.producer => match self.previous {
                // It comes again: the answer was lost.
                Some(previous) if previous == expected && self.state != TransactionState::Ongoing => {
                    Ok(begun(self.producer, Some(previous)))
                }
                _ => Err(TransactionError::Fenced),
            },
            // The next epoch may have been given to another producer before a recovery.
            _ if self.integrity != Integrity::Intact => Ok(begun(Producer { id: new_id, epoch: 0 }, previous)),
            _ if is_exhausted(epoch) => Ok(begun(Producer { id: new_id, epoch: 0 }, previous)),
            _ => Ok(begun(Producer { id, epoch: epoch + 1 }, previous)),
        }
    }

    /// Partitions or groups are added.
    pub(super) fn check_member(&self, producer: Producer) -> Result<(), TransactionError> {
        if producer.id != self.producer.id {
            return Err(TransactionError::UnknownProducer);
        }
        if producer.epoch != self.producer.epoch {
            return Err(TransactionError::Fenced);
        }
        if self.integrity == Integrity::Pending {
            let reason = "the transaction is being checked after a PostgreSQL restart or failover";
            return Err(StoreError::Contended(reason.to_owned()).into());
        }
        Ok(())
    }

    /// `renews`: the producer gets a new epoch with each end (KIP-890).
    pub(super) fn check_end(
        &self,
        producer: Producer,
        commits: bool,
        renews: bool,
    ) -> Result<Ending, TransactionError> {
        use TransactionState::{CompleteAbort, CompleteCommit, Ongoing};
        let has_ended = matches!(self.state, CompleteCommit | CompleteAbort);
        let is_repeat = renews && has_ended && self.previous == Some(producer);
        if !is_repeat {
            self.check_member(producer)?;
        }
        if !is_repeat && self.integrity == Integrity::Unconfirmed {
            return match self.state {
                _ if !commits => Ok(Ending::Now),
                // A retry of the stored commit, or the commit of a lost transaction: only a fatal error leaves both open.
                CompleteCommit if !renews => Err(TransactionError::Fenced),
                _ => Ok(Ending::Incomplete),
            };
        }
        match self.state {
            Ongoing => Ok(Ending::Now),
            state if state == TransactionState::complete(commits) && (is_repeat || !renews) => Ok(Ending::Repeated),
            // Its time was up. Kafka Streams ends a thread that hears of a wrong state, and begins anew after this (KAFKA-20785).
            CompleteAbort if is_repeat => Err(TransactionError::Fenced),
            // Nothing was sent since the last one.
            _ if renews && !commits && !is_repeat => Ok(Ending::Now),
            _ => Err(TransactionError::InvalidState),
        }
    }

    /// After its end. `new_id`: for when the epochs are used up.
    pub(super) fn ended(&self, commits: bool, renews: bool, new_id: i64) -> Transaction {
        let state = TransactionState::complete(commits);
        match renews {
            true => Transaction { state, previous: Some(self.producer), producer: self.next(new_id), ..self.clone() },
            false => Transaction { state, ..self.clone() },
        }
    }

    fn next(&self, new_id: i64) -> Producer {
        match self.producer {
            Producer { epoch, .. } if is_exhausted(epoch) => Producer { id: new_id, epoch: 0 },
            Producer { id, epoch } => Producer { id, epoch: epoch + 1 },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NEW_ID: i64 = 99;

    fn producer(id: i64, epoch: i16) -> Producer {
        Producer { id, epoch }
    }

    fn transaction(id: i64, epoch: i16, state: TransactionState) -> Transaction {
        Transaction {
            producer: producer(id, epoch),
            previous: None,
            state,
            timeout_ms: 1,
            integrity: Integrity::Intact,
        }
    }

    fn code<T>(result: Result<T, TransactionError>) -> &'static str {
        match result {
            Ok(_) => "ok",
            Err(TransactionError::UnknownProducer) => "unknown",
            Err(TransactionError::Fenced) => "fenced",
            Err(TransactionError::InvalidState) => "state",
            Err(TransactionError::Abandoned | TransactionError::Refused(_) | TransactionError::Store(_)) => "store",
        }
    }

    #[test]
    fn each_producer_that_begins_fences_the_one_before() {
        let first = transaction(7, -1, TransactionState::Empty).begin(None, NEW_ID).unwrap();
        assert_eq!(first.producer, producer(7, 0));
        let second = first.begin(None, NEW_ID).unwrap();
        assert_eq!((second.producer, second.previous), (producer(7, 1), None));
        assert_eq!(code(second.check_member(first.producer)), "fenced");
        assert_eq!(code(second.check_member(producer(8, 1))), "unknown");
        assert_eq!(code(second.begin(Some(first.producer), NEW_ID)), "fenced");
    }

    #[test]
    fn one_that_goes_on_after_an_error_is_answered_twice_alike() {
        let begun = transaction(7, 3, TransactionState::CompleteAbort).begin(Some(producer(7, 3)), NEW_ID).unwrap();
        assert_eq!((begun.producer, begun.previous), (producer(7, 4), Some(producer(7, 3))));
        assert_eq!(begun.begin(Some(producer(7, 3)), NEW_ID).unwrap(), begun);
        assert_eq!(code(begun.begin(Some(producer(7, 2)), NEW_ID)), "fenced");
        assert_eq!(code(begun.begin(Some(producer(6, 4)), NEW_ID)), "fenced");
        let ongoing = Transaction { state: TransactionState::Ongoing, ..begun };
        assert_eq!(code(ongoing.begin(Some(producer(7, 3)), NEW_ID)), "fenced", "it has gone on since");
    }

    #[test]
    fn after_the_last_epoch_comes_another_id() {
        let last = transaction(7, i16::MAX - 1, TransactionState::Empty);
        let renewed = last.begin(Some(last.producer), NEW_ID).unwrap();
        assert_eq!((renewed.producer, renewed.previous), (producer(NEW_ID, 0), Some(last.producer)));
        assert_eq!(renewed.begin(Some(last.producer), 100).unwrap(), renewed, "a repeat");
        assert_eq!(last.ended(true, true, NEW_ID).producer, producer(NEW_ID, 0));
        assert_eq!(last.ended(true, false, NEW_ID).producer, last.producer);
    }

    #[test]
    fn an_epoch_that_may_have_been_lost_is_not_assigned_again() {
        for epoch in [0, 3] {
            let restored =
                Transaction { integrity: Integrity::Unconfirmed, ..transaction(7, epoch, TransactionState::Ongoing) };
            assert_eq!(restored.begin(None, NEW_ID).unwrap().producer, producer(NEW_ID, 0));
            let resumed = restored.begin(Some(restored.producer), NEW_ID).unwrap();
            assert_eq!(resumed.producer, producer(NEW_ID, 0));
            assert_eq!(resumed.begin(Some(restored.producer), 100).unwrap(), resumed, "a retry");
            assert_eq!(code(resumed.check_member(producer(7, epoch + 1))), "unknown");
        }
    }

    #[test]
    fn which_ends_are_let_through() {
        use TransactionState::{CompleteAbort, CompleteCommit, Empty, Ongoing};
        // State, commits, without and with a new epoch for each end.
        let cases = [
            (Ongoing, true, Ok(Ending::Now), Ok(Ending::Now)),
            (Ongoing, false, Ok(Ending::Now), Ok(Ending::Now)),
            (Empty, true, Err("state"), Err("state")),
            (Empty, false, Err("state"), Ok(Ending::Now)),
            (CompleteCommit, true, Ok(Ending::Repeated), Err("state")),
            (CompleteCommit, false, Err("state"), Ok(Ending::Now)),
            (CompleteAbort, true, Err("state"), Err("state")),
            (CompleteAbort, false, Ok(Ending::Repeated), Ok(Ending::Now)),
        ];
        for (state, commits, before, since) in cases {
            for (renews, expected) in [(false, before), (true, since)] {
                let found = transaction(7, 1, state).check_end(producer(7, 1), commits, renews);
                let found = found.map_err(|error| code::<()>(Err(error)));
                assert_eq!(found, expected, "{state:?} commits={commits} renews={renews}");
            }
        }
    }

    #[test]
    fn an_end_whose_answer_was_lost_comes_again() {
        let ended = transaction(7, 1, TransactionState::Ongoing).ended(true, true, NEW_ID);
        assert_eq!(ended.producer, producer(7, 2));
        assert_eq!(ended.check_end(producer(7, 1), true, true).unwrap(), Ending::Repeated);
        assert_eq!(code(ended.check_end(producer(7, 1), false, true)), "state");
        assert_eq!(code(ended.check_end(producer(7, 0), true, true)), "fenced");
        let aborted = transaction(7, 1, TransactionState::Ongoing).ended(false, true, NEW_ID);
        assert_eq!(code(aborted.check_end(producer(7, 1), true, true)), "fenced");
    }
}

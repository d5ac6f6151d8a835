//! Transactions of Kafka's producers (storage.md D7): who has one, what it has written so far, and its end.
//!
//! All of it is in the database, and each step is one transaction of Postgres that holds the row of the transactional id. So
//! any gateway takes any step, whichever took the one before.

mod batch_statements;
mod committed_batch;
mod end;
mod handle;
mod members;
mod offsets;
mod rules;
mod statements;

pub(crate) use handle::Ended;
pub use handle::{DescribedTransaction, Transactions};
pub(crate) use members::{Claim, Members, Refusal, Written};
pub use offsets::{OffsetWait, PendingOffsets};
pub use rules::{Producer, TransactionError, TransactionState};

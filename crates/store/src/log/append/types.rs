use std::sync::Arc;

use tokio::sync::oneshot;
use wire::batch::ProducedBatch;

use crate::{
    error::StoreError,
    offset::{Offset, Seq},
    partition::PartitionKey,
    record::{Placement, Scheduling, StorageFormat, Timestamp},
};

/// One producer batch for one partition.
pub struct Append {
    pub partition: PartitionKey,
    /// Of one that is stored whole the decompressed records are not needed.
    pub batch: ProducedBatch,
    pub format: StorageFormat,
    /// The topic has `message.timestamp.type=LogAppendTime`.
    pub log_append_time: bool,
    /// Unless this is [`Scheduling::None`], the format must be rows or the batch must be transactional.
    pub scheduling: Scheduling,
    /// For how long the records claim their unique keys, or `None` if they claim none. If it is set, the format must be
    /// rows.
    pub unique_window_ms: Option<i64>,
    /// That the client names, which its producer must have; `None`: it is not asked.
    pub transactional_id: Option<Arc<str>>,
    /// With each transaction its producer begins at sequence 0 (KIP-890), also where nothing is known of it.
    pub begins_at_zero: bool,
    /// As which role of the database it is written; `None`: the gateway's.
    pub role: Option<Arc<str>>,
    /// Given back to the caller's memory budget when the batch is written or refused.
    pub reservation: Reservation,
}

impl Append {
    /// `now_ms` is the database's time, which a predicted append does not know.
    pub(super) fn placement(&self, first_seq: Seq, now_ms: Option<i64>) -> Placement {
        Placement {
            partition: self.partition,
            first_seq,
            format: self.format,
            log_append_time: now_ms.filter(|_| self.log_append_time),
            is_scheduled: self.scheduling != Scheduling::None,
            delays_from: now_ms.map(Timestamp::end_of_millisecond),
        }
    }

    pub(super) fn needs_database_time(&self) -> bool {
        self.log_append_time || self.scheduling == Scheduling::Delays
    }

    /// That are to be written.
    pub(super) fn bytes(&self) -> usize {
        match self.format {
            StorageFormat::Rows => self.batch.records.len(),
            StorageFormat::Batches => self.batch.bytes.len(),
        }
    }

    pub(super) fn rows(&self) -> i32 {
        match self.format {
            StorageFormat::Rows => self.batch.header.records_count,
            StorageFormat::Batches => 1,
        }
    }
}

/// Anything whose drop tells the caller that a batch no longer takes up memory.
pub type Reservation = Box<dyn Send + Sync>;

/// A batch that is committed in Postgres.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Appended {
    /// Kafka offset of the batch's first record.
    pub base_offset: Offset,
    /// Milliseconds; only for LogAppendTime topics.
    pub log_append_time: Option<i64>,
    pub log_start_offset: Offset,
}

#[derive(Debug, thiserror::Error)]
pub enum AppendError {
    #[error("the topic or partition does not exist")]
    UnknownPartition,
    #[error("the batch's sequence number is out of order for this producer")]
    OutOfOrderSequence,
    #[error("the producer is fenced: a newer producer epoch has written to the partition")]
    StaleProducerEpoch,
    #[error("the producer ID is not assigned to a transactional ID")]
    UnknownProducer,
    #[error("the partition has not been added to the producer's transaction")]
    NotInTransaction,
    /// The outcome is unknown when the connection was lost at the commit; an idempotent producer's
    /// repeat finds out.
    #[error(transparent)]
    Store(Arc<StoreError>),
    #[error("the gateway is shutting down")]
    ShuttingDown,
}

/// Answers one [`Append`] when its transaction has ended.
pub type AppendReply = oneshot::Receiver<Result<Appended, AppendError>>;

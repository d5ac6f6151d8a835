//! The tables and statements of captures and sinks (connectors.md). The `connectors` crate converts the rows.

mod capture;
mod handle;
mod inspection;
mod resync;
mod sink;
mod statements;
mod status;
mod transaction;
mod triggers;

pub use crate::cursor::ChangeCursor;
pub use capture::{Change, Changes, Chunk, Publication, Repair, SnapshotProgress};
pub use handle::{Connector, ConnectorError, Connectors, Notes};
pub use resync::{KeyChanges, KeyId, KeyStatus, ResyncKey, ResyncPhase, ResyncProgress};
pub use sink::{RelatedBacklogs, SinkBatch, SinkOffsets, SinkTable};
pub use status::{ConnectorCommand, ConnectorStatus};
pub use transaction::OutgoingRecord;
pub use triggers::TriggerProblem;

//! Everything that speaks SQL. Domain types in and out, no wire messages.
//!
//! [`Store`] is the handle. Its parts are the rooms of this crate: [`Log`] (records of partitions),
//! [`Groups`] (what consumer groups leave in the tables), [`Cluster`] (gateways, leadership, coordinator
//! slots), [`Catalog`] (topics), [`Retention`] (what goes, and when), [`Transactions`] (of Kafka's producers),
//! [`Conversion`] (stored records in another format), [`Recovery`] (restores and failovers),
//! [`Queues`] (delivery state), [`RegistryTables`] (the schema registry), [`Replicas`] (read replicas),
//! [`Browser`] (record search), [`Security`] (passwords and ACLs) and [`Schema`] (tables and time
//! partitions). Each owns its state
//! and is the only one to touch it; they share the [`Database`](database::Database).

mod browse;
mod catalog;
mod cluster;
mod config;
mod connectors;
mod contention;
mod conversion;
mod cursor;
mod database;
mod error;
mod groups;
mod locator;
mod log;
mod offset;
mod partition;
mod queue;
mod record;
mod recovery;
mod registry;
mod replicas;
mod retention;
mod schema;
mod security;
mod sql_constants;
mod store;
mod transactions;

pub use browse::{
    Alternatives, Browser, Direction, KEY_SCHEMA_HEADER, RecordFilter, Scan, ScanRange, ScanRequest, ScannedRecord,
    VALUE_SCHEMA_HEADER, contains_bytes,
};
pub use catalog::{
    Catalog, ClientQuota, ClientSettings, ConfigResource, ConfiguredResources, MAX_PARTITIONS, NewTopic, QuotaEntity,
    SchemaCheck, SubjectStrategy, Topic, TopicConfig, TopicRef, TopicSize, TopicSummary, defaults, retention_seconds,
};
pub use cluster::{Cluster, Heartbeat, Leadership, Node, Slot, SlotLease, Slots, StalledSessions};
pub use config::{
    AppendConfig, NewTopicRetention, PostgresConfig, ReadOnlyMode, ReplicaConfig, RetentionConfig, StoreConfig,
};
pub use connectors::{
    Change, ChangeCursor, Changes, Chunk, Connector, ConnectorCommand, ConnectorError, ConnectorStatus, Connectors,
    KeyChanges, KeyId, KeyStatus, Notes, OutgoingRecord, Publication, RelatedBacklogs, Repair, ResyncKey, ResyncPhase,
    ResyncProgress, SinkBatch, SinkOffsets, SinkTable, SnapshotProgress, TriggerProblem,
};
pub use contention::{FreeSpace, TableSpace, WriteLimits};
pub use conversion::Conversion;
pub use database::{PoolUse, Tables};
pub use error::{Backoff, StoreError};
pub use groups::{
    Committed, DeletedGroup, GroupEntry, GroupRevision, GroupUpdate, GroupUse, Groups, Lag, LiveGroup, NewOffset,
    OffsetCommit, OffsetQuery, OffsetsRecord, OffsetsTopic, OffsetsValue, PartitionHold, RegisteredConsumer,
    Registration, StoredGroup, StoredMembers, StoredOffset, StuckAhead, UpdateConflict,
};
pub use log::{
    ActiveProducer, Append, AppendError, AppendReply, Appended, Fetched, Isolation, Log, LogCounts, LogEnd,
    OffsetAndTimestamp, ReadError, ReadLimit, Reader, Reservation, Subscription,
};
pub use offset::{Offset, Seq};
pub use partition::PartitionKey;
pub use queue::{
    AcknowledgeError, AcknowledgeType, Acknowledgements, AcquireRequest, AcquiredRun, DeadRecord, Exchanged, Job,
    JobChange, JobState, ListedSchedule, PendingDeadLetters, QueueDepth, QueueSweeper, QueueUpkeep, Queues, Redrive,
    RedriveRequest, Redriven, ShareMember, SharePosition, StartOffset, WakeUps,
};
pub use record::{MAX_PRIORITY, PayloadCompression, STORAGE_FORMAT, Schedule, Scheduling, StorageFormat, unique_key};
pub use recovery::{EpochEnd, Recovery};
pub use registry::{
    ContextRow, DeletionToken, NewSchema, NewVersion, Page, RegistryConnection, RegistryQueries, RegistryTables,
    RegistryTransaction, SchemaHashes, SchemaKey, SchemaMatch, SchemaRef, SchemaRow, SchemaVersion, SettingRow,
    StoredSchema, Subject, VersionFilter, Visibility,
};
pub use replicas::{ReplicaReads, ReplicaState, ReplicaStatus, Replicas};
pub use retention::{Abandoned, ExpiredRecords, Removed, Retention, StorageUse};
pub use schema::{
    AccessLevel, ConnectionLimit, CredentialAccess, Drift, DriftReport, MigrateReport, OldestSnapshot,
    PartitionInterval, PartitionManager, Schema, SchemaProfile, SchemaStatus, ServerLoad, TableUsage, TimeCoverage,
    TimePartitions, Usage,
};
pub use security::{Acl, DelegationToken, ScramChange, ScramCredential, ScramLookup, Security};
pub use store::Store;
pub use transactions::{
    DescribedTransaction, OffsetWait, PendingOffsets, Producer, TransactionError, TransactionState, Transactions,
};

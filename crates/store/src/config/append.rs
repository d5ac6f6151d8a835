use std::time::Duration;

use clap::Args;

use crate::record::{PayloadCompression, StorageFormat};

/// How records are written.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Storage")]
pub struct AppendConfig {
    /// Compression of record values in topics stored as rows, in pgQueue's format
    #[arg(long, default_value = "none", value_name = "CODEC")]
    pub payload_compression: PayloadCompression,

    /// Storage format of new topics that do not set `pgqueue.storage.format`
    ///
    /// Compacted topics are always stored as rows.
    #[arg(long, value_enum, default_value = "rows", value_name = "FORMAT")]
    pub default_storage_format: StorageFormat,

    /// Number of connections that write records concurrently, from 1 to 64
    ///
    /// One additional connection writes to partitions that were found locked by a pgQueue client, another gateway or a
    /// SQL session. While a very large batch is being written, a spare writer serves other partitions on a read
    /// connection.
    #[arg(long, default_value_t = 2, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=64))]
    pub append_writers: u32,

    /// Maximum size of the records written in one PostgreSQL transaction, in bytes
    ///
    /// A single record batch can exceed this limit.
    #[arg(long, default_value_t = 8_388_608, value_name = "BYTES", value_parser = clap::value_parser!(u32).range(1_024..))]
    pub append_transaction_bytes: u32,

    /// How long a transaction may take before the connection is given up and the producer is told to try again; and how
    /// long a partition's lock is waited for until its producers are.
    #[arg(skip = Duration::from_secs(30))]
    pub append_timeout: Duration,
}

impl AppendConfig {
    /// Of the writers, with the one that waits for locks.
    pub(crate) fn connections(&self) -> u32 {
        self.append_writers.max(1) + 1
    }
}

use std::time::Duration;

use clap::Args;

use crate::record::{PayloadCompression, StorageFormat};

/// How records are written.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Records")]
pub struct AppendConfig {
    /// Compression of stored payloads, in pgQueue's own format
    #[arg(long, default_value = "none", value_name = "CODEC")]
    pub payload_compression: PayloadCompression,

    /// pgqueue.storage.format of the topics that are made from now on and do not say it
    ///
    /// Compacted topics are rows in any case.
    #[arg(long, value_enum, default_value = "rows", value_name = "FORMAT")]
    pub default_storage_format: StorageFormat,

    /// Connections that write records, each with one transaction at a time
    ///
    /// One more writes to partitions whose lock somebody else has had: a pgQueue client, another gateway, SQL.
    /// While a very large batch is written, a spare writer serves other partitions on a read connection.
    #[arg(long, default_value_t = 2, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=64))]
    pub append_writers: u32,

    /// Bytes of records that one write transaction takes, unless a single batch is larger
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

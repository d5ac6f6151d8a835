use clap::ValueEnum;

/// The configuration of a topic that says it.
pub const STORAGE_FORMAT: &str = "pgqueue.storage.format";

/// What the rows of a topic are (storage.md D14).
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum StorageFormat {
    /// One row per record, readable by Kafka, SQL and pgQueue clients
    Rows,
    /// One row per record batch; faster to write, but not readable by pgQueue clients
    Batches,
}

impl StorageFormat {
    /// As [`STORAGE_FORMAT`] has it.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            StorageFormat::Rows => "rows",
            StorageFormat::Batches => "batches",
        }
    }
}

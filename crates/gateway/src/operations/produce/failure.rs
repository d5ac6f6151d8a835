use kafka_protocol::protocol::StrBytes;
use store::AppendError;
use wire::{ErrorCode, batch::BatchError};

use crate::error::{append_error_code, batch_error_code};

/// The maximum number of rejected records that a failure lists.
pub(super) const MAX_RECORD_ERRORS: usize = 100;

/// Why a partition's batch was rejected, as reported to the client.
pub(crate) struct Failure {
    pub(crate) code: ErrorCode,
    pub(crate) message: Option<String>,
    /// Index of each rejected record within its batch.
    pub(crate) records: Vec<(i32, StrBytes)>,
}

impl From<ErrorCode> for Failure {
    fn from(code: ErrorCode) -> Self {
        Self { code, message: None, records: Vec::new() }
    }
}

impl From<BatchError> for Failure {
    fn from(error: BatchError) -> Self {
        Self { code: batch_error_code(&error), message: Some(error.to_string()), records: Vec::new() }
    }
}

impl Failure {
    pub(crate) fn not_stored(error: &AppendError, unavailable: ErrorCode) -> Failure {
        let code = append_error_code(error, unavailable);
        // The message is returned only if it explains what is wrong with the records, or that the disk is full.
        let message =
            matches!(code, ErrorCode::InvalidRecord | ErrorCode::KafkaStorageError).then(|| error.to_string());
        Failure { code, message, records: Vec::new() }
    }
}

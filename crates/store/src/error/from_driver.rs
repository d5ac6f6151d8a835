use postgres_transport::PipelineError;
use sqlx::postgres::PgDatabaseError;

use super::{sqlstate, store_error::StoreError};

/// Whether `statement_timeout` or a cancel request ended the statement.
pub(crate) fn is_query_canceled(error: &sqlx::Error) -> bool {
    error.as_database_error().and_then(|error| error.code()).is_some_and(|code| code == "57014")
}

/// Whether PostgreSQL rejected the value of a setting or an argument.
pub(crate) fn is_invalid_parameter(error: &sqlx::Error) -> bool {
    error.as_database_error().and_then(|error| error.code()).is_some_and(|code| code == "22023")
}

/// Whether a query of system functions failed because one is revoked, missing or disabled on a managed service.
pub(crate) fn is_unsupported_call(error: &sqlx::Error) -> bool {
    let code = error.as_database_error().and_then(|error| error.code());
    code.is_some_and(|code| ["42501", "42883", "0A000", "55000", "XX000"].contains(&&*code))
}

/// Converts an error of a share acquisition, which raises `feature_not_supported` if it cannot order batch rows by key.
pub(crate) fn from_acquisition(error: sqlx::Error) -> StoreError {
    let is_unsupported = error.as_database_error().and_then(|error| error.code()).is_some_and(|code| code == "0A000");
    match error.into() {
        StoreError::Other(reason) if is_unsupported => StoreError::InvalidConfig(reason),
        error => error,
    }
}

impl From<PipelineError> for StoreError {
    fn from(failure: PipelineError) -> StoreError {
        failure.error.into()
    }
}

impl From<sqlx::Error> for StoreError {
    fn from(error: sqlx::Error) -> StoreError {
        match &error {
            sqlx::Error::Database(database) => {
                let postgres = database.try_downcast_ref::<PgDatabaseError>();
                let code = database.code().unwrap_or_default();
                let routine = postgres.and_then(PgDatabaseError::routine).unwrap_or_default();
                let hint = postgres.and_then(PgDatabaseError::hint).map(|hint| format!("; {hint}")).unwrap_or_default();
                sqlstate::kind(&code, routine)(format!("{}{hint} (SQLSTATE {code})", database.message()))
            }
            sqlx::Error::Io(_)
            | sqlx::Error::Tls(_)
            | sqlx::Error::PoolTimedOut
            | sqlx::Error::PoolClosed
            | sqlx::Error::WorkerCrashed
            // Of a pooler that has changed the session.
            | sqlx::Error::BeginFailed
            // A connection that ended in the middle of a message.
            | sqlx::Error::Protocol(_) => StoreError::Unavailable(error.to_string()),
            sqlx::Error::Configuration(_) => StoreError::InvalidConfig(error.to_string()),
            sqlx::Error::ColumnDecode { .. } | sqlx::Error::Decode(_) => StoreError::Corrupt(error.to_string()),
            _ => StoreError::Other(error.to_string()),
        }
    }
}

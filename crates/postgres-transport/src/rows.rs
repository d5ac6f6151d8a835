use futures::stream::BoxStream;
use sqlx::{PgConnection, postgres::PgRow};

use crate::Statement;

/// Runs a statement and streams its rows.
///
/// This is `Query::fetch` without type parameters. sqlx's code for each row is therefore compiled in this crate, which the
/// dev profile optimizes, instead of in the caller's.
pub fn stream_rows<'s>(
    statement: Statement<'s>,
    connection: &'s mut PgConnection,
) -> BoxStream<'s, sqlx::Result<PgRow>> {
    statement.fetch(connection)
}

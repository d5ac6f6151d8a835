//! What a pooler in transaction mode does to sessions (B053): it gives that of one client to another one between two
//! transactions. Both questions are asked with two connections, of which the other one takes the session of the first.

use sqlx::{AssertSqlSafe, Connection, PgConnection, Row};
use uuid::Uuid;

use super::transport::Server;
use crate::error::{POOLER_LOSES_STATEMENTS, StoreError};

/// How often it is tried: a third client may have been quicker.
const ROUNDS: usize = 16;

/// # Errors
/// [`StoreError::SchemaNotReady`] with what to do if the first does not find its prepared statement again: it might even
/// run somebody else's of the same name. Others if the server cannot be asked.
pub(super) async fn check_statements(server: &Server) -> Result<(), StoreError> {
    let (mut one, mut other) = (server.connect().await?, server.connect().await?);
    // An earlier check may have left a statement of the same name in the pooler's sessions, so the result is unique.
    let token = Uuid::new_v4().to_string();
    let used = async {
        for _ in 0..ROUNDS {
            let before = runs_own_statement(&mut one, &token).await?;
            sqlx::raw_sql("BEGIN; SELECT 1").execute(&mut other).await?;
            let after = runs_own_statement(&mut one, &token).await?;
            sqlx::raw_sql("ROLLBACK").execute(&mut other).await?;
            if !(before && after) {
                return Ok(false);
            }
        }
        Ok(true)
    }
    .await;
    close([one, other]).await;
    match used {
        Ok(true) => Ok(()),
        Ok(false) | Err(sqlx::Error::Database(_)) => {
            Err(StoreError::SchemaNotReady(POOLER_LOSES_STATEMENTS.to_owned()))
        }
        Err(error) => Err(error.into()),
    }
}

async fn runs_own_statement(connection: &mut PgConnection, token: &str) -> Result<bool, sqlx::Error> {
    let row = sqlx::query(AssertSqlSafe(format!("SELECT '{token}'::text"))).fetch_optional(connection).await?;
    Ok(row.is_some_and(|row| row.try_get(0).is_ok_and(|found: &str| found == token)))
}

/// Whether sessions change hands. Who listens in one of them hears nothing, and whoever has it next gets notifications
/// that he does not expect.
pub(super) async fn shares_sessions(server: &Server) -> Result<bool, StoreError> {
    let (mut one, mut other) = (server.connect().await?, server.connect().await?);
    let shared = async {
        for _ in 0..ROUNDS {
            if session(&mut one).await? == session(&mut other).await? {
                return Ok(true);
            }
        }
        Ok::<bool, sqlx::Error>(false)
    }
    .await;
    close([one, other]).await;
    Ok(shared?)
}

async fn session(connection: &mut PgConnection) -> Result<i32, sqlx::Error> {
    sqlx::raw_sql("SELECT pg_backend_pid()").fetch_one(connection).await?.try_get(0)
}

async fn close(connections: [PgConnection; 2]) {
    for connection in connections {
        let _ = connection.close().await; // the answer is what counts
    }
}

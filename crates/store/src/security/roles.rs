use sqlx::Connection;
use uuid::Uuid;

use super::handle::Security;
use crate::{database::act_as, error::StoreError};

/// Classes of SQLSTATE by which a server turns somebody away: a wrong password, no such role, one that may not log in, or not
/// into this database.
const REFUSALS: [&str; 2] = ["28", "42"];

impl Security {
    /// Whether Postgres lets in this role with this password, and with no other: a connection is made for each and closed again.
    ///
    /// # Errors
    /// As every statement.
    pub async fn is_role(&self, role: &str, password: &str) -> Result<bool, StoreError> {
        let _place = self.role_logins.acquire().await;
        if !self.is_let_in(role, password).await? {
            return Ok(false);
        }
        let asks_for_it = !self.is_let_in(role, &Uuid::new_v4().to_string()).await?;
        if !asks_for_it {
            tracing::warn!(
                role,
                "authentication rejected because PostgreSQL accepts any password for this role; require password \
                 authentication for it in pg_hba.conf"
            );
        }
        Ok(asks_for_it)
    }

    /// Sets the password of the role that the gateway connects as. Only its SCRAM verifier is sent to the server.
    ///
    /// # Errors
    /// As every statement.
    pub async fn set_own_password(&self, password: &str) -> Result<(), StoreError> {
        // ALTER ROLE takes no parameters. A verifier contains no quotes or backslashes.
        let verifier = postgres_protocol::password::scram_sha_256(password.as_bytes());
        let statement = sqlx::AssertSqlSafe(format!("ALTER ROLE CURRENT_USER PASSWORD '{verifier}'"));
        sqlx::raw_sql(statement).execute(&mut *self.db.acquire_for_coordination().await?).await?;
        Ok(())
    }

    /// Whether the gateway can do something as this role.
    ///
    /// # Errors
    /// As every statement.
    pub async fn can_act_as(&self, role: &str) -> Result<bool, StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        let mut transaction = connection.begin().await?;
        match act_as(&mut transaction, role).await {
            Ok(()) => Ok(true),
            Err(StoreError::Forbidden(reason)) => {
                tracing::warn!(
                    role,
                    reason,
                    "the gateway cannot switch to the client's database role; run GRANT <role> TO <gateway role>"
                );
                Ok(false)
            }
            Err(error) => Err(error),
        }
    }

    async fn is_let_in(&self, role: &str, password: &str) -> Result<bool, StoreError> {
        let Err(error) = self.db.try_role(role, password).await else { return Ok(true) };
        let code = error.as_database_error().and_then(|error| error.code()).unwrap_or_default().into_owned();
        if REFUSALS.iter().any(|class| code.starts_with(class)) { Ok(false) } else { Err(error.into()) }
    }
}

//! Other roles' access to the tables that decide who may use the gateway (docs/postgres.md).

use sqlx::{PgConnection, Row, postgres::PgRow};

use super::handle::Schema;
use crate::{database::Tables, error::StoreError};

/// What a role other than the gateway's can do with credentials and ACLs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AccessLevel {
    /// It can change them, and nothing shows that this is intended.
    Write,
    /// It can read SCRAM credentials.
    Read,
    /// It has the documented grants for a gateway, or may write to every table of the server.
    Deliberate,
}

#[derive(Debug, Clone)]
pub struct CredentialAccess {
    pub level: AccessLevel,
    /// Names the role, the consequence and the remedy.
    pub description: String,
}

impl Schema {
    /// Never repaired automatically, because another gateway may be serving with one of these roles.
    ///
    /// # Errors
    /// The database cannot be queried.
    pub async fn credential_access(&self) -> Result<Vec<CredentialAccess>, StoreError> {
        let (tables, mut connection) = (self.db.tables(), self.db.acquire_for_reads().await?);
        let is_shared = is_shared_schema(&mut connection, tables).await?;
        let query = sqlx::query(include_str!("credential_access.sql"))
            .bind(protected(tables))
            .bind(format!("{}(text, timestamptz, timestamptz)", tables.kafka_add_time_partition))
            .bind(&self.db.config().postgres.trusted_database_roles)
            .bind(is_shared);
        query.fetch_all(&mut *connection).await?.iter().map(CredentialAccess::read).collect()
    }
}

impl CredentialAccess {
    fn read(row: &PgRow) -> Result<CredentialAccess, StoreError> {
        let (role, members): (&str, Vec<String>) = (row.try_get("role")?, row.try_get("members")?);
        let subject = match members.is_empty() {
            true => format!("role {role}"),
            false => format!("role {role} (members: {})", members.join(", ")),
        };
        let remedy = format!(
            "run REVOKE ALL ON {} FROM {role} CASCADE, or list the role in --trusted-database-roles",
            row.try_get::<Vec<String>, _>("tables")?.join(", ")
        );
        let (level, description) = match (row.try_get("can_write")?, row.try_get("is_deliberate")?) {
            (true, true) => (
                AccessLevel::Deliberate,
                format!("{subject} can change credentials and ACLs, which only gateways and administrators need"),
            ),
            (true, false) => (
                AccessLevel::Write,
                format!("{subject} can change credentials or ACLs and so gain access to every topic; {remedy}"),
            ),
            (false, _) => (
                AccessLevel::Read,
                format!("{subject} can read SCRAM credentials and guess passwords offline; {remedy}"),
            ),
        };
        Ok(CredentialAccess { level, description })
    }
}

/// The statements that take default privileges away from the protected tables that `step` is about to create. Default
/// privileges for a schema that only the gateway uses are meant for its tables, and stay.
pub(super) async fn revoke_defaults(
    connection: &mut PgConnection,
    tables: &Tables,
    trusted_roles: &[String],
    step: &str,
) -> Result<String, StoreError> {
    let is_created = |table: &&str| step.contains(&format!("CREATE TABLE IF NOT EXISTS {table} "));
    let created: Vec<&str> = protected(tables).into_iter().filter(is_created).collect();
    if created.is_empty() {
        return Ok(String::new());
    }
    let is_shared = is_shared_schema(connection, tables).await?;
    let statements: Vec<String> = sqlx::query_scalar(
        "SELECT DISTINCT format('; REVOKE ALL ON %s FROM %s', name, coalesce(quote_ident(r.rolname), 'PUBLIC')) \
           FROM unnest($1::text[]) name, pg_default_acl d LEFT JOIN pg_namespace n ON n.oid = d.defaclnamespace, \
                aclexplode(d.defaclacl) a LEFT JOIN pg_roles r ON r.oid = a.grantee \
          WHERE to_regclass(name) IS NULL AND pg_get_userbyid(d.defaclrole) = current_user AND d.defaclobjtype = 'r' \
            AND (d.defaclnamespace = 0 OR (n.nspname = $2 AND $3)) \
            AND a.grantee <> d.defaclrole AND coalesce(r.rolname <> ALL ($4::text[]), true)",
    )
    .bind(created)
    .bind(tables.bare_schema())
    .bind(is_shared)
    .bind(trusted_roles)
    .fetch_all(connection)
    .await?;
    Ok(format!("\n{}", statements.concat()))
}

fn protected(tables: &Tables) -> [&str; 3] {
    [&tables.kafka_scram_credential, &tables.kafka_acl, &tables.kafka_delegation_token].map(String::as_str)
}

async fn is_shared_schema(connection: &mut PgConnection, tables: &Tables) -> Result<bool, StoreError> {
    let query = sqlx::query_scalar(
        "SELECT $1 = 'public' OR EXISTS (SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace \
          WHERE n.nspname = $1 AND c.relkind IN ('r', 'p') AND NOT c.relispartition AND NOT starts_with(c.relname, $2))",
    );
    Ok(query.bind(tables.bare_schema()).bind(&tables.prefix).fetch_one(connection).await?)
}

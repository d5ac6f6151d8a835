//! The registry's writes, which run under its write lock. Each fails only with the errors of its statements.

use sqlx::Row;

use super::{
    handle::RegistryTransaction,
    ids::{FIRST_CLOCK_ID, IdState},
    rows::{NewSchema, NewVersion, SchemaVersion, SettingRow, Subject},
};
use crate::error::StoreError;

/// DataHub's built-in registry has fixed IDs, which start at 0 and grow with its releases.
const LAST_DATAHUB_ID: i32 = 1_000;

impl RegistryTransaction<'_> {
    /// An ID that no schema of the context has had, including the schemas that a restore or failover has lost.
    pub async fn next_id(&mut self, context: &str) -> Result<i32, StoreError> {
        loop {
            let (recovery_epoch, queries) = (self.recovery_epoch, self.queries());
            let statement = queries.statements.id_state().bind(context).bind(LAST_DATAHUB_ID);
            let row = statement.fetch_one(&mut *queries.connection).await?;
            let (last_id, assigned_in) = (row.try_get("last_id")?, row.try_get("recovery_epoch")?);
            let state = IdState { last_id, assigned_in, recovery_epoch, now_ms: row.try_get("now_ms")? };
            if let Some(id) = state.sequential() {
                let statement = queries.statements.assign_id().bind(context).bind(id).bind(recovery_epoch);
                statement.execute(queries.connection).await?;
                return Ok(id);
            }
            if self.queries().schema(context, state.of_clock()).await?.is_none() {
                self.raise_last_id(context, 0).await?;
                return Ok(state.of_clock());
            }
        }
    }

    /// Ensures that [`next_id`](Self::next_id) assigns no sequential ID up to `id`. Only DataHub uses ID 0, which therefore
    /// reserves its whole range.
    pub async fn reserve_ids(&mut self, context: &str, id: i32) -> Result<(), StoreError> {
        let last_id = match id {
            0 => LAST_DATAHUB_ID,
            // After a recovery, sequential IDs stay below this range.
            FIRST_CLOCK_ID.. if self.recovery_epoch > 0 => 0,
            id => id,
        };
        self.raise_last_id(context, last_id).await
    }

    /// Also creates the context.
    async fn raise_last_id(&mut self, context: &str, last_id: i32) -> Result<(), StoreError> {
        let (epoch, queries) = (self.recovery_epoch, self.queries());
        queries.statements.reserve_ids().bind(context).bind(last_id).bind(epoch).execute(queries.connection).await?;
        Ok(())
    }

    pub async fn insert_schema(&mut self, context: &str, id: i32, schema: &NewSchema) -> Result<(), StoreError> {
        let (queries, row) = (self.queries(), &schema.row);
        let json = |value| queries.encoding.stored_json(value);
        let statement = (queries.statements.insert_schema().bind(context).bind(id))
            .bind(row.guid)
            .bind(&row.schema_type)
            .bind(queries.encoding.stored(&row.text))
            .bind(json(&row.references))
            .bind(row.metadata.as_ref().map(json))
            .bind(row.rule_set.as_ref().map(json))
            .bind(schema.hashes.canonical)
            .bind(schema.hashes.normalized)
            .bind(schema.created_at_us);
        queries.bind_all(statement, &schema.targets).execute(queries.connection).await?;
        Ok(())
    }

    pub async fn insert_version(&mut self, subject: &Subject, new: NewVersion) -> Result<SchemaVersion, StoreError> {
        let queries = self.queries();
        let statement = queries.bind(queries.statements.insert_version(), subject);
        let statement = statement.bind(new.version).bind(new.id).bind(new.deleted).bind(new.registered_at_ms);
        SchemaVersion::read(&statement.fetch_one(queries.connection).await?)
    }

    /// A permanent deletion also deletes the schemas that no other version has.
    pub async fn delete_versions(
        &mut self,
        subject: &Subject,
        versions: &[i32],
        permanent: bool,
    ) -> Result<(), StoreError> {
        let queries = self.queries();
        let statements = queries.statements;
        if permanent {
            let statement = queries.bind(statements.delete_versions(), subject).bind(versions);
            let rows = statement.fetch_all(&mut *queries.connection).await?;
            let ids = rows.iter().map(|row| row.try_get("schema_id")).collect::<Result<Vec<i32>, _>>()?;
            statements
                .delete_unused_schemas()
                .bind(&subject.context)
                .bind(ids)
                .execute(&mut *queries.connection)
                .await?;
        } else {
            queries.bind(statements.soft_delete(), subject).bind(versions).execute(&mut *queries.connection).await?;
        }
        statements.replace_deletion_token().execute(queries.connection).await?;
        Ok(())
    }

    /// Deletes the row if it has neither a configuration nor a mode.
    pub async fn put_setting(&mut self, setting: &SettingRow) -> Result<(), StoreError> {
        let queries = self.queries();
        let statement = match (&setting.config, &setting.mode) {
            (None, None) => queries.bind(queries.statements.delete_setting(), &setting.subject),
            (config, mode) => (queries.bind(queries.statements.put_setting(), &setting.subject))
                .bind(config.as_ref().map(|config| queries.encoding.stored_json(config)))
                .bind(mode),
        };
        statement.execute(queries.connection).await?;
        Ok(())
    }
}

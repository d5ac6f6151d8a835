//! A database that is migrated once, and then copied for each new installation.

use super::{
    ddl::{self, DdlLimits},
    handle::Schema,
};
use crate::{config::PostgresConfig, database::Tables, error::StoreError};

impl Schema {
    /// Gives a copy of a template its own cluster ID and secrets, or with `is_wanted` false, drops the template's schema.
    /// `template` has the settings with which the template was migrated. Does nothing to a database without that schema.
    /// Returns whether a copy keeps its schema.
    ///
    /// # Errors
    /// If a statement fails.
    pub async fn adopt_template(&self, template: &PostgresConfig, is_wanted: bool) -> Result<bool, StoreError> {
        let (tables, own) = (Tables::new(&template.schema, &template.table_prefix)?, &self.db.config().postgres);
        let fits = (&own.schema, &own.table_prefix, own.schema_profile)
            == (&template.schema, &template.table_prefix, template.schema_profile);
        let Tables { schema, kafka_cluster, kafka_origin, .. } = &tables;
        let statement = match is_wanted && fits {
            true => format!(
                "DO $$ BEGIN IF to_regclass('{kafka_cluster}') IS NOT NULL THEN \
                   UPDATE {kafka_cluster} SET secret = DEFAULT, cluster_id = \
                     regexp_replace(translate(encode(uuid_send(gen_random_uuid()), 'base64'), '+/=', '-_'), '^-', 'A'); \
                   UPDATE {kafka_origin} SET id = DEFAULT, written_by = pg_current_xact_id()::xid; \
                 END IF; END $$"
            ),
            false => format!("SET LOCAL client_min_messages = warning; DROP SCHEMA IF EXISTS {schema} CASCADE"),
        };
        let limits = DdlLimits { give_up_after: own.migration_timeout };
        ddl::in_transaction(&mut self.db.connect_alone().await?, &statement, limits).await?;
        Ok(is_wanted && fits)
    }
}

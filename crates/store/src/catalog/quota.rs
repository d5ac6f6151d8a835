//! What clients may use, as it is stored; gateways see to it.

use std::collections::BTreeMap;

use sqlx::{Row, postgres::PgRow, types::Json};

use super::{handle::Catalog, topic::read_configs};
use crate::{
    database::{Encoding, original},
    error::StoreError,
};

/// Whom a quota is for: `user`, `client-id` or both, each with a name, or `None` for all that have no quota of their own
/// (Kafka: `ClientQuotaEntity`).
pub type QuotaEntity = BTreeMap<String, Option<String>>;

/// The quotas of an entity, by Kafka's names for them (`QuotaConfig.java`).
#[derive(Debug, Clone, PartialEq)]
pub struct ClientQuota {
    pub entity: QuotaEntity,
    pub quotas: BTreeMap<String, f64>,
}

/// The settings that every gateway polls for.
#[derive(Debug, Default)]
pub struct ClientSettings {
    pub quotas: Vec<ClientQuota>,
    /// The configuration of each client metrics subscription.
    pub subscriptions: Vec<BTreeMap<String, String>>,
}

impl ClientQuota {
    /// `None` for what somebody has written by hand and nobody can read.
    fn read(entity: serde_json::Value, row: &PgRow) -> Result<Option<ClientQuota>, StoreError> {
        let Json(quotas): Json<serde_json::Value> = row.try_get("settings")?;
        let Ok(entity) = serde_json::from_value::<QuotaEntity>(entity) else { return Ok(None) };
        let Ok(quotas) = serde_json::from_value(quotas) else { return Ok(None) };
        let entity = entity.into_iter().map(|(kind, name)| (kind, name.map(original)));
        Ok(Some(ClientQuota { entity: entity.collect(), quotas }))
    }
}

fn stored(entity: &QuotaEntity, encoding: Encoding) -> Json<QuotaEntity> {
    let names = entity.iter().map(|(kind, name)| {
        let name = name.as_deref().map(|name| encoding.stored(name).into_owned());
        (kind.clone(), name)
    });
    Json(names.collect())
}

impl Catalog {
    /// # Errors
    /// If the query fails.
    pub async fn client_settings(&self) -> Result<ClientSettings, StoreError> {
        let mut connection = self.db.acquire_for_reads().await?;
        let mut settings = ClientSettings::default();
        for row in self.config_statements.client_settings().fetch_all(&mut *connection).await? {
            match row.try_get("entity")? {
                Some(Json(entity)) => settings.quotas.extend(ClientQuota::read(entity, &row)?),
                None => settings.subscriptions.push(read_configs(&row, "settings")?),
            }
        }
        Ok(settings)
    }

    /// Sets some quotas of an entity and removes others; the rest stay.
    ///
    /// # Errors
    /// As every statement.
    pub async fn alter_client_quota(
        &self,
        entity: &QuotaEntity,
        set: &BTreeMap<String, f64>,
        remove: &[String],
    ) -> Result<(), StoreError> {
        let mut connection = self.db.acquire_for_coordination().await?;
        let entity = stored(entity, self.db.encoding(&mut connection).await?);
        let statements = &self.config_statements;
        statements.alter_client_quota().bind(&entity).bind(Json(set)).bind(remove).execute(&mut *connection).await?;
        statements.delete_client_quota().bind(&entity).execute(&mut *connection).await?;
        Ok(())
    }
}

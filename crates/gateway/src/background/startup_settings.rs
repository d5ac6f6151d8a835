//! Stores the startup settings that apply to all gateways of a database.

use std::{
    collections::{BTreeMap, BTreeSet},
    convert::Infallible,
    num::NonZeroU32,
};

use store::{ConfigResource, STORAGE_FORMAT, ScramChange, StorageFormat, Store, StoreError};
use tracing::{info, warn};

use crate::{
    authentication::{DEFAULT_ITERATIONS, ScramMechanism},
    config::{Config, PriorityBands, ScramUser, ServerConfig},
    config_resource::group,
};

pub(super) async fn store(config: &ServerConfig, store: &Store) -> Result<(), StoreError> {
    if let Some(configured) = &config.cluster_id {
        let stored = store.cluster.initialize_cluster_id(configured).await?;
        if stored != *configured {
            warn!(configured, stored, "the database already has another cluster ID; keeping the stored ID");
        }
    }
    if let Some(defaults) = &config.topics.defaults
        && let Some(previous) = replace_configs(ConfigResource::BrokerStatic, defaults, store).await?
    {
        info!(?previous, ?defaults, "stored the topic defaults of the Kafka configuration");
    }
    let defaults = config.share_groups.sql_settings();
    if let Some(previous) = replace_configs(ConfigResource::GroupStatic, &defaults, store).await? {
        info!(?previous, ?defaults, "stored the queue defaults; they apply to all gateways and SQL workers");
    }
    let limits = group::sql_limits(config);
    if let Some(previous) = replace_configs(ConfigResource::GroupLimits, &limits, store).await? {
        info!(?previous, ?limits, "stored the limits of group settings that SQL functions apply");
    }
    let options = topic_options(config, store);
    if let Some(previous) = replace_configs(ConfigResource::TopicStatic, &options, store).await? {
        info!(?previous, ?options, "stored the topic options that SQL functions apply");
    }
    let iterations = NonZeroU32::new(DEFAULT_ITERATIONS).unwrap_or(NonZeroU32::MIN);
    let change = |user: &ScramUser| {
        let mechanism = ScramMechanism::named(user.mechanism.name());
        let credential = Some(mechanism.credential(user.password.expose(), iterations));
        ScramChange { user: user.name.clone(), mechanism: mechanism.name(), credential }
    };
    let changes: Vec<ScramChange> = config.sasl.add_scram.iter().map(change).collect();
    if !changes.is_empty() {
        store.security.change_scram_credentials(&changes).await?;
        let users: BTreeSet<&str> = changes.iter().map(|change| change.user.as_str()).collect();
        info!(target: "audit", ?users, "stored the SCRAM credentials of the startup configuration");
    }
    Ok(())
}

/// The options that differ from their defaults, which the SQL functions know.
fn topic_options(config: &ServerConfig, store: &Store) -> BTreeMap<String, String> {
    let entries = |ServerConfig { topics, transactions, .. }: &ServerConfig, format: StorageFormat| {
        [
            ("producer.id.expiration.ms".to_owned(), transactions.producer_id_expiration_ms.to_string()),
            ("num.partitions".to_owned(), topics.num_partitions.to_string()),
            (PriorityBands::CONFIG.to_owned(), topics.priority_bands.to_string()),
            (STORAGE_FORMAT.to_owned(), format.name().to_owned()),
        ]
    };
    let defaults = Config::defaults();
    let defaults = entries(&defaults.server, defaults.store.append.default_storage_format);
    let options = entries(config, store.config().append.default_storage_format);
    options.into_iter().filter(|option| !defaults.contains(option)).chain(store.config().new_topics.configs()).collect()
}

/// Returns the previous configurations if they were different.
async fn replace_configs(
    resource: ConfigResource<'_>,
    configs: &BTreeMap<String, String>,
    store: &Store,
) -> Result<Option<BTreeMap<String, String>>, StoreError> {
    let previous = store.catalog.configs(&[resource]).await?.pop().unwrap_or_default();
    if previous == *configs {
        return Ok(None);
    }
    let Ok(()) = store.catalog.alter_configs(resource, |_| Ok::<_, Infallible>(configs.clone())).await?;
    Ok(Some(previous))
}

//! The cached topics and group configurations that consumer and share groups depend on.
//!
//! Requests refresh the cache, so a gateway without such groups never queries them.

use std::{
    collections::{BTreeMap, HashMap},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use groups::Environment;
use store::{Catalog, StoreError};
use tokio::time::{Instant, timeout};
use tracing::debug;

use super::{
    handle::Coordinator,
    topic_snapshot::{AuthorizedTopics, TopicSnapshot},
};
use crate::{
    acl::Authorizer,
    config::{ConsumerGroupsConfig, ServerConfig, ShareDeliveryConfig, ShareGroupsConfig},
};

/// How long a change made through another gateway or by SQL can go unnoticed by a heartbeat.
const MAX_AGE: Duration = Duration::from_secs(1);
/// How long a heartbeat waits for a refresh before it continues with the cached values.
const MAX_WAIT: Duration = Duration::from_millis(250);

#[derive(Debug)]
pub(super) struct EnvironmentCache {
    pub(super) config: ConsumerGroupsConfig,
    share_config: ShareGroupsConfig,
    authorizer: Arc<Authorizer>,
    cached: Mutex<Cached>,
    /// Held during a refresh, so that concurrent requests share one.
    refreshing: Arc<tokio::sync::Mutex<()>>,
}

#[derive(Debug, Default)]
struct Cached {
    topics: Arc<TopicSnapshot>,
    checksum: Option<i64>,
    group_configs: HashMap<String, BTreeMap<String, String>>,
    /// When the last successful refresh began.
    read_at: Option<Instant>,
    /// When this gateway last changed a topic or a group configuration.
    changed_at: Option<Instant>,
}

impl EnvironmentCache {
    pub(super) fn new(config: &ServerConfig, authorizer: Arc<Authorizer>) -> EnvironmentCache {
        EnvironmentCache {
            config: config.consumer_groups.clone(),
            share_config: config.share_groups.clone(),
            authorizer,
            cached: Mutex::default(),
            refreshing: Arc::default(),
        }
    }

    pub(super) fn get(&self, group_id: &str) -> Environment {
        let cached = self.cached();
        let no_configs = BTreeMap::new();
        let configs = cached.group_configs.get(group_id).unwrap_or(&no_configs);
        let waiting_interval_ms = self.config.group_consumer_waiting_heartbeat_interval_ms;
        Environment {
            topics: Arc::new(AuthorizedTopics::new(cached.topics.clone(), self.authorizer.clone())),
            config: self.config.for_group(configs),
            share_config: self.share_config.membership_for_group(configs, waiting_interval_ms),
        }
    }

    /// Makes the cache reflect everything that was committed before this call.
    pub(super) async fn refresh(&self, catalog: &Catalog) -> Result<(), StoreError> {
        let requested_at = Instant::now();
        let _refreshing = self.refreshing.lock().await;
        let is_current = self.cached().read_at.is_some_and(|read_at| read_at > requested_at);
        if is_current { Ok(()) } else { self.read(catalog).await }
    }

    /// The caller holds `refreshing`.
    async fn read(&self, catalog: &Catalog) -> Result<(), StoreError> {
        let (read_at, checksum) = (Instant::now(), self.cached().checksum);
        let changed_topics = catalog.topic_summaries(checksum).await?;
        let group_configs = catalog.group_configs().await?;
        let mut cached = self.cached();
        if let Some((topics, checksum)) = changed_topics {
            (cached.topics, cached.checksum) = (Arc::new(cached.topics.next(topics)), Some(checksum));
        }
        (cached.group_configs, cached.read_at) = (group_configs, Some(read_at));
        Ok(())
    }

    fn is_stale(&self) -> bool {
        let cached = self.cached();
        cached.read_at.is_none_or(|read_at| read_at.elapsed() > MAX_AGE || cached.changed_at >= Some(read_at))
    }

    fn cached(&self) -> MutexGuard<'_, Cached> {
        self.cached.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Coordinator {
    /// Reports that this gateway has changed a topic or a group configuration, so that the next heartbeat sees it.
    pub(crate) fn invalidate_environment(&self) {
        self.environments.cached().changed_at = Some(Instant::now());
    }

    /// The delivery settings of a share group, which any gateway can look up. They are normally at most a second old;
    /// with `is_current`, they reflect every committed change.
    pub(crate) async fn share_delivery_config(
        self: &Arc<Self>,
        group_id: &str,
        is_current: bool,
    ) -> Result<ShareDeliveryConfig, StoreError> {
        let environments = &self.environments;
        if is_current || environments.cached().read_at.is_none() {
            environments.refresh(&self.store.catalog).await?;
        } else {
            self.try_refresh_environment().await;
        }
        let cached = environments.cached();
        Ok(environments.share_config.delivery_for_group(cached.group_configs.get(group_id).unwrap_or(&BTreeMap::new())))
    }

    /// Refreshes a stale cache, but waits only briefly: heartbeats must succeed while PostgreSQL is unavailable.
    pub(super) async fn try_refresh_environment(self: &Arc<Self>) {
        if !self.environments.is_stale() {
            return;
        }
        let refresh = async {
            let refreshing = self.environments.refreshing.clone().lock_owned().await;
            if !self.environments.is_stale() {
                return;
            }
            // In its own task, so that a slow query still completes.
            let this = self.clone();
            let task = tokio::spawn(async move {
                if let Err(error) = this.environments.read(&this.store.catalog).await {
                    debug!(%error, "cannot refresh the topics of consumer groups; using the cached topics");
                }
                drop(refreshing);
            });
            drop(task.await);
        };
        let _ = timeout(MAX_WAIT, refresh).await;
    }
}

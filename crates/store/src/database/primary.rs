//! The way to the primary: its pools, which are replaced as a whole when another server becomes the primary.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use sqlx::{Postgres, pool::PoolConnection};
use tokio::{sync::watch, time::timeout};
use tokio_util::task::AbortOnDropHandle;

use super::{
    password::Password,
    pool::Pool,
    pools::Pools,
    replay::ReplayProgress,
    servers::{PAUSE, Servers},
    transport::Sockets,
};
use crate::{config::StoreConfig, error::StoreError};

/// An error: there was no primary so far.
type Found = Result<Arc<Pools>, StoreError>;

pub(super) struct Primary {
    found: watch::Receiver<Found>,
    acquire_timeout: Duration,
    password: Arc<Password>,
    sockets: Arc<Sockets>,
    replay: Arc<ReplayProgress>,
    /// Looks for the primary, if the URL names several servers, and one that reads the password again.
    tasks: Vec<AbortOnDropHandle<()>>,
}

impl Primary {
    /// Must be called in a tokio runtime.
    ///
    /// # Errors
    /// [`StoreError::InvalidConfig`] for a URL that cannot be used.
    pub(super) fn new(config: &StoreConfig) -> Result<Primary, StoreError> {
        let missing = || StoreError::InvalidConfig("no database is configured; set --database-url".to_owned());
        let url = config.postgres.database_url.as_deref().ok_or_else(missing)?;
        let password = Arc::new(Password::new(&config.postgres, url)?);
        let sockets = Arc::default();
        let servers = Servers::named_by(url, !config.postgres.ignore_libpq_variables, &password, &sockets)?;
        if let Some(direct) = &config.direct_database_url {
            Servers::named_by(direct, true, &password, &sockets)
                .map_err(|error| error.in_context("--direct-database-url"))?;
        }
        let acquire_timeout = config.postgres.acquire_timeout;
        let replay = servers.replay_progress();
        let mut tasks = Vec::new();
        let interval = password.interval();
        let found = if servers.are_several() || interval.is_some() {
            let (finder, found) = watch::channel(Err(StoreError::Unavailable(
                "no host in the database URL has responded yet".to_owned(),
            )));
            tasks.push(tokio::spawn(find(config.clone(), servers, Arc::clone(&password), finder)));
            found
        } else {
            watch::channel(Ok(Arc::new(Pools::new(config, servers.get(0))?))).1
        };
        if let Some(interval) = interval {
            tasks.push(tokio::spawn(renew(interval, Arc::clone(&password))));
        }
        let tasks = tasks.into_iter().map(AbortOnDropHandle::new).collect();
        Ok(Primary { found, acquire_timeout, password, sockets, replay, tasks })
    }

    /// See [`ReplayProgress::is_stalled`].
    pub(super) fn is_replication_stalled(&self, period: Duration) -> bool {
        self.replay.is_stalled(period, Instant::now())
    }

    /// The servers of another URL. They share the password source, and a failover closes their sockets too.
    pub(super) fn servers_named_by(&self, url: &str) -> Result<Servers, StoreError> {
        Servers::named_by(url, true, &self.password, &self.sockets)
    }

    /// # Errors
    /// [`StoreError::Unavailable`] if no server was the primary in time.
    pub(super) async fn pools(&self) -> Result<Arc<Pools>, StoreError> {
        self.latest(&mut self.found.clone()).await
    }

    async fn latest(&self, found: &mut watch::Receiver<Found>) -> Result<Arc<Pools>, StoreError> {
        // Whatever comes of the wait, the last word tells.
        let _ = timeout(self.acquire_timeout, found.wait_for(Result::is_ok)).await;
        found.borrow_and_update().clone()
    }

    /// `None`: there was no primary yet.
    pub(super) fn pools_now(&self) -> Option<Arc<Pools>> {
        self.found.borrow().as_ref().ok().cloned()
    }

    /// A connection to the server that is the primary when it is handed out.
    pub(super) async fn acquire(&self, of: fn(&Pools) -> &Pool) -> Result<PoolConnection<Postgres>, StoreError> {
        let mut found = self.found.clone();
        loop {
            let pools = self.latest(&mut found).await?;
            let attempts = async {
                match of(&pools).acquire().await {
                    Err(error) => pools.acquire_after(error, of(&pools)).await,
                    acquired => acquired,
                }
            };
            tokio::select! {
                biased;
                acquired = attempts => {
                    // An error means that the URL names one server.
                    if !found.has_changed().unwrap_or(false) {
                        return acquired;
                    }
                }
                Ok(()) = found.changed() => {}
            }
        }
    }

    /// When the connections are free.
    pub(super) async fn close(&self) {
        self.tasks.iter().for_each(AbortOnDropHandle::abort);
        if let Some(pools) = self.pools_now() {
            pools.close().await;
        }
        self.sockets.drain().await;
    }
}

/// Waits for the first password, and then for the primary.
async fn find(config: StoreConfig, servers: Servers, password: Arc<Password>, finder: watch::Sender<Found>) {
    while let Err(reason) = password.read().await {
        finder.send_modify(|found| *found = Err(StoreError::Unavailable(reason)));
        tokio::time::sleep(PAUSE).await;
    }
    if servers.are_several() {
        return follow(config, servers, finder).await;
    }
    finder.send_modify(|found| *found = Pools::new(&config, servers.get(0)).map(Arc::new));
}

/// Keeps the password for new connections current.
async fn renew(interval: Duration, password: Arc<Password>) {
    loop {
        tokio::time::sleep(interval).await;
        let _ = password.read().await; // it says itself what is wrong
    }
}

/// Looks for ever. While no server accepts writes, the last primary stays: it may come back.
async fn follow(config: StoreConfig, mut servers: Servers, finder: watch::Sender<Found>) {
    let mut present = None;
    loop {
        match servers.primary(present).await {
            Ok(place) if present != Some(place) => {
                let server = servers.get(place);
                if present.is_some() {
                    tracing::warn!(
                        host = server.host(),
                        port = server.port(),
                        "the PostgreSQL primary has changed; connecting to the new primary"
                    );
                    // Whoever waits for an answer of the former one, which may never come, is told at once.
                    server.sockets().abort_all();
                }
                let pools = Pools::new(&config, server).map(Arc::new);
                present = pools.is_ok().then_some(place);
                let former = finder.send_replace(pools);
                if let Ok(former) = former {
                    tokio::spawn(async move { former.close().await });
                }
            }
            Err(error) if present.is_none() => {
                finder.send_modify(|found| *found = Err(error));
            }
            _ => {}
        }
        servers.wait_for_change().await;
    }
}

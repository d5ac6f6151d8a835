//! A primary with a streaming standby, and gateways that read from them as an unprivileged role.

use std::{
    sync::atomic::{AtomicU32, Ordering},
    time::Duration,
};

use local_postgres::{LocalPostgres, Settings};
use sqlx::{Connection, PgConnection};
use store::{
    Fetched, Isolation, LogEnd, Node, Offset, PartitionKey, ReadError, ReadLimit, Reader, ReplicaReads, ReplicaState,
    Store, StoreConfig,
};
use testkit::{TestDatabase, wait_until};
use tokio::task::JoinSet;
use uuid::Uuid;
use wire::batch::BatchView;

use crate::{
    number,
    read::decode,
    records::{Log, plain},
    run, texts,
};

pub async fn connect(server: &LocalPostgres) -> PgConnection {
    PgConnection::connect(&server.url()).await.unwrap()
}

/// The connection string of the role `gateway`, which has only the documented grants.
pub fn url(servers: &[&LocalPostgres]) -> String {
    let hosts: Vec<String> = servers.iter().map(|server| format!("127.0.0.1:{}", server.port())).collect();
    format!("postgres://gateway:secret@{}/postgres", hosts.join(","))
}

pub fn start_standby(upstream: &LocalPostgres) -> LocalPostgres {
    static NUMBER: AtomicU32 = AtomicU32::new(0);
    let name = format!("pgqueue-replica-{}-{}", std::process::id(), NUMBER.fetch_add(1, Ordering::Relaxed));
    let extra = vec![("wal_retrieve_retry_interval".to_owned(), "100ms".to_owned())];
    upstream.start_standby(std::env::temp_dir().join(name), Settings { fsync: false, ephemeral: true, extra }).unwrap()
}

/// Waits until `standby` has replayed everything that `source` has written.
pub async fn wait_for_replay(source: &LocalPostgres, standby: &LocalPostgres) {
    // This commit also flushes the WAL of asynchronous commits and open transactions.
    let flush = "SELECT pg_logical_emit_message(true, 'test', '')::text";
    let lsn = texts(&mut connect(source).await, flush).await.remove(0);
    let (mut sql, replayed) =
        (connect(standby).await, format!("SELECT count(*) WHERE pg_last_wal_replay_lsn() >= '{lsn}'"));
    wait_until("the standby has replayed the WAL", async || number(&mut sql, &replayed).await == 1).await;
}

pub async fn heartbeat(store: &Store) {
    let (host, instance) = ("host".to_owned(), Uuid::from_u128(1));
    let node =
        Node { node_id: 1, host, port: 9092, listeners: Default::default(), rack: None, instance, version: None };
    store.cluster.heartbeat_node(&node, Duration::from_secs(600)).await.unwrap();
}

pub struct Cluster {
    /// A topic with one partition, written through a gateway without replicas.
    pub log: Log,
    /// A superuser's connection to the primary.
    pub sql: PgConnection,
    pub standby: LocalPostgres,
    pub database: TestDatabase,
}

impl Cluster {
    pub async fn start() -> Cluster {
        // A base backup of a standby requires full page writes.
        let settings = [("wal_keep_size", "256MB"), ("full_page_writes", "on")];
        let database = TestDatabase::on_private_server_with(&settings).await;
        let mut sql = database.connection().await;
        let role = "CREATE ROLE gateway LOGIN PASSWORD 'secret'; GRANT USAGE ON SCHEMA queue TO gateway; \
            GRANT SELECT ON queue.metadata_queue_kafka_migration, queue.metadata_queue_message_id_seq TO gateway";
        run(&mut sql, role).await;
        let unprivileged = Store::connect(StoreConfig::new(database.url_as("gateway"))).unwrap();
        run(&mut sql, &unprivileged.schema.missing_grants().await.unwrap().join(";")).await;
        unprivileged.close().await;
        let log = Log::create(&database, 1).await;
        Cluster { log, sql, standby: start_standby(database.server()), database }
    }

    pub fn primary(&self) -> &LocalPostgres {
        self.database.server()
    }

    pub async fn append(&self, values: &[&str]) {
        self.log.append(0, plain(values)).await.unwrap();
    }

    /// Makes all records readable on the standby.
    pub async fn replicate(&self) {
        heartbeat(&self.log.store).await;
        wait_for_replay(self.primary(), &self.standby).await;
    }

    pub async fn pause_replay(&self) {
        let mut sql = connect(&self.standby).await;
        run(&mut sql, "SELECT pg_wal_replay_pause()").await;
        let paused = "SELECT count(*) WHERE pg_get_wal_replay_pause_state() = 'paused'";
        wait_until("replay is paused", async || number(&mut sql, paused).await == 1).await;
    }

    pub async fn resume_replay(&self) {
        run(&mut connect(&self.standby).await, "SELECT pg_wal_replay_resume()").await;
        self.replicate().await;
    }

    /// A new gateway that has found the standby available. It does not consider any existing record recent.
    pub async fn gateway(&self) -> Gateway {
        let gateway = self.gateway_with(|_| {});
        gateway.wait_until_available().await;
        gateway
    }

    pub fn gateway_with(&self, change: impl FnOnce(&mut StoreConfig)) -> Gateway {
        let mut config = StoreConfig::new(url(&[self.primary()]));
        config.replicas.replica_database_url = vec![url(&[&self.standby])];
        // A slow test machine must not make a replica unavailable.
        (config.replicas.replica_max_lag_ms, config.replicas.replica_timeout_ms) = (600_000, 60_000);
        config.postgres.acquire_timeout = Duration::from_secs(60);
        change(&mut config);
        let mut gateway =
            Gateway { store: Store::connect(config).unwrap(), partition: self.log.key(0), monitor: JoinSet::new() };
        gateway.start_monitor();
        gateway
    }
}

pub struct Gateway {
    pub store: Store,
    partition: PartitionKey,
    monitor: JoinSet<()>,
}

impl Gateway {
    pub fn start_monitor(&mut self) {
        let replicas = self.store.replicas.clone();
        self.monitor.spawn(async move { replicas.monitor().await });
    }

    /// Freezes the status of the replicas, so that only the read itself can detect a change.
    pub async fn stop_monitor(&mut self) {
        self.monitor.shutdown().await;
    }

    pub fn states(&self) -> Vec<ReplicaState> {
        self.store.replicas.statuses().into_iter().map(|status| status.state).collect()
    }

    pub async fn wait_until_available(&self) {
        let available = async || self.states().iter().all(|state| *state == ReplicaState::Available);
        wait_until("the replicas are available", available).await;
    }

    pub async fn wait_until_unavailable(&self, reason: &str) {
        let matches =
            |state: &ReplicaState| matches!(state, ReplicaState::Unavailable(found) if found.contains(reason));
        wait_until(&format!("the replica is unavailable with {reason:?}"), async || matches(&self.states()[0])).await;
    }

    /// Of the first replica.
    pub fn replica_reads(&self) -> ReplicaReads {
        self.store.replicas.statuses()[0].reads
    }

    /// The reads that the first replica has served, and those sent to the primary.
    pub fn sources(&self) -> (u64, u64) {
        (self.replica_reads().served, self.store.log.counts().primary_reads)
    }

    pub async fn end(&self) -> LogEnd {
        self.store.log.ends(&[self.partition]).await.unwrap()[&self.partition]
    }

    pub async fn fetch(&self, offset: i64, end: LogEnd, reader: Reader<'_>) -> Result<Fetched, ReadError> {
        let limit = ReadLimit { max_bytes: 1 << 20, at_least_one: true };
        self.store.log.fetch(self.partition, Offset::new(offset), limit, end, false, reader).await
    }

    /// The values that a `read_committed` consumer receives from the start of the log, concatenated.
    pub async fn consume(&self) -> String {
        let end = self.end().await;
        let (mut offset, mut consumed) = (end.start.get(), String::new());
        while offset < end.stable.get() {
            let records = self.fetch(offset, end, Isolation::ReadCommitted.into()).await.unwrap().records;
            assert!(!records.is_empty(), "no progress at offset {offset}");
            let mut rest = &records[..];
            while !rest.is_empty() {
                let (batch, after) = BatchView::parse(rest).unwrap();
                if !batch.header().is_control() {
                    consumed += &values(batch.bytes());
                }
                (offset, rest) = (batch.header().last_offset() + 1, after);
            }
        }
        consumed
    }
}

pub fn values(batches: &[u8]) -> String {
    decode(batches).into_iter().map(|record| String::from_utf8(record.value.unwrap()).unwrap()).collect()
}

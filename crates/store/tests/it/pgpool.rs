//! Pgpool-II, which the gateway cannot tell from a direct connection (storage.md D16).

use std::{
    net::TcpStream,
    path::PathBuf,
    process::{Child, Command},
};

use store::Store;
use testkit::{TestDatabase, free_port, wait_until};

use crate::{
    number,
    offsets::{at, commit},
    records::{Log, plain},
};

struct Pgpool {
    child: Child,
    directory: PathBuf,
    url: String,
}

impl Pgpool {
    async fn start(database: &TestDatabase, mode: &str, more_settings: &str) -> Pgpool {
        let (password, address) =
            database.url().strip_prefix("postgres://postgres:").unwrap().split_once("@127.0.0.1:").unwrap();
        let (server_port, name) = address.split_once('/').unwrap();
        let (port, pcp_port) = (free_port(), free_port());
        let directory = std::env::temp_dir().join(format!("pgqueue-pgpool-{port}"));
        std::fs::create_dir(&directory).unwrap();
        let path = directory.display();
        let more_settings = more_settings.replace("DIRECTORY", &path.to_string()).replace("SERVER_PORT", server_port);
        let settings = format!(
            "backend_clustering_mode = '{mode}'\nbackend_hostname0 = '127.0.0.1'\nbackend_port0 = {server_port}\n\
             listen_addresses = '127.0.0.1'\nport = {port}\npcp_listen_addresses = ''\npcp_port = {pcp_port}\n\
             socket_dir = '{path}'\npcp_socket_dir = '{path}'\nlogdir = '{path}'\npid_file_name = '{path}/pid'\n\
             sr_check_period = 0\nsr_check_user = 'postgres'\n{more_settings}"
        );
        let passwords = format!("postgres:TEXT{password}\n");
        for (file, content) in [("pgpool.conf", settings), ("pool_passwd", passwords), ("pcp.conf", String::new())] {
            std::fs::write(directory.join(file), content).unwrap();
        }
        let mut command = Command::new(std::env::var("PGPOOL").expect("the path of pgpool"));
        command.arg("-n").arg("-f").arg(directory.join("pgpool.conf")).arg("-F").arg(directory.join("pcp.conf"));
        let url = format!("postgres://postgres:{password}@127.0.0.1:{port}/{name}");
        let pgpool = Pgpool { child: command.spawn().unwrap(), directory, url };
        wait_until("Pgpool-II listens", async || TcpStream::connect(("127.0.0.1", port)).is_ok()).await;
        pgpool
    }

    fn store(&self, database: &TestDatabase) -> Store {
        database.store_with(|config| config.postgres.database_url = Some(self.url.clone()))
    }
}

impl Drop for Pgpool {
    /// SIGINT also stops its child processes.
    fn drop(&mut self) {
        Command::new("kill").args(["-INT", &self.child.id().to_string()]).status().unwrap();
        self.child.wait().unwrap();
        std::fs::remove_dir_all(&self.directory).unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Pgpool-II; run `make compat-pgpool`"]
async fn appends_and_offset_commits_work_through_pgpool() {
    let database = TestDatabase::new().await;
    let pgpool = Pgpool::start(&database, "streaming_replication", "").await;
    let mut log = Log::without_writers(&database, 1).await;
    log.store = pgpool.store(&database);
    log.store.schema.schema_status().await.unwrap().require().unwrap();
    assert_eq!(log.store.schema.pgpool_problems(19).await.unwrap(), [""; 0]);
    log.writers = log.store.log.spawn_writers();
    // The general path, and then a predicted INSERT and COPY.
    for records in [1, 1, 5_000] {
        log.append(0, plain(&vec!["x"; records])).await.unwrap();
    }
    assert_eq!(log.seqs(0).await, (1..=5_002).collect::<Vec<i64>>());
    commit(&log.store, "g", log.key(0), at(3)).await;
    let stored = "SELECT offset_value FROM queue.metadata_queue_consumer_offset";
    assert_eq!(number(&mut database.connection().await, stored).await, 3);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Pgpool-II; run `make compat-pgpool`"]
async fn raw_mode_is_refused_with_and_without_migration() {
    let database = TestDatabase::new().await;
    let pgpool = Pgpool::start(&database, "raw", "").await;
    let schema = pgpool.store(&database).schema;
    for error in [schema.migrate().await.unwrap_err(), schema.schema_status().await.unwrap_err()] {
        assert!(error.to_string().contains("raw mode") && !error.passes_by_itself(), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Pgpool-II; run `make compat-pgpool`"]
async fn settings_that_cause_stale_reads_or_stalls_are_reported() {
    let database = TestDatabase::new().await;
    // One server stands in for both backends.
    let settings = "memory_cache_enabled = on\nmemqcache_oiddir = 'DIRECTORY/oids'\nnum_init_children = 10\n\
        load_balance_mode = on\nbackend_hostname1 = '127.0.0.1'\nbackend_port1 = SERVER_PORT\nbackend_weight1 = 0\n";
    let pgpool = Pgpool::start(&database, "streaming_replication", settings).await;
    let problems = pgpool.store(&database).schema.pgpool_problems(19).await.unwrap().join("\n");
    for setting in ["memory_cache_enabled", "load_balance_mode", "num_init_children"] {
        assert!(problems.contains(setting), "{problems}");
    }
}

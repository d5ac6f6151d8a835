//! PostgreSQL servers that share a role, and gateways whose log and readiness a test can read.

use std::{
    path::PathBuf,
    process::{Command, Stdio},
    time::Duration,
};

use local_postgres::{LocalPostgres, Settings};
use rdkafka::{
    ClientConfig,
    producer::{FutureProducer, FutureRecord},
};
use sqlx::{AssertSqlSafe, Connection, PgConnection};
use testkit::{PATIENCE, wait_until};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

use crate::{commands::gateway, load::stored, process::GatewayProcess};

pub const DESIGNATE: &str = "SELECT queue.metadata_queue_designate_primary()";

pub fn temporary_path() -> PathBuf {
    std::env::temp_dir().join(format!("pgqueue-hosts-{:x}", rand::random::<u64>()))
}

fn settings() -> Settings {
    Settings { fsync: false, ephemeral: true, extra: vec![("wal_level".to_owned(), "logical".to_owned())] }
}

pub fn bare_server() -> LocalPostgres {
    LocalPostgres::start(temporary_path(), settings()).unwrap()
}

/// A server with the role `gateway`, which is not a superuser.
pub async fn server() -> LocalPostgres {
    let server = bare_server();
    run(&server, "CREATE ROLE gateway LOGIN PASSWORD 'secret'; GRANT CREATE ON DATABASE postgres TO gateway").await;
    server
}

pub fn standby_of(primary: &LocalPostgres) -> LocalPostgres {
    primary.start_standby(temporary_path(), settings()).unwrap()
}

pub fn url(servers: &[&LocalPostgres]) -> String {
    let hosts: Vec<String> = servers.iter().map(|server| format!("127.0.0.1:{}", server.port())).collect();
    format!("postgres://gateway:secret@{}/postgres", hosts.join(","))
}

pub fn migrate(server: &LocalPostgres) {
    succeed(&mut gateway(&["migrate", "--database-url", &url(&[server])]));
}

pub fn succeed(command: &mut Command) -> Vec<u8> {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    output.stdout
}

pub async fn try_run(url: &str, sql: &str) -> Result<(), sqlx::Error> {
    sqlx::raw_sql(AssertSqlSafe(sql)).execute(&mut PgConnection::connect(url).await?).await.map(drop)
}

/// Runs as the superuser.
pub async fn run(server: &LocalPostgres, sql: &str) {
    try_run(&server.url(), sql).await.expect(sql);
}

pub async fn text_of(server: &LocalPostgres, query: &str) -> String {
    let mut connection = PgConnection::connect(&server.url()).await.unwrap();
    sqlx::query_scalar(AssertSqlSafe(format!("SELECT ({query})::text"))).fetch_one(&mut connection).await.expect(query)
}

pub async fn wait_on_server(server: &LocalPostgres, condition: &str) {
    wait_until(condition, async || text_of(server, condition).await == "true").await;
}

/// Revokes the functions whose names match a regular expression.
pub async fn revoke(server: &LocalPostgres, pattern: &str) {
    let statements = format!(
        "SELECT string_agg(format('REVOKE EXECUTE ON FUNCTION %s FROM PUBLIC', oid::regprocedure), ';') \
         FROM pg_proc WHERE proname ~ '{pattern}'"
    );
    run(server, &text_of(server, &statements).await).await;
}

pub async fn program(server: &LocalPostgres, name: &str) -> PathBuf {
    PathBuf::from(text_of(server, "SELECT setting FROM pg_config WHERE name = 'BINDIR'").await).join(name)
}

pub async fn copy_schema(from: &LocalPostgres, to: &LocalPostgres, options: &[&str]) {
    let mut dump = Command::new(program(from, "pg_dump").await);
    let mut dump = dump.args(["--schema=queue", &from.url()]).args(options).stdout(Stdio::piped()).spawn().unwrap();
    let mut psql = Command::new(program(from, "psql").await);
    succeed(psql.args(["--set=ON_ERROR_STOP=1", &to.url()]).stdin(dump.stdout.take().unwrap()));
    assert!(dump.wait().unwrap().success());
}

/// The values in the topic `t`, in offset order.
pub async fn values(server: &LocalPostgres) -> Vec<String> {
    stored(&url(&[server]), "t").await.into_iter().map(|record| record.value).collect()
}

pub struct Gateway {
    process: GatewayProcess,
    log: PathBuf,
}

impl Gateway {
    pub fn start(node_id: u32, servers: &[&LocalPostgres]) -> Gateway {
        let log = temporary_path();
        let redirect = ["sh", "-c", r#"exec "$@" 2>"$0""#, log.to_str().unwrap()];
        let options = ["--node-id", &node_id.to_string(), "--topic", "t:1"];
        Gateway { process: GatewayProcess::start_under(&redirect, &url(servers), &options), log }
    }

    pub fn log(&self) -> String {
        std::fs::read_to_string(&self.log).unwrap()
    }

    pub async fn readiness(&self) -> String {
        let mut response = String::new();
        let request = async {
            let mut stream = TcpStream::connect(self.process.http_address()).await?;
            stream.write_all(b"GET /health/ready HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").await?;
            stream.read_to_string(&mut response).await
        };
        request.await.map_or_else(|error| error.to_string(), |_| response)
    }

    pub async fn wait_until_ready(&self) {
        wait_until("readiness", async || self.readiness().await.contains("200 OK")).await;
    }

    /// Waits until the readiness endpoint and the log give this reason and the remedy.
    pub async fn wait_for_rejection(&self, reason: &str) {
        let explains = |text: String| text.contains(reason) && text.contains(DESIGNATE);
        wait_until(reason, async || explains(self.readiness().await) && explains(self.log())).await;
    }

    /// Returns when the record is acknowledged.
    pub async fn produce(&self, value: &str) {
        self.wait_until_ready().await;
        let mut config = ClientConfig::new();
        config.set("bootstrap.servers", self.process.bootstrap()).set("enable.idempotence", "true");
        let producer: FutureProducer =
            config.set("message.timeout.ms", PATIENCE.as_millis().to_string()).create().unwrap();
        producer.send(FutureRecord::<(), _>::to("t").payload(value), Duration::ZERO).await.unwrap();
    }
}

impl Drop for Gateway {
    fn drop(&mut self) {
        if std::thread::panicking() {
            println!("{}", self.log());
        }
        let _ = std::fs::remove_file(&self.log);
    }
}

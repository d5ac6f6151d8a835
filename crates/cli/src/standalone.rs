//! `standalone`: runs like a Kafka broker's container, with its own PostgreSQL server unless a database URL is set.

mod controller;
mod data_dir;
mod init;
mod postgres;

use std::{
    hash::{DefaultHasher, Hash, Hasher},
    net::{SocketAddr, TcpListener},
    path::PathBuf,
    time::Duration,
};

use clap::Args;
use gateway::{
    Handle,
    config::{Config, ListenAddress, Secret, ServerConfig},
};
use tokio::time::sleep;
use tracing::{info, warn};

pub(crate) use self::{init::run_if_pid_1, postgres::create_template};
use crate::{
    failure::Failure,
    kafka_config::{Controller, KafkaConfig},
    output, serve, service_manager,
    signals::Signals,
    sizing,
};

/// How often startup checks whether PostgreSQL or the gateway is ready.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

#[derive(Debug, Args)]
pub(crate) struct StandaloneOptions {
    /// Kafka broker configuration file, such as `server.properties`
    #[arg(value_name = "FILE")]
    pub(crate) properties: Option<PathBuf>,

    /// Kafka setting that overrides the file and the `KAFKA_*` variables; can be repeated
    #[arg(long = "override", value_name = "NAME=VALUE", hide_env_values = true)]
    pub(crate) overrides: Vec<String>,

    /// Directory in which to keep the built-in PostgreSQL server's data (Kafka: `log.dirs`)
    ///
    /// Defaults to `/var/lib/kafka/data`, or to a volume that is mounted where another Kafka image keeps its data.
    /// The gateway only writes to the subdirectory `pgqueue-gateway`.
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,

    /// Address on which the built-in PostgreSQL server accepts TCP connections, such as `0.0.0.0:5432`
    ///
    /// By default it has only a Unix socket. The user and the database are both named `postgres`.
    #[arg(long, value_name = "HOST:PORT", requires = "postgres_password", value_parser = ListenAddress::parse_resolved)]
    postgres_listen: Option<SocketAddr>,

    /// Password of the built-in PostgreSQL server's superuser, required by `--postgres-listen`
    #[arg(long, value_name = "PASSWORD", hide_env_values = true)]
    postgres_password: Option<Secret>,

    /// Directory for the built-in PostgreSQL server's Unix socket; defaults to the server's own directory
    #[arg(long, value_name = "DIR")]
    postgres_socket_dir: Option<PathBuf>,

    /// Template to copy on the first start instead of running `initdb` and the migrations; see `create-template`
    ///
    /// It is ignored if it does not exist or has another major version than the installed PostgreSQL.
    #[arg(long, value_name = "DIR")]
    postgres_template: Option<PathBuf>,

    /// Run only the built-in PostgreSQL server, without the gateway, for example to restore a dump
    #[arg(long)]
    postgres_only: bool,

    /// Use the built-in PostgreSQL server even if the Kafka settings describe a cluster of several brokers
    #[arg(long)]
    single_broker: bool,

    #[command(flatten)]
    pub(crate) config: Config,
}

impl StandaloneOptions {
    pub(crate) fn has_database_url(&self) -> bool {
        // An unset ${VARIABLE} in a Compose file is empty.
        self.config.store.postgres.database_url.as_ref().is_some_and(|url| !url.trim().is_empty())
    }
}

pub(crate) async fn run(mut options: StandaloneOptions, kafka: KafkaConfig) -> Result<(), Failure> {
    let mut signals = Signals::new()?;
    if kafka.is_controller_only {
        info!("process.roles is controller, and the gateway needs no controller; idling until shutdown");
        controller::listen(&kafka.controller).await;
        announce_ready(kafka.controller.node_id);
        return idle(&mut signals).await;
    }
    avoid_busy_http_port(&mut options.config.server.http_listen);
    options.config.server.schema_registry.listens_by_default = true;
    let has_database = options.has_database_url();
    if has_database && kafka.needs_generated_id {
        options.config.server.node_id = generated_id(&options.config.server);
    }
    let node_id = options.config.server.node_id;
    let dir = data_dir::choose(options.data_dir.as_deref(), &kafka.log_dirs);
    if has_database {
        if options.postgres_only {
            return Err(Failure::refused("--postgres-only conflicts with a database URL; unset one of them"));
        }
        if local_postgres::SupervisedPostgres::exists(&dir) {
            warn!(dir = %dir.display(), "using the database URL; the built-in PostgreSQL server's data is not copied");
        }
        if options.postgres_listen.is_some() {
            warn!("--postgres-listen has no effect because a database URL is set");
        }
        return serve::run_with(options.config, &mut signals, async |handle| {
            announce(handle, node_id, kafka.controller).await;
        })
        .await;
    }
    if let Some(setting) = kafka.multi_broker_setting.as_ref().filter(|_| !options.single_broker) {
        return Err(Failure::refused(format!(
            "{setting}, which indicates a cluster of several brokers, and brokers form one cluster only if they share \
             a database. Add this line to the environment of every broker:\n  \
             PGQUEUE_GATEWAY_DATABASE_URL: postgres://USER:PASSWORD@HOST:5432/DATABASE\n\
             If this is the only broker, set PGQUEUE_GATEWAY_SINGLE_BROKER=true instead."
        )));
    }
    let Some(mut server) = postgres::start(&dir, &mut options, &mut signals).await? else { return Ok(()) };
    options.config.server.can_alter_advertised_listeners = true;
    options.config.server.database_dir = Some(server.dir().to_owned());
    let volume = sizing::follow_volume(server.dir().to_owned());
    let serve = async {
        if options.postgres_only {
            info!("--postgres-only is set; not accepting Kafka connections");
            return idle(&mut signals).await;
        }
        serve::run_with(options.config, &mut signals, async |handle| announce(handle, node_id, kafka.controller).await)
            .await
    };
    tokio::select! {
        served = serve => served,
        failure = postgres::exit_of(&mut server) => Err(failure),
        () = volume => Ok(()),
    }
}

async fn idle(signals: &mut Signals) -> Result<(), Failure> {
    service_manager::notify("READY=1");
    signals.next().await;
    Ok(())
}

/// Prints the phrases of Kafka's log that Testcontainers and start scripts wait for, once clients can be served and
/// after each change of the advertised listeners.
async fn announce(handle: &Handle, node_id: i32, mut controller: Controller) {
    while !handle.is_ready() {
        sleep(POLL_INTERVAL).await;
    }
    controller.cluster_id = handle.store().cluster.cluster_id().await.unwrap_or(controller.cluster_id);
    controller::listen(&Controller { node_id, ..controller }).await;
    announce_ready(node_id);
    loop {
        handle.advertised_listeners_changed().await;
        let line = "pgqueue-gateway advertises the new listeners: Checking need to trigger auto leader balancing";
        let _ = output::print(&[line.to_owned()]);
    }
}

fn announce_ready(node_id: i32) {
    let line = format!(
        "pgqueue-gateway is ready: [KafkaServer id={node_id}] started (kafka.server.KafkaServer), Kafka Server started, \
         Transitioning from RECOVERY to RUNNING, Successfully started Redpanda!"
    );
    // The gateway keeps running if standard output is closed.
    let _ = output::print(&[line]);
}

/// ZooKeeper would assign a unique ID above 1000. The addresses distinguish brokers, and do not change on a restart.
fn generated_id(server: &ServerConfig) -> i32 {
    let mut hasher = DefaultHasher::new();
    server.advertise.as_ref().map(ToString::to_string).hash(&mut hasher);
    server.listen.to_string().hash(&mut hasher);
    if server.advertise.is_none() {
        nix::unistd::gethostname().ok().hash(&mut hasher);
    }
    1001 + (hasher.finish() % 1_000_000) as i32
}

/// A Kafka configuration knows nothing of the HTTP port, so several brokers on one host would collide on the default.
fn avoid_busy_http_port(address: &mut SocketAddr) {
    if *address == Config::defaults().server.http_listen && TcpListener::bind(*address).is_err() {
        warn!(%address, "the default HTTP port is in use; using a free port instead (set --http-listen to choose one)");
        address.set_port(0);
    }
}

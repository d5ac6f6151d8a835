//! `dev`: a private Postgres, its schema and a gateway, with one command.

use std::{
    env,
    fs::{self, OpenOptions, Permissions},
    hash::{DefaultHasher, Hash, Hasher},
    io::{self, Write},
    os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt, fchown, symlink},
    path::{Path, PathBuf},
};

use gateway::{Handle, config::ConsoleMode};
use local_postgres::{Error, LocalPostgres, Settings};
use tokio::runtime::Runtime;

use crate::{failure::Failure, serve, settings::DevOptions, signals::Signals, sizing};

const DEFAULT_DATA_DIR: &str = ".dev/data";

/// Not within the runtime, because starting and stopping Postgres blocks.
pub(crate) fn run(runtime: &Runtime, options: DevOptions) -> Result<(), Failure> {
    let data_dir = options.data_dir.clone().unwrap_or_else(|| DEFAULT_DATA_DIR.into());
    let is_new = !data_dir.join("data").exists();
    let postgres = start_postgres(options.data_dir.as_deref()).map_err(Failure::failed)?;
    write_url(&postgres.dir().join("url"), &postgres.url())?;
    let mut config = options.config;
    config.store.postgres.database_url = Some(postgres.url());
    config.server.database_dir = Some(postgres.dir().to_owned());
    config.server.schema_registry.listens_by_default = true;
    config.server.console.console.get_or_insert(ConsoleMode::On);
    let tables = format!("{}.{}", config.store.postgres.schema, config.store.postgres.table_prefix);
    let served = runtime.block_on(async {
        let started = async |handle: &Handle| {
            say_what_is_there(handle, &postgres, is_new);
            say_what_to_try(handle, &data_dir, &tables);
        };
        let mut signals = Signals::new()?;
        tokio::select! {
            served = serve::run_with(config, &mut signals, started) => served,
            () = sizing::follow_volume(postgres.dir()) => Ok(()),
        }
    });
    drop(postgres);
    served
}

fn start_postgres(data_dir: Option<&Path>) -> Result<LocalPostgres, Error> {
    if let Some(dir) = data_dir {
        return LocalPostgres::start(dir, settings(dir));
    }
    match LocalPostgres::start(DEFAULT_DATA_DIR, settings(Path::new(DEFAULT_DATA_DIR))) {
        // Root's own home, usually, and Postgres does not run as root: the data goes where its user can go, with a
        // link to it at the usual place.
        Err(Error::Unreachable { .. }) => {
            let outside = outside_data_dir();
            link(Path::new(DEFAULT_DATA_DIR), &outside)
                .map_err(|source| Error::Io { path: DEFAULT_DATA_DIR.into(), source })?;
            LocalPostgres::start(&outside, settings(&outside))
        }
        started => started,
    }
}

fn settings(dir: &Path) -> Settings {
    let mut extra = local_postgres::sized_settings(dir);
    // PostgreSQL fills these buffers when it starts, so `standalone` keeps the default for a low idle memory.
    let mib = (local_postgres::memory_limit().unwrap_or(u64::MAX) >> 20) / 64;
    extra.push(("wal_buffers".to_owned(), format!("{}MB", mib.clamp(1, 64))));
    Settings { extra, ..Settings::default() }
}

/// One for each working directory.
fn outside_data_dir() -> PathBuf {
    let mut hasher = DefaultHasher::new();
    env::current_dir().unwrap_or_default().hash(&mut hasher);
    PathBuf::from(format!("/var/lib/pgqueue-gateway-dev-{:016x}", hasher.finish()))
}

/// Makes `from` a link to `to`; an empty directory may stand there.
fn link(from: &Path, to: &Path) -> io::Result<()> {
    if fs::read_link(from).is_ok_and(|target| target == to) {
        return Ok(());
    }
    if let Some(parent) = from.parent() {
        fs::create_dir_all(parent)?;
    }
    match fs::remove_dir(from) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    symlink(to, from)
}

/// For `psql "$(cat .dev/data/url)"`. It holds a password, so nobody else may read it.
pub(crate) fn write_url(path: &Path, url: &str) -> Result<(), Failure> {
    let written =
        OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(path).and_then(|mut file| {
            file.set_permissions(Permissions::from_mode(0o600))?;
            // Root may run a container's first start, and the directory's owner the next.
            let dir = fs::metadata(path.parent().unwrap_or(path))?;
            fchown(&file, Some(dir.uid()), None)?;
            writeln!(file, "{url}")
        });
    written.map_err(|error| Failure::failed(format!("cannot write {}: {error}", path.display())))
}

fn say_what_is_there(handle: &Handle, postgres: &LocalPostgres, is_new: bool) {
    let (kafka, http, dir) = (handle.kafka_addr(), handle.http_addr(), postgres.dir().display());
    let registry = handle.schema_registry_url().unwrap_or_else(|| "off".to_owned());
    let console = handle.console_url().unwrap_or_else(|| "off".to_owned());
    let data = if is_new { "new" } else { "existing" };
    tell(&format!(
        "
Kafka       {kafka}
Console     {console}
Schemas     {registry}
Health      http://{http}/health/ready
PostgreSQL  private server on port {port}
Data        {dir} ({data}; kept between runs)
",
        port = postgres.port()
    ));
}

/// To be pasted as it is. The URL is read from its file, since it holds a password.
fn say_what_to_try(handle: &Handle, data_dir: &Path, tables: &str) {
    let (kafka, dir) = (handle.kafka_addr(), data_dir.display());
    let program = env::args().next().unwrap_or_else(|| env!("CARGO_BIN_NAME").to_owned());
    tell(&format!(
        "
Try these commands in another terminal:
  seq 1 100000 | kcat -P -b {kafka} -t lines
  kcat -b {kafka} -X auto.offset.reset=earliest -e -G readers lines | tail -3
  export PGQUEUE_GATEWAY_DATABASE_URL=\"$(cat {dir}/url)\"
  {program} topics    # list topics
  {program} lag       # show consumer lag
  {program} top       # watch throughput and lag
  psql \"$PGQUEUE_GATEWAY_DATABASE_URL\" -c \"select partition_id, enqueue_seq, convert_from(payload, 'UTF8') from {tables}_message order by id desc limit 5\"

Press Ctrl-C to stop the gateway and PostgreSQL.
"
    ));
}

/// The gateway runs all the same when standard output is closed.
fn tell(text: &str) {
    let _ = io::stdout().write_all(text.as_bytes());
}

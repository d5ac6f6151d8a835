//! A PostgreSQL server that runs as a child process, for `pgqueue-gateway standalone`.

mod leftovers;
mod process;
mod template;

use std::{
    fs::{self, File, Permissions},
    io::{self, Write},
    net::SocketAddr,
    os::unix::fs::{DirBuilderExt, PermissionsExt},
    path::{Path, PathBuf},
    thread::{self, JoinHandle},
};

use nix::{
    errno::Errno,
    unistd::{AccessFlags, access},
};

use self::process::Process;
pub use self::template::create_template;
use crate::{
    Error, LONGEST_SOCKET_DIR, initialise, lock,
    os_user::OsUser,
    prepare_dir,
    programs::Programs,
    publish::{DATA, UNFINISHED, flush_tree, publish},
    random_password, sized_settings, write_settings,
};

const DEFAULT_PORT: u16 = 5432;
const REMOTE_ACCESS: &str = "host all all all scram-sha-256";

/// Where the server accepts connections.
#[derive(Debug, Clone, Default)]
pub struct Endpoints {
    /// `None`: only the Unix socket.
    pub tcp: Option<SocketAddr>,
    /// `None`: the server's own directory, or a temporary one if that path is too long for a socket.
    pub socket_dir: Option<PathBuf>,
}

/// Dropping it shuts the server down and waits for that.
#[derive(Debug)]
pub struct SupervisedPostgres {
    // Declared first, so that the server stops before its directories are released.
    process: Process,
    is_provisional: bool,
    is_copy: bool,
    /// Writes a provisional database's initial files to disk while the caller creates its schema.
    early_flush: Option<JoinHandle<io::Result<()>>>,
    installation: Installation,
}

#[derive(Debug)]
struct Installation {
    dir: PathBuf,
    programs: Programs,
    user: OsUser,
    tcp: Option<SocketAddr>,
    socket_dir: PathBuf,
    has_temporary_socket_dir: bool,
    log: fn(&str),
    _lock: File,
}

impl SupervisedPostgres {
    /// Whether `dir` contains a database.
    #[must_use]
    pub fn exists(dir: &Path) -> bool {
        dir.join(DATA).exists()
    }

    /// Launches the server, on a [provisional](Self::is_provisional) database if `dir` has none yet. That is a
    /// copy of `template`, if it has the installed major version. `log` receives each line of the server's log.
    ///
    /// # Errors
    /// PostgreSQL is missing or has another major version than the data, or the directory is unusable or in use.
    pub fn spawn(dir: &Path, template: Option<&Path>, endpoints: &Endpoints, log: fn(&str)) -> Result<Self, Error> {
        let programs = programs_for(dir)?;
        let user = OsUser::for_directory(dir)?;
        let dir = prepare_dir(dir, &user)?;
        let _lock = lock(&dir)?;
        user.own(&dir.join("lock"))?;
        let is_provisional = !Self::exists(&dir);
        let template = template.filter(|template| is_provisional && template::fits(template, &programs));
        if is_provisional {
            let process_lock = leftovers::stop_processes(&dir, &user)?;
            match template {
                Some(template) => template::copy(template, &dir, &user)?,
                None => drop(initialise(None, &dir, &user, &programs, process_lock.into())?),
            }
        }
        let (socket_dir, has_temporary_socket_dir) = prepare_socket_dir(&dir, endpoints, &user)?;
        let tcp = endpoints.tcp;
        let installation = Installation { dir, programs, user, tcp, socket_dir, has_temporary_socket_dir, log, _lock };
        let (process, data) = (installation.launch(is_provisional)?, installation.data(is_provisional));
        let early_flush =
            is_provisional.then(|| thread::Builder::new().spawn(move || flush_tree(&data)).ok()).flatten();
        Ok(Self { process, is_provisional, is_copy: template.is_some(), early_flush, installation })
    }

    /// A provisional database runs without `fsync`, so that creating a schema is fast. It is discarded unless
    /// [`Self::make_durable`] is called.
    #[must_use]
    pub fn is_provisional(&self) -> bool {
        self.is_provisional
    }

    /// Whether this start has copied the template.
    #[must_use]
    pub fn is_copy(&self) -> bool {
        self.is_copy
    }

    /// Stops a provisional server, flushes its files and launches it again with `fsync`.
    ///
    /// # Errors
    /// The server did not shut down cleanly, or a file cannot be written.
    pub fn make_durable(&mut self) -> Result<(), Error> {
        self.process.stop()?;
        // The operating system reports a write error only once, so the second flush would not see it.
        if let Some(Ok(Err(error))) = self.early_flush.take().map(JoinHandle::join) {
            return Err(Error::io(&self.installation.dir, error));
        }
        publish(&self.installation.dir, true)?;
        self.is_provisional = false;
        self.process = self.installation.launch(false)?;
        Ok(())
    }

    /// # Errors
    /// The server did not shut down cleanly.
    pub fn stop(mut self) -> Result<(), Error> {
        self.process.stop()
    }

    /// The superuser's connection URL, through the Unix socket.
    #[must_use]
    pub fn url(&self) -> String {
        let encode = |byte: &u8| match byte {
            b'/' | b'-' | b'.' | b'_' => char::from(*byte).to_string(),
            _ if byte.is_ascii_alphanumeric() => char::from(*byte).to_string(),
            _ => format!("%{byte:02X}"),
        };
        let host: String = self.installation.socket_dir.as_os_str().as_encoded_bytes().iter().map(encode).collect();
        format!("postgres:///postgres?host={host}&port={}&user=postgres&sslmode=disable", self.installation.port())
    }

    #[must_use]
    pub fn dir(&self) -> &Path {
        &self.installation.dir
    }

    /// Whether the server has finished starting, including crash recovery.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        let status =
            fs::read_to_string(self.installation.data(self.is_provisional).join("postmaster.pid")).unwrap_or_default();
        status.lines().nth(7).is_some_and(|line| line.trim() == "ready")
    }

    /// # Errors
    /// The server has exited.
    pub fn check_running(&mut self) -> Result<(), Error> {
        self.process.check_running()
    }
}

impl Installation {
    fn data(&self, is_provisional: bool) -> PathBuf {
        self.dir.join(if is_provisional { UNFINISHED } else { DATA })
    }

    fn port(&self) -> u16 {
        self.tcp.map_or(DEFAULT_PORT, |address| address.port())
    }

    fn launch(&self, is_provisional: bool) -> Result<Process, Error> {
        let data = self.data(is_provisional);
        let process_lock = leftovers::stop_processes(&self.dir, &self.user)?;
        leftovers::remove_lock_files(&data, &self.socket_dir, self.port())?;
        // Kubernetes adds group permissions to volumes, and PostgreSQL rejects them.
        fs::set_permissions(&data, Permissions::from_mode(0o700)).map_err(|error| Error::io(&data, error))?;
        self.configure(&data, self.tcp.filter(|_| !is_provisional))?;
        let mut command = self.user.command(&self.programs.path("postgres"), &self.dir);
        command.arg("-D").arg(&data).stdin(process_lock);
        if is_provisional {
            command.args(["-c", "fsync=off"]);
        }
        Process::spawn(command, if is_provisional { |_| {} } else { self.log })
    }

    fn configure(&self, data: &Path, tcp: Option<SocketAddr>) -> Result<(), Error> {
        let addresses = match tcp.map(|address| address.ip()) {
            Some(ip) if ip.is_ipv6() && ip.is_unspecified() => "*".to_owned(),
            Some(ip) => ip.to_string(),
            None => String::new(),
        };
        let settings = [
            ("listen_addresses", addresses),
            ("port", self.port().to_string()),
            ("unix_socket_directories", format!("\"{}\"", self.socket_dir.display())),
            // Connections through the socket need no password, so only its owner and root may use it.
            ("unix_socket_permissions", "0700".to_owned()),
            // The gateway's log adds the time.
            ("log_line_prefix", String::new()),
        ];
        let settings = settings.map(|(name, value)| (name.to_owned(), value));
        write_settings(data, &[&settings[..], &sized_settings(&self.dir)].concat(), &self.user)?;
        let path = data.join("pg_hba.conf");
        let allow_remote_clients = || {
            if tcp.is_none() || fs::read_to_string(&path)?.contains(REMOTE_ACCESS) {
                return Ok(());
            }
            writeln!(File::options().append(true).open(&path)?, "\n{REMOTE_ACCESS}")
        };
        allow_remote_clients().map_err(|error| Error::io(&path, error))
    }
}

impl Drop for Installation {
    fn drop(&mut self) {
        if self.has_temporary_socket_dir {
            let _ = fs::remove_dir_all(&self.socket_dir);
        }
    }
}

/// Existing data requires the major version that wrote it.
fn programs_for(dir: &Path) -> Result<Programs, Error> {
    if !SupervisedPostgres::exists(dir) {
        return Programs::find();
    }
    let path = dir.join("data/PG_VERSION");
    let stored = fs::read_to_string(&path).map_err(|error| Error::io(path, error))?.trim().to_owned();
    match stored.parse().ok().and_then(Programs::find_version) {
        Some(programs) => Ok(programs),
        None => Err(Error::OtherVersion { dir: dir.to_owned(), stored, installed: Programs::find()?.major() }),
    }
}

/// Also returns whether the directory is temporary.
fn prepare_socket_dir(dir: &Path, endpoints: &Endpoints, user: &OsUser) -> Result<(PathBuf, bool), Error> {
    // In a read-only container, the image's socket directory exists but cannot be used.
    let is_usable = |path: &&PathBuf| access(*path, AccessFlags::W_OK) != Err(Errno::EROFS);
    let (path, is_temporary) = match endpoints.socket_dir.as_ref().filter(is_usable) {
        Some(path) => (std::path::absolute(path).map_err(|error| Error::io(path, error))?, false),
        // A comma would separate hosts in the connection URL.
        None if dir.as_os_str().len() <= LONGEST_SOCKET_DIR && !dir.to_string_lossy().contains([',', '"']) => {
            (dir.to_owned(), false)
        }
        None => (Path::new("/tmp").join(format!("pgqueue-gateway-{}", random_password()?)), true),
    };
    if !path.exists() {
        fs::DirBuilder::new().recursive(true).mode(0o755).create(&path).map_err(|error| Error::io(&path, error))?;
        user.own(&path)?;
    }
    Ok((path, is_temporary))
}

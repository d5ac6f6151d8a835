//! A PostgreSQL server that runs as a child process, for `pgqueue-gateway standalone`.

mod leftovers;

use std::{
    fs::{self, File, Permissions},
    io::{BufRead, BufReader},
    net::SocketAddr,
    os::unix::{
        fs::{DirBuilderExt, PermissionsExt},
        process::CommandExt,
    },
    path::{Path, PathBuf},
    process::{Child, ChildStderr, Stdio},
    thread::{self, JoinHandle},
};

use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};

use crate::{
    Error, LONGEST_SOCKET_DIR, Settings, initialise, lock, os_user::OsUser, prepare_dir, programs::Programs,
    random_password, write_settings,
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
    dir: PathBuf,
    socket_dir: PathBuf,
    has_temporary_socket_dir: bool,
    port: u16,
    child: Child,
    /// Returns the server's last FATAL or PANIC line.
    log_reader: Option<JoinHandle<Option<String>>>,
    _lock: File,
}

impl SupervisedPostgres {
    /// Whether `dir` contains a database.
    #[must_use]
    pub fn exists(dir: &Path) -> bool {
        dir.join("data").exists()
    }

    /// Creates the database in `dir` if necessary and launches the server. `log` receives each line of its log.
    ///
    /// # Errors
    /// PostgreSQL is missing or has another major version than the data, or the directory is unusable or in use.
    pub fn spawn(dir: &Path, endpoints: &Endpoints, log: fn(&str)) -> Result<Self, Error> {
        let programs = programs_for(dir)?;
        let user = OsUser::for_directory(dir)?;
        let dir = prepare_dir(dir, &user)?;
        let owner_lock = lock(&dir)?;
        user.own(&dir.join("lock"))?;
        let process_lock = leftovers::stop_processes(&dir, &user)?;
        if !Self::exists(&dir) {
            let inherited = process_lock.try_clone().map_err(|error| Error::io(&dir, error))?;
            initialise(None, &dir, &Settings::default(), &user, &programs, inherited.into())?;
        }
        let data = dir.join("data");
        // Kubernetes adds group permissions to volumes, and PostgreSQL rejects them.
        fs::set_permissions(&data, Permissions::from_mode(0o700)).map_err(|error| Error::io(&data, error))?;
        let (socket_dir, has_temporary_socket_dir) = prepare_socket_dir(&dir, endpoints, &user)?;
        let port = endpoints.tcp.map_or(DEFAULT_PORT, |address| address.port());
        leftovers::remove_lock_files(&data, &socket_dir, port)?;
        configure(&dir, endpoints.tcp, &socket_dir, port, &user)?;

        let program = programs.path("postgres");
        let mut command = user.command(&program, &dir);
        // In its own process group, the server does not receive Ctrl-C before the gateway has written its last records.
        command.arg("-D").arg(&data).stdin(process_lock).stdout(Stdio::null()).stderr(Stdio::piped()).process_group(0);
        let mut child = command.spawn().map_err(|error| Error::io(program, error))?;
        let log_reader = child.stderr.take().map(|output| thread::spawn(move || forward_log(output, log)));
        Ok(Self { dir, socket_dir, has_temporary_socket_dir, port, child, log_reader, _lock: owner_lock })
    }

    /// The superuser's connection URL, through the Unix socket.
    #[must_use]
    pub fn url(&self) -> String {
        let encode = |byte: &u8| match byte {
            b'/' | b'-' | b'.' | b'_' => char::from(*byte).to_string(),
            _ if byte.is_ascii_alphanumeric() => char::from(*byte).to_string(),
            _ => format!("%{byte:02X}"),
        };
        let host: String = self.socket_dir.as_os_str().as_encoded_bytes().iter().map(encode).collect();
        format!("postgres:///postgres?host={host}&port={}&user=postgres&sslmode=disable", self.port)
    }

    #[must_use]
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Whether the server has finished starting, including crash recovery.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        let status = fs::read_to_string(self.dir.join("data/postmaster.pid")).unwrap_or_default();
        status.lines().nth(7).is_some_and(|line| line.trim() == "ready")
    }

    /// # Errors
    /// The server has exited.
    pub fn check_running(&mut self) -> Result<(), Error> {
        let Some(status) = self.child.try_wait().map_err(|error| Error::io("postgres", error))? else { return Ok(()) };
        // After a signal, the server's children can keep the log open, and the log does not have the reason.
        let reason = self.log_reader.take().filter(|_| status.code() == Some(1)).and_then(|log| log.join().ok()?);
        Err(Error::Exited(reason.unwrap_or_else(|| status.to_string())))
    }
}

impl Drop for SupervisedPostgres {
    fn drop(&mut self) {
        // SIGINT requests a fast shutdown, which ends with a checkpoint.
        if matches!(self.child.try_wait(), Ok(None))
            && kill(Pid::from_raw(self.child.id().cast_signed()), Signal::SIGINT).is_ok()
            && self.child.wait().is_ok_and(|status| status.success())
            && let Some(log_reader) = self.log_reader.take()
        {
            let _ = log_reader.join();
        }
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
    let (path, is_temporary) = match &endpoints.socket_dir {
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

fn configure(dir: &Path, tcp: Option<SocketAddr>, socket_dir: &Path, port: u16, user: &OsUser) -> Result<(), Error> {
    let addresses = match tcp.map(|address| address.ip()) {
        Some(ip) if ip.is_ipv6() && ip.is_unspecified() => "*".to_owned(),
        Some(ip) => ip.to_string(),
        None => String::new(),
    };
    let settings = [
        ("listen_addresses", addresses),
        ("port", port.to_string()),
        ("unix_socket_directories", format!("\"{}\"", socket_dir.display())),
        // Connections through the socket need no password, so only its owner and root may use it.
        ("unix_socket_permissions", "0700".to_owned()),
        // The gateway's log adds the time.
        ("log_line_prefix", String::new()),
    ];
    write_settings(dir, &settings.map(|(name, value)| (name.to_owned(), value)), user)?;
    let path = dir.join("data/pg_hba.conf");
    let rules = fs::read_to_string(&path).map_err(|error| Error::io(&path, error))?;
    if tcp.is_some() && !rules.contains(REMOTE_ACCESS) {
        fs::write(&path, format!("{rules}\n{REMOTE_ACCESS}\n")).map_err(|error| Error::io(&path, error))?;
    }
    Ok(())
}

fn forward_log(output: ChildStderr, log: fn(&str)) -> Option<String> {
    let mut last_fatal = None;
    for line in BufReader::new(output).split(b'\n').map_while(Result::ok) {
        let line = String::from_utf8_lossy(&line);
        log(&line);
        if line.contains("FATAL:") || line.contains("PANIC:") {
            last_fatal = Some(line.into_owned());
        }
    }
    last_fatal
}

//! Everything that is needed to connect to one server.

use std::{
    fmt,
    net::IpAddr,
    path::{Path, PathBuf},
    time::Duration,
};

use nix::unistd::{Uid, User};

use super::{
    parameters::Parameters,
    password_file,
    security::{AuthMethod, BindingPolicy, TlsOptions},
    syntax::split_port,
};

/// Reads prepare one statement per time partition. Each takes 64 KiB in PostgreSQL.
const PREPARED_STATEMENTS: usize = 500;

/// libpq's default depends on its build.
const SOCKET_DIRECTORIES: [&str; 3] = ["/var/run/postgresql", "/private/tmp", "/tmp"];

/// Does not implement `Debug`, because it contains passwords.
#[derive(Clone)]
pub(crate) struct Target {
    pub(crate) address: Address,
    /// The name to match in the server's certificate and in the password file.
    pub(crate) host: String,
    pub(crate) port: u16,
    pub(crate) user: String,
    pub(crate) database: String,
    pub(crate) password: Option<String>,
    password_file: Option<PathBuf>,
    pub(crate) options: Option<String>,
    pub(crate) statement_cache_capacity: usize,
    pub(crate) socket: SocketOptions,
    pub(crate) tls: TlsOptions,
    pub(crate) channel_binding: BindingPolicy,
    pub(crate) auth_methods: Vec<AuthMethod>,
}

#[derive(Clone)]
pub(crate) enum Address {
    /// A host name or an IP address.
    Tcp(String),
    /// The socket's path, or `@` and its abstract name.
    Unix(String),
}

/// `None` leaves the operating system's default in place.
#[derive(Clone)]
pub(crate) struct SocketOptions {
    pub(crate) connect_timeout: Option<Duration>,
    pub(crate) keepalives: bool,
    pub(crate) keepalives_idle: Option<Duration>,
    pub(crate) keepalives_interval: Option<Duration>,
    pub(crate) keepalives_count: Option<u32>,
    #[cfg_attr(not(target_os = "linux"), expect(dead_code, reason = "only Linux has TCP_USER_TIMEOUT"))]
    pub(crate) user_timeout: Option<Duration>,
    pub(crate) required_peer: Option<String>,
}

impl SocketOptions {
    /// The defaults detect a vanished server within half a minute, where Linux would wait for 15 minutes.
    fn read(parameters: &Parameters) -> SocketOptions {
        let positive = |name, default: i32| -> Option<u32> {
            // Not an error, because released versions start with any value.
            let number = parameters.number(name).unwrap_or_else(|reason| {
                tracing::warn!(
                    target: "store::database::connection_string::target",
                    reason,
                    default,
                    "ignoring a connection parameter"
                );
                None
            });
            u32::try_from(number.unwrap_or(default)).ok().filter(|number| *number > 0)
        };
        let seconds = |number: u32| Duration::from_secs(number.into());
        SocketOptions {
            connect_timeout: positive("connect_timeout", 0).map(seconds),
            keepalives: positive("keepalives", 1).is_some(),
            keepalives_idle: positive("keepalives_idle", 10).map(seconds),
            keepalives_interval: positive("keepalives_interval", 5).map(seconds),
            keepalives_count: positive("keepalives_count", 3),
            user_timeout: positive("tcp_user_timeout", 15_000).map(|ms| Duration::from_millis(ms.into())),
            required_peer: parameters.owned("requirepeer"),
        }
    }
}

impl Target {
    pub(super) fn all(parameters: &Parameters) -> Result<Vec<Target>, String> {
        parameters
            .choice("target_session_attrs", &[("read-write", ()), ("primary", ()), ("any", ())])
            .map_err(|reason| format!("the gateway needs the primary: {reason}"))?;
        parameters.choice("min_protocol_version", &[("3.0", ())])?;
        let [hosts, addresses, ports] = ["host", "hostaddr", "port"].map(|name| parameters.list(name));
        if !hosts.is_empty() && !addresses.is_empty() && hosts.len() != addresses.len() {
            return Err(format!(
                "{} hostaddr values for {} hosts; specify one hostaddr per host",
                addresses.len(),
                hosts.len()
            ));
        }
        let count = hosts.len().max(addresses.len()).max(1);
        if ports.len() > 1 && ports.len() != count {
            return Err(format!("{} ports for {count} hosts; specify a single port or one per host", ports.len()));
        }
        let target = |index: usize| {
            let (host, own_port) = split_port(hosts.get(index).unwrap_or(&""));
            let port = if own_port.is_empty() { *ports.get(index).or(ports.first()).unwrap_or(&"") } else { own_port };
            Target::new(parameters, host, addresses.get(index).unwrap_or(&""), parse_port(port)?)
        };
        (0..count).map(target).collect()
    }

    fn new(parameters: &Parameters, host: &str, hostaddr: &str, port: u16) -> Result<Target, String> {
        let (host, address) = locate(host, hostaddr, port)?;
        let user = parameters.owned("user").or_else(|| Some(User::from_uid(Uid::effective()).ok()??.name));
        let user = user.ok_or("cannot determine the operating system user name; add user=ROLE")?;
        Ok(Target {
            address,
            host,
            port,
            database: parameters.owned("dbname").unwrap_or_else(|| user.clone()),
            user,
            password: parameters.owned("password"),
            password_file: parameters.get("passfile").map(PathBuf::from).or_else(|| parameters.in_home(".pgpass")),
            options: parameters.owned("options"),
            statement_cache_capacity: parameters.number("statement-cache-capacity")?.unwrap_or(PREPARED_STATEMENTS),
            socket: SocketOptions::read(parameters),
            tls: TlsOptions::read(parameters)?,
            channel_binding: BindingPolicy::read(parameters)?,
            auth_methods: AuthMethod::allowed(parameters)?,
        })
    }

    /// Returns the configured password, or reads the password file.
    pub(crate) fn find_password(&self) -> Result<String, String> {
        if let Some(password) = &self.password {
            return Ok(password.clone());
        }
        let path = self.password_file.as_ref().ok_or("no password file")?;
        let host = self.host.as_str();
        let alias = if SOCKET_DIRECTORIES.contains(&host) { "localhost" } else { host };
        password_file::find(path, &[host, alias], [&self.port.to_string(), &self.database, &self.user])
    }
}

impl fmt::Display for Target {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}:{}", self.host, self.port)
    }
}

/// The error omits the value, which is part of the password if that contains an unescaped slash.
fn parse_port(text: &str) -> Result<u16, &'static str> {
    let port = if text.is_empty() { Some(5432) } else { text.trim().parse().ok().filter(|port| *port != 0) };
    port.ok_or("invalid port: must be a number from 1 to 65535; if the password contains a slash, encode it as %2F")
}

fn locate(host: &str, hostaddr: &str, port: u16) -> Result<(String, Address), String> {
    if !hostaddr.is_empty() {
        hostaddr.parse::<IpAddr>().map_err(|_| format!("hostaddr is not an IP address; use host={hostaddr}"))?;
        return Ok((if host.is_empty() { hostaddr } else { host }.to_owned(), Address::Tcp(hostaddr.to_owned())));
    }
    let socket = |directory: &str| format!("{directory}/.s.PGSQL.{port}");
    let host = match host {
        "" => SOCKET_DIRECTORIES.into_iter().find(|path| Path::new(&socket(path)).exists()).unwrap_or("localhost"),
        host => host,
    };
    let address =
        if host.starts_with(['/', '@']) { Address::Unix(socket(host)) } else { Address::Tcp(host.to_owned()) };
    Ok((host.to_owned(), address))
}

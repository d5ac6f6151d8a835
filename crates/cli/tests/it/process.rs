//! The gateway's binary as a child process.

use std::{
    fs::File,
    net::SocketAddr,
    os::fd::AsRawFd,
    process::{Child, Command, ExitStatus, Stdio},
    sync::LazyLock,
};

use testkit::{PATIENCE, Wait, free_port, wait_until_blocking};

/// Kept open: a build that puts another binary in its place does not change what a long run starts.
static BINARY: LazyLock<File> =
    LazyLock::new(|| File::open(env!("CARGO_BIN_EXE_pgqueue-gateway")).expect("the gateway's binary"));

/// A running `pgqueue-gateway serve`; killed when dropped.
pub struct GatewayProcess {
    child: Child,
    arguments: Vec<String>,
    port: u16,
    http_port: u16,
}

impl GatewayProcess {
    /// Starts the gateway on free ports and waits until it accepts connections.
    pub fn start(database_url: &str, options: &[&str]) -> Self {
        Self::start_under(&[], database_url, options)
    }

    /// The same as an argument of another command that becomes it, such as `prlimit`.
    pub fn start_under(command: &[&str], database_url: &str, options: &[&str]) -> Self {
        let (port, http_port) = (free_port(), free_port());
        let (listen, http_listen) = (format!("127.0.0.1:{port}"), format!("127.0.0.1:{http_port}"));
        let binary = format!("/proc/{}/fd/{}", std::process::id(), BINARY.as_raw_fd());
        let fixed =
            [&binary, "serve", "--database-url", database_url, "--listen", &listen, "--http-listen", &http_listen];
        let arguments: Vec<String> =
            command.iter().chain(&fixed).chain(options).map(|&argument| argument.to_owned()).collect();
        let mut gateway = Self { child: spawn(&arguments), arguments, port, http_port };
        gateway.wait_until_it_listens();
        gateway
    }

    pub fn address(&self) -> SocketAddr {
        ([127, 0, 0, 1], self.port).into()
    }

    pub fn bootstrap(&self) -> String {
        self.address().to_string()
    }

    pub fn http_address(&self) -> SocketAddr {
        ([127, 0, 0, 1], self.http_port).into()
    }

    /// The most memory that it has had so far, in bytes.
    pub fn peak_memory(&self) -> u64 {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.child.id())).expect("a running process");
        let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.trim().strip_suffix(" kB"));
        peak.and_then(|kib| kib.parse::<u64>().ok()).expect("a number") * 1024
    }

    /// How far the peak is above an earlier one, in bytes. Linux records the peak lazily, so it can fall when pages are reclaimed.
    pub fn peak_growth(&self, earlier_peak: u64) -> u64 {
        self.peak_memory().saturating_sub(earlier_peak)
    }

    /// SIGKILL.
    pub fn kill(&mut self) {
        self.child.kill().expect("SIGKILL");
        self.child.wait().expect("the killed process is reaped");
    }

    /// SIGTERM; returns when the process has ended.
    pub fn terminate(&mut self) -> ExitStatus {
        // A process that was just restarted has no signal handler yet.
        self.wait_until_it_listens();
        let terminated = Command::new("kill").args(["-TERM", &self.child.id().to_string()]).status();
        assert!(terminated.expect("kill").success());
        wait_until_blocking("the gateway to exit", || self.child.try_wait().unwrap().is_some());
        self.child.wait().expect("the process is reaped")
    }

    /// Sends a signal, such as `-STOP`.
    pub fn send_signal(&self, signal: &str) {
        assert!(Command::new("kill").args([signal, &self.child.id().to_string()]).status().expect("kill").success());
    }

    /// Whether every thread has stopped. On a busy machine, some keep running for a while after SIGSTOP was sent.
    pub fn is_stopped(&self) -> bool {
        let mut threads = std::fs::read_dir(format!("/proc/{}/task", self.child.id())).unwrap();
        threads.all(|thread| {
            std::fs::read_to_string(thread.unwrap().path().join("status")).is_ok_and(|text| text.contains("State:\tT"))
        })
    }

    /// The same command again.
    pub fn restart(&mut self) {
        self.child = spawn(&self.arguments);
    }

    /// The Kafka port accepts connections before the other ports are bound. HTTP is served once all of them are.
    fn wait_until_it_listens(&mut self) {
        let agent = ureq::Agent::from(gateway::local_client(PATIENCE).http_status_as_error(false).build());
        let wait = Wait::start();
        while let Err(error) = agent.get(format!("http://{}/health/live", self.http_address())).call() {
            assert_eq!(self.child.try_wait().unwrap(), None, "the gateway exited");
            wait.pause_blocking(error);
        }
    }
}

impl Drop for GatewayProcess {
    fn drop(&mut self) {
        self.kill();
    }
}

fn spawn(arguments: &[String]) -> Child {
    Command::new(&arguments[0]).args(&arguments[1..]).stdin(Stdio::null()).spawn().expect("the gateway's binary starts")
}

//! A `standalone` process with its own log directory and port.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::Write,
    path::PathBuf,
    process::{Child, Command, Output, Stdio},
};

use testkit::{free_port, wait_until_blocking};

pub struct Broker {
    /// Contains the log directory, the process's output and the test's files.
    pub dir: PathBuf,
    pub port: u16,
    /// The directory of a cgroup to run in.
    pub cgroup: Option<PathBuf>,
    variables: BTreeMap<String, String>,
    child: Option<Child>,
}

impl Broker {
    pub fn new() -> Self {
        let dir = std::env::temp_dir().join(format!("standalone-{:x}", rand::random::<u64>()));
        fs::create_dir_all(dir.join("logs")).unwrap();
        let mut broker = Self { dir, port: free_port(), cgroup: None, variables: BTreeMap::new(), child: None };
        broker.set("KAFKA_LOG_DIRS", broker.dir.join("logs").to_str().unwrap());
        broker.set("KAFKA_LISTENERS", &format!("PLAINTEXT://localhost:{}", broker.port));
        broker.set("PGQUEUE_GATEWAY_HTTP_LISTEN", "localhost:0");
        broker
    }

    pub fn set(&mut self, variable: &str, value: &str) {
        self.variables.insert(variable.to_owned(), value.to_owned());
    }

    pub fn unset(&mut self, variable: &str) {
        self.variables.remove(variable);
    }

    /// Returns the file's path.
    pub fn write(&self, name: &str, contents: &str) -> String {
        fs::write(self.dir.join(name), contents).unwrap();
        self.dir.join(name).to_str().unwrap().to_owned()
    }

    pub fn postgres_dir(&self) -> PathBuf {
        self.variables.get("KAFKA_LOG_DIRS").map_or(self.dir.join("logs"), PathBuf::from).join("pgqueue-gateway")
    }

    pub fn spawn(&mut self, arguments: &[&str]) {
        let output = File::create(self.dir.join("output")).unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_pgqueue-gateway"));
        if let Some(cgroup) = &self.cgroup {
            command = Command::new("sh");
            command.args(["-c", r#"echo $$ > "$0/cgroup.procs" && exec "$@""#]).arg(cgroup);
            command.arg(env!("CARGO_BIN_EXE_pgqueue-gateway"));
        }
        command.args(arguments).envs(&self.variables).stdin(Stdio::null());
        self.child = Some(command.stdout(output.try_clone().unwrap()).stderr(output).spawn().unwrap());
    }

    pub fn start(&mut self) {
        self.spawn(&["standalone"]);
        self.wait_for_output("Kafka Server started");
    }

    pub fn wait_for_output(&mut self, text: &str) {
        wait_until_blocking(text, || {
            let has_exited = self.child.as_mut().unwrap().try_wait().unwrap().is_some();
            let output = self.output();
            assert!(!has_exited || output.contains(text), "{output}");
            output.contains(text)
        });
    }

    pub fn output(&self) -> String {
        fs::read_to_string(self.dir.join("output")).unwrap()
    }

    /// Returns the exit code, which is `None` after a fatal signal.
    pub fn stop(&mut self, name: &str) -> Option<i32> {
        signal(name, self.child.as_ref().unwrap().id());
        self.exit_code()
    }

    pub fn exit_code(&mut self) -> Option<i32> {
        wait_until_blocking("the process exits", || self.child.as_mut().unwrap().try_wait().unwrap().is_some());
        self.child.take().unwrap().wait().unwrap().code()
    }

    pub fn postmaster(&self) -> u32 {
        let status = fs::read_to_string(self.postgres_dir().join("data/postmaster.pid")).unwrap();
        status.lines().next().unwrap().parse().unwrap()
    }

    pub fn url(&self) -> String {
        fs::read_to_string(self.postgres_dir().join("url")).unwrap().trim().to_owned()
    }

    pub fn produce(&self, value: &str) {
        succeeded(kcat(self.port, &["-P", "-t", "events"], value));
    }

    pub fn consume(&self) -> String {
        succeeded(kcat(self.port, &["-C", "-t", "events", "-e", "-q"], ""))
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        if let Some(mut child) = self.child.take() {
            let _ = Command::new("kill").arg(child.id().to_string()).output();
            let _ = child.wait();
        }
        let _ = fs::remove_dir_all(&self.dir);
    }
}

pub fn signal(name: &str, process: u32) {
    succeeded(Command::new("kill").args([name, &process.to_string()]).output().unwrap());
}

pub fn kcat(port: u16, arguments: &[&str], input: &str) -> Output {
    let mut command = Command::new("kcat");
    command.args(["-b", &format!("localhost:{port}"), "-X", "broker.address.family=v4"]).args(arguments);
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut stdin = child.stdin.take().unwrap();
    std::thread::scope(|scope| {
        // kcat may write more than a pipe holds, or fail, before it has read everything.
        scope.spawn(move || stdin.write_all(input.as_bytes()));
        child.wait_with_output().unwrap()
    })
}

pub fn psql(url: &str, query: &str) -> Output {
    Command::new("psql").args(["-XAtw", url, "-c", query]).output().unwrap()
}

/// Returns the standard output.
pub fn succeeded(output: Output) -> String {
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

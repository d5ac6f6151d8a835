//! Starts tools and collects their output.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Stdio,
};

use testkit::{PATIENCE, TestGateway, Wait};
use tokio::{
    io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWriteExt, BufReader},
    process::{Child, ChildStderr, ChildStdin, ChildStdout, Command},
    time::timeout,
};

pub(crate) const BINARY: &str = env!("CARGO_BIN_EXE_pgqueue-kafka-tools");

#[derive(Debug)]
pub(crate) struct Output {
    pub(crate) code: i32,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl Output {
    /// Returns the standard output.
    #[track_caller]
    pub(crate) fn success(self) -> String {
        assert!(self.code == 0 && !self.stderr.contains("ERROR"), "{self:?}");
        self.stdout
    }

    #[track_caller]
    pub(crate) fn assert(&self, code: i32, in_stderr: &str) {
        assert!(self.code == code && self.stderr.contains(in_stderr), "expected {code}, {in_stderr:?}: {self:?}");
    }
}

pub(crate) struct Process {
    child: Child,
    stdin: Option<ChildStdin>,
    stdout: Option<BufReader<ChildStdout>>,
    stderr: BufReader<ChildStderr>,
}

impl Process {
    /// `line` is split at spaces.
    pub(crate) fn start(line: &str) -> Process {
        Process::spawn(Command::new(BINARY).args(line.split_whitespace()))
    }

    pub(crate) fn spawn(command: &mut Command) -> Process {
        let command = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.kill_on_drop(true).spawn().unwrap();
        let (stdin, stdout) = (child.stdin.take(), child.stdout.take().map(BufReader::new));
        let stderr = BufReader::new(child.stderr.take().unwrap());
        Process { child, stdin, stdout, stderr }
    }

    pub(crate) async fn write(&mut self, text: &str) {
        timeout(PATIENCE, self.stdin.as_mut().unwrap().write_all(text.as_bytes())).await.unwrap().unwrap();
    }

    pub(crate) async fn line(&mut self) -> String {
        read_line(self.stdout.as_mut().unwrap()).await
    }

    pub(crate) async fn error_line(&mut self) -> String {
        read_line(&mut self.stderr).await
    }

    pub(crate) fn close_stdout(&mut self) {
        self.stdout = None;
    }

    pub(crate) async fn send_signal(&self, name: &str) {
        let kill = format!("kill -{name} {}", self.child.id().unwrap());
        assert!(Command::new("sh").args(["-c", &kill]).status().await.unwrap().success());
    }

    /// Sends a signal, such as `INT`, and waits for the exit while standard input is still open.
    pub(crate) async fn signal(mut self, name: &str) -> Output {
        self.send_signal(name).await;
        let _open = self.stdin.take();
        self.finish().await
    }

    /// Closes standard input and returns the output that has not been read yet.
    pub(crate) async fn finish(mut self) -> Output {
        self.stdin = None;
        let all = async { tokio::join!(self.child.wait(), read_rest(self.stdout), read_rest(Some(self.stderr))) };
        let (status, stdout, stderr) = timeout(PATIENCE, all).await.expect("the tool exits");
        let status = status.unwrap();
        let Some(code) = status.code() else { panic!("the tool was killed by {status}; standard error:\n{stderr}") };
        Output { code, stdout, stderr }
    }
}

async fn read_line(reader: &mut BufReader<impl AsyncRead + Unpin>) -> String {
    let mut line = String::new();
    timeout(PATIENCE, reader.read_line(&mut line)).await.expect("the tool prints a line").unwrap();
    line.strip_suffix('\n').expect("the tool is still running").to_owned()
}

async fn read_rest(reader: Option<impl AsyncRead + Unpin>) -> String {
    let mut text = String::new();
    if let Some(mut reader) = reader {
        reader.read_to_string(&mut text).await.unwrap();
    }
    text
}

pub(crate) async fn run(line: &str) -> Output {
    Process::start(line).finish().await
}

/// Runs tools with a bootstrap server.
pub(crate) struct Tools(pub(crate) String);

impl Tools {
    pub(crate) fn start(&self, line: &str) -> Process {
        Process::start(&format!("{line} --bootstrap-server {}", self.0))
    }

    pub(crate) async fn run(&self, line: &str) -> Output {
        self.start(line).finish().await
    }

    pub(crate) async fn ok(&self, line: &str) -> String {
        self.run(line).await.success()
    }

    pub(crate) async fn produce(&self, options: &str, input: &str) -> Output {
        let mut producer = self.start(&format!("kafka-console-producer {options}"));
        producer.write(input).await;
        producer.finish().await
    }

    /// Repeats a command until its standard output satisfies `condition`.
    pub(crate) async fn until(&self, line: &str, condition: impl Fn(&str) -> bool) {
        let wait = Wait::start();
        loop {
            let output = self.run(line).await;
            if condition(&output.stdout) {
                return;
            }
            wait.pause(format!("{line}: {output:?}")).await;
        }
    }
}

pub(crate) fn without_rebalance_delay(config: &mut gateway::config::Config) {
    config.server.groups.group_initial_rebalance_delay_ms = 0;
}

pub(crate) async fn start_gateway() -> (TestGateway, Tools) {
    let gateway = TestGateway::start_with(without_rebalance_delay).await;
    let tools = Tools(gateway.bootstrap());
    (gateway, tools)
}

/// The cells of a table without its header.
pub(crate) fn rows(table: &str) -> Vec<Vec<&str>> {
    table.lines().filter(|line| !line.is_empty()).skip(1).map(|line| line.split_whitespace().collect()).collect()
}

/// A temporary directory.
pub(crate) struct Files(PathBuf);

impl Files {
    pub(crate) fn new() -> Files {
        let path = std::env::temp_dir().join(format!("pgqueue-kafka-tools-{:x}", rand::random::<u64>()));
        fs::create_dir(&path).unwrap();
        Files(path)
    }

    pub(crate) fn path(&self) -> &Path {
        &self.0
    }

    /// Returns the file's path.
    pub(crate) fn write(&self, name: &str, content: impl AsRef<[u8]>) -> String {
        let path = self.0.join(name);
        fs::write(&path, content).unwrap();
        path.display().to_string()
    }
}

impl Drop for Files {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

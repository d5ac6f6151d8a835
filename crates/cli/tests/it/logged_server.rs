//! A gateway process for tests of log lines.

use std::{
    io::{BufRead, BufReader},
    process::Child,
    sync::mpsc,
    time::Instant,
};

use serde_json::Value;
use testkit::{PATIENCE, TestDatabase};

use crate::commands::gateway;

/// A `serve` process and its JSON log. The process is killed on drop.
pub struct Server {
    child: Child,
    log: mpsc::Receiver<String>,
}

impl Server {
    pub fn start(database: &TestDatabase, filter: &str, options: &[&str]) -> Server {
        Server::start_at(database.url(), filter, options)
    }

    pub fn start_at(url: &str, filter: &str, options: &[&str]) -> Server {
        let mut child = gateway(&["serve", "--database-url", url, "--log-format", "json", "--log", filter])
            .env("PGQUEUE_GATEWAY_LISTEN", "127.0.0.1:0")
            .args(["--http-listen", "127.0.0.1:0"])
            .args(options)
            .spawn()
            .unwrap();
        let stderr = BufReader::new(child.stderr.take().unwrap());
        let (sender, log) = mpsc::channel();
        std::thread::spawn(move || stderr.lines().map_while(Result::ok).try_for_each(|line| sender.send(line)));
        Server { child, log }
    }

    /// Returns the next log lines, up to and including the first whose message starts with `message`.
    pub fn read_until(&self, message: &str) -> Vec<Value> {
        let started = Instant::now();
        let mut lines = Vec::new();
        while let Ok(line) = self.log.recv_timeout(PATIENCE.saturating_sub(started.elapsed())) {
            let line: Value = serde_json::from_str(&line).expect(&line);
            let found = line["message"].as_str().is_some_and(|text| text.starts_with(message));
            lines.push(line);
            if found {
                return lines;
            }
        }
        panic!("{message:?} was not logged: {lines:#?}");
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

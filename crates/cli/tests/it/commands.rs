//! The subcommands as people call them: what they print, how they end.

use std::{
    io::{BufRead, BufReader, Read, Write},
    path::PathBuf,
    process::{Child, Command, Output, Stdio},
};

use store::NewTopic;
use testkit::{TestDatabase, wait_until_blocking};

/// The binary with none of its variables set.
pub fn gateway(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_pgqueue-gateway"));
    for (name, _) in std::env::vars_os() {
        let name_text = name.to_string_lossy();
        if ["PGQUEUE_GATEWAY_", "DATAHUB_PGQUEUE_", "OTEL_"].iter().any(|prefix| name_text.starts_with(prefix)) {
            command.env_remove(&name);
        }
    }
    command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

pub fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).unwrap()
}

/// Ends with this code after one line on standard error that contains `words`.
pub fn assert_fails(output: &Output, code: i32, words: &str) {
    let stderr = text(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{stderr}");
    assert_eq!(stderr.lines().count(), 1, "{stderr}");
    assert!(stderr.contains(words), "{stderr}");
}

fn terminate(child: &mut Child) -> Option<i32> {
    end_by("SIGTERM", child)
}

/// Sends the signal and returns the exit code.
fn end_by(signal: &str, child: &mut Child) -> Option<i32> {
    let pid = child.id().to_string();
    assert!(Command::new("kill").args(["-s", signal.trim_start_matches("SIG"), &pid]).status().unwrap().success());
    wait_until_blocking("the exit", || child.try_wait().unwrap().is_some());
    child.wait().unwrap().code()
}

/// Reads standard output up to the line that contains `words`.
fn wait_for_line(child: &mut Child, words: &str) {
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().contains(words)), "it ended without {words:?}");
}

#[test]
fn settings_are_refused_with_code_2_and_the_reason() {
    let run = |arguments: &[&str], environment: &[(&str, &str)]| {
        gateway(arguments).envs(environment.iter().copied()).output().unwrap()
    };
    assert_fails(&run(&["serve"], &[]), 2, "--database-url");
    assert_fails(&run(&["check"], &[]), 2, "--database-url");
    assert_fails(&run(&["check"], &[("PGQUEUE_GATEWAY_SCHEEMA", "q")]), 2, "PGQUEUE_GATEWAY_SCHEEMA");
    let datahub = [("DATAHUB_PGQUEUE_DATASOURCE_URL", "jdbc:mysql://db/hub")];
    assert_fails(&run(&["check"], &datahub), 2, "DATAHUB_PGQUEUE_DATASOURCE_URL");
    let url = ["serve", "--database-url", "postgres://127.0.0.1:1/x"];
    assert_fails(&run(&[&url[..], &["--listen", "0.0.0.0:0"]].concat(), &[]), 2, "--advertise");
    assert_fails(&run(&[&url[..], &["--schema", "a b"]].concat(), &[]), 2, "a b");
    for (topics, words) in [("a b", "a b"), ("t:1:no.such=1", "no.such"), ("t:1;t:2", "twice")] {
        assert_fails(&run(&[&url[..], &["--topic", topics]].concat(), &[]), 2, words);
        assert_fails(&run(&["check"], &[("PGQUEUE_GATEWAY_TOPIC", topics)]), 2, words);
    }
    assert_fails(&run(&[&url[..], &["--topics-file", "no/such/file"]].concat(), &[]), 2, "no/such/file");
    assert_eq!(run(&["serve", "--nonsense"], &[]).status.code(), Some(2));
}

/// In every container of a Kubernetes namespace with a Service `pgqueue-gateway`.
#[test]
fn a_service_of_the_same_name_does_not_stop_the_start() {
    let service = [
        ("PGQUEUE_GATEWAY_SERVICE_HOST", "10.0.0.1"),
        ("PGQUEUE_GATEWAY_SERVICE_PORT", "9092"),
        ("PGQUEUE_GATEWAY_SERVICE_PORT_KAFKA", "9092"),
        ("PGQUEUE_GATEWAY_PORT", "tcp://10.0.0.1:9092"),
        ("PGQUEUE_GATEWAY_PORT_9092_TCP", "tcp://10.0.0.1:9092"),
        ("PGQUEUE_GATEWAY_PORT_9092_TCP_ADDR", "10.0.0.1"),
        ("PGQUEUE_GATEWAY_PORT_9092_TCP_PORT", "9092"),
        ("PGQUEUE_GATEWAY_PORT_9092_TCP_PROTO", "tcp"),
    ];
    let output = gateway(&["api-table"]).envs(service).output().unwrap();
    assert_eq!(output.status.code(), Some(0), "{output:?}");
    let misspelt = gateway(&["api-table"]).envs(service).env("PGQUEUE_GATEWAY_PORT", "9092").output().unwrap();
    assert_fails(&misspelt, 2, "unknown environment variable PGQUEUE_GATEWAY_PORT;");
}

#[test]
fn an_unreachable_database_is_one_clear_line() {
    let output = gateway(&["check", "--database-url", "postgres://postgres@127.0.0.1:1/x"]).output().unwrap();
    assert_fails(&output, 1, "PostgreSQL is unavailable");
}

#[test]
fn a_limit_of_open_files_that_leaves_none_for_clients_is_one_clear_line() {
    let serve = [env!("CARGO_BIN_EXE_pgqueue-gateway"), "serve", "--database-url", "postgres://127.0.0.1:1/x"];
    let output = Command::new("prlimit").arg("--nofile=50").args(serve).output().unwrap();
    assert_fails(&output, 1, "the open file limit of 50 is too low");
}

#[tokio::test(flavor = "multi_thread")]
async fn check_says_what_is_missing_and_migrate_mends_it() {
    let database = TestDatabase::empty().await;
    let run = |subcommand: &str| gateway(&[subcommand, "--database-url", database.url()]).output().unwrap();
    let before = run("check");
    assert_eq!(before.status.code(), Some(1));
    assert!(text(&before.stdout).contains("PostgreSQL"), "{before:?}");
    assert!(text(&before.stdout).contains("schema queue does not exist; run pgqueue-gateway migrate"), "{before:?}");
    let migrated = run("migrate");
    assert_eq!(migrated.status.code(), Some(0), "{migrated:?}");
    let after = run("check");
    assert_eq!(after.status.code(), Some(0), "{after:?}");
    assert!(text(&after.stdout).ends_with("usable\n"), "{after:?}");
    assert!(text(&run("migrate").stdout).contains("up to date"));
}

#[tokio::test(flavor = "multi_thread")]
async fn check_says_where_declared_topics_differ() {
    let database = TestDatabase::new().await;
    for (name, partition_count) in [("same", 2), ("larger", 5), ("smaller", 1)] {
        let configs = [("cleanup.policy".to_owned(), "compact".to_owned())].into();
        let new = NewTopic { name: name.to_owned(), partition_count, configs };
        database.store().catalog.create_topic(&new).await.unwrap();
    }
    let file = Directory::new("topics");
    std::fs::create_dir_all(&file.0).unwrap();
    let path = file.0.join("topics.txt");
    std::fs::write(&path, "# ours\n\nsame:2:cleanup.policy=compact,retention.ms=604800000\nlarger:4\n").unwrap();
    let arguments = ["check", "--topics-file", path.to_str().unwrap(), "--database-url", database.url()];
    let variable = ("PGQUEUE_GATEWAY_TOPIC", "smaller:3:cleanup.policy=delete;missing");
    let output = gateway(&arguments).envs([variable]).output().unwrap();
    assert_eq!(output.status.code(), Some(0), "{output:?}");
    let stdout = text(&output.stdout);
    let differences: Vec<_> = stdout.lines().filter_map(|line| line.strip_prefix("declared    ")).collect();
    let expected = [
        "topic smaller has partitions=1 but is declared with 3",
        "topic smaller has cleanup.policy=compact but is declared with delete",
        "topic missing does not exist",
        "topic larger has partitions=5 but is declared with 4",
    ];
    assert_eq!(differences, expected);
    std::fs::write(&path, "fine\nt:0\n").unwrap();
    assert_fails(&gateway(&arguments).output().unwrap(), 2, "line 2");
}

#[tokio::test(flavor = "multi_thread")]
async fn serve_ends_in_order_on_a_signal() {
    let database = TestDatabase::new().await;
    for signal in ["SIGTERM", "SIGHUP"] {
        serve_until(&database, signal);
    }
}

/// Whoever runs the tests by `nohup` has SIGHUP ignored, also by what they start.
const WITH_HANG_UP: &str =
    "import os, signal, sys; signal.signal(signal.SIGHUP, signal.SIG_DFL); os.execv(sys.argv[1], sys.argv[1:])";

fn serve_until(database: &TestDatabase, signal: &str) {
    let arguments = ["serve", "--listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0", "--log-format", "json"];
    let served = gateway(&arguments);
    let mut command = Command::new("python3");
    for (name, _) in served.get_envs() {
        command.env_remove(name);
    }
    command.args(["-c", WITH_HANG_UP]).arg(served.get_program()).args(served.get_args()).stderr(Stdio::piped());
    let mut child = command.env("PGQUEUE_GATEWAY_DATABASE_URL", database.url()).spawn().unwrap();
    let mut log = BufReader::new(child.stderr.take().unwrap());
    let mut line = String::new();
    while !line.contains("serving") {
        line.clear();
        assert!(log.read_line(&mut line).unwrap() > 0, "it ended");
        assert!(line.starts_with('{'), "not JSON: {line}");
    }
    assert_eq!(end_by(signal, &mut child), Some(0));
    let mut rest = String::new();
    log.read_to_string(&mut rest).unwrap();
    assert!(rest.contains(signal), "{rest}");
}

/// Twice, because the second run finds the cluster of the first.
#[test]
fn dev_starts_a_postgres_of_its_own() {
    let dir = Directory::new("dev");
    let data = dir.0.to_str().unwrap();
    for _ in 0..2 {
        let arguments = ["dev", "--data-dir", data, "--listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0"];
        let mut child = gateway(&arguments).stderr(Stdio::null()).spawn().unwrap();
        wait_for_line(&mut child, "kcat -P -b 127.0.0.1:");
        let url = std::fs::read_to_string(dir.0.join("url")).unwrap();
        assert!(url.starts_with("postgres://"));
        let checked = text(&gateway(&["check", "--database-url", url.trim()]).output().unwrap().stdout);
        assert_eq!(terminate(&mut child), Some(0));
        assert!(checked.ends_with("usable\n") && !checked.contains("\ntuning"), "{checked}");
    }
}

/// Removed when dropped.
pub struct Directory(pub PathBuf);

impl Directory {
    pub fn new(purpose: &str) -> Self {
        Self(std::env::temp_dir().join(format!("pgqueue-gateway-{purpose}-{}", std::process::id())))
    }
}

impl Drop for Directory {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn maintain_says_what_it_would_do_and_then_does_it() {
    let database = TestDatabase::new().await;
    let rows = "INSERT INTO queue.metadata_queue_topic (topic_name, partition_count, retention_max_age_seconds, \
           max_rows_per_topic, max_total_payload_bytes) VALUES ('t', 1, 0, 3, 0); \
         INSERT INTO queue.metadata_queue_message (topic_id, partition_id, routing_key, enqueue_seq, payload) \
           SELECT 1, 0, '', seq, '' FROM generate_series(1, 10) seq";
    sqlx::raw_sql(rows).execute(&mut database.connection().await).await.unwrap();
    let run = |options: &[&str]| {
        let output = gateway(&[&["maintain", "--database-url", database.url()], options].concat()).output().unwrap();
        assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
        text(&output.stdout)
    };
    for _ in 0..2 {
        assert!(run(&["--dry-run"]).contains(
            "topic t partition 0: offsets 0 to 6 (size) would expire\npartitions with records to delete: 1\n"
        ));
    }
    assert!(run(&[]).contains("topic t partition 0: offsets 0 to 6 (size) expired\nrows deleted: 7\n"));
    assert!(run(&[]).contains("rows deleted: 0\n"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_that_has_gone_keeps_nothing_from_being_done() {
    let database = TestDatabase::new().await;
    for subcommand in ["migrate", "check", "maintain"] {
        let (reader, writer) = std::io::pipe().unwrap();
        drop(reader);
        let output = gateway(&[subcommand, "--database-url", database.url()]).stdout(writer).output().unwrap();
        assert_eq!(output.status.code(), Some(0), "{subcommand}: {}", text(&output.stderr));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn users_are_set_listed_and_deleted() {
    let database = TestDatabase::new().await;
    let users = |arguments: &[&str], password: &str| {
        let mut command = gateway(&[&["users", "--database-url", database.url()], arguments].concat());
        let mut child = command.stdin(Stdio::piped()).spawn().unwrap();
        child.stdin.take().unwrap().write_all(password.as_bytes()).unwrap();
        child.wait_with_output().unwrap()
    };
    assert!(users(&["alice", "--set-password", "--iterations", "5000"], "secret\n").status.success());
    let listed = text(&users(&[], "").stdout);
    let lines: Vec<Vec<&str>> = listed.lines().skip(1).map(|line| line.split_whitespace().collect()).collect();
    assert_eq!(lines, [["alice", "SCRAM-SHA-256", "5000"], ["alice", "SCRAM-SHA-512", "5000"]]);
    assert_fails(&users(&["bob", "--set-password"], ""), 2, "no password");
    assert_fails(&users(&["bob", "--delete"], ""), 1, "bob");
    assert!(users(&["alice", "--delete"], "").status.success());
    assert_eq!(text(&users(&[], "").stdout).lines().count(), 1);
}

#[test]
fn the_generated_reference_does_not_depend_on_the_environment() {
    let variables = [
        ("DATAHUB_PGQUEUE_DATASOURCE_URL", "jdbc:postgresql://127.0.0.1:1/x?password=secret"),
        ("DATAHUB_PGQUEUE_SCHEMA", "other"),
        ("PGQUEUE_GATEWAY_NODE_ID", "7"),
        ("PGQUEUE_GATEWAY_GROUP", "readers"),
        ("CLICOLOR_FORCE", "1"),
        ("COLUMNS", "20"),
    ];
    for subcommand in ["option-table", "command-table"] {
        let plain = gateway(&[subcommand]).output().unwrap();
        assert!(plain.status.success() && !plain.stdout.is_empty(), "{plain:?}");
        assert_eq!(gateway(&[subcommand]).envs(variables).output().unwrap(), plain);
    }
}

//! Runs every case of `connection_strings/cases.txt` with psql and with the gateway.

use std::{
    fs,
    os::unix::fs::{MetadataExt, chown},
    path::PathBuf,
    process::{Command, Output, Stdio},
};

use sqlx::{AssertSqlSafe, PgConnection};
use testkit::{TestDatabase, wait_until};

use crate::commands::{assert_fails, gateway, text};

const HBA: &str = "local all all trust
host all postgres all trust
hostssl all tls,odd all scram-sha-256
hostnossl all plain all scram-sha-256
hostssl all certified all cert
host all hashed all md5
host all cleartext all password
host all trusted all trust
";

const ROLES: &str = "CREATE ROLE tls LOGIN PASSWORD 'secret'; CREATE ROLE plain LOGIN PASSWORD 'secret'; \
    CREATE ROLE odd LOGIN PASSWORD 'a+b:c ?ª'; CREATE ROLE certified LOGIN; CREATE ROLE trusted LOGIN; \
    CREATE ROLE cleartext LOGIN PASSWORD 'secret'; \
    SET password_encryption = md5; CREATE ROLE hashed LOGIN PASSWORD 'secret'; \
    GRANT postgres TO tls, plain, odd, certified, trusted, cleartext, hashed";

struct Fixture {
    database: TestDatabase,
    admin: PgConnection,
    files: PathBuf,
    psql_version: u32,
}

impl Fixture {
    async fn new() -> Fixture {
        let database = TestDatabase::on_private_server().await;
        let mut admin = database.connection().await;
        sqlx::raw_sql(ROLES).execute(&mut admin).await.unwrap();
        fs::write(database.server().dir().join("data/pg_hba.conf"), HBA).unwrap();
        let files = database.server().dir().join("files");
        fs::create_dir(&files).unwrap();
        let script = include_str!("connection_strings/files.sh");
        let created = Command::new("bash").args(["-c", script]).current_dir(&files).output().unwrap();
        assert!(created.status.success(), "{}", text(&created.stderr));
        let version = text(&Command::new("psql").arg("--version").output().unwrap().stdout);
        let psql_version = version.split([' ', '.']).find_map(|word| word.parse().ok()).unwrap();
        Fixture { database, admin, files, psql_version }
    }

    async fn use_certificate(&mut self, name: &str) {
        let (ssl, name) = if name == "no TLS" { ("off", "other") } else { ("on", name) };
        let (certificate, key) = (format!("{name}.crt"), format!("{name}.key"));
        let data = self.database.server().dir().join("data");
        for file in [&certificate, &key, "ca.crt"] {
            fs::copy(self.files.join(file), data.join(file)).unwrap();
            chown(data.join(file), Some(fs::metadata(&data).unwrap().uid()), None).unwrap();
        }
        for (setting, value) in
            [("ssl", ssl), ("ssl_cert_file", &certificate), ("ssl_key_file", &key), ("ssl_ca_file", "ca.crt")]
        {
            let sql = AssertSqlSafe(format!("ALTER SYSTEM SET {setting} = '{value}'"));
            sqlx::raw_sql(sql).execute(&mut self.admin).await.unwrap();
        }
        sqlx::raw_sql("SELECT pg_reload_conf()").execute(&mut self.admin).await.unwrap();
        wait_until("the reload", async || {
            sqlx::query_scalar::<_, String>("SHOW ssl_key_file").fetch_one(&mut self.admin).await.unwrap() == key
        })
        .await;
    }

    fn expand(&self, line: &str) -> String {
        line.replace("{url}", "postgresql://tls:secret@localhost:{port}/{db}")
            .replace("{pairs}", "host=localhost port={port} dbname={db} user=tls password=secret")
            .replace("{jdbc}?", "jdbc:postgresql://localhost:{port}/{db}?password=secret&")
            .replace("{port}", &self.database.server().port().to_string())
            .replace("{db}", self.database.url().rsplit_once('/').unwrap().1)
            .replace("{socket}", self.database.server().dir().to_str().unwrap())
    }

    fn run(&self, command: &mut Command, variables: &[(&str, &str)]) -> Output {
        command.env_clear().env("PATH", std::env::var_os("PATH").unwrap());
        command.env("HOME", &self.files).env("SSL_CERT_FILE", "public.crt").envs(variables.iter().copied());
        command.current_dir(&self.files).stdin(Stdio::null()).output().unwrap()
    }

    /// Returns the outcomes that differ from the case's expectations.
    fn mismatches(&self, case: &str) -> Vec<String> {
        let expanded = self.expand(case);
        let columns: Vec<&str> = expanded.split('|').map(str::trim).collect();
        let [psql, expected, string, ref environment @ ..] = columns[..] else { panic!("{case}") };
        let assignments = environment.iter().flat_map(|column| column.split(' '));
        let mut variables: Vec<_> = assignments.map(|assignment| assignment.split_once('=').unwrap()).collect();
        let mut mismatches = Vec::new();
        if psql == "-" {
            variables.push(("DATAHUB_PGQUEUE_DATASOURCE_URL", string));
        } else {
            let since = psql.strip_prefix("ok").map(|version| version.trim().parse().unwrap_or(0));
            let output = self.run(Command::new("psql").args(["-Xwc", "SELECT", string]), &variables);
            if output.status.success() != since.is_some_and(|since| self.psql_version >= since) {
                mismatches.push(format!("{case}\n    psql: {} {}", output.status, text(&output.stderr)));
            }
            variables.push(("PGQUEUE_GATEWAY_DATABASE_URL", string));
        }
        let output = self.run(&mut gateway(&["topics", "--db-min-connections", "0"]), &variables);
        let (connected, error) = (output.status.success(), text(&output.stderr));
        let as_expected = if expected == "ok" { connected } else { !connected && error.contains(expected) };
        if !as_expected || error.contains("secret") {
            mismatches.push(format!("{case}\n    gateway: {} {error}", output.status));
        }
        mismatches
    }
}

impl Drop for Fixture {
    /// The server's user, who removes the parent directory, may lack the permission.
    fn drop(&mut self) {
        fs::remove_dir_all(&self.files).unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_gateway_connects_where_psql_connects() {
    let mut fixture = Fixture::new().await;
    let mut mismatches = Vec::new();
    for line in include_str!("connection_strings/cases.txt").lines() {
        match line.chars().next() {
            None | Some('#') => {}
            Some('[') => fixture.use_certificate(line.trim_matches(['[', ']'])).await,
            Some(_) => mismatches.extend(fixture.mismatches(line)),
        }
    }
    assert!(mismatches.is_empty(), "{} mismatches:\n{}", mismatches.len(), mismatches.join("\n"));
}

#[test]
fn the_direct_url_follows_the_same_rules() {
    let urls = ["--database-url", "host=/absent", "--direct-database-url", "host=/absent gssencmode=require"];
    let output = gateway(&["serve", "--listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0"]).args(urls).output();
    assert_fails(&output.unwrap(), 2, "--direct-database-url: database URL: gssencmode=require");
}

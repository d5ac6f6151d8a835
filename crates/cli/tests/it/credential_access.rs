//! Other roles' privileges on credentials and ACLs.

use sqlx::AssertSqlSafe;
use testkit::TestDatabase;

use crate::commands::{gateway, text};

/// `#` in the SQL becomes the database's name, which makes role names unique. `@` is the tables' prefix.
struct Installation {
    database: TestDatabase,
    name: String,
    schema: &'static str,
}

impl Installation {
    fn new(database: TestDatabase, schema: &'static str) -> Installation {
        let name = database.url().rsplit('/').next().unwrap().to_owned();
        Installation { database, name, schema }
    }

    async fn sql(&self, sql: &str) {
        let sql = sql.replace('#', &self.name).replace('@', &format!("{}.metadata_queue_", self.schema));
        sqlx::raw_sql(AssertSqlSafe(sql)).execute(&mut self.database.connection().await).await.unwrap();
    }

    /// Whether the command succeeded, and its output.
    fn run(&self, arguments: &[&str]) -> (bool, String) {
        let options = ["--database-url", self.database.url(), "--schema", self.schema];
        let output = gateway(arguments).args(options).output().unwrap();
        (output.status.success(), text(&output.stdout).replace(&self.name, "#") + &text(&output.stderr))
    }
}

const DEFAULTS: &str = "ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO app#; \
    ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON FUNCTIONS TO app#";

#[tokio::test(flavor = "multi_thread")]
async fn default_privileges_do_not_reach_a_new_installation_and_fail_the_check_of_an_old_one() {
    let public = Installation::new(TestDatabase::empty().await, "public");
    public.sql(&format!("CREATE ROLE app#; CREATE ROLE everywhere#; CREATE ROLE trusted#; {DEFAULTS}")).await;
    public.sql("ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO everywhere#, trusted#").await;
    let trust = ["--trusted-database-roles", &format!("trusted{}", public.name)];
    assert!(public.run(&[&["migrate"], &trust[..]].concat()).0);
    let (is_usable, output) = public.run(&[&["check"], &trust[..]].concat());
    assert!(is_usable && !output.contains("role app#"), "{output}");
    public.sql("SET ROLE trusted#; DELETE FROM @kafka_acl; SET ROLE app#; SELECT FROM @message").await;

    // What an earlier release left.
    public.sql("GRANT ALL ON ALL TABLES IN SCHEMA public TO app#").await;
    let (is_usable, output) = public.run(&[&["check"], &trust[..]].concat());
    assert!(!is_usable && output.contains("unsafe      role app# can change credentials"), "{output}");
    let remedy = output.split_once("; run REVOKE").unwrap().1.split_once(", or list").unwrap().0;
    public.sql(&format!("REVOKE {remedy}")).await;
    assert!(public.run(&[&["check"], &trust[..]].concat()).0);
}

#[tokio::test(flavor = "multi_thread")]
async fn check_finds_every_path_to_credentials_and_acls() {
    let queue = Installation::new(TestDatabase::new().await, "queue");
    queue.sql("CREATE ROLE team#; CREATE ROLE app# IN ROLE team#").await;
    let usage = "GRANT USAGE ON SCHEMA queue TO app#";
    for (grants, finding) in [
        (format!("{usage}; GRANT INSERT ON @kafka_acl TO team#"), "unsafe      role team# (members: app#) can change"),
        (format!("{usage}; GRANT UPDATE (stored_key) ON @kafka_scram_credential TO app#"), "unsafe      role app#"),
        (format!("{usage}; GRANT TRIGGER ON @kafka_delegation_token TO app#"), "unsafe      role app#"),
        (format!("{usage}; GRANT SELECT ON @kafka_scram_credential TO app#"), "warning     role app# can read"),
        (
            format!(
                "{usage}; GRANT ALL ON @kafka_acl TO app#; GRANT ALL ON FUNCTION @kafka_add_time_partition TO app#"
            ),
            "note        role app# can change",
        ),
        // Useless without USAGE on the schema.
        ("GRANT ALL ON @kafka_acl TO app#".to_owned(), "usable"),
        ("GRANT pg_write_all_data TO app#".to_owned(), "note        role app# can change"),
        ("GRANT INSERT (principal) ON @kafka_acl TO PUBLIC".to_owned(), "unsafe      PUBLIC has INSERT"),
    ] {
        queue.sql(&grants).await;
        let (is_usable, output) = queue.run(&["check"]);
        assert!(output.contains(finding) && is_usable != finding.starts_with("unsafe"), "{grants}: {output}");
        queue.sql("DROP OWNED BY app#, team#; REVOKE pg_write_all_data FROM app#").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_role_that_cannot_serve_fails_the_check_with_no_migrate() {
    let queue = Installation::new(TestDatabase::new().await, "queue");
    queue.sql("CREATE ROLE reader# LOGIN PASSWORD 'secret' IN ROLE pg_read_all_data").await;
    let url = queue.database.url_as(&format!("reader{}", queue.name));
    let output = gateway(&["check", "--no-migrate", "--database-url", &url]).output().unwrap();
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    assert!(text(&output.stdout).contains("missing     this role lacks a privilege for serving: GRANT"), "{output:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_owner_that_cannot_serve_fails_the_check() {
    let queue = Installation::new(TestDatabase::empty().await, "queue");
    queue.sql("CREATE ROLE owner# LOGIN PASSWORD 'secret'; CREATE SCHEMA queue AUTHORIZATION owner#").await;
    let url = queue.database.url_as(&format!("owner{}", queue.name));
    let run = |command| gateway(&[command, "--database-url", &url]).output().unwrap();
    assert!(run("migrate").status.success() && run("check").status.success());
    for (privilege, role) in
        [("INSERT ON @message", "owner#"), ("EXECUTE ON FUNCTION pg_try_advisory_xact_lock(bigint)", "PUBLIC")]
    {
        queue.sql(&format!("REVOKE {privilege} FROM {role}")).await;
        let output = run("check");
        assert_eq!(output.status.code(), Some(1), "{output:?}");
        assert!(text(&output.stdout).contains("missing     this role lacks a privilege for serving"), "{output:?}");
        queue.sql(&format!("GRANT {privilege} TO {role}")).await;
    }
}

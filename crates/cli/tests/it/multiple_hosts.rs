//! Which of the hosts in a database URL the gateway uses (storage.md D16).

pub mod fixture;

use std::{
    os::unix::{fs::MetadataExt, process::CommandExt},
    process::Command,
};

use fixture::{
    DESIGNATE, Gateway, bare_server, copy_schema, migrate, program, revoke, run, server, standby_of, succeed,
    temporary_path, try_run, url, values, wait_on_server,
};
use local_postgres::{LocalPostgres, StopMode};
use testkit::wait_until;

use crate::commands::{gateway, text};

const WAL_FUNCTIONS: &str = "^pg_(current_wal|walfile|last_wal|is_in_recovery)";
const CONTROL_FUNCTIONS: &str = "^pg_control_";
const PUBLISH: &str = "CREATE PUBLICATION everything FOR ALL TABLES WITH (publish_via_partition_root)";

async fn migrated_server() -> LocalPostgres {
    let server = server().await;
    migrate(&server);
    server
}

async fn subscribe(subscriber: &LocalPostgres, publisher: &LocalPostgres, copy_data: bool) {
    let source = publisher.url();
    let sql =
        format!("CREATE SUBSCRIPTION s CONNECTION '{source}' PUBLICATION everything WITH (copy_data = {copy_data})");
    run(subscriber, &sql).await;
    wait_on_server(subscriber, "SELECT bool_and(srsubstate IN ('s', 'r')) FROM pg_subscription_rel").await;
}

async fn wait_for_values(server: &LocalPostgres, expected: &[&str]) {
    wait_until("the records on another server", async || values(server).await == expected).await;
}

/// Restarts the primary under two gateways with different host orders, and starts a third one while it is down.
async fn outage_beside(primary: &LocalPostgres, other: &LocalPostgres, reason: &str) -> [Gateway; 3] {
    let first = Gateway::start(1, &[primary, other]);
    let second = Gateway::start(2, &[other, primary]);
    first.produce("before").await;
    second.wait_until_ready().await;
    primary.stop(StopMode::Fast).unwrap();
    let gateways = [first, second, Gateway::start(3, &[other, primary])];
    for gateway in &gateways {
        gateway.wait_for_rejection(reason).await;
    }
    primary.restart().unwrap();
    for gateway in &gateways {
        gateway.wait_until_ready().await;
        assert!(!gateway.log().contains("the PostgreSQL primary has changed"));
    }
    gateways[2].produce("after").await;
    assert_eq!(values(primary).await, ["before", "after"]);
    gateways
}

#[tokio::test(flavor = "multi_thread")]
async fn a_subscriber_on_a_higher_timeline_is_used_only_after_a_switchover() {
    let _place = crate::AT_WORK.acquire().await;
    let primary = migrated_server().await;
    let subscriber = standby_of(&server().await);
    subscriber.promote().unwrap();
    copy_schema(&primary, &subscriber, &["--schema-only"]).await;
    run(&primary, PUBLISH).await;
    subscribe(&subscriber, &primary, true).await;
    let gateways = outage_beside(&primary, &subscriber, "logical replication subscriber").await;

    let refused = try_run(&subscriber.url(), DESIGNATE).await.unwrap_err();
    assert!(refused.to_string().contains("subscriber"), "{refused}");
    wait_for_values(&subscriber, &["before", "after"]).await;
    run(&subscriber, "DROP SUBSCRIPTION s").await;
    run(&subscriber, &format!("BEGIN; SAVEPOINT s; {DESIGNATE}; COMMIT")).await;
    for gateway in &gateways {
        wait_until("the switchover", async || gateway.log().contains("the PostgreSQL primary has changed")).await;
    }
    gateways[0].produce("switched").await;
    assert_eq!(values(&subscriber).await, ["before", "after", "switched"]);

    // The former primary still accepts writes, and is the only server that a new gateway sees.
    wait_on_server(&primary, "SELECT is_superseded FROM queue.metadata_queue_kafka_origin").await;
    subscriber.stop(StopMode::Fast).unwrap();
    Gateway::start(4, &[&primary, &subscriber]).wait_for_rejection("another server was designated").await;
    gateways[0].wait_for_rejection("another server was designated").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_subscriber_from_a_physical_copy_is_not_used_even_without_its_subscription() {
    let _place = crate::AT_WORK.acquire().await;
    let primary = migrated_server().await;
    run(&primary, PUBLISH).await;
    let subscriber = standby_of(&primary);
    subscriber.promote().unwrap();
    subscribe(&subscriber, &primary, false).await;
    let gateways = outage_beside(&primary, &subscriber, "logical replication subscriber").await;

    wait_for_values(&subscriber, &["before", "after"]).await;
    run(&subscriber, "DROP SUBSCRIPTION s").await;
    wait_until("the former subscriber", async || gateways[0].log().contains("a copy of the database")).await;
    gateways[0].produce("last").await;
    assert_eq!(values(&primary).await, ["before", "after", "last"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_dump_is_not_used_even_if_the_role_cannot_identify_servers() {
    let _place = crate::AT_WORK.acquire().await;
    let (primary, copy) = (server().await, server().await);
    for server in [&primary, &copy] {
        revoke(server, &format!("{WAL_FUNCTIONS}|{CONTROL_FUNCTIONS}")).await;
    }
    migrate(&primary);
    // Rewriting and freezing the row must not turn the original into a copy.
    run(&primary, "VACUUM (FULL, FREEZE) queue.metadata_queue_kafka_origin").await;
    copy_schema(&primary, &copy, &[]).await;
    migrate(&copy);
    outage_beside(&primary, &copy, "a copy of the database").await;
    assert_eq!(values(&copy).await, [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upgraded_server_is_used_once_the_other_hosts_are_its_standbys() {
    let _place = crate::AT_WORK.acquire().await;
    let (old, new) = (server().await, bare_server());
    Gateway::start(1, &[&old]).produce("before").await;
    let upgrade = program(&old, "pg_upgrade").await;
    for server in [&old, &new] {
        server.stop(StopMode::Fast).unwrap();
    }
    let (mut command, owner) = (Command::new(&upgrade), new.dir().metadata().unwrap());
    command
        .uid(owner.uid())
        .gid(owner.gid())
        .arg("--username=postgres")
        .arg("--old-bindir")
        .arg(upgrade.parent().unwrap());
    command.arg("--old-datadir").arg(old.dir().join("data")).arg("--new-datadir").arg(new.dir().join("data"));
    succeed(command.current_dir(new.dir()));
    new.restart().unwrap();
    let password = std::fs::read_to_string(new.dir().join("password")).unwrap();
    let upgraded_url = old.url().replace(&format!(":{}/", old.port()), &format!(":{}/", new.port()));
    try_run(&upgraded_url, &format!("ALTER ROLE postgres PASSWORD '{password}'")).await.unwrap();

    // This may be a rehearsal on a copy while the real primary restarts.
    Gateway::start(1, &[&old, &new]).wait_for_rejection("pg_upgrade").await;
    let standby = standby_of(&new);
    Gateway::start(1, &[&standby, &new]).produce("after").await;
    let is_recorded = "SELECT o.system_identifier = s.system_identifier \
        FROM queue.metadata_queue_kafka_origin o, pg_control_system() s";
    wait_on_server(&new, is_recorded).await;
    standby.stop(StopMode::Fast).unwrap();
    succeed(&mut gateway(&["topics", "--database-url", &url(&[&standby, &new])]));
    assert_eq!(values(&new).await, ["before", "after"]);
}

/// Stops the primary and promotes its standby, under a gateway that has written to both.
async fn fail_over(primary: &LocalPostgres) -> (LocalPostgres, Gateway) {
    let standby = standby_of(primary);
    let gateway = Gateway::start(1, &[&standby, primary]);
    gateway.produce("first").await;
    wait_for_values(&standby, &["first"]).await;
    primary.stop(StopMode::Fast).unwrap();
    standby.promote().unwrap();
    gateway.produce("second").await;
    (standby, gateway)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_primary_on_an_older_timeline_waits_for_the_operator() {
    let _place = crate::AT_WORK.acquire().await;
    let old = migrated_server().await;
    // The timeline then comes from the control file.
    revoke(&old, WAL_FUNCTIONS).await;
    let (new, gateway) = fail_over(&old).await;
    new.stop(StopMode::Fast).unwrap();
    old.restart().unwrap();
    gateway.wait_for_rejection("older timeline").await;

    try_run(&url(&[&old]), DESIGNATE).await.unwrap();
    gateway.produce("third").await;
    assert!(gateway.log().contains("PostgreSQL lost acknowledged records"));
    new.restart().unwrap();
    wait_on_server(&new, "SELECT is_superseded FROM queue.metadata_queue_kafka_origin").await;
    gateway.produce("fourth").await;
    assert_eq!(values(&old).await, ["first", "third", "fourth"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_role_that_cannot_read_timelines_follows_a_failover() {
    let _place = crate::AT_WORK.acquire().await;
    let old = migrated_server().await;
    revoke(&old, &format!("{WAL_FUNCTIONS}|{CONTROL_FUNCTIONS}")).await;
    let (new, running) = fail_over(&old).await;
    old.restart().unwrap();
    wait_until("the former primary", async || running.log().contains("a former primary")).await;
    Gateway::start(2, &[&old, &new]).produce("third").await;
    assert_eq!(values(&new).await, ["first", "second", "third"]);
    new.stop(StopMode::Fast).unwrap();
    running.wait_for_rejection("a former primary").await;
    let denials = std::fs::read_to_string(old.log_file()).unwrap().matches("permission denied").count();
    assert!(denials < 30, "{denials} errors in PostgreSQL's log");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_read_only_primary_is_reported_without_errors_in_the_log() {
    let _place = crate::AT_WORK.acquire().await;
    let primary = migrated_server().await;
    let standby = standby_of(&primary);
    let gateway = Gateway::start(1, &[&primary, &standby]);
    gateway.produce("first").await;
    run(&primary, "ALTER SYSTEM SET default_transaction_read_only = on").await;
    primary.stop(StopMode::Fast).unwrap();
    primary.restart().unwrap();
    wait_until("a rejected connection", async || gateway.log().contains("the server is read-only")).await;
    let reason = format!("127.0.0.1:{}: read-only", primary.port());
    wait_until("the state of each host", async || gateway.readiness().await.contains(&reason)).await;
    standby.promote().unwrap();
    gateway.produce("second").await;
    let log = gateway.log();
    // The restart logs one warning for each pooled connection, and the pool's size depends on the load.
    let (_, since_restart) = log.split_once("the server is read-only").unwrap();
    assert!(!log.contains("ERROR") && since_restart.matches("WARN").count() < 10, "{log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_password_command_runs_for_each_host_and_its_errors_are_logged() {
    let primary = migrated_server().await;
    let standby = standby_of(&primary);
    let url = url(&[&standby, &primary]).replace(":secret", "");
    let logins = temporary_path();
    let command = format!(
        "echo $PGQUEUE_DB_USER@$PGQUEUE_DB_HOST:$PGQUEUE_DB_PORT/$PGQUEUE_DB_NAME >>{}; \
         [ $PGQUEUE_DB_PORT = {} ] && echo secret || {{ echo 'the session has expired' >&2; exit 1; }}",
        logins.display(),
        primary.port()
    );
    let output =
        gateway(&["topics", "--database-url", &url, "--database-password-command", &command]).output().unwrap();
    assert!(output.status.success() && text(&output.stderr).contains("the session has expired"), "{output:?}");
    let logged = std::fs::read_to_string(&logins).unwrap();
    std::fs::remove_file(&logins).unwrap();
    for server in [&primary, &standby] {
        assert!(logged.contains(&format!("gateway@127.0.0.1:{}/postgres", server.port())), "{logged}");
    }
}

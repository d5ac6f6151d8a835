//! A table is copied through a topic while writers, DDL, crashes, a failover and restores interfere (connectors.md).
//!
//! `CONNECTOR_SEED` selects another history.

use std::{
    process::Command,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use local_postgres::{LocalPostgres, StopMode};
use rand::{Rng, SeedableRng, rngs::StdRng, seq::SliceRandom};
use sqlx::{AssertSqlSafe, Connection, PgConnection};
use tokio::task::JoinSet;

use crate::{
    multiple_hosts::fixture::{
        copy_schema, migrate, program, run, server, standby_of, succeed, temporary_path, text_of, url, wait_on_server,
    },
    process::GatewayProcess,
};

/// Each write takes a new `version`, and `audit` records it in the same transaction. `events` appends every record.
const SETUP: &str = "
    CREATE SEQUENCE version;
    CREATE TABLE orders (id int PRIMARY KEY, version bigint NOT NULL DEFAULT nextval('version'), amount numeric(10,2));
    INSERT INTO orders (id, amount) SELECT i, i FROM generate_series(1, 6000) i;
    CREATE TABLE audit (op text, id int, version bigint);
    CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        INSERT INTO audit SELECT 'd', OLD.id, OLD.version WHERE OLD.id IS DISTINCT FROM NEW.id AND TG_OP <> 'INSERT';
        INSERT INTO audit SELECT CASE WHEN OLD.id = NEW.id THEN 'u' ELSE 'c' END, NEW.id, NEW.version WHERE TG_OP <> 'DELETE';
        RETURN NULL; END $$;
    CREATE TRIGGER audit AFTER INSERT OR UPDATE OR DELETE ON orders FOR EACH ROW EXECUTE FUNCTION audit();
    CREATE TABLE orders_copy (id int PRIMARY KEY, version bigint, amount numeric);
    CREATE TABLE events (id int, version bigint, value jsonb, position bigint);
    SELECT queue.metadata_queue_capture('orders', 'orders', partitions => 3);
    SELECT queue.metadata_queue_sink('orders', 'orders_copy');
    SELECT queue.metadata_queue_sink('orders', 'events', value_column => 'value', offset_column => 'position')";

const SETTLED: &str = "SELECT bool_and(state = 'running' AND backlog = 0) AND NOT EXISTS (TABLE queue.metadata_queue_kafka_outbox) \
    FROM queue.metadata_queue_connectors";

/// Each query returns the rows that violate its property.
const CHECKS: [(&str, &str); 4] = [
    ("the copy has the rows", "SELECT id, version, amount FROM orders EXCEPT TABLE orders_copy"),
    ("the copy has no others", "TABLE orders_copy EXCEPT SELECT id, version, amount FROM orders"),
    (
        "each change is in the topic once",
        "WITH e AS (SELECT value->>'op', id, version FROM events WHERE value->>'op' <> 'r') \
         (TABLE e EXCEPT ALL TABLE audit) UNION ALL (TABLE audit EXCEPT ALL TABLE e)",
    ),
    (
        "each event follows its predecessor",
        "SELECT id, position FROM (SELECT *, lag(value) OVER (PARTITION BY id ORDER BY position) AS previous FROM events) e \
         WHERE previous->'after'->'version' IS DISTINCT FROM value->(CASE value->>'op' WHEN 'r' THEN 'after' ELSE 'before' END)->'version' \
            AND previous IS NOT NULL",
    ),
];

fn transaction(random: &mut StdRng) -> String {
    let isolation = ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"][random.random_range(0..3)];
    let statements = (0..random.random_range(1..4)).map(|_| {
        let [id, other] = [(); 2].map(|()| random.random_range(0..120) * 53);
        match random.random_range(0..6) {
            0 => format!("DELETE FROM orders WHERE id = {id};"),
            1 => format!("UPDATE orders SET id = {other}, version = DEFAULT WHERE id = {id} AND NOT EXISTS (SELECT FROM orders WHERE id = {other});"),
            2 => format!("UPDATE orders SET version = DEFAULT, amount = amount + 0.01 WHERE id BETWEEN {id} AND {id} + 9;"),
            3 => format!("SAVEPOINT s; DELETE FROM orders WHERE id = {id}; ROLLBACK TO s;"),
            _ => format!("INSERT INTO orders (id, amount) VALUES ({id}, {other}) ON CONFLICT (id) DO UPDATE SET version = DEFAULT;"),
        }
    });
    let statements = String::from_iter(statements);
    format!(
        "BEGIN ISOLATION LEVEL {isolation}; {statements} {}",
        if random.random_ratio(1, 8) { "ROLLBACK" } else { "COMMIT" }
    )
}

/// The application's sessions.
struct Writers {
    tasks: JoinSet<()>,
    is_stopped: Arc<AtomicBool>,
}

impl Writers {
    fn start(server: &LocalPostgres, random: &mut StdRng) -> Self {
        let is_stopped = Arc::new(AtomicBool::new(false));
        let tasks = (0..3).map(|_| write(server.url(), StdRng::from_rng(random), is_stopped.clone())).collect();
        Self { tasks, is_stopped }
    }

    async fn stop(self) {
        self.is_stopped.store(true, Ordering::Relaxed);
        self.tasks.join_all().await;
    }
}

/// Only conflicts between writers and a stopped server may fail a transaction.
async fn write(url: String, mut random: StdRng, is_stopped: Arc<AtomicBool>) {
    let mut session = None;
    while !is_stopped.load(Ordering::Relaxed) {
        tokio::time::sleep(Duration::from_millis(10)).await;
        let Some(connection) = &mut session else {
            session = PgConnection::connect(&url).await.ok();
            continue;
        };
        if let Err(error) = sqlx::raw_sql(AssertSqlSafe(transaction(&mut random))).execute(connection).await {
            let code = error.as_database_error().and_then(|error| error.code()).unwrap_or_default();
            assert!(["", "40001", "40P01", "23505", "57P01"].contains(&&*code), "{error}");
            session = None;
        }
    }
}

/// Returns when a sink has written further events.
async fn progress(server: &LocalPostgres) {
    let before = text_of(server, "SELECT count(*)::text FROM events").await;
    wait_on_server(server, &format!("SELECT count(*) > {before} + 150 FROM events")).await;
}

async fn verify(server: &LocalPostgres) {
    wait_on_server(server, SETTLED).await;
    for (property, query) in CHECKS {
        let violations = format!("SELECT coalesce(string_agg(v::text, ' '), '') FROM ({query} LIMIT 10) v");
        assert_eq!(text_of(server, &violations).await, "", "{property}");
    }
}

fn gateways(url: &str) -> [GatewayProcess; 3] {
    ["1", "2", "3"].map(|node_id| GatewayProcess::start(url, &["--node-id", node_id, "--db-max-connections", "12"]))
}

#[tokio::test(flavor = "multi_thread")]
async fn tables_end_equal_after_a_seeded_history() {
    let _place = crate::AT_WORK.acquire().await;
    let seed = std::env::var("CONNECTOR_SEED").map_or(48, |seed| seed.parse().unwrap());
    let mut random = StdRng::seed_from_u64(seed);
    let primary = server().await;
    migrate(&primary);
    let standby = standby_of(&primary);
    let mut running = gateways(&url(&[&primary, &standby]));
    run(&primary, SETUP).await;
    let writers = Writers::start(&primary, &mut random);
    let migrations =
        ["ADD extra int DEFAULT 1", "RENAME extra TO other", "ALTER amount TYPE numeric(12,3)", "DROP other"];
    for (step, migration) in migrations.into_iter().enumerate() {
        progress(&primary).await;
        run(&primary, &format!("ALTER TABLE orders {migration}")).await;
        let victim = &mut running[random.random_range(0..3)];
        victim.kill();
        victim.restart();
        if step == 1 {
            primary.stop(StopMode::Immediate).unwrap();
            primary.restart().unwrap();
        }
    }
    // The standby is asynchronous, so the failover can lose transactions.
    wait_on_server(&standby, "SELECT count(*) > 0 FROM events").await;
    primary.stop(StopMode::Kill).unwrap();
    standby.promote().unwrap();
    writers.stop().await;
    let writers = Writers::start(&standby, &mut random);
    progress(&standby).await;

    let (restored, dump) = (server().await, temporary_path());
    succeed(Command::new(program(&standby, "pg_dump").await).args(["--file", dump.to_str().unwrap(), &standby.url()]));
    writers.stop().await;
    verify(&standby).await;
    drop(running);
    let mut psql = Command::new(program(&standby, "psql").await);
    succeed(psql.args(["--set=ON_ERROR_STOP=1", "--file", dump.to_str().unwrap(), &restored.url()]));
    std::fs::remove_file(dump).unwrap();
    migrate(&restored);
    let writers = Writers::start(&restored, &mut random);
    let _running = gateways(&url(&[&restored]));
    progress(&restored).await;
    progress(&restored).await;
    writers.stop().await;
    verify(&restored).await;
    let replaced = "SELECT count(*)::text FROM queue.connectors WHERE warning LIKE '%replaced%'";
    assert_eq!(text_of(&restored, replaced).await, "0", "a restore of the whole database keeps the copies equal");
}

const PARTITIONED: &str = "
    CREATE SEQUENCE version;
    CREATE TABLE orders (id int PRIMARY KEY, version bigint NOT NULL DEFAULT nextval('version'), amount numeric(10,2)) PARTITION BY RANGE (id);
    CREATE TABLE orders_low PARTITION OF orders FOR VALUES FROM (0) TO (10000);
    CREATE TABLE orders_old PARTITION OF orders FOR VALUES FROM (-100) TO (0);
    INSERT INTO orders (id, amount) SELECT i, i FROM generate_series(-31, 3000) i;
    CREATE TABLE orders_copy (id int PRIMARY KEY, version bigint, amount numeric(10,2), extra int);
    CREATE TABLE late_copy (LIKE orders_copy INCLUDING ALL);
    CREATE TABLE events (value jsonb);
    SELECT queue.capture('orders', 'orders', partitions => 3, name => 'capture');
    SELECT queue.sink('orders', 'orders_copy', name => 'sink');
    SELECT queue.sink('orders', 'events', value_column => 'value')";

#[derive(Debug, Clone, Copy)]
enum Event {
    LateSink,
    TableRestore,
    TopicPartition,
    Sql(&'static str),
}

const EVENTS: [Event; 7] = [
    Event::LateSink,
    Event::TableRestore,
    Event::TopicPartition,
    Event::Sql(
        "LOCK orders; CREATE TABLE orders_high (LIKE orders INCLUDING DEFAULTS); INSERT INTO orders_high SELECT generate_series(10000, 10009); \
         ALTER TABLE orders ATTACH PARTITION orders_high FOR VALUES FROM (10000) TO (20000)",
    ),
    Event::Sql("DROP TABLE orders_old"),
    Event::Sql("ALTER TABLE orders ADD extra int DEFAULT 1"),
    Event::Sql("ALTER TABLE orders ALTER amount TYPE numeric(10,2) USING amount + 1"),
];

/// The application is stopped during the restore.
async fn restore_table(server: &LocalPostgres, random: &mut StdRng) {
    let (writers, dump) = (Writers::start(server, random), temporary_path());
    let arguments =
        ["--clean", "--table=orders", "--table=orders_low", "--table=orders_old", "--table=orders_high", "--file"];
    succeed(
        Command::new(program(server, "pg_dump").await).args(arguments).args([dump.to_str().unwrap(), &server.url()]),
    );
    progress(server).await;
    writers.stop().await;
    succeed(Command::new(program(server, "psql").await).args(["--file", dump.to_str().unwrap(), &server.url()]));
    std::fs::remove_file(dump).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn each_event_ends_with_equal_tables_or_a_warning_that_resync_clears() {
    let _place = crate::AT_WORK.acquire().await;
    let mut random = StdRng::seed_from_u64(std::env::var("CONNECTOR_SEED").map_or(48, |seed| seed.parse().unwrap()));
    let server = server().await;
    migrate(&server);
    let mut running = gateways(&url(&[&server]));
    run(&server, PARTITIONED).await;
    wait_on_server(&server, SETTLED).await;
    let (mut events, mut copies) = (EVENTS, vec!["orders_copy"]);
    events.shuffle(&mut random);
    for event in events {
        if matches!(event, Event::TableRestore) {
            restore_table(&server, &mut random).await;
        }
        let writers = Writers::start(&server, &mut random);
        match event {
            Event::TableRestore => {}
            Event::Sql(sql) => run(&server, sql).await,
            Event::TopicPartition => {
                run(&server, "SELECT queue.pause_connector('sink')").await;
                progress(&server).await;
                run(&server, "UPDATE queue.metadata_queue_topic SET partition_count = 4").await;
                wait_on_server(&server, "SELECT count(*) > 0 FROM queue.metadata_queue_message WHERE partition_id = 3")
                    .await;
                run(&server, "SELECT queue.resume_connector('sink')").await;
            }
            Event::LateSink => {
                run(&server, r#"SELECT queue.configure_topic('orders', '{"cleanup.policy": "delete", "pgqueue.aggressive_retention": "true"}')"#).await;
                run(&server, "SELECT queue.metadata_queue_kafka_apply_retention(now() + interval '1 hour')").await;
                run(&server, r#"SELECT queue.configure_topic('orders', '{"pgqueue.aggressive_retention": "false"}'); SELECT queue.sink('orders', 'late_copy')"#).await;
                copies.push("late_copy");
            }
        }
        wait_on_server(
            &server,
            "SELECT bool_or(warning LIKE '%resync(''capture'')') IS TRUE AND bool_and(error IS NULL) FROM queue.connectors",
        )
        .await;
        run(&server, "SELECT queue.resync('capture')").await;
        wait_on_server(&server, "SELECT resync->>'phase' <> 'waiting' FROM queue.connectors WHERE name = 'capture'")
            .await;
        for gateway in running.iter_mut().filter(|_| random.random_ratio(1, 3)) {
            gateway.kill();
            gateway.restart();
        }
        wait_on_server(&server, "SELECT bool_and(warning IS NULL) FROM queue.connectors").await;
        writers.stop().await;
        wait_on_server(&server, SETTLED).await;
        for copy in &copies {
            let rows = |table| format!("SELECT jsonb_strip_nulls(to_jsonb(t)) FROM {table} t");
            let (source, copy) = (rows("orders"), rows(copy));
            let differences = format!(
                "SELECT coalesce(string_agg(d::text, ' '), '') FROM (({source} EXCEPT {copy}) UNION ALL ({copy} EXCEPT {source}) LIMIT 5) d"
            );
            assert_eq!(text_of(&server, &differences).await, "", "{event:?} of {events:?}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_capture_reports_that_only_the_gateways_schema_was_restored() {
    let (source, backup) = (server().await, server().await);
    migrate(&source);
    run(&source, SETUP).await;
    copy_schema(&source, &backup, &[]).await;
    run(&source, "DROP SCHEMA queue CASCADE; UPDATE orders SET amount = 0 WHERE id = 1; TRUNCATE audit").await;
    copy_schema(&backup, &source, &[]).await;
    migrate(&source);
    let _gateway = GatewayProcess::start(&url(&[&source]), &[]);
    wait_on_server(
        &source,
        "SELECT bool_or(state = 'failed' AND kind = 'capture') FROM queue.metadata_queue_connectors",
    )
    .await;
    run(&source, "SELECT queue.metadata_queue_capture('orders', 'orders')").await;
    verify(&source).await;
}

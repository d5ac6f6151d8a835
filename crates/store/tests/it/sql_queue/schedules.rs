//! `schedule`, `unschedule` and the jobs of their ticks.

use futures::future::join_all;
use testkit::{TestDatabase, wait_for_lock_waiters};

use super::{ISOLATION_LEVELS, Session};

/// The next tick is far enough away for any test.
const RARELY: &str = "'0 0 29 2 *'";
const STATE: &str = "SELECT xmin, xmax, due_at FROM q_kafka_schedule";
const JOBS: &str = "SELECT count(*) FROM q_message";

async fn send_due(database: &TestDatabase) {
    database.store().queue_upkeep.send_due_jobs().await.unwrap();
}

/// Makes every schedule's next tick a past one.
async fn rewind(session: &mut Session, age: &str) {
    let due_at = format!("date_trunc('second', now()) - interval '{age}'");
    session.run(&format!("UPDATE q_kafka_schedule SET is_tick = true, due_at = {due_at}")).await;
}

fn header(index: usize) -> String {
    format!("convert_from(decode(headers->{index}->>'v', 'base64'), 'UTF8')")
}

#[tokio::test]
async fn concurrent_gateways_send_each_recent_tick_once() {
    let database = TestDatabase::new().await;
    let mut session = Session::with_backlog(&database, 2, 0).await;
    session.run("SELECT q_schedule('s' || i, '*/10 * * * * *', 'log', '1') FROM generate_series(1, 3) i").await;
    session.run("UPDATE q_kafka_schedule SET due_at = now() - interval '30 seconds'").await;
    join_all((0..4).map(|_| send_due(&database))).await;
    session.drain_outbox().await;
    let ticks = format!("SELECT {} AS name, {}::timestamptz AS at FROM q_message", header(1), header(2));
    let summary = format!(
        "SELECT name, count(*) >= 3, count(DISTINCT at) = count(*), max(at) - min(at) = (count(*) - 1) * interval '10 s', \
         max(at) = last_run_at, next_run_at = last_run_at + interval '10 s' \
         FROM ({ticks}) t JOIN q_schedules USING (name) GROUP BY name, last_run_at, next_run_at ORDER BY name"
    );
    assert_eq!(session.text(&summary).await, "s1 t t t t t, s2 t t t t t, s3 t t t t t");
}

#[tokio::test]
async fn the_ticks_missed_during_downtime_or_undone_by_a_restore_become_one_job() {
    let database = TestDatabase::new().await;
    let mut session = Session::with_backlog(&database, 1, 0).await;
    session.run(&format!("SELECT q_schedule('s', {RARELY}, 'log', '1')")).await;
    session
        .run("UPDATE q_kafka_schedule SET due_at = '2001-01-01'; CREATE TEMP TABLE backup AS TABLE q_kafka_schedule")
        .await;
    for expected in ["2004-02-29T00:00:00Z", "2004-02-29T00:00:00Z, 2004-02-29T00:00:00Z"] {
        send_due(&database).await;
        assert_eq!(session.text(&format!("SELECT {} FROM q_message", header(2))).await, expected);
        assert_eq!(session.text("SELECT next_run_at > now() FROM q_schedules").await, "t");
        session.run("DELETE FROM q_kafka_schedule; INSERT INTO q_kafka_schedule TABLE backup").await;
    }
}

#[tokio::test]
async fn an_identical_call_changes_nothing_and_a_new_value_keeps_the_due_tick() {
    let database = TestDatabase::new().await;
    let mut session = Session::with_backlog(&database, 1, 0).await;
    let schedule = |rest: &str| format!("SELECT q_schedule('s', {RARELY}, 'log', {rest})");
    assert_eq!(session.text(&schedule("'1'")).await, "t");
    rewind(&mut session, "1 hour").await;
    let before = session.text(STATE).await;
    for isolation in ISOLATION_LEVELS {
        session.run(&format!("BEGIN ISOLATION LEVEL {isolation}")).await;
        assert_eq!(session.text(&schedule("'1', 'UTC', priority => 5")).await, "f");
        session.run("COMMIT").await;
    }
    assert_eq!(session.text(STATE).await, before);
    assert_eq!(session.text(&schedule("'2', key => 'k', priority => 1")).await, "t");
    send_due(&database).await;
    let job = "SELECT convert_from(key, 'UTF8'), convert_from(value, 'UTF8'), priority FROM q_receive('g', 'log', 9)";
    assert_eq!(session.text(job).await, "k 2 1");

    rewind(&mut session, "1 hour").await;
    assert_eq!(session.text(&schedule("'2', 'Asia/Tokyo'")).await, "t");
    send_due(&database).await;
    assert_eq!(
        session.text("SELECT to_char(next_run_at AT TIME ZONE 'UTC', 'MM-DD/HH24') FROM q_schedules").await,
        "02-28/15"
    );
    rewind(&mut session, "1 hour").await;
    assert_eq!(session.text("SELECT q_unschedule('s'), q_unschedule('s')").await, "t f");
    send_due(&database).await;
    assert_eq!(session.text(JOBS).await, "1");
}

#[tokio::test]
async fn an_open_transaction_delays_only_the_schedule_that_it_has_changed() {
    let database = TestDatabase::new().await;
    let (mut session, mut other) = (Session::with_backlog(&database, 1, 0).await, Session::new(&database).await);
    let schedule = |name: &str, value: i32| format!("SELECT q_schedule('{name}', {RARELY}, 'log', '{value}')");
    session.run(&format!("BEGIN; {}; {}", schedule("a", 1), schedule("b", 2))).await;
    let commit = async {
        wait_for_lock_waiters(&mut database.connection().await, 1).await;
        session.run("COMMIT").await;
    };
    let same = schedule("a", 1);
    assert_eq!(tokio::join!(other.text(&same), commit).0, "f");
    rewind(&mut session, "1 hour").await;
    other.run(&format!("BEGIN; {}; {}", schedule("a", 3), schedule("b", 2))).await;
    for expected in ["2", "3"] {
        send_due(&database).await;
        assert_eq!(
            session.text("SELECT convert_from(value, 'UTF8') FROM q_receive('g', 'log', 9, '1 hour')").await,
            expected
        );
        other.run("COMMIT").await;
    }
}

#[tokio::test]
async fn a_failing_schedule_reports_its_error_and_delays_no_other() {
    let database = TestDatabase::new().await;
    let mut session = Session::with_backlog(&database, 1, 0).await;
    let names = "unnest('{cron,deleted,good,small,zone}'::text[]) n";
    session.run(&format!("SELECT q_create_topic(n, 1), q_schedule(n, {RARELY}, n, '1') FROM {names}")).await;
    database.store().delete_topic("deleted").await.unwrap();
    session.run(r#"UPDATE q_topic SET kafka_config = '{"max.message.bytes": "50"}' WHERE topic_name = 'small'"#).await;
    rewind(&mut session, "1 hour").await;
    session.run("UPDATE q_kafka_schedule SET cron = 'x', is_tick = false WHERE name = 'cron'").await;
    session.run("UPDATE q_kafka_schedule SET time_zone = 'No/Where', is_tick = false WHERE name = 'zone'").await;
    send_due(&database).await;
    let errors = "SELECT name, last_run_at IS NOT NULL, substring(last_error FROM 'cron|exist|large|time_zone') \
        FROM q_schedules ORDER BY name";
    assert_eq!(session.text(errors).await, "cron f cron, deleted f exist, good t , small f large, zone f time_zone");
    assert_eq!(session.text(JOBS).await, "1");

    session.run("SELECT q_create_topic('deleted', 1); UPDATE q_topic SET kafka_config = '{}'").await;
    session.run(&format!("UPDATE q_kafka_schedule SET cron = {RARELY}, time_zone = 'UTC'")).await;
    rewind(&mut session, "1 hour").await;
    send_due(&database).await;
    assert_eq!(session.text(errors).await, "cron t , deleted t , good t , small t , zone t ");
    assert_eq!(session.text(JOBS).await, "6");
}

#[tokio::test]
async fn a_tick_remains_due_if_its_job_cannot_be_written() {
    let database = TestDatabase::new().await;
    let mut session = Session::with_backlog(&database, 1, 0).await;
    session.run(&format!("SELECT q_schedule('s', {RARELY}, 'log', '1')")).await;
    rewind(&mut session, "1 hour").await;
    session.run("ALTER TABLE q_kafka_outbox ADD CONSTRAINT broken CHECK (false)").await;
    database.store().queue_upkeep.send_due_jobs().await.unwrap_err();
    session.run("ALTER TABLE q_kafka_outbox DROP CONSTRAINT broken").await;
    send_due(&database).await;
    assert_eq!(session.text(JOBS).await, "1");
}

#[tokio::test]
async fn the_job_of_a_tick_can_be_listed_rescheduled_and_canceled() {
    let database = TestDatabase::new().await;
    let mut session = Session::with_backlog(&database, 1, 0).await;
    session.run(&format!("SELECT q_schedule('s', {RARELY}, 'log', '1')")).await;
    rewind(&mut session, "1 hour").await;
    send_due(&database).await;
    let id = session.text(&format!("SELECT {} FROM q_message", header(0))).await;
    let listed = format!("SELECT id, state, {} FROM q_jobs('g', 'log')", header(1));
    for (delay, state) in [("1 hour", "delayed"), ("0", "outbox"), ("1 hour", "delayed")] {
        assert_eq!(session.text(&format!("SELECT q_reschedule({id}, now() + '{delay}')")).await, "t");
        assert_eq!(session.text(&listed).await, format!("{id} {state} s"));
    }
    session.run("UPDATE q_kafka_job SET run_at = now()").await;
    send_due(&database).await;
    assert_eq!(session.text(&listed).await, format!("{id} ready s"));
    assert_eq!(session.text(&format!("SELECT q_cancel({id})")).await, "t");
    assert!(session.receive(9).await.is_empty());
}

#[tokio::test]
async fn a_restricted_role_cannot_change_the_schedule_of_another_topic() {
    let database = TestDatabase::new().await;
    let (mut owner, mut worker) = (Session::with_backlog(&database, 1, 0).await, Session::new(&database).await);
    let role = format!("role_{}", uuid::Uuid::new_v4().simple());
    owner.run(&format!("CREATE ROLE {role}; GRANT USAGE ON SCHEMA queue TO {role}")).await;
    owner.run("SELECT q_create_topic('own'), q_schedule('other', '@daily', 'log', '1')").await;
    worker.run(&format!("SET ROLE {role}")).await;
    let allowed = ["SELECT q_schedule('own', '@daily', 'own', '1')", "SELECT q_unschedule('own')"];
    for call in allowed {
        assert_eq!(worker.error(call).await.0, "42501", "{call}");
    }
    owner.run(&format!("GRANT EXECUTE ON FUNCTION q_schedule, q_unschedule TO {role}")).await;
    owner.run(&format!("SELECT q_restrict_role('{role}', '{{own}}')")).await;
    for call in allowed {
        assert_eq!(worker.text(call).await, "t", "{call}");
    }
    for call in ["SELECT q_schedule('other', '@daily', 'own', '1')", "SELECT q_unschedule('other')"] {
        assert_eq!(worker.error(call).await.0, "42501", "{call}");
    }
    assert_eq!(owner.text("SELECT name, topic FROM q_schedules").await, "other log");
}

#[tokio::test]
async fn an_invalid_argument_is_named_and_changes_nothing() {
    let database = TestDatabase::new().await;
    let mut session = Session::with_backlog(&database, 1, 0).await;
    session.run("SELECT q_schedule('s', '@daily', 'log', '1')").await;
    let before = session.text(STATE).await;
    let crons = [
        "",
        "* * * *",
        "* * * * * * *",
        "@reboot",
        "@daily *",
        "60 * * * *",
        "* 24 * * *",
        "* * 0 * *",
        "* * * 13 *",
        "* * * * 8",
        "*/0 * * * *",
        "*/90 * * * *",
        "5-1 * * * *",
        "1,,2 * * * *",
        "* * * MON *",
        "? * * * *",
        "* * 1,* * *",
        "0 0 30 2 *",
        "0 0 31 4,jun ?",
    ];
    let zones = ["", "Mars/Olympus", "UTC+2", "+02:00", "2", "PST", "Europe", "Europe/"];
    let mut calls = Vec::from_iter(crons.map(|cron| ("cron", format!("'s', '{cron}', 'log', '1'"))));
    calls.extend(zones.map(|zone| ("time_zone", format!("'s', '@daily', 'log', '1', '{zone}'"))));
    calls.extend(
        [
            ("name", "NULL, '@daily', 'log', '1'"),
            ("name", "'', '@daily', 'log', '1'"),
            ("name", "repeat('n', 256), '@daily', 'log', '1'"),
            ("cron", "'s', NULL, 'log', '1'"),
            ("topic", "'s', '@daily', NULL, '1'"),
            ("topic", "'s', '@daily', 'missing', '1'"),
            ("value", "'s', '@daily', 'log', NULL"),
            ("time_zone", "'s', '@daily', 'log', '1', NULL"),
            ("priority", "'s', '@daily', 'log', '1', priority => 100000"),
        ]
        .map(|(argument, call)| (argument, call.to_owned())),
    );
    for (argument, call) in calls {
        let (_, message) = session.error(&format!("SELECT q_schedule({call})")).await;
        assert!(message.starts_with(&format!("{argument} ")), "{call}: {message}");
    }
    assert!(session.error("SELECT q_unschedule(NULL)").await.1.starts_with("name "));
    assert_eq!(session.text(STATE).await, before);
}

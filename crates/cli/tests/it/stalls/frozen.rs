//! A gateway stopped with SIGSTOP while it holds locks.

use testkit::{TestDatabase, wait_until};
use tokio::spawn;
use wire::batch::ProducerFields;

use super::{
    fixture::{Sql, start},
    requests::{batch, commit_transaction, init_transactions, plain, produce},
};
use crate::pooler::{PgBouncer, keeps_track_of_statements};

/// More than the socket buffers between a gateway and PostgreSQL hold.
const MEGABYTES: i64 = 40;

/// Sessions held by [`Sql::close_gate`]. The gateways also wait for advisory locks of their own.
const AT_GATE: &str = "pid IN (SELECT pid FROM pg_locks WHERE (classid, objid) = (1, 1) AND NOT granted)";

#[tokio::test(flavor = "multi_thread")]
async fn a_frozen_gateway_loses_its_locks_and_is_fenced() {
    let database = TestDatabase::empty().await;
    let role = database.url().rsplit('/').next().unwrap().split('?').next().unwrap();
    Sql::open(
        &database,
        &format!("CREATE ROLE {role} LOGIN PASSWORD 'secret'; GRANT CREATE ON DATABASE {role} TO {role}"),
    )
    .await;
    Box::pin(freeze_and_resume(&database, &database.url_as(role), true)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_frozen_gateway_loses_its_locks_when_its_login_role_switches_to_the_owner() {
    let database = TestDatabase::empty().await;
    let owner = database.url().rsplit('/').next().unwrap().split('?').next().unwrap();
    let roles = format!(
        "CREATE ROLE {owner}; GRANT CREATE ON DATABASE {owner} TO {owner};
         CREATE ROLE {owner}_login LOGIN PASSWORD 'secret' IN ROLE {owner}; ALTER ROLE {owner}_login SET role = {owner}"
    );
    Sql::open(&database, &roles).await;
    Box::pin(freeze_and_resume(&database, &database.url_as(&format!("{owner}_login")), false)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_frozen_gateway_loses_its_locks_behind_a_pooler() {
    let database = TestDatabase::empty().await;
    let mode = if keeps_track_of_statements() { "pool_mode = transaction\nmax_prepared_statements = 100" } else { "" };
    let pooler = PgBouncer::start(
        &database,
        &[mode, "default_pool_size = 50", "ignore_startup_parameters = extra_float_digits"],
    )
    .await;
    Box::pin(freeze_and_resume(&database, &pooler.url(&database), false)).await;
}

/// `is_alone`: the second gateway starts only after the freeze.
async fn freeze_and_resume(database: &TestDatabase, url: &str, is_alone: bool) {
    let gateway = start(url, &["--node-id", "1"], &["copying", "sent", "ending", "idle"]).await;
    let frozen = gateway.address();
    let producer = init_transactions(frozen, "ending").await;
    assert_eq!(produce(frozen, "ending", batch(MEGABYTES, 1_000_000, &producer)).await, 0);
    let idle_producer = init_transactions(frozen, "idle").await;
    assert_eq!(produce(frozen, "idle", batch(3, 1, &idle_producer)).await, 0);
    let start_second = || start(url, &["--node-id", "2"], &[]);
    let peer = if is_alone { None } else { Some(start_second().await) };

    let mut sql = Sql::open(database, "CREATE TABLE @other_message (); GRANT ALL ON @other_message TO PUBLIC").await;
    sql.close_gate("INSERT", "NEW.enqueue_seq = 1").await;
    sql.close_gate("DELETE", "true").await;
    // Equally stalled, with the same role: another program on these tables, and a gateway with another prefix.
    let mut bystanders = [
        Sql::connect(url, "BEGIN; LOCK @message IN ROW EXCLUSIVE MODE").await,
        Sql::connect(url, "SET application_name = 'pgqueue-gateway'; BEGIN; LOCK @other_message").await,
    ];
    for bystander in &mut bystanders {
        bystander.run("SET LOCAL idle_in_transaction_session_timeout = 0").await;
    }
    let idempotent = ProducerFields { producer_id: 7, producer_epoch: 0, base_sequence: 0, ..Default::default() };
    let batches = [("copying", batch(MEGABYTES, 1_000_000, &idempotent)), ("sent", batch(200, 1, &idempotent))];
    let mut interrupted = Vec::new();
    for (topic, batch) in batches.clone() {
        interrupted.push(spawn(produce(frozen, topic, batch)));
        sql.wait_for_sessions(interrupted.len() as i64, AT_GATE).await;
    }
    // PostgreSQL may have received this batch with its commit, so it can be acknowledged.
    let sent = interrupted.pop().unwrap();
    // Queued behind the first batch, and without a producer id: only the fence keeps it from being written late.
    interrupted.push(spawn(produce(frozen, "sent", plain(1, 1))));
    interrupted.push(spawn(commit_transaction(frozen, "ending", producer)));
    interrupted.push(spawn(commit_transaction(frozen, "idle", idle_producer)));
    sql.wait_for_sessions(4, AT_GATE).await;
    gateway.send_signal("-STOP");
    wait_until("the gateway stops", async || gateway.is_stopped()).await;
    sql.open_gate().await;
    // A running peer may terminate these sessions before the test sees them.
    if is_alone {
        sql.wait_for_sessions(1, "state = 'idle in transaction' AND query LIKE '%kafka_transaction_offset%'").await;
        sql.wait_for_sessions(1, "state = 'active' AND wait_event = 'ClientRead' AND query LIKE 'COPY%'").await;
        sql.wait_for_sessions(1, "wait_event = 'ClientWrite'").await;
    }

    let second = match peer {
        Some(peer) => peer,
        None => start_second().await,
    };
    let live = second.address();
    for (topic, batch) in &batches {
        wait_until(topic, async || produce(live, topic, batch.clone()).await == 0).await;
    }
    for (id, producer) in [("ending", producer), ("idle", idle_producer)] {
        wait_until(id, async || commit_transaction(live, id, producer).await == 0).await;
    }

    gateway.send_signal("-CONT");
    for request in interrupted {
        assert_ne!(request.await.unwrap(), 0, "an interrupted request was acknowledged");
    }
    sent.await.unwrap();
    wait_until("the gateway resumes", async || produce(frozen, "sent", batches[1].1.clone()).await == 0).await;
    for (topic, records) in [(1, MEGABYTES), (2, 200), (3, MEGABYTES), (4, 3)] {
        assert_eq!(sql.count(&format!("@message WHERE topic_id = {topic}")).await, records, "topic {topic}");
    }
    for bystander in &mut bystanders {
        bystander.run("COMMIT").await;
    }
}

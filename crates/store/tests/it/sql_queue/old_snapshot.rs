//! The cost of each path from SQL does not grow with the deleted rows that an old snapshot keeps (queues.md section 5).

use testkit::TestDatabase;

use super::Session;

const DRAIN: &str = "SELECT count(*) FROM q_kafka_empty_outbox(5000)";
const SWEEP: &str = "SELECT count(q_kafka_queue_sweep(id)) FROM q_kafka_queue WHERE partition_id >= 0";
const ACK: &str = "SELECT count(q_ack(receipt)) FROM q_receive('g', 'log', 9)";
const NACK: &str = "SELECT count(q_nack(receipt, '0')) FROM q_receive('g', 'log', 1)";
const CONSUME: &str = "SELECT count(*) FROM q_consume('reader', 'log', 1)";
const ENQUEUE: &str = "SELECT q_enqueue('log', '1')";
const KEYED: &str = "SELECT count(*) FROM q_enqueue_many('log', '{1,2}', '{k,k}')";
const DUE: &str = "SELECT q_kafka_send_due_jobs(5000, (SELECT last_value FROM since) * interval '1 microsecond' + to_timestamp(0)), \
    setval('since', (extract(epoch FROM now()) * 1000000)::bigint)";

/// The fewest buffers of twenty rounds, which omits planning and the work that is done once a second.
async fn buffers(session: &mut Session, statements: &[&str]) -> Vec<u64> {
    let mut fewest = vec![u64::MAX; statements.len()];
    for _ in 0..20 {
        session.run(SWEEP).await;
        for (statement, fewest) in statements.iter().zip(&mut fewest) {
            let explain = super::qualified(&format!("EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) {statement}"));
            let plan: serde_json::Value = sqlx::query_scalar(explain).fetch_one(&mut session.0).await.unwrap();
            let count = |kind: &str| plan[0]["Plan"][format!("Shared {kind} Blocks")].as_u64().unwrap();
            *fewest = (count("Hit") + count("Read")).min(*fewest);
        }
    }
    fewest
}

async fn stays_constant(configs: &str, statements: &[&str]) {
    let database = TestDatabase::new().await;
    let mut session = Session::with_backlog(&database, 1, 0).await;
    session.configure(configs).await;
    session.run("SET synchronous_commit = off; CREATE SEQUENCE since").await;
    let _old_snapshot = Session::with_old_snapshot(&database).await;
    let round: String = statements.iter().map(|sql| format!("PERFORM FROM ({sql}) s OFFSET 1; COMMIT; ")).collect();
    let round = round.replace("PERFORM FROM", "PERFORM s FROM");
    let mut costs = Vec::new();
    for rounds in [200, 2_000] {
        let sweep = format!("IF i % 100 = 0 THEN PERFORM s FROM ({SWEEP}) s; COMMIT; END IF;");
        session.run(&format!("DO $$BEGIN FOR i IN 1 .. {rounds} LOOP {round} {sweep} END LOOP; END$$")).await;
        costs.push(buffers(&mut session, statements).await);
    }
    assert!(costs[0].iter().zip(&costs[1]).all(|(first, last)| *last <= first * 3 / 2), "{costs:?}");
    assert_eq!(session.text("SELECT max(ready + in_flight + dead + outbox) FROM q_queues").await, "0");
}

#[tokio::test]
async fn sending_and_receiving() {
    let urgent = "SELECT q_send('log', 'key', 'value', priority => 1)";
    stays_constant("{}", &[ENQUEUE, urgent, DRAIN, ACK]).await;
}

#[tokio::test]
async fn a_million_jobs() {
    let database = TestDatabase::new().await;
    let mut session = Session::with_backlog(&database, 1, 0).await;
    session.run("SET synchronous_commit = off").await;
    let _old_snapshot = Session::with_old_snapshot(&database).await;
    let round = "PERFORM FROM q_enqueue_many('log', array_fill('1'::jsonb, '{250}')); COMMIT; PERFORM q_kafka_empty_outbox(5000); COMMIT; \
        PERFORM q_ack(array_agg(receipt)) FROM q_receive('g', 'log', 250); PERFORM FROM q_consume('reader', 'log', 300); COMMIT;";
    let mut costs = Vec::new();
    for rounds in [40, 4_000] {
        session.run(&format!("DO $$BEGIN FOR i IN 1 .. {rounds} LOOP {round} END LOOP; END$$")).await;
        costs.push(buffers(&mut session, &[ENQUEUE, DRAIN, NACK, ACK, CONSUME]).await);
    }
    assert!(costs[0].iter().zip(&costs[1]).all(|(first, last)| *last <= first * 2), "{costs:?}");
}

#[tokio::test]
async fn consuming_in_order() {
    stays_constant("{}", &[ENQUEUE, DRAIN, CONSUME, ACK]).await;
}

#[tokio::test]
async fn retries() {
    stays_constant("{}", &[ENQUEUE, DRAIN, NACK, ACK]).await;
}

#[tokio::test]
async fn jobs_that_wait_for_their_key() {
    stays_constant(r#"{"pgqueue.order": "key"}"#, &[KEYED, DRAIN, ACK, ACK]).await;
}

#[tokio::test]
async fn scheduled_jobs() {
    let soon = "SELECT q_enqueue('log', '1', run_at => clock_timestamp() + '1 millisecond'), pg_sleep(0.001)";
    stays_constant("{}", &[soon, DUE, DRAIN, ACK]).await;
}

#[tokio::test]
async fn a_redriven_job_below_the_floor_is_delivered() {
    let database = TestDatabase::new().await;
    let mut session = Session::with_backlog(&database, 1, 3).await;
    let _old_snapshot = Session::with_old_snapshot(&database).await;
    session.run("SELECT q_reject(receipt) FROM q_receive('g', 'log', 3)").await;
    session.run(SWEEP).await;
    assert_eq!(session.text("SELECT first_seq FROM q_kafka_queue_floor").await, "4");
    session.run("SELECT q_redrive('g')").await;
    assert_eq!(session.receive(9).await.len(), 3);
}

#[tokio::test]
async fn a_job_that_commits_after_its_run_time_is_sent() {
    let database = TestDatabase::new().await;
    let (mut session, mut slow) = (Session::with_backlog(&database, 1, 0).await, Session::new(&database).await);
    let upkeep = &database.store().queue_upkeep;
    upkeep.send_due_jobs().await.unwrap();
    slow.run("BEGIN; SELECT q_enqueue('log', '1', run_at => clock_timestamp() + '50 milliseconds'), pg_sleep(0.05)")
        .await;
    for _ in 0..3 {
        upkeep.send_due_jobs().await.unwrap();
    }
    slow.run("COMMIT").await;
    upkeep.send_due_jobs().await.unwrap();
    // On a slow machine, the job was already due when it was enqueued.
    session.drain_outbox().await;
    assert_eq!(session.receive(9).await.len(), 1);
}

//! What one gateway does for all, as the time partitions.

use sqlx::PgConnection;
use testkit::{TestDatabase, Wait};

use crate::process::GatewayProcess;

/// The time partitions, in the order of time by their names.
async fn partitions(sql: &mut PgConnection) -> Vec<String> {
    let list = "SELECT inhrelid::regclass::text AS name FROM pg_inherits \
                WHERE inhparent = 'queue.metadata_queue_message'::regclass ORDER BY name";
    sqlx::query_scalar(list).fetch_all(sql).await.unwrap()
}

/// Waits until a gateway with this node id has slots.
async fn wait_for_slots(sql: &mut PgConnection, node_id: i32) {
    let wait = Wait::start();
    let count = "SELECT count(*) FROM queue.metadata_queue_kafka_coordinator_slot s \
                 JOIN queue.metadata_queue_kafka_node n ON n.instance = s.lock_owner WHERE n.node_id = $1";
    while sqlx::query_scalar::<_, i64>(count).bind(node_id).fetch_one(&mut *sql).await.unwrap() == 0 {
        wait.pause(format!("node {node_id} has no slots")).await;
    }
}

/// Waits until there are so many.
async fn wait_for_partitions(sql: &mut PgConnection, count: usize) {
    let wait = Wait::start();
    while partitions(sql).await.len() < count {
        wait.pause("no gateway has made the partition").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn one_gateway_does_it_and_another_takes_over_when_that_was_killed() {
    let _place = crate::AT_WORK.acquire().await;
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let initial = partitions(&mut sql).await.len();
    // Each gateway wants ten partitions more than the previous setting, so the count shows whose maintenance has run.
    // With `--no-migrate`, none are created at startup.
    let start = |node_id, premake| {
        let options = ["--no-migrate", "--node-id", node_id, "--time-partition-premake", premake];
        GatewayProcess::start(database.url(), &options)
    };
    let mut first = start("1", "14");
    wait_for_partitions(&mut sql, initial + 10).await;

    let _second = start("2", "24");
    wait_for_slots(&mut sql, 2).await;
    // One more is due if the date changes during the test.
    assert!(partitions(&mut sql).await.len() <= initial + 11, "the second gateway also creates partitions");
    first.kill();
    wait_for_partitions(&mut sql, initial + 20).await;
}

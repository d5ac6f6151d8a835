//! A replica that is blocked, down or misconfigured does not fail a read.

use std::time::Duration;

use local_postgres::StopMode;
use store::ReplicaState;

use super::fixture::{Cluster, url, wait_for_replay};
use crate::run;

#[tokio::test(flavor = "multi_thread")]
async fn reads_go_to_the_primary_while_a_replica_cannot_serve_them() {
    let mut cluster = Box::pin(Cluster::start()).await;
    cluster.append(&["a", "b", "c"]).await;
    cluster.replicate().await;
    blocked(&mut cluster).await;
    restarted(&cluster).await;
    older_schema(&mut cluster).await;
    row_security(&mut cluster).await;
}

/// The standby replays a lock on the message table, but not its release.
async fn blocked(cluster: &mut Cluster) {
    run(&mut cluster.sql, "BEGIN; LOCK queue.metadata_queue_message").await;
    wait_for_replay(cluster.primary(), &cluster.standby).await;
    cluster.pause_replay().await;
    run(&mut cluster.sql, "COMMIT").await;

    let mut gateway = cluster.gateway_with(|config| {
        config.replicas.replica_timeout_ms = 1_000;
        (config.postgres.lock_timeout, config.postgres.statement_timeout) = (Duration::ZERO, Duration::ZERO);
    });
    loop {
        gateway.wait_until_available().await;
        gateway.stop_monitor().await;
        // On a slow machine, a later check may have timed out.
        if gateway.states() == [ReplicaState::Available] {
            break;
        }
        gateway.start_monitor();
    }
    assert_eq!([gateway.consume().await, gateway.consume().await], ["abc", "abc"]);
    assert_eq!((gateway.sources(), gateway.replica_reads().failed), ((0, 2), 1), "only the first read tries it");
    gateway.wait_until_unavailable("no response within").await;

    // A lock timeout is classified like a recovery conflict.
    let gateway = cluster.gateway_with(|config| config.postgres.lock_timeout = Duration::from_millis(200));
    gateway.wait_until_available().await;
    assert_eq!([gateway.consume().await, gateway.consume().await], ["abc", "abc"]);
    assert_eq!((gateway.replica_reads().failed, gateway.states()), (2, vec![ReplicaState::Available]));
    cluster.resume_replay().await;
}

async fn restarted(cluster: &Cluster) {
    let mut gateway = cluster.gateway().await;
    gateway.stop_monitor().await;
    cluster.standby.stop(StopMode::Immediate).unwrap();
    assert_eq!(gateway.consume().await, "abc");
    assert_eq!((gateway.sources(), gateway.replica_reads().failed), ((0, 1), 1));

    cluster.standby.restart().unwrap();
    cluster.replicate().await;
    gateway.start_monitor();
    gateway.wait_until_available().await;
    assert_eq!(gateway.consume().await, "abc");
    assert_eq!(gateway.sources(), (1, 1));
}

async fn older_schema(cluster: &mut Cluster) {
    cluster.pause_replay().await;
    run(&mut cluster.sql, "INSERT INTO queue.metadata_queue_kafka_migration VALUES ('V999__next.sql', 'abc')").await;
    let gateway = cluster.gateway_with(|_| {});
    gateway.wait_until_unavailable("schema migration").await;
    cluster.resume_replay().await;
    gateway.wait_until_available().await;
}

/// Rows that a policy hides from the replica's role would look like a gap.
async fn row_security(cluster: &mut Cluster) {
    let role = "CREATE ROLE reader LOGIN PASSWORD 'secret' IN ROLE pg_read_all_data; ALTER ROLE gateway BYPASSRLS";
    run(&mut cluster.sql, role).await;
    cluster.replicate().await;
    let reader_url = url(&[&cluster.standby]).replace("gateway:", "reader:");
    let mut gateway = cluster.gateway_with(|config| config.replicas.replica_database_url = vec![reader_url]);
    gateway.wait_until_available().await;
    gateway.stop_monitor().await;
    assert_eq!((gateway.consume().await.as_str(), gateway.sources()), ("abc", (1, 0)));

    let policy = "ALTER TABLE queue.metadata_queue_message ENABLE ROW LEVEL SECURITY; \
        CREATE POLICY without_b ON queue.metadata_queue_message USING (payload <> 'b')";
    run(&mut cluster.sql, policy).await;
    cluster.replicate().await;
    assert_eq!((gateway.consume().await.as_str(), gateway.sources()), ("abc", (1, 1)));
    gateway.start_monitor();
    gateway.wait_until_unavailable("row-level security").await;
}

//! Servers that have other records than the primary at the same offsets.

use store::ReplicaState;
use testkit::wait_until;

use super::fixture::{Cluster, connect, heartbeat, start_standby, url, wait_for_replay};
use crate::run;

#[tokio::test(flavor = "multi_thread")]
async fn records_of_another_timeline_are_never_served() {
    let cluster = Box::pin(Cluster::start()).await;
    let (primary, promoted) = (cluster.primary(), &cluster.standby);
    cluster.append(&["a", "b"]).await;
    cluster.replicate().await;
    let (follows_primary, follows_promoted) = (start_standby(primary), start_standby(promoted));
    wait_for_replay(primary, &follows_primary).await;
    wait_for_replay(primary, &follows_promoted).await;

    let all_hosts = vec![url(&[primary, promoted, &follows_primary]), url(&[promoted]), String::new()];
    let gateway = cluster.gateway_with(|config| config.replicas.replica_database_url = all_hosts);
    let expected = [ReplicaState::Primary, ReplicaState::Available, ReplicaState::Available];
    wait_until("all hosts are checked", async || gateway.states() == expected).await;
    assert_eq!([gateway.consume().await, gateway.consume().await], ["ab", "ab"]);
    let served: Vec<u64> = gateway.store.replicas.statuses().iter().map(|status| status.reads.served).collect();
    assert_eq!(served, [0, 1, 1], "reads are spread over the standbys");

    // Both servers accept writes, and no gateway has run a recovery on the promoted one.
    let mut gateway = cluster.gateway().await;
    gateway.stop_monitor().await;
    promoted.promote().unwrap();
    let insert = format!(
        "INSERT INTO queue.metadata_queue_message (topic_id, partition_id, routing_key, enqueue_seq, payload) \
         VALUES ({}, 0, '', 3, 'N')",
        cluster.log.topic_id
    );
    run(&mut connect(promoted).await, &insert).await;
    wait_for_replay(promoted, &follows_promoted).await;
    cluster.append(&["o"]).await;
    heartbeat(&cluster.log.store).await;
    wait_for_replay(primary, &follows_primary).await;
    assert_eq!(gateway.consume().await, "abo");
    assert_eq!(gateway.sources(), (0, 1), "the read detects the promotion");

    let gateway = cluster.gateway_with(|config| config.replicas.replica_database_url = vec![url(&[&follows_promoted])]);
    gateway.wait_until_available().await;
    assert_eq!(gateway.consume().await, "abo");
    assert!(matches!(gateway.sources(), (1.., 1)), "a standby of the promoted server serves only the common history");

    // The failover: gateways move to the promoted server.
    let gateway = cluster.gateway_with(|config| {
        config.postgres.database_url = Some(url(&[promoted]));
        config.replicas.replica_database_url = vec![url(&[&follows_primary, &follows_promoted, primary])];
    });
    heartbeat(&gateway.store).await;
    wait_for_replay(promoted, &follows_promoted).await;
    // Until the monitor has sampled the new recovery epoch, all reads go to the primary.
    wait_until("the new primary's standby serves reads", async || {
        assert_eq!(gateway.consume().await, "abN");
        gateway.store.replicas.statuses()[1].reads.served >= 2
    })
    .await;
    gateway.wait_until_unavailable("another timeline").await;
    let rejected =
        |state: &ReplicaState| matches!(state, ReplicaState::Unavailable(why) if why.contains("not a standby"));
    wait_until("the former primary is rejected", async || rejected(&gateway.states()[2])).await;
    assert_eq!(gateway.replica_reads().served, 0);
}

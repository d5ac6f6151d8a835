//! Transactions that have ended on the primary and are still open on a read replica (storage.md D21).

use super::Sender;
use crate::replicas::fixture::Cluster;

#[tokio::test(flavor = "multi_thread")]
async fn a_replica_serves_a_transaction_only_after_replaying_its_end() {
    let cluster = Box::pin(Cluster::start()).await;
    let log = &cluster.log;
    let mut sender = Sender::begin(log).await;
    for (commits, expected) in [(false, "ab"), (true, "abaTb")] {
        cluster.append(&["a"]).await;
        sender.add(log, &[0]).await;
        sender.send(log, 0, &["T"]).await.unwrap();
        cluster.append(&["b"]).await;
        cluster.replicate().await;
        cluster.pause_replay().await;
        sender.end(log, commits).await;

        let gateway = cluster.gateway().await;
        assert_eq!(gateway.consume().await, expected);
        assert_eq!(gateway.sources(), (1, 1), "the replica's read stops at the transaction");

        cluster.resume_replay().await;
        assert_eq!(gateway.consume().await, expected);
        assert_eq!(gateway.sources(), (2, 1), "the replica serves the whole log");
    }
}

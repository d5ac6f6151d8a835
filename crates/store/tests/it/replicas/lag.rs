//! A replica that is behind serves the ranges that it has replayed, and no others.

use std::collections::BTreeMap;

use local_postgres::StopMode;
use store::{Isolation, Offset, ReadError, Reader, StorageFormat};

use super::fixture::{Cluster, values};
use crate::run;

const COMMITTED: Reader<'static> = Reader { isolation: Isolation::ReadCommitted, role: None };

#[tokio::test(flavor = "multi_thread")]
async fn records_that_a_replica_has_not_replayed_come_from_the_primary() {
    let mut cluster = Box::pin(Cluster::start()).await;
    cluster.append(&["a", "b", "c"]).await;
    cluster.replicate().await;
    let gateway = cluster.gateway().await;
    assert_eq!(gateway.consume().await, "abc");
    assert_eq!(gateway.sources(), (1, 0));

    let as_role = Reader { role: Some("gateway"), ..COMMITTED };
    assert_eq!(values(&gateway.fetch(0, gateway.end().await, as_role).await.unwrap().records), "abc");
    assert_eq!(gateway.sources(), (1, 1), "a client's role reads on the primary");

    cluster.pause_replay().await;
    cluster.append(&["d", "e"]).await;
    let gateway = cluster.gateway().await;
    assert_eq!(gateway.consume().await, "abcde");
    assert_eq!((gateway.sources(), gateway.replica_reads().behind), ((1, 1), 1));
    let partial = gateway.fetch(1, gateway.end().await, COMMITTED).await.unwrap();
    assert_eq!((values(&partial.records).as_str(), partial.is_cut), ("bc", true));

    // The replica still has record rows, and the primary has a batch row that starts before the replica's end.
    let format = r#"UPDATE queue.metadata_queue_topic SET kafka_config = '{"pgqueue.storage.format": "batches"}'"#;
    run(&mut cluster.sql, format).await;
    let converted = cluster.log.store.conversion.convert(cluster.log.topic_id, StorageFormat::Batches, None).await;
    assert_eq!(converted.unwrap(), 5);
    let end = gateway.end().await;
    assert_eq!(values(&gateway.fetch(0, end, COMMITTED).await.unwrap().records), "abc");
    assert_eq!(values(&gateway.fetch(3, end, COMMITTED).await.unwrap().records), "abcde");

    let an_hour_later = "UPDATE queue.metadata_queue_kafka_node SET heartbeat_at = heartbeat_at + interval '1 hour'";
    run(&mut cluster.sql, an_hour_later).await;
    gateway.wait_until_unavailable("--replica-max-lag-ms").await;
    assert!(gateway.store.replicas.statuses()[0].lag.unwrap().as_secs() >= 3_600);

    cluster.resume_replay().await;
    let gateway = cluster.gateway().await;
    assert_eq!(gateway.consume().await, "abcde");
    assert_eq!(gateway.sources(), (1, 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replica_serves_gaps_but_does_not_hide_retention() {
    let mut cluster = Box::pin(Cluster::start()).await;
    cluster.append(&["a", "b", "c", "d", "e", "f"]).await;
    cluster.replicate().await;
    let gateway = cluster.gateway().await;
    let old_end = gateway.end().await;

    cluster.log.store.delete_records(&BTreeMap::from([(cluster.log.key(0), Offset::new(2))])).await.unwrap();
    run(&mut cluster.sql, "DELETE FROM queue.metadata_queue_message WHERE enqueue_seq IN (1, 2, 4)").await;
    cluster.replicate().await;
    let fetched = gateway.fetch(0, old_end, COMMITTED).await;
    assert!(matches!(fetched, Err(ReadError::OffsetOutOfRange(end)) if end.start.get() == 2), "{fetched:?}");

    // Replaying a compacted topic starts most reads in a gap, and must not query the primary each time.
    let end = gateway.end().await;
    cluster.primary().stop(StopMode::Immediate).unwrap();
    assert_eq!(values(&gateway.fetch(3, end, COMMITTED).await.unwrap().records), "ef");
}

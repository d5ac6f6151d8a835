//! Tables in a publication, as Debezium makes one of all tables and logical replicas need them.

use sqlx::{Connection, PgConnection};
use store::{PartitionKey, Store, StoreConfig};
use testkit::{TestDatabase, wait_for_sql};

use crate::{
    offsets::{at, commit, create},
    pgqueue::enqueue,
    run,
};

async fn becomes(replica: &mut PgConnection, sql: &str, expected: i64) {
    wait_for_sql(replica, &format!("({sql}) = {expected}")).await;
}

/// A subscriber to all tables gets records, commits and deletions; without an identity of the rows of message, Postgres
/// would refuse to delete any.
#[tokio::test(flavor = "multi_thread")]
async fn a_logical_replica_follows_records_commits_and_deletions() {
    let database = TestDatabase::on_private_server_with(&[("wal_level", "logical")]).await;
    let store = database.store();
    let mut sql = database.connection().await;
    run(&mut sql, "CREATE DATABASE replica").await;
    let url = database.server().url_of("replica");
    let replica = Store::connect(StoreConfig::new(&url)).unwrap();
    replica.schema.migrate().await.unwrap();
    run(&mut sql, "CREATE PUBLICATION everything FOR ALL TABLES WITH (publish_via_partition_root)").await;
    run(&mut sql, "SELECT pg_create_logical_replication_slot('replica', 'pgoutput')").await;
    let mut other = PgConnection::connect(&url).await.unwrap();
    let subscription = format!(
        "CREATE SUBSCRIPTION replica CONNECTION '{}' PUBLICATION everything WITH (create_slot = false, copy_data = false)",
        database.url()
    );
    run(&mut other, &subscription).await;

    let topic = create(store, "t", 1).await;
    let partition = PartitionKey::new(topic.id, 0);
    enqueue(&mut sql, partition, 1, &[5, 5, 5]).await;
    for offset in [1, 2] {
        commit(store, "g", partition, at(offset)).await;
    }
    let (rows, offset) = (
        "SELECT count(*) FROM queue.metadata_queue_message",
        "SELECT coalesce(max(offset_value), 0) FROM queue.metadata_queue_consumer_offset",
    );
    becomes(&mut other, rows, 3).await;
    becomes(&mut other, offset, 2).await;
    run(&mut sql, "DELETE FROM queue.metadata_queue_message WHERE enqueue_seq = 1").await;
    becomes(&mut other, rows, 2).await;
    assert!(store.delete_topic("t").await.unwrap());
    store.retention.delete_orphans(100).await.unwrap();
    becomes(&mut other, rows, 0).await;
    becomes(&mut other, offset, 0).await;
    becomes(&mut other, "SELECT count(*) FROM queue.metadata_queue_topic", 0).await;
    run(&mut other, "DROP SUBSCRIPTION replica").await;
}

//! Row locks that SQL holds for a long time.

use std::time::Duration;

use futures::future::join_all;
use store::{PartitionHold, PartitionKey, Registration};
use testkit::TestDatabase;
use tokio::{spawn, task::JoinHandle, time::sleep};
use wire::batch::ProducerFields;

use super::{
    fixture::{Sql, assert_other_topic_works, start},
    requests::{batch, commit, commit_transaction, init_transactions, plain, produce},
};
use crate::process::GatewayProcess;

/// More than there are writers, or connections for groups and transactions.
const LOCKED: [&str; 7] = ["a", "b", "c", "d", "e", "f", "g"];

async fn gateway_with(profile: &str) -> (TestDatabase, GatewayProcess) {
    let database = TestDatabase::empty().await;
    let gateway = start(database.url(), &["--schema-profile", profile], &[&["other"], &LOCKED[..]].concat()).await;
    assert_other_topic_works(&gateway).await;
    (database, gateway)
}

/// Sends a request per locked topic. The other topic must work before any of them ends, and all succeed after the unlock.
async fn assert_isolated<F: Future<Output = i16> + Send + 'static>(
    (database, gateway): &(TestDatabase, GatewayProcess),
    rows: &str,
    request: impl Fn(usize, &'static str) -> F,
) {
    let mut holder = Sql::open(database, &format!("BEGIN; SELECT FROM {rows} FOR UPDATE")).await;
    let mut blocked = Vec::new();
    for (index, topic) in LOCKED.into_iter().enumerate() {
        blocked.push(spawn(request(index, topic)));
        sleep(Duration::from_millis(15)).await; // batches that arrive together would share one writer
    }
    assert_other_topic_works(gateway).await;
    assert!(!blocked.iter().any(JoinHandle::is_finished), "{rows}: the other topic waited for a blocked request");
    holder.run("COMMIT").await;
    for code in join_all(blocked).await {
        assert_eq!(code.unwrap(), 0, "{rows}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn locked_topic_and_ledger_rows_delay_only_their_own_producers() {
    let setup = gateway_with("datahub").await;
    let request = |_, topic| produce(setup.1.address(), topic, plain(1, 1));
    assert_isolated(&setup, "@topic WHERE id > 1", request).await;
    // An append writes to the ledger only when the end of its log has disappeared.
    let lose_ends = "DELETE FROM @message WHERE topic_id > 1; UPDATE @kafka_partition SET next_seq = 1";
    let mut sql = Sql::open(&setup.0, lose_ends).await;
    assert_isolated(&setup, "@kafka_partition WHERE topic_id > 1", request).await;
    assert_eq!(sql.count("@message WHERE topic_id > 1").await, 7);
}

#[tokio::test(flavor = "multi_thread")]
async fn locked_rows_delay_only_their_own_offset_commits() {
    for profile in ["lean", "datahub"] {
        let setup = gateway_with(profile).await;
        for (offset, rows) in [(1, "@topic WHERE id > 1"), (2, "@consumer_offset WHERE topic_id > 1")] {
            assert_isolated(&setup, rows, |_, topic| commit(setup.1.address(), topic.to_owned(), topic, offset)).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn locked_rows_delay_only_their_own_transactions() {
    let setup = gateway_with("datahub").await;
    let address = setup.1.address();
    let producers = join_all(LOCKED.map(|id| init_transactions(address, id))).await;
    for (base_sequence, rows) in [(0, "@kafka_transaction"), (1, "@kafka_transaction_partition")] {
        let record = |index: usize| batch(1, 1, &ProducerFields { base_sequence, ..producers[index] });
        assert_isolated(&setup, rows, |index, topic| produce(address, topic, record(index))).await;
    }
    assert_isolated(&setup, "@topic WHERE id > 1", |index, id| commit_transaction(address, id, producers[index])).await;
    assert_eq!(Sql::open(&setup.0, "").await.count("@message WHERE topic_id > 1 AND priority = 5").await, 14);
}

#[tokio::test(flavor = "multi_thread")]
async fn batches_of_a_locked_topic_do_not_keep_the_produce_memory() {
    let database = TestDatabase::empty().await;
    let options = ["--schema-profile=datahub", "--produce-memory-bytes=9000000", "--max-request-bytes=9000000"];
    let gateway = start(database.url(), &options, &["other", "a"]).await;
    let _holder = Sql::open(&database, "BEGIN; SELECT FROM @topic WHERE id = 2 FOR UPDATE").await;
    // This commit fails after the lock timeout, long before batches that wait for a lock normally do.
    let blocked = spawn(commit(gateway.address(), "a".to_owned(), "a", 1));
    assert_ne!(produce(gateway.address(), "a", plain(8, 1_000_000)).await, 0);
    assert!(!blocked.is_finished(), "the batch kept its memory");
    assert_other_topic_works(&gateway).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn leases_and_registrations_of_other_groups_are_renewed_past_locked_rows() {
    let database = TestDatabase::new().await;
    drop(start(database.url(), &[], &["locked-rows", "locked-topic", "other"]).await);
    let groups = &database.store().groups;
    let registrations = [1, 2, 3].map(|topic_id| Registration { group: "g".to_owned(), topic_id });
    let duration = Duration::from_secs(60);
    let holds =
        [1, 2, 3].map(|id| PartitionHold { group: "g", member_id: "m", partition: PartitionKey::new(id, 0), duration });
    groups.heartbeat_registrations(&registrations[..1], Duration::ZERO).await.unwrap();
    groups.hold_partitions(&holds[..1]).await.unwrap();
    let lock = "BEGIN; SELECT FROM @consumer_registration, @kafka_partition_lease, @topic t WHERE t.id = 2 FOR UPDATE";
    let mut holder = Sql::open(&database, lock).await;
    groups.heartbeat_registrations(&registrations, Duration::ZERO).await.unwrap();
    groups.renew_partitions(&holds).await.unwrap();
    assert_eq!(
        holder.count("@consumer_registration JOIN @kafka_partition_lease USING (topic_id) WHERE topic_id = 3").await,
        1
    );
}

//! Row locks that SQL holds for a long time.

use std::time::Duration;

use futures::future::join_all;
use gateway::{Gateway, Handle, config::Config};
use store::{PartitionHold, PartitionKey, Registration, SchemaProfile};
use testkit::{LONG_WAIT, TestDatabase, wait_until};
use tokio::{spawn, task::JoinHandle, time::sleep};
use wire::{ErrorCode, batch::ProducerFields};

use super::{
    fixture::{Sql, assert_other_topic_works, create_topics, start},
    requests::{batch, commit, commit_transaction, init_transactions, plain, produce},
};

/// More than there are writers, or connections for groups and transactions.
const LOCKED: [&str; 7] = ["a", "b", "c", "d", "e", "f", "g"];

/// Runs in this process, so that no timeout ends a wait: a request that completes was not held up.
async fn start_without_timeouts(
    profile: SchemaProfile,
    topics: &[&str],
    change: impl FnOnce(&mut Config),
) -> (TestDatabase, Handle) {
    let database = TestDatabase::with_profile(profile).await;
    let mut config = Config::defaults();
    config.store = database.config();
    config.store.append.append_timeout = LONG_WAIT;
    let postgres = &mut config.store.postgres;
    postgres.schema_profile = profile;
    (postgres.acquire_timeout, postgres.lock_timeout, postgres.statement_timeout) = (LONG_WAIT, LONG_WAIT, LONG_WAIT);
    config.server.listen = ([127, 0, 0, 1], 0).into();
    config.server.http_listen = ([127, 0, 0, 1], 0).into();
    change(&mut config);
    let gateway = Box::pin(Gateway::start(config)).await.unwrap();
    gateway.store().log.give_up_locks_after(LONG_WAIT);
    wait_until("readiness", async || gateway.is_ready()).await;
    create_topics(gateway.kafka_addr(), topics).await;
    assert_other_topic_works(gateway.kafka_addr()).await;
    (database, gateway)
}

async fn gateway_with(profile: SchemaProfile) -> (TestDatabase, Handle) {
    Box::pin(start_without_timeouts(profile, &[&["other"], &LOCKED[..]].concat(), |_| {})).await
}

/// Sends a request per locked topic. The other topic must work before any of them ends, and all succeed after the unlock.
async fn assert_isolated<F: Future<Output = i16> + Send + 'static>(
    (database, gateway): &(TestDatabase, Handle),
    rows: &str,
    request: impl Fn(usize, &'static str) -> F,
) {
    let mut holder = Sql::open(database, &format!("BEGIN; SELECT FROM {rows} FOR UPDATE")).await;
    let mut blocked = Vec::new();
    for (index, topic) in LOCKED.into_iter().enumerate() {
        blocked.push(spawn(request(index, topic)));
        sleep(Duration::from_millis(15)).await; // batches that arrive together would share one writer
    }
    assert_other_topic_works(gateway.kafka_addr()).await;
    assert!(!blocked.iter().any(JoinHandle::is_finished), "{rows}: the other topic waited for a blocked request");
    holder.run("COMMIT").await;
    for code in join_all(blocked).await {
        assert_eq!(code.unwrap(), 0, "{rows}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn locked_topic_and_ledger_rows_delay_only_their_own_producers() {
    let setup = gateway_with(SchemaProfile::Datahub).await;
    let request = |_, topic| produce(setup.1.kafka_addr(), topic, plain(1, 1));
    assert_isolated(&setup, "@topic WHERE id > 1", request).await;
    // An append writes to the ledger only when the end of its log has disappeared.
    let lose_ends = "DELETE FROM @message WHERE topic_id > 1; UPDATE @kafka_partition SET next_seq = 1";
    let mut sql = Sql::open(&setup.0, lose_ends).await;
    assert_isolated(&setup, "@kafka_partition WHERE topic_id > 1", request).await;
    assert_eq!(sql.count("@message WHERE topic_id > 1").await, 7);
}

#[tokio::test(flavor = "multi_thread")]
async fn locked_rows_delay_only_their_own_offset_commits() {
    for profile in [SchemaProfile::Lean, SchemaProfile::Datahub] {
        let setup = gateway_with(profile).await;
        for (offset, rows) in [(1, "@topic WHERE id > 1"), (2, "@consumer_offset WHERE topic_id > 1")] {
            assert_isolated(&setup, rows, |_, topic| commit(setup.1.kafka_addr(), topic.to_owned(), topic, offset))
                .await;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn locked_rows_delay_only_their_own_transactions() {
    let setup = gateway_with(SchemaProfile::Datahub).await;
    let address = setup.1.kafka_addr();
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
    let small_budget = |config: &mut Config| {
        (config.server.limits.produce_memory_bytes, config.server.limits.max_request_bytes) = (9_000_000, 9_000_000);
        config.server.topics.message_max_bytes = 9_000_000;
    };
    let (database, gateway) =
        Box::pin(start_without_timeouts(SchemaProfile::Datahub, &["other", "a"], small_budget)).await;
    let _holder = Sql::open(&database, "BEGIN; SELECT FROM @topic WHERE id = 2 FOR UPDATE").await;
    // Only the shortage of memory can end this wait.
    assert_eq!(produce(gateway.kafka_addr(), "a", plain(8, 1_000_000)).await, ErrorCode::NotEnoughReplicas.code());
    assert_other_topic_works(gateway.kafka_addr()).await;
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

//! Frequent requests do not even lock old time partitions, and still find the rows that other writers put there.

use serde_json::json;
use testkit::{Age, LONG_WAIT_MS, TestGateway, Wait, wait_until};
use wire::batch::{BatchView, Records};

use super::Deployment;
use crate::{console::Api, roles::run, samples};

const AGE: Age = Age { days: 12, volume: 1 };
const MESSAGE: &str = "queue.metadata_queue_message";

/// The oldest time partition with rows.
const OLD: &str =
    "(SELECT relation FROM queue.metadata_queue_kafka_time_partitions() ORDER BY lower_at OFFSET 1 LIMIT 1)";

fn insert(topic: &str, seq: i64, enqueued_at: &str) -> String {
    format!(
        "INSERT INTO {MESSAGE} (topic_id, partition_id, enqueue_seq, routing_key, payload, enqueued_at) \
         SELECT id, 0, {seq}, 'sql', '', {enqueued_at} FROM queue.metadata_queue_topic WHERE topic_name = '{topic}'"
    )
}

fn offsets(mut batches: &[u8]) -> Vec<i64> {
    let mut found = Vec::new();
    while !batches.is_empty() {
        let (batch, rest) = BatchView::parse(batches).unwrap();
        let records = batch.decompress(usize::MAX).unwrap();
        found.extend(
            Records::new(&records).map(|record| batch.header().base_offset + i64::from(record.unwrap().offset_delta)),
        );
        batches = rest;
    }
    found
}

/// The offset of the first record on the console's newest page. A request may end before it has found one.
fn newest_offset(gateway: &TestGateway, topic: &str) -> i64 {
    let mut query = json!({"topic": topic});
    let wait = Wait::start();
    loop {
        let page = Api::of(gateway).send("POST /records/query", &query).body;
        if let Some(offset) = page["records"][0]["offset"].as_str() {
            return offset.parse().unwrap();
        }
        assert!(page["cursor"].is_string(), "{page}");
        wait.check(&page);
        query["cursor"] = page["cursor"].clone();
    }
}

/// A commit, an abort, a poll that finds a row of SQL, and the console's newest page.
async fn frequent_requests(deployment: &mut Deployment) {
    let Deployment { gateway, workload, sql } = deployment;
    for commits in [true, false] {
        workload.transaction("aged-events", commits).await;
    }
    let end = workload.fetch("aged-jobs", 0, 2_400, 0).await;
    run(sql, &insert("aged-jobs", end + 1, "now()")).await;
    assert_eq!(workload.fetch("aged-jobs", 0, end, LONG_WAIT_MS).await, end + 1);
    assert_eq!(newest_offset(gateway, "aged-jobs"), end);
}

#[tokio::test(flavor = "multi_thread")]
async fn commits_polls_and_the_newest_page_do_not_open_old_time_partitions() {
    let mut deployment = Box::pin(Deployment::filled(AGE)).await;
    // A waiting consumer keeps the partition watched, as between the fetches of a real one.
    let mut consumer = deployment.gateway.client().await;
    let _waiting = consumer.send(12, samples::fetch("aged-jobs", 2_400, 600_000).with_min_bytes(1 << 20)).await;
    let searches =
        "SELECT coalesce(sum(calls), 0)::bigint FROM pg_stat_statements WHERE query ~ '::(all_ends|layouts) \\*/'";
    let wait = Wait::start();
    loop {
        run(&mut deployment.sql, "SELECT pg_stat_statements_reset()").await;
        frequent_requests(&mut deployment).await;
        if sqlx::query_scalar::<_, i64>(searches).fetch_one(&mut deployment.sql).await.unwrap() == 0 {
            break;
        }
        wait.check("the gateway keeps searching all time partitions");
    }
    let mut holder = deployment.gateway.database().connection().await;
    run(&mut holder, &format!("BEGIN; DO $$BEGIN EXECUTE format('LOCK %s', {OLD}); END$$")).await;
    frequent_requests(&mut deployment).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_that_arrive_in_old_time_partitions_are_found() {
    let mut deployment = Box::pin(Deployment::filled(AGE)).await;
    let mut client = deployment.gateway.client().await;
    let (topic, mut end) = ("aged-compacted", 12 * 600 * 3);
    let mut writer = deployment.gateway.database().connection().await;
    for (days, is_slow) in [(5, false), (9, true), (0, false), (2, true)] {
        // The gateway looks up the log before the row exists, or while it is uncommitted.
        let write = insert(topic, end + 2, &format!("now() - interval '{days} days'"));
        run(&mut writer, &format!("BEGIN; {}", if is_slow { write.as_str() } else { "" })).await;
        for _ in 0..3 {
            assert_eq!(deployment.workload.list_offset(topic, 0, -1).await, end);
            deployment.workload.fetch(topic, 0, end - 30, 0).await;
            assert_eq!(newest_offset(&deployment.gateway, topic), end - 1);
        }
        run(&mut writer, &format!("{}; COMMIT", if is_slow { "" } else { write.as_str() })).await;
        let mut response = client.call(12, samples::fetch(topic, end, LONG_WAIT_MS)).await;
        assert_eq!(offsets(&response.responses[0].partitions[0].records.take().unwrap()), [end + 1], "{days} days");
        end += 2;
        assert_eq!(deployment.workload.list_offset(topic, 0, -1).await, end);
        assert_eq!(newest_offset(&deployment.gateway, topic), end - 1, "{days} days");
    }
    // A record from SQL continues after a backdated row too.
    for round in 0..3 {
        let send = format!("SELECT queue.metadata_queue_send_text('{topic}', 'k', 'v')");
        if round == 2 {
            end += 1;
            run(&mut writer, &insert(topic, end, "now() - interval '7 days'")).await;
        }
        run(&mut writer, &send).await;
        wait_until("the record", async || deployment.workload.fetch(topic, 0, end, LONG_WAIT_MS).await != end).await;
        end += 1;
    }
    let duplicates = format!("SELECT count(*) - count(DISTINCT (topic_id, partition_id, enqueue_seq)) FROM {MESSAGE}");
    assert_eq!(sqlx::query_scalar::<_, i64>(sqlx::AssertSqlSafe(duplicates)).fetch_one(&mut writer).await.unwrap(), 0);
}

/// SQL empties whole time partitions after the gateway has looked up the log.
#[tokio::test(flavor = "multi_thread")]
async fn a_sparse_log_is_read_completely_across_time_partitions() {
    let mut deployment = Box::pin(Deployment::filled(AGE)).await;
    let topic = "(SELECT id FROM queue.metadata_queue_topic WHERE topic_name = 'aged-compacted')";
    let stored = format!("SELECT enqueue_seq - 1 FROM {MESSAGE} WHERE topic_id = {topic} ORDER BY 1");
    let mut client = deployment.gateway.client().await;
    for deleted in ["false", "enqueue_seq BETWEEN 1000 AND 9000", "enqueue_seq % 900 <> 0"] {
        run(&mut deployment.sql, &format!("DELETE FROM {MESSAGE} WHERE topic_id = {topic} AND {deleted}")).await;
        let query = sqlx::query_scalar(sqlx::AssertSqlSafe(stored.as_str()));
        let expected: Vec<i64> = query.fetch_all(&mut deployment.sql).await.unwrap();
        for max_bytes in [20_000, 1 << 20] {
            let mut found = Vec::new();
            while found.last() < expected.last() {
                let mut request = samples::fetch("aged-compacted", found.last().map_or(0, |last| last + 1), 0);
                request.topics[0].partitions[0].partition_max_bytes = max_bytes;
                let records = client.call(12, request).await.responses[0].partitions[0].records.take().unwrap();
                assert!(!records.is_empty(), "after {:?}", found.last());
                found.extend(offsets(&records));
            }
            assert_eq!(found, expected, "{deleted}");
        }
    }
}

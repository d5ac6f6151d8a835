//! What goes by age, size, number and progress of groups, and with which time partitions (storage.md D17). Times are
//! seconds of the present day, by a clock that the tests set.

use std::{collections::BTreeMap, slice, time::Duration};

use sqlx::PgConnection;
use store::{ConfigResource, NewTopic, PartitionKey, Registration, Store, Topic};
use testkit::{PATIENCE, TestDatabase};
use tokio::time::timeout;

use crate::{
    number,
    offsets::{at, commit},
    pgqueue::{PROFILES, Worker},
    run, texts,
};

const MIDNIGHT: &str = "date_trunc('day', pg_catalog.now() AT TIME ZONE 'UTC') AT TIME ZONE 'UTC'";

pub async fn clock(database: &TestDatabase, seconds: i64) -> Store {
    database.set_clock(&format!("{MIDNIGHT} + interval '{seconds} seconds'")).await;
    // Sessions take the clock when they begin.
    database.store_with(|_| {})
}

/// With `changes` as an UPDATE of the topic's row has them.
pub async fn topic(
    database: &TestDatabase,
    name: &str,
    partition_count: i32,
    configs: &[(&str, &str)],
    changes: &str,
) -> Topic {
    let configs: BTreeMap<_, _> =
        configs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    let new = NewTopic { name: name.to_owned(), partition_count, configs };
    let topic = database.store().catalog.create_topic(&new).await.unwrap();
    for changes in ["retention_max_age_seconds = 0", changes] {
        let update = format!("UPDATE queue.metadata_queue_topic SET {changes} WHERE id = {}", topic.id);
        run(&mut database.connection().await, &update).await;
    }
    Topic::clone(&topic)
}

/// A row a second from `first` on, of 10 bytes each.
pub async fn write(
    sql: &mut PgConnection,
    topic: &Topic,
    partition_id: i32,
    seqs: std::ops::RangeInclusive<i64>,
    first: i64,
) {
    let insert = format!(
        "INSERT INTO queue.metadata_queue_message (topic_id, partition_id, routing_key, enqueue_seq, payload, enqueued_at) \
         SELECT {}, {partition_id}, '', seq, '0123456789', {MIDNIGHT} + (seq - {} + {first}) * interval '1 second' \
         FROM generate_series({}, {}) seq",
        topic.id,
        seqs.start(),
        seqs.start(),
        seqs.end()
    );
    run(sql, &insert).await;
}

/// Topic, partition, old and new start, and why.
pub async fn moved(store: &Store) -> Vec<(String, i32, i64, i64, String)> {
    let would = store.retention.expired(Duration::ZERO).await.unwrap();
    let (did, outcome) = store.retention.move_log_starts(Duration::ZERO).await;
    outcome.unwrap();
    assert_eq!(would, did);
    let short = did.into_iter().map(|r| (r.topic, r.partition.partition_id, r.from.get(), r.until.get(), r.reason));
    short.collect()
}

pub fn told(topic: &str, partition: i32, from: i64, until: i64, reason: &str) -> (String, i32, i64, i64, String) {
    (topic.to_owned(), partition, from, until, reason.to_owned())
}

async fn start_and_end(store: &Store, topic: &Topic, partition: i32) -> (i64, i64) {
    let key = PartitionKey::new(topic.id, partition);
    let end = store.log.ends(&[key]).await.unwrap()[&key];
    (end.start.get(), end.high.get())
}

#[tokio::test]
async fn records_go_by_age_to_the_millisecond_and_the_highest_row_stays() {
    for profile in PROFILES {
        let database = TestDatabase::with_profile(profile).await;
        let mut sql = database.connection().await;
        let by_seconds = topic(&database, "seconds", 1, &[], "retention_max_age_seconds = 60").await;
        let by_ms = topic(&database, "ms", 1, &[("retention.ms", "60500")], "retention_max_age_seconds = 60").await;
        let overruled = topic(&database, "sql", 1, &[("retention.ms", "1000")], "retention_max_age_seconds = 60").await;
        let compacted =
            topic(&database, "compact", 1, &[("cleanup.policy", "compact")], "retention_max_age_seconds = 60").await;
        for topic in [&by_seconds, &by_ms, &overruled, &compacted] {
            write(&mut sql, topic, 0, 1..=20, 101).await;
        }
        assert_eq!(moved(&clock(&database, 161).await).await, [], "the first is 60 s old, and no older");
        let store = clock(&database, 165).await;
        let expected = [told("ms", 0, 0, 4, "age"), told("seconds", 0, 0, 4, "age"), told("sql", 0, 0, 4, "age")];
        assert_eq!(moved(&store).await, expected, "{profile}");
        assert_eq!(start_and_end(&store, &by_seconds, 0).await, (4, 20));
        assert_eq!(store.retention.delete_rows(5).await.unwrap(), 12, "in small steps");
        let rows =
            format!("SELECT min(enqueue_seq) FROM queue.metadata_queue_message WHERE topic_id = {}", by_seconds.id);
        assert_eq!(number(&mut sql, &rows).await, 5);

        let store = clock(&database, 1_000).await;
        assert_eq!(moved(&store).await.len(), 3);
        store.retention.delete_rows(100).await.unwrap();
        assert_eq!(start_and_end(&store, &by_seconds, 0).await, (20, 20), "empty, and no offset comes again");
        assert_eq!(number(&mut sql, &rows).await, 20, "pgQueue's clients count on from it");
        assert_eq!(start_and_end(&store, &compacted, 0).await, (0, 20));
        assert_eq!(moved(&store).await, []);
    }
}

#[tokio::test]
async fn a_topic_that_says_nothing_has_what_was_set_on_brokers() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let plain = topic(&database, "plain", 1, &[], "retention_max_age_seconds = 604800").await;
    let own = topic(&database, "own", 1, &[("retention.bytes", "170")], "retention_max_age_seconds = 86400").await;
    for topic in [&plain, &own] {
        write(&mut sql, topic, 0, 1..=10, 100).await;
    }
    let set = [("retention.ms", "60500"), ("retention.bytes", "25")];
    let set: BTreeMap<_, _> = set.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    let change = |_: &BTreeMap<String, String>| Ok::<_, std::convert::Infallible>(set.clone());
    database.store().catalog.alter_configs(ConfigResource::BrokerDefault, change).await.unwrap().unwrap();
    assert_eq!(moved(&clock(&database, 110).await).await, [told("plain", 0, 0, 8, "size")]);
    assert_eq!(moved(&clock(&database, 169).await).await, [told("plain", 0, 8, 9, "age")]);
}

#[tokio::test]
async fn the_newest_records_stay_that_fit_the_limits() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let bytes = topic(&database, "bytes", 2, &[("retention.bytes", "55")], "max_rows_per_topic = 0").await;
    let rows = topic(&database, "rows", 2, &[], "max_rows_per_topic = 8").await;
    let payload = topic(&database, "payload", 1, &[], "max_total_payload_bytes = 30").await;
    for topic in [&bytes, &rows] {
        write(&mut sql, topic, 0, 1..=10, 100).await;
        write(&mut sql, topic, 1, 1..=4, 105).await;
    }
    write(&mut sql, &payload, 0, 1..=3, 100).await;
    let store = clock(&database, 200).await;
    // Of "rows", the newest eight by time: 4 of the second partition, written in seconds 105 to 108, and the others.
    let expected = [told("bytes", 0, 0, 6, "size"), told("rows", 0, 0, 5, "size"), told("rows", 1, 0, 1, "size")];
    assert_eq!(moved(&store).await, expected);
    write(&mut sql, &payload, 0, 4..=1_003, 103).await;
    assert_eq!(moved(&clock(&database, 2_000).await).await, [told("payload", 0, 0, 1_000, "size")]);
    let barely = topic(&database, "barely", 1, &[], "max_total_payload_bytes = 9500").await;
    write(&mut sql, &barely, 0, 1..=1_000, 103).await;
    assert_eq!(moved(&clock(&database, 2_000).await).await, [told("barely", 0, 0, 50, "size")]);
}

/// By the trigger `audit`, as owners of a database put one on a table.
pub async fn forbid_deletes(sql: &mut PgConnection, topic: &Topic) {
    let audit = format!(
        "CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN \
           IF OLD.topic_id = {} THEN RAISE 'these stay'; END IF; RETURN OLD; END $$; \
         CREATE TRIGGER audit BEFORE DELETE ON queue.metadata_queue_message FOR EACH ROW EXECUTE FUNCTION audit()",
        topic.id
    );
    run(sql, &audit).await;
}

#[tokio::test]
async fn a_topic_whose_records_may_not_be_deleted_holds_up_no_other() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let limit = "retention_max_age_seconds = 60";
    let (kept, other) = (topic(&database, "kept", 1, &[], limit).await, topic(&database, "other", 1, &[], limit).await);
    for topic in [&kept, &other] {
        write(&mut sql, topic, 0, 1..=3, 100).await;
    }
    forbid_deletes(&mut sql, &kept).await;
    let store = clock(&database, 1_000).await;
    assert_eq!(moved(&store).await.len(), 2);
    store.retention.delete_rows(1_000).await.unwrap();
    let left = "SELECT topic_name || ' ' || count(*) FROM queue.metadata_queue_message m \
        JOIN queue.metadata_queue_topic t ON t.id = m.topic_id GROUP BY topic_name ORDER BY topic_name";
    assert_eq!(texts(&mut sql, left).await, ["kept 3", "other 1"]);

    run(&mut sql, "DROP TRIGGER audit ON queue.metadata_queue_message").await;
    write(&mut sql, &kept, 0, 4..=4, 2_000).await;
    moved(&clock(&database, 3_000).await).await;
    store.retention.delete_rows(1_000).await.unwrap();
    assert_eq!(texts(&mut sql, left).await, ["kept 1", "other 1"]);
}

/// As when SQL deletes the newest records.
#[tokio::test]
async fn the_highest_row_stays_also_when_the_ledger_is_further() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let topic = topic(&database, "t", 1, &[], "retention_max_age_seconds = 60").await;
    write(&mut sql, &topic, 0, 1..=10, 100).await;
    run(&mut sql, "DELETE FROM queue.metadata_queue_message WHERE enqueue_seq > 5").await;
    let store = clock(&database, 1_000).await;
    assert_eq!(moved(&store).await, [told("t", 0, 0, 5, "age")]);
    store.retention.delete_rows(100).await.unwrap();
    assert_eq!(number(&mut sql, "SELECT max(enqueue_seq) FROM queue.metadata_queue_message").await, 5);
    assert_eq!(start_and_end(&store, &topic, 0).await.1, 10, "an end that was told never falls");
}

#[tokio::test]
async fn what_all_registered_groups_have_done_goes_but_never_too_soon() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let topic = topic(&database, "t", 1, &[], "aggressive_retention = true").await;
    let partition = PartitionKey::new(topic.id, 0);
    write(&mut sql, &topic, 0, 1..=20, 101).await;
    let store = clock(&database, 200).await;
    commit(&store, "not registered any more", partition, at(20)).await;
    run(&mut sql, "DELETE FROM queue.metadata_queue_consumer_registration").await;
    assert_eq!(moved(&store).await, [], "without a registration nobody knows who will read");
    let register = async |group: &str| {
        let registration = Registration { group: group.to_owned(), topic_id: topic.id };
        store.groups.heartbeat_registrations(&[registration], Duration::ZERO).await.unwrap();
    };
    register("kafka").await;
    assert_eq!(moved(&store).await, [], "it has not begun");
    commit(&store, "kafka", partition, at(15)).await;
    Worker::new(&database, "pgqueue").await.register(topic.id).await;
    commit(&store, "pgqueue", partition, at(21)).await;
    assert_eq!(moved(&store).await, [], "STUCK_AHEAD: something is wrong");
    commit(&store, "pgqueue", partition, at(12)).await;
    let floor = Duration::from_secs(91);
    let soon = store.retention.expired(floor).await.unwrap();
    assert_eq!(soon[0].until.get(), 8, "the ninth was written in second 109");
    assert_eq!(moved(&store).await, [told("t", 0, 0, 12, "consumed by all groups")]);
    assert_eq!(store.retention.delete_rows(100).await.unwrap(), 12);

    // A group that has gone without a word.
    let later = clock(&database, 4_000).await;
    run(
        &mut sql,
        "UPDATE queue.metadata_queue_consumer_registration SET last_heartbeat_at = clock.now() - \
                   CASE consumer_group WHEN 'pgqueue' THEN interval '1 hour' ELSE interval '0' END",
    )
    .await;
    let hour = Duration::from_secs(3_000);
    let silent = later.retention.abandoned(hour).await.unwrap();
    assert_eq!((silent.len(), silent[0].group.as_str(), silent[0].topic.as_str()), (1, "pgqueue", "t"));
    assert_eq!(later.retention.unregister_abandoned(hour).await.unwrap().len(), 1);
    assert_eq!(moved(&later).await, [told("t", 0, 12, 15, "consumed by all groups")]);
}

/// pgQueue's workers move their offset over messages that follow each other, and here some are missing.
#[tokio::test]
async fn workers_get_past_what_is_gone_and_kafkas_groups_are_told() {
    for profile in PROFILES {
        let database = TestDatabase::with_profile(profile).await;
        let mut sql = database.connection().await;
        let topic = topic(&database, "t", 1, &[], "retention_max_age_seconds = 60").await;
        let partition = PartitionKey::new(topic.id, 0);
        write(&mut sql, &topic, 0, 1..=20, 101).await;
        let mut slow = Worker::new(&database, "slow").await;
        slow.register(topic.id).await;
        let received = slow.receive_some(partition, 0, 60.0, 2).await;
        slow.ack(partition, &received).await;
        let registration = Registration { group: "kafka".to_owned(), topic_id: topic.id };
        let store = clock(&database, 165).await;
        // The first makes the row, with a time by the real clock.
        for _ in 0..2 {
            store.groups.heartbeat_registrations(slice::from_ref(&registration), Duration::ZERO).await.unwrap();
        }
        commit(&store, "kafka", partition, at(2)).await;
        assert_eq!(moved(&store).await, [told("t", 0, 0, 4, "age")]);

        let mut late = Worker::new(&database, "late").await;
        late.register(topic.id).await;
        let received = late.receive_some(partition, 4, 60.0, 9).await;
        late.ack(partition, &received[..7]).await;
        assert_eq!((late.offset(partition).await, slow.offset(partition).await), (0, 2), "pgQueue's rule");
        assert_eq!(store.retention.advance_workers().await.unwrap(), 2, "{profile}");
        assert_eq!((late.offset(partition).await, slow.offset(partition).await), (11, 4));
        assert_eq!(store.retention.advance_workers().await.unwrap(), 0);
        late.ack(partition, &received[7..]).await;
        assert_eq!(late.offset(partition).await, 13);
        let offsets = "SELECT offset_value FROM queue.metadata_queue_consumer_offset WHERE consumer_group = 'kafka'";
        assert_eq!(number(&mut sql, offsets).await, 2, "its member hears that records are gone");
    }
}

/// Yesterday's time partition, made here.
pub async fn yesterday(sql: &mut PgConnection) {
    let make = format!(
        "DO $$ BEGIN EXECUTE format('CREATE TABLE queue.yesterday PARTITION OF queue.metadata_queue_message \
           FOR VALUES FROM (%L) TO (%L)', {MIDNIGHT} - interval '1 day', {MIDNIGHT}); END $$"
    );
    run(sql, &make).await;
}

async fn time_partitions(sql: &mut PgConnection) -> Vec<String> {
    texts(sql, "SELECT relation::text FROM queue.metadata_queue_kafka_time_partitions() ORDER BY lower_at").await
}

#[tokio::test]
async fn a_time_partition_goes_as_a_whole_when_nobody_needs_it() {
    for profile in PROFILES {
        let database = TestDatabase::with_profile(profile).await;
        let mut sql = database.connection().await;
        yesterday(&mut sql).await;
        let (busy, idle) = (
            topic(&database, "busy", 1, &[], "retention_max_age_seconds = 864000").await,
            topic(&database, "idle", 2, &[], "retention_max_age_seconds = 864000").await,
        );
        write(&mut sql, &busy, 0, 1..=10, -100).await;
        write(&mut sql, &idle, 1, 1..=3, -100).await;
        write(&mut sql, &busy, 0, 11..=15, 100).await;
        let store = clock(&database, 864_050).await;
        assert_eq!(moved(&store).await.len(), 2);
        assert_eq!(store.retention.delete_rows(100).await.unwrap(), 0, "{profile}: they go with their time partition");

        let mut reader = database.connection().await;
        run(&mut reader, "BEGIN; SELECT count(*) FROM queue.metadata_queue_message").await;
        // It waits for a moment, and who writes meanwhile no longer than that.
        let writing = timeout(PATIENCE, write(&mut sql, &busy, 0, 16..=16, 200));
        let (dropped, written) = tokio::join!(store.retention.drop_time_partition(), writing);
        assert_eq!(dropped.unwrap(), None, "somebody reads");
        written.expect("writers go on");
        run(&mut reader, "COMMIT").await;
        assert_eq!(store.retention.drop_time_partition().await.unwrap().as_deref(), Some("yesterday"));
        // Ten days later those go too that were made ahead, but not today's, which has records that are needed.
        while store.retention.drop_time_partition().await.unwrap().is_some() {}
        assert_eq!(time_partitions(&mut sql).await.len(), 1);

        assert_eq!(start_and_end(&store, &busy, 0).await, (10, 16));
        assert_eq!(start_and_end(&store, &idle, 1).await, (3, 3), "empty, and no offset comes again");
        let moved = format!("SELECT max(enqueue_seq) FROM queue.metadata_queue_message WHERE topic_id = {}", idle.id);
        assert_eq!(number(&mut sql, &moved).await, 3, "pgQueue's clients count on from the highest row");
    }
}

/// A reader locks the parent and then its time partitions; who wants to drop one must not stand in its way half-way.
#[tokio::test(flavor = "multi_thread")]
async fn time_partitions_go_while_others_read_all_the_time() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let topic = topic(&database, "t", 4, &[], "topic_name = topic_name").await;
    let store = database.store();
    let read = async || loop {
        store.log.ends(&[PartitionKey::new(topic.id, 0)]).await.unwrap();
    };
    let drops = async {
        for _ in 0..10 {
            yesterday(&mut sql).await;
            let tomorrow = clock(&database, 100_000).await;
            assert_eq!(tomorrow.retention.drop_time_partition().await.unwrap().as_deref(), Some("yesterday"));
        }
    };
    tokio::select! {
        _ = futures::future::join_all((0..4).map(|_| read())) => {}
        () = drops => {}
    }
}

/// A round looks only at what has changed since the last one, in the time partitions that it can be in.
#[tokio::test]
async fn new_rules_apply_to_all_that_was_looked_at_before() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    yesterday(&mut sql).await;
    run(&mut sql, "CREATE TABLE queue.rest PARTITION OF queue.metadata_queue_message DEFAULT").await;
    let topic = topic(&database, "t", 2, &[], "retention_max_age_seconds = 864000").await;
    // Two days ago, yesterday, and today; the second partition has been idle since.
    write(&mut sql, &topic, 0, 1..=5, -100_000).await;
    write(&mut sql, &topic, 1, 1..=5, -100_000).await;
    write(&mut sql, &topic, 0, 6..=10, -100).await;
    write(&mut sql, &topic, 0, 11..=15, 100).await;
    let store = clock(&database, 3_600).await;
    assert_eq!(moved(&store).await, []);
    assert_eq!(moved(&store).await, []);

    let shorten = "UPDATE queue.metadata_queue_topic SET retention_max_age_seconds = 3600";
    run(&mut sql, shorten).await;
    assert_eq!(moved(&store).await, [told("t", 0, 0, 10, "age"), told("t", 1, 0, 5, "age")]);
    assert_eq!(store.retention.delete_rows(3).await.unwrap(), 14, "all but the highest of each");
    let limit = "UPDATE queue.metadata_queue_topic SET max_rows_per_topic = 2";
    run(&mut sql, limit).await;
    assert_eq!(moved(&store).await, [told("t", 0, 10, 13, "size")]);
    assert_eq!(moved(&store).await, []);
    write(&mut sql, &topic, 0, 16..=16, 3_600).await;
    assert_eq!(moved(&store).await, [told("t", 0, 13, 14, "size")], "something was written");
}

#[tokio::test]
async fn the_function_for_pg_cron_does_the_same_work() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let topic = topic(&database, "t", 1, &[], "retention_max_age_seconds = 1").await;
    yesterday(&mut sql).await;
    write(&mut sql, &topic, 0, 1..=10, -50_000).await;
    // Printed so, times are in a zone that Postgres does not know by the name that it gives it.
    run(&mut sql, "SET datestyle = German; SET timezone = 'Asia/Jakarta'").await;
    run(&mut sql, "SELECT queue.metadata_queue_apply_retention()").await;
    assert_eq!(number(&mut sql, "SELECT count(*) FROM queue.metadata_queue_message").await, 1);
    assert_eq!(start_and_end(database.store(), &topic, 0).await, (10, 10));
    run(&mut sql, "SELECT queue.metadata_queue_kafka_drop_time_partition(now())").await;
}

/// pgQueue leaves a mark for every message that a group has ever processed.
#[tokio::test]
async fn marks_of_workers_go_when_their_group_is_past_them() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let topic = topic(&database, "t", 1, &[], "topic_name = topic_name").await;
    let partition = PartitionKey::new(topic.id, 0);
    write(&mut sql, &topic, 0, 1..=3, 10).await;
    let mut worker = Worker::new(&database, "g").await;
    let received = worker.receive(partition, 60.0).await;
    worker.ack(partition, &received).await;
    assert_eq!(clock(&database, 100).await.retention.delete_leftovers(10).await.unwrap(), 0, "too young");
    let store = clock(&database, 4_000).await;
    assert_eq!(store.retention.delete_leftovers(10).await.unwrap(), 3);
    assert!(worker.receive(partition, 60.0).await.is_empty(), "they are done all the same");
}

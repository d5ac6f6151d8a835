//! Transactions of Kafka's producers (storage.md D7, Invariant 7).

use std::{collections::BTreeMap, time::Duration};

use store::{
    AppendError, Appended, Isolation, NewOffset, Offset, OffsetQuery, Producer, ReadLimit, StorageFormat,
    TransactionError, TransactionState,
};
use testkit::{PATIENCE, TestDatabase};
use tokio::time::timeout;
use wire::batch::{BatchView, ProducerFields};

use crate::{
    number, offsets,
    pgqueue::{Worker, seqs},
    read::decode,
    records::{Batch, Log, plain},
    run, texts,
};

mod compacted;
mod large;
mod of_groups;
mod queues;
mod replicas;
mod retention;

const ID: &str = "payments";
const MINUTE: i32 = 60_000;

/// A transactional producer that sends to one log.
struct Sender {
    producer: Producer,
    next_sequence: BTreeMap<i32, i32>,
    /// The transactional id of its requests, if they name one.
    named: Option<&'static str>,
}

impl Sender {
    async fn begin(log: &Log) -> Sender {
        let producer = log.store.begin_producer(ID, MINUTE, None, None).await.unwrap();
        Sender { producer, next_sequence: BTreeMap::new(), named: None }
    }

    /// With a transaction in these partitions.
    async fn begin_in(log: &Log, partitions: &[i32]) -> Sender {
        let sender = Sender::begin(log).await;
        sender.add(log, partitions).await;
        sender
    }

    /// To a partition that was added before.
    async fn send(&mut self, log: &Log, partition: i32, values: &[&str]) -> Result<Appended, AppendError> {
        let next = self.next_sequence.entry(partition).or_default();
        let fields = ProducerFields {
            producer_id: self.producer.id,
            producer_epoch: self.producer.epoch,
            base_sequence: *next,
            transactional: true,
            ..Default::default()
        };
        let mut batch = Batch::new(fields);
        for value in values {
            batch.push(1_000, Some(value.as_bytes()), Some(value.as_bytes()), &[]);
        }
        let appended = log.append_whole(partition, batch, self.named).await?;
        *next += values.len() as i32;
        Ok(appended)
    }

    async fn add(&self, log: &Log, partitions: &[i32]) {
        let keys: Vec<_> = partitions.iter().map(|partition| log.key(*partition)).collect();
        log.store.transactions.add_partitions(ID, self.producer, &keys).await.unwrap();
    }

    async fn end(&self, log: &Log, commits: bool) {
        assert_eq!(
            log.store.end_transaction(ID, self.producer, commits, false, None, None).await.unwrap(),
            self.producer
        );
    }
}

impl Log {
    async fn append_whole(
        &self,
        partition: i32,
        batch: Batch,
        transactional_id: Option<&str>,
    ) -> Result<Appended, AppendError> {
        let reply = self.store.log.append(store::Append {
            partition: self.key(partition),
            batch: batch.produced(),
            format: StorageFormat::Batches,
            log_append_time: self.log_append_time,
            scheduling: store::Scheduling::None,
            unique_window_ms: None,
            transactional_id: transactional_id.map(Into::into),
            begins_at_zero: false,
            role: None,
            reservation: Box::new(()),
        });
        reply.await.unwrap()
    }

    /// Values with their offsets, as a consumer gets them, and where it goes on.
    async fn consumed(&self, partition: i32, isolation: Isolation) -> (Vec<(i64, String)>, i64) {
        let end = self.end(partition).await;
        let limit = ReadLimit { max_bytes: 1 << 20, at_least_one: true };
        let (mut offset, mut values) = (0, Vec::new());
        loop {
            let fetched =
                self.store.log.fetch(self.key(partition), Offset::new(offset), limit, end, false, isolation.into());
            let records = fetched.await.unwrap().records;
            if records.is_empty() {
                return (values, offset);
            }
            let mut rest = &records[..];
            while !rest.is_empty() {
                let (batch, after) = BatchView::parse(rest).unwrap();
                if !batch.header().is_control() {
                    let read = decode(batch.bytes()).into_iter();
                    values.extend(read.map(|r| (r.offset, String::from_utf8(r.value.unwrap()).unwrap())));
                }
                offset = batch.header().last_offset() + 1;
                rest = after;
            }
        }
    }

    async fn committed(&self, partition: i32) -> Vec<String> {
        self.consumed(partition, Isolation::ReadCommitted).await.0.into_iter().map(|(_, value)| value).collect()
    }
}

fn values(consumed: &[(i64, String)]) -> Vec<&str> {
    consumed.iter().map(|(_, value)| value.as_str()).collect()
}

const IN_ROWS: &str = "SELECT partition_id || ' ' || enqueue_seq || ' ' || convert_from(payload, 'UTF8') \
    FROM queue.metadata_queue_message WHERE priority >= 0 ORDER BY partition_id, enqueue_seq";

#[tokio::test(flavor = "multi_thread")]
async fn records_and_offsets_are_there_with_the_commit_and_not_before() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 2).await;
    let mut sql = database.connection().await;
    log.append(0, plain(&["before"])).await.unwrap();
    let mut sender = Sender::begin_in(&log, &[0, 1]).await;
    assert_eq!(sender.send(&log, 0, &["a", "b"]).await.unwrap().base_offset.get(), 1);
    assert_eq!(sender.send(&log, 1, &["c"]).await.unwrap().base_offset.get(), 0);
    assert_eq!(log.append(0, plain(&["after"])).await.unwrap().base_offset.get(), 3);
    assert_eq!(sender.send(&log, 0, &["d"]).await.unwrap().base_offset.get(), 4);
    of_groups::keep(&log, ID, sender.producer, log.key(1), 7).await;

    let end = log.end(0).await;
    assert_eq!((end.stable.get(), end.high.get()), (1, 5));
    assert_eq!(log.committed(0).await, ["before"]);
    let all = log.consumed(0, Isolation::ReadUncommitted).await.0;
    assert_eq!(values(&all), ["before", "a", "b", "after", "d"]);
    assert_eq!(texts(&mut sql, IN_ROWS).await, ["0 1 before", "0 4 after"]);
    let query = OffsetQuery { group: "readers", partitions: None };
    assert!(log.store.groups.fetch_offsets(&[query]).await.unwrap().is_empty());
    assert!(log.store.transactions.pending_offsets("readers").await.unwrap().contains(&log.key(1)));
    offsets::commit(&log.store, "behind", log.key(0), NewOffset::default()).await;
    let lag = async || log.store.groups.lag(Some(&["behind"])).await.unwrap()[0].records();
    assert_eq!(lag().await, 1, "the others wait for the commit");

    sender.end(&log, true).await;
    assert_eq!(lag().await, 5);
    assert_eq!(log.end(0).await.stable, end.high);
    let found = log.consumed(0, Isolation::ReadCommitted).await;
    assert_eq!(found, (all, 5), "the same records at the same offsets");
    assert_eq!(texts(&mut sql, IN_ROWS).await, ["0 1 before", "0 2 a", "0 3 b", "0 4 after", "0 5 d", "1 1 c"]);
    let committed = log.store.groups.fetch_offsets(&[query]).await.unwrap();
    assert_eq!((committed.len(), committed[0].offset.get()), (1, 7));
    assert!(log.store.transactions.pending_offsets("readers").await.unwrap().is_empty());
    let left = "SELECT (SELECT count(*) FROM queue.metadata_queue_kafka_transaction_partition) \
        + (SELECT count(*) FROM queue.metadata_queue_kafka_transaction_offset)";
    assert_eq!(number(&mut sql, left).await, 0);
}

/// Its first batches go to several gateways, and all of them look whether it has begun.
#[tokio::test(flavor = "multi_thread")]
async fn who_looks_whether_it_has_begun_holds_up_no_batch() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut sender = Sender::begin_in(&log, &[0]).await;
    let mut other = database.connection().await;
    // What an UPDATE takes before it finds that there is nothing to do.
    run(&mut other, "BEGIN; SELECT FROM queue.metadata_queue_kafka_transaction FOR NO KEY UPDATE").await;
    sender.send(&log, 0, &["a"]).await.unwrap();
    run(&mut other, "COMMIT; BEGIN; SELECT FROM queue.metadata_queue_kafka_transaction FOR UPDATE").await;
    assert!(matches!(sender.send(&log, 0, &["b"]).await, Err(AppendError::Store(_))), "it ends");
}

#[tokio::test(flavor = "multi_thread")]
async fn one_that_hangs_is_found_and_aborted_and_its_producer_fenced() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 2).await;
    log.append(0, plain(&["before"])).await.unwrap();
    let mut sender = Sender::begin_in(&log, &[0]).await;
    sender.send(&log, 0, &["a"]).await.unwrap();
    let active = log.store.log.active_producers(&[log.key(0)]).await.unwrap();
    let found = active[&log.key(0)][0];
    assert_eq!((found.producer_id, found.transaction_start), (sender.producer.id, Some(Offset::new(1))));

    let older = Producer { epoch: sender.producer.epoch - 1, ..sender.producer };
    log.store.abort_hanging(sender.producer, &[log.key(1)]).await.unwrap();
    let fenced = log.store.abort_hanging(older, &[log.key(0)]).await;
    assert!(matches!(fenced, Err(TransactionError::Fenced)), "{fenced:?}");
    assert_eq!(log.end(0).await.stable.get(), 1, "it goes on");
    log.store.abort_hanging(sender.producer, &[log.key(0)]).await.unwrap();
    assert_eq!(log.end(0).await.stable.get(), 2);
    assert_eq!(log.committed(0).await, ["before"]);
    assert_eq!(log.store.log.active_producers(&[log.key(0)]).await.unwrap()[&log.key(0)][0].transaction_start, None);
    assert!(sender.send(&log, 0, &["b"]).await.is_err());
    log.store.abort_hanging(sender.producer, &[log.key(0)]).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn what_was_aborted_is_passed_over() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut sender = Sender::begin_in(&log, &[0]).await;
    sender.send(&log, 0, &["a", "b"]).await.unwrap();
    log.append(0, plain(&["between"])).await.unwrap();
    sender.send(&log, 0, &["c", "d"]).await.unwrap();
    sender.end(&log, false).await;
    assert_eq!(log.consumed(0, Isolation::ReadCommitted).await, (vec![(2, "between".to_owned())], 5));
    assert_eq!(values(&log.consumed(0, Isolation::ReadUncommitted).await.0), ["a", "b", "between", "c", "d"]);
    let mut sql = database.connection().await;
    assert_eq!(texts(&mut sql, IN_ROWS).await, ["0 3 between"]);
    let by_sql = "SELECT convert_from(value, 'UTF8') FROM queue.metadata_queue_records('log', 0)";
    assert_eq!(texts(&mut sql, by_sql).await, ["between"]);

    sender.add(&log, &[0]).await;
    sender.send(&log, 0, &["e"]).await.unwrap();
    sender.end(&log, true).await;
    assert_eq!(log.committed(0).await, ["between", "e"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn placeholders_of_aborted_batches_respect_the_byte_limit() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    log.append(0, plain(&[&"x".repeat(900)])).await.unwrap();
    let mut sender = Sender::begin_in(&log, &[0]).await;
    for _ in 0..30 {
        sender.send(&log, 0, &["a"]).await.unwrap();
    }
    sender.end(&log, false).await;
    let (key, limit) = (log.key(0), store::ReadLimit { max_bytes: 1_100, at_least_one: true });
    let end = log.store.log.ends(&[key]).await.unwrap()[&key];
    for offset in [0, 1, 0] {
        let (offset, reader) = (store::Offset::new(offset), Isolation::ReadCommitted.into());
        let fetched = log.store.log.fetch(key, offset, limit, end, false, reader).await.unwrap();
        assert!((900..=1_100).contains(&fetched.records.len()) && fetched.is_cut, "{}", fetched.records.len());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn whole_batches_stay_as_they_are() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut sql = database.connection().await;
    let batches = r#"UPDATE queue.metadata_queue_topic SET kafka_config = '{"pgqueue.storage.format": "batches"}'"#;
    run(&mut sql, batches).await;
    let mut sender = Sender::begin_in(&log, &[0]).await;
    sender.send(&log, 0, &["a", "b"]).await.unwrap();
    let rows = "SELECT xmin || ' ' || priority FROM queue.metadata_queue_message";
    let before = texts(&mut sql, rows).await;
    assert!(log.committed(0).await.is_empty());
    sender.end(&log, true).await;
    assert_eq!(log.committed(0).await, ["a", "b"]);
    assert_eq!(texts(&mut sql, rows).await, before, "not written again");
}

#[tokio::test(flavor = "multi_thread")]
async fn readers_are_woken_by_the_end() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut sender = Sender::begin_in(&log, &[0]).await;
    sender.send(&log, 0, &["a"]).await.unwrap();
    for commits in [true, false] {
        log.end(0).await;
        let mut subscription = log.store.log.subscribe();
        subscription.watch(0, Some(log.key(0)));
        subscription.want(1);
        sender.end(&log, commits).await;
        timeout(PATIENCE, subscription.moved()).await.expect("woken");
        assert_eq!(log.store.log.last_ends(&[log.key(0)]).await.unwrap()[&log.key(0)].stable, log.end(0).await.high);
        sender.add(&log, &[0]).await;
        sender.send(&log, 0, &["b"]).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn who_asks_for_the_end_after_it_is_told_it_though_nobody_waited() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut sender = Sender::begin_in(&log, &[0]).await;
    sender.send(&log, 0, &["a"]).await.unwrap();
    let stable = async || log.store.log.last_ends(&[log.key(0)]).await.unwrap()[&log.key(0)].stable.get();
    assert_eq!(stable().await, 0);
    sender.end(&log, true).await;
    assert_eq!(stable().await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn who_is_no_part_of_a_transaction_writes_nothing() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 2).await;
    let mut first = Sender::begin(&log).await;
    assert!(matches!(first.send(&log, 0, &["x"]).await, Err(AppendError::NotInTransaction)));
    first.add(&log, &[0]).await;
    assert!(matches!(first.send(&log, 1, &["x"]).await, Err(AppendError::NotInTransaction)));
    first.send(&log, 0, &["aborted by the next one"]).await.unwrap();

    let mut second = Sender::begin(&log).await;
    assert!(matches!(first.send(&log, 0, &["x"]).await, Err(AppendError::StaleProducerEpoch)));
    let ended = log.store.end_transaction(ID, first.producer, true, false, None, None).await;
    assert!(matches!(ended, Err(TransactionError::Fenced)));
    second.add(&log, &[0]).await;
    second.send(&log, 0, &["a"]).await.unwrap();
    second.end(&log, true).await;
    assert_eq!(log.committed(0).await, ["a"]);

    let mut stranger =
        Sender { producer: Producer { id: 1 << 40, epoch: 0 }, next_sequence: BTreeMap::new(), named: None };
    assert!(matches!(stranger.send(&log, 0, &["x"]).await, Err(AppendError::UnknownProducer)));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_whose_time_is_up_is_aborted_and_its_producer_fenced() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let producer = log.store.begin_producer(ID, 1, None, None).await.unwrap();
    let mut sender = Sender { producer, next_sequence: BTreeMap::new(), named: None };
    sender.add(&log, &[0]).await;
    let sent = sender.send(&log, 0, &["late"]).await;
    assert!(sent.is_ok(), "{sent:?}");
    tokio::time::sleep(Duration::from_millis(5)).await;
    log.store.end_old_transactions(i64::from(MINUTE)).await.unwrap();
    assert!(log.committed(0).await.is_empty());
    assert_eq!(log.end(0).await.stable, log.end(0).await.high);
    assert!(matches!(sender.send(&log, 0, &["x"]).await, Err(AppendError::StaleProducerEpoch)));
    let described = log.store.transactions.describe(Some(&[ID])).await.unwrap().remove(0);
    assert_eq!((described.state, described.producer.epoch), (TransactionState::CompleteAbort, producer.epoch + 1));

    let mut sql = database.connection().await;
    run(&mut sql, "UPDATE queue.metadata_queue_kafka_transaction SET changed_at = now() - interval '1 hour'").await;
    log.store.end_old_transactions(i64::from(MINUTE)).await.unwrap();
    assert!(log.store.transactions.describe(None).await.unwrap().is_empty(), "forgotten");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_needs_the_transactional_id_of_its_producer() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut sender = Sender::begin_in(&log, &[0]).await;
    for (named, is_right) in [("other", false), (ID, true)] {
        sender.named = Some(named);
        let sent = sender.send(&log, 0, &["a"]).await;
        assert_eq!(!matches!(sent, Err(AppendError::UnknownProducer)), is_right, "{named}: {sent:?}");
    }
    sender.end(&log, true).await;
    assert_eq!(log.committed(0).await, ["a"]);
}

/// Readers do not wait for what can never be committed.
#[tokio::test(flavor = "multi_thread")]
async fn records_that_the_database_refuses_end_their_transaction() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut sql = database.connection().await;
    let check = "ALTER TABLE queue.metadata_queue_message ADD CHECK (routing_key <> 'bad' OR priority < 0)";
    run(&mut sql, check).await;
    let mut sender = Sender::begin_in(&log, &[0]).await;
    sender.send(&log, 0, &["good", "bad"]).await.unwrap();
    log.append(0, plain(&["after"])).await.unwrap();
    let ended = log.store.end_transaction(ID, sender.producer, true, false, None, None).await;
    assert!(matches!(ended, Err(TransactionError::Refused(_))), "{ended:?}");
    assert_eq!(log.committed(0).await, ["after"]);
    sender.end(&log, false).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn workers_get_records_in_their_order() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut worker = Worker::new(&database, "workers").await;
    worker.register(log.topic_id).await;
    log.append(0, plain(&["before"])).await.unwrap();
    let mut sender = Sender::begin(&log).await;
    for commits in [true, false] {
        sender.add(&log, &[0]).await;
        sender.send(&log, 0, &["a", "b"]).await.unwrap();
        log.append(0, plain(&["after"])).await.unwrap();
        let first = worker.receive(log.key(0), 60.0).await;
        worker.ack(log.key(0), &first).await;
        assert!(worker.receive(log.key(0), 60.0).await.is_empty(), "nothing past an open transaction");
        sender.end(&log, commits).await;
        log.store.log.update_ledger().await.unwrap();
        log.store.retention.advance_workers().await.unwrap();
        let mut received = Vec::new();
        loop {
            let handles = worker.receive(log.key(0), 60.0).await;
            if handles.is_empty() {
                break;
            }
            worker.ack(log.key(0), &handles).await;
            received.extend(seqs(&handles));
        }
        let expected: &[i64] = if commits { &[2, 3, 4] } else { &[7] };
        assert_eq!(received, expected, "commits={commits}");
        log.store.retention.advance_workers().await.unwrap();
        assert_eq!(worker.offset(log.key(0)).await, log.end(0).await.high.get());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_end_that_is_asked_for_twice_happens_once() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut sender = Sender::begin_in(&log, &[0]).await;
    sender.send(&log, 0, &["a"]).await.unwrap();
    let ends = (0..4).map(|_| log.store.end_transaction(ID, sender.producer, true, true, None, None));
    let next: Vec<_> = futures::future::join_all(ends).await.into_iter().map(Result::unwrap).collect();
    assert!(next.iter().all(|producer| producer.epoch == sender.producer.epoch + 1), "{next:?}");
    assert_eq!(log.committed(0).await, ["a"]);
    let other = log.store.end_transaction(ID, sender.producer, false, true, None, None).await;
    assert!(matches!(other, Err(TransactionError::InvalidState)));
    let unknown = log.store.end_transaction("nobody", sender.producer, true, true, None, None).await;
    assert!(matches!(unknown, Err(TransactionError::UnknownProducer)), "{unknown:?}");
}

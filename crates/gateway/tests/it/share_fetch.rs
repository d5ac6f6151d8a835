//! Which records ShareFetch delivers, and what acknowledgements do to them.

use kafka_protocol::messages::{DeleteTopicsRequest, EndTxnRequest, InitProducerIdRequest};
use testkit::{LONG_WAIT_MS, TestGateway};
use wire::{ErrorCode, batch::ProducerFields};

use crate::{
    group_requests::{self, commit, committed, fetched, text},
    samples::{delete_records, topic_name},
    share_consumer::*,
    share_groups,
};

#[tokio::test(flavor = "multi_thread")]
async fn each_acknowledgement_type_has_its_effect_in_both_formats() {
    for format in FORMATS {
        let mut fixture = Fixture::new(format).await;
        fixture.produce(0..6).await;
        fixture.produce_compressed(6..10).await;
        let (mut a, mut b) = (fixture.consumer("a").await, fixture.consumer("b").await);
        assert_eq!(a.fetch(8).await, deliveries(0..8, 1), "{format}");
        assert_eq!(b.fetch(8).await, deliveries(8..10, 1), "{format}");
        let mixed: Acks = &[(0, 4, &[ACCEPT, RELEASE, REJECT, RELEASE, GAP]), (5, 7, &[RELEASE])];
        assert_eq!(a.acknowledge(mixed).await, ErrorCode::None);
        assert_eq!(b.fetch_with(9, &[(8, 9, &[ACCEPT])], |_| {}).await, deliveries([1, 3, 5, 6, 7], 2), "{format}");
        assert_eq!(b.fetch_with(9, &[(1, 1, &[ACCEPT]), (3, 3, &[ACCEPT]), (5, 7, &[ACCEPT])], |_| {}).await, []);
        fixture.until("SELECT (ready, in_flight, dead) = (0, 0, 1) FROM queue.metadata_queue_queues").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_acknowledgement_changes_nothing() {
    let mut fixture = Fixture::new("rows").await;
    fixture.produce(0..4).await;
    let (mut a, mut b) = (fixture.consumer("a").await, fixture.consumer("b").await);
    assert_eq!((a.fetch(2).await.len(), b.fetch(2).await.len()), (2, 2));
    let failing: [(Acks, ErrorCode); 5] = [
        (&[(0, 2, &[RELEASE])], ErrorCode::InvalidRecordState),
        (&[(0, 1, &[RELEASE]), (9, 9, &[ACCEPT])], ErrorCode::InvalidRequest),
        (&[(1, 1, &[RELEASE]), (0, 0, &[RELEASE])], ErrorCode::InvalidRequest),
        (&[(0, 1, &[RELEASE, 9])], ErrorCode::InvalidRequest),
        (&[(0, i64::MAX, &[RELEASE])], ErrorCode::InvalidRequest),
    ];
    for (acks, code) in failing {
        assert_eq!(a.acknowledge(acks).await, code, "{acks:?}");
        let request = a.fetch_request(9, acks);
        let response = a.client.call(1, request).await;
        let partition = partitions(&response)[0];
        assert_eq!((partition.error_code, partition.acknowledge_error_code), (0, code.code()), "{acks:?}");
        assert!(partition.acquired_records.is_empty());
    }
    assert_eq!(a.fetch_with(9, &[(0, 1, &[RELEASE])], |_| {}).await, deliveries(0..2, 2));
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_keep_to_their_record_byte_and_lock_limits() {
    let mut fixture = Fixture::new("batches").await;
    fixture.configure_group("share.partition.max.record.locks", "100").await;
    for first in (0..200).step_by(10) {
        fixture.produce(first..first + 10).await;
    }
    let mut a = fixture.consumer("a").await;
    assert_eq!(a.fetch(0).await, []);
    assert_eq!(a.fetch_with(9, &[], |request| request.max_bytes = 0).await, []);
    assert_eq!(a.fetch_with(99, &[], |request| request.max_bytes = 1).await, deliveries(0..10, 1));

    let request = a.fetch_request(35, &[]).with_batch_size(15);
    let response = a.client.call(1, request).await;
    assert_eq!(delivered(&response), deliveries(10..50, 1), "the last batch is completed");
    let runs = partitions(&response)[0].acquired_records.iter().map(|run| (run.first_offset, run.last_offset));
    assert_eq!(runs.collect::<Vec<_>>(), [(10, 29), (30, 49)]);
    assert_eq!(response.acquisition_lock_timeout_ms, 30_000);

    assert_eq!(a.fetch(500).await, deliveries(50..100, 1));
    assert_eq!(a.fetch(500).await, []);
    assert_eq!(a.fetch_with(500, &[(0, 4, &[ACCEPT])], |_| {}).await, deliveries(100..105, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_is_divided_among_its_topics() {
    let mut fixture = Fixture::new("rows").await;
    let (busy, idle) = (fixture.create_topic("busy", 2).await, fixture.create_topic("idle", 1).await);
    fixture.produce(0..100).await;
    fixture.produce_to("busy", 1, 0..100, &ProducerFields::default()).await;
    let mut a = fixture.consumer("a").await;
    a.fetch_with(12, &[], |request| request.topics.extend([fetch_topic(busy, &[0, 1]), fetch_topic(idle, &[0])])).await;
    for _ in 0..3 {
        let request = a.fetch_request(12, &[]);
        let response = a.client.call(2, request).await;
        let counts = partitions(&response).into_iter().map(|partition| offsets(&partition.records).len());
        assert_eq!(counts.collect::<Vec<_>>(), [6, 6]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_expired_lock_is_redelivered_and_a_renewed_one_is_not() {
    let mut fixture = Fixture::new("rows").await;
    fixture.produce(0..2).await;
    let (mut a, mut b) = (fixture.consumer("a").await, fixture.consumer("b").await);
    assert_eq!(a.fetch(2).await, deliveries(0..2, 1));

    let request = a.acknowledge_request(&[(0, 0, &[RENEW])]).with_is_renew_ack(false);
    assert_eq!(acknowledge_error(&a.client.call(2, request).await), ErrorCode::InvalidRequest);
    let renewal = a.fetch_request(0, &[(0, 0, &[RENEW])]).with_is_renew_ack(true).with_min_bytes(0);
    assert_eq!(fetch_error(&a.client.call(2, renewal.clone()).await), ErrorCode::InvalidRequest, "MaxBytes is not 0");
    assert_eq!(delivered(&a.client.call(2, renewal.with_max_bytes(0)).await), []);

    fixture.sql("UPDATE queue.metadata_queue_kafka_queue_delivery SET locked_until = now()").await;
    assert_eq!(b.wait(2).await, [(1, 2)]);
    assert_eq!(a.acknowledge(&[(1, 1, &[ACCEPT])]).await, ErrorCode::InvalidRecordState);
    assert_eq!(a.acknowledge(&[(0, 0, &[RENEW])]).await, ErrorCode::None);

    fixture.configure_group("share.renew.acknowledge.enable", "false").await;
    a.epoch = 0;
    assert_eq!(a.fetch(2).await, []);
    assert_eq!(a.acknowledge(&[(0, 0, &[RENEW])]).await, ErrorCode::InvalidRecordState);
    assert_eq!(a.acknowledge(&[(0, 0, &[ACCEPT])]).await, ErrorCode::None);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_offset_reset_applies_to_every_partition_at_the_first_fetch() {
    let mut fixture = Fixture::new("rows").await;
    for (reset, expected) in [("latest", 3..4), ("by_duration:PT1H", 2..4), ("earliest", 0..4)] {
        let topic = &reset[..2];
        let topic_id = fixture.create_topic(topic, 2).await;
        fixture.produce_to(topic, 1, 0..2, &ProducerFields::default()).await;
        fixture.sql(&format!("SELECT queue.metadata_queue_send_text('{topic}', 'key', '2', partition => 1)")).await;
        fixture.until("SELECT NOT EXISTS (SELECT FROM queue.metadata_queue_kafka_outbox)").await;
        fixture.configure_group("share.auto.offset.reset", reset).await;
        let mut a = Consumer { topic_id, ..fixture.consumer("a").await };
        assert_eq!(a.fetch(9).await, []);
        fixture.produce_to(topic, 1, 3..4, &ProducerFields::default()).await;
        let found = a.fetch_with(9, &[], |request| request.topics = vec![fetch_topic(topic_id, &[1])]).await;
        assert_eq!(found, deliveries(expected, 1), "{reset}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_group_with_members_starts_again_after_its_offsets_are_deleted() {
    let mut fixture = Fixture::new("rows").await;
    fixture.produce(0..2).await;
    let mut a = fixture.consumer("a").await;
    assert_eq!(a.fetch(9).await, deliveries(0..2, 1));
    fixture.sql("SELECT queue.metadata_queue_kafka_queue_delete('workers', NULL)").await;
    assert_eq!(a.fetch(9).await, deliveries(0..2, 1));

    assert_eq!(fixture.admin.call(1, share_groups::heartbeat(GROUP, "member", -1)).await.error_code, 0);
    assert_eq!(share_groups::delete(&mut fixture.admin, GROUP).await, 0);
    for request in [a.fetch_request(9, &[]), open_request(GROUP, "b", a.topic_id)] {
        assert_eq!(fetch_error(&a.client.call(2, request).await), ErrorCode::UnknownServerError);
    }
    assert_eq!(share_groups::list(&mut fixture.admin).await, [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_isolation_level_decides_on_open_and_aborted_records() {
    for (level, while_open, after_abort) in [("read_committed", 0..1, 3..4), ("read_uncommitted", 0..4, 0..0)] {
        let mut fixture = Fixture::new("rows").await;
        fixture.configure_group("share.isolation.level", level).await;
        let init = InitProducerIdRequest::default().with_transactional_id(Some(text("producer").into()));
        let producer = fixture.admin.call(5, init.with_transaction_timeout_ms(60_000)).await;
        let (producer_id, producer_epoch) = (producer.producer_id, producer.producer_epoch);
        let fields = ProducerFields { producer_epoch, base_sequence: 0, transactional: true, ..Default::default() };
        fixture.produce(0..1).await;
        fixture.produce_to(TOPIC, 0, 1..3, &ProducerFields { producer_id: producer_id.0, ..fields }).await;
        fixture.produce(3..4).await;
        let mut a = fixture.consumer("a").await;
        assert_eq!(a.fetch(9).await, deliveries(while_open, 1), "{level}");
        let abort = EndTxnRequest::default().with_transactional_id(text("producer").into());
        let abort = abort.with_producer_id(producer_id).with_producer_epoch(producer_epoch);
        assert_eq!(fixture.admin.call(5, abort).await.error_code, 0);
        assert_eq!(a.fetch(9).await, deliveries(after_abort, 1), "{level}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_records_and_topics_do_not_block_a_consumer() {
    let mut fixture = Fixture::new("rows").await;
    fixture.configure_topic(TOPIC, "cleanup.policy", "compact,delete").await;
    fixture.produce(0..10).await;
    let mut a = fixture.consumer("a").await;
    assert_eq!(a.fetch(6).await, deliveries(0..6, 1));
    assert_eq!(a.acknowledge(&[(0, 5, &[RELEASE])]).await, ErrorCode::None);
    fixture.admin.call(2, delete_records(TOPIC, 0, 2)).await;
    fixture.sql("DELETE FROM queue.metadata_queue_message WHERE enqueue_seq - 1 IN (3, 5, 7)").await;
    assert_eq!(a.fetch(99).await, [(2, 2), (4, 2), (6, 1), (8, 1), (9, 1)]);

    let request = a.fetch_request(9, &[]).with_max_wait_ms(LONG_WAIT_MS);
    let waiting = a.client.send(2, request).await;
    fixture.admin.call(5, DeleteTopicsRequest::default().with_topic_names(vec![topic_name(TOPIC)])).await;
    assert_eq!(fetch_error(&a.client.receive(waiting).await), ErrorCode::UnknownTopicId);
    assert_eq!(a.acknowledge(&[(2, 2, &[ACCEPT])]).await, ErrorCode::UnknownTopicId);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_offsets_of_ordinary_consumers_are_left_alone() {
    let mut fixture = Fixture::on(TestGateway::start_with(group_requests::fast).await, "rows").await;
    fixture.produce(0..5).await;
    let client = &mut fixture.admin;
    for group_id in ["simple", "classic"] {
        assert_eq!(committed(&client.call(8, commit(group_id, TOPIC, 2)).await), 0);
    }
    let joined = group_requests::joined(client, 9, "classic").await;
    assert_eq!(client.call(5, group_requests::sync(5, "classic", &joined)).await.error_code, 0);
    for group_id in ["simple", "classic"] {
        let response = client.call(2, open_request(group_id, "a", fixture.topic_id)).await;
        assert_eq!(fetch_error(&response), ErrorCode::GroupIdNotFound, "{group_id}");
        assert_eq!(fetched(client, 8, group_id, TOPIC).await.1, 2);
    }
    fixture.until("SELECT NOT EXISTS (SELECT FROM queue.metadata_queue_kafka_queue)").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn released_records_are_redelivered_in_offset_order() {
    let mut fixture = Fixture::new("rows").await;
    fixture.produce(0..6).await;
    let mut a = fixture.consumer("a").await;
    assert_eq!(a.fetch(6).await, deliveries(0..6, 1));
    for offset in [4, 1, 5, 0] {
        assert_eq!(a.acknowledge(&[(offset, offset, &[RELEASE])]).await, ErrorCode::None);
    }
    assert_eq!(
        [a.fetch(2).await, a.fetch(1).await, a.fetch(9).await],
        [deliveries(0..2, 2), vec![(4, 2)], vec![(5, 2)]]
    );
}

//! Share sessions: epochs, partitions, limits, and the release of records when one ends.

use testkit::TestGateway;
use wire::{ErrorCode, batch::ProducerFields, messages::share_fetch_request::ForgottenTopic};

use crate::{
    share_consumer::*,
    two_gateways::{Second, any_port},
};

#[tokio::test(flavor = "multi_thread")]
async fn requests_must_have_the_next_epoch_of_an_open_session() {
    let mut fixture = Fixture::new("rows").await;
    fixture.produce(0..2).await;
    let mut a = fixture.consumer("a").await;
    let (not_found, invalid) = (ErrorCode::ShareSessionNotFound, ErrorCode::InvalidShareSessionEpoch);
    let rejects = async |a: &mut Consumer, epoch, code| {
        let next = a.epoch;
        let fetch = a.fetch_request(1, &[]).with_share_session_epoch(epoch);
        assert_eq!(fetch_error(&a.client.call(1, fetch).await), code, "epoch {epoch}");
        a.epoch = epoch;
        assert_eq!(a.acknowledge(&[]).await, code, "epoch {epoch}");
        a.epoch = next;
    };
    rejects(&mut a, 1, not_found).await;
    rejects(&mut a, -1, not_found).await;
    assert_eq!(a.fetch(1).await, [(0, 1)]);
    assert_eq!(a.acknowledge(&[]).await, ErrorCode::None);
    for epoch in [1, 3, -2] {
        rejects(&mut a, epoch, invalid).await;
    }

    a.epoch = 0;
    let request = a.fetch_request(1, &[(0, 0, &[ACCEPT])]);
    assert_eq!(fetch_error(&a.client.call(1, request).await), ErrorCode::InvalidRequest);
    a.epoch = 0;
    assert_eq!(a.acknowledge(&[]).await, invalid);
    a.epoch = 0;
    assert_eq!(a.fetch(9).await, [(1, 1)], "a new session keeps the member's records");
    assert_eq!(a.acknowledge(&[(0, 1, &[ACCEPT])]).await, ErrorCode::None);
}

#[tokio::test(flavor = "multi_thread")]
async fn responses_list_only_partitions_that_are_new_or_have_records_or_errors() {
    let mut fixture = Fixture::new("rows").await;
    let topic_id = fixture.create_topic("two", 2).await;
    let mut a = fixture.consumer("a").await;
    let mut listed = async |added: &[i32], forgotten: &[i32]| {
        let forgotten = ForgottenTopic::default().with_topic_id(topic_id).with_partitions(forgotten.to_vec());
        let request = a.fetch_request(9, &[]).with_topics(vec![fetch_topic(topic_id, added)]);
        let response = a.client.call(2, request.with_forgotten_topics_data(vec![forgotten])).await;
        let partitions = partitions(&response).into_iter();
        partitions.map(|it| (it.partition_index, it.error_code, offsets(&it.records).len())).collect::<Vec<_>>()
    };
    let unknown = ErrorCode::UnknownTopicOrPartition.code();
    assert_eq!(listed(&[0, 1, 2], &[]).await, [(0, 0, 0), (1, 0, 0), (2, unknown, 0)]);
    assert_eq!(listed(&[], &[]).await, [(2, unknown, 0)]);
    assert_eq!(listed(&[], &[1, 2]).await, []);
    for partition in [0, 1] {
        fixture.produce_to("two", partition, 0..1, &ProducerFields::default()).await;
    }
    assert_eq!(listed(&[], &[]).await, [(0, 0, 1)]);
    assert_eq!(listed(&[1], &[]).await, [(1, 0, 1)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn closing_or_disconnecting_releases_the_records_and_the_session() {
    let gateway = TestGateway::start_with(|config| config.server.share_groups.group_share_max_share_sessions = 2).await;
    let mut fixture = Fixture::on(gateway, "rows").await;
    let (mut a, mut b, mut c) = (fixture.consumer("a").await, fixture.consumer("b").await, fixture.consumer("c").await);
    fixture.produce(0..2).await;
    assert_eq!((a.fetch(9).await, b.fetch(9).await), (deliveries(0..2, 1), vec![]));
    let rejected = c.client.call(2, open_request(GROUP, "c", c.topic_id)).await;
    assert_eq!(fetch_error(&rejected), ErrorCode::ShareSessionLimitReached);

    a.epoch = -1;
    assert_eq!(a.acknowledge(&[(0, 0, &[ACCEPT])]).await, ErrorCode::None);
    assert_eq!(c.fetch(9).await, [(1, 2)]);
    fixture.produce(2..4).await;
    assert_eq!(c.fetch_with(9, &[(1, 1, &[ACCEPT])], |_| {}).await, deliveries(2..4, 1));
    c.epoch = -1;
    assert_eq!(c.fetch_with(9, &[(2, 2, &[ACCEPT])], |_| {}).await, []);
    assert_eq!(a.fetch(9).await, [(3, 2)]);

    fixture.produce(4..5).await;
    assert_eq!(a.fetch_with(9, &[(3, 3, &[ACCEPT])], |_| {}).await, [(4, 1)]);
    drop(a);
    assert_eq!(b.wait(9).await, [(4, 2)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_session_ends_without_affecting_the_members_other_sessions() {
    let mut fixture = Fixture::new("rows").await;
    let second = Second::start(&fixture.gateway, any_port(), |_| {}).await;
    fixture.produce(0..2).await;
    let (mut replaced, mut here) = (fixture.consumer("a").await, fixture.consumer("a").await);
    let mut there = fixture.consumer_at(second.address(), "a").await;
    assert_eq!((replaced.fetch(1).await, there.fetch(1).await), (vec![(0, 1)], vec![(1, 1)]));
    assert_eq!(here.fetch(1).await, []);
    drop(replaced);

    second.stop().await;
    assert_eq!(here.wait(9).await, [(1, 2)], "a shutdown releases only that gateway's records");
    assert_eq!(here.acknowledge(&[(0, 1, &[ACCEPT])]).await, ErrorCode::None);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_consumer_can_reconnect_immediately_at_the_session_limit() {
    let gateway = TestGateway::start_with(|config| config.server.share_groups.group_share_max_share_sessions = 1).await;
    let mut fixture = Fixture::on(gateway, "rows").await;
    for (offset, member) in (0..20).zip(["a", "b"].into_iter().cycle()) {
        fixture.produce(offset..offset + 1).await;
        let mut consumer = fixture.consumer(member).await;
        assert!(!consumer.wait(99).await.is_empty());
    }
}

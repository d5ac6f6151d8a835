//! Idle share consumers get work, whichever partition has it.

use std::collections::BTreeSet;

use futures::future::join_all;
use gateway::config::Config;
use testkit::{Client, TestGateway, Wait};

use crate::{
    share_consumer::*,
    share_fetch_waiting::until_waiting,
    share_groups::join,
    two_gateways::{Second, any_port},
};

const MEMBERS: [&str; 8] = ["a", "b", "c", "d", "e", "f", "g", "h"];

/// Sends 2,000 records without keys in one transaction. Their values are their offsets if they share a partition.
async fn send_jobs(fixture: &Fixture, topic: &str) {
    let send = format!("queue.metadata_queue_send_text('{topic}', NULL, n::text)");
    fixture.sql(&format!("SELECT {send} FROM generate_series(0, 1999) n")).await;
}

/// Joins at the gateway that coordinates the group, and returns the member's partitions.
async fn assignment(gateways: &mut [Client], member_id: &str) -> Vec<i32> {
    let wait = Wait::start();
    loop {
        for client in &mut *gateways {
            let response = client.call(1, join(GROUP, member_id, "wide")).await;
            if let Some(topic) = response.assignment.and_then(|mut all| all.topic_partitions.pop()) {
                return topic.partitions;
            }
        }
        wait.pause("an assignment").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn four_members_share_the_records_of_one_transaction() {
    let no_delay = |config: &mut Config| config.server.share_groups.group_share_assignment_interval_ms = 0;
    for gateway_count in [1, 3] {
        let mut fixture = Fixture::on(TestGateway::start_with(no_delay).await, "rows").await;
        let topic_id = fixture.create_topic("wide", 4).await;
        let (mut others, mut addresses) = (Vec::new(), vec![fixture.gateway.address()]);
        for node_id in 2..=gateway_count {
            let other = Second::start(&fixture.gateway, any_port(), |config| {
                no_delay(config);
                config.server.node_id = node_id;
            });
            others.push(other.await);
        }
        addresses.extend(others.iter().map(Second::address));
        let mut gateways = join_all(addresses.iter().map(|address| Client::connect(*address))).await;
        for member_id in &MEMBERS[..4] {
            assignment(&mut gateways, member_id).await;
        }
        send_jobs(&fixture, "wide").await;
        fixture
            .until("SELECT (count(*), count(DISTINCT partition_id)) = (2000, 1) FROM queue.metadata_queue_message")
            .await;

        let (mut received, mut open) = (BTreeSet::<(i64, i16)>::new(), Vec::new());
        for (member_id, address) in MEMBERS[..4].iter().zip(addresses.iter().cycle()) {
            let topics = vec![fetch_topic(topic_id, &assignment(&mut gateways, member_id).await)];
            let mut client = Client::connect(*address).await;
            let found = delivered(&client.call(2, open_request(GROUP, member_id, topic_id).with_topics(topics)).await);
            assert_eq!(found.len(), 500, "member {member_id}");
            received.extend(found);
            open.push(client);
        }
        assert_eq!(Vec::from_iter(received), deliveries(0..2_000, 1));
        others.into_iter().for_each(Second::kill);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn waiting_members_divide_the_record_locks_of_a_partition() {
    let fixture = Fixture::new("rows").await;
    let mut members = join_all(MEMBERS.map(|member_id| fixture.consumer(member_id))).await;
    let send = async {
        until_waiting(fixture.gateway.http_address(), 8).await;
        send_jobs(&fixture, TOPIC).await;
    };
    let fetches = members.iter_mut().map(|member| member.wait(500));
    let (received, ()) = tokio::join!(join_all(fetches), send);
    assert_eq!(received.iter().map(Vec::len).collect::<Vec<_>>(), [250; 8]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_shares_the_keys_or_slots_that_it_frees_with_a_waiting_member() {
    for (setting, value) in [("pgqueue.order", "key"), ("pgqueue.max.in.flight", "6")] {
        let mut fixture = Fixture::new("rows").await;
        fixture.configure_group(setting, value).await;
        let mut busy = fixture.consumer("busy").await;
        let send = format!("queue.metadata_queue_send_text('{TOPIC}', (i % 6)::text, i::text, partition => 0)");
        fixture.sql(&format!("SELECT {send} FROM generate_series(0, 59) i")).await;
        assert_eq!(busy.wait(500).await.len(), 6);
        let mut idle = fixture.consumer("idle").await;
        let acknowledge = async {
            until_waiting(fixture.gateway.http_address(), 1).await;
            let kept = busy.fetch_with(500, &[(0, 5, &[ACCEPT])], |_| {}).await;
            assert!(kept.len() <= 3, "{setting}: {kept:?}");
        };
        assert!(tokio::join!(idle.wait(500), acknowledge).0.len() >= 3, "{setting}");
    }
}

//! Which of several gateways coordinates a group.

use gateway::config::Config;
use kafka_protocol::{
    messages::{FindCoordinatorRequest, FindCoordinatorResponse, MetadataResponse},
    protocol::StrBytes,
};
use store::NewTopic;
use testkit::{Client, LONG_WAIT, TestGateway, Wait, extend_timeouts, wait_for_lock_waiters};

use crate::{
    group_requests::{commit, committed, fast, fetched, heartbeat, join, sync, text, with_topic},
    samples::metadata,
};

/// Two gateways: each group has one coordinator, both name the same, and the other sends away.
#[tokio::test(flavor = "multi_thread")]
async fn two_gateways_share_the_groups_and_one_takes_over() {
    let first = TestGateway::start_with(fast).await;
    with_topic(&first).await;
    let second = second_gateway(&first, fast).await;
    let (mut one, mut two) = (first.client().await, Client::connect(second.kafka_addr()).await);
    let ids: Vec<String> = (0..8).map(|number| format!("group-{number}")).collect();
    let owners = owners(&mut one, &mut two, &ids).await;
    share_the_leadership(&first, &mut one, &mut two).await;
    let of_second = &ids[owners.iter().position(|owner| *owner == 2).unwrap()];
    assert_eq!(one.call(4, heartbeat(of_second, 1, "m")).await.error_code, 16);
    assert_eq!(fetched(&mut one, 9, of_second, "orders").await, (0, -1, String::new()), "offsets are everybody's");
    // The slots may be loading for a moment.
    let wait = Wait::start();
    let member = loop {
        let member = two.call(9, join(of_second, "")).await;
        if member.error_code != 14 {
            break member;
        }
        wait.pause("the slot is loading").await;
    };
    let member = two.call(9, join(of_second, &member.member_id)).await;
    assert_eq!(member.error_code, 0, "{member:?}");
    assert_eq!(two.call(5, sync(5, of_second, &member)).await.error_code, 0);

    assert!(second.shutdown().await);
    let wait = Wait::start();
    loop {
        let beat = one.call(4, heartbeat(of_second, 1, &member.member_id)).await;
        if beat.error_code == 0 {
            break;
        }
        assert!([14, 15, 16].contains(&beat.error_code), "{beat:?}");
        wait.pause("the takeover").await;
    }
}

async fn second_gateway(first: &TestGateway, options: fn(&mut Config)) -> gateway::Handle {
    let mut config = Config::defaults();
    config.store.postgres.database_url = Some(first.database().url().to_owned());
    config.server.listen = ([127, 0, 0, 1], 0).into();
    config.server.http_listen = ([127, 0, 0, 1], 0).into();
    config.server.node_id = 2;
    extend_timeouts(&mut config);
    options(&mut config);
    gateway::Gateway::start(config).await.unwrap()
}

/// Node ids of the coordinators, when both gateways name the same and each has some.
async fn owners(one: &mut Client, two: &mut Client, ids: &[String]) -> Vec<i32> {
    let keys: Vec<StrBytes> = ids.iter().map(|id| text(id)).collect();
    let find = || FindCoordinatorRequest::default().with_coordinator_keys(keys.clone());
    let node_ids = |found: FindCoordinatorResponse| -> Vec<i32> {
        found.coordinators.iter().map(|coordinator| coordinator.node_id.0).collect()
    };
    let wait = Wait::start();
    loop {
        let (of_one, of_two) = (node_ids(one.call(6, find()).await), node_ids(two.call(6, find()).await));
        if of_one == of_two && of_one.contains(&1) && of_one.contains(&2) && !of_one.contains(&-1) {
            return of_one;
        }
        wait.pause(format!("{of_one:?} {of_two:?}")).await;
    }
}

async fn share_the_leadership(first: &TestGateway, one: &mut Client, two: &mut Client) {
    let topic = NewTopic { name: "wide".to_owned(), partition_count: 128, configs: Default::default() };
    first.database().store().catalog.create_topic(&topic).await.unwrap();
    let leaders = |found: &MetadataResponse| -> Vec<i32> {
        found.topics[0].partitions.iter().map(|partition| partition.leader_id.0).collect()
    };
    let (of_one, of_two) = (one.call(12, metadata("wide")).await, two.call(12, metadata("wide")).await);
    assert_eq!((of_one.brokers.len(), of_two.brokers.len()), (2, 2));
    assert_eq!(leaders(&of_one), leaders(&of_two));
    assert!((32..96).contains(&leaders(&of_one).iter().filter(|leader| **leader == 1).count()));
}

/// A commit that waits for Postgres has its group to itself for long.
#[tokio::test(flavor = "multi_thread")]
async fn the_leases_of_a_group_do_not_wait_for_another_group() {
    let gateway = TestGateway::start_with(|config| {
        fast(config);
        // The commit must stay blocked for longer than the test waits for a renewal.
        config.store.postgres.lock_timeout = LONG_WAIT;
        config.store.postgres.statement_timeout = LONG_WAIT;
    })
    .await;
    let mut client = with_topic(&gateway).await;
    let member = client.call(3, join("live", "").with_session_timeout_ms(6_000)).await;
    assert_eq!(client.call(3, sync(3, "live", &member)).await.error_code, 0);
    let mut sql = gateway.database().connection().await;
    let until = "SELECT extract(epoch FROM max(locked_until))::float8 FROM queue.metadata_queue_kafka_partition_lease";
    sqlx::raw_sql("BEGIN; LOCK TABLE queue.metadata_queue_consumer_offset IN SHARE MODE")
        .execute(&mut sql)
        .await
        .unwrap();
    let mut other = gateway.client().await;
    let waiting = other.send(7, commit("other", "orders", 1)).await;
    wait_for_lock_waiters(&mut sql, 1).await;
    let before: f64 = sqlx::query_scalar(until).fetch_one(&mut sql).await.unwrap();
    let wait = Wait::start();
    while sqlx::query_scalar::<_, f64>(until).fetch_one(&mut sql).await.unwrap() <= before {
        assert_eq!(client.call(4, heartbeat("live", member.generation_id, &member.member_id)).await.error_code, 0);
        wait.pause("the renewal of the lease").await;
    }
    sqlx::raw_sql("ROLLBACK").execute(&mut sql).await.unwrap();
    assert_eq!(committed(&other.receive(waiting).await), 0);
}
